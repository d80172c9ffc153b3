/* Running a callback and doing what it said. A callback changes nothing outside its entity by
 * itself: its reply and what it sends are outputs, and outputs go through the entity's gate
 * (node/entities/README.md). */
#include <stdio.h>
#include <stdlib.h>

#include "node/entities/deferred/deferred.h"
#include "node/entities/persist/deletion.h"
#include "node/entities/rollback/atomic.h"
#include "node/entities/run/dangling.h"
#include "node/entities/run/results.h"

enum { OUTCOME_MASK = 15 };

/* ---- the outcome ---- */

static enum troupe_ack asked_for(const struct message *m)
{
    return m == NULL ? TROUPE_ACK_MEMORY : (enum troupe_ack)m->ack;
}

static void answer(struct troupe_ctx *ctx)
{
    struct message *m = ctx->m;
    struct entities *es = ctx->es;
    if (m->type == MESSAGE_REQUEST) {
        struct rpc_result *result = &m->request->reply.results[m->index];
        result->status = (uint8_t)ctx->status;
        result->payload = ctx->payload;
        result->message = troupe_bytes_of(ctx->text);
        if (ctx->status != TROUPE_OK)
            result->cause = ctx->cause;
        result->version = ctx->e->version;
        m->losses_n = es->ownership->losses_n;
        m->executed = true;
        m->request->executed = true;
        save__output(es, ctx->e, m);
        return;
    }
    struct letter *l = letter_of(m);
    if (m->type == MESSAGE_CALL) {
        struct letter *reply = ctx->status == TROUPE_OK
                                   ? letter_reply(es->calls, l, ctx->payload)
                                   : letter_fail(es->calls, l, context__error(ctx));
        if (reply != NULL)
            save__output(es, ctx->e, &reply->m);
    }
    letter_free(l);
}

/* The view first: see api/publish.c. */
__attribute__((always_inline)) static inline void send_letters(struct troupe_ctx *ctx)
{
    struct list *node;
    if (ctx->view != NULL)
        view__output(ctx->es, ctx->e, ctx->view);
    ctx->view = NULL;
    while ((node = list_pop(&ctx->letters)) != NULL)
        save__output(ctx->es, ctx->e, LIST_ENTRY(node, struct message, link));
}

static void crash(struct troupe_ctx *ctx)
{
    const char *why = ctx->crash[0] == '\0' ? "its handler returned a crash" : ctx->crash;
    struct entities *es = ctx->es;
    if (ctx->m != NULL)
        message_refuse_as(es->calls, ctx->m, TROUPE_INTERNAL, MAY_HAVE_RUN(FAULT),
                          "%s crashed: %s. It starts again from its last persisted state",
                          entity__name(es, ctx->e), why);
    char text[sizeof ctx->crash];
    snprintf(text, sizeof text, "%s", why);
    struct entity *e = ctx->e;
    context__close(ctx);
    entity__crash(es, e, text);
}

/* Ends a callback that has no valid outcome: its message waits for a worker, or the entity
 * crashes. */
__attribute__((noinline)) static void break_off(struct troupe_ctx *ctx, int outcome)
{
    if (outcome == OUTCOME_NEEDS_WORKER) {
        context__close(ctx);
        invocations__keep(ctx->es, ctx->e, ctx->m);
        return;
    }
    if (outcome >= 0)
        snprintf(ctx->crash, sizeof ctx->crash,
                 "its handler returned %d, which is not a valid outcome", outcome);
    crash(ctx);
}

/* Returns whether the callback has run to its end. If not, the context has been closed. */
static inline bool outcome_check(struct troupe_ctx *ctx, int outcome)
{
    if (outcome_is_valid(outcome))
        return true;
    break_off(ctx, outcome);
    return false;
}

/* Returns whether a C callback has given its absent entity nothing that needs a state. For a
 * worker's callback, workers/entity/apply.c decides that before the effects run. */
static bool leaves_absent(const struct troupe_ctx *ctx, int what)
{
    return what == TROUPE_UNCHANGED && deletion__needs_change(ctx->e, ctx->m) && !ctx->wrote &&
           !planning__adds_reminder(ctx->e);
}

/* Records the change in the entity: its version, request id, plans, and when it is to be saved.
 * Nothing leaves the entity yet. Returns the outcome that was recorded, which tables and plans may
 * have changed. */
__attribute__((always_inline)) static inline int outcome_record(struct troupe_ctx *ctx, int what)
{
    struct entities *es = ctx->es;
    struct entity *e = ctx->e;
    if (__builtin_expect(e->absent, 0) && ctx->kind->worker == NULL)
        ctx->keeps_absent = leaves_absent(ctx, what);
    if (e->table_backed)
        what = tables_in__conclude(ctx, what);
    if (ctx->wrote || what == TROUPE_DELETE)
        what = entries__conclude(ctx, what);
    if (ctx->planned || what == TROUPE_DELETE)
        what = planning__conclude(ctx, what);
    if (__builtin_expect(ctx->kind->is_indexed, 0))
        what = indexing__record(ctx, what);
    if (__builtin_expect(ctx->change != NULL || what == TROUPE_DELETE, 0))
        history__record(ctx, what);
    /* A user who recreates a deleted entity must not be able to replay its earlier events. */
    if (__builtin_expect(e->absent, 0) && ctx->kind->is_protected && e->version > 0 &&
        !e->transient && !ctx->keeps_absent && what != TROUPE_UNCHANGED && what != TROUPE_DELETE)
        view__reset(es, e);
    if (what == TROUPE_TRANSIENT) {
        e->transient = true;
        if (e->extra != NULL)
            e->extra->volatile_n++;
    }
    if (what != TROUPE_UNCHANGED && what != TROUPE_TRANSIENT) {
        bool durable = what >= TROUPE_DURABLE || asked_for(ctx->m) == TROUPE_ACK_DURABLE;
        if (dedup_call__has_id(ctx, TROUPE_METHOD_NO_IDS))
            dedup_call__remember(ctx, durable ? TROUPE_DURABLE : TROUPE_DIRTY);
        else if (ctx->m != NULL && ctx->m->sent)
            receiving__note(ctx);
        if (!ctx->keeps_absent)
            e->tombstone = e->absent = what == TROUPE_DELETE;
        save__changed(es, e, durable);
        if (e->slowed && ctx->m != NULL)
            backlog__spend(es, e);
    }
    if (e->extra != NULL)
        backlog__review(es, e);
    if (e->durable != e->version)
        save__meet(es, e, asked_for(ctx->m));
    return what;
}

/* Passes the callback's outputs to the entity's gate: deferred replies, view, messages and reply.
 * Closes the context. */
static inline void outcome_release(struct troupe_ctx *ctx, int recorded, bool stop)
{
    if (ctx->deferred_replies != NULL)
        deferred__conclude(ctx, recorded);
    send_letters(ctx);
    if (ctx->m != NULL)
        answer(ctx);
    context__close(ctx);
    if (stop)
        entity__stop_soon(ctx->es, ctx->e);
}

/* Does what the outcome of a callback says. */
__attribute__((noinline)) static void conclude(struct troupe_ctx *ctx, int outcome)
{
    if (__builtin_expect(ctx->kind->is_indexed, 0))
        outcome = indexing__complete(ctx, outcome);
    if (!outcome_check(ctx, outcome))
        return;
    int what = outcome & OUTCOME_MASK;
    bool stop = (outcome & TROUPE_STOP) != 0 || what == TROUPE_DELETE;
    outcome_release(ctx, outcome_record(ctx, what), stop);
}

void handler__conclude(struct troupe_ctx *ctx, int outcome)
{
    conclude(ctx, outcome);
}

void handler__record(struct troupe_ctx *ctx, int what)
{
    outcome_record(ctx, what);
}

void handler__send_letters(struct troupe_ctx *ctx)
{
    send_letters(ctx);
}

/* ---- running ---- */

/* Opens the context for a handler; every path to a handler starts here. The assertion catches any
 * path that has not just checked run/admit.h. */
__attribute__((always_inline)) static inline void begin(struct troupe_ctx *ctx, struct entities *es,
                                                        struct entity *e, struct message *m,
                                                        enum entity_input input)
{
    INVARIANT(entity__admits(es, e, input));
    context__open(ctx, es, e, m);
}

/* $get: the state as it is, of an entity that has one. */
static int get_state(struct troupe_ctx *ctx, struct message *m, struct troupe_bytes payload)
{
    struct entity *e = ctx->e;
    struct troupe_bytes state;
    /* Not into the request's memory: that it is short is no fault of the entity. */
    struct arena *arena = &ctx->es->scratch;
    if (e->absent && !e->transient) {
        context__fail(ctx, TROUPE_NOT_FOUND, "%s does not exist: %s", entity__name(ctx->es, e),
                      entity__is_blank(e) ? "nothing was ever written to it" : "it was deleted");
    } else if (context__capture(ctx->es, e, arena, &state, ctx->crash, sizeof ctx->crash) != 0) {
        return TROUPE_CRASH;
    } else {
        troupe_reply(ctx, state);
    }
    return TROUPE_UNCHANGED;
}

static void run_get(struct troupe_ctx *ctx)
{
    conclude(ctx, get_state(ctx, ctx->m, troupe_bytes(NULL, 0)));
}

static void run_reply(struct entities *es, struct entity *e, struct message *m,
                      enum entity_input input)
{
    struct letter *l = letter_of(m);
    struct outcall *call = timers__take_outcall(es, e, l->call_id);
    if (call != NULL) {
        struct troupe_info info =
            timers__reply_info(es, call, (enum troupe_status)l->status, l->payload);
        info.cause = cause_of(letter_error(l));
        handler__info(es, e, &info, outcall_origin(call), input);
    }
    free(call);
    letter_free(l);
}

/* Answers a $later for a reply that the entity does not owe. */
static void run_lost(struct troupe_ctx *ctx)
{
    dedup_call__lost(ctx);
    conclude(ctx, TROUPE_UNCHANGED);
}

/* Returns NULL for a method that needs no context, or that has run before it gets here. */
static built_in_cb find_built_in(const struct entities *es, uint16_t method)
{
    if (method == METHOD_GET)
        return run_get;
    if (method == METHOD_LATER)
        return run_lost;
    EACH_FEATURE (es, f, methods) {
        for (const struct feature_method *own = f->methods; own->run != NULL; own++) {
            if (own->method == method)
                return own->run;
        }
    }
    return NULL;
}

/* Returns whether the policy lets a built-in method run now. If not, m is consumed. */
static bool admit_built_in(struct entities *es, struct entity *e, struct message *m,
                           enum entity_input input)
{
    struct troupe_ctx ctx;
    begin(&ctx, es, e, m, input);
    return guard__settle(&ctx, guard__check(&ctx));
}

static void run_built_in(struct entities *es, struct entity *e, struct message *m,
                         enum entity_input input)
{
    if (!method_has(m->method, BUILT_IN_VISITS))
        entity__use(es, e);
    if (guard__applies(&es->kinds->all[e->kind], m) && !admit_built_in(es, e, m, input))
        return;
    if (m->method == METHOD_VIEW) {
        view__answer(es, e, m);
        return;
    }
    if (m->method == METHOD_PURGE) { /* queued while the entity was taken from its tables */
        purge__run(es, m);
        return;
    }
    built_in_cb run = find_built_in(es, m->method);
    bool transacts = m->method == METHOD_TRANSACTION || m->transaction != 0;
    INVARIANT(run != NULL || transacts);
    if (e->owes && deferred__joins(es, e, m))
        return;
    struct troupe_ctx ctx;
    begin(&ctx, es, e, m, input);
    if (transacts)
        locks__run(&ctx, m->method == METHOD_GET ? get_state : NULL, input);
    else
        run(&ctx);
}

/* As callback_begin, with the method and the request's id. */
static inline void call_begin(struct entities *es, const struct entity *e, const struct message *m)
{
    if (es->fx->turn.careful_n > 0)
        runqueue__time(es, e);
    struct black_box_task task = {.step_ns = es->fx->now.mono_ns,
                                  .method = (uint8_t)m->method,
                                  .callback = BLACK_BOX_CALL,
                                  .kind = e->kind};
    if (m->type == MESSAGE_REQUEST) {
        task.client = m->request->rpc->client;
        task.sequence = m->request->rpc->calls[m->index].sequence;
    }
    black_box_begin(es->box, task, troupe_bytes(e->id, e->id_len));
}

static inline int call_handler(struct troupe_ctx *ctx, struct message *m,
                               struct troupe_bytes payload)
{
    const struct troupe_kind *def = ctx->kind->def;
    const struct troupe_method *method = &def->methods[m->method];
    void *state = ctx->e->state;
    const void *request = NULL;
    int outcome;
    uint64_t begun_ns =
        (ctx->es->hooks & HOOK_PROFILE) == 0 ? 0 : turn_clock_ns(&ctx->es->fx->turn);
    if (method->handle != NULL) {
        request = troupe_parse(ctx, method->request, payload);
        if (request == NULL)
            return TROUPE_UNCHANGED;
    }
    call_begin(ctx->es, ctx->e, m);
    if (method->handle != NULL) {
        outcome =
            dangling__check_handle(ctx, m->method, state, method->handle(ctx, state, request));
    } else {
        bool cast = m->type == MESSAGE_CAST && def->cast != NULL;
        outcome = (cast ? def->cast : def->call)(ctx, state, m->method, payload);
        if (ctx->kind->layout != NULL)
            outcome = dangling__check(ctx, (struct dangling_scope){.payload = payload}, m->method,
                                      outcome);
    }
    callback_end(ctx->es);
    if (begun_ns != 0 && outcome != OUTCOME_NEEDS_WORKER)
        hot__note(ctx->es, ctx->e, (uint8_t)m->method, payload.len + ctx->payload.len, begun_ns);
    return outcome;
}

static int call_handler_with(struct troupe_ctx *ctx, void *payload)
{
    return call_handler(ctx, ctx->m, *(struct troupe_bytes *)payload);
}

static inline int run_callback(struct troupe_ctx *ctx, struct message *m,
                               struct troupe_bytes payload)
{
    unsigned flags = ctx->kind->def->methods[m->method].flags;
    if (ctx->kind->worker != NULL || (flags & TROUPE_METHOD_READ) != 0)
        return call_handler(ctx, m, payload);
    return atomic__run(ctx, (flags & TROUPE_METHOD_CHECKS_FIRST) != 0, call_handler_with, &payload);
}

/* Returns whether the handler changed nothing. */
static inline bool has_rejected(const struct troupe_ctx *ctx, int outcome)
{
    if (outcome != TROUPE_UNCHANGED || ctx->e->table_backed)
        return false;
    if (context__has_failed(ctx)) /* a failure undoes sends and reminders */
        return true;
    return !ctx->planned && !ctx->wrote &&
           (ctx->deferred_replies == NULL || ctx->status != TROUPE_OK);
}

void handler__run(struct entities *es, struct entity *e, struct message *m, enum entity_input input)
{
    INVARIANT(!m->waiting && !m->gated);
    if (__builtin_expect(((es->hooks & HOOK_ORDER) | m->transaction) != 0, 0) &&
        locks__intercept(es, e, m, input))
        return;
    if (m->sent && planning__intercept(es, e, m, input))
        return;
    m->ran_at = message_ticks(es->fx->now.mono_ns);
    if (method_is_built_in(m->method) && m->type != MESSAGE_REPLY) {
        run_built_in(es, e, m, input);
        return;
    }
    entity__use(es, e);
    if (m->type == MESSAGE_REPLY) {
        run_reply(es, e, m, input);
        return;
    }
    if (e->owes && deferred__joins(es, e, m))
        return;
    struct troupe_ctx ctx;
    begin(&ctx, es, e, m, input);
    const struct troupe_kind *def = ctx.kind->def;
    unsigned flags = def->methods[m->method].flags;
    bool read = (flags & TROUPE_METHOD_READ) != 0;
    bool has_id = dedup_call__has_id(&ctx, TROUPE_METHOD_READ | TROUPE_METHOD_NO_IDS);
    if (has_id && dedup_call__answer(&ctx)) {
        conclude(&ctx, TROUPE_UNCHANGED);
        return;
    }
    enum guard_step step = guard__applies(ctx.kind, m) ? guard__check(&ctx) : GUARD_RUN;
    if (step == GUARD_TAKEN)
        return;
    if (__builtin_expect((flags & TROUPE_METHOD_TRANSACTION) != 0 || m->transaction != 0 ||
                             e->in_transaction ||
                             (ctx.kind->map != 0 && tables_out__transacts(es, e, m)),
                         0)) {
        locks__run(&ctx, step == GUARD_DENY ? guard__deny : run_callback, input);
        return;
    }
    struct troupe_bytes payload = message_payload(m);
    int outcome = step == GUARD_DENY ? guard__deny(&ctx, m, payload)
                  : !read && limit__is_near(es, e, payload.len)
                      ? limit__run(&ctx, m, payload, run_callback)
                      : run_callback(&ctx, m, payload);
    results__note(&ctx, outcome);
    if (ctx.kind->breaker.tripped && outcome_is_valid(outcome))
        breaker__worked(es, e);
    if (has_id && has_rejected(&ctx, outcome))
        dedup_call__remember(&ctx, TROUPE_UNCHANGED);
    conclude(&ctx, outcome);
}

static int call_info(struct troupe_ctx *ctx, void *data)
{
    struct troupe_info *info = data;
    const struct troupe_kind *def = ctx->kind->def;
    if (info->payload.data == NULL)
        info->payload = troupe_bytes("", 0);
    callback_begin(ctx->es, ctx->e, BLACK_BOX_INFO);
    int outcome = def->info(ctx, ctx->e->state, info);
    if (ctx->kind->layout != NULL)
        outcome =
            dangling__check(ctx, (struct dangling_scope){.info = info}, def->methods_n, outcome);
    callback_end(ctx->es);
    return outcome;
}

/* An offer has its own savepoint, and computes its own index rows. */
int handler__call_info(struct troupe_ctx *ctx, struct troupe_info *info)
{
    ctx->info = info;
    bool is_offer = info->type == TROUPE_INFO_TAKEN || info->type == TROUPE_INFO_REREAD;
    if (ctx->kind->worker != NULL || is_offer)
        return call_info(ctx, info);
    return atomic__run(ctx, ctx->kind->def->info_checks_first, call_info, info);
}

/* In C, even a denied call runs `start`. Its timers and subscriptions must not bring back a deleted
 * entity, which would free a reserved id. */
static int keep_deleted(const struct troupe_ctx *ctx, enum troupe_info_type type, int outcome)
{
    int what = outcome & ~TROUPE_STOP;
    if ((type != TROUPE_INFO_TIMER && type != TROUPE_INFO_EVENT) ||
        (what != TROUPE_DIRTY && what != TROUPE_DURABLE) || !guard__is_reserved(ctx->es, ctx->e))
        return outcome;
    return TROUPE_TRANSIENT | (outcome & TROUPE_STOP);
}

bool handler__info(struct entities *es, struct entity *e, struct troupe_info *info,
                   struct info_origin origin, enum entity_input input)
{
    struct troupe_ctx ctx;
    char outer[TRACE_BYTES];
    trace__enter(es->fx, &origin.trace, outer);
    begin(&ctx, es, e, NULL, input);
    ctx.behalf = origin.behalf;
    if (info->type == TROUPE_INFO_REMINDER || info->type == TROUPE_INFO_SENT ||
        info->type == TROUPE_INFO_TASK)
        ctx.planned = true; /* that it is done is a change of them */
    int outcome = TROUPE_UNCHANGED;
    if (ctx.kind->def->info != NULL) {
        outcome = keep_deleted(&ctx, info->type, handler__call_info(&ctx, info));
        results__note_info(&ctx, info->type, outcome);
    } else if (es->watch != NULL) {
        es->watch->unheard(es->watch->data, entity__name(es, e), info->type);
    }
    conclude(&ctx, outcome);
    trace__resume(es->fx, outer);
    return !ctx.undone || ctx.crash[0] != '\0';
}
