/* Mutants of trails and backups where functions of the runtime call each other: see mutants.h. */
#ifndef TROUPE_TOOLS_SIM_MUTANTS_COPIES_H
#define TROUPE_TOOLS_SIM_MUTANTS_COPIES_H

#include "tools/sim/mutants/mutants.h"

void mutant_copies_open(enum mutant mutant);

#endif
