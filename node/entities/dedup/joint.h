/* An entity's last joint commit (struct store_joint), which keeps transactions whole when the store
 * loses commits: see node/transactions/README.md. It is kept in the header of the window of request
 * ids, so that it is saved, copied and handed off with the window. */
#ifndef TROUPE_NODE_ENTITIES_DEDUP_JOINT_H
#define TROUPE_NODE_ENTITIES_DEDUP_JOINT_H

#include "node/entities/entities_impl.h"

/* Returns the entity's last joint commit; version 0 if it has had none. */
struct store_joint joint__of(const struct entity *e);
/* Replaces it. Returns false if out of memory, which cannot happen if the entity has a window. */
bool joint__set(struct entities *es, struct entity *e, struct store_joint joint);
/* Notes that the store has this row of the entity, which was just saved or loaded, and takes the
 * joint commit from it. */
void joint__stored(struct entity *e, const struct store_row *row);

#endif
