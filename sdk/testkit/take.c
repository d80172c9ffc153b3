/* Saves a state in the middle of a callback, for the checks around it. */
#include "node/entities/entities_impl.h"
#include "sdk/testkit/world_impl.h"

bool check__take(struct troupe_ctx *ctx, struct arena *arena, struct troupe_bytes *state)
{
    char why[sizeof ctx->crash];
    struct black_box *box = ctx->es->box;
    const struct black_box_note note = box->note;
    black_box_end(box); /* saving is a callback of its own, and they do not nest */
    int rc = context__capture(ctx->es, ctx->e, arena, state, why, sizeof why);
    box->note = note;
    black_box_end(box); /* the turn is odd again */
    return rc == 0;
}
