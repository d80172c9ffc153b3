/* Connects tasks to the node's event loop: see tasks.h. */
#include <stdlib.h>

#include "node/tasks/attempt.h"

void tasks_fire(struct entities *es, struct timer *timer)
{
    if (timer == &es->tasks->call_timer)
        es->tasks->has_work = true;
    else if (timer->type == TIMER_TASK)
        tasks__wake(LIST_ENTRY(timer, struct plan_task, timer));
    else
        attempt__touch(LIST_ENTRY(timer, struct attempt, timer));
}

uint32_t tasks_attempts(const struct entities *es)
{
    return es->tasks->attempts_n;
}

uint64_t tasks_begin_grace(struct entities *es)
{
    struct tasks *ts = es->tasks;
    char count[LOG_NUMBER_BYTES], grace[LOG_NUMBER_BYTES];
    ts->grace_until_ns = es->fx->now.mono_ns + es->self->config.task_grace_ms * NS_PER_MS;
    for (struct list *l = ts->attempts.next; l != &ts->attempts; l = l->next) {
        struct attempt *a = LIST_ENTRY(l, struct attempt, link);
        if (a->phase == ATTEMPT_RUNNING)
            attempt__touch(a);
    }
    if (ts->attempts_n > 0)
        log_add(es->fx, RUNTIME_INFO, "waiting for running tasks before stopping", "tasks",
                log_number(count, ts->attempts_n), "task_grace_ms",
                log_number(grace, es->self->config.task_grace_ms), NULL);
    return ts->grace_until_ns + self_stop_wait_ms(es->self, REPORT_TIMEOUT_MS) * NS_PER_MS;
}

bool tasks_are_used(const struct entities *es)
{
    return es->tasks->is_used;
}
