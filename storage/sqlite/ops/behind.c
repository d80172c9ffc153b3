/* BEHIND: the entities whose rows are not written yet, and how many there are of each kind. */
#include <stdlib.h>

#include "storage/behind.h"
#include "storage/request.h"
#include "storage/sqlite/sqlite.h"

enum { STATES_BYTES_MAX = 4 << 20 /* of one answer, but for its last row */ };

static int compare_partition_ids(const void *a, const void *b)
{
    store_partition_id x = *(const store_partition_id *)a, y = *(const store_partition_id *)b;
    return (x > y) - (x < y);
}

/* Reads the entity at which SQL_DUE stands. */
static int read_due(struct sqlite_connection *c, struct store_request *r, sqlite3_stmt *due,
                    struct store_row *row)
{
    struct store_key key = {.partition_id = (store_partition_id)sqlite3_column_int64(due, 0),
                            .kind = arena_copy(r->arena, sqlite__column_bytes(due, 1)),
                            .id = arena_copy(r->arena, sqlite__column_bytes(due, 2))};
    *row = (struct store_row){.key = key, .deleted = true};
    if (key.kind.data == NULL || key.id.data == NULL)
        return store__fail_memory(r);
    sqlite3_stmt *s = sqlite__bind(c, r, SQL_LOAD_BEHIND, SQLITE_VALUES(KEY(&key)));
    if (s == NULL)
        return r->error;
    int rc = sqlite3_step(s) == SQLITE_ROW ? sqlite__read_entity(c, r, s, &key, row) : 0;
    return sqlite3_reset(s) == SQLITE_OK ? rc : sqlite__fail(c, r);
}

static int read_rows(struct sqlite_connection *c, struct store_request *r)
{
    struct store_behind *b = &r->u.behind;
    sqlite3_stmt *s = sqlite__bind(c, r, SQL_DUE, SQLITE_VALUES(VALUE(sqlite__now_ms())));
    if (s == NULL)
        return r->error;
    size_t bytes = 0;
    int rc = 0;
    while (rc == 0 && b->rows_n < b->rows_max && bytes < STATES_BYTES_MAX &&
           sqlite3_step(s) == SQLITE_ROW) {
        store_partition_id partition_id = (store_partition_id)sqlite3_column_int64(s, 0);
        if (bsearch(&partition_id, b->partition_ids, b->partition_ids_n, sizeof partition_id,
                    compare_partition_ids) == NULL)
            continue;
        struct store_row *row = &b->rows[b->rows_n++];
        rc = read_due(c, r, s, row);
        bytes += row->state.len + row->envelope.len + row->plans.len;
    }
    return sqlite3_reset(s) == SQLITE_OK ? rc : sqlite__fail(c, r);
}

static const char *copy_string(struct arena *a, sqlite3_stmt *s, int at)
{
    const char *text = (const char *)sqlite3_column_text(s, at);
    if (text == NULL)
        return "";
    size_t bytes = (size_t)sqlite3_column_bytes(s, at) + 1;
    return (const char *)arena_copy(a, troupe_bytes(text, bytes)).data;
}

/* Reads the row at which SQL_BEHIND_KINDS stands. Returns false if the arena is full. */
static bool read_kind(struct arena *a, sqlite3_stmt *s, struct store_behind_kind *k)
{
    uint64_t now_ms = sqlite__now_ms(), at_ms = (uint64_t)sqlite3_column_int64(s, 4);
    *k = (struct store_behind_kind){.kind = copy_string(a, s, 1),
                                    .entities_n = (uint64_t)sqlite3_column_int64(s, 2),
                                    .refused_n = (uint64_t)sqlite3_column_int64(s, 3),
                                    .conflicts_n = (uint64_t)sqlite3_column_int64(s, 8),
                                    .id = troupe_bytes_of(""),
                                    .table = copy_string(a, s, 6),
                                    .why = copy_string(a, s, 7)};
    if (k->refused_n > 0) {
        k->age_ms = now_ms > at_ms ? now_ms - at_ms : 0;
        k->id = arena_copy(a, sqlite__column_bytes(s, 5));
    }
    return k->kind != NULL && k->table != NULL && k->why != NULL && k->id.data != NULL;
}

static int read_kinds(struct sqlite_connection *c, struct store_request *r)
{
    struct store_behind *b = &r->u.behind;
    sqlite3_stmt *s = sqlite__bind(c, r, SQL_BEHIND_KINDS, NULL, 0);
    if (s == NULL)
        return r->error;
    bool fits = true;
    while (fits && sqlite3_step(s) == SQLITE_ROW) {
        if (b->kinds == NULL)
            b->kinds = arena_calloc(r->arena, (size_t)sqlite3_column_int64(s, 0), sizeof *b->kinds);
        fits = b->kinds != NULL && read_kind(r->arena, s, &b->kinds[b->kinds_n++]);
    }
    if (sqlite3_reset(s) != SQLITE_OK)
        return sqlite__fail(c, r);
    return fits ? 0 : store__fail_memory(r);
}

int sqlite__behind(struct sqlite_connection *c, struct store_request *r)
{
    struct store_behind *b = &r->u.behind;
    b->rows_n = b->kinds_n = 0;
    b->kinds = NULL;
    b->rows = arena_alloc(r->arena, b->rows_max * sizeof *b->rows);
    if (b->rows == NULL)
        return store__fail_memory(r);
    int rc = sqlite__find_cluster(c, r);
    if (rc == 0 && b->partition_ids_n > 0)
        rc = read_rows(c, r);
    return rc == 0 && b->counts ? read_kinds(c, r) : rc;
}

int sqlite__report_behind(struct sqlite_connection *c, struct store_request *r)
{
    store__behind_clear(r);
    for (size_t i = 0; i < store__behind_count(r); i++) {
        const struct store_key *key = store__behind_key(r, i);
        if (key == NULL)
            continue;
        sqlite3_stmt *s = sqlite__bind(c, r, SQL_BEHIND_REASON, SQLITE_VALUES(KEY(key)));
        if (s == NULL)
            return r->error;
        if (sqlite3_step(s) == SQLITE_ROW)
            store__behind_set(r, i, sqlite__column_bytes(s, 0), sqlite__column_bytes(s, 1));
        if (sqlite3_reset(s) != SQLITE_OK)
            return sqlite__fail(c, r);
    }
    return 0;
}
