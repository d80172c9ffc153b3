/* Connects plans to the core: see node/entities/features.h. */
#include "node/entities/snapshot.h"
#include "node/history/summary.h"
#include "node/maps/keeper.h"
#include "node/plans/entity/planning.h"
#include "node/tasks/tasks_impl.h"

/* ---- the node ---- */

static int init(struct entities *es)
{
    size_t bytes = sizeof *es->planner + es->self->config.partitions * sizeof(struct stray);
    es->planner = arena_calloc(es->self->arena, 1, bytes);
    if (es->planner == NULL)
        return TROUPE_ENOMEM;
    list_init(&es->planner->backlog.slowed);
    return 0;
}

static void add_stats(const struct entities *es, struct runtime_stats *stats)
{
    const struct planner *own = es->planner;
    stats->reminders = own->reminded_n;
    stats->messages = own->sent_n;
    stats->sends_out = own->sends_out_n;
    stats->backlog_bytes = own->backlog.bytes;
    stats->entities_slowed = own->backlog.slowed_n;
    stats->backlog_refusals = own->backlog.refused_n;
}

static void gained(struct entities *es, uint32_t partition_id)
{
    planning__stray(es, partition_id); /* notes when a new epoch began */
}

/* ---- the row ---- */

static int take(struct entities *es, struct entity *e, enum snapshot_use use, struct arena *arena,
                struct snapshot *s)
{
    struct plans *p = entity__plans(e);
    if (p == NULL)
        return 0;
    s->plans = plans_write(p, arena);
    s->wake = plans_wake(p);
    bool is_hurried = snapshot_is_for_store(use) && keeper__limit_wake(es, e, &s->wake);
    if (use == SNAPSHOT_SAVE)
        s->wake.changed = planning__begin_save(e, &s->wake) || is_hurried;
    return snapshot_part_is_lost(s->plans) ? TROUPE_ENOMEM : 0;
}

static int load(struct entities *es, struct entity *e, const struct snapshot *s,
                enum snapshot_use use)
{
    return planning__read(es, e, s->plans);
}

static void saved(struct entities *es, struct entity *e, const struct store_row *row)
{
    if (e->extra == NULL)
        return;
    planning__saved(es, e);
    backlog__review(es, e);
}

/* ---- savepoints ---- */

/* The values that plans_mark does not keep. */
struct kept_plans {
    struct plans *plans;
    uint64_t trying, tried_version; /* see struct planning */
    struct history_summary history;
};

static int set_mark(struct entity *e, struct arena *arena, void **mark)
{
    struct plans *p = entity__plans(e);
    if (p == NULL)
        return 0;
    struct kept_plans *kept = arena_calloc(arena, 1, sizeof *kept);
    if (kept == NULL || plans_mark(p) != 0)
        return TROUPE_ENOMEM;
    kept->plans = p;
    kept->trying = e->extra->planning->trying;
    kept->tried_version = e->extra->planning->tried_version;
    if (p->history != NULL)
        kept->history = *p->history;
    *mark = kept;
    return 0;
}

static int roll_back(struct entities *es, struct entity *e, const struct snapshot *s, void *mark)
{
    static const struct kept_plans no_plans;
    const struct kept_plans *kept = mark != NULL ? mark : &no_plans;
    int rc = 0;
    if (entity__plans(e) == NULL)
        return 0;
    struct planning *g = e->extra->planning;
    g->trying = kept->trying;
    g->tried_version = kept->tried_version;
    g->delivering = NULL;
    g->sure = false; /* the store may have seen another wake time */
    if (g->plans->history != NULL)
        *g->plans->history = kept->history;
    if (kept->plans != NULL)
        rc = plans_roll_back(g->plans);
    else
        plans_clear(g->plans);
    tasks__saved(e); /* a commit may have skipped a task that seemed cancelled */
    return rc;
}

static void unmark(void *mark)
{
    plans_unmark(((struct kept_plans *)mark)->plans);
}

const struct feature plans_feature = {
    .init = init,
    .stats = add_stats,
    .gained = gained,
    .part = "reminders and sends",
    .take = take,
    .load = load,
    .mark = set_mark,
    .roll_back = roll_back,
    .unmark = unmark,
    .saved = saved,
    .forget = planning__forget,
    .free = planning__free,
    .methods = FEATURE_METHODS({METHOD_PLANS, plans_call__run}),
};
