/* Memory that the node lends to a callback is used for other entities afterwards: the request,
 * scratch memory, the stack; and so are the plug-in's static variables. A state that is a message
 * and still points there would show their data, so its entity crashes.
 *
 * A search of the whole state can cost more than the call. So each method has a budget for whole
 * searches, which grows with time. While the budget is used up, a callback is followed by a scan of
 * the single fields and of the last element of each list, which is where handlers put what is new;
 * the rest is scanned before the state is saved or freed. A crash is always followed by a whole
 * search. Once a kind has been caught, its budgets have no end. */
#ifndef TROUPE_NODE_ENTITIES_RUN_DANGLING_H
#define TROUPE_NODE_ENTITIES_RUN_DANGLING_H

#include "node/entities/entities_impl.h"
#include "proto/borrowed.h"

/* The memory that a callback was lent beside scratch memory. */
struct dangling_scope {
    struct troupe_bytes payload;    /* as bytes; none if it was unpacked for the callback */
    const struct troupe_info *info; /* or NULL */
};

/* Searches the whole state after a callback. If it points into lent memory, those pointers are
 * dropped, ctx->crash says which field it was, and the result is true. The kind has a layout. */
bool dangling__search(struct troupe_ctx *ctx, struct dangling_scope scope);
/* Does dangling__search if the budget allows it, or if a scan has found something. Returns
 * TROUPE_CRASH if that finds something, else `outcome`. budget: a method's index, or the number of
 * methods for other callbacks. */
int dangling__check(struct troupe_ctx *ctx, struct dangling_scope scope, size_t budget,
                    int outcome);

/* Does dangling__check after a method's `handle`, without a call in the usual case: the budget is
 * used up, and scratch memory is one chunk. */
static inline int dangling__check_handle(struct troupe_ctx *ctx, size_t method, const void *state,
                                         int outcome)
{
    const struct kind *k = ctx->kind;
    const struct arena *scratch = &ctx->es->scratch;
    if (k->layout == NULL || (k->search_ns[method] > ctx->es->fx->now.mono_ns && outcome >= 0 &&
                              arena_is_one_chunk(scratch) &&
                              !borrowed_scan(k->layout, state, arena_one_chunk(scratch), false)))
        return outcome;
    return dangling__check(ctx, (struct dangling_scope){0}, method, outcome);
}

/* Returns whether the state still points into scratch memory from an earlier callback; ctx->crash
 * says where then. drops: those pointers are dropped. */
bool dangling__is_kept(struct troupe_ctx *ctx, bool drops);

#endif
