/* See link.h. Here: the states, from the dial to the end of a connection. link_out.c has the frames
 * that leave, link_in.c those that arrive.
 *
 * Two locks: `mu` guards the fields and is held for moments only; that of the dial is held over the
 * system call of a send. */
#include "common/net/link.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/invariant.h"
#include "common/net/link_impl.h"
#include "common/net/monotonic.h"
#include "troupe/error.h"

int link_new(struct link **out, const struct link_events *events)
{
    struct link *l = calloc(1, sizeof *l);
    if (l == NULL)
        return TROUPE_ENOMEM;
    l->events = *events;
    pthread_mutex_init(&l->mu, NULL);
    dial_init(&l->dial);
    if (nng_aio_alloc(&l->send_aio, link__send_done, l) != 0 ||
        nng_aio_alloc(&l->recv_aio, link__recv_done, l) != 0) {
        link_free(l);
        return TROUPE_ENOMEM;
    }
    nng_aio_set_timeout(l->send_aio, NNG_DURATION_INFINITE);
    nng_aio_set_timeout(l->recv_aio, NNG_DURATION_INFINITE);
    *out = l;
    return 0;
}

void link_set_tls(struct link *l, struct tls_context *tls, enum tls_port port)
{
    l->tls = tls;
    l->port = port;
}

void link_set_node(struct link *l, const char *node)
{
    snprintf(l->node, sizeof l->node, "%s", node);
}

void link_free(struct link *l)
{
    if (l == NULL)
        return;
    if (link_state(l) != LINK_DOWN) {
        link_break(l, "closed");
        link_reap(l);
    }
    nng_aio_free(l->send_aio);
    nng_aio_free(l->recv_aio);
    free(l->out[0].data);
    free(l->out[1].data);
    free(l->in.data);
    pthread_mutex_destroy(&l->dial.mu);
    pthread_mutex_destroy(&l->mu);
    free(l);
}

/* ---- states ---- */

enum link_state link_state(struct link *l)
{
    pthread_mutex_lock(&l->mu);
    enum link_state state = l->state;
    pthread_mutex_unlock(&l->mu);
    return state;
}

void link_why(struct link *l, char why[LINK_WHY_BYTES])
{
    pthread_mutex_lock(&l->mu);
    memcpy(why, l->why, LINK_WHY_BYTES);
    pthread_mutex_unlock(&l->mu);
}

uint64_t link_sent_bytes(struct link *l)
{
    pthread_mutex_lock(&l->mu);
    uint64_t bytes = l->sent_bytes;
    pthread_mutex_unlock(&l->mu);
    return bytes;
}

uint64_t link_heard_ms(struct link *l)
{
    pthread_mutex_lock(&l->mu);
    uint64_t at = l->heard_ms;
    pthread_mutex_unlock(&l->mu);
    return at;
}

void link_break(struct link *l, const char *why)
{
    pthread_mutex_lock(&l->mu);
    bool first = l->state == LINK_DIALING || l->state == LINK_UP;
    if (first) {
        l->state = LINK_BROKEN;
        snprintf(l->why, sizeof l->why, "%s", why);
    }
    pthread_mutex_unlock(&l->mu);
    if (first)
        l->events.changed(l->events.data, LINK_BROKEN);
}

void link_look_again(struct link *l)
{
    const char *why =
        link_state(l) == LINK_UP ? tls_stream_unwelcome(&l->dial.stream, l->tls) : NULL;
    if (why != NULL)
        link_break(l, why);
}

void link__break_nng(struct link *l, const char *doing, int rv, const char *tls)
{
    char why[LINK_WHY_BYTES];
    if (tls != NULL) {
        link_break(l, tls);
        return;
    }
    switch (rv) {
    case NNG_ECONNREFUSED:
        link_break(l, "connection refused");
        return;
    case NNG_ECONNSHUT:
    case NNG_ECONNRESET:
        link_break(l, "the node closed the connection");
        return;
    case NNG_EADDRINVAL:
        link_break(l,
                   "the name cannot be resolved, or this machine has no address in that IP family");
        return;
    default:
        snprintf(why, sizeof why, "%s: %s", doing, nng_strerror(rv));
        link_break(l, why);
    }
}

static void on_dialled(void *data, int rc)
{
    struct link *l = data;
    if (rc == NNG_ETIMEDOUT) {
        link_break(l, "no answer within 3 s");
        return;
    }
    if (rc != 0) {
        link__break_nng(l, "connecting", rc, l->dial.why[0] == '\0' ? NULL : l->dial.why);
        return;
    }
    pthread_mutex_lock(&l->mu);
    bool up = l->state == LINK_DIALING;
    if (up) {
        l->state = LINK_UP;
        l->heard_ms = monotonic_ms();
    }
    pthread_mutex_unlock(&l->mu);
    if (!up)
        return;
    link__recv_start(l);
    l->events.changed(l->events.data, LINK_UP);
}

int link_dial(struct link *l, const struct address *address)
{
    pthread_mutex_lock(&l->mu);
    INVARIANT(l->state == LINK_DOWN && !l->sending);
    l->state = LINK_DIALING;
    l->ipc = address->ipc;
    l->filling = 0;
    l->out[0].len = l->out[1].len = 0;
    l->queued_bytes = l->sent_bytes = 0;
    l->heard_ms = 0;
    l->in.begin = l->in.end = 0;
    pthread_mutex_unlock(&l->mu);
    int rc = dial_begin(&l->dial, address,
                        &(struct dial_options){.tls = l->tls,
                                               .port = l->port,
                                               .node = l->node,
                                               .ours = WIRE_REQ,
                                               .theirs = WIRE_REP,
                                               .timeout_ms = LINK_CONNECT_MS,
                                               .done = on_dialled,
                                               .data = l});
    if (rc == 0)
        return 0;
    pthread_mutex_lock(&l->mu);
    l->state = LINK_DOWN;
    snprintf(l->why, sizeof l->why, "%s", nng_strerror(rc));
    pthread_mutex_unlock(&l->mu);
    return rc == NNG_ENOMEM ? TROUPE_ENOMEM : TROUPE_EINVAL;
}

void link_reap(struct link *l)
{
    INVARIANT(link_state(l) == LINK_BROKEN);
    dial_close(&l->dial);
    nng_aio_wait(l->send_aio); /* without a timeout, so nng's timer thread never sees them */
    nng_aio_wait(l->recv_aio);
    dial_end(&l->dial);
    pthread_mutex_lock(&l->mu);
    l->sending = false;
    l->state = LINK_DOWN;
    pthread_mutex_unlock(&l->mu);
}
