/* Calls touch entities at random, so serial cache misses dominate their cost. A group of calls
 * therefore prefetches all table slots, then all entities, then all states and request ids, so that
 * the misses overlap (group prefetching; Chen et al., "Improving Hash Join Performance through
 * Prefetching", ICDE 2004). */
#include "common/base/prefetch.h"
#include "node/entities/entities_impl.h"

enum { WINDOW_PREFETCH_BYTES = 12 * PREFETCH_LINE_BYTES };

void entities_prefetch(const struct entities *es, const uint64_t *hashes, size_t n)
{
    INVARIANT(n <= PREFETCH_GROUP);
    const struct table *tables[PREFETCH_GROUP];
    const struct entity *found[PREFETCH_GROUP];
    size_t found_n = 0;
    for (size_t i = 0; i < n; i++) {
        uint32_t partition_id = name_partition(hashes[i], es->self->partition_bits);
        tables[i] = &es->partitions[partition_id];
        prefetch_line(tables[i]);
        prefetch_line(&es->ownership->entries[partition_id].state);
    }
    for (size_t i = 0; i < n; i++)
        table_prefetch(tables[i], hashes[i]);
    for (size_t i = 0; i < n; i++) {
        const struct entity *e = table_guess(tables[i], hashes[i]);
        if (e == NULL)
            continue;
        prefetch_bytes(e, sizeof *e);
        prefetch_line(e->id);
        found[found_n++] = e;
    }
    for (size_t i = 0; i < found_n; i++) {
        prefetch_bytes(found[i]->state, PREFETCH_SMALL_BYTES);
        dedup_prefetch(found[i]->dedup);
    }
    for (size_t i = 0; i < found_n; i++) {
        size_t bytes = dedup_block_bytes(found[i]->dedup);
        prefetch_bytes(found[i]->dedup,
                       bytes < WINDOW_PREFETCH_BYTES ? bytes : WINDOW_PREFETCH_BYTES);
    }
}
