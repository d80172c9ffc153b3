/* Faults that aim at the copies of one partition: deaths of its owner and its backup, alone or
 * close together, of the process or of the machine. Every story with trails or backups has some. */
#ifndef TROUPE_SIM_CLUSTER_STRIKES_H
#define TROUPE_SIM_CLUSTER_STRIKES_H

#include "tests/sim/cluster/world.h"

void strikes_open(struct world *w);
/* Draws a strike at that partition, which begins now. */
void strikes_aim(struct world *w, uint32_t pid);

#endif
