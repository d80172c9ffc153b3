/* What has been read from the files at one time (context.h). Sessions keep the one they began with.
 */
#ifndef TROUPE_COMMON_TLS_KEYS_H
#define TROUPE_COMMON_TLS_KEYS_H

#include <openssl/ssl.h>
#include <stdatomic.h>
#include <stdint.h>

#include "common/tls/context.h"
#include "common/tls/identity.h"

/* The context of all sessions; OpenSSL wants one where certificates and sessions are both in use.
 */
#define TLS_SESSION_CONTEXT "troupe"

enum {
    TLS_PSK_KEY_BYTES = 32,
    TLS_PSK_ID_BYTES = 32, /* hexadecimal digits */
};

struct tls_secret {
    uint8_t key[TLS_PSK_KEY_BYTES];
    char id[TLS_PSK_ID_BYTES + 1]; /* tells the other side which secret is meant, not what it is */
};

struct tls_keys {
    atomic_uint refs;
    SSL_CTX *ssl;
    char cluster[TLS_NAME_BYTES];
    bool anonymous, has_certificate, has_ca;
    const char *unverified; /* why the CA does not verify our own certificate, or NULL; static */
    struct tls_secret secrets[TLS_SECRETS_MAX];
    size_t secrets_n;
    int64_t certificate_ends_s, ca_ends_s; /* INT64_MAX: there is none */
};

/* Reads the files; *keys has one reference. Errors as tls_context_open. */
int tls_keys_load(struct tls_keys **keys, const struct tls_options *options,
                  char errmsg[TLS_ERRMSG_BYTES]);
void tls_keys_ref(struct tls_keys *keys);
void tls_keys_unref(struct tls_keys *keys); /* NULL is fine */

/* Returns the keys in force, with a reference for the caller. Any thread. */
struct tls_keys *tls_context_keys(struct tls_context *context);

/* Writes a message; returns TROUPE_EINVAL. */
int tls__fail(char errmsg[TLS_ERRMSG_BYTES], const char *format, ...)
    __attribute__((format(printf, 2, 3)));
/* Reads the secrets of a file. */
int tls__read_secrets(struct tls_keys *keys, const char *path, char errmsg[TLS_ERRMSG_BYTES]);
/* Reads the identity in a certificate; returns false if it has none. */
bool tls__identity_of(struct tls_identity *identity, X509 *certificate);

#endif
