/* What a source tells of its topics. It is taken only where it follows what is known here, or says
 * itself that it does not. */
#include "node/topics/topics_impl.h"

/* The topic goes on from there, and what was before is missing. */
static void begin_anew(struct topics *ts, struct topic *t, struct position after)
{
    if (t->heard)
        subscribe__note_gap(t);
    events__restart(ts, t, after);
}

/* False: an event is out of order, or too large. */
static bool add_events(struct topics *ts, struct topic *t, const Troupe__Peer__TopicNews *news,
                       struct position told)
{
    for (size_t i = 0; i < news->n_events; i++) {
        const Troupe__Peer__TopicEvent *e = news->events[i];
        struct position at = {e->epoch, e->seq};
        if (!position_is_above(at, t->last) || e->payload.len > TROUPE_EVENT_BYTES_MAX)
            return false;
        bool kept = events__add(ts, t, at, troupe_bytes(e->payload.data, e->payload.len),
                                trace_load(troupe_bytes(e->trace.data, e->trace.len)));
        if (!position_is_above(at, told))
            continue; /* from before somebody wanted it */
        if (kept)
            subscribe__tell(ts, t, LIST_ENTRY(t->ring->end, struct topic_event, next));
        else
            subscribe__note_gap(t);
    }
    return true;
}

static struct position last_of(const Troupe__Peer__TopicNews *news)
{
    if (news->n_events == 0)
        return (struct position){news->after->epoch, news->after->seq};
    const Troupe__Peer__TopicEvent *e = news->events[news->n_events - 1];
    return (struct position){e->epoch, e->seq};
}

static bool take_events(struct topics *ts, struct topic *t, const Troupe__Peer__TopicNews *news)
{
    struct position after = {news->after->epoch, news->after->seq};
    /* A former owner may be behind this node. Going back to its events would repeat later ones. */
    if (news->moved && t->heard && position_is_above(t->last, last_of(news)))
        return true;
    /* Subscribers are told what is new since the topic was heard last, or nothing of the past. */
    struct position told = t->heard ? t->last : last_of(news);
    if (news->anew || !t->heard)
        begin_anew(ts, t, after);
    else if (!position_equal(after, t->last))
        return false;
    t->heard = true;
    bool good = add_events(ts, t, news, told);
    t->counted = news->counted;
    return good;
}

static bool hear(struct topics *ts, struct source *s, const Troupe__Peer__TopicNews *news)
{
    struct troupe_bytes name = troupe_bytes(news->topic.data, news->topic.len);
    const char *why;
    if (name_check_topic(name, &why) != 0)
        return false;
    struct topic *t = topic__find(ts, name, name_topic_hash(name));
    if (t == NULL || t->source != s || !t->told)
        return true; /* nobody wants it any more */
    t->is_marked = news->is_protected || (news->moved && t->is_marked);
    if (t->is_marked && !t->heard) /* the owner has ignored any request for the view */
        view__free(ts, t);
    if (news->after != NULL && !take_events(ts, t, news))
        return false;
    if (news->view_told)
        view__set(ts, t,
                  news->has_view ? troupe_bytes(news->view.data == NULL ? (const uint8_t *)""
                                                                        : news->view.data,
                                                news->view.len)
                                 : troupe_bytes(NULL, 0));
    if (news->view_late && t->view != NULL) {
        view__forget(ts, t);
        t->view->state = VIEW_ASKED; /* it comes without being asked for again */
        t->view->late = true;
    }
    if ((news->view_told || news->view_late) && t->view != NULL)
        t->view->fault = news->view_fault < TROUPE_STATUS_COUNT ? (uint8_t)news->view_fault : 0;
    if (news->moved)
        topic__lose_source(ts, t);
    topic__wake(ts, t);
    return true;
}

bool hear__news(struct topics *ts, struct source *s, const Troupe__Peer__News *news)
{
    for (size_t i = 0; i < news->n_topics; i++) {
        if (!hear(ts, s, news->topics[i]))
            return false;
    }
    return true;
}
