/* Sends requests around a cut link: see links.h. The sender wraps a request in a call of
 * `$peer relay`. The relay sends it directly to the target, so requests cannot loop. */
#include <stdlib.h>

#include "node/membership/links.h"
#include "proto/unpack.h"

enum {
    RELAYED_MAX = 8192,
    RELAYED_BYTES_MAX = 128 << 20,
    ENVELOPE_BYTES_MAX = 1024,
};

/* ---- the sender ---- */

struct envelope {
    struct peer_call call;
    struct runtime_peer_request *inner;
};

static void envelope_drop(struct runtime_peer_request *peer)
{
    struct runtime_peer_request *inner = LIST_ENTRY(peer, struct envelope, call.peer)->inner;
    inner->drop(inner);
    peer_call_free(peer);
}

/* Decodes the target's reply. Returns the value for inner->error. */
static int unwrap(const struct runtime_peer_request *outer, struct runtime_peer_request *inner)
{
    if (outer->error != 0)
        return outer->error;
    if (outer->reply.status != TROUPE_OK)
        return TROUPE_EUNAVAILABLE;
    if (outer->reply.results_n != 1)
        return TROUPE_EOUTCOME;
    const struct rpc_result *result = &outer->reply.results[0];
    if (result->status == TROUPE_FAILED_PRECONDITION)
        return TROUPE_EUNAVAILABLE;
    const char *why;
    bool valid = result->status == TROUPE_OK &&
                 rpc_reply_decode(inner->arena, result->payload, &inner->reply, &why) == 0 &&
                 (inner->reply.status != TROUPE_OK || inner->reply.results_n == inner->rpc.calls_n);
    return valid ? 0 : TROUPE_EOUTCOME;
}

static void envelope_done(void *owner, struct runtime_peer_request *peer)
{
    (void)owner;
    struct runtime_peer_request *inner = LIST_ENTRY(peer, struct envelope, call.peer)->inner;
    inner->error = unwrap(peer, inner);
    peer_call_free(peer);
    inner->done(inner->owner, inner);
}

/* Returns NULL if the request is too large, or out of memory. */
static struct envelope *wrap(const struct runtime_peer_request *inner)
{
    size_t size = rpc_request_size(&inner->rpc);
    uint8_t *bytes = size + ENVELOPE_BYTES_MAX <= RPC_FRAME_BYTES_MAX ? malloc(size) : NULL;
    if (bytes == NULL)
        return NULL;
    Troupe__Peer__Relay relay = TROUPE__PEER__RELAY__INIT;
    relay.to = pack_binary(troupe_bytes_of(inner->node));
    relay.request = pack_binary(troupe_bytes(bytes, rpc_request_encode(&inner->rpc, bytes)));
    struct envelope *e = peer_call_new(sizeof *e, PEER_METHOD_RELAY, &relay.base);
    free(bytes);
    return e;
}

/* Calls of entities and of $node are relayed too. */
static enum peer_route route_of(const struct rpc_call *call)
{
    return rpc_call_is_for_peer(call) ? peer_methods[peer_method_of(call)].route : PEER_RELAYED;
}

void relay_ask(struct members *m, uint32_t via, struct runtime_peer_request *peer)
{
    /* Asserted even without a relay, so that any test of a method with the wrong route fails. */
    INVARIANT(peer->rpc.calls_n == 0 || route_of(&peer->rpc.calls[0]) != PEER_DIRECT);
    struct envelope *e = via == NODE_NONE ? NULL : wrap(peer);
    if (e == NULL) {
        peers_ask(m->peers, peer);
        return;
    }
    uint64_t now_ns = m->fx->now.mono_ns;
    INVARIANT(peer->deadline_ns >= now_ns + NS_PER_MS);
    e->inner = peer;
    e->call.peer.drop = envelope_drop;
    node_is_asked(members_node(m, via), &e->call.peer);
    peer_call_prepare(&e->call, now_ns, (uint32_t)((peer->deadline_ns - now_ns) / NS_PER_MS), m,
                      envelope_done);
    if (rpc_client_is_key(peer->rpc.client))
        e->call.peer.rpc.sent_ms = links_clock_ms(m, members_node(m, via));
    peers_ask(m->peers, &e->call.peer);
}

/* ---- the relay ---- */

struct relayed {
    struct runtime_peer_request peer;
    struct arena arena;
    struct message *call; /* NULL: the call has timed out */
    size_t bytes;
};

static void relayed_free(struct runtime_peer_request *peer)
{
    struct relayed *r = LIST_ENTRY(peer, struct relayed, peer);
    arena_close(&r->arena);
    free(r);
}

static void let_go(struct message *call)
{
    ((struct relayed *)call->kept_in)->call = NULL;
    call->waiter = NULL;
}

static const struct waiter waiter = {.let_go = let_go, .what = KEPT_FOR_PEER};

static void answer(struct members *m, struct message *call, const struct runtime_peer_request *peer)
{
    size_t size = peer->error == 0 ? rpc_reply_size(&peer->reply) : 0;
    bool fits = peer->error == 0 && size + ENVELOPE_BYTES_MAX <= RPC_FRAME_BYTES_MAX;
    uint8_t *bytes = fits ? arena_alloc(call->request->arena, size + 1) : NULL;
    call->waiter = NULL;
    if (bytes != NULL)
        request_finish_packed(m->calls, call,
                              troupe_bytes(bytes, rpc_reply_encode(&peer->reply, bytes)));
    else if (peer->error == TROUPE_EUNAVAILABLE)
        message_decline(m->calls, call, TROUPE_FAILED_PRECONDITION, "the target is unreachable");
    else
        request_fail(m->calls, call, TROUPE_UNKNOWN, "the target's reply was lost");
}

static void relayed_done(void *owner, struct runtime_peer_request *peer)
{
    struct members *m = owner;
    struct relayed *r = LIST_ENTRY(peer, struct relayed, peer);
    INVARIANT(m->relayed_n > 0 && m->relayed_bytes >= r->bytes);
    m->relayed_n--;
    m->relayed_bytes -= r->bytes;
    if (r->call != NULL)
        answer(m, r->call, peer);
    relayed_free(peer);
}

static bool may_relay(struct members *m, struct relayed *r, const struct rpc_call *call,
                      const char *speaker)
{
    switch (route_of(call)) {
    case PEER_DIRECT:
        break;
    case PEER_RELAYED:
        return true;
    case PEER_RELAYED_NAMED:
        r->peer.rpc.hops = 1; /* tells the target that the sender's name was checked here */
        return members_may_speak(m, peer_method_sender(call->payload), speaker);
    }
    return false;
}

/* Fills in the request and its target. Returns why it cannot be relayed, or NULL. */
static const char *read_envelope(struct members *m, struct relayed *r, struct troupe_bytes payload,
                                 const char *speaker)
{
    ProtobufCMessage *message;
    const char *why;
    if (unpack_message(&r->arena, &troupe__peer__relay__descriptor, payload, &message) != 0)
        return "the payload cannot be read";
    const Troupe__Peer__Relay *relay = (const Troupe__Peer__Relay *)(const void *)message;
    uint32_t to = nodes_find(&m->nodes, troupe_bytes(relay->to.data, relay->to.len));
    const struct node_info *n = members_node(m, to);
    if (n == NULL || !n->row_active || !n->link.reachable || n->link.via != NODE_NONE)
        return "the target is unreachable";
    if (rpc_request_decode(&r->arena, troupe_bytes(relay->request.data, relay->request.len),
                           &r->peer.rpc, &why) != 0)
        return why;
    for (size_t i = 0; i < r->peer.rpc.calls_n; i++) {
        if (!may_relay(m, r, &r->peer.rpc.calls[i], speaker))
            return "this call cannot be relayed";
    }
    node_is_asked(n, &r->peer);
    r->peer.rpc.sent_ms = rpc_client_is_key(r->peer.rpc.client) ? links_clock_ms(m, n) : 0;
    return NULL;
}

void relay_serve(struct members *m, struct message *call)
{
    struct troupe_bytes payload = call->request->rpc->calls[call->index].payload;
    bool accepts = m->self->phase < RUNTIME_STOPPING && m->relayed_n < RELAYED_MAX &&
                   m->relayed_bytes + payload.len <= RELAYED_BYTES_MAX;
    struct relayed *r = accepts ? calloc(1, sizeof *r) : NULL;
    if (r == NULL) {
        message_decline(m->calls, call, TROUPE_FAILED_PRECONDITION,
                        "the relay is overloaded or stopping");
        return;
    }
    arena_init(&r->arena, 0, 4 * (size_t)RPC_FRAME_BYTES_MAX);
    const char *why = read_envelope(m, r, payload, call->request->speaker);
    if (why != NULL) {
        message_decline(m->calls, call, TROUPE_FAILED_PRECONDITION, "%s", why);
        relayed_free(&r->peer);
        return;
    }
    uint64_t age_ms = (uint64_t)r->peer.rpc.age_ms + request_age_ms(call->request, m->fx);
    r->peer.rpc.age_ms = age_ms < UINT32_MAX ? (uint32_t)age_ms : UINT32_MAX;
    r->call = call;
    r->bytes = payload.len;
    r->peer.deadline_ns = call->request->deadline_ns;
    r->peer.arena = &r->arena;
    r->peer.done = relayed_done;
    r->peer.drop = relayed_free;
    r->peer.owner = m;
    call->waiter = &waiter;
    call->kept_in = r;
    m->relayed_n++;
    m->relayed_bytes += r->bytes;
    peers_ask(m->peers, &r->peer);
}
