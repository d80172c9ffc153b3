/* Plans begin: they are read with the row, or made by a callback. See planning.h. */
#include <stdlib.h>

#include "node/plans/entity/planning.h"
#include "node/tasks/tasks_impl.h"

/* NULL: out of memory. */
static struct planning *make(struct entity *e)
{
    struct entity_extra *x = entity__extra(e);
    if (x == NULL || x->planning != NULL)
        return x == NULL ? NULL : x->planning;
    struct planning *g = x->planning = calloc(1, sizeof *g);
    if (g == NULL)
        return NULL;
    g->e = e;
    list_init(&g->notices);
    list_init(&g->reports);
    list_init(&g->slowed);
    return g;
}

struct plans *planning__plans(struct entity *e)
{
    struct planning *g = make(e);
    if (g != NULL && g->plans == NULL)
        g->plans = plans_new();
    return g == NULL ? NULL : g->plans;
}

int planning__loaded(struct entities *es, struct entity *e)
{
    struct plans *p = entity__plans(e);
    if (p->again || p->sends_n > 0)
        plans_note_again(p, planning__stray(es, entity__partition_id(es, e))->at_ms);
    if (p->history != NULL) /* the node that wrote it may have died before the store had the mark */
        kinds_set_mark(es->kinds, MARK_HISTORY);
    return tasks__loaded(es, e);
}

int planning__read(struct entities *es, struct entity *e, struct troupe_bytes bytes)
{
    if (bytes.len == 0)
        return 0;
    struct planning *g = make(e);
    if (g == NULL)
        return TROUPE_ENOMEM;
    INVARIANT(g->plans == NULL);
    g->sure = false;
    int rc = plans_parse(&g->plans, bytes);
    return rc != 0 || g->plans->reading != NULL ? rc : planning__loaded(es, e);
}

/* ---- callbacks ---- */

/* Returns whether the handler has answered that it has done nothing. */
static bool is_refusal(const struct troupe_ctx *ctx, int outcome)
{
    return outcome == TROUPE_UNCHANGED && ctx->m != NULL && context__has_failed(ctx);
}

/* A reminder calls its own entity, so unlike a send or a task it cannot follow a deletion. */
static void log_new_reminders(const struct troupe_ctx *ctx, const struct plans *p)
{
    for (struct list *l = p->fresh.next; l != &p->fresh; l = l->next) {
        const struct plan_reminder *r = (const void *)LIST_ENTRY(l, struct plan, added);
        if (r->plan.type == PLAN_REMINDER && r->task == NULL)
            log_add(ctx->es->fx, RUNTIME_WARN,
                    "a reminder was set by the call that deletes its entity", "entity",
                    entity__name(ctx->es, ctx->e), "reminder", r->name, NULL);
    }
}

bool planning__adds_reminder(const struct entity *e)
{
    const struct plans *p = entity__plans(e);
    if (p == NULL)
        return false;
    for (struct list *l = p->fresh.next; l != &p->fresh; l = l->next) {
        if (LIST_ENTRY(l, struct plan, added)->type == PLAN_REMINDER)
            return true;
    }
    return false;
}

static int conclude_changes(struct troupe_ctx *ctx, int outcome)
{
    struct entity *e = ctx->e;
    struct plans *p = entity__plans(e);
    if (p == NULL)
        return outcome;
    struct planning *g = e->extra->planning;
    if (g->tried_version == 0)
        g->tried_version = e->version + 1;
    if (p->refused != NULL)
        parking__conclude(ctx);
    if (is_refusal(ctx, outcome)) {
        plans_undo(p);
        return outcome;
    }
    tasks__conclude(ctx, outcome == TROUPE_DELETE);
    if (outcome == TROUPE_DELETE) {
        log_new_reminders(ctx, p);
        plans_remove_reminders(p);
    }
    plans_keep(p, e->version + 1);
    timers__rearm(ctx->es, e);
    return outcome == TROUPE_DELETE ? outcome : TROUPE_DURABLE;
}

int planning__conclude(struct troupe_ctx *ctx, int outcome)
{
    if (ctx->m == NULL || !ctx->m->sent || outcome == TROUPE_DELETE)
        return conclude_changes(ctx, outcome);
    const struct plans *p = entity__plans(ctx->e);
    if (p != NULL && plans_have_changes(p))
        outcome = conclude_changes(ctx, outcome);
    if (outcome == TROUPE_UNCHANGED || outcome == TROUPE_TRANSIENT)
        receiving__note_unchanged(ctx, outcome);
    return outcome;
}

/* ---- durable sends that may arrive twice: see struct stray ---- */

struct stray *planning__stray(struct entities *es, uint32_t partition_id)
{
    struct stray *s = &es->planner->strays[partition_id];
    uint64_t epoch = es->ownership->entries[partition_id].epoch;
    if (s->at_ms == 0 || s->epoch != epoch)
        *s = (struct stray){epoch, es->fx->now.mono_ns / NS_PER_MS};
    return s;
}

uint64_t planning__last_sequence(const struct entity *e)
{
    return entity__plans(e) == NULL ? 0 : entity__plans(e)->last_sequence;
}

void planning__undo(struct entity *e, uint64_t last_sequence)
{
    if (entity__plans(e) == NULL)
        return;
    plans_undo(entity__plans(e));
    entity__plans(e)->last_sequence = last_sequence;
}
