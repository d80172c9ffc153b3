/* Clients that watch topics and read views. */
#ifndef TROUPE_TOOLS_SIM_WORKLOADS_AUDIENCE_H
#define TROUPE_TOOLS_SIM_WORKLOADS_AUDIENCE_H

struct world;

void audience_open(struct world *w);
void audience_close(struct world *w);
/* All is calm: whoever watches has to see the last number soon. */
void audience_settle(struct world *w);

#endif
