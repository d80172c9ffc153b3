/* Reads an entity's plans from the store, without starting the entity. Plans that have outgrown the
 * row (node/plans/entity/entries.h) take a further query, and are read a page at a time. The
 * entity may be saved between two pages, so they are no snapshot. */
#ifndef TROUPE_NODE_OPS_SAVED_PLANS_H
#define TROUPE_NODE_OPS_SAVED_PLANS_H

#include "node/plans/entity/plans.h"

/* A page of the entries of one row. */
struct saved_entries {
    const struct store_row *row; /* NULL: no entries are read */
    struct store_range range;
    struct troupe_bytes next; /* set by saved_plans_read: `from` of the next page; empty: none */
};

/* Returns the summary of plans that are in entries. It is zero for any other row. */
struct plans_summary saved_plans_summary(const struct store_row *row);
/* Makes the request a query for STORE_ENTRIES, for a row that has a summary. `from` is empty for
 * the first page. All arguments must outlive the query. */
void saved_plans_ask(struct saved_entries *page, store_partition_id partition_id,
                     const struct store_row *row, struct troupe_bytes from,
                     struct store_request *request);
/* Returns whether a client's `from` has a valid length. */
bool saved_plans_is_position(size_t len);
/* Sets *p to the plans in the row, or to those of the page if that is of this row. The caller frees
 * them. *p is NULL if there are none or the row is damaged. Returns false if out of memory. */
bool saved_plans_read(const struct store_row *row, struct saved_entries *page, struct arena *arena,
                      struct plans **p);

#endif
