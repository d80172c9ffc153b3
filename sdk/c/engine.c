/* See engine.h. The way of a subbatch out: queued, sent, sent again. engine_in.c has the answers.
 */
#include "sdk/c/engine.h"

#include <time.h>

#include "common/base/invariant.h"
#include "common/net/monotonic.h"
#include "sdk/c/split.h"

/* ---- where a batch waits ---- */

void engine_kick_clock(struct troupe_client *c)
{
    c->clock_kicked = true;
    pthread_cond_signal(&c->clock_cond);
}

void engine_wake_clock(struct troupe_client *c, uint64_t at_ms)
{
    if (at_ms < c->clock_wakes_ms)
        engine_kick_clock(c);
}

static void watch(struct troupe_client *c, struct subbatch *subbatch, uint64_t at_ms)
{
    due_set(&c->due, &subbatch->due, at_ms);
    engine_wake_clock(c, at_ms);
}

void engine_enqueue(struct troupe_client *c, struct subbatch *subbatch, bool front)
{
    INVARIANT(subbatch->todo_n > 0);
    if (subbatch->way != NULL && subbatch->way != c->routes && !subbatch->way->ready)
        subbatch->way = NULL;
    struct list *queue = subbatch->way == NULL ? &c->queue : &subbatch->way->queue;
    subbatch->state = SUBBATCH_QUEUED;
    list_push(front ? queue->next : queue, &subbatch->node);
    c->queued_n++;
    c->waiting_n++;
    watch(c, subbatch, subbatch->batch->deadline_ms);
}

void engine_detach(struct troupe_client *c, struct subbatch *subbatch)
{
    INVARIANT(subbatch->state == SUBBATCH_QUEUED || subbatch->state == SUBBATCH_FLIGHT ||
              subbatch->state == SUBBATCH_BACKOFF);
    list_remove(&subbatch->node);
    due_remove(&c->due, &subbatch->due);
    c->queued_n -= subbatch->state == SUBBATCH_QUEUED;
    if (subbatch->state != SUBBATCH_FLIGHT) {
        c->waiting_n--;
        return;
    }
    INVARIANT(c->by_id[subbatch->request_id & c->by_id_mask] == subbatch);
    c->by_id[subbatch->request_id & c->by_id_mask] = NULL;
    c->in_flight_n--;
}

/* xorshift64*, by Vigna. Spreads retries of many clients; nothing depends on its quality. */
static uint64_t next_random(struct troupe_client *c)
{
    c->jitter ^= c->jitter >> 12;
    c->jitter ^= c->jitter << 25;
    c->jitter ^= c->jitter >> 27;
    return c->jitter * UINT64_C(2685821657736338717);
}

/* Of the time left, for a node's answer to come back in. */
static uint64_t answer_margin(uint64_t left_ms)
{
    return left_ms / 8 < ANSWER_MARGIN_MS ? left_ms / 8 : ANSWER_MARGIN_MS;
}

bool engine_back_off(struct troupe_client *c, struct subbatch *subbatch, uint64_t now_ms)
{
    uint32_t doublings = subbatch->attempts < 1 ? 0 : subbatch->attempts - 1;
    if (doublings > CLIENT_RETRY_DOUBLINGS)
        doublings = CLIENT_RETRY_DOUBLINGS;
    uint64_t longest = (uint64_t)c->retry_delay_ms << doublings;
    uint64_t delay = longest / 2 + next_random(c) % (longest / 2 + 1);
    /* A node could not answer in the time that is kept for its last word, and then what the node
     * said before would be lost. */
    if (now_ms + delay + answer_margin(subbatch->batch->timeout_ms) >= subbatch->batch->deadline_ms)
        return false;
    subbatch->state = SUBBATCH_BACKOFF;
    c->waiting_n++;
    watch(c, subbatch, now_ms + delay);
    return true;
}

/* ---- out ---- */

/* A request id that no request in flight has, at a place of by_id that is free. Ids come around
 * after 2^31 requests, so a late reply to an earlier attempt meets nobody. */
static uint32_t take_request_id(struct troupe_client *c)
{
    INVARIANT(c->in_flight_n < c->in_flight_max);
    do
        c->last_id = (c->last_id + 1) & UINT32_C(0x7fffffff);
    while (c->by_id[c->last_id & c->by_id_mask] != NULL || c->last_id == ROUTE_CHECK_ID);
    return c->last_id;
}

/* Tells handlers that they may have run before, unless the marks would overflow the frame. */
static void mark_resent(struct rpc_request *request)
{
    enum { MARK_BYTES_MAX = 3 }; /* tag, value, and one more byte for the call's length */
    if (rpc_request_size(request) + request->calls_n * MARK_BYTES_MAX > RPC_FRAME_BYTES_MAX)
        return;
    for (size_t i = 0; i < request->calls_n; i++)
        request->calls[i].again = true;
}

/* What the node is given: a little less than what is left, so that its word on what did not come
 * about in time ("not committed: the store …") is here before we give up without one. */
static uint32_t nodes_time(const struct troupe_batch *b, uint64_t now_ms)
{
    uint64_t left = b->deadline_ms > now_ms ? b->deadline_ms - now_ms : 1;
    return (uint32_t)(left - answer_margin(left));
}

/* QUEUED → FLIGHT; false when the link has no room or is not up. */
static bool attempt(struct troupe_client *c, struct subbatch *subbatch, struct route *r,
                    uint64_t now_ms)
{
    struct rpc_request request = {
        .timeout_ms = nodes_time(subbatch->batch, now_ms),
        .client = subbatch->client,
        .acked = subbatch->batch->key.len > 0        ? subbatch->batch->key_id.acked
                 : subbatch->client == c->ids.client ? ids_acked(&c->ids)
                                                     : 0,
        .token = troupe_bytes(c->token.text, c->token.len),
        .user = troupe_bytes(subbatch->batch->user.name, subbatch->batch->user.len),
        .calls = subbatch->wire,
        .calls_n = subbatch->todo_n,
    };
    if (subbatch->attempts > 0)
        mark_resent(&request);
    uint32_t id = take_request_id(c);
    uint8_t *body =
        link_frame_begin(r->link, id, rpc_request_size(&request), &subbatch->frame_position);
    if (body == NULL)
        return false;
    rpc_request_encode(&request, body);
    link_frame_end(r->link);
    if (r->owes_ms == 0) {
        r->owes_ms = now_ms;
        if (route_has_others(c))
            engine_wake_clock(c, now_ms + CLIENT_QUIET_MS);
    }
    list_remove(&subbatch->node);
    list_push(&r->flight, &subbatch->node);
    if (list_is_empty(&r->unsent))
        list_push(&c->unsent, &r->unsent);
    c->queued_n--;
    c->waiting_n--;
    c->in_flight_n++;
    c->by_id[id & c->by_id_mask] = subbatch;
    subbatch->on = r;
    subbatch->request_id = id;
    subbatch->sent_ms = now_ms;
    subbatch->answered = false;
    subbatch->attempts++;
    subbatch->token_version = c->token_version;
    subbatch->has_new_token = false;
    subbatch->state = SUBBATCH_FLIGHT;
    return true;
}

/* The first of the queue of a turn: 0 is the common one, i + 1 that of route i. */
static bool pump_one(struct troupe_client *c, size_t turn, uint64_t now_ms)
{
    struct list *queue = turn == 0 ? &c->queue : &c->routes[turn - 1].queue;
    if (list_is_empty(queue))
        return false;
    struct route *r = turn == 0 ? route_any(c) : &c->routes[turn - 1];
    return r != NULL && r->ready &&
           attempt(c, LIST_ENTRY(queue->next, struct subbatch, node), r, now_ms);
}

/* One subbatch of each queue in turn, so that no route keeps the places in flight from the others.
 */
void engine_pump(struct troupe_client *c)
{
    if (c->queued_n == 0 || c->in_flight_n >= c->in_flight_max)
        return;
    uint64_t now_ms = monotonic_ms();
    size_t turns = c->routes_n + 1, idle = 0;
    while (idle < turns && c->queued_n > 0 && c->in_flight_n < c->in_flight_max) {
        c->pump_turn = c->pump_turn + 1 < turns ? c->pump_turn + 1 : 0;
        idle = pump_one(c, c->pump_turn, now_ms) ? 0 : idle + 1;
    }
}

/* ---- sending ---- */

static uint64_t wall_ms(void)
{
    struct timespec now;
    clock_gettime(CLOCK_REALTIME, &now);
    return (uint64_t)now.tv_sec * 1000 + (uint64_t)now.tv_nsec / 1000000;
}

/* A node binds other keys to their user itself, but takes a UUID of version 7 for an ordinary id.
 */
static void assign_key(struct troupe_batch *b)
{
    b->key_id = key_request_id(b->calls, b->key, wall_ms());
    b->calls[0].sequence = b->key_id.sequence;
    if (b->key_id.acked != 0 && b->user.len > 0)
        b->key_id.client = key_bind(b->key_id.client, troupe_bytes(b->user.name, b->user.len));
}

static void assign_sequences(struct troupe_client *c, struct troupe_batch *b)
{
    b->span = IDS_NO_SPAN;
    if (b->key.len > 0) {
        assign_key(b);
        return;
    }
    for (size_t i = 0; i < b->calls_n; i++) {
        if (b->calls[i].sequence == 0)
            continue;
        if (b->span == IDS_NO_SPAN)
            b->span = ids_begin(&c->ids, wall_ms());
        b->calls[i].sequence = ids_draw(&c->ids);
    }
}

void engine_draw_again(struct troupe_client *c, struct subbatch *subbatch)
{
    struct troupe_batch *b = subbatch->batch;
    if (subbatch->ids_from != 0)
        ids_learn(&c->ids, subbatch->client, subbatch->ids_from, wall_ms());
    b->span = ids_begin_again(&c->ids, b->span, wall_ms());
    for (size_t i = 0; i < subbatch->todo_n; i++)
        b->calls[subbatch->todo[i]].sequence = subbatch->wire[i].sequence = ids_draw(&c->ids);
    subbatch->client = c->ids.client;
    subbatch->renews_ids = false;
}

static bool over_frame_limit(const struct troupe_batch *b)
{
    enum { OTHER_BYTES_MAX = 512 }; /* of a call, beside its payload */
    if (b->bytes + b->calls_n * OTHER_BYTES_MAX + RPC_REQUEST_HEAD_BYTES_MAX <= RPC_FRAME_BYTES_MAX)
        return false;
    struct rpc_request request = {
        .timeout_ms = RPC_TIMEOUT_MS_MAX,
        .client = 1,
        .acked = 1,
        .user = troupe_bytes(b->user.name, b->user.len),
        .calls = b->calls,
        .calls_n = b->calls_n,
    };
    size_t token = b->client->token_file == NULL ? 0 : RPC_TOKEN_BYTES_MAX + 3; /* tag, length */
    return rpc_request_size(&request) + token > RPC_FRAME_BYTES_MAX;
}

/* Subbatches that `due` has places for. */
static size_t room(const struct troupe_client *c)
{
    return (size_t)c->in_flight_max + c->queue_max - c->waiting_n - c->in_flight_n;
}

/* The second part of the limit keeps a burst from filling the queue
 * while there is room in flight. */
static bool is_full(const struct troupe_client *c)
{
    bool goes_at_once = list_is_empty(&c->queue) && c->in_flight_n < c->in_flight_max;
    return (c->waiting_n >= c->queue_max && !goes_at_once) ||
           c->waiting_n + c->in_flight_n >= (size_t)c->in_flight_max + c->queue_max;
}

static void start_subbatch(struct troupe_client *c, struct subbatch *subbatch)
{
    const struct troupe_batch *b = subbatch->batch;
    subbatch->attempts = 0;
    subbatch->client = b->key.len > 0 ? b->key_id.client : c->ids.client;
    subbatch->renews_ids = false;
    subbatch->answered = subbatch->maybe_executed = subbatch->taken_away = subbatch->reached =
        false;
    engine_enqueue(c, subbatch, false);
}

int engine_send(struct troupe_batch *b, uint32_t timeout_ms, troupe_batch_cb callback, void *data)
{
    struct troupe_client *c = b->client;
    if (b->key.data != NULL && (b->key.len == 0 || b->calls_n != 1 || b->calls[0].sequence == 0))
        return TROUPE_EINVAL;
    if (over_frame_limit(b))
        return TROUPE_ELIMIT;
    uint64_t now_ms = monotonic_ms();
    engine_look_at_token(c, now_ms);
    bool prepared = atomic_load_explicit(&c->ring_known, memory_order_relaxed);
    if (prepared)
        split_prepare(b);
    pthread_mutex_lock(&c->mu);
    if (c->closing || is_full(c)) {
        int rc = c->closing ? TROUPE_ECLOSED : TROUPE_ELIMIT;
        pthread_mutex_unlock(&c->mu);
        return rc;
    }
    b->callback = callback;
    b->data = data;
    b->timeout_ms = timeout_ms == 0 ? c->timeout_ms : timeout_ms;
    if (b->timeout_ms > RPC_TIMEOUT_MS_MAX)
        b->timeout_ms = RPC_TIMEOUT_MS_MAX;
    b->deadline_ms = now_ms + b->timeout_ms;
    b->state = BATCH_SENT;
    assign_sequences(c, b);
    split_batch(b, prepared, room(c));
    if (b->subbatches_n > 1)
        atomic_store_explicit(&b->subbatches_open, b->subbatches_n, memory_order_relaxed);
    for (unsigned i = 0, n = b->subbatches_n; i < n; i++)
        start_subbatch(c, batch_subbatch(b, i));
    engine_pump(c);
    engine_unlock(c);
    return 0;
}
