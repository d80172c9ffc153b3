/* Decides when an entity's window overflows into its archive (archive.h), and stores the archive as
 * a system collection (system.h).
 *
 * The archive does not change during a transaction or a batch of calls. So a savepoint copies only
 * the window, and a batch runs as its trial did. The window may exceed DEDUP_BYTES_MAX meanwhile.
 *
 * A kind that is read from mapped tables gets no new chunks, because its entities must be able to
 * leave all of their keys in a tombstone's row. An entity that has chunks from before the map stays
 * with Troupe until they have expired. */
#ifndef TROUPE_NODE_COLLECTIONS_ENTITY_OVERFLOW_H
#define TROUPE_NODE_COLLECTIONS_ENTITY_OVERFLOW_H

#include "node/entities/entities_impl.h"

extern const struct system_owner overflow__owner;

/* Returns whether the entity has an archive, whether read or not. */
bool overflow__exists(const struct entity *e);
/* Has an active entity saved if chunks have expired, so that they leave the store. */
void overflow__expire(struct entities *es, struct entity *e);

#endif
