/* Gives a node partitions as the store would, without a store. */
#ifndef TROUPE_TESTS_WIN_PARTITION_H
#define TROUPE_TESTS_WIN_PARTITION_H

#include "cluster/ownership.h"
#include "common/base/invariant.h"

/* The node claims the partition and gets it, at that epoch. */
static inline void win_partition(struct ownership *ownership, uint32_t partition_id, uint64_t epoch)
{
    uint32_t asked;
    ownership_want(ownership, partition_id);
    INVARIANT(ownership_ask(ownership, &asked, 1) == 1 && asked == partition_id);
    ownership_win(ownership, partition_id, epoch);
}

#endif
