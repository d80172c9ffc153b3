/* The file with the lists of revoked certificates: one for each CA, as the old one's still counts
 * while a CA is replaced. */
#include <errno.h>
#include <fcntl.h>
#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/x509v3.h>
#include <string.h>

#include "common/tls/mint_impl.h"
#include "troupe/error.h"

enum { LIST_DAYS = 3650, PATH_BYTES = 1024 };

typedef STACK_OF(X509_CRL) lists;

static void lists_free(lists *all)
{
    sk_X509_CRL_pop_free(all, X509_CRL_free);
}

/* Empty if there is no file. NULL: it cannot be read to its end, and must not be written anew. */
static lists *read_lists(const char *path, char errmsg[TLS_ERRMSG_BYTES])
{
    FILE *f = fopen(path, "re");
    if (f == NULL && errno != ENOENT) {
        tls__fail(errmsg, "%.200s: %s", path, strerror(errno));
        return NULL;
    }
    lists *all = sk_X509_CRL_new_null();
    X509_CRL *list = NULL;
    while (all != NULL && f != NULL && (list = PEM_read_X509_CRL(f, NULL, NULL, NULL)) != NULL)
        sk_X509_CRL_push(all, list);
    bool whole = f == NULL || ERR_GET_REASON(ERR_peek_last_error()) == PEM_R_NO_START_LINE;
    ERR_clear_error();
    if (f != NULL)
        fclose(f);
    if (all != NULL && whole)
        return all;
    lists_free(all);
    tls__fail(errmsg, "%.200s: the revocation list is damaged: restore it from a node's copy",
              path);
    return NULL;
}

/* The CA's own one, made if there is none. */
static X509_CRL *list_of(lists *all, EVP_PKEY *key)
{
    for (int i = 0; i < sk_X509_CRL_num(all); i++)
        if (X509_CRL_verify(sk_X509_CRL_value(all, i), key) == 1)
            return sk_X509_CRL_value(all, i);
    ERR_clear_error();
    X509_CRL *list = X509_CRL_new();
    if (list == NULL || sk_X509_CRL_push(all, list) > 0)
        return list;
    X509_CRL_free(list);
    return NULL;
}

/* CAs of one cluster have the same name; by this, a list is one CA's only. */
static bool name_key(X509_CRL *list, X509 *issuer)
{
    X509V3_CTX context;
    int at = X509_CRL_get_ext_by_NID(list, NID_authority_key_identifier, -1);
    if (at >= 0)
        return true;
    X509V3_set_ctx(&context, issuer, NULL, NULL, list, 0);
    X509_EXTENSION *e = X509V3_EXT_conf_nid(NULL, &context, NID_authority_key_identifier, "keyid");
    bool ok = e != NULL && X509_CRL_add_ext(list, e, -1) == 1;
    X509_EXTENSION_free(e);
    return ok;
}

static bool add_revoked(X509_CRL *list, X509 *issuer, EVP_PKEY *key, X509 *x)
{
    X509_REVOKED *entry = X509_REVOKED_new();
    ASN1_TIME *now = X509_gmtime_adj(NULL, 0), *then = X509_time_adj_ex(NULL, LIST_DAYS, 0, NULL);
    bool ok = entry != NULL && now != NULL && then != NULL &&
              X509_REVOKED_set_serialNumber(entry, X509_get_serialNumber(x)) == 1 &&
              X509_REVOKED_set_revocationDate(entry, now) == 1 && X509_CRL_set_version(list, 1) &&
              X509_CRL_set_issuer_name(list, X509_get_subject_name(issuer)) == 1 &&
              X509_CRL_set1_lastUpdate(list, now) == 1 &&
              X509_CRL_set1_nextUpdate(list, then) == 1 && name_key(list, issuer);
    if (ok)
        ok = X509_CRL_add0_revoked(list, entry) == 1;
    else
        X509_REVOKED_free(entry);
    ASN1_TIME_free(now);
    ASN1_TIME_free(then);
    return ok && X509_CRL_sort(list) == 1 && X509_CRL_sign(list, key, EVP_sha256()) > 0;
}

/* Nodes that read the file meanwhile find the old lists or the new ones. */
static int write_lists(const lists *all, const char *path, char errmsg[TLS_ERRMSG_BYTES])
{
    char temporary[PATH_BYTES];
    bool ok = true;
    snprintf(temporary, sizeof temporary, "%s.tmp", path);
    FILE *f = tls__open_out(temporary, O_TRUNC, 0644, errmsg);
    if (f == NULL)
        return TROUPE_EINVAL;
    for (int i = 0; ok && i < sk_X509_CRL_num(all); i++)
        ok = PEM_write_X509_CRL(f, sk_X509_CRL_value(all, i)) == 1;
    int rc = tls__close_out(f, ok, temporary, errmsg);
    if (rc == 0 && rename(temporary, path) != 0)
        rc = tls__fail(errmsg, "%.200s: %s", path, strerror(errno));
    return rc;
}

static int revoke(X509 *issuer, EVP_PKEY *key, X509 *x, const char *path,
                  char errmsg[TLS_ERRMSG_BYTES])
{
    lists *all = read_lists(path, errmsg);
    if (all == NULL)
        return TROUPE_EINVAL;
    X509_CRL *list = list_of(all, key);
    int rc = list != NULL && add_revoked(list, issuer, key, x)
                 ? write_lists(all, path, errmsg)
                 : tls__openssl_failed("cannot write the list", errmsg);
    lists_free(all);
    return rc;
}

int tls_mint_revoke(const struct tls_pair *ca, const char *certificate, const char *list,
                    char errmsg[TLS_ERRMSG_BYTES])
{
    EVP_PKEY *key = tls__read_key(ca->key, errmsg);
    X509 *issuer = key == NULL ? NULL : tls__read_issuer(ca, key, errmsg);
    X509 *x = issuer == NULL ? NULL : tls__read_certificate(certificate, errmsg);
    int rc = TROUPE_EINVAL;
    if (x != NULL && X509_verify(x, key) == 1)
        rc = revoke(issuer, key, x, list, errmsg);
    else if (x != NULL)
        tls__fail(errmsg,
                  "%.200s: not issued by the CA of %.200s; only the issuing CA can revoke it",
                  certificate, ca->key);
    ERR_clear_error();
    X509_free(x);
    X509_free(issuer);
    EVP_PKEY_free(key);
    return rc;
}
