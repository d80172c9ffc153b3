/* Copies of what entities show of themselves. On the owner a copy is made when somebody wants to
 * see the view, by a letter to the entity, which is started for that; it is right until the entity
 * says that it shows something else. On other nodes it comes with the news of the topic's source,
 * which go on for as long as the copy is read.
 *
 * Word of a new view comes before the events that the view tells of, and the entity's answer behind
 * them. So a copy is never older than the topic's last event here. */
#include "node/topics/policy.h"

enum {
    FAULT_RETRY_MS = 1000,
    FAULT_MS = 2000, /* before watchers are told; longer than a first quarantine */
};

/* The kind of the entity whose topic it is, if it runs here; else NULL. */
static const struct kind *entity_of(const struct topics *ts, const struct topic *t,
                                    struct troupe_bytes *id)
{
    struct troupe_bytes kind;
    return name_split_topic(topic_name(t), &kind, id) ? kinds_named(ts->kinds, kind) : NULL;
}

/* The answer comes to topics_take. */
static bool ask_entity(struct topics *ts, struct topic *t)
{
    struct troupe_bytes id;
    const struct kind *k = entity_of(ts, t, &id);
    struct letter *l =
        k == NULL ? NULL
                  : letter_new(ts->calls, MESSAGE_CALL, (uint8_t)(k - ts->kinds->all), METHOD_VIEW,
                               t->hash, id, troupe_bytes(NULL, 0), topic_name(t));
    if (l == NULL)
        return false;
    l->caller_kind = KIND_TOPIC;
    l->caller_hash = t->hash;
    l->call_id = t->epoch;
    calls_post(ts->calls, &l->m);
    return true;
}

void view__refused(struct topics *ts, struct topic *t, struct rpc_error error)
{
    struct topic_view *v = t->view;
    uint64_t now_ns = ts->fx->now.mono_ns;
    v->state = VIEW_LATER;
    if (!v->late && t->view_watches_n > 0) /* their events need not wait any longer */
        topic__wake(ts, t);
    v->late = true;
    if (cause_of(error).reason != TROUPE_REASON_FAULT)
        return;
    v->retry_ns = now_ns + FAULT_RETRY_MS * NS_PER_MS;
    list_push(&ts->faults, &v->fault_link);
    if (v->failing_ns == 0)
        v->failing_ns = now_ns;
    if (now_ns - v->failing_ns < FAULT_MS * NS_PER_MS)
        return;
    v->fault = (uint8_t)error.status;
    topic__wake(ts, t);
}

/* Has the entity asked again, if anybody still waits for its view. */
static void retry(struct topics *ts, struct topic *t)
{
    view__forget(ts, t);
    topic__wake(ts, t);
}

void view__retry_faults(struct topics *ts)
{
    while (!list_is_empty(&ts->faults)) {
        const struct topic_view *v = LIST_ENTRY(ts->faults.next, struct topic_view, fault_link);
        if (v->retry_ns > ts->fx->now.mono_ns)
            return;
        retry(ts, v->of);
    }
}

bool view__has_failed(const struct topic *t)
{
    return t->view != NULL && t->view->state == VIEW_KNOWN && t->view->fault != 0;
}

bool view__is_late(const struct topic *t)
{
    return t->view != NULL && t->view->late && t->view->state != VIEW_KNOWN;
}

bool view__is_ready(struct topics *ts, struct topic *t)
{
    struct troupe_bytes kind, id;
    if (!name_split_topic(topic_name(t), &kind, &id))
        return true;
    struct topic_view *v = view__use(ts, t);
    if (v == NULL)
        return true;
    if (v->state == VIEW_UNKNOWN && t->epoch != 0) {
        v->state = VIEW_ASKED;
        if (!ask_entity(ts, t))
            view__set(ts, t, troupe_bytes(NULL, 0));
    } else if (v->state == VIEW_UNKNOWN && t->source != NULL) {
        v->state = VIEW_ASKED;
        source__tell(t);
    }
    return v->state == VIEW_KNOWN;
}

/* Another node keeps a copy. */
static bool is_followed(const struct topic *t)
{
    for (struct list *l = t->interests.next; l != &t->interests; l = l->next) {
        const struct interest *i = LIST_ENTRY(l, struct interest, of_topic);
        if (i->view)
            return true;
    }
    return false;
}

void view__changed(struct topics *ts, struct topic *t)
{
    if (t->view != NULL && t->view->state == VIEW_KNOWN)
        view__forget(ts, t); /* else: what has been asked for tells it */
    if (t->view_watches_n == 0 && !is_followed(t))
        return;
    view__is_ready(ts, t);
    interest__wake(t, true);
}

void view__tick(struct topics *ts, struct topic *t)
{
    if (t->view != NULL && t->view->state == VIEW_LATER && list_is_empty(&t->view->fault_link))
        retry(ts, t);
    if (t->view == NULL || ts->fx->now.mono_ns - t->view->used_ns < VIEW_UNREAD_MS * NS_PER_MS ||
        !list_is_empty(&t->watches) || is_followed(t))
        return;
    view__free(ts, t);
    if (t->source != NULL)
        source__tell(t);
}
