/* ENTRIES and REAP: storage/store_entries.h. */
#include "common/base/section.h"
#include "storage/request.h"
#include "storage/sqlite/sqlite.h"

/* Deleting a value reads all its pages, while saves and the lease wait for the write lock. */
enum { REAP_BYTES_MAX = 16 << 20 };

/* Binds the end of a range. An empty one becomes a bound above all keys. */
static int bind_end(sqlite3_stmt *s, int at, struct troupe_bytes end)
{
    uint8_t top[ENTRY_KEY_BYTES_MAX + 1];
    if (end.len == 0)
        end = troupe_bytes(memset(top, 0xFF, sizeof top), sizeof top);
    return sqlite3_bind_blob64(s, at, end.data, end.len, SQLITE_TRANSIENT);
}

/* ---- ENTRIES ---- */

static int read_range(struct sqlite_connection *c, struct store_request *r,
                      struct store_range *range)
{
    uint64_t applied;
    size_t bytes = 0;
    int rc = sqlite__find_applied(c, r, range->partition_id, range->number, &applied);
    if (rc != 0 || applied == 0 || applied == APPLIED_DROPPED)
        return rc;
    range->applied = applied;
    sqlite3_stmt *s = sqlite__bind(c, r, range->reverse ? SQL_LAST_ENTRIES : SQL_FIRST_ENTRIES,
                                   SQLITE_VALUES(VALUE(range->partition_id), VALUE(range->number)));
    if (s == NULL)
        return r->error;
    sqlite__bind_blob(s, 4, range->from);
    if (bind_end(s, 5, range->to) != SQLITE_OK)
        return sqlite__fail(c, r);
    while (sqlite3_step(s) == SQLITE_ROW) {
        struct store_entry entry = {.key = sqlite__column_bytes(s, 0),
                                    .value = sqlite__column_bytes(s, 1),
                                    .version = (uint32_t)sqlite3_column_int64(s, 2)};
        if (!store__add_entry(r, range, &entry, &bytes))
            break;
    }
    return sqlite3_reset(s) == SQLITE_OK ? r->error : sqlite__fail(c, r);
}

int sqlite__entries(struct sqlite_connection *c, struct store_request *r)
{
    int rc = sqlite__find_cluster(c, r);
    for (size_t i = 0; rc == 0 && i < r->u.entries.ranges_n; i++)
        rc = read_range(c, r, &r->u.entries.ranges[i]);
    return rc;
}

/* ---- REAP ---- */

/* Deletes the garbage of the collection at which SQL_GARBAGE_COLLECTIONS stands, and adds its size
 * to *bytes. Sets `more` if a limit leaves some. */
static int reap_one(struct sqlite_connection *c, struct store_request *r, sqlite3_stmt *collection,
                    size_t *bytes)
{
    struct store_reap *reap = &r->u.reap;
    uint64_t partition_id = (uint64_t)sqlite3_column_int64(collection, 0);
    uint64_t number = (uint64_t)sqlite3_column_int64(collection, 1);
    uint64_t low = (uint64_t)sqlite3_column_int64(collection, 2);
    bool dropped = sqlite3_column_int(collection, 3) != 0;
    uint8_t key[ENTRY_SEQ_BYTES];
    int rc = 0;
    sqlite3_stmt *s =
        sqlite__bind(c, r, SQL_GARBAGE_ENTRIES, SQLITE_VALUES(VALUE(partition_id), VALUE(number)));
    if (s == NULL)
        return r->error;
    if (bind_end(s, 4, dropped ? troupe_bytes(NULL, 0) : entry_seq_key(low, key)) != SQLITE_OK)
        return sqlite__fail(c, r);
    while (rc == 0 && sqlite3_step(s) == SQLITE_ROW) {
        reap->more = reap->removed_n == reap->limit || *bytes >= REAP_BYTES_MAX;
        if (reap->more)
            break;
        uint64_t rowid = (uint64_t)sqlite3_column_int64(s, 0);
        *bytes += (size_t)sqlite3_column_int64(s, 1);
        reap->removed_n++;
        rc = sqlite__run(c, r, SQL_REAP_ENTRY, SQLITE_VALUES(VALUE(rowid)), NULL);
    }
    if (sqlite3_reset(s) != SQLITE_OK)
        return sqlite__fail(c, r);
    if (rc != 0 || reap->more)
        return rc;
    return sqlite__run(c, r, dropped ? SQL_DELETE_COLLECTION : SQL_CLEAR_GARBAGE,
                       SQLITE_VALUES(VALUE(partition_id), VALUE(number)), NULL);
}

int sqlite__reap(struct sqlite_connection *c, struct store_request *r)
{
    struct store_reap *reap = &r->u.reap;
    size_t bytes = 0;
    int rc = sqlite__find_cluster(c, r);
    if (rc != 0)
        return rc;
    uint64_t first = reap->for_purge ? reap->partition_id : 0,
             last = reap->for_purge ? first : UINT32_MAX;
    sqlite3_stmt *s =
        sqlite__bind(c, r, SQL_GARBAGE_COLLECTIONS,
                     SQLITE_VALUES(VALUE(first), VALUE(last), VALUE(reap->for_purge)));
    if (s == NULL)
        return r->error;
    for (size_t n = 0; rc == 0 && !reap->more && sqlite3_step(s) == SQLITE_ROW; n++) {
        reap->more = n == STORE_REAP_MAX; /* empty collections take time too */
        if (!reap->more)
            rc = reap_one(c, r, s, &bytes);
    }
    return sqlite3_reset(s) == SQLITE_OK ? rc : sqlite__fail(c, r);
}
