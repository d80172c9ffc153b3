/* Other nodes that follow topics of ours. Each has one request here most of the time, a *listen*,
 * which is answered when one of its topics has news. The answer is made from the rings when it
 * leaves, so what gathers for a slow node is a mark for each topic, and no event is copied for it.
 *
 * The listens of a session are numbered. If one is missing, or an answer was lost, the other node
 * begins a new session and says where it stands with each topic. So neither side can go on over a
 * gap without noticing. */
#include <stdlib.h>

#include "common/base/node_name.h"
#include "node/topics/policy.h"
#include "proto/pack.h"
#include "proto/unpack.h"

enum {
    ANSWER_BYTES = 1 << 20, /* of one answer, about */
    ANSWER_TOPICS = 2000,
    LISTENERS_MAX = 1024,
    SILENT_MS = 15000, /* a node that does not ask any more is forgotten after that */
};

/* ---- interests ---- */

static struct interest *find_interest(const struct listener *l, const struct topic *t)
{
    for (struct list *at = t->interests.next; at != &t->interests; at = at->next) {
        struct interest *i = LIST_ENTRY(at, struct interest, of_topic);
        if (i->listener == l)
            return i;
    }
    return NULL;
}

/* NULL: out of memory, or too many topics. */
static struct interest *take_interest(struct listener *l, struct topic *t)
{
    struct interest *i = t == NULL ? NULL : find_interest(l, t);
    if (i != NULL || t == NULL)
        return i;
    i = calloc(1, sizeof *i);
    if (i == NULL)
        return NULL;
    i->topic = t;
    i->listener = l;
    list_init(&i->due);
    list_push(&t->interests, &i->of_topic);
    list_push(&l->interests, &i->of_listener);
    return i;
}

/* False: it cannot be noted. */
static bool note(struct topics *ts, struct listener *l, const Troupe__Peer__Interest *from)
{
    const char *why;
    if (from->at == NULL)
        return false;
    struct troupe_bytes name = troupe_bytes(from->at->topic.data, from->at->topic.len);
    if (name_check_topic(name, &why) != 0)
        return false;
    struct topic *t = topic__find(ts, name, name_topic_hash(name));
    struct interest *i = t == NULL ? NULL : find_interest(l, t);
    if (from->over) {
        if (i != NULL)
            interest__forget(i);
        return true;
    }
    i = take_interest(l, topic__take(ts, name));
    if (i == NULL)
        return false;
    i->sent = (struct position){from->at->epoch, from->at->seq};
    i->view_due = from->view;
    i->view = from->view;
    if (list_is_empty(&i->due))
        list_push(&l->due, &i->due);
    return true;
}

/* ---- answering ---- */

struct answer {
    struct topics *ts;
    struct arena *arena;
    Troupe__Peer__News news;
    size_t bytes;
    bool failed;
};

static void add_events(struct answer *a, Troupe__Peer__TopicNews *out,
                       const struct topic_event *first)
{
    size_t n = 0;
    for (const struct topic_event *e = first; e != NULL; e = e->next)
        n++;
    Troupe__Peer__TopicEvent *all = arena_alloc(a->arena, n * sizeof *all);
    out->events = arena_alloc(a->arena, n * sizeof(Troupe__Peer__TopicEvent *));
    if (all == NULL || out->events == NULL) {
        a->failed = true;
        return;
    }
    for (const struct topic_event *e = first; e != NULL; e = e->next) {
        Troupe__Peer__TopicEvent *event = &all[out->n_events];
        troupe__peer__topic_event__init(event);
        event->epoch = e->at.epoch;
        event->seq = e->at.seq;
        event->trace = pack_binary(trace_stored(&e->trace));
        event->payload = pack_binary(troupe_bytes(e->data, e->len));
        out->events[out->n_events++] = event;
        a->bytes += e->len + event->trace.len + 32;
    }
}

static void add_position(struct answer *a, Troupe__Peer__TopicNews *out, struct position at)
{
    out->after = arena_alloc(a->arena, sizeof *out->after);
    if (out->after == NULL) {
        a->failed = true;
        return;
    }
    troupe__peer__position__init(out->after);
    out->after->epoch = at.epoch;
    out->after->seq = at.seq;
}

static void add_view(struct answer *a, Troupe__Peer__TopicNews *out, struct interest *i)
{
    struct troupe_bytes view = view__bytes(i->topic);
    out->view_told = true;
    out->has_view = view.data != NULL;
    out->view = pack_binary(view);
    out->view_fault = view__has_failed(i->topic) ? i->topic->view->fault : 0;
    a->bytes += view.len;
    i->view_due = false;
}

static Troupe__Peer__TopicNews *add_topic(struct answer *a, struct interest *i)
{
    const struct topic *t = i->topic;
    Troupe__Peer__TopicNews *out = arena_alloc(a->arena, sizeof *out);
    if (a->news.topics == NULL)
        a->news.topics =
            arena_alloc(a->arena, (ANSWER_TOPICS + 1) * sizeof(Troupe__Peer__TopicNews *));
    if (out == NULL || a->news.topics == NULL) {
        a->failed = true;
        return NULL;
    }
    troupe__peer__topic_news__init(out);
    out->topic = pack_binary(topic_name(t));
    i->is_marked = policy__protects(t);
    out->is_protected = i->is_marked;
    a->news.topics[a->news.n_topics++] = out;
    a->bytes += t->len + 32;
    return out;
}

/* False: its view is still to come, and the events with it. They do not wait for an entity that
 * cannot run. */
static bool tell(struct answer *a, struct interest *i)
{
    struct topic *t = i->topic;
    bool leaves = t->epoch == 0 || a->ts->ownership->entries[t->partition_id].going;
    /* A new follower may not know of the policy yet, and may be asking for a stranger. */
    if (i->sent.epoch == 0 && policy__protects(t))
        i->view = i->view_due = false;
    bool ready = leaves || !i->view || view__is_ready(a->ts, t);
    if (!ready && !view__is_late(t)) {
        if (i->is_marked != policy__protects(t)) /* the mark does not wait */
            add_topic(a, i);
        return false;
    }
    Troupe__Peer__TopicNews *out = add_topic(a, i);
    if (out == NULL)
        return false;
    const struct topic_event *first;
    bool follows = events__after(t, i->sent, &first);
    if (t->heard) {
        out->anew = !follows;
        out->counted = t->counted;
        add_position(a, out, follows ? i->sent : events__base(t));
        add_events(a, out, follows || t->ring == NULL ? first : t->ring->first);
    }
    i->sent = t->last;
    if (!leaves && ready && i->view_due)
        add_view(a, out, i);
    out->view_late = !ready;
    if (!ready)
        out->view_fault = t->view->fault;
    out->moved = leaves;
    if (leaves)
        interest__forget(i);
    return true;
}

/* Tells all listeners that are due. What is not ready stays due. */
static void tell_all(struct answer *a, struct listener *l)
{
    struct list waiting, *at;
    list_init(&waiting);
    while (a->bytes < ANSWER_BYTES && a->news.n_topics < ANSWER_TOPICS && !a->failed &&
           (at = list_pop(&l->due)) != NULL) {
        struct interest *i = LIST_ENTRY(at, struct interest, due);
        if (!tell(a, i))
            list_push(&waiting, at);
    }
    list_splice(&l->due, &waiting);
}

static void let_go(struct message *m)
{
    struct listener *l = m->kept_in;
    m->waiter = NULL;
    l->asks[m->kept_at] = NULL;
    if (m->kept_at == HELD)
        wheel_cancel(&l->topics->fx->wheel, &l->timer);
}

static const struct waiter waiter = {.let_go = let_go, .what = KEPT_FOR_NEWS};

/* now: also if there is nothing to tell. */
static void answer(struct topics *ts, struct listener *l, uint32_t place, bool now)
{
    struct message *m = l->asks[place];
    struct answer a = {.ts = ts, .arena = m->request->arena, .news = TROUPE__PEER__NEWS__INIT};
    tell_all(&a, l);
    if (a.news.n_topics == 0 && !now && !a.failed)
        return;
    a.news.held_ms = (uint32_t)((ts->fx->now.mono_ns - l->asked_ns[place]) / NS_PER_MS);
    /* What entities have said and has not been heard here yet is missing, too. */
    a.news.more = !list_is_empty(&l->due) || !calls_are_delivered(ts->calls);
    message_unlink(ts->calls, m);
    struct troupe_bytes packed = troupe_bytes(NULL, 0);
    if (!a.failed)
        packed = pack_message(a.arena, &a.news.base);
    if (packed.data == NULL) /* what it says is lost: the other node begins anew */
        l->session = 0;
    request_finish_packed(ts->calls, m, packed);
}

/* Refuses listeners. They claim nothing, so this need not wait for the collect. */
static void refuse(struct topics *ts, struct listener *l, const char *why)
{
    for (uint32_t place = PLACES; place-- > 0;) {
        struct message *m = l->asks[place];
        if (m == NULL)
            continue;
        message_unlink(ts->calls, m);
        request_fail(ts->calls, m, TROUPE_UNAVAILABLE, "%s", why);
    }
}

static void refuse_all(struct topics *ts, const char *why)
{
    for (struct list *at = ts->listeners.next; at != &ts->listeners; at = at->next)
        refuse(ts, LIST_ENTRY(at, struct listener, link), why);
}

void listen__flush(struct topics *ts)
{
    if (ts->self->phase != RUNTIME_SERVING) {
        refuse_all(ts, "the node is not serving");
        return;
    }
    for (struct list *at = ts->listeners.next; at != &ts->listeners; at = at->next) {
        struct listener *l = LIST_ENTRY(at, struct listener, link);
        if (l->asks[EARLIER] != NULL)
            answer(ts, l, EARLIER, true);
        if (l->asks[HELD] != NULL && (l->over || !list_is_empty(&l->due)))
            answer(ts, l, HELD, l->over);
    }
}

void listen__fire(struct timer *timer)
{
    LIST_ENTRY(timer, struct listener, timer)->over = true;
}

void listen__stop(struct topics *ts)
{
    refuse_all(ts, "the node is stopping");
}

/* ---- listeners ---- */

static void forget_interests(struct listener *l)
{
    struct list *at;
    while ((at = list_pop(&l->interests)) != NULL)
        interest__forget(LIST_ENTRY(at, struct interest, of_listener));
}

static void forget_listener(struct listener *l)
{
    forget_interests(l);
    list_remove(&l->link);
    free(l);
}

void listen__tick(struct topics *ts)
{
    for (struct list *at = ts->listeners.next, *next; at != &ts->listeners; at = next) {
        struct listener *l = LIST_ENTRY(at, struct listener, link);
        next = at->next;
        if (l->asks[HELD] == NULL && l->asks[EARLIER] == NULL &&
            ts->fx->now.mono_ns - l->asked_ns[HELD] > SILENT_MS * NS_PER_MS)
            forget_listener(l);
    }
}

void listen__close(struct topics *ts)
{
    struct list *at;
    while ((at = list_pop(&ts->listeners)) != NULL)
        forget_listener(LIST_ENTRY(at, struct listener, link));
}

static struct listener *find_listener(struct topics *ts, uint32_t node, uint32_t speaker)
{
    uint32_t n = 0;
    for (struct list *at = ts->listeners.next; at != &ts->listeners; at = at->next, n++) {
        struct listener *known = LIST_ENTRY(at, struct listener, link);
        if (known->node == node && known->speaker == speaker)
            return known;
    }
    struct listener *l = n >= LISTENERS_MAX ? NULL : calloc(1, sizeof *l);
    if (l == NULL)
        return NULL;
    l->topics = ts;
    l->node = node;
    l->speaker = speaker;
    l->timer.type = TIMER_LISTEN;
    list_init(&l->interests);
    list_init(&l->due);
    list_push(&ts->listeners, &l->link);
    return l;
}

/* False: numbers before this one are missing. */
static bool follows(struct topics *ts, struct listener *l, const Troupe__Peer__Listen *listen)
{
    if (listen->number == 1) {
        refuse(ts, l, "a new session has begun"); /* nobody would take the news from these */
        forget_interests(l);
        l->generation = listen->from_generation;
        l->session = listen->session;
    } else if (l->session != listen->session || l->generation != listen->from_generation ||
               l->number + 1 != listen->number) {
        return false;
    }
    l->number = listen->number;
    return true;
}

static void hold(struct topics *ts, struct listener *l, struct message *m, uint32_t hold_ms)
{
    struct message *before = l->asks[HELD];
    if (before != NULL) {
        wheel_cancel(&ts->fx->wheel, &l->timer);
        l->asks[EARLIER] = before;
        l->asked_ns[EARLIER] = l->asked_ns[HELD];
        before->kept_at = EARLIER;
    }
    l->asks[HELD] = m;
    l->asked_ns[HELD] = ts->fx->now.mono_ns;
    l->over = hold_ms == 0;
    m->waiter = &waiter;
    m->kept_in = l;
    m->kept_at = HELD;
    uint64_t ms = hold_ms < HOLD_MS ? hold_ms : HOLD_MS;
    wheel_set(&ts->fx->wheel, &l->timer, ts->fx->now.mono_ns + ms * NS_PER_MS);
}

static void take(struct topics *ts, struct message *m, const Troupe__Peer__Listen *listen)
{
    /* One that nobody has told of yet asks again. */
    uint32_t node =
        nodes_find(&ts->members->nodes, troupe_bytes(listen->from.data, listen->from.len));
    if (node == NODE_NONE) {
        request_fail(ts->calls, m, TROUPE_UNAVAILABLE, "unknown member name");
        return;
    }
    const char *name = m->request->speaker;
    bool direct = name == NULL ||
                  node_name_is_certified(name, troupe_bytes(listen->from.data, listen->from.len));
    uint32_t speaker = direct ? node : nodes_find(&ts->members->nodes, troupe_bytes_of(name));
    struct listener *l = find_listener(ts, node, speaker);
    if (l == NULL) {
        request_fail(ts->calls, m, TROUPE_RESOURCE_EXHAUSTED, "too many nodes are listening");
        return;
    }
    bool good = follows(ts, l, listen) && l->asks[EARLIER] == NULL;
    for (size_t i = 0; i < listen->n_interests && good; i++)
        good = note(ts, l, listen->interests[i]);
    if (good) {
        hold(ts, l, m, listen->hold_ms);
        return;
    }
    l->session = 0;
    request_fail(ts->calls, m, TROUPE_FAILED_PRECONDITION,
                 "an earlier listen request of this session is missing, or this one cannot be "
                 "stored: start a new session");
}

void topics_listen(struct topics *ts, struct message *m)
{
    ProtobufCMessage *message;
    if (ts->self->phase != RUNTIME_SERVING) {
        request_fail(ts->calls, m, TROUPE_UNAVAILABLE, "the node is not serving");
        return;
    }
    if (unpack_message(m->request->arena, &troupe__peer__listen__descriptor, message_payload(m),
                       &message) != 0) {
        request_fail(ts->calls, m, TROUPE_INVALID_ARGUMENT, "the payload cannot be read");
        return;
    }
    const Troupe__Peer__Listen *listen = (const Troupe__Peer__Listen *)(const void *)message;
    if (listen->to_generation != ts->self->generation || listen->number == 0 ||
        listen->session == 0)
        request_fail(ts->calls, m, TROUPE_FAILED_PRECONDITION,
                     "the request is for a different run of this node");
    else
        take(ts, m, listen);
}
