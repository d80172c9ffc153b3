/* The caller's identity. See troupe_caller in entity.h, and docs/guides/authentication.md. */
#ifndef TROUPE_CALLER_H
#define TROUPE_CALLER_H

#include <stdbool.h>

#include "troupe/bytes.h"

/* Authentication methods. The wire protocol uses the numbers. Python, TypeScript and HTTP use the
 * strings. */
#define TROUPE_PROOF_MAP(X)                                                                        \
    X(NONE, 0, "none")                 /* anonymous */                                             \
    X(CERTIFICATE, 1, "certificate")   /* a user or node certificate */                            \
    X(TOKEN, 2, "token")               /* a token whose hash is in the ACL */                      \
    X(JWT, 3, "jwt")                   /* a JSON Web Token */                                      \
    X(UID, 4, "uid")                   /* the OS user of a local process */                        \
    X(SECRET, 5, "secret")             /* the cluster secret; identifies no user */                \
    X(IMPERSONATED, 6, "impersonated") /* asserted with the impersonate role */                    \
    X(UNKNOWN, 7, "unknown")           /* a stored caller that records no method */

enum troupe_proof {
#define TROUPE_X(name, number, word) TROUPE_PROOF_##name = number,
    TROUPE_PROOF_MAP(TROUPE_X)
#undef TROUPE_X
};

/* Strings are never NULL. Later versions may append members. */
struct troupe_caller {
    const char *name; /* the name in the ACL, up to 255 bytes; "" if anonymous */
    enum troupe_proof proof;
    /* The token claims allowed by jwt-claims, as of the time of the call: a JSON object of up to
     * 1,024 bytes, or "{}". */
    const char *claims;
    const char *through; /* the impersonating server, or "" */
    /* False for a direct call that the ACL allowed. True if an entity called on the caller's
     * behalf, without an ACL check. */
    bool on_behalf;
};

#endif
