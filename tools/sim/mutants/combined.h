/* Mutants that show only when features meet in one entity: see ../combined/README.md. */
#ifndef TROUPE_TOOLS_SIM_MUTANTS_COMBINED_H
#define TROUPE_TOOLS_SIM_MUTANTS_COMBINED_H

#include "tools/sim/mutants/mutants.h"

void mutant_combined_open(enum mutant mutant);

#endif
