/* The mutants of messages in flight, of plans in entries, and of back-pressure. */
#ifndef TROUPE_TOOLS_SIM_MUTANTS_BACKLOGS_H
#define TROUPE_TOOLS_SIM_MUTANTS_BACKLOGS_H

#include "tools/sim/mutants/mutants.h"

void mutant_backlogs_open(enum mutant mutant);

#endif
