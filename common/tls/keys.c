/* See keys.h. Here: certificates, and the settings that all connections share. */
#include "common/tls/keys.h"

#include <errno.h>
#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/x509v3.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "common/base/node_name.h"
#include "common/os/text_file.h"
#include "common/tls/session_impl.h"
#include "troupe/error.h"

/* Hashes of SHA-256 only, as the key that is made from a secret goes with no other. */
static const char SUITES[] = "TLS_AES_128_GCM_SHA256:TLS_CHACHA20_POLY1305_SHA256";
/* OpenSSL's own choice can be one that costs ten times as much. */
static char GROUPS[] = "X25519:P-256"; /* not const, as OpenSSL takes it */
static const char CIPHERS_1_2[] = "ECDHE+AESGCM:ECDHE+CHACHA20"; /* for clients */

int tls__fail(char errmsg[TLS_ERRMSG_BYTES], const char *format, ...)
{
    va_list args;
    va_start(args, format);
    vsnprintf(errmsg, TLS_ERRMSG_BYTES, format, args);
    va_end(args);
    return TROUPE_EINVAL;
}

static bool is_given(const char *path)
{
    return path != NULL && path[0] != '\0';
}

/* What OpenSSL says about the file, or the system. */
static int bad_file(const char *path, const char *what, char errmsg[TLS_ERRMSG_BYTES])
{
    unsigned long code = ERR_peek_error();
    const char *reason = ERR_reason_error_string(code);
    bool missing = ERR_SYSTEM_ERROR(code);
    ERR_clear_error();
    if (missing)
        return tls__fail(errmsg, "%.200s: %s", path, strerror(ERR_GET_REASON(code)));
    return tls__fail(errmsg, "%.200s: no readable %s found (%s)", path, what,
                     reason == NULL ? "is it a PEM file?" : reason);
}

/* ---- certificates ---- */

static int64_t seconds_of(const ASN1_TIME *time)
{
    struct tm tm;
    return ASN1_TIME_to_tm(time, &tm) == 1 ? (int64_t)timegm(&tm) : INT64_MAX;
}

bool tls__identity_of(struct tls_identity *identity, X509 *certificate)
{
    GENERAL_NAMES *names = X509_get_ext_d2i(certificate, NID_subject_alt_name, NULL, NULL);
    bool found = false;
    for (int i = 0; !found && i < sk_GENERAL_NAME_num(names); i++) {
        const GENERAL_NAME *name = sk_GENERAL_NAME_value(names, i);
        if (name->type == GEN_URI)
            found = tls_identity_parse(
                identity, (const char *)ASN1_STRING_get0_data(name->d.uniformResourceIdentifier),
                (size_t)ASN1_STRING_length(name->d.uniformResourceIdentifier));
    }
    GENERAL_NAMES_free(names);
    return found;
}

static int check_time(X509 *x, const char *path, char errmsg[TLS_ERRMSG_BYTES])
{
    if (X509_cmp_current_time(X509_get0_notAfter(x)) < 0)
        return tls__fail(errmsg, "%.200s: the certificate has expired: create a new one", path);
    if (X509_cmp_current_time(X509_get0_notBefore(x)) > 0)
        return tls__fail(errmsg,
                         "%.200s: the certificate is not valid yet: is this machine's clock right?",
                         path);
    return 0;
}

/* A node with another's name could not be told from that one. */
static int check_own(const struct tls_options *o, X509 *x, char errmsg[TLS_ERRMSG_BYTES])
{
    struct tls_identity is;
    char uri[TLS_URI_BYTES];
    struct tls_identity should = {.role = TLS_NODE};
    if (!is_given(o->node))
        return 0;
    snprintf(should.cluster, sizeof should.cluster, "%s", o->cluster);
    snprintf(should.name, sizeof should.name, "%s", o->node);
    bool named = tls__identity_of(&is, x);
    if (named && is.role == TLS_NODE && strcmp(is.cluster, should.cluster) == 0 &&
        node_name_is_certified(is.name, troupe_bytes_of(should.name)))
        return 0;
    if (node_name_is_generated(o->node))
        return tls__fail(errmsg,
                         "%.200s: the certificate does not identify this node, whose name is "
                         "automatic and can change at each start. Set `name` (TROUPE_NAME), such "
                         "as NAME-1 for the certificate of `troupe cert node NAME`: see "
                         "docs/operations/deploy.md#connect-a-backend",
                         o->certificate);
    tls_identity_format(&should, uri);
    return tls__fail(errmsg,
                     "%.200s: the certificate does not identify this node, %s; run: troupe cert "
                     "node %s --cluster %s",
                     o->certificate, uri, o->node, o->cluster);
}

/* Else OpenSSL would ask at the terminal, and a node would wait for the answer. */
static int no_password(char *buf, int size, int writes, void *asked)
{
    (void)writes;
    if (size > 0)
        buf[0] = '\0';
    *(bool *)asked = true;
    return -1;
}

static int use_key(struct tls_keys *k, const struct tls_options *o, char errmsg[TLS_ERRMSG_BYTES])
{
    bool asked = false;
    SSL_CTX_set_default_passwd_cb(k->ssl, no_password);
    SSL_CTX_set_default_passwd_cb_userdata(k->ssl, &asked);
    int rc = SSL_CTX_use_PrivateKey_file(k->ssl, o->key, SSL_FILETYPE_PEM);
    SSL_CTX_set_default_passwd_cb_userdata(k->ssl, NULL);
    if (rc == 1)
        return 0;
    bool fits = ERR_GET_REASON(ERR_peek_error()) != X509_R_KEY_VALUES_MISMATCH;
    if (fits && !asked)
        return bad_file(o->key, "key", errmsg);
    ERR_clear_error();
    if (asked)
        return tls__fail(errmsg,
                         "%.200s: the key has a password, which is not supported; remove it with: "
                         "openssl pkey -in OLD -out NEW",
                         o->key);
    return tls__fail(errmsg, "%.200s: the key does not belong to the certificate %.200s", o->key,
                     o->certificate);
}

/* The certificates between ours and the CA, found once. Else OpenSSL looks for them in each
 * handshake, and shows the CA's as well, which the other side has and would have to decode: a fifth
 * to a third of the time that a handshake takes. Without them all, there is only our own to show.
 */
static void use_chain(struct tls_keys *k)
{
    SSL_CTX_build_cert_chain(k->ssl, SSL_BUILD_CHAIN_FLAG_UNTRUSTED | SSL_BUILD_CHAIN_FLAG_NO_ROOT |
                                         SSL_BUILD_CHAIN_FLAG_IGNORE_ERROR |
                                         SSL_BUILD_CHAIN_FLAG_CLEAR_ERROR);
}

/* Returns why the CA does not verify our own certificate as a server's, or NULL if it does. */
static const char *verify_own(const struct tls_keys *k, X509 *x)
{
    STACK_OF(X509) *chain = NULL;
    X509_STORE_CTX *check = X509_STORE_CTX_new();
    int error = X509_V_ERR_OUT_OF_MEM;
    SSL_CTX_get0_chain_certs(k->ssl, &chain);
    if (check != NULL &&
        X509_STORE_CTX_init(check, SSL_CTX_get_cert_store(k->ssl), x, chain) == 1 &&
        X509_STORE_CTX_set_default(check, "ssl_server") == 1)
        error = X509_verify_cert(check) == 1 ? X509_V_OK : X509_STORE_CTX_get_error(check);
    X509_STORE_CTX_free(check);
    ERR_clear_error();
    return error == X509_V_OK ? NULL : X509_verify_cert_error_string(error);
}

static int use_certificate(struct tls_keys *k, const struct tls_options *o,
                           char errmsg[TLS_ERRMSG_BYTES])
{
    if (SSL_CTX_use_certificate_chain_file(k->ssl, o->certificate) != 1)
        return bad_file(o->certificate, "certificate", errmsg);
    X509 *x = SSL_CTX_get0_certificate(k->ssl);
    k->certificate_ends_s = seconds_of(X509_get0_notAfter(x));
    if (check_time(x, o->certificate, errmsg) != 0 || check_own(o, x, errmsg) != 0 ||
        text_file_check_private(o->key, errmsg) != 0)
        return TROUPE_EINVAL;
    int rc = use_key(k, o, errmsg);
    k->has_certificate = rc == 0;
    if (rc != 0)
        return rc;
    k->unverified = verify_own(k, x);
    use_chain(k);
    return 0;
}

/* Of several CAs the last end counts: an old one stays in the file while it is being replaced. */
static int use_ca(struct tls_keys *k, const char *path, char errmsg[TLS_ERRMSG_BYTES])
{
    if (SSL_CTX_load_verify_file(k->ssl, path) != 1)
        return bad_file(path, "CA certificate", errmsg);
    STACK_OF(X509_OBJECT) *all = X509_STORE_get0_objects(SSL_CTX_get_cert_store(k->ssl));
    k->ca_ends_s = 0;
    for (int i = 0; i < sk_X509_OBJECT_num(all); i++) {
        X509 *x = X509_OBJECT_get0_X509(sk_X509_OBJECT_value(all, i));
        int64_t ends_s = x == NULL ? 0 : seconds_of(X509_get0_notAfter(x));
        if (ends_s > k->ca_ends_s)
            k->ca_ends_s = ends_s;
    }
    k->has_ca = true;
    return 0;
}

static int use_crl(struct tls_keys *k, const char *path, char errmsg[TLS_ERRMSG_BYTES])
{
    X509_STORE *store = SSL_CTX_get_cert_store(k->ssl);
    X509_LOOKUP *lookup = X509_STORE_add_lookup(store, X509_LOOKUP_file());
    if (lookup == NULL || X509_load_crl_file(lookup, path, X509_FILETYPE_PEM) < 1)
        return bad_file(path, "certificate revocation list", errmsg);
    X509_STORE_set_flags(store, X509_V_FLAG_CRL_CHECK);
    return 0;
}

/* ---- all of it ---- */

static SSL_CTX *ssl_new(void)
{
    /* Else OpenSSL frees what it has at the exit, while other threads may still use it. */
    OPENSSL_init_crypto(OPENSSL_INIT_NO_ATEXIT, NULL);
    SSL_CTX *ssl = SSL_CTX_new(TLS_method());
    if (ssl == NULL)
        return NULL;
    SSL_CTX_set_min_proto_version(ssl, TLS1_2_VERSION);
    SSL_CTX_set_options(ssl, SSL_OP_NO_TICKET | SSL_OP_NO_RENEGOTIATION | SSL_OP_NO_COMPRESSION |
                                 SSL_OP_CIPHER_SERVER_PREFERENCE);
    SSL_CTX_clear_options(ssl, SSL_OP_ENABLE_MIDDLEBOX_COMPAT);
    SSL_CTX_set_session_cache_mode(ssl, SSL_SESS_CACHE_OFF);
    SSL_CTX_set_num_tickets(ssl, 0);
    SSL_CTX_set_session_id_context(ssl, (const unsigned char *)TLS_SESSION_CONTEXT,
                                   sizeof TLS_SESSION_CONTEXT - 1);
    SSL_CTX_set_mode(ssl, SSL_MODE_RELEASE_BUFFERS | SSL_MODE_NO_AUTO_CHAIN); /* use_chain */
    tls__trust_context(ssl);
    if (SSL_CTX_set_ciphersuites(ssl, SUITES) == 1 && SSL_CTX_set1_groups_list(ssl, GROUPS) == 1 &&
        SSL_CTX_set_cipher_list(ssl, CIPHERS_1_2) == 1)
        return ssl;
    SSL_CTX_free(ssl);
    return NULL;
}

static int check_options(const struct tls_options *o, char errmsg[TLS_ERRMSG_BYTES])
{
    bool certificate = is_given(o->certificate), key = is_given(o->key), ca = is_given(o->ca);
    if (certificate != key)
        return tls__fail(errmsg,
                         "a certificate and its key must be set together: the %s is missing",
                         key ? "certificate" : "key");
    if (certificate && !ca)
        return tls__fail(errmsg, "a certificate is set, but no CA to verify peers with");
    if (is_given(o->crl) && !ca)
        return tls__fail(errmsg, "a certificate revocation list is set, but no CA");
    if (!ca && !is_given(o->secret))
        return tls__fail(errmsg, "TLS needs a CA certificate or the cluster secret");
    return 0;
}

static int load(struct tls_keys *k, const struct tls_options *o, char errmsg[TLS_ERRMSG_BYTES])
{
    int rc = 0;
    if (is_given(o->ca))
        rc = use_ca(k, o->ca, errmsg);
    if (rc == 0 && is_given(o->certificate))
        rc = use_certificate(k, o, errmsg);
    if (rc == 0 && is_given(o->crl))
        rc = use_crl(k, o->crl, errmsg);
    if (rc == 0 && is_given(o->secret))
        rc = tls__read_secrets(k, o->secret, errmsg);
    return rc;
}

int tls_keys_load(struct tls_keys **keys, const struct tls_options *o,
                  char errmsg[TLS_ERRMSG_BYTES])
{
    if (check_options(o, errmsg) != 0)
        return TROUPE_EINVAL;
    struct tls_keys *k = calloc(1, sizeof *k);
    SSL_CTX *ssl = k == NULL ? NULL : ssl_new();
    if (ssl == NULL) {
        free(k);
        snprintf(errmsg, TLS_ERRMSG_BYTES, "out of memory for TLS");
        return TROUPE_ENOMEM;
    }
    atomic_init(&k->refs, 1);
    k->ssl = ssl;
    k->anonymous = o->anonymous;
    k->certificate_ends_s = k->ca_ends_s = INT64_MAX;
    snprintf(k->cluster, sizeof k->cluster, "%s", o->cluster == NULL ? "" : o->cluster);
    ERR_clear_error();
    int rc = load(k, o, errmsg);
    if (rc != 0) {
        tls_keys_unref(k);
        return rc;
    }
    *keys = k;
    return 0;
}

void tls_keys_ref(struct tls_keys *keys)
{
    atomic_fetch_add(&keys->refs, 1);
}

void tls_keys_unref(struct tls_keys *keys)
{
    if (keys == NULL || atomic_fetch_sub(&keys->refs, 1) != 1)
        return;
    SSL_CTX_free(keys->ssl);
    OPENSSL_cleanse(keys->secrets, sizeof keys->secrets);
    free(keys);
}
