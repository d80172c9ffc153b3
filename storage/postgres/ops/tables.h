/* The requests of storage/store_tables.h. Their work is done by functions of the database:
 * functions_maps*.sql in storage/schema/postgres. */
#ifndef TROUPE_STORAGE_POSTGRES_OPS_TABLES_H
#define TROUPE_STORAGE_POSTGRES_OPS_TABLES_H

#include "storage/postgres/postgres.h"

#define PG_PURGE_FROM(table)                                                                       \
    table " AS (DELETE FROM troupe." table " WHERE cluster_id = (SELECT id FROM c) AND kind = $6 " \
          "AND id = $7 AND EXISTS (SELECT FROM fence)), "

/* SQL: a part of the WITH of a purge, which notes an entity of a kind with a map as behind. Of one
 * that was given back under an earlier map, only the name goes: its rows are the application's. */
#define PG_PURGE_BEHIND                                                                            \
    PG_PURGE_FROM("conflict")                                                                      \
    PG_PURGE_FROM("restored")                                                                      \
    "keys AS (DELETE FROM troupe.entry_key WHERE kind = $6 AND convert_to(id, 'UTF8') = $7"        \
    " AND EXISTS (SELECT FROM fence)), "                                                           \
    "given_back AS (DELETE FROM troupe.keeper k WHERE k.cluster_id = "                             \
    "(SELECT id FROM c)"                                                                           \
    " AND k.kind = $6 AND k.id = $7 AND EXISTS (SELECT FROM fence) AND "                           \
    "NOT EXISTS (SELECT FROM"                                                                      \
    " troupe.map m WHERE m.cluster_id = k.cluster_id AND m.kind = $6 "                             \
    "AND m.reads) RETURNING 1),"                                                                   \
    " behind AS (INSERT INTO troupe.behind (cluster_id, pid, kind, id)"                            \
    " SELECT m.cluster_id, $5, $6, $7 FROM troupe.map m"                                           \
    " WHERE m.cluster_id = (SELECT id FROM c) AND m.kind = $6 AND "                                \
    "EXISTS (SELECT FROM fence)"                                                                   \
    " AND NOT EXISTS (SELECT FROM given_back))"

/* ---- behind_reasons.c ---- */
extern const struct pg_op PG_OP_BEHIND_REASONS;

/* ---- tables.c ---- */
/* As pg_op; NULL: the statement is none of these. */
const struct pg_op *pg_tables_op(unsigned statement);

/* ---- keeper.c ---- */
extern const struct pg_op PG_OP_KEEPER;

/* ---- tables_out.c ---- */
extern const struct pg_op PG_OP_TABLES_OPEN, PG_OP_TABLES_LIMIT, PG_OP_TABLES, PG_OP_TABLES_WRITE,
    PG_OP_CONFLICTS, PG_OP_ENTRY_KEYS, PG_OP_BEHIND;
/* Returns whether a SAVE, TRANSACT or TABLES_WRITE has anything for tables. */
bool pg_tables_are_written(const struct store_request *r);
/* Adds p_search_ms and p_lock_ms of troupe.write_tables. */
void pg_add_tables_limits(const struct store_request *r, struct pg_params *p);
/* Says which statements write the tables for a SAVE or a TABLES_WRITE. Returns how many. */
unsigned pg_tables_statements(const struct store_request *r, unsigned *statements);
/* Returns whether the error at the request's present step is the time limit of writing tables. */
bool pg_tables_timed_out(const struct store_request *r, const char *sqlstate);

#endif
