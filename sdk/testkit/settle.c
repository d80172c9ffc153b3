/* The time of a world passes: until all that has begun is done, and in leaps over hours in which
 * nothing is due.
 *
 * A node renews its lease each second, and asks the store whom it has to wake. When nothing is
 * under way, all else that can happen by itself is known: timers are in its wheel, and for plans
 * the store has the time. So the world leaps to a moment before the next of them. A node takes that
 * for a pause of its process, which its lease outlives. */
#include "node/indexes/entity/backfill.h"
#include "node/plans/entity/planner.h"
#include "node/runtime/runtime_impl.h"
#include "sdk/testkit/cluster/impl.h"
#include "sdk/testkit/world_impl.h"

enum {
    LEAP_MIN_MS = 5000,
    LEAP_MAX_MS = WORLD_GRACE_MS / 2,
    LEAP_EARLY_MS = 2000, /* for a node to look around before the next plan is due */
    /* A timer that is due now fires at the wheel's next tick. Workers get their next invocations
       sooner. */
    AT_ONCE_NS = 1 << WHEEL_TICK_SHIFT,
    REST_MS = 10000,
    QUERY_REST_MS = 500, /* for the index that a task's query needs to be built */
};

/* ---- rest ---- */

static bool is_work(const struct testcluster_event *e)
{
    if (e->what == TESTCLUSTER_STORE || e->what == TESTCLUSTER_STORE_ANSWER)
        return e->store->op == STORE_SAVE || e->store->op == STORE_LOAD ||
               e->store->op == STORE_ENTRIES || e->store->op == STORE_TRANSACT ||
               e->store->op == STORE_QUERY;
    return e->what != TESTCLUSTER_FRAME && e->what != TESTCLUSTER_CLOSE_DEAD;
}

/* Returns whether a transaction is unfinished that waits for neither the test nor the store's
 * recovery. A conflict or a transaction batch can delay it by some milliseconds. */
static bool has_transactions(const struct world *w, const struct runtime *rt)
{
    return transactions_are_busy(&rt->transactions) && w->p->t.saves_fail == 0 &&
           !remote__has_invocations(w);
}

/* Returns whether something goes on that has begun; late messages and timers have not. */
static bool is_busy(const struct world *w)
{
    const struct testcluster *t = &w->p->t;
    for (const struct testcluster_event *e = t->events; e != NULL; e = e->next) {
        if (is_work(e))
            return true;
    }
    for (uint32_t n = 0; n < TESTCLUSTER_NODES_MAX; n++) {
        const struct runtime *rt = t->nodes[n].rt;
        if (rt != NULL &&
            (t->nodes[n].wake_ns <= t->now.mono_ns + AT_ONCE_NS || has_transactions(w, rt)))
            return true;
    }
    return false;
}

static bool has_queries(const struct runtime *rt)
{
    struct runtime_stats stats;
    if (rt == NULL)
        return false;
    indexes_stats(&rt->indexes, &stats);
    return stats.queries_waiting > 0;
}

void calm__rest(struct world *w)
{
    const struct testcluster *t = &w->p->t;
    uint64_t until_ns = t->now.mono_ns + REST_MS * TESTCLUSTER_MS;
    uint64_t queries_ns = t->now.mono_ns + QUERY_REST_MS * TESTCLUSTER_MS;
    while (is_busy(w) || (t->now.mono_ns < queries_ns && has_queries(t->nodes[w->p->node].rt))) {
        if (world__once(w, until_ns))
            continue;
        world__mistake(
            w,
            "entities still send each other messages after %d s; check for retries without a delay",
            REST_MS / 1000);
        return;
    }
}

/* ---- leaps ---- */

static void done(struct store_request *request)
{
    (void)request;
}

/* Returns when the next plan of an entity is due, in the world's time. */
static uint64_t next_plan_ms(struct world *w, uint64_t until_ms)
{
    store_partition_id partition_ids[PARTITIONS_MIN];
    struct arena arena;
    struct store_request request = {.op = STORE_WAKES,
                                    .arena = &arena,
                                    .done = done,
                                    .u.wakes = {.partition_ids = partition_ids,
                                                .partition_ids_n = PARTITIONS_MIN,
                                                .until_ms = until_ms,
                                                .rows_max = STORE_WAKES_MAX}};
    for (uint32_t i = 0; i < PARTITIONS_MIN; i++)
        partition_ids[i] = i;
    arena_init(&arena, 0, 0);
    store_submit(w->p->t.store, &request);
    store_memory_poll(w->p->t.store, SIZE_MAX);
    uint64_t next_ms = request.error != 0 || request.u.wakes.more ? 0 : until_ms;
    for (size_t i = 0; next_ms != 0 && i < request.u.wakes.rows_n; i++) {
        uint64_t due_ms = request.u.wakes.rows[i].wake.due_ms;
        next_ms = due_ms < next_ms ? due_ms : next_ms;
    }
    arena_close(&arena);
    return next_ms;
}

/* Returns whether nothing is under way, and nothing waits to be saved. */
static bool is_calm(const struct world *w)
{
    const struct testcluster *t = &w->p->t;
    const struct runtime *rt = t->nodes[w->p->node].rt;
    uint32_t nodes_n = 0;
    for (uint32_t n = 0; n < TESTCLUSTER_NODES_MAX; n++)
        nodes_n += t->nodes[n].rt != NULL;
    return t->events == NULL && nodes_n == 1 && rt != NULL &&
           t->now.mono_ns >= w->p->watched_until_ns && rt->self.phase == RUNTIME_SERVING &&
           rt->entities.dirty_n == 0 && rt->entities.planner->sends_out_n == 0 &&
           rt->calls.waiting_n == 0 && rt->calls.gated_n == 0 && !has_queries(rt) &&
           !backfill_is_busy(&rt->entities) && !transactions_are_busy(&rt->transactions) &&
           messages__next_ns(w) == UINT64_MAX && remote__next_ns(w) == UINT64_MAX;
}

void calm__leap(struct world *w, uint64_t until_ns)
{
    struct testcluster_node *node = &w->p->t.nodes[w->p->node];
    const struct runtime_time *now = &w->p->t.now;
    if (until_ns - now->mono_ns < LEAP_MIN_MS * TESTCLUSTER_MS || !is_calm(w))
        return;
    uint64_t to_ns = wheel_next_ns(&node->rt->fx.wheel), most_ns = LEAP_MAX_MS * TESTCLUSTER_MS;
    if (w->p->watchers != NULL) /* live queries need some time to catch up */
        until_ns -= LEAP_EARLY_MS * TESTCLUSTER_MS;
    to_ns = to_ns < until_ns ? to_ns : until_ns;
    to_ns = to_ns < now->mono_ns + most_ns ? to_ns : now->mono_ns + most_ns;
    if (to_ns < now->mono_ns + LEAP_MIN_MS * TESTCLUSTER_MS)
        return;
    uint64_t ms = (to_ns - now->mono_ns) / TESTCLUSTER_MS + LEAP_EARLY_MS;
    uint64_t plan_ms = next_plan_ms(w, now->wall_ms + ms);
    if (plan_ms < now->wall_ms + LEAP_EARLY_MS + LEAP_MIN_MS)
        return;
    uint64_t plan_ns = now->mono_ns + (plan_ms - now->wall_ms - LEAP_EARLY_MS) * TESTCLUSTER_MS;
    node->wake_ns = plan_ns < to_ns ? plan_ns : to_ns;
}
