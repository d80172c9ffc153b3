/* Events of topics that an entity has subscribed to. */
#include <stdlib.h>

#include "node/entities/entities_impl.h"

static struct subscription *subscription(struct entity *e, const struct letter *l)
{
    bool hears = e != NULL && e->extra != NULL && e->phase == ENTITY_ACTIVE;
    return hears ? *publish__subscription(e, l->caller_id) : NULL;
}

static void miss(struct subscription *s)
{
    s->missed += s->missed != TROUPE_MISSED_SOME; /* the next event will tell */
}

/* Puts the event into the mailbox of an entity that takes turns. False: there is no room. */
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
    unsigned stops = subscription(e, l) == NULL ? 0 : entity__stops(es, e, input);
    if (stops == 0 || (stops == WAIT_RUNQUEUE && runqueue__catch_up(es, e))) {
        subscriber__run(es, e, m, input);
        return;
    }
    struct subscription *s = subscription(e, l); /* catching up may have ended it */
    if (s != NULL && input == INPUT_EVENT && (stops & ~WAITS_TURN) == 0 && wait(es, e, m))
        return;
    if (s != NULL)
        miss(s);
    letter_free(l);
}

void subscriber__run(struct entities *es, struct entity *e, struct message *m,
                     enum entity_input input)
{
    struct letter *l = letter_of(m);
    struct subscription *s = subscription(e, l);
    if (s != NULL) {
        bool unknown = l->call_id == TROUPE_MISSED_SOME || s->missed == TROUPE_MISSED_SOME;
        char topic[NAME_ID_BYTES_MAX + 1]; /* the subscription may go while the entity runs */
        struct troupe_info info = {.type = TROUPE_INFO_EVENT,
                                   .name = memcpy(topic, s->topic, l->caller_id.len + 1),
                                   .payload = l->payload,
                                   .kind = "",
                                   .method = "",
                                   .missed = unknown ? TROUPE_MISSED_SOME : l->call_id + s->missed};
        if (!errands__may_tell(es, e, &info, troupe_bytes(NULL, 0))) {
            errands__keep(es, e, m);
            return;
        }
        s->missed = 0;
        handler__info(es, e, &info, troupe_bytes(NULL, 0), input);
    }
    letter_free(l);
}
