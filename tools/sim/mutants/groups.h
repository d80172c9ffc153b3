/* The mutants of TRANSACT, by which the store writes groups of rows. */
#ifndef TROUPE_TOOLS_SIM_MUTANTS_GROUPS_H
#define TROUPE_TOOLS_SIM_MUTANTS_GROUPS_H

#include "tools/sim/world.h"

void mutant_groups_open(enum mutant mutant);
/* Executes a TRANSACT as a broken store would. Returns false if the real store is to do it. */
bool mutant_groups_executes(struct world *w, struct store_request *request);
/* Changes the outcomes of a TRANSACT to what a careless node would make of them. */
void mutant_groups_believes(struct store_request *request);

#endif
