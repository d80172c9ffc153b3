/* The run queue: entities of kinds with slow callbacks run one callback each, round-robin.
 *
 * Mostly a handler takes a microsecond, and runs as its message comes. One that takes milliseconds
 * would have everybody else wait: behind each other call of the same message, and behind those of
 * all its callers. So the callbacks of a kind are timed when a step was long (turn.h). If slow ones
 * take a quarter of a second's time, the kind is slow for the next second: messages wait in the
 * mailboxes of its entities, timers wait, too, and each entity that has something to do gets one
 * callback when its turn comes, at the end of the node's turn. So others wait for one callback, or
 * for TURN_MS of them, and entities of slow kinds for one callback of each other such entity.
 *
 * Entities of kinds whose callbacks run in a worker wait, too, but elsewhere: see
 * workers/entity/invocation.h.
 *
 * An active entity with a full mailbox may also be of a kind that is not slow: when many were
 * loaded together, and there was no time for all of them.
 *
 * The run queue holds entities, not messages, so that the order of an entity's messages is that of
 * its mailbox. */
#include <stdlib.h>

#include "node/entities/entities_impl.h"

enum {
    CALLBACK_SLOW_US = 1000,
    KIND_SLOW_MS = 250, /* of slow callbacks in a second */
    RING_MIN = 64,
};

/* ---- which kinds are slow ---- */

void runqueue__time(struct entities *es, const struct entity *e)
{
    es->runqueue.timed = e;
    es->runqueue.began_ns = turn_clock_ns(&es->fx->turn);
}

void runqueue__timed(struct entities *es)
{
    struct kind *k = &es->kinds->all[es->runqueue.timed->kind];
    uint64_t now_ns = turn_clock_ns(&es->fx->turn);
    uint64_t took_ns = now_ns > es->runqueue.began_ns ? now_ns - es->runqueue.began_ns : 0;
    es->runqueue.timed = NULL;
    if (took_ns < CALLBACK_SLOW_US * UINT64_C(1000)) {
        es->fx->turn.careful_n--;
        return;
    }
    es->fx->turn.careful_n = TURN_CAREFUL_CALLS;
    entities_watch_costs(es); /* status will be asked who it is */
    k->slow.ns += took_ns;
    k->slow.many |= k->slow.ns - k->slow.from_ns >= KIND_SLOW_MS * NS_PER_MS;
}

void runqueue__tick(struct entities *es)
{
    if (es->fx->now.mono_ns - es->runqueue.second_ns < NS_PER_S)
        return;
    es->runqueue.second_ns = es->fx->now.mono_ns;
    for (size_t i = 0; i < es->kinds->n; i++) {
        struct kind *k = &es->kinds->all[i];
        k->slow.last_ns = k->slow.ns - k->slow.from_ns;
        k->slow.from_ns = k->slow.ns;
        k->slow.many = k->slow.last_ns >= KIND_SLOW_MS * NS_PER_MS;
    }
}

/* ---- the queue ---- */

static bool grow(struct entities *es)
{
    uint32_t old = es->runqueue.ring == NULL ? 0 : es->runqueue.mask + 1;
    uint32_t size = old == 0 ? RING_MIN : old * 2;
    struct entity **ring = size == 0 ? NULL : calloc(size, sizeof *ring);
    if (ring == NULL)
        return false;
    for (uint32_t i = es->runqueue.first; old > 0 && i != es->runqueue.end; i++)
        ring[i & (size - 1)] = es->runqueue.ring[i & es->runqueue.mask];
    free(es->runqueue.ring);
    es->runqueue.ring = ring;
    es->runqueue.mask = size - 1;
    return true;
}

bool runqueue__wait(struct entities *es, struct entity *e)
{
    INVARIANT(e->phase == ENTITY_ACTIVE);
    if (es->kinds->all[e->kind].worker != NULL) {
        invocations__want(es, e);
        return true;
    }
    if (e->queued)
        return true;
    bool full =
        es->runqueue.ring == NULL || es->runqueue.end - es->runqueue.first > es->runqueue.mask;
    if (full && !grow(es))
        return false;
    e->queued = true;
    e->turn = es->runqueue.end++;
    es->runqueue.ring[e->turn & es->runqueue.mask] = e;
    return true;
}

void runqueue__forget(struct entities *es, struct entity *e)
{
    if (e->queued)
        es->runqueue.ring[e->turn & es->runqueue.mask] = NULL;
    e->queued = false;
}

void runqueue__close(struct entities *es)
{
    free(es->runqueue.ring);
}

bool runqueue__are_due(const struct entities *es)
{
    return es->runqueue.first != es->runqueue.end;
}

/* ---- running the entities of the queue ---- */

void runqueue__run(struct entities *es, struct entity *e, struct message *m,
                   enum entity_input input)
{
    if (m->type == MESSAGE_EVENT)
        subscriber__run(es, e, m, input);
    else
        handler__run_traced(es, e, m, input);
}

static bool is_free(const struct entity *e)
{
    return e->phase == ENTITY_ACTIVE && !e->in_transaction && !e->slowed;
}

bool runqueue__catch_up(struct entities *es, struct entity *e)
{
    if (es->kinds->all[e->kind].slow.many)
        return false;
    char outer[TRACE_BYTES];
    trace__suspend(es->fx, outer);
    for (int i = 0; i < 2 && is_free(e) && !list_is_empty(&e->mailbox); i++)
        runqueue__run(es, e, mailbox__pop(es, e), INPUT_MESSAGE);
    trace__resume(es->fx, outer);
    return is_free(e) && list_is_empty(&e->mailbox);
}

/* The lock gives the entity another turn when it ends, or when its batch can take more. */
static void take_locked(struct entities *es, struct entity *e)
{
    e->queued = false;
    if (partition__waits(es, entity__partition_id(es, e)) != 0)
        mailbox__return(es, e);
    else if (locks__admits_next(es, e))
        runqueue__run(es, e, mailbox__pop(es, e), INPUT_JOIN);
}

/* The end of the read gives the entity another turn. */
static void take_partial(struct entities *es, struct entity *e)
{
    e->queued = false;
    if (partition__waits(es, entity__partition_id(es, e)) != 0)
        mailbox__return(es, e);
}

static void take(struct entities *es, struct entity *e)
{
    bool due = e->due;
    e->queued = e->due = false;
    unsigned stops = entity__stops(es, e, INPUT_MESSAGE) & ~WAITS_TURN;
    if ((stops & WAIT_PHASE) != 0) /* the mailbox is run when it has started, or was returned */
        return;
    if (stops != 0)
        mailbox__return(es, e); /* messages find out where the entity goes */
    /* Timers and messages alternate. A slow timer's successor is due again before each turn. */
    bool has_message = !list_is_empty(&e->mailbox) && !backlog__holds_mailbox(es, e);
    bool yields = due && e->extra != NULL && e->extra->woke_last && has_message;
    if (e->extra != NULL)
        e->extra->woke_last = due && !yields;
    e->due = yields;
    if (due && !yields) {
        if (!list_is_empty(&e->mailbox))
            runqueue__wait(es, e);
        entity__wake(es, e);
        return;
    }
    if (!has_message) {
        if (e->slowed)
            timers__rearm(es, e);
        return;
    }
    struct message *m = mailbox__pop(es, e);
    if (yields || !list_is_empty(&e->mailbox)) /* before it runs: that may end the entity */
        runqueue__wait(es, e);
    runqueue__run(es, e, m, INPUT_MESSAGE);
}

void runqueue__go_on(struct entities *es)
{
    while (es->runqueue.first != es->runqueue.end && turn_has_time(&es->fx->turn, TURN_SLOW, 1)) {
        struct entity *e = es->runqueue.ring[es->runqueue.first++ & es->runqueue.mask];
        if (e != NULL && e->in_transaction)
            take_locked(es, e);
        else if (e != NULL && e->partial)
            take_partial(es, e);
        else if (e != NULL)
            take(es, e);
    }
}
