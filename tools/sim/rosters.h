/* Checks the partial answers of renewals (node/ownership/roster.h), and plants their mutants:
 *
 *   1. After a renewal that a node accepts, its active runs are those that the store had.
 *   2. A merged roster differs from the store's digest only after a failover.
 *   3. A node evicts only a run whose row was in its last answer. Without a proof of that run's
 *      end, it must also have read the row unchanged for a TTL. */
#ifndef TROUPE_TOOLS_SIM_ROSTERS_H
#define TROUPE_TOOLS_SIM_ROSTERS_H

#include "storage/store.h"

struct run;
struct run_roster;

/* Begins the checks of a new run. The caller frees the result. */
struct run_roster *rosters_start(const struct run *run);
/* Notes the store's rows, right after the store has executed a request that the run waits for. */
void rosters_executed(struct run *run, const struct store_request *request);

#endif
