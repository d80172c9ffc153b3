/* Mutants of the history: see ../combined/history.h. */
#ifndef TROUPE_TOOLS_SIM_MUTANTS_HISTORY_H
#define TROUPE_TOOLS_SIM_MUTANTS_HISTORY_H

#include "tools/sim/mutants/mutants.h"

void mutant_history_open(enum mutant mutant);

#endif
