/* The message Release (proto/peer.proto): a claimant tells a backup that the store waits for it.
 * Without the message the backup finds that out with its next renewal, so the answer is not read.
 */
#include <stdlib.h>

#include "node/ownership/ownership_impl.h"

enum { ANSWER_MS = 1000 };

struct release_request {
    struct runtime_peer_request peer;
    struct arena arena;
    struct rpc_call call;
};

static void drop(struct runtime_peer_request *peer)
{
    struct release_request *r = LIST_ENTRY(peer, struct release_request, peer);
    arena_close(&r->arena);
    free(r);
}

static void done(void *owner, struct runtime_peer_request *peer)
{
    (void)owner;
    drop(peer);
}

void release__ask(struct ownership_part *st, const struct node_info *backup)
{
    Troupe__Peer__Release release = TROUPE__PEER__RELEASE__INIT;
    struct release_request *r = calloc(1, sizeof *r);
    if (r == NULL)
        return;
    arena_init(&r->arena, 0, 0);
    release.from = pack_binary(troupe_bytes_of(st->self->config.name));
    r->call = (struct rpc_call){.kind = troupe_bytes_of("$peer"),
                                .id = troupe_bytes_of("self"),
                                .method = troupe_bytes_of("release"),
                                .payload = pack_message(&r->arena, &release.base)};
    if (r->call.payload.data == NULL) {
        drop(&r->peer);
        return;
    }
    node_is_asked(backup, &r->peer);
    r->peer.rpc = (struct rpc_request){.timeout_ms = ANSWER_MS, .calls = &r->call, .calls_n = 1};
    r->peer.arena = &r->arena;
    r->peer.deadline_ns = st->fx->now.mono_ns + ANSWER_MS * NS_PER_MS;
    r->peer.done = done;
    r->peer.drop = drop;
    r->peer.owner = st;
    peers_ask(st->peers, &r->peer);
}
