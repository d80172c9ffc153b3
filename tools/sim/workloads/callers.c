/* See callers.h. */
#include "tools/sim/workloads/callers.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/invariant.h"

enum {
    THINK_MS_MAX = 150,
    PAUSE_MS_MAX = 300, /* before another attempt */
    TIMEOUT_MS_MAX = 4000,
    GIVE_UP_MS = 25000,
    SLACK_MS = 500, /* an answer may be so much later than its deadline */
    LATE_COPY_MS_MAX = 15000,
    LATE_COPY_EACH = 6, /* one of so many calls */
};

static void next_call(struct world *w, void *data);
static void attempt(struct world *w, void *data);

void callers_fail(struct world *w, const struct known *about, const char *format, ...)
{
    char text[400];
    va_list args;
    va_start(args, format);
    vsnprintf(text, sizeof text, format, args);
    va_end(args);
    if (w->failed)
        return;
    w->callers->about = about;
    if (about == NULL)
        world_fail(w, "%s", text);
    else
        world_fail(w, "%s/%s: %s", about->kind->name, (const char *)about->id.data, text);
}

/* ---- attempts ---- */

static struct plugin_tally *tally_of(const struct caller_call *call)
{
    struct plugin *p = call->caller->w->callers->plugin;
    return &p->tallies[call->drawn.from - p->calls.all];
}

static void finish(struct caller *c)
{
    struct world *w = c->w;
    c->call = NULL;
    c->ticket++;
    world_at(w, w->now_ns + WORLD_MS + world_while(w, THINK_MS_MAX * WORLD_MS), next_call, c);
}

static void give_up(struct caller *c)
{
    c->w->stats.unknown++;
    tally_of(c->call)->unknown_n++;
    finish(c);
}

static void try_again(struct caller *c)
{
    struct world *w = c->w;
    c->ticket++;
    if (w->now_ns >= c->give_up_ns) {
        give_up(c);
        return;
    }
    w->stats.retries++;
    c->attempt_ns = w->now_ns + 5 * WORLD_MS + dice_below(&w->dice, PAUSE_MS_MAX * WORLD_MS);
    world_at(w, c->attempt_ns, attempt, c);
}

static void no_answer(struct world *w, void *data)
{
    struct caller *c = data;
    if (c->call != NULL && c->waits_until_ns == w->now_ns)
        try_again(c);
}

static uint32_t draw_node(struct caller *c)
{
    struct world *w = c->w;
    uint32_t hint = c->hint;
    c->hint = NODES_MAX;
    if (hint < w->nodes_n && dice_below(&w->dice, 10) != 0)
        return hint;
    if (dice_below(&w->dice, 3) != 0)
        return w->owners[c->call->entity->partition_id].node;
    return (uint32_t)dice_below(&w->dice, w->nodes_n);
}

static void send(struct world *w, struct caller_call *call, uint32_t node, uint32_t timeout_ms,
                 ports_answered_cb answered, uint64_t ticket)
{
    struct rpc_call rpc_call = {
        .kind = troupe_bytes_of(call->entity->kind->name),
        .id = call->entity->id,
        .method = troupe_bytes_of(call->drawn.from->method->name),
        .payload = call->drawn.request,
        .ack = call->drawn.from->ack,
        .sequence = call->sequence,
    };
    struct rpc_request rpc = {.timeout_ms = timeout_ms,
                              .client = call->client,
                              .acked = call->acked,
                              .calls = &rpc_call,
                              .calls_n = 1};
    call->repeated |= call->sent_n++ > 0;
    ports_ask(w, node, &rpc, answered, call, ticket);
}

static void copy_answered(void *data, uint64_t ticket, const struct rpc_reply *reply,
                          uint64_t let_out_ns)
{
    struct caller_call *call = data;
    (void)ticket;
    (void)let_out_ns;
    if (reply->results_n == 1)
        changes_check_answer(call->caller->w, call, &reply->results[0]);
}

/* The first attempt has stood still somewhere, and comes when its client goes on already. */
static void copy_arrives(struct world *w, void *data)
{
    if (w->callers->rest)
        return;
    w->stats.late_copies++;
    send(w, data, (uint32_t)dice_below(&w->dice, w->nodes_n), 5000, copy_answered, 0);
}

static void answered(void *data, uint64_t ticket, const struct rpc_reply *reply,
                     uint64_t let_out_ns);

static void attempt(struct world *w, void *data)
{
    struct caller *c = data;
    struct caller_call *call = c->call;
    if (call == NULL || c->attempt_ns != w->now_ns)
        return;
    uint32_t timeout_ms = 300 + (uint32_t)dice_below(&w->dice, TIMEOUT_MS_MAX);
    if (call->sent_n == 0 && dice_below(&w->dice, LATE_COPY_EACH) == 0) {
        call->repeated = true;
        world_at(w, w->now_ns + 1 + dice_below(&w->dice, LATE_COPY_MS_MAX * WORLD_MS), copy_arrives,
                 call);
    }
    c->waits_until_ns = w->now_ns + (timeout_ms + SLACK_MS) * WORLD_MS;
    send(w, call, draw_node(c), timeout_ms, answered, c->ticket);
    world_at(w, c->waits_until_ns, no_answer, c);
}

/* ---- calls ---- */

static void draw_id(struct caller *c)
{
    uint64_t ms = UINT64_C(1800000000000) + c->w->now_ns / WORLD_MS;
    uint64_t by_clock = ms << RPC_SEQUENCE_COUNTER_BITS;
    c->last = (c->last < by_clock ? by_clock : c->last) + 1;
    c->call->client = c->id;
    c->call->sequence = c->last;
    c->call->acked = c->number % 4 == 0 ? 0 : c->last; /* those do not tell */
}

/* Somebody else sits down at it. */
static void become_another(struct caller *c)
{
    c->id = CALLER_ID_BIT | (dice_throw(&c->w->dice) << 8 & ~CALLER_ID_BIT) | c->number;
    c->last = 0;
}

static struct caller_call *new_call(struct caller *c, const struct call_drawn *drawn)
{
    struct callers *all = c->w->callers;
    struct caller_call *call = arena_calloc(&all->known.arena, 1, sizeof *call);
    INVARIANT(call != NULL);
    call->caller = c;
    call->drawn = *drawn;
    call->entity = known_get(&all->known, drawn->from->kind, drawn->id);
    call->begin_ns = c->w->now_ns;
    *all->last = call;
    all->last = &call->next;
    all->calls_n++;
    call->earlier = c->last_call;
    c->last_call = call;
    return call;
}

static void next_call(struct world *w, void *data)
{
    struct caller *c = data;
    struct callers *all = w->callers;
    struct call_drawn drawn;
    char why[CALL_WHY_BYTES];
    if (all->rest || c->call != NULL)
        return;
    all->state.now_ms = UINT64_C(1800000000000) + w->now_ns / WORLD_MS;
    if (!call_file_draw(&all->plugin->calls, &w->dice.state, &all->state, &all->known.arena, &drawn,
                        why)) {
        callers_fail(w, NULL, "line %u of the calls: %s", drawn.from->line, why);
        return;
    }
    c->call = new_call(c, &drawn);
    w->stats.ops++;
    tally_of(c->call)->calls_n++;
    c->hint = NODES_MAX;
    c->give_up_ns = w->now_ns + GIVE_UP_MS * WORLD_MS;
    if (dice_below(&w->dice, 4) == 0)
        become_another(c);
    draw_id(c);
    c->attempt_ns = w->now_ns;
    attempt(w, c);
}

/* ---- answers ---- */

/* The node says so, and not the entity's handler. */
static bool is_by_node(const struct rpc_result *result)
{
    return result->version == 0 && result->ack != TROUPE_ACK_DURABLE;
}

static void take(struct caller *c, const struct rpc_result *result, uint64_t let_out_ns)
{
    struct world *w = c->w;
    struct caller_call *call = c->call;
    struct plugin_tally *tally = tally_of(call);
    struct arena *arena = &w->callers->known.arena;
    call->answered = true;
    call->end_ns = let_out_ns;
    call->status = result->status;
    call->durable = result->ack == TROUPE_ACK_DURABLE;
    call->reply = arena_copy(arena, result->payload);
    call->text = arena_copy(arena, result->message);
    w->stats.acks++;
    if (result->status == TROUPE_OK) {
        w->stats.durable += call->durable;
        tally->durable_n += call->durable;
        tally->done_n++;
    } else {
        w->stats.refused++;
        tally->refused_n++;
        snprintf(tally->refusal, sizeof tally->refusal, "%s: %s",
                 troupe_status_name(result->status), (const char *)call->text.data);
    }
    finish(c);
}

static void learn_owner(struct caller *c, const struct rpc_result *result)
{
    char address[32];
    if (result->owner == NULL)
        return;
    snprintf(address, sizeof address, "%.*s", (int)result->owner->address.len,
             (const char *)result->owner->address.data);
    const struct node *n = node_by_address(c->w, address);
    c->hint = n == NULL ? NODES_MAX : n->index;
}

/* The id is too old, or older than what the client has acknowledged. At the only attempt it takes
 * another one; otherwise nobody can tell it what became of the call. */
static void id_refused(struct caller *c, const struct rpc_result *result)
{
    if (c->call->repeated) {
        give_up(c);
        return;
    }
    c->last = c->last > result->sequence_from ? c->last : result->sequence_from;
    draw_id(c);
    try_again(c);
}

static bool is_reply_gone(const struct caller_call *call, const struct rpc_result *result)
{
    return result->status == TROUPE_ALREADY_EXISTS && call->changes_n > 0;
}

static void answered(void *data, uint64_t ticket, const struct rpc_reply *reply,
                     uint64_t let_out_ns)
{
    struct caller_call *call = data;
    struct caller *c = call->caller;
    struct world *w = c->w;
    if (reply->results_n != 1)
        return;
    const struct rpc_result *result = &reply->results[0];
    changes_check_answer(w, call, result);
    if (c->call != call || c->ticket != ticket)
        return;
    c->waits_until_ns = 0;
    switch ((enum troupe_status)result->status) {
    case TROUPE_UNAVAILABLE:
    case TROUPE_ABORTED:
    case TROUPE_UNKNOWN:
    case TROUPE_DEADLINE_EXCEEDED:
        learn_owner(c, result);
        try_again(c);
        break;
    case TROUPE_INTERNAL:
    case TROUPE_DATA_LOSS:
    case TROUPE_UNIMPLEMENTED:
        callers_fail(w, call->entity, "%s is answered %s: %.*s", call->drawn.from->method->name,
                     troupe_status_name(result->status), (int)result->message.len,
                     (const char *)result->message.data);
        break;
    default:
        if (result->status == TROUPE_OUT_OF_RANGE && result->sequence_from != 0)
            id_refused(c, result);
        else if (is_reply_gone(call, result))
            give_up(c);
        else if (result->status == TROUPE_RESOURCE_EXHAUSTED && is_by_node(result))
            try_again(c);
        else
            take(c, result, let_out_ns);
    }
}

/* ---- */

void callers_moved(struct world *w, uint32_t partition_id, uint32_t to, bool claimed, bool loses)
{
    struct callers *all = w->callers;
    struct caller_move *move = arena_calloc(&all->known.arena, 1, sizeof *move);
    INVARIANT(move != NULL);
    *move = (struct caller_move){.at_ns = w->now_ns,
                                 .partition_id = partition_id,
                                 .from = w->owners[partition_id].node,
                                 .to = to,
                                 .first = w->owners[partition_id].epoch == 0,
                                 .claimed = claimed,
                                 .loses = loses};
    *all->last_move = move;
    all->last_move = &move->next;
}

bool callers_are_resting(struct world *w)
{
    w->callers->rest = true;
    for (uint32_t i = 0; i < CLIENTS_N; i++) {
        if (w->callers->all[i].call != NULL)
            return false;
    }
    return true;
}

void callers_open(struct world *w, struct plugin *plugin)
{
    if (plugin == NULL)
        return;
    w->callers = calloc(1, sizeof *w->callers);
    INVARIANT(w->callers != NULL);
    w->callers->plugin = plugin;
    w->callers->last = &w->callers->first;
    w->callers->last_move = &w->callers->moves;
    known_open(&w->callers->known, w);
    for (uint32_t i = 0; i < CLIENTS_N; i++) {
        struct caller *c = &w->callers->all[i];
        *c = (struct caller){.w = w, .number = i};
        become_another(c);
        world_at(w, w->now_ns + dice_below(&w->dice, WORLD_S), next_call, c);
    }
}

void callers_close(struct world *w)
{
    if (w->callers == NULL)
        return;
    known_close(&w->callers->known);
    free(w->callers);
    w->callers = NULL;
}
