/* An entity stops: persisted first, always. */
#include "node/entities/entities_impl.h"

bool entity__try_stop(struct entities *es, struct entity *e, enum troupe_stop_reason reason)
{
    INVARIANT(e->phase == ENTITY_ACTIVE || e->phase == ENTITY_STOPPING);
    if (entity__pending(e, PENDING_FOR_STOP) != 0)
        return false;
    if (entity__quarantine_stopped(es, e))
        return false;
    if (keeper__takes_stop(es, e))
        return false;
    if (list_is_empty(&e->mailbox)) {
        tasks__leave_tickets(es, e);
        entity__end_state(es, e, reason);
        entity__remove(es, e);
        return true;
    }
    entity__forget_state(es, e, reason);
    entity__load(es, e);
    return false;
}

void entity__stop_soon(struct entities *es, struct entity *e)
{
    if (e->phase != ENTITY_ACTIVE)
        return;
    if (e->in_transaction) {
        e->extra->after_lock |= AFTER_LOCK_STOP;
        return;
    }
    entity__move(es, e, ENTITY_STOPPING);
    if (!entity__is_clean(e)) {
        save__want_soon(es, e);
        return;
    }
    entity__enqueue(e, QUEUE_STOP, &es->stop_queue, false);
}

void entity__end_visit(struct entities *es, struct entity *e)
{
    if (e->stop_idle && list_is_empty(&e->mailbox))
        entity__stop_soon(es, e);
}

void entities_reap(struct entities *es)
{
    if (es->breaker_stops)
        breaker__stop(es);
    for (struct entity *e; (e = entity__pop(&es->stop_queue)) != NULL;)
        entity__try_stop(es, e, TROUPE_STOP_REQUEST);
}

bool entity__abandon(struct entities *es, struct entity *e)
{
    INVARIANT(e->phase == ENTITY_LOADING && e->io == IO_NONE);
    if (entity__pending(e, PENDING_FOR_ABANDON) != 0)
        return false;
    entity__remove(es, e);
    return true;
}

void entity__end(struct entities *es, struct entity *e)
{
    INVARIANT(entity__is_clean(e) && e->saving == 0 && e->io == IO_NONE);
    entity__end_state(es, e, TROUPE_STOP_SHUTDOWN);
    entity__dequeue(e);
    entity__remove(es, e);
}

void entity__begin_purge(struct entities *es, struct entity *e)
{
    if (e->phase == ENTITY_ACTIVE || e->phase == ENTITY_STOPPING) {
        save__abort_gate(es, e, 0, TROUPE_ABORTED, MAY_HAVE_RUN(NODE),
                         "an operator has purged the entity");
        e->tombstone = true; /* whoever has a copy of its view is told */
        entity__forget_state(es, e, TROUPE_STOP_REQUEST);
    }
    if (e->phase != ENTITY_LOADING)
        entity__move(es, e, ENTITY_LOADING);
    entity__dequeue(e);
    e->io = IO_PURGE;
    /* The reset cannot wait for the store: the topic may be on another node by then. */
    view__reset(es, e);
}
