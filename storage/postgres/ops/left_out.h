/* Rows that a save or a commit must not write: they have a gap, or their collections or index rows
 * are locked.
 *
 * A function of the database finds them, aborts the transaction and names them. The request is then
 * repeated with those rows left out. */
#ifndef TROUPE_STORAGE_POSTGRES_OPS_LEFT_OUT_H
#define TROUPE_STORAGE_POSTGRES_OPS_LEFT_OUT_H

#include "storage/postgres/postgres.h"

/* Returns whether an earlier attempt of the request has found that the row must not be written. */
static inline bool pg_row_is_left_out(const struct store_row *row)
{
    return row->gap || row->locked_by != NULL;
}

/* Returns the entity rows that a request writes, if any, with the secret of their purge marks. */
struct store_save pg_rows_of(const struct store_request *r);
/* Returns whether PG_CHECK_HISTORY must precede the rows of this SAVE or TRANSACT. */
bool pg_history_is_checked(const struct store_request *r);
/* Adds the arguments of troupe.check_history (functions_history.sql). */
void pg_history_check_params(const struct pg_store *s, const struct store_request *r,
                             struct pg_params *p);
/* Marks the rows that the error names. Returns whether there are any; then the request must be sent
 * again. */
bool pg_leave_out(struct store_request *r, const PGresult *error);

#endif
