/* See invocation.h. Here are the callbacks of such kinds, and what the rest of this part asks of
 * them.
 */
#include "node/workers/entity/invocation.h"

#include <stdlib.h>

#include "common/base/utf8.h"
#include "node/entities/run/results.h"
#include "node/history/history.h"
#include "node/workers/entity/entries.h"

/* A request and a state of so many bytes fit into a frame, beside other invocations. */
enum { CALL_BYTES_MAX = WORKER_FRAME_BYTES_MAX - (1 << 20) };

/* ---- callbacks of such kinds ---- */

/* A kind that was written in C before may have left protobuf. */
static int check_saved(struct troupe_ctx *ctx, struct troupe_bytes saved)
{
    struct troupe_bytes value;
    if (saved.len == 0 || (utf8_is_valid(saved) && json_is_value(saved, &value)))
        return 0;
    troupe_crash(ctx, "its saved state is not JSON, which worker kinds require");
    return TROUPE_EMALFORMED;
}

static int start(struct troupe_ctx *ctx, struct troupe_bytes saved, bool is_new, void **state)
{
    int rc = check_saved(ctx, saved);
    if (rc != 0)
        return rc;
    struct worker_entity *a = calloc(1, sizeof *a);
    uint8_t *copy = malloc(saved.len + 1);
    if (a == NULL || copy == NULL) {
        free(a);
        free(copy);
        return TROUPE_ENOMEM;
    }
    if (saved.len > 0)
        memcpy(copy, saved.data, saved.len);
    invocation_init(&a->invocation);
    list_init(&a->wants);
    a->es = ctx->es;
    a->e = ctx->e;
    a->state = troupe_bytes(copy, saved.len);
    a->offer_n = INVOCATION_CALLS_MAX;
    a->resumes = !is_new;
    a->moved = !ownership_is_held(ctx->es->ownership, entity__partition_id(ctx->es, ctx->e));
    a->begun = effects_random(ctx->es->fx);
    a->version = is_new ? ctx->kind->write_version : ctx->es->saved_version;
    invocations__take_code(ctx->es, a);
    *state = a;
    return 0;
}

static int save(struct troupe_ctx *ctx, const void *state, struct troupe_buffer *out)
{
    const struct worker_entity *a = state;
    (void)ctx;
    uint8_t *to = troupe_buffer_add(out, a->state.len);
    if (to == NULL)
        return TROUPE_ELIMIT;
    if (a->state.len > 0)
        memcpy(to, a->state.data, a->state.len);
    return 0;
}

static void stop(struct troupe_ctx *ctx, void *state, enum troupe_stop_reason reason)
{
    struct worker_entity *a = state;
    (void)reason;
    if (a->info != NULL || !entity__is_clean(a->e)) /* a reminder's run may be lost */
        ctx->es->invocations->again_until_ms[entity__partition_id(ctx->es, a->e)] =
            ctx->es->fx->now.wall_ms;
    if (invocation_is_asked(&a->invocation))
        invocation_recall(ctx->es->workers, &a->invocation);
    if (ctx->es->invocations->running == a)
        ctx->es->invocations->running = NULL;
    invocations__forget_questions(ctx->es, a);
    invocations__forget_asks(a);
    invocations__forget_traces(a);
    invocations__free_detached(ctx->es, NULL, a->detached);
    list_remove(&a->wants);
    free((void *)(uintptr_t)a->state.data);
    free((void *)(uintptr_t)a->parent.data);
    invocations__forget_offers(a);
    letter_free(a->batch_view);
    invocations__drop_held(a);
    history__forget(a);
    free(a->start_effects);
    free(a->reread);
    free(a->keys);
    free(a->info);
    free(a);
}

static size_t memory(const void *state)
{
    const struct worker_entity *a = state;
    return sizeof *a + a->state.len + history__memory(a);
}

/* Runs a callback by the result that is there for it. */
static enum troupe_outcome run(struct troupe_ctx *ctx, struct worker_entity *a)
{
    const struct invocation_result *result = a->result;
    a->result = NULL;
    if (result->span.len > 0) /* the caller of the callback restores the trace */
        trace_begin(ctx->es->fx, result->span);
    ctx->result = result;
    invocations__note_caught(ctx, result);
    return invocations__apply(ctx, a, result);
}

/* Returns whether other code may understand a request that the worker has found unfit. */
static bool holds_unfit(const struct troupe_ctx *ctx, struct worker_entity *a)
{
    ctx->m->starts_n -= ctx->m->starts_n > 0;
    bool outdated = a->revision != ctx->kind->revision;
    ctx->m->hold = (uint8_t)(outdated ? HOLD_FOR_ROWS : mixed_judge_unfit(ctx->es->kinds, ctx->m));
    if (ctx->m->hold == HOLD_NONE)
        return false;
    a->result = NULL;
    ctx->m->invocation = 0; /* the handler has not run, so the next attempt is not a repetition */
    return true;
}

/* Refuses what no worker can be asked; invocations__write has found that out. */
static enum troupe_outcome call(struct troupe_ctx *ctx, void *state, size_t method,
                                struct troupe_bytes payload)
{
    struct worker_entity *a = state;
    (void)method;
    if (a->result != NULL && a->result->unfit && holds_unfit(ctx, a))
        return (enum troupe_outcome)OUTCOME_NEEDS_WORKER;
    if (a->result != NULL)
        return run(ctx, a);
    if (!invocations__may_run(ctx->es, ctx->m))
        return invocations__turn_away(ctx);
    if (ctx->m->invocation == INVOCATION_STRANGE)
        return context__decline(ctx, TROUPE_INVALID_ARGUMENT, "the request is not valid JSON");
    if (payload.len + a->state.len > CALL_BYTES_MAX)
        return context__decline(ctx, TROUPE_RESOURCE_EXHAUSTED,
                                "request and state together exceed the worker limit of %d MiB",
                                CALL_BYTES_MAX >> 20);
    return (enum troupe_outcome)OUTCOME_NEEDS_WORKER;
}

/* Does nothing without a result: then the kind does not handle it, or it is for no worker. */
static enum troupe_outcome info(struct troupe_ctx *ctx, void *state, const struct troupe_info *i)
{
    struct worker_entity *a = state;
    (void)i;
    ctx->resumes = a->todo != 0 && a->resumes;
    if (a->todo != 0 && invocations__next_todo(a) != WORKER_UPGRADE)
        ctx->barred = BAR_ENTRIES;
    return a->result == NULL ? TROUPE_UNCHANGED : run(ctx, a);
}

const struct troupe_kind invocation_callbacks = {
    .start = start, .call = call, .info = info, .save = save, .stop = stop, .memory = memory};
