/* The file with the cluster's secrets. What TLS gets is not the secret but a key made from it, and
 * an id that only who knows the secret can tell. */
#include <openssl/crypto.h>
#include <openssl/evp.h>
#include <openssl/hmac.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/text.h"
#include "common/os/text_file.h"
#include "common/os/variable.h"
#include "common/tls/keys.h"

enum { FILE_BYTES_MAX = 64 << 10 };

static void derive(const char *secret, size_t len, const char *purpose, uint8_t out[32])
{
    unsigned n = 32;
    HMAC(EVP_sha256(), secret, (int)len, (const uint8_t *)purpose, strlen(purpose), out, &n);
}

static void add_secret(struct tls_keys *keys, const char *secret, size_t len)
{
    uint8_t id[32];
    struct tls_secret *s = &keys->secrets[keys->secrets_n++];
    _Static_assert(sizeof s->key == 32, "SHA-256");
    derive(secret, len, "troupe 1 key", s->key);
    derive(secret, len, "troupe 1 id", id);
    for (size_t i = 0; i < TLS_PSK_ID_BYTES / 2; i++)
        snprintf(s->id + 2 * i, 3, "%02x", id[i]);
}

/* An empty line and a comment are no secrets, even if they are indented. */
static int take_line(struct tls_keys *keys, char *line, const char *path, unsigned number,
                     char errmsg[TLS_ERRMSG_BYTES])
{
    /* A mark also gets into a variable or a later line, by `cat`. */
    size_t len = text_skip_mark(troupe_bytes_of(line)).len;
    line += strlen(line) - len;
    while (len > 0 && (line[len - 1] == ' ' || line[len - 1] == '\t'))
        len--;
    if (*text_skip(line) == '\0' || *text_skip(line) == '#')
        return 0;
    if (len < TLS_SECRET_BYTES_MIN || len >= TLS_SECRET_BYTES_MAX)
        return tls__fail(
            errmsg,
            "%.200s: line %u has %zu characters, but a secret needs %d to %d: openssl rand -hex 32",
            path, number, len, TLS_SECRET_BYTES_MIN, TLS_SECRET_BYTES_MAX - 1);
    if (keys->secrets_n == TLS_SECRETS_MAX)
        return tls__fail(errmsg, "%.200s: more than %d secrets", path, TLS_SECRETS_MAX);
    add_secret(keys, line, len);
    return 0;
}

static int read_variable(char **text, char errmsg[TLS_ERRMSG_BYTES])
{
    size_t len;
    const char *value = variable_read(TLS_SECRET_VARIABLE, &len);
    *text = strndup(value, len);
    if (*text == NULL)
        return tls__fail(errmsg, "out of memory for the cluster secret");
    for (char *c = *text; (c = strchr(c, '\r')) != NULL; c++)
        *c = '\n';
    return 0;
}

static int read_file(const char *path, char **text, char errmsg[TLS_ERRMSG_BYTES])
{
    int rc = text_file_check_private(path, errmsg);
    return rc != 0 ? rc : text_file_read(path, FILE_BYTES_MAX, text, errmsg);
}

int tls__read_secrets(struct tls_keys *keys, const char *path, char errmsg[TLS_ERRMSG_BYTES])
{
    char *text, *rest, *line;
    bool in_variable = strcmp(path, TLS_SECRET_IN_VARIABLE) == 0;
    int rc = in_variable ? read_variable(&text, errmsg) : read_file(path, &text, errmsg);
    if (rc != 0)
        return rc;
    size_t len = strlen(text);
    rest = text;
    for (unsigned number = 1; rc == 0 && (line = strsep(&rest, "\n")) != NULL; number++)
        rc = take_line(keys, line, path, number, errmsg);
    OPENSSL_cleanse(text, len);
    free(text);
    if (rc == 0 && keys->secrets_n == 0 && in_variable)
        return tls__fail(errmsg, "%s contains no secret; generate one: openssl rand -hex 32", path);
    if (rc == 0 && keys->secrets_n == 0)
        return tls__fail(errmsg,
                         "%.200s: the file contains no secret; run: openssl rand -hex 32 >%.200s",
                         path, path);
    return rc;
}
