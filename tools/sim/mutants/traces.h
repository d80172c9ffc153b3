/* Mutants that give work the wrong trace. */
#ifndef TROUPE_TOOLS_SIM_MUTANTS_TRACES_H
#define TROUPE_TOOLS_SIM_MUTANTS_TRACES_H

#include "tools/sim/mutants/mutants.h"

void mutant_traces_open(enum mutant mutant);

#endif
