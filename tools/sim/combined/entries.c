/* Compares the stored table of a member with its stored state. A row that was recovered from a
 * trail still carries some of its changes of entries. */
#include <string.h>

#include "storage/memory/database.h"
#include "tools/sim/combined/model.h"
#include "tools/sim/faults/disk.h"
#include "tools/sim/json.h"

static void put(uint32_t entries[MEMBER_KEYS], struct troupe_bytes key, struct troupe_bytes value)
{
    uint32_t i = 0;
    while (!troupe_bytes_equal(key, troupe_bytes_of(member_keys[i])))
        INVARIANT(++i < MEMBER_KEYS);
    entries[i] = value.len == 0 ? 0 : (uint32_t)sim_json_number(value);
}

static void read_table(struct world *w, uint32_t partition_id, const struct section_collection *c,
                       uint32_t entries[MEMBER_KEYS])
{
    struct store_range range = {.partition_id = partition_id,
                                .number = c->number,
                                .limit = MEMBER_KEYS,
                                .bytes_max = ENTRIES_READ_BYTES_MAX};
    struct store_request read = {.op = STORE_ENTRIES, .arena = &w->combined->scratch};
    struct section_change change;
    read.u.entries = (struct store_entries){&range, 1};
    disk_run(w, &read);
    INVARIANT(read.error == 0);
    for (size_t i = 0; i < range.entries_n; i++)
        put(entries, range.entries[i].key, range.entries[i].value);
    for (struct troupe_bytes rest = c->changes; section_next_change(&rest, &change);)
        put(entries, change.key, change.value);
}

void combined__check_stored_entries(struct world *w, const struct member *m,
                                    const struct store_row *row, const struct member_state *state)
{
    uint32_t entries[MEMBER_KEYS] = {0};
    struct section section;
    size_t n = section_of_row(row->envelope, &section) ? section.n : 0;
    for (const struct section_collection *c = section.all; c < section.all + n; c++) {
        if (!collection_is_system(c->name, c->hidden))
            read_table(w, m->key.partition_id, c, entries);
    }
    for (uint32_t i = 0; i < MEMBER_KEYS; i++) {
        if (entries[i] != state->entries[i])
            world_fail(
                w,
                "member/%s: the stored entry \"%s\" is from step %u, but the stored state of "
                "step %u expects step %u",
                m->id, member_keys[i], entries[i], state->head, state->entries[i]);
    }
}
