/* Builds, repairs and drops indexes in this node's partitions, by visiting their entities with
 * $index. See README.md. */
#ifndef TROUPE_NODE_INDEXES_ENTITY_BACKFILL_H
#define TROUPE_NODE_INDEXES_ENTITY_BACKFILL_H

#include "node/entities/entities.h"

enum { BACKFILL_FAILURES_MAX = 16, BACKFILL_WHY_BYTES = 320 };

/* An entity for which an index, or the last visit, has failed. */
struct backfill_failure {
    char kind[NAME_KIND_BYTES_MAX + 1], why[BACKFILL_WHY_BYTES];
    uint8_t id[NAME_ID_BYTES_MAX], id_len;
    bool is_lasting; /* the entity's code or data is the cause */
    uint64_t round;
};

/* Returns the first failures of the latest round, and sets *n. */
const struct backfill_failure *backfill_failures(const struct entities *es, size_t *n);
/* Returns whether a round is in progress, or will begin because something has changed. */
bool backfill_is_busy(const struct entities *es);
/* Returns whether a store request is in flight. */
bool backfill_is_out(const struct entities *es);
/* Consumes the reply to the visits in flight. Returns the remaining list. */
struct runtime_request *backfill_take_replies(struct entities *es, struct runtime_request *replies);

/* ---- for this part ---- */

int backfill__init(struct entities *es);
void backfill__close(struct entities *es);
void backfill__tick(struct entities *es);
uint64_t backfill__next_ns(const struct entities *es);
/* Lists and logs an entity for which an index has failed. */
void backfill__note_failure(struct entities *es, const struct entity *e, const char *why);
/* Schedules a round if a commit has left a placeholder that this node can remove. */
void backfill__saved(struct entities *es, const struct entity *e);

#endif
