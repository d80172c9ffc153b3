/* Requests on their way in. A batch may have 4,096 calls, and a handler takes as long as it likes;
 * meanwhile nothing else happens on this node. So when the turn has no more time (turn.h), the
 * calls that are left wait here for the next one. They go first then: requests are handed out in
 * the order in which they came, and the calls of one in theirs.
 *
 * Questions to the node itself and what nodes tell each other pass all of that: an operator wants
 * to know what keeps the node busy while it is, and promises and partitions on their way cannot
 * wait behind calls. Only messages of entities keep their place, as their order counts. */
#include "node/routing/routing_impl.h"

/* Whether all of its calls have been handed out now. */
static bool hand_out(struct router *router, struct runtime_request *r, enum turn_work work)
{
    size_t n = r->reply.results_n;
    r->handed_n += route__requests(router, r->calls + r->handed_n, n - r->handed_n, work);
    INVARIANT(r->handed_n <= n);
    return r->handed_n == n;
}

static bool asks_node(const struct rpc_call *call)
{
    if (call->kind.len == 0 || call->kind.data[0] != '$')
        return false;
    if (rpc_call_is_for_peer(call))
        return peer_methods[peer_method_of(call)].priority == PEER_URGENT;
    return troupe_bytes_equal(call->kind, troupe_bytes_of("$node"));
}

/* A call of an entity beside a question keeps the request in its place. */
static bool is_urgent(const struct runtime_request *r)
{
    size_t i = 0;
    while (i < r->reply.results_n && asks_node(&r->rpc->calls[i]))
        i++;
    return i == r->reply.results_n;
}

bool intake__take(struct router *router, struct runtime_request *r)
{
    bool waits = calls_have_retried(router->calls) || !list_is_empty(&router->intake);
    if (is_urgent(r)) {
        if (hand_out(router, r, TURN_QUESTIONS))
            return true;
    } else if (!waits && hand_out(router, r, TURN_CALLS)) {
        return true;
    }
    list_push(&router->intake, &r->intake_link);
    return false;
}

void intake__forget(struct runtime_request *r)
{
    list_remove(&r->intake_link);
}

bool intake__has(const struct runtime_request *r)
{
    return !list_is_empty(&r->intake_link);
}

bool intake_is_empty(const struct router *router)
{
    return list_is_empty(&router->intake);
}

void intake_go_on(struct router *router)
{
    while (!list_is_empty(&router->intake)) {
        struct runtime_request *r =
            LIST_ENTRY(router->intake.next, struct runtime_request, intake_link);
        if (!hand_out(router, r, TURN_CALLS))
            return;
        list_remove(&r->intake_link);
        request__handed_out(router, r);
    }
}
