/* What this node may serve, by the store: its registration, its lease, its partitions and what it
 * knows of those of others. Each has its file; here is what they share. */
#include <stdlib.h>

#include "node/ownership/ownership_impl.h"

void ownership_part_init(struct ownership_part *st)
{
    st->claim_doubt_ns = st->awaited_again_ns = UINT64_MAX;
    slot_init(&st->reg, register__done, st);
    slot_init(&st->renew, renew__done, st);
    slot_init(&st->claim, claims__done, st);
    slot_init(&st->map, claims__map_done, st);
    slot_init(&st->leave, leave__done, st);
    slot_init(&st->evict, failover__done, st);
}

void ownership_part_close(struct ownership_part *st)
{
    struct store_slot *slots[] = {&st->reg, &st->renew, &st->claim,
                                  &st->map, &st->leave, &st->evict};
    for (size_t i = 0; i < sizeof slots / sizeof slots[0]; i++)
        arena_close(&slots[i]->arena);
    free(st->awaited);
    roster_close(&st->roster);
}

bool ownership_part_is_out(const struct ownership_part *st)
{
    return st->reg.out || st->renew.out || st->claim.out || st->map.out || st->leave.out ||
           st->evict.out;
}

bool ownership_part_is_stranded(const struct ownership_part *st)
{
    const struct lease *l = st->lease;
    if (st->self->phase != RUNTIME_SUSPENDED && st->self->phase != RUNTIME_STARTING)
        return false;
    if (st->self->generation == 0)
        return st->promised_unregistered && st->reg.failures > 0;
    if (!l->held) /* evicted */
        return !l->alone && st->reg.failures > 0;
    /* A lease that a failover or a clock jump has voided gets its full time to be confirmed. */
    uint64_t end_ns = l->renewed_ns + l->config.ttl_ns - LEASE_MARGIN_MS * NS_PER_MS;
    return !l->alone && promise__is_in_doubt(st) && st->fx->now.mono_ns >= end_ns;
}

void ownership_part_recheck(struct ownership_part *st)
{
    st->recheck = true;
    st->recheck_ns = st->fx->now.mono_ns;
}

void ownership_part_end_recheck(struct ownership_part *st)
{
    st->recheck = false;
}

bool ownership_part_is_rechecking(const struct ownership_part *st)
{
    return st->recheck;
}

/* The entities in memory are still right for every partition that nobody claims before we do: the
 * claim's epochs will tell. A node that stops claims nothing any more. */
void ownership_part_end(struct ownership_part *st)
{
    lease_lose(st->lease);
    for (uint32_t partition_id = 0; partition_id < st->self->config.partitions; partition_id++) {
        awaited__end(st, partition_id);
        if (!ownership_is_held(st->ownership, partition_id))
            continue;
        claims__let_go(st, partition_id);
        if (st->self->phase == RUNTIME_STOPPING) {
            partition_drop(st->entities, partition_id, false);
            ownership_forget(st->ownership, partition_id);
        }
    }
    st->claims_begun = st->recheck = false;
}

const struct holder *ownership_part_holder(const struct ownership_part *st)
{
    return &st->holder;
}

void ownership_part_give_up_holder(struct ownership_part *st)
{
    st->holder.given_up = st->holder.generation;
}
