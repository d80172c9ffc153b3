/* The queue of requests to other nodes: see peers.h. */
#include "node/peers/peers.h"

#include <stdlib.h>

#include "cluster/protocol.h"
#include "common/base/list.h"

void peers_init(struct peer_requests *peers)
{
    peers->tail = &peers->first;
}

void peers_ask(struct peer_requests *peers, struct runtime_peer_request *peer)
{
    INVARIANT(peer->done != NULL && peer->drop != NULL);
    peer->rpc.cluster_uid = troupe_bytes_of(peers->self->cluster_uid);
    peer->rpc.protocol = CLUSTER_PROTOCOL;
    peer->next = NULL;
    peer->error = 0;
    *peers->tail = peer;
    peers->tail = &peer->next;
    peers->out_n++;
}

void peer_call_free(struct runtime_peer_request *peer)
{
    struct peer_call *c = LIST_ENTRY(peer, struct peer_call, peer);
    arena_close(&c->arena);
    free(c);
}

void *peer_call_new(size_t size, enum peer_method method, const ProtobufCMessage *payload)
{
    INVARIANT(size >= sizeof(struct peer_call));
    struct peer_call *c = calloc(1, size);
    if (c == NULL)
        return NULL;
    arena_init(&c->arena, 0, 0);
    c->call = peer_method_call(method, pack_message(&c->arena, payload));
    c->peer.drop = peer_call_free;
    if (c->call.payload.data != NULL)
        return c;
    peer_call_free(&c->peer);
    return NULL;
}

void peer_call_prepare(struct peer_call *c, uint64_t now_ns, uint32_t timeout_ms, void *owner,
                       void (*done)(void *owner, struct runtime_peer_request *peer))
{
    c->peer.rpc = (struct rpc_request){.timeout_ms = timeout_ms, .calls = &c->call, .calls_n = 1};
    c->peer.deadline_ns = now_ns + timeout_ms * NS_PER_MS;
    c->peer.arena = &c->arena;
    c->peer.owner = owner;
    c->peer.done = done;
}

void peers_call(struct peer_requests *peers, struct peer_call *c, uint64_t now_ns,
                uint32_t timeout_ms, void *owner,
                void (*done)(void *owner, struct runtime_peer_request *peer))
{
    INVARIANT(peer_methods[peer_method_of(&c->call)].route == PEER_DIRECT);
    peer_call_prepare(c, now_ns, timeout_ms, owner, done);
    peers_ask(peers, &c->peer);
}

bool peers_are_out(const struct peer_requests *peers)
{
    return peers->out_n > 0;
}

bool peer_is_ok(const struct runtime_peer_request *peer)
{
    const struct rpc_reply *r = &peer->reply;
    return peer->error == 0 && r->status == TROUPE_OK && r->results_n == 1 &&
           r->results[0].status == TROUPE_OK;
}

struct runtime_peer_request *peers_take(struct peer_requests *peers)
{
    struct runtime_peer_request *all = peers->first;
    peers->first = NULL;
    peers->tail = &peers->first;
    return all;
}

void peers_answered(struct peer_requests *peers, struct runtime_peer_request *peer)
{
    INVARIANT(peers->out_n > 0);
    peers->out_n--;
    peer->done(peer->owner, peer);
}

void peers_drop_all(struct peer_requests *peers)
{
    for (struct runtime_peer_request *p = peers->first, *next; p != NULL; p = next) {
        next = p->next;
        p->drop(p);
    }
    peers->first = NULL;
}
