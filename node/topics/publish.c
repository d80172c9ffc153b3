/* What comes to a topic on the node that owns it: events, and word of new views; and what comes to
 * this part as letters. */
#include <stdio.h>
#include <stdlib.h>

#include "common/base/task_event.h"
#include "node/topics/policy.h"
#include "node/topics/presence.h"
#include "proto/json/json.h"
#include "proto/pack.h"
#include "proto/unpack.h"
#include "troupe/error.h"

bool topics_may_publish(const struct topics *ts, uint32_t partition_id)
{
    const struct ownership_entry *e = &ts->ownership->entries[partition_id];
    return ts->self->phase == RUNTIME_SERVING && ownership_is_held(ts->ownership, partition_id) &&
           !e->going;
}

bool topics_is_for_owner(const struct message *m)
{
    return m->method == TOPIC_PUBLISH && m->type != MESSAGE_REPLY;
}

/* The event's position; epoch 0: nobody has to be told, and nothing was kept. */
static struct position publish(struct topics *ts, const struct message *m,
                               struct troupe_bytes payload)
{
    struct topic *t = topic__find(ts, message_id(m), m->hash);
    struct position at = {0, 0};
    if (t == NULL)
        return at;
    topic__follow_ownership(ts);
    INVARIANT(t->epoch != 0);
    at.epoch = t->epoch;
    at.seq = t->last.epoch == t->epoch ? t->last.seq + 1 : ts->stamp + 1;
    ts->stamp = at.seq > ts->stamp ? at.seq : ts->stamp;
    ts->published_n++;
    t->silent = false;
    if (events__add(ts, t, at, payload, trace_parse(message_trace(m))))
        subscribe__tell(ts, t, LIST_ENTRY(t->ring->end, struct topic_event, next));
    else
        subscribe__note_gap(t);
    topic__wake(ts, t);
    return at;
}

/* Begins the topic anew: its events are not told any more, and whoever watches gets the view. */
static void begin_anew(struct topics *ts, struct topic *t)
{
    topic__follow_ownership(ts);
    if (t == NULL || t->epoch == 0) /* its next owner begins anew */
        return;
    t->silent = false;
    events__restart(ts, t, (struct position){t->epoch, ++ts->stamp});
    subscribe__note_gap(t);
    topic__wake(ts, t);
}

bool topics_lose(struct topics *ts, struct message *m)
{
    if (m->type != MESSAGE_CAST || letter_of(m)->caller_hash != m->hash)
        return false;
    begin_anew(ts, topic__find(ts, message_id(m), m->hash));
    letter_free(letter_of(m));
    return true;
}

/* ---- method publish of $topic ---- */

/* The event as it is kept. False: the call has its answer. */
static bool read_event(struct topics *ts, struct message *m,
                       const Troupe__Rpc__PublishRequest *request, struct troupe_bytes *event)
{
    struct troupe_bytes kind, id, text = troupe_bytes_of(request->json);
    char why[JSON_WHY_BYTES];
    *event = troupe_bytes(request->payload.data, request->payload.len);
    if (text.len > 0) {
        const struct kind *k =
            name_split_topic(message_id(m), &kind, &id) ? kinds_named(ts->kinds, kind) : NULL;
        if (k == NULL || k->def->events == NULL) {
            request_fail(
                ts->calls, m, TROUPE_INVALID_ARGUMENT,
                "this topic has no event type to convert JSON to: send `payload` as bytes");
            return false;
        }
        int rc = json_to_message(m->request->arena, k->def->events, text, event, why);
        if (rc != 0) {
            request_fail(ts->calls, m,
                         rc == TROUPE_ENOMEM ? TROUPE_RESOURCE_EXHAUSTED : TROUPE_INVALID_ARGUMENT,
                         "json: %s", why);
            return false;
        }
    }
    if (event_imitates_task(*event)) {
        request_fail(ts->calls, m, TROUPE_INVALID_ARGUMENT, TASK_EVENT_REFUSAL);
        return false;
    }
    if (event->len <= TROUPE_EVENT_BYTES_MAX)
        return true;
    request_fail(
        ts->calls, m, TROUPE_INVALID_ARGUMENT,
        "the event has %zu bytes, and the limit is %u: publish a reference to the data instead",
        event->len, TROUPE_EVENT_BYTES_MAX);
    return false;
}

static void publish_call(struct topics *ts, struct message *m)
{
    struct arena *arena = m->request->arena;
    ProtobufCMessage *message;
    struct troupe_bytes event;
    if (unpack_message(arena, &troupe__rpc__publish_request__descriptor, message_payload(m),
                       &message) != 0 ||
        unpack_has_cut_text(&troupe__rpc__publish_request__descriptor, message_payload(m))) {
        request_fail(ts->calls, m, TROUPE_INVALID_ARGUMENT,
                     "the payload is not a valid PublishRequest");
        return;
    }
    const Troupe__Rpc__PublishRequest *request =
        (const Troupe__Rpc__PublishRequest *)(const void *)message;
    if (!read_event(ts, m, request, &event))
        return;
    Troupe__Rpc__PublishReply reply = TROUPE__RPC__PUBLISH_REPLY__INIT;
    struct position at = publish(ts, m, event);
    char *token = at.epoch == 0 ? pack_text("") : token__text(arena, at);
    if (token != NULL)
        reply.token = token;
    m->losses_n = ts->ownership->losses_n;
    m->executed = m->request->executed = true;
    request_finish_packed(ts->calls, m, pack_message(arena, &reply.base));
}

/* ---- letters ---- */

/* An entity has answered what its view is. A question of an earlier epoch may have followed the
 * entity to another node, and its answer lacks what has changed there since. */
static void take_view(struct topics *ts, const struct letter *l)
{
    struct topic *t = topic__find(ts, l->id, l->m.hash);
    if (t == NULL || t->view == NULL || t->view->state != VIEW_ASKED || t->epoch == 0 ||
        l->call_id != t->epoch)
        return;
    struct troupe_bytes none = {NULL, 0};
    if (l->status != TROUPE_OK && l->status != TROUPE_NOT_FOUND) {
        view__refused(ts, t, letter_error(l));
        return;
    }
    view__set(ts, t, l->status == TROUPE_OK ? l->payload : none);
    if (l->status != TROUPE_OK && cause_of(letter_error(l)).reason == TROUPE_REASON_FAULT)
        t->view->fault = TROUPE_INTERNAL;
    interest__wake(t, true);
    topic__wake(ts, t);
}

static void subscribe(struct topics *ts, const struct letter *l)
{
    struct topic *t = topic__take(ts, l->id);
    if (t == NULL || !subscribe__add(t, l))
        log_add(ts->fx, RUNTIME_WARN,
                "an entity cannot subscribe: out of memory, or too many topics are in use", NULL);
}

/* Drops the copies of views of our topics with this prefix. resets: their watchers start over. */
static void forget_views(struct topics *ts, struct troupe_bytes prefix, bool resets)
{
    if (ts->buckets != NULL)
        topic__follow_ownership(ts);
    for (uint32_t i = 0; ts->buckets != NULL && i < ts->buckets_n; i++) {
        for (struct topic *t = ts->buckets[i]; t != NULL; t = t->chain) {
            if (t->epoch == 0 || t->len < prefix.len ||
                memcmp(t->name, prefix.data, prefix.len) != 0)
                continue;
            view__changed(ts, t);
            if (resets)
                begin_anew(ts, t);
        }
    }
}

static void take_letter(struct topics *ts, const struct letter *l)
{
    struct topic *t = topic__find(ts, l->id, l->m.hash);
    if (l->m.type == MESSAGE_REPLY) {
        take_view(ts, l);
        return;
    }
    switch (l->m.method) {
    case TOPIC_PUBLISH:
        publish(ts, &l->m, l->payload);
        break;
    case TOPIC_VIEW:
        if (t == NULL)
            break;
        t->silent = true;
        view__changed(ts, t);
        break;
    case TOPIC_REREAD:
        if (t != NULL && t->silent)
            begin_anew(ts, t);
        break;
    case TOPIC_REREAD_ALL:
    case TOPIC_VIEW_ALL:
        forget_views(ts, l->id, l->m.method == TOPIC_REREAD_ALL);
        break;
    case TOPIC_RESET:
        if (t != NULL)
            view__changed(ts, t);
        begin_anew(ts, t);
        break;
    case TOPIC_SUBSCRIBE:
        subscribe(ts, l);
        break;
    case TOPIC_WATCHERS:
        presence__notice(ts, l);
        break;
    default:
        if (t != NULL)
            subscribe__remove(t, l);
    }
}

void topics_take(struct topics *ts, struct message *m)
{
    if (m->type == MESSAGE_REQUEST) {
        if (!policy__refuses_publish(ts, m))
            publish_call(ts, m);
        return;
    }
    take_letter(ts, letter_of(m));
    letter_free(letter_of(m));
}
