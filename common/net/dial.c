/* See dial.h. One operation is under way at a time: the dial, then pieces of the greeting. */
#include "common/net/dial.h"

#include <stdio.h>
#include <string.h>

#include "common/base/node_name.h"
#include "common/net/monotonic.h"
#include "common/net/reach.h"
#include "common/net/retired_dialers.h"

/* Addresses pass from node to node, and some who answer should not. */
static bool is_another_node(struct dial *d)
{
    const char *node = tls_stream_node(&d->stream), *meant = d->options.node;
    if (meant[0] == '\0' || node == NULL || node_name_is_certified(node, troupe_bytes_of(meant)))
        return false;
    snprintf(d->why, sizeof d->why, "reached node %s, but expected %s", node, meant);
    return true;
}

/* The dialer and each stream have their own aio. In nng 1.5.2, a timeout that comes just after a
 * success also ends the aio's next operation. It holds the lock of the earlier object for that, so
 * an operation on another object could complete twice. */
static nng_aio *current_aio(const struct dial *d)
{
    return d->aios[d->stream.nng == NULL ? 0 : 1 + d->plain];
}

/* Begins the next operation: without a stream the dial; then TLS comes about, if it is wanted,
 * which receiving does; then our bytes go out, and theirs come in. Returns 0 or an error. */
static int go_on(struct dial *d)
{
    bool dials = d->stream.nng == NULL;
    uint64_t spent_ms = dials ? 0 : monotonic_ms() - d->since_ms;
    if (spent_ms >= d->options.timeout_ms)
        return NNG_ETIMEDOUT;
    if (is_another_node(d))
        return NNG_EPEERAUTH;
    d->greets = !dials && d->sent < WIRE_HELLO_BYTES && tls_stream_is_ready(&d->stream);
    nng_aio *aio = current_aio(d);
    nng_aio_set_timeout(aio, (nng_duration)(d->options.timeout_ms - spent_ms));
    pthread_mutex_lock(&d->mu);
    bool closed = d->closed;
    d->running |= !closed;
    if (!closed && dials)
        nng_stream_dialer_dial(d->dialer, aio);
    else if (!closed && d->greets)
        tls_stream_send(&d->stream, aio, d->ours + d->sent, WIRE_HELLO_BYTES - d->sent);
    else if (!closed)
        tls_stream_recv(&d->stream, aio, d->theirs + d->got, WIRE_HELLO_BYTES - d->got);
    pthread_mutex_unlock(&d->mu);
    return closed ? NNG_ECANCELED : 0;
}

/* Takes the stream, also of a closed dial: dial_end has to free it. */
static int on_stream(struct dial *d)
{
    nng_aio *aio = current_aio(d);
    int rc = nng_aio_result(aio);
    d->interrupted = rc == NNG_ETIMEDOUT || rc == NNG_ECANCELED;
    if (rc != 0)
        return rc;
    nng_stream *stream = nng_aio_get_output(aio, 0);
    struct tls_context *tls = d->plain ? NULL : d->options.tls;
    pthread_mutex_lock(&d->mu);
    bool open = tls_stream_open(&d->stream, stream, tls, d->options.port, false);
    d->stream.nng = stream;
    pthread_mutex_unlock(&d->mu);
    d->since_ms = monotonic_ms();
    return open ? 0 : NNG_ENOMEM;
}

static int on_greeting(struct dial *d)
{
    size_t n = 0;
    int rc = d->greets ? tls_stream_sent(&d->stream, current_aio(d), &n)
                       : tls_stream_received(&d->stream, current_aio(d), &n);
    if (rc != 0 && d->greets && d->stream.side != NULL) { /* it has hung up, and may say why */
        d->sent = WIRE_HELLO_BYTES;
        return 0;
    }
    *(d->greets ? &d->sent : &d->got) += n;
    if (rc == 0 || !tls_stream_met_plain(&d->stream) ||
        tls_context_policy(d->options.tls) != TLS_ACCEPT)
        return rc;
    pthread_mutex_lock(&d->mu);
    tls_stream_close(&d->stream);
    d->first = d->stream; /* nng's timer thread may be inside it */
    d->stream = (struct tls_stream){0};
    pthread_mutex_unlock(&d->mu);
    d->plain = true;
    d->sent = d->got = 0;
    return 0;
}

static int check_greeting(struct dial *d)
{
    if (memcmp(d->theirs, (uint8_t[])WIRE_HELLO((uint8_t)d->options.theirs), WIRE_HELLO_BYTES) == 0)
        return 0;
    snprintf(d->why, sizeof d->why, "%s",
             d->theirs[0] == TLS_ALERT_BYTE
                 ? "the node requires TLS: provide a CA and a certificate, or the cluster secret"
             : d->options.port == TLS_PORT_GOSSIP
                 ? "the server does not speak Troupe's gossip protocol; is it the right port?"
                 : "the server does not speak Troupe's RPC protocol; is it the right port?");
    return NNG_EPROTO;
}

static void on_operation(void *data)
{
    struct dial *d = data;
    int rc = d->stream.nng == NULL ? on_stream(d) : on_greeting(d);
    bool greeted = rc == 0 && d->got == WIRE_HELLO_BYTES;
    if (rc == 0)
        rc = greeted ? check_greeting(d) : go_on(d);
    if (rc == 0 && !greeted)
        return;
    if (rc != 0 && tls_stream_why(&d->stream) != NULL)
        snprintf(d->why, sizeof d->why, "%s", tls_stream_why(&d->stream));
    d->rc = rc;
    pthread_mutex_lock(&d->mu);
    d->running = false;
    pthread_cond_signal(&d->ended);
    pthread_mutex_unlock(&d->mu);
    d->options.done(d->options.data, rc);
}

/* ---- the owner's ---- */

void dial_init(struct dial *d)
{
    *d = (struct dial){.closed = true, .ended = PTHREAD_COND_INITIALIZER};
    pthread_mutex_init(&d->mu, NULL);
}

static void free_aios(struct dial *d)
{
    for (size_t i = 0; i < DIAL_AIOS; i++) {
        nng_aio_free(d->aios[i]);
        d->aios[i] = NULL;
    }
}

int dial_begin(struct dial *d, const struct address *to, const struct dial_options *options)
{
    char url[REACH_URL_BYTES];
    reach_url(to->url, url);
    int rc = nng_stream_dialer_alloc(&d->dialer, url);
    if (rc != 0)
        return rc;
    for (size_t i = 0; rc == 0 && i < DIAL_AIOS; i++)
        rc = nng_aio_alloc(&d->aios[i], on_operation, d);
    if (rc != 0) {
        free_aios(d);
        nng_stream_dialer_free(d->dialer);
        return rc;
    }
    if (!to->ipc) {
        nng_stream_dialer_set_bool(d->dialer, NNG_OPT_TCP_NODELAY, true);
        nng_stream_dialer_set_bool(d->dialer, NNG_OPT_TCP_KEEPALIVE, true);
    }
    memcpy(d->ours, (uint8_t[])WIRE_HELLO((uint8_t)options->ours), sizeof d->ours);
    d->options = *options;
    d->plain = to->ipc;
    d->interrupted = false;
    d->sent = d->got = 0;
    d->why[0] = '\0';
    pthread_mutex_lock(&d->mu);
    d->closed = false;
    pthread_mutex_unlock(&d->mu);
    return go_on(d);
}

void dial_close(struct dial *d)
{
    pthread_mutex_lock(&d->mu);
    d->number += !d->closed;
    d->closed = true;
    if (d->stream.nng != NULL)
        tls_stream_close(&d->stream);
    pthread_mutex_unlock(&d->mu);
    for (size_t i = 0; i < DIAL_AIOS && d->aios[i] != NULL; i++)
        nng_aio_cancel(d->aios[i]);
}

/* The order matters: at a timeout nng 1.5.2's timer thread is inside the dialer or the stream for a
 * moment longer than the callback takes, and may even begin to when the operation has just
 * succeeded. nng_aio_wait does not wait for that thread, nng_aio_free does. The dial also waits for
 * its own callback, which later versions of nng can forget: see retired_dialers.h. */
void dial_end(struct dial *d)
{
    dial_close(d);
    if (d->aios[0] == NULL)
        return;
    pthread_mutex_lock(&d->mu);
    while (d->running)
        pthread_cond_wait(&d->ended, &d->mu);
    pthread_mutex_unlock(&d->mu);
    for (size_t i = 0; i < DIAL_AIOS; i++)
        nng_aio_wait(d->aios[i]);
    free_aios(d);
    tls_stream_free(&d->stream);
    tls_stream_free(&d->first);
    if (d->interrupted)
        retired_dialers_add(d->dialer, monotonic_ms());
    else
        nng_stream_dialer_free(d->dialer);
    retired_dialers_free_due(monotonic_ms());
}

void dial_send(struct dial *d, uint32_t number, nng_aio *aio, void *bytes, size_t len)
{
    pthread_mutex_lock(&d->mu);
    if (!d->closed && d->number == number)
        tls_stream_send(&d->stream, aio, bytes, len);
    pthread_mutex_unlock(&d->mu);
}

void dial_recv(struct dial *d, nng_aio *aio, void *to, size_t room)
{
    pthread_mutex_lock(&d->mu);
    if (!d->closed)
        tls_stream_recv(&d->stream, aio, to, room);
    pthread_mutex_unlock(&d->mu);
}
