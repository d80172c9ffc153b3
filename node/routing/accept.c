/* Requests come in. One of a node of another cluster or protocol, or of a client at the port of the
 * nodes, is told so; the calls of all others are handed out (intake.c). */
#include "cluster/protocol.h"
#include "node/routing/routing_impl.h"

enum { STRANGER_S = 60 }; /* a stranger is logged once in so long */

static bool is_of_our_cluster(const struct router *router, const struct runtime_request *r)
{
    return troupe_bytes_equal(r->rpc->cluster_uid, troupe_bytes_of(router->self->cluster_uid));
}

/* Nodes come and go, and addresses are used again, also by other clusters: what a node of another
 * one asks for is not executed here. A node of another protocol cannot register, but it may have
 * been paused during the upgrade, and would forward its clients' calls even without a lease. */
static bool is_of_a_stranger(const struct router *router, const struct runtime_request *r)
{
    return r->from_peer && r->reply.results_n > 0 &&
           (!is_of_our_cluster(router, r) || r->rpc->protocol != CLUSTER_PROTOCOL);
}

/* Returns what a stranger is told. Who comes with no uid at all is no node: somebody has taken the
 * wrong port. */
static struct troupe_bytes stranger_text(const struct router *router, struct runtime_request *r)
{
    static const char other[] = "not executed: this is a node of another cluster";
    if (is_of_our_cluster(router, r))
        return troupe_bytes_of("not executed: the calling node speaks another cluster protocol: "
                               "stop it, and start it with the release that the cluster runs");
    if (r->rpc->cluster_uid.len > 0)
        return troupe_bytes_of(other);
    const char *text = arena_printf(
        r->arena, "not executed: this is the peer port (peer-listen); clients must connect to %s",
        router->self->config.address);
    return troupe_bytes_of(text != NULL ? text : other);
}

static void tell_of_stranger(struct router *router, const struct runtime_request *r)
{
    char uid[STORE_UID_BYTES + 1], n[LOG_NUMBER_BYTES];
    size_t len =
        r->rpc->cluster_uid.len < STORE_UID_BYTES ? r->rpc->cluster_uid.len : STORE_UID_BYTES;
    if (len > 0)
        memcpy(uid, r->rpc->cluster_uid.data, len);
    uid[len] = '\0';
    router->stranger_told_ns = router->fx->now.mono_ns;
    if (is_of_our_cluster(router, r)) {
        log_add(router->fx, RUNTIME_WARN, "rejected requests from a node of another protocol",
                "so_far", log_number(n, router->strangers_n), NULL);
        return;
    }
    log_add(router->fx, RUNTIME_WARN,
            len > 0 ? "rejected requests from a node of another cluster"
                    : "rejected client requests on the peer port (peer-listen)",
            "its_cluster", uid, "so_far", log_number(n, router->strangers_n), NULL);
}

static void refuse_stranger(struct router *router, struct runtime_request *r)
{
    bool early = router->self->cluster_uid[0] == '\0';
    r->reply = (struct rpc_reply){
        .status = early ? TROUPE_UNAVAILABLE : TROUPE_FAILED_PRECONDITION,
        .message = early ? troupe_bytes_of("not executed: the node has not registered yet")
                         : stranger_text(router, r),
    };
    router->strangers_n += !early;
    if (!early && (router->stranger_told_ns == 0 ||
                   router->fx->now.mono_ns - router->stranger_told_ns > STRANGER_S * NS_PER_S))
        tell_of_stranger(router, r);
    request_send_off(router->calls, r);
}

/* Counts a request's time on the link, where a cut can hold it until its retry was rejected. A
 * short time may be the clocks' drift, and no request for this run was sent before it began. */
static void count_time_on_link(const struct effects *fx, struct runtime_request *r)
{
    const uint64_t drift_ms = 250;
    uint64_t sent_ms = r->rpc->sent_ms, arrived_ms = r->arrived_ns / NS_PER_MS;
    if (sent_ms > fx->opened_ns / NS_PER_MS && sent_ms < arrived_ms &&
        arrived_ms - sent_ms >= drift_ms)
        r->arrived_ns = sent_ms * NS_PER_MS;
}

void request_accept(struct router *router, struct runtime_request *r)
{
    if (is_of_a_stranger(router, r) &&
        !promise_is_for_predecessor(router->ownership_part, r->rpc)) {
        refuse_stranger(router, r);
        return;
    }
    size_t n = r->reply.results_n, refused = n - r->pending;
    calls_count(router->calls, n, refused);
    if (r->arrived_ns == 0)
        r->arrived_ns = effects_arrival_ns(router->fx);
    if (r->from_peer) {
        count_time_on_link(router->fx, r);
        r->from_entity = r->rpc->from_entity;
    }
    r->losses_n = router->ownership->losses_n;
    r->deadline_ns = router->fx->now.mono_ns + r->rpc->timeout_ms * NS_PER_MS;
    if (r->pending == 0) {
        request_send_off(router->calls, r);
        return;
    }
    r->pending++; /* so that it cannot finish while its calls are being handed out */
    bool all = intake__take(router, r);
    if (all && --r->pending == 0) {
        request_send_off(router->calls, r);
        return;
    }
    if (!request_start_deadline(router->calls, r)) /* without a deadline nothing may wait */
        request_expire(router, r);
}

void request__handed_out(struct router *router, struct runtime_request *r)
{
    INVARIANT(r->pending > 0 && !intake__has(r));
    if (--r->pending == 0)
        request_send_off(router->calls, r);
}
