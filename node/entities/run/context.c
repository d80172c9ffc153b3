/* What a callback is given, and what it gives back: made before the callback, and closed after what
 * it said has been done. */
#include <stdio.h>
#include <stdlib.h>

#include "node/entities/entities_impl.h"

void context__open(struct troupe_ctx *ctx, struct entities *es, struct entity *e, struct message *m)
{
    ctx->es = es;
    ctx->e = e;
    ctx->kind = &es->kinds->all[e->kind];
    ctx->m = m;
    ctx->info = NULL;
    ctx->behalf = troupe_bytes(NULL, 0);
    ctx->replies = m != NULL && m->type == MESSAGE_REQUEST ? m->request->arena : &es->scratch;
    list_init(&ctx->letters);
    ctx->letters_n = 0;
    ctx->participant = NULL;
    ctx->roles = NULL;
    ctx->index_builder = NULL;
    ctx->index_update = NULL;
    ctx->change = NULL;
    ctx->view = NULL;
    ctx->result = NULL;
    ctx->status = TROUPE_OK;
    ctx->payload = troupe_bytes(NULL, 0);
    ctx->text = NULL;
    ctx->cause = troupe_bytes(NULL, 0);
    ctx->callable = true;
    ctx->barred = 0;
    ctx->deferred_replies = NULL;
    ctx->undone = ctx->wrote = ctx->keeps_absent = ctx->scratched = false;
    /* The receipt of a durable send is part of the plans. */
    ctx->planned = m != NULL && m->sent && !e->table_backed && !method_is_built_in(m->method);
    ctx->starts = ctx->resumes = false;
    ctx->crash[0] = '\0';
    es->callbacks++;
}

struct troupe_bytes context__behalf(struct troupe_ctx *ctx)
{
    return behalf_without_roles(context__behalf_with_roles(ctx));
}

struct troupe_bytes context__behalf_with_roles(struct troupe_ctx *ctx)
{
    return ctx->m == NULL ? ctx->behalf : message_behalf(ctx->m, ctx->caller_room);
}

void context__close(struct troupe_ctx *ctx)
{
    struct list *node;
    while ((node = list_pop(&ctx->letters)) != NULL)
        letter_free(letter_of(LIST_ENTRY(node, struct message, link)));
    letter_free(ctx->view);
    struct entities *es = ctx->es;
    INVARIANT(es->callbacks > 0);
    if (--es->callbacks == 0)
        arena_rewind(&es->scratch);
}

int context__capture(struct entities *es, struct entity *e, struct arena *arena,
                     struct troupe_bytes *bytes, char *why, size_t why_bytes)
{
    struct troupe_ctx ctx;
    struct troupe_buffer buffer = {.arena = arena, .max = es->self->config.state_bytes_max};
    context__open(&ctx, es, e, NULL);
    ctx.callable = false;
    int rc = state_version__save(&ctx, &buffer);
    if (buffer.full)
        snprintf(why, why_bytes, "its state is larger than %u bytes",
                 es->self->config.state_bytes_max);
    else if (rc != 0 && ctx.crash[0] != '\0')
        snprintf(why, why_bytes, "%s", ctx.crash);
    else if (rc != 0)
        snprintf(why, why_bytes, "save failed (%d)", rc);
    context__close(&ctx);
    *bytes = troupe_bytes(buffer.data, buffer.len);
    return buffer.full ? TROUPE_ELIMIT : rc;
}
