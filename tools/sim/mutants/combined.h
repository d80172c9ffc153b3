/* Mutants that show only when features meet in one entity: see ../combined/README.md. */
#ifndef TROUPE_TOOLS_SIM_MUTANTS_COMBINED_H
#define TROUPE_TOOLS_SIM_MUTANTS_COMBINED_H

#include "storage/store.h"
#include "tools/sim/mutants/mutants.h"

void mutant_combined_open(enum mutant mutant);
/* Changes a request just before the store executes it. */
void mutant_combined_executes(struct store_request *request);

#endif
