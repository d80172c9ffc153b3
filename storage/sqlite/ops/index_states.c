/* The states of indexes, and what a backfill needs; see indexes.h. */
#include "common/base/index_key.h"
#include "common/base/name.h"
#include "storage/request.h"
#include "storage/sqlite/ops/indexes.h"

enum { PENDING_BYTES_MAX = PARTITIONS_MAX / 8 };

/* Writes a state, which is complete if nothing is pending, or if it was and `stays_complete`. */
static int put_state(struct sqlite_connection *c, struct store_request *r, uint64_t number,
                     uint32_t build, bool stays_complete, struct troupe_bytes pending)
{
    sqlite3_stmt *s =
        sqlite__bind(c, r, SQL_PUT_INDEX_STATE,
                     SQLITE_VALUES(VALUE(number), VALUE(build), VALUE(stays_complete)));
    if (s == NULL)
        return r->error;
    sqlite__bind_blob(s, 5, pending);
    sqlite3_step(s);
    return sqlite3_reset(s) == SQLITE_OK ? 0 : sqlite__fail(c, r);
}

int sqlite__change_indexes(struct sqlite_connection *c, struct store_request *r)
{
    uint8_t all[PENDING_BYTES_MAX];
    int rc = 0;
    memset(all, 0xFF, sizeof all);
    for (size_t i = 0; rc == 0 && i < r->u.kinds.indexes_n; i++) {
        const struct store_index_change *change = &r->u.kinds.indexes[i];
        if (change->action == STORE_INDEX_REMOVE)
            rc = sqlite__run(c, r, SQL_DELETE_INDEX_STATE, SQLITE_VALUES(VALUE(change->number)),
                             NULL);
        else
            rc = put_state(c, r, change->number, change->build,
                           change->action == STORE_INDEX_REFRESH,
                           troupe_bytes(all, c->partitions / 8));
        if (rc == 0)
            rc = sqlite__log_index_key(c, r, change->number, INDEX_KEY_MISSING);
    }
    return rc;
}

/* Reads the build's bitmap. *len stays 0 if the build has ended or was replaced. */
static int read_pending(struct sqlite_connection *c, struct store_request *r,
                        uint8_t pending[PENDING_BYTES_MAX], size_t *len)
{
    const struct store_index_built *built = &r->u.index_built;
    sqlite3_stmt *s = sqlite__bind(c, r, SQL_INDEX_PENDING,
                                   SQLITE_VALUES(VALUE(built->number), VALUE(built->build)));
    if (s == NULL)
        return r->error;
    if (sqlite3_step(s) == SQLITE_ROW) {
        struct troupe_bytes stored = sqlite__column_bytes(s, 0);
        *len = stored.len < PENDING_BYTES_MAX ? stored.len : PENDING_BYTES_MAX;
        if (*len > 0)
            memcpy(pending, stored.data, *len);
    }
    return sqlite3_reset(s) == SQLITE_OK ? 0 : sqlite__fail(c, r);
}

int sqlite__index_built(struct sqlite_connection *c, struct store_request *r)
{
    static const uint8_t none[PENDING_BYTES_MAX];
    const struct store_index_built *built = &r->u.index_built;
    uint8_t pending[PENDING_BYTES_MAX] = {0};
    size_t len = 0;
    if (sqlite__find_cluster(c, r) != 0 || read_pending(c, r, pending, &len) != 0 || len == 0)
        return r->error;
    for (size_t i = 0; i < built->partition_ids_n && built->partition_ids[i] / 8 < len; i++) {
        store_partition_id partition_id = built->partition_ids[i];
        bool owned;
        if (sqlite__run(c, r, SQL_FENCE,
                        SQLITE_VALUES(VALUE(partition_id), VALUE(built->name),
                                      VALUE(built->generation), VALUE(built->epochs[i])),
                        &owned) != 0)
            return r->error;
        if (owned)
            pending[partition_id / 8] &= (uint8_t) ~(1U << partition_id % 8);
    }
    bool ends = memcmp(pending, none, len) == 0;
    int rc =
        put_state(c, r, built->number, built->build, true, troupe_bytes(pending, ends ? 0 : len));
    return rc == 0 && ends ? sqlite__log_index_key(c, r, built->number, INDEX_KEY_MISSING) : rc;
}

static int add_state(struct store_request *r, sqlite3_stmt *s)
{
    enum { STATES_N, NUMBER, BUILD, COMPLETE, PENDING, MISSING, STALE, FAILED };
    struct store_index_states *states = &r->u.index_states;
    if (states->n == 0)
        states->all =
            arena_calloc(r->arena, (size_t)sqlite3_column_int(s, STATES_N), sizeof *states->all);
    if (states->all == NULL)
        return store__fail_memory(r);
    struct store_index_state *state = &states->all[states->n++];
    *state = (struct store_index_state){.number = (uint64_t)sqlite3_column_int64(s, NUMBER),
                                        .build = (uint32_t)sqlite3_column_int(s, BUILD),
                                        .complete = sqlite3_column_int(s, COMPLETE) != 0,
                                        .missing_n = (uint32_t)sqlite3_column_int(s, MISSING),
                                        .stale_n = (uint32_t)sqlite3_column_int(s, STALE),
                                        .failed_n = (uint32_t)sqlite3_column_int(s, FAILED)};
    return store__read_pending(r, state, sqlite__column_bytes(s, PENDING));
}

int sqlite__index_states(struct sqlite_connection *c, struct store_request *r)
{
    uint64_t counted = STORE_PLACEHOLDERS_COUNTED;
    int rc = sqlite__find_cluster(c, r);
    sqlite3_stmt *s =
        rc == 0 ? sqlite__bind(c, r, SQL_INDEX_STATES, SQLITE_VALUES(VALUE(counted))) : NULL;
    if (s == NULL)
        return r->error;
    while (rc == 0 && sqlite3_step(s) == SQLITE_ROW)
        rc = add_state(r, s);
    return sqlite3_reset(s) == SQLITE_OK ? rc : sqlite__fail(c, r);
}

/* ---- INDEX_SCAN ---- */

/* Adds the rows of a statement, which is NULL if binding it has failed. */
static int scan_rows(struct sqlite_connection *c, struct store_request *r, sqlite3_stmt *s,
                     size_t *examined_n)
{
    if (s == NULL)
        return r->error;
    while (sqlite3_step(s) == SQLITE_ROW) {
        if (!store__add_scanned(r, (store_partition_id)sqlite3_column_int(s, 0),
                                sqlite__column_bytes(s, 1), sqlite3_column_int(s, 2) != 0,
                                examined_n))
            break;
    }
    return sqlite3_reset(s) == SQLITE_OK ? r->error : sqlite__fail(c, r);
}

int sqlite__index_scan(struct sqlite_connection *c, struct store_request *r)
{
    const struct store_index_scan *scan = &r->u.index_scan;
    struct troupe_bytes after = scan->after.id.len > 0 ? scan->after.id : troupe_bytes_of("");
    size_t examined_n = 0;
    int rc = sqlite__find_cluster(c, r);
    if (rc == 0 && scan->what != STORE_SCAN_KIND) {
        struct troupe_bytes key = store__scanned_key(scan);
        sqlite3_stmt *s =
            sqlite__bind(c, r, SQL_SCAN_PLACEHOLDERS,
                         SQLITE_VALUES(VALUE(scan->number), VALUE(key), VALUE(after)));
        return scan_rows(c, r, s, &examined_n);
    }
    for (size_t i = 0; rc == 0 && !scan->more && i < scan->partition_ids_n; i++) {
        sqlite3_stmt *s = sqlite__bind(
            c, r, SQL_SCAN_KIND,
            SQLITE_VALUES(VALUE(scan->partition_ids[i]), VALUE(scan->kind), VALUE(after)));
        rc = scan_rows(c, r, s, &examined_n);
        after = troupe_bytes_of("");
    }
    return rc;
}
