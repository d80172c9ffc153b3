/* TRANSACT (storage/store_transactions.h). All rows are checked first, so that writing the groups
 * that remain can fail only for lack of memory. */
#include <stdlib.h>

#include "storage/memory/database.h"
#include "storage/request.h"

static bool is_in_question(const struct stored_row *stored, const struct store_group *group)
{
    return stored != NULL && stored->epoch == group->unless_epoch &&
           stored->version == group->unless_version;
}

static enum store_group_outcome check_row(struct cluster *c, uint64_t now_ms,
                                          const struct store_transact *t, struct store_row *row)
{
    const struct store_run *run = &t->runs[row->run];
    const struct stored_row *stored = rows_find(&c->rows, &row->key);
    if (!cluster_may_write(c, cluster_find_node(c, run->name), run->generation, row))
        return STORE_GROUP_FENCED;
    if (t->resolves && is_in_question(stored, &t->groups[row->group]))
        return STORE_GROUP_FOUND;
    if (cluster_is_locked(c, &row->key))
        return STORE_GROUP_LOCKED;
    if (stored == NULL ? marks_cover(c, now_ms, t->mark_secret, row)
                       : stored_row_is_newer(stored, row))
        return STORE_GROUP_OUTDATED;
    if (stored_row_lacks_base(stored, row))
        return STORE_GROUP_GAP;
    if (envelope_has_section(row->envelope))
        stored_entries_save(&c->entries, row, true); /* only sets row->gap */
    if (row->gap)
        return STORE_GROUP_GAP;
    if (t->resolves || row->tables == STORE_TABLES_NOTHING || stored_row_is_same(stored, row))
        return STORE_GROUP_WRITTEN;
    if (tables_would_conflict(&c->tables, row))
        return STORE_GROUP_OUTDATED;
    return tables_would_refuse(&c->tables, row) ? STORE_GROUP_REFUSED : STORE_GROUP_WRITTEN;
}

/* Makes the copies to store, and stages the changes to collections. False: out of memory. */
static bool prepare(struct cluster *c, uint64_t now_ms, struct store_request *r,
                    struct stored_row **copies)
{
    const struct store_transact *t = &r->u.transact;
    for (size_t i = 0; i < t->rows_n; i++) {
        if (t->groups[t->rows[i].group].outcome != STORE_GROUP_WRITTEN)
            continue;
        copies[i] = cluster_prepare_row(c, now_ms, r->arena, &t->rows[i], false);
        if (copies[i] == NULL)
            return false;
    }
    return rows_reserve(&c->rows, t->rows_n) == 0;
}

int transact_run(struct cluster *c, uint64_t now_ms, struct store_request *r)
{
    const struct store_transact *t = &r->u.transact;
    struct stored_row **copies = arena_calloc(r->arena, t->rows_n + 1, sizeof *copies);
    if (copies == NULL)
        return store__fail_memory(r);
    store__reset_groups(r);
    for (size_t i = 0; i < t->rows_n; i++) {
        enum store_group_outcome outcome = check_row(c, now_ms, t, &t->rows[i]);
        if (outcome != STORE_GROUP_WRITTEN)
            store__stop_group(r, i, outcome,
                              outcome == STORE_GROUP_LOCKED ? "another session" : TABLES_REFUSAL);
    }
    bool good = prepare(c, now_ms, r, copies);
    tree_finish(&c->entries, good);
    stored_indexes_finish(&c->indexes, good);
    for (size_t i = 0; i < t->rows_n; i++) {
        const struct store_row *row = &t->rows[i];
        if (!good || copies[i] == NULL) {
            free(copies[i]);
            continue;
        }
        rows_put(&c->rows, &row->key, copies[i]);
        if (row->tables != STORE_TABLES_NOTHING && !tables_check_keeper(c, now_ms, row) &&
            t->resolves)
            store__stop_group(r, i, STORE_GROUP_OUTDATED, NULL);
        tables_write(c, now_ms, row, 1);
    }
    tables_report_behind(&c->tables, r);
    return good ? 0 : store__fail_memory(r);
}
