/* See trails.h. */
#include "tools/sim/faults/trails.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/invariant.h"
#include "node/trail/redo.h"
#include "tools/sim/peek.h"
#include "tools/sim/promises.h"

enum {
    TRAIL_BYTES = 256 << 10,
    SMALL_TRAIL_BYTES_MIN = 12 << 10, /* from always full to full now and then */
    SMALL_TRAIL_BYTES_MAX = 40 << 10,
    NOTICE_MS_MAX = 30,  /* until the guardian has a process that writes */
    HOLD_TTL_MS = 18000, /* a claimant's limit, less the time that an answer can take */
    ROWS_MAX = 8,        /* of one save, so that a crash recovery takes several */
};

struct run_trail {
    void *trail;
    uint64_t epochs[PARTITIONS]; /* under which the run had its entities */
    struct redo *redo;
    uint64_t wake_ns;
    bool pending, abandoned;
    bool resumed;        /* held partitions are being written, while the next run may serve */
    bool has_held;       /* the store has committed a hold, even if its answer was lost */
    uint64_t renewed_ns; /* when the store last confirmed their holds */
    uint64_t ended_on;   /* the store's timeline when the recovery ended */
    uint64_t generation; /* in the trail's head */
    struct store_request leave;
    struct arena arena;
};

void trails_make(struct run *run, struct runtime_config *config)
{
    struct world *w = run->node->w;
    if (!group_is_on(w, GROUP_TRAIL))
        return;
    size_t small = dice_below(&w->dice, SMALL_TRAIL_BYTES_MAX - SMALL_TRAIL_BYTES_MIN) & ~15U;
    run->trail_bytes = dice_below(&w->dice, 4) == 0 ? SMALL_TRAIL_BYTES_MIN + small : TRAIL_BYTES;
    run->trail = calloc(1, run->trail_bytes);
    INVARIANT(run->trail != NULL);
    config->trail = run->trail;
    config->trail_bytes = run->trail_bytes;
}

void trails_freeze(struct run *run)
{
    if (run->run_trail != NULL || run->trail == NULL)
        return;
    struct run_trail *g = run->run_trail = calloc(1, sizeof *g);
    INVARIANT(g != NULL);
    g->trail = malloc(run->trail_bytes);
    INVARIANT(g->trail != NULL);
    memcpy(g->trail, run->trail, run->trail_bytes);
    for (uint32_t partition_id = 0; partition_id < PARTITIONS; partition_id++)
        g->epochs[partition_id] = peek_own_epoch(run->rt, partition_id);
    g->abandoned = true; /* unless somebody digs */
    arena_init(&g->arena, 0, 0);
}

/* ---- the crash recovery ---- */

static void start_next(struct world *w, void *data)
{
    struct node *n = data;
    (void)w;
    if (n->run == NULL)
        node_start(n);
}

static void let_start(struct node *n)
{
    if (n->waits_for_recovery)
        world_at(n->w, n->w->now_ns, start_next, n);
    n->waits_for_recovery = false;
    n->recovering = NULL;
}

/* A guardian that does not start the next run at once marks the lease as dead. */
static void mark_dead(struct run *run)
{
    struct run_trail *g = run->run_trail;
    g->leave = (struct store_request){.op = STORE_LEAVE, .arena = &g->arena};
    g->leave.u.leave =
        (struct store_leave){.name = run->node->name, .generation = g->generation, .dead = true};
    disk_submit_for_dead(run, &g->leave);
}

static void wake(struct world *w, void *data);

static void open_redo(struct run *run)
{
    struct world *w = run->node->w;
    struct run_trail *g = run->run_trail;
    g->redo = redo_open(&(struct redo_options){.name = run->node->name,
                                               .trail = g->trail,
                                               .trail_bytes = run->trail_bytes,
                                               .blamed = run->blamed,
                                               .resumed = g->resumed,
                                               .rows_max = ROWS_MAX});
    INVARIANT(g->redo != NULL);
    g->wake_ns = w->now_ns + dice_below(&w->dice, NOTICE_MS_MAX * WORLD_MS);
    world_at(w, g->wake_ns, wake, run);
}

static void finish(struct run *run)
{
    struct world *w = run->node->w;
    struct run_trail *g = run->run_trail;
    struct redo_report report;
    redo_report(g->redo, &report);
    if (report.outcome != REDO_SETTLED && report.outcome != REDO_EMPTY &&
        report.outcome != REDO_HELD)
        world_fail(w, "the trail of run %" PRIu64 " is not written: outcome %d", run->number,
                   (int)report.outcome);
    if (report.outcome == REDO_SETTLED) {
        world_trace(w,
                    "run %" PRIu64 " is recovered: %" PRIu64 " of %" PRIu64 " records, %u damaged",
                    run->number, report.written_n, report.records_n, report.damaged_n);
        w->stats.recoveries++;
        w->stats.recovered += report.written_n;
    }
    redo_close(g->redo);
    g->redo = NULL;
    g->ended_on = w->timeline;
    g->resumed = report.outcome == REDO_HELD;
    if (g->resumed) {
        world_trace(w, "the recovery of run %" PRIu64 " holds partitions", run->number);
        open_redo(run);
    } else {
        free(g->trail);
        g->trail = NULL;
    }
    if (!g->pending)
        return;
    g->pending = false;
    bool blames = run->blamed.kind.len > 0; /* fatal_callbacks.c tells the store of that death */
    if (g->generation != 0 && !blames && dice_below(&w->dice, 2) == 0)
        mark_dead(run);
    if (run->node->recovering == run)
        let_start(run->node);
}

static void drive(struct run *run)
{
    struct world *w = run->node->w;
    struct run_trail *g = run->run_trail;
    for (struct store_request *r; (r = redo_next(g->redo, w->now_ns)) != NULL;)
        disk_submit_for_dead(run, r);
    if (redo_is_done(g->redo)) {
        finish(run);
        return;
    }
    uint64_t at_ns = redo_deadline(g->redo);
    if (at_ns == UINT64_MAX || at_ns == g->wake_ns)
        return;
    g->wake_ns = at_ns > w->now_ns ? at_ns : w->now_ns;
    world_at(w, g->wake_ns, wake, run);
}

static void wake(struct world *w, void *data)
{
    struct run *run = data;
    if (run->run_trail->redo == NULL || run->run_trail->abandoned ||
        run->run_trail->wake_ns != w->now_ns)
        return;
    run->run_trail->wake_ns = 0;
    drive(run);
}

void trails_answer(struct run *run, struct store_request *request)
{
    if (request == &run->run_trail->leave)
        return;
    if (request->op == STORE_HOLD && request->error == 0 && request->u.hold.what != STORE_HOLD_END)
        run->run_trail->renewed_ns = run->node->w->now_ns;
    redo_answer(run->run_trail->redo, request, run->node->w->now_ns);
    drive(run);
}

void trails_recover(struct run *run)
{
    struct world *w = run->node->w;
    struct redo_report report;
    if (run->trail == NULL)
        return;
    trails_freeze(run);
    struct run_trail *g = run->run_trail;
    open_redo(run);
    redo_report(g->redo, &report);
    g->generation = report.generation;
    g->pending = true;
    g->abandoned = false;
    if (w->mutant != MUTANT_REGISTER_EARLY)
        run->node->recovering = run;
    else if (!run->node->is_twin)
        world_at(w, w->now_ns, start_next, run->node);
}

void trails_abandon(struct node *n)
{
    for (struct run *run = n->w->runs; run != NULL; run = run->next) {
        struct run_trail *g = run->run_trail;
        if (run->node != n || g == NULL || !(g->resumed || n->recovering == run))
            continue;
        world_trace(n->w, "%s's machine dies while run %" PRIu64 " is recovered", n->client,
                    run->number);
        g->pending = g->resumed = false;
        g->abandoned = true;
        disk_forget(run);
    }
    if (n->recovering != NULL)
        let_start(n);
}

/* ---- for the judge ---- */

void trails_committed(const struct run *run, const struct store_request *r)
{
    if (r->op == STORE_HOLD && r->u.hold.what == STORE_HOLD_BEGIN && run->run_trail != NULL)
        run->run_trail->has_held = true;
}

bool trails_is_pending(const struct run *run)
{
    return run->run_trail != NULL && run->run_trail->pending;
}

bool trails_died_holding(const struct world *w, uint32_t partition_id)
{
    for (const struct run *run = w->runs; run != NULL; run = run->next) {
        const struct run_trail *g = run->run_trail;
        if (run->number == w->owners[partition_id].run_number)
            return g != NULL && g->has_held &&
                   (g->abandoned || (g->redo == NULL && g->ended_on < w->timeline));
    }
    return false;
}

enum loss trails_loss(const struct run *run, uint32_t partition_id, bool impatient)
{
    const struct owner *owner = &run->node->w->owners[partition_id];
    const struct run_trail *g = run->run_trail;
    if (!run->dead || run->gave_up)
        return LOSS_EVICTED;
    if (g == NULL || g->abandoned)
        return LOSS_MACHINE;
    /* The run had lost its lease, and would not have gone on with the partition if it had lived. */
    bool claimed_again =
        g->generation == owner->generation && g->epochs[partition_id] != 0 &&
        g->epochs[partition_id] == run->node->w->promises->epochs_before[partition_id];
    bool stale = g->epochs[partition_id] != owner->epoch && !claimed_again;
    if (stale && run->generations_n > 1)
        return LOSS_EVICTED;
    /* The recovery was cut off from the store, so the claimant took it for dead. */
    if (g->resumed && impatient && run->node->w->now_ns - g->renewed_ns >= HOLD_TTL_MS * WORLD_MS)
        return LOSS_OVERTAKEN;
    return g->pending && !run->succeeded ? LOSS_OVERTAKEN : LOSS_NONE;
}

void trails_free(struct run *run)
{
    struct run_trail *g = run->run_trail;
    free(run->trail);
    if (g == NULL)
        return;
    redo_close(g->redo);
    arena_close(&g->arena);
    free(g->trail);
    free(g);
}
