/* What an author's own check says (troupe/check.h). */
#ifndef TROUPE_TOOLS_SIM_VERDICT_H
#define TROUPE_TOOLS_SIM_VERDICT_H

struct world;

/* Runs the checks of all plug-ins on the entities as ending.c has seen them last, and on all calls.
 */
void verdict_find(struct world *w);

#endif
