/* The statements that run a map: `use` installs the very ones that `check` tries. */
#ifndef TROUPE_TOOLS_MAP_COMMON_QUERY_H
#define TROUPE_TOOLS_MAP_COMMON_QUERY_H

#include "proto/map/sqlmap.h"
#include "tools/map/common/db.h"

/* The statements of `in`. Their rows are (id, state), both text; the state is an object of JSON
 * with a member for each column but id. */
struct query_in {
    const char *all;
    /* Of the ids in $1, a db_list. PostgreSQL: it fails if id_type cannot hold one of them. */
    const char *some;
    const char *id_type; /* PostgreSQL: as a cast names it, without a length; else "" */
    const char **columns;
    size_t columns_n; /* with id */
};

/* Asks the database for the columns of `in`. False: db->error begins with "line N: ". */
bool query_in(struct db *db, const struct sqlmap *map, struct query_in *in);

/* Returns a statement of `out` with `state (id, state)` and `gone (id)` before it. Its parameters
 * are db_lists: $1 ids, $2 their states as texts of JSON, $3 the ids of those that are gone. */
const char *query_out(struct db *db, const struct sqlmap_statement *statement);

/* Runs the statements of `create`. False: as query_in. */
bool query_create(struct db *db, const struct sqlmap *map);

/* Puts the line of the file before db->error, after `sql` has failed, which was made of the
 * statement. Returns false. */
bool query_blame(struct db *db, const struct sqlmap_statement *statement, const char *sql);

#endif
