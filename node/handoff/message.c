/* Messages to the other node about a batch on its way out: take, given, keep. Each is one call to
 * the kind $peer, and its answer moves the batch on, if that still waits for it. */
#include "node/handoff/handoff_impl.h"

enum { PEER_TIMEOUT_MS = 5000 };

struct handoff_message {
    struct peer_call call;
    uint64_t number; /* of the batch */
    bool is_given, is_keep;
};

static struct handoff *find_batch(struct handoffs *hs, uint64_t number)
{
    for (uint32_t i = 0; i < HANDOFFS_MAX; i++) {
        if (hs->out[i].phase != HANDOFF_IDLE && hs->out[i].number == number)
            return &hs->out[i];
    }
    return NULL;
}

static void message_done(void *owner, struct runtime_peer_request *peer)
{
    struct handoffs *hs = owner;
    struct handoff_message *hm = LIST_ENTRY(peer, struct handoff_message, call.peer);
    struct handoff *h = find_batch(hs, hm->number);
    bool taken = peer_is_ok(peer);
    if (h != NULL && h->phase == HANDOFF_STREAMING) {
        INVARIANT(h->parts_out > 0);
        h->parts_out--;
        h->failed |= !taken;
    } else if (h != NULL && ((h->phase == HANDOFF_TELLING && hm->is_given) ||
                             (h->phase == HANDOFF_KEEPING && hm->is_keep))) {
        if (taken)
            handoff__move(h, HANDOFF_IDLE);
        else
            h->retry_ns = hs->fx->now.mono_ns + HANDOFF_TELL_AGAIN_MS * NS_PER_MS;
    }
    peer_call_free(peer);
}

void handoff__name(const struct handoffs *hs, const struct handoff *h, Troupe__Peer__Transfer *t)
{
    troupe__peer__transfer__init(t);
    t->from = pack_binary(troupe_bytes_of(hs->self->config.name));
    t->from_generation = hs->self->generation;
    t->number = h->number;
    t->to_generation = h->to_generation;
}

bool handoff__tell(struct handoffs *hs, struct handoff *h, enum peer_method method,
                   const ProtobufCMessage *payload)
{
    const struct node_info *n = members_node(hs->members, h->node);
    struct handoff_message *hm = n == NULL ? NULL : peer_call_new(sizeof *hm, method, payload);
    if (hm == NULL)
        return false;
    hm->number = h->number;
    hm->is_given = method == PEER_METHOD_GIVEN;
    hm->is_keep = method == PEER_METHOD_KEEP;
    h->bytes += hm->call.call.payload.len;
    node_is_asked(n, &hm->call.peer);
    peers_call(hs->peers, &hm->call, hs->fx->now.mono_ns, PEER_TIMEOUT_MS, hs, message_done);
    return true;
}
