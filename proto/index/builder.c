/* See builder.h. */
#include "proto/index/builder.h"

#include "common/base/section.h"
#include "common/base/utf8.h"
#include "proto/index/order.h"
#include "proto/index/shorten.h"
#include "proto/json/scan.h"

enum {
    WHY_BYTES_MAX = 300,
    /* Each index leaves one row of this size to each later one, so that it cannot crowd them out.
     */
    RESERVED_BYTES = 2 * INDEX_KEY_BYTES_MAX,
};
static_assert(INDEXES_MAX * RESERVED_BYTES <= INDEX_ROWS_BYTES_MAX);

/* ---- collecting ---- */

void index_builder_init(struct index_builder *b, const struct troupe_kind *def, uint32_t code,
                        struct arena *arena)
{
    memset(b, 0, offsetof(struct index_builder, rows));
    b->def = def;
    b->code = code;
    b->arena = arena;
}

static const struct troupe_index *current(const struct index_builder *b)
{
    return &b->def->indexes[b->parts_n - 1];
}

static size_t later_n(const struct index_builder *b)
{
    return b->def->indexes_n - b->parts_n;
}

/* Returns how many bytes the rows of the current index can have. */
static size_t room_bytes(const struct index_builder *b)
{
    return INDEX_ROWS_BYTES_MAX - b->bytes - later_n(b) * RESERVED_BYTES;
}

/* Keeps the rows that the current index has so far, and ignores further ones. */
static void stop_part(struct index_builder *b, struct troupe_bytes why)
{
    b->parts[b->parts_n - 1].has_failed = true;
    if (b->why != NULL)
        return;
    b->why = arena_printf(b->arena, "index %s: %.*s", current(b)->name,
                          (int)utf8_cut(why, WHY_BYTES_MAX), (const char *)why.data);
    if (b->why == NULL)
        b->why = "the node is out of memory";
}

void index_builder_fail(struct index_builder *b, struct troupe_bytes why)
{
    b->rows_n = b->parts[b->parts_n - 1].from;
    stop_part(b, why);
}

static void fail(struct index_builder *b, const char *why)
{
    index_builder_fail(b, troupe_bytes_of(why));
}

static void end_part(struct index_builder *b)
{
    size_t from = b->parts[b->parts_n - 1].from, bytes;
    while ((bytes = index_rows_bytes(b->rows + from, b->rows_n - from)) > room_bytes(b)) {
        b->rows_n--;
        stop_part(b, troupe_bytes_of(
                         "some groups lack the entity, because its rows can have at most 16 KiB"));
    }
    b->parts[b->parts_n - 1].n = (uint16_t)(b->rows_n - from);
    b->bytes += bytes;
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
    return !b->parts[b->parts_n - 1].has_failed &&
           (!has_groups || (group.len > 0 && group.len <= INDEX_GROUP_BYTES_MAX));
}

static void insert(struct index_builder *b, struct index_row row)
{
    size_t from = b->parts[b->parts_n - 1].from, at = b->rows_n;
    while (at > from && entry_key_compare(b->rows[at - 1].key, row.key) > 0)
        at--;
    if (at > from && troupe_bytes_equal(b->rows[at - 1].key, row.key))
        return;
    row.key = arena_copy(b->arena, row.key);
    if (b->rows_n + later_n(b) == INDEX_ROWS_MAX) {
        stop_part(b,
                  troupe_bytes_of(
                      "some groups lack the entity, because it can have at most 128 index rows"));
    } else if (row.key.data == NULL) {
        fail(b, "the node is out of memory");
    } else {
        memmove(b->rows + at + 1, b->rows + at, (b->rows_n++ - at) * sizeof row);
        b->rows[at] = row;
    }
}

struct troupe_bytes index_builder_fit(struct index_builder *b, struct troupe_bytes value)
{
    size_t max = room_bytes(b) - INDEX_KEY_BYTES_MAX;
    if (max > INDEX_VALUE_BYTES_MAX)
        max = INDEX_VALUE_BYTES_MAX;
    if (value.len == 0 || value.data[0] != '{')
        fail(b, "the value of a row must be a JSON object");
    else if (value.len > max && (value = index_value_shorten(value, max, b->arena)).data == NULL)
        fail(b, "the fields of a row are too large, even with shortened strings and lists");
    return value;
}

void index_builder_add(struct index_builder *b, const struct index_key *key, size_t order_n,
                       struct troupe_bytes value)
{
    if (b->parts[b->parts_n - 1].has_failed)
        return;
    if (key->wrong != NULL)
        fail(b, key->wrong);
    else if (order_n != index_order_n(current(b)))
        fail(b, "a row needs one value for each name in `order`");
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
        index_builder_fail(b, text);
        return true;
    }
    if (!json_scan_enter(&s, '[') || !read_element(&s, &groups) || !read_element(&s, &order) ||
        !read_element(&s, &value))
        return false;
    value = index_builder_fit(b, value);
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
            fail(b, "the worker returned invalid rows");
    }
}
