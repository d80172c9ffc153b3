/* A connection's life: accepted, greeted, closed by either side, done with its last reference; then
 * reaper.c frees it. */
#include <arpa/inet.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "node/shell/auth/audit.h"
#include "node/shell/log/log.h"
#include "node/shell/rpc/rpc_impl.h"

enum { PEER_BYTES = 80 };

static const uint8_t HELLO[] = WIRE_HELLO(WIRE_REP);

static struct rpc_conn *conn_new(struct rpc_server *s, nng_stream *stream)
{
    struct rpc_conn *c = calloc(1, sizeof *c);
    if (c == NULL)
        return NULL;
    c->server = s;
    atomic_init(&c->refs, 1);
    list_init(&c->link);
    list_init(&c->pause_link);
    list_init(&c->slot.by_host); /* the connection has no slot yet */
    if (nng_aio_alloc(&c->recv_aio, rpc__recv_done, c) != 0 ||
        nng_aio_alloc(&c->send_aio, rpc__send_done, c) != 0 ||
        !tls_stream_open(&c->stream, stream, s->options.tls,
                         s->options.from_peer ? TLS_PORT_PEERS : TLS_PORT_CLIENTS, true)) {
        nng_aio_free(c->recv_aio);
        nng_aio_free(c->send_aio);
        free(c);
        return NULL;
    }
    c->opened_ms = nng_clock();
    nng_aio_set_timeout(c->send_aio, (nng_duration)s->options.stalled_ms);
    pthread_mutex_init(&c->gate, NULL);
    pthread_mutex_init(&c->mu, NULL);
    return c;
}

void rpc__conn_answer(struct rpc_conn *c)
{
    if (c->answered || !tls_stream_is_ready(&c->stream))
        return;
    c->answered = true;
    uint8_t *p = rpc__out_begin(c, WIRE_HELLO_BYTES, false);
    if (p == NULL)
        return;
    memcpy(p, HELLO, WIRE_HELLO_BYTES);
    rpc__out_end(c, WIRE_HELLO_BYTES);
    rpc__out_flush(c);
}

void rpc__conn_open(struct rpc_server *s, nng_stream *stream)
{
    struct rpc_conn *c = conn_new(s, stream);
    if (c == NULL) {
        nng_stream_free(stream);
        return;
    }
    if (!rpc__slot_take(c)) {
        rpc__conn_free(c);
        return;
    }
    rpc__come(c);
    rpc__conn_answer(c);
    rpc__recv_go_on(c, false);
}

/* "127.0.0.1:4711". */
static void peer_name(struct rpc_conn *c, char name[PEER_BYTES])
{
    nng_sockaddr sa;
    char host[INET6_ADDRSTRLEN] = "";
    name[0] = '\0';
    if (nng_stream_get_addr(c->stream.nng, NNG_OPT_REMADDR, &sa) != 0)
        return;
    if (sa.s_family == NNG_AF_INET &&
        inet_ntop(AF_INET, &sa.s_in.sa_addr, host, sizeof host) != NULL)
        snprintf(name, PEER_BYTES, "%s:%u", host, ntohs(sa.s_in.sa_port));
    else if (sa.s_family == NNG_AF_INET6 &&
             inet_ntop(AF_INET6, sa.s_in6.sa_addr, host, sizeof host) != NULL)
        snprintf(name, PEER_BYTES, "[%s]:%u", host, ntohs(sa.s_in6.sa_port));
}

/* Whoever has not even greeted may come again and again: one line a while for all of them. */
static bool is_told(struct rpc_conn *c)
{
    if (c->greeted)
        return true;
    pthread_mutex_lock(&c->server->lock);
    bool tell = rpc__tell_again(&c->server->strangers_told_ms);
    pthread_mutex_unlock(&c->server->lock);
    return tell;
}

void rpc__conn_close(struct rpc_conn *c, const char *why)
{
    struct rpc_server *s = c->server;
    char peer[PEER_BYTES] = "";
    pthread_mutex_lock(&c->gate);
    bool first = !atomic_exchange(&c->closed, true);
    if (first) {
        if (why != NULL)
            peer_name(c, peer);
        tls_stream_close(&c->stream);
        if (c->rests)
            nng_aio_abort(c->recv_aio, NNG_ECLOSED);
    }
    pthread_mutex_unlock(&c->gate);
    if (!first)
        return;
    if (why != NULL && is_told(c))
        log_line(LOG_LEVEL_WARN, "closed a client's connection", "peer", peer, "why", why, NULL);
    pthread_mutex_lock(&s->lock);
    c->ended = true;
    slots_leave(&s->slots, &c->slot);
    bool paused = c->paused; /* nobody receives who could see that it is closed */
    c->paused = false;
    if (paused)
        list_remove(&c->pause_link);
    pthread_mutex_unlock(&s->lock);
    if (paused)
        rpc__conn_unref(c);
}

/* A client that has gone is no news. */
void rpc__conn_close_nng(struct rpc_conn *c, const char *doing, int rc, const char *tls)
{
    char why[TLS_WHY_BYTES + 64];
    struct audit *audit = c->server->options.audit;
    struct port_counts *counts = c->server->options.counts;
    if (counts != NULL && tls != NULL && !c->greeted) {
        atomic_fetch_add(&counts->refused, 1);
        atomic_fetch_add(&counts->tls_failures, 1);
    }
    bool news = rc == NNG_ETIMEDOUT || rc == NNG_ENOMEM || tls != NULL;
    snprintf(why, sizeof why, "%s: %s", doing, tls != NULL ? tls : nng_strerror(rc));
    if (audit != NULL && tls != NULL && !c->greeted)
        audit_no_proof(audit, &(struct audit_who){.host = c->slot.host}, tls);
    bool again_and_again = !c->greeted && rpc__failed(c);
    rpc__conn_close(c, news && !again_and_again ? why : NULL);
}

bool rpc__conn_is_over(const struct rpc_conn *c)
{
    return c->ended && c->in_flight == 0 && atomic_load(&c->out_bytes) == 0;
}

void rpc__conn_ended(struct rpc_conn *c)
{
    struct rpc_server *s = c->server;
    pthread_mutex_lock(&s->lock);
    c->ended = true;
    bool over = rpc__conn_is_over(c);
    pthread_mutex_unlock(&s->lock);
    if (over)
        rpc__conn_close(c, NULL);
}

nng_duration rpc__time_left(const struct rpc_conn *c, nng_time since_ms, size_t bytes)
{
    uint64_t all_ms = c->server->options.stalled_ms + (uint64_t)bytes * 1000 / RPC_RATE_MIN;
    uint64_t spent_ms = nng_clock() - since_ms;
    return spent_ms < all_ms ? (nng_duration)(all_ms - spent_ms) : 0;
}
