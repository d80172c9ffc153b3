/* Mutants of backups and rescues at the store's edge: see mutants.h. */
#ifndef TROUPE_TOOLS_SIM_MUTANTS_PAIRS_H
#define TROUPE_TOOLS_SIM_MUTANTS_PAIRS_H

#include "tools/sim/world.h"

/* Executes a request as a store without the check would. Returns whether it has. */
bool mutant_pairs_executes(struct world *w, struct store_request *request);
/* Returns whether a request is answered as done before it has reached the store. */
bool mutant_pairs_is_early(const struct world *w, const struct store_request *request);
/* Changes an answer into what a careless owner makes of it. */
void mutant_pairs_believes(const struct run *run, struct store_request *request, bool early);

#endif
