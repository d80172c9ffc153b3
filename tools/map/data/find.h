/* troupe find: what its files share. A question is conditions on the tables of a kind's map. Values
 * are always parameters, and names are the catalog's, so nothing that was typed becomes SQL.
 *
 * A function that returns false has left the reason in db->error. */
#ifndef TROUPE_TOOLS_MAP_DATA_FIND_H
#define TROUPE_TOOLS_MAP_DATA_FIND_H

#include "proto/map/sqlmap.h"
#include "tools/map/common/catalog.h"
#include "tools/map/common/db.h"

enum {
    FIND_PARTS_MAX = SQLMAP_ROWS_MAX,
    FIND_CONDITIONS_MAX = 64,
    FIND_LARGE_ROWS = 10000, /* a table with fewer may be read whole */
};

/* A table of the map. */
struct find_part {
    struct table *table;
    const char *id;     /* SQL: the entity of a row */
    const char *source; /* a SELECT of its columns, and of that id as troupe_id */
    const char *alias;  /* of the source, in the question */
    struct column key;  /* troupe_id */
    unsigned key_type;  /* PostgreSQL's oid */
    bool leads;         /* the rows that its conditions ask for are cheap to find */
};

enum find_test { FIND_IS, FIND_IS_NOT, FIND_BELOW, FIND_UP_TO, FIND_ABOVE, FIND_FROM, FIND_BEGINS };

struct find_condition {
    const char *typed;
    struct find_part *part;
    const struct column *column;
    enum find_test test;
    const char *value; /* as the database takes it */
};

struct find {
    struct db *db;
    struct arena *arena;
    bool sqlite;
    struct sqlmap map;
    struct find_part parts[FIND_PARTS_MAX]; /* the first has the entity's own row */
    size_t parts_n;
    struct find_condition conditions[FIND_CONDITIONS_MAX + 1]; /* --after is one more */
    size_t conditions_n;
    bool is_mistyped; /* the failure is the question's, not the database's */
};

/* The parameters of one statement. */
struct find_values {
    const char *all[2 * (FIND_CONDITIONS_MAX + 1)];
    int n;
};

#define FIND_SQL(...)       catalog_printf(f->arena, __VA_ARGS__)
#define FIND_PARAMS(values) ((struct db_params){(values).all, (values).n})

/* ---- find_tables.c ---- */

/* Finds the parts of f->map. */
bool find__tables(struct find *f);
/* Returns the column that COLUMN or TABLE.COLUMN means, and sets its part. NULL: a failure. */
const struct column *find__column(struct find *f, const char *name, struct find_part **part);

/* ---- find_condition.c ---- */

/* Adds a condition as it was typed, after checking its value against the column. */
bool find__add(struct find *f, const char *typed);
/* Adds the condition that the id is above this one. */
bool find__add_after(struct find *f, const char *id);
/* Returns whether any condition is on the part. */
bool find__asks(const struct find *f, const struct find_part *part);
/* Returns the conditions on a part as SQL, and adds their parameters. */
const char *find__where(struct find *f, const struct find_part *part, struct find_values *values);
/* Adds a parameter, and returns its name in SQL. */
const char *find__value(struct find *f, struct find_values *values, const char *value);

/* ---- find_plan.c ---- */

/* Finds the parts that lead. Without may_scan, fails if a large table would be read whole. Runs in
 * a transaction of its own. */
bool find__plan(struct find *f, bool may_scan);

#endif
