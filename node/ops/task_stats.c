/* Counts this node's tasks by name, and finds tasks that no worker can run. */
#include <inttypes.h>

#include "node/ops/ops_impl.h"
#include "node/tasks/tasks.h"

enum { UNSERVED_MS = 30000 }; /* longer than a worker's restart */

static Troupe__Rpc__TaskStats describe(const struct task_stats *from)
{
    Troupe__Rpc__TaskStats to = TROUPE__RPC__TASK_STATS__INIT;
    to.name = pack_text(from->name);
    to.workers = from->workers_n;
    to.running = from->running_n;
    to.queued = from->queued_n;
    to.oldest_wait_ms = from->oldest_wait_ms;
    to.succeeded = from->totals->succeeded_n;
    to.failed = from->totals->failed_n;
    to.cancelled = from->totals->cancelled_n;
    to.errors = from->totals->errors_n;
    to.losses = from->totals->losses_n;
    to.postponed = from->totals->postponed_n;
    return to;
}

struct metrics_task *ops__task_stats(const struct ops *ops, struct arena *arena, size_t *n)
{
    struct task_stats stats;
    *n = 0;
    while (tasks_stats(ops->entities, *n, &stats))
        ++*n;
    struct metrics_task *all = arena_calloc(arena, *n + 1, sizeof *all);
    for (size_t i = 0; all != NULL && tasks_stats(ops->entities, i, &stats); i++)
        all[i] = (struct metrics_task){describe(&stats), &stats.totals->durations};
    return all;
}

void ops__diagnose_tasks(const struct ops *ops, struct health_conditions *list)
{
    struct task_stats s;
    if (ops->self->phase != RUNTIME_SERVING || ops->self->draining)
        return; /* the node would start no attempt anyway */
    for (size_t i = 0; tasks_stats(ops->entities, i, &s); i++) {
        if (s.unserved_ms >= UNSERVED_MS)
            health_conditions_add(list, CAUSE_TASK_UNSERVED, s.name,
                                  "no worker runs task %s (%" PRIu32
                                  " queued): see `troupe tasks --task %s`",
                                  s.name, s.queued_n, s.name);
    }
}
