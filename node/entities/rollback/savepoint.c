/* See savepoint.h. This file orders the parts, and restores the state and the request ids. */
#include "node/entities/rollback/savepoint.h"

#include "node/entities/dedup/trial.h"
#include "node/entities/errands/errand.h"

enum { CHUNK_BYTES = 512 };

/* ---- the state ---- */

static int keep_state(struct savepoint *s, struct troupe_ctx *ctx)
{
    s->state_version = errands__state_version(ctx->es, ctx->e);
    s->is_new = ctx->e->absent && !ctx->e->transient;
    return context__capture(ctx->es, ctx->e, &s->arena, &s->state, ctx->crash, sizeof ctx->crash);
}

static bool has_same_state(const struct savepoint *s, struct troupe_ctx *ctx)
{
    struct troupe_bytes now;
    char why[sizeof ctx->crash];
    return context__capture(ctx->es, ctx->e, &ctx->es->scratch, &now, why, sizeof why) == 0 &&
           troupe_bytes_equal(now, s->state);
}

/* Runs the kind's `start` for no caller. Its effects stay in the context. */
static int restart_state(const struct savepoint *s, struct troupe_ctx *ctx)
{
    struct troupe_bytes saved = s->is_new ? troupe_bytes(NULL, 0) : s->state;
    struct message *m = ctx->m;
    ctx->m = NULL;
    entity__end_state(ctx->es, ctx->e, TROUPE_STOP_CRASH);
    int rc = s->is_new ? 0 : state_version__upgrade(ctx, s->state_version, &saved);
    if (rc == 0)
        rc = entity__run_start(ctx, saved, s->is_new);
    if (rc != 0)
        ctx->e->state = NULL;
    ctx->m = m;
    return rc;
}

/* Works like restart_state, but drops the effects of `start`. */
static int restart_without_effects(const struct savepoint *s, struct troupe_ctx *outer)
{
    struct troupe_ctx ctx;
    context__open(&ctx, outer->es, outer->e, NULL);
    int rc = restart_state(s, &ctx);
    if (rc == 0)
        rc = undo__effects(&s->effects, &ctx);
    memcpy(outer->crash, ctx.crash, strlen(ctx.crash) + 1);
    context__close(&ctx);
    return rc;
}

/* A restart loses what a state keeps only in memory, so an unchanged state stays. */
static int restore_state(const struct savepoint *s, struct troupe_ctx *ctx)
{
    if (ctx->kind->worker != NULL)
        return errands__restore(ctx->es, ctx->e, s->state, s->state_version);
    if (has_same_state(s, ctx))
        return 0;
    return (s->parts & SAVEPOINT_RECORDED) != 0 ? restart_without_effects(s, ctx)
                                                : restart_state(s, ctx);
}

/* ---- all parts ---- */

int savepoint_take(struct savepoint *s, struct troupe_ctx *ctx, unsigned parts)
{
    INVARIANT((parts & SAVEPOINT_EFFECTS) != 0);
    s->parts = parts;
    s->bytes = ctx->e->bytes;
    s->window = NULL;
    s->recorded.marked = NULL;
    arena_init(&s->arena, CHUNK_BYTES, 0);
    int rc = undo__begin(&s->effects, ctx, &s->arena, (parts & SAVEPOINT_RECORDED) != 0);
    /* Before the request ids, because writing a trail record changes the window. */
    if (rc == 0 && (parts & SAVEPOINT_RECORDED) != 0)
        rc = recorded__keep(&s->recorded, ctx->es, ctx->e, &s->arena);
    if (rc == 0 && (parts & SAVEPOINT_STATE) != 0)
        rc = keep_state(s, ctx);
    if (rc == 0 && (parts & SAVEPOINT_IDS) != 0 && !dedup_trial__copy(ctx->e->dedup, &s->window))
        rc = TROUPE_ENOMEM;
    if (rc != 0)
        savepoint_release(s);
    return rc;
}

/* The state comes last, so that the kind's `start` sees the earlier plans and entries. */
int savepoint_restore(struct savepoint *s, struct troupe_ctx *ctx)
{
    int rc = undo__effects(&s->effects, ctx);
    if ((s->parts & SAVEPOINT_IDS) != 0) {
        dedup_trial__end(ctx->e, s->window);
        s->window = NULL;
    }
    if ((s->parts & SAVEPOINT_RECORDED) != 0) {
        int recorded_rc = recorded__restore(&s->recorded, ctx->es, ctx->e);
        rc = rc != 0 ? rc : recorded_rc;
    }
    if (rc == 0 && (s->parts & SAVEPOINT_STATE) != 0)
        rc = restore_state(s, ctx);
    if (rc == 0)
        entity__set_bytes(ctx->es, ctx->e, s->bytes);
    else if (ctx->crash[0] == '\0')
        troupe_crash(ctx, "a rollback failed: %s", troupe_error_name(rc));
    return rc;
}

void savepoint_release(struct savepoint *s)
{
    if (s->recorded.marked != NULL)
        recorded__release(&s->recorded);
    if (s->window != NULL)
        dedup_free(s->window);
    arena_close(&s->arena);
}

void savepoint_absorb(struct savepoint *older, struct savepoint *newer)
{
    if ((newer->parts & ~older->parts) == SAVEPOINT_IDS) {
        older->parts |= SAVEPOINT_IDS;
        older->window = newer->window;
        newer->window = NULL;
    }
    INVARIANT((newer->parts & ~older->parts) == 0);
    savepoint_release(newer);
}
