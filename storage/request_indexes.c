/* The part of request.h that concerns indexes. */
#include "common/base/index_set.h"
#include "common/base/name.h"
#include "common/base/section.h"
#include "storage/request.h"

struct troupe_bytes store__index_set(const struct store_row *row)
{
    struct envelope parts;
    bool found = envelope_has_index_set(row->envelope) && envelope_read(row->envelope, &parts);
    return found ? parts.index_set : troupe_bytes("", 0);
}

bool store__next_index_row(struct troupe_bytes *set, struct index_part *part)
{
    while (!index_part_next(part)) {
        if (!index_set_next(set, part))
            return false;
    }
    return true;
}

bool store__find_index_row(struct troupe_bytes set, uint64_t number, struct troupe_bytes key,
                           struct troupe_bytes *value)
{
    struct index_part part;
    for (bool found = index_set_find(set, number, &part); found && index_part_next(&part);) {
        *value = part.row.value;
        if (troupe_bytes_equal(part.row.key, key))
            return true;
    }
    return false;
}

/* ---- validation ---- */

int store__check_index_set(struct store_request *r, const struct store_row *row)
{
    struct troupe_bytes set = store__index_set(row);
    if (set.len == 0 || !index_set_is_valid(set))
        return store__fail(r, TROUPE_EINVAL, "a row's index set is malformed");
    if (row->deleted)
        return store__fail(r, TROUPE_EINVAL, "a deleted row must not have an index set");
    return 0;
}

static int check_number(struct store_request *r, uint64_t number)
{
    if (number == 0 || number > INT64_MAX)
        return store__fail(r, TROUPE_EINVAL, "an index number must be nonzero and below 2^63");
    return 0;
}

static int check_build(struct store_request *r, uint32_t build)
{
    if (build == 0 || build > INT32_MAX)
        return store__fail(r, TROUPE_EINVAL, "an index build must be nonzero and below 2^31");
    return 0;
}

static int check_cursor_id(struct store_request *r, struct troupe_bytes id)
{
    const char *why;
    return id.len > 0 && name_check_id(id, &why) != 0 ? store__fail(r, TROUPE_EINVAL, "%s", why)
                                                      : 0;
}

static int check_changes(struct store_request *r)
{
    const struct store_kinds *k = &r->u.kinds;
    for (size_t i = 0; i < k->indexes_n; i++) {
        const struct store_index_change *change = &k->indexes[i];
        if (change->action > STORE_INDEX_REMOVE)
            return store__fail(r, TROUPE_EINVAL,
                               "an index action must be build, refresh or remove");
        if (check_number(r, change->number) != 0 ||
            (change->action != STORE_INDEX_REMOVE && check_build(r, change->build) != 0))
            return r->error;
        for (size_t earlier = 0; earlier < i; earlier++) {
            if (k->indexes[earlier].number == change->number)
                return store__fail(r, TROUPE_EINVAL, "two changes are for the same index");
        }
    }
    return 0;
}

static bool is_bound(struct troupe_bytes key)
{
    return !index_key_is_placeholder(key) && key.len <= INDEX_KEY_BYTES_MAX;
}

static int check_page(struct store_request *r, struct store_page *page)
{
    page->rows = NULL;
    page->rows_n = 0;
    page->more = page->incomplete = page->stale = false;
    if (!is_bound(page->from) || !is_bound(page->to) || page->after_key.len > INDEX_KEY_BYTES_MAX)
        return store__fail(r, TROUPE_EINVAL, "the bounds of a page must have 2 to %d bytes",
                           INDEX_KEY_BYTES_MAX);
    if (page->limit == 0 || page->limit > STORE_PAGE_ROWS_MAX || page->bytes_max == 0 ||
        page->bytes_max > STORE_PAGE_BYTES_MAX)
        return store__fail(r, TROUPE_EINVAL, "a page must request 1 to %d rows and 1 to %d bytes",
                           STORE_PAGE_ROWS_MAX, STORE_PAGE_BYTES_MAX);
    return check_number(r, page->number) != 0 ? r->error : check_cursor_id(r, page->after_id);
}

static int check_query(struct store_request *r)
{
    const struct store_query *query = &r->u.query;
    int rc = 0;
    if (query->pages_n == 0 || query->pages_n > STORE_QUERIES_MAX)
        return store__fail(r, TROUPE_EINVAL, "a query must have 1 to %d pages", STORE_QUERIES_MAX);
    for (size_t i = 0; rc == 0 && i < query->pages_n; i++)
        rc = check_page(r, &query->pages[i]);
    return rc;
}

static int check_scan(struct store_request *r)
{
    struct store_index_scan *scan = &r->u.index_scan;
    const char *why;
    scan->keys = NULL;
    scan->keys_n = 0;
    scan->more = false;
    if (scan->what > STORE_SCAN_FAILED)
        return store__fail(r, TROUPE_EINVAL, "a scan must be for a kind or for placeholders");
    if (scan->rows_max == 0 || scan->rows_max > STORE_LIST_MAX ||
        scan->partition_ids_n > STORE_RECENT_MAX)
        return store__fail(r, TROUPE_EINVAL,
                           "expected at most %d partitions and 1 to %d rows per request",
                           STORE_RECENT_MAX, STORE_LIST_MAX);
    if (name_check_kind(scan->kind, &why) != 0)
        return store__fail(r, TROUPE_EINVAL, "%s", why);
    if (check_cursor_id(r, scan->after.id) != 0)
        return r->error;
    if (scan->what != STORE_SCAN_KIND)
        return check_number(r, scan->number);
    if (scan->after.id.len > 0 &&
        (scan->partition_ids_n == 0 || scan->after.partition_id != scan->partition_ids[0]))
        return store__fail(r, TROUPE_EINVAL, "the cursor row must be in the first partition");
    return store__check_partition_ids(r, scan->partition_ids, scan->partition_ids_n);
}

static int check_built(struct store_request *r)
{
    const struct store_index_built *built = &r->u.index_built;
    if (built->partition_ids_n == 0 || built->partition_ids_n > STORE_PARTITION_IDS_MAX)
        return store__fail(r, TROUPE_EINVAL, "expected 1 to %d partitions",
                           STORE_PARTITION_IDS_MAX);
    for (size_t i = 0; i < built->partition_ids_n; i++) {
        if (built->epochs[i] > INT64_MAX)
            return store__fail(r, TROUPE_EINVAL, "epochs and versions must be below 2^63");
    }
    if (check_number(r, built->number) != 0 || check_build(r, built->build) != 0)
        return r->error;
    return store__check_partition_ids(r, built->partition_ids, built->partition_ids_n);
}

int store__check_indexes(struct store_request *r)
{
    switch (r->op) {
    case STORE_KINDS:
        return check_changes(r);
    case STORE_QUERY:
        return check_query(r);
    case STORE_INDEX_SCAN:
        return check_scan(r);
    case STORE_INDEX_BUILT:
        return check_built(r);
    case STORE_INDEX_CHANGES:
        r->u.index_changes = (struct store_index_changes){.seen = r->u.index_changes.seen};
        return 0;
    case STORE_INDEX_TRIM:
        r->u.index_trim.more = false;
        return r->u.index_trim.seen.len > 0
                   ? 0
                   : store__fail(r, TROUPE_EINVAL, "trimming the change log requires a cursor");
    default:
        r->u.index_states = (struct store_index_states){0};
        return 0;
    }
}

/* ---- results ---- */

void store__page_ends(const struct store_page *page, struct store_page_row ends[2])
{
    struct store_page_row cursor = {.key = page->after_key, .id = page->after_id};
    ends[0] = (struct store_page_row){.key = page->from, .id = troupe_bytes("", 0)};
    ends[1] = (struct store_page_row){.key = page->to, .id = troupe_bytes("", 0)};
    if (cursor.id.len > 0 &&
        (entry_key_compare(cursor.key, ends[page->reverse].key) < 0) == page->reverse)
        ends[page->reverse] = cursor;
}

bool store__add_page_row(struct store_request *r, struct store_page *page,
                         const struct store_page_row *row, size_t *bytes)
{
    *bytes += row->id.len + row->value.len;
    page->more = page->rows_n == page->limit || (page->rows_n > 0 && *bytes > page->bytes_max);
    if (page->more)
        return false;
    struct store_page_row copy = {.key = arena_copy(r->arena, row->key),
                                  .id = arena_copy(r->arena, row->id),
                                  .value = arena_copy(r->arena, row->value)};
    if (page->rows_n == 0)
        page->rows = arena_alloc(r->arena, page->limit * sizeof *page->rows);
    if (page->rows == NULL || copy.key.data == NULL || copy.id.data == NULL ||
        copy.value.data == NULL) {
        store__fail_memory(r);
        return false;
    }
    page->rows[page->rows_n++] = copy;
    return true;
}

bool store__add_scanned(struct store_request *r, store_partition_id partition_id,
                        struct troupe_bytes id, bool deleted, size_t *examined_n)
{
    struct store_index_scan *scan = &r->u.index_scan;
    scan->more = *examined_n == scan->rows_max;
    if (scan->more)
        return false;
    if ((*examined_n)++ == 0)
        scan->keys = arena_alloc(r->arena, scan->rows_max * sizeof *scan->keys);
    scan->last = (struct store_key){
        .partition_id = partition_id, .kind = scan->kind, .id = arena_copy(r->arena, id)};
    if (scan->keys == NULL || scan->last.id.data == NULL) {
        store__fail_memory(r);
        return false;
    }
    if (!deleted)
        scan->keys[scan->keys_n++] = scan->last;
    return true;
}

int store__read_pending(struct store_request *r, struct store_index_state *state,
                        struct troupe_bytes bitmap)
{
    state->pending = arena_alloc(r->arena, (bitmap.len * 8 + 1) * sizeof *state->pending);
    if (state->pending == NULL)
        return store__fail_memory(r);
    for (store_partition_id partition_id = 0; partition_id < bitmap.len * 8; partition_id++) {
        if ((bitmap.data[partition_id / 8] >> partition_id % 8 & 1) != 0)
            state->pending[state->pending_n++] = partition_id;
    }
    return 0;
}

bool store__count_changes(struct store_request *r, uint64_t counter, uint64_t *seen)
{
    struct store_index_changes *changes = &r->u.index_changes;
    uint8_t now[ENTRY_SEQ_BYTES];
    changes->now = arena_copy(r->arena, entry_seq_key(counter, now));
    if (changes->now.data == NULL)
        store__fail_memory(r);
    *seen = entry_key_seq(changes->seen);
    changes->all = *seen > counter;
    return r->error == 0 && changes->seen.len > 0 && *seen < counter;
}

struct troupe_bytes store__scanned_key(const struct store_index_scan *scan)
{
    if (scan->what == STORE_SCAN_FAILED)
        return INDEX_KEY_FAILED;
    return scan->what == STORE_SCAN_STALE ? INDEX_KEY_STALE : INDEX_KEY_MISSING;
}
