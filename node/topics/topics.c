/* The face of this part: see topics.h. */
#include <stdlib.h>

#include "node/topics/policy.h"
#include "node/topics/presence.h"

enum { UNHEARD_MS = 3000 /* gossip has told of a topic's new owner by then */ };

void topics_init(struct topics *ts)
{
    struct list *lists[] = {&ts->polls,   &ts->ready, &ts->news,   &ts->listeners, &ts->rings,
                            &ts->sources, &ts->views, &ts->bursts, &ts->faults,    &ts->deferred};
    for (size_t i = 0; i < sizeof lists / sizeof lists[0]; i++)
        list_init(lists[i]);
}

/* Polls and listens are in the memory of their requests, which may be gone already. */
void topics_close(struct topics *ts)
{
    listen__close(ts);
    for (uint32_t i = 0; i < ts->buckets_n; i++) {
        while (ts->buckets[i] != NULL)
            topic__free(ts, ts->buckets[i]);
    }
    source__close(ts);
    free(ts->buckets);
    free(ts->homes);
    free(ts->presences);
}

/* ---- $topic ---- */

static const struct {
    const char *name;
    const ProtobufCMessageDescriptor *request, *response;
} methods[] = {
    {"poll", &troupe__rpc__poll_request__descriptor, &troupe__rpc__poll_reply__descriptor},
    {"publish", &troupe__rpc__publish_request__descriptor, &troupe__rpc__publish_reply__descriptor},
};

bool topics_method(struct troupe_bytes method, const ProtobufCMessageDescriptor **request,
                   const ProtobufCMessageDescriptor **response)
{
    for (size_t i = 0; i < sizeof methods / sizeof methods[0]; i++) {
        if (!troupe_bytes_equal(method, troupe_bytes_of(methods[i].name)))
            continue;
        *request = methods[i].request;
        *response = methods[i].response;
        return true;
    }
    return false;
}

static void send_to_owner(struct topics *ts, struct message *m)
{
    const char *why = NULL;
    if (name_check_topic(message_id(m), &why) != 0) {
        request_fail(ts->calls, m, TROUPE_INVALID_ARGUMENT, "the call's id must be a topic: %s",
                     why);
        return;
    }
    m->kind = KIND_TOPIC;
    m->method = TOPIC_PUBLISH;
    m->hash = name_topic_hash(message_id(m));
    m->partition_id = name_partition(m->hash, ts->self->partition_bits);
}

static struct rpc_error stopping(void)
{
    return node_error(TROUPE_UNAVAILABLE,
                      "the node is stopping: use another node, with the same tokens");
}

static struct rpc_error isolated(const struct topics *ts, char room[ERROR_TEXT_BYTES])
{
    return error_format(room, TROUPE_UNAVAILABLE, NOT_STARTED(ISOLATED),
                        "the node is cut off from the %s. Use another node, with the same tokens",
                        ts->left_behind ? "store" : "other nodes");
}

void topics_call(struct topics *ts, struct message *m)
{
    const struct rpc_call *call = &m->request->rpc->calls[m->index];
    char room[ERROR_TEXT_BYTES];
    bool polls = troupe_bytes_equal(call->method, troupe_bytes_of("poll"));
    if (ts->self->phase >= RUNTIME_STOPPING)
        request_fail_with(ts->calls, m, stopping());
    else if (ts->members->isolated || (polls && ts->left_behind))
        request_fail_with(ts->calls, m, isolated(ts, room));
    else if (polls)
        watch__poll(ts, m);
    else if (troupe_bytes_equal(call->method, troupe_bytes_of("publish")))
        send_to_owner(ts, m);
    else if (m->request->from_peer && troupe_bytes_equal(call->method, troupe_bytes_of("watchers")))
        report__receive(ts, m);
    else
        request_fail(
            ts->calls, m, TROUPE_UNIMPLEMENTED,
            "$topic has the methods poll and publish; to read a view, call $view on its entity");
}

/* ---- time ---- */

static void count_rate(struct topics *ts)
{
    uint64_t second = ts->fx->now.mono_ns / NS_PER_S;
    if (second == ts->rate_s)
        return;
    ts->rate_last = second == ts->rate_s + 1 ? ts->published_n - ts->rate_n : 0;
    ts->rate_s = second;
    ts->rate_n = ts->published_n;
}

/* A wrong owner says `moved` whenever it is asked, so a topic need not be unheard at each tick. */
static void note_unheard(struct topics *ts)
{
    uint64_t now_ns = ts->fx->now.mono_ns;
    if (ts->self->phase != RUNTIME_SERVING || !members_is_on(ts->members) ||
        (!ts->homeless && !source__any_fails(ts)))
        return;
    if (now_ns - ts->unheard_ns > UNHEARD_MS * NS_PER_MS)
        ts->unheard_since_ns = now_ns;
    ts->unheard_ns = now_ns;
    if (now_ns - ts->unheard_since_ns < UNHEARD_MS * NS_PER_MS)
        return;
    ts->unheard_since_ns = now_ns;
    ts->doubts_owners = true;
}

bool topics_take_doubt(struct topics *ts)
{
    bool doubts = ts->doubts_owners;
    ts->doubts_owners = false;
    return doubts;
}

void topics_flush(struct topics *ts)
{
    if (ts->presence_changes_n != ts->ownership->changes_n)
        presence__follow_ownership(ts);
    if (ts->topics_n == 0 && ts->watched_n == 0 && list_is_empty(&ts->listeners) &&
        list_is_empty(&ts->sources))
        return;
    topic__follow_ownership(ts);
    source__check_clocks(ts);
    bool ticks = ts->fx->now.mono_ns >= ts->tick_ns;
    policy__review(ts, ticks);
    if (ts->presences != NULL && ts->self->phase < RUNTIME_STOPPING) {
        presence__flush(ts);
        if (ticks)
            report__send_all(ts);
    }
    if (ticks) {
        count_rate(ts);
        note_unheard(ts);
        topic__tick(ts);
        events__tick(ts);
        view__retry_faults(ts);
        listen__tick(ts);
        watch__tick(ts);
    }
    notify__wake_deferred(ts);
    listen__flush(ts);
    if (ts->self->phase == RUNTIME_SERVING)
        watch__flush(ts);
    else if (ticks)
        watch__flush_suspended(ts);
    if (ts->self->phase < RUNTIME_STOPPING)
        source__flush(ts);
    ts->flushes_n++;
}

uint64_t topics_next_ns(const struct topics *ts)
{
    if (ts->self->phase >= RUNTIME_STOPPING)
        return UINT64_MAX;
    uint64_t next = ts->topics_n == 0 && ts->watched_n == 0 ? UINT64_MAX : ts->tick_ns;
    if (!list_is_empty(&ts->deferred) && ts->deferred_ns < next)
        next = ts->deferred_ns;
    if (ts->presences != NULL && !list_is_empty(&ts->presences->due))
        return ts->fx->now.mono_ns;
    uint64_t source = source__next_ns(ts);
    return source < next ? source : next;
}

void topics_fire(struct topics *ts, struct timer *timer)
{
    if (timer->type == TIMER_POLL)
        watch__fire(ts, timer);
    else
        listen__fire(timer);
}

void topics_isolate(struct topics *ts)
{
    char room[ERROR_TEXT_BYTES];
    watch__stop(ts, isolated(ts, room));
}

void topics_stop(struct topics *ts)
{
    watch__stop(ts, stopping());
    listen__stop(ts);
    source__stop(ts);
}

/* ---- partitions that move ---- */

/* The listeners hear that a topic moves before its new owner can have it: so nobody takes what was
 * told here for complete any more. */
void topics_leave(struct topics *ts, uint32_t partition_id, struct arena *arena,
                  Troupe__Peer__Position **list, size_t *n, size_t max)
{
    if (ts->homes == NULL)
        return;
    topic__follow_ownership(ts);
    struct list *all = &ts->homes[partition_id].topics;
    for (struct list *l = all->next; l != all; l = l->next) {
        struct topic *t = LIST_ENTRY(l, struct topic, place);
        Troupe__Peer__Position *at = *n < max ? arena_alloc(arena, sizeof *at) : NULL;
        interest__wake(t, false);
        if (at == NULL)
            continue; /* who watches it will find that events may be missing */
        troupe__peer__position__init(at);
        at->topic.data = (uint8_t *)t->name;
        at->topic.len = t->len;
        at->epoch = t->last.epoch;
        at->seq = t->last.seq;
        list[(*n)++] = at;
    }
}

void topics_expect(struct topics *ts, const Troupe__Peer__Take *take)
{
    const char *why;
    for (size_t i = 0; ts->homes != NULL && i < take->n_partitions; i++) {
        struct list *all = &ts->homes[take->partitions[i]->pid].topics;
        for (struct list *l = all->next; l != all; l = l->next)
            LIST_ENTRY(l, struct topic, place)->hint = (struct position){0, 0};
    }
    for (size_t i = 0; i < take->n_topics; i++) {
        const Troupe__Peer__Position *at = take->topics[i];
        struct troupe_bytes name = troupe_bytes(at->topic.data, at->topic.len);
        struct topic *t = name_check_topic(name, &why) == 0 ? topic__take(ts, name) : NULL;
        if (t != NULL)
            t->hint = (struct position){at->epoch, at->seq};
    }
}

static uint64_t lag_ms(const struct topics *ts)
{
    uint64_t lag_ns = 0;
    for (struct list *l = ts->sources.next; l != &ts->sources; l = l->next) {
        const struct source *s = LIST_ENTRY(l, struct source, link);
        uint64_t ns = ts->fx->now.mono_ns > s->heard_ns ? ts->fx->now.mono_ns - s->heard_ns : 0;
        if (s->topics_n > 0 && ns > lag_ns)
            lag_ns = ns;
    }
    return lag_ns / NS_PER_MS;
}

void topics_stats(const struct topics *ts, struct topics_stats *stats)
{
    *stats = (struct topics_stats){
        .topics = ts->topics_n,
        .owned = ts->owned_n,
        .published = ts->published_n,
        .per_s = ts->topics_n == 0 ? 0 : ts->rate_last,
        .polls = ts->polls_n + ts->web_polls_n,
        .watched = ts->watched_n,
        .lag_ms = lag_ms(ts),
        .ring_bytes = ts->ring_bytes + ts->burst_bytes,
        .view_bytes = ts->view_bytes,
    };
    for (struct list *l = ts->listeners.next; l != &ts->listeners; l = l->next)
        stats->listeners++;
}
