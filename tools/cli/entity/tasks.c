/* troupe tasks: lists, cancels and retries the tasks of one entity or of the whole cluster.
 *
 * Each node reports the tasks in its memory, and the store supplies the rest. A change always
 * lists first and then names each task by its key. It thus never reaches a newer task of the same
 * name. */
#include <stdlib.h>
#include <string.h>

#include "tools/cli/cluster/plan_pages.h"
#include "tools/cli/cluster/question.h"
#include "tools/cli/common/now.h"
#include "tools/cli/common/output.h"
#include "tools/cli/entity/task_list.h"

enum { DEFAULT_TIMEOUT_MS = 5000, DEFAULT_LIMIT = 100, NODE_LIMIT = 1000, KEYS_MAX = 1000 };

static const char about[] =
    "Lists the tasks of an entity or of the whole cluster. The cluster's list begins with\n"
    "totals by task name; outcomes count from each node's start. Phases:\n"
    "\n"
    "  queued    waits for a worker\n"
    "  running   an attempt is in progress\n"
    "  backoff   waits for its next attempt\n"
    "  finished  waits for the entity to handle its outcome\n"
    "  parked    failed without a `done` method, or that method failed 16 times\n"
    "\n"
    "--cancel and --retry apply to all matching tasks, regardless of --limit. If `done`\n"
    "failed, --retry repeats only that method.\n"
    "\n"
    "Examples:\n"
    "  troupe tasks\n"
    "  troupe tasks chat/7 --cancel\n"
    "  troupe tasks --task charge --phase parked --retry";

static const char epilogue[] =
    "Exit codes: 0 success; 1 error reply, incomplete list, or nothing to cancel or retry;\n"
    "2 usage error; 3 no reply.";

struct order {
    struct common common;
    struct troupe_bytes kind, id; /* empty: the whole cluster */
    bool cancel, retry, yes;
    uint32_t limit;
    struct task_list list;
    json_t *failed; /* nodes and entities whose requests failed */
};

static void note_failure(struct order *o, const char *member, const char *name, const char *why)
{
    if (!o->common.json)
        fprintf(stderr, "request to %s failed: %s\n", name, why);
    json_array_append_new(o->failed, json_pack("{s:o, s:o}", member, view_text_json(name), "why",
                                               view_text_json(why)));
}

/* Calls $plans. Returns the reply, which the caller frees, or NULL with the reason in `view`. */
static Troupe__Rpc__Plans *call_entity(struct connection *connection, struct troupe_bytes kind,
                                       struct troupe_bytes id,
                                       const Troupe__Rpc__PlansRequest *request, struct view *view)
{
    struct plan_pages pages = {.connection = connection, .kind = kind, .id = id};
    Troupe__Rpc__Plans *plans = plan_pages_fetch(&pages, request);
    const struct troupe_call_result *r = pages.result;
    *view = (struct view){
        .code = TROUPE_INTERNAL, .answered = true, .message = "cannot decode the reply"};
    if (r == NULL || r->status == TROUPE_OK)
        return plans;
    view->code = r->status;
    view->answered = r->answered;
    snprintf(view->message, sizeof view->message, "%.*s", (int)r->message.len,
             r->message.len == 0 ? "" : (const char *)r->message.data);
    return NULL;
}

/* ---- listing ---- */

static int list_entity(struct order *o, struct connection *connection)
{
    struct view view;
    Troupe__Rpc__PlansRequest request = TROUPE__RPC__PLANS_REQUEST__INIT;
    request.tasks = true;
    Troupe__Rpc__Plans *plans = call_entity(connection, o->kind, o->id, &request, &view);
    if (plans == NULL)
        return view_show_error(&view, o->common.json, stdout, stderr);
    task_list_add(&o->list, plans->tasks, plans->n_tasks);
    troupe__rpc__plans__free_unpacked(plans, NULL);
    return EXIT_OK;
}

static void take_node(void *data, const char *node, const ProtobufCMessage *message)
{
    (void)node;
    struct order *o = data;
    const Troupe__Rpc__Tasks *reply = (const void *)message;
    for (size_t i = 0; i < reply->n_names; i++)
        task_list_add_stats(&o->list, reply->names[i]);
    task_list_add(&o->list, reply->tasks, reply->n_tasks);
}

static void list_saved(struct order *o, struct connection *connection)
{
    struct view view;
    size_t matched_n = 0;
    Troupe__Rpc__SavedTasks *page = NULL;
    Troupe__Rpc__SavedTasksRequest first = TROUPE__RPC__SAVED_TASKS_REQUEST__INIT;
    first.parked = o->list.phase != NULL && strcmp(o->list.phase, "parked") == 0;
    do {
        void *next = view_call(connection->client, "saved_tasks",
                               page == NULL ? &first.base : &page->next->base,
                               &troupe__rpc__saved_tasks__descriptor, o->common.timeout_ms, &view);
        troupe__rpc__saved_tasks__free_unpacked(page, NULL);
        page = next;
        if (page == NULL) {
            note_failure(o, "node", "the store", view.message);
            return;
        }
        matched_n += task_list_add(&o->list, page->tasks, page->n_tasks);
    } while (page->next != NULL && (matched_n <= o->limit || o->list.all.n_tasks <= o->limit));
    troupe__rpc__saved_tasks__free_unpacked(page, NULL);
}

static int list_cluster(struct order *o, struct connection *connection)
{
    Troupe__Rpc__TasksRequest request = TROUPE__RPC__TASKS_REQUEST__INIT;
    request.limit = NODE_LIMIT;
    const struct question question = {.method = "tasks",
                                      .payload = &request.base,
                                      .answer = &troupe__rpc__tasks__descriptor,
                                      .take = take_node,
                                      .data = o};
    int rc = question_ask(&question, connection, o->failed);
    if (rc == EXIT_OK)
        list_saved(o, connection);
    return rc;
}

static int show(const struct order *o)
{
    if (o->common.json) {
        json_t *json = view_json(&o->list.all.base);
        json_object_del(json, "node");
        json_object_set(json, "failed", o->failed);
        view_print_json(stdout, json);
    } else {
        task_list_print(&o->list, wall_ms(), stdout);
    }
    return json_array_size(o->failed) == 0 ? EXIT_OK : EXIT_ANSWERED;
}

/* ---- changing ---- */

static bool can_change(const struct order *o, const Troupe__Rpc__PlannedTask *t)
{
    if (o->cancel)
        return strcmp(t->phase, "finished") != 0;
    return strcmp(t->phase, "parked") == 0 || strcmp(t->phase, "backoff") == 0 ||
           t->done_failures > 0;
}

static int confirm(const struct order *o)
{
    char question[96], number[OUTPUT_NUMBER_BYTES];
    size_t n = 0;
    for (size_t i = 0; i < o->list.all.n_tasks; i++)
        n += can_change(o, o->list.all.tasks[i]);
    if (!o->cancel || o->yes || o->kind.len > 0 || n == 0)
        return OPTIONS_GO_ON;
    snprintf(question, sizeof question, "Cancel %s task%s?", output_number(n, number), output_s(n));
    return ask_back("tasks", question);
}

/* Orders by entity, so that one call can change many tasks, and then by age. */
static int by_entity(const void *a, const void *b)
{
    const Troupe__Rpc__PlannedTask *x = *(Troupe__Rpc__PlannedTask *const *)a;
    const Troupe__Rpc__PlannedTask *y = *(Troupe__Rpc__PlannedTask *const *)b;
    int order = strcmp(x->entity, y->entity);
    return order != 0 ? order : (x->started_ms > y->started_ms) - (x->started_ms < y->started_ms);
}

static bool share_entity(const Troupe__Rpc__PlannedTask *a, const Troupe__Rpc__PlannedTask *b)
{
    return strcmp(a->kind, b->kind) == 0 && troupe_bytes_equal(troupe_bytes(a->id.data, a->id.len),
                                                               troupe_bytes(b->id.data, b->id.len));
}

/* Changes task `from` of the list, and further ones of its entity. Returns where to continue. */
static size_t change_some(struct order *o, struct connection *connection, size_t from,
                          uint32_t *changed, struct view *view)
{
    Troupe__Rpc__PlannedTask *const *all = o->list.all.tasks;
    const Troupe__Rpc__PlannedTask *t = all[from];
    char *keys[KEYS_MAX];
    size_t places[KEYS_MAX], end = from;
    Troupe__Rpc__PlansRequest request = TROUPE__RPC__PLANS_REQUEST__INIT;
    request.tasks = request.quiet = true;
    request.retry = o->retry;
    request.drop = o->cancel;
    request.keys = keys;
    for (; end < o->list.all.n_tasks && request.n_keys < KEYS_MAX && share_entity(t, all[end]);
         end++) {
        places[request.n_keys] = end;
        keys[request.n_keys] = all[end]->key;
        request.n_keys += can_change(o, all[end]);
    }
    Troupe__Rpc__Plans *plans = call_entity(connection, troupe_bytes_of(t->kind),
                                            troupe_bytes(t->id.data, t->id.len), &request, view);
    if (plans == NULL || plans->keys_done == 0) {
        note_failure(o, "entity", t->entity, plans == NULL ? view->message : "no task was handled");
        troupe__rpc__plans__free_unpacked(plans, NULL);
        return end;
    }
    size_t done_n = plans->keys_done;
    *changed += plans->changed;
    troupe__rpc__plans__free_unpacked(plans, NULL);
    return done_n < request.n_keys ? places[done_n] : end;
}

/* Stops at the first call without a reply, since each further one could take the whole timeout. */
static int change(struct order *o, struct connection *connection)
{
    char number[OUTPUT_NUMBER_BYTES];
    struct view view = {.answered = true};
    uint32_t changed = 0;
    Troupe__Rpc__Tasks *all = &o->list.all;
    if (all->n_tasks > 0)
        qsort(all->tasks, all->n_tasks, sizeof(void *), by_entity);
    for (size_t i = 0; i < all->n_tasks && view.answered;)
        i = can_change(o, all->tasks[i]) ? change_some(o, connection, i, &changed, &view) : i + 1;
    bool failed = json_array_size(o->failed) > 0;
    if (o->common.json)
        view_print_json(
            stdout, json_pack("{s:I, s:O}", "changed", (json_int_t)changed, "failed", o->failed));
    else
        printf("%s task%s %s%s\n", output_number(changed, number), output_s(changed),
               o->cancel ? "cancelled" : "retried", failed ? "; others may remain" : "");
    if (!view.answered)
        return EXIT_UNREACHED;
    return failed || changed == 0 ? EXIT_ANSWERED : EXIT_OK;
}

/* ---- the command ---- */

static int run(struct connection *connection, void *data)
{
    struct order *o = data;
    int rc = o->kind.len > 0 ? list_entity(o, connection) : list_cluster(o, connection);
    if (rc != EXIT_OK)
        return rc;
    if (o->list.out_of_memory || o->failed == NULL)
        return view_refuse(TROUPE_RESOURCE_EXHAUSTED, "out of memory", o->common.json);
    task_list_finish(&o->list, o->limit);
    if (!o->cancel && !o->retry)
        return show(o);
    rc = confirm(o);
    return rc == OPTIONS_GO_ON ? change(o, connection) : rc;
}

int command_tasks(int argc, char **argv)
{
    struct order o = {.common.timeout_ms = DEFAULT_TIMEOUT_MS,
                      .limit = DEFAULT_LIMIT,
                      .list.all = TROUPE__RPC__TASKS__INIT};
    char *arguments[1];
    int n, phase = -1;
    const struct option options[] = {
        TEXT_OPTION("task", &o.list.task, "NAME", "only tasks with this name or key"),
        CHOICE_OPTION("phase", &phase, task_phases, "PHASE", "only tasks in this phase"),
        NUMBER_OPTION("limit", &o.limit, 1, 1000000, "N", "list at most N tasks (default: 100)"),
        FLAG_OPTION("cancel", &o.cancel, "cancel the tasks, and discard parked ones"),
        FLAG_OPTION("retry", &o.retry, "retry parked tasks and end backoffs now"),
        FLAG_OPTION("yes", &o.yes, "do not ask before cancelling across the cluster"),
        {0},
    };
    const struct usage usage = USAGE("tasks", "[OPTION]... [KIND/ID]", 0, 1, &o.common, options);
    int rc = options_parse(&usage, argc, argv, arguments, &n);
    if (rc != OPTIONS_GO_ON)
        return rc;
    if (o.cancel && o.retry)
        return usage_error("tasks", "use --cancel or --retry, not both");
    if (n == 1 && !parse_entity("tasks", arguments[0], &o.kind, &o.id))
        return EXIT_USAGE;
    if (o.cancel || o.retry)
        o.limit = UINT32_MAX;
    o.list.phase = phase < 0 ? NULL : task_phases[phase];
    o.failed = json_array();
    rc = command_connect(&usage, run, &o);
    json_decref(o.failed);
    task_list_close(&o.list);
    return rc;
}
