/* Decides between a retry and an outcome when an attempt ends, and prepares the outcome's delivery
 * to the entity. */
#include "node/tasks/attempt.h"

void tasks__move(struct plan_task *t, enum task_phase phase)
{
    struct entities *es = t->queue->es;
    INVARIANT(entity__admits(es, t->e, INPUT_TASK));
    t->phase = phase;
    t->deliverable = false;
    t->awaits_commit = true;
    tasks__changed(t);
    save__changed(es, t->e, true);
    t->version = t->e->version;
    tasks__schedule(t);
    timers__rearm(es, t->e);
}

/* ---- the end of an attempt ---- */

/* Counts a failed or lost attempt. Returns whether another one follows. */
static bool count_failure(struct plan_task *t, Troupe__Plans__TaskReport__End end)
{
    if (end == END(LOST)) {
        t->queue->totals.losses_n++;
        return ++t->losses < TASK_LOSSES_MAX && t->attempts_max > 1;
    }
    t->queue->totals.errors_n++;
    return ++t->failures < t->attempts_max && end != END(TOO_LARGE) &&
           !sending__is_final(t->status);
}

static void log_failure(const struct plan_task *t, bool retries)
{
    struct entities *es = t->queue->es;
    char number[LOG_NUMBER_BYTES];
    const char *error = (const char *)arena_copy(&es->tasks->scratch, t->result).data;
    log_add(es->fx, RUNTIME_WARN, "an attempt of a task failed", "entity", entity__name(es, t->e),
            "task", t->name, "attempt", log_number(number, t->attempt), "error",
            error == NULL ? "" : error, "retry", retries ? "yes" : "no", NULL);
    arena_reset(&es->tasks->scratch);
}

static void fail(struct plan_task *t, Troupe__Plans__TaskReport__End end)
{
    struct effects *fx = t->queue->es->fx;
    bool retries = count_failure(t, end);
    uint64_t backoff_ms = task_backoff_ms(t);
    log_failure(t, retries);
    t->queue->totals.failed_n += !retries;
    if (retries)
        t->reminder->due_ms =
            fx->now.wall_ms + backoff_ms - effects_random(fx) % (backoff_ms / 4 + 1);
    tasks__move(t, retries ? TASK_BACKOFF : TASK_FINISHED);
}

void tasks__end_attempt(struct plan_task *t, Troupe__Plans__TaskReport__End end,
                        struct rpc_error outcome)
{
    INVARIANT(t->phase == TASK_RUNNING && end != END(RUNNING));
    if (t->granted != NULL)
        attempt__detach(t->granted);
    if (end == END(NOT_STARTED)) {
        t->attempt -= !t->emitted; /* watchers have seen the number */
        tasks__move(t, TASK_QUEUED);
        return;
    }
    enum troupe_status status = outcome.status;
    if (!task_set_bytes(&t->result, outcome.text) || !task_set_bytes(&t->cause, outcome.cause)) {
        tasks__changed(t);
        tasks__schedule(t); /* the report is repeated, or the lease expires again */
        return;
    }
    t->status = status == TROUPE_CANCELLED ? TROUPE_ABORTED : status; /* reserved for a cancel */
    if (status != TROUPE_OK) {
        fail(t, end);
        return;
    }
    t->queue->totals.succeeded_n++;
    tasks__move(t, TASK_FINISHED);
}

/* ---- callbacks and commits ---- */

static bool has_done(const struct plan_task *t)
{
    return t->reminder->name[0] != '\0';
}

/* Ends a cancelled task's lease or wait. The outcome is deliverable once `version` is saved. */
static void withdraw(struct plan_task *t, uint64_t version)
{
    if (t->granted != NULL && t->granted->phase == ATTEMPT_RESERVED)
        attempt__detach(t->granted); /* frees the slot even if the commit is stuck */
    t->undecided = false;
    t->version = version;
    t->queue->totals.cancelled_n++;
    tasks__changed(t);
    tasks__schedule(t);
}

void tasks__cancel(struct plan_task *t)
{
    plans_reminder_will_change(entity__plans(t->e), t->reminder);
    t->released = true;
    if (t->reminder->parked && !has_done(t)) {
        t->reminder->parked = false;
        planning__note_parked(t->queue->es);
    }
    if (t->phase == TASK_FINISHED) {
        tasks__changed(t);
        return;
    }
    t->undecided = t->e->undecided;
    if (t->undecided)
        t->decided_phase = t->phase;
    t->phase = TASK_FINISHED;
    t->status = TROUPE_CANCELLED;
    t->awaits_commit = true;
    task_clear_bytes(&t->result);
    task_clear_bytes(&t->cause);
    if (t->undecided)
        tasks__changed(t);
    else
        withdraw(t, t->e->version + 1);
}

/* Logs if the running callback has started a successor of a parked task. */
static void log_replacement(const struct plans *p, const struct plan_task *old)
{
    struct entities *es = old->queue->es;
    const struct plan_task *t = task_with_name(p, old->name, old->label);
    if (t != NULL && t->reminder->plan.fresh)
        log_add(es->fx, RUNTIME_WARN, "a new task replaces a parked one", "entity",
                entity__name(es, t->e), "task", t->name, "status",
                troupe_status_name((int)old->status), NULL);
}

static struct plan_task *task_of(struct plan *plan)
{
    return plan->type == PLAN_REMINDER ? ((struct plan_reminder *)(void *)plan)->task : NULL;
}

/* Schedules the tasks that the callback has started. After a deletion, they outlive the entity. */
static void schedule_new(struct plans *p, bool deletes)
{
    for (struct list *l = p->fresh.next; l != &p->fresh; l = l->next) {
        struct plan_task *t = task_of(LIST_ENTRY(l, struct plan, added));
        if (t == NULL || task_is_cancelling(t))
            continue;
        if (deletes) {
            t->outlives_entity = true;
            t->reminder->name[0] = '\0'; /* `done` would create the entity again */
            tasks__changed(t);
        }
        tasks__schedule(t);
    }
}

void tasks__conclude(struct troupe_ctx *ctx, bool deletes)
{
    struct planning *g = ctx->e->extra->planning;
    struct plans *p = g->plans;
    struct plan_task *t;
    if (g->delivering != NULL && !ctx->undone)
        tasks__publish_end(g->delivering->task, ctx);
    g->delivering = NULL;
    for (struct list *l = p->gone.next; l != &p->gone; l = l->next) {
        if ((t = task_of(LIST_ENTRY(l, struct plan, change))) != NULL)
            tasks__publish_end(t, ctx);
    }
    for (struct list *l = p->cancelling.next; l != &p->cancelling; l = l->next) {
        t = LIST_ENTRY(l, struct plan_task, cancel);
        if (t->reminder->parked)
            log_replacement(p, t);
        if (!deletes)
            tasks__cancel(t);
    }
    schedule_new(p, deletes);
    for (t = NULL; deletes && (t = task_next_emitting(p, t)) != NULL;) {
        if (!t->outlives_entity)
            tasks__publish_end(t, ctx);
    }
}

static void release_outcome(struct plans *p, struct plan_task *t)
{
    if (t->granted != NULL)
        attempt__close(t->granted);
    t->deliverable = true;
    t->reminder->due_ms = t->queue->es->fx->now.wall_ms;
    /* Last in line, so that it does not displace a reminder that a worker is running. */
    t->reminder->place = ++p->last_serial;
    plans_reminder_reindex(p, t->reminder);
}

void tasks__saved(struct entity *e)
{
    struct plans *p = entity__plans(e);
    for (struct list *l = p->uncommitted.next, *next; l != &p->uncommitted; l = next) {
        struct plan_task *t = LIST_ENTRY(l, struct plan_task, commit);
        next = l->next;
        if (t->undecided && !e->undecided) /* the cancel has been committed */
            withdraw(t, e->saved);
        if (t->version > e->saved || t->undecided)
            continue;
        t->awaits_commit = false;
        list_remove(&t->commit);
        if (t->phase == TASK_RUNNING && t->granted != NULL &&
            t->granted->phase == ATTEMPT_RESERVED) {
            attempt__start(t->granted);
            tasks__schedule(t);
        } else if (t->phase == TASK_FINISHED && !t->deliverable) {
            release_outcome(p, t);
        }
    }
}

/* ---- delivery ---- */

void tasks__remove(struct plan_task *t)
{
    struct entities *es = t->queue->es;
    struct entity *e = t->e;
    save__changed(es, e, true);
    tasks__publish_end(t, NULL);
    plans_drop_reminder(entity__plans(e), t->reminder);
    timers__rearm(es, e);
}

static void park(struct plan_task *t)
{
    struct entities *es = t->queue->es;
    t->reminder->parked = true;
    planning__note_parked(es);
    log_add(es->fx, RUNTIME_WARN, "a task is parked", "entity", entity__name(es, t->e), "task",
            t->name, "status", troupe_status_name((int)t->status), NULL);
    save__changed(es, t->e, true);
    tasks__publish_end(t, NULL);
    t->emitted = false;
    tasks__changed(t);
    timers__rearm(es, t->e);
}

static bool describe_for_worker(const struct plan_task *t, struct arena *arena,
                                struct troupe_info *info)
{
    struct json_text json = {.arena = arena};
    tasks__put_identity(&json, t);
    json_text_put_literal(&json, ",\"status\":");
    json_text_put_string(&json, troupe_bytes_of(tasks__outcome_name(t)));
    if (t->status == TROUPE_OK) {
        json_text_put_literal(&json, ",\"result\":");
        tasks__put_value(&json, t->result);
    } else if (t->status != TROUPE_CANCELLED) {
        json_text_put_literal(&json, ",\"error\":{\"status\":");
        json_text_put_string(&json, troupe_bytes_of(troupe_status_name((int)t->status)));
        json_text_put_literal(&json, ",\"message\":");
        json_text_put_string(&json, t->result);
        json_text_put_literal(&json, "}");
    }
    json_text_put_literal(&json, ",\"input\":");
    tasks__put_value(&json, t->input);
    json_text_put_literal(&json, ",\"output\":");
    tasks__put_items(&json, task_output_items(&t->output));
    json_text_put_literal(&json, "}");
    info->method = t->name;
    info->payload = troupe_bytes(json.data, json.len);
    return !json.is_full;
}

static bool describe_for_c(const struct plan_task *t, struct arena *arena, struct troupe_info *info)
{
    struct json_text json = {.arena = arena};
    char key[TASK_KEY_BYTES];
    tasks__put_items(&json, task_output_items(&t->output));
    info->type = TROUPE_INFO_TASK;
    info->tag = 0;
    info->name = t->name;
    info->label = (const char *)arena_copy(arena, t->label).data;
    info->key = arena_printf(arena, "%s", tasks__key(t, key));
    info->status = t->status;
    info->payload = t->result;
    info->output = troupe_bytes(json.data, json.len);
    return !json.is_full && info->label != NULL && info->key != NULL;
}

bool tasks__prepare_delivery(struct plan_task *t, struct arena *arena, struct troupe_info *info)
{
    struct entities *es = t->queue->es;
    INVARIANT(t->phase == TASK_FINISHED);
    if (!has_done(t)) {
        if (t->status == TROUPE_OK || t->released)
            tasks__remove(t);
        else
            park(t);
        return false;
    }
    if (t->status != TROUPE_CANCELLED)
        info->cause = cause_of((struct rpc_error){t->status, t->result, t->cause});
    bool in_worker = es->kinds->all[t->e->kind].worker != NULL;
    if (in_worker ? describe_for_worker(t, arena, info) : describe_for_c(t, arena, info))
        return true;
    t->reminder->due_ms = es->fx->now.wall_ms + PLAN_PAUSE_MS_MIN; /* out of memory */
    tasks__changed(t);
    timers__rearm(es, t->e);
    return false;
}
