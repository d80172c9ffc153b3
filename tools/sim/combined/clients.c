/* The clients of members, and the checks of their answers. Several clients call one member at the
 * same moment, so that calls of different users wait side by side in its mailbox. */
#include <string.h>

#include "tools/sim/combined/model.h"
#include "tools/sim/combined/traces.h"
#include "tools/sim/workers/processes.h"

enum {
    FIRST_CLIENT_ID = 14000,
    BURST_MAX = 4,
    GUEST_PER_MILLE = 300,
    TIMEOUT_MS_MIN = 200,
    TIMEOUT_MS_MAX = 2000,
    SLACK_MS = 200,
    RETRY_MS_MAX = 300,
    GIVE_UP_MS_MAX = 8000,
    LOOK_MS = 20,
};

static void attempt(struct world *w, void *data);

static void wait_ms(struct member_client *c, uint64_t ms)
{
    c->ticket++;
    c->waits_until_ns = c->w->now_ns + 1 + ms * WORLD_MS;
    world_at(c->w, c->waits_until_ns, attempt, c);
}

/* ---- requests ---- */

/* Returns the calls of the order and of the other parts that the client lists. */
static struct rpc_request list_calls(const struct order *first, struct arena *arena)
{
    struct rpc_request rpc = {.calls = arena_calloc(arena, MEMBERS_ACTIVE, sizeof *rpc.calls)};
    INVARIANT(rpc.calls != NULL);
    for (const struct order *o = first; o != NULL && o->parent == NULL; o = o->next_part) {
        struct member_request request = {.order = o->number};
        rpc.calls[rpc.calls_n++] =
            (struct rpc_call){.kind = o->member->key.kind,
                              .id = o->member->key.id,
                              .method = troupe_bytes_of(member_kind.methods[o->method].name),
                              .payload = arena_copy(arena, troupe_bytes(&request, sizeof request))};
    }
    return rpc;
}

static struct rpc_call make_call(const struct member_client *c, struct arena *arena)
{
    struct rpc_request list = list_calls(c->order, arena);
    struct rpc_call call = list.calls[0];
    call.sequence = c->sequence;
    call.ack = c->ack;
    call.again = c->attempts_n > 1;
    if (!c->lists)
        return call;
    list = processes_encode_request(c->w, &list, arena);
    uint8_t *payload = arena_alloc(arena, rpc_request_size(&list));
    INVARIANT(payload != NULL);
    call.method = troupe_bytes_of("$transaction");
    call.payload = troupe_bytes(payload, rpc_request_encode(&list, payload));
    return call;
}

/* ---- answers ---- */

static void check_list(const struct member_client *c, struct troupe_bytes payload)
{
    struct arena *arena = &c->w->combined->scratch;
    struct rpc_reply replies;
    const char *why;
    arena_rewind(arena);
    struct rpc_request list = list_calls(c->order, arena);
    int rc = rpc_reply_decode(arena, payload, &replies, &why);
    INVARIANT(rc == 0 && replies.results_n == list.calls_n);
    processes_decode_reply(c->w, &list, &replies, arena);
    struct order *o = c->order;
    for (size_t i = 0; i < replies.results_n; i++, o = o->next_part)
        combined__check_reply(c->w, o, replies.results[i].payload);
}

static void check_success(const struct member_client *c, struct troupe_bytes payload)
{
    if (c->lists)
        check_list(c, payload);
    else
        combined__check_reply(c->w, c->order, payload);
    for (struct order *part = c->order; part != NULL; part = part->next_part) {
        part->acknowledged = true;
        if (part->transaction != NULL && order_has(part, EFFECT_STATE) && !part->was_stored &&
            !part->is_hidden && !combined__excuses(c->w, part, EXCUSE_COMMITS))
            combined__fail(c->w, part, "its transaction is acknowledged, but it is not committed");
    }
}

/* A commit that a failover has removed is not executed. check_order fails if it comes back. */
static bool is_committed(struct world *w, const struct order *o)
{
    return o->was_stored &&
           (o->is_stored || o->is_hidden || !combined__excuses(w, o, EXCUSE_COMMITS));
}

/* Returns whether the client tries again. */
static bool check_failure(struct member_client *c, const struct rpc_result *r)
{
    struct world *w = c->w;
    const struct troupe_cause cause = cause_of(rpc_result_error(r));
    const struct step *refusal = combined__find_refusal(w, r->message, &cause);
    if (refusal != NULL) {
        w->stats.combined.refusals++;
        if (refusal->order != c->order && refusal->order->transaction != c->order)
            combined__fail(w, c->order, "it gets the refusal of order %u", refusal->order->number);
        return false;
    }
    if (strstr(c->error, "`backlog-max`") != NULL) {
        w->stats.combined.full_backlogs++;
        if (c->order->steps != NULL) /* the node has refused this run's own effect */
            c->order->steps->is_final = false;
    }
    if (c->order->is_invalid && r->status == TROUPE_INVALID_ARGUMENT)
        return false;
    bool is_denied = r->status == TROUPE_PERMISSION_DENIED || r->status == TROUPE_UNAUTHENTICATED;
    if (is_denied)
        combined__check_denied(w, c->order);
    if (r->status == TROUPE_INVALID_ARGUMENT || r->status == TROUPE_DATA_LOSS ||
        r->status == TROUPE_INTERNAL)
        combined__fail(w, c->order, "it gets %s", c->error);
    if (c->sequence == 0 && (is_denied || clients_says_not_done(r))) {
        c->order->not_executed = true;
        if (is_committed(w, c->order))
            combined__fail(w, c->order, "it is stored, but gets %s", c->error);
    }
    if (cause.reason == TROUPE_REASON_ISOLATED) /* clients then use another node */
        c->node = NODES_MAX;
    return !is_denied && r->status != TROUPE_OUT_OF_RANGE && r->status != TROUPE_ALREADY_EXISTS;
}

static void answered(void *data, uint64_t ticket, const struct rpc_reply *reply,
                     uint64_t let_out_ns)
{
    struct member_client *c = data;
    const struct rpc_result *r = &reply->results[0];
    (void)let_out_ns;
    if (ticket != c->ticket)
        return;
    snprintf(c->error, sizeof c->error, "%s: %.*s", troupe_status_name(r->status),
             (int)r->message.len, r->message.len > 0 ? (const char *)r->message.data : "");
    if (c->w->trace_all)
        world_trace(c->w, "order %u, attempt %u: %s", c->order->number, c->attempts_n, c->error);
    bool again;
    if (r->status == TROUPE_OK) {
        check_success(c, r->payload);
        c->w->combined->served_ns = c->w->now_ns;
        again = c->number < MEMBER_CLIENTS && world_chance(c->w, 50); /* as if the reply was lost */
    } else {
        again = check_failure(c, r);
    }
    if (!again || c->sequence == 0)
        c->order = NULL;
    wait_ms(c, dice_below(&c->w->dice, RETRY_MS_MAX));
}

/* ---- attempts ---- */

static uint32_t draw_node(const struct member_client *c)
{
    struct world *w = c->w;
    if (c->node != NODES_MAX)
        return c->node;
    return world_chance(w, 200) ? (uint32_t)dice_below(&w->dice, w->nodes_n - 1)
                                : w->owners[c->order->member->key.partition_id].node;
}

/* Once the faults have ended, a client with a request ID no longer gives up. */
static void attempt(struct world *w, void *data)
{
    struct member_client *c = data;
    if (c->waits_until_ns != w->now_ns || c->order == NULL)
        return;
    if (c->attempts_n++ > 0 && (c->sequence == 0 || (!w->quiet && w->now_ns >= c->give_up_ns))) {
        c->order = NULL;
        c->ticket++;
        return;
    }
    arena_rewind(&w->combined->scratch);
    struct rpc_call call = make_call(c, &w->combined->scratch);
    struct rpc_request rpc = {
        .client = c->id, .calls = &call, .calls_n = 1, .timeout_ms = TIMEOUT_MS_MAX};
    if (!w->quiet)
        rpc.timeout_ms = TIMEOUT_MS_MIN + (uint32_t)world_while(w, TIMEOUT_MS_MAX);
    combined__sign(&rpc, c->order->user);
    traces__sign(&rpc, c->order, &w->combined->scratch);
    wait_ms(c, rpc.timeout_ms + SLACK_MS);
    ports_ask(w, draw_node(c), &rpc, answered, c, c->ticket);
}

static void begin(struct member_client *c, struct order *o, bool lists, bool has_id)
{
    struct world *w = c->w;
    *c = (struct member_client){.w = w,
                                .number = c->number,
                                .order = o,
                                .lists = lists,
                                .node = NODES_MAX,
                                .ticket = c->ticket,
                                .give_up_ns = w->now_ns + world_while(w, GIVE_UP_MS_MAX * WORLD_MS),
                                .error = "no answer"};
    o->is_listed = lists;
    c->ack = clients_draw_ack(w);
    if (has_id) { /* the nodes' clocks differ, so the client has an ID for each of them */
        uint32_t owner = w->owners[o->member->key.partition_id].node;
        c->id = FIRST_CLIENT_ID + c->number * NODES_MAX + owner;
        c->sequence = node_time(&w->nodes[owner]).wall_ms << RPC_SEQUENCE_COUNTER_BITS |
                      o->number % RPC_KEY_COUNTER;
        if (o->number % 3 == 0) { /* an idempotency key; no run lasts until it expires */
            c->id = rpc_key_client((uint64_t)FIRST_CLIENT_ID << 32 | o->number);
            c->sequence |= RPC_KEY_COUNTER;
        }
    }
    wait_ms(c, 0);
}

void combined__burst(struct world *w)
{
    struct combined *all = w->combined;
    uint64_t slot = dice_below(&w->dice, MEMBERS_ACTIVE), n = 1 + dice_below(&w->dice, BURST_MAX);
    uint32_t user = 0;
    for (uint32_t i = 0, begun = 0; i < MEMBER_CLIENTS && begun < n; i++) {
        if (all->clients[i].order != NULL)
            continue;
        if (begun++ == 0 || world_chance(w, 500))
            user = (uint32_t)(world_chance(w, GUEST_PER_MILLE)
                                  ? MEMBER_USERS + dice_below(&w->dice, MEMBER_GUESTS)
                                  : dice_below(&w->dice, MEMBER_USERS));
        bool lists = world_chance(w, 350);
        struct order *o = lists ? combined__draw_list(w, all->active[slot], user)
                                : combined__draw_call(w, all->active[slot], user);
        begin(&all->clients[i], o, lists, world_chance(w, 750));
    }
}

static void next_burst(struct world *w, void *unused)
{
    if (!w->combined->rest)
        combined__burst(w);
    world_at(w, w->now_ns + 1 + dice_below(&w->dice, w->combined->think_ms * WORLD_MS), next_burst,
             unused);
}

const char *combined__complete(struct world *w, struct order *o, uint32_t node, uint32_t limit_ms)
{
    struct member_client *c = &w->combined->clients[MEMBER_CLIENTS];
    uint64_t end_ns = w->now_ns + limit_ms * WORLD_MS;
    begin(c, o, o->transaction != NULL, true);
    c->node = node;
    while (!w->failed && c->order != NULL && w->now_ns < end_ns)
        world_run(w, w->now_ns + LOOK_MS * WORLD_MS);
    c->order = NULL;
    c->ticket++;
    return o->acknowledged ? NULL : c->error;
}

void combined__start_clients(struct world *w)
{
    for (uint32_t i = 0; i <= MEMBER_CLIENTS; i++)
        w->combined->clients[i] = (struct member_client){.w = w, .number = i};
    world_at(w, w->now_ns + WORLD_S, next_burst, NULL);
}
