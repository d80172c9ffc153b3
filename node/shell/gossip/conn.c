/* One connection's operations, and its end. All of it runs on the loop's thread: nng 1.5.2 never
 * completes an operation that is begun on a stream closed by us, and here none can be, since one
 * thread begins and closes. What is under way when a connection is closed still completes, with an
 * error; then it is freed. */
#include <stdlib.h>

#include "common/base/invariant.h"
#include "node/shell/gossip/gossip_impl.h"
#include "troupe/error.h"

static void conn_free(struct gossip_conn *c)
{
    struct gossip *g = c->g;
    /* The operations first, and not by nng_aio_reap: this waits for callbacks that have done their
     * work and are about to return, and for nng's clock if that ended one; it still uses the stream
     * then. */
    nng_aio_free(c->recv.aio);
    nng_aio_free(c->send.aio);
    tls_stream_free(&c->stream);
    pthread_mutex_destroy(&c->dial.mu);
    list_remove(&c->link);
    free(c);
    g->conns_n--;
    gossip__ended(g);
}

static void release(struct gossip_conn *c)
{
    INVARIANT(c->holds > 0);
    if (--c->holds == 0 && c->closing)
        conn_free(c);
}

void gossip__conn_close(struct gossip_conn *c)
{
    struct gossip *g = c->g;
    INVARIANT(!c->closing && c->peer == NULL);
    c->closing = true;
    list_remove(&c->link);
    list_push(&g->dying, &c->link);
    slots_leave(&g->slots, &c->slot);
    if (c->incoming)
        g->stats.connections_in--;
    else
        g->stats.connections_out--;
    if (c->stream.nng != NULL)
        tls_stream_close(&c->stream);
    else if (c->send.busy) /* it is being dialled */
        dial_close(&c->dial);
    c->holds++;
    release(c);
}

/* ---- operations ---- */

static void begin(struct gossip_conn *c, struct gossip_op *op, uint32_t timeout_ms)
{
    INVARIANT(!op->busy && !c->closing);
    op->busy = true;
    c->holds++;
    nng_aio_set_timeout(op->aio,
                        timeout_ms == 0 ? NNG_DURATION_INFINITE : (nng_duration)timeout_ms);
}

static void send_rest(struct gossip_conn *c)
{
    begin(c, &c->send, c->send_timeout_ms);
    tls_stream_send(&c->stream, c->send.aio, c->send_at, c->send_left);
}

void gossip__conn_send(struct gossip_conn *c, uint8_t *bytes, size_t len, uint32_t timeout_ms,
                       gossip_conn_cb then)
{
    c->send_at = bytes;
    c->send_left = len;
    c->send_timeout_ms = timeout_ms;
    c->send_then = then;
    send_rest(c);
}

void gossip__conn_recv(struct gossip_conn *c, void *bytes, size_t room, uint32_t timeout_ms,
                       gossip_conn_cb then)
{
    INVARIANT(room > 0);
    c->recv_then = then;
    begin(c, &c->recv, timeout_ms);
    tls_stream_recv(&c->stream, c->recv.aio, bytes, room);
}

size_t gossip__conn_received(const struct gossip_conn *c)
{
    return c->received;
}

/* On a thread of nng's, as all operations end. */
static void on_dialled(void *data, int rc)
{
    struct gossip_conn *c = data;
    (void)rc; /* c->dial.rc */
    gossip__op_finished(&c->send);
}

int gossip__conn_dial(struct gossip_conn *c, const struct address *to, gossip_conn_cb then)
{
    const struct gossip_options *o = &c->g->options;
    int rc = dial_begin(&c->dial, to,
                        &(struct dial_options){.tls = o->tls,
                                               .port = TLS_PORT_GOSSIP,
                                               .node = "",
                                               .ours = WIRE_PUSH,
                                               .theirs = WIRE_PULL,
                                               .timeout_ms = o->connect_timeout_ms,
                                               .done = on_dialled,
                                               .data = c});
    if (rc != 0)
        return rc;
    c->send_then = then;
    begin(c, &c->send, 0);
    return 0;
}

static void recv_here(struct gossip_op *op)
{
    struct gossip_conn *c = LIST_ENTRY(op, struct gossip_conn, recv);
    c->recv_rc = tls_stream_received(&c->stream, op->aio, &c->received);
}

static void recv_done(struct gossip_op *op)
{
    struct gossip_conn *c = LIST_ENTRY(op, struct gossip_conn, recv);
    op->busy = false;
    if (!c->closing)
        c->recv_then(c, c->recv_rc);
    release(c);
}

/* Returns how the dial has ended. Also the stream of a closing connection is taken: to be freed. */
static int take_dialled(struct gossip_conn *c)
{
    if (c->dial.rc == 0) {
        c->stream = c->dial.stream;
        c->dial.stream = (struct tls_stream){0};
    }
    dial_end(&c->dial);
    return c->dial.rc;
}

static void send_done(struct gossip_op *op)
{
    struct gossip_conn *c = LIST_ENTRY(op, struct gossip_conn, send);
    size_t n = 0;
    bool dialled = c->stream.nng == NULL;
    int rc = dialled ? take_dialled(c) : tls_stream_sent(&c->stream, op->aio, &n);
    op->busy = false;
    if (!dialled && rc == 0 && !c->closing) {
        INVARIANT(n <= c->send_left);
        c->send_at += n;
        c->send_left -= n;
    }
    if (!c->closing && rc == 0 && !dialled && c->send_left > 0)
        send_rest(c);
    else if (!c->closing)
        c->send_then(c, rc);
    release(c);
}

struct gossip_conn *gossip__conn_new(struct gossip *g, bool incoming)
{
    struct gossip_conn *c = calloc(1, sizeof *c);
    if (c == NULL)
        return NULL;
    c->g = g;
    c->incoming = incoming;
    dial_init(&c->dial);
    if (gossip__op_init(&c->recv, g, recv_done) != 0 ||
        gossip__op_init(&c->send, g, send_done) != 0) {
        nng_aio_free(c->recv.aio);
        free(c);
        return NULL;
    }
    c->recv.here = recv_here;
    list_init(&c->link);
    list_init(&c->slot.by_host);
    list_push(incoming ? &g->in : &g->out, &c->link);
    g->conns_n++;
    if (incoming)
        g->stats.connections_in++;
    else
        g->stats.connections_out++;
    return c;
}

/* ---- slots for those who dial us ---- */

/* Sets up the slots (common/tls/slots.h). A node sends a frame at once, because it dials only when
 * it has something to send. The known addresses are this machine and the nodes that we have a
 * connection to. */
void gossip__slots_init(struct gossip *g)
{
    const struct gossip_options *o = &g->options;
    struct slots_limits limits = {.max = o->incoming_max,
                                  .strangers_max = o->strangers_max,
                                  .host_max = o->host_max,
                                  .known_host_max = o->known_host_max,
                                  .spared_ms = SLOTS_SPARED_MS};
    slots_init(&g->slots, &limits, NULL);
}

bool gossip__host_is_known(struct gossip *g, const uint8_t host[SLOTS_HOST_BYTES])
{
    if (slots_is_loopback(host))
        return true;
    for (struct list *node = g->out.next; node != &g->out; node = node->next) {
        const struct gossip_conn *c = LIST_ENTRY(node, struct gossip_conn, link);
        if (c->up && slots_is_same(c->slot.host, host))
            return true;
    }
    return false;
}

void gossip__host_met(struct gossip_conn *c)
{
    struct gossip *g = c->g;
    slots_met(&g->slots, c->slot.host);
    if (g->options.on_met != NULL)
        g->options.on_met(g->options.data, c->slot.host);
}

bool gossip__slot_take(struct gossip_conn *c)
{
    struct gossip *g = c->g;
    struct slot *victim;
    uint64_t now_ms = gossip__now_ms(g);
    slots_stream_host(c->stream.nng, c->slot.host);
    c->slot.known = gossip__host_is_known(g, c->slot.host);
    enum slots_room room = slots_ask(&g->slots, c->slot.host, c->slot.known, now_ms, &victim);
    if (room == SLOTS_FULL)
        return false;
    if (room == SLOTS_ROOM_IF) {
        g->stats.crowded_out++;
        gossip__conn_close(LIST_ENTRY(victim, struct gossip_conn, slot));
    }
    slots_take(&g->slots, &c->slot, now_ms);
    return true;
}
