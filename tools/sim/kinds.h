/* The kinds that simulated nodes run. */
#ifndef TROUPE_TOOLS_SIM_KINDS_H
#define TROUPE_TOOLS_SIM_KINDS_H

#include "node/runtime/runtime.h"

enum { SIM_KINDS = 7, SIM_KINDS_FEW = 6 };

/* Each list has one more at its end, for scenarios with GROUP_KEEPERS. */
extern const struct troupe_kind *const sim_kinds[SIM_KINDS + 1];
/* Without one: for each of the two that most calls are for. */
extern const struct troupe_kind *const sim_kinds_few[2][SIM_KINDS_FEW + 1];

/* Adds a kind to a node's configuration. The new list is in the arena. */
void sim_kinds_add(struct arena *arena, struct runtime_config *config,
                   const struct troupe_kind *kind);

#endif
