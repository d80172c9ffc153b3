/* The built-in method $purge removes an entity from memory and from the store.
 *
 * The state in memory is dropped first, unsaved. While the store deletes the rows, the entity stays
 * in its table in phase LOADING, so calls wait and no load can read the rows. The waiting calls
 * then find a new entity.
 *
 * No late write may restore the entity. A purge waits for a save in flight. The store may still
 * execute a save of unknown outcome, so purges are refused for DOUBT_MS after such a save. The
 * epoch fences other nodes' saves.
 *
 * No late purge may delete the entity's successor. After a purge of unknown outcome, the entity is
 * not loaded under the same epoch for DOUBT_MS. Its calls wait, or are refused at their deadlines.
 *
 * The store only hides the entries of collections. The caller gets its reply when REAP has deleted
 * them, but other calls do not wait for that.
 *
 * A message from another entity would recreate the purged entity. So the store keeps a *purge mark*
 * (struct store_mark), which loads return. While a marked entity is absent, such messages are
 * refused, and so is an import that does not replace. Calls from clients are accepted, unless their
 * request id is older than the mark: the purge has erased the record of such a call, so its retry
 * would run again. */
#ifndef TROUPE_NODE_OPS_ENTITY_PURGE_H
#define TROUPE_NODE_OPS_ENTITY_PURGE_H

#include "node/entities/entities_impl.h"
#include "node/ops/entity/admin.h"

/* Returns 0 or TROUPE_ENOMEM. Call purge__close even after a failure. */
int purge__init(struct entities *es);
void purge__close(struct entities *es);
bool purge__is_out(const struct entities *es);
void purge__tick(struct entities *es);
uint64_t purge__next_ns(const struct entities *es);

/* Returns how much longer a purge of unknown outcome may still delete the message's entity, or 0 if
 * there is no such purge. */
uint32_t purge_left_ms(const struct entities *es, const struct message *m);

#endif
