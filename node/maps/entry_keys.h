/* Copies the keys that a map has assigned to new list entries into the entity's state.
 *
 * The store reports the keys with the save that wrote the rows (store_row.entry_keys). The entity
 * may have run since, so only entries that are unchanged and at the same place get their keys. The
 * result is a durable change. Skipping an entry, or the whole step, loses nothing: the store
 * remembers the keys and reports them with each save until the state has them. */
#ifndef TROUPE_NODE_MAPS_ENTRY_KEYS_H
#define TROUPE_NODE_MAPS_ENTRY_KEYS_H

#include "node/entities/entities_impl.h"

/* ---- entry_keys.c ---- */

/* Applies row->entry_keys: at once for a kind in C, and before the next invocation for a worker's
 * kind. The entity can crash if memory runs out. */
void entry_keys__assigned(struct entities *es, struct entity *e, const struct store_row *row);
/* Applies and frees the pending keys of a worker's entity that may run. */
void entry_keys__apply_pending(struct entities *es, struct entity *e);

/* ---- entry_keys_json.c ---- */

/* Returns the JSON `current` with `keys`, which were assigned for the JSON `saved`, in the arena.
 * All other values keep their text. The length is 0 if no entry gets a key or memory runs out. */
struct troupe_bytes entry_keys__insert(struct arena *arena, const char *keys,
                                       struct troupe_bytes saved, struct troupe_bytes current);

#endif
