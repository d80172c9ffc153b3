/* Mutants of policies, which the combined workload must catch. */
#ifndef TROUPE_TOOLS_SIM_MUTANTS_ACCESS_H
#define TROUPE_TOOLS_SIM_MUTANTS_ACCESS_H

#include "tools/sim/mutants/mutants.h"

void mutant_access_open(enum mutant mutant);

#endif
