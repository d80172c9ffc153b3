/* Connects indexes to the core: see node/entities/features.h. */
#include "node/entities/snapshot.h"
#include "node/indexes/entity/backfill.h"
#include "node/indexes/entity/indexing.h"

static int take(struct entities *es, struct entity *e, enum snapshot_use use, struct arena *arena,
                struct snapshot *s)
{
    if (!e->absent || !snapshot_is_for_store(use))
        s->index_rows = indexing__set(e);
    if (use != SNAPSHOT_SAVEPOINT || entity__index(e) == NULL)
        return 0;
    s->index_rows = arena_copy(arena, s->index_rows);
    return s->index_rows.data == NULL ? TROUPE_ENOMEM : 0;
}

static int load(struct entities *es, struct entity *e, const struct snapshot *s,
                enum snapshot_use use)
{
    return indexing__load(es, e, s->index_rows, use == SNAPSHOT_SAVE);
}

static int roll_back(struct entities *es, struct entity *e, const struct snapshot *s, void *mark)
{
    indexing__restore(e, s->index_rows);
    return 0;
}

static void written(struct entities *es, struct entity *e, const struct store_row *row)
{
    if (row->index_changed)
        backfill__saved(es, e);
}

const struct feature indexes_feature = {
    .init = backfill__init,
    .detach = backfill__close,
    .before_saves = backfill__tick,
    .next_ns = backfill__next_ns,
    .part = "index rows",
    .take = take,
    .load = load,
    .roll_back = roll_back,
    .is_urgent = indexing__is_unsaved,
    .written = written,
    .forget = indexing__forget,
    .methods = FEATURE_METHODS({METHOD_INDEX, visit__run}),
};
