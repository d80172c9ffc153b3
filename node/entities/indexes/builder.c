/* See builder.h. */
#include "node/entities/indexes/builder.h"

#include "common/base/section.h"
#include "common/base/utf8.h"
#include "proto/json/index_order.h"
#include "proto/json/scan.h"

enum { WHY_BYTES_MAX = 300 };

/* ---- collecting ---- */

void builder_init(struct index_builder *b, const struct troupe_kind *def, struct arena *arena)
{
    memset(b, 0, offsetof(struct index_builder, rows));
    b->def = def;
    b->arena = arena;
}

static const struct troupe_index *current(const struct index_builder *b)
{
    return &b->def->indexes[b->parts_n - 1];
}

void builder_fail(struct index_builder *b, enum troupe_status status, struct troupe_bytes why)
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
    builder_fail(b, status, troupe_bytes_of(why));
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

const struct troupe_index *builder_next(struct index_builder *b)
{
    if (b->parts_n > 0)
        end_part(b);
    if (b->parts_n == b->def->indexes_n)
        return NULL;
    b->parts[b->parts_n++].from = (uint16_t)b->rows_n;
    return current(b);
}

bool builder_begin_key(const struct index_builder *b, struct troupe_bytes group,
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

void builder_add(struct index_builder *b, const struct index_key *key, size_t order_n,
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
        builder_fail(b, TROUPE_INTERNAL, text);
        return true;
    }
    if (!json_scan_enter(&s, '[') || !read_element(&s, &groups) || !read_element(&s, &order) ||
        !read_element(&s, &value))
        return false;
    s = json_scan(groups);
    bool is_list = json_scan_enter(&s, '[');
    while (is_list && json_scan_next(&s, ']') && json_scan_string(&s, b->arena, &text)) {
        if (builder_begin_key(b, text, &key))
            builder_add(b, &key, index_key_add_json(&key, order, b->arena), value);
    }
    return is_list && !s.failed;
}

void builder_read_json(struct index_builder *b, struct troupe_bytes json)
{
    struct json_scan s = json_scan(json);
    struct troupe_bytes item;
    bool has_more = json_scan_enter(&s, '[');
    while (json.len > 0 && builder_next(b) != NULL) {
        has_more = has_more && read_element(&s, &item);
        if (!has_more || !read_item(b, item))
            fail(b, TROUPE_INTERNAL, "the worker returned invalid rows");
    }
}

/* ---- the set ---- */

struct writer {
    const struct index_builder *builder;
    size_t rows_n, bytes; /* count toward the entity's limits */
    /* The part being written. Its rows begin at 1, after the place for a placeholder. */
    uint32_t revision;
    size_t n;
    struct index_row rows[1 + INDEX_SET_ROWS_MAX];
};

static bool take_new_rows(struct writer *w, uint64_t number)
{
    const struct index_builder *b = w->builder;
    for (size_t i = 0; i < b->parts_n; i++) {
        if (b->parts[i].has_failed || index_number(b->def, &b->def->indexes[i]) != number)
            continue;
        w->revision = index_revision(b->def, &b->def->indexes[i]);
        w->n = b->parts[i].n;
        memcpy(w->rows + 1, b->rows + b->parts[i].from, w->n * sizeof *w->rows);
        return true;
    }
    return false;
}

/* Takes the rows of the old part, if they fit beside the new ones. Returns whether the part had a
 * placeholder. */
static bool take_old_rows(struct writer *w, struct index_part part)
{
    bool had_placeholder = false;
    size_t n = 0;
    while (index_part_next(&part)) {
        if (index_key_is_placeholder(part.row.key))
            had_placeholder = true;
        else
            w->rows[++n] = part.row;
    }
    size_t bytes = index_rows_bytes(w->rows + 1, n);
    if (w->rows_n + n <= INDEX_ROWS_MAX && w->bytes + bytes <= INDEX_ROWS_BYTES_MAX) {
        w->rows_n += n;
        w->bytes += bytes;
        w->n = n;
        w->revision = part.revision;
    }
    return had_placeholder;
}

static uint8_t *put_part(struct writer *w, uint8_t *to, const struct registered_index *index,
                         struct troupe_bytes old_set, enum old_rows old)
{
    struct index_part part;
    bool is_stale = false;
    w->n = w->revision = 0;
    if (!take_new_rows(w, index->number) && old != OLD_ROWS_WRONG &&
        index_set_find(old_set, index->number, &part))
        is_stale = take_old_rows(w, part) || old == OLD_ROWS_STALE;
    if (!is_stale && w->revision == index->revision)
        return index_set_put(to, index->number, w->revision, w->rows + 1, w->n);
    w->rows[0] = (struct index_row){.key = w->revision == 0 ? INDEX_KEY_MISSING : INDEX_KEY_STALE};
    return index_set_put(to, index->number, w->revision, w->rows, w->n + 1);
}

struct troupe_bytes builder_make_set(const struct index_builder *b, const struct kind *k,
                                     struct troupe_bytes old_set, enum old_rows old)
{
    uint8_t set[INDEX_SET_BYTES_MAX], *to = set;
    struct writer w;
    w.builder = b;
    w.rows_n = b->rows_n;
    w.bytes = b->bytes;
    for (size_t i = 0; i < k->registered_n; i++) {
        if (!registry_is_dropping(&k->registered[i]))
            to = put_part(&w, to, &k->registered[i], old_set, old);
    }
    return arena_copy(b->arena,
                      to == set ? troupe_bytes("", 0) : troupe_bytes(set, (size_t)(to - set)));
}
