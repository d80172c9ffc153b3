/* What is saved, for operators, and how it is removed. Loads wait for the thread that lists: as in
 * recent.c, a request that has taken READ_MS ends there. */
#include <uv.h>

#include "storage/request.h"
#include "storage/sqlite/ops/indexes.h"
#include "storage/sqlite/sqlite.h"

enum { READ_MS = 4, ROWS_PER_LOOK = 16, PARTITIONS_PER_LOOK = 64 };

/* The columns of LIST_ENTITIES and of PURGE_ENTITY. */
enum {
    AT_KIND,
    AT_ID,
    AT_DELETED,
    AT_SAVED_AT,
    AT_EPOCH,
    AT_VERSION,
    AT_STATE,
    AT_DEDUP,
    AT_PLANS
};

/* The row at which the statement stands. False: out of memory. */
static bool read_row(struct arena *a, sqlite3_stmt *s, store_partition_id partition_id,
                     struct store_listed *out)
{
    uint64_t now_ms = sqlite__now_ms(), at_ms = (uint64_t)sqlite3_column_int64(s, AT_SAVED_AT);
    *out = (struct store_listed){
        .key = {.partition_id = partition_id,
                .kind = arena_copy(a, sqlite__column_bytes(s, AT_KIND)),
                .id = arena_copy(a, sqlite__column_bytes(s, AT_ID))},
        .epoch = (uint64_t)sqlite3_column_int64(s, AT_EPOCH),
        .version = (uint64_t)sqlite3_column_int64(s, AT_VERSION),
        .age_ms = at_ms == 0       ? UINT64_MAX
                  : now_ms > at_ms ? now_ms - at_ms
                                   : 0,
        .saved_ms = at_ms,
        .state_bytes = (uint32_t)sqlite3_column_int64(s, AT_STATE),
        .dedup_bytes = (uint32_t)sqlite3_column_int64(s, AT_DEDUP),
        .plans_bytes = (uint32_t)sqlite3_column_int64(s, AT_PLANS),
    };
    return out->key.kind.data != NULL && out->key.id.data != NULL;
}

/* ---- LIST ---- */

struct listing {
    struct store_list *list;
    struct arena *arena;
    uint64_t end_ns;
    uint32_t rows_n; /* read */
};

static bool is_full(const struct listing *g)
{
    return g->rows_n == g->list->rows_max ||
           (g->rows_n % ROWS_PER_LOOK == 0 && uv_hrtime() >= g->end_ns);
}

/* The rows of one partition, until it, or this request, is at its end. */
static int list_partition(struct sqlite_connection *c, struct store_request *r, struct listing *g,
                          sqlite3_stmt *s, store_partition_id partition_id)
{
    int step;
    while ((step = sqlite3_step(s)) == SQLITE_ROW) {
        struct store_listed row;
        if (!read_row(g->arena, s, partition_id, &row))
            return store__fail_memory(r);
        row.deleted = sqlite3_column_int(s, AT_DELETED) != 0;
        if (store__is_listed(g->list, &row))
            g->list->rows[g->list->rows_n++] = row;
        g->rows_n++;
        if (!is_full(g))
            continue;
        g->list->more = true;
        g->list->next = row.key;
        return 0;
    }
    return step == SQLITE_DONE ? 0 : sqlite__fail(c, r);
}

static int list_all(struct sqlite_connection *c, struct store_request *r, sqlite3_stmt *s)
{
    struct store_list *list = &r->u.list;
    struct listing g = {
        .list = list, .arena = r->arena, .end_ns = uv_hrtime() + READ_MS * UINT64_C(1000000)};
    const struct store_key after = list->after;
    struct troupe_bytes empty = troupe_bytes_of("");
    int rc = 0;
    for (store_partition_id partition_id = after.partition_id;
         rc == 0 && !list->more && partition_id < c->partitions; partition_id++) {
        bool behind = partition_id == after.partition_id && after.kind.len > 0;
        sqlite3_bind_int64(s, 2, partition_id);
        sqlite__bind_text(s, 3, behind ? after.kind : list->kind.len > 0 ? list->kind : empty);
        sqlite__bind_text(s, 4, behind ? after.id : empty);
        rc = list_partition(c, r, &g, s, partition_id);
        sqlite3_reset(s);
        bool late = partition_id % PARTITIONS_PER_LOOK == 0 && uv_hrtime() >= g.end_ns;
        if (late && !list->more && partition_id + 1 < c->partitions) {
            list->more = true;
            list->next = (struct store_key){.partition_id = partition_id + 1};
        }
    }
    return rc;
}

int sqlite__list(struct sqlite_connection *c, struct store_request *r)
{
    struct store_list *list = &r->u.list;
    list->rows_n = 0;
    list->more = false;
    list->rows = arena_alloc(r->arena, list->rows_max * sizeof *list->rows);
    if (list->rows == NULL)
        return store__fail_memory(r);
    int rc = sqlite__find_cluster(c, r);
    if (rc != 0 || c->cluster == 0)
        return rc;
    sqlite3_stmt *s = sqlite__bind(c, r, SQL_LIST_ENTITIES, NULL, 0);
    if (s == NULL)
        return r->error;
    /* No kind begins with '~'. */
    sqlite__bind_text(s, 5, list->kind.len > 0 ? list->kind : troupe_bytes_of("~"));
    sqlite3_bind_int64(s, 6, list->rows_max);
    return list_all(c, r, s);
}

/* ---- PURGE ---- */

static int check_fence(struct sqlite_connection *c, struct store_request *r)
{
    struct store_purge *purge = &r->u.purge;
    bool open;
    int rc = sqlite__run(c, r, SQL_FENCE,
                         SQLITE_VALUES(VALUE(purge->key.partition_id), VALUE(purge->name),
                                       VALUE(purge->generation), VALUE(purge->epoch)),
                         &open);
    purge->fenced = !open;
    return rc;
}

static int purge_row(struct sqlite_connection *c, struct store_request *r)
{
    struct store_purge *purge = &r->u.purge;
    sqlite3_stmt *s = sqlite__bind(c, r, SQL_PURGE_ENTITY, SQLITE_VALUES(KEY(&purge->key)));
    if (s == NULL)
        return r->error;
    purge->found = sqlite3_step(s) == SQLITE_ROW;
    bool fits = !purge->found || read_row(r->arena, s, purge->key.partition_id, &purge->was);
    purge->deleted = purge->found && sqlite3_column_int(s, AT_DELETED) != 0;
    if (sqlite3_reset(s) != SQLITE_OK)
        return sqlite__fail(c, r);
    return fits ? 0 : store__fail_memory(r);
}

static int purge_wake(struct sqlite_connection *c, struct store_request *r)
{
    struct store_purge *purge = &r->u.purge;
    sqlite3_stmt *s = sqlite__bind(c, r, SQL_PURGE_WAKE, SQLITE_VALUES(KEY(&purge->key)));
    if (s == NULL)
        return r->error;
    if (sqlite3_step(s) == SQLITE_ROW)
        purge->wake = (struct store_wake){.due_ms = (uint64_t)sqlite3_column_int64(s, 0),
                                          .reminders_n = (uint32_t)sqlite3_column_int64(s, 1),
                                          .sends_n = (uint32_t)sqlite3_column_int64(s, 2),
                                          .parked_n = (uint32_t)sqlite3_column_int64(s, 3)};
    return sqlite3_reset(s) == SQLITE_OK ? 0 : sqlite__fail(c, r);
}

int sqlite__purge(struct sqlite_connection *c, struct store_request *r)
{
    struct store_purge *purge = &r->u.purge;
    purge->fenced = purge->found = purge->deleted = purge->blamed = false;
    purge->wake = (struct store_wake){0};
    int rc = sqlite__find_cluster(c, r);
    if (rc == 0)
        rc = check_fence(c, r);
    if (rc != 0 || purge->fenced)
        return rc;
    rc = purge_row(c, r);
    if (rc == 0)
        rc = purge_wake(c, r);
    if (rc == 0)
        rc = sqlite__drop_collections(c, r, &purge->key, NULL, &purge->collections_n);
    if (rc == 0)
        rc = sqlite__save_index_set(c, r, &purge->key, troupe_bytes_of(""));
    if (rc == 0)
        rc = sqlite__leave_mark(c, r);
    sqlite3_stmt *s =
        rc == 0 ? sqlite__bind(c, r, SQL_RELEASE, SQLITE_VALUES(KEY(&purge->key))) : NULL;
    if (s == NULL)
        return r->error;
    sqlite3_step(s);
    purge->blamed = sqlite3_changes(c->db) > 0;
    return sqlite3_reset(s) == SQLITE_OK ? 0 : sqlite__fail(c, r);
}

/* ---- SWEEP ---- */

int sqlite__sweep(struct sqlite_connection *c, struct store_request *r)
{
    struct store_sweep *sweep = &r->u.sweep;
    sweep->removed_n = 0;
    int rc = sqlite__find_cluster(c, r);
    if (rc != 0 || c->cluster == 0)
        return rc;
    uint64_t now_ms = sqlite__now_ms();
    for (size_t i = 0; i < sweep->keys_n; i++) {
        sqlite3_stmt *s = sqlite__bind(c, r, SQL_SWEEP_ENTITY, SQLITE_VALUES(KEY(&sweep->keys[i])));
        if (s == NULL)
            return r->error;
        sqlite__bind_u64(s, 5, now_ms > sweep->older_ms ? now_ms - sweep->older_ms : 0);
        sqlite3_step(s);
        bool removed = sqlite3_changes(c->db) > 0;
        if (sqlite3_reset(s) != SQLITE_OK)
            return sqlite__fail(c, r);
        sweep->removed_n += removed;
        if (removed && sqlite__drop_collections(c, r, &sweep->keys[i], NULL, NULL) != 0)
            return r->error;
    }
    return 0;
}
