/* Tells a deleted entity from one that has never existed.
 *
 * Both can have a row without a state: the receipt of a refused message needs one, and so does a
 * take from empty tables. Such a row has no state version, so a protected kind uses that field to
 * say that the entity has never existed. Any other row without a state counts as a deletion. */
#ifndef TROUPE_NODE_ENTITIES_PERSIST_DELETION_H
#define TROUPE_NODE_ENTITIES_PERSIST_DELETION_H

#include "node/entities/entity.h"

enum { DELETION_NEVER_EXISTED = 1 };

/* Returns whether the entity was deleted, and has not been written since. */
static inline bool deletion__is_deleted(const struct entity *e)
{
    return e->absent && (e->tombstone || e->had_state);
}

static inline bool deletion__never_existed(const struct entity *e)
{
    return e->absent && !deletion__is_deleted(e);
}

/* Returns the state version for a row that has no state. */
static inline uint32_t deletion__mark_for(const struct kind *k, bool has_existed)
{
    return k->is_protected && !has_existed ? DELETION_NEVER_EXISTED : 0;
}

/* The same for the entity as it is now. */
static inline uint32_t deletion__mark(const struct entities *es, const struct entity *e)
{
    return deletion__mark_for(&es->kinds->all[e->kind], !deletion__never_existed(e));
}

/* Returns whether the entity of a row exists or has existed. The row may be NULL. */
static inline bool deletion__had_state(const struct store_row *row, uint32_t state_version)
{
    return row != NULL && !(row->deleted && state_version == DELETION_NEVER_EXISTED);
}

#endif
