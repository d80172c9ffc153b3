/* Tells by the words of a map's SQL, without a parser, which tables and columns it names. Pure. */
#ifndef TROUPE_TOOLS_MAP_COMMON_SQL_WORDS_H
#define TROUPE_TOOLS_MAP_COMMON_SQL_WORDS_H

#include "proto/map/words.h"
#include "tools/map/common/catalog.h"

/* Works like words_split, but ends the program when out of memory. */
struct words words_of(struct arena *arena, const char *sql, bool sqlite);
/* Returns the column that a name means; or NULL. */
const struct column *words_column(const struct table *table, const char *name, bool sqlite);
/* Returns whether the words name a column: alone, or after its table or an alias of that. */
bool words_use(const struct words *all, const struct table *table, const struct column *column);

/* A table that an INSERT, UPDATE, DELETE or MERGE changes. */
struct words_change {
    const char *table; /* as it is written */
    bool inserts;
    const char **inserted, **set; /* names of columns; both end with NULL */
};

/* Finds the next change from word *at on, which begins as 0. False: there is none. */
bool words_next_change(struct arena *arena, const struct words *all, size_t *at,
                       struct words_change *change);

#endif
