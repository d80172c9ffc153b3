/* Mutants that keep, rewrite or conceal commits that a failover has lost: see ../commits.h. */
#ifndef TROUPE_TOOLS_SIM_MUTANTS_BASES_H
#define TROUPE_TOOLS_SIM_MUTANTS_BASES_H

#include "tools/sim/mutants/mutants.h"

struct runtime;

void mutant_bases_open(enum mutant mutant);
/* Changes the runtime after a step. */
void mutant_bases_step(struct runtime *rt);

#endif
