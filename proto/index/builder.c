/* See builder.h. */
#include "proto/index/builder.h"

#include "common/base/section.h"
#include "common/base/utf8.h"
#include "proto/index/order.h"
#include "proto/json/scan.h"

enum { WHY_BYTES_MAX = 300 };

/* ---- collecting ---- */

void index_builder_init(struct index_builder *b, const struct troupe_kind *def, struct arena *arena)
{
    memset(b, 0, offsetof(struct index_builder, rows));
    b->def = def;
    b->arena = arena;
}

static const struct troupe_index *current(const struct index_builder *b)
{
    return &b->def->indexes[b->parts_n - 1];
}

void index_builder_fail(struct index_builder *b, enum troupe_status status, struct troupe_bytes why)
{
    b->parts[b->parts_n - 1].has_failed = true;
    b->rows_n = b->parts[b->parts_n - 1].from;
    if (b->status != TROUPE_OK)
        return;
    b->status = status;
    b->why = arena_printf(b->arena, "index %s: %.*s", current(b)->name,
                          (int)utf8_cut(why, WHY_BYTES_MAX), (const char *)why.data);
    if (b->why == NULL)
        b->why = "the node is out of memory";
}

static void fail(struct index_builder *b, enum troupe_status status, const char *why)
{
    index_builder_fail(b, status, troupe_bytes_of(why));
}

static void end_part(struct index_builder *b)
{
    size_t from = b->parts[b->parts_n - 1].from, n = b->rows_n - from;
    size_t bytes = b->bytes + index_rows_bytes(b->rows + from, n);
    if (bytes > INDEX_ROWS_BYTES_MAX) {
        fail(b, TROUPE_RESOURCE_EXHAUSTED, "the index rows of an entity can have at most 16 KiB");
        return;
    }
    b->parts[b->parts_n - 1].n = (uint16_t)n;
    b->bytes = bytes;
}

const struct troupe_index *index_builder_next(struct index_builder *b)
{
    if (b->parts_n > 0)
        end_part(b);
    if (b->parts_n == b->def->indexes_n)
        return NULL;
    b->parts[b->parts_n++].from = (uint16_t)b->rows_n;
    return current(b);
}

bool index_builder_begin_key(const struct index_builder *b, struct troupe_bytes group,
                             struct index_key *key)
{
    bool has_groups = current(b)->by != NULL;
    index_key_begin(key, has_groups ? group : troupe_bytes("", 0));
    return !b->parts[b->parts_n - 1].has_failed && (!has_groups || group.len > 0);
}

static void insert(struct index_builder *b, struct index_row row)
{
    size_t from = b->parts[b->parts_n - 1].from, at = b->rows_n;
    while (at > from && entry_key_compare(b->rows[at - 1].key, row.key) > 0)
        at--;
    if (at > from && troupe_bytes_equal(b->rows[at - 1].key, row.key))
        return;
    row.key = arena_copy(b->arena, row.key);
    if (b->rows_n == INDEX_ROWS_MAX) {
        fail(b, TROUPE_RESOURCE_EXHAUSTED, "an entity can have at most 128 index rows");
    } else if (row.key.data == NULL) {
        fail(b, TROUPE_RESOURCE_EXHAUSTED, "the node is out of memory");
    } else {
        memmove(b->rows + at + 1, b->rows + at, (b->rows_n++ - at) * sizeof row);
        b->rows[at] = row;
    }
}

void index_builder_add(struct index_builder *b, const struct index_key *key, size_t order_n,
                       struct troupe_bytes value)
{
    if (key->wrong != NULL)
        fail(b, TROUPE_INVALID_ARGUMENT, key->wrong);
    else if (order_n != index_order_n(current(b)))
        fail(b, TROUPE_INTERNAL, "a row needs one value for each name in `order`");
    else if (value.len == 0 || value.data[0] != '{')
        fail(b, TROUPE_INTERNAL, "the value of a row must be a JSON object");
    else if (value.len > INDEX_VALUE_BYTES_MAX)
        fail(b, TROUPE_RESOURCE_EXHAUSTED, "the fields of a row can have at most 4 KiB");
    else
        insert(b, (struct index_row){index_key_bytes(key), value});
}

/* ---- a worker's result ---- */

static bool read_element(struct json_scan *s, struct troupe_bytes *value)
{
    return json_scan_next(s, ']') && json_scan_value(s, value);
}

/* Reads the item of the current index. Returns false if it is malformed. */
static bool read_item(struct index_builder *b, struct troupe_bytes item)
{
    struct json_scan s = json_scan(item);
    struct troupe_bytes groups, order, value, text;
    struct index_key key;
    if (json_scan_null(&s))
        return true;
    if (item.data[0] == '"' && json_scan_string(&s, b->arena, &text)) {
        index_builder_fail(b, TROUPE_INTERNAL, text);
        return true;
    }
    if (!json_scan_enter(&s, '[') || !read_element(&s, &groups) || !read_element(&s, &order) ||
        !read_element(&s, &value))
        return false;
    s = json_scan(groups);
    bool is_list = json_scan_enter(&s, '[');
    while (is_list && json_scan_next(&s, ']') && json_scan_string(&s, b->arena, &text)) {
        if (index_builder_begin_key(b, text, &key))
            index_builder_add(b, &key, index_key_add_json(&key, order, b->arena), value);
    }
    return is_list && !s.failed;
}

void index_builder_read_json(struct index_builder *b, struct troupe_bytes json)
{
    struct json_scan s = json_scan(json);
    struct troupe_bytes item;
    bool has_more = json_scan_enter(&s, '[');
    while (json.len > 0 && index_builder_next(b) != NULL) {
        has_more = has_more && read_element(&s, &item);
        if (!has_more || !read_item(b, item))
            fail(b, TROUPE_INTERNAL, "the worker returned invalid rows");
    }
}
