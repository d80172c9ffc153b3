/* See trial.h. */
#include "node/entities/dedup/trial.h"

#include <stdlib.h>

#include "node/entities/dedup/dedup_impl.h"

bool dedup_trial__copy(const struct dedup *window, struct dedup **copy)
{
    *copy = window == NULL ? NULL : malloc(dedup_memory(window));
    if (*copy != NULL)
        memcpy(*copy, window, dedup_memory(window));
    return window == NULL || *copy != NULL;
}

bool dedup_trial__add(const struct troupe_ctx *ctx, struct troupe_bytes reply)
{
    if (!dedup_call__has_id(ctx, TROUPE_METHOD_NO_IDS))
        return true;
    const struct dedup_id id = message_request_id(ctx->m);
    const struct dedup_time time = dedup_time(ctx->es, ctx->e);
    return !dedup_call__has_answer(ctx->es, ctx->e, ctx->m) &&
           dedup_add(&ctx->e->dedup, &id, &time, &(struct dedup_reply){.payload = reply}) == 0;
}

void dedup_trial__end(struct entity *e, struct dedup *original)
{
    if (original != NULL && e->dedup != NULL) /* a save may have ended meanwhile */
        original->joint = e->dedup->joint;
    dedup_free(e->dedup);
    e->dedup = original;
}
