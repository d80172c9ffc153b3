/* A node stops. With company, what it has moves to the other nodes first, while calls go on (it
 * drains); then no more calls are taken, the rest is persisted, the entities end, and the lease is
 * given back. */
#include <stdio.h>

#include "node/indexes/entity/backfill.h"
#include "node/maps/maps.h"
#include "node/runtime/runtime_impl.h"
#include "node/tasks/tasks.h"

enum {
    ANSWERS_MS = 5000, /* limits the wait for replies from other nodes */
    LETTERS_MS = 2000, /* limits the wait for letters to be delivered or forwarded */
};

/* Drops what is left of partitions that have been lost: it cannot be persisted any more. */
static void drop_lost(struct runtime *rt)
{
    for (uint32_t partition_id = 0; partition_id < rt->self.config.partitions; partition_id++) {
        const struct ownership_entry *e = &rt->ownership.entries[partition_id];
        if (e->state > OWNERSHIP_WANTED || e->coming || e->orphan != ORPHAN_NONE)
            continue;
        partition_drop(&rt->entities, partition_id, false);
        ownership_forget(&rt->ownership, partition_id);
    }
}

void stop__begin(struct runtime *rt)
{
    char dirty[LOG_NUMBER_BYTES], resident[LOG_NUMBER_BYTES];
    log_add(&rt->fx, RUNTIME_INFO, "stopping: no more calls; persisting", "resident",
            log_number(resident, entities_resident(&rt->entities)), "dirty",
            log_number(dirty, entities_dirty(&rt->entities)), NULL);
    rt->answers_void = rt->self.phase == RUNTIME_SUSPENDED || rt->self.phase == RUNTIME_STARTING;
    handoff_abort_all(&rt->handoffs);
    incoming_forget_partial(&rt->handoffs);
    life__move(rt, RUNTIME_STOPPING);
    rt->self.answers_until_ns = rt->incoming_until_ns =
        rt->fx.now.mono_ns + self_stop_wait_ms(&rt->self, ANSWERS_MS) * NS_PER_MS;
    rt->self.letters_until_ns =
        rt->fx.now.mono_ns + self_stop_wait_ms(&rt->self, LETTERS_MS) * NS_PER_MS;
    claims_stop(&rt->ownership_part);
    topics_stop(&rt->topics);
    drop_lost(rt);
    route_retry(&rt->router); /* refuses or forwards what waits */
    entities_refuse_waiting(&rt->entities, false);
    entities_persist_all(&rt->entities);
}

static bool is_drained(const struct runtime *rt)
{
    return rt->self.phase != RUNTIME_SERVING || !members_has_heir(&rt->members) ||
           rt->fx.now.mono_ns >= rt->drain_until_ns ||
           (ownership_held(&rt->ownership) == 0 && !handoff_is_out(&rt->handoffs) &&
            !incoming_has_whole(&rt->handoffs));
}

/* The tasks of an isolated node cannot reach their entities, and other isolated nodes may be
 * waiting for this one to serve. */
static bool awaits_tasks(const struct runtime *rt)
{
    return rt->fx.now.mono_ns < rt->tasks_until_ns && tasks_attempts(&rt->entities) > 0 &&
           rt->isolation.phase != ISOLATION_WAITING;
}

void stop__give_up(struct runtime *rt, int code, const char *why)
{
    if (rt->self.phase >= RUNTIME_STOPPING)
        return;
    rt->self.failure_code = code;
    snprintf(rt->self.failure, sizeof rt->self.failure, "%s", why);
    rt->self.draining = true;
    rt->drain_until_ns = rt->tasks_until_ns = rt->fx.now.mono_ns;
}

void stop__ask(struct runtime *rt)
{
    if (rt->self.phase >= RUNTIME_STOPPING || rt->self.draining)
        return;
    lease_shorten(&rt->lease, rt->fx.now.mono_ns);
    rt->self.draining = true;
    rt->drain_until_ns = rt->fx.now.mono_ns + rt->self.config.drain_ms * NS_PER_MS;
    rt->tasks_until_ns = tasks_begin_grace(&rt->entities);
    if (is_drained(rt) && !awaits_tasks(rt)) {
        stop__begin(rt);
        return;
    }
    if (!members_has_heir(&rt->members)) { /* the node keeps serving while its tasks run */
        return;
    }
    char owned[LOG_NUMBER_BYTES];
    log_add(&rt->fx, RUNTIME_INFO, "draining: partitions move to the other nodes", "partitions",
            log_number(owned, ownership_held(&rt->ownership)), NULL);
    members_drain(&rt->members);
}

bool stop__is_due(const struct runtime *rt)
{
    return rt->self.draining && rt->self.phase < RUNTIME_STOPPING && is_drained(rt) &&
           !awaits_tasks(rt);
}

uint64_t stop__due_ns(const struct runtime *rt)
{
    if (!rt->self.draining || rt->self.phase >= RUNTIME_STOPPING)
        return UINT64_MAX;
    return awaits_tasks(rt) ? rt->tasks_until_ns : rt->drain_until_ns;
}

/* A forwarded call may wait at the other node until its deadline, perhaps for this node to be gone.
 * So the wait has an end; the caller then loses the connection, as with a node that dies, and asks
 * another one. */
static bool awaits_answers(const struct runtime *rt)
{
    bool asks = peers_are_out(&rt->peers) || !forward_is_flushed(&rt->router);
    return asks && rt->fx.now.mono_ns < rt->self.answers_until_ns;
}

/* Letters that have come in time may wait for their entity's turn, or for a worker. */
static bool awaits_turns(const struct runtime *rt)
{
    return entities_are_behind(&rt->entities) && rt->fx.now.mono_ns < rt->self.letters_until_ns;
}

/* Returns whether a parked letter, such as another node's cast, will be retried in time. */
static bool awaits_retry(const struct runtime *rt)
{
    return calls_next_ns(&rt->calls) < rt->self.letters_until_ns;
}

static bool is_busy(const struct runtime *rt)
{
    return awaits_turns(rt) || awaits_retry(rt) || !entities_are_persisted(&rt->entities) ||
           !calls_are_delivered(&rt->calls) || !intake_is_empty(&rt->router) ||
           handoff_is_out(&rt->handoffs) || (incoming_has_whole(&rt->handoffs) && rt->lease.held) ||
           transactions_are_busy(&rt->transactions) || awaits_answers(rt);
}

static bool is_asking(const struct runtime *rt)
{
    return ownership_part_is_out(&rt->ownership_part) || kinds_is_out(&rt->kinds) ||
           ops_are_asking(&rt->ops) || warm_is_out(&rt->entities) || behind_is_out(&rt->entities) ||
           backfill_is_out(&rt->entities) || rt->reminders.look.out ||
           rt->reminders.parked.slot.out || indexes_are_asking(&rt->indexes) ||
           release_guard_are_asking(&rt->releases);
}

/* Whether it is time to give the lease back. Before, answers wake the node. */
static bool may_leave(const struct runtime *rt)
{
    return rt->lease.held && !leave_has_failed(&rt->ownership_part) && !is_asking(rt) &&
           !is_busy(rt);
}

static void finish(struct runtime *rt)
{
    members_leave(&rt->members);
    if (!members_is_quiet(&rt->members))
        return;
    if (rt->lease.held)
        log_add(&rt->fx, RUNTIME_WARN,
                "stopped, but the lease could not be released; it will expire", "name",
                rt->self.config.name, NULL);
    else
        log_add(&rt->fx, RUNTIME_INFO, "stopped", "name", rt->self.config.name, NULL);
    life__move(rt, RUNTIME_STOPPED);
}

void stop__tick(struct runtime *rt)
{
    /* The map tells whether partitions that were frozen are ours to persist. A node that was
     * suspended has put that off until a renewal, which asks for no map once it stops. */
    if (entities_dirty(&rt->entities) > 0 && rt->ownership.in[OWNERSHIP_FROZEN] > 0 &&
        !handoff_is_out(&rt->handoffs) && !ownership_part_is_rechecking(&rt->ownership_part))
        ownership_part_recheck(&rt->ownership_part);
    claims_tick_map(&rt->ownership_part, ownership_part_is_rechecking(&rt->ownership_part));
    if (save_waits_for_partitions(&rt->entities) && !claims_are_out(&rt->ownership_part))
        drop_lost(rt); /* a claim under way at the stop has come to nothing */
    if (incoming_has_whole(&rt->handoffs) && rt->fx.now.mono_ns >= rt->incoming_until_ns)
        incoming_ask_store(&rt->handoffs);
    claims_tick_orphans(&rt->ownership_part);
    if (entities_are_behind(&rt->entities) && !awaits_turns(rt))
        entities_refuse_waiting(&rt->entities, true);
    if (is_busy(rt))
        return;
    entities_end(&rt->entities);
    if (is_asking(rt))
        return;
    if (!rt->lease.held || leave_has_failed(&rt->ownership_part))
        finish(rt);
    else
        leave_tick(&rt->ownership_part);
}

uint64_t stop__next_ns(const struct runtime *rt)
{
    uint64_t times[] = {
        rt->lease.held ? claims_next_map_ns(&rt->ownership_part,
                                            ownership_part_is_rechecking(&rt->ownership_part))
                       : UINT64_MAX,
        awaits_answers(rt) ? rt->self.answers_until_ns : UINT64_MAX,
        awaits_turns(rt) ? rt->self.letters_until_ns : UINT64_MAX,
        incoming_has_whole(&rt->handoffs) && rt->fx.now.mono_ns < rt->incoming_until_ns
            ? rt->incoming_until_ns
            : UINT64_MAX,
        claims_next_orphans_ns(&rt->ownership_part),
        may_leave(rt) ? leave_next_ns(&rt->ownership_part) : UINT64_MAX,
    };
    uint64_t next = UINT64_MAX;
    for (size_t i = 0; i < sizeof times / sizeof times[0]; i++)
        next = times[i] < next ? times[i] : next;
    return next;
}
