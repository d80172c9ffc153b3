/* What making and revoking certificates share: files. Errors as in mint.h. */
#ifndef TROUPE_COMMON_TLS_MINT_IMPL_H
#define TROUPE_COMMON_TLS_MINT_IMPL_H

#include <openssl/x509.h>
#include <stdio.h>
#include <sys/types.h>

#include "common/tls/keys.h"
#include "common/tls/mint.h"

/* Writes "doing: what OpenSSL says"; returns TROUPE_EINVAL. */
int tls__openssl_failed(const char *doing, char errmsg[TLS_ERRMSG_BYTES]);

/* Opens a file to write. flags: O_EXCL or O_TRUNC. */
FILE *tls__open_out(const char *path, int flags, mode_t mode, char errmsg[TLS_ERRMSG_BYTES]);
/* Closes a file. written: whether all has been written so far. */
int tls__close_out(FILE *f, bool written, const char *path, char errmsg[TLS_ERRMSG_BYTES]);

/* The caller frees what these return. */
X509 *tls__read_certificate(const char *path, char errmsg[TLS_ERRMSG_BYTES]);
EVP_PKEY *tls__read_key(const char *path, char errmsg[TLS_ERRMSG_BYTES]);
/* While a CA is replaced, its file has the old one and the new one: the key says which is meant. */
X509 *tls__read_issuer(const struct tls_pair *ca, EVP_PKEY *key, char errmsg[TLS_ERRMSG_BYTES]);

#endif
