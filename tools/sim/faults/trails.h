/* The trails of runs. A process that has ended is recovered by its guardian: the product's
 * redo (node/trail/redo.h) writes the trail over the same bad way to the store that the run
 * had, and the node's next run starts only after that. A machine that dies takes its trail along,
 * also in the middle of a crash recovery. */
#ifndef TROUPE_TOOLS_SIM_FAULTS_TRAILS_H
#define TROUPE_TOOLS_SIM_FAULTS_TRAILS_H

#include "tools/sim/world.h"

/* Gives a run that is about to start its trail, in scenarios that have trails. */
void trails_make(struct run *run, struct runtime_config *config);
/* Takes the trail as it is now: whatever the run does to it later, it does after its death. */
void trails_freeze(struct run *run);
/* Begins the crash recovery of a run whose process has just ended. */
void trails_recover(struct run *run);
/* Ends the crash recovery that is under way on a machine which dies. */
void trails_abandon(struct node *n);
/* Takes the store's answer to a request of the crash recovery. */
void trails_answer(struct run *run, struct store_request *request);
bool trails_is_pending(const struct run *run);
/* Returns whether the recovery of the partition's last owner died while it held partitions, or
 * has ended before a failover, which can restore its holds. */
bool trails_died_holding(const struct world *w, uint32_t partition_id);
/* Notes a request of the run, or of its recovery, that the store has committed. */
void trails_committed(const struct run *run, const struct store_request *r);
/* Returns why the partition, which is claimed from that run, may lack what the run has
 * acknowledged from memory. */
enum loss trails_loss(const struct run *run, uint32_t partition_id, bool impatient);
/* Frees what is kept of the run, at the end of the scenario. */
void trails_free(struct run *run);

#endif
