/* Who must wake when: parameters and results. */
#include <stdio.h>

#include "storage/postgres/postgres.h"

bool pg_save_has_plans(const struct store_save *save)
{
    for (size_t i = 0; i < save->rows_n; i++) {
        if (save->rows[i].wake.changed || save->rows[i].plans.len > 0)
            return true;
    }
    return false;
}

/* The keys and wakes of those rows whose wake has changed, as they have one from now on or not. */
static void add_wakes(const struct store_save *save, struct pg_params *p)
{
    size_t n = 0, kinds = 0, ids = 0;
    for (size_t i = 0; i < save->rows_n; i++) {
        const struct store_row *row = &save->rows[i];
        if (!row->wake.changed)
            continue;
        n++;
        kinds += row->key.kind.len;
        ids += row->key.id.len;
    }
    struct pg_array partition_id = pg_add_array(p, PG_INT4_ARRAY, PG_INT4, n, n * 4);
    struct pg_array kind = pg_add_array(p, PG_TEXT_ARRAY, PG_TEXT, n, kinds);
    struct pg_array id = pg_add_array(p, PG_BYTEA_ARRAY, PG_BYTEA, n, ids);
    struct pg_array due = pg_add_array(p, PG_INT8_ARRAY, PG_INT8, n, n * 8);
    struct pg_array reminders = pg_add_array(p, PG_INT4_ARRAY, PG_INT4, n, n * 4);
    struct pg_array sends = pg_add_array(p, PG_INT4_ARRAY, PG_INT4, n, n * 4);
    struct pg_array parked = pg_add_array(p, PG_INT4_ARRAY, PG_INT4, n, n * 4);
    for (size_t i = 0; i < save->rows_n; i++) {
        const struct store_row *row = &save->rows[i];
        if (!row->wake.changed)
            continue;
        pg_put_int4(&partition_id, row->key.partition_id);
        pg_put_bytes(&kind, row->key.kind);
        pg_put_bytes(&id, row->key.id);
        pg_put_int8(&due, row->wake.due_ms);
        pg_put_int4(&reminders, row->wake.reminders_n);
        pg_put_int4(&sends, row->wake.sends_n);
        pg_put_int4(&parked, row->wake.parked_n);
    }
}

void pg_save_plans_params(const struct pg_store *s, const struct store_request *r,
                          struct pg_params *p)
{
    const struct store_save *save = &r->u.save;
    size_t bytes = 0;
    for (size_t i = 0; i < save->rows_n; i++)
        bytes += save->rows[i].plans.len;
    pg_save_params(s, r, p);
    struct pg_array plans = pg_add_array(p, PG_BYTEA_ARRAY, PG_BYTEA, save->rows_n, bytes);
    for (size_t i = 0; i < save->rows_n; i++)
        pg_put_bytes(&plans, save->rows[i].plans);
    add_wakes(save, p);
}

/* ---- reading ---- */

/* Rows of pid, kind, id, due_ms, reminders_n, sends_n, parked_n; one more than rows_max was asked
 * for, to see whether there is more. NULL: store__fail. */
static struct store_wake_row *read_wakes(struct store_request *r, const PGresult *result,
                                         size_t rows_max, size_t *rows_n, bool *more)
{
    size_t n = (size_t)PQntuples(result);
    *more = n > rows_max;
    *rows_n = n = *more ? rows_max : n;
    struct store_wake_row *rows = arena_alloc(r->arena, n * sizeof *rows);
    for (int i = 0; rows != NULL && i < (int)n; i++) {
        rows[i] = (struct store_wake_row){
            .key = {.partition_id = (store_partition_id)pg_get_int(result, i, 0),
                    .kind = arena_copy(r->arena, pg_get_bytes(result, i, 1)),
                    .id = arena_copy(r->arena, pg_get_bytes(result, i, 2))},
            .wake = {.due_ms = pg_get_int(result, i, 3),
                     .reminders_n = (uint32_t)pg_get_int(result, i, 4),
                     .sends_n = (uint32_t)pg_get_int(result, i, 5),
                     .parked_n = (uint32_t)pg_get_int(result, i, 6)},
        };
        if (rows[i].key.kind.data == NULL || rows[i].key.id.data == NULL)
            rows = NULL;
    }
    if (rows == NULL)
        store__fail_memory(r);
    return rows;
}

void pg_wakes_params(const struct pg_store *s, const struct store_request *r, struct pg_params *p)
{
    const struct store_wakes *wakes = &r->u.wakes;
    const struct store_wake_row *after = &wakes->after;
    bool behind = after->key.kind.len > 0;
    pg_add_text(p, s->cluster);
    struct pg_array partition_ids =
        pg_add_array(p, PG_INT4_ARRAY, PG_INT4, wakes->partition_ids_n, wakes->partition_ids_n * 4);
    for (size_t i = 0; i < wakes->partition_ids_n; i++)
        pg_put_int4(&partition_ids, wakes->partition_ids[i]);
    pg_add_int8(p, wakes->until_ms);
    pg_add_int8(p, behind ? after->wake.due_ms : 0);
    pg_add_bytes(p, PG_TEXT, behind ? after->key.kind : troupe_bytes_of(""));
    pg_add_bytes(p, PG_BYTEA, behind ? after->key.id : troupe_bytes_of(""));
    pg_add_int8(p, (uint64_t)wakes->rows_max + 1);
}

int pg_wakes_result(const struct pg_store *s, struct store_request *r, const PGresult *result)
{
    (void)s;
    struct store_wakes *wakes = &r->u.wakes;
    wakes->rows = read_wakes(r, result, wakes->rows_max, &wakes->rows_n, &wakes->more);
    return r->error;
}

void pg_planned_params(const struct pg_store *s, const struct store_request *r, struct pg_params *p)
{
    const struct store_planned *planned = &r->u.planned;
    pg_add_text(p, s->cluster);
    pg_add_bytes(p, PG_TEXT, planned->kind);
    pg_add_bytes(p, PG_BYTEA, planned->id);
    pg_add_bool(p, planned->parked);
    pg_add_int8(p, (uint64_t)planned->rows_max + 1);
    pg_add_bytes(p, PG_TEXT, planned->after.kind);
    pg_add_bytes(p, PG_BYTEA, planned->after.id);
}

int pg_planned_result(const struct pg_store *s, struct store_request *r, const PGresult *result)
{
    (void)s;
    struct store_planned *planned = &r->u.planned;
    planned->rows = read_wakes(r, result, planned->rows_max, &planned->rows_n, &planned->more);
    return r->error;
}
