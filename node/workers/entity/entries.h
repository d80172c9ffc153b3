/* Collections in the worker protocol (docs/reference/worker-protocol.md). */
#ifndef TROUPE_NODE_WORKERS_ENTITY_ENTRIES_H
#define TROUPE_NODE_WORKERS_ENTITY_ENTRIES_H

#include "node/collections/entity/api.h"
#include "node/workers/entity/errand.h"

/* Writes a comma and the errand's last element: the bounds of the entity's logs. */
void errands__put_bounds(const struct worker_entity *a, struct json_text *t);
/* Runs an effect whose arguments follow in `s`. Fails like errands__run_effects, or sets s->failed.
 */
int errands__write_entry(struct troupe_ctx *ctx, const struct worker_entity *a, enum entry_op op,
                         struct json_scan *s, char why[WORKER_WHY_BYTES]);
/* Starts a handler's read: see errand_owner.reads. */
bool errands__reads(void *entities, struct errand *r, uint64_t number, struct json_scan *s);

#endif
