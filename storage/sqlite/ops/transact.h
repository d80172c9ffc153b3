/* The interface between transact.c and transact_tables.c. */
#ifndef TROUPE_STORAGE_SQLITE_OPS_TRANSACT_H
#define TROUPE_STORAGE_SQLITE_OPS_TRANSACT_H

#include "storage/sqlite/sqlite.h"

/* Writes the table rows of one group, whose entities have been written under a savepoint. `places`
 * are n indexes in the request's rows, and are reordered. If this stops the group, the caller must
 * go back to the savepoint. Returns 0, or the request's error. */
int sqlite__transact_tables(struct sqlite_connection *c, struct store_request *r, uint16_t *places,
                            size_t n);

#endif
