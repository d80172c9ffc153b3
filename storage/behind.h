/* For stores: the rows of a LOAD, SAVE, TRANSACT or TABLES_WRITE for which store_row.behind is an
 * output. */
#ifndef TROUPE_STORAGE_BEHIND_H
#define TROUPE_STORAGE_BEHIND_H

#include "storage/store.h"

/* Returns the limit of `i` in the functions below. */
size_t store__behind_count(const struct store_request *r);
/* Returns the key of row i, or NULL if that row does not have the output. */
const struct store_key *store__behind_key(const struct store_request *r, size_t i);
/* Marks all rows as not behind. A LOAD must have its rows. */
void store__behind_clear(struct store_request *r);
/* Marks row i as behind. Both texts may be empty. Without memory, the reason is omitted. */
void store__behind_set(struct store_request *r, size_t i, struct troupe_bytes table,
                       struct troupe_bytes why);

#endif
