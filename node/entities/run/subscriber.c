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
    /* An event does not wait for its partition: that could not come to rest. */
    bool stands = entity__may_run(es, m->pid) && ownership_is_owned(es->ownership, m->pid);
    if (!stands && subscription(e, l) != NULL && es->kinds->all[e->kind].worker != NULL) {
        miss(subscription(e, l)); /* no errand is sent while the partition moves */
        letter_free(l);
        return;
    }
    bool waits = stands && subscription(e, l) != NULL && runqueue__has_to_wait(es, e) &&
                 !runqueue__catch_up(es, e);
    struct subscription *s = waits ? subscription(e, l) : NULL; /* which may have ended */
    if (s == NULL) {
        hear__run(es, e, m);
    } else if (!wait(es, e, m)) {
        miss(s);
        letter_free(l);
    }
}

void hear__run(struct entities *es, struct entity *e, struct message *m)
{
    struct letter *l = letter_of(m);
    struct subscription *s = subscription(e, l);
    if (s != NULL && !entity__may_run(es, m->pid)) {
        miss(s);
    } else if (s != NULL) {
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
        handler__info(es, e, &info, troupe_bytes(NULL, 0));
    }
    letter_free(l);
}
