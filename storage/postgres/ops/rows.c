/* Load, and what was saved lately: parameters and results. */
#include <stdio.h>
#include <string.h>

#include "storage/postgres/postgres.h"

void pg_load_params(const struct pg_store *s, const struct store_request *r, struct pg_params *p)
{
    const struct store_load *load = &r->u.load;
    size_t n = load->keys_n, kinds = 0, ids = 0;
    for (size_t i = 0; i < n; i++) {
        kinds += load->keys[i].kind.len;
        ids += load->keys[i].id.len;
    }
    pg_add_text(p, s->cluster);
    struct pg_array partition_id = pg_add_array(p, PG_INT4_ARRAY, PG_INT4, n, n * 4);
    struct pg_array kind = pg_add_array(p, PG_TEXT_ARRAY, PG_TEXT, n, kinds);
    struct pg_array id = pg_add_array(p, PG_BYTEA_ARRAY, PG_BYTEA, n, ids);
    struct pg_array mark = pg_add_array(p, PG_INT8_ARRAY, PG_INT8, n, n * 8);
    pg_add_bool(p, load->bare);
    for (size_t i = 0; i < n; i++) {
        pg_put_int8(&mark, store_mark_hash(load->mark_secret, &load->keys[i]));
        pg_put_int4(&partition_id, load->keys[i].partition_id);
        pg_put_bytes(&kind, load->keys[i].kind);
        pg_put_bytes(&id, load->keys[i].id);
    }
}

static int fail_entity(struct store_request *r, const struct store_key *key)
{
    char text[PG_TEXT_BYTES];
    snprintf(text, sizeof text, "%.*s/%.*s", (int)key->kind.len, (const char *)key->kind.data,
             (int)key->id.len, (const char *)key->id.data);
    r->refused = true;
    return pg_op_fail_row(r, "entity", text);
}

static int load_mark(struct store_request *r, const PGresult *result, int row, size_t at)
{
    return store__found_mark(r, at,
                             (struct store_mark){pg_get_int(result, row, 1),
                                                 pg_get_int(result, row, 2),
                                                 pg_get_int(result, row, 6)});
}

int pg_load_result(const struct pg_store *s, struct store_request *r, const PGresult *result)
{
    struct store_load *load = &r->u.load;
    uint64_t tables = 0;
    load->rows = arena_calloc(r->arena, load->keys_n, sizeof *load->rows);
    load->found = arena_calloc(r->arena, load->keys_n, sizeof *load->found);
    load->blames = NULL;
    load->marks = NULL;
    if (load->rows == NULL || load->found == NULL)
        return store__fail_memory(r);
    for (int i = 0; i < PQntuples(result); i++) {
        uint64_t at = pg_get_int(result, i, 0) - 1;
        if (at == UINT64_MAX) {
            tables = pg_get_int(result, i, 1);
            continue;
        }
        if (at >= load->keys_n)
            return store__fail(r, TROUPE_EVERSION, "a load returned a row that was not requested");
        if (PQgetisnull(result, i, 3)) {
            int rc = PQgetisnull(result, i, 4) ? load_mark(r, result, i, at)
                                               : pg_load_blame(r, result, i, at);
            if (rc != 0)
                return rc;
            continue;
        }
        struct store_row *row = &load->rows[at];
        load->found[at] = true;
        if (!pg_get_u63(result, i, 1, &row->epoch) || !pg_get_u63(result, i, 2, &row->version))
            return fail_entity(r, &load->keys[at]);
        row->deleted = pg_get_bool(result, i, 3);
        row->state = arena_copy(r->arena, pg_get_bytes(result, i, 4));
        row->envelope = arena_copy(r->arena, pg_get_bytes(result, i, 5));
        row->plans = arena_copy(r->arena, pg_get_bytes(result, i, 6));
        if (row->state.data == NULL || row->envelope.data == NULL || row->plans.data == NULL)
            return store__fail_memory(r);
    }
    return pg_restored_check(s, r, tables);
}

void pg_recent_params(const struct pg_store *s, const struct store_request *r, struct pg_params *p)
{
    const struct store_recent *recent = &r->u.recent;
    pg_add_text(p, s->cluster);
    struct pg_array partition_ids = pg_add_array(p, PG_INT4_ARRAY, PG_INT4, recent->partition_ids_n,
                                                 recent->partition_ids_n * 4);
    for (size_t i = 0; i < recent->partition_ids_n; i++)
        pg_put_int4(&partition_ids, recent->partition_ids[i]);
    struct pg_array kind = pg_add_array(p, PG_TEXT_ARRAY, PG_TEXT, 1, recent->after.kind.len);
    pg_put_bytes(&kind, recent->after.kind);
    struct pg_array id = pg_add_array(p, PG_BYTEA_ARRAY, PG_BYTEA, 1, recent->after.id.len);
    pg_put_bytes(&id, recent->after.id);
    pg_add_int8(p, recent->within_ms);
    pg_add_int8(p, recent->rows_max);
}

static bool copy_key(const PGresult *result, int row, struct arena *a, struct store_key *key)
{
    *key = (struct store_key){.partition_id = (store_partition_id)pg_get_int(result, row, 1),
                              .kind = arena_copy(a, pg_get_bytes(result, row, 2)),
                              .id = arena_copy(a, pg_get_bytes(result, row, 3))};
    return key->kind.data != NULL && key->id.data != NULL;
}

/* What was saved lately; behind it the last row that was read, with the number of all of them. */
int pg_recent_result(const struct pg_store *s, struct store_request *r, const PGresult *result)
{
    (void)s;
    struct store_recent *recent = &r->u.recent;
    int rows = PQntuples(result);
    recent->saved_n = 0;
    recent->more = false;
    recent->saved = arena_alloc(r->arena, (size_t)rows * sizeof *recent->saved);
    if (recent->saved == NULL)
        return store__fail_memory(r);
    for (int row = 0; row < rows; row++) {
        uint64_t read_n = pg_get_int(result, row, 0);
        if (read_n > 0) {
            recent->more = read_n >= recent->rows_max;
            if (recent->more && !copy_key(result, row, r->arena, &recent->last))
                return store__fail_memory(r);
            continue;
        }
        struct store_saved *saved = &recent->saved[recent->saved_n++];
        saved->age_ms = pg_get_int(result, row, 4);
        if (!copy_key(result, row, r->arena, &saved->key))
            return store__fail_memory(r);
    }
    return 0;
}
