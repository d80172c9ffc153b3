/* See tasks.h. The two mutants that skip the gate are in product.c. */
#include "tools/sim/mutants/tasks.h"

#include "node/tasks/attempt.h"

static enum mutant is;

void mutant_tasks_open(enum mutant mutant)
{
    is = mutant;
}

void mutant_tasks_step(struct entities *es)
{
    const struct list *all = &es->tasks->attempts;
    for (struct list *l = all->next; is == MUTANT_TASK_FREEZE_ABORTS && l != all; l = l->next) {
        struct attempt *a = LIST_ENTRY(l, struct attempt, link);
        if (a->phase == ATTEMPT_RUNNING && a->task != NULL &&
            (entity__waits(es, a->task->e) & WAIT_FROZEN) != 0)
            attempt__abort(a, END(LOST), TROUPE_UNKNOWN, "the partition is frozen");
    }
}

bool __real_attempt__reserve(struct plan_task *t, struct task_worker *tw);
bool __wrap_attempt__reserve(struct plan_task *t, struct task_worker *tw);

bool __wrap_attempt__reserve(struct plan_task *t, struct task_worker *tw)
{
    if (is == MUTANT_TASK_NO_TOKEN)
        t->token = name_hash(troupe_bytes_of(t->name), t->label) + t->attempt;
    bool reserved = __real_attempt__reserve(t, tw);
    if (reserved && is == MUTANT_TASK_EARLY)
        attempt__start(t->granted);
    return reserved;
}

void __real_tasks__conclude(struct troupe_ctx *ctx, bool deletes);
void __wrap_tasks__conclude(struct troupe_ctx *ctx, bool deletes);

void __wrap_tasks__conclude(struct troupe_ctx *ctx, bool deletes)
{
    const struct plans *p = is == MUTANT_TASK_CANCEL_WINS ? entity__plans(ctx->e) : NULL;
    for (struct plan_task *t = task_first(p); t != NULL; t = task_next(p, t)) {
        if (task_is_cancelling(t))
            t->status = TROUPE_CANCELLED;
    }
    __real_tasks__conclude(ctx, deletes);
}

struct store_wake __real_plans_wake(const struct plans *p);
struct store_wake __wrap_plans_wake(const struct plans *p);

struct store_wake __wrap_plans_wake(const struct plans *p)
{
    if (is == MUTANT_TASK_NO_WAKE && task_first(p) != NULL)
        return (struct store_wake){0};
    return __real_plans_wake(p);
}

void __real_task_output_truncate(struct task_output *o, uint32_t n);
void __wrap_task_output_truncate(struct task_output *o, uint32_t n);

void __wrap_task_output_truncate(struct task_output *o, uint32_t n)
{
    if (is != MUTANT_TASK_UNTRUNCATED)
        __real_task_output_truncate(o, n);
}

void __real_tasks__untrack(struct plan_task *t);
void __wrap_tasks__untrack(struct plan_task *t);

void __wrap_tasks__untrack(struct plan_task *t)
{
    if (is == MUTANT_TASK_SLOT_KEPT && t->granted != NULL &&
        t->granted->phase == ATTEMPT_RESERVED) {
        t->granted->task = NULL;
        t->granted = NULL;
    }
    __real_tasks__untrack(t);
}
