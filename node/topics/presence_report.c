/* Reports of a node's users to a topic's owner: see presence.h.
 *
 * A report is a call of $topic's method `watchers`, whose id is the topic. Its payload is a series
 * of strings, each followed by a zero byte: the reporting run, then the users. It replaces that
 * run's previous report. No answer is read. */
#include <stdio.h>
#include <stdlib.h>

#include "common/base/utf8.h"
#include "node/membership/links.h"
#include "node/topics/presence.h"

enum {
    BATCH_CALLS_MAX = 512,
    BATCH_BYTES = 1 << 20, /* no report is added to a batch of this size */
    BATCH_TIMEOUT_MS = 3000,
};

/* ---- sending ---- */

struct report_batch {
    struct runtime_peer_request peer;
    struct arena arena;
    size_t bytes;
};

static void batch_free(struct runtime_peer_request *peer)
{
    struct report_batch *b = LIST_ENTRY(peer, struct report_batch, peer);
    arena_close(&b->arena);
    free(b);
}

static void batch_done(void *owner, struct runtime_peer_request *peer)
{
    (void)owner;
    batch_free(peer);
}

static struct report_batch *batch_new(void)
{
    struct report_batch *b = calloc(1, sizeof *b);
    if (b == NULL)
        return NULL;
    arena_init(&b->arena, 0, 0);
    b->peer.rpc.calls = arena_alloc(&b->arena, BATCH_CALLS_MAX * sizeof *b->peer.rpc.calls);
    if (b->peer.rpc.calls != NULL)
        return b;
    batch_free(&b->peer);
    return NULL;
}

static void batch_add(const struct topics *ts, struct report_batch *b, const struct presence *p)
{
    char run[STORE_NAME_BYTES_MAX + 32];
    snprintf(run, sizeof run, "%s %llu", ts->self->config.name,
             (unsigned long long)ts->self->generation);
    size_t run_len = strlen(run) + 1, len = run_len + presence_entries__write(p, true, NULL);
    struct troupe_bytes topic = arena_copy(&b->arena, topic_name(p->topic));
    uint8_t *payload = arena_alloc(&b->arena, len);
    if (topic.data == NULL || payload == NULL)
        return;
    memcpy(payload, run, run_len);
    presence_entries__write(p, true, payload + run_len);
    b->peer.rpc.calls[b->peer.rpc.calls_n++] =
        (struct rpc_call){.kind = troupe_bytes_of("$topic"),
                          .id = topic,
                          .method = troupe_bytes_of("watchers"),
                          .payload = troupe_bytes(payload, len)};
    b->bytes += len;
}

static void batch_send(struct topics *ts, struct source *s)
{
    const struct node_info *n = members_node(ts->members, s->node);
    struct runtime_peer_request *peer = &s->reports->peer;
    node_is_asked(n, peer);
    peer->rpc.timeout_ms = BATCH_TIMEOUT_MS;
    peer->deadline_ns = ts->fx->now.mono_ns + BATCH_TIMEOUT_MS * NS_PER_MS;
    peer->arena = &s->reports->arena;
    peer->done = batch_done;
    peer->drop = batch_free;
    peer->owner = ts;
    s->reports = NULL;
    relay_ask(ts->members, n->link.via, peer);
}

void report__send_all(struct topics *ts)
{
    struct list *l;
    while ((l = list_pop(&ts->presences->unreported)) != NULL) {
        struct presence *p = LIST_ENTRY(l, struct presence, unreported);
        struct source *s = p->topic->source;
        if (p->entries_n == 0) /* only this report has kept the presence */
            presence__wake(ts, p);
        if (s != NULL && s->reports == NULL)
            s->reports = batch_new();
        if (s == NULL || s->reports == NULL)
            continue;
        batch_add(ts, s->reports, p);
        if (s->reports->peer.rpc.calls_n == BATCH_CALLS_MAX || s->reports->bytes >= BATCH_BYTES)
            batch_send(ts, s);
    }
    for (l = ts->sources.next; l != &ts->sources; l = l->next) {
        struct source *s = LIST_ENTRY(l, struct source, link);
        if (s->reports != NULL)
            batch_send(ts, s);
    }
}

/* ---- receiving ---- */

/* Removes and returns the first string. `rest` must end with a zero byte. */
static struct troupe_bytes take_string(struct troupe_bytes *rest)
{
    INVARIANT(rest->data != NULL);
    struct troupe_bytes first = troupe_bytes_of((const char *)rest->data);
    *rest = troupe_bytes(rest->data + first.len + 1, rest->len - first.len - 1);
    return first;
}

static bool is_valid(struct troupe_bytes report)
{
    if (report.len == 0 || report.data[report.len - 1] != '\0')
        return false;
    take_string(&report);
    for (uint32_t n = 1; report.len > 0; n++) {
        struct troupe_bytes name = take_string(&report);
        if (n > PRESENCE_USERS_MAX || name.len == 0 || name.len > RPC_CALLER_BYTES_MAX ||
            !utf8_is_valid(name))
            return false;
    }
    return true;
}

/* Returns an odd number, which differs from REPORTER_SELF. */
static uint64_t reporter_of(struct troupe_bytes run)
{
    return name_text_hash(run) | 1;
}

static void apply(struct topics *ts, struct presence *p, struct troupe_bytes report)
{
    uint64_t reporter = reporter_of(take_string(&report));
    for (uint32_t i = 0; i < p->entries_n; i++) {
        if (p->entries[i]->reporter == reporter)
            p->entries[i]->until_ns = 0;
    }
    while (report.len > 0) {
        struct presence_entry *s = presence_entries__take(ts, p, take_string(&report), reporter);
        if (s != NULL)
            s->until_ns = ts->fx->now.mono_ns + PRESENCE_EXPIRY_MS * NS_PER_MS;
    }
    presence__wake(ts, p);
}

void report__receive(struct topics *ts, struct message *m)
{
    const char *why;
    if (name_check_topic(message_id(m), &why) != 0 || !is_valid(message_payload(m))) {
        request_fail(ts->calls, m, TROUPE_INVALID_ARGUMENT, "invalid report of watchers");
        return;
    }
    struct topic *t =
        presence__is_wanted(ts, message_id(m)) ? topic__take(ts, message_id(m)) : NULL;
    struct presence *p = t == NULL ? NULL : presence__take(ts, t);
    if (p != NULL)
        apply(ts, p, message_payload(m));
    request_finish_packed(ts->calls, m, troupe_bytes("", 0));
}
