/* Messages that wait for their entity. */
#include "node/entities/entities_impl.h"

/* Calls that wait for others of a kind that takes long would have been executed by now if it did
 * not: none is refused for that. */
bool mailbox__is_full(const struct entities *es, const struct entity *e)
{
    const struct kind *k = &es->kinds->all[e->kind];
    bool takes_turns = e->phase == ENTITY_ACTIVE && k->slow.many && k->worker == NULL;
    return e->mailbox_n >= (takes_turns ? UINT16_MAX : k->options.mailbox_max);
}

static bool wait(struct entities *es, struct entity *e, struct message *m, struct list *before)
{
    if (e->mailbox_n == UINT16_MAX) { /* a restarted transaction does not ask mailbox__is_full */
        message_shed(es->calls, m, "65,535 calls are already waiting for the entity: retry later");
        return false;
    }
    if (!message_wait(es->calls, m, before))
        return false;
    e->mailbox_n++;
    m->mailbox_n = &e->mailbox_n;
    return true;
}

bool mailbox__push(struct entities *es, struct entity *e, struct message *m)
{
    return wait(es, e, m, &e->mailbox);
}

bool mailbox__put_back(struct entities *es, struct entity *e, struct message *m)
{
    if (!wait(es, e, m, e->mailbox.next))
        return false;
    if (m->transaction != 0)
        locks__note_first(e, m);
    return true;
}

/* The first message of the mailbox, taken out; NULL when there is none. */
struct message *mailbox__pop(struct entities *es, struct entity *e)
{
    if (list_is_empty(&e->mailbox)) {
        INVARIANT(e->mailbox_n == 0);
        return NULL;
    }
    struct message *m = LIST_ENTRY(e->mailbox.next, struct message, link);
    message_unlink(es->calls, m);
    return m;
}

void mailbox__reroute(struct entities *es, struct list *messages)
{
    if (list_is_empty(messages))
        return;
    /* Later messages may be parked already. A new round takes them behind the returned ones. */
    if (partition__waits(es, LIST_ENTRY(messages->next, struct message, link)->partition_id) != 0)
        calls_begin_retry(es->calls);
    calls_return(es->calls, messages);
}

void mailbox__reroute_one(struct entities *es, struct message *m)
{
    struct list one;
    list_init(&one);
    list_push(&one, &m->link);
    mailbox__reroute(es, &one);
}

void mailbox__return(struct entities *es, struct entity *e)
{
    subscriber__miss_waiting(es, e); /* later events would overtake them */
    if ((es->hooks & HOOK_ORDER) != 0)
        wait_queues__take_later_calls(es, e);
    mailbox__reroute(es, &e->mailbox);
}

void mailbox__refuse_circle(struct entities *es, const struct entity *e, struct message *m)
{
    message_refuse_as(es->calls, m, TROUPE_FAILED_PRECONDITION, NOT_STARTED(FAULT),
                      "deadlock: %s is waiting for the call that led to this one. "
                      "Send a message instead, or make the request earlier",
                      entity__name(es, e));
}
