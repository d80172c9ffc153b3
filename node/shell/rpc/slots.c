/* Connection slots of the listener (common/tls/slots.h). Closes idle connections, and the least
 * needed connection when no descriptor is left. A timer checks twice a second. The timer also
 * updates the coarse clock that stamps each receive, so a stamp costs one store.
 *
 * When the process is out of descriptors, accept fails whether or not a client waits. So the
 * listener closes a spare descriptor and accepts again. The next client takes that descriptor, and
 * a silent connection is closed to make room for the one after it. If no connection is silent, a
 * client on this machine, usually an operator, is still served; other clients are refused. */
#include <fcntl.h>
#include <string.h>
#include <unistd.h>

#include "common/base/invariant.h"
#include "node/shell/log/log.h"
#include "node/shell/rpc/rpc_impl.h"

enum {
    TICK_MS = 500,
    SWEEPS = 8,           /* looks for idle connections in the time that makes one idle … */
    SWEEP_MS_MAX = 10000, /* … or more often */
    VICTIMS_MAX = 64,     /* closed at once */
    REST_MS = 10,         /* a descriptor may be free then */
    KEPT_MAX = 64,
    KEPT_PART = 16,
};

/* ---- who has a slot ---- */

static struct rpc_conn *conn_of(struct slot *p)
{
    return LIST_ENTRY(p, struct rpc_conn, slot);
}

/* Under the lock. */
static bool is_busy(const struct slot *p)
{
    const struct rpc_conn *c = (const void *)((const char *)p - offsetof(struct rpc_conn, slot));
    return c->in_flight > 0 || c->paused || atomic_load(&c->out_bytes) > 0;
}

static uint32_t at_least_one(uint32_t n)
{
    return n > 0 ? n : 1;
}

static uint32_t at_most(uint32_t n, uint32_t max)
{
    return n < max ? n : max;
}

static int open_spare(void)
{
    return open("/dev/null", O_RDONLY | O_CLOEXEC);
}

void rpc__slots_init(struct rpc_server *s)
{
    const struct rpc_options *o = &s->options;
    uint32_t max = at_least_one(o->connections_max);
    uint32_t host_max = o->host_max > 0 ? o->host_max : at_least_one(max / 4);
    struct slots_limits limits = {
        .max = max,
        .kept = at_most(max / KEPT_PART, KEPT_MAX),
        .strangers_max = at_least_one(max / 2),
        .host_max = at_most(host_max, max),
        .known_host_max = o->from_peer ? at_least_one(max / 2) : max,
        .spared_ms = SLOTS_SPARED_MS,
    };
    slots_init(&s->slots, &limits, is_busy);
    atomic_init(&s->now_ms, nng_clock());
    s->spare_fd = open_spare();
}

/* Takes the slot away. The connection, with a reference for who closes it, or NULL: it is about to
 * be freed anyway. Under the lock. */
static struct rpc_conn *evict(struct rpc_server *s, struct slot *victim)
{
    struct rpc_conn *c = conn_of(victim);
    slots_leave(&s->slots, victim);
    return rpc__conn_try_ref(c) ? c : NULL;
}

static void close_victim(struct rpc_conn *victim)
{
    if (victim == NULL)
        return;
    rpc__conn_close(victim, NULL);
    rpc__conn_unref(victim);
}

static bool is_met(const struct rpc_server *s, const uint8_t host[SLOTS_HOST_BYTES])
{
    for (uint32_t i = 0; i < at_most(s->met_n, RPC_MET_MAX); i++) {
        if (slots_is_same(s->met[i], host))
            return true;
    }
    return false;
}

void rpc_met(struct rpc_server *s, const uint8_t *host)
{
    pthread_mutex_lock(&s->lock);
    if (!is_met(s, host))
        memcpy(s->met[s->met_n++ % RPC_MET_MAX], host, SLOTS_HOST_BYTES);
    slots_met(&s->slots, host);
    pthread_mutex_unlock(&s->lock);
}

/* A closed connection has no slot, but keeps its descriptor until it is freed. Under the lock. */
static bool has_descriptor_left(const struct rpc_server *s)
{
    return s->conns_n <= 2 * (uint64_t)s->options.connections_max;
}

nng_duration rpc__accept_delay(struct rpc_server *s)
{
    pthread_mutex_lock(&s->lock);
    bool waits = !has_descriptor_left(s) && !list_is_empty(&s->dead);
    pthread_mutex_unlock(&s->lock);
    return waits ? REST_MS : 0;
}

bool rpc__slot_take(struct rpc_conn *c)
{
    struct rpc_server *s = c->server;
    struct rpc_conn *evicted = NULL;
    struct slot *victim;
    slots_stream_host(c->stream.nng, c->slot.host);
    pthread_mutex_lock(&s->lock);
    c->slot.known = s->ipc || slots_is_loopback(c->slot.host) || is_met(s, c->slot.host);
    enum slots_room room = slots_ask(&s->slots, c->slot.host, c->slot.known, c->opened_ms, &victim);
    bool taken = room != SLOTS_FULL && !atomic_load(&s->closing) && has_descriptor_left(s);
    if (taken && room == SLOTS_ROOM_IF)
        evicted = evict(s, victim);
    if (taken) {
        slots_take(&s->slots, &c->slot, c->opened_ms);
        list_push(&s->conns, &c->link);
        s->conns_n++;
    }
    struct port_counts *counts = s->options.counts;
    if (counts != NULL) {
        atomic_fetch_add(&counts->accepted, 1);
        atomic_fetch_add(taken ? &counts->open : &counts->refused, 1);
    }
    bool tell = !taken && !atomic_load(&s->closing) && rpc__tell_again(&s->full_told_ms);
    pthread_mutex_unlock(&s->lock);
    close_victim(evicted);
    if (tell)
        log_line(LOG_LEVEL_WARN,
                 "rejecting connections: limit reached (rpc-connections-max, "
                 "rpc-connections-per-address)",
                 NULL);
    return taken;
}

void rpc__slot_yield(struct rpc_conn *c)
{
    pthread_mutex_lock(&c->server->lock);
    slots_rest(&c->server->slots, &c->slot, nng_clock());
    pthread_mutex_unlock(&c->server->lock);
}

/* ---- idle connections ---- */

/* Some that are idle, with a reference each. Under the lock. */
static size_t find_idle(struct rpc_server *s, uint64_t now_ms, struct rpc_conn *idle[VICTIMS_MAX])
{
    size_t n = 0;
    for (struct list *node = s->conns.next; n < VICTIMS_MAX && node != &s->conns;
         node = node->next) {
        struct rpc_conn *c = LIST_ENTRY(node, struct rpc_conn, link);
        uint64_t since_ms = atomic_load_explicit(&c->slot.since_ms, memory_order_relaxed);
        if (is_busy(&c->slot))
            atomic_store_explicit(&c->slot.since_ms, now_ms, memory_order_relaxed);
        else if (since_ms + s->options.idle_ms < now_ms && !atomic_load(&c->closed) &&
                 rpc__conn_try_ref(c))
            idle[n++] = c;
    }
    return n;
}

static void sweep(struct rpc_server *s, uint64_t now_ms)
{
    struct rpc_conn *idle[VICTIMS_MAX];
    size_t n;
    do {
        pthread_mutex_lock(&s->lock);
        n = find_idle(s, now_ms, idle);
        pthread_mutex_unlock(&s->lock);
        for (size_t i = 0; i < n; i++)
            close_victim(idle[i]);
    } while (n == VICTIMS_MAX);
}

static uint32_t tick_ms(const struct rpc_server *s)
{
    uint32_t idle_ms = s->options.idle_ms;
    return idle_ms == 0 || idle_ms / SWEEPS > TICK_MS ? TICK_MS : at_least_one(idle_ms / SWEEPS);
}

void rpc__slots_tick(void *server)
{
    struct rpc_server *s = server;
    if (nng_aio_result(s->tick_aio) != 0 || atomic_load(&s->closing))
        return;
    uint64_t now_ms = nng_clock();
    atomic_store_explicit(&s->now_ms, now_ms, memory_order_relaxed);
    if (s->options.idle_ms != 0 && now_ms >= s->sweep_ms) {
        sweep(s, now_ms);
        s->sweep_ms = now_ms + at_most(s->options.idle_ms / SWEEPS, SWEEP_MS_MAX);
    }
    nng_sleep_aio((nng_duration)tick_ms(s), s->tick_aio);
}

void rpc__slots_start(struct rpc_server *s)
{
    nng_sleep_aio((nng_duration)tick_ms(s), s->tick_aio);
}

/* ---- out of descriptors ---- */

void rpc__slots_close(struct rpc_server *s)
{
    if (s->spare_fd >= 0)
        close(s->spare_fd);
}

nng_duration rpc__no_descriptor(struct rpc_server *s)
{
    pthread_mutex_lock(&s->lock);
    bool tell = rpc__tell_again(&s->files_told_ms);
    pthread_mutex_unlock(&s->lock);
    if (tell)
        log_line(LOG_LEVEL_ERROR,
                 "out of file descriptors: closing idle connections to accept new ones; raise the "
                 "open file limit (ulimit -n, systemd LimitNOFILE=, or system-wide fs.file-max), "
                 "or lower rpc-connections-max",
                 NULL);
    if (s->spare_fd < 0)
        return REST_MS;
    close(s->spare_fd);
    s->spare_fd = -1;
    return 0;
}

bool rpc__may_have_spare(struct rpc_server *s, nng_stream *stream)
{
    uint8_t host[SLOTS_HOST_BYTES];
    if (s->spare_fd < 0)
        s->spare_fd = open_spare();
    if (s->spare_fd >= 0)
        return true;
    struct rpc_conn *victim = NULL;
    pthread_mutex_lock(&s->lock);
    struct slot *p = slots_victim(&s->slots, nng_clock());
    if (p != NULL)
        victim = evict(s, p);
    pthread_mutex_unlock(&s->lock);
    close_victim(victim);
    slots_stream_host(stream, host);
    return p != NULL || s->ipc || slots_is_loopback(host);
}
