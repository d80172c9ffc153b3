/* TRANSACT: storage/store_transactions.h. */
#ifndef TROUPE_STORAGE_POSTGRES_OPS_TRANSACT_H
#define TROUPE_STORAGE_POSTGRES_OPS_TRANSACT_H

#include "storage/postgres/postgres.h"

/* As pg_op; NULL: the statement is not one of TRANSACT. */
const struct pg_op *pg_transact_op(unsigned statement);
/* As pg_statements. */
unsigned pg_transact_statements(const struct pg_store *s, const struct store_request *r,
                                unsigned statements[PG_REQUEST_STATEMENTS_MAX]);
/* As pg_sections_extra_ms. */
uint32_t pg_transact_extra_ms(const struct store_transact *transact);
/* Returns whether the error at the request's present step means that the general form must be sent
 * instead. */
bool pg_transact_declined(struct store_request *r, const char *sqlstate);

#endif
