/* An entity as a record: see trail.h. */
#include "node/entities/collections/entries.h"
#include "node/entities/dedup/log.h"
#include "node/entities/format/format.h"
#include "node/entities/indexes/indexing.h"
#include "node/entities/persist/deletion.h"
#include "node/entities/plans/planning.h"
#include "node/entities/tables/keeper.h"
#include "node/entities/trail/trail.h"

/* Returns the epoch under which the entity has run: its partition may be in doubt by now. */
static uint64_t epoch_of(const struct entities *es, uint32_t pid)
{
    const struct ownership_entry *entry = &es->ownership->entries[pid];
    return ownership_is_held(es->ownership, pid) ? entry->epoch : entry->kept;
}

static int add_plans(struct entities *es, struct entity *e, struct record *record)
{
    struct store_row row = {.deleted = record->deleted};
    struct planning *planning = e->extra == NULL ? NULL : e->extra->planning;
    struct store_wake telling = planning == NULL ? (struct store_wake){0} : planning->telling;
    int rc = es->kinds->all[e->kind].map == 0 ? planning__write(es, e, &es->record_arena, &row)
                                              : keeper__write_plans(es, e, &es->record_arena, &row);
    planning = e->extra == NULL ? NULL : e->extra->planning;
    if (planning != NULL) /* `telling` belongs to the save under way */
        planning->telling = telling;
    record->plans = row.plans;
    record->wake = (struct record_wake){planning != NULL, row.wake.due_ms, row.wake.reminders_n,
                                        row.wake.sends_n, row.wake.parked_n};
    return rc;
}

/* Builds all of the record except its window, with the contents that save__capture gives a row. */
static inline int capture(struct entities *es, struct entity *e, struct record *record)
{
    INVARIANT(e->phase == ENTITY_ACTIVE || e->phase == ENTITY_STOPPING);
    const struct kind *k = &es->kinds->all[e->kind];
    char why[160];
    record->pid = entity__pid(es, e);
    record->deleted = e->tombstone || e->absent;
    record->epoch = epoch_of(es, record->pid);
    record->version = e->version;
    record->base_version = entity__base(e).version;
    record->base_may_be_swept = e->may_be_swept;
    record->kind = k->name;
    record->id = troupe_bytes(e->id, e->id_len);
    record->state = record->plans = troupe_bytes(NULL, 0);
    record->wake = (struct record_wake){0};
    int rc = record->deleted
                 ? 0
                 : context__capture(es, e, &es->record_arena, &record->state, why, sizeof why);
    return rc != 0 || (e->extra == NULL && k->map == 0) ? rc : add_plans(es, e, record);
}

static inline int add_window(struct entities *es, struct entity *e, const struct record_log *have,
                             struct record *record)
{
    struct arena *arena = &es->record_arena;
    if (!dedup_record(e->dedup, have, arena, record))
        return TROUPE_ENOMEM;
    uint32_t state_version = record->deleted ? deletion__mark(e) : format_version_of(es, e);
    if (state_version != 0 || entity__entries(e) != NULL || entity__index(e) != NULL)
        record->dedup = entries__seal(e, arena, state_version, record->dedup, false);
    if (record->dedup.data == NULL && record->dedup.len > 0)
        return TROUPE_ENOMEM;
    return record_bytes(record) <= RECORD_BYTES_MAX ? 0 : TROUPE_ELIMIT;
}

__attribute__((flatten)) int trail__make(struct entities *es, struct entity *e,
                                         struct record *record)
{
    struct record_log have = trail_log(&es->trailing->trail, e->slot);
    arena_rewind(&es->record_arena);
    int rc = capture(es, e, record);
    return rc != 0 ? rc : add_window(es, e, &have, record);
}
