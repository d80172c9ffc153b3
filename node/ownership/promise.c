/* Serving through an outage of the store (docs/internals/ownership.md). A node whose lease cannot
 * be renewed may go on past its deadline while nobody could evict it: while every node that its
 * last renewal returned has promised not to, for a TTL at a time. A promise is given only by a node
 * that cannot reach the store either; one that can would have to let others take over. So when the
 * store is gone for all, all go on; when it is gone for one, that one stops.
 *
 * A node that registered after that renewal has promised nothing; it waits by itself, see
 * failover.c. A database failover can bring back a node that had left or was evicted. That node is
 * not asked, and does not know that it has to wait. So a report of a later timeline ends the
 * promises, and the long lease of a node that is alone.
 *
 * A run that its guardian starts during the outage cannot register, so it promises in place of its
 * dead predecessor. It need not remember these promises: it can evict a node only after it has
 * registered and then watched that node's row for a whole TTL. */
#include "node/effects/lineage.h"
#include "node/ownership/ownership_impl.h"

enum {
    ASK_MS = 500,    /* how often promises are asked for */
    DOUBT_MS = 1500, /* a renewal that takes so long: the store cannot be reached */
    ANSWER_MS = 2000,
};

struct promise_request {
    struct peer_call call;
    uint32_t node;
    uint64_t generation; /* of the run that is asked */
    uint64_t sent_ns;
    uint64_t lease_ns; /* the renewal that it is to prolong */
};

/* ---- granting ---- */

bool promise__is_in_doubt(const struct ownership_part *st)
{
    const struct lease *l = st->lease;
    bool slow = l->in_flight && st->fx->now.mono_ns - l->sent_ns > DOUBT_MS * NS_PER_MS;
    return l->held && (l->failures > 0 || slow);
}

static bool replaces_predecessor(const struct ownership_part *st)
{
    const struct lineage *lineage = st->self->config.lineage;
    bool name_taken = st->holder.generation != 0 && !st->former_gone;
    return st->self->generation == 0 && lineage != NULL && lineage->cluster_uid[0] != '\0' &&
           !name_taken;
}

bool promise_is_for_predecessor(const struct ownership_part *st, const struct rpc_request *rpc)
{
    return replaces_predecessor(st) && lineage_is_promise_request(st->self->config.lineage, rpc);
}

struct peer_answer promise_asked(struct ownership_part *st, const Troupe__Peer__Promise *p)
{
    if (replaces_predecessor(st)) {
        st->promised_unregistered = true;
        return (struct peer_answer){TROUPE_OK, ""};
    }
    uint32_t at = nodes_find(&st->members->nodes, troupe_bytes(p->from.data, p->from.len));
    struct node_info *n = members_node(st->members, at);
    if (n == NULL || n->row_generation != p->from_generation)
        return (struct peer_answer){TROUPE_NOT_FOUND, "unknown run"};
    /* The other node would count a shorter promise as the one it has asked for. */
    if (p->ttl_ms > n->row_outage_ms)
        return (struct peer_answer){TROUPE_FAILED_PRECONDITION,
                                    "the request exceeds the run's registered outage limit"};
    /* It asks for one lease at a time; a longer promise would only keep others from taking over. */
    if (p->ttl_ms > n->row_ttl_ms)
        return (struct peer_answer){TROUPE_FAILED_PRECONDITION,
                                    "the request exceeds the run's registered lease"};
    if (!promise__is_in_doubt(st))
        return (struct peer_answer){TROUPE_FAILED_PRECONDITION, "this node can reach the store"};
    uint64_t until_ns = st->fx->now.mono_ns + p->ttl_ms * NS_PER_MS;
    if (until_ns > n->promised_until_ns)
        n->promised_until_ns = until_ns;
    return (struct peer_answer){TROUPE_OK, ""};
}

/* ---- asking ---- */

/* The lease lasts as long as the shortest promise. */
static void prolong(struct ownership_part *st)
{
    const struct members *m = st->members;
    uint64_t sent_ns = UINT64_MAX;
    uint32_t others = 0;
    for (uint32_t i = 0; i < m->nodes.n; i++) {
        const struct node_info *n = m->nodes.all[i];
        if (i == m->me || !n->row_active)
            continue;
        others++;
        uint64_t promised = n->promise_lease_ns == st->lease->renewed_ns &&
                                    n->promise_generation == n->row_generation
                                ? n->promise_sent_ns
                                : 0;
        sent_ns = promised < sent_ns ? promised : sent_ns;
    }
    /* A node that has no place in the table has promised nothing. */
    if (others == m->others && others > 0 && sent_ns != 0 && !stale_primary_is_suspected(st->view))
        lease_promised(st->lease, sent_ns);
}

static void done(void *owner, struct runtime_peer_request *peer)
{
    struct ownership_part *st = owner;
    struct promise_request *r = LIST_ENTRY(peer, struct promise_request, call.peer);
    struct node_info *n = members_node(st->members, r->node);
    /* A promise cannot revive a lease: the node may have been evicted in the gap. */
    if (peer_is_ok(peer) && n != NULL && st->fx->now.mono_ns < lease_end_ns(st->lease)) {
        n->promise_sent_ns = r->sent_ns;
        n->promise_lease_ns = r->lease_ns;
        n->promise_generation = r->generation;
        prolong(st);
    }
    peer_call_free(peer);
}

static void ask(struct ownership_part *st, uint32_t node)
{
    const struct node_info *n = members_node(st->members, node);
    Troupe__Peer__Promise p = TROUPE__PEER__PROMISE__INIT;
    p.from = pack_binary(troupe_bytes_of(st->self->config.name));
    p.from_generation = st->self->generation;
    p.ttl_ms = st->self->config.lease_ttl_ms;
    struct promise_request *r = peer_call_new(sizeof *r, PEER_METHOD_PROMISE, &p.base);
    if (r == NULL)
        return;
    r->node = node;
    r->generation = n->row_generation;
    r->sent_ns = st->fx->now.mono_ns;
    r->lease_ns = st->lease->renewed_ns;
    node_is_asked(n, &r->call.peer);
    peers_call(st->peers, &r->call, r->sent_ns, ANSWER_MS, st, done);
}

static bool wants(const struct ownership_part *st)
{
    return members_is_on(st->members) && !st->lease->config.outage_fence &&
           promise__is_in_doubt(st) && st->self->phase == RUNTIME_SERVING && !st->lease->alone;
}

void promise_tick(struct ownership_part *st)
{
    const struct members *m = st->members;
    if (stale_primary_is_suspected(st->view))
        lease_end_grace(st->lease);
    if (!wants(st) || st->fx->now.mono_ns < st->promise_ask_ns)
        return;
    st->promise_ask_ns = st->fx->now.mono_ns + ASK_MS * NS_PER_MS;
    for (uint32_t i = 0; i < m->nodes.n; i++) {
        const struct node_info *n = m->nodes.all[i];
        if (i != m->me && n->row_active && n->peer[0] != '\0')
            ask(st, i);
    }
}

uint64_t promise_next_ns(const struct ownership_part *st)
{
    const struct lease *l = st->lease;
    if (!members_is_on(st->members) || st->self->phase != RUNTIME_SERVING || st->lease->alone ||
        st->lease->config.outage_fence)
        return UINT64_MAX;
    if (wants(st))
        return st->promise_ask_ns > st->fx->now.mono_ns ? st->promise_ask_ns : st->fx->now.mono_ns;
    return l->held && l->in_flight ? l->sent_ns + DOUBT_MS * NS_PER_MS + 1 : UINT64_MAX;
}
