/* Rows that a save or a commit must not write: they have a gap, or their collections or index rows
 * are locked.
 *
 * A function of the database finds them, aborts the transaction and names them. The request is then
 * repeated with those rows left out.
 *
 * Nearly every row has a store_base.version, so the statements that update rows test it in their
 * WHERE clauses. A plain UPDATE declines if the test fails. troupe.save_rows aborts, and only the
 * next attempt has troupe.check_history look the rows up. An upsert cannot make the test, because
 * it would insert a missing row, so that lookup always precedes it. */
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
bool pg_history_is_checked(const struct pg_store *s, const struct store_request *r);
/* Adds the arguments of troupe.check_history (functions_history.sql). */
void pg_history_check_params(const struct pg_store *s, const struct store_request *r,
                             struct pg_params *p);
/* Adds p_bases of troupe.save_rows: empty if no row has one, or troupe.check_history tests them.
 */
void pg_add_bases(const struct store_request *r, struct pg_params *p);
/* Marks the rows that the error names, or notes that they must be looked up. Returns whether the
 * request must be sent again. */
bool pg_leave_out(struct store_request *r, const PGresult *error);

#endif
