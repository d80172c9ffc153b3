/* Changes of the keeper that lack a safety check. See mutants.h. */
#ifndef TROUPE_TOOLS_SIM_MUTANTS_KEEPER_H
#define TROUPE_TOOLS_SIM_MUTANTS_KEEPER_H

#include "tools/sim/world.h"

/* Executes the request as the world's mutant would. False: nothing was done, as it has no part in
 * this request. */
bool mutant_keeper_executes(struct world *w, struct store_request *request);

#endif
