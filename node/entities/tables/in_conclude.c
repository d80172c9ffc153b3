/* See tables_in.h. Here a callback of such an entity loses what would have to be saved. */
#include "node/entities/plans/planning.h"
#include "node/entities/tables/tables_in.h"

enum { TOLD_S = 60 }; /* of each kind, that long at least between two such lines in the log */

bool tables_in__may_tell(const struct entities *es, uint64_t *told_ns)
{
    if (*told_ns != 0 && es->fx->now.mono_ns - *told_ns < TOLD_S * NS_PER_S)
        return false;
    *told_ns = es->fx->now.mono_ns;
    return true;
}

int tables_in__conclude(struct troupe_ctx *ctx, int outcome)
{
    struct entities *es = ctx->es;
    struct plans *p = entity__plans(ctx->e);
    if (ctx->planned && p != NULL) {
        plans_undo(p);
        if (tables_in__may_tell(es, &es->tables_in->kinds[ctx->e->kind].plans_told_ns))
            log_add(es->fx, RUNTIME_WARN,
                    "reminders and durable sends of an entity are dropped: its tables keep it",
                    "entity", entity__name(es, ctx->e), NULL);
    }
    ctx->planned = false;
    return outcome == TROUPE_TRANSIENT ? outcome : TROUPE_UNCHANGED;
}
