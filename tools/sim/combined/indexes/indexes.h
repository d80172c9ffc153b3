/* The members' indexes: see README.md. Without GROUP_COMBINED, the functions do nothing. */
#ifndef TROUPE_TOOLS_SIM_COMBINED_INDEXES_INDEXES_H
#define TROUPE_TOOLS_SIM_COMBINED_INDEXES_INDEXES_H

#include "tools/sim/combined/combined.h"

struct member;
struct guest_watcher;

/* Returns the edition on a node's disk. */
uint32_t member_edition(const struct world *w, uint32_t node);
/* Write the `indexes` of a worker's kind, and the fifth element of a result, each after a comma. */
void member_declare_indexes(struct json_text *t, uint32_t edition);
void member_put_index_rows(struct json_text *t, uint32_t edition, struct troupe_bytes state);
/* Notes that a worker gives a faulty result for a member's `$index`. */
void member_note_failed_visit(struct world *w, const char *id);

/* Returns the extra time that the store's answer takes. */
uint64_t combined_query_delay_ns(const struct world *w, enum store_op op);
/* Deploys the last edition, and checks backfill, live queries and a purge in a calm cluster. */
void combined_test_indexes(struct world *w);

/* ---- for the combined workload, which must be on ---- */

void combined__open_indexes(struct world *w);
/* Returns the C kind with which a node starts. */
const struct troupe_kind *combined__kind_for(struct world *w, uint32_t node);
/* Implements runtime_config.code_of for that kind. */
uint32_t combined__code_of(void *world, const struct troupe_kind *def);
/* Checks the index set of a member's stored row; NULL: it has none. */
void combined__check_index_set(struct world *w, struct member *m, const struct store_row *row);
/* Checks the store's index rows, after the sets that a request or failover has changed. */
void combined__check_index_rows(struct world *w, bool failed_over);
/* Makes a guest watch the index group of a member, and returns the record of the answers. */
const struct guest_watcher *combined__watch_group(struct world *w, struct member *m, uint32_t user);

#endif
