/* Clients whose entities are deleted and crash. */
#ifndef TROUPE_TOOLS_SIM_WORKLOADS_SLATE_CLIENTS_H
#define TROUPE_TOOLS_SIM_WORKLOADS_SLATE_CLIENTS_H

struct world;

void slate_clients_open(struct world *w);
void slate_clients_close(struct world *w);

#endif
