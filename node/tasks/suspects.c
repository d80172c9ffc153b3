/* Finds the task that kills its process, without blaming the others in that process.
 *
 * When a task process dies, its attempts are *suspects*. They are lost, not failed, and their tasks
 * are retried in small groups, each group in a spare process (node/workers/task_workers.h). A group
 * whose spare dies is divided again, as in adaptive group testing. Only an attempt that had a spare
 * to itself counts as failed. The groups run side by side, and other tasks keep the regular
 * process.
 *
 * Without a spare, a suspect runs in the regular process, and only TASK_LOSSES_MAX limits it. */
#include "node/tasks/attempt.h"

enum {
    GROUPS_MIN = 2,
    GROUPS_MAX = 8,
    SPARE_WAIT_MS = 60000,
};

/* Returns the size of the groups into which n suspects are divided. They use at most half of the
 * free spares, so that a group can be divided again while the others are still running. */
static uint32_t group_size(const struct entities *es, uint32_t n)
{
    uint32_t used = task_workers_count_spares(es->workers);
    uint32_t groups = used < TASK_SPARES_MAX ? (TASK_SPARES_MAX - used) / 2 : 0;
    groups = groups < GROUPS_MIN ? GROUPS_MIN : groups > GROUPS_MAX ? GROUPS_MAX : groups;
    return n <= groups ? 1 : (n + groups - 1) / groups;
}

void suspects__worker_died(struct entities *es, struct task_worker *tw)
{
    bool node_stops = es->tasks->grace_until_ns != UINT64_MAX; /* a stop ends workers */
    bool was_alone = tw->is_spare && tw->taken_n == 1;
    uint32_t running_n = tw->attempts_n - tw->unsent_n;
    uint32_t others_max = group_size(es, running_n > 0 ? running_n - 1 : 0);
    uint32_t group_max = 1; /* the newest attempt is the likeliest cause, so it runs alone */
    while (!list_is_empty(&tw->attempts)) {
        struct attempt *a = LIST_ENTRY(tw->attempts.prev, struct attempt, worker_link);
        if (a->phase != ATTEMPT_RUNNING) {
            attempt__set_worker(a, NULL);
            continue;
        }
        if (!node_stops)
            a->group_max = group_max;
        group_max = others_max;
        if (was_alone && !node_stops)
            attempt__end(a, END(FINISHED),
                         node_error(TROUPE_INTERNAL,
                                    "the task ran alone, and its process died or stopped "
                                    "responding: see the node's log"));
        else
            attempt__end(a, END(LOST),
                         node_error(TROUPE_UNKNOWN, "the attempt was lost: its worker died"));
    }
}

/* A task that blocks the event loop can time out before its process is killed. */
void suspects__timed_out(struct attempt *a)
{
    const struct entities *es = a->queue->es;
    if (task_worker_is_silent(es->workers, a->worker))
        a->group_max = group_size(es, a->worker->attempts_n);
}

struct task_worker *suspects__choose(struct task_queue *q)
{
    struct workers *ws = q->es->workers;
    uint64_t now_ns = q->es->fx->now.mono_ns;
    const struct plan_task *t = LIST_ENTRY(q->suspects.next, struct plan_task, link);
    struct task_worker *spare = task_workers_choose_spare(ws, q->name, t->group_max);
    if (spare != NULL) {
        q->spare_wanted_ns = 0;
        return spare;
    }
    if (q->spare_wanted_ns == 0)
        q->spare_wanted_ns = now_ns;
    bool waits = now_ns - q->spare_wanted_ns < SPARE_WAIT_MS * NS_PER_MS &&
                 task_workers_request_spare(ws, q->name);
    return waits ? NULL : task_workers_choose(ws, q->name);
}
