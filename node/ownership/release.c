/* The message Release (proto/peer.proto): a claimant tells a backup that the store waits for it.
 * Without the message the backup finds that out with its next renewal, so the answer is not read.
 */
#include "node/ownership/ownership_impl.h"

enum { ANSWER_MS = 1000 };

static void done(void *owner, struct runtime_peer_request *peer)
{
    (void)owner;
    peer_call_free(peer);
}

void release__ask(struct ownership_part *st, const struct node_info *backup)
{
    Troupe__Peer__Release release = TROUPE__PEER__RELEASE__INIT;
    release.from = pack_binary(troupe_bytes_of(st->self->config.name));
    struct peer_call *c = peer_call_new(sizeof *c, PEER_METHOD_RELEASE, &release.base);
    if (c == NULL)
        return;
    node_is_asked(backup, &c->peer);
    peers_call(st->peers, c, st->fx->now.mono_ns, ANSWER_MS, st, done);
}
