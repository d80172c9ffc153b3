/* Between the nodes and the store: what disk.c shares with mutants/store.c. */
#ifndef TROUPE_TOOLS_SIM_FAULTS_DISK_H
#define TROUPE_TOOLS_SIM_FAULTS_DISK_H

#include "storage/memory/memory.h"
#include "tools/sim/world.h"

/* Runs a request in the store, at once. */
void disk_run(struct world *w, struct store_request *request);
void disk_break_strays(struct run *run);
/* The same in another one, such as one that was deposed. */
void disk_run_on(struct store *store, struct store_request *request);
/* It tells the time by the store's clock. */
void disk_set_clock(struct world *w, struct store *store);
/* Reads one row, into the arena; false: there is none. */
bool disk_load(struct world *w, const struct store_key *key, struct arena *a,
               struct store_row *row);
struct plans;
/* Reads the plans of a stored row, with their entries; NULL if it has none. The caller frees them.
 * Returns 0, or an error if a node could not load them. */
int disk_read_plans(struct world *w, uint32_t partition_id, const struct store_row *row,
                    struct plans **p);
/* Returns the rows of a SAVE or TRANSACT. Other requests have none. */
struct store_row *disk_rows(const struct store_request *request, size_t *rows_n);
/* Returns whether a successful answer says that this row of the request is written. */
bool disk_is_written(const struct store_request *r, const struct store_row *row);
/* Returns since when the store has answered the run promptly, without errors or locked rows. */
uint64_t disk_prompt_since(const struct run *run);
/* Copies everything a request points to, into the arena; outputs are not copied. */
void disk_copy_request(struct arena *a, struct store_request *to, const struct store_request *from);

/* What a store without that check does with a request: */
void mutant_open(struct world *w);
void mutant_close(struct world *w);
/* A request reaches the store, and will be executed a moment later. */
void mutant_arrives(struct world *w, struct run *run, struct store_request *request);
/* Executes it; true: done instead of the ordinary. */
bool mutant_executes(struct world *w, struct run *run, struct store_request *request);
/* What a careless run makes of an answer, before it has it. */
void mutant_believes(const struct run *run, struct store_request *request);
/* How long after its arrival it is executed. */
uint64_t mutant_delay_ns(struct world *w, const struct store_request *request);

#endif
