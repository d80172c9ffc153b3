/* The owner's side of ack level `replica` (docs/internals/ownership.md); held.h is the backup's
 * side.
 *
 * A partition of this node and another node's run are a *pair* while the partition's row in the
 * store names that run as its backup. Only then does the backup's word count, because only then a
 * claim waits for it. A node makes pairs from its first call at that level on (pairs.c), and sends
 * the records that node/entities has queued (flights.c). Whatever goes wrong, the entities are
 * saved instead, and the replies leave with the commit. */
#ifndef TROUPE_NODE_REPLICAS_H
#define TROUPE_NODE_REPLICAS_H

#include "node/entities/entities.h"
#include "node/membership/membership.h"

struct pairs;

struct replicas {
    /* Set by node/runtime/wire.c. */
    const struct self *self;
    struct effects *fx;
    const struct store_view *view;
    struct peer_requests *peers;
    struct members *members;
    struct entities *entities;
    const struct ownership *ownership;
    const struct lease *lease;

    struct pairs *pairs; /* NULL: nobody has called at that level */
};

/* Frees everything, after entities_close and peers_drop_all. Zeros need no init. */
void replicas_close(struct replicas *r);

/* Ends and makes pairs, and sends records; at each collect, behind entities_collect. */
void replicas_tick(struct replicas *r);
/* Returns when replicas_tick has something to do; UINT64_MAX: not before something happens. */
uint64_t replicas_next_ns(const struct replicas *r);
/* Returns whether a node that stops must wait: rows of its partitions still name a backup. */
bool replicas_are_busy(const struct replicas *r);

/* Returns the partition's backup, if it has one that counts, as an index into the table of nodes;
 * else NODE_NONE. */
uint32_t replicas_backup(const struct replicas *r, uint32_t pid);
/* Fills in stats->copies, as an owner. */
void replicas_stats(const struct replicas *r, struct runtime_stats *stats);

#endif
