/* The mutants of transactions in the node. Those in the store are in groups.h. */
#ifndef TROUPE_TOOLS_SIM_MUTANTS_TRANSACTIONS_H
#define TROUPE_TOOLS_SIM_MUTANTS_TRANSACTIONS_H

#include "tools/sim/mutants/mutants.h"

void mutant_transactions_open(enum mutant mutant);

#endif
