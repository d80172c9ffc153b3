/* See keeper.h. Here it is decided what a call of $keeper comes to, and which messages take their
 * entity. */
#include "node/maps/keeper.h"

#include "node/access/entity/guard.h"
#include "node/collections/entity/entries.h"
#include "node/collections/entity/overflow.h"
#include "node/history/history.h"
#include "node/maps/tables_in.h"
#include "node/ops/entity/purge.h"

enum {
    WAIT_MS = 2000, /* for what is under way, since the call has come */
    LOOK_AGAIN_MS = 20,
};

/* Answers at once. An entity that has come into memory only for this leaves again. */
static void answer(struct entities *es, struct entity *e, struct message *m,
                   Troupe__Rpc__Keeper__Outcome outcome, const char *why)
{
    keeper__answer(es, e, m, outcome, why);
    entity__end_visit(es, e);
}

/* Has the call come again soon, while the entity goes on; or says that it is busy. */
static void wait_for(struct entities *es, struct entity *e, struct message *m, const char *why)
{
    uint64_t timeout_ms = m->request->rpc->timeout_ms, now = es->fx->now.mono_ns;
    uint64_t came_ns = m->request->deadline_ns - timeout_ms * NS_PER_MS;
    entity__use(es, e);
    if (now >= came_ns + (timeout_ms / 2 < WAIT_MS ? timeout_ms / 2 : WAIT_MS) * NS_PER_MS) {
        answer(es, e, m, TROUPE__RPC__KEEPER__OUTCOME__BUSY, why);
        return;
    }
    calls_park(es->calls, m);
    calls_retry_at(es->calls, now + LOOK_AGAIN_MS * NS_PER_MS);
}

/* Returns whether an entity that runs as a new one may turn out to be the tables': a map is new. */
static bool is_unsettled(const struct entities *es, const struct entity *e)
{
    const struct tables_kind *k = &es->maps->in->kinds[e->kind];
    return e->absent && entity__is_clean(e) &&
           (k->asks || k->map != es->kinds->all[e->kind].map || e->reading ||
            e->queue == QUEUE_READ);
}

/* Answers a take of what Troupe keeps. */
static void keep(struct entities *es, struct entity *e, struct message *m)
{
    bool provisional = keeper__is_provisional(es, e);
    if (provisional && !e->absent) /* by a new version it is Troupe's for good */
        save__changed(es, e, true);
    answer(es, e, m,
           !provisional ? TROUPE__RPC__KEEPER__OUTCOME__ALREADY
           : e->absent  ? TROUPE__RPC__KEEPER__OUTCOME__NO_ROWS
                        : TROUPE__RPC__KEEPER__OUTCOME__MOVED,
           NULL);
}

/* Has the entity stop, with the call first in its mailbox: keeper__give_back goes on from there. */
static void stop(struct entities *es, struct entity *e, struct message *m, bool saves)
{
    if (!mailbox__put_back(es, e, m))
        return;
    saves |= history__clear(es, e); /* the tombstone can have no collections and no wake time */
    if (saves) {                    /* with rows, whatever the tables have been given before */
        entity__note_given(e, 0);
        save__changed(es, e, true);
    }
    entity__set_moving(e, true);
    entity__stop_soon(es, e);
}

static void give_back(struct entities *es, struct entity *e, struct message *m, bool discard)
{
    const struct tables_kind *k = &es->maps->in->kinds[e->kind];
    bool provisional = keeper__is_provisional(es, e),
         writes = k->writes || !tables_in__knows_map(k);
    overflow__expire(es, e);
    const char *why = keeper__under_way(e);
    if (!tables_in__applies(es, e->kind))
        message_refuse(
            es->calls, m, TROUPE_FAILED_PRECONDITION,
            "not given back: the map of %s has no `in`, so entities cannot be read from its tables",
            es->kinds->all[e->kind].def->name);
    else if (collections_exist(entity__collections(e)))
        message_refuse(es->calls, m, TROUPE_FAILED_PRECONDITION,
                       "not given back: %s has collections, which a map cannot store. Remove them "
                       "from the kind and clear them first",
                       entity__name(es, e));
    else if (!writes && !discard && !provisional)
        keeper__refuse_without_out(es, m);
    else if (why != NULL)
        wait_for(es, e, m, why);
    else if (!keeper__refuses_pending(es, e, m))
        stop(es, e, m, writes && !provisional && !entity__is_blank(e));
    entity__end_visit(es, e);
}

static void run(struct entities *es, struct entity *e, struct message *m)
{
    Troupe__Rpc__KeeperRequest__Side side = keeper__request(m).side;
    bool takes = side == TROUPE__RPC__KEEPER_REQUEST__SIDE__TROUPE;
    m->ran_at = message_ticks(es->fx->now.mono_ns);
    if (side == TROUPE__RPC__KEEPER_REQUEST__SIDE__UNSPECIFIED)
        message_refuse(es->calls, m, TROUPE_INVALID_ARGUMENT,
                       "keeper is required: {\"keeper\": \"TROUPE\"} or \"TABLES\"");
    else if (es->kinds->all[e->kind].map == 0)
        message_refuse(es->calls, m, TROUPE_FAILED_PRECONDITION,
                       "kind %s has no map, so it is stored only in Troupe: see `troupe map use`",
                       es->kinds->all[e->kind].def->name);
    else if (e->table_backed && takes)
        keeper__take(es, e, m);
    else if (e->table_backed)
        answer(es, e, m, TROUPE__RPC__KEEPER__OUTCOME__ALREADY, NULL);
    else if (is_unsettled(es, e))
        wait_for(es, e, m, "its tables have not been read since the map was activated");
    else if (takes)
        keep(es, e, m);
    else
        give_back(es, e, m, keeper__request(m).discard);
}

bool keeper__meets(struct entities *es, struct entity *e, struct message *m,
                   enum entity_input input)
{
    INVARIANT(entity__admits(es, e, input) && !m->waiting);
    /* Letters that ask for $keeper have been refused by node/routing. */
    bool asked = method_has(m->method, BUILT_IN_MOVES) && m->type == MESSAGE_REQUEST;
    if (e->table_backed &&
        ((e->purged && purge__refuses(es, e, m)) || tables_in__refuses(es, e, m)))
        return true;
    bool takes = e->table_backed &&
                 (asked ? keeper__request(m).side == TROUPE__RPC__KEEPER_REQUEST__SIDE__TROUPE
                        : tables_in__is_taken_by(es, e, m));
    /* Rows that were noted for a give-back or a late retry would be stale for the next take. */
    if (e->table_backed && !takes && (asked || !tables_in__lets_run(es, e, m)))
        tables_in__forget_fresh(e);
    if (!asked && !takes)
        return false;
    breaker__not_tried(es, e);
    if (asked)
        run(es, e, m);
    else if (guard__admits_take(es, e, m))
        keeper__take(es, e, m);
    else
        tables_in__forget_fresh(e);
    return true;
}
