/* A few nodes in one process, for scenarios: the real runtimes on one memory store, in virtual
 * time, over a network that takes a millisecond and loses nothing but what a test cuts. The way to
 * the store can be slow, lose requests and answers, and outlive the node that has sent them. A test
 * tells a scenario and looks at each step of it; what goes wrong by itself, by dice, is the
 * business of whoever sets on_store (tests/sim/fixtures/single.h), and of the cluster's simulator.
 */
#ifndef TROUPE_SDK_TESTKIT_CLUSTER_TESTCLUSTER_H
#define TROUPE_SDK_TESTKIT_CLUSTER_TESTCLUSTER_H

#include "common/base/list.h"
#include "node/runtime/runtime.h"
#include "rpc.pb-c.h"
#include "status.pb-c.h"
#include "storage/memory/memory.h"

#define TESTCLUSTER_MS UINT64_C(1000000)

#define TESTCLUSTER_NEVER UINT64_MAX

enum {
    TESTCLUSTER_NODES_MAX = 8,
    TESTCLUSTER_LATENCY_NS = 1000000,
    TESTCLUSTER_HASTY_MAX = 1000,
    TESTCLUSTER_LOCK_MS = 400,  /* a save waits for a locked row, before it goes around it */
    TESTCLUSTER_SAVE_MS = 5000, /* a longer save fails after this time, without effect */
};

struct testcluster_event;
struct testcluster;

/* What becomes of a request to the store. All 0: it takes effect at once, and its answer is there
 * TESTCLUSTER_LATENCY_NS later. */
struct testcluster_fate {
    uint64_t to_ns; /* how long it is on its way there */
    uint64_t
        orphan_ns; /* extra delay if its node is killed meanwhile; TESTCLUSTER_NEVER: it is lost */
    bool lost;     /* on its way: it has no effect */
    bool refused;  /* the store cannot do it: see store_request.refused */
    int error;     /* reported to the node in place of the real result; 0: the real result */
    uint64_t back_ns; /* extra delay of the answer; TESTCLUSTER_NEVER: until testcluster_release */
};

struct testcluster_node {
    struct runtime *rt; /* NULL: down */
    uint32_t run;       /* grows with each start: what is meant for an earlier one gets lost */
    char name[16], address[32], gossip[32], peer[32];
    uint32_t weight;
    uint32_t outage_grace_ms, lease_ttl_ms, members_max; /* 0: the default */
    bool outage_fence;
    enum store_fate believes;               /* of whoever holds its name, and of who is down */
    bool misjudges;                         /* … and of all others, too */
    bool believes_own;                      /* … of whoever holds its name, and nobody else */
    const struct troupe_kind *const *kinds; /* NULL: the test cluster's */
    size_t kinds_n;
    uint64_t wake_ns;
    uint64_t behind_ns;     /* total time for which CLOCK_BOOTTIME has stood still */
    int64_t wall_offset_ms; /* how far its wall clock is ahead */
    enum runtime_phase phase;
    uint32_t hasty;      /* wakes at once in a row */
    bool paused;         /* SIGSTOP: what comes in waits */
    bool cut;            /* from all the others: neither gossip nor requests */
    uint32_t drops_to;   /* bits of nodes: nothing that it sends reaches them */
    uint32_t blocked_to; /* bits of nodes: its requests to them fail, but its replies arrive */
    bool store_cut;      /* from the store */
    bool saves_cut;      /* … for saves only */
    bool unaware;        /* of a failover: no answer tells of a server */
    uint64_t misled;     /* bits of operations: they reach the deposed server */
    uint32_t redials;    /* how often it has asked for new connections … */
    bool redials_lead;   /* … and whether these lead to the one that has succeeded it */
    bool loses_takes;    /* delays the Take requests that it sends: see testcluster_release */
    bool loses_key;      /* delays its next request with an idempotency key in the same way */
    uint64_t doubtful;   /* bits of operations: done, but nobody tells it */
    bool lies_of_owner;  /* its next answer to a node: not executed, another has it, for ever */
    bool lies_of_epochs; /* the next partitions that it gives bear the highest number */
    enum troupe_status refuses; /* with it, requests of other nodes, as a whole; 0 = it does not */
};

struct testcluster {
    struct runtime_time now;
    struct store *store;
    struct store *deposed; /* a server that it has succeeded, and that lives; or NULL */
    struct testcluster_node nodes[TESTCLUSTER_NODES_MAX];
    struct testcluster_event *events; /* by time */
    struct list peers;                /* requests on their way, or with a node */
    struct runtime_effects fx;
    const struct troupe_kind *const *kinds;
    size_t kinds_n;
    uint64_t incarnation;
    uint64_t handoff_bytes_per_s;             /* of nodes that start; 0: no limit */
    uint64_t warm_entities_max, entities_max; /* likewise; see runtime_config */
    uint32_t load_keys_max, loads_in_flight_max;
    bool warm_off;
    uint64_t load_ns, owners_ns, transfer_ns; /* what these take longer */
    uint64_t answer_ns;                       /* … and answers of nodes to each other */
    bool as_node;                          /* calls come from another node, as on the peer port */
    const char *speaker;                   /* … which has that node's certificate; NULL: none */
    char cluster_uid[STORE_UID_BYTES + 1]; /* as in the last request of a node */
    uint64_t save_ns;                      /* … and commits */
    uint64_t row_ns;                       /* … for each of their rows */
    uint64_t saves_fail;                   /* so many of the next commits do, without effect */
    struct {
        enum store_op op;
        uint32_t n; /* so many of the next requests of this kind … */
        struct testcluster_fate fate;
    } fault;
    const char *locked; /* see testcluster_lock */
    uint64_t client;    /* of the next requests of clients; 0: a default */
    uint64_t acked;     /* of the next requests of clients; see rpc.h */
    /* Each may be NULL: when a node sends a request to the store, before a node is opened, before
     * its first step, and when it has told what it wants done (fx). */
    void (*on_store)(struct testcluster *t, uint32_t n, const struct store_request *request,
                     struct testcluster_fate *fate);
    void (*tune)(struct testcluster *t, uint32_t n, struct runtime_config *config);
    void (*opened)(struct testcluster *t, uint32_t n);
    void (*collected)(struct testcluster *t, uint32_t n);
    /* Takes a frame for a worker of the node, to free it. NULL: the node has none. */
    void (*on_worker)(struct testcluster *t, uint32_t n, struct worker_frame *frame);
    void *worker_data; /* for on_worker */
    void *data;        /* theirs */
    bool store_down;
    bool trace; /* the runtimes' log, to stdout */
    const struct troupe_caller
        *caller;      /* of clients' calls, as authentication would find him; NULL: nobody. With
                         on_behalf the calls are an entity's, and name their caller themselves. */
    bool trusts;      /* clients' calls bypass policies; only for requests of one call */
    bool has_trusted; /* private: there was such a call */
    const char *traceparent; /* of clients' calls; NULL: none */
    uint64_t spent_ns;       /* by handlers, in the step under way: they may add to it */
    uint64_t forwarded;      /* peer requests delivered */
};

/* Makes the request that caller's own. */
void testcluster_put_caller(struct rpc_request *rpc, const struct troupe_caller *caller);

void testcluster_open(struct testcluster *t, const struct troupe_kind *const *kinds,
                      size_t kinds_n);
/* The store fails over to what it was when store_memory_keep was called, and the server before
 * lives on, as t->deposed. */
void testcluster_depose(struct testcluster *t);
void testcluster_close(struct testcluster *t);
/* Node n begins, or begins again. */
void testcluster_start(struct testcluster *t, uint32_t n);
/* SIGTERM; it goes down by itself when it is done. */
void testcluster_stop(struct testcluster *t, uint32_t n);
/* kill -9. */
void testcluster_crash(struct testcluster *t, uint32_t n);
void testcluster_run(struct testcluster *t, uint64_t ms);
/* The next thing that is due until then. False: there is none, and it is then now. */
bool testcluster_once(struct testcluster *t, uint64_t until_ns);
/* Node n does what there is to do now. */
void testcluster_wake(struct testcluster *t, uint32_t n);
/* Does what steps of its runtime (runtime_step) have come to. */
void testcluster_collect(struct testcluster *t, uint32_t n);
/* For runtime_config.clock_ns, with the test cluster as its data: time goes on while handlers spend
 * it. */
uint64_t testcluster_clock(void *tc);
/* Runs until the condition holds; whether it does within so many ms. */
bool testcluster_until(struct testcluster *t, bool (*condition)(struct testcluster *t, uint32_t n),
                       uint32_t n, uint64_t ms);

/* One call, run until it is answered; the payload is valid until the next call. timeout_ms at
 * most. */
struct testcluster_answer {
    enum troupe_status status;
    enum troupe_ack ack;
    struct troupe_bytes payload;
    char owner[STORE_NAME_BYTES_MAX + 1];
    char message[512];
    uint64_t took_ns;
};
struct testcluster_answer testcluster_call(struct testcluster *t, uint32_t n, const char *kind,
                                           const char *id, const char *method,
                                           struct troupe_bytes payload, uint64_t sequence,
                                           uint32_t timeout_ms);
/* A call without a payload whose answer nobody waits for. */
void testcluster_send(struct testcluster *t, uint32_t n, const char *kind, const char *id,
                      const char *method, uint64_t sequence, uint32_t timeout_ms);
/* A worker of node n says this, or something befalls it, at that time; *frame is freed then. */
void testcluster_hear_worker(struct testcluster *t, uint32_t n, struct worker_frame *frame,
                             uint64_t at_ns);
/* What is held up arrives now: answers of the store, and what was on a connection that was given up
 * (its sender was told so at once). */
void testcluster_release(struct testcluster *t);
/* Somebody locks the rows of all entities whose id begins so; NULL: none. */
void testcluster_lock(struct testcluster *t, const char *prefix);
void testcluster_stats(struct testcluster *t, uint32_t n, struct runtime_stats *stats);

/* A request of many calls that is on its way, or answered. */
struct testcluster_peer;
struct testcluster_peer *testcluster_begin(struct testcluster *t, uint32_t n,
                                           struct rpc_call *calls, size_t calls_n,
                                           uint32_t timeout_ms);
/* NULL: not yet. Valid until testcluster_end, which must come after the answer. */
const struct rpc_reply *testcluster_answered(const struct testcluster_peer *p);
void testcluster_end(struct testcluster_peer *p);

#endif
