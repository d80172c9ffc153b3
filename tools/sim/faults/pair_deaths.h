/* Faults that aim at the copies of one partition: deaths of its owner and its backup, alone or
 * close together, of the process or of the machine. Every story with trails or backups has some. */
#ifndef TROUPE_TOOLS_SIM_FAULTS_PAIR_DEATHS_H
#define TROUPE_TOOLS_SIM_FAULTS_PAIR_DEATHS_H

#include "tools/sim/world.h"

void strikes_open(struct world *w);
/* Draws a strike at that partition, which begins now. */
void strikes_aim(struct world *w, uint32_t pid);

#endif
