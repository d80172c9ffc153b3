/* Where the tables have something of an entity, by the maps in use and the foreign keys: its own
 * rows, and rows that refer to it. For `troupe data` and `troupe purge --everywhere`.
 *
 * All is in the arena of the session's database. False: see db.error. */
#ifndef TROUPE_TOOLS_MAP_DATA_REFERS_H
#define TROUPE_TOOLS_MAP_DATA_REFERS_H

#include "tools/cli/cluster/view.h"
#include "tools/map/common/catalog.h"
#include "tools/map/common/map.h"

/* A table, with the entity to which each of its rows belongs. */
struct refers_table {
    const struct table *table;
    const char *alias;
    const char *owner; /* SQL for the id; NULL: the map does not show it */
    struct refers_table *next;
};

struct refers_map {
    struct sqlmap map;
    struct refers_table *tables;
    bool sees_gone; /* `out` does something for a purged entity */
    struct refers_map *next;
};

/* The rows of one table that have to do with an entity. */
struct refers_place {
    const struct refers_map *map; /* NULL: no map has the table */
    const struct refers_table *of;
    const char *column; /* the referring one; NULL: the rows are its own */
    const char *where;
    struct refers_place *next;
};

struct refers {
    struct map_session *session;
    struct refers_map *maps;
    json_t *problems; /* texts: what could not be looked at */
};

/* Reads the maps of the cluster, which must be that of the node with this status. refers_close in
 * any case. */
bool refers_open(struct refers *refers, struct map_session *session,
                 const Troupe__Rpc__NodeStatus *status);
void refers_close(struct refers *refers);
/* Returns a kind's map; NULL: it has none. */
const struct refers_map *refers_map_of(const struct refers *refers, const char *kind);
/* Returns the places of entities of a kind, their own rows first. May add problems. */
const struct refers_place *refers_find(struct refers *refers, const char *kind);

/* ---- refers_query.c ---- */

/* Returns the condition that an expression is the id of the entity that is asked for. */
const char *refers_match(struct db *db, const char *expression);
/* Selects `what` from an entity's rows in a place. */
bool refers_select(struct refers *refers, const struct refers_place *place, const char *what,
                   const char *id, struct db_rows *rows);
/* Selects the ids of those to whom these rows belong. The place has an owner. */
bool refers_owners(struct refers *refers, const struct refers_place *place, const char *id,
                   struct db_rows *rows);

enum { BEHIND_ID, BEHIND_TRIES, BEHIND_WHY };
/* Selects the entities of a kind whose rows are older than their state. */
bool refers_behind(struct refers *refers, const char *kind, struct db_rows *rows);
/* Sets *kept to whether the tables keep the entity. */
bool refers_is_kept_by_tables(struct refers *refers, const struct refers_map *map, const char *id,
                              bool *kept);

#endif
