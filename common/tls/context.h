/* What this program proves itself with, and what it believes others by: files, read at the start
 * and again when they have changed. A bad file leaves the old ones in force.
 *
 * There are two ways, and both may be used at once:
 *
 * - Certificates. All are signed by a certificate authority (CA) of the cluster's own, and say who
 *   their owner is (identity.h).
 * - A secret that all nodes and clients of the cluster know, for clusters without certificates. It
 *   never travels: it is a pre-shared key of TLS 1.3 (RFC 8446 §2.2), so both sides prove that they
 *   know it. Its file has one secret a line. The first is shown, all are accepted: that is how it
 *   is changed while the cluster runs. */
#ifndef TROUPE_COMMON_TLS_CONTEXT_H
#define TROUPE_COMMON_TLS_CONTEXT_H

#include <stdbool.h>
#include <stdint.h>

enum {
    TLS_ERRMSG_BYTES = 512,
    TLS_SECRETS_MAX = 8,
    TLS_SECRET_BYTES_MIN = 32,
    TLS_SECRET_BYTES_MAX = 1024,
};

enum tls_policy {
    TLS_OFF,
    TLS_ACCEPT,  /* both; dials with TLS, and without it who does not know it. For upgrades */
    TLS_REQUIRE, /* TLS only */
};

/* Instead of the path of the secrets: they are the lines of this environment variable. */
#define TLS_SECRET_VARIABLE    "TROUPE_SECRET"
#define TLS_SECRET_IN_VARIABLE "$" TLS_SECRET_VARIABLE

/* Paths of PEM files and of the secrets; NULL or "" = none. */
struct tls_options {
    enum tls_policy policy;
    const char *cluster; /* others must be of that one; NULL or "" = of any */
    const char *node;    /* the certificate must be that node's; NULL or "" = anybody's */
    const char *certificate, *key, *ca, *crl, *secret;
    /* The file `crl` need not be there yet. Once it has been read, its absence is an error. */
    bool crl_may_come;
    bool anonymous; /* clients that prove nothing are let in */
};

struct tls_context;

/* Returns TROUPE_EINVAL (a file is bad: errmsg says which, and what to do) or TROUPE_ENOMEM. */
int tls_context_open(struct tls_context **context, const struct tls_options *options,
                     char errmsg[TLS_ERRMSG_BYTES]);
/* Frees the context; open connections may live longer. NULL is fine. */
void tls_context_close(struct tls_context *context);

enum tls_policy tls_context_policy(const struct tls_context *context);

/* Reads the files again, if one has changed or `force` is set; *changed says whether they are in
 * force. Connections that are open keep what they were opened with. Errors as above: then the old
 * ones stay. For a node, it is also an error if the CA verified the old certificate and does not
 * verify the new one. One thread at a time. */
int tls_context_reload(struct tls_context *context, bool force, bool *changed,
                       char errmsg[TLS_ERRMSG_BYTES]);

/* Returns the first end of the certificate or the CA, in seconds since 1970, and which file it is
 * in (static, or the context's); INT64_MAX without certificates. */
int64_t tls_context_expires(struct tls_context *context, const char **file);

#endif
