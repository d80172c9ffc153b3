/* Mutants of indexes and live queries: see ../combined/indexes/README.md. */
#ifndef TROUPE_TOOLS_SIM_MUTANTS_INDEXES_H
#define TROUPE_TOOLS_SIM_MUTANTS_INDEXES_H

#include "tools/sim/world.h"

void mutant_indexes_open(enum mutant mutant);
/* Returns whether it has executed the request instead of the ordinary store. */
bool mutant_indexes_executes(struct world *w, struct store_request *r);

#endif
