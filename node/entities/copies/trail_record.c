/* An entity as a record: see trail.h. */
#include "node/entities/copies/trail.h"
#include "node/entities/plans/planning.h"

/* Returns the epoch under which the entity has run: its partition may be in doubt by now. */
static uint64_t epoch_of(const struct entities *es, uint32_t pid)
{
    const struct ownership_entry *entry = &es->ownership->entries[pid];
    return ownership_is_held(es->ownership, pid) ? entry->epoch : entry->kept;
}

int trail__make(struct entities *es, struct entity *e, struct record *record)
{
    INVARIANT(e->phase == ENTITY_ACTIVE || e->phase == ENTITY_STOPPING);
    struct store_row row;
    char why[160];
    struct planning *planning = e->extra == NULL ? NULL : e->extra->planning;
    struct store_wake telling = planning == NULL ? (struct store_wake){0} : planning->telling;
    arena_rewind(&es->record_arena);
    int rc = save__make_row(es, e, &es->record_arena, &row, why, sizeof why);
    planning = e->extra == NULL ? NULL : e->extra->planning;
    if (planning != NULL) /* `telling` belongs to the save under way */
        planning->telling = telling;
    if (rc != 0)
        return rc;
    record->pid = row.key.pid;
    record->deleted = row.deleted;
    record->epoch = epoch_of(es, row.key.pid);
    record->version = row.version;
    record->kind = row.key.kind;
    record->id = row.key.id;
    record->state = row.state;
    record->dedup = row.dedup;
    record->plans = row.plans;
    record->wake = (struct record_wake){planning != NULL, row.wake.due_ms, row.wake.reminders_n,
                                        row.wake.sends_n, row.wake.parked_n};
    return record_bytes(record) <= RECORD_BYTES_MAX ? 0 : TROUPE_ELIMIT;
}

int trail__record(struct entities *es, struct entity *e, struct troupe_bytes *bytes)
{
    struct record record;
    if (e->slot != 0 && e->changed_at == 0) {
        *bytes = trail_get(&es->trailing->trail, e->slot, &record);
        if (bytes->len > 0 && record.version == e->version &&
            record.epoch == epoch_of(es, record.pid))
            return 0;
    }
    int rc = trail__make(es, e, &record);
    if (rc != 0)
        return rc;
    uint8_t *to = arena_alloc(&es->record_arena, record_bytes(&record));
    if (to == NULL)
        return TROUPE_ENOMEM;
    record_write(&record, to);
    *bytes = troupe_bytes(to, record_bytes(&record));
    return 0;
}
