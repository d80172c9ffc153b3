/* What operators ask a node: the kind $node. It answers whatever the state of the lease: the node's
 * status, its members, the ring and what moves; it drains, and evicts other nodes; and it passes on
 * questions that only the store can answer.
 *
 * This part keeps no state of the node: it reads the other parts by their functions, and tells them
 * what an operator has decided. */
#ifndef TROUPE_NODE_OPS_H
#define TROUPE_NODE_OPS_H

#include "node/handoff/handoff.h"
#include "node/ops/history.h"
#include "node/ops/pressure.h"
#include "node/plans/reminders.h"
#include "node/routing/routing.h"
#include "node/transactions/transactions.h"

enum {
    NODE_ASKS_MAX = 16,  /* operators' questions at the store */
    NODE_CALLS_MAX = 16, /* calls to $node in one request */
    NODE_CACHE_MS = 100, /* an answer may be given again for so long */
    NODE_METHODS_MAX = 48,
};

/* An operator's question that the store answers; see ask.c. */
struct node_ask {
    struct store_slot slot;
    struct message *m; /* the call; NULL: nobody waits for the answer any more */
    const struct node_answer *answer;
    void *data; /* the method's state between two queries, in the slot's arena */
};

/* An answer of $node that may be given again for a moment: making one reads all partitions. */
struct node_cached {
    struct arena arena;
    struct troupe_bytes packed; /* in the arena; NULL data: none */
    uint64_t at_ns;
};

/* Calls of `reload` that wait until the driver has read the files. */
struct node_reload {
    struct list calls;
    uint32_t workers, number; /* see Reload in status.proto */
};

struct ops {
    struct self *self;
    struct effects *fx;
    struct store_view *view;
    struct calls *calls;
    struct kinds *kinds;
    struct peer_requests *peers;
    struct members *members;
    struct entities *entities;
    struct ownership_part *ownership_part;
    struct router *router;
    struct transactions *transactions;
    struct handoffs *handoffs;
    struct reminders *reminders;
    struct topics *topics;
    const struct ownership *ownership;
    struct lease *lease;

    struct node_ask asks[NODE_ASKS_MAX];
    struct node_cached cached[NODE_METHODS_MAX];
    uint32_t remotes_n; /* questions to other nodes without an answer */
    bool reloads;       /* an operator wants it, and the driver has not been told yet */
    struct node_reload reload_wanted, reload_told; /* before and after the driver is told */
    struct history past;
    struct pressure pressure;
    struct store_slot reap; /* see reap.c */
    uint64_t reaped_n;      /* entries */
};

void ops_init(struct ops *ops);
void ops_close(struct ops *ops);

/* $node itself, for route_own_kind; its owner is a struct ops. */
extern const struct system_kind node_kind;

/* Makes room for the history, if there is to be one; the configuration has been read. Without
 * memory for it there is none. */
void ops_keep_history(struct ops *ops);
/* Notes how the node fares, reaps entries, and asks the store what commits wait for, if it is time.
 * To be called at each collect. */
void ops_tick(struct ops *ops);
/* Returns when the node has to be awake, for ops_tick to be in time. */
uint64_t ops_next_ns(const struct ops *ops);

/* Returns whether an operator has asked the node to reload, since the last call. */
bool ops_take_reload(struct ops *ops);
/* Answers the calls that asked for the last reload. `rejected`: see Reload in status.proto. */
void ops_reloaded(struct ops *ops, const char *rejected);
/* Returns whether a request of this part is at the store. */
bool ops_are_asking(const struct ops *ops);
/* Fills in the figures of all parts. */
void ops_stats(const struct ops *ops, struct runtime_time now, struct runtime_stats *stats);

#endif
