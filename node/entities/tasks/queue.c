/* Queues the tasks of entities in memory, and grants them attempts: round robin over task names,
 * and within a name over entities. */
#include <stdio.h>
#include <stdlib.h>

#include "node/entities/tasks/attempt.h"

enum {
    RECHECK_MS = 100, /* for a task whose entity may not change now */
    AWAIT_MS = 1000,  /* the longest time for which a free slot waits for the end of a lock */
};

/* ---- queues ---- */

static bool is_unused(const struct task_queue *q)
{
    return q->ready_n == 0 && list_is_empty(&q->others) && q->attempts_n + q->aborted_n == 0;
}

struct task_queue *tasks__queue(struct entities *es, const char *name)
{
    struct tasks *ts = es->tasks;
    struct task_queue *q = NULL;
    for (uint32_t i = 0; i < ts->queues_n; i++) {
        if (strcmp(ts->queues[i]->name, name) == 0)
            return ts->queues[i];
        if (ts->queues_n == TASK_NAMES_MAX && is_unused(ts->queues[i]))
            q = ts->queues[i];
    }
    if (ts->queues_n < TASK_NAMES_MAX) {
        q = ts->queues[ts->queues_n] = malloc(sizeof *q);
        ts->queues_n += q != NULL;
    }
    if (q == NULL)
        return NULL;
    es->uses_tasks = true;
    *q = (struct task_queue){.es = es};
    snprintf(q->name, sizeof q->name, "%s", name);
    list_init(&q->ready);
    list_init(&q->suspects);
    list_init(&q->others);
    return q;
}

static void stop_awaiting(const struct plan_task *t)
{
    struct tasks *ts = t->queue->es->tasks;
    if (ts->awaited != t)
        return;
    ts->awaited = NULL;
    ts->has_work = true;
}

/* Returns the list of a ready task. Its group_max changes only while it is not ready. */
static struct list *ready_list(const struct plan_task *t)
{
    return t->group_max > 0 ? &t->queue->suspects : &t->queue->ready;
}

/* Moves the task to the end of one of its queue's lists. */
static void set_ready(struct plan_task *t, bool ready)
{
    struct task_queue *q = t->queue;
    struct tasks *ts = q->es->tasks;
    q->ready_n = q->ready_n - t->ready + ready;
    ts->ready_n = ts->ready_n - t->ready + ready;
    if (t->group_max > 0)
        q->suspects_n = q->suspects_n - t->ready + ready;
    if (q->suspects_n == 0)
        q->spare_wanted_ns = 0;
    ts->has_work |= ready;
    t->ready = ready;
    t->blocked = false;
    stop_awaiting(t);
    list_remove(&t->link);
    list_push(ready ? ready_list(t) : &q->others, &t->link);
    wheel_cancel(&q->es->fx->wheel, &t->timer);
}

static void wake_in(struct plan_task *t, uint64_t ms)
{
    struct effects *fx = t->queue->es->fx;
    if (t->ready)
        set_ready(t, false);
    t->blocked = false;
    wheel_set(&fx->wheel, &t->timer, fx->now.mono_ns + ms * NS_PER_MS);
}

bool tasks__track(struct entities *es, struct entity *e, struct plan_task *t)
{
    t->queue = tasks__queue(es, t->name);
    if (t->queue == NULL)
        return false;
    t->e = e;
    t->timer.type = TIMER_TASK;
    list_init(&t->link);
    set_ready(t, false);
    return true;
}

void tasks__untrack(struct plan_task *t)
{
    if (t->granted != NULL)
        attempt__detach(t->granted);
    set_ready(t, false);
    list_remove(&t->link);
}

int tasks__loaded(struct entities *es, struct entity *e)
{
    const struct plans *p = entity__plans(e);
    for (struct plan_task *t = task_first(p); t != NULL; t = task_next(p, t)) {
        if (!tasks__track(es, e, t))
            return TROUPE_ENOMEM;
        (void)kinds_use_feature(es->kinds,
                                FEATURE_TASKS); /* the first user may have died before it could */
        task_follow_clock(t->reminder, es->fx->now.wall_ms);
        tasks__schedule(t);
    }
    return 0;
}

/* ---- waiting ---- */

static bool is_full(const struct task_queue *q)
{
    return q->es->tasks->ready_n >= TASKS_QUEUED_MAX && q->ready_n >= TASK_QUEUE_SHARE;
}

/* Returns whether an earlier process of this node granted the attempt. */
static bool has_dead_runner(const struct plan_task *t)
{
    const struct runtime_config *c = &t->queue->es->self->config;
    return t->runner_incarnation != c->incarnation &&
           troupe_bytes_equal(t->runner, troupe_bytes_of(c->name));
}

void tasks__schedule(struct plan_task *t)
{
    struct runtime_time now = t->queue->es->fx->now;
    switch (task_decided_phase(t)) {
    case TASK_QUEUED:
        t->queued_ns = now.mono_ns;
        if (is_full(t->queue))
            wake_in(t, 0);
        else
            set_ready(t, true);
        break;
    case TASK_RUNNING:
        t->renewed_ns = now.mono_ns;
        wake_in(t, has_dead_runner(t) ? 0 : TASK_LEASE_MS);
        break;
    case TASK_BACKOFF:
    case TASK_POSTPONED:
        wake_in(t, t->reminder->due_ms > now.wall_ms ? t->reminder->due_ms - now.wall_ms : 0);
        break;
    case TASK_FINISHED:
        set_ready(t, false);
        break;
    }
}

static void postpone(struct plan_task *t)
{
    struct effects *fx = t->queue->es->fx;
    t->reminder->due_ms =
        fx->now.wall_ms + TASK_POSTPONE_MS + effects_random(fx) % TASK_POSTPONE_MS;
    t->queue->totals.postponed_n++;
    tasks__move(t, TASK_POSTPONED);
}

static void expire_lease(struct plan_task *t)
{
    if (t->granted != NULL && t->granted->phase == ATTEMPT_RESERVED) {
        attempt__close(t->granted); /* a stuck commit must not keep the slot from other entities */
        tasks__end_attempt(t, END(NOT_STARTED), (struct rpc_error){0});
        return;
    }
    tasks__end_attempt(
        t, END(LOST),
        node_error(TROUPE_UNKNOWN, has_dead_runner(t)
                                       ? "the attempt was lost: its node restarted"
                                       : "the attempt was lost: its node stopped reporting"));
}

/* Queues a passed task ahead of all but the other passed tasks. */
static void return_to_front(struct plan_task *t)
{
    set_ready(t, true);
    struct list *next = ready_list(t)->next;
    while (next != &t->link && LIST_ENTRY(next, struct plan_task, link)->passed)
        next = next->next;
    if (next == &t->link)
        return;
    list_remove(&t->link);
    list_push(next, &t->link); /* inserts before `next` */
}

void tasks__wake(struct plan_task *t)
{
    INVARIANT(task_decided_phase(t) != TASK_FINISHED && !t->ready);
    stop_awaiting(t);
    unsigned stops = entity__stops(t->queue->es, t->e, INPUT_TASK);
    if (stops != 0) {
        /* If not even renewals can arrive, the lease begins again. */
        bool renews = task_decided_phase(t) == TASK_RUNNING && !has_dead_runner(t) &&
                      entity__stops(t->queue->es, t->e, INPUT_RENEWAL) != 0;
        wake_in(t, renews ? TASK_LEASE_MS : RECHECK_MS);
        t->blocked = stops == WAIT_LOCK;
    } else if (t->phase == TASK_RUNNING) {
        expire_lease(t);
    } else if (is_full(t->queue)) {
        postpone(t);
    } else if (t->passed && t->phase == TASK_QUEUED) {
        return_to_front(t);
    } else {
        t->phase = TASK_QUEUED; /* needs no commit: the saved wait is over, too */
        tasks__schedule(t);
    }
}

/* ---- granting ---- */

/* Moves the entity's other tasks of this name behind those of other entities. */
static void yield_turn(const struct plan_task *granted)
{
    const struct plans *p = entity__plans(granted->e);
    for (struct plan_task *t = task_first(p); t != NULL; t = task_next(p, t)) {
        if (t->queue != granted->queue)
            continue;
        t->passed = false;
        if (t->ready)
            set_ready(t, true);
    }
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
    yield_turn(t);
    return true;
}

/* Lets other tasks go ahead of one whose entity is locked. A hot entity may be locked whenever a
 * slot becomes free, so at the task's next turn the slot waits for the end of the lock. */
static void pass(struct plan_task *t)
{
    wake_in(t, t->passed ? AWAIT_MS : RECHECK_MS);
    if (t->passed)
        t->queue->es->tasks->awaited = t;
    t->passed = t->blocked = true;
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
    *t = LIST_ENTRY(q->ready.next, struct plan_task, link);
    return task_workers_choose(q->es->workers, q->name);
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
        wake_in(t, RECHECK_MS);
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
