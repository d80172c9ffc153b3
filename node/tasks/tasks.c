/* Connects tasks to the node's event loop: see tasks.h. */
#include <stdlib.h>

#include "node/tasks/attempt.h"

int tasks_init(struct entities *es)
{
    struct tasks *ts = es->tasks = calloc(1, sizeof *ts);
    if (ts == NULL)
        return TROUPE_ENOMEM;
    list_init(&ts->attempts);
    list_init(&ts->due);
    arena_init(&ts->scratch, 0, 0);
    ts->grace_until_ns = UINT64_MAX;
    ts->call_timer.type = TIMER_TASK;
    es->workers->task_owner = &protocol__owner;
    es->workers->task_owner_data = es;
    return 0;
}

void tasks_drop_attempts(struct entities *es)
{
    struct list *node;
    if (es->tasks == NULL)
        return;
    while ((node = list_pop(&es->tasks->attempts)) != NULL) {
        struct attempt *a = LIST_ENTRY(node, struct attempt, link);
        if (a->report != NULL)
            report__free(a);
        attempt__close(a);
    }
    for (struct list *l = es->workers->task_workers.next; l != &es->workers->task_workers;
         l = l->next)
        aborted__clear(LIST_ENTRY(l, struct task_worker, link));
}

void tasks_close(struct entities *es)
{
    if (es->tasks == NULL)
        return;
    tasks__drop_range(es, 0, UINT64_MAX);
    wheel_cancel(&es->fx->wheel, &es->tasks->call_timer);
    for (uint32_t i = 0; i < es->tasks->queues_n; i++)
        free(es->tasks->queues[i]);
    arena_close(&es->tasks->scratch);
    free(es->tasks);
    es->tasks = NULL;
}

void tasks_collect(struct entities *es)
{
    struct tasks *ts = es->tasks;
    struct list *node;
    protocol__dispatch(es);
    while ((node = list_pop(&ts->due)) != NULL)
        attempt__advance(LIST_ENTRY(node, struct attempt, due_link));
    tasks__grant(es);
    aborted__review(es);
    ts->has_work = false;
}

bool tasks_have_work(const struct entities *es)
{
    return es->tasks->has_work || !list_is_empty(&es->tasks->due);
}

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
