/* A request from the frame it came in to the frame that answers it. Exchanges come from a pool
 * whose size is the limit on requests under way; a connection that finds none is paused, and goes
 * on when one comes back. A connection with no request under way gets one beyond the limit: all
 * others may wait for answers that entities give much later. */
#include <stdlib.h>
#include <string.h>

#include "common/base/invariant.h"
#include "node/gateway/gateway.h"
#include "node/shell/auth/audit.h"
#include "node/shell/auth/denials.h"
#include "node/shell/auth/dev_login.h"
#include "node/shell/config/development.h"
#include "node/shell/core/json_calls.h"
#include "node/shell/log/log.h"
#include "node/shell/rpc/rpc_impl.h"
#include "troupe/caller.h"

enum { LARGE_BYTES = 64 << 10 /* beyond that, frames and requests are counted as memory */ };

static const char NO_MEMORY[] =
    "not executed: the node has no memory left for the request (rpc-memory-max, or 128 MiB for one "
    "request): send smaller batches, or retry later";

/* ---- the pool ---- */

static struct rpc_exchange *exchange_new(struct rpc_server *s)
{
    struct rpc_exchange *e = calloc(1, sizeof *e);
    if (e == NULL)
        return NULL;
    e->request.data = e;
    arena_init(&e->arena, RPC_ARENA_CHUNK_BYTES, RPC_ARENA_BYTES_MAX);
    arena_set_budget(&e->arena, &s->memory, LARGE_BYTES);
    return e;
}

/* What the connection and the server have room for now. Under the lock. */
static struct rpc_exchange *find_free(struct rpc_conn *c, bool *elsewhere)
{
    struct rpc_server *s = c->server;
    struct rpc_exchange *e = s->pool;
    bool own = c->in_flight * 2 > s->options.inflight_max || rpc__is_behind(c);
    *elsewhere = !own; /* then whoever gives one back lets this connection go on */
    if (own)
        return NULL;
    if (e != NULL) {
        s->pool = e->next;
        s->pool_n--;
    } else if ((s->exchanges_n < s->options.inflight_max || c->in_flight == 0) &&
               (e = exchange_new(s)) != NULL) {
        s->exchanges_n++;
    }
    return e;
}

/* RPC_TAKEN with an exchange, or what the receiver has to know. */
static enum rpc_taken get(struct rpc_conn *c, struct rpc_exchange **exchange)
{
    struct rpc_server *s = c->server;
    enum rpc_taken taken = RPC_BROKEN;
    bool elsewhere;
    pthread_mutex_lock(&s->lock);
    struct rpc_exchange *e = *exchange = find_free(c, &elsewhere);
    if (e != NULL) {
        taken = RPC_TAKEN;
        if (!c->slot.spoke)
            slots_spoke(&s->slots, &c->slot);
        c->in_flight++;
        e->conn = c;
        rpc__conn_ref(c);
    } else if (!atomic_load(&c->closed)) {
        taken = RPC_PAUSED;
        c->paused = true;
        if (elsewhere)
            list_push(&s->paused, &c->pause_link);
    }
    pthread_mutex_unlock(&s->lock);
    return taken;
}

/* Into the pool, unless it was one beyond the limit. */
static void give_back(struct rpc_server *s, struct rpc_exchange *e)
{
    if (s->exchanges_n > s->options.inflight_max) {
        s->exchanges_n--;
        arena_close(&e->arena);
        free(e);
        return;
    }
    if (s->pool_n < RPC_POOL_WARM)
        arena_reset(&e->arena);
    else
        arena_close(&e->arena);
    e->next = s->pool;
    s->pool = e;
    s->pool_n++;
}

/* Back into the pool. The connections that can go on now are put on the list, their receivers'
 * references with them. */
static void put(struct rpc_exchange *e, struct list *resumed)
{
    struct rpc_conn *c = e->conn;
    struct rpc_server *s = c->server;
    pthread_mutex_lock(&s->lock);
    give_back(s, e);
    INVARIANT(c->in_flight > 0);
    c->in_flight--;
    struct list *other = s->pool == NULL ? NULL : list_pop(&s->paused);
    if (other != NULL) {
        LIST_ENTRY(other, struct rpc_conn, pause_link)->paused = false;
        list_push(resumed, other);
    }
    if (c->paused && (list_is_empty(&c->pause_link) || c->in_flight == 0)) {
        c->paused = false;
        list_remove(&c->pause_link);
        list_push(resumed, &c->pause_link);
    }
    bool over = rpc__conn_is_over(c);
    pthread_mutex_unlock(&s->lock);
    if (over)
        rpc__conn_close(c, NULL);
    rpc__conn_unref(c);
}

static void resume_all(struct list *resumed)
{
    struct list *node;
    while ((node = list_pop(resumed)) != NULL)
        rpc__recv_go_on(LIST_ENTRY(node, struct rpc_conn, pause_link), false);
}

void rpc__exchange_resume(struct rpc_conn *c)
{
    struct rpc_server *s = c->server;
    pthread_mutex_lock(&s->lock);
    bool resume = c->paused && list_is_empty(&c->pause_link);
    c->paused = c->paused && !resume;
    bool over = rpc__conn_is_over(c);
    pthread_mutex_unlock(&s->lock);
    if (over)
        rpc__conn_close(c, NULL);
    if (resume)
        rpc__recv_go_on(c, true);
}

void rpc__exchange_pool_free(struct rpc_server *s)
{
    while (s->pool != NULL) {
        struct rpc_exchange *e = s->pool;
        s->pool = e->next;
        arena_close(&e->arena);
        free(e);
    }
}

/* ---- out ---- */

static size_t frame_size(const struct rpc_exchange *e, size_t reply_size)
{
    return (e->conn->server->ipc ? 1 : 0) + RPC_HEAD_BYTES + e->route_bytes + reply_size;
}

static void write_reply(struct rpc_exchange *e, const struct rpc_reply *reply, size_t size,
                        bool large)
{
    size_t frame = frame_size(e, size);
    uint8_t *p = rpc__out_begin(e->conn, frame, large);
    if (p == NULL)
        return;
    if (e->conn->server->ipc)
        *p++ = 1; /* an ordinary message */
    wire_put(p, RPC_HEAD_BYTES, e->route_bytes + size);
    memcpy(p + RPC_HEAD_BYTES, e->route, e->route_bytes);
    size_t written = rpc_reply_encode(reply, p + RPC_HEAD_BYTES + e->route_bytes);
    INVARIANT(written == size);
    rpc__out_end(e->conn, frame);
}

/* Replies that cannot be sent: the calls that had one are told. */
static void cut_down(struct rpc_reply *reply, const char *why)
{
    for (size_t i = 0; i < reply->results_n; i++) {
        struct rpc_result *r = &reply->results[i];
        if (r->status == TROUPE_OK)
            *r = (struct rpc_result){.status = TROUPE_RESOURCE_EXHAUSTED,
                                     .version = r->version,
                                     .ack = r->ack,
                                     .message = troupe_bytes_of(why),
                                     .cause = MAY_HAVE_RUN(NODE)};
    }
}

static void record(const struct rpc_exchange *e)
{
    const struct rpc_conn *c = e->conn;
    const struct audit_who who = {
        .caller = e->rpc.caller.len > 0 ? (const char *)e->rpc.caller.data : c->name,
        .host = c->slot.host,
    };
    if (audit_wants(c->server->options.audit, &e->request))
        audit_request(c->server->options.audit, &who, &e->request);
}

static void answer(struct rpc_exchange *e)
{
    struct rpc_server *s = e->conn->server;
    struct rpc_reply *reply = &e->request.reply;
    shares_give_calls(&e->counted, &e->request);
    uint32_t denied_n =
        s->options.denials == NULL ? 0 : denials_count(s->options.denials, &e->request);
    if (denied_n > 0)
        atomic_fetch_add(&e->conn->denied_n, denied_n);
    json_calls_out(s->core->rt, &e->request);
    if (s->options.audit != NULL && !s->options.from_peer)
        record(e);
    size_t size = rpc_reply_size(reply);
    /* Small ones, too, when many of them wait for a client that does not read. */
    bool large = size > LARGE_BYTES || rpc__is_behind(e->conn);
    if (size > RPC_FRAME_BYTES_MAX) {
        cut_down(reply, "executed, but the replies of this batch are larger than 32 MiB in total: "
                        "request less data");
        large = false;
    } else if (large && !rpc__large_take(s, frame_size(e, size))) {
        cut_down(reply, "executed, but the node has no memory left for large or unread replies "
                        "(rpc-memory-max): request less data, or retry later");
        large = false;
    }
    write_reply(e, reply, rpc_reply_size(reply), large);
}

void rpc_replies(void *server, struct runtime_request *finished)
{
    (void)server;
    struct list resumed;
    list_init(&resumed);
    for (struct runtime_request *r = finished; r != NULL; r = r->next)
        answer(r->data);
    const struct rpc_conn *last = NULL;
    for (struct runtime_request *r = finished; r != NULL; r = r->next) {
        struct rpc_exchange *e = r->data;
        if (e->conn != last)
            rpc__out_flush(e->conn);
        last = e->conn;
    }
    while (finished != NULL) {
        struct rpc_exchange *e = finished->data;
        finished = finished->next;
        put(e, &resumed);
    }
    resume_all(&resumed); /* the caller runs the core again */
}

/* ---- in ---- */

static void reply_now(struct rpc_exchange *e, struct rpc_reply *reply)
{
    struct list resumed;
    list_init(&resumed);
    write_reply(e, reply, rpc_reply_size(reply), false);
    rpc__out_flush(e->conn);
    put(e, &resumed);
    resume_all(&resumed);
}

/* The request as a whole cannot be executed. */
static void refuse(struct rpc_exchange *e, enum troupe_status status, const char *why)
{
    struct rpc_reply reply = {.status = (uint8_t)status, .message = troupe_bytes_of(why)};
    log_line(LOG_LEVEL_WARN, "a client sent an invalid request", "why", why, NULL);
    reply_now(e, &reply);
}

/* Bytes of the words up to the one with the high bit, the request id; 0 when there is none. */
static size_t route_bytes(struct troupe_bytes body)
{
    for (size_t at = 0; at < 4 * RPC_ROUTE_WORDS_MAX && at + 4 <= body.len; at += 4) {
        if ((body.data[at] & 0x80) != 0)
            return at + 4;
    }
    return 0;
}

/* Other clients' ids are random, but keys can be guessed: so they are their caller's own, as those
 * of HTTP requests are. */
static void bind_keys(struct rpc_request *rpc)
{
    for (size_t i = 0; i < rpc->calls_n; i++) {
        if (rpc_id_is_key(rpc->client, rpc->calls[i].sequence)) {
            gateway_bind(rpc);
            return;
        }
    }
}

/* A server's connection is not counted for the users whom it speaks for. */
static void count_for_user(struct rpc_exchange *e)
{
    struct rpc_conn *c = e->conn;
    struct runtime_request *r = &e->request;
    struct shares *shares = c->server->options.shares;
    if (shares == NULL || e->rpc.proof == TROUPE_PROOF_NONE)
        return;
    const char *why = e->rpc.through.len > 0
                          ? NULL
                          : shares_connect(shares, &e->arena, &e->rpc, &c->connection_share);
    for (size_t i = 0; why != NULL && i < r->reply.results_n; i++)
        runtime_request_refuse(r, i, TROUPE_RESOURCE_EXHAUSTED, why);
    if (why != NULL) /* not closed: clients would tell of a node that is gone, not of the cause */
        rpc__slot_yield(c);
    shares_take_calls(shares, c->connection_share, r, &e->counted);
}

/* Who may not call learns nothing of the kinds' messages. */
static void look_and_translate(struct rpc_exchange *e)
{
    struct rpc_conn *c = e->conn;
    struct auth *auth = c->server->options.auth;
    const char *name = rpc__conn_name(c);
    if (development_is_on())
        dev_login_exempt_tools(&e->request);
    if (auth != NULL)
        auth_check(auth, &c->session, name, development_is_on(), &e->request, &e->rpc);
    else
        auth_check_without_rules(name, development_is_on(), &e->request, &e->rpc);
    if (c->server->options.denials != NULL)
        denials_throttle(c->server->options.denials, &e->request);
    count_for_user(e);
    json_calls_in(c->server->core->rt, &e->request, &e->rpc);
    if (auth != NULL)
        auth_check_topics(c->session, &e->request, &e->rpc);
    if (auth != NULL && !e->request.from_peer) {
        bind_keys(&e->rpc);
        rpc__refused(e);
    } else if (development_is_on()) {
        bind_keys(&e->rpc);
    }
}

static void start(struct rpc_exchange *e, struct troupe_bytes frame)
{
    const char *why = "";
    struct rpc_server *s = e->conn->server;
    int rc = rpc_request_decode(&e->arena, frame, &e->rpc, &why);
    if (rc != 0) {
        refuse(e,
               rc == TROUPE_ELIMIT || rc == TROUPE_ENOMEM ? TROUPE_RESOURCE_EXHAUSTED
                                                          : TROUPE_INVALID_ARGUMENT,
               rc == TROUPE_ENOMEM ? NO_MEMORY : why);
        return;
    }
    if (runtime_request_init(&e->request, &e->arena, &e->rpc) != 0) {
        refuse(e, TROUPE_RESOURCE_EXHAUSTED, NO_MEMORY);
        return;
    }
    if (s->core == NULL) {
        s->answer_now(&e->request);
        reply_now(e, &e->request.reply);
        return;
    }
    e->request.from_peer = s->options.from_peer;
    e->request.speaker = s->options.from_peer ? tls_stream_node(&e->conn->stream) : NULL;
    e->request.origin = (uint64_t)(uintptr_t)e->conn;
    e->request.address = name_text_hash(troupe_bytes(e->conn->slot.host, SLOTS_HOST_BYTES));
    e->request.caller_left = &e->conn->ended;
    if (!e->request.from_peer) /* clients have no say in it */
        e->rpc.hops = 0;
    if ((why = auth_take_claimed_caller(&e->rpc, e->request.from_peer)) != NULL) {
        refuse(e, TROUPE_INVALID_ARGUMENT, why);
        return;
    }
    look_and_translate(e);
    core_push_request(s->core, &e->request);
}

enum rpc_taken rpc__exchange_take(struct rpc_conn *c, struct troupe_bytes body, const char **why)
{
    struct rpc_exchange *e;
    size_t route = route_bytes(body);
    if (route == 0 && body.len > sizeof e->route) { /* as nng does: it may be a loop of devices */
        log_line(LOG_LEVEL_WARN, "dropped a request that came through more than 7 devices", NULL);
        return RPC_TAKEN;
    }
    if (route == 0) {
        *why = "a frame without a request id";
        return RPC_BROKEN;
    }
    enum rpc_taken taken = get(c, &e);
    if (taken != RPC_TAKEN)
        return taken;
    memcpy(e->route, body.data, route);
    e->route_bytes = route;
    start(e, troupe_bytes(body.data + route, body.len - route));
    return RPC_TAKEN;
}
