/* Delivers events of topics to the entities that subscribe to them.
 *
 * An event that an entity cannot run is lost, and the next event tells how many were. Each event
 * carries that number in `call_id`, also while it waits in the mailbox; a subscription's `missed`
 * counts the losses behind the last event that has arrived. */
#include <stdlib.h>

#include "node/entities/entities_impl.h"

static struct subscription *subscription(struct entity *e, const struct letter *l)
{
    bool hears = e != NULL && e->extra != NULL && e->phase == ENTITY_ACTIVE;
    return hears ? *publish__subscription(e, l->caller_id) : NULL;
}

static uint64_t add_missed(uint64_t a, uint64_t b)
{
    return a == TROUPE_MISSED_SOME || b == TROUPE_MISSED_SOME ? TROUPE_MISSED_SOME : a + b;
}

/* Frees a lost event, and adds it and the losses before it to *missed. */
static void miss(uint64_t *missed, struct letter *l)
{
    *missed = add_missed(*missed, add_missed(l->call_id, 1));
    letter_free(l);
}

/* Loses an event that was ahead of all those in the mailbox. */
static void miss_first(struct entity *e, struct letter *l)
{
    struct subscription *s = subscription(e, l);
    for (struct list *at = e->mailbox.next; s != NULL && at != &e->mailbox; at = at->next) {
        struct message *m = LIST_ENTRY(at, struct message, link);
        if (m->type == MESSAGE_EVENT && troupe_bytes_equal(letter_of(m)->caller_id, l->caller_id)) {
            miss(&letter_of(m)->call_id, l);
            return;
        }
    }
    if (s != NULL)
        miss(&s->missed, l);
    else
        letter_free(l);
}

void subscriber__miss_waiting(struct entities *es, struct entity *e)
{
    for (struct list *at = e->mailbox.next, *next; at != &e->mailbox; at = next) {
        struct message *m = LIST_ENTRY(at, struct message, link);
        next = at->next;
        if (m->type != MESSAGE_EVENT)
            continue;
        message_unlink(es->calls, m);
        miss_first(e, letter_of(m));
    }
}

/* Puts the event into the mailbox, and the entity into the run queue. Returns false if there is no
 * room. */
static bool wait(struct entities *es, struct entity *e, struct message *m)
{
    if (mailbox__is_full(es, e) || !calls_may_wait(es->calls) || !runqueue__wait(es, e))
        return false;
    mailbox__push(es, e, m);
    return true;
}

void entities_hear(struct entities *es, struct message *m)
{
    struct letter *l = letter_of(m);
    struct entity *e = table_find(&es->partitions[m->pid], m->hash, m->kind, l->id);
    /* An event never waits in a frozen partition, which would then not come to rest. */
    enum entity_input input =
        (partition__waits(es, m->pid) & WAIT_FROZEN) != 0 ? INPUT_FROZEN : INPUT_EVENT;
    struct subscription *s = subscription(e, l);
    if (s == NULL) {
        letter_free(l);
        return;
    }
    l->call_id = add_missed(l->call_id, s->missed);
    s->missed = 0;
    unsigned stops = entity__stops(es, e, input);
    if (stops == 0 || (stops == WAIT_RUNQUEUE && runqueue__catch_up(es, e)))
        subscriber__run(es, e, m, input);
    else if ((s = subscription(e, l)) == NULL) /* catching up has ended it */
        letter_free(l);
    else if (input != INPUT_EVENT || (stops & ~WAITS_TURN) != 0 || !wait(es, e, m))
        miss(&s->missed, l);
}

void subscriber__run(struct entities *es, struct entity *e, struct message *m,
                     enum entity_input input)
{
    struct letter *l = letter_of(m);
    const struct subscription *s = subscription(e, l);
    if (s == NULL) {
        letter_free(l);
        return;
    }
    char topic[NAME_ID_BYTES_MAX + 1]; /* the subscription may go while the entity runs */
    /* The event may have waited while the entity has started again, and subscribed anew. */
    struct troupe_info info = {.type = TROUPE_INFO_EVENT,
                               .name = memcpy(topic, s->topic, l->caller_id.len + 1),
                               .payload = l->payload,
                               .kind = "",
                               .method = "",
                               .missed = s->missed == TROUPE_MISSED_SOME ? s->missed : l->call_id};
    if (!errands__may_tell(es, e, &info, troupe_bytes(NULL, 0))) {
        errands__keep(es, e, m);
        return;
    }
    if (handler__info(es, e, &info, troupe_bytes(NULL, 0), input))
        letter_free(l);
    else
        miss_first(e, l);
}
