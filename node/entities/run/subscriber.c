/* Delivers events of topics to the entities that subscribe to them.
 *
 * An event that an entity cannot run is lost, and the next event tells how many were. Each event
 * carries that number in `call_id`, also while it waits in the mailbox; a subscription's `missed`
 * counts the losses behind the last event that has arrived. */
#include <stdlib.h>

#include "node/entities/run/watchers.h"

static struct subscription *subscription(struct entity *e, const struct letter *l)
{
    bool hears = e != NULL && e->extra != NULL && e->phase == ENTITY_ACTIVE;
    return hears ? *publish__subscription(e, l->caller_id) : NULL;
}

static uint64_t add_missed(uint64_t a, uint64_t b)
{
    return a == TROUPE_MISSED_SOME || b == TROUPE_MISSED_SOME ? TROUPE_MISSED_SOME : a + b;
}

/* Frees a lost event, and counts it and the losses before it for the next event that arrives. */
static void miss(struct entity *e, struct letter *l)
{
    struct subscription *s = subscription(e, l);
    if (s != NULL)
        s->missed = add_missed(s->missed, add_missed(l->call_id, 1));
    letter_free(l);
}

/* Counts n losses that were ahead of all events in the mailbox. */
static void miss_ahead(struct entity *e, struct troupe_bytes topic, uint64_t n)
{
    for (struct list *at = e->mailbox.next; at != &e->mailbox; at = at->next) {
        struct message *m = LIST_ENTRY(at, struct message, link);
        if (m->type == MESSAGE_EVENT && troupe_bytes_equal(letter_of(m)->caller_id, topic)) {
            letter_of(m)->call_id = add_missed(letter_of(m)->call_id, n);
            return;
        }
    }
    struct subscription *s = *publish__subscription(e, topic);
    if (s != NULL)
        s->missed = add_missed(s->missed, n);
}

void subscriber__miss_waiting(struct entities *es, struct entity *e)
{
    for (struct list *at = e->mailbox.next, *next; at != &e->mailbox; at = next) {
        struct message *m = LIST_ENTRY(at, struct message, link);
        next = at->next;
        if (m->type != MESSAGE_EVENT)
            continue;
        message_unlink(es->calls, m);
        miss(e, letter_of(m));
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
    struct entity *e = table_find(&es->partitions[m->partition_id], m->hash, m->kind, l->id);
    if (message_is_watchers(m)) {
        watchers__deliver(es, e, m);
        return;
    }
    /* An event never waits in a frozen partition, which would then not come to rest. */
    enum entity_input input =
        (partition__waits(es, m->partition_id) & WAIT_FROZEN) != 0 ? INPUT_FROZEN : INPUT_EVENT;
    struct subscription *s = subscription(e, l);
    if (s == NULL) {
        letter_free(l);
        return;
    }
    l->call_id = add_missed(l->call_id, s->missed);
    s->missed = 0;
    unsigned stops = entity__stops(es, e, input);
    bool may_overtake = input == INPUT_FROZEN && !list_is_empty(&e->mailbox);
    if (!may_overtake && (stops == 0 || (stops == WAIT_RUNQUEUE && runqueue__catch_up(es, e))))
        subscriber__run(es, e, m, input);
    else if (subscription(e, l) == NULL || /* catching up has ended it */
             input != INPUT_EVENT || (stops & ~WAITS_TURN) != 0 || !wait(es, e, m))
        miss(e, l);
}

void subscriber__run(struct entities *es, struct entity *e, struct message *m,
                     enum entity_input input)
{
    if (message_is_watchers(m)) {
        watchers__run(es, e, m, input);
        return;
    }
    struct letter *l = letter_of(m);
    struct subscription *s = subscription(e, l);
    if (s == NULL) {
        letter_free(l);
        return;
    }
    char topic[NAME_ID_BYTES_MAX + 1]; /* the subscription may go while the entity runs */
    if (s->renewed) /* the event may have waited while the entity has started again */
        l->call_id = TROUPE_MISSED_SOME;
    s->renewed = false;
    struct troupe_info info = {.type = TROUPE_INFO_EVENT,
                               .name = memcpy(topic, s->topic, l->caller_id.len + 1),
                               .payload = l->payload,
                               .kind = "",
                               .method = "",
                               .missed = l->call_id};
    bool lost;
    const struct info_origin origin = {.trace = trace_parse(message_trace(m))};
    if (invocations__may_tell(es, e, &info, origin)) {
        lost = !handler__info(es, e, &info, origin, input);
        letter_free(l);
    } else {
        lost = !invocations__keep(es, e, m);
    }
    if (lost)
        miss_ahead(e, troupe_bytes_of(topic), add_missed(info.missed, 1));
}
