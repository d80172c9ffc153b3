/* The method $task: an entity receives a report on an attempt of one of its tasks.
 *
 * A reply that says "stop" or confirms a checkpoint waits for the commit. A reply that only counts
 * the output promises nothing, so it skips the gate, and attempts outlast a store outage. A
 * locked entity gives such replies too, so attempts also outlast a transaction in doubt. */
#include "common/base/utf8.h"
#include "node/plans/entity/backlog.h"
#include "node/tasks/attempt.h"
#include "proto/unpack.h"

static bool is_valid(const Troupe__Plans__TaskReport *r)
{
    struct troupe_bytes result = tasks__bytes(r->result);
    if ((unsigned)r->end > END(TOO_LARGE) || r->status >= TROUPE_STATUS_COUNT ||
        r->cause.len > CAUSE_BYTES_MAX || !task_are_items(tasks__bytes(r->items)) ||
        !task_is_value(tasks__bytes(r->checkpoint)))
        return false;
    return r->status == TROUPE_OK ? task_is_value(result)
                                  : result.len <= TASK_ERROR_BYTES_MAX && utf8_is_valid(result);
}

/* Returns whether the entity has room for more task data. Otherwise the task fails. */
static bool make_room(struct plan_task *t, size_t more, size_t freed)
{
    const char *why = more <= freed ? NULL : backlog__why_no_data(t, more - freed);
    if (why == NULL)
        return true;
    tasks__end_attempt(t, END(TOO_LARGE), node_error(TROUPE_RESOURCE_EXHAUSTED, why));
    return false;
}

/* Appends and publishes the new items. Returns whether the task has all of the report's items. */
static bool take_items(struct plan_task *t, const Troupe__Plans__TaskReport *r)
{
    struct entities *es = t->queue->es;
    uint32_t had = t->output.n;
    if (r->from > had)
        return false;
    struct troupe_bytes items = task_skip_items(tasks__bytes(r->items), had - r->from);
    if (items.len == 0)
        return true;
    if (!make_room(t, items.len, 0) || !task_output_append(&t->output, items))
        return false;
    if (!t->e->absent) /* output must not make a deleted entity exist */
        entity__set_transient(t->e, true);
    tasks__publish(t, had, items);
    bool is_first = !t->emitted;
    t->emitted = true;
    tasks__changed(t);
    if (is_first) /* after publishing, so that the first item does not wait for the commit */
        save__changed(es, t->e, true);
    return true;
}

static void take_checkpoint(struct plan_task *t, const Troupe__Plans__TaskReport *r)
{
    struct troupe_bytes value = tasks__bytes(r->checkpoint);
    /* A task that always fails after the same checkpoint must run out of attempts. */
    bool progress = !troupe_bytes_equal(value, t->checkpoint);
    if (r->checkpoint_number <= t->checkpoint_number ||
        !make_room(t, value.len, t->checkpoint.len) || !task_set_bytes(&t->checkpoint, value))
        return;
    t->checkpoint_number = r->checkpoint_number;
    t->checkpoint_items = r->from;
    for (size_t i = 0; i < r->items.len; i++)
        t->checkpoint_items += r->items.data[i] == '\n';
    if (progress)
        t->failures = t->losses = 0;
    tasks__changed(t);
    save__changed(t->queue->es, t->e, true);
}

/* A result waits until the entity has room for it. */
static void take_end(struct plan_task *t, const Troupe__Plans__TaskReport *r)
{
    if (r->status == TROUPE_OK && !backlog__takes_result(t, r->result.len))
        return;
    t->group_max = r->group_max;
    tasks__end_attempt(t, r->end,
                       (struct rpc_error){(enum troupe_status)r->status, tasks__bytes(r->result),
                                          tasks__bytes(r->cause)});
    /* The last attempt is the parent of `done`. The version with the end saves this change too. */
    const struct trace_context span = trace_load(tasks__bytes(r->trace));
    if (t->phase == TASK_FINISHED && span.relation == TRACE_PARENT) {
        t->reminder->trace = span;
        tasks__changed(t);
    }
}

static void take_report(struct plan_task *t, const Troupe__Plans__TaskReport *r)
{
    tasks__schedule(t);
    if (!take_items(t, r))
        return;
    if (r->checkpoint_number != 0)
        take_checkpoint(t, r);
    else if (r->end != END(RUNNING))
        take_end(t, r);
}

/* Returns the call's report, or NULL if it is invalid. */
static const Troupe__Plans__TaskReport *read_report(struct arena *arena, const struct message *m)
{
    ProtobufCMessage *message = NULL;
    if (m->type != MESSAGE_REQUEST || unpack_message(arena, &troupe__plans__task_report__descriptor,
                                                     message_payload(m), &message) != 0)
        return NULL;
    return is_valid((const void *)message) ? (const void *)message : NULL;
}

/* A report with progress waits for the lock, or a busy entity would never take one. If the previous
 * report has timed out in that wait, the attempt needs the renewal first. */
static bool renews_now(const struct plan_task *t, const Troupe__Plans__TaskReport *r)
{
    bool has_progress = r->items.len > 0 || r->checkpoint_number != 0 || r->end != END(RUNNING);
    return !has_progress ||
           t->queue->es->fx->now.mono_ns - t->renewed_ns >= REPORT_TIMEOUT_MS * NS_PER_MS;
}

bool tasks__renew_locked(struct entities *es, struct entity *e, struct message *m)
{
    if (entity__plans(e) == NULL || entity__stops(es, e, INPUT_RENEWAL) != 0)
        return false;
    const Troupe__Plans__TaskReport *report = read_report(&es->tasks->scratch, m);
    struct plan_task *t = report == NULL ? NULL : task_with_token(entity__plans(e), report->token);
    bool renews = t != NULL && renews_now(t, report);
    arena_reset(&es->tasks->scratch);
    if (!renews)
        return false;
    Troupe__Plans__TaskReply reply = TROUPE__PLANS__TASK_REPLY__INIT;
    reply.items = t->output.n;
    tasks__schedule(t);
    request_finish_packed(es->calls, m, pack_message(m->request->arena, &reply.base));
    return true;
}

void tasks__receive_report(struct troupe_ctx *ctx)
{
    struct message *m = ctx->m;
    const Troupe__Plans__TaskReport *report = read_report(&ctx->es->scratch, m);
    if (report == NULL) {
        handler__conclude(ctx, context__fail(ctx, TROUPE_INVALID_ARGUMENT, "invalid task report"));
        return;
    }
    Troupe__Plans__TaskReply reply = TROUPE__PLANS__TASK_REPLY__INIT;
    struct plan_task *t = task_with_token(entity__plans(ctx->e), report->token);
    if (t != NULL) {
        take_report(t, report);
        backlog__review(ctx->es, ctx->e);
        reply.items = t->output.n;
        reply.checkpoint_number = report->checkpoint_number == 0 ? 0 : t->checkpoint_number;
    }
    reply.stop = t == NULL || t->phase != TASK_RUNNING;
    if (reply.stop || reply.checkpoint_number != 0) {
        troupe_reply_message(ctx, &reply.base);
        handler__conclude(ctx, TROUPE_UNCHANGED);
        return;
    }
    request_finish_packed(ctx->es->calls, m, pack_message(m->request->arena, &reply.base));
    context__close(ctx);
}
