/* Lists an entity's tasks, and ends their attempts. */
#include "node/runtime/runtime_impl.h"
#include "node/tasks/attempt.h"
#include "node/workers/workers_impl.h"
#include "sdk/testkit/world_impl.h"

struct running {
    struct attempt *attempt; /* NULL: no attempt runs */
    uint32_t node;
};

/* Searches all nodes, because an attempt does not move with its entity. */
static struct running find_attempt(const struct world *w, const struct plan_task *t)
{
    for (uint32_t n = 0; t->phase == TASK_RUNNING && n < TESTCLUSTER_NODES_MAX; n++) {
        if (w->p->t.nodes[n].rt == NULL)
            continue;
        struct list *all = &w->p->t.nodes[n].rt->entities.tasks->attempts;
        for (struct list *l = all->next; l != all; l = l->next) {
            struct attempt *a = LIST_ENTRY(l, struct attempt, link);
            if (a->token == t->token && a->phase == ATTEMPT_RUNNING)
                return (struct running){a, n};
        }
    }
    return (struct running){0};
}

/* ---- listing ---- */

static const char *text_of(struct world *w, struct troupe_bytes text, const char *fallback)
{
    return text.len == 0
               ? fallback
               : world__print(&w->p->shown, "%.*s", (int)text.len, (const char *)text.data);
}

/* Includes the items that the running attempt has not reported yet. */
static const char *output_of(struct world *w, const struct plan_task *t)
{
    const struct attempt *a = find_attempt(w, t).attempt;
    struct troupe_bytes more = {0};
    struct json_text json = {.arena = &w->p->shown};
    if (a != NULL)
        more = task_skip_items(task_output_items(&a->output), t->output.n - a->base_items);
    const char *items = world__print(
        &w->p->shown, "%s%s", text_of(w, task_output_items(&t->output), ""), text_of(w, more, ""));
    tasks__put_items(&json, troupe_bytes_of(items));
    return text_of(w, troupe_bytes(json.data, json.len), "[]");
}

const struct world_task *world_task(struct world *w, const char *entity, size_t i)
{
    const struct plan_reminder *r = look__plan(w, entity, LISTED_TASKS, i);
    if (r == NULL)
        return NULL;
    const struct plan_task *t = r->task;
    const Troupe__Rpc__PlannedTask *described = tasks__describe(t, &w->p->shown);
    struct world_task *shown = arena_alloc(&w->p->shown, sizeof *shown);
    if (shown == NULL || described == NULL)
        world__misuse("out of memory");
    *shown = (struct world_task){
        .name = described->name,
        .label = described->label,
        .key = described->key,
        .phase = described->phase,
        .attempt = t->attempt,
        .input = text_of(w, t->input, "null"),
        .output = output_of(w, t),
        .status = t->status,
        .error = described->error,
        .on_behalf_of = world__print(&w->p->shown, "%s", behalf_read(t->reminder->behalf).name),
    };
    return shown;
}

/* ---- acting as the worker ---- */

/* Enters the world and finds a running attempt. The caller must then call leave. */
static struct running enter(struct world *w, const char *entity, const char *task,
                            const char *label)
{
    char names[2][WORLD_TEXT_BYTES]; /* entering frees the strings of world_task */
    struct running found = {0};
    snprintf(names[0], sizeof names[0], "%s", task == NULL ? "" : task);
    snprintf(names[1], sizeof names[1], "%s", label == NULL ? "" : label);
    if (!world__enter(w))
        world__misuse("%s", w->p->text);
    calm__rest(w);
    const struct plans *p = look__plans(w, entity);
    for (const struct plan_task *t = task_first(p); t != NULL && found.attempt == NULL;
         t = task_next(p, t)) {
        if ((task == NULL || strcmp(t->name, names[0]) == 0) &&
            (label == NULL || troupe_bytes_equal(t->label, troupe_bytes_of(names[1]))))
            found = find_attempt(w, t);
    }
    return found;
}

static bool leave(struct world *w, struct running at)
{
    calm__rest(w);
    world__leave(w);
    return at.attempt != NULL;
}

/* Sends a worker's message about the attempt. `members` follow the attempt's number. */
static bool send_for_attempt(struct world *w, const char *entity, const char *task,
                             const char *label, const char *message, const char *members)
{
    struct running at = enter(w, entity, task, label);
    if (at.attempt != NULL) {
        const char *frame = world__print(&w->p->request, "{\"%s\":[[%llu,%s]]}", message,
                                         (unsigned long long)at.attempt->number, members);
        world__hear(w, at.node, at.attempt->worker->worker->id, troupe_bytes_of(frame));
    }
    return leave(w, at);
}

/* Returns the prefix followed by the JSON value. */
static const char *with_value(struct world *w, const char *prefix, const char *json)
{
    struct troupe_bytes value;
    if (json != NULL && !json_is_value(troupe_bytes_of(json), &value))
        world__misuse("a task's result and output must be JSON, but got: %s", json);
    arena_reset(&w->p->request);
    return world__print(&w->p->request, "%s%s", prefix, json == NULL ? "null" : json);
}

bool world_task_emit(struct world *w, const char *entity, const char *task, const char *label,
                     const char *json)
{
    return send_for_attempt(w, entity, task, label, "emit", with_value(w, "", json));
}

bool world_task_finish(struct world *w, const char *entity, const char *task, const char *label,
                       const char *json)
{
    return send_for_attempt(w, entity, task, label, "finish", with_value(w, "\"OK\",", json));
}

bool world_task_fail(struct world *w, const char *entity, const char *task, const char *label,
                     enum troupe_status status, const char *text)
{
    struct json_text json = {.arena = &w->p->request};
    if (status == TROUPE_OK)
        world__misuse("world_task_fail: the status must not be TROUPE_OK");
    arena_reset(json.arena);
    json_text_put_mended(&json, troupe_bytes_of(text));
    return send_for_attempt(w, entity, task, label, "finish",
                            world__print(json.arena, "\"%s\",%.*s", troupe_status_name((int)status),
                                         (int)json.len, json.data));
}

bool world_task_lose(struct world *w, const char *entity, const char *task, const char *label)
{
    struct running at = enter(w, entity, task, label);
    if (at.attempt != NULL) {
        attempt__abort(at.attempt, END(LOST), TROUPE_UNKNOWN,
                       "the attempt was lost: its worker died");
        testcluster_wake(&w->p->t, at.node);
    }
    return leave(w, at);
}
