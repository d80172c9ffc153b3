/* The requests of storage/store_indexes.h. Most of their work is done by functions of the database:
 * functions_indexes*.sql in storage/schema/postgres. */
#ifndef TROUPE_STORAGE_POSTGRES_OPS_INDEXES_H
#define TROUPE_STORAGE_POSTGRES_OPS_INDEXES_H

#include "storage/postgres/postgres.h"

/* ---- indexes.c ---- */
/* Returns NULL if the statement does not concern indexes. */
const struct pg_op *pg_indexes_op(unsigned statement);
/* Adds the arrays of troupe.index_states_change. */
void pg_add_index_changes(const struct store_kinds *kinds, struct pg_params *p);

/* ---- index_sets.c: for SAVE, TRANSACT and KEEPER ---- */
/* Lists the statement that writes the rows. If some row has `index_changed`, it comes between
 * PG_INDEX_OPEN and PG_INDEX. Returns the number of statements. */
unsigned pg_with_index_sets(const struct store_request *r, unsigned rows, unsigned *statements);
/* Returns the number of index rows that are sent, plus one for each entity's deletions. */
size_t pg_count_index_rows(const struct store_save *save);
void pg_index_sets_params(const struct pg_store *s, const struct store_request *r,
                          struct pg_params *p);

#endif
