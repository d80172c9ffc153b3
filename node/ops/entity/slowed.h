/* Describes the entity that its backlog slows most (plans/entity/backlog.h), for `troupe status`.
 */
#ifndef TROUPE_NODE_OPS_ENTITY_SLOWED_H
#define TROUPE_NODE_OPS_ENTITY_SLOWED_H

#include "node/entities/entities.h"

struct slowed_entity {
    const char *name;
    uint32_t sends_n, tasks_n; /* deliverable; queued */
    const char *recipient;     /* for which most sends wait; NULL: there are no sends */
    uint32_t recipient_sends_n;
};

/* At least one entity must be slowed. The names are in the arena. Returns false if out of memory.
 */
bool entities_most_slowed(struct entities *es, struct arena *arena, struct slowed_entity *out);

#endif
