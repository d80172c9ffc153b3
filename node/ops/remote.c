/* $node/NAME: what another node tells. Whoever can reach one node can look at all of them: the call
 * goes on to the other node's peer port, with the caller's name, and that node's ACL is asked, too.
 *
 * Only what tells something goes that way, and what concerns one entity. What takes a node out or
 * changes the cluster is asked of a node by its clients alone: whoever has stolen the key of one
 * node must not be able to drain the others. */
#include <stdlib.h>

#include "node/membership/links.h"
#include "node/ops/ops_impl.h"

enum { REMOTES_MAX = 256, MARGIN_MS = 20 /* the other node's deadline is so much before ours */ };

struct remote {
    struct runtime_peer_request peer;
    struct rpc_call call;
    struct arena arena;
    struct message *m; /* NULL: nobody waits for the answer any more */
    char name[STORE_NAME_BYTES_MAX + 1];
};

static struct remote *remote_of(struct runtime_peer_request *peer)
{
    return LIST_ENTRY(peer, struct remote, peer);
}

static void drop(struct runtime_peer_request *peer)
{
    struct remote *r = remote_of(peer);
    arena_close(&r->arena);
    free(r);
}

static void forget(struct message *m)
{
    ((struct remote *)m->kept_in)->m = NULL;
    m->waiter = NULL;
}

static const struct waiter waiter = {.let_go = forget, .what = KEPT_FOR_PEER};

/* ---- the answer ---- */

static void answer(struct ops *ops, const struct remote *r, struct message *m)
{
    const struct rpc_reply *reply = &r->peer.reply;
    if (r->peer.error != 0) {
        request_fail(ops->calls, m, TROUPE_UNAVAILABLE, "node %s does not answer: retry", r->name);
        return;
    }
    if (reply->status != TROUPE_OK || reply->results_n != 1) {
        request_fail(ops->calls, m, TROUPE_UNAVAILABLE, "node %s rejected the request: %.*s",
                     r->name, (int)reply->message.len, (const char *)reply->message.data);
        return;
    }
    const struct rpc_result *result = &reply->results[0];
    if (result->status != TROUPE_OK) {
        request_fail_with(ops->calls, m, rpc_result_error(result));
        return;
    }
    struct troupe_bytes payload = arena_copy(m->request->arena, result->payload);
    struct troupe_bytes text = arena_copy(m->request->arena, result->message);
    if (payload.data == NULL || text.data == NULL)
        request_finish_packed(ops->calls, m, troupe_bytes(NULL, 0));
    else
        request_finish(ops->calls, m, TROUPE_OK, payload, text);
}

static void done(void *owner, struct runtime_peer_request *peer)
{
    struct ops *ops = owner;
    struct remote *r = remote_of(peer);
    struct message *m = r->m;
    INVARIANT(ops->remotes_n > 0);
    ops->remotes_n--;
    if (m != NULL) {
        m->waiter = NULL;
        answer(ops, r, m);
    }
    drop(peer);
}

/* ---- asking ---- */

static bool fill_in(struct remote *r, const struct message *m)
{
    const struct rpc_call *from = &m->request->rpc->calls[m->index];
    r->call = (struct rpc_call){
        .kind = troupe_bytes_of("$node"),
        .id = troupe_bytes_of(r->name),
        .method = arena_copy(&r->arena, from->method),
        .payload = arena_copy(&r->arena, from->payload),
    };
    if (rpc_trace_is_valid(message_trace(m)))
        r->peer.rpc.traceparent = arena_copy(&r->arena, message_trace(m));
    return r->call.method.data != NULL && r->call.payload.data != NULL &&
           behalf_pass_on(&r->arena, m->request->rpc, &r->peer.rpc);
}

static struct remote *make(const struct message *m, const struct node_info *node)
{
    struct remote *r = calloc(1, sizeof *r);
    if (r == NULL)
        return NULL;
    arena_init(&r->arena, 0, 0);
    memcpy(r->name, node->name, strnlen(node->name, STORE_NAME_BYTES_MAX));
    if (fill_in(r, m))
        return r;
    drop(&r->peer);
    return NULL;
}

static void ask(struct ops *ops, struct message *m, const struct node_info *node)
{
    struct remote *r = ops->remotes_n < REMOTES_MAX ? make(m, node) : NULL;
    uint64_t now = ops->fx->now.mono_ns, until = m->request->deadline_ns;
    uint64_t left_ms = until > now ? (until - now) / NS_PER_MS : 0;
    if (r == NULL) {
        request_fail(ops->calls, m, TROUPE_RESOURCE_EXHAUSTED,
                     "too many requests to other nodes are in flight: retry later");
        return;
    }
    node_is_asked(node, &r->peer);
    r->peer.rpc.calls = &r->call;
    r->peer.rpc.calls_n = 1;
    r->peer.rpc.hops = (uint8_t)(m->request->rpc->hops + 1);
    r->peer.rpc.timeout_ms =
        left_ms > 2 * MARGIN_MS ? (uint32_t)(left_ms - MARGIN_MS) : (uint32_t)(left_ms / 2 + 1);
    r->peer.deadline_ns = now + r->peer.rpc.timeout_ms * NS_PER_MS + MARGIN_MS / 2 * NS_PER_MS;
    r->peer.arena = &r->arena;
    r->peer.done = done;
    r->peer.drop = drop;
    r->peer.owner = ops;
    r->m = m;
    m->waiter = &waiter;
    m->kept_in = r;
    ops->remotes_n++;
    relay_ask(ops->members, node->link.via, &r->peer);
}

bool ops__is_for_us(const struct ops *ops, struct troupe_bytes id)
{
    return troupe_bytes_equal(id, troupe_bytes_of("self")) ||
           troupe_bytes_equal(id, troupe_bytes_of(ops->self->config.name));
}

void ops__pass_on(struct ops *ops, struct message *m, bool acts)
{
    struct troupe_bytes id = m->request->rpc->calls[m->index].id;
    const struct node_info *node = members_node(ops->members, nodes_find(&ops->members->nodes, id));
    int len = (int)(id.len < STORE_NAME_BYTES_MAX ? id.len : STORE_NAME_BYTES_MAX);
    if (m->request->from_peer)
        request_fail(ops->calls, m, TROUPE_UNAVAILABLE,
                     "this is node %s, not %.*s, whose address may have changed: retry",
                     ops->self->config.name, len, (const char *)id.data);
    else if (node == NULL)
        request_fail(
            ops->calls, m, TROUPE_NOT_FOUND,
            "there is no node '%.*s': see `troupe members`, or use `self` for the connected node",
            len, (const char *)id.data);
    else if (!node_is_live(node) || node->peer[0] == '\0')
        request_fail(ops->calls, m, TROUPE_UNAVAILABLE, "node %s is gone", node->name);
    else if (acts)
        message_decline(ops->calls, m, TROUPE_FAILED_PRECONDITION,
                        "this method is not forwarded. Call %s directly at %s", node->name,
                        node->address);
    else
        ask(ops, m, node);
}
