/* Keeps `start` from creating an entity.
 *
 * A worker's `start` runs at every load, also for a read of an entity that was never written or was
 * deleted. A reminder, send or task would make the node save that entity. So while the entity does
 * not exist, those effects are *held*, and run with the first callback that changes it. After a
 * deletion or a purge, timers and subscriptions are held too, because their callbacks can write. */
#ifndef TROUPE_NODE_WORKERS_ENTITY_START_EFFECTS_H
#define TROUPE_NODE_WORKERS_ENTITY_START_EFFECTS_H

#include "node/workers/entity/invocation.h"

/* Returns whether the running callback is the worker's `start`. */
static inline bool start_effects__is_start(const struct worker_entity *a)
{
    return a->todo != 0 && invocations__next_todo(a) == WORKER_START;
}

/* Returns whether the entity was deleted or purged, and has not been written since. */
static inline bool start_effects__was_removed(const struct entity *e)
{
    return e->absent && !e->transient && !e->table_backed && (e->purged || e->version > 0);
}

/* Returns whether the result may create an entity that does not exist. */
bool start_effects__creates(const struct invocation_result *r);
/* Runs the effects of a result for an entity that does not exist. Holds some of those of `start`,
 * and runs the held ones before those of a result that creates the entity. Fails like
 * invocations__run_effects. */
int start_effects__run(struct troupe_ctx *ctx, struct worker_entity *a,
                       const struct invocation_result *r, char why[WORKER_WHY_BYTES]);

#endif
