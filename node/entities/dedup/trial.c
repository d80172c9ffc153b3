/* See trial.h. */
#include "node/entities/dedup/trial.h"

#include <stdlib.h>

#include "node/entities/dedup/archive_impl.h"
#include "node/entities/dedup/scope.h"

bool dedup_trial__copy(const struct dedup *window, struct dedup **copy)
{
    *copy = window == NULL ? NULL : malloc(dedup_block_bytes(window));
    if (*copy == NULL)
        return window == NULL;
    memcpy(*copy, window, dedup_block_bytes(window));
    if (window->archive != NULL)
        window->archive->windows_n++;
    return true;
}

bool dedup_trial__add(const struct troupe_ctx *ctx, struct troupe_bytes reply)
{
    if (!dedup_call__has_id(ctx, TROUPE_METHOD_NO_IDS))
        return true;
    overflow__postpone(ctx->es, ctx->e);
    const struct dedup_id id = scope__id(ctx->es, ctx->m);
    const struct dedup_time time = dedup_time(ctx->es, ctx->e);
    return !dedup_call__has_answer(ctx->es, ctx->e, ctx->m) &&
           scope__add(ctx->es, ctx->m, &ctx->e->dedup, &id, &time,
                      &(struct dedup_reply){.payload = reply}) == 0;
}

void dedup_trial__end(struct entity *e, struct dedup *original)
{
    dedup_free(e->dedup);
    e->dedup = original;
}
