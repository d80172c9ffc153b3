/* See savepoint.h. This file orders the parts, and restores the request ids. */
#include "node/entities/rollback/savepoint.h"

#include "node/entities/dedup/trial.h"
#include "node/entities/format/format.h"

enum { CHUNK_BYTES = 512 };

static int keep_state(struct savepoint *s, struct troupe_ctx *ctx)
{
    s->state_version = format_version_of(ctx->es, ctx->e);
    s->is_new = ctx->e->absent && !ctx->e->transient;
    return context__capture(ctx->es, ctx->e, &s->arena, &s->state, ctx->crash, sizeof ctx->crash);
}

int savepoint_take(struct savepoint *s, struct troupe_ctx *ctx, unsigned parts)
{
    INVARIANT((parts & SAVEPOINT_EFFECTS) != 0);
    if ((parts & (SAVEPOINT_IDS | SAVEPOINT_RECORDED)) == SAVEPOINT_IDS)
        overflow__make_room(ctx->es, ctx->e); /* recorded__keep does the same */
    s->parts = parts;
    s->window = NULL;
    s->recorded.es = NULL;
    arena_init(&s->arena, CHUNK_BYTES, 0);
    int rc = undo__begin(&s->effects, ctx, &s->arena, (parts & SAVEPOINT_RECORDED) != 0);
    /* Before the request ids, because writing a trail record changes the window. */
    if (rc == 0 && (parts & SAVEPOINT_RECORDED) != 0)
        rc = recorded__keep(&s->recorded, ctx->es, ctx->e, &s->arena);
    s->bytes = ctx->e->bytes; /* after entries have moved to system collections */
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
        rc = ctx->kind->format->restore(s, ctx);
    if (rc == 0)
        entity__set_bytes(ctx->es, ctx->e, s->bytes);
    else if (ctx->crash[0] == '\0')
        troupe_crash(ctx, "a rollback failed: %s", troupe_error_name(rc));
    return rc;
}

void savepoint_release(struct savepoint *s)
{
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
