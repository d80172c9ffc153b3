/* Runs a callback as a participant. The callback is concluded as any other, except that its message
 * stays unanswered. See locks.h. */
#include <stdio.h>

#include "node/entities/dedup/scope.h"
#include "node/entities/run/results.h"
#include "node/indexes/entity/indexing.h"
#include "node/maps/tables_out.h"
#include "node/plans/entity/planning.h"
#include "node/transactions/entity/locks_impl.h"
#include "node/workers/entity/invocation.h"

#define OUT_OF_MEMORY "the node is out of memory: retry later"

/* ---- refusals ---- */

void locks__spoil_with(struct troupe_ctx *ctx, struct rpc_error error)
{
    struct participant *p = ctx->participant;
    if (p->state != PARTICIPANT_REFUSED)
        participant_fail(p, PARTICIPANT_REFUSED, error);
}

static void crash(struct troupe_ctx *ctx, int outcome)
{
    char text[ERROR_TEXT_BYTES];
    snprintf(text, sizeof text, "%s crashed: %s. It starts again from its last persisted state",
             entity__name(ctx->es, ctx->e),
             ctx->crash[0] == '\0' ? "its handler returned a crash" : ctx->crash);
    participant_fail(
        ctx->participant, PARTICIPANT_REFUSED,
        (struct rpc_error){TROUPE_INTERNAL, troupe_bytes_of(text), MAY_HAVE_RUN(FAULT)});
    participant__drop_letter(ctx->es, ctx->participant);
    ctx->m = NULL;
    handler__conclude(ctx, outcome);
}

static void refuse(struct troupe_ctx *ctx)
{
    struct participant *p = ctx->participant;
    struct entities *es = ctx->es;
    if (ctx->status != TROUPE_OK && ctx->kind->worker == NULL) /* even after a failed troupe_also */
        participant_fail(p, PARTICIPANT_REFUSED, context__error(ctx));
    else
        locks__spoil_with(ctx, context__error(ctx));
    participant__drop_letter(es, p);
    ctx->m = NULL;
    participant__undo(p, ctx);
}

/* Lets the test kit fail a participant that has succeeded. Returns the outcome to use. */
static int ask_watch(struct troupe_ctx *ctx, int outcome)
{
    const struct entities_watch *watch = ctx->es->watch;
    if (watch == NULL || watch->participates == NULL)
        return outcome;
    const char *method = ctx->m == NULL ? "" : kind_method_name(ctx->kind, ctx->m->method);
    enum troupe_status status =
        watch->participates(watch->data, entity__name(ctx->es, ctx->e), method);
    if (status == TROUPE_INTERNAL)
        return troupe_crash(ctx, "the test has made it crash");
    if (status != TROUPE_OK)
        locks__spoil(ctx, status, "the test has made it refuse");
    return outcome;
}

/* ---- agreeing ---- */

/* Returns whether a callback that has left its state alone has done more than to reply. */
static bool has_effects(const struct troupe_ctx *ctx)
{
    const struct participant *p = ctx->participant;
    return ctx->letters_n > 0 || ctx->view != NULL || (p->is_first && p->added_n > 0) ||
           undo__has_effects(&p->lock->top->effects, ctx->e);
}

static void agree(struct troupe_ctx *ctx, int outcome)
{
    struct entities *es = ctx->es;
    struct entity *e = ctx->e;
    struct participant *p = ctx->participant;
    struct entity_lock *lock = p->lock;
    int what = outcome & ~TROUPE_STOP;
    lock->stops |= outcome != what || what == TROUPE_DELETE;
    handler__record(ctx, what == TROUPE_DIRTY || what == TROUPE_TRANSIENT ? TROUPE_DURABLE : what);
    if (e->version == lock->top->recorded.version && !e->table_backed &&
        (has_effects(ctx) || outcome != what)) {
        if (dedup_call__has_id(ctx, TROUPE_METHOD_READ | TROUPE_METHOD_NO_IDS))
            dedup_call__remember(ctx, TROUPE_DURABLE);
        save__changed(es, e, true); /* the effects wait for this version */
    }
    if (e->version == lock->top->recorded.version) {
        savepoint__drop(lock, &lock->top);
        lock__queue_save(es, e);
    }
    p->version = e->version;
    handler__send_letters(ctx);
    context__close(ctx);
    participant__drop_letter(es, p);
    participant_tell(p, PARTICIPANT_AGREED);
    if (e->was_asked)
        locks__refuse_circles(es, e);
}

static void conclude(struct troupe_ctx *ctx, int outcome)
{
    struct participant *p = ctx->participant;
    bool succeeded = ctx->status == TROUPE_OK && p->state != PARTICIPANT_REFUSED;
    if (succeeded && outcome_is_valid(outcome))
        outcome = ask_watch(ctx, outcome);
    if (succeeded && ctx->kind->is_indexed)
        outcome = indexing__complete(ctx, outcome);
    if (!outcome_is_valid(outcome)) {
        results__note_any(ctx, outcome);
        crash(ctx, outcome);
        return;
    }
    p->started_ns = participant__started_ns(ctx->es, ctx->m);
    p->reply = arena_copy(p->arena, ctx->payload);
    if (p->reply.data == NULL)
        locks__spoil(ctx, TROUPE_RESOURCE_EXHAUSTED, OUT_OF_MEMORY);
    if (succeeded && ctx->e->table_backed && ctx->letters_n > 0)
        locks__spoil(ctx, TROUPE_FAILED_PRECONDITION,
                     "an entity that its tables keep cannot send or publish in a transaction");
    if (succeeded && p->must_read && (outcome != TROUPE_UNCHANGED || has_effects(ctx)))
        locks__spoil(ctx, TROUPE_PERMISSION_DENIED,
                     "the method publishes, sends or writes, and the ACL allows the caller only to "
                     "read in a transaction");
    results__note_any(ctx, outcome);
    if (ctx->status != TROUPE_OK || p->state == PARTICIPANT_REFUSED)
        refuse(ctx);
    else
        agree(ctx, outcome);
}

/* ---- beginning ---- */

/* Locks the entity and takes the savepoint. On failure, ends the participant and closes the
 * context.
 */
static bool enter(struct troupe_ctx *ctx, struct participant *p)
{
    ctx->participant = p;
    if (lock__acquire(ctx->es, ctx->e, p) && savepoint__push(p->lock, ctx, p->is_first))
        return true;
    if (ctx->crash[0] == '\0') {
        locks__spoil(ctx, TROUPE_RESOURCE_EXHAUSTED, OUT_OF_MEMORY);
    } else if (ctx->e->undecided) { /* the batch will be refused, since its state cannot be saved */
        participant_tell(p, PARTICIPANT_UNAVAILABLE);
    } else {
        crash(ctx, TROUPE_CRASH);
        return false;
    }
    participant__drop_letter(ctx->es, p);
    context__close(ctx);
    return false;
}

/* The first call takes the place of $transaction, ahead of any retry in the mailbox. */
static void run_request(struct troupe_ctx *ctx, enum entity_input input)
{
    struct entities *es = ctx->es;
    struct entity *e = ctx->e;
    struct message *m = ctx->m;
    const struct lock_owner *owner = &es->locks->owner;
    struct rpc_call call;
    if (m->type != MESSAGE_REQUEST)
        context__fail(ctx, TROUPE_INVALID_ARGUMENT, "an entity must use `also`, not $transaction");
    if (m->type != MESSAGE_REQUEST || (message_bears_id(m) && dedup_call__answer(ctx))) {
        handler__conclude(ctx, TROUPE_UNCHANGED);
        return;
    }
    context__close(ctx);
    struct participant *p = owner->begin_request(owner->data, m, entity__name(es, e), &call);
    struct letter *l =
        p == NULL || p->state != PARTICIPANT_NEW ? NULL : participant__letter(es, p, &call);
    if (l == NULL)
        return;
    p->in_batch = e->in_transaction;
    participant_tell(p, PARTICIPANT_WAITING);
    handler__run_traced(es, e, &l->m, input);
}

/* An earlier attempt of a client's transaction has stored its request id in this participant if a
 * deploy has since changed which of the methods write. */
static bool has_executed(const struct troupe_ctx *ctx, const struct participant *p)
{
    const struct dedup_id id = {.client = p->client, .sequence = p->sequence};
    const struct dedup_time time = dedup_time(ctx->es, ctx->e);
    struct dedup_found found;
    return id.client != 0 && id.sequence != 0 &&
           scope__look(ctx->es, ctx->m, ctx->e->dedup, &id, &time, &found) == DEDUP_DONE &&
           found.reply.status == TROUPE_OK;
}

void locks__run(struct troupe_ctx *ctx, limit_run_cb run, enum entity_input input)
{
    struct entities *es = ctx->es;
    struct message *m = ctx->m;
    const struct lock_owner *owner = &es->locks->owner;
    if (run == NULL) {
        run_request(ctx, input);
        return;
    }
    struct participant *p = message_participant(m);
    if (p != NULL && has_executed(ctx, p)) {
        handler__conclude(
            ctx, context__fail(ctx, ctx->e->undecided ? TROUPE_UNAVAILABLE : TROUPE_ALREADY_EXISTS,
                               "it was executed before a deploy. Read the state"));
        return;
    }
    if (!method_is_built_in(m->method) && invocations__lacks_result(es, ctx->e)) {
        handler__conclude(ctx, run(ctx, m, message_payload(m))); /* asks the worker, or refuses */
        return;
    }
    if (p == NULL)
        p = owner->begin_call(owner->data, m, entity__name(es, ctx->e));
    if (p == NULL) {
        handler__conclude(ctx, context__decline(ctx, TROUPE_RESOURCE_EXHAUSTED, OUT_OF_MEMORY));
        return;
    }
    if (!enter(ctx, p))
        return;
    int outcome = run(ctx, m, message_payload(m));
    if (ctx->kind->breaker.tripped && outcome_is_valid(outcome))
        breaker__worked(es, ctx->e);
    conclude(ctx, outcome);
}

/* ---- reminders ---- */

bool locks__begin_reminder(struct entities *es, struct entity *e, uint64_t plan,
                           const struct troupe_info *info)
{
    const struct kind *k = &es->kinds->all[e->kind];
    const struct lock_owner *owner = &es->locks->owner;
    bool is_declared =
        k->worker != NULL ? invocations__reminder_transacts(invocations__worker_entity(es, e), info)
                          : k->def->reminders_are_transactions;
    if (k->def->info == NULL || (!is_declared && !tables_out__reminder_transacts(es, e)))
        return true;
    const struct due_reminder reminder = {
        .entity = {.partition_id = entity__partition_id(es, e),
                   .kind = k->name,
                   .id = {e->id, e->id_len}},
        .entity_name = entity__name(es, e),
        .plan = plan,
        .method = k->worker == NULL ? troupe_bytes_of("reminder") : info__timed_method(info),
        .due_ms = info->due_ms,
        .restarts_n = planning__take_restarts(e, plan),
        .is_outcome = info->type == TROUPE_INFO_TASK || info->method[0] != '\0',
    };
    struct participant *p = owner->begin_reminder(owner->data, &reminder);
    if (p == NULL) {
        timers__rearm(es, e);
        return false;
    }
    struct troupe_ctx ctx;
    context__open(&ctx, es, e, NULL);
    if (!enter(&ctx, p))
        return false;
    context__close(&ctx);
    return true;
}

void locks__run_reminder(struct entities *es, struct entity *e, struct troupe_info *info,
                         struct info_origin origin)
{
    struct troupe_ctx ctx;
    char outer[TRACE_BYTES];
    trace__enter(es->fx, &origin.trace, outer);
    context__open(&ctx, es, e, NULL);
    ctx.participant = e->extra->locks->lock->holder;
    ctx.behalf = origin.behalf;
    ctx.planned = true;
    conclude(&ctx, handler__call_info(&ctx, info));
    trace__resume(es->fx, outer);
}

const struct rpc_error *locks__why_spoiled(const struct troupe_ctx *ctx)
{
    const struct participant *p = ctx->participant;
    return p != NULL && p->state == PARTICIPANT_REFUSED ? &p->error : NULL;
}
