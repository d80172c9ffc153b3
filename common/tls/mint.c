/* See mint.h. */
#include "common/tls/mint.h"

#include <arpa/inet.h>
#include <errno.h>
#include <fcntl.h>
#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/rand.h>
#include <openssl/x509v3.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "common/tls/mint_impl.h"
#include "troupe/error.h"

enum { SERIAL_BYTES = 16, NAMES_BYTES = 4096 };

int tls__openssl_failed(const char *doing, char errmsg[TLS_ERRMSG_BYTES])
{
    const char *reason = ERR_reason_error_string(ERR_peek_error());
    ERR_clear_error();
    return tls__fail(errmsg, "%s: %s", doing, reason == NULL ? "out of memory" : reason);
}

/* ---- files ---- */

FILE *tls__open_out(const char *path, int flags, mode_t mode, char errmsg[TLS_ERRMSG_BYTES])
{
    int fd = open(path, O_WRONLY | O_CREAT | O_CLOEXEC | flags, mode);
    FILE *f = fd < 0 ? NULL : fdopen(fd, "w");
    if (f == NULL && errno == EEXIST)
        tls__fail(errmsg, "%.200s already exists: remove it if it is not in use", path);
    else if (f == NULL)
        tls__fail(errmsg, "%.200s: %s", path, strerror(errno));
    return f;
}

int tls__close_out(FILE *f, bool written, const char *path, char errmsg[TLS_ERRMSG_BYTES])
{
    bool closed = fclose(f) == 0;
    return written && closed ? 0 : tls__fail(errmsg, "%.200s: cannot be written", path);
}

static int write_pair(const struct tls_pair *to, X509 *x, EVP_PKEY *key,
                      char errmsg[TLS_ERRMSG_BYTES])
{
    FILE *f = tls__open_out(to->key, O_EXCL, 0600, errmsg);
    if (f == NULL)
        return TROUPE_EINVAL;
    if (tls__close_out(f, PEM_write_PrivateKey(f, key, NULL, NULL, 0, NULL, NULL) == 1, to->key,
                       errmsg) != 0)
        return TROUPE_EINVAL;
    f = tls__open_out(to->certificate, O_EXCL, 0644, errmsg);
    if (f != NULL)
        return tls__close_out(f, PEM_write_X509(f, x) == 1, to->certificate, errmsg);
    unlink(to->key); /* useless alone, and in the way of the next attempt */
    return TROUPE_EINVAL;
}

X509 *tls__read_certificate(const char *path, char errmsg[TLS_ERRMSG_BYTES])
{
    FILE *f = fopen(path, "re");
    if (f == NULL) {
        tls__fail(errmsg, "%.200s: %s", path, strerror(errno));
        return NULL;
    }
    X509 *x = PEM_read_X509(f, NULL, NULL, NULL);
    fclose(f);
    if (x == NULL)
        tls__openssl_failed(path, errmsg);
    return x;
}

EVP_PKEY *tls__read_key(const char *path, char errmsg[TLS_ERRMSG_BYTES])
{
    FILE *f = fopen(path, "re");
    if (f == NULL) {
        tls__fail(errmsg, "%.200s: %s", path, strerror(errno));
        return NULL;
    }
    EVP_PKEY *key = PEM_read_PrivateKey(f, NULL, NULL, NULL);
    fclose(f);
    if (key == NULL)
        tls__openssl_failed(path, errmsg);
    return key;
}

X509 *tls__read_issuer(const struct tls_pair *ca, EVP_PKEY *key, char errmsg[TLS_ERRMSG_BYTES])
{
    FILE *f = fopen(ca->certificate, "re");
    if (f == NULL) {
        tls__fail(errmsg, "%.200s: %s", ca->certificate, strerror(errno));
        return NULL;
    }
    X509 *x;
    while ((x = PEM_read_X509(f, NULL, NULL, NULL)) != NULL && X509_check_private_key(x, key) != 1)
        X509_free(x);
    fclose(f);
    ERR_clear_error();
    if (x == NULL)
        tls__fail(errmsg, "%.200s: the key does not belong to the CA in %.200s", ca->key,
                  ca->certificate);
    return x;
}

/* ---- a certificate ---- */

static bool set_serial(X509 *x)
{
    uint8_t bytes[SERIAL_BYTES];
    if (RAND_bytes(bytes, sizeof bytes) != 1)
        return false;
    bytes[0] = (bytes[0] & 0x7F) | 0x40; /* positive, and of a fixed length */
    BIGNUM *n = BN_bin2bn(bytes, sizeof bytes, NULL);
    bool ok = n != NULL && BN_to_ASN1_INTEGER(n, X509_get_serialNumber(x)) != NULL;
    BN_free(n);
    return ok;
}

static bool add_name(X509_NAME *name, const char *field, const char *text)
{
    return X509_NAME_add_entry_by_txt(name, field, MBSTRING_UTF8, (const unsigned char *)text, -1,
                                      -1, 0) == 1;
}

/* An extension in the words of openssl.cnf. */
static bool extend(X509 *x, X509 *issuer, int nid, const char *value)
{
    X509V3_CTX context;
    X509V3_set_ctx(&context, issuer, x, NULL, NULL, 0);
    X509_EXTENSION *e = X509V3_EXT_conf_nid(NULL, &context, nid, value);
    bool ok = e != NULL && X509_add_ext(x, e, -1) == 1;
    X509_EXTENSION_free(e);
    return ok;
}

/* With subject and times; the issuer's name is still to be set. */
static X509 *begin(const struct tls_mint *m, EVP_PKEY *key, const char *cluster, const char *name)
{
    X509 *x = X509_new();
    if (x != NULL && X509_set_version(x, 2) == 1 && set_serial(x) &&
        X509_gmtime_adj(X509_getm_notBefore(x), m->from_s) != NULL &&
        X509_gmtime_adj(X509_getm_notAfter(x), m->to_s) != NULL && X509_set_pubkey(x, key) == 1 &&
        add_name(X509_get_subject_name(x), "O", cluster) &&
        add_name(X509_get_subject_name(x), "CN", name))
        return x;
    X509_free(x);
    return NULL;
}

int tls_mint_ca(const struct tls_mint *m, const char *cluster, char errmsg[TLS_ERRMSG_BYTES])
{
    EVP_PKEY *key = EVP_EC_gen("P-256");
    X509 *x = key == NULL ? NULL : begin(m, key, cluster, "Troupe CA");
    bool ok = x != NULL && X509_set_issuer_name(x, X509_get_subject_name(x)) == 1 &&
              extend(x, x, NID_basic_constraints, "critical,CA:TRUE,pathlen:0") &&
              extend(x, x, NID_key_usage, "critical,keyCertSign,cRLSign") &&
              extend(x, x, NID_subject_key_identifier, "hash") &&
              X509_sign(x, key, EVP_sha256()) > 0;
    int rc = ok ? write_pair(&m->out, x, key, errmsg)
                : tls__openssl_failed("cannot create a CA", errmsg);
    X509_free(x);
    EVP_PKEY_free(key);
    return rc;
}

/* "URI:…,DNS:…,IP:…"; false: one is no host. */
static bool list_names(const struct tls_identity *who, const char *const *hosts,
                       char names[NAMES_BYTES], char errmsg[TLS_ERRMSG_BYTES])
{
    static const char allowed[] =
        "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789.-_:*";
    char uri[TLS_URI_BYTES];
    uint8_t address[16];
    tls_identity_format(who, uri);
    size_t len = (size_t)snprintf(names, NAMES_BYTES, "URI:%s", uri);
    for (; hosts != NULL && *hosts != NULL; hosts++) {
        const char *host = *hosts;
        bool is_address =
            inet_pton(AF_INET, host, address) == 1 || inet_pton(AF_INET6, host, address) == 1;
        size_t bytes = strlen(host);
        if (bytes == 0 || bytes > 253 || strspn(host, allowed) != bytes ||
            (!is_address && strchr(host, ':') != NULL) || len + bytes + 6 > NAMES_BYTES) {
            tls__fail(errmsg,
                      "'%.80s' is not a valid host name or address, or there are too many hosts",
                      host);
            return false;
        }
        len += (size_t)snprintf(names + len, NAMES_BYTES - len, ",%s:%s", is_address ? "IP" : "DNS",
                                host);
    }
    return true;
}

static bool sign(X509 *x, X509 *issuer, EVP_PKEY *issuer_key, bool is_node, const char *names)
{
    return X509_set_issuer_name(x, X509_get_subject_name(issuer)) == 1 &&
           extend(x, issuer, NID_basic_constraints, "critical,CA:FALSE") &&
           extend(x, issuer, NID_key_usage, "critical,digitalSignature") &&
           extend(x, issuer, NID_ext_key_usage, is_node ? "serverAuth,clientAuth" : "clientAuth") &&
           extend(x, issuer, NID_subject_alt_name, names) &&
           extend(x, issuer, NID_subject_key_identifier, "hash") &&
           extend(x, issuer, NID_authority_key_identifier, "keyid") &&
           X509_sign(x, issuer_key, EVP_sha256()) > 0;
}

int tls_mint_certificate(const struct tls_mint *m, const struct tls_pair *ca,
                         const struct tls_identity *who, const char *const *hosts,
                         char errmsg[TLS_ERRMSG_BYTES])
{
    char names[NAMES_BYTES];
    if (!list_names(who, hosts, names, errmsg))
        return TROUPE_EINVAL;
    EVP_PKEY *issuer_key = tls__read_key(ca->key, errmsg);
    X509 *issuer = issuer_key == NULL ? NULL : tls__read_issuer(ca, issuer_key, errmsg);
    EVP_PKEY *key = issuer == NULL ? NULL : EVP_EC_gen("P-256");
    X509 *x = key == NULL ? NULL : begin(m, key, who->cluster, who->name);
    int rc = TROUPE_EINVAL;
    if (x != NULL && sign(x, issuer, issuer_key, who->role == TLS_NODE, names))
        rc = write_pair(&m->out, x, key, errmsg);
    else if (issuer != NULL)
        rc = tls__openssl_failed("cannot create a certificate", errmsg);
    X509_free(x);
    EVP_PKEY_free(key);
    EVP_PKEY_free(issuer_key);
    X509_free(issuer);
    return rc;
}

int tls_mint_cluster(const char *ca, char cluster[TLS_NAME_BYTES], char errmsg[TLS_ERRMSG_BYTES])
{
    X509 *x = tls__read_certificate(ca, errmsg);
    if (x == NULL)
        return TROUPE_EINVAL;
    int len = X509_NAME_get_text_by_NID(X509_get_subject_name(x), NID_organizationName, cluster,
                                        TLS_NAME_BYTES);
    X509_free(x);
    if (len > 0 && tls_name_is_valid(cluster))
        return 0;
    return tls__fail(errmsg, "%.200s: not created by troupe cert ca; specify --cluster", ca);
}
