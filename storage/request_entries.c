/* The part of request.h that concerns collections. */
#include "common/base/section.h"
#include "storage/request.h"

int store__check_section(struct store_request *r, const struct store_row *row)
{
    struct section section;
    if (section_of_row(row->envelope, &section))
        return 0;
    return store__fail(r, TROUPE_EINVAL, "a row's list of collections is malformed");
}

static int check_range(struct store_request *r, struct store_range *range)
{
    range->applied = 0;
    range->entries = NULL;
    range->entries_n = 0;
    if (range->number == 0 || range->number > INT64_MAX)
        return store__fail(r, TROUPE_EINVAL, "a collection number must be nonzero and below 2^63");
    if (range->from.len > ENTRY_KEY_BYTES_MAX + 1 || range->to.len > ENTRY_KEY_BYTES_MAX + 1)
        return store__fail(r, TROUPE_EINVAL, "the bounds of a range are limited to %d bytes",
                           ENTRY_KEY_BYTES_MAX + 1);
    if (range->limit == 0 || range->limit > ENTRIES_READ_MAX)
        return store__fail(r, TROUPE_EINVAL, "a range must request 1 to %d entries",
                           ENTRIES_READ_MAX);
    return 0;
}

int store__check_entries(struct store_request *r)
{
    const struct store_entries *read = &r->u.entries;
    int rc = 0;
    if (read->ranges_n == 0 || read->ranges_n > STORE_RANGES_MAX)
        return store__fail(r, TROUPE_EINVAL, "a read must have 1 to %d ranges", STORE_RANGES_MAX);
    for (size_t i = 0; rc == 0 && i < read->ranges_n; i++)
        rc = check_range(r, &read->ranges[i]);
    return rc;
}

int store__check_reap(struct store_request *r)
{
    struct store_reap *reap = &r->u.reap;
    reap->removed_n = 0;
    reap->more = false;
    if (reap->limit == 0 || reap->limit > STORE_REAP_MAX)
        return store__fail(r, TROUPE_EINVAL, "a request must delete 1 to %d entries",
                           STORE_REAP_MAX);
    return 0;
}

bool store__lists(const struct section *section, uint64_t number)
{
    for (size_t i = 0; i < section->n; i++) {
        if (section->all[i].number == number)
            return true;
    }
    return false;
}

bool store__add_entry(struct store_request *r, struct store_range *range,
                      const struct store_entry *entry, size_t *bytes)
{
    struct store_entry copy = {.key = arena_copy(r->arena, entry->key),
                               .value = arena_copy(r->arena, entry->value),
                               .version = entry->version};
    if (range->entries_n == 0)
        range->entries = arena_alloc(r->arena, range->limit * sizeof *range->entries);
    if (range->entries == NULL || copy.key.data == NULL || copy.value.data == NULL) {
        store__fail_memory(r);
        return false;
    }
    range->entries[range->entries_n++] = copy;
    *bytes += entry->value.len;
    return range->entries_n < range->limit && *bytes < range->bytes_max;
}
