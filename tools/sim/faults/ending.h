/* The end of a scenario of an author's kinds: the faults are over, and the cluster has healed. */
#ifndef TROUPE_TOOLS_SIM_FAULTS_ENDING_H
#define TROUPE_TOOLS_SIM_FAULTS_ENDING_H

struct world;

/* Lets the clients finish, waits until no entity changes any more and no message between them is
 * tried again, stops all nodes in order and starts them again, loads every entity, and compares:
 * nothing may have changed by that. Then the author's checks run (verdict.h). */
void ending_tell(struct world *w);

#endif
