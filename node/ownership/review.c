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
static bool is_proposed(const struct ownership_part *st, uint32_t pid)
{
    if (st->ownership->entries[pid].coming || kinds_lacks(st->kinds))
        return false;
    return !members_is_on(st->members) || members_is_mine(st->members, pid);
}

static bool may_be_free(const struct ownership_part *st, uint32_t pid)
{
    uint32_t owner = st->ownership->entries[pid].node;
    const struct node_info *n = members_node(st->members, owner);
    return n == NULL || owner == st->members->me || !(node_may_own(n) || n->row_active);
}

/* The answer to a claim got lost. Nobody else can get the partition, so it is claimed even if the
 * ring proposes another node by now. */
bool review__is_ours_unheld(const struct ownership_part *st, uint32_t pid)
{
    const struct ownership_entry *e = &st->ownership->entries[pid];
    return members_is_on(st->members) && e->node == st->members->me && !e->coming;
}

void review__one(struct ownership_part *st, uint32_t pid, bool whatever)
{
    if (st->self->phase >= RUNTIME_STOPPING)
        return;
    /* An orphan may be ours by the store's word, so it is claimed even if the ring proposes another
     * node. */
    bool orphan = st->ownership->entries[pid].orphan != ORPHAN_NONE;
    if (orphan || review__is_ours_unheld(st, pid) ||
        (is_proposed(st, pid) && (whatever || may_be_free(st, pid))))
        ownership_want(st->ownership, pid);
    else
        ownership_unwant(st->ownership, pid);
}

void review__all(struct ownership_part *st, bool whatever)
{
    for (uint32_t pid = 0; pid < st->self->config.partitions; pid++)
        review__one(st, pid, whatever);
}

void review__confirm(struct ownership_part *st, uint32_t pid, uint64_t asked_ns)
{
    if (asked_ns >= st->doubted_ns)
        st->confirmed[pid / 8] |= (uint8_t)(1u << pid % 8);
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
    for (uint32_t pid = 0; pid < st->self->config.partitions; pid++) {
        bool confirmed = (st->confirmed[pid / 8] >> pid % 8 & 1) != 0;
        review__one(st, pid, !confirmed);
        has_trusted |= confirmed && is_proposed(st, pid) && !ownership_is_held(st->ownership, pid);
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
    for (uint32_t pid = 0; pid < st->self->config.partitions; pid++) {
        if (st->ownership->entries[pid].node == node && st->self->phase < RUNTIME_STOPPING &&
            is_proposed(st, pid))
            ownership_want(st->ownership, pid);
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

void claims__let_go(struct ownership_part *st, uint32_t pid)
{
    trail_renew_partition(st->entities, pid);
    ownership_lose(st->ownership, pid);
    st->ownership->losses_n++;
}

void claims__doubt_given(struct ownership_part *st)
{
    review__doubt_owners(st);
    st->ownership->losses_n++;
    for (uint32_t pid = 0; pid < st->self->config.partitions; pid++) {
        if (!ownership_is_held(st->ownership, pid))
            st->ownership->entries[pid].lost = st->ownership->losses_n;
    }
}

void claims__lost(struct ownership_part *st, uint32_t pid)
{
    claims__let_go(st, pid);
    review__one(st, pid, true);
}

void claims_fenced(struct ownership_part *st, uint32_t pid, bool uncertain)
{
    char text[LOG_NUMBER_BYTES];
    log_add(st->fx, RUNTIME_WARN, "partition lost: the store has another owner or epoch",
            "partition", log_number(text, pid), NULL);
    claims__lost(st, pid);
    if (st->failed_over && st->self->phase != RUNTIME_STOPPING)
        return; /* the failover may have lost that it is ours: what is in memory may be right */
    partition_drop(st->entities, pid, uncertain);
    ownership_forget(st->ownership, pid);
}
