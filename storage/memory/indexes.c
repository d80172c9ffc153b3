/* The index rows; see indexes.h. An item's version is the entity's partition id. Its value is the
 * lengths of the key and the id, the key, and the row's value. */
#include "storage/memory/indexes.h"

#include "common/base/index_set.h"
#include "common/base/invariant.h"
#include "common/base/little_endian.h"
#include "common/base/name.h"
#include "storage/request.h"

enum { PATH_BYTES = ENTRY_SEQ_BYTES + 2 * INDEX_KEY_BYTES_MAX + 2 + NAME_ID_BYTES_MAX + 1 };

bool stored_indexes_clone(const struct stored_indexes *from, struct stored_indexes *to)
{
    *to = (struct stored_indexes){.commits = from->commits};
    return tree_clone(&from->rows, &to->rows) && tree_clone(&from->sets, &to->sets) &&
           tree_clone(&from->states, &to->states) && tree_clone(&from->log, &to->log);
}

void stored_indexes_close(struct stored_indexes *x)
{
    tree_close(&x->rows);
    tree_close(&x->sets);
    tree_close(&x->states);
    tree_close(&x->log);
}

void stored_indexes_finish(struct stored_indexes *x, bool commit)
{
    x->commits += commit && x->log.staged != NULL;
    tree_finish(&x->rows, commit);
    tree_finish(&x->sets, commit);
    tree_finish(&x->states, commit);
    tree_finish(&x->log, commit);
}

/* The key is escaped and terminated, so that paths sort by (number, key, id). */
static struct troupe_bytes row_path(uint8_t path[PATH_BYTES], uint64_t number,
                                    struct troupe_bytes key, struct troupe_bytes id)
{
    uint8_t *to = path + entry_seq_key(number, path).len;
    for (size_t i = 0; i < key.len; i++) {
        *to++ = key.data[i];
        if (key.data[i] == 0)
            *to++ = UINT8_MAX;
    }
    to = put_bytes(put_number(to, 0, 2), id);
    return troupe_bytes(path, (size_t)(to - path));
}

/* ---- writing ---- */

static bool stage_row(struct stored_indexes *x, const struct store_key *key,
                      const struct index_part *part, bool removed)
{
    uint8_t path[PATH_BYTES], value[4 + INDEX_KEY_BYTES_MAX + INDEX_VALUE_BYTES_MAX];
    uint8_t *end = put_number(put_number(value, part->row.key.len, 2), key->id.len, 2);
    end = put_bytes(put_bytes(end, part->row.key), part->row.value);
    struct section_change change = {.key = row_path(path, part->number, part->row.key, key->id),
                                    .value = troupe_bytes(value, (size_t)(end - value)),
                                    .version = key->partition_id,
                                    .removed = removed};
    return tree_stage(&x->rows, &change) && index_log_stage(x, part->number, part->row.key);
}

/* Removes those `rows` whose keys `other` lacks, or writes those that differ from `other`. */
static bool stage_difference(struct stored_indexes *x, const struct store_key *key,
                             struct troupe_bytes rows, struct troupe_bytes other, bool removes)
{
    for (struct index_part part = {0}; store__next_index_row(&rows, &part);) {
        struct troupe_bytes value;
        bool stays = store__find_index_row(other, part.number, part.row.key, &value) &&
                     (removes || troupe_bytes_equal(value, part.row.value));
        if (!stays && !stage_row(x, key, &part, removes))
            return false;
    }
    return true;
}

bool stored_indexes_stage(struct stored_indexes *x, const struct store_key *key,
                          struct troupe_bytes set)
{
    uint8_t path[PATH_BYTES];
    struct section_change change = {.key = row_path(path, key->partition_id, key->kind, key->id),
                                    .value = set,
                                    .removed = set.len == 0};
    const struct tree_item *item = tree_find(&x->sets, change.key);
    struct troupe_bytes was = item == NULL ? troupe_bytes("", 0) : tree_value(item);
    return troupe_bytes_equal(was, set) ||
           (stage_difference(x, key, was, set, true) && stage_difference(x, key, set, was, false) &&
            tree_stage(&x->sets, &change));
}

void stored_indexes_put(struct stored_indexes *x, const struct store_row *row)
{
    bool staged = stored_indexes_stage(x, &row->key, store__index_set(row));
    INVARIANT(staged);
    stored_indexes_finish(x, true);
}

/* ---- reading ---- */

/* An iteration over the rows strictly between two ends. */
struct walk {
    uint64_t number;
    bool reverse;
    struct store_page_row ends[2];
    store_partition_id partition_id; /* of the last row */
};

static const struct store_page_row *next_row(const struct stored_indexes *x, struct walk *w)
{
    uint8_t low[PATH_BYTES], high[PATH_BYTES];
    struct troupe_bytes from = row_path(low, w->number, w->ends[0].key, w->ends[0].id);
    low[from.len++] = 0;
    const struct tree_item *item = tree_first(
        &x->rows, from, row_path(high, w->number, w->ends[1].key, w->ends[1].id), w->reverse);
    if (item == NULL)
        return NULL;
    struct store_page_row *row = &w->ends[w->reverse];
    row->value = tree_value(item);
    size_t key_len = take_number(&row->value, 2), id_len = take_number(&row->value, 2);
    row->key = take_bytes(&row->value, key_len);
    row->id = troupe_bytes(item->bytes + item->key_len - id_len, id_len);
    w->partition_id = item->version;
    return row;
}

static struct walk walk_placeholders(uint64_t number, struct troupe_bytes key)
{
    const char *next = troupe_bytes_equal(key, INDEX_KEY_FAILED) ? "\xff\0" : "\0\0";
    return (struct walk){.number = number,
                         .ends = {{.key = key}, {.key = troupe_bytes(next, key.len + 1)}}};
}

uint32_t stored_indexes_count(const struct stored_indexes *x, uint64_t number,
                              struct troupe_bytes placeholder, uint32_t limit)
{
    struct walk w = walk_placeholders(number, placeholder);
    uint32_t n = 0;
    while (n < limit && next_row(x, &w) != NULL)
        n++;
    return n;
}

int stored_indexes_query(const struct stored_indexes *x, struct store_request *r)
{
    for (size_t i = 0; r->error == 0 && i < r->u.query.pages_n; i++) {
        struct store_page *page = &r->u.query.pages[i];
        struct walk w = {.number = page->number, .reverse = page->reverse};
        size_t bytes = 0;
        store__page_ends(page, w.ends);
        index_states_describe(x, page);
        for (const struct store_page_row *row; (row = next_row(x, &w)) != NULL;) {
            if (!store__add_page_row(r, page, row, &bytes))
                break;
        }
    }
    return r->error;
}

int stored_indexes_scan(const struct stored_indexes *x, struct store_request *r)
{
    const struct store_index_scan *scan = &r->u.index_scan;
    struct walk w = walk_placeholders(scan->number, store__scanned_key(scan));
    size_t examined_n = 0;
    w.ends[0].id = scan->after.id;
    for (const struct store_page_row *row; (row = next_row(x, &w)) != NULL;) {
        if (!store__add_scanned(r, w.partition_id, row->id, false, &examined_n))
            break;
    }
    return r->error;
}
