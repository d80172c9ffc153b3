/* Mutants of the trail where functions of the runtime call each other: see mutants.h. */
#ifndef TROUPE_TOOLS_SIM_MUTANTS_TRAIL_H
#define TROUPE_TOOLS_SIM_MUTANTS_TRAIL_H

#include "tools/sim/mutants/mutants.h"

void mutant_trail_open(enum mutant mutant);

#endif
