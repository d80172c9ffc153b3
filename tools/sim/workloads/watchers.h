/* Clients that watch topics and read views. */
#ifndef TROUPE_TOOLS_SIM_WORKLOADS_WATCHERS_H
#define TROUPE_TOOLS_SIM_WORKLOADS_WATCHERS_H

struct world;

void watchers_open(struct world *w);
void watchers_close(struct world *w);
/* All is calm: whoever watches has to see the last number soon. */
void watchers_settle(struct world *w);

#endif
