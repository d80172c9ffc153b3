/* Which partitions to ask the store for (docs/internals/ownership.md). With company the ring
 * proposes, and we ask for those of our part that may be free: that have no owner, or one that is
 * gone. A node that is a cluster by itself asks for all. The store decides: to ask for too many
 * costs a statement, never safety.
 *
 * What this node knows of an owner may be outdated, so a periodic sweep also claims partitions that
 * seem owned. But a partition becomes free only when a run ends. The sweep therefore leaves out
 * those that the store has confirmed since the last such end. Under overload, gossip calls live
 * nodes dead, and claims of their partitions would add to the load. */
#include <string.h>

#include "node/ownership/ownership_impl.h"
#include "node/trail/entity/trail.h"

enum { TRUSTING_SWEEPS_MAX = 12 }; /* a minute */

/* A partition that another node is handing to us is not claimed: the claim could return the epoch
 * of the handover, and what the giver has sent would be taken for old. */
static bool is_proposed(const struct ownership_part *st, uint32_t partition_id)
{
    if (st->ownership->entries[partition_id].coming || kinds_lacks(st->kinds))
        return false;
    return !members_is_on(st->members) || members_is_mine(st->members, partition_id);
}

static bool may_be_free(const struct ownership_part *st, uint32_t partition_id)
{
    uint32_t owner = st->ownership->entries[partition_id].node;
    const struct node_info *n = members_node(st->members, owner);
    return n == NULL || owner == st->members->me || !(node_may_own(n) || n->row_active);
}

/* The answer to a claim got lost. Nobody else can get the partition, so it is claimed even if the
 * ring proposes another node by now. */
bool review__is_ours_unheld(const struct ownership_part *st, uint32_t partition_id)
{
    const struct ownership_entry *e = &st->ownership->entries[partition_id];
    return members_is_on(st->members) && e->node == st->members->me && !e->coming;
}

void review__one(struct ownership_part *st, uint32_t partition_id, bool whatever)
{
    if (st->self->phase >= RUNTIME_STOPPING)
        return;
    /* An orphan may be ours by the store's word, so it is claimed even if the ring proposes another
     * node. */
    bool orphan = st->ownership->entries[partition_id].orphan != ORPHAN_NONE;
    if (orphan || review__is_ours_unheld(st, partition_id) ||
        (is_proposed(st, partition_id) && (whatever || may_be_free(st, partition_id))))
        ownership_want(st->ownership, partition_id);
    else
        ownership_unwant(st->ownership, partition_id);
}

void review__all(struct ownership_part *st, bool whatever)
{
    for (uint32_t partition_id = 0; partition_id < st->self->config.partitions; partition_id++)
        review__one(st, partition_id, whatever);
}

void review__confirm(struct ownership_part *st, uint32_t partition_id, uint64_t asked_ns)
{
    if (asked_ns >= st->doubted_ns)
        st->confirmed[partition_id / 8] |= (uint8_t)(1u << partition_id % 8);
}

void review__doubt_owners(struct ownership_part *st)
{
    memset(st->confirmed, 0, sizeof st->confirmed);
    st->doubted_ns = st->fx->now.mono_ns;
    st->trusting_sweeps = 0;
}

void review__sweep(struct ownership_part *st)
{
    if (st->trusting_sweeps >= TRUSTING_SWEEPS_MAX)
        review__doubt_owners(st);
    bool has_trusted = false;
    for (uint32_t partition_id = 0; partition_id < st->self->config.partitions; partition_id++) {
        bool confirmed = (st->confirmed[partition_id / 8] >> partition_id % 8 & 1) != 0;
        review__one(st, partition_id, !confirmed);
        has_trusted |= confirmed && is_proposed(st, partition_id) &&
                       !ownership_is_held(st->ownership, partition_id);
    }
    st->trusting_sweeps = has_trusted ? st->trusting_sweeps + 1 : 0;
}

void claims_ring_changed(struct ownership_part *st)
{
    st->claims_begun = true;
    review__all(st, false);
    calls_retry_now(st->calls);
}

void claims_kinds_changed(struct ownership_part *st)
{
    if (st->claims_begun)
        review__all(st, false);
}

void claims_owner_gone(struct ownership_part *st, uint32_t node)
{
    calls_retry_now(st->calls);
    for (uint32_t partition_id = 0; partition_id < st->self->config.partitions; partition_id++) {
        if (st->ownership->entries[partition_id].node == node &&
            st->self->phase < RUNTIME_STOPPING && is_proposed(st, partition_id))
            ownership_want(st->ownership, partition_id);
    }
}

void claims__begin(struct ownership_part *st)
{
    st->claims_begun = !members_is_on(st->members);
    st->members->map_known = false;
    review__doubt_owners(st);
    claims__schedule_sweep(st);
    if (st->claims_begun)
        review__all(st, true);
}

void claims__let_go(struct ownership_part *st, uint32_t partition_id)
{
    trail_renew_partition(st->entities, partition_id);
    ownership_lose(st->ownership, partition_id);
    st->ownership->losses_n++;
}

void claims__doubt_given(struct ownership_part *st)
{
    review__doubt_owners(st);
    st->ownership->losses_n++;
    for (uint32_t partition_id = 0; partition_id < st->self->config.partitions; partition_id++) {
        if (!ownership_is_held(st->ownership, partition_id))
            st->ownership->entries[partition_id].lost = st->ownership->losses_n;
    }
}

void claims__lost(struct ownership_part *st, uint32_t partition_id)
{
    claims__let_go(st, partition_id);
    review__one(st, partition_id, true);
}

void claims_fenced(struct ownership_part *st, uint32_t partition_id, bool uncertain)
{
    char text[LOG_NUMBER_BYTES];
    log_add(st->fx, RUNTIME_WARN, "partition lost: the store has another owner or epoch",
            "partition", log_number(text, partition_id), NULL);
    claims__lost(st, partition_id);
    if (st->failed_over && st->self->phase != RUNTIME_STOPPING)
        return; /* the failover may have lost that it is ours: what is in memory may be right */
    partition_drop(st->entities, partition_id, uncertain);
    ownership_forget(st->ownership, partition_id);
}
