/* Index rows and their change log; see indexes.h. A cursor is the log's last `seq`: writers take
 * turns, also between processes, so they commit in that order. */
#include "storage/sqlite/ops/indexes.h"

#include "common/base/index_set.h"
#include "common/base/section.h"
#include "storage/request.h"

/* ---- writing ---- */

int sqlite__log_index_key(struct sqlite_connection *c, struct store_request *r, uint64_t number,
                          struct troupe_bytes key)
{
    return sqlite__run(c, r, SQL_LOG_TAG, SQLITE_VALUES(VALUE(index_tag(number, key))), NULL);
}

static int delete_others(struct sqlite_connection *c, struct store_request *r,
                         const struct store_key *entity, struct troupe_bytes set)
{
    int rc = 0;
    sqlite3_stmt *s = sqlite__bind(c, r, SQL_OWNED_INDEX_ROWS, SQLITE_VALUES(KEY(entity)));
    if (s == NULL)
        return r->error;
    while (rc == 0 && sqlite3_step(s) == SQLITE_ROW) {
        uint64_t rowid = (uint64_t)sqlite3_column_int64(s, 0);
        uint64_t number = (uint64_t)sqlite3_column_int64(s, 1);
        struct troupe_bytes key = sqlite__column_bytes(s, 2), value;
        if (store__find_index_row(set, number, key, &value))
            continue;
        rc = sqlite__log_index_key(c, r, number, key);
        if (rc == 0)
            rc = sqlite__run(c, r, SQL_DELETE_INDEX_ROW, SQLITE_VALUES(VALUE(rowid)), NULL);
    }
    return sqlite3_reset(s) == SQLITE_OK ? rc : sqlite__fail(c, r);
}

static int put_row(struct sqlite_connection *c, struct store_request *r,
                   const struct store_key *entity, const struct index_part *part)
{
    uint32_t tag = index_tag(part->number, part->row.key);
    sqlite3_stmt *s = sqlite__bind(c, r, SQL_PUT_INDEX_ROW,
                                   SQLITE_VALUES(KEY(entity), VALUE(part->number), VALUE(tag)));
    if (s == NULL)
        return r->error;
    sqlite__bind_blob(s, 7, part->row.key);
    sqlite__bind_blob(s, 8, part->row.value);
    sqlite3_step(s);
    if (sqlite3_reset(s) != SQLITE_OK)
        return sqlite__fail(c, r);
    return sqlite3_changes(c->db) == 0 ? 0
                                       : sqlite__log_index_key(c, r, part->number, part->row.key);
}

int sqlite__save_index_set(struct sqlite_connection *c, struct store_request *r,
                           const struct store_key *key, struct troupe_bytes set)
{
    int rc = delete_others(c, r, key, set);
    for (struct index_part part = {0}; rc == 0 && store__next_index_row(&set, &part);)
        rc = put_row(c, r, key, &part);
    return rc;
}

/* ---- QUERY ---- */

static int describe_page(struct sqlite_connection *c, struct store_request *r,
                         struct store_page *page)
{
    sqlite3_stmt *s = sqlite__bind(c, r, SQL_DESCRIBE_INDEX, SQLITE_VALUES(VALUE(page->number)));
    if (s == NULL)
        return r->error;
    if (sqlite3_step(s) == SQLITE_ROW) {
        page->incomplete = sqlite3_column_int(s, 0) != 0;
        page->stale = sqlite3_column_int(s, 1) != 0;
    }
    return sqlite3_reset(s) == SQLITE_OK ? 0 : sqlite__fail(c, r);
}

static int read_page(struct sqlite_connection *c, struct store_request *r, struct store_page *page)
{
    struct store_page_row ends[2];
    size_t bytes = 0;
    store__page_ends(page, ends);
    sqlite3_stmt *s =
        sqlite__bind(c, r, page->reverse ? SQL_LAST_INDEX_ROWS : SQL_FIRST_INDEX_ROWS,
                     SQLITE_VALUES(VALUE(page->number), VALUE(ends[page->reverse].id)));
    if (s == NULL)
        return r->error;
    sqlite__bind_blob(s, 4, ends[page->reverse].key);
    sqlite__bind_blob(s, 5, ends[!page->reverse].key);
    while (sqlite3_step(s) == SQLITE_ROW) {
        struct store_page_row row = {.key = sqlite__column_bytes(s, 0),
                                     .id = sqlite__column_bytes(s, 1),
                                     .value = sqlite__column_bytes(s, 2)};
        if (!store__add_page_row(r, page, &row, &bytes))
            break;
    }
    return sqlite3_reset(s) == SQLITE_OK ? r->error : sqlite__fail(c, r);
}

int sqlite__query(struct sqlite_connection *c, struct store_request *r)
{
    int rc = sqlite__find_cluster(c, r);
    for (size_t i = 0; rc == 0 && i < r->u.query.pages_n; i++) {
        rc = describe_page(c, r, &r->u.query.pages[i]);
        if (rc == 0)
            rc = read_page(c, r, &r->u.query.pages[i]);
    }
    return rc;
}

/* ---- the change log ---- */

static int read_tags(struct sqlite_connection *c, struct store_request *r, uint64_t seen,
                     uint64_t last)
{
    struct store_index_changes *changes = &r->u.index_changes;
    size_t room = last - seen < STORE_TAGS_MAX ? last - seen : STORE_TAGS_MAX;
    changes->tags = arena_alloc(r->arena, room * sizeof *changes->tags);
    if (changes->tags == NULL)
        return store__fail_memory(r);
    sqlite3_stmt *s = sqlite__bind(c, r, SQL_TAGS_AFTER, SQLITE_VALUES(VALUE(seen)));
    if (s == NULL)
        return r->error;
    while (!changes->all && sqlite3_step(s) == SQLITE_ROW) {
        changes->all = changes->tags_n == room;
        if (changes->all)
            changes->tags_n = 0;
        else
            changes->tags[changes->tags_n++] = (uint32_t)sqlite3_column_int64(s, 0);
    }
    return sqlite3_reset(s) == SQLITE_OK ? 0 : sqlite__fail(c, r);
}

int sqlite__index_changes(struct sqlite_connection *c, struct store_request *r)
{
    uint64_t seen;
    if (sqlite__find_cluster(c, r) != 0)
        return r->error;
    sqlite3_stmt *s = sqlite__use(c, SQL_LAST_TAG_SEQ);
    if (s == NULL)
        return sqlite__fail(c, r);
    uint64_t last = sqlite3_step(s) == SQLITE_ROW ? (uint64_t)sqlite3_column_int64(s, 0) : 0;
    if (sqlite3_reset(s) != SQLITE_OK)
        return sqlite__fail(c, r);
    return store__count_changes(r, last, &seen) ? read_tags(c, r, seen, last) : r->error;
}

int sqlite__index_trim(struct sqlite_connection *c, struct store_request *r)
{
    uint64_t seen = entry_key_seq(r->u.index_trim.seen), limit = STORE_REAP_MAX;
    int rc = sqlite__find_cluster(c, r);
    if (rc == 0)
        rc = sqlite__run(c, r, SQL_TRIM_TAGS, SQLITE_VALUES(VALUE(seen), VALUE(limit)), NULL);
    r->u.index_trim.more = rc == 0 && sqlite3_changes(c->db) == STORE_REAP_MAX;
    return rc;
}
