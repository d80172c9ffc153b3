/* The part of a node's status that reports its trail, the partitions that crash recoveries hold,
 * and those that it claimed in spite of a hold. Also `$node abandon`, which ends the wait. */
#include "node/ops/ops_impl.h"

enum { LOSS_TOLD_MS = 86400 * 1000 };

static bool list_losses(const struct hold_losses *losses, uint64_t now_ms, struct arena *arena,
                        Troupe__Rpc__NodeCopies *out)
{
    if (losses == NULL || losses->n == 0)
        return true;
    Troupe__Rpc__CopiesLoss *all = arena_calloc(arena, losses->n, sizeof *all);
    out->losses = arena_calloc(arena, losses->n, sizeof(Troupe__Rpc__CopiesLoss *));
    if (all == NULL || out->losses == NULL)
        return false;
    for (size_t i = 0; i < losses->n; i++) {
        const struct hold_loss *l = &losses->latest[i];
        if (now_ms > l->wall_ms + LOSS_TOLD_MS)
            continue;
        troupe__rpc__copies_loss__init(&all[i]);
        all[i].owner = pack_text(l->owner);
        all[i].partitions = l->partitions;
        all[i].first_partition = l->first_partition_id;
        all[i].at_ms = l->wall_ms;
        all[i].abandoned = l->abandoned;
        out->losses[out->n_losses++] = &all[i];
    }
    return true;
}

Troupe__Rpc__NodeCopies *ops__copies(const struct ops *ops, const struct runtime_stats *stats,
                                     struct arena *arena)
{
    Troupe__Rpc__NodeCopies *out = arena_calloc(arena, 1, sizeof *out);
    if (out == NULL)
        return NULL;
    troupe__rpc__node_copies__init(out);
    out->trail_records = stats->trail.records;
    out->trail_bytes = stats->trail.bytes;
    out->trail_bytes_max = stats->trail.bytes_max;
    out->trail_full = stats->trail.full;
    out->partitions_awaited = stats->holds.partitions_awaited;
    return list_losses(stats->holds.losses, ops->fx->now.wall_ms, arena, out) ? out : NULL;
}

void ops__abandon(struct ops *ops, struct message *m)
{
    const Troupe__Rpc__AbandonRequest *in =
        ops__read(ops, m, &troupe__rpc__abandon_request__descriptor, "{\"node\": \"n2\"}");
    if (in == NULL)
        return;
    Troupe__Rpc__Abandon out = TROUPE__RPC__ABANDON__INIT;
    out.partitions = claims_abandon(ops->ownership_part, in->node);
    ops__changed(ops);
    request_finish_packed(ops->calls, m, pack_message(m->request->arena, &out.base));
}
