/* What is saved, for operators, and how it is removed. A hash table has no order: as recent.c. */
#include <stdlib.h>

#include "storage/memory/database.h"
#include "storage/request.h"

static uint64_t age_ms(const struct stored_row *row, uint64_t now_ms)
{
    return now_ms > row->saved_at_ms ? now_ms - row->saved_at_ms : 0;
}

static bool may_go(const struct stored_row *row, uint64_t older_ms, uint64_t now_ms)
{
    return row->deleted && row->plans_len == 0 && age_ms(row, now_ms) >= older_ms;
}

/* False: out of memory. */
static bool tell(struct arena *a, const struct stored_row *row, uint64_t now_ms,
                 struct store_listed *out)
{
    *out = (struct store_listed){.epoch = row->epoch,
                                 .version = row->version,
                                 .age_ms = age_ms(row, now_ms),
                                 .saved_ms = row->saved_at_ms,
                                 .state_bytes = row->state_len,
                                 .dedup_bytes = row->dedup_len,
                                 .plans_bytes = row->plans_len,
                                 .deleted = row->deleted};
    return stored_row_copy_key(a, row, &out->key);
}

/* ---- LIST ---- */

static int compare_rows(const void *a, const void *b)
{
    struct store_key x = stored_row_key(*(const struct stored_row *const *)a);
    struct store_key y = stored_row_key(*(const struct stored_row *const *)b);
    return rows_compare_keys(&x, &y);
}

static bool is_asked_for(const struct store_list *list, const struct stored_row *row)
{
    if (row == NULL || row->partition_id < list->after.partition_id)
        return false;
    struct store_key key = stored_row_key(row);
    return (list->kind.len == 0 || troupe_bytes_equal(list->kind, key.kind)) &&
           (list->after.kind.len == 0 || rows_compare_keys(&key, &list->after) > 0);
}

static int tell_page(struct store_request *r, const struct stored_row *const *rows, size_t n,
                     uint64_t now_ms)
{
    struct store_list *list = &r->u.list;
    list->rows = arena_calloc(r->arena, n + 1, sizeof *list->rows);
    if (list->rows == NULL)
        return store__fail_memory(r);
    for (size_t i = 0; i < n; i++) {
        struct store_listed row;
        if (!tell(r->arena, rows[i], now_ms, &row))
            return store__fail_memory(r);
        if (store__is_listed(list, &row))
            list->rows[list->rows_n++] = row;
    }
    if (list->more && !stored_row_copy_key(r->arena, rows[n - 1], &list->next))
        return store__fail_memory(r);
    return 0;
}

int inventory_list(const struct cluster *c, uint64_t now_ms, struct store_request *r)
{
    struct store_list *list = &r->u.list;
    const struct stored_row **rows = malloc((c->rows.used_n + 1) * sizeof(struct stored_row *));
    size_t n = 0;
    list->rows_n = 0;
    if (rows == NULL)
        return store__fail_memory(r);
    for (size_t i = 0; i < c->rows.slots_n; i++) {
        if (is_asked_for(list, c->rows.slots[i].row))
            rows[n++] = c->rows.slots[i].row;
    }
    qsort(rows, n, sizeof(struct stored_row *), compare_rows);
    list->more = n > list->rows_max;
    int rc = tell_page(r, rows, list->more ? list->rows_max : n, now_ms);
    free(rows);
    return rc;
}

/* ---- INDEX_SCAN of a kind ---- */

int inventory_scan(const struct cluster *c, struct store_request *r)
{
    const struct store_index_scan *scan = &r->u.index_scan;
    const struct stored_row **rows = malloc((c->rows.used_n + 1) * sizeof(struct stored_row *));
    struct store_list filter = {.kind = scan->kind};
    size_t n = 0, examined_n = 0;
    if (rows == NULL)
        return store__fail_memory(r);
    if (scan->after.id.len > 0)
        filter.after = (struct store_key){scan->after.partition_id, scan->kind, scan->after.id};
    for (size_t i = 0; i < c->rows.slots_n; i++) {
        const struct stored_row *row = c->rows.slots[i].row;
        if (is_asked_for(&filter, row) &&
            rows_has_partition_id(scan->partition_ids, scan->partition_ids_n, row->partition_id))
            rows[n++] = row;
    }
    qsort(rows, n, sizeof(struct stored_row *), compare_rows);
    for (size_t i = 0; i < n; i++) {
        if (!store__add_scanned(r, rows[i]->partition_id, stored_row_key(rows[i]).id,
                                rows[i]->deleted, &examined_n))
            break;
    }
    free(rows);
    return r->error;
}

/* ---- PURGE and SWEEP ---- */

int inventory_purge(struct cluster *c, uint64_t now_ms, struct store_request *r)
{
    struct store_purge *purge = &r->u.purge;
    const struct cluster_node *own = cluster_find_node(c, purge->name);
    const struct cluster_partition *p =
        purge->key.partition_id < c->partitions_n ? &c->partitions[purge->key.partition_id] : NULL;
    purge->found = purge->deleted = purge->blamed = false;
    purge->wake = (struct store_wake){0};
    purge->fenced =
        p == NULL || p->epoch != purge->epoch || !cluster_is_owned_by(c, p, own, purge->generation);
    if (purge->fenced)
        return 0;
    const struct stored_row *row = rows_find(&c->rows, &purge->key);
    purge->found = row != NULL;
    if (row != NULL && !tell(r->arena, row, now_ms, &purge->was))
        return store__fail_memory(r);
    int dropped_n = stored_entries_drop(&c->entries, &purge->key, NULL);
    bool staged =
        dropped_n >= 0 && stored_indexes_stage(&c->indexes, &purge->key, troupe_bytes("", 0));
    int rc = staged ? marks_leave(c, now_ms, r) : store__fail_memory(r);
    stored_indexes_finish(&c->indexes, rc == 0);
    tree_finish(&c->entries, rc == 0);
    if (rc != 0)
        return rc;
    purge->collections_n = (uint32_t)dropped_n;
    if (row != NULL) {
        purge->deleted = row->deleted;
        purge->wake = row->wake;
        rows_remove(&c->rows, &purge->key);
    }
    tables_note_behind(&c->tables, now_ms, &purge->key);
    tables_remove(&c->tables.conflicts,
                  &(struct store_key){.kind = purge->key.kind, .id = purge->key.id});
    purge->blamed = blames_forget(c, &purge->key);
    return 0;
}

int inventory_sweep(struct cluster *c, uint64_t now_ms, struct store_request *r)
{
    struct store_sweep *sweep = &r->u.sweep;
    sweep->removed_n = 0;
    for (size_t i = 0; i < sweep->keys_n; i++) {
        const struct stored_row *row = rows_find(&c->rows, &sweep->keys[i]);
        if (row == NULL || !may_go(row, sweep->older_ms, now_ms))
            continue;
        bool staged = stored_entries_drop(&c->entries, &sweep->keys[i], NULL) >= 0;
        tree_finish(&c->entries, staged);
        if (!staged)
            return store__fail_memory(r);
        rows_remove(&c->rows, &sweep->keys[i]);
        sweep->removed_n++;
    }
    return 0;
}
