/* What entities publish on topics and show of themselves, and events that the test publishes. */
#include <stdlib.h>
#include <string.h>

#include "common/base/task_event.h"
#include "node/runtime/runtime_impl.h"
#include "proto/pack.h"
#include "proto/unpack.h"
#include "sdk/testkit/world_impl.h"
#include "topic.pb-c.h"

enum { PUBLISH_MS = 5000 };

/* The type of the events on that topic; NULL: they are bytes. */
static const ProtobufCMessageDescriptor *type_of(struct world *w, struct troupe_bytes topic)
{
    struct troupe_bytes kind, id;
    const struct troupe_kind *k = name_split_topic(topic, &kind, &id) ? look__kind(w, kind) : NULL;
    return k == NULL ? NULL : k->events;
}

void published__note(struct world *w, const char *from, const struct letter *letter)
{
    struct world_private *p = w->p;
    if (event_is_of_task(letter->payload))
        return;
    if (p->published_n == p->published_cap) {
        p->published_cap = p->published_cap == 0 ? 64 : p->published_cap * 2;
        p->published = reallocarray(p->published, p->published_cap, sizeof(struct world_event *));
    }
    struct world_event *event = arena_calloc(&p->record, 1, sizeof *event);
    if (event == NULL || p->published == NULL)
        world__misuse("out of memory");
    *event = (struct world_event){
        .from = world__print(&p->record, "%s", from),
        .topic =
            world__print(&p->record, "%.*s", (int)letter->id.len, (const char *)letter->id.data),
        .payload = arena_copy(&p->record, letter->payload),
    };
    p->published[p->published_n++] = event;
}

const struct world_event *world_published(struct world *w, size_t i)
{
    if (i >= w->p->published_n)
        return NULL;
    struct world_event *event = w->p->published[i];
    if (event->message == NULL)
        event->message =
            look__message(&w->p->record, type_of(w, troupe_bytes_of(event->topic)), event->payload);
    return event;
}

void world_publish(struct world *w, const char *topic, struct troupe_bytes payload)
{
    const char *why;
    Troupe__Rpc__PublishRequest request = TROUPE__RPC__PUBLISH_REQUEST__INIT;
    if (name_check_topic(troupe_bytes_of(topic), &why) != 0)
        world__misuse("\"%s\": %s", topic, why);
    if (payload.len > TROUPE_EVENT_BYTES_MAX)
        world__misuse("%s: an event must be at most 64 KiB", topic);
    if (event_imitates_task(payload))
        world__misuse("%s: " TASK_EVENT_REFUSAL, topic);
    if (!world__enter(w))
        return;
    request.payload = pack_binary(payload);
    struct rpc_call call = {.kind = troupe_bytes_of("$topic"),
                            .id = troupe_bytes_of(topic),
                            .method = troupe_bytes_of("publish"),
                            .payload = pack_message(&w->p->shown, &request.base)};
    struct testcluster_peer *peer = calls__begin_trusted(w, &call, PUBLISH_MS);
    while (testcluster_answered(peer) == NULL)
        (void)world__once(w, w->p->t.now.mono_ns + 1000 * TESTCLUSTER_MS);
    testcluster_end(peer);
    world__leave(w);
}

struct troupe_bytes world_view_bytes(struct world *w, const char *entity)
{
    struct troupe_bytes view;
    struct place at = look__find(w, entity);
    if (at.rt == NULL || !kinds_named(&at.rt->kinds, at.kind)->is_protected)
        return look__ask(w, &at, "$view", &view) ? view : troupe_bytes(NULL, 0);
    if (world_call(w, entity, "$view", NULL) != TROUPE_OK)
        return troupe_bytes(NULL, 0);
    return arena_copy(&w->p->shown, w->payload);
}

const void *world_view(struct world *w, const char *entity)
{
    const struct troupe_kind *kind = look__kind(w, look__find(w, entity).kind);
    ProtobufCMessage *message;
    if (kind->view == NULL)
        world__misuse("%s: the view of kind %s is not a message: use world_view_bytes", entity,
                      kind->name);
    struct troupe_bytes view = world_view_bytes(w, entity);
    if (view.data == NULL)
        return NULL;
    if (unpack_message(&w->p->shown, kind->view, view, &message) != 0)
        world__misuse("%s: its view is not a valid %s", entity, kind->view->name);
    return message;
}
