/* See results.h. */
#include "node/entities/run/results.h"

/* Returns whether a handler has chosen the error, or a check of the request or its caller. */
static bool is_refusal(enum troupe_status status, const struct troupe_cause *cause)
{
    if (cause->reason == TROUPE_REASON_APPLICATION)
        return status != TROUPE_INTERNAL && status != TROUPE_DATA_LOSS && status != TROUPE_UNKNOWN;
    return cause->reason == TROUPE_REASON_NODE && sending__is_final(status);
}

struct failure results__describe(struct rpc_error error, const struct invocation_result *result)
{
    const struct troupe_cause cause = cause_of(error);
    struct failure f = {.is_refusal = is_refusal(error.status, &cause),
                        .error_class = cause.code,
                        .status = error.status,
                        .text = error.text};
    if (result != NULL && !f.is_refusal)
        invocations__describe_exception(result, &f);
    return f;
}

static struct failure describe_crash(const char *why)
{
    return (struct failure){.error_class = troupe_bytes_of("Crash"),
                            .status = TROUPE_INTERNAL,
                            .text = troupe_bytes_of(why)};
}

/* Returns a failure with the status OK if the callback has succeeded. */
static struct failure describe_callback(const struct troupe_ctx *ctx, int outcome)
{
    const struct rpc_error *spoiled = ctx->status == TROUPE_OK ? locks__why_spoiled(ctx) : NULL;
    bool is_spoiled = spoiled != NULL;
    if (!outcome_is_valid(outcome))
        return describe_crash(ctx->crash[0] != '\0' ? ctx->crash
                                                    : "its handler returned no valid outcome");
    if (ctx->status == TROUPE_OK && !is_spoiled)
        return (struct failure){.status = TROUPE_OK};
    struct failure f = results__describe(is_spoiled ? *spoiled : context__error(ctx), ctx->result);
    bool is_rejected = is_spoiled || (ctx->undone && invocations__has_worked(ctx->result));
    if (is_rejected)
        f.error_class = troupe_bytes_of("Rejected result");
    if (is_rejected || ctx->m == NULL) /* a reminder or hook has no caller to refuse */
        f.is_refusal = false;
    return f;
}

void results__add(const struct troupe_ctx *ctx, const struct provenance *from, struct failure f)
{
    f.kind = ctx->kind->name;
    f.id = troupe_bytes(ctx->e->id, ctx->e->id_len);
    f.method = troupe_bytes_of(from->method);
    f.via = from->via;
    f.sender = from->sender;
    f.traceparent = from->trace;
    failures_add(ctx->es->kinds->failures, &f, ctx->es->fx->now.wall_ms);
}

void results__note_any(struct troupe_ctx *ctx, int outcome)
{
    struct kinds *kinds = ctx->es->kinds;
    if (outcome == OUTCOME_NEEDS_WORKER)
        return;
    struct failure f = describe_callback(ctx, outcome);
    if (ctx->m != NULL && method_is_built_in(ctx->m->method) &&
        (f.status == TROUPE_OK || f.is_refusal))
        return;
    if (f.status == TROUPE_OK && ctx->kind->worker != NULL && ctx->result == NULL)
        return; /* the kind has no such hook */
    const struct provenance from = provenance__of(ctx);
    if (ctx->m == NULL || ctx->m->type != MESSAGE_REQUEST)
        tally_run(kinds, ctx->kind, from.method, f.status);
    if (f.status != TROUPE_OK)
        results__add(ctx, &from, f);
}

void results__note_crash(struct entities *es, const struct entity *e, const char *step,
                         const char *why)
{
    struct failure f = describe_crash(why);
    f.kind = es->kinds->all[e->kind].name;
    f.id = troupe_bytes(e->id, e->id_len);
    f.method = troupe_bytes_of(step);
    failures_add(es->kinds->failures, &f, es->fx->now.wall_ms);
}
