/* Requests of the store that go wrong by their kind, while all others do well: loads that are
 * answered after seconds, transfers whose outcome is unknown. What strikes all of them alike
 * (disk.c) soon costs a node its lease, and hides what comes after. */
#ifndef TROUPE_TOOLS_SIM_FAULTS_STORE_FAULTS_H
#define TROUPE_TOOLS_SIM_FAULTS_STORE_FAULTS_H

#include "tools/sim/world.h"

/* A fault begins: some kinds of requests are in doubt for a while. */
void doubts_begin(struct world *w);
void doubts_end(struct world *w, void *data);
/* Whether this one is to be given up by its caller before its answer comes. */
bool doubts_about(struct world *w, enum store_op op);
/* How much longer than usual its answer takes. */
uint64_t doubts_delay_ns(struct world *w, enum store_op op);
/* Now and then has a run die as it sends a change of keepers. Returns how much later that takes
 * effect: the partition may have another owner by then. */
uint64_t doubts_strand_ns(struct run *run, const struct store_request *request);
/* Now and then kills the node of another run's row in a TRANSACT, and returns that row. The request
 * is to take effect just after the next claim of the row's partition. */
const struct store_row *doubts_await_claim(struct world *w, const struct store_request *request);

#endif
