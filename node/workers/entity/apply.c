/* Applies a worker's result to its entity. */
#include <stdio.h>
#include <stdlib.h>

#include "common/base/utf8.h"
#include "node/entities/persist/deletion.h"
#include "node/entities/rollback/savepoint.h"
#include "node/entities/run/provenance.h"
#include "node/history/history.h"
#include "node/indexes/entity/indexing.h"
#include "node/workers/entity/invocation.h"
#include "node/workers/entity/start_effects.h"

enum { LOG_BYTES_MAX = 400 };

/* Returns whether the result is a timeout or an exception. In the test kit, an exception's text
 * stays as it is, because the SDKs' World finds the exception by its exact text. */
static bool needs_explanation(const struct troupe_ctx *ctx, const struct invocation_result *r)
{
    return r->status == TROUPE_DEADLINE_EXCEEDED ||
           (r->what == INVOCATION_FAILED && ctx->es->watch == NULL);
}

static void log_unheard(struct troupe_ctx *ctx, enum troupe_status status, struct troupe_bytes text)
{
    if (ctx->m == NULL) /* a timer, say: nobody else is told */
        troupe_log(ctx, TROUPE_LOG_ERROR, "%s: %.*s", troupe_status_name((int)status),
                   (int)utf8_cut(text, LOG_BYTES_MAX), (const char *)text.data);
}

struct troupe_cause invocations__given_cause(enum troupe_status status, struct troupe_bytes json,
                                             bool has_asked, struct arena *arena)
{
    struct json_scan s = json_scan(json);
    struct troupe_cause cause;
    if (json.len > 0 && cause_scan(&s, arena, &cause))
        return cause;
    /* A worker without `causes` does not say whether the handler has passed on the error of an
     * `ask`. */
    bool is_fault = status == TROUPE_INTERNAL || status == TROUPE_DATA_LOSS ||
                    status == TROUPE_DEADLINE_EXCEEDED;
    return (struct troupe_cause){.reason = is_fault ? TROUPE_REASON_FAULT : TROUPE_REASON_NONE,
                                 .execution =
                                     has_asked ? TROUPE_MAY_HAVE_RUN : TROUPE_EXECUTION_NONE};
}

static enum troupe_outcome refuse(struct troupe_ctx *ctx, const struct worker_entity *a,
                                  const struct invocation_result *r)
{
    char rollback[INVOCATION_ROLLBACK_BYTES];
    struct error_room room;
    log_unheard(ctx, r->status, r->text);
    if (r->unfit)
        return context__fail(ctx, r->status, "%.*s", (int)utf8_cut(r->text, ERROR_TEXT_BYTES - 1),
                             (const char *)r->text.data);
    invocations__describe_rollback(a, rollback);
    const struct refusal refusal = {
        .status = r->status,
        .text = r->text,
        .cause = invocations__given_cause(r->status, r->cause, a->asks != NULL, &ctx->es->scratch),
        .note = ctx->m == NULL ? NULL : rollback,
        .needs_note = needs_explanation(ctx, r)};
    if (r->what == INVOCATION_FAILED || refusal.cause.reason == TROUPE_REASON_FAULT)
        history__note_error(ctx, r->text);
    return context__fail_with(ctx, api__refusal(&refusal, &room));
}

static void log_rejection(struct troupe_ctx *ctx, enum troupe_status status, const char *why)
{
    log_add(ctx->es->fx, RUNTIME_ERROR, "the result of a handler was rejected", "entity",
            entity__name(ctx->es, ctx->e), "method", provenance__of(ctx).method, "status",
            troupe_status_name((int)status), "why", why, NULL);
}

/* Refuses a call whose result the node cannot apply. */
static enum troupe_outcome reject(struct troupe_ctx *ctx, const struct worker_entity *a,
                                  enum troupe_status status, const char *why)
{
    char rollback[INVOCATION_ROLLBACK_BYTES] = "";
    ctx->index_update = NULL;
    if (status == TROUPE_INTERNAL)
        history__note_error(ctx, troupe_bytes_of(why));
    if (ctx->m == NULL || ctx->m->type == MESSAGE_CAST) /* there is no caller to tell */
        log_rejection(ctx, status, why);
    if (ctx->m != NULL)
        invocations__describe_rollback(a, rollback);
    return context__fail_as(
        ctx, status, status == TROUPE_INTERNAL ? MAY_HAVE_RUN(FAULT) : MAY_HAVE_RUN(NODE), "%.*s%s",
        (int)utf8_cut(troupe_bytes_of(why), ERROR_TEXT_BYTES - 1 - strlen(rollback)), why,
        rollback);
}

/* Does all effects, or none. Not 0: why says what is wrong. */
static int run_effects(struct troupe_ctx *ctx, struct worker_entity *a,
                       const struct invocation_result *r, char why[WORKER_WHY_BYTES])
{
    struct savepoint before;
    if (r->effects.len <= 2 /* [] */ && (a->start_effects == NULL || !ctx->e->absent))
        return 0;
    int rc = savepoint_take(&before, ctx, SAVEPOINT_EFFECTS);
    if (rc != 0) {
        snprintf(why, WORKER_WHY_BYTES, "the node is out of memory");
        return rc;
    }
    rc = ctx->e->absent ? start_effects__run(ctx, a, r, why)
                        : invocations__run_effects(ctx, a, r->effects, why);
    if (rc != 0)
        (void)savepoint_restore(&before, ctx); /* invocations__apply looks at ctx->crash */
    savepoint_release(&before);
    return rc;
}

static enum troupe_status status_of_effects(int rc)
{
    switch (rc) {
    case 0:
        return TROUPE_OK;
    case TROUPE_EMALFORMED:
        return TROUPE_INTERNAL;
    case TROUPE_EINVAL:
        return TROUPE_INVALID_ARGUMENT;
    case TROUPE_EBUSY:
        return TROUPE_ALREADY_EXISTS;
    case TROUPE_EVERSION:
        return TROUPE_UNAVAILABLE;
    default:
        return TROUPE_RESOURCE_EXHAUSTED;
    }
}

/* Prepares the index set of a result. Returns false if out of memory. */
static bool prepare_index(struct troupe_ctx *ctx, const struct worker_entity *a,
                          const struct invocation_result *r)
{
    bool changes = r->keep != TROUPE_UNCHANGED && r->state.len > 0;
    bool has_defaults = ctx->e->absent && a->state.len == 0 && r->index_rows.len > 0;
    if (r->keep == TROUPE_DELETE || !(changes || has_defaults))
        return true;
    ctx->index_update = indexing__prepare_json(ctx, r->index_rows, OLD_ROWS_WRONG);
    return ctx->index_update != NULL;
}

/* Does what the result says, or nothing. Returns TROUPE_OK, or the status of the refusal, and why
 * says what is wrong. */
static enum troupe_status take(struct troupe_ctx *ctx, struct worker_entity *a,
                               const struct invocation_result *r, char why[WORKER_WHY_BYTES])
{
    uint32_t max = ctx->es->self->config.state_bytes_max;
    bool changes = r->keep != TROUPE_UNCHANGED && r->state.len > 0;
    uint8_t *state = changes && r->state.len <= max ? malloc(r->state.len) : NULL;
    if (changes && state == NULL) {
        if (r->state.len > max)
            snprintf(why, WORKER_WHY_BYTES,
                     "the state of the entity would have %zu bytes; %u is the limit. Keep data "
                     "that grows in a table or log",
                     r->state.len, max);
        else
            snprintf(why, WORKER_WHY_BYTES, "the node has no memory for the state");
        return TROUPE_RESOURCE_EXHAUSTED;
    }
    if (ctx->m != NULL) /* before the effects: one may be another answer, or a later one */
        troupe_reply(ctx, r->reply);
    int rc = run_effects(ctx, a, r, why);
    if (a->declared->history != NULL && rc == 0 && !ctx->keeps_absent &&
        (r->keep != TROUPE_UNCHANGED || r->effects.len > 2))
        history__note_change(ctx, r->effects);
    if (ctx->wrote) /* older code must not load an entity with newer entries */
        a->version = a->declared->kind.state_version;
    if (rc != 0 || !changes) {
        free(state);
        return status_of_effects(rc);
    }
    memcpy(state, r->state.data, r->state.len);
    free((void *)(uintptr_t)a->state.data);
    a->state = troupe_bytes(state, r->state.len);
    a->version = a->declared->kind.state_version;
    entity__note_state_bytes(ctx->e, r->state.len);
    return TROUPE_OK;
}

/* Returns whether the result gives an absent entity nothing that needs a state. */
static bool leaves_absent(const struct troupe_ctx *ctx, const struct worker_entity *a,
                          const struct invocation_result *r)
{
    if (!deletion__needs_change(ctx->e, ctx->m) || a->todo != 0 || invocations__is_offering(a) ||
        r->keep == TROUPE_DELETE)
        return false;
    unsigned classes = invocations__classes_of(r->effects);
    return (classes & (EFFECT_PLANS | EFFECT_PUTS)) == 0 &&
           (r->keep == TROUPE_UNCHANGED || r->state.len == 0 || (classes & EFFECT_UNCHANGED) != 0 ||
            troupe_bytes_equal(r->state, a->state));
}

/* Returns whether a result that leaves its entity absent has done something that a retry must not
 * repeat. The entity's row then stores the request id, without a state. */
static bool has_acted(const struct invocation_result *r)
{
    enum { IDLE = EFFECT_CANCELS | EFFECT_REMOVES | EFFECT_VIEW | EFFECT_UNCHANGED };
    return r->keep != TROUPE_TRANSIENT &&
           (invocations__classes_of(r->effects) & ~(unsigned)IDLE) != 0;
}

/* A call with effects counts as a change, and is remembered: a retry would have them again. */
enum troupe_outcome invocations__apply(struct troupe_ctx *ctx, struct worker_entity *a,
                                       const struct invocation_result *r)
{
    char why[WORKER_WHY_BYTES];
    if (r->what != INVOCATION_WORKED) {
        ctx->undone = a->undone = ctx->m == NULL;
        return refuse(ctx, a, r);
    }
    a->stops = 0;
    if (a->batch_view != NULL) {
        ctx->view = a->batch_view;
        a->batch_view = NULL;
    }
    ctx->keeps_absent = leaves_absent(ctx, a, r);
    enum troupe_status status = ctx->kind->is_indexed && !prepare_index(ctx, a, r)
                                    ? TROUPE_RESOURCE_EXHAUSTED
                                    : take(ctx, a, r, why);
    ctx->undone = a->undone = status != TROUPE_OK;
    if (ctx->crash[0] != '\0')
        return TROUPE_CRASH;
    if (a->undone)
        return reject(ctx, a, status, why);
    bool counts = r->state.len > 0 || a->in_batch || r->effects.len > 2 || r->keep == TROUPE_DELETE;
    counts |= a->start_effects != NULL && ctx->e->absent; /* this result may have released them */
    /* Fields that `start` sets must not make a removed entity count as existing. */
    if (start_effects__is_start(a) && start_effects__was_removed(ctx->e))
        counts = false;
    if (ctx->keeps_absent)
        counts = has_acted(r);
    return (enum troupe_outcome)((counts ? (int)r->keep : TROUPE_UNCHANGED) | a->stops);
}
