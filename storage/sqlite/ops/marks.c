/* Marks of purged names: see struct store_mark. */
#include "storage/request.h"
#include "storage/sqlite/sqlite.h"

int sqlite__leave_mark(struct sqlite_connection *c, struct store_request *r)
{
    const struct store_purge *purge = &r->u.purge;
    uint64_t now_ms = sqlite__now_ms(), version = purge->found ? purge->was.version : 0;
    version = purge->version > version ? purge->version : version;
    uint64_t hash = store_mark_hash(purge->mark_secret, &purge->key);
    int rc =
        sqlite__run(c, r, SQL_FORGET_MARKS, SQLITE_VALUES(VALUE(now_ms - STORE_MARK_MS)), NULL);
    if (rc != 0)
        return rc;
    return sqlite__run(
        c, r, SQL_PUT_MARK,
        SQLITE_VALUES(VALUE(hash), VALUE(purge->epoch), VALUE(version), VALUE(now_ms)), NULL);
}

int sqlite__is_marked(struct sqlite_connection *c, struct store_request *r, uint64_t secret,
                      const struct store_row *row, bool *marked)
{
    uint64_t hash = store_mark_hash(secret, &row->key);
    return sqlite__run(c, r, SQL_MARK_COVERS,
                       SQLITE_VALUES(VALUE(hash), VALUE(sqlite__now_ms() - STORE_MARK_MS),
                                     VALUE(row->epoch), VALUE(row->version)),
                       marked);
}

static int load_mark(struct sqlite_connection *c, struct store_request *r, size_t i,
                     uint64_t since_ms)
{
    uint64_t hash = store_mark_hash(r->u.load.mark_secret, &r->u.load.keys[i]);
    sqlite3_stmt *s =
        sqlite__bind(c, r, SQL_LOAD_MARK, SQLITE_VALUES(VALUE(hash), VALUE(since_ms)));
    if (s == NULL)
        return r->error;
    int rc = 0;
    if (sqlite3_step(s) == SQLITE_ROW)
        rc = store__found_mark(r, i,
                               (struct store_mark){(uint64_t)sqlite3_column_int64(s, 0),
                                                   (uint64_t)sqlite3_column_int64(s, 1),
                                                   (uint64_t)sqlite3_column_int64(s, 2)});
    return sqlite3_reset(s) == SQLITE_OK ? rc : sqlite__fail(c, r);
}

int sqlite__load_marks(struct sqlite_connection *c, struct store_request *r)
{
    uint64_t since_ms = sqlite__now_ms() - STORE_MARK_MS;
    bool any = false;
    int rc = sqlite__run(c, r, SQL_HAS_MARKS, NULL, 0, &any);
    for (size_t i = 0; rc == 0 && any && i < r->u.load.keys_n; i++)
        rc = load_mark(c, r, i, since_ms);
    return rc;
}
