/* Decides whether an entity may run. Part of entities_impl.h.
 *
 * entity__waits returns the reasons for which an entity has to wait, one bit each. The table below
 * says which reasons stop which input. Each path to a handler asks entity__stops, and reacts in its
 * own way: it queues the input, returns it to routing, retries later, or counts it as missed. The
 * functions that start a callback assert the same table, so a path that forgets to ask aborts.
 *
 * A new reason is one more bit and one more column. A new path is one more row. */
#ifndef TROUPE_NODE_ENTITIES_RUN_ADMIT_H
#define TROUPE_NODE_ENTITIES_RUN_ADMIT_H

#include "node/entities/features.h"

enum entity_wait {
    /* The entity is not active: it is loading, stopping, crashed or quarantined. */
    WAIT_PHASE = 1 << 0,
    /* Another node may own the entity: the lease may have expired, the partition is not this
     * node's, or its entities are being sent to their next owner. */
    WAIT_LEASE = 1 << 1,
    /* The partition is frozen for a handoff. New work would keep it from coming to rest. */
    WAIT_FROZEN = 1 << 2,
    /* The kind is slow, or the entity is in the run queue already (runqueue.c). */
    WAIT_RUNQUEUE = 1 << 3,
    /* The kind runs in a worker, and the invocation code is not running this entity now
       (invocation.h). */
    WAIT_WORKER = 1 << 4,
    /* The workers' code lacks the kind, or would write states that other nodes cannot read. */
    WAIT_CODE = 1 << 5,
    /* A transaction has locked the entity (transactions/entity/locks.h). */
    WAIT_LOCK = 1 << 6,
    /* The entity's plans or keys are being read from its entries (collections/entity/system.h). */
    WAIT_PLANS = 1 << 7,
    /* The entity is slowed, so messages run only when its backlog admits them
       (plans/entity/backlog.h). */
    WAIT_BACKLOG = 1 << 8,

    /* The reasons that runqueue__wait ends, by giving the entity a turn. */
    WAITS_TURN = WAIT_RUNQUEUE | WAIT_WORKER | WAIT_LOCK | WAIT_PLANS | WAIT_BACKLOG,
    WAITS_ALL = WAIT_PHASE | WAIT_LEASE | WAIT_FROZEN | WAITS_TURN | WAIT_CODE,
};

enum entity_input : uint8_t {
    INPUT_MESSAGE, /* a call, a cast or a reply */
    INPUT_EVENT,   /* of a topic that the entity subscribes to */
    INPUT_FROZEN,  /* a reply or an event that arrives while the partition is frozen */
    INPUT_TIMER,   /* or a reminder */
    INPUT_TIMEOUT, /* of a call that the entity has made */
    INPUT_ROWS,    /* the entity's rows in the application's tables have changed */
    INPUT_RESULT,  /* a worker has answered the entity's invocation */
    INPUT_STOP,    /* an operator stops the entity */
    INPUT_PURGE,   /* an operator purges the entity */
    INPUT_TASK,    /* a task is granted an attempt, reports, or is read */
    INPUT_RENEWAL, /* a task's report renews its lease; its progress is not applied */
    INPUT_ENTRIES, /* a read of the entity's entries has its result */
    INPUT_ANSWER,  /* the same, if a handler in a worker or the node waits for the read */
    INPUT_JOIN,    /* a message runs on top of a transaction batch */
    INPUT_NOTICE,  /* the answer to a durable send, or the notice that a receipt can go */
    INPUTS_N,
};

/* Each row that lacks a reason says why that is safe. Backlog: only the mailbox is slowed, since
 * the other inputs reduce a backlog, or are few. */
static const uint16_t input_stopped_by[INPUTS_N] = {
    [INPUT_MESSAGE] = WAITS_ALL,
    [INPUT_EVENT] = WAITS_ALL,
    [INPUT_TIMER] = WAITS_ALL & ~WAIT_BACKLOG,
    /* Lock: locks__admits_next decides. */
    [INPUT_JOIN] = WAITS_ALL & ~WAIT_LOCK,
    /* Frozen: the handoff waits for open calls, so their replies must run. An event is not
     * forwarded, so it runs here or is missed. Run queue: it would return both to routing, and
     * neither has an order relative to calls; entities_hear keeps the order among events. */
    [INPUT_FROZEN] = WAIT_PHASE | WAIT_LEASE | WAIT_WORKER | WAIT_CODE | WAIT_LOCK | WAIT_PLANS,
    /* Frozen: the handoff ends open calls by timing them out. Run queue: there is at most one
     * timeout per call, and it has no order relative to messages. */
    [INPUT_TIMEOUT] = WAIT_PHASE | WAIT_LEASE | WAIT_WORKER | WAIT_CODE | WAIT_LOCK | WAIT_PLANS,
    /* Run queue: the reader of the tables limits its own time per turn, and waiting messages are to
     * see the new rows. */
    [INPUT_ROWS] =
        WAIT_PHASE | WAIT_LEASE | WAIT_FROZEN | WAIT_WORKER | WAIT_CODE | WAIT_LOCK | WAIT_PLANS,
    /* Frozen: the handoff waits for the mailbox, which the results empty. Run queue: the slow part
     * has run in the worker. Code: the result comes from the code that was allowed to run. Lock:
     * invocations__must_hold decides. */
    [INPUT_RESULT] = WAIT_PHASE | WAIT_LEASE | WAIT_WORKER | WAIT_PLANS,
    /* No handler runs. Frozen: the handoff waits until the entity is saved and gone. Run queue,
     * worker: waiting messages stay in the mailbox for the next start, and an invocation is
     * recalled. Lock: entity__stop_soon waits for its end. Plans: those in entries are saved
     * already. */
    [INPUT_STOP] = WAIT_PHASE | WAIT_LEASE,
    /* No handler runs. Phase: a purge needs no state; it waits for loads and saves by
     * PENDING_FOR_PURGE. Run queue, worker, plans: as for INPUT_STOP. */
    [INPUT_PURGE] = WAIT_LEASE | WAIT_FROZEN | WAIT_LOCK,
    /* No handler runs. Run queue, worker: only the task's record changes, which handlers cannot
       read. */
    [INPUT_TASK] = WAIT_PHASE | WAIT_LEASE | WAIT_FROZEN | WAIT_CODE | WAIT_LOCK | WAIT_PLANS,
    /* As for INPUT_TASK. Lock: a lease is not part of the row. */
    [INPUT_RENEWAL] = WAIT_PHASE | WAIT_LEASE | WAIT_FROZEN | WAIT_CODE | WAIT_PLANS,
    /* Frozen: the handoff waits for reads. Run queue: the result is only current now. Worker, code:
     * only kinds in C get this input. */
    [INPUT_ENTRIES] = WAIT_PHASE | WAIT_LEASE | WAIT_LOCK | WAIT_PLANS,
    /* The result goes to a handler that is already running, which a rollback recalls; or it has
     * the plans that are being read. */
    [INPUT_ANSWER] = WAIT_PHASE | WAIT_LEASE,
    /* No handler runs. Frozen: the entity comes to rest sooner. Run queue, worker, code: only a
     * send or a receipt changes, which handlers cannot read. */
    [INPUT_NOTICE] = WAIT_PHASE | WAIT_LEASE | WAIT_LOCK | WAIT_PLANS,
};

/* Returns the reasons that hold for all entities of a partition: WAIT_LEASE and WAIT_FROZEN. */
static inline unsigned partition__waits(const struct entities *es, uint32_t partition_id)
{
    const struct ownership_entry *entry = &es->ownership->entries[partition_id];
    bool serves = es->self->phase == RUNTIME_SERVING || es->self->phase == RUNTIME_STOPPING;
    if (serves && entry->state == OWNERSHIP_OWNED)
        return 0;
    bool frozen = entry->state == OWNERSHIP_FROZEN;
    return (frozen ? WAIT_FROZEN : 0) | (serves && frozen && !entry->going ? 0 : WAIT_LEASE);
}

/* Returns the reasons that lie in the entity and forbid a callback: WAIT_PHASE, WAIT_WORKER,
 * WAIT_CODE, WAIT_LOCK and WAIT_PLANS. */
static inline unsigned entity__callback_waits(const struct entities *es, const struct entity *e)
{
    bool in_worker = es->kinds->all[e->kind].worker != NULL;
    if (__builtin_expect(
            e->phase == ENTITY_ACTIVE && !in_worker && !e->in_transaction && !e->partial, 1))
        return 0;

    return (e->phase != ENTITY_ACTIVE ? WAIT_PHASE : 0) |
           (in_worker && !invocations__is_running(es, e) ? WAIT_WORKER : 0) |
           (es->kinds->all[e->kind].paused ? WAIT_CODE : 0) | (e->in_transaction ? WAIT_LOCK : 0) |
           (e->partial ? WAIT_PLANS : 0);
}

/* Returns all reasons but those of the partition. */
static inline unsigned entity__own_waits(const struct entities *es, const struct entity *e)
{
    unsigned waits = entity__callback_waits(es, e);
    if (__builtin_expect(es->kinds->all[e->kind].slow.many || e->queued, 0))
        waits |= WAIT_RUNQUEUE;
    if (__builtin_expect(e->slowed, 0))
        waits |= WAIT_BACKLOG;
    return waits;
}

/* Returns all reasons for which the entity has to wait, as bits of enum entity_wait. */
static inline unsigned entity__waits(const struct entities *es, const struct entity *e)
{
    return partition__waits(es, entity__partition_id(es, e)) | entity__own_waits(es, e);
}

/* Returns the reasons that stop this input now. 0: the entity may run it. */
static inline unsigned entity__stops(const struct entities *es, const struct entity *e,
                                     enum entity_input input)
{
    return entity__waits(es, e) & input_stopped_by[input];
}

/* Returns whether a callback may start for this input; callers assert it. The run queue and the
 * backlog do not count: they set the pace, and an entity whose turn has come runs in spite of them.
 */
static inline bool entity__admits(const struct entities *es, const struct entity *e,
                                  enum entity_input input)
{
    unsigned waits =
        partition__waits(es, entity__partition_id(es, e)) | entity__callback_waits(es, e);
    return waits == 0 || (waits & input_stopped_by[input]) == 0;
}

#endif
