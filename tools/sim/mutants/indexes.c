/* See indexes.h. */
#include "tools/sim/mutants/indexes.h"

#include "node/indexes/entity/backfill_impl.h"
#include "node/indexes/indexes_impl.h"
#include "storage/memory/database.h"
#include "storage/request.h"
#include "tools/sim/faults/disk.h"
#include "tools/sim/wrap.h"

enum { OPEN_MS = 20 };

static enum mutant is;
static bool logs_nothing;           /* during the current request */
static struct troupe_bytes new_set; /* of the entity that is being written */
static uint64_t saved_ns;

void mutant_indexes_open(enum mutant mutant)
{
    is = mutant;
    logs_nothing = false;
    saved_ns = 0;
}

/* ---- the store ---- */

WRAP(bool, stored_indexes_stage,
     (struct stored_indexes * x, const struct store_key *key, struct troupe_bytes set))
{
    new_set = set;
    bool staged = __real_stored_indexes_stage(x, key, set);
    new_set.len = 0;
    return staged;
}

WRAP(bool, index_log_stage, (struct stored_indexes * x, uint64_t number, struct troupe_bytes key))
{
    struct troupe_bytes value;
    bool omits = is == MUTANT_OLD_GROUP_UNLOGGED && new_set.len > 0 &&
                 !index_key_is_placeholder(key) &&
                 !store__find_index_row(new_set, number, key, &value);
    return logs_nothing || omits || __real_index_log_stage(x, number, key);
}

static void apply_all_sets(struct world *w, const struct store_request *r)
{
    size_t rows_n;
    const struct store_row *rows = disk_rows(r, &rows_n);
    struct entered in = store_memory__enter(w->store);
    for (size_t i = 0; r->error == 0 && i < rows_n; i++) {
        if (rows[i].index_changed)
            stored_indexes_put(&in.cluster->indexes, &rows[i]);
    }
    database_leave(in);
}

bool mutant_indexes_executes(struct world *w, struct store_request *r)
{
    logs_nothing = (is == MUTANT_RESCUE_UNLOGGED && r->op == STORE_SAVE && r->u.save.rescue) ||
                   (is == MUTANT_PURGE_UNLOGGED && r->op == STORE_PURGE);
    if (is != MUTANT_SKIPPED_SET && is != MUTANT_CURSOR_SKIPS_OPEN)
        return false;
    disk_run(w, r);
    if (is == MUTANT_SKIPPED_SET)
        apply_all_sets(w, r);
    else if (store_op_saves(r->op))
        saved_ns = w->now_ns;
    /* The memory store has no open transactions, so a recent commit counts as one. */
    else if (r->op == STORE_INDEX_CHANGES && w->now_ns < saved_ns + OPEN_MS * WORLD_MS)
        r->u.index_changes.tags_n = 0;
    return true;
}

/* ---- entities ---- */

WRAP(void, indexing__restore, (struct entity * e, struct troupe_bytes set))
{
    if (is != MUTANT_ROLLBACK_KEEPS_SET)
        __real_indexing__restore(e, set);
}

WRAP(struct troupe_bytes, indexing__compose,
     (const struct index_builder *b, const struct kind *k, struct troupe_bytes old_set,
      enum old_rows old))
{
    return __real_indexing__compose(b, k, old_set,
                                    is == MUTANT_NO_PLACEHOLDER ? OLD_ROWS_VALID : old);
}

WRAP(bool, job__step, (struct entities * es))
{
    if (is == MUTANT_BACKFILL_STORED_ONLY && es->backfill->job.phase == JOB_LOADED)
        es->backfill->job.phase = JOB_STORED;
    return __real_job__step(es);
}

/* ---- live queries ---- */

WRAP(void, live__outdate_tag, (struct indexes * ix, uint32_t tag))
{
    if (is != MUTANT_TAG_DURING_READ || !ix->live->batch.slot.out)
        __real_live__outdate_tag(ix, tag);
}
