/* Finds out whether several calls can run in order without one being a duplicate. An
 * earlier call can decide that: by its id, by its client's acked mark, or by displacing an entry.
 */
#ifndef TROUPE_NODE_ENTITIES_DEDUP_TRIAL_H
#define TROUPE_NODE_ENTITIES_DEDUP_TRIAL_H

#include "node/entities/entities_impl.h"

/* Copies a window, which may be NULL. The copy shares its archive. Returns false if out of memory.
 */
bool dedup_trial__copy(const struct dedup *window, struct dedup **copy);
/* Records a successful call in the entity's window. Returns false if the call would not run. */
bool dedup_trial__add(const struct troupe_ctx *ctx, struct troupe_bytes reply);
/* Replaces the entity's window by the copy from before the trial. */
void dedup_trial__end(struct entity *e, struct dedup *original);

#endif
