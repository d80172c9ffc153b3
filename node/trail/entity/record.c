/* An entity as a record: see trail.h. */
#include "node/entities/dedup/log.h"
#include "node/entities/snapshot.h"
#include "node/trail/entity/trail.h"

/* Returns the epoch under which the entity has run: its partition may be in doubt by now. */
static uint64_t epoch_of(const struct entities *es, uint32_t partition_id)
{
    const struct ownership_entry *entry = &es->ownership->entries[partition_id];
    return ownership_is_held(es->ownership, partition_id) ? entry->epoch : entry->kept;
}

int trail__make(struct entities *es, struct entity *e, struct record *record)
{
    struct arena *arena = &es->trailing->arena;
    struct record_log have = trail_log(&es->trailing->trail, e->trail.slot);
    struct snapshot s;
    char why[160];
    arena_rewind(arena);
    int rc = snapshot_take(es, e, SNAPSHOT_TRAIL, arena, &s, why, sizeof why);
    if (rc != 0)
        return rc;
    record->partition_id = entity__partition_id(es, e);
    record->deleted = s.deleted;
    record->epoch = epoch_of(es, record->partition_id);
    record->version = s.version;
    record->base_version = s.base.version;
    record->base_may_be_swept = s.base.may_be_swept;
    record->kind = es->kinds->all[e->kind].name;
    record->id = troupe_bytes(e->id, e->id_len);
    record->state = s.state;
    record->plans = s.plans;
    record->wake =
        (struct record_wake){e->extra != NULL && e->extra->planning != NULL, s.wake.due_ms,
                             s.wake.reminders_n, s.wake.sends_n, s.wake.parked_n};
    if (!dedup_record(e->dedup, &have, arena, record))
        return TROUPE_ENOMEM;
    s.request_ids = record->envelope;
    if (!snapshot_write_envelope(&s, arena, &record->envelope))
        return TROUPE_ENOMEM;
    return record_bytes(record) <= RECORD_BYTES_MAX ? 0 : TROUPE_ELIMIT;
}
