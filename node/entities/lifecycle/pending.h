/* Says whether an entity is at rest. Part of entities_impl.h.
 *
 * entity__pending returns one bit for each thing that the entity has under way or holds only in
 * memory. Each way of taking an entity out of memory waits for a different set of them; the masks
 * below name these sets. */
#ifndef TROUPE_NODE_ENTITIES_LIFECYCLE_PENDING_H
#define TROUPE_NODE_ENTITIES_LIFECYCLE_PENDING_H

#include "node/entities/entity.h"

enum entity_pending {
    PENDING_PHASE = 1 << 0,         /* the entity is not active */
    PENDING_CRASH = 1 << 1,         /* a crashed entity waits for a save before it restarts */
    PENDING_IO = 1 << 2,            /* a load, a purge or a change of keeper is in flight */
    PENDING_SAVE = 1 << 3,          /* a save is in flight */
    PENDING_CHANGE = 1 << 4,        /* a change is not saved */
    PENDING_DURABLE = 1 << 5,       /* a change that a caller waits for is not saved */
    PENDING_GATE = 1 << 6,          /* outputs wait for a save */
    PENDING_MAILBOX = 1 << 7,       /* messages wait */
    PENDING_CALLS = 1 << 8,         /* calls to other entities are not answered */
    PENDING_DEFERRED = 1 << 9,      /* the entity owes deferred replies */
    PENDING_TRANSIENT = 1 << 10,    /* the state has changes that are never saved */
    PENDING_TIMERS = 1 << 11,       /* timers are set */
    PENDING_SUBSCRIPTION = 1 << 12, /* the entity subscribes to topics */
    PENDING_EXTRA = 1 << 13,        /* `extra` exists, which may hold the history of crashes */
    PENDING_START = 1 << 14,        /* a load without a message is due: to warm it, or for plans */
    PENDING_LOCK = 1 << 15,         /* a transaction has locked the entity */

    /* A handoff sends the entity to its next owner, with unsaved changes, timers and deferred
       replies. */
    PENDING_FOR_HANDOFF = PENDING_PHASE | PENDING_SAVE | PENDING_DURABLE | PENDING_GATE |
                          PENDING_MAILBOX | PENDING_CALLS | PENDING_LOCK,
    /* A handoff leaves the entity behind, and the next owner loads it from the store. */
    PENDING_FOR_LEAVING = PENDING_CHANGE | PENDING_DEFERRED | PENDING_TRANSIENT | PENDING_TIMERS |
                          PENDING_SUBSCRIPTION,
    /* The entity stops. Waiting messages start it again. */
    PENDING_FOR_STOP = PENDING_SAVE | PENDING_CHANGE | PENDING_GATE | PENDING_LOCK,
    /* The entity is chosen for eviction. It is saved before it stops. */
    PENDING_FOR_EVICTION = PENDING_PHASE | PENDING_GATE | PENDING_MAILBOX | PENDING_LOCK,
    /* An entity that is not loaded yet is freed instead. */
    PENDING_FOR_ABANDON = PENDING_SAVE | PENDING_MAILBOX | PENDING_EXTRA | PENDING_START,
    /* A purge drops all that is in memory, but must not race with the store. */
    PENDING_FOR_PURGE = PENDING_CRASH | PENDING_IO | PENDING_SAVE,
};

/* Returns those bits of the mask that hold for the entity. With a constant mask, the compiler
 * drops the other tests. */
static inline unsigned entity__pending(const struct entity *e, unsigned mask)
{
    const struct entity_extra *x = e->extra;
    unsigned bits = 0;
    bits |= e->phase != ENTITY_ACTIVE ? PENDING_PHASE : 0;
    bits |= e->phase == ENTITY_CRASHED ? PENDING_CRASH : 0;
    bits |= e->io != IO_NONE ? PENDING_IO : 0;
    bits |= e->saving != 0 ? PENDING_SAVE : 0;
    bits |= !entity__is_clean(e) ? PENDING_CHANGE : 0;
    bits |= e->durable > e->saved ? PENDING_DURABLE : 0;
    bits |= !list_is_empty(&e->gate) ? PENDING_GATE : 0;
    bits |= !list_is_empty(&e->mailbox) ? PENDING_MAILBOX : 0;
    bits |= e->in_transaction ? PENDING_LOCK : 0;
    bits |= e->owes ? PENDING_DEFERRED : 0;
    bits |= e->transient ? PENDING_TRANSIENT : 0;
    bits |= e->warm || e->woken ? PENDING_START : 0;
    if (x != NULL) {
        bits |= PENDING_EXTRA;
        bits |= !list_is_empty(&x->outcalls) ? PENDING_CALLS : 0;
        bits |= x->timers_n > 0 ? PENDING_TIMERS : 0;
        bits |= x->subscriptions_n > 0 ? PENDING_SUBSCRIPTION : 0;
    }
    return bits & mask;
}

#endif
