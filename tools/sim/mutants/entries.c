/* See entries.h. */
#include "tools/sim/mutants/entries.h"

#include "node/collections/entity/entries.h"
#include "node/collections/page.h"
#include "storage/memory/database.h"
#include "tools/sim/faults/disk.h"
#include "tools/sim/wrap.h"

static enum mutant is;

void mutant_entries_open(enum mutant mutant)
{
    is = mutant;
}

/* ---- the store ---- */

WRAP(bool, stored_entries_save, (struct tree * t, struct store_row *row, bool rescue))
{
    if (is == MUTANT_RESCUE_NO_WAKE && rescue)
        row->wake.due_ms = 0;
    return __real_stored_entries_save(t, row, rescue && is != MUTANT_RESCUE_APPLIES);
}

void mutant_entries_execute(struct world *w, struct store_request *r)
{
    struct store_save *save = &r->u.save;
    disk_run(w, r);
    if (r->op != STORE_SAVE || r->error != 0 || save->rescue || save->rows_n != 1 ||
        save->skipped == 0 || !envelope_has_section(save->rows[0].envelope))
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
