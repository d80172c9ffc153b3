/* Lists, counts, retries and cancels tasks for operators. */
#include <stdio.h>
#include <stdlib.h>

#include "node/tasks/attempt.h"

enum { TAG_DIGITS = 16 }; /* with which a key begins: see tasks__key_in */

static char *text_of(struct arena *arena, struct troupe_bytes bytes)
{
    return arena_printf(arena, "%.*s", (int)bytes.len, (const char *)bytes.data);
}

/* Returns NULL if out of memory. */
static Troupe__Rpc__PlannedTask *describe_in(const struct store_key *entity,
                                             const struct plan_task *t, struct arena *arena)
{
    static const char *const phases[] = {[TASK_QUEUED] = "queued",
                                         [TASK_RUNNING] = "running",
                                         [TASK_BACKOFF] = "backoff",
                                         [TASK_POSTPONED] = "queued",
                                         [TASK_FINISHED] = "finished"};
    const struct plan_reminder *r = t->reminder;
    char key[TASK_KEY_BYTES], id[4 * NAME_ID_BYTES_MAX + 1];
    Troupe__Rpc__PlannedTask *to = arena_alloc(arena, sizeof *to);
    if (to == NULL)
        return NULL;
    troupe__rpc__planned_task__init(to);
    name_escape(entity->id, id, sizeof id);
    to->kind = text_of(arena, entity->kind);
    to->id = pack_binary(arena_copy(arena, entity->id));
    if (to->kind == NULL || to->id.data == NULL)
        return NULL;
    to->entity = arena_printf(arena, "%s/%s", to->kind, id);
    to->name = arena_printf(arena, "%s", t->name);
    to->label = text_of(arena, t->label);
    to->key = arena_printf(arena, "%s", tasks__key_in(name_hash(entity->kind, entity->id), t, key));
    to->phase = pack_text(r->parked ? "parked" : phases[t->phase]);
    to->attempt = t->attempt;
    to->node = text_of(arena, t->runner);
    to->started_ms = t->started_ms;
    if (t->phase == TASK_BACKOFF)
        to->not_before_ms = r->due_ms;
    else if (!r->parked)
        to->not_before_ms = r->not_before_ms;
    if (t->status != TROUPE_OK) {
        to->status = pack_text(troupe_status_name((int)t->status));
        to->error = text_of(arena, t->result);
    }
    to->output_items = t->output.n;
    to->done_failures = r->attempts;
    bool whole = to->entity != NULL && to->name != NULL && to->label != NULL && to->key != NULL &&
                 to->node != NULL && to->error != NULL;
    return whole ? to : NULL;
}

Troupe__Rpc__PlannedTask *tasks__describe(const struct plan_task *t, struct arena *arena)
{
    const struct store_key entity = {.kind = t->queue->es->kinds->all[t->e->kind].name,
                                     .id = {t->e->id, t->e->id_len}};
    return describe_in(&entity, t, arena);
}

Troupe__Rpc__TaskData *tasks__describe_data(const struct plan_task *t, struct arena *arena)
{
    Troupe__Rpc__TaskData *to = arena_alloc(arena, sizeof *to);
    if (to == NULL)
        return NULL;
    troupe__rpc__task_data__init(to);
    to->name = pack_text(t->name);
    to->done = pack_text(t->reminder->name);
    to->input = pack_binary(t->input);
    to->checkpoint = pack_binary(t->checkpoint);
    to->finished = t->phase == TASK_FINISHED;
    if (to->finished && t->status == TROUPE_OK)
        to->result = pack_binary(t->result.len > 0 ? t->result : troupe_bytes_of("null"));
    return to;
}

/* The tasks that tasks_list has found so far. */
struct listing {
    struct arena *arena;
    Troupe__Rpc__PlannedTask **all;
    size_t n, max;
    bool more;
};

static void list_tasks(struct listing *to, const struct list *tasks)
{
    for (struct list *l = tasks->next; l != tasks && !to->more; l = l->next) {
        const struct plan_task *t = LIST_ENTRY(l, struct plan_task, link);
        to->more = to->n == to->max || (to->all[to->n] = tasks__describe(t, to->arena)) == NULL;
        to->n += !to->more;
    }
}

size_t tasks_list(const struct entities *es, struct arena *arena, Troupe__Rpc__PlannedTask **all,
                  size_t max, bool *more)
{
    const struct tasks *ts = es->tasks;
    struct listing to = {.arena = arena, .all = all, .max = max};
    for (uint32_t i = 0; i < ts->queues_n; i++)
        list_tasks(&to, &ts->queues[i]->others);
    for (uint32_t i = 0; i < ts->queues_n; i++) { /* queued tasks come last */
        const struct task_queue *q = ts->queues[i];
        list_tasks(&to, &q->suspects);
        for (struct list *l = q->ready.next; l != &q->ready && !to.more; l = l->next)
            list_tasks(&to, &LIST_ENTRY(l, struct task_group, link)->tasks);
    }
    *more = to.more;
    return to.n;
}

bool tasks_list_saved(const struct store_key *entity, struct plans *p, uint64_t now_ms,
                      struct arena *arena, Troupe__Rpc__Plans *out)
{
    out->tasks = arena_calloc(arena, p->counts[PLANS_TASKS] + 1, sizeof(void *));
    bool whole = out->tasks != NULL;
    for (struct plan_task *t = task_first(p); whole && t != NULL; t = task_next(p, t)) {
        if (t->phase == TASK_BACKOFF && t->reminder->due_ms <= now_ms)
            t->phase = TASK_QUEUED; /* the end of a backoff is not saved */
        out->tasks[out->n_tasks] = describe_in(entity, t, arena);
        whole = out->tasks[out->n_tasks++] != NULL;
    }
    return whole;
}

static uint64_t first_queued_ns(const struct list *tasks)
{
    return list_is_empty(tasks) ? UINT64_MAX
                                : LIST_ENTRY(tasks->next, struct plan_task, link)->queued_ns;
}

/* Returns when the oldest task was queued, judging by the groups whose turns are next. */
static uint64_t find_oldest(const struct task_queue *q)
{
    enum { GROUPS_MAX = 10000 };
    uint64_t oldest_ns = first_queued_ns(&q->suspects), now_ns = q->es->fx->now.mono_ns;
    uint32_t n = 0;
    for (struct list *l = q->ready.next; l != &q->ready && n < GROUPS_MAX; l = l->next, n++) {
        const struct task_group *g = LIST_ENTRY(l, struct task_group, link);
        uint64_t ns = g->unloaded_n > 0 ? g->queued_ns : first_queued_ns(&g->tasks);
        oldest_ns = ns < oldest_ns ? ns : oldest_ns;
    }
    return oldest_ns < now_ns ? oldest_ns : now_ns;
}

bool tasks_stats(const struct entities *es, size_t i, struct task_stats *stats)
{
    if (es->tasks == NULL || i >= es->tasks->queues_n)
        return false;
    const struct task_queue *q = es->tasks->queues[i];
    uint64_t oldest_ns = find_oldest(q);
    *stats = (struct task_stats){
        .name = q->name,
        .workers_n = task_workers_count(es->workers, q->name),
        .running_n = q->running_n + q->aborted_n,
        .queued_n = q->ready_n,
        .oldest_wait_ms = (es->fx->now.mono_ns - oldest_ns) / NS_PER_MS,
        .totals = &q->totals,
    };
    if (stats->workers_n == 0) {
        uint64_t since_ns = q->served_ns > oldest_ns ? q->served_ns : oldest_ns;
        stats->unserved_ms = (es->fx->now.mono_ns - since_ns) / NS_PER_MS;
    }
    return true;
}

/* ---- changes; each function returns whether it made one ---- */

static bool retry_task(struct plan_task *t)
{
    struct plan_reminder *r = t->reminder;
    if (r->attempts > 0) { /* the outcome stands, and only its delivery is repeated */
        plans_retry_reminder(r);
        tasks__changed(t);
        return true;
    }
    if (!r->parked && t->phase != TASK_BACKOFF)
        return false;
    if (r->parked)
        t->failures = t->losses = 0;
    r->parked = false;
    tasks__move(t, TASK_QUEUED);
    return true;
}

static bool cancel_task(struct plan_task *t)
{
    if (t->reminder->parked)
        tasks__remove(t);
    else if (t->phase != TASK_FINISHED)
        tasks__cancel(t);
    else
        return false;
    return true;
}

bool tasks__change(struct plan_task *t, bool retry)
{
    return retry ? retry_task(t) : cancel_task(t);
}

struct plan_task *tasks__with_key(const struct plans *p, const char *key)
{
    char tag[TAG_DIGITS + 1], own[TASK_KEY_BYTES];
    snprintf(tag, sizeof tag, "%.*s", TAG_DIGITS, key);
    struct plan_task *t = task_with_tag(p, strtoull(tag, NULL, 16));
    return t != NULL && strcmp(key, tasks__key(t, own)) == 0 ? t : NULL;
}
