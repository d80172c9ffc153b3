/* The requests of storage/store_indexes.h. Each function runs in the worker's transaction, and
 * returns 0 or the request's error. */
#ifndef TROUPE_STORAGE_SQLITE_OPS_INDEXES_H
#define TROUPE_STORAGE_SQLITE_OPS_INDEXES_H

#include "storage/sqlite/sqlite.h"

/* ---- indexes.c ---- */
/* Makes an entity's index rows equal to the set, and logs the differences. */
int sqlite__save_index_set(struct sqlite_connection *c, struct store_request *r,
                           const struct store_key *key, struct troupe_bytes set);
int sqlite__log_index_key(struct sqlite_connection *c, struct store_request *r, uint64_t number,
                          struct troupe_bytes key);
int sqlite__query(struct sqlite_connection *c, struct store_request *r);
int sqlite__index_changes(struct sqlite_connection *c, struct store_request *r);
int sqlite__index_trim(struct sqlite_connection *c, struct store_request *r);

/* ---- index_states.c ---- */
/* Applies the changes of a KINDS. */
int sqlite__change_indexes(struct sqlite_connection *c, struct store_request *r);
int sqlite__index_states(struct sqlite_connection *c, struct store_request *r);
int sqlite__index_scan(struct sqlite_connection *c, struct store_request *r);
int sqlite__index_built(struct sqlite_connection *c, struct store_request *r);

#endif
