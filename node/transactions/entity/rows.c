/* The rows that a locked entity gives to a commit, and to the resolution of a doubt. */
#include <stdio.h>

#include "node/entities/format/format.h"
#include "node/maps/tables_out.h"
#include "node/transactions/entity/locks_impl.h"
#include "node/workers/entity/invocation.h"

/* The key outlives the entity, which may be dropped while the row is in flight. */
static bool own_key(struct entity_lock *lock, struct arena *arena, struct store_row *row)
{
    row->data = lock;
    row->key.id = arena_copy(arena, row->key.id);
    return row->key.id.data != NULL;
}

static bool has_same_state(const struct entities *es, const struct entity *e,
                           const struct savepoint *s, const struct store_row *row)
{
    if (row->deleted || s->recorded.absent)
        return row->deleted == s->recorded.absent;
    return s->state_version == format_version_of(es, e) && troupe_bytes_equal(s->state, row->state);
}

/* The tables judge only what the transaction has changed. An unchanged state may be one that they
 * have refused already. They need it only if no save has had it yet. */
static enum troupe_status add_tables(struct entities *es, struct entity_lock *lock,
                                     struct arena *arena, struct store_row *row, char *why,
                                     size_t why_bytes)
{
    struct entity *e = lock->e;
    const struct savepoint *s = lock->base != NULL ? lock->base : lock->top;
    lock->keeps_state = has_same_state(es, e, s, row) && !s->recorded.transient;
    if (lock->keeps_state && s->recorded.version <= e->saved)
        return TROUPE_OK;
    int rc = tables_out__give(es, e, arena, row);
    if (rc == 0)
        return TROUPE_OK;
    snprintf(why, why_bytes, "its state cannot be written to its tables: %.*s", (int)row->json.len,
             (const char *)row->json.data);
    lock->wants_check |= lock->keeps_state; /* then a retry succeeds */
    return lock->keeps_state || rc == TROUPE_EUNAVAILABLE ? TROUPE_UNAVAILABLE
                                                          : TROUPE_FAILED_PRECONDITION;
}

enum troupe_status lock_take_row(struct entities *es, struct entity_lock *lock, struct arena *arena,
                                 struct store_row *row, char *why, size_t why_bytes)
{
    struct entity *e = lock->e;
    const struct kind *k = &es->kinds->all[e->kind];
    INVARIANT(e->undecided && e->saving == 0 && lock->given_version == 0);
    int rc = save__capture(es, e, arena, row, why, why_bytes);
    if (rc != 0)
        return rc == TROUPE_ELIMIT || rc == TROUPE_ENOMEM ? TROUPE_RESOURCE_EXHAUSTED
                                                          : TROUPE_INTERNAL;
    enum troupe_status status =
        k->map == 0 ? TROUPE_OK : add_tables(es, lock, arena, row, why, why_bytes);
    if (status != TROUPE_OK)
        return status;
    if (!own_key(lock, arena, row)) {
        snprintf(why, why_bytes, "the node is out of memory");
        return TROUPE_RESOURCE_EXHAUSTED;
    }
    lock->maps_changes_n = es->kinds->maps_changes_n;
    lock->given_epoch = row->epoch;
    lock->given_version = row->version;
    return TROUPE_OK;
}

bool lock_take_old_row(struct entities *es, struct entity_lock *lock, struct arena *arena,
                       struct store_row *row)
{
    struct entity *e = lock->e;
    const struct savepoint *s = lock->base;
    const struct kind *k = &es->kinds->all[e->kind];
    const struct ownership_entry *partition = &es->ownership->entries[lock->partition_id];
    INVARIANT(lock->holder == NULL && lock->given_version != 0 && lock->in_doubt);
    /* The row may outlive the savepoint, so it gets copies. */
    struct snapshot old = s->recorded.snapshot;
    old.version = lock->given_version + 1;
    old.base = entity__base(e);
    old.plans = arena_copy(arena, old.plans);
    old.request_ids = dedup_write((s->parts & SAVEPOINT_IDS) != 0 ? s->window : e->dedup, arena);
    old.wake.changed = true;
    if (old.deleted) {
        old.index_rows = troupe_bytes(NULL, 0);
    } else {
        old.state = arena_copy(arena, s->state);
        old.state_version = s->state_version;
    }
    if (old.plans.data == NULL || (!old.deleted && old.state.data == NULL) ||
        !snapshot_write_row(es, e, &old, arena, row) || !own_key(lock, arena, row))
        return false;
    row->index_changed = k->is_indexed;
    if (k->map != 0) /* even for a saved state, whose rows the transaction may have changed */
        tables_out__say(es, k, lock->e, arena, row);
    lock->gave_old_row = true;
    versions__lose(es, lock->partition_id, partition->kept, row->version);
    entities__note_doubt(es);
    return true;
}
