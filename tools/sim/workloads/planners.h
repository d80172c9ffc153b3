/* Those who have planners plan, and what must have come of all plans at the end. */
#ifndef TROUPE_TOOLS_SIM_WORKLOADS_PLANNERS_H
#define TROUPE_TOOLS_SIM_WORKLOADS_PLANNERS_H

struct world;

void planners_open(struct world *w);
void planners_close(struct world *w);
/* After the last fault: all that is planned must happen, and nothing be missing. */
void planners_settle(struct world *w);

#endif
