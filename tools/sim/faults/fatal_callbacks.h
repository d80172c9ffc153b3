/* Entities whose callbacks end the process of their node. See fatal_callbacks.c. */
#ifndef TROUPE_TOOLS_SIM_FAULTS_FATAL_CALLBACKS_H
#define TROUPE_TOOLS_SIM_FAULTS_FATAL_CALLBACKS_H

#include <stdbool.h>

struct run;
struct store_request;
struct world;

void traps_open(struct world *w);
void traps_close(struct world *w);
/* After callbacks may have run: whether one of them has ended the process. Its guardian starts it
 * again soon. */
bool traps_spring(struct run *run);
/* A registration leaves: it tells how the run before has died … */
void traps_tell(struct run *run, struct store_request *request);
/* … which is known when it was answered. */
void traps_told(struct run *run, const struct store_request *request);
/* A request is about to take effect in the store, and has. */
void traps_before(struct world *w, const struct store_request *request);
void traps_after(struct world *w, const struct store_request *request);

/* The mutant: the store is told by itself, when the next run serves already. */
void traps_tell_late(struct world *w, const struct store_request *request);

#endif
