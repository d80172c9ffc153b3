/* Tells a deleted entity from one that has never existed, and decides what creates either.
 *
 * Both can have a row without a state: the receipt of a refused message needs one, and so does a
 * take from empty tables. Such a row has no state version, so that field
 * says that the entity has never existed. Any other row without a state counts as a deletion. */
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

/* Returns whether the entity stays absent unless the callback changes its fields, or gives it an
 * entry, a reminder or a task. Only the first call to a new entity creates it without that, since
 * the defaults may be what its caller wants. */
static inline bool deletion__needs_change(const struct entity *e, const struct message *m)
{
    if (!e->absent || e->transient || e->table_backed ||
        (m != NULL && method_is_built_in(m->method)))
        return false;
    bool is_call = m != NULL && !m->sent && m->type != MESSAGE_CAST;
    return !is_call || e->purged || deletion__is_deleted(e);
}

/* Returns the state version for a row that has no state. */
static inline uint32_t deletion__mark_for(bool has_existed)
{
    return has_existed ? 0 : DELETION_NEVER_EXISTED;
}

/* The same for the entity as it is now. */
static inline uint32_t deletion__mark(const struct entity *e)
{
    return deletion__mark_for(!deletion__never_existed(e));
}

/* Returns whether the entity of a row exists or has existed. The row may be NULL. */
static inline bool deletion__had_state(const struct store_row *row, uint32_t state_version)
{
    return row != NULL && !(row->deleted && state_version == DELETION_NEVER_EXISTED);
}

#endif
