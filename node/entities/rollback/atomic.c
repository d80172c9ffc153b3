/* See atomic.h. A participant needs no savepoint here, because its transaction has taken one. */
#include "node/entities/rollback/atomic.h"

#include "node/entities/rollback/savepoint.h"

/* The kind's `start` runs with this context, and must neither see nor replace the error. */
__attribute__((noinline)) static int roll_back(struct troupe_ctx *ctx, struct savepoint *before,
                                               int outcome)
{
    const struct rpc_error error = context__error(ctx);
    ctx->status = TROUPE_OK;
    if (savepoint_restore(before, ctx) != 0)
        return TROUPE_CRASH;
    context__fail_with(ctx, error);
    ctx->undone = true;
    return outcome;
}

static bool returns_error(const struct troupe_ctx *ctx, int outcome)
{
    return (outcome & ~TROUPE_STOP) == TROUPE_UNCHANGED && context__has_failed(ctx);
}

/* Returns whether a retry of the call would repeat its casts, calls or events. */
static bool must_remember(const struct troupe_ctx *ctx, int outcome)
{
    return ctx->letters_n > 0 && (outcome & ~TROUPE_STOP) == TROUPE_UNCHANGED &&
           !ctx->e->table_backed &&
           dedup_call__has_id(ctx, TROUPE_METHOD_READ | TROUPE_METHOD_NO_IDS);
}

int atomic__run(struct troupe_ctx *ctx, bool checks_first, atomic_cb callback, void *data)
{
    if (ctx->participant != NULL)
        return callback(ctx, data);
    struct savepoint before;
    unsigned parts = SAVEPOINT_EFFECTS | (checks_first ? 0 : SAVEPOINT_STATE);
    bool is_bare = parts == SAVEPOINT_EFFECTS && ctx->e->extra == NULL;
    if (is_bare)
        savepoint_take_bare(&before, ctx);
    else if (savepoint_take(&before, ctx, parts) != 0)
        return TROUPE_CRASH;
    int outcome = callback(ctx, data);
    if (returns_error(ctx, outcome))
        outcome = roll_back(ctx, &before, outcome);
    else if (must_remember(ctx, outcome))
        outcome |= TROUPE_DURABLE;
    if (!is_bare)
        savepoint_release(&before);
    return outcome;
}
