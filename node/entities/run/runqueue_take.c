/* Gives entities that wait for their turn (runqueue.c) one callback each. */
#include "node/entities/entities_impl.h"

void turns__run(struct entities *es, struct entity *e, struct message *m)
{
    if (m->type == MESSAGE_EVENT)
        hear__run(es, e, m);
    else
        handler__run_traced(es, e, m);
}

bool turns__catch_up(struct entities *es, struct entity *e)
{
    if (es->kinds->all[e->kind].slow.many)
        return false;
    for (int i = 0; i < 2 && e->phase == ENTITY_ACTIVE && !list_is_empty(&e->mailbox); i++)
        turns__run(es, e, mailbox__pop(es, e));
    return e->phase == ENTITY_ACTIVE && list_is_empty(&e->mailbox);
}

static void take(struct entities *es, struct entity *e)
{
    bool due = e->due;
    uint32_t pid = entity__pid(es, e);
    e->queued = e->due = false;
    if (e->phase != ENTITY_ACTIVE) /* the mailbox is run when it has started, or was returned */
        return;
    bool stands = entity__may_run(es, pid) && ownership_is_owned(es->ownership, pid);
    if (!stands)
        mailbox__return(es, e); /* messages find out where the entity goes */
    if (due) {
        if (!list_is_empty(&e->mailbox))
            turns__wait(es, e);
        entity__wake(es, e);
        return;
    }
    struct message *m = mailbox__pop(es, e);
    if (m == NULL)
        return;
    if (!list_is_empty(&e->mailbox)) /* before it runs: that may end the entity */
        turns__wait(es, e);
    turns__run(es, e, m);
}

void turns__go_on(struct entities *es)
{
    while (es->turns.first != es->turns.end && turn_has_time(&es->fx->turn, TURN_SLOW, 1)) {
        struct entity *e = es->turns.ring[es->turns.first++ & es->turns.mask];
        if (e != NULL)
            take(es, e);
    }
}
