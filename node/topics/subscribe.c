/* Entities of this node that have subscribed to topics, wherever these live. Each event goes to
 * each of them as a letter, which says how many before it are missing. A letter that comes too late
 * is the entity's loss, and node/entities tells it so. */
#include <stdlib.h>

#include "common/base/task_event.h"
#include "node/topics/topics_impl.h"

struct subscriber {
    struct list link; /* in topic.subscribers */
    uint64_t hash, missed;
    uint8_t kind, id_len;
    uint8_t id[];
};

static struct subscriber *find(const struct topic *t, const struct letter *l)
{
    for (struct list *at = t->subscribers.next; at != &t->subscribers; at = at->next) {
        struct subscriber *s = LIST_ENTRY(at, struct subscriber, link);
        if (s->hash == l->caller_hash && s->kind == l->caller_kind &&
            troupe_bytes_equal(troupe_bytes(s->id, s->id_len), l->caller_id))
            return s;
    }
    return NULL;
}

static void forget(struct subscriber *s)
{
    list_remove(&s->link);
    free(s);
}

bool subscribe__add(struct topic *t, const struct letter *l)
{
    if (find(t, l) != NULL)
        return true;
    struct subscriber *s = calloc(1, sizeof *s + l->caller_id.len);
    if (s == NULL)
        return false;
    s->hash = l->caller_hash;
    s->kind = l->caller_kind;
    s->id_len = (uint8_t)l->caller_id.len;
    memcpy(s->id, l->caller_id.data, l->caller_id.len);
    list_init(&s->link);
    list_push(&t->subscribers, &s->link);
    return true;
}

void subscribe__remove(struct topic *t, const struct letter *l)
{
    struct subscriber *s = find(t, l);
    if (s != NULL)
        forget(s);
}

void subscribe__tell(struct topics *ts, struct topic *t, const struct topic_event *event)
{
    if (event_is_of_task(troupe_bytes(event->data, event->len)))
        return;
    for (struct list *at = t->subscribers.next; at != &t->subscribers; at = at->next) {
        struct subscriber *s = LIST_ENTRY(at, struct subscriber, link);
        struct letter *l = letter_new(ts->calls, MESSAGE_EVENT, s->kind, 0, s->hash,
                                      troupe_bytes(s->id, s->id_len),
                                      troupe_bytes(event->data, event->len), topic_name(t));
        if (l == NULL) {
            s->missed += s->missed != TROUPE_MISSED_SOME;
            continue;
        }
        trace_format(&event->trace, l->trace);
        l->call_id = s->missed;
        s->missed = 0;
        calls_post(ts->calls, &l->m);
    }
}

void subscribe__note_gap(struct topic *t)
{
    for (struct list *at = t->subscribers.next; at != &t->subscribers; at = at->next)
        LIST_ENTRY(at, struct subscriber, link)->missed = TROUPE_MISSED_SOME;
}

void subscribe__free(struct topic *t)
{
    struct list *l;
    while ((l = list_pop(&t->subscribers)) != NULL)
        forget(LIST_ENTRY(l, struct subscriber, link));
}
