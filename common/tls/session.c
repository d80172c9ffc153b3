/* See session.h. Here: the bytes and the states. session_trust.c decides whom to believe. */
#include "common/tls/session.h"

#include <openssl/bio.h>
#include <openssl/err.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/tls/session_impl.h"

enum {
    OUT_BYTES_FIRST = 1024,
    /* AES-GCM wants a new key after 2^24.5 records (RFC 8446 §5.5). */
    RECORDS_MAX = 1 << 22,
    RECORD_BYTES = 16 << 10,
};

/* ---- OpenSSL's side: it reads from the input, and writes to the output ---- */

static int bio_write(BIO *bio, const char *bytes, size_t len, size_t *written)
{
    struct tls_session *s = BIO_get_data(bio);
    struct tls_output *out = &s->out;
    if (out->len + len > out->capacity) {
        size_t capacity = out->capacity == 0 ? OUT_BYTES_FIRST : out->capacity;
        while (capacity < out->len + len)
            capacity *= 2;
        uint8_t *data = realloc(out->data, capacity);
        if (data == NULL)
            return 0;
        out->data = data;
        out->capacity = capacity;
    }
    memcpy(out->data + out->len, bytes, len);
    out->len += len;
    *written = len;
    return 1;
}

static int bio_read(BIO *bio, char *to, size_t room, size_t *n)
{
    struct tls_session *s = BIO_get_data(bio);
    BIO_clear_retry_flags(bio);
    *n = room < s->in_len ? room : s->in_len;
    if (*n == 0) {
        BIO_set_retry_read(bio);
        return 0;
    }
    memcpy(to, s->in, *n);
    s->in += *n;
    s->in_len -= *n;
    return 1;
}

static long bio_ctrl(BIO *bio, int command, long number, void *pointer)
{
    (void)bio;
    (void)number;
    (void)pointer;
    return command == BIO_CTRL_FLUSH;
}

static BIO_METHOD *method;

static void make_method(void)
{
    method = BIO_meth_new(BIO_get_new_index() | BIO_TYPE_SOURCE_SINK, "troupe");
    if (method == NULL)
        return;
    BIO_meth_set_write_ex(method, bio_write);
    BIO_meth_set_read_ex(method, bio_read);
    BIO_meth_set_ctrl(method, bio_ctrl);
}

static bool add_bio(struct tls_session *s)
{
    static pthread_once_t once = PTHREAD_ONCE_INIT;
    pthread_once(&once, make_method);
    BIO *bio = method == NULL ? NULL : BIO_new(method);
    if (bio == NULL)
        return false;
    BIO_set_data(bio, s);
    BIO_set_init(bio, 1);
    SSL_set_bio(s->ssl, bio, bio);
    return true;
}

/* ---- making one ---- */

struct tls_session *tls_session_new(struct tls_context *context, enum tls_port port, bool server)
{
    struct tls_session *s = calloc(1, sizeof *s);
    if (s == NULL)
        return NULL;
    s->keys = tls_context_keys(context);
    s->port = port;
    s->server = server;
    s->ssl = SSL_new(s->keys->ssl);
    if (s->ssl == NULL || !add_bio(s) || !tls__trust_init(s)) {
        tls_session_free(s);
        return NULL;
    }
    if (server)
        SSL_set_accept_state(s->ssl);
    else
        SSL_set_connect_state(s->ssl);
    return s;
}

void tls_session_free(struct tls_session *s)
{
    if (s == NULL)
        return;
    SSL_free(s->ssl);
    tls_keys_unref(s->keys);
    free(s->out.data);
    free(s);
}

/* ---- bytes and states ---- */

void tls_session_input(struct tls_session *s, const uint8_t *bytes, size_t len)
{
    s->in = bytes;
    s->in_len = len;
}

size_t tls_session_unread(const struct tls_session *s)
{
    return s->in_len;
}

/* After a call that did not do what was wanted: more input is needed, or it is over. */
static enum tls_state look(struct tls_session *s, int rc)
{
    switch (SSL_get_error(s->ssl, rc)) {
    case SSL_ERROR_WANT_READ:
        return s->state;
    case SSL_ERROR_ZERO_RETURN:
        s->state = TLS_ENDED;
        return s->state;
    default:
        s->state = TLS_FAILED;
        tls__explain(s);
        ERR_clear_error();
        return s->state;
    }
}

enum tls_state tls_session_shake(struct tls_session *s)
{
    if (s->state != TLS_SHAKING)
        return s->state;
    ERR_clear_error();
    int rc = SSL_do_handshake(s->ssl);
    if (rc != 1)
        return look(s, rc);
    s->state = tls__accept(s) ? TLS_OPEN : TLS_FAILED;
    return s->state;
}

enum tls_state tls_session_read(struct tls_session *s, uint8_t *to, size_t room, size_t *n)
{
    *n = 0;
    ERR_clear_error();
    while (s->state == TLS_OPEN && *n < room) { /* a record at a time */
        size_t got = 0;
        int rc = SSL_read_ex(s->ssl, to + *n, room - *n, &got);
        *n += got;
        if (rc != 1) {
            look(s, rc);
            break;
        }
    }
    return s->state;
}

enum tls_state tls_session_write(struct tls_session *s, const uint8_t *bytes, size_t len)
{
    size_t written;
    if (s->state != TLS_OPEN || len == 0)
        return s->state;
    ERR_clear_error();
    s->records += 1 + len / RECORD_BYTES;
    if (s->records > RECORDS_MAX && SSL_version(s->ssl) == TLS1_3_VERSION) {
        s->records = 0;
        SSL_key_update(s->ssl, SSL_KEY_UPDATE_NOT_REQUESTED);
    }
    int rc = SSL_write_ex(s->ssl, bytes, len, &written);
    return rc == 1 ? s->state : look(s, rc);
}

size_t tls_session_pending(const struct tls_session *s)
{
    return (size_t)SSL_pending(s->ssl);
}

struct tls_output *tls_session_output(struct tls_session *s)
{
    return &s->out;
}

const struct tls_identity *tls_session_peer(const struct tls_session *s)
{
    return &s->peer;
}

const char *tls_session_why(const struct tls_session *s)
{
    return s->why;
}
