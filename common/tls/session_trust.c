/* Whom a session believes: certificates by their CA and the identity in them, secrets by the key
 * made from them, and the port that is meant by its name. All of it is OpenSSL calling back in the
 * midst of a handshake, so what is refused is refused with an alert. */
#include <openssl/err.h>
#include <stdio.h>
#include <string.h>

#include "common/tls/session_impl.h"

/* As they travel: a length, then the name. */
static const char *const PORT_NAMES[] = {
    [TLS_PORT_CLIENTS] = "\x0atroupe-rpc",
    [TLS_PORT_PEERS] = "\x0btroupe-peer",
    [TLS_PORT_GOSSIP] = "\x0dtroupe-gossip",
    [TLS_PORT_WEB] = "\x08http/1.1",
};

/* Of clients, not of nodes. */
static bool is_open_port(enum tls_port port)
{
    return port == TLS_PORT_CLIENTS || port == TLS_PORT_WEB;
}

static struct tls_session *session_of(const SSL *ssl)
{
    return SSL_get_app_data(ssl);
}

/* The first reason is the one that counts. */
static void say(struct tls_session *s, const char *why)
{
    if (s->why[0] == '\0')
        snprintf(s->why, sizeof s->why, "%s", why);
}

/* ---- certificates ---- */

static const char *refuse(const struct tls_session *s, const struct tls_identity *who)
{
    bool node_wanted = !s->server || !is_open_port(s->port);
    if (node_wanted && who->role != TLS_NODE)
        return "the peer has a user certificate, but a node certificate is required";
    if (s->keys->cluster[0] != '\0' && strcmp(s->keys->cluster, who->cluster) != 0)
        return "the peer's certificate belongs to another cluster";
    return NULL;
}

static bool is_welcome(struct tls_session *s, X509 *certificate)
{
    char text[TLS_WHY_BYTES], uri[TLS_URI_BYTES];
    struct tls_identity who;
    if (!tls__identity_of(&who, certificate)) {
        say(s, "the peer's certificate has no identity: it needs a subjectAltName such as "
               "URI:troupe://CLUSTER/user/NAME");
        return false;
    }
    const char *why = refuse(s, &who);
    if (why != NULL) {
        tls_identity_format(&who, uri);
        snprintf(text, sizeof text, "%s: %s", why, uri);
        say(s, text);
        return false;
    }
    s->peer = who;
    return true;
}

bool tls__is_old_list(int error)
{
    return error == X509_V_ERR_CRL_HAS_EXPIRED || error == X509_V_ERR_CRL_NOT_YET_VALID ||
           error == X509_V_ERR_UNABLE_TO_GET_CRL;
}

static int verify(int ok, X509_STORE_CTX *store)
{
    const SSL *ssl = X509_STORE_CTX_get_ex_data(store, SSL_get_ex_data_X509_STORE_CTX_idx());
    struct tls_session *s = session_of(ssl);
    int error = X509_STORE_CTX_get_error(store);
    if (!ok && tls__is_old_list(error)) {
        X509_STORE_CTX_set_error(store, X509_V_OK);
        return 1;
    }
    if (!ok && !s->keys->has_ca)
        say(s, "the peer does not know our secret, and no CA is set to verify its certificate");
    if (!ok || X509_STORE_CTX_get_error_depth(store) > 0)
        return ok;
    if (is_welcome(s, X509_STORE_CTX_get_current_cert(store)))
        return 1;
    X509_STORE_CTX_set_error(store, X509_V_ERR_CERT_REJECTED);
    return 0;
}

/* ---- secrets ---- */

static SSL_SESSION *session_for(SSL *ssl, const struct tls_secret *secret)
{
    memcpy(session_of(ssl)->secret, secret->id, sizeof secret->id);
    static const unsigned char suite[] = {0x13, 0x01}; /* TLS_AES_128_GCM_SHA256 */
    const SSL_CIPHER *cipher = SSL_CIPHER_find(ssl, suite);
    SSL_SESSION *session = SSL_SESSION_new();
    if (session == NULL || cipher == NULL ||
        SSL_SESSION_set1_master_key(session, secret->key, sizeof secret->key) != 1 ||
        SSL_SESSION_set_cipher(session, cipher) != 1 ||
        SSL_SESSION_set1_id_context(session, (const unsigned char *)TLS_SESSION_CONTEXT,
                                    sizeof TLS_SESSION_CONTEXT - 1) != 1 ||
        SSL_SESSION_set_protocol_version(session, TLS1_3_VERSION) != 1) {
        SSL_SESSION_free(session);
        return NULL;
    }
    return session;
}

static int show_secret(SSL *ssl, const EVP_MD *digest, const unsigned char **id, size_t *id_len,
                       SSL_SESSION **session)
{
    const struct tls_keys *keys = session_of(ssl)->keys;
    *session = NULL;
    if (keys->secrets_n == 0 || (digest != NULL && EVP_MD_get_type(digest) != NID_sha256))
        return 1;
    *id = (const unsigned char *)keys->secrets[0].id;
    *id_len = TLS_PSK_ID_BYTES;
    *session = session_for(ssl, &keys->secrets[0]);
    return *session != NULL;
}

static int find_secret(SSL *ssl, const unsigned char *id, size_t id_len, SSL_SESSION **session)
{
    const struct tls_keys *keys = session_of(ssl)->keys;
    *session = NULL;
    for (size_t i = 0; i < keys->secrets_n; i++) {
        const struct tls_secret *secret = &keys->secrets[i];
        if (id_len == TLS_PSK_ID_BYTES && memcmp(id, secret->id, id_len) == 0) {
            *session = session_for(ssl, secret);
            return *session != NULL;
        }
    }
    return 1; /* go on without */
}

/* ---- ports ---- */

static int choose_port(SSL *ssl, const unsigned char **chosen, unsigned char *chosen_len,
                       const unsigned char *offered, unsigned offered_len, void *data)
{
    (void)data;
    struct tls_session *s = session_of(ssl);
    const char *name = PORT_NAMES[s->port];
    size_t len = (size_t)name[0] + 1;
    for (unsigned at = 0; at < offered_len; at += offered[at] + 1U) {
        if (at + len > offered_len || memcmp(offered + at, name, len) != 0)
            continue;
        *chosen = offered + at + 1;
        *chosen_len = (unsigned char)(len - 1);
        return SSL_TLSEXT_ERR_OK;
    }
    say(s, "the peer requested a different protocol (ALPN); is it the right port?");
    return SSL_TLSEXT_ERR_ALERT_FATAL;
}

void tls__trust_context(SSL_CTX *ssl)
{
    SSL_CTX_set_psk_use_session_callback(ssl, show_secret);
    SSL_CTX_set_psk_find_session_callback(ssl, find_secret);
    SSL_CTX_set_alpn_select_cb(ssl, choose_port, NULL);
}

/* ---- a session's beginning and end ---- */

bool tls__trust_init(struct tls_session *s)
{
    const char *name = PORT_NAMES[s->port];
    bool anybody = s->server && is_open_port(s->port) && s->keys->anonymous;
    bool clients = is_open_port(s->port);
    SSL_set_app_data(s->ssl, s);
    SSL_set_verify(s->ssl, SSL_VERIFY_PEER | (anybody ? 0 : SSL_VERIFY_FAIL_IF_NO_PEER_CERT),
                   verify);
    if (!clients || !s->server) /* other makers' clients may speak 1.2 */
        SSL_set_min_proto_version(s->ssl, TLS1_3_VERSION);
    return s->server || SSL_set_alpn_protos(s->ssl, (const unsigned char *)name,
                                            (unsigned)name[0] + 1U) == 0; /* 0: it is set */
}

bool tls__accept(struct tls_session *s)
{
    const unsigned char *port;
    unsigned port_len;
    SSL_get0_alpn_selected(s->ssl, &port, &port_len);
    if (port_len == 0 && (!is_open_port(s->port) || !s->server)) {
        say(s, "the peer requested no protocol (ALPN), so it is not a Troupe client or node");
        return false;
    }
    if (SSL_session_reused(s->ssl)) /* there are no other sessions than those of secrets */
        s->peer = (struct tls_identity){.role = TLS_MEMBER};
    return true;
}

/* ---- why not ---- */

/* What the other side's alerts mean here. */
static const char *alert_text(int alert)
{
    switch (alert) {
    case SSL_AD_BAD_CERTIFICATE:
        return "the peer rejected our certificate: it belongs to another cluster, or a node "
               "certificate is required";
    case SSL_AD_UNKNOWN_CA:
        return "the peer does not know the CA of our certificate";
    case SSL_AD_CERTIFICATE_EXPIRED:
        return "the peer reports that our certificate has expired";
    case SSL_AD_CERTIFICATE_REVOKED:
        return "the peer reports that our certificate has been revoked";
    case SSL_AD_CERTIFICATE_REQUIRED:
        return "the peer requires a certificate or the cluster secret";
    case SSL_AD_HANDSHAKE_FAILURE:
        return "the peer shares no secret with us and has no certificate";
    case SSL_AD_NO_APPLICATION_PROTOCOL:
        return "the port serves a different protocol; is it the right port?";
    default:
        return NULL;
    }
}

void tls__explain(struct tls_session *s)
{
    char text[TLS_WHY_BYTES];
    int reason = ERR_GET_REASON(ERR_peek_error());
    long verified = SSL_get_verify_result(s->ssl);
    const char *alert =
        reason > SSL_AD_REASON_OFFSET ? alert_text(reason - SSL_AD_REASON_OFFSET) : NULL;
    if (reason == SSL_R_CERTIFICATE_VERIFY_FAILED && verified != X509_V_OK)
        snprintf(text, sizeof text, "the peer's certificate is invalid: %s",
                 X509_verify_cert_error_string(verified));
    else if (reason == SSL_R_PEER_DID_NOT_RETURN_A_CERTIFICATE ||
             reason == SSL_R_NO_SHARED_CIPHER || reason == SSL_R_NO_SUITABLE_SIGNATURE_ALGORITHM)
        snprintf(text, sizeof text, "the peer presented neither a certificate nor a known secret");
    else if (alert != NULL)
        snprintf(text, sizeof text, "%s", alert);
    else
        snprintf(text, sizeof text, "TLS: %s",
                 reason == 0 ? "connection aborted" : ERR_reason_error_string(ERR_peek_error()));
    say(s, text);
}
