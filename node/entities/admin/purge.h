/* An entity is removed with all that there is of it: the method $purge, which every kind has.
 *
 * Its memory goes first, without being saved. Then the store removes its rows, and meanwhile the
 * entity stands in its table as one that is being loaded: whoever calls it waits, and nobody can
 * load what is about to go. Afterwards it is as if it had never been there; calls that have waited
 * find it new.
 *
 * Nothing must bring it back. A save that is under way is waited for. One of which nobody knows
 * what has become of it may still be executed by the store, so after such a save nothing is purged
 * for a while. Saves of other nodes are kept off by the epoch, as ever. What a backup may have is
 * saved first, so that the mark keeps a late write of it off, too.
 *
 * Nor must it take what comes after it. If nobody knows what has become of the purge, the store may
 * still execute it. So for as long as that can be, the entity is not loaded under the same epoch:
 * its calls wait, or are refused at their deadlines.
 *
 * Other entities may still know the name, and a message of theirs would make it anew. So the store
 * keeps a mark (struct store_mark), which loads bring; while the entity is absent, such messages
 * are refused. A client's call is taken as ever. */
#ifndef TROUPE_NODE_ENTITIES_ADMIN_PURGE_H
#define TROUPE_NODE_ENTITIES_ADMIN_PURGE_H

#include "node/entities/entities_impl.h"

/* TROUPE_ENOMEM; purge__close is due all the same. */
int purge__init(struct entities *es);
void purge__close(struct entities *es);
/* Runs a call of $purge for a partition that is ours. */
void purge__run(struct entities *es, struct message *m);
bool purge__is_out(const struct entities *es);
/* Returns whether the store may still remove the entity, which must not be loaded then. purge__tick
 * has it loaded, at purge__next_ns, if it is still wanted. */
bool purge__holds(const struct entities *es, const struct entity *e);
/* Notes whether an entity that is about to start from this row, or from NULL, has a mark; then the
 * messages of other entities in its mailbox are refused. Returns true if nothing is left to start
 * it for, and it is gone. */
bool purge__keeps_away(struct entities *es, struct entity *e, const struct store_row *row,
                       bool marked);
/* Refuses a message of another entity to one that runs, but is absent and has a mark. Returns
 * whether it did. */
bool purge__refuses(struct entities *es, const struct entity *e, struct message *m);
/* Returns the secret of the hashes by which the store knows marks. */
uint64_t purge__mark_secret(const struct entities *es);
void purge__tick(struct entities *es);
uint64_t purge__next_ns(const struct entities *es);

#endif
