/* Follows the task records through every commit, and checks what others see against them. */
#include <stdarg.h>

#include "node/tasks/attempt.h"
#include "tools/sim/faults/disk.h"
#include "tools/sim/tasks/tasks_impl.h"
#include "tools/sim/workers/processes.h"

void model__fail(const struct project *p, uint64_t tag, const char *format, ...)
{
    char text[200];
    va_list args;
    va_start(args, format);
    vsnprintf(text, sizeof text, format, args);
    va_end(args);
    if (!era_excuses(p->w, era_of(p->key.id)))
        world_fail(p->w, "project/%s, task %016" PRIx64 ": %s", p->id.text, tag, text);
}

static struct known_task *find_task(const struct project *p, uint64_t tag)
{
    struct known_task *t = p->tasks;
    while (t != NULL && t->tag != tag)
        t = t->next;
    return t;
}

static struct known_attempt *find_attempt(const struct known_task *t, uint64_t number)
{
    struct known_attempt *a = t->attempts;
    while (a != NULL && a->number != number)
        a = a->next;
    return a;
}

struct known_task *model__task(const struct project *p, uint64_t tag, const char *who)
{
    struct known_task *t = find_task(p, tag);
    if (t == NULL)
        model__fail(p, tag, "%s has the task before its commit", who);
    return t;
}

bool model__has_attempt(const struct known_task *t, uint64_t number)
{
    return find_attempt(t, number) != NULL;
}

struct known_attempt *model__attempt(const struct known_task *t, uint64_t number, const char *who)
{
    struct known_attempt *a = find_attempt(t, number);
    if (a == NULL)
        model__fail(t->project, t->tag, "%s has attempt %" PRIu64 " before its commit", who,
                    number);
    return a;
}

void model__check_item(const struct known_task *t, uint64_t attempt, uint64_t index, uint64_t item,
                       const char *who)
{
    const struct known_attempt *a = model__attempt(t, attempt, who);
    while (a != NULL && index < items_before(a->resumed) && item_attempt(a->resumed) < a->number)
        a = model__attempt(t, item_attempt(a->resumed), who);
    if (a != NULL && item != item_of(t->tag, a->number, index))
        model__fail(t->project, t->tag,
                    "%s has item %" PRIu64 " in attempt %" PRIu64 ", expected %" PRIu64, who, item,
                    attempt, item_of(t->tag, a->number, index));
}

void model__check_outcome(const struct project *p, uint64_t tag, const char *outcome,
                          struct troupe_bytes output)
{
    const struct known_task *t = model__task(p, tag, "`done`");
    struct troupe_bytes item;
    size_t n = 0;
    if (t == NULL)
        return;
    for (; (item = sim_json_element(output, n)).len > 0; n++)
        model__check_item(t, t->attempt, n, sim_json_number(item), "`done`");
    if (t->outcome == NULL || strcmp(outcome, t->outcome) != 0 || n != t->items)
        model__fail(p, tag, "`done` gets %s with %zu items, but the store has %s with %" PRIu64,
                    outcome, n, t->outcome == NULL ? "no outcome" : t->outcome, t->items);
}

/* ---- commits ---- */

static struct known_task *add_task(struct project *p, const struct plan_task *record)
{
    struct known_task *t = projects__alloc(p->w, sizeof *t);
    *t = (struct known_task){
        .next = p->tasks,
        .project = p,
        .tag = record->reminder->tag,
        .wanted_items = sim_json_number(sim_json_member(record->input, "items")),
        .row = p->rows_n,
    };
    p->tasks = t;
    p->w->stats.tasks++;
    return t;
}

static void check_record(const struct known_task *t, const struct plan_task *record,
                         const char *outcome)
{
    const struct project *p = t->project;
    bool has_done = record->reminder->name[0] != '\0';
    struct troupe_bytes items = task_output_items(&record->output);
    for (uint32_t i = 0; i < record->output.n; i++, items = task_skip_items(items, 1))
        model__check_item(t, record->attempt, i, sim_json_number(items), "the store");
    if (t->row != p->rows_n)
        model__fail(p, t->tag, "the task is back in the store after its removal");
    if (has_done && t->outcome != NULL && (outcome == NULL || strcmp(outcome, t->outcome) != 0))
        model__fail(p, t->tag, "the committed outcome %s has changed", t->outcome);
    if (record->checkpoint_items != items_before(sim_json_number(record->checkpoint)) ||
        record->checkpoint_items < items_before(t->checkpoint))
        model__fail(p, t->tag, "the checkpoint has moved to item %u", record->checkpoint_items);
    if (outcome != NULL && record->status == TROUPE_OK &&
        (record->output.n != t->wanted_items || t->runs_n == 0 ||
         sim_json_number(sim_json_member(record->result, "items")) != t->wanted_items))
        model__fail(p, t->tag, "the task has succeeded with the wrong output or result");
    if (p->w->no_faults && record->losses > 0)
        model__fail(p, t->tag, "an attempt was lost without a fault: %.*s", (int)record->result.len,
                    (const char *)record->result.data);
}

static void follow_record(struct project *p, const struct plan_task *record)
{
    const char *outcome = record->phase == TASK_FINISHED ? tasks__outcome_name(record) : NULL;
    struct known_task *t = find_task(p, record->reminder->tag);
    uint64_t checkpoint = sim_json_number(record->checkpoint);
    if (t == NULL)
        t = add_task(p, record);
    if (find_attempt(t, record->attempt) == NULL) {
        struct known_attempt *a = projects__alloc(p->w, sizeof *a);
        *a = (struct known_attempt){t->attempts, record->attempt, checkpoint, false};
        t->attempts = a;
    }
    if (p->w->trace_all)
        world_trace(p->w, "project/%s stores task %016" PRIx64 ": phase %d, attempt %u, %u items",
                    p->id.text, t->tag, (int)record->phase, record->attempt, record->output.n);
    /* An operator's retry, or a cancel, can share the commit that parks the task. */
    bool is_unparked = outcome == NULL ? p->may_be_retried : record->released;
    t->was_parked |= is_unparked && record->reminder->name[0] == '\0' && t->outcome != NULL &&
                     strcmp(t->outcome, "failed") == 0;
    check_record(t, record, outcome);
    p->w->stats.task_results +=
        t->outcome == NULL && outcome != NULL && record->status == TROUPE_OK;
    t->attempt = record->attempt;
    t->checkpoint = checkpoint;
    t->items = record->output.n;
    t->token = record->phase == TASK_RUNNING ? record->token : 0;
    t->outcome = outcome;
    t->was_parked |= record->reminder->parked;
    t->row = p->rows_n + 1;
}

/* Reads the project's row. Returns its plans, which the caller frees, or NULL. */
static struct plans *load(const struct project *p, struct project_state *state)
{
    struct arena arena;
    struct store_row row;
    struct plans *plans = NULL;
    *state = (struct project_state){0};
    arena_init(&arena, 1 << 10, 0);
    if (disk_load(p->w, &p->key, &arena, &row)) {
        struct troupe_bytes bytes = processes_decode(p->w, p->key.kind, row.state);
        if (bytes.len == sizeof *state)
            memcpy(state, bytes.data, bytes.len);
        if (!row.deleted && state->changes == 0)
            world_fail(p->w, "project/%s has a row that no handler created", p->id.text);
        if (disk_read_plans(p->w, p->key.partition_id, &row, &plans) != 0)
            world_fail(p->w, "project/%s has unreadable plans", p->id.text);
    }
    arena_close(&arena);
    return plans;
}

static const struct plan_reminder *find_schedule(const struct plans *plans)
{
    return plans == NULL ? NULL : plans_find_reminder(plans, troupe_bytes_of("ring"));
}

/* The state and the plans share a commit, so they must agree even after a lossy failover. */
static void follow_row(struct project *p)
{
    struct project_state state;
    struct plans *plans = load(p, &state);
    for (const struct plan_task *t = task_first(plans); t != NULL; t = task_next(plans, t)) {
        follow_record(p, t);
        state.open[t->label.data[0] - '0'] -= t->reminder->name[0] != '\0';
    }
    p->rows_n++;
    for (uint32_t i = 0; i < PROJECT_LABELS; i++) {
        if (state.open[i] != 0)
            world_fail(p->w, "project/%s: an outcome with label %u was %s", p->id.text, i,
                       state.open[i] > 0 ? "lost" : "delivered twice, or is not expected");
    }
    if ((state.scheduled != 0) != (find_schedule(plans) != NULL))
        world_fail(p->w, "project/%s: the schedule does not match the state", p->id.text);
    plans_free(plans);
}

static void follow_key(const struct store_key *key)
{
    if (troupe_bytes_equal(key->kind, troupe_bytes_of(project_kind.name)))
        follow_row(projects__find(key->id));
}

void projects_committed(struct world *w, const struct store_request *r)
{
    if (w->projects == NULL)
        return;
    if (r->op == STORE_PURGE)
        follow_key(&r->u.purge.key);
    for (size_t i = 0; r->op == STORE_SAVE && i < r->u.save.rows_n; i++)
        follow_key(&r->u.save.rows[i].key);
}

enum project_work model__work(const struct project *p)
{
    struct project_state state;
    struct plans *plans = load(p, &state);
    const struct plan_reminder *schedule = find_schedule(plans);
    uint64_t now_ms = node_time(&p->w->nodes[p->w->owners[p->key.partition_id].node]).wall_ms;
    bool overdue = schedule != NULL && schedule->due_ms < now_ms;
    enum project_work work = overdue || task_first(plans) != NULL ? WORK_PENDING : WORK_NONE;
    for (const struct plan_task *t = task_first(plans); t != NULL; t = task_next(plans, t))
        work = t->reminder->parked ? WORK_PARKED : work;
    plans_free(plans);
    return work;
}

/* ---- acknowledgments ---- */

/* Checks that a runner is told to forget a result only when the store no longer awaits it. */
static void check_reply(const struct rpc_call *call, struct troupe_bytes bytes)
{
    const struct project *p = projects__find(call->id);
    Troupe__Plans__TaskReply *reply =
        troupe__plans__task_reply__unpack(NULL, bytes.len, bytes.data);
    Troupe__Plans__TaskReport *report =
        troupe__plans__task_report__unpack(NULL, call->payload.len, call->payload.data);
    INVARIANT(reply != NULL && report != NULL);
    for (const struct known_task *t = p->tasks; reply->stop && t != NULL; t = t->next) {
        if (report->end == END(FINISHED) && t->token == report->token && t->row == p->rows_n)
            model__fail(p, t->tag, "the end of an attempt is acknowledged before its commit");
    }
    troupe__plans__task_report__free_unpacked(report, NULL);
    troupe__plans__task_reply__free_unpacked(reply, NULL);
}

struct runtime_request *__real_tasks_take_replies(struct entities *es, struct runtime_request *all);
struct runtime_request *__wrap_tasks_take_replies(struct entities *es, struct runtime_request *all);

struct runtime_request *__wrap_tasks_take_replies(struct entities *es, struct runtime_request *all)
{
    for (const struct runtime_request *r = all; r != NULL; r = r->next) {
        if (r->data == es->tasks && r->reply.results_n == 1 &&
            r->reply.results[0].status == TROUPE_OK &&
            troupe_bytes_equal(r->rpc->calls[0].kind, troupe_bytes_of(project_kind.name)))
            check_reply(&r->rpc->calls[0], r->reply.results[0].payload);
    }
    return __real_tasks_take_replies(es, all);
}
