/* The checks of progress: transactions commit during a lasting cut, and after the faults every
 * order that must take effect does so. */
#include "tools/sim/combined/model.h"

enum {
    CUT_PROBE_MS = 5000,
    SETTLE_S = 400, /* more than the longest backoff */
    OPERATOR_S = 30,
    LOOK_MS = 250,
};

const char *combined_probe_cut(struct world *w)
{
    for (uint32_t slot = 0; w->combined != NULL && !w->failed && slot < MEMBERS_ACTIVE; slot++) {
        struct order *o = combined__make_probe(w, slot);
        const char *error = combined__complete(w, o, slot % (w->nodes_n - 1), CUT_PROBE_MS);
        if (error != NULL)
            return arena_printf(&w->combined->scenario,
                                "the transaction of order %u does not commit in %d ms: %s",
                                o->number, CUT_PROBE_MS, error);
        w->stats.combined.cut_transactions++;
    }
    return NULL;
}

/* ---- the end ---- */

bool combined__is_always_refused(const struct order *o)
{
    while (o != NULL && o->refusals != UINT32_MAX)
        o = o->next_part;
    return o != NULL;
}

/* A sender that is deleted hears of no denial. */
bool combined__may_be_rejected(const struct order *o)
{
    bool is_unheard = user_is_guest(o->user) && o->parent->member->deletion != NULL;
    return combined__is_always_refused(o) ||
           (order_is(o, CHILD_SENT) && (o->was_denied || is_unheard));
}

static bool has_taken_effect(const struct order *o)
{
    return o->is_stored || o->is_hidden;
}

/* A send outlives the deletion of its sender, but a reminder or a task does not. */
bool combined__is_due(const struct order *o)
{
    if (!order_is(o, CHILD_ARRIVES) || has_taken_effect(o) || combined__may_be_rejected(o))
        return false;
    if (order_is(o, CHILD_IN_ROW))
        return o->parent->is_stored;
    return o->parent->is_stored || (o->parent->is_hidden && o->parent->was_stored);
}

/* Returns whether a permitted loss explains that the store lacks an acknowledged order. */
static bool excuses_loss(struct world *w, const struct order *o)
{
    if (combined__excuses(w, o, EXCUSE_COMMITS))
        return true;
    return !order_is_durable(o) &&
           (excuse_if(w, EXCUSE_TAKEOVER,
                      w->owners[o->member->key.partition_id].claims_n != o->claims_n) ||
            excuse_if(w, EXCUSE_CLONE, w->lease_stolen));
}

/* Returns what the order still waits for, or NULL. A reminder or a task is in the same row as its
 * parent, so a failover excuses only a send. */
static const char *find_missing(struct world *w, const struct order *o)
{
    if (combined__is_due(o) &&
        (order_is(o, CHILD_IN_ROW) || !combined__excuses(w, o, EXCUSE_MESSAGES)))
        return "it has not taken effect";
    if (order_is(o, CHILD_SENT) && combined__is_always_refused(o) && !o->is_reported &&
        o->parent->is_stored && o->parent->member->deletion == NULL &&
        !combined__excuses(w, o, EXCUSE_MESSAGES))
        return "its sender has not heard of its refusal";
    if (o->acknowledged && order_has(o, EFFECT_STATE) && !has_taken_effect(o) &&
        !excuses_loss(w, o))
        return "it was acknowledged, but is not stored";
    return NULL;
}

/* Returns an order that is not settled, or NULL. Begins the search at *from, and advances it. */
static const struct order *find_unsettled(struct world *w, uint32_t *from, const char **why)
{
    const struct combined *all = w->combined;
    *why = "it has no answer";
    for (uint32_t i = 0; i < MEMBER_CLIENTS; i++) {
        if (all->clients[i].order != NULL)
            return all->clients[i].order;
    }
    for (; *from <= all->orders.n; ++*from) { /* a child comes after its parent */
        const struct order *o = combined__order(w, *from);
        if ((*why = find_missing(w, o)) != NULL)
            return o;
    }
    return NULL;
}

/* Acts as `troupe outbox KIND/ID --drop`. A fault in the sender's handler parks a refused message,
 * and a parked relay leaves no room for another. No other parked message may block progress. */
static void drop_parked(struct world *w)
{
    for (const struct member *m = w->combined->members; m != NULL; m = m->next) {
        struct rpc_call call = {.kind = m->key.kind,
                                .id = m->key.id,
                                .method = troupe_bytes_of("$plans"),
                                .payload =
                                    troupe_bytes_of("\x10\x01\x20\x01")}; /* messages, drop */
        struct rpc_request rpc = {.calls = &call, .calls_n = 1, .timeout_ms = LOOK_MS};
        if (m->has_parked_relay)
            ports_ask(w, w->owners[m->key.partition_id].node, &rpc, ports_ignore, NULL, 0);
    }
}

void combined_settle(struct world *w)
{
    if (w->combined == NULL)
        return;
    uint64_t end_ns = w->now_ns + SETTLE_S * WORLD_S;
    uint64_t operator_ns = w->now_ns + OPERATOR_S * WORLD_S;
    uint32_t from = 1;
    const char *why;
    w->combined->rest = true;
    for (const struct order *o; !w->failed && (o = find_unsettled(w, &from, &why)) != NULL;) {
        if (w->now_ns >= end_ns)
            combined__fail(w, o, "%d s after the last fault, %s", SETTLE_S, why);
        if (w->now_ns >= operator_ns) {
            drop_parked(w);
            operator_ns += OPERATOR_S * WORLD_S;
        }
        world_run(w, w->now_ns + LOOK_MS * WORLD_MS);
        faults_restart(w);
    }
}
