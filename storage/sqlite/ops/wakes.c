/* Who must wake when: the table wake, written with the entities' rows. */
#include "storage/request.h"
#include "storage/sqlite/sqlite.h"

/* ---- writing ---- */

int sqlite__save_wake(struct sqlite_connection *c, struct store_request *r,
                      const struct store_row *row)
{
    const struct store_wake *wake = &row->wake;
    const struct store_key *key = &row->key;
    if (wake->due_ms == 0)
        return sqlite__run(c, r, SQL_DROP_WAKE, SQLITE_VALUES(KEY(key)), NULL);
    return sqlite__run(c, r, SQL_PUT_WAKE,
                       SQLITE_VALUES(KEY(key), VALUE(wake->due_ms), VALUE(wake->reminders_n),
                                     VALUE(wake->sends_n), VALUE(wake->parked_n)),
                       NULL);
}

/* ---- reading ---- */

/* The row at which the statement stands: WAKE_COLUMNS. The table's checks keep nonsense out. False:
 * out of memory. */
static bool read_wake(struct arena *a, sqlite3_stmt *s, struct store_wake_row *out)
{
    *out = (struct store_wake_row){
        .key = {.partition_id = (store_partition_id)sqlite3_column_int64(s, 6),
                .kind = arena_copy(a, sqlite__column_bytes(s, 0)),
                .id = arena_copy(a, sqlite__column_bytes(s, 1))},
        .wake = {.due_ms = (uint64_t)sqlite3_column_int64(s, 2),
                 .reminders_n = (uint32_t)sqlite3_column_int64(s, 3),
                 .sends_n = (uint32_t)sqlite3_column_int64(s, 4),
                 .parked_n = (uint32_t)sqlite3_column_int64(s, 5)},
    };
    return out->key.kind.data != NULL && out->key.id.data != NULL;
}

/* The rows of a statement, into rows[*rows_n] and on; *more: there is one too many. */
static int read_wakes(struct sqlite_connection *c, struct store_request *r, sqlite3_stmt *s,
                      struct store_wake_row *rows, size_t *rows_n, size_t rows_max, bool *more)
{
    int rc = 0, step = SQLITE_DONE;
    while (rc == 0 && !*more && (step = sqlite3_step(s)) == SQLITE_ROW) {
        *more = *rows_n == rows_max;
        if (!*more && !read_wake(r->arena, s, &rows[(*rows_n)++]))
            rc = store__fail_memory(r);
    }
    if (rc == 0 && step != SQLITE_DONE && step != SQLITE_ROW)
        rc = sqlite__fail(c, r);
    sqlite3_reset(s);
    return rc;
}

int sqlite__wakes(struct sqlite_connection *c, struct store_request *r)
{
    struct store_wakes *wakes = &r->u.wakes;
    const struct store_wake_row *after = &wakes->after;
    wakes->rows_n = 0;
    wakes->more = false;
    wakes->rows = arena_alloc(r->arena, wakes->rows_max * sizeof *wakes->rows);
    if (wakes->rows == NULL)
        return store__fail_memory(r);
    int rc = sqlite__find_cluster(c, r);
    if (rc != 0 || c->cluster == 0)
        return rc;
    sqlite3_stmt *s = sqlite__bind(c, r, SQL_WAKES, NULL, 0);
    if (s == NULL)
        return r->error;
    sqlite__bind_u64(s, 3, wakes->until_ms);
    for (size_t i = 0; rc == 0 && !wakes->more && i < wakes->partition_ids_n; i++) {
        bool behind = i == 0 && after->key.kind.len > 0;
        sqlite3_bind_int64(s, 2, wakes->partition_ids[i]);
        sqlite__bind_u64(s, 4, behind ? after->wake.due_ms : 0);
        sqlite__bind_text(s, 5, behind ? after->key.kind : troupe_bytes_of(""));
        sqlite__bind_text(s, 6, behind ? after->key.id : troupe_bytes_of(""));
        sqlite3_bind_int64(s, 7, (int64_t)(wakes->rows_max - wakes->rows_n) + 1);
        rc = read_wakes(c, r, s, wakes->rows, &wakes->rows_n, wakes->rows_max, &wakes->more);
    }
    return rc;
}

int sqlite__planned(struct sqlite_connection *c, struct store_request *r)
{
    struct store_planned *planned = &r->u.planned;
    planned->rows_n = 0;
    planned->more = false;
    planned->rows = arena_alloc(r->arena, planned->rows_max * sizeof *planned->rows);
    if (planned->rows == NULL)
        return store__fail_memory(r);
    int rc = sqlite__find_cluster(c, r);
    if (rc != 0 || c->cluster == 0)
        return rc;
    sqlite3_stmt *s = sqlite__bind(c, r, SQL_PLANNED, NULL, 0);
    if (s == NULL)
        return r->error;
    sqlite3_bind_int64(s, 2, planned->parked);
    sqlite3_bind_int64(s, 3, (int64_t)planned->rows_max + 1);
    struct troupe_bytes empty = troupe_bytes_of(""); /* a NULL pointer would bind NULL */
    sqlite__bind_text(s, 4, planned->kind.len > 0 ? planned->kind : empty);
    sqlite__bind_text(s, 5, planned->id.len > 0 ? planned->id : empty);
    /* No kind begins with '~', and no id with the byte FF. */
    sqlite__bind_text(s, 6, planned->kind.len > 0 ? planned->kind : troupe_bytes_of("~"));
    sqlite__bind_text(s, 7, planned->id.len > 0 ? planned->id : troupe_bytes_of("\xFF"));
    bool continues = planned->after.kind.len > 0;
    sqlite__bind_text(s, 8, continues ? planned->after.kind : empty);
    sqlite__bind_text(s, 9, continues ? planned->after.id : empty);
    return read_wakes(c, r, s, planned->rows, &planned->rows_n, planned->rows_max, &planned->more);
}
