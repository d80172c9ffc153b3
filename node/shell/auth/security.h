/* The node's certificates, secrets and ACL while it runs: read at the start, looked at each minute
 * and when SIGHUP comes. What is not as safe as it should be, and a file or folder that cannot be
 * read, is logged, and told in `troupe status`. */
#ifndef TROUPE_NODE_SHELL_AUTH_SECURITY_H
#define TROUPE_NODE_SHELL_AUTH_SECURITY_H

#include <stdint.h>

#include "common/tls/context.h"
#include "common/tls/identity.h"
#include "node/effects/self.h"
#include "node/shell/auth/audit.h"
#include "node/shell/auth/auth.h"
#include "node/shell/auth/denials.h"
#include "node/shell/auth/shares.h"
#include "node/shell/config/config.h"

struct security {
    const struct config *config;
    struct tls_context *tls; /* NULL: tls = off */
    struct auth *auth;       /* NULL: no ACL */
    struct denials *denials; /* NULL: no ACL */
    struct shares *shares;
    struct audit *audit; /* NULL: nothing is recorded */
    char bad_rules[AUTH_ERRMSG_BYTES], bad_keys[AUTH_ERRMSG_BYTES];
    bool keys_changed;                /* since the last look */
    char warnings[AUTH_ERRMSG_BYTES]; /* about the rules, as they were logged */
    const struct catalog_slot *kinds;
    const struct catalog *judged; /* the kinds for which `closed` was found, by this ACL version */
    unsigned judged_version;
    uint64_t closed; /* a hash of the kinds that browsers cannot use, as they were logged */
    int web_error;   /* the errno of the folder `web` at the last look */
    char bad[TLS_ERRMSG_BYTES]; /* a file that could not be read again; "" = all are good */
    bool changed;       /* by the last look: who is connected already is to be looked at again */
    uint64_t warned_ns; /* when it was last logged that the node is open; 0 = not yet */
    int64_t days_told;  /* of those that the certificates had left when that was logged */
    char told[RUNTIME_SECURITY_BYTES];     /* the notice in `troupe status` */
    char rejected[RUNTIME_SECURITY_BYTES]; /* why the last look kept previous files, or "" */
};

/* Writes who the other end of a connection is, as common/acl/acl.h names callers. */
void security_name_caller(const struct tls_identity *peer, char name[ACL_CALLER_BYTES]);

/* Returns 0, or TROUPE_EINVAL or TROUPE_ENOMEM, and errmsg says what to do. beyond_share counts
 * what is refused for that. */
int security_open(struct security *s, const struct config *config, const struct catalog_slot *kinds,
                  atomic_ullong *beyond_share, char errmsg[TLS_ERRMSG_BYTES]);
/* Opens only a TLS context, which the caller closes. With tls = off, the context is NULL. */
int security_open_tls(struct tls_context **tls, const struct config *c,
                      char errmsg[TLS_ERRMSG_BYTES]);
/* Reads files that have changed. Returns the text for status, if it is another one than before;
 * else NULL. asked: by SIGHUP, so it also logs that all is well. */
const char *security_look(struct security *s, bool asked);
/* Logs the kinds that browsers cannot use, if they have changed. Only an application's node does.
 */
void security_look_at_kinds(struct security *s);
/* Checks the JWT keys and the folder `web`. Returns whether security_look has
 * something to say of them. */
bool security_has_news(struct security *s);
/* Returns when the certificate or the CA in force ends, in s since 1970; 0: there is none. */
uint64_t security_ends_s(const struct security *s);
/* Frees everything, when all ports are closed. Harmless without security_open. */
void security_close(struct security *s);

#endif
