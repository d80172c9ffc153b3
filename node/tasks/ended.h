/* The output of tasks that have ended recently. A watcher that was disconnected at the end of a
 * task reads it from here, because the topic buffers only the last few events.
 *
 * An output is kept in memory, and is dropped when its entity loses its state: by a deletion, a
 * purge, a crash, a move or unloading. The oldest outputs make room for new ones. */
#ifndef TROUPE_NODE_TASKS_ENDED_H
#define TROUPE_NODE_TASKS_ENDED_H

#include "node/entities/entities.h"

enum {
    ENDED_OUTPUT_MS = 300000,
    ENDED_OUTPUTS_MAX = 64,            /* of one entity */
    ENDED_OUTPUTS_BYTES_MAX = 2 << 20, /* of one entity */
    ENDED_OUTPUTS_NODE_BYTES = 16 << 20,
};

/* Keeps a copy of `json` in place of an earlier one of the same task, which `tag` identifies. Keeps
 * nothing if memory has run out. */
void ended__keep(struct entities *es, struct entity *e, uint64_t tag, struct troupe_bytes json);
/* Returns the JSON that is kept for the task, valid until the next ended__keep. Empty: none. */
struct troupe_bytes ended__find(const struct entities *es, const struct entity *e, uint64_t tag);
/* Drops all outputs of the entity. e->extra must exist. */
void ended__forget(struct entities *es, struct entity *e);

#endif
