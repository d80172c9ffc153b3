/* See tables.h and storage/conflicts.h: saves of entities whose take has been lost. This store
 * keeps only the latest conflict of each entity. */
#include "storage/conflicts.h"
#include "storage/memory/database.h"

static bool may_repeat_take(const struct tables *t, const struct store_row *row,
                            const struct store_key *name)
{
    const struct stored_row *rows = rows_find(&t->states, name);
    const struct stored_row *conflict = rows_find(&t->conflicts, name);
    if (rows_find(&t->held, name) != NULL ||
        (conflict != NULL && troupe_bytes_equal(store_fingerprint_in(stored_row_plans(conflict)),
                                                store_fingerprint_in(row->plans))))
        return false;
    return store_was_taken_from(row, rows == NULL ? troupe_bytes_of("") : stored_row_state(rows));
}

static void record_conflict(struct cluster *c, uint64_t now_ms, const struct store_row *row)
{
    struct store_row kept = *row;
    struct store_row tombstone = {
        .key = row->key, .epoch = row->epoch, .version = row->version + 1, .deleted = true};
    kept.key.partition_id = 0;
    tables_put(&c->tables.conflicts, &kept, now_ms);
    tables_put(&c->rows, &tombstone, now_ms);
    stored_indexes_put(&c->indexes, &tombstone);
    tables_remove(&c->tables.behind, &row->key);
    tables_note(&c->tables, now_ms, &row->key, 0);
}

static bool needs_keeper(const struct tables *t, const struct store_row *row)
{
    const struct tables_map *map = tables_map_of(t, row->key.kind);
    return map != NULL && map->reads && (!row->deleted || store_fingerprint_in(row->plans).len > 0);
}

bool tables_would_conflict(const struct tables *t, const struct store_row *row)
{
    struct store_key name = {.kind = row->key.kind, .id = row->key.id};
    return needs_keeper(t, row) && rows_find(&t->keepers, &name) == NULL &&
           !may_repeat_take(t, row, &name);
}

bool tables_check_keeper(struct cluster *c, uint64_t now_ms, const struct store_row *row)
{
    struct tables *t = &c->tables;
    struct store_row name = {.key = {.kind = row->key.kind, .id = row->key.id}};
    if (!needs_keeper(t, row))
        return true;
    if (tables_would_conflict(t, row)) {
        record_conflict(c, now_ms, row);
        return false;
    }
    if (rows_find(&t->keepers, &name.key) == NULL)
        tables_put(&t->keepers, &name, now_ms);
    if (store_has_only_fingerprint(row)) {
        struct store_row bare = *row;
        bare.plans.len = 0;
        tables_put(&c->rows, &bare, now_ms);
    }
    return true;
}

void tables_keep_saved(struct cluster *c, struct troupe_bytes kind)
{
    for (size_t i = 0; i < c->rows.slots_n; i++) {
        const struct stored_row *row = c->rows.slots[i].row;
        if (row == NULL || row->deleted || !troupe_bytes_equal(stored_row_key(row).kind, kind))
            continue;
        struct store_row name = {.key = {.kind = kind, .id = stored_row_key(row).id}};
        tables_put(&c->tables.keepers, &name, 0);
    }
}

uint64_t tables_count_conflicts(const struct tables *t, struct troupe_bytes kind)
{
    uint64_t n = 0;
    for (size_t i = 0; i < t->conflicts.slots_n; i++) {
        const struct stored_row *row = t->conflicts.slots[i].row;
        n += row != NULL && troupe_bytes_equal(stored_row_key(row).kind, kind);
    }
    return n;
}
