/* Faults that aim at the owner of one partition: its process dies, also inside a record or while
 * rows are locked, or its machine dies. Every scenario with trails has some. */
#ifndef TROUPE_TOOLS_SIM_FAULTS_STRIKES_H
#define TROUPE_TOOLS_SIM_FAULTS_STRIKES_H

#include "tools/sim/world.h"

void strikes_open(struct world *w);
/* Draws a strike at that partition, which begins now. */
void strikes_aim(struct world *w, uint32_t partition_id);

#endif
