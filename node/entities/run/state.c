/* An entity's state in memory: made, written, measured and ended by its kind's callbacks, or by the
 * node in their place if the state is a message (include/troupe/entity.h, state_is_message).
 *
 * What the node does with such a message counts as a callback: handlers have changed it, and if it
 * is broken, the process ends there, and its guardian has to know whose it was. */
#include <stdio.h>

#include "node/entities/entities_impl.h"
#include "node/entities/run/dangling.h"
#include "node/entities/run/watchers.h"
#include "proto/owned.h"

/* The node's part of `start`. */
static int unpack(struct troupe_ctx *ctx, struct troupe_bytes saved)
{
    const struct troupe_kind *def = ctx->kind->def;
    ProtobufCMessage *message;
    int rc = owned_unpack(def->state, saved, state_heap_max(ctx->es), &message);
    if (rc == 0)
        ctx->e->state = message;
    else
        snprintf(ctx->crash, sizeof ctx->crash, "its saved state is not a valid %s (%s)",
                 def->state->name, troupe_error_text(rc));
    return rc;
}

int entity__run_start(struct troupe_ctx *ctx, struct troupe_bytes saved, bool is_new)
{
    const struct troupe_kind *def = ctx->kind->def;
    struct entity *e = ctx->e;
    if (def->wants_watchers)
        watchers__request(ctx->es, e, is_new);
    int rc = def->state_is_message ? unpack(ctx, saved) : 0;
    void *message = def->state_is_message && rc == 0 ? e->state : NULL;
    if (rc != 0 || def->start == NULL)
        return rc;
    callback_begin(ctx->es, e, BLACK_BOX_START);
    ctx->resumes = !is_new;
    ctx->barred |= BAR_ENTRIES;
    rc = def->start(ctx, saved, is_new, &e->state);
    ctx->barred &= (uint8_t)~BAR_ENTRIES;
    ctx->resumes = false;
    if (def->state_is_message)
        e->state = message; /* it is not the kind's to replace */
    if (ctx->kind->layout != NULL &&
        dangling__check(ctx, (struct dangling_scope){.payload = saved}, def->methods_n,
                        rc == 0 ? TROUPE_DIRTY : TROUPE_CRASH) == TROUPE_CRASH &&
        rc == 0)
        rc = TROUPE_EINVAL;
    callback_end(ctx->es);
    if (rc != 0)
        owned_free(message);
    return rc;
}

void entity__end_state(struct entities *es, struct entity *e, enum troupe_stop_reason reason)
{
    const struct troupe_kind *def = es->kinds->all[e->kind].def;
    if (e->state == NULL)
        return;
    struct troupe_ctx ctx;
    context__open(&ctx, es, e, NULL);
    ctx.callable = false;
    callback_begin(es, e, BLACK_BOX_STOP);
    dangling__is_kept(&ctx, true);
    if (def->stop != NULL)
        def->stop(&ctx, e->state, reason);
    if (def->state_is_message)
        owned_free(e->state);
    callback_end(es);
    context__close(&ctx);
    e->state = NULL;
}

void entity__measure(struct entities *es, struct entity *e, size_t saved_bytes)
{
    const struct troupe_kind *def = es->kinds->all[e->kind].def;
    size_t bytes = def->state_is_message || def->memory != NULL ? 0 : saved_bytes;
    callback_begin(es, e, BLACK_BOX_MEMORY);
    if (def->state_is_message)
        bytes += owned_memory(e->state);
    if (def->memory != NULL)
        bytes += def->memory(e->state);
    callback_end(es);
    entity__set_bytes(es, e, bytes + dedup_memory(e->dedup));
}
