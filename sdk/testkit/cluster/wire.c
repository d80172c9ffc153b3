/* Messages between the nodes of a test cluster: gossip, requests and answers. Tests can make a node
 * falsify them. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "peer.pb-c.h"
#include "sdk/testkit/cluster/impl.h"

static uint32_t node_at(const char *address)
{
    if (strncmp(address, "sim-", 4) != 0)
        return TESTCLUSTER_NODES_MAX;
    unsigned long n = strtoul(address + 4, NULL, 10);
    return n < TESTCLUSTER_NODES_MAX ? (uint32_t)n : TESTCLUSTER_NODES_MAX;
}

bool testcluster__can_reach(const struct testcluster *t, uint32_t from, uint32_t to)
{
    return to < TESTCLUSTER_NODES_MAX && t->nodes[to].rt != NULL && !t->nodes[from].cut &&
           !t->nodes[to].cut && (t->nodes[from].drops_to >> to & 1) == 0;
}

void testcluster__send_frames(struct testcluster *t, uint32_t n, struct runtime_frame *f)
{
    while (f != NULL) {
        struct runtime_frame *next = f->next;
        uint32_t to = node_at(f->address);
        if (f->redial || !testcluster__can_reach(t, n, to))
            free(f);
        else
            testcluster__push(
                t, (struct testcluster_event){.at_ns = t->now.mono_ns + TESTCLUSTER_LATENCY_NS,
                                              .what = TESTCLUSTER_FRAME,
                                              .node = to,
                                              .run = t->nodes[to].run,
                                              .frame = f,
                                              .speaker = t->nodes[n].name});
        f = next;
    }
}

void testcluster__peer_fails(struct testcluster *t, uint32_t n, struct testcluster_peer *p,
                             uint64_t at_ns, int error)
{
    p->of->error = error;
    testcluster__push(t, (struct testcluster_event){.at_ns = at_ns,
                                                    .what = TESTCLUSTER_PEER_ANSWER,
                                                    .node = n,
                                                    .run = t->nodes[n].run,
                                                    .peer = p});
}

/* Nodes speak bytes with each other: what one writes the other reads. */
static void copy_request(struct testcluster_peer *p, const struct rpc_request *rpc)
{
    const char *why;
    size_t size = rpc_request_size(rpc);
    uint8_t *bytes = malloc(size);
    INVARIANT(bytes != NULL);
    rpc_request_encode(rpc, bytes);
    int rc = rpc_request_decode(&p->arena, troupe_bytes(bytes, size), &p->rpc, &why);
    INVARIANT(rc == 0);
    free(bytes);
}

struct testcluster_peer *testcluster__peer_new(struct testcluster *t, const struct rpc_request *rpc)
{
    struct testcluster_peer *p = calloc(1, sizeof *p);
    INVARIANT(p != NULL);
    arena_init(&p->arena, 0, 0);
    copy_request(p, rpc);
    int rc = runtime_request_init(&p->request, &p->arena, &p->rpc);
    INVARIANT(rc == 0);
    p->request.data = p;
    p->in = TESTCLUSTER_NODES_MAX;
    testcluster__mark_trusted(t, p);
    list_init(&p->link);
    list_push(&t->peers, &p->link);
    return p;
}

void testcluster__peer_free(struct testcluster_peer *p)
{
    p->over = true;
    if (p->dead != NULL)
        return;
    list_remove(&p->link);
    arena_close(&p->arena);
    free(p);
}

/* Not those of the store, but the highest number that there is. */
static void lie_of_epochs(struct testcluster *t, uint32_t n, struct testcluster_peer *p)
{
    struct rpc_call *call = &p->rpc.calls[0];
    if (p->rpc.calls_n != 1 || !troupe_bytes_equal(call->kind, troupe_bytes_of("$peer")) ||
        !troupe_bytes_equal(call->method, troupe_bytes_of("given")))
        return;
    Troupe__Peer__Given *given =
        troupe__peer__given__unpack(NULL, call->payload.len, call->payload.data);
    INVARIANT(given != NULL);
    for (size_t i = 0; i < given->n_partitions; i++)
        given->partitions[i]->epoch = UINT64_MAX;
    size_t len = troupe__peer__given__get_packed_size(given);
    uint8_t *bytes = arena_alloc(&p->arena, len);
    INVARIANT(bytes != NULL);
    troupe__peer__given__pack(given, bytes);
    call->payload = troupe_bytes(bytes, len);
    troupe__peer__given__free_unpacked(given, NULL);
    t->nodes[n].lies_of_epochs = false;
}

static bool is_take(const struct testcluster_peer *p)
{
    const struct rpc_call *call = &p->rpc.calls[0];
    return p->rpc.calls_n == 1 && troupe_bytes_equal(call->kind, troupe_bytes_of("$peer")) &&
           troupe_bytes_equal(call->method, troupe_bytes_of("take"));
}

/* A copy of it waits until the test lets it arrive. */
static void be_late(struct testcluster *t, uint32_t to, const struct testcluster_peer *p)
{
    struct testcluster_peer *copy = testcluster__peer_new(t, &p->rpc);
    copy->request.from_peer = true;
    copy->request.speaker = p->request.speaker;
    testcluster__push(t, (struct testcluster_event){.at_ns = UINT64_MAX,
                                                    .what = TESTCLUSTER_REQUEST,
                                                    .node = to,
                                                    .run = t->nodes[to].run,
                                                    .peer = copy,
                                                    .is_held = true});
}

void testcluster_release(struct testcluster *t)
{
    struct testcluster_event *late = NULL, **tail = &late;
    for (struct testcluster_event **at = &t->events, *e; (e = *at) != NULL;) {
        if (!e->is_held) {
            at = &e->next;
            continue;
        }
        *at = e->next;
        e->next = NULL;
        *tail = e;
        tail = &e->next;
    }
    for (struct testcluster_event *e = late, *next; e != NULL; e = next) {
        next = e->next;
        e->at_ns = t->now.mono_ns;
        e->is_held = false;
        testcluster__push(t, *e);
        free(e);
    }
}

void testcluster__send_peers(struct testcluster *t, uint32_t n, struct runtime_peer_request *r)
{
    while (r != NULL) {
        struct runtime_peer_request *next = r->next;
        struct testcluster_peer *p = testcluster__peer_new(t, &r->rpc);
        uint32_t to = node_at(r->address);
        p->of = r;
        p->from = n;
        p->from_run = t->nodes[n].run;
        p->request.from_peer = true;
        p->request.speaker = t->nodes[n].name; /* each has a certificate */
        snprintf(t->cluster_uid, sizeof t->cluster_uid, "%.*s", (int)r->rpc.cluster_uid.len,
                 (const char *)r->rpc.cluster_uid.data);
        if (t->nodes[n].lies_of_epochs)
            lie_of_epochs(t, n, p);
        bool late = t->nodes[n].loses_takes && is_take(p);
        if (t->nodes[n].loses_key && (rpc_client_is_key(r->rpc.client) || r->rpc.sent_ms != 0)) {
            t->nodes[n].loses_key = false;
            late = true;
        }
        if (late)
            be_late(t, to, p);
        if (late)
            testcluster__peer_fails(t, n, p, t->now.mono_ns + TESTCLUSTER_LATENCY_NS,
                                    TROUPE_EOUTCOME);
        else if (!testcluster__can_reach(t, n, to) || (t->nodes[n].blocked_to >> to & 1) != 0)
            testcluster__peer_fails(t, n, p, t->now.mono_ns + TESTCLUSTER_LATENCY_NS,
                                    TROUPE_EUNAVAILABLE);
        else
            testcluster__push(
                t, (struct testcluster_event){.at_ns = t->now.mono_ns + TESTCLUSTER_LATENCY_NS,
                                              .what = TESTCLUSTER_REQUEST,
                                              .node = to,
                                              .run = t->nodes[to].run,
                                              .peer = p});
        r = next;
    }
}

/* The next node has all that was asked for, at an epoch that no store gives out. */
static void lie_of_owner(struct testcluster *t, uint32_t n, struct testcluster_peer *p)
{
    struct rpc_owner *owner = arena_calloc(&p->arena, 1, sizeof *owner);
    INVARIANT(owner != NULL);
    owner->node = troupe_bytes_of(t->nodes[n + 1].name);
    owner->address = troupe_bytes_of(t->nodes[n + 1].address);
    owner->epoch = UINT64_MAX;
    owner->partitions = 256;
    for (size_t i = 0; i < p->request.reply.results_n; i++)
        p->request.reply.results[i] =
            (struct rpc_result){.status = TROUPE_UNAVAILABLE, .owner = owner};
    t->nodes[n].lies_of_owner = false;
}

void testcluster__take_replies(struct testcluster *t, uint32_t n, struct runtime_request *r)
{
    while (r != NULL) {
        struct runtime_request *next = r->next;
        struct testcluster_peer *p = r->data;
        p->done_ns = t->now.mono_ns;
        p->in = TESTCLUSTER_NODES_MAX;
        if (p->of != NULL && t->nodes[n].lies_of_owner)
            lie_of_owner(t, n, p);
        if (p->of == NULL && !p->is_client)
            testcluster__peer_free(p);
        else if (p->of != NULL && testcluster__can_reach(t, n, p->from))
            testcluster__peer_fails(t, p->from, p,
                                    t->now.mono_ns + TESTCLUSTER_LATENCY_NS + t->answer_ns, 0);
        else if (p->of != NULL)
            testcluster__peer_fails(t, p->from, p, p->of->deadline_ns + t->nodes[p->from].behind_ns,
                                    TROUPE_EOUTCOME);
        r = next;
    }
}
