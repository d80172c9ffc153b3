/* The clients of wallets, and the checks of what they are told. A client retries a transfer with
 * the same request id, and sometimes repeats it after the answer. */
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/invariant.h"
#include "tools/sim/wallets/wallets_impl.h"
#include "tools/sim/workers/processes.h"

enum {
    FIRST_CLIENT_ID = 13000,
    BEAT_MS = 40, /* calls begin on a beat, so that transactions conflict and form batches */
    TIMEOUT_MS_MIN = 200,
    TIMEOUT_MS_MAX = 2500,
    SLACK_MS = 200,
    GIVE_UP_MS_MAX = 8000,
};

_Static_assert(WALLET_CLIENTS *NODES_MAX <= 1000, "the next workload's client ids begin there");

static void go_on(struct world *w, void *data);

static void wait_ms(struct wallet_client *c, uint64_t ms)
{
    c->ticket++;
    c->waits_until_ns = ((c->w->now_ns / WORLD_MS + ms) / BEAT_MS + 1) * BEAT_MS * WORLD_MS;
    world_at(c->w, c->waits_until_ns, go_on, c);
}

/* ---- requests ---- */

static bool is_list(const struct transfer *t)
{
    return t->type == TRANSFER_CLIENT || t->type == TRANSFER_AUDIT;
}

/* Returns the calls of the legs that the client itself asks for. */
static struct rpc_request list_calls(const struct wallet_client *c, struct arena *arena)
{
    const struct transfer *t = c->transfer;
    struct rpc_request rpc = {.calls = arena_calloc(arena, t->legs_n, sizeof *rpc.calls)};
    INVARIANT(rpc.calls != NULL);
    for (uint32_t i = 0; i < t->legs_n; i++) {
        const struct leg *leg = &t->legs[i];
        struct wallet_request r = {.transfer = t->number, .leg = i, .attempt = c->attempts_n - 1};
        if (leg->parent != LEG_OF_CLIENT)
            continue;
        struct rpc_call *call = &rpc.calls[rpc.calls_n++];
        *call = (struct rpc_call){.kind = leg->wallet->key.kind, .id = leg->wallet->key.id};
        if (t->type == TRANSFER_VIEW || leg->action == LEG_GET) {
            call->method = troupe_bytes_of(leg->action == LEG_GET ? "$get" : "$view");
        } else {
            call->method = troupe_bytes_of(wallet_kind.methods[leg->method].name);
            call->payload = arena_copy(arena, troupe_bytes(&r, sizeof r));
        }
    }
    return rpc;
}

static struct rpc_call make_call(const struct wallet_client *c, struct arena *arena)
{
    struct rpc_request list = list_calls(c, arena);
    struct rpc_call call = list.calls[0];
    call.sequence = c->sequence;
    if (c->transfer->type != TRANSFER_VIEW) /* `$view` reads a topic, and has no ack level */
        call.ack = c->ack;
    if (!is_list(c->transfer))
        return call;
    list = processes_encode_request(c->w, &list, arena);
    uint8_t *payload = arena_alloc(arena, rpc_request_size(&list));
    INVARIANT(payload != NULL);
    call.method = troupe_bytes_of("$transaction");
    call.payload = troupe_bytes(payload, rpc_request_encode(&list, payload));
    return call;
}

/* ---- successes ---- */

static bool descends(const struct step *step, const struct step *from)
{
    while (step != NULL && step->number > from->number)
        step = step->parent;
    return step == from;
}

/* Checks that the step's state has the last note that was acknowledged before it ran. */
static void check_note(struct world *w, const struct step *step)
{
    const struct wallet *wallet = step->leg->wallet;
    if (wallet->noted == NULL || step->ran_ns <= wallet->noted_ns ||
        descends(step->parent, wallet->noted) || wallets__excuses_wallet(w, wallet) ||
        excuse_if(w, EXCUSE_TAKEOVER,
                  w->owners[wallet->key.partition_id].claims_n != wallet->noted_claims_n) ||
        excuse_if(w, EXCUSE_CLONE, w->lease_stolen))
        return;
    world_fail(w, "wallet/%s: step %u was acknowledged, and step %u runs on a state without it",
               wallet->id, wallet->noted->number, step->number);
}

static void remember_note(const struct wallet_client *c, struct step *step)
{
    struct wallet *wallet = step->leg->wallet;
    if (wallet->index >= WALLETS_SOLID ||
        (wallet->noted != NULL && wallet->noted->number >= step->number))
        return;
    wallet->noted = step;
    wallet->noted_ns = c->w->now_ns;
    wallet->noted_claims_n = c->claims_n;
}

/* Checks the reply of one leg, and returns its step. */
static struct step *check_reply(struct wallet_client *c, struct troupe_bytes payload,
                                struct wallet_reply *reply)
{
    struct world *w = c->w;
    INVARIANT(payload.len == sizeof *reply);
    memcpy(reply, payload.data, sizeof *reply);
    struct step *step = wallets__step(w, reply->step);
    INVARIANT(step != NULL && step->transfer == c->transfer);
    bool moves = leg_writes(step->leg) && step->leg->action != LEG_NOTE;
    wallets__check_shown(w, moves ? step : step->last_move, "a reply");
    check_note(w, step);
    if (!wallets__is_fresh(w, step, step->ran_ns))
        world_fail(w, "wallet/%s: the reply of step %u lacks an earlier commit",
                   step->leg->wallet->id, step->number);
    return step;
}

/* All wallets must have been as they were read at one moment, when the last of them was read. */
static void check_audit(struct world *w, const struct step *const steps[WALLETS_N], int64_t sum)
{
    uint64_t last_ns = 0;
    w->stats.audits++;
    for (size_t i = 0; i < WALLETS_N; i++) {
        INVARIANT(steps[i] != NULL);
        last_ns = steps[i]->ran_ns > last_ns ? steps[i]->ran_ns : last_ns;
    }
    for (size_t i = 0; i < WALLETS_N; i++) {
        if (!wallets__is_fresh(w, steps[i], last_ns))
            world_fail(w, "wallet/%s has changed during the joint read %u",
                       steps[i]->leg->wallet->id, steps[i]->transfer->number);
    }
    if (sum != 0 && !wallets__excuses_transfer(w, steps[0]->transfer) &&
        !excuse_if(w, EXCUSE_CLONE, w->lease_stolen))
        world_fail(w, "the balances of the joint read %u add up to %" PRId64,
                   steps[0]->transfer->number, sum);
}

static void check_list(struct wallet_client *c, struct troupe_bytes payload)
{
    struct arena *arena = &c->w->wallets->scratch;
    const struct step *steps[WALLETS_N] = {0};
    struct wallet_reply reply;
    struct rpc_reply replies;
    const char *why;
    int64_t sum = 0;
    arena_rewind(arena);
    struct rpc_request list = list_calls(c, arena);
    int rc = rpc_reply_decode(arena, payload, &replies, &why);
    INVARIANT(rc == 0 && replies.results_n == list.calls_n);
    processes_decode_reply(c->w, &list, &replies, arena);
    for (size_t i = 0; i < replies.results_n; i++) {
        if (list.calls[i].payload.len == 0)
            continue;
        steps[i] = check_reply(c, replies.results[i].payload, &reply);
        INVARIANT(troupe_bytes_equal(steps[i]->leg->wallet->key.id, list.calls[i].id));
        sum += reply.state.balance;
    }
    if (c->transfer->type == TRANSFER_AUDIT)
        check_audit(c->w, steps, sum);
}

static void check_view(struct world *w, struct troupe_bytes view)
{
    uint32_t number = 0;
    if (view.len == sizeof number)
        memcpy(&number, view.data, sizeof number);
    wallets__check_shown(w, wallets__step(w, number), "a view");
}

/* After a failure of its handler in a worker, a timer does not fire again. */
static void check_timers(struct world *w, const struct wallet *wallet, const struct wallet_state *s,
                         const struct step *look)
{
    enum { OVERDUE_MS = 2000 };
    for (size_t i = 0; i < WALLET_TIMERS; i++) {
        const struct step *set = wallets__step(w, s->timers[i]);
        if (set == NULL || (group_is_on(w, GROUP_WORKERS) && set->ran_ns < w->wallets->calm_ns))
            continue;
        uint64_t since_ns = look->ran_ns - OVERDUE_MS * WORLD_MS;
        if (set->ran_ns < since_ns && wallet->loaded_ns < since_ns &&
            wallets__is_steady(w, since_ns) && !wallets__excuses_wallet(w, wallet))
            world_fail(w, "wallet/%s: the timer of step %u does not fire", wallet->id, set->number);
    }
}

static void succeeded(struct wallet_client *c, const struct rpc_result *r)
{
    struct world *w = c->w;
    struct transfer *t = c->transfer;
    struct wallet_reply reply;
    if (transfer_is_transaction(t) && !wallets__is_stored(t) && !wallets__excuses_transfer(w, t))
        world_fail(w, "transfer %u of wallet/%s is acknowledged, but not committed", t->number,
                   t->legs[0].wallet->id);
    if (is_list(t)) {
        check_list(c, r->payload);
    } else if (t->type == TRANSFER_VIEW) {
        check_view(w, r->payload);
    } else {
        struct step *step = check_reply(c, r->payload, &reply);
        check_timers(w, step->leg->wallet, &reply.state, step);
        if (t->type == TRANSFER_NOTE)
            remember_note(c, step);
    }
}

/* ---- failures ---- */

static bool has_effect(const struct transfer *t, uint64_t attempts)
{
    for (const struct leg *leg = t->legs; leg < t->legs + t->legs_n; leg++) {
        if (leg->stored != NULL && (attempts >> leg->stored->attempt & 1) != 0)
            return true;
    }
    return false;
}

/* Returns whether a planned crash, a missing state or the mapped tables explain the error. */
static bool is_provoked(const struct transfer *t, const struct rpc_result *r)
{
    for (const struct leg *leg = t->legs; leg < t->legs + t->legs_n; leg++) {
        if ((leg->end == LEG_CRASHES && r->status == TROUPE_INTERNAL) ||
            (leg->action == LEG_GET && r->status == TROUPE_NOT_FOUND) ||
            (leg->wallet->was_refused && r->status == TROUPE_FAILED_PRECONDITION))
            return true;
    }
    return false;
}

/* Returns the step whose refusal the result reports, or NULL. */
static const struct step *find_refusal(const struct world *w, const struct rpc_result *r)
{
    char text[256];
    snprintf(text, sizeof text, "%.*s", (int)r->message.len,
             r->message.len > 0 ? (const char *)r->message.data : "");
    const char *at = strstr(text, WALLET_REFUSAL);
    return at == NULL ? NULL
                      : wallets__step(w, (uint32_t)strtoul(at + strlen(WALLET_REFUSAL), NULL, 10));
}

static void refused(struct wallet_client *c, const struct step *step)
{
    struct world *w = c->w;
    struct transfer *t = c->transfer;
    w->stats.transactions_refused++;
    t->refused = true;
    wallets__check_shown(w, step->last_move, "a refusal");
    if (has_effect(t, UINT64_MAX) && !wallets__excuses_transfer(w, t))
        world_fail(w, "transfer %u of wallet/%s is committed, and its caller is told of a refusal",
                   t->number, t->legs[0].wallet->id);
}

/* Returns whether the client tries again. */
static bool failed(struct wallet_client *c, const struct rpc_result *r)
{
    struct world *w = c->w;
    struct transfer *t = c->transfer;
    const struct step *refusal = find_refusal(w, r);
    uint64_t attempt = UINT64_C(1) << (c->attempts_n - 1);
    if (refusal != NULL) {
        refused(c, refusal);
        return false;
    }
    bool provoked = is_provoked(t, r);
    bool unexecuted = provoked || clients_says_not_done(r);
    if (transfer_is_transaction(t) && unexecuted)
        t->unexecuted |= attempt;
    bool unexpected = r->status == TROUPE_INVALID_ARGUMENT || r->status == TROUPE_DATA_LOSS ||
                      (r->status == TROUPE_INTERNAL && !provoked);
    if (unexpected || (has_effect(t, t->unexecuted) && !wallets__excuses_transfer(w, t)))
        world_fail(w, "transfer %u of wallet/%s %s %s: %.*s", t->number, t->legs[0].wallet->id,
                   unexpected ? "gets" : "is committed, and gets", troupe_status_name(r->status),
                   (int)r->message.len, (const char *)r->message.data);
    if (r->status == TROUPE_UNKNOWN &&
        group_is_on(w, GROUP_TRAIL)) /* a full trail revokes replies */
        c->failed_n = 0;
    w->stats.transactions_aborted += r->status == TROUPE_ABORTED;
    return !provoked && !c->repeats && t->type != TRANSFER_VIEW && r->status != TROUPE_OUT_OF_RANGE;
}

/* ---- the loop ---- */

static void answered(void *data, uint64_t ticket, const struct rpc_reply *reply,
                     uint64_t let_out_ns)
{
    struct wallet_client *c = data;
    struct world *w = c->w;
    const struct rpc_result *r = &reply->results[0];
    (void)let_out_ns;
    if (ticket != c->ticket)
        return;
    if (w->trace_all)
        world_trace(w, "transfer %u, attempt %u: %s %.*s", c->transfer->number, c->attempts_n - 1,
                    troupe_status_name(r->status), (int)r->message.len,
                    (const char *)r->message.data);
    bool again;
    if (r->status == TROUPE_OK) {
        succeeded(c, r);
        again = c->repeats = !w->wallets->rest && world_chance(w, 150);
    } else {
        again = failed(c, r);
    }
    if (!again)
        c->transfer = NULL;
    wait_ms(c, dice_below(&w->dice, w->wallets->think_ms));
}

void wallets__begin(struct wallet_client *c, struct transfer *t)
{
    struct world *w = c->w;
    c->transfer = t;
    c->attempts_n = c->failed_n = 0;
    c->repeats = false;
    c->ack = clients_draw_ack(w);
    /* The nodes' clocks differ, so the client has an ID for each of them. */
    const struct owner *owner = &w->owners[t->legs[0].wallet->key.partition_id];
    c->id = FIRST_CLIENT_ID + c->number * NODES_MAX + owner->node;
    c->sequence = node_time(&w->nodes[owner->node]).wall_ms << RPC_SEQUENCE_COUNTER_BITS |
                  t->number % RPC_KEY_COUNTER;
    c->claims_n = owner->claims_n;
    c->give_up_ns = w->wallets->calm_ns != 0
                        ? UINT64_MAX
                        : w->now_ns + world_while(w, GIVE_UP_MS_MAX * WORLD_MS);
    wait_ms(c, 0);
}

/* In a steady cluster, the first attempt gets its final answer: nobody starves or deadlocks. */
static void check_progress(const struct wallet_client *c)
{
    const struct transfer *t = c->transfer;
    if (c->failed_n > 0 && !c->repeats && wallets__is_steady(c->w, t->begun_ns))
        world_fail(c->w, "transfer %u of wallet/%s does not succeed in a steady cluster", t->number,
                   t->legs[0].wallet->id);
}

static void go_on(struct world *w, void *data)
{
    struct wallet_client *c = data;
    if (c->waits_until_ns != w->now_ns)
        return;
    if (c->transfer == NULL || w->now_ns >= c->give_up_ns || c->attempts_n == WALLET_ATTEMPTS_MAX) {
        c->transfer = NULL;
        if (w->wallets->rest)
            return;
        wallets__begin(c, wallets__draw(w));
    }
    check_progress(c);
    c->attempts_n++;
    c->failed_n++;
    arena_rewind(&w->wallets->scratch);
    struct rpc_call call = make_call(c, &w->wallets->scratch);
    struct rpc_request rpc = {
        .client = c->id, .calls = &call, .calls_n = 1, .timeout_ms = TIMEOUT_MS_MAX};
    if (!w->quiet)
        rpc.timeout_ms = TIMEOUT_MS_MIN + (uint32_t)world_while(w, TIMEOUT_MS_MAX);
    uint32_t node = w->owners[c->transfer->legs[0].wallet->key.partition_id].node;
    if (world_chance(w, 200))
        node = (uint32_t)dice_below(&w->dice, w->nodes_n - 1);
    wait_ms(c, rpc.timeout_ms + SLACK_MS);
    ports_ask(w, node, &rpc, answered, c, c->ticket);
}

void wallets__start_clients(struct world *w)
{
    for (uint32_t i = 0; i < WALLET_CLIENTS; i++) {
        w->wallets->clients[i] = (struct wallet_client){.w = w, .number = i};
        wait_ms(&w->wallets->clients[i], 0);
    }
}
