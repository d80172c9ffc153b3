/* Shared by the files of the test cluster: pending events and requests. */
#ifndef TROUPE_SDK_TESTKIT_CLUSTER_IMPL_H
#define TROUPE_SDK_TESTKIT_CLUSTER_IMPL_H

#include "common/base/invariant.h"
#include "sdk/testkit/cluster/testcluster.h"

enum testcluster_what {
    TESTCLUSTER_FRAME,
    TESTCLUSTER_STORE, /* a request arrives there */
    TESTCLUSTER_STORE_ANSWER,
    TESTCLUSTER_REQUEST,
    TESTCLUSTER_PEER_ANSWER,
    TESTCLUSTER_WORKER,
    TESTCLUSTER_CLOSE_DEAD, /* of a run that was killed with requests on their way to the store */
};

struct testcluster_event {
    struct testcluster_event *next;
    uint64_t at_ns;
    enum testcluster_what what;
    uint32_t node, run;
    struct runtime_frame *frame;
    const char *speaker; /* who has sent it */
    struct store_request *store;
    struct testcluster_fate fate; /* of that */
    struct runtime *dead;
    struct testcluster_peer *peer;
    struct worker_frame *worker;
    bool is_held; /* until testcluster_release */
};

/* A request on its way between two nodes, or from a client. */
struct testcluster_peer {
    struct runtime_request request;
    struct arena arena;
    struct rpc_request rpc;
    struct list link; /* in testcluster.peers */
    bool is_client;
    bool is_trusted;                 /* a client's call that bypasses policies */
    struct runtime_peer_request *of; /* NULL: a client's, or of a node that is no more */
    uint32_t from, from_run;
    uint32_t in;                /* the node that has it now, or TESTCLUSTER_NODES_MAX */
    uint64_t done_ns;           /* 0 = not yet */
    const struct runtime *dead; /* the killed run that had it, until that is closed; or NULL */
    bool over;                  /* nobody else needs it */
};

/* ---- testcluster.c ---- */

void testcluster__push(struct testcluster *t, struct testcluster_event event);
/* The node is told, and what it wants done then is done. */
void testcluster__step(struct testcluster *t, uint32_t n, const struct runtime_event *event);

/* ---- calls.c ---- */

/* Exempts the calls of trusted clients from policies, as the ACL of each node would. */
void testcluster__mark_trusted(const struct testcluster *t, struct testcluster_peer *p);

/* ---- store.c ---- */

struct store *testcluster__open_store(struct testcluster *t);
void testcluster__send_store(struct testcluster *t, uint32_t n, struct store_request *r);
/* The request of the event has arrived there. */
void testcluster__take_store(struct testcluster *t, const struct testcluster_event *e);

/* ---- wire.c ---- */

bool testcluster__can_reach(const struct testcluster *t, uint32_t from, uint32_t to);
void testcluster__send_frames(struct testcluster *t, uint32_t n, struct runtime_frame *f);
void testcluster__send_peers(struct testcluster *t, uint32_t n, struct runtime_peer_request *r);
void testcluster__take_replies(struct testcluster *t, uint32_t n, struct runtime_request *r);
/* With a copy of the request. */
struct testcluster_peer *testcluster__peer_new(struct testcluster *t,
                                               const struct rpc_request *rpc);
void testcluster__peer_free(struct testcluster_peer *p);
/* Node n hears then that its request has ended so; 0: with the answer that it has. */
void testcluster__peer_fails(struct testcluster *t, uint32_t n, struct testcluster_peer *p,
                             uint64_t at_ns, int error);

#endif
