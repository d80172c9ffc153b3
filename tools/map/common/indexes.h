/* Tells whether a statement finds its rows by an index, and which index would serve. */
#ifndef TROUPE_TOOLS_MAP_COMMON_INDEXES_H
#define TROUPE_TOOLS_MAP_COMMON_INDEXES_H

#include "tools/map/common/db.h"

/* Returns an id of `-- rows:` without its alias, as CREATE INDEX takes it. NULL: no index can have
 * it. */
const char *indexes_of_id(struct arena *arena, const char *id, bool sqlite);

/* Gives a row of (table, whether all of it is read) for each table of a SELECT. Runs in a
 * transaction, whose later statements get worse plans. */
bool indexes_plan_in_postgres(struct db *db, const char *sql, struct db_params params,
                              struct db_rows *read);

#endif
