/* What the session's files share. */
#ifndef TROUPE_COMMON_TLS_SESSION_IMPL_H
#define TROUPE_COMMON_TLS_SESSION_IMPL_H

#include "common/tls/keys.h"
#include "common/tls/session.h"

struct tls_session {
    SSL *ssl;
    struct tls_keys *keys;
    enum tls_port port;
    bool server;
    enum tls_state state;
    const uint8_t *in;
    size_t in_len;
    struct tls_output out;
    uint64_t records; /* encrypted with the current key, or more */
    struct tls_identity peer;
    char secret[TLS_PSK_ID_BYTES + 1]; /* the one that was shown, by either side; "" = none */
    char why[TLS_WHY_BYTES];
};

/* ---- session_trust.c ---- */

/* Says what is offered to the other side and wanted from it. */
bool tls__trust_init(struct tls_session *s);
/* Finds out who the other side is, after the handshake. Returns false if it has to go after all. */
bool tls__accept(struct tls_session *s);
/* Writes down why the session has failed, unless that is known. */
void tls__explain(struct tls_session *s);

/* Returns whether the error is an old list of revoked certificates. One is better than none, and
 * one that nobody renews must not stop the cluster. A CA without a list has revoked nothing. */
bool tls__is_old_list(int error);

/* Sets callbacks of the context, for secrets and for the names of ports. */
void tls__trust_context(SSL_CTX *ssl);

#endif
