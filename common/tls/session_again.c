/* Whether a session that is open would be let in today: certificates are revoked, and CAs and
 * secrets replaced, while connections last. Who is still welcome belongs to the new keys from then
 * on, so that he is looked at once for each change. */
#include <openssl/err.h>
#include <stdio.h>
#include <string.h>

#include "common/tls/session_impl.h"

static int forgive(int ok, X509_STORE_CTX *store)
{
    return ok || tls__is_old_list(X509_STORE_CTX_get_error(store));
}

/* NULL: it is still good. One that has expired meanwhile is: whoever came in time may stay. */
static const char *look_at_certificate(const struct tls_session *s, const struct tls_keys *keys,
                                       X509 *x)
{
    const char *why = NULL;
    X509_STORE_CTX *store = X509_STORE_CTX_new();
    if (store != NULL && X509_STORE_CTX_init(store, SSL_CTX_get_cert_store(keys->ssl), x,
                                             SSL_get_peer_cert_chain(s->ssl)) == 1) {
        X509_STORE_CTX_set_flags(store, X509_V_FLAG_NO_CHECK_TIME);
        X509_STORE_CTX_set_verify_cb(store, forgive);
        if (X509_verify_cert(store) != 1)
            why = X509_verify_cert_error_string(X509_STORE_CTX_get_error(store));
    }
    X509_STORE_CTX_free(store);
    ERR_clear_error();
    return why;
}

static bool knows_secret(const struct tls_session *s, const struct tls_keys *keys)
{
    size_t i = 0;
    while (i < keys->secrets_n && strcmp(keys->secrets[i].id, s->secret) != 0)
        i++;
    return i < keys->secrets_n;
}

bool tls_session_is_welcome(struct tls_session *s, struct tls_context *context)
{
    struct tls_keys *keys = tls_context_keys(context), *former = s->keys;
    X509 *x = s->state == TLS_OPEN ? SSL_get0_peer_certificate(s->ssl) : NULL;
    const char *why = NULL;
    if (keys != former && x != NULL)
        why = look_at_certificate(s, keys, x);
    else if (keys != former && s->peer.role == TLS_MEMBER && !knows_secret(s, keys))
        why = "the peer's secret has been removed";
    bool moves = why == NULL && s->state == TLS_OPEN;
    if (moves)
        s->keys = keys;
    tls_keys_unref(moves ? former : keys);
    if (why != NULL)
        snprintf(s->why, sizeof s->why, "the peer's credentials are no longer valid: %s", why);
    return why == NULL;
}
