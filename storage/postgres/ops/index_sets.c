/* The part of a write that applies index sets.
 *
 * troupe.save_index runs after the rows' statement, for the rows which that has written. Its
 * arguments go ahead of the rows, into a cursor, for the reason given in tables_out.c. */
#include "common/base/index_set.h"
#include "storage/postgres/ops/indexes.h"
#include "storage/postgres/ops/left_out.h"

struct sizes {
    size_t entities_n, kinds, ids, rows_n, keys, values;
};

static bool is_sent(const struct store_row *row)
{
    return row->index_changed && !pg_row_is_left_out(row);
}

unsigned pg_with_index_sets(const struct store_request *r, unsigned rows, unsigned *statements)
{
    struct store_save all = pg_rows_of(r);
    bool any = false;
    unsigned n = 0;
    for (size_t i = 0; i < all.rows_n && !any; i++)
        any = is_sent(&all.rows[i]);
    if (any)
        statements[n++] = PG_INDEX_OPEN;
    statements[n++] = rows;
    if (any)
        statements[n++] = PG_INDEX;
    return n;
}

static struct sizes measure(const struct store_save *save)
{
    struct sizes z = {0};
    for (size_t i = 0; i < save->rows_n; i++) {
        const struct store_row *row = &save->rows[i];
        if (!is_sent(row))
            continue;
        z.entities_n++;
        z.kinds += row->key.kind.len;
        z.ids += row->key.id.len;
        struct troupe_bytes set = store__index_set(row);
        for (struct index_part part = {0}; store__next_index_row(&set, &part); z.rows_n++) {
            z.keys += part.row.key.len;
            z.values += part.row.value.len;
        }
    }
    return z;
}

size_t pg_count_index_rows(const struct store_save *save)
{
    struct sizes z = measure(save);
    return z.rows_n + z.entities_n;
}

static void add_entities(const struct store_save *save, const struct sizes *z, struct pg_params *p)
{
    size_t n = z->entities_n;
    struct pg_array place = pg_add_array(p, PG_INT4_ARRAY, PG_INT4, n, n * 4);
    struct pg_array partition_id = pg_add_array(p, PG_INT4_ARRAY, PG_INT4, n, n * 4);
    struct pg_array kind = pg_add_array(p, PG_TEXT_ARRAY, PG_TEXT, n, z->kinds);
    struct pg_array id = pg_add_array(p, PG_BYTEA_ARRAY, PG_BYTEA, n, z->ids);
    struct pg_array version = pg_add_array(p, PG_INT8_ARRAY, PG_INT8, n, n * 8);
    for (uint32_t i = 0; i < save->rows_n; i++) {
        const struct store_row *row = &save->rows[i];
        if (!is_sent(row))
            continue;
        pg_put_int4(&place, i);
        pg_put_int4(&partition_id, row->key.partition_id);
        pg_put_bytes(&kind, row->key.kind);
        pg_put_bytes(&id, row->key.id);
        pg_put_int8(&version, row->version);
    }
}

static void add_rows(const struct store_save *save, const struct sizes *z, struct pg_params *p)
{
    size_t n = z->rows_n;
    struct pg_array place = pg_add_array(p, PG_INT4_ARRAY, PG_INT4, n, n * 4);
    struct pg_array number = pg_add_array(p, PG_INT8_ARRAY, PG_INT8, n, n * 8);
    struct pg_array tag = pg_add_array(p, PG_INT4_ARRAY, PG_INT4, n, n * 4);
    struct pg_array key = pg_add_array(p, PG_BYTEA_ARRAY, PG_BYTEA, n, z->keys);
    struct pg_array value = pg_add_array(p, PG_BYTEA_ARRAY, PG_BYTEA, n, z->values);
    for (uint32_t i = 0; i < save->rows_n; i++) {
        if (!is_sent(&save->rows[i]))
            continue;
        struct troupe_bytes set = store__index_set(&save->rows[i]);
        for (struct index_part part = {0}; store__next_index_row(&set, &part);) {
            pg_put_int4(&place, i);
            pg_put_int8(&number, part.number);
            pg_put_int4(&tag, index_tag(part.number, part.row.key));
            pg_put_bytes(&key, part.row.key);
            pg_put_bytes(&value, part.row.value);
        }
    }
}

void pg_index_sets_params(const struct pg_store *s, const struct store_request *r,
                          struct pg_params *p)
{
    const struct pg_task *t = r->impl;
    struct store_save all = pg_rows_of(r);
    struct sizes z = measure(&all);
    pg_add_text(p, s->cluster);
    pg_add_bool(p, t->around || all.around);
    add_entities(&all, &z, p);
    add_rows(&all, &z, p);
}
