/* See call.h. */
#include "node/entities/admin/call.h"

void admin__run(struct troupe_ctx *ctx)
{
    INVARIANT(ctx->m->type == MESSAGE_REQUEST); /* node/routing has refused letters */
    if (ctx->m->method == METHOD_IMPORT)
        import__run(ctx);
    else
        entries_call__run(ctx);
}
