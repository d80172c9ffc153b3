/* Connects tasks to the core: see node/entities/features.h. */
#include <stdlib.h>

#include "node/tasks/attempt.h"
#include "node/tasks/ended.h"
#include "node/tasks/tasks_impl.h"

static int init(struct entities *es)
{
    struct tasks *ts = es->tasks = calloc(1, sizeof *ts);
    if (ts == NULL)
        return TROUPE_ENOMEM;
    list_init(&ts->attempts);
    list_init(&ts->due);
    list_init(&ts->ended_outputs);
    arena_init(&ts->scratch, 0, 0);
    ts->grace_until_ns = UINT64_MAX;
    ts->call_timer.type = TIMER_TASK;
    es->workers->task_owner = &protocol__owner;
    es->workers->task_owner_data = es;
    return 0;
}

/* Frees all attempts without reporting them. */
static void drop_attempts(struct entities *es)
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
    /* The list is still zeroed if the workers were never initialized. */
    for (struct list *l = es->workers->task_workers.next;
         l != NULL && l != &es->workers->task_workers; l = l->next)
        aborted__clear(LIST_ENTRY(l, struct task_worker, link));
}

static void close_node(struct entities *es)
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

/* Sends due reports and committed attempts, and grants new attempts. A grant shares the commit of
 * the call that started its task. */
static void tick(struct entities *es)
{
    struct tasks *ts = es->tasks;
    struct list *node;
    if (!ts->is_used)
        return;
    protocol__dispatch(es);
    while ((node = list_pop(&ts->due)) != NULL)
        attempt__advance(LIST_ENTRY(node, struct attempt, due_link));
    tasks__grant(es);
    aborted__review(es);
    ts->has_work = false;
}

static bool has_work(const struct entities *es)
{
    const struct tasks *ts = es->tasks;
    return ts->is_used && (ts->has_work || !list_is_empty(&ts->due));
}

const struct feature tasks_feature = {
    .init = init,
    .detach = drop_attempts,
    .close = close_node,
    .before_saves = tick,
    .has_work = has_work,
    .forget = ended__forget,
    .methods =
        FEATURE_METHODS({METHOD_TASK, tasks__receive_report}, {METHOD_OUTPUT, tasks__read_output}),
};
