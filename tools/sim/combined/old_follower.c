/* In some runs, one node follows topics as a node without policies would: its Listen does not
 * announce that it enforces them. That node must never get a member's events or view. */
#include "node/topics/topics.h"
#include "proto/pack.h"
#include "proto/unpack.h"
#include "tools/sim/combined/model.h"
#include "tools/sim/wrap.h"

#define TOPIC_PREFIX "member:"

void combined__draw_old_follower(struct world *w)
{
    w->combined->has_old_follower = world_chance(w, 150);
}

static bool has_old_follower(const struct world *w)
{
    return w != NULL && w->combined->has_old_follower;
}

static bool is_old(const struct world *w, struct troupe_bytes node)
{
    return troupe_bytes_equal(node, troupe_bytes_of(w->nodes[1].name));
}

WRAP(void, topics_listen, (struct topics * ts, struct message *m))
{
    const struct world *w = combined__world();
    ProtobufCMessage *message;
    if (has_old_follower(w) && unpack_message(m->request->arena, &troupe__peer__listen__descriptor,
                                              message_payload(m), &message) == 0) {
        Troupe__Peer__Listen *listen = (void *)message;
        listen->enforces_policies = !is_old(w, troupe_bytes(listen->from.data, listen->from.len));
        m->request->rpc->calls[m->index].payload = pack_message(m->request->arena, message);
    }
    __real_topics_listen(ts, m);
}

static bool reveals_member(const Troupe__Peer__TopicNews *news)
{
    return (news->n_events > 0 || news->has_view) && news->topic.len > strlen(TOPIC_PREFIX) &&
           memcmp(news->topic.data, TOPIC_PREFIX, strlen(TOPIC_PREFIX)) == 0;
}

WRAP(bool, hear__news, (struct topics * ts, struct source *s, const Troupe__Peer__News *news))
{
    struct world *w = combined__world();
    for (size_t i = 0; has_old_follower(w) && i < news->n_topics; i++) {
        if (reveals_member(news->topics[i]) && is_old(w, troupe_bytes_of(ts->self->config.name)))
            world_fail(w, "%s enforces no policies, but gets the events of a member",
                       ts->self->config.name);
    }
    return __real_hear__news(ts, s, news);
}
