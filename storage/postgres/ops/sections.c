/* The part of a save that checks sections and applies their changes.
 *
 * troupe.save_entries runs after the rows' statement, for the rows which that has written. Its
 * arguments go ahead of the rows, into a cursor, for the reason given in tables_out.c.
 *
 * If a row has a gap, or another session has locked its collections, the save is repeated
 * without that row: see left_out.h. */
#include "common/base/section.h"
#include "storage/postgres/ops/entries.h"
#include "storage/postgres/ops/indexes.h"

enum {
    FEW_ENTRIES = 1000, /* fit into the usual time limits */
    ENTRIES_PER_MS = 2, /* even on an overloaded server */
};

static bool is_sent(const struct store_row *row)
{
    return envelope_has_section(row->envelope) && !pg_row_is_left_out(row);
}

bool pg_save_has_sections(const struct store_save *save)
{
    for (size_t i = 0; i < save->rows_n; i++) {
        if (is_sent(&save->rows[i]))
            return true;
    }
    return false;
}

bool pg_section_only_puts(const struct store_row *row)
{
    struct section section;
    struct section_change change;
    bool only = section_of_row(row->envelope, &section);
    for (size_t i = 0; only && i < section.n; i++) {
        only = section.all[i].base > 0;
        while (only && section_next_change(&section.all[i].changes, &change))
            only = !change.removed;
    }
    return only;
}

/* Reads a row's section, without the changes for a rescue. Returns false if none is to be sent. */
static bool read_section(const struct store_save *save, size_t row, struct section *out)
{
    if (!is_sent(&save->rows[row]) || !section_of_row(save->rows[row].envelope, out))
        return false;
    for (size_t i = 0; save->rescue && i < out->n; i++)
        out->all[i].changes.len = 0;
    return true;
}

struct sizes {
    size_t collections_n, names, changes_n, keys, values;
};

static struct sizes measure(const struct store_save *save)
{
    struct sizes sizes = {0};
    struct section section;
    struct section_change change;
    for (size_t row = 0; row < save->rows_n; row++) {
        if (!read_section(save, row, &section))
            continue;
        sizes.collections_n += section.n;
        for (size_t i = 0; i < section.n; i++) {
            sizes.names += section.all[i].name.len;
            while (section_next_change(&section.all[i].changes, &change)) {
                sizes.changes_n++;
                sizes.keys += change.key.len;
                sizes.values += change.value.len;
            }
        }
    }
    return sizes;
}

uint32_t pg_sections_extra_ms(const struct store_save *save)
{
    size_t n = measure(save).changes_n + pg_count_index_rows(save);
    return n <= FEW_ENTRIES ? 0 : (uint32_t)(n / ENTRIES_PER_MS);
}

void pg_sections_limit_params(const struct pg_store *s, const struct store_request *r,
                              struct pg_params *p)
{
    const struct pg_task *t = r->impl;
    pg_add_int4(p, pg_share_limit_ms(s, t, s->timeout_ms + t->extra_ms));
}

struct arrays {
    struct pg_array row, number, name, hidden, base, head, low;
    struct pg_array collection, removed, version, key, value;
    uint32_t rows_n, collections_n; /* so far */
};

static struct arrays add_arrays(struct pg_params *p, struct sizes sizes)
{
    struct arrays a = {0};
    size_t n = sizes.collections_n;
    a.row = pg_add_array(p, PG_INT4_ARRAY, PG_INT4, n, n * 4);
    a.number = pg_add_array(p, PG_INT8_ARRAY, PG_INT8, n, n * 8);
    a.name = pg_add_array(p, PG_BYTEA_ARRAY, PG_BYTEA, n, sizes.names);
    a.hidden = pg_add_array(p, PG_BOOL_ARRAY, PG_BOOL, n, n);
    a.base = pg_add_array(p, PG_INT8_ARRAY, PG_INT8, n, n * 8);
    a.head = pg_add_array(p, PG_INT8_ARRAY, PG_INT8, n, n * 8);
    a.low = pg_add_array(p, PG_INT8_ARRAY, PG_INT8, n, n * 8);
    n = sizes.changes_n;
    a.collection = pg_add_array(p, PG_INT4_ARRAY, PG_INT4, n, n * 4);
    a.removed = pg_add_array(p, PG_BOOL_ARRAY, PG_BOOL, n, n);
    a.version = pg_add_array(p, PG_INT8_ARRAY, PG_INT8, n, n * 8);
    a.key = pg_add_array(p, PG_BYTEA_ARRAY, PG_BYTEA, n, sizes.keys);
    a.value = pg_add_array(p, PG_BYTEA_ARRAY, PG_BYTEA, n, sizes.values);
    return a;
}

static void put_collection(struct arrays *a, const struct section_collection *c)
{
    struct section_change change;
    a->collections_n++;
    pg_put_int4(&a->row, a->rows_n);
    pg_put_int8(&a->number, c->number);
    pg_put_bytes(&a->name, c->name);
    pg_put_bool(&a->hidden, c->hidden);
    pg_put_int8(&a->base, c->base);
    pg_put_int8(&a->head, c->head);
    pg_put_int8(&a->low, c->low);
    for (struct troupe_bytes rest = c->changes; section_next_change(&rest, &change);) {
        pg_put_int4(&a->collection, a->collections_n);
        pg_put_bool(&a->removed, change.removed);
        pg_put_int8(&a->version, change.version);
        pg_put_bytes(&a->key, change.key);
        pg_put_bytes(&a->value, change.value);
    }
}

void pg_add_collections(const struct store_save *save, struct pg_params *p)
{
    struct arrays a = add_arrays(p, measure(save));
    struct section section;
    for (size_t row = 0; row < save->rows_n; row++) {
        if (!read_section(save, row, &section))
            continue;
        a.rows_n++;
        for (size_t i = 0; i < section.n; i++)
            put_collection(&a, &section.all[i]);
    }
}

void pg_add_sections(const struct store_save *save, struct pg_params *p)
{
    size_t n = 0, kinds = 0, ids = 0;
    for (size_t i = 0; i < save->rows_n; i++) {
        if (!is_sent(&save->rows[i]))
            continue;
        n++;
        kinds += save->rows[i].key.kind.len;
        ids += save->rows[i].key.id.len;
    }
    struct pg_array place = pg_add_array(p, PG_INT4_ARRAY, PG_INT4, n, n * 4);
    struct pg_array partition_id = pg_add_array(p, PG_INT4_ARRAY, PG_INT4, n, n * 4);
    struct pg_array kind = pg_add_array(p, PG_TEXT_ARRAY, PG_TEXT, n, kinds);
    struct pg_array id = pg_add_array(p, PG_BYTEA_ARRAY, PG_BYTEA, n, ids);
    for (size_t i = 0; i < save->rows_n; i++) {
        if (!is_sent(&save->rows[i]))
            continue;
        pg_put_int4(&place, (uint32_t)i);
        pg_put_int4(&partition_id, save->rows[i].key.partition_id);
        pg_put_bytes(&kind, save->rows[i].key.kind);
        pg_put_bytes(&id, save->rows[i].key.id);
    }
    pg_add_collections(save, p);
}

void pg_sections_params(const struct pg_store *s, const struct store_request *r,
                        struct pg_params *p)
{
    const struct pg_task *t = r->impl;
    pg_add_text(p, s->cluster);
    pg_add_bool(p, r->u.save.rescue);
    pg_add_bool(p, t->around || r->u.save.around);
    pg_add_sections(&r->u.save, p);
}
