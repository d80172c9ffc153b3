/* Calls of clients to the nodes of a test cluster. */
#include <stdio.h>
#include <string.h>

#include "cluster/protocol.h"
#include "proto/transaction.h"
#include "sdk/testkit/cluster/impl.h"

void testcluster_put_caller(struct rpc_request *rpc, const struct troupe_caller *caller)
{
    bool secret = caller->proof == TROUPE_PROOF_SECRET; /* which has a name only in the ACL */
    rpc->caller = troupe_bytes_of(secret ? "@secret" : caller->name == NULL ? "" : caller->name);
    rpc->proof = (uint8_t)caller->proof;
    rpc->claims = troupe_bytes_of(caller->claims == NULL ? "" : caller->claims);
    rpc->through = troupe_bytes_of(caller->through == NULL ? "" : caller->through);
}

static void bypass_policy(struct testcluster_peer *p, size_t i)
{
    p->request.calls[i].access = ACCESS_BYPASS;
    if (!rpc_call_is_transaction(&p->rpc.calls[i]))
        return;
    uint8_t *marks = arena_alloc(&p->arena, RPC_TRANSACTION_CALLS_MAX);
    INVARIANT(marks != NULL);
    p->request.calls[i].inner_access = memset(marks, ACCESS_BYPASS, RPC_TRANSACTION_CALLS_MAX);
}

/* Recognizes a forwarded call by its sequence number and method. */
void testcluster__mark_trusted(const struct testcluster *t, struct testcluster_peer *p)
{
    for (struct list *at = t->peers.next; t->has_trusted && at != &t->peers; at = at->next) {
        const struct testcluster_peer *client = LIST_ENTRY(at, struct testcluster_peer, link);
        for (size_t i = 0; client->is_trusted && client->done_ns == 0 && i < p->rpc.calls_n; i++) {
            const struct rpc_call *trusted = &client->rpc.calls[0], *call = &p->rpc.calls[i];
            if (call->sequence == trusted->sequence &&
                troupe_bytes_equal(call->method, trusted->method))
                bypass_policy(p, i);
        }
    }
}

struct testcluster_peer *testcluster_begin(struct testcluster *t, uint32_t n,
                                           struct rpc_call *calls, size_t calls_n,
                                           uint32_t timeout_ms)
{
    struct rpc_request rpc = {.timeout_ms = timeout_ms,
                              .client = t->client != 0 ? t->client : 77,
                              .acked = t->acked,
                              .traceparent =
                                  troupe_bytes_of(t->traceparent == NULL ? "" : t->traceparent),
                              .calls = calls,
                              .calls_n = calls_n};
    if (t->caller != NULL && !t->caller->on_behalf)
        testcluster_put_caller(&rpc, t->caller);
    if (t->as_node) {
        rpc.cluster_uid = troupe_bytes_of(t->cluster_uid);
        rpc.protocol = CLUSTER_PROTOCOL;
    }
    struct testcluster_peer *p = testcluster__peer_new(t, &rpc);
    p->is_client = true;
    if (t->trusts) {
        INVARIANT(calls_n == 1);
        p->is_trusted = t->has_trusted = true;
        bypass_policy(p, 0);
    }
    p->request.from_peer = t->as_node;
    p->request.from_entity = t->caller != NULL && t->caller->on_behalf;
    p->request.speaker = t->speaker;
    p->in = n;
    testcluster__step(t, n,
                      &(struct runtime_event){.type = RUNTIME_REQUEST, .u.request = &p->request});
    return p;
}

const struct rpc_reply *testcluster_answered(const struct testcluster_peer *p)
{
    return p->done_ns == 0 ? NULL : &p->request.reply;
}

void testcluster_end(struct testcluster_peer *p)
{
    INVARIANT(p->done_ns != 0);
    testcluster__peer_free(p);
}

void testcluster_send(struct testcluster *t, uint32_t n, const char *kind, const char *id,
                      const char *method, uint64_t sequence, uint32_t timeout_ms)
{
    struct rpc_call call = {.kind = troupe_bytes_of(kind),
                            .id = troupe_bytes_of(id),
                            .method = troupe_bytes_of(method),
                            .sequence = sequence};
    testcluster_begin(t, n, &call, 1, timeout_ms);
}

struct testcluster_answer testcluster_call(struct testcluster *t, uint32_t n, const char *kind,
                                           const char *id, const char *method,
                                           struct troupe_bytes payload, uint64_t sequence,
                                           uint32_t timeout_ms)
{
    static uint8_t kept[1 << 20];
    struct rpc_call call = {.kind = troupe_bytes_of(kind),
                            .id = troupe_bytes_of(id),
                            .method = troupe_bytes_of(method),
                            .payload = payload,
                            .sequence = sequence};
    uint64_t begun_ns = t->now.mono_ns;
    struct testcluster_peer *p = testcluster_begin(t, n, &call, 1, timeout_ms);
    while (p->done_ns == 0) {
        bool more = testcluster_once(t, t->now.mono_ns + 3600000 * TESTCLUSTER_MS);
        INVARIANT(more);
    }
    const struct rpc_result *r = &p->request.reply.results[0];
    struct testcluster_answer answer = {.status = (enum troupe_status)r->status,
                                        .ack = (enum troupe_ack)r->ack,
                                        .took_ns = t->now.mono_ns - begun_ns};
    INVARIANT(r->payload.len <= sizeof kept);
    if (r->payload.len > 0)
        memcpy(kept, r->payload.data, r->payload.len);
    answer.payload = troupe_bytes(kept, r->payload.len);
    if (r->owner != NULL)
        snprintf(answer.owner, sizeof answer.owner, "%.*s", (int)r->owner->node.len,
                 (const char *)r->owner->node.data);
    snprintf(answer.message, sizeof answer.message, "%.*s", (int)r->message.len,
             (const char *)r->message.data);
    if (t->trace && r->status != TROUPE_OK)
        printf("%s/%s %s at %s: %d %.*s\n", kind, id, method, t->nodes[n].name, r->status,
               (int)r->message.len, (const char *)r->message.data);
    testcluster__peer_free(p);
    return answer;
}
