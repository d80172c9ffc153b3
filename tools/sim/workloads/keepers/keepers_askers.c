/* See keepers.h: callers and operators. Each asks any node, and again until it is answered or gives
 * up. Changing calls have request ids; `$keeper` has none, as a repetition does no harm. Copies of
 * attempts arrive late, when the keeper may have changed twice. */
#include <string.h>

#include "keeper.pb-c.h"
#include "tools/sim/workloads/keepers/keepers_impl.h"

enum {
    ASKER_CLIENT = 7000, /* their client ids, from here on */
    THINK_MS_MAX = 1000,
    OPERATOR_THINK_MS_MAX = 2000,
    TIMEOUT_MS_MAX = 3000,
    GIVE_UP_MS = 10000,
    AGAIN_MS = 50,
    LATE_MS_MAX = 8000,
    LATE_PER_MILLE = 300,
    KILLED_PER_MILLE = 300, /* of an operator's commands that would ask again */
    SLACK_MS = 500,
};

static const char *const methods[] = {
    [ASK_READ] = "read", [ASK_PUT] = "put",      [ASK_JOT] = "jot",
    [ASK_PASS] = "pass", [ASK_TAKE] = "$keeper", [ASK_GIVE_BACK] = "$keeper"};

static void next_question(struct world *w, void *data);
static void attempt(struct asker *a);

static bool is_change(enum ask ask)
{
    return ask == ASK_PUT || ask == ASK_JOT || ask == ASK_PASS;
}

static bool is_operator(const struct asker *a)
{
    return a->number >= KEEPERS_CALLERS;
}

static void finish(struct asker *a)
{
    struct world *w = a->w;
    uint64_t think_ms = is_operator(a) ? OPERATOR_THINK_MS_MAX : THINK_MS_MAX;
    a->now.record->leaving -= a->now.ask == ASK_GIVE_BACK;
    a->now.asker = NULL;
    a->ticket++;
    world_at(w, w->now_ns + 1 + world_while(w, think_ms * WORLD_MS), next_question, a);
}

static void go_on(struct world *w, void *data)
{
    struct asker *a = data;
    if (a->now.asker == NULL || a->waits_until_ns != w->now_ns)
        return;
    bool killed = is_operator(a) && world_chance(w, KILLED_PER_MILLE);
    if (killed || w->now_ns >= a->begun_ns + GIVE_UP_MS * WORLD_MS)
        finish(a);
    else
        attempt(a);
}

static void wait_for(struct asker *a, uint64_t ms)
{
    a->ticket++;
    a->waits_until_ns = a->w->now_ns + ms * WORLD_MS;
    world_at(a->w, a->waits_until_ns, go_on, a);
}

/* ---- answers ---- */

/* Returns whether answers are of the present: where a name may be robbed, two answer for a while
 * (docs/internals/ownership.md). */
static bool is_reliable(const struct asker *a)
{
    return !excuse_if(a->w, EXCUSE_COMMITS, a->now.record->shaken) &&
           !excuse_if(a->w, EXCUSE_CLONE, a->w->wrong_proofs);
}

static void judge_read(struct asker *a, struct troupe_bytes payload)
{
    const struct record *r = a->now.record;
    struct shelf got;
    if (!shelf_unpack(&got, payload) || (got.n < a->floor && is_reliable(a)))
        world_fail(a->w, "shelf/%s: a read has %u tokens, and Troupe had committed %u before",
                   r->id, got.n, a->floor);
    a->agreed =
        got.n == r->truth.n && memcmp(got.tokens, r->truth.tokens, got.n * sizeof *got.tokens) == 0;
}

static void judge_change(struct asker *a)
{
    const struct question *q = &a->now;
    a->w->stats.shelved++;
    a->agreed = true;
    keepers__owe(a->w, q->ask == ASK_PASS ? q->to : q->record,
                 (struct debt){.token = q->token, .claims_n = a->claims_n, .sender = q->record});
}

/* Returns false if the operator is to ask again. */
static bool judge_move(struct asker *a, struct troupe_bytes payload)
{
    const struct record *r = a->now.record;
    Troupe__Rpc__Keeper *reply = troupe__rpc__keeper__unpack(NULL, payload.len, payload.data);
    if (reply == NULL) {
        world_fail(a->w, "shelf/%s: the reply of $keeper is no Keeper", r->id);
        return true;
    }
    Troupe__Rpc__Keeper__Outcome outcome = reply->outcome;
    troupe__rpc__keeper__free_unpacked(reply, NULL);
    if (outcome == TROUPE__RPC__KEEPER__OUTCOME__BUSY)
        return false;
    a->agreed = outcome != TROUPE__RPC__KEEPER__OUTCOME__NO_ROWS;
    if (!a->agreed && r->truth.n == 0) /* Troupe may hold an empty name for a moment */
        return true;
    bool troupe = a->agreed && a->now.ask == ASK_TAKE;
    if (r->troupe != troupe && r->changed_ns < a->attempt_ns && is_reliable(a))
        world_fail(a->w, "shelf/%s: the operator is told (outcome %d) that %s it, and %s all along",
                   r->id, (int)outcome, troupe ? "Troupe keeps" : "the tables keep",
                   troupe ? "the tables did" : "Troupe did");
    return true;
}

static void judge_refusal(struct asker *a, struct troupe_bytes message)
{
    const struct record *r = a->now.record;
    if (!is_reliable(a) || a->now.ask == ASK_GIVE_BACK) /* the tables may refuse its rows */
        return;
    static const char UNREADABLE[] = "cannot be read from its tables";
    if (excuse_if(a->w, EXCUSE_UNREADABLE,
                  a->now.ask == ASK_TAKE && r->was_unreadable && message.len > 0 &&
                      memmem(message.data, message.len, UNREADABLE, strlen(UNREADABLE)) != NULL))
        return;
    static const char REJECTED[] = "the table rejects the row";
    bool is_rejected = r->was_unreadable && is_change(a->now.ask) && message.len > 0 &&
                       memmem(message.data, message.len, REJECTED, strlen(REJECTED)) != NULL;
    if (!is_change(a->now.ask) || (!is_rejected && r->troupe && r->changed_ns < a->attempt_ns))
        world_fail(a->w, "shelf/%s, which %s: %s is refused: %.*s", r->id,
                   r->troupe ? "Troupe keeps" : "the tables keep", methods[a->now.ask],
                   (int)message.len, (const char *)message.data);
    else if (a->was_done && a->now.ask == ASK_PUT)
        world_fail(a->w, "shelf/%s: token %u is committed, and a repetition of its call is refused",
                   r->id, a->now.token);
}

static void answered(void *data, uint64_t ticket, const struct rpc_reply *reply,
                     uint64_t let_out_ns)
{
    struct asker *a = data;
    const struct rpc_result *result = &reply->results[0];
    bool over = true;
    (void)let_out_ns;
    if (a->now.asker == NULL || a->ticket != ticket)
        return;
    if (a->w->trace_all)
        world_trace(a->w, "shelf/%s: %s (%d) of token %u: %s %.*s", a->now.record->id,
                    methods[a->now.ask], (int)a->now.ask, a->now.token,
                    troupe_status_name(result->status), (int)result->message.len,
                    result->message.len == 0 ? "" : (const char *)result->message.data);
    switch ((enum troupe_status)result->status) {
    case TROUPE_OK:
        if (a->now.ask == ASK_READ)
            judge_read(a, result->payload);
        else if (is_change(a->now.ask))
            judge_change(a);
        else
            over = judge_move(a, result->payload);
        break;
    case TROUPE_ALREADY_EXISTS: /* executed before, and its reply is not kept */
        judge_change(a);
        break;
    case TROUPE_FAILED_PRECONDITION:
        judge_refusal(a, result->message);
        break;
    case TROUPE_UNAVAILABLE:
    case TROUPE_ABORTED:
    case TROUPE_UNKNOWN:
    case TROUPE_DEADLINE_EXCEEDED:
    case TROUPE_RESOURCE_EXHAUSTED:
    case TROUPE_OUT_OF_RANGE: /* the node's clock is behind */
        over = false;
        break;
    default:
        world_fail(a->w, "shelf/%s: %s: %s: %.*s", a->now.record->id, methods[a->now.ask],
                   troupe_status_name(result->status), (int)result->message.len,
                   (const char *)result->message.data);
    }
    if (over)
        finish(a);
    else
        wait_for(a, AGAIN_MS);
}

/* ---- asking ---- */

static void send_question(const struct question *q, uint32_t timeout_ms, uint64_t ticket)
{
    struct world *w = q->asker->w;
    struct shelf_order order = {.token = q->token, .refusable = q->ask == ASK_PASS};
    Troupe__Rpc__KeeperRequest move = TROUPE__RPC__KEEPER_REQUEST__INIT;
    uint8_t packed[8];
    struct rpc_call call = {
        .kind = q->record->key.kind,
        .id = q->record->key.id,
        .method = troupe_bytes_of(methods[q->ask]),
        .payload = troupe_bytes(&order, sizeof order),
        .ack = q->ask == ASK_PUT || q->ask == ASK_PASS ? TROUPE_ACK_DURABLE : TROUPE_ACK_MEMORY,
        .sequence = q->sequence,
    };
    if (q->to != NULL)
        memcpy(order.to, q->to->id, sizeof order.to);
    if (q->ask == ASK_TAKE || q->ask == ASK_GIVE_BACK) {
        move.keeper = q->ask == ASK_TAKE ? TROUPE__RPC__KEEPER_REQUEST__SIDE__TROUPE
                                         : TROUPE__RPC__KEEPER_REQUEST__SIDE__TABLES;
        call.payload = troupe_bytes(packed, troupe__rpc__keeper_request__pack(&move, packed));
    }
    struct rpc_request rpc = {.client = ASKER_CLIENT + q->asker->number,
                              .calls = &call,
                              .calls_n = 1,
                              .timeout_ms = timeout_ms};
    ports_ask(w, (uint32_t)dice_below(&w->dice, w->nodes_n), &rpc, answered, q->asker, ticket);
}

static void arrive_late(struct world *w, void *data)
{
    struct question *late = data;
    if (!w->keepers->rest)
        send_question(late, TIMEOUT_MS_MAX, 0); /* nobody waits with that ticket */
    late->asker = NULL;
}

static void attempt(struct asker *a)
{
    struct world *w = a->w;
    uint32_t timeout_ms = 200 + (uint32_t)dice_below(&w->dice, TIMEOUT_MS_MAX);
    a->attempt_ns = w->now_ns;
    a->was_done = shelf_has(&a->now.record->truth, a->now.token);
    wait_for(a, timeout_ms + SLACK_MS);
    send_question(&a->now, timeout_ms, a->ticket);
    struct question *copy = &a->late[dice_below(&w->dice, KEEPERS_LATE_MAX)];
    if (copy->asker != NULL || a->now.ask == ASK_READ || !world_chance(w, LATE_PER_MILLE))
        return;
    *copy = a->now;
    world_at(w, w->now_ns + 1 + world_while(w, LATE_MS_MAX * WORLD_MS), arrive_late, copy);
}

void keepers__ask(struct asker *a, enum ask ask, struct record *r)
{
    static const enum token_sort sorts[] = {
        [ASK_PUT] = TOKEN_PUT, [ASK_JOT] = TOKEN_JOT, [ASK_PASS] = TOKEN_PASS};
    struct world *w = a->w;
    struct record *to = ask == ASK_PASS ? keepers__draw(w) : NULL;
    a->now = (struct question){
        .asker = a, .ask = ask == ASK_PASS && to == r ? ASK_PUT : ask, .record = r, .to = to};
    if (is_change(ask)) {
        uint64_t now_ms = UINT64_C(1800000000000) + w->now_ns / WORLD_MS;
        a->now.token = keepers__token(w, sorts[a->now.ask]);
        a->now.sequence = now_ms << RPC_SEQUENCE_COUNTER_BITS | (w->keepers->tokens & 0xFFFFF);
    }
    a->begun_ns = w->now_ns;
    a->claims_n = w->owners[r->key.partition_id].claims_n;
    a->floor = r->floor;
    a->agreed = false;
    r->leaving += ask == ASK_GIVE_BACK;
    attempt(a);
}

/* Operators also move shelves that are long out of use, and so out of memory. */
static struct record *draw_for_operator(struct world *w)
{
    const struct keepers *k = w->keepers;
    struct record *r = keepers__draw(w);
    return dice_below(&w->dice, 5) == 0 ? k->records[dice_below(&w->dice, k->records_n)] : r;
}

static void next_question(struct world *w, void *data)
{
    static const enum ask calls[] = {ASK_READ, ASK_READ, ASK_PUT, ASK_PUT,
                                     ASK_JOT,  ASK_JOT,  ASK_PASS};
    struct asker *a = data;
    if (w->keepers->rest)
        return;
    struct record *r = is_operator(a) ? draw_for_operator(w) : keepers__draw(w);
    if (is_operator(a))
        keepers__ask(a, dice_below(&w->dice, 2) == 0 ? ASK_TAKE : ASK_GIVE_BACK, r);
    else
        keepers__ask(a, calls[dice_below(&w->dice, sizeof calls / sizeof calls[0])], r);
}

void keepers__start_askers(struct world *w)
{
    for (uint32_t i = 0; i < KEEPERS_CALLERS + KEEPERS_OPERATORS; i++) {
        struct asker *a = &w->keepers->askers[i];
        *a = (struct asker){.w = w, .number = i};
        world_at(w, w->now_ns + dice_below(&w->dice, WORLD_S), next_question, a);
    }
}
