/* Detects dangling pointers in protobuf states. A callback only borrows the request, scratch
 * memory, the stack and the plug-in's static variables; other entities use that memory afterwards.
 * A state that still points there would expose their data, so its entity is crashed.
 *
 * A full search of the state can cost more than the call. Each method therefore has a budget for
 * full searches, which refills over time. While the budget is exhausted, a quick scan follows each
 * callback. The scan covers singular fields and the last element of each list, where handlers put
 * new data. The rest is scanned before the state is saved or freed. A full search always follows a
 * crash. Once a kind has been caught, its budgets are unlimited. */
#ifndef TROUPE_NODE_ENTITIES_RUN_DANGLING_H
#define TROUPE_NODE_ENTITIES_RUN_DANGLING_H

#include "node/entities/entities_impl.h"
#include "proto/borrowed.h"

/* The memory that a callback has borrowed, besides scratch memory. */
struct dangling_scope {
    struct troupe_bytes payload;    /* the raw payload; empty if the node unpacked it */
    const struct troupe_info *info; /* the argument of `info`, or NULL */
};

/* Searches the whole state after a callback. If pointers lead into borrowed memory, clears them,
 * names the field in ctx->crash and returns true. ctx->kind->layout must be set. */
bool dangling__search(struct troupe_ctx *ctx, struct dangling_scope scope);
/* Runs the full search if the budget allows it, the callback has crashed or the quick scan finds a
 * suspect. Returns TROUPE_CRASH if a pointer dangles, and `outcome` otherwise. budget: the method's
 * index, or the number of methods for other callbacks. */
int dangling__check(struct troupe_ctx *ctx, struct dangling_scope scope, size_t budget,
                    int outcome);

/* Runs dangling__check after a method's `handle`. The common case is inline: the budget is
 * exhausted and scratch memory is a single chunk. */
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

/* Returns whether the state still points into scratch memory from an earlier callback. If so, names
 * the field in ctx->crash, and clears the pointers if `drops` is set. */
bool dangling__is_kept(struct troupe_ctx *ctx, bool drops);

#endif
