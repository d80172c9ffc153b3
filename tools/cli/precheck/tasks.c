/* Checks a cluster's pending tasks against the new code: their names, inputs, checkpoints and
 * `done` methods.
 *
 * The store lists the names of all tasks. Their data comes from their entities, for a sample of
 * each name. */
#include <string.h>

#include "tools/cli/cluster/plan_pages.h"
#include "tools/cli/cluster/view.h"
#include "tools/cli/data/inventory.h"
#include "tools/cli/precheck/precheck.h"

struct scan {
    struct precheck *check;
    struct connection *connection;
    Troupe__Rpc__Tasks *deployed;
    json_t *replaced, *owners;
    json_t *sampled; /* by task name: the number of entities that were asked */
};

/* ---- workers ---- */

static void start(struct precheck *c, const char *command, const char *directory,
                  char *const *environment)
{
    if (c->has_failed)
        return;
    struct precheck_worker *w = &c->task_workers[c->task_workers_n++];
    *w = (struct precheck_worker){.command = command,
                                  .directory = directory,
                                  .environment = environment,
                                  .runs_tasks = true,
                                  .timeout_ms = c->common.timeout_ms};
    if (!precheck_worker_start(w))
        precheck_fail(c, w, NULL);
}

void precheck_start_tasks(struct precheck *c, const char *directory, char *const *environment)
{
    for (size_t i = 0; i < c->workers_n; i++) {
        if (json_is_true(json_object_get(c->workers[i].hello, "has_tasks")))
            start(c, c->workers[i].command, directory, environment);
    }
    for (size_t i = 0; i < c->task_commands.n; i++)
        start(c, c->task_commands.all[i], directory, environment);
}

static struct precheck_worker *find_worker(struct precheck *c, const char *task)
{
    for (size_t i = 0; i < c->task_workers_n; i++)
        if (precheck_worker_has_task(&c->task_workers[i], task))
            return &c->task_workers[i];
    return NULL;
}

static bool checks_data(const struct precheck_worker *w)
{
    return w != NULL && json_is_true(json_object_get(w->hello, "checks"));
}

/* Returns whether a program that the new code does not replace runs the task. */
static bool is_foreign(const struct scan *s, const char *task)
{
    for (size_t i = 0; i < s->deployed->n_names; i++) {
        const Troupe__Rpc__TaskStats *stats = s->deployed->names[i];
        for (size_t k = 0; strcmp(stats->name, task) == 0 && k < stats->n_programs; k++)
            if (json_object_get(s->replaced, stats->programs[k]) == NULL)
                return true;
    }
    return false;
}

/* ---- the data of an entity's tasks ---- */

static json_t *text_of(ProtobufCBinaryData data)
{
    return json_stringn(data.len == 0 ? "" : (const char *)data.data, data.len);
}

static void check_input(struct precheck *c, const Troupe__Rpc__PlannedTask *of,
                        const Troupe__Rpc__TaskData *task)
{
    struct precheck_worker *w = find_worker(c, task->name);
    if (task->finished || !checks_data(w) || c->has_failed)
        return;
    json_t *problems = precheck_worker_ask_task(
        w, json_pack("[s, o, o]", task->name, text_of(task->input), text_of(task->checkpoint)));
    if (problems == NULL)
        precheck_fail(c, w, of->entity);
    for (size_t i = 0; i < json_array_size(problems); i++)
        precheck_report_add(&c->report, (struct precheck_finding){.problem = "task_invalid",
                                                                  .kind = of->kind,
                                                                  .member = task->name,
                                                                  .details = json_string_value(
                                                                      json_array_get(problems, i)),
                                                                  .entity = of->entity});
    json_decref(problems);
}

/* A worker that cannot check an outcome only says whether it has the method. */
static void check_done(struct precheck *c, const Troupe__Rpc__PlannedTask *of,
                       const Troupe__Rpc__TaskData *task)
{
    const struct precheck_worker *w = precheck_find(c, of->kind);
    if (task->done[0] == '\0' || w == NULL)
        return;
    json_t *outcome = json_pack("[s, o]", task->name, text_of(task->result));
    char *text = checks_data(w) ? json_dumps(outcome, JSON_COMPACT) : NULL;
    precheck_item(
        c, &(struct precheck_item){.type = text != NULL ? PRECHECK_OUTCOME : PRECHECK_REMINDER,
                                   .kind = troupe_bytes_of(of->kind),
                                   .id = troupe_bytes(of->id.data, of->id.len),
                                   .method = troupe_bytes_of(task->done),
                                   .json = troupe_bytes_of(text != NULL ? text : ""),
                                   .is_done = true});
    free(text);
    json_decref(outcome);
}

/* Returns the plans of the task's entity, which the caller frees; or NULL. */
static Troupe__Rpc__Plans *ask_entity(const struct scan *s, const Troupe__Rpc__PlannedTask *of)
{
    Troupe__Rpc__PlansRequest request = TROUPE__RPC__PLANS_REQUEST__INIT;
    request.tasks = request.task_data = true;
    struct plan_pages pages = {.connection = s->connection,
                               .kind = troupe_bytes_of(of->kind),
                               .id = troupe_bytes(of->id.data, of->id.len)};
    return plan_pages_fetch(&pages, &request);
}

static bool is_parked(const Troupe__Rpc__PlannedTask *task)
{
    return strcmp(task->phase, "parked") == 0;
}

static void check_entity(const struct scan *s, const Troupe__Rpc__PlannedTask *of, const char *name)
{
    Troupe__Rpc__Plans *plans = ask_entity(s, of);
    size_t pending_n = 0;
    for (size_t i = 0; plans != NULL && i < plans->n_tasks; i++)
        pending_n += !is_parked(plans->tasks[i]);
    bool has_data = plans != NULL && plans->n_task_data == pending_n;
    for (size_t i = 0; has_data && i < plans->n_task_data; i++) {
        check_input(s->check, of, plans->task_data[i]);
        check_done(s->check, of, plans->task_data[i]);
    }
    if (has_data)
        json_object_set_new_nocheck(s->owners, name, json_true());
    else
        precheck_report_add(&s->check->report,
                            (struct precheck_finding){
                                .problem = "not_checked",
                                .kind = of->kind,
                                .member = of->name,
                                .details = "the task's input, because its entity does not respond",
                                .entity = of->entity});
    troupe__rpc__plans__free_unpacked(plans, NULL);
}

/* ---- all tasks ---- */

static void check_task(const struct scan *s, const Troupe__Rpc__PlannedTask *task)
{
    struct precheck *c = s->check;
    char name[INVENTORY_KIND_BYTES + INVENTORY_ID_BYTES];
    struct precheck_finding f = {.kind = task->kind, .member = task->name, .entity = task->entity};
    c->report.tasks_n++;
    if (strcmp(task->phase, "finished") != 0 && find_worker(c, task->name) == NULL) {
        f.problem = is_foreign(s, task->name) ? "not_checked" : "task_gone";
        f.details = is_foreign(s, task->name) ? "another worker command runs this task" : NULL;
        precheck_report_add(&c->report, f);
    }
    snprintf(name, sizeof name, "%s/%.*s", task->kind, (int)task->id.len,
             (const char *)task->id.data);
    json_int_t sampled_n = json_integer_value(json_object_get(s->sampled, task->name));
    if (json_object_get(s->owners, name) != NULL)
        return;
    if (c->sample != 0 && sampled_n >= c->sample) {
        c->report.is_sample = true;
        return;
    }
    json_object_set_new(s->sampled, task->name, json_integer(sampled_n + 1));
    check_entity(s, task, name);
}

/* Returns false, with the reason in *why, if a page cannot be read. */
static bool scan_store(const struct scan *s, struct view *why)
{
    Troupe__Rpc__SavedTasks *page = NULL;
    Troupe__Rpc__SavedTasksRequest first = TROUPE__RPC__SAVED_TASKS_REQUEST__INIT;
    do {
        void *next = view_call(
            s->connection->client, "saved_tasks", page == NULL ? &first.base : &page->next->base,
            &troupe__rpc__saved_tasks__descriptor, s->check->common.timeout_ms, why);
        troupe__rpc__saved_tasks__free_unpacked(page, NULL);
        page = next;
        if (page == NULL)
            return false;
        for (size_t i = 0; i < page->n_tasks && !s->check->has_failed; i++)
            if (!is_parked(page->tasks[i]))
                check_task(s, page->tasks[i]);
    } while (page->next != NULL && !s->check->has_failed);
    troupe__rpc__saved_tasks__free_unpacked(page, NULL);
    return true;
}

int precheck_tasks(struct precheck *c, struct connection *connection, json_t *replaced,
                   json_t *owners)
{
    struct view why;
    struct scan s = {.check = c, .connection = connection, .replaced = replaced, .owners = owners};
    const Troupe__Rpc__TasksRequest request = TROUPE__RPC__TASKS_REQUEST__INIT;
    for (size_t i = 0; i < c->task_workers_n; i++) {
        const char *program =
            json_string_value(json_object_get(c->task_workers[i].hello, "program"));
        if (program != NULL)
            json_object_set_new(replaced, program, json_true());
    }
    s.deployed = (void *)view_call(connection->client, "tasks", &request.base,
                                   &troupe__rpc__tasks__descriptor, c->common.timeout_ms, &why);
    s.sampled = json_object();
    bool is_read = s.deployed != NULL && scan_store(&s, &why);
    troupe__rpc__tasks__free_unpacked(s.deployed, NULL);
    json_decref(s.sampled);
    if (!is_read && !why.answered)
        return view_show_error(&why, c->common.json, stdout, stderr);
    if (!is_read)
        precheck_report_add(&c->report, (struct precheck_finding){.problem = "not_checked",
                                                                  .kind = "tasks",
                                                                  .details = why.message});
    return EXIT_OK;
}
