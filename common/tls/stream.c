/* See stream.h.
 *
 * The receiver's life: SNIFF (a server that takes both looks at the first byte), SHAKE, OPEN, and
 * OVER, when what the other side has to be told still leaves. Each receive of the caller's is one
 * operation of nng's: bytes come in, or the handshake's go out; or none, when there are decrypted
 * bytes already, or when others' handshakes go first.
 *
 * A refusal must arrive. Under TLS 1.3 a client talks before it hears that its certificate is
 * refused, and a close with its bytes unread becomes a reset, which can cost it the alert. So a
 * server lingers after an alert: it reads and drops until the client hangs up, within limits. */
#include "common/tls/stream.h"

#include <nng/supplemental/util/platform.h>
#include <pthread.h>
#include <stdlib.h>
#include <string.h>

enum {
    HANDSHAKES_MAX = 2,
    HANDSHAKE_REST_MS = 2, /* before asking again whether there is room for one */
    IN_BYTES = 1024,       /* of the buffer for cipher bytes; with much to read … */
    IN_HANDSHAKE_BYTES = 4096,
    IN_BYTES_MAX = 64 << 10, /* … so large */
    IN_SMALL_READS = 64,     /* after so many that needed no more it shrinks again */
    SEND_BYTES = 64 << 10,   /* encrypted at once */
    KEPT_BYTES = 2048,       /* of an idle connection's buffer for sending; not the handshake's */
    UNSENT_BYTES_MAX = 64 << 10, /* answers that TLS itself owes to who asks and does not read */
    LINGER_MS = 500,
    LINGER_BYTES_MAX = 64 << 10,
};

enum phase { SNIFF, SHAKE, OPEN, OVER };

/* What the receiver's operation is. */
enum doing { TAKES, GIVES, NOTHING };

struct tls_side {
    bool server, sniffs;
    atomic_bool ready;

    /* The receiver's. */
    enum phase phase;
    enum doing doing;
    int error;                /* OVER */
    nng_time linger_until_ms; /* OVER: from when the alert has left; 0 before */
    size_t dropped_bytes;
    bool reads_again; /* after a hang-up; only once, and before the first plain byte */
    bool heard, met_plain, waits, more;
    uint8_t *to;
    size_t room;
    struct {
        uint8_t *data;
        size_t capacity, wanted;
        unsigned small_reads;
    } in;
    const char *why;

    pthread_mutex_t mu; /* for the session: OpenSSL's is for one thread at a time */
    struct tls_session *session;

    /* The sender's; until the stream is ready that is the receiver. */
    struct tls_output sending;
    size_t sent, plain; /* of sending; the caller's bytes that it stands for */
};

static atomic_int handshakes;

/* ---- a life ---- */

bool tls_stream_open(struct tls_stream *s, nng_stream *nng, struct tls_context *context,
                     enum tls_port port, bool server)
{
    *s = (struct tls_stream){0};
    if (context != NULL && tls_context_policy(context) != TLS_OFF) {
        struct tls_side *t = calloc(1, sizeof *t);
        if (t == NULL)
            return false;
        t->session = tls_session_new(context, port, server);
        if (t->session == NULL) {
            free(t);
            return false;
        }
        t->server = server;
        t->phase = server ? SNIFF : SHAKE;
        t->sniffs = tls_context_policy(context) == TLS_ACCEPT;
        t->reads_again = true;
        t->in.wanted = IN_HANDSHAKE_BYTES;
        atomic_init(&t->ready, false);
        pthread_mutex_init(&t->mu, NULL);
        if (!server)
            tls_session_shake(t->session); /* it has the first word */
        s->side = t;
    }
    s->nng = nng;
    return true;
}

static void side_free(struct tls_side *t)
{
    if (t == NULL)
        return;
    tls_session_free(t->session);
    pthread_mutex_destroy(&t->mu);
    free(t->in.data);
    free(t->sending.data);
    free(t);
}

void tls_stream_free(struct tls_stream *s)
{
    if (s->nng != NULL)
        nng_stream_free(s->nng);
    side_free(s->side);
    *s = (struct tls_stream){0};
}

bool tls_stream_is_ready(const struct tls_stream *s)
{
    return s->side == NULL || atomic_load(&s->side->ready);
}

const struct tls_identity *tls_stream_peer(const struct tls_stream *s)
{
    static const struct tls_identity nobody = {0};
    return s->side == NULL || !atomic_load(&s->side->ready) ? &nobody
                                                            : tls_session_peer(s->side->session);
}

const char *tls_stream_node(const struct tls_stream *s)
{
    const struct tls_identity *peer = tls_stream_peer(s);
    return peer->role == TLS_NODE ? peer->name : NULL;
}

const char *tls_stream_unwelcome(const struct tls_stream *s, struct tls_context *context)
{
    struct tls_side *t = s->side;
    if (t == NULL || context == NULL || !atomic_load(&t->ready))
        return NULL;
    pthread_mutex_lock(&t->mu);
    bool welcome = tls_session_is_welcome(t->session, context);
    pthread_mutex_unlock(&t->mu);
    return welcome ? NULL : tls_session_why(t->session);
}

const char *tls_stream_why(const struct tls_stream *s)
{
    return s->side == NULL ? NULL : s->side->why;
}

bool tls_stream_met_plain(const struct tls_stream *s)
{
    return s->side != NULL && s->side->met_plain;
}

/* ---- what is to leave ---- */

/* The session's output becomes what is being sent. */
static bool take_output(struct tls_side *t)
{
    struct tls_output *out = tls_session_output(t->session);
    if (out->len == 0)
        return false;
    struct tls_output empty = t->sending;
    empty.len = 0;
    t->sending = *out;
    *out = empty;
    t->sent = 0;
    return true;
}

static void send_rest(struct tls_stream *s, nng_aio *aio)
{
    struct tls_side *t = s->side;
    nng_iov iov = {.iov_buf = t->sending.data + t->sent, .iov_len = t->sending.len - t->sent};
    nng_aio_set_iov(aio, 1, &iov);
    nng_stream_send(s->nng, aio);
}

/* True: all of it has left. */
static bool has_left(struct tls_side *t, size_t n)
{
    t->sent += n;
    if (t->sent < t->sending.len)
        return false;
    t->sending.len = t->sent = 0;
    if (t->sending.capacity >= KEPT_BYTES) {
        free(t->sending.data);
        t->sending = (struct tls_output){0};
    }
    return true;
}

/* An operation that is done as soon as it is begun. */
static void finish(nng_aio *aio, int rc)
{
    if (nng_aio_begin(aio))
        nng_aio_finish(aio, rc);
}

void tls__send(struct tls_stream *s, nng_aio *aio, void *bytes, size_t len)
{
    struct tls_side *t = s->side;
    bool ok = true;
    if (t->sending.len == 0) {
        t->plain = len < SEND_BYTES ? len : SEND_BYTES;
        pthread_mutex_lock(&t->mu);
        ok = tls_session_write(t->session, bytes, t->plain) == TLS_OPEN && take_output(t);
        pthread_mutex_unlock(&t->mu);
    }
    if (ok)
        send_rest(s, aio);
    else
        finish(aio, NNG_ECONNSHUT);
}

int tls__sent(struct tls_stream *s, nng_aio *aio, size_t *n)
{
    struct tls_side *t = s->side;
    int rc = nng_aio_result(aio);
    *n = 0;
    if (rc == 0 && has_left(t, nng_aio_count(aio)))
        *n = t->plain;
    return rc;
}

/* ---- receiving ---- */

static bool reserve(struct tls_side *t)
{
    if (t->in.data != NULL && t->in.capacity == t->in.wanted)
        return true;
    free(t->in.data);
    t->in.data = malloc(t->in.wanted);
    t->in.capacity = t->in.data == NULL ? 0 : t->in.wanted;
    return t->in.data != NULL;
}

static void recv_into(struct tls_stream *s, nng_aio *aio, void *to, size_t room)
{
    nng_iov iov = {.iov_buf = to, .iov_len = room};
    s->side->doing = TAKES;
    nng_aio_set_iov(aio, 1, &iov);
    nng_stream_recv(s->nng, aio);
}

/* The handshake's bytes that wait, or the alert that ends it. */
static bool has_to_give(struct tls_side *t)
{
    return (t->phase == SHAKE || t->phase == OVER) && (t->sending.len > 0 || take_output(t));
}

/* Reads what a refused client still sends, to drop it, or ends with the refusal's error. */
static void linger(struct tls_stream *s, nng_aio *aio)
{
    struct tls_side *t = s->side;
    nng_time now_ms = nng_clock();
    if (now_ms >= t->linger_until_ms || t->dropped_bytes >= LINGER_BYTES_MAX || !reserve(t)) {
        finish(aio, t->error);
        return;
    }
    nng_aio_set_timeout(aio, (nng_duration)(t->linger_until_ms - now_ms));
    recv_into(s, aio, t->in.data, t->in.capacity);
}

void tls__recv(struct tls_stream *s, nng_aio *aio, void *to, size_t room)
{
    struct tls_side *t = s->side;
    t->to = to;
    t->room = room;
    t->doing = NOTHING;
    if (t->phase == SNIFF) {
        recv_into(s, aio, to, room < IN_HANDSHAKE_BYTES ? room : IN_HANDSHAKE_BYTES);
    } else if (has_to_give(t)) {
        t->doing = GIVES;
        send_rest(s, aio);
    } else if (t->phase == OVER) {
        linger(s, aio);
    } else if (t->waits) {
        nng_sleep_aio(HANDSHAKE_REST_MS, aio);
    } else if (t->more) {
        finish(aio, 0);
    } else if (reserve(t)) {
        recv_into(s, aio, t->in.data, t->in.capacity);
    } else {
        finish(aio, NNG_ENOMEM);
    }
}

/* It is over: at once, or when the other side has been told. */
static int fail(struct tls_side *t, int error, const char *why)
{
    t->phase = OVER;
    t->error = error;
    t->why = why;
    return t->sending.len > 0 || tls_session_output(t->session)->len > 0 ? 0 : error;
}

/* Twice, as a client that speaks without TLS wants eight bytes before it looks at them. */
static int refuse_plain(struct tls_side *t)
{
    static const uint8_t alert[7] = {
        TLS_ALERT_BYTE, 3, 3, 0, 2, 2, 70}; /* fatal: protocol version */
    uint8_t *twice = malloc(2 * sizeof alert);
    if (twice != NULL) {
        memcpy(twice, alert, sizeof alert);
        memcpy(twice + sizeof alert, alert, sizeof alert);
        t->sending = (struct tls_output){twice, 2 * sizeof alert, 2 * sizeof alert};
    }
    return fail(t, NNG_EPROTO,
                "the peer connected without TLS, which tls = require does not allow");
}

static int shake(struct tls_side *t)
{
    t->waits = t->server && atomic_fetch_add(&handshakes, 1) >= HANDSHAKES_MAX;
    enum tls_state state = t->waits ? TLS_SHAKING : tls_session_shake(t->session);
    if (t->server)
        atomic_fetch_sub(&handshakes, 1);
    if (state == TLS_FAILED || state == TLS_ENDED)
        return fail(t, NNG_EPEERAUTH, tls_session_why(t->session));
    if (state == TLS_OPEN && tls_session_output(t->session)->len == 0) {
        t->phase = OPEN;
        t->in.wanted = IN_BYTES;
        t->more = tls_session_unread(t->session) > 0;
        atomic_store(&t->ready, true);
    }
    return 0;
}

static int decrypt(struct tls_side *t, size_t *n)
{
    pthread_mutex_lock(&t->mu);
    enum tls_state state = tls_session_read(t->session, t->to, t->room, n);
    t->more = *n == t->room &&
              (tls_session_unread(t->session) > 0 || tls_session_pending(t->session) > 0);
    bool unread = tls_session_output(t->session)->len > UNSENT_BYTES_MAX;
    pthread_mutex_unlock(&t->mu);
    t->reads_again = t->reads_again && *n == 0;
    if (state == TLS_OPEN && !unread)
        return 0;
    if (*n > 0) { /* these first; the rest will fail again */
        t->more = true;
        return 0;
    }
    t->why = state == TLS_FAILED ? tls_session_why(t->session) : NULL;
    return state == TLS_ENDED ? NNG_ECONNSHUT : NNG_EPEERAUTH;
}

/* Cipher bytes have come. */
static void take(struct tls_side *t, size_t n)
{
    if (n == t->in.capacity && t->phase == OPEN) {
        t->in.wanted = IN_BYTES_MAX;
        t->in.small_reads = 0;
    } else if (n < IN_BYTES && ++t->in.small_reads == IN_SMALL_READS) {
        t->in.wanted = IN_BYTES;
        t->in.small_reads = 0;
    }
    tls_session_input(t->session, t->in.data, n);
}

/* The first bytes of who has dialled us: TLS, or the caller's already. */
static int sniff(struct tls_stream *s, size_t got, size_t *n)
{
    struct tls_side *t = s->side;
    const uint8_t *bytes = t->to;
    if (bytes[0] != TLS_FIRST_BYTE && t->sniffs) {
        s->side = NULL;
        side_free(t);
        *n = got;
        return 0;
    }
    if (bytes[0] != TLS_FIRST_BYTE)
        return refuse_plain(t);
    if (!reserve(t))
        return NNG_ENOMEM;
    memcpy(t->in.data, bytes, got);
    take(t, got);
    t->phase = SHAKE;
    return shake(t);
}

/* Returns the error of a receive that has failed, or 0 to try once more. At a reset nng fails a
 * waiting receive without reading what has arrived before, which may be the alert that says why. */
static int hung_up(struct tls_side *t, int rc)
{
    if (t->phase == OVER)
        return t->error;
    if (rc != NNG_ECONNSHUT || t->phase == SNIFF || t->doing != TAKES || !t->reads_again)
        return rc;
    t->reads_again = false;
    return 0;
}

/* Goes on after the alert has left, or after bytes that are dropped. A client does not linger. */
static int after_alert(struct tls_side *t, size_t got)
{
    if (t->doing == TAKES)
        t->dropped_bytes += got;
    else
        t->linger_until_ms = nng_clock() + LINGER_MS;
    return t->server ? 0 : t->error;
}

int tls__received(struct tls_stream *s, nng_aio *aio, size_t *n)
{
    struct tls_side *t = s->side;
    size_t got = nng_aio_count(aio);
    int rc = t->doing == NOTHING ? nng_aio_result(aio) : tls__transfer_result(aio);
    *n = 0;
    if (rc != 0)
        return hung_up(t, rc);
    if (t->phase == SNIFF)
        return sniff(s, got, n);
    if (t->doing == GIVES && !has_left(t, got))
        return 0;
    if (t->phase == OVER)
        return after_alert(t, got);
    if (t->doing == TAKES) {
        t->met_plain = !t->server && !t->heard && t->in.data[0] == 0;
        t->heard = true;
        take(t, got);
    }
    if (t->met_plain)
        return fail(t, NNG_EPROTO, "the node does not use TLS");
    return t->phase == SHAKE ? shake(t) : decrypt(t, n);
}
