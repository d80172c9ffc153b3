/* Collections in the worker protocol (docs/reference/worker-protocol.md). */
#ifndef TROUPE_NODE_WORKERS_ENTITY_ENTRIES_H
#define TROUPE_NODE_WORKERS_ENTITY_ENTRIES_H

#include "node/collections/entity/api.h"
#include "node/workers/entity/invocation.h"

/* Writes a comma and the invocation's last element: the bounds of the entity's logs. */
void invocations__put_bounds(const struct worker_entity *a, struct json_text *t);
/* Runs an effect whose arguments follow in `s`. Fails like invocations__run_effects, or sets
 * s->failed.
 */
int invocations__write_entry(struct troupe_ctx *ctx, const struct worker_entity *a,
                             enum entry_op op, struct json_scan *s, char why[WORKER_WHY_BYTES]);
/* Starts a handler's read: see invocation_owner.reads. */
bool invocations__reads(void *entities, struct invocation *r, uint64_t number, struct json_scan *s);

#endif
