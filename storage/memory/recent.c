/* What was saved lately. A hash table has no order: each request looks at all rows there are, which
 * is good enough for tests and simulations. */
#include <stdlib.h>

#include "storage/memory/database.h"
#include "storage/request.h"

static int compare_rows(const void *a, const void *b)
{
    struct store_key x = stored_row_key(*(const struct stored_row *const *)a);
    struct store_key y = stored_row_key(*(const struct stored_row *const *)b);
    return rows_compare_keys(&x, &y);
}

static bool is_asked_for(const struct store_recent *recent, const struct stored_row *row)
{
    if (row == NULL ||
        !rows_has_partition_id(recent->partition_ids, recent->partition_ids_n, row->partition_id))
        return false;
    struct store_key key = stored_row_key(row);
    return recent->after.kind.len == 0 || rows_compare_keys(&key, &recent->after) > 0;
}

static int tell(struct store_request *r, const struct stored_row *const *rows, size_t n,
                uint64_t now_ms)
{
    struct store_recent *recent = &r->u.recent;
    recent->saved = arena_calloc(r->arena, n, sizeof *recent->saved);
    if (recent->saved == NULL)
        return store__fail_memory(r);
    for (size_t i = 0; i < n; i++) {
        const struct stored_row *row = rows[i];
        uint64_t age_ms = now_ms > row->saved_at_ms ? now_ms - row->saved_at_ms : 0;
        if (row->deleted || age_ms > recent->within_ms)
            continue;
        struct store_saved *saved = &recent->saved[recent->saved_n++];
        saved->age_ms = age_ms;
        if (!stored_row_copy_key(r->arena, row, &saved->key))
            return store__fail_memory(r);
    }
    if (recent->more && !stored_row_copy_key(r->arena, rows[n - 1], &recent->last))
        return store__fail_memory(r);
    return 0;
}

int recent_find(const struct cluster *c, uint64_t now_ms, struct store_request *r)
{
    struct store_recent *recent = &r->u.recent;
    const struct stored_row **rows = malloc((c->rows.used_n + 1) * sizeof(struct stored_row *));
    size_t n = 0;
    recent->saved_n = 0;
    if (rows == NULL)
        return store__fail_memory(r);
    for (size_t i = 0; i < c->rows.slots_n; i++) {
        if (is_asked_for(recent, c->rows.slots[i].row))
            rows[n++] = c->rows.slots[i].row;
    }
    qsort(rows, n, sizeof(struct stored_row *), compare_rows);
    recent->more = n > recent->rows_max;
    int rc = tell(r, rows, recent->more ? recent->rows_max : n, now_ms);
    free(rows);
    return rc;
}
