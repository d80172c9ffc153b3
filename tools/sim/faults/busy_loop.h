/* Nodes that do not come to rest. To be woken at once is for work that is done in slices, and that
 * comes to an end. Entities that answer each other at once, again and again, are such work without
 * one: a real node goes on serving others, and wastes a processor; here time would hardly pass. */
#ifndef TROUPE_TOOLS_SIM_FAULTS_BUSY_LOOP_H
#define TROUPE_TOOLS_SIM_FAULTS_BUSY_LOOP_H

struct run;

/* After each collect. */
void busy_loop_check(struct run *run);

#endif
