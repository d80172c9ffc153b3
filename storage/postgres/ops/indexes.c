/* See indexes.h: statements, parameters and results. */
#include "storage/postgres/ops/indexes.h"

#include <arpa/inet.h>

#include "common/base/index_key.h"

_Static_assert(STORE_INDEX_BUILD == 0 && STORE_INDEX_REFRESH == 1 && STORE_INDEX_REMOVE == 2,
               "troupe.index_states_change");

static int fail_result(struct store_request *r)
{
    return store__fail(r, TROUPE_EVERSION, "unexpected result from a read of an index");
}

/* The first value of each read identifies the tables. */
static int check_tables(const struct pg_store *s, struct store_request *r, const PGresult *result)
{
    return PQntuples(result) == 0 ? fail_result(r)
                                  : pg_restored_check(s, r, pg_get_int(result, 0, 0));
}

static void add_partition_ids(struct pg_params *p, const store_partition_id *partition_ids,
                              size_t n)
{
    struct pg_array array = pg_add_array(p, PG_INT4_ARRAY, PG_INT4, n, n * 4);
    for (size_t i = 0; i < n; i++)
        pg_put_int4(&array, partition_ids[i]);
}

/* ---- QUERY ---- */

static void query_params(const struct pg_store *s, const struct store_request *r,
                         struct pg_params *p)
{
    const struct store_page *pages = r->u.query.pages;
    struct store_page_row ends[STORE_QUERIES_MAX][2];
    size_t n = r->u.query.pages_n, keys = 0, ids = 0, end_keys = 0;
    for (size_t i = 0; i < n; i++) {
        store__page_ends(&pages[i], ends[i]);
        keys += ends[i][pages[i].reverse].key.len;
        ids += ends[i][pages[i].reverse].id.len;
        end_keys += ends[i][!pages[i].reverse].key.len;
    }
    pg_add_text(p, s->cluster);
    struct pg_array number = pg_add_array(p, PG_INT8_ARRAY, PG_INT8, n, n * 8);
    struct pg_array key = pg_add_array(p, PG_BYTEA_ARRAY, PG_BYTEA, n, keys);
    struct pg_array id = pg_add_array(p, PG_BYTEA_ARRAY, PG_BYTEA, n, ids);
    struct pg_array end = pg_add_array(p, PG_BYTEA_ARRAY, PG_BYTEA, n, end_keys);
    struct pg_array reverse = pg_add_array(p, PG_BOOL_ARRAY, PG_BOOL, n, n);
    struct pg_array limit = pg_add_array(p, PG_INT4_ARRAY, PG_INT4, n, n * 4);
    for (size_t i = 0; i < n; i++) {
        pg_put_int8(&number, pages[i].number);
        pg_put_bytes(&key, ends[i][pages[i].reverse].key);
        pg_put_bytes(&id, ends[i][pages[i].reverse].id);
        pg_put_bytes(&end, ends[i][!pages[i].reverse].key);
        pg_put_bool(&reverse, pages[i].reverse);
        pg_put_int4(&limit, pages[i].limit);
    }
}

/* Like all results of reads, this one comes again if the connection breaks before the sync. */
static int query_result(const struct pg_store *s, struct store_request *r, const PGresult *result)
{
    enum { FLAGS, KEY, ID, VALUE };
    int rows = PQntuples(result), at = 1;
    for (size_t i = 0; i < r->u.query.pages_n; i++) {
        struct store_page *page = &r->u.query.pages[i];
        size_t bytes = 0;
        if (at >= rows)
            return fail_result(r);
        uint64_t flags = pg_get_int(result, at++, FLAGS);
        page->incomplete = (flags & 1) != 0;
        page->stale = (flags & 2) != 0;
        page->rows_n = 0;
        page->more = false;
        for (; at < rows && !PQgetisnull(result, at, KEY); at++) {
            struct store_page_row row = {.key = pg_get_bytes(result, at, KEY),
                                         .id = pg_get_bytes(result, at, ID),
                                         .value = pg_get_bytes(result, at, VALUE)};
            if (!store__add_page_row(r, page, &row, &bytes) && r->error != 0)
                return r->error;
        }
    }
    return check_tables(s, r, result);
}

/* ---- the change log ---- */

static void changes_params(const struct pg_store *s, const struct store_request *r,
                           struct pg_params *p)
{
    pg_add_text(p, s->cluster);
    pg_add_bytes(p, PG_TEXT, r->u.index_changes.seen);
    pg_add_int4(p, STORE_TAGS_MAX);
}

static int changes_result(const struct pg_store *s, struct store_request *r, const PGresult *result)
{
    enum { NOW = 1, ALL, TAGS };
    struct store_index_changes *changes = &r->u.index_changes;
    if (check_tables(s, r, result) != 0)
        return r->error;
    struct troupe_bytes tags = pg_get_bytes(result, 0, TAGS);
    changes->now = arena_copy(r->arena, pg_get_bytes(result, 0, NOW));
    changes->all = pg_get_bool(result, 0, ALL);
    changes->tags_n = changes->all ? 0 : tags.len / sizeof(uint32_t);
    changes->tags = arena_calloc(r->arena, changes->tags_n + 1, sizeof(uint32_t));
    if (changes->now.data == NULL || changes->tags == NULL)
        return store__fail_memory(r);
    for (size_t i = 0; i < changes->tags_n; i++) {
        uint32_t tag;
        memcpy(&tag, tags.data + i * sizeof tag, sizeof tag);
        changes->tags[i] = ntohl(tag);
    }
    return 0;
}

static void trim_params(const struct pg_store *s, const struct store_request *r,
                        struct pg_params *p)
{
    pg_add_text(p, s->cluster);
    pg_add_bytes(p, PG_TEXT, r->u.index_trim.seen);
    pg_add_int4(p, STORE_REAP_MAX);
}

static int trim_result(const struct pg_store *s, struct store_request *r, const PGresult *result)
{
    (void)s;
    r->u.index_trim.more = pg_get_bool(result, 0, 0);
    return 0;
}

/* ---- states and backfill ---- */

void pg_add_index_changes(const struct store_kinds *kinds, struct pg_params *p)
{
    size_t n = kinds->indexes_n;
    struct pg_array number = pg_add_array(p, PG_INT8_ARRAY, PG_INT8, n, n * 8);
    struct pg_array action = pg_add_array(p, PG_INT4_ARRAY, PG_INT4, n, n * 4);
    struct pg_array build = pg_add_array(p, PG_INT4_ARRAY, PG_INT4, n, n * 4);
    struct pg_array tag = pg_add_array(p, PG_INT4_ARRAY, PG_INT4, n, n * 4);
    for (size_t i = 0; i < n; i++) {
        const struct store_index_change *change = &kinds->indexes[i];
        pg_put_int8(&number, change->number);
        pg_put_int4(&action, change->action);
        pg_put_int4(&build, change->build);
        pg_put_int4(&tag, index_tag(change->number, INDEX_KEY_MISSING));
    }
}

static void states_params(const struct pg_store *s, const struct store_request *r,
                          struct pg_params *p)
{
    (void)r;
    pg_add_text(p, s->cluster);
    pg_add_int4(p, STORE_PLACEHOLDERS_COUNTED);
}

static int states_result(const struct pg_store *s, struct store_request *r, const PGresult *result)
{
    enum { NUMBER, BUILD, COMPLETE, PENDING, MISSING, STALE, FAILED };
    struct store_index_states *states = &r->u.index_states;
    states->n = 0;
    states->all = arena_calloc(r->arena, (size_t)PQntuples(result), sizeof *states->all);
    if (states->all == NULL)
        return store__fail_memory(r);
    for (int at = 1; at < PQntuples(result); at++) {
        struct store_index_state *state = &states->all[states->n++];
        *state = (struct store_index_state){.number = pg_get_int(result, at, NUMBER),
                                            .build = (uint32_t)pg_get_int(result, at, BUILD),
                                            .complete = pg_get_bool(result, at, COMPLETE),
                                            .missing_n = (uint32_t)pg_get_int(result, at, MISSING),
                                            .stale_n = (uint32_t)pg_get_int(result, at, STALE),
                                            .failed_n = (uint32_t)pg_get_int(result, at, FAILED)};
        if (store__read_pending(r, state, pg_get_bytes(result, at, PENDING)) != 0)
            return r->error;
    }
    return check_tables(s, r, result);
}

static void scan_params(const struct pg_store *s, const struct store_request *r,
                        struct pg_params *p)
{
    const struct store_index_scan *scan = &r->u.index_scan;
    bool of_kind = scan->what == STORE_SCAN_KIND;
    pg_add_text(p, s->cluster);
    pg_add_int8(p, of_kind ? 0 : scan->number);
    pg_add_bytes(p, PG_BYTEA, store__scanned_key(scan));
    pg_add_bytes(p, PG_TEXT, scan->kind);
    add_partition_ids(p, scan->partition_ids, of_kind ? scan->partition_ids_n : 0);
    pg_add_bytes(p, PG_BYTEA, scan->after.id);
    pg_add_int4(p, scan->rows_max + 1);
}

static int scan_result(const struct pg_store *s, struct store_request *r, const PGresult *result)
{
    enum { PARTITION_ID, ID, DELETED };
    size_t examined_n = 0;
    r->u.index_scan.keys_n = 0;
    r->u.index_scan.more = false;
    for (int at = 1; r->error == 0 && at < PQntuples(result); at++)
        store__add_scanned(r, (store_partition_id)pg_get_int(result, at, PARTITION_ID),
                           pg_get_bytes(result, at, ID), pg_get_bool(result, at, DELETED),
                           &examined_n);
    return r->error != 0 ? r->error : check_tables(s, r, result);
}

static void built_params(const struct pg_store *s, const struct store_request *r,
                         struct pg_params *p)
{
    const struct store_index_built *built = &r->u.index_built;
    size_t n = built->partition_ids_n;
    pg_add_text(p, s->cluster);
    pg_add_text(p, built->name);
    pg_add_int8(p, built->generation);
    pg_add_int8(p, built->number);
    pg_add_int4(p, built->build);
    pg_add_int4(p, index_tag(built->number, INDEX_KEY_MISSING));
    add_partition_ids(p, built->partition_ids, n);
    struct pg_array epochs = pg_add_array(p, PG_INT8_ARRAY, PG_INT8, n, n * 8);
    for (size_t i = 0; i < n; i++)
        pg_put_int8(&epochs, built->epochs[i]);
}

static const struct pg_op OPS[PG_OPS] = {
    [PG_INDEX_OPEN] = {.name = "troupe_index_open",
                       .sql = "SELECT troupe.save_index_later($1, $2, $3, $4, $5, $6, $7, $8, $9,"
                              " $10, $11, $12)",
                       .params = pg_index_sets_params},
    [PG_INDEX] = {.name = "troupe_index", .sql = "MOVE troupe_save_index", .params = pg_no_params},
    [STORE_QUERY] = {.name = "troupe_query",
                     .sql = "SELECT * FROM troupe.index_query($1, $2, $3, $4, $5, $6, $7)",
                     .params = query_params,
                     .result = query_result},
    [STORE_INDEX_CHANGES] =
        {.name = "troupe_index_changes",
         .sql = "SELECT * FROM troupe.index_changes($1, nullif($2, '')::pg_snapshot, $3)",
         .params = changes_params,
         .result = changes_result},
    [STORE_INDEX_TRIM] = {.name = "troupe_index_trim",
                          .sql = "SELECT troupe.index_trim($1, $2::pg_snapshot, $3)",
                          .params = trim_params,
                          .result = trim_result},
    [STORE_INDEX_STATES] =
        {.name = "troupe_index_states",
         .sql =
             "SELECT *, troupe.index_failures($1, o_number, $2) FROM troupe.index_states($1, $2)",
         .params = states_params,
         .result = states_result},
    [STORE_INDEX_SCAN] = {.name = "troupe_index_scan",
                          .sql = "SELECT * FROM troupe.index_scan($1, $2, $3, $4, $5, $6, $7)",
                          .params = scan_params,
                          .result = scan_result},
    [STORE_INDEX_BUILT] = {.name = "troupe_index_built",
                           .sql = "SELECT troupe.index_built($1, $2, $3, $4, $5, $6, $7, $8)",
                           .params = built_params},
};

const struct pg_op *pg_indexes_op(unsigned statement)
{
    return OPS[statement].sql == NULL ? NULL : &OPS[statement];
}
