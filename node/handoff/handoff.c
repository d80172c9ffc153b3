/* The batches on their way out: their phases, and what others may see of them. */
#include <stdlib.h>

#include "node/handoff/handoff_impl.h"

static const struct sm_state phases[] = {
    [HANDOFF_IDLE] = {"idle", SM_TO(HANDOFF_FREEZING)},
    [HANDOFF_FREEZING] = {"freezing", SM_TO(HANDOFF_STREAMING) | SM_TO(HANDOFF_IDLE)},
    [HANDOFF_STREAMING] = {"streaming", SM_TO(HANDOFF_COMMITTING) | SM_TO(HANDOFF_KEEPING) |
                                            SM_TO(HANDOFF_IDLE)},
    [HANDOFF_COMMITTING] = {"committing", SM_TO(HANDOFF_COMMITTING) | SM_TO(HANDOFF_TELLING) |
                                              SM_TO(HANDOFF_KEEPING) | SM_TO(HANDOFF_IDLE)},
    [HANDOFF_TELLING] = {"telling", SM_TO(HANDOFF_IDLE)},
    [HANDOFF_KEEPING] = {"keeping", SM_TO(HANDOFF_IDLE)},
};

void handoff__move(struct handoff *h, enum handoff_phase phase)
{
    h->phase = (enum handoff_phase)sm_move(phases, h->phase, phase);
    INVARIANT(h->phase == HANDOFF_IDLE || h->moves_n > 0);
}

const char *handoff_phase_name(enum handoff_phase phase)
{
    return phases[phase].name;
}

void handoff_init(struct handoffs *hs)
{
    for (uint32_t i = 0; i < HANDOFFS_MAX; i++)
        slot_init(&hs->commits[i], handoff__commit_done, hs);
    for (uint32_t i = 0; i < INCOMING_MAX; i++)
        hs->in[i].node = NODE_NONE;
}

void handoff_close(struct handoffs *hs)
{
    for (uint32_t i = 0; i < HANDOFFS_MAX; i++)
        arena_close(&hs->commits[i].arena);
    for (uint32_t i = 0; i < INCOMING_MAX; i++)
        free(hs->in[i].partition_ids);
}

bool handoff_is_out(const struct handoffs *hs)
{
    for (uint32_t i = 0; i < HANDOFFS_MAX; i++) {
        if (hs->out[i].phase != HANDOFF_IDLE)
            return true;
    }
    return false;
}

const struct handoff *handoff_at(const struct handoffs *hs, uint32_t i)
{
    return &hs->out[i];
}

const struct handoff_totals *handoff_totals(const struct handoffs *hs)
{
    return &hs->totals;
}
