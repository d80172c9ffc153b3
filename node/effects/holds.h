/* Figures of the partitions that a crash recovery holds, as their claimant sees them
 * (node/ownership/awaited.c). Part of struct runtime_stats. */
#ifndef TROUPE_NODE_EFFECTS_HOLDS_H
#define TROUPE_NODE_EFFECTS_HOLDS_H

#include "storage/store.h"

/* Partitions of one owner that were claimed before its crash recovery had written them. */
struct hold_loss {
    char owner[STORE_NAME_BYTES_MAX + 1];
    uint32_t partitions, first_partition_id;
    uint64_t wall_ms; /* of the last such claim */
    bool abandoned;   /* by an operator; otherwise the recovery stopped renewing its hold */
};

enum { HOLD_LOSSES_MAX = 16 };

struct hold_losses {
    struct hold_loss latest[HOLD_LOSSES_MAX]; /* oldest first */
    size_t n;
    uint64_t partitions; /* so far */
};

struct hold_figures {
    uint32_t partitions_awaited;      /* partitions whose claim waits for a hold */
    const struct hold_losses *losses; /* NULL: none */
};

#endif
