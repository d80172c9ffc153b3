/* Messages of durable sends that may come a second time: see struct stray in planning.h. A new
 * owner of a partition knows nothing of those that the one before has sent. */
#include "node/entities/plans/planning.h"

struct stray *planning__new_strays(const struct entities *es)
{
    return arena_calloc(es->self->arena, es->self->config.partitions, sizeof *es->strays);
}

struct stray *planning__stray(struct entities *es, uint32_t pid)
{
    struct stray *s = &es->strays[pid];
    uint64_t epoch = es->ownership->entries[pid].epoch;
    if (s->at_ms == 0 || s->epoch != epoch)
        *s = (struct stray){epoch, es->fx->now.mono_ns / NS_PER_MS};
    return s;
}
