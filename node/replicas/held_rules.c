/* The rules by which a backup confirms and frees (docs/internals/ownership.md). Each decision is a
 * function of its own, so that the simulator can show what goes wrong without it. */
#include "node/replicas/held_impl.h"

/* A row names a run. Claims do not wait for a later run of that name, so what it confirmed in the
 * earlier one's place would count for nothing. */
bool held__is_for_this_run(const struct held *h, uint64_t to_generation)
{
    return to_generation != 0 && to_generation == h->self->generation;
}

bool held__is_sealed(const struct held *h, uint32_t pid, uint64_t epoch)
{
    return h->state->stopping || epoch <= h->state->partitions[pid].sealed;
}

bool held__is_overtaken(const struct held *h, uint32_t pid, uint64_t epoch)
{
    for (const struct backup_partition *g = h->state->partitions[pid].epochs; g != NULL;
         g = g->next) {
        if (g->epoch > epoch && g->count > 0)
            return true;
    }
    return epoch < h->ownership->entries[pid].sure;
}

bool held__is_saved(uint64_t version, uint64_t saved)
{
    return version <= saved;
}
