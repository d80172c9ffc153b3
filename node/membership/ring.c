/* The ring of the members that join or are active, built in slices so that calls go on meanwhile.
 * The old ring stands until the new one is complete. */
#include <stdlib.h>
#define XXH_INLINE_ALL
#include <xxhash.h>

#include "node/membership/membership_impl.h"

int members__init_ring(struct members *m)
{
    uint32_t max = m->self->config.members_max;
    m->self_in_ring = RING_NONE;
    m->ring_members = calloc(max, sizeof *m->ring_members);
    m->ring_node = calloc(max, sizeof *m->ring_node);
    if (m->ring_members == NULL || m->ring_node == NULL)
        return TROUPE_ENOMEM;
    return ring_init(&m->ring, m->self->config.partitions, max);
}

void members__close_ring(struct members *m)
{
    ring_close(&m->ring);
    free(m->ring_members);
    free(m->ring_node);
    m->ring_members = NULL;
    m->ring_node = NULL;
}

static void begin_ring(struct members *m)
{
    uint32_t n = 0;
    for (uint32_t i = 0; i < m->nodes.n && n < m->self->config.members_max; i++) {
        const struct node_info *node = m->nodes.all[i];
        if (!node_is_in_ring(node))
            continue;
        m->ring_members[n++] =
            (struct ring_member){.name = troupe_bytes_of(node->name), .weight = node->weight};
    }
    int rc = ring_build_start(&m->ring, m->ring_members, n);
    INVARIANT(rc == 0); /* names are distinct and weights in range, whoever told them */
    m->ring_stale = false;
    m->ring_building = true;
}

/* Names of the new ring's members are those of nodes that were active a moment ago. */
static void finish_ring(struct members *m)
{
    m->ring_building = false;
    m->rings++;
    m->self_in_ring = RING_NONE;
    for (uint32_t i = 0; i < ring_members(&m->ring); i++)
        m->ring_node[i] = NODE_NONE;
    for (uint32_t i = 0; i < m->nodes.n; i++) { /* the ring finds faster than nodes_find */
        uint32_t at = ring_find(&m->ring, troupe_bytes_of(m->nodes.all[i]->name));
        if (at != RING_NONE)
            m->ring_node[at] = i;
    }
    m->self_in_ring = ring_find(&m->ring, troupe_bytes_of(m->nodes.all[m->me]->name));
}

void members_outdate_ring(struct members *m)
{
    m->ring_stale = true;
}

bool members_ring_is_settled(const struct members *m)
{
    return !m->ring_stale && !m->ring_building;
}

bool members_build_ring(struct members *m)
{
    if (m->ring_stale)
        begin_ring(m);
    if (!m->ring_building || !ring_build_step(&m->ring, RING_SLICE))
        return false;
    finish_ring(m);
    return true;
}

uint32_t members_share(const struct members *m)
{
    if (!members_is_on(m))
        return m->self->config.partitions;
    return m->self_in_ring == RING_NONE ? 0 : ring_share(&m->ring, m->self_in_ring);
}

uint64_t members_ring_hash(const struct members *m)
{
    return ring_hash(&m->ring);
}

uint32_t members_owner(const struct members *m, uint32_t partition_id)
{
    uint32_t at = ring_owner(&m->ring, partition_id);
    return at == RING_NONE ? NODE_NONE : m->ring_node[at];
}

bool members_is_mine(const struct members *m, uint32_t partition_id)
{
    return m->self_in_ring != RING_NONE && ring_owner(&m->ring, partition_id) == m->self_in_ring;
}
