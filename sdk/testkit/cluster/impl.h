/* What the files of the troop share: events on their way, and requests. */
#ifndef TROUPE_SDK_TESTKIT_CLUSTER_IMPL_H
#define TROUPE_SDK_TESTKIT_CLUSTER_IMPL_H

#include "common/base/invariant.h"
#include "sdk/testkit/cluster/testcluster.h"

enum troop_what {
    TROOP_FRAME,
    TROOP_STORE, /* a request arrives there */
    TROOP_STORE_ANSWER,
    TROOP_REQUEST,
    TROOP_PEER_ANSWER,
    TROOP_WORKER,
    TROOP_BURIAL, /* of a run that was killed with requests on their way to the store */
};

struct troop_event {
    struct troop_event *next;
    uint64_t at_ns;
    enum troop_what what;
    uint32_t node, run;
    struct runtime_frame *frame;
    const char *speaker; /* who has sent it */
    struct store_request *store;
    struct troop_fate fate; /* of that */
    struct runtime *dead;
    struct troop_peer *peer;
    struct worker_frame *worker;
    bool is_held; /* until troop_release */
};

/* A request on its way between two nodes, or from a client. */
struct troop_peer {
    struct runtime_request request;
    struct arena arena;
    struct rpc_request rpc;
    struct list link; /* in troop.peers */
    bool is_client;
    struct runtime_peer_request *of; /* NULL: a client's, or of a node that is no more */
    uint32_t from, from_run;
    uint32_t in;                /* the node that has it now, or TROOP_NODES_MAX */
    uint64_t done_ns;           /* 0 = not yet */
    const struct runtime *dead; /* had it when it was killed, and is not buried yet; or NULL */
    bool over;                  /* nobody else needs it */
};

/* ---- testcluster.c ---- */

void troop__push(struct troop *t, struct troop_event event);
/* The node is told, and what it wants done then is done. */
void troop__step(struct troop *t, uint32_t n, const struct runtime_event *event);

/* ---- store.c ---- */

struct store *troop__open_store(struct troop *t);
void troop__send_store(struct troop *t, uint32_t n, struct store_request *r);
/* The request of the event has arrived there. */
void troop__take_store(struct troop *t, const struct troop_event *e);

/* ---- wire.c ---- */

bool troop__can_reach(const struct troop *t, uint32_t from, uint32_t to);
void troop__send_frames(struct troop *t, uint32_t n, struct runtime_frame *f);
void troop__send_peers(struct troop *t, uint32_t n, struct runtime_peer_request *r);
void troop__take_replies(struct troop *t, uint32_t n, struct runtime_request *r);
/* With a copy of the request. */
struct troop_peer *troop__peer_new(struct troop *t, const struct rpc_request *rpc);
void troop__peer_free(struct troop_peer *p);
/* Node n hears then that its request has ended so; 0: with the answer that it has. */
void troop__peer_fails(struct troop *t, uint32_t n, struct troop_peer *p, uint64_t at_ns,
                       int error);

#endif
