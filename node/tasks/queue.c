/* Keeps each task of an entity in memory where its phase says: in the queue of its name, or waiting
 * for a timer. A queue consists of groups, one for each entity, which take turns. */
#include <stdio.h>
#include <stdlib.h>

#include "node/tasks/attempt.h"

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
    es->tasks->is_used = true;
    *q = (struct task_queue){.es = es};
    snprintf(q->name, sizeof q->name, "%s", name);
    list_init(&q->ready);
    list_init(&q->suspects);
    list_init(&q->others);
    return q;
}

/* ---- groups ---- */

/* Returns NULL if out of memory. */
static struct task_group *group_for(struct task_queue *q, const struct entity *e)
{
    struct troupe_bytes id = troupe_bytes(e->id, e->id_len);
    struct task_group *g = NULL;
    while ((g = tasks__next_group(q->es, e->hash, e->kind, id, g)) != NULL) {
        if (g->queue == q)
            return g;
    }
    if ((g = calloc(1, sizeof *g + id.len)) == NULL)
        return NULL;
    g->queue = q;
    g->kind = e->kind;
    g->id_len = e->id_len;
    memcpy(g->id, id.data, id.len);
    list_init(&g->link);
    list_init(&g->tasks);
    treap_set(&q->es->tasks->groups, &g->by_entity, e->hash, ++q->es->tasks->last_group);
    return g;
}

/* A group that was passed returns ahead of all but the other passed groups. */
static void enter_queue(struct task_group *g)
{
    struct list *ready = &g->queue->ready, *next = g->passed ? ready->next : ready;
    while (next != ready && LIST_ENTRY(next, struct task_group, link)->passed)
        next = next->next;
    list_push(next, &g->link); /* inserts before `next` */
    g->queue->es->tasks->has_work = true;
}

void tasks__place_group(struct task_group *g)
{
    if (g->held_by != NULL || (g->unloaded_n == 0 && list_is_empty(&g->tasks)))
        list_remove(&g->link);
    else if (list_is_empty(&g->link))
        enter_queue(g);
    if (g->tracked_n > 0 || g->unloaded_n > 0)
        return;
    treap_remove(&g->queue->es->tasks->groups, &g->by_entity);
    free(g);
}

/* ---- tasks ---- */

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
    return t->group_max > 0 ? &t->queue->suspects : &t->group->tasks;
}

/* A task that has held its group returns to the front. */
void tasks__set_ready(struct plan_task *t, bool ready)
{
    struct task_queue *q = t->queue;
    struct tasks *ts = q->es->tasks;
    bool has_held = t->group->held_by == t;
    q->ready_n = q->ready_n - t->ready + ready;
    ts->ready_n = ts->ready_n - t->ready + ready;
    if (t->group_max > 0)
        q->suspects_n = q->suspects_n - t->ready + ready;
    if (q->suspects_n == 0)
        q->spare_wanted_ns = 0;
    ts->has_work |= ready;
    t->ready = ready;
    list_remove(&t->block);
    stop_awaiting(t);
    list_remove(&t->link);
    list_push(!ready ? &q->others : has_held ? ready_list(t)->next : ready_list(t), &t->link);
    wheel_cancel(&q->es->fx->wheel, &t->timer);
    if (has_held)
        t->group->held_by = NULL;
    tasks__place_group(t->group);
}

void tasks__wake_in(struct plan_task *t, uint64_t ms)
{
    struct effects *fx = t->queue->es->fx;
    if (t->ready)
        tasks__set_ready(t, false);
    list_remove(&t->block);
    wheel_set(&fx->wheel, &t->timer, fx->now.mono_ns + ms * NS_PER_MS);
}

bool tasks__track(struct entities *es, struct entity *e, struct plan_task *t)
{
    struct task_queue *q = tasks__queue(es, t->name);
    t->group = q == NULL ? NULL : group_for(q, e);
    if (t->group == NULL)
        return false;
    t->group->tracked_n++;
    t->queue = q;
    t->e = e;
    t->timer.type = TIMER_TASK;
    list_init(&t->link);
    tasks__set_ready(t, false);
    return true;
}

void tasks__untrack(struct plan_task *t)
{
    if (t->granted != NULL)
        attempt__detach(t->granted);
    tasks__set_ready(t, false);
    list_remove(&t->link);
    t->group->tracked_n--;
    tasks__place_group(t->group);
}

int tasks__loaded(struct entities *es, struct entity *e)
{
    const struct plans *p = entity__plans(e);
    for (struct plan_task *t = task_first(p); t != NULL; t = task_next(p, t)) {
        if (!tasks__track(es, e, t))
            return TROUPE_ENOMEM;
        if (task_follow_clock(t->reminder, es->fx->now.wall_ms))
            tasks__changed(t);
        tasks__schedule(t);
    }
    return 0;
}

/* ---- waiting ---- */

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
    uint64_t due_ms = t->reminder->due_ms;
    switch (task_decided_phase(t)) {
    case TASK_QUEUED:
    case TASK_POSTPONED:
        t->queued_ns = t->group->unloaded_n > 0 ? t->group->queued_ns : now.mono_ns;
        tasks__set_ready(t, true);
        break;
    case TASK_RUNNING:
        t->renewed_ns = now.mono_ns;
        tasks__wake_in(t, has_dead_runner(t) ? 0 : TASK_LEASE_MS);
        break;
    case TASK_BACKOFF:
        tasks__wake_in(t, due_ms > now.wall_ms ? due_ms - now.wall_ms : 0);
        break;
    case TASK_FINISHED:
        tasks__set_ready(t, false);
        break;
    }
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

void tasks__wake(struct plan_task *t)
{
    INVARIANT(task_decided_phase(t) != TASK_FINISHED && !t->ready);
    stop_awaiting(t);
    unsigned stops = entity__stops(t->queue->es, t->e, INPUT_TASK);
    if (stops != 0) {
        /* If not even renewals can arrive, the lease begins again. */
        bool renews = task_decided_phase(t) == TASK_RUNNING && !has_dead_runner(t) &&
                      entity__stops(t->queue->es, t->e, INPUT_RENEWAL) != 0;
        tasks__wake_in(t, renews ? TASK_LEASE_MS : TASK_RECHECK_MS);
        if (stops == WAIT_LOCK)
            list_push(&entity__plans(t->e)->blocked, &t->block);
    } else if (t->phase == TASK_RUNNING) {
        expire_lease(t);
    } else if (t->phase == TASK_QUEUED) {
        tasks__set_ready(t, true);
    } else {
        t->phase = TASK_QUEUED; /* needs no commit: the saved wait is over, too */
        tasks__changed(t);
        tasks__schedule(t);
        timers__rearm(t->queue->es, t->e);
    }
}
