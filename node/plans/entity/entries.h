/* Plans as entries, for an entity whose plans have outgrown its row. The row then has only a
 * summary, and a change rewrites one entry.
 *
 * A key is the plan's serial in 12 hexadecimal digits, and a letter:
 *
 *   i      a task's input, if it is large
 *   oNNNN  a chunk of a task's output
 *   r      the record: a message `Plans` with this plan alone
 *
 * So a checkpoint rewrites neither the input nor earlier output. */
#ifndef TROUPE_NODE_PLANS_ENTITY_ENTRIES_H
#define TROUPE_NODE_PLANS_ENTITY_ENTRIES_H

#include "node/plans/entity/plans.h"
#include "node/tasks/record.h"

/* The state of a read. The parts of a task precede its record. */
struct plans_reading {
    struct plans_summary summary;
    struct arena arena;
    uint64_t serial; /* of the task that the parts belong to; 0: there are none */
    struct troupe_bytes input;
    struct task_output output;
};

/* Receives the changes. The first two return 0 or TROUPE_ENOMEM. */
struct plans_sink {
    int (*put)(void *data, struct troupe_bytes key, struct troupe_bytes value);
    int (*remove)(void *data, struct troupe_bytes key);
    void (*clear)(void *data);
    void *data;
};

/* Stores the plans as entries from now on. No entries may exist, apart from those that are due to
 * be deleted. */
void plans_move_to_entries(struct plans *p);
/* Stores the plans in the row from now on. There may be no mark. */
void plans_move_to_row(struct plans *p);
/* Brings the entries up to date. Returns 0, or TROUPE_ENOMEM; the next call then writes the rest.
 */
int plans_write_entries(struct plans *p, const struct plans_sink *sink);

/* Takes the next entry, in key order, of plans that have `reading` set. Returns 0,
 * TROUPE_EMALFORMED or TROUPE_ENOMEM. */
int plans_read_entry(struct plans *p, struct troupe_bytes key, struct troupe_bytes value);
/* Clears `reading`. Returns 0, or TROUPE_EMALFORMED if the entries do not match the summary. */
int plans_finish_reading(struct plans *p);

/* ---- internal to this folder ---- */

/* Returns 0 or TROUPE_ENOMEM. */
int plans__begin_reading(struct plans *p, const struct plans_summary *summary);
void plans__end_reading(struct plans *p);

#endif
