/* Lets an operator's call wait for a read of entries, while the entity runs other calls. If the
 * entity stops or moves meanwhile, the call is routed again and starts over. */
#ifndef TROUPE_NODE_COLLECTIONS_ENTITY_HELD_CALL_H
#define TROUPE_NODE_COLLECTIONS_ENTITY_HELD_CALL_H

#include "node/collections/entity/entries_read.h"

/* Replies to the call in ctx, or starts its next read. */
typedef void (*held_call_cb)(struct troupe_ctx *ctx, const struct entry_query *q,
                             const struct page_result *page);

/* Starts the read and takes the call out of the context, or else fails the call. q.ids[1] is free
 * for the caller. If the read fails, so does the call, and `resume` does not run. */
void held_call__read(struct troupe_ctx *ctx, struct entry_query q, held_call_cb resume);
/* Concludes a context without a change. Stops an entity that was loaded only for the call. */
void held_call__conclude(struct troupe_ctx *ctx);

#endif
