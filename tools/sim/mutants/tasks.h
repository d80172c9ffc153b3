/* Planted bugs in node/tasks. They work as those of product.h, which calls these. */
#ifndef TROUPE_TOOLS_SIM_MUTANTS_TASKS_H
#define TROUPE_TOOLS_SIM_MUTANTS_TASKS_H

#include "tools/sim/mutants/mutants.h"

struct entities;

void mutant_tasks_open(enum mutant mutant);
void mutant_tasks_step(struct entities *es);

#endif
