/* Reports how callbacks have ended: to their kind's statistics (node/kinds/tally.h), and to the
 * node's failures (node/kinds/failures.h). */
#ifndef TROUPE_NODE_ENTITIES_RUN_RESULTS_H
#define TROUPE_NODE_ENTITIES_RUN_RESULTS_H

#include "node/entities/entities_impl.h"
#include "node/entities/run/provenance.h"
#include "node/kinds/failures.h"
#include "node/kinds/tally.h"

/* The slow path of results__note. */
void results__note_any(struct troupe_ctx *ctx, int outcome);

/* Notes a callback that has run and is not concluded yet. */
static inline void results__note(struct troupe_ctx *ctx, int outcome)
{
    const struct message *m = ctx->m;
    if (__builtin_expect(m == NULL || ctx->status != TROUPE_OK || !outcome_is_valid(outcome), 0))
        results__note_any(ctx, outcome);
    else if (m->type != MESSAGE_REQUEST)
        tally_message(ctx->es->kinds, ctx->kind, m->method, TROUPE_OK);
}

/* The same for `info`. In C, its type determines its name. */
static inline void results__note_info(struct troupe_ctx *ctx, enum troupe_info_type type,
                                      int outcome)
{
    const struct kind *k = ctx->kind;
    if (k->worker != NULL || ctx->status != TROUPE_OK || !outcome_is_valid(outcome) ||
        (unsigned)type >= TALLY_INFO_TYPES)
        results__note_any(ctx, outcome);
    else if (k->tally->by_info[type] != NULL)
        k->tally->by_info[type]->runs[TROUPE_OK]++;
    else
        k->tally->by_info[type] =
            tally_run(ctx->es->kinds, k, provenance__of(ctx).method, TROUPE_OK);
}

/* Adds a failure of the running callback to the node's list. */
void results__add(const struct troupe_ctx *ctx, const struct provenance *from, struct failure f);

/* Notes an entity that has failed outside a handler. `step` takes the place of the method. */
void results__note_crash(struct entities *es, const struct entity *e, const char *step,
                         const char *why);

/* Returns a failure with all that the error and the worker's result say. `result` may be NULL. */
struct failure results__describe(struct rpc_error error, const struct invocation_result *result);

#endif
