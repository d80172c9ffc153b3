/* Makes certificates: a CA for a cluster, and what it signs. `troupe cert` and the tests use it; no
 * node does. Keys are of the curve P-256, and only their owner may read their files. */
#ifndef TROUPE_COMMON_TLS_MINT_H
#define TROUPE_COMMON_TLS_MINT_H

#include "common/tls/context.h"
#include "common/tls/identity.h"

/* A certificate and its key. */
struct tls_pair {
    const char *certificate, *key;
};

struct tls_mint {
    struct tls_pair out;  /* files that are not there yet */
    int64_t from_s, to_s; /* valid then, in seconds from now */
};

/* Makes a CA. Returns, as all of these do, 0, or TROUPE_EINVAL, and errmsg says what to do. */

int tls_mint_ca(const struct tls_mint *mint, const char *cluster, char errmsg[TLS_ERRMSG_BYTES]);
/* Makes a certificate. hosts: names and addresses under which others dial its owner, for clients of
 * other makers, who look for them; NULL at the end. */
int tls_mint_certificate(const struct tls_mint *mint, const struct tls_pair *ca,
                         const struct tls_identity *who, const char *const *hosts,
                         char errmsg[TLS_ERRMSG_BYTES]);
/* Adds the certificate, which the CA must have signed, to its list of revoked ones. The file is
 * made if it is not there, and keeps the lists of other CAs. */
int tls_mint_revoke(const struct tls_pair *ca, const char *certificate, const char *list,
                    char errmsg[TLS_ERRMSG_BYTES]);
/* Reads the cluster's name that the CA was made with. */
int tls_mint_cluster(const char *ca, char cluster[TLS_NAME_BYTES], char errmsg[TLS_ERRMSG_BYTES]);

#endif
