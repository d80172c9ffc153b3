/* Runs one scenario: the nodes start, faults occur for some minutes, and then the cluster must
 * recover within 30 s. */
#include "tools/sim/combined/combined.h"
#include "tools/sim/combined/history.h"
#include "tools/sim/combined/indexes/indexes.h"
#include "tools/sim/faults/ending.h"
#include "tools/sim/faults/false_owners.h"
#include "tools/sim/faults/lasting_cuts.h"
#include "tools/sim/faults/strikes.h"
#include "tools/sim/faults/trails.h"
#include "tools/sim/journals/journals.h"
#include "tools/sim/peek.h"
#include "tools/sim/promises.h"
#include "tools/sim/tasks/tasks.h"
#include "tools/sim/wallets/wallets.h"
#include "tools/sim/workloads/accounts.h"
#include "tools/sim/workloads/keepers/keepers.h"
#include "tools/sim/workloads/meters.h"
#include "tools/sim/workloads/planners.h"
#include "tools/sim/workloads/tickets.h"
#include "tools/sim/workloads/watchers.h"
#include "tools/sim/world.h"

#include <inttypes.h>

enum {
    CALM_S = 30,
    DEAD_HOLD_S = 25, /* a node starts, and then watches a hold for 20 s */
    LOOK_MS = 100,
    LOOK_SERVED_MS = 1000, /* in such a time each client gets an answer, on average */
};

static void start_node(struct world *w, void *data)
{
    struct node *n = data;
    (void)w;
    if (n->run == NULL)
        node_start(n);
}

/* Together, or one after the other: a node that was alone for a while has a long lease. */
static void start_all(struct world *w)
{
    uint64_t long_ns = w->seconds < 60 ? w->seconds * WORLD_S / 3 : 20 * WORLD_S;
    uint64_t spread_ns = dice_below(&w->dice, 3) == 0 ? long_ns : WORLD_S;
    for (uint32_t i = 0; i < w->nodes_n; i++) {
        struct node *n = &w->nodes[i];
        if (!n->is_twin)
            world_at(w, w->now_ns + dice_below(&w->dice, spread_ns), start_node, n);
    }
}

static uint64_t pauses_end_ns(const struct world *w)
{
    uint64_t end = w->now_ns;
    for (uint32_t i = 0; i < w->nodes_n; i++)
        end = w->nodes[i].paused_until_ns > end ? w->nodes[i].paused_until_ns : end;
    return end;
}

bool scenario_is_served(const struct world *w, uint32_t partition_id)
{
    const struct owner *owner = &w->owners[partition_id];
    const struct run *run = w->nodes[owner->node].run;
    return run != NULL && run->number == owner->run_number && !run->ended &&
           peek_owns(run->rt, partition_id);
}

/* Returns whether all unserved partitions are held by a dead recovery, and a node has started too
 * recently to know that it is dead. Fatal callbacks and slow stops restart nodes during the calm.
 * A handoff shows that the ring has changed, so that another node may have begun to watch. */
static bool is_watching_dead_holds(const struct world *w)
{
    bool held = false;
    bool recent = w->now_ns < w->handed_off_ns + DEAD_HOLD_S * WORLD_S;
    for (uint32_t i = 0; i < w->nodes_n; i++) {
        const struct run *run = w->nodes[i].run;
        recent |= run != NULL && w->now_ns < run->started_ns + DEAD_HOLD_S * WORLD_S;
    }
    for (uint32_t partition_id = 0; partition_id < PARTITIONS; partition_id++) {
        if (scenario_is_served(w, partition_id))
            continue;
        if (!trails_died_holding(w, partition_id))
            return false;
        held = true;
    }
    return recent && held;
}

/* Every node serves, and every partition is served. */
static bool is_calm(struct world *w, char why[64])
{
    for (uint32_t i = 0; i < w->nodes_n; i++) {
        const struct node *n = &w->nodes[i];
        if (n->is_twin || (n->run != NULL && n->run->fx.phase == RUNTIME_SERVING))
            continue;
        snprintf(why, 64, "%s does not serve (%s, phase %d)", n->client,
                 n->run == NULL ? "down" : "up", n->run == NULL ? -1 : (int)n->run->fx.phase);
        return false;
    }
    for (uint32_t partition_id = 0; partition_id < PARTITIONS; partition_id++) {
        const struct owner *owner = &w->owners[partition_id];
        if (scenario_is_served(w, partition_id))
            continue;
        snprintf(why, 64, "partition %u is not served (%s, run %" PRIu64 ")", partition_id,
                 w->nodes[owner->node].client, owner->run_number);
        return false;
    }
    return poison_is_healed(w, why);
}

void scenario_wait_for_calm(struct world *w)
{
    char why[64];
    uint64_t end = w->now_ns + CALM_S * WORLD_S;
    bool extended = false;
    faults_restart(w);
    while (!w->failed && !is_calm(w, why)) {
        if (w->now_ns >= end && !extended &&
            excuse_if(w, EXCUSE_DEAD_HOLD, is_watching_dead_holds(w))) {
            extended = true;
            end += DEAD_HOLD_S * WORLD_S;
        }
        if (w->now_ns >= end) {
            world_fail(w, "%d s after the last fault: %s", CALM_S, why);
            return;
        }
        world_run(w, w->now_ns + LOOK_MS * WORLD_MS);
        faults_restart(w); /* one that could not have its name back yet */
    }
}

static void calm_down(struct world *w)
{
    uint64_t begun = w->now_ns, end = begun + CALM_S * WORLD_S, acks;
    scenario_wait_for_calm(w);
    if (w->failed)
        return;
    clients_begin_anew(w);
    do {
        acks = w->stats.acks;
        world_run(w, w->now_ns + LOOK_SERVED_MS * WORLD_MS);
        faults_restart(w); /* one that was told to stop, and served until now */
    } while (!w->failed && w->stats.acks < acks + CLIENTS_N && w->now_ns < end);
    w->stats.calm_ms = (w->now_ns - begun) / WORLD_MS - LOOK_SERVED_MS;
    if (!w->failed && w->stats.acks < acks + CLIENTS_N)
        world_fail(w, "all is calm, but clients are not served: %" PRIu64 " answers in %d ms",
                   w->stats.acks - acks, LOOK_SERVED_MS);
}

bool scenario_tell(struct world *w, const struct world_options *options)
{
    world_open(w, options);
    if (w->no_faults) {
        scenario_wait_for_calm(w);
    } else {
        start_all(w);
        faults_open(w);
        strikes_open(w);
    }
    releases_begin(w);
    world_run(w, w->now_ns + options->seconds * WORLD_S);
    faults_end(w);
    releases_end(w);
    world_run(w, pauses_end_ns(w) + 1);
    if (!w->failed && w->callers != NULL) {
        scenario_wait_for_calm(w);
        ending_tell(w);
        return !w->failed;
    }
    if (!w->failed)
        calm_down(w);
    if (!w->failed && group_is_on(w, GROUP_LASTING_CUTS)) {
        /* The cut must be the only fault, and a row lock can outlast the others. */
        while (!w->failed && w->promises != NULL && w->promises->rows_locked)
            world_run(w, w->now_ns + LOOK_MS * WORLD_MS);
        lasting_cuts_run(w);
        calm_down(w);
    }
    w->ledgers_rest = true;
    tickets_settle(w);
    wallets_settle(w);
    combined_settle(w);
    watchers_settle(w);
    accounts_settle(w);
    planners_settle(w);
    keepers_settle(w);
    meters_settle(w);
    projects_settle(w);
    journals_settle(w);
    clients_judge(w);
    combined_test_leases(w);
    combined_test_indexes(w);
    combined_test_revocation(w);
    combined_test_history(w);
    return !w->failed;
}
