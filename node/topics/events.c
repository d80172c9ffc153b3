/* The latest events of a topic. They hang together: each follows the one before it, and the first
 * one follows `base`. Memory is bounded for each ring and for all of them.
 *
 * A ring's *window* holds the last TOPIC_EVENTS_MAX events, at any age, for watchers that
 * reconnect. Younger events that the window has no room for are its *burst*. They stay until
 * connected watchers have had time to fetch them. Bursts have their own memory budget, so that busy
 * topics do not displace the windows of quiet ones. */
#include <stdlib.h>

#include "node/topics/topics_impl.h"

enum {
    BURST_MS = 1000,      /* a new event displaces older events of the burst */
    BURST_IDLE_MS = 5000, /* the age limit if no new event comes */
    BURST_LOG_MS = 60000, /* minimum interval between warnings */
};

/* Moves the window's first event to the burst. */
static void narrow_window(struct topics *ts, struct topic_ring *r)
{
    const struct topic_event *e = r->window;
    r->window = e->next;
    r->window_n--;
    r->window_bytes -= e->len;
    ts->ring_bytes -= sizeof *e + e->len;
    ts->burst_bytes += sizeof *e + e->len;
    list_remove(&r->burst_link);
    list_push(&ts->bursts, &r->burst_link);
}

static void drop_first(struct topics *ts, struct topic_ring *r)
{
    struct topic_event *e = r->first;
    if (e == r->window)
        narrow_window(ts, r);
    if (e->next == r->window)
        list_remove(&r->burst_link);
    if (e == r->found)
        r->found = NULL;
    r->base = e->at;
    r->first = e->next;
    if (r->first == NULL)
        r->end = &r->first;
    r->n--;
    r->bytes -= e->len;
    ts->burst_bytes -= sizeof *e + e->len;
    free(e);
}

/* Drops the burst's first event. Warns if the watchers never had a chance to get it. */
static void drop_from_burst(struct topics *ts, struct topic_ring *r)
{
    const struct topic *t = r->of;
    drop_first(ts, r);
    if (r->flush != ts->flushes_n || r->unflushed_n <= r->n ||
        ts->fx->now.mono_ns < ts->burst_quiet_ns ||
        (list_is_empty(&t->watches) && list_is_empty(&t->interests)))
        return;
    ts->burst_quiet_ns = ts->fx->now.mono_ns + BURST_LOG_MS * NS_PER_MS;
    log_add(ts->fx, RUNTIME_WARN, "a burst of events exceeded the buffer, so watchers get a gap",
            "topic", t->name, NULL);
}

static void trim_burst(struct topics *ts, struct topic_ring *r, uint64_t age_ms)
{
    while (r->first != NULL && r->first != r->window) {
        bool expired = r->first->added_ns + age_ms * NS_PER_MS < ts->fx->now.mono_ns &&
                       (r->flush != ts->flushes_n || r->unflushed_n < r->n);
        if (!expired && r->n <= TOPIC_BURST_EVENTS_MAX && r->bytes <= TOPIC_BURST_BYTES)
            return;
        drop_from_burst(ts, r);
    }
}

void events__tick(struct topics *ts)
{
    for (struct list *l = ts->bursts.next, *next; l != &ts->bursts; l = next) {
        next = l->next;
        trim_burst(ts, LIST_ENTRY(l, struct topic_ring, burst_link), BURST_IDLE_MS);
    }
}

void events__drop(struct topics *ts, struct topic *t)
{
    struct topic_ring *r = t->ring;
    if (r == NULL)
        return;
    while (r->first != NULL)
        drop_first(ts, r);
    list_remove(&r->link);
    t->ring = NULL;
    free(r);
}

void events__restart(struct topics *ts, struct topic *t, struct position at)
{
    events__drop(ts, t);
    t->last = at;
    t->counted = at.seq;
}

/* The topic's last event is that one from now on. */
static void move_on(struct topic *t, struct position at)
{
    if (at.epoch != t->last.epoch)
        t->counted = at.seq - 1;
    t->last = at;
}

static struct topic_ring *take_ring(struct topics *ts, struct topic *t)
{
    struct topic_ring *r = t->ring;
    if (r == NULL) {
        r = calloc(1, sizeof *r);
        if (r == NULL)
            return NULL;
        list_init(&r->link);
        list_init(&r->burst_link);
        r->of = t;
        r->end = &r->first;
        r->base = t->last;
        t->ring = r;
    }
    list_remove(&r->link); /* to the end: it has grown last */
    list_push(&ts->rings, &r->link);
    return r;
}

static void append(struct topics *ts, struct topic_ring *r, struct topic_event *e)
{
    *r->end = e;
    r->end = &e->next;
    if (r->window == NULL)
        r->window = e;
    r->n++;
    r->window_n++;
    r->bytes += e->len;
    r->window_bytes += e->len;
    ts->ring_bytes += sizeof *e + e->len;
    r->unflushed_n = r->flush == ts->flushes_n ? r->unflushed_n + 1 : 1;
    r->flush = ts->flushes_n;
}

/* Enforces all limits after the ring has grown. Its newest event always stays. */
static void trim(struct topics *ts, struct topic_ring *r)
{
    while (r->window->next != NULL &&
           (r->window_n > TOPIC_EVENTS_MAX || r->window_bytes > TOPIC_RING_BYTES))
        narrow_window(ts, r);
    trim_burst(ts, r, BURST_MS);
    while (ts->burst_bytes > TOPICS_BURST_BYTES_MAX)
        drop_from_burst(ts, LIST_ENTRY(ts->bursts.next, struct topic_ring, burst_link));
    while (ts->ring_bytes > TOPICS_RING_BYTES_MAX && ts->rings.next != &r->link)
        events__drop(ts, LIST_ENTRY(ts->rings.next, struct topic_ring, link)->of);
}

bool events__add(struct topics *ts, struct topic *t, struct position at,
                 struct troupe_bytes payload, struct trace_context trace)
{
    INVARIANT(position_is_above(at, t->last));
    struct topic_ring *r = take_ring(ts, t);
    struct topic_event *e = r == NULL ? NULL : malloc(sizeof *e + payload.len);
    if (e == NULL) { /* nobody is told that it followed */
        events__drop(ts, t);
        move_on(t, at);
        return false;
    }
    *e = (struct topic_event){
        .at = at, .added_ns = ts->fx->now.mono_ns, .len = (uint32_t)payload.len, .trace = trace};
    if (payload.len > 0)
        memcpy(e->data, payload.data, payload.len);
    append(ts, r, e);
    move_on(t, at);
    trim(ts, r);
    return true;
}

struct position events__base(const struct topic *t)
{
    return t->ring == NULL ? t->last : t->ring->base;
}

/* Returns the event at the position, or NULL. Most watchers of a topic ask for the same one. */
static const struct topic_event *find(struct topic_ring *r, struct position at)
{
    const struct topic_event *e = r->first;
    if (r->window != NULL && !position_is_above(r->window->at, at))
        e = r->window;
    if (e != NULL && r->found != NULL && position_is_above(r->found->at, e->at) &&
        !position_is_above(r->found->at, at))
        e = r->found;
    while (e != NULL && position_is_above(at, e->at))
        e = e->next;
    r->found = e;
    return e != NULL && position_equal(e->at, at) ? e : NULL;
}

bool events__after(const struct topic *t, struct position since, const struct topic_event **first)
{
    *first = NULL;
    if (position_equal(since, t->last))
        return true;
    if (t->ring == NULL)
        return false;
    *first = t->ring->first;
    if (position_equal(since, t->ring->base))
        return true;
    const struct topic_event *e = find(t->ring, since);
    *first = e == NULL ? NULL : e->next;
    return *first != NULL;
}
