/* See store_faults.h. */
#include "tools/sim/faults/store_faults.h"

#include "tools/sim/faults/groups.h"
#include "tools/sim/workloads/keepers/keepers.h"

enum {
    DOUBTS_MS_MAX = 10000,
    LATE_MS_MAX = 15000, /* the lease, an eviction, and the next claim fit in */
    LATE_PER_MILLE = 40,
    OVERTAKEN_MS_MAX = 1500, /* a crash recovery or a participant may write a later row meanwhile */
    HOLD_PER_MILLE = 100,
    TRANSACT_PER_MILLE = 10,
    HELD_PER_MILLE = 1,
    STRANDED_PER_MILLE = 60,
};

/* Renewals and registrations are rare among what is in doubt: without a lease nothing goes on. */
static const enum store_op ops[] = {
    STORE_SAVE, STORE_SAVE,   STORE_TRANSFER, STORE_TRANSFER, STORE_CLAIM,  STORE_CLAIM,
    STORE_LOAD, STORE_OWNERS, STORE_EVICT,    STORE_REGISTER, STORE_RECENT, STORE_LEAVE,
};

void doubts_end(struct world *w, void *data)
{
    (void)data;
    w->doubts = 0;
    w->doubt_per_mille = 0;
}

void doubts_begin(struct world *w)
{
    if (!group_is_on(w, GROUP_STORE_DOUBTS))
        return;
    uint64_t n = 1 + dice_below(&w->dice, 3);
    for (w->doubts = 0; n > 0; n--)
        w->doubts |= 1u << ops[dice_below(&w->dice, sizeof ops / sizeof ops[0])];
    w->doubt_per_mille = 100 + (uint32_t)dice_below(&w->dice, 850);
    world_trace(w, "the store's requests %#x are in doubt, %u per mille of them", w->doubts,
                w->doubt_per_mille);
    world_at(w, w->now_ns + world_while(w, DOUBTS_MS_MAX * WORLD_MS), doubts_end, NULL);
}

static bool reads_indexes(enum store_op op)
{
    return op == STORE_QUERY || op == STORE_INDEX_CHANGES || op == STORE_INDEX_STATES ||
           op == STORE_INDEX_SCAN;
}

bool doubts_about(struct world *w, enum store_op op)
{
    if (op == STORE_HOLD) /* too rare to wait for a time of doubts */
        return !w->quiet && group_is_on(w, GROUP_STORE_DOUBTS) && world_chance(w, HOLD_PER_MILLE);
    if (op == STORE_TRANSACT && !w->quiet && group_is_on(w, GROUP_STORE_DOUBTS) &&
        world_chance(w, TRANSACT_PER_MILLE))
        return true;
    /* Other writes are in doubt together with saves. */
    if (op == STORE_KEEPER || op == STORE_REAP || op == STORE_TRANSACT || op == STORE_INDEX_TRIM ||
        op == STORE_INDEX_BUILT)
        op = STORE_SAVE;
    if (op == STORE_ENTRIES || reads_indexes(op))
        op = STORE_LOAD;
    return (w->doubts >> op & 1) != 0 && world_chance(w, w->doubt_per_mille);
}

uint64_t doubts_delay_ns(struct world *w, enum store_op op)
{
    bool overtaken =
        op == STORE_TRANSACT || (op == STORE_SAVE && group_is_on(w, GROUP_COLLECTIONS));
    if (overtaken && !w->quiet && group_is_on(w, GROUP_STORE_DOUBTS) &&
        world_chance(w, op == STORE_SAVE ? LATE_PER_MILLE : TRANSACT_PER_MILLE))
        return world_while(w, OVERTAKEN_MS_MAX * WORLD_MS);
    bool reads = op == STORE_LOAD || op == STORE_OWNERS || op == STORE_RECENT ||
                 op == STORE_WAKES || op == STORE_TABLES_READ || op == STORE_ENTRIES ||
                 reads_indexes(op);
    if (!reads || w->quiet || !group_is_on(w, GROUP_SLOW_LOADS) || !world_chance(w, LATE_PER_MILLE))
        return 0;
    return world_while(w, LATE_MS_MAX * WORLD_MS);
}

uint64_t doubts_strand_ns(struct run *run, const struct store_request *request)
{
    struct world *w = run->node->w;
    if (request->op != STORE_KEEPER || w->quiet || !group_is_on(w, GROUP_STORE_DOUBTS) ||
        !world_chance(w, STRANDED_PER_MILLE))
        return 0;
    node_interrupt(run->node, STAGE_AFTER_SAVE, UINT64_MAX);
    keepers_retire(w, &request->u.keeper.rows[0].key);
    return (LATE_MS_MAX / 2 + dice_below(&w->dice, LATE_MS_MAX / 2)) * WORLD_MS;
}

static void kill_node(struct world *w, void *data)
{
    struct node *n = data;
    if (!w->quiet && n->run != NULL)
        node_kill(n);
}

const struct store_row *doubts_await_claim(struct world *w, const struct store_request *request)
{
    const struct store_transact *t = &request->u.transact;
    if (request->op != STORE_TRANSACT || t->runs_n < 2 || w->quiet ||
        !group_is_on(w, GROUP_STORE_DOUBTS) || !world_chance(w, HELD_PER_MILLE))
        return NULL;
    const struct store_row *row = t->rows;
    while (row->run == 0)
        row++;
    world_at(w, w->now_ns, kill_node, &w->nodes[w->owners[row->key.partition_id].node]);
    return row;
}
