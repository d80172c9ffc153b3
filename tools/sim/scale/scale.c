/* The steps of a scale run, except for the network cuts. See scale.h. */
#include <inttypes.h>

#include "tools/sim/peek.h"
#include "tools/sim/scale/scale_impl.h"

enum {
    LOOK_MS = 10,
    SETTLE_S = 30,
    START_SPREAD_MS = 1000,
    MAP_READS_MAX = 3, /* by one node in a joint start */
    REST_S = 5,        /* the faster renewals after a change end in this time */
    RESTART_ROUNDS = 16,
    STANDBY_LAG_MS = 1500, /* every node renews in this time */
};

#define SCALE_GROUPS GROUP_BIT(GROUP_TRAIL)

const char *const scale_step_names[SCALE_STEPS] = {
    [SCALE_SLOW_START] = "slow-start",
    [SCALE_START] = "start",
    [SCALE_IDLE] = "idle",
    [SCALE_KILL] = "kill",
    [SCALE_CRASH] = "crash",
    [SCALE_POWER_OFF] = "power-off",
    [SCALE_CUT_LINK] = "cut-link",
    [SCALE_CUT_MINORITY] = "cut-minority",
    [SCALE_LOSE_THIRD] = "lose-third",
    [SCALE_RESTART] = "restart",
    [SCALE_FAILOVER] = "failover",
};

/* ---- waiting ---- */

typedef bool (*condition_cb)(const struct world *w, char why[64]);

static bool is_all_served(const struct world *w, char why[64])
{
    for (uint32_t partition_id = 0; partition_id < PARTITIONS; partition_id++) {
        if (!scenario_is_served(w, partition_id)) {
            snprintf(why, 64, "partition %u is not served", partition_id);
            return false;
        }
    }
    return true;
}

static bool is_settled(const struct world *w, char why[64])
{
    uint32_t running = 0;
    for (uint32_t i = 0; i < scale__size(w); i++)
        running += w->nodes[i].run != NULL || w->nodes[i].waits_for_recovery;
    for (uint32_t i = 0; i < scale__size(w); i++) {
        const struct run *run = w->nodes[i].run;
        if (run == NULL || (run->fx.phase == RUNTIME_SERVING && peek_ring_size(run->rt) == running))
            continue;
        snprintf(why, 64, "n%u is in phase %d, with %u of %u nodes in its ring", i,
                 (int)run->fx.phase, peek_ring_size(run->rt), running);
        return false;
    }
    if (!is_all_served(w, why))
        return false;
    for (uint32_t partition_id = 0; partition_id < PARTITIONS; partition_id++) {
        if (!peek_should_own(w->nodes[w->owners[partition_id].node].run->rt, partition_id)) {
            snprintf(why, 64, "n%u has not handed off partition %u", w->owners[partition_id].node,
                     partition_id);
            return false;
        }
    }
    return true;
}

static bool have_all_stopped(const struct world *w, char why[64])
{
    for (uint32_t i = 0; i < scale__size(w); i++) {
        if (w->nodes[i].run != NULL && w->nodes[i].run->stopping) {
            snprintf(why, 64, "n%u has not stopped", i);
            return false;
        }
    }
    return true;
}

/* Returns the time until the condition held, in ms. Fails the run after `limit_s`. */
static uint64_t wait_until(struct world *w, condition_cb condition, uint32_t limit_s)
{
    char why[64];
    uint64_t begun_ns = w->now_ns;
    while (!w->failed && !condition(w, why)) {
        if (w->now_ns >= begun_ns + limit_s * WORLD_S)
            world_fail(w, "after %u s, %s", limit_s, why);
        world_run(w, w->now_ns + LOOK_MS * WORLD_MS);
    }
    return (w->now_ns - begun_ns) / WORLD_MS;
}

uint64_t scale__settle(struct world *w)
{
    return wait_until(w, is_settled, SETTLE_S);
}

/* The random part keeps the next fault from always coming at the same point between renewals. */
static void rest(struct world *w)
{
    world_run(w, w->now_ns + REST_S * WORLD_S + dice_below(&w->dice, WORLD_S));
    scale__settle(w);
}

/* ---- starting ---- */

static void start_node(struct world *w, void *data)
{
    (void)w;
    node_start(data);
}

static uint32_t most_map_reads(const struct world *w)
{
    uint32_t most = 0;
    for (const struct run *run = w->runs; run != NULL; run = run->next)
        most = run->map_reads > most ? run->map_reads : most;
    return most;
}

static uint64_t start_together(struct world *w, uint32_t limit_s)
{
    for (uint32_t i = 0; i < scale__size(w); i++)
        world_at(w, w->now_ns + dice_below(&w->dice, START_SPREAD_MS * WORLD_MS), start_node,
                 &w->nodes[i]);
    world_run(w, w->now_ns + START_SPREAD_MS * WORLD_MS);
    uint64_t ms = START_SPREAD_MS + wait_until(w, is_settled, limit_s);
    world_run(w, w->now_ns + REST_S * WORLD_S);
    wait_until(w, is_settled, 0);
    for (const struct run *run = w->runs; run != NULL; run = run->next) {
        if (run->generations_n != 1 || run->ended)
            world_fail(w, "%s was evicted or isolated during a joint start", run->node->name);
    }
    if (most_map_reads(w) > MAP_READS_MAX)
        world_fail(w, "a node has read the owner map %u times in a joint start; the limit is %d",
                   most_map_reads(w), MAP_READS_MAX);
    return ms;
}

static uint64_t start(struct world *w)
{
    return start_together(w, SETTLE_S);
}

/* Each request between nodes takes a second until its answer. At twice that, link probes time out
 * and the nodes count as cut off. */
static uint64_t start_slowly(struct world *w)
{
    w->latency_ns = WORLD_S / 2;
    /* The first node claims all partitions, and needs a round trip for each node's share. */
    return start_together(w, SETTLE_S + 2 * scale__size(w));
}

static uint64_t idle(struct world *w)
{
    uint64_t moves = w->stats.claims + w->stats.transfers;
    world_run(w, w->now_ns + SCALE_IDLE_S * WORLD_S);
    if (w->stats.claims + w->stats.transfers != moves)
        world_fail(w, "partitions move in an idle cluster");
    return SCALE_IDLE_S * 1000;
}

/* ---- failures ---- */

struct node *scale__draw_owner(struct world *w)
{
    return &w->nodes[w->owners[dice_below(&w->dice, PARTITIONS)].node];
}

/* Kills the machine so that it refuses no connection and leaves no proof of its end. */
static void power_off(struct node *n)
{
    struct world *w = n->w;
    w->proofs = PROOFS_NEVER;
    w->network_is_bad = true;
    for (uint32_t i = 0; i < w->nodes_n; i++)
        w->cut[i][n->index] = true;
    node_lose(n);
}

/* Returns the time until all partitions were served again, and then restarts the dead nodes. */
static uint64_t recover(struct world *w)
{
    uint64_t ms = wait_until(w, is_all_served, SETTLE_S);
    scale__settle(w);
    faults_end(w);
    w->proofs = PROOFS_ALWAYS;
    faults_restart(w);
    return ms;
}

static uint64_t kill_one(struct world *w)
{
    node_kill(scale__draw_owner(w));
    return recover(w);
}

static uint64_t crash_one(struct world *w)
{
    node_lose(scale__draw_owner(w));
    return recover(w);
}

static uint64_t power_off_one(struct world *w)
{
    power_off(scale__draw_owner(w));
    return recover(w);
}

static uint64_t lose_third(struct world *w)
{
    for (uint32_t left = scale__size(w) / 3; left > 0;) {
        struct node *n = &w->nodes[dice_below(&w->dice, scale__size(w))];
        if (n->run == NULL)
            continue;
        power_off(n);
        left--;
    }
    return recover(w);
}

/* ---- a rolling restart ---- */

static uint64_t count_lost(const struct world *w)
{
    uint64_t n = 0;
    for (int why = LOSS_NONE + 1; why < LOSSES; why++)
        n += w->stats.lost[why];
    return n;
}

/* Restarts the nodes in at most RESTART_ROUNDS batches. Even changes at level memory must stay. */
static uint64_t restart(struct world *w)
{
    uint64_t begun_ns = w->now_ns, lost = count_lost(w), evictions = w->stats.evictions;
    uint32_t n = scale__size(w), batch = (n + RESTART_ROUNDS - 1) / RESTART_ROUNDS;
    for (uint32_t first = 0; first < n && !w->failed; first += batch) {
        for (uint32_t i = first; i < first + batch && i < n; i++)
            node_stop(&w->nodes[i]);
        wait_until(w, have_all_stopped, SETTLE_S);
        faults_restart(w);
        scale__settle(w);
    }
    if (count_lost(w) != lost || w->stats.evictions != evictions)
        world_fail(w,
                   "a rolling restart has evicted %" PRIu64 " nodes and lost changes of %" PRIu64
                   " entities",
                   w->stats.evictions - evictions, count_lost(w) - lost);
    return (w->now_ns - begun_ns) / WORLD_MS;
}

/* Loses a registration that the other nodes have read. No row of the new server shows that. */
static uint64_t fail_over(struct world *w)
{
    struct node *n = scale__draw_owner(w);
    node_stop(n);
    wait_until(w, have_all_stopped, SETTLE_S);
    rest(w);
    disk_keep(w);
    faults_restart(w);
    world_run(w, w->now_ns + STANDBY_LAG_MS * WORLD_MS);
    uint64_t begun_ns = w->now_ns;
    disk_fail_over(w, WORLD_S);
    world_run(w, w->now_ns + WORLD_S);
    scenario_wait_for_calm(w);
    scale__settle(w);
    return (w->now_ns - begun_ns) / WORLD_MS;
}

/* ---- the run ---- */

static uint64_t (*const step_functions[SCALE_STEPS])(struct world *) = {
    [SCALE_SLOW_START] = start_slowly,
    [SCALE_START] = start,
    [SCALE_IDLE] = idle,
    [SCALE_KILL] = kill_one,
    [SCALE_CRASH] = crash_one,
    [SCALE_POWER_OFF] = power_off_one,
    [SCALE_CUT_LINK] = scale__cut_link,
    [SCALE_CUT_MINORITY] = scale__cut_minority,
    [SCALE_LOSE_THIRD] = lose_third,
    [SCALE_RESTART] = restart,
    [SCALE_FAILOVER] = fail_over,
};

static void run_step_of(struct world *w, enum scale_step step, struct scale_result *result)
{
    bool has_clients = step > SCALE_IDLE;
    if (has_clients && w->clients_rest)
        clients_resume(w);
    if (has_clients)
        rest(w);
    if (w->failed)
        return;
    world_trace(w, "step %s begins", scale_step_names[step]);
    const struct traffic before = w->stats.traffic;
    for (struct run *run = w->runs; run != NULL; run = run->next)
        run->map_reads = 0;
    result->ms = step_functions[step](w);
    scale__settle(w);
    result->traffic = traffic_since(&w->stats.traffic, &before);
    result->map_reads_max = most_map_reads(w);
    result->done = !w->failed;
}

static void open_world(struct world *w, const struct world_options *options)
{
    struct world_options quiet = *options;
    quiet.no_faults = true;
    quiet.groups_on |= SCALE_GROUPS;
    quiet.groups_off |= ~quiet.groups_on;
    world_open(w, &quiet);
    w->clients_rest = true;
    w->proofs = PROOFS_ALWAYS;
    w->neighbors = 0;
}

/* Checks that the clients are served, and then their histories. */
static void judge_clients(struct world *w)
{
    uint64_t acks = w->stats.acks;
    clients_begin_anew(w);
    world_run(w, w->now_ns + WORLD_S);
    if (w->stats.acks < acks + CLIENTS_N)
        world_fail(w, "the cluster has settled, but clients are not served");
    clients_judge(w);
}

bool scale_run(struct world *w, const struct world_options *options, uint32_t steps,
               struct scale_report *report)
{
    *report = (struct scale_report){0};
    open_world(w, options);
    if (steps >> SCALE_SLOW_START & 1) {
        run_step_of(w, SCALE_SLOW_START, &report->steps[SCALE_SLOW_START]);
        if (w->failed)
            return false;
        world_close(w);
        open_world(w, options);
    }
    steps |= 1U << SCALE_START;
    for (int step = SCALE_START; step < SCALE_STEPS && !w->failed; step++) {
        if (steps >> step & 1)
            run_step_of(w, (enum scale_step)step, &report->steps[step]);
    }
    if (!w->failed && !w->clients_rest)
        judge_clients(w);
    return !w->failed;
}
