/* Reads an entity's plans from the simulated store, wherever they are: see disk.h. */
#include "node/collections/page.h"
#include "node/plans/entity/entries.h"
#include "node/plans/entity/planning.h"
#include "tools/sim/faults/disk.h"

/* Returns 0 or an error. */
static int merge(struct world *w, uint32_t partition_id, struct page *page,
                 const struct collection *c, struct arena *arena, struct page_result *result)
{
    int rc;
    while ((rc = page_merge(page, c, arena, result)) == TROUPE_EBUSY) {
        struct store_range range = page_wanted(page, c);
        struct store_request read = {.op = STORE_ENTRIES, .arena = arena};
        range.partition_id = partition_id;
        read.u.entries = (struct store_entries){&range, 1};
        disk_run(w, &read);
        INVARIANT(read.error == 0);
        if ((rc = page_add(page, c, &range)) != 0)
            break;
    }
    return rc;
}

static int read_entries(struct world *w, uint32_t partition_id, const struct collection *c,
                        struct plans *p)
{
    uint8_t from[SYSTEM_KEY_BYTES_MAX + 1];
    size_t from_len = 0;
    int rc = 0;
    for (bool more = true; more && rc == 0;) {
        struct arena arena;
        struct page page;
        struct page_result result = {0};
        arena_init(&arena, 0, 0);
        page_init(&page, troupe_bytes(from, from_len), ENTRY_KEYS_END, ENTRIES_READ_MAX, false);
        rc = merge(w, partition_id, &page, c, &arena, &result);
        for (size_t i = 0; rc == 0 && i < result.n; i++) {
            const struct troupe_entry *entry = &result.entries[i];
            if ((rc = plans_read_entry(p, entry->key, entry->value)) != 0)
                break;
            memcpy(from, entry->key.data, entry->key.len);
            from[entry->key.len] = 0;
            from_len = entry->key.len + 1;
        }
        more = result.n == ENTRIES_READ_MAX || result.truncated;
        page_close(&page);
        arena_close(&arena);
    }
    return rc != 0 ? rc : plans_finish_reading(p);
}

int disk_read_plans(struct world *w, uint32_t partition_id, const struct store_row *row,
                    struct plans **p)
{
    struct section section;
    struct collections set;
    int rc = plans_parse(p, row->plans);
    if (rc != 0 || *p == NULL || (*p)->reading == NULL)
        return rc;
    collections_init(&set);
    rc = section_of_row(row->envelope, &section) ? collections_load(&set, &section, 0)
                                                 : TROUPE_EMALFORMED;
    if (rc == 0)
        rc = read_entries(w, partition_id,
                          collections_find(&set, troupe_bytes_of(planning__owner.name), true), *p);
    collections_close(&set);
    if (rc != 0) {
        plans_free(*p);
        *p = NULL;
    }
    return rc;
}
