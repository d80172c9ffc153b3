/* Mutants of trails and backups where functions of the runtime call each other: see mutants.h. */
#ifndef TROUPE_SIM_CLUSTER_MUTANT_COPIES_H
#define TROUPE_SIM_CLUSTER_MUTANT_COPIES_H

#include "tests/sim/cluster/mutants.h"

void mutant_copies_open(enum mutant mutant);

#endif
