/* The part of SAVE, PURGE and SWEEP that changes collections: storage/store_entries.h. */
#include "common/base/section.h"
#include "storage/request.h"
#include "storage/sqlite/sqlite.h"

int sqlite__find_applied(struct sqlite_connection *c, struct store_request *r,
                         store_partition_id partition_id, uint64_t number, uint64_t *applied)
{
    *applied = 0;
    sqlite3_stmt *s =
        sqlite__bind(c, r, SQL_FIND_COLLECTION, SQLITE_VALUES(VALUE(partition_id), VALUE(number)));
    if (s == NULL)
        return r->error;
    if (sqlite3_step(s) == SQLITE_ROW)
        *applied =
            sqlite3_column_int(s, 1) != 0 ? APPLIED_DROPPED : (uint64_t)sqlite3_column_int64(s, 0);
    return sqlite3_reset(s) == SQLITE_OK ? 0 : sqlite__fail(c, r);
}

int sqlite__drop_collections(struct sqlite_connection *c, struct store_request *r,
                             const struct store_key *key, const struct section *keep,
                             uint32_t *dropped_n)
{
    int rc = 0;
    sqlite3_stmt *s = sqlite__bind(c, r, SQL_OWNED_COLLECTIONS, SQLITE_VALUES(KEY(key)));
    if (s == NULL)
        return r->error;
    while (rc == 0 && sqlite3_step(s) == SQLITE_ROW) {
        uint64_t number = (uint64_t)sqlite3_column_int64(s, 0);
        if (keep != NULL && store__lists(keep, number))
            continue;
        rc = sqlite__run(c, r, SQL_DROP_COLLECTION,
                         SQLITE_VALUES(VALUE(key->partition_id), VALUE(number)), NULL);
        if (dropped_n != NULL)
            ++*dropped_n;
    }
    return sqlite3_reset(s) == SQLITE_OK ? rc : sqlite__fail(c, r);
}

static int apply_change(struct sqlite_connection *c, struct store_request *r,
                        store_partition_id partition_id, uint64_t number,
                        const struct section_change *change)
{
    sqlite3_stmt *s = sqlite__bind(c, r, change->removed ? SQL_DELETE_ENTRY : SQL_PUT_ENTRY,
                                   SQLITE_VALUES(VALUE(partition_id), VALUE(number)));
    if (s == NULL)
        return r->error;
    sqlite__bind_blob(s, 4, change->key);
    if (!change->removed) {
        sqlite__bind_u64(s, 5, change->version);
        sqlite__bind_blob(s, 6, change->value);
    }
    sqlite3_step(s);
    return sqlite3_reset(s) == SQLITE_OK ? 0 : sqlite__fail(c, r);
}

static int apply(struct sqlite_connection *c, struct store_request *r, const struct store_key *key,
                 const struct section_collection *one, uint64_t applied)
{
    struct section_change change;
    if (applied == one->head)
        return 0;
    int rc = sqlite__run(c, r, SQL_PUT_COLLECTION,
                         SQLITE_VALUES(KEY(key), VALUE(one->number), VALUE(one->name),
                                       VALUE(one->hidden), VALUE(one->head), VALUE(one->low)),
                         NULL);
    for (struct troupe_bytes rest = one->changes; rc == 0 && section_next_change(&rest, &change);)
        rc = apply_change(c, r, key->partition_id, one->number, &change);
    return rc;
}

int sqlite__save_collections(struct sqlite_connection *c, struct store_request *r,
                             struct store_row *row, bool only_checks)
{
    struct section s;
    uint64_t applied[SECTION_COLLECTIONS_MAX] = {0};
    int rc = 0;
    section_of_row(row->envelope, &s);
    for (size_t i = 0; rc == 0 && i < s.n; i++) {
        rc = sqlite__find_applied(c, r, row->key.partition_id, s.all[i].number, &applied[i]);
        row->gap |= rc == 0 && (applied[i] < s.all[i].base || applied[i] > s.all[i].head);
    }
    if (row->gap || only_checks)
        return rc;
    for (size_t i = 0; rc == 0 && i < s.n; i++)
        rc = apply(c, r, &row->key, &s.all[i], applied[i]);
    return rc == 0 ? sqlite__drop_collections(c, r, &row->key, &s, NULL) : rc;
}
