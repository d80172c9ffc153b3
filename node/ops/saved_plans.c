/* See saved_plans.h. */
#include "node/ops/saved_plans.h"

#include "node/collections/page.h"
#include "node/plans/entity/entries.h"
#include "node/plans/entity/planning.h"

enum { PAGE_BYTES = 2 << 20 }; /* a page must be able to hold all entries of one task */

_Static_assert(PAGE_BYTES > TASK_DATA_BYTES_MAX + 2 * TASK_VALUE_BYTES_MAX, "a task fits a page");

/* Returns the number of the collection that has the plans, or 0. */
static uint64_t number_of(const struct store_row *row)
{
    struct section section;
    if (!envelope_has_section(row->envelope) || !section_of_row(row->envelope, &section))
        return 0;
    for (const struct section_collection *c = section.all; c < section.all + section.n; c++)
        if (c->hidden && troupe_bytes_equal(c->name, troupe_bytes_of(planning__owner.name)))
            return c->number;
    return 0;
}

struct plans_summary saved_plans_summary(const struct store_row *row)
{
    struct plans_summary summary = {0};
    struct plans *p = NULL;
    if (number_of(row) != 0 && plans_parse(&p, row->plans) == 0 && p != NULL && p->in_entries)
        summary = plans_summarize(p);
    plans_free(p);
    return summary;
}

bool saved_plans_is_position(size_t len)
{
    return len <= SYSTEM_KEY_BYTES_MAX + 1;
}

void saved_plans_ask(struct saved_entries *page, store_partition_id partition_id,
                     const struct store_row *row, struct troupe_bytes from,
                     struct store_request *request)
{
    *page = (struct saved_entries){.row = row,
                                   .range = {.partition_id = partition_id,
                                             .number = number_of(row),
                                             .from = from.len == 0 ? troupe_bytes("", 0) : from,
                                             .to = ENTRY_KEYS_END,
                                             .limit = ENTRIES_READ_MAX,
                                             .bytes_max = PAGE_BYTES}};
    request->u.entries = (struct store_entries){&page->range, 1};
}

/* Notes that the page ends with this key. If that is a part of a task, the next page begins with
 * the task's first part. Returns 0 or TROUPE_ENOMEM. */
static int end_at(struct saved_entries *page, struct troupe_bytes key, struct arena *arena)
{
    page->next = arena_copy(arena, key);
    if (page->next.data == NULL)
        return TROUPE_ENOMEM;
    size_t serial_len = strcspn((const char *)page->next.data, "io");
    page->next.len = serial_len < key.len ? serial_len : key.len + 1; /* with the copy's NUL */
    return 0;
}

static int read_stored(struct saved_entries *page, struct arena *arena, struct plans *p)
{
    const struct store_range *r = &page->range;
    size_t bytes = 0;
    for (size_t i = 0; i < r->entries_n; i++) {
        int rc = plans_read_entry(p, r->entries[i].key, r->entries[i].value);
        if (rc != 0)
            return rc;
        bytes += r->entries[i].value.len;
    }
    bool more = r->entries_n == r->limit || bytes >= r->bytes_max;
    return more ? end_at(page, r->entries[r->entries_n - 1].key, arena) : 0;
}

/* For a row with changes that the store has not applied yet. */
static int read_merged(struct saved_entries *page, const struct collection *c, struct arena *arena,
                       struct plans *p)
{
    struct page merged;
    struct page_result out = {0};
    page_init(&merged, page->range.from, ENTRY_KEYS_END, ENTRIES_READ_MAX, false);
    int rc = page_add(&merged, c, &page->range);
    rc = rc != 0 ? rc : page_merge(&merged, c, arena, &out);
    bool is_cut = rc == TROUPE_EBUSY; /* where the store's answer ends */
    rc = is_cut ? 0 : rc;
    for (size_t i = 0; rc == 0 && i < out.n; i++)
        rc = plans_read_entry(p, out.entries[i].key, out.entries[i].value);
    struct troupe_bytes last = out.n == 0 ? merged.last : out.entries[out.n - 1].key;
    if (is_cut && entry_key_compare(merged.last, last) > 0)
        last = merged.last;
    if (rc == 0 && (is_cut || out.truncated || out.n == ENTRIES_READ_MAX))
        rc = end_at(page, last, arena);
    page_close(&merged);
    return rc;
}

static int read_entries(struct saved_entries *page, struct arena *arena, struct plans *p)
{
    struct section section;
    struct collections all;
    collections_init(&all);
    int rc = section_of_row(page->row->envelope, &section) ? collections_load(&all, &section, 0)
                                                           : TROUPE_EMALFORMED;
    if (rc == 0) {
        const struct collection *c =
            collections_find(&all, troupe_bytes_of(planning__owner.name), true);
        rc = page->range.applied >= c->head ? read_stored(page, arena, p)
                                            : read_merged(page, c, arena, p);
    }
    collections_close(&all);
    return rc;
}

bool saved_plans_read(const struct store_row *row, struct saved_entries *page, struct arena *arena,
                      struct plans **p)
{
    int rc = plans_parse(p, row->plans);
    if (rc == 0 && page->row == row)
        rc = read_entries(page, arena, *p);
    return rc != TROUPE_ENOMEM;
}
