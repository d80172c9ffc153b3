/* Calls of $view on a node that does not own the entity. A caller that is content with a view of
 * some age gets the copy that came with the news of the entity's topic, if that is young enough. */
#include "node/topics/policy.h"
#include "proto/unpack.h"

/* KIND:ID in the buffer; len 0: that is no topic. */
static struct troupe_bytes topic_of(const struct topics *ts, const struct message *m,
                                    char name[NAME_ID_BYTES_MAX])
{
    struct troupe_bytes kind = ts->kinds->all[m->kind].name, id = message_id(m);
    const char *why;
    if (kind.len + 1 + id.len > NAME_ID_BYTES_MAX)
        return troupe_bytes(NULL, 0);
    memcpy(name, kind.data, kind.len);
    name[kind.len] = ':';
    memcpy(name + kind.len + 1, id.data, id.len);
    struct troupe_bytes topic = troupe_bytes(name, kind.len + 1 + id.len);
    return name_check_topic(topic, &why) == 0 ? topic : troupe_bytes(NULL, 0);
}

/* 0: the owner is to be asked. A node that forwards a call takes the answer for the owner's, and
 * may have told more than a copy here has. */
static uint32_t max_age_ms(const struct message *m)
{
    struct troupe_bytes payload = message_payload(m);
    ProtobufCMessage *message;
    if (payload.len == 0 || m->request->rpc->hops > 0 ||
        unpack_message(m->request->arena, &troupe__rpc__view_request__descriptor, payload,
                       &message) != 0)
        return 0;
    return ((const Troupe__Rpc__ViewRequest *)(const void *)message)->max_age_ms;
}

bool topics_read_view(struct topics *ts, struct message *m)
{
    char name[NAME_ID_BYTES_MAX];
    uint32_t age_ms = ownership_is_held(ts->ownership, m->partition_id) ? 0 : max_age_ms(m);
    struct troupe_bytes topic = age_ms == 0 ? troupe_bytes(NULL, 0) : topic_of(ts, m, name);
    if (topic.len == 0 || !policy__may_read_copy(ts, m, topic__find(ts, topic, m->hash)))
        return false;
    struct topic *t = topic__take(ts, topic);
    if (t == NULL || !view__is_ready(ts, t) || t->source == NULL || t->view == NULL)
        return false;
    source__check_clocks(ts);
    uint64_t fresh_ns = t->source->fresh_ns;
    /* The clocks may have gone from one end of what is no jump to the other. */
    uint64_t latest_ns = ts->fx->now.mono_ns + 2 * NS_PER_MS * JUMP_MS;
    if (fresh_ns == 0 || fresh_ns < t->view->floor_ns || fresh_ns + age_ms * NS_PER_MS < latest_ns)
        return false;
    struct troupe_bytes view = view__bytes(t);
    if (view.data == NULL)
        return false; /* its owner says why */
    request_finish_packed(ts->calls, m, arena_copy(m->request->arena, view));
    return true;
}

void topics_view_was_read(struct topics *ts, const struct message *m)
{
    char name[NAME_ID_BYTES_MAX];
    struct troupe_bytes topic = ts->topics_n == 0 ? troupe_bytes(NULL, 0) : topic_of(ts, m, name);
    struct topic *t = topic.len == 0 ? NULL : topic__find(ts, topic, m->hash);
    if (t != NULL && t->view != NULL)
        t->view->floor_ns = ts->fx->now.mono_ns;
}
