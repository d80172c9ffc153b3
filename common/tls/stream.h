/* A connection's bytes, plain or under TLS: what nng_stream_recv and nng_stream_send do, above a
 * plain nng stream. (nng 1.5.2 has TLS streams of its own. They lose receives, and do not say who
 * the other side is.)
 *
 * An operation uses the caller's aio, so its timeout, cancelling and waiting are nng's. When its
 * callback comes, tls_stream_received or tls_stream_sent tells what has been done. That can be
 * nothing: 0 and no bytes. Then the caller begins the same operation again, which is what it does
 * after a part, too. In this way the receiver leads the handshake: it receives until the stream is
 * ready, and nobody sends before. While a server lingers after a refusal, for half a second at
 * most, the stream sets the timeout of the receiver's aio.
 *
 *     tls_stream_recv(&s, aio, buffer, room);       … callback:
 *     rc = tls_stream_received(&s, aio, &n);        0, or nng's error; tls_stream_why has a text
 *
 * Encryption, decryption and handshakes run in the callback, or in tls_stream_send; at most
 * HANDSHAKES_MAX of those who dial us at once, so that they do not take all of nng's threads.
 *
 * At most one receive and one send may be under way. Nothing may be begun on a closed stream: nng
 * 1.5.2 never completes it. Without TLS all this costs a comparison. */
#ifndef TROUPE_COMMON_TLS_STREAM_H
#define TROUPE_COMMON_TLS_STREAM_H

#include <nng/nng.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <stddef.h>

#include "common/tls/session.h"

struct tls_side;

struct tls_stream {
    nng_stream *nng;       /* NULL: there is none yet */
    struct tls_side *side; /* NULL: plain */
};

/* Takes the stream over, plain if context is NULL or its policy is TLS_OFF. A server with
 * TLS_ACCEPT finds out by the first byte. Returns false without memory, and the stream is the
 * caller's still. */
bool tls_stream_open(struct tls_stream *s, nng_stream *nng, struct tls_context *context,
                     enum tls_port port, bool server);
/* Ends what is under way with an error. */
static inline void tls_stream_close(const struct tls_stream *s)
{
    nng_stream_close(s->nng);
}
/* Frees the stream, if there is one. Only after its operations' aios have been freed. */
void tls_stream_free(struct tls_stream *s);

/* ---- any thread ---- */

/* Returns whether bytes can be sent. */
bool tls_stream_is_ready(const struct tls_stream *s);
/* Returns who the other side is; valid from when the stream is ready. */
const struct tls_identity *tls_stream_peer(const struct tls_stream *s);
/* Returns the name of the node at the other end; NULL: it has shown no node's certificate. */
const char *tls_stream_node(const struct tls_stream *s);

/* Returns NULL if the other side would still be let in (session.h), as are those of plain streams.
 * Else why not; valid as long as the stream. */
const char *tls_stream_unwelcome(const struct tls_stream *s, struct tls_context *context);

/* ---- after an error, for who got it ---- */

/* Returns what TLS has to say about the error; NULL: nothing, and nng's error is all. */
const char *tls_stream_why(const struct tls_stream *s);
/* Returns whether we have dialled somebody who speaks without TLS. */
bool tls_stream_met_plain(const struct tls_stream *s);

/* ---- operations ---- */

void tls__recv(struct tls_stream *s, nng_aio *aio, void *to, size_t room);
int tls__received(struct tls_stream *s, nng_aio *aio, size_t *n);
void tls__send(struct tls_stream *s, nng_aio *aio, void *bytes, size_t len);
int tls__sent(struct tls_stream *s, nng_aio *aio, size_t *n);

static inline void tls_stream_recv(struct tls_stream *s, nng_aio *aio, void *to, size_t room)
{
    if (s->side != NULL) {
        tls__recv(s, aio, to, room);
        return;
    }
    nng_iov iov = {.iov_buf = to, .iov_len = room};
    nng_aio_set_iov(aio, 1, &iov);
    nng_stream_recv(s->nng, aio);
}

/* Returns the result of a read or a write. Once an aio has slept, nng 1.5.2 reports all its
 * timeouts as successes without bytes. */
static inline int tls__transfer_result(nng_aio *aio)
{
    int rc = nng_aio_result(aio);
    return rc == 0 && nng_aio_count(aio) == 0 ? NNG_ETIMEDOUT : rc;
}

static inline int tls_stream_received(struct tls_stream *s, nng_aio *aio, size_t *n)
{
    if (s->side != NULL)
        return tls__received(s, aio, n);
    *n = nng_aio_count(aio);
    return tls__transfer_result(aio);
}

/* Sends bytes, which must stay until they have been sent. */
static inline void tls_stream_send(struct tls_stream *s, nng_aio *aio, void *bytes, size_t len)
{
    if (s->side != NULL) {
        tls__send(s, aio, bytes, len);
        return;
    }
    nng_iov iov = {.iov_buf = bytes, .iov_len = len};
    nng_aio_set_iov(aio, 1, &iov);
    nng_stream_send(s->nng, aio);
}

static inline int tls_stream_sent(struct tls_stream *s, nng_aio *aio, size_t *n)
{
    if (s->side != NULL)
        return tls__sent(s, aio, n);
    *n = nng_aio_count(aio);
    return nng_aio_result(aio);
}

#endif
