/* What is saved, for operators, and how it is removed: parameters and results. */
#include "storage/postgres/postgres.h"

/* ---- LIST ---- */

/* So many partitions in one request, which bounds it when there are few rows, or none. */
enum { PARTITIONS_AT_ONCE = 256 };

void pg_list_params(const struct pg_store *s, const struct store_request *r, struct pg_params *p)
{
    const struct store_list *list = &r->u.list;
    bool behind = list->after.kind.len > 0;
    struct troupe_bytes empty = troupe_bytes_of("");
    struct troupe_bytes first = list->kind.len > 0 ? list->kind : empty;
    pg_add_text(p, s->cluster);
    pg_add_int8(p, list->after.partition_id);
    pg_add_int8(p, (uint64_t)list->after.partition_id + PARTITIONS_AT_ONCE - 1);
    pg_add_bytes(p, PG_TEXT, behind ? list->after.kind : first);
    pg_add_bytes(p, PG_BYTEA, behind ? list->after.id : empty);
    pg_add_bytes(p, PG_TEXT, first);
    /* No kind begins with '~'. */
    pg_add_bytes(p, PG_TEXT, list->kind.len > 0 ? list->kind : troupe_bytes_of("~"));
    pg_add_int8(p, list->rows_max);
}

/* A row of pid, kind, id, deleted, age in ms (-1: unknown), epoch, version, three sizes, and
 * when it was saved. False: out of memory. */
static bool read_row(struct arena *a, const PGresult *result, int i, struct store_listed *out)
{
    int64_t age_ms = (int64_t)pg_get_int(result, i, 4);
    *out = (struct store_listed){
        .key = {.partition_id = (store_partition_id)pg_get_int(result, i, 0),
                .kind = arena_copy(a, pg_get_bytes(result, i, 1)),
                .id = arena_copy(a, pg_get_bytes(result, i, 2))},
        .age_ms = age_ms < 0 ? UINT64_MAX : (uint64_t)age_ms,
        .epoch = pg_get_int(result, i, 5),
        .version = pg_get_int(result, i, 6),
        .state_bytes = (uint32_t)pg_get_int(result, i, 7),
        .dedup_bytes = (uint32_t)pg_get_int(result, i, 8),
        .plans_bytes = (uint32_t)pg_get_int(result, i, 9),
        .saved_ms = pg_get_int(result, i, 10),
    };
    return out->key.kind.data != NULL && out->key.id.data != NULL;
}

int pg_list_result(const struct pg_store *s, struct store_request *r, const PGresult *result)
{
    struct store_list *list = &r->u.list;
    int n = PQntuples(result);
    list->rows_n = 0;
    list->rows = arena_alloc(r->arena, ((size_t)n + 1) * sizeof *list->rows);
    if (list->rows == NULL)
        return store__fail_memory(r);
    list->next = (struct store_key){.partition_id = list->after.partition_id + PARTITIONS_AT_ONCE};
    list->more = list->next.partition_id < s->partitions;
    for (int i = 0; i < n; i++) {
        struct store_listed row;
        if (!read_row(r->arena, result, i, &row))
            return store__fail_memory(r);
        row.deleted = pg_get_bool(result, i, 3);
        if (store__is_listed(list, &row))
            list->rows[list->rows_n++] = row;
        if (i + 1 == (int)list->rows_max) {
            list->more = true;
            list->next = row.key;
        }
    }
    return 0;
}

/* ---- PURGE ---- */

void pg_before_purge_params(const struct pg_store *s, const struct store_request *r,
                            struct pg_params *p)
{
    pg_add_text(p, s->cluster);
    pg_add_text(p, r->u.purge.name);
    pg_add_int8(p, r->u.purge.generation);
}

void pg_purge_params(const struct pg_store *s, const struct store_request *r, struct pg_params *p)
{
    const struct store_purge *purge = &r->u.purge;
    pg_before_purge_params(s, r, p);
    pg_add_int8(p, purge->epoch);
    pg_add_int8(p, purge->key.partition_id);
    pg_add_bytes(p, PG_TEXT, purge->key.kind);
    pg_add_bytes(p, PG_BYTEA, purge->key.id);
    pg_add_int8(p, store_mark_hash(purge->mark_secret, &purge->key));
    pg_add_int8(p, purge->version);
}

/* One row: whether the fence let us through, what was held against the entity, its wake, or NULL,
 * its row, or NULL, and the number of dropped collections. */
int pg_purge_result(const struct pg_store *s, struct store_request *r, const PGresult *result)
{
    (void)s;
    struct store_purge *purge = &r->u.purge;
    if (PQntuples(result) != 1)
        return store__fail(r, TROUPE_EVERSION, "unexpected result from a purge");
    purge->fenced = !pg_get_bool(result, 0, 11);
    purge->blamed = pg_get_int(result, 0, 12) > 0;
    purge->collections_n = (uint32_t)pg_get_int(result, 0, 17);
    purge->found = !PQgetisnull(result, 0, 3);
    purge->deleted = purge->found && pg_get_bool(result, 0, 3);
    purge->wake = (struct store_wake){0};
    if (!PQgetisnull(result, 0, 13))
        purge->wake = (struct store_wake){.due_ms = pg_get_int(result, 0, 13),
                                          .reminders_n = (uint32_t)pg_get_int(result, 0, 14),
                                          .sends_n = (uint32_t)pg_get_int(result, 0, 15),
                                          .parked_n = (uint32_t)pg_get_int(result, 0, 16)};
    if (purge->found && !read_row(r->arena, result, 0, &purge->was))
        return store__fail_memory(r);
    return 0;
}

/* ---- SWEEP ---- */

void pg_sweep_params(const struct pg_store *s, const struct store_request *r, struct pg_params *p)
{
    const struct store_sweep *sweep = &r->u.sweep;
    size_t n = sweep->keys_n, kinds = 0, ids = 0;
    for (size_t i = 0; i < n; i++) {
        kinds += sweep->keys[i].kind.len;
        ids += sweep->keys[i].id.len;
    }
    pg_add_text(p, s->cluster);
    struct pg_array partition_id = pg_add_array(p, PG_INT4_ARRAY, PG_INT4, n, n * 4);
    struct pg_array kind = pg_add_array(p, PG_TEXT_ARRAY, PG_TEXT, n, kinds);
    struct pg_array id = pg_add_array(p, PG_BYTEA_ARRAY, PG_BYTEA, n, ids);
    for (size_t i = 0; i < n; i++) {
        pg_put_int4(&partition_id, sweep->keys[i].partition_id);
        pg_put_bytes(&kind, sweep->keys[i].kind);
        pg_put_bytes(&id, sweep->keys[i].id);
    }
    pg_add_int8(p, sweep->older_ms);
}

int pg_sweep_result(const struct pg_store *s, struct store_request *r, const PGresult *result)
{
    (void)s;
    r->u.sweep.removed_n = PQntuples(result) == 1 ? (size_t)pg_get_int(result, 0, 0) : 0;
    return 0;
}
