/* Checks what nodes do about commits that a failover has lost, for entities of every kind. A commit
 * is *confirmed* once its owner has accepted the store's answer and finished a collect. A save that
 * is not confirmed may be repeated on the new server.
 *
 *   1. Neither the owner nor its trail writes on top of a lost commit.
 *   2. A run that notices the failover reports each of its lost commits before it serves again.
 *      Of a version that several runs have saved, only the first must report the loss.
 *   3. A run that knows of the failover does not answer from a state that builds on a lost commit.
 *   4. After a synchronous failover, no run saves a clean entity again.
 *
 * combined/failovers.c checks by their contents that no handoff or trail brings lost steps back. */
#ifndef TROUPE_TOOLS_SIM_COMMITS_H
#define TROUPE_TOOLS_SIM_COMMITS_H

#include "tools/sim/world.h"

void commits_open(struct world *w);
void commits_close(struct world *w);
/* Notes a successful answer of the store that the run is about to accept. */
void commits_heard(struct run *run, const struct store_request *r);
/* Notes that the run is about to learn of a failover. */
void commits_noticed(const struct run *run);
/* Confirms the commits that the run has heard of, and checks its reports and requests. */
void commits_collected(struct run *run);
/* Checks a request that has taken effect. */
void commits_executed(const struct run *run, const struct store_request *r);
/* Checks a successful answer that leaves the entity's owner. */
void commits_answered(const struct run *run, const struct store_key *key);
/* Notes that the run with this number has reported a loss of the entity. */
void commits_reported(struct world *w, uint64_t run_number, const struct store_key *key);
/* Finds the commits that a failover has just lost. */
void commits_fail_over(struct world *w);

#endif
