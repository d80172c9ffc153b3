/* See entries.h. */
#include "tools/sim/mutants/entries.h"

#include "node/collections/page.h"
#include "node/entities/collections/entries.h"
#include "storage/memory/database.h"
#include "tools/sim/faults/disk.h"
#include "tools/sim/wrap.h"

static enum mutant is;

void mutant_entries_open(enum mutant mutant)
{
    is = mutant;
}

/* ---- the store ---- */

/* Returns a copy of the envelope whose collections claim to need no earlier changes. */
static struct troupe_bytes without_bases(struct troupe_bytes dedup, struct arena *arena)
{
    struct section s;
    uint8_t *copy = arena_alloc(arena, dedup.len);
    INVARIANT(copy != NULL);
    memcpy(copy, dedup.data, dedup.len);
    section_of_row(dedup, &s);
    for (struct section_collection *c = s.all; c < s.all + s.n; c++) {
        c->floor = c->base = 0;
        section_put_collection(copy + (c->name.data - dedup.data) - SECTION_COLLECTION_BYTES, c);
    }
    return troupe_bytes(copy, dedup.len);
}

WRAP(bool, stored_entries_save, (struct tree * t, struct store_row *row, bool rescue))
{
    if (is == MUTANT_RESCUE_NO_WAKE && rescue)
        row->wake.due_ms = 0;
    if (is != (rescue ? MUTANT_RESCUE_UNCHECKED : MUTANT_GAP_UNCHECKED))
        return __real_stored_entries_save(t, row, rescue && is != MUTANT_RESCUE_APPLIES);
    struct arena arena;
    struct store_row unchecked = *row;
    arena_init(&arena, 0, 0);
    unchecked.dedup = without_bases(row->dedup, &arena);
    bool staged = __real_stored_entries_save(t, &unchecked, rescue);
    arena_close(&arena);
    return staged;
}

void mutant_entries_execute(struct world *w, struct store_request *r)
{
    struct store_save *save = &r->u.save;
    disk_run(w, r);
    if (r->op != STORE_SAVE || r->error != 0 || save->rescue || save->rows_n != 1 ||
        save->skipped == 0 || !envelope_has_section(save->rows[0].dedup))
        return;
    struct store_row row = save->rows[0];
    struct entered in = store_memory__enter(w->store);
    tree_finish(&in.cluster->entries,
                __real_stored_entries_save(&in.cluster->entries, &row, false));
    database_leave(in);
}

/* ---- writes and reads ---- */

WRAP(int, collections_add,
     (struct collections * cs, struct troupe_bytes name, bool hidden, bool is_log, uint64_t random,
      struct collection **added))
{
    if (is == MUTANT_CLEAR_NUMBER && !is_log)
        random = LIST_ENTRY(cs, struct entity_entries, set)->e->hash;
    return __real_collections_add(cs, name, hidden, is_log, random, added);
}

WRAP(int, collections_write,
     (struct collections * cs, struct collection *c, const struct section_change *change))
{
    const struct entry_change *old = collection_change(c, change->key);
    bool cancels = is == MUTANT_DELETE_CANCELS && change->removed && old != NULL && !old->removed &&
                   old->number > c->base;
    int rc = __real_collections_write(cs, c, change);
    if (rc == 0 && cancels)
        collections__discard(c, collection_change(c, change->key));
    return rc;
}

WRAP(void, collections_undo, (struct collections * cs))
{
    if (is == MUTANT_REFUSAL_WRITES)
        collections_keep(cs);
    else
        __real_collections_undo(cs);
}

WRAP(int, page_add, (struct page * p, const struct collection *c, const struct store_range *answer))
{
    struct store_range believed = *answer;
    if (is == MUTANT_READ_UNCHECKED && c != NULL)
        believed.applied = c->base;
    return __real_page_add(p, c, &believed);
}

/* ---- handoffs and failovers ---- */

WRAP(struct troupe_bytes, collections_section,
     (const struct collections *cs, bool whole, struct arena *arena))
{
    return __real_collections_section(cs, whole && is != MUTANT_IMAGE_PENDING, arena);
}

WRAP(bool, collections_rewind, (struct collections * cs, const struct section *refused))
{
    return is != MUTANT_NO_RESEND && __real_collections_rewind(cs, refused);
}

/* Hides idle entities with collections from entities_resave, or shows them again. */
static void hide_idle(struct entities *es, bool hide)
{
    for (uint32_t pid = 0; is == MUTANT_IDLE_UNCHECKED && pid < PARTITIONS; pid++) {
        const struct table *t = &es->partitions[pid];
        for (uint32_t i = 0; i < table_slots(t); i++) {
            struct entity *e = t->slots[i];
            if (e != NULL && entity__entries(e) != NULL && entity__is_clean(e) &&
                !save__may_be_lost(es, e->dirty_ns, true) && e->io == (hide ? IO_NONE : IO_KEEPER))
                e->io = hide ? IO_KEEPER : IO_NONE;
        }
    }
}

WRAP(void, entities_resave, (struct entities * es))
{
    hide_idle(es, true);
    __real_entities_resave(es);
    hide_idle(es, false);
}
