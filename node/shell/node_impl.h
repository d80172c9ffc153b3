/* Shared by the node's files. node_open.c creates the node's parts, node.c runs and stops the node,
 * and node_runs.c checks on other runs. */
#ifndef TROUPE_SHELL_NODE_IMPL_H
#define TROUPE_SHELL_NODE_IMPL_H

#include "common/os/zones.h"
#include "node/shell/auth/security.h"
#include "node/shell/cluster.h"
#include "node/shell/core/core.h"
#include "node/shell/core/kinds.h"
#include "node/shell/node.h"
#include "node/shell/rpc/rpc.h"
#include "node/shell/web/web.h"
#include "node/shell/workers/pool.h"

/* A call of the shell to its own node. */
struct own_call {
    struct runtime_request request;
    struct rpc_request rpc;
    struct rpc_call call;
    struct arena arena;
    atomic_bool out; /* not answered yet */
};

enum {
    NODE_TICK_MS = 1000,
    NODE_LOG_DRAIN_MS = 5,
    NODE_REPLIES_OUT_MS = 2000, /* at the end: for replies to leave, and for connections to close */
    NODE_WORKERS_OUT_MS = 3000, /* at the end: for workers to end by themselves */
};

struct node {
    const struct config *config;
    uv_loop_t loop;
    uv_signal_t sigterm, sigint, sighup;
    uv_timer_t
        watch; /* store-wait, then stop-timeout, then the last replies, then the store's end */
    uv_timer_t tick;  /* housekeeping */
    uv_timer_t drain; /* while log lines wait for their reader */
    uv_timer_t hold;  /* while a registration waits for the trail of the run before */
    struct store_request *held;
    uint64_t held_until_ns;
    struct kinds kinds; /* at the start */
    struct catalog first_catalog;
    struct catalog_slot catalog;
    struct store *store;
    struct runtime *rt;
    struct core core;
    struct figures figures;
    struct rpc_server *rpc;
    struct rpc_server *peer_rpc; /* for other nodes; NULL: a cluster by itself */
    struct web *web;             /* browsers; NULL: none */
    struct worker_pool *workers; /* NULL: none */
    struct worker_pool_options workers_options;
    struct cluster cluster;
    struct security security;
    struct zones zones;
    char peer_bound[RPC_ADDRESS_BYTES];
    char gossip_advertised[CONFIG_TEXT_BYTES], peer_advertised[CONFIG_TEXT_BYTES];
    char bound[RPC_ADDRESS_BYTES];      /* HOST:PORT that we listen on */
    char web_bound[HTTP_ADDRESS_BYTES]; /* HOST:PORT for browsers; "" = nowhere */
    char advertised[CONFIG_TEXT_BYTES]; /* HOST:PORT that others are told */
    char store_masked[CONFIG_TEXT_BYTES + 8];
    uint64_t busy_until_ns; /* for so long an address in use is tried again; 0: none was met */
    uint64_t stop_began_ns, ended_ns;
    uint64_t budget_ends_ns; /* set by the first signal if there is a stop-budget; otherwise 0 */
    uint64_t linger_ticks;   /* after SIGTERM: until the stop begins, at most */
    struct own_call own_call;
    bool had_expired, drains_for_expiry; /* the certificate, at the last tick */
    unsigned ticks;
    struct guardian_link guardian_link;
    bool ready, stopping, ended, closing;
    bool drained; /* the stop no longer waits for partitions to move or for tasks to end */
    enum node_exit code;
    char failure[STORE_ERRMSG_BYTES + 256]; /* why the runtime has given up; "": it has not */
};

/* Opens kinds, the listener's address, runtime and store, in that order; logs what is wrong. What
 * has been made stays for node_run to close. */
enum node_exit node__open(struct node *n);
/* Waits a moment for an address in use. A run that was killed has its ports until the kernel has
 * taken it apart, a moment after its guardian is gone: who starts the node again at once meets it.
 * Returns whether it is worth another try. *until_ns: 0 at the first call. */
bool node__may_become_free(uint64_t *until_ns, const char *address);
/* Announce readiness in the ready file and to systemd; both log a failure. */
void node__write_ready_file(const struct config *config, const char *address);
void node__notify_ready(void);
/* Returns the options of the listener for other nodes. */
struct rpc_options node__peer_options(struct node *n);
/* Starts the workers, and waits until they have said which kinds they run; logs what is wrong. */
enum node_exit node__open_workers(struct node *n);
/* Has workers' frames go to the core, which has been initialised. */
void node__start_workers(struct node *n);
/* Callback of the core. */
void node__to_workers(void *data, struct worker_frame *frames);
/* Returns whether SIGTERM or SIGINT has come while they are held (node_hold_signals). */
bool node__is_told_to_stop(void);
/* Reads certificates again if they have changed, or it was asked for, and tells the runtime what is
 * not as safe as it should be. */
void node__look_at_security(struct node *n, bool asked);
/* Takes the figures of tokens, and now and then looks at their keys. For each tick. */
void node__look_at_tokens(struct node *n);
/* Drains the node while its certificate has expired. To be called at each tick. */
void node__look_at_expiry(struct node *n);
/* Returns whether it is the turn of a node whose certificate has expired, and enough others stay.
 */
bool node__may_drain(const struct runtime_stats *s, uint64_t expired_for_s);
/* Looks at the certificates, and starts the workers anew. Callback of the core. */
void node__reload(void *data);
/* Compiles the ACL for the current kinds. */
void node__kinds_changed(void *data);
/* Takes a SIGHUP, from an operator, or because the terminal is closed. */
void node__on_hangup(uv_signal_t *handle, int signum);
/* Callbacks of the core, around each request to the store; data: the node. */
bool node__store_asked(void *data, struct store_request *request);
void node__store_answered(void *data, struct store_request *request);

/* ---- node_stop.c ---- */

/* Handles SIGTERM and SIGINT. */
void node__on_signal(uv_signal_t *handle, int signum);
/* Begins the stop once stop-linger is over. Call it every NODE_TICK_MS. */
void node__tick_linger(struct node *n);
void node__begin_stop(struct node *n);
/* Notes that partitions have moved and tasks have ended. */
void node__on_drained(struct node *n);
/* Closes everything after the runtime has ended. */
void node__end(struct node *n);
void node__remove_ready_file(const struct node *n);
void node__log_failure(const struct node *n);

#endif
