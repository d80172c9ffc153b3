/* Grants attempts to queued tasks: round robin over task names, and within a name over entities. */
#include "node/tasks/attempt.h"

enum {
    AWAIT_MS = 1000, /* the longest time for which a free slot waits for the end of a lock */
    CALLED_MAX = 32, /* entities that a queue loads ahead of their turns */
};

/* Moves the entity's other tasks of this name behind those of other entities. */
static void end_turn(struct task_group *g)
{
    g->passed = false;
    list_remove(&g->link);
    tasks__place_group(g);
}

/* Returns false if the task has to wait. */
static bool grant(struct plan_task *t, struct task_worker *tw, const struct worker_task *declared)
{
    struct entities *es = t->queue->es;
    const struct runtime_config *c = &es->self->config;
    if (entity__stops(es, t->e, INPUT_TASK) != 0 || t->e->locked || t->e->unwritten ||
        !task_set_bytes(&t->runner, troupe_bytes_of(c->name)))
        return false;
    t->token = effects_random(es->fx);
    t->attempt++;
    if (!attempt__reserve(t, tw)) {
        t->attempt--;
        return false;
    }
    t->runner_incarnation = c->incarnation;
    t->attempts_max = declared->attempts;
    t->checkpoint_number = 0;
    task_output_truncate(&t->output, t->checkpoint_items);
    tasks__move(t, TASK_RUNNING);
    if (t->emitted)
        tasks__publish(t, t->output.n, troupe_bytes(NULL, 0));
    end_turn(t->group);
    return true;
}

/* Takes the task and its group out of the queue for a while. */
static void hold(struct plan_task *t, uint64_t ms)
{
    tasks__wake_in(t, ms);
    if (t->group_max > 0)
        return;
    t->group->held_by = t;
    tasks__place_group(t->group);
}

/* Lets other tasks go ahead of one whose entity is locked. A hot entity may be locked whenever a
 * slot becomes free, so at the group's next turn the slot waits for the end of the lock. */
static void pass(struct plan_task *t)
{
    hold(t, t->group->passed ? AWAIT_MS : TASK_RECHECK_MS);
    if (t->group->passed)
        t->queue->es->tasks->awaited = t;
    t->group->passed = true;
    list_push(&entity__plans(t->e)->blocked, &t->block);
}

/* Returns the worker for the queue's next task, *t; NULL if no task can start. Suspects come first,
 * and keep their share of `concurrency` while they wait for a spare. */
static struct task_worker *choose(struct task_queue *q, const struct worker_task *declared,
                                  struct plan_task **t)
{
    uint32_t limit = declared->concurrency == 0 ? UINT32_MAX : declared->concurrency;
    uint32_t used = q->running_n + q->aborted_n;
    if (used >= limit || q->attempts_n - q->running_n >= ATTEMPTS_UNREPORTED_MAX)
        return NULL;
    struct task_worker *tw = q->suspects_n > 0 ? suspects__choose(q) : NULL;
    if (tw != NULL) {
        *t = LIST_ENTRY(q->suspects.next, struct plan_task, link);
        return tw;
    }
    if (list_is_empty(&q->ready) || used + q->suspects_n >= limit)
        return NULL;
    uint32_t free_n = limit - used - q->suspects_n;
    tw = task_workers_choose(q->es->workers, q->name);
    if (tw == NULL || tasks__call_tickets(q, free_n < CALLED_MAX ? free_n : CALLED_MAX) ||
        list_is_empty(&q->ready))
        return NULL;
    *t = LIST_ENTRY(LIST_ENTRY(q->ready.next, struct task_group, link)->tasks.next,
                    struct plan_task, link);
    return tw;
}

/* Takes the first task out of the queue if a slot is free. Returns whether it did. */
static bool serve(struct task_queue *q)
{
    const struct worker_task *declared =
        q->ready_n == 0 ? NULL : task_workers_declaration(q->es->workers, q->name);
    if (declared == NULL)
        return false;
    q->served_ns = q->es->fx->now.mono_ns;
    struct plan_task *t;
    struct task_worker *tw = choose(q, declared, &t);
    if (tw == NULL)
        return false;
    if (grant(t, tw, worker_hello_task(&tw->hello, q->name)))
        return true;
    if (t->e->in_transaction)
        pass(t);
    else
        hold(t, TASK_RECHECK_MS);
    return true;
}

void tasks__grant(struct entities *es)
{
    struct tasks *ts = es->tasks;
    if (es->self->phase != RUNTIME_SERVING || es->self->draining)
        return;
    for (uint32_t idle_n = 0; ts->ready_n > 0 && idle_n < ts->queues_n && ts->awaited == NULL;) {
        idle_n = serve(ts->queues[ts->turn]) ? 0 : idle_n + 1;
        if (ts->awaited == NULL)
            ts->turn = (ts->turn + 1) % ts->queues_n;
    }
}
