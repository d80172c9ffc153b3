/* Checks availability during a network cut, in a cluster without other faults. The workloads keep
 * running, so their checks cover the cut too. */
#ifndef TROUPE_TOOLS_SIM_FAULTS_LASTING_CUTS_H
#define TROUPE_TOOLS_SIM_FAULTS_LASTING_CUTS_H

struct world;

/* Cuts one link, or splits the cluster, in one or both directions. After 5 s, every node must
 * answer calls, except that up to half of a split cluster may refuse them as cut off. Transactions
 * must commit, too. Heals the network before it returns. */
void lasting_cuts_run(struct world *w);

#endif
