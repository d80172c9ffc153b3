/* What a client knows about the ring: for each partition the node that was last named as its owner,
 * and since which epoch. It is a small copy of the nodes' owner map, learned from replies alone. A
 * wrong entry costs one forward, since the node that is asked forwards the call.
 *
 * Nodes are numbers of the caller's; 0 means "unknown: ask any node". Not thread safe. */
#ifndef TROUPE_SDK_C_RING_TABLE_H
#define TROUPE_SDK_C_RING_TABLE_H

#include <stdbool.h>
#include <stdint.h>

#include "common/base/query_name.h"

/* A place on the hash circle, as fine as any cluster cuts it: its top bits are the partition. */
typedef uint16_t ring_spot;

static inline ring_spot ring_spot_of(struct troupe_bytes kind, struct troupe_bytes id)
{
    return (ring_spot)(name_hash(kind, name_for_routing(id)) >> 48);
}

/* Returns where a topic lives. */
static inline ring_spot ring_spot_of_topic(struct troupe_bytes topic)
{
    return (ring_spot)(name_topic_hash(name_for_routing(topic)) >> 48);
}

struct ring_table {
    unsigned bits;    /* log2 of the partitions; 0 = nothing is known yet */
    uint64_t *epochs; /* per partition */
    uint8_t *nodes;
};

/* Makes it a table of so many partitions; if it is of another number, it forgets everything.
 * Returns 0, or TROUPE_EINVAL (no number of partitions a cluster can have) or TROUPE_ENOMEM, and
 * then nothing has changed. */
int ring_table_fit(struct ring_table *t, uint32_t partitions);
void ring_table_close(struct ring_table *t);

/* Returns the owner of the partition at spot, as far as known; 0 = unknown. */
static inline uint8_t ring_table_node(const struct ring_table *t, ring_spot spot)
{
    return t->bits == 0 ? 0 : t->nodes[spot >> (16 - t->bits)];
}

/* Notes that node `asked` says that `node` has owned the partition since `epoch`. The entry changes
 * if that is newer, or if `asked` was taken for the owner and names another node. Returns whether
 * the entry has changed. */
bool ring_table_learn(struct ring_table *t, ring_spot spot, uint8_t node, uint64_t epoch,
                      uint8_t asked);
/* Removes the node from all entries. */
void ring_table_forget(struct ring_table *t, uint8_t node);

#endif
