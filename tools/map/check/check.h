/* Shared by the files of `troupe map check`. look.c checks the map against the catalog and the
 * query plan of `in`. trip.c takes entities from the tables to the kind and back, and diff.c
 * compares their rows. report.c collects and prints the findings. `troupe diff` makes the same
 * round trips: see tools/map/data/diff.h. */
#ifndef TROUPE_TOOLS_MAP_CHECK_CHECK_H
#define TROUPE_TOOLS_MAP_CHECK_CHECK_H

#include <jansson.h>

#include "tools/cli/common/connect.h"
#include "tools/cli/common/progress.h"
#include "tools/map/common/map.h"
#include "tools/map/common/query.h"
#include "tools/map/common/sql_words.h"
#include "tools/map/draft/shape.h"
#include "tools/map/install/change.h"

enum { CHECK_SAMPLES = 3, CHECK_PAGE_ENTITIES = 200 };

/* In the order of the report. From TOPIC_NOTES on, a finding leaves the map ready. */
enum topic {
    TOPIC_UNREAD,
    TOPIC_KIND,
    TOPIC_TABLE,
    TOPIC_DIFFERENT,
    TOPIC_OVERWRITTEN,
    TOPIC_UNWATCHED,
    TOPIC_SLOW,
    TOPIC_SHARED,
    TOPIC_STALE,
    TOPIC_RIGHTS,
    TOPIC_NOTES,
    TOPIC_COLUMNS = TOPIC_NOTES,
    TOPIC_FIELDS,
    TOPIC_FOREIGN,
    TOPIC_CONSTRAINTS,
    TOPIC_SLOW_LATER,
    TOPIC_TRIGGERS,
    TOPIC_OWN_RIGHTS,
    TOPIC_BUSY,
    TOPIC_SEQUENCE,
    TOPICS_N,
};

/* A table that the map names. */
struct check_table {
    const struct table *table;
    bool written, inserts; /* by `out` */
    bool *inserted, *set;  /* by column */
    struct check_table *next;
};

struct finding {
    enum topic topic;
    const char *id;    /* of an entity; NULL: it is about the map */
    const char *table; /* if it is about one row; or NULL */
    const char *group; /* findings of the same group are counted as one line; NULL: by the text */
    const char *text;
    /* For `diff`, of a row: the columns that differ, as {name: {"row": …, "state": …}}. Or NULL. */
    json_t *columns;
};

struct check {
    struct map_session session;
    struct db *db;
    struct connection *connection;
    bool sqlite;
    struct arena arena;
    bool has_maps;     /* the database has the tables for them */
    struct arena page; /* for one page of entities */
    const char *path, *errors_path;
    bool accept_types;
    bool adopts;   /* the map is the kind's first with `out`, so saved states would replace rows */
    bool adopting; /* the trip is with those states */
    struct sqlmap map;
    struct query_in in;
    const char *node_role, *own_role; /* NULL: `out` runs with the user's role */
    const char *out[SQLMAP_STATEMENTS_MAX];
    const struct field *state; /* or NULL */
    const char *schema;        /* of the state; NULL until a state has a zone name */
    struct check_table *tables;
    struct check_table *rows[SQLMAP_ROWS_MAX]; /* the tables of map.rows */
    bool triggered;    /* triggers, rules or cascades may set values when `out` runs */
    bool lacks_grants; /* `map check`: the catalog says that the user cannot run all statements */

    /* Set by `diff`, which takes the findings itself. The states are then those that Troupe has
     * saved, and the map is in use. */
    void (*diff)(struct check *c, const struct finding *finding);
    const char *out_denied; /* `diff`: why the user cannot run `out`; NULL: it has run so far */

    FILE *errors;
    json_t *findings[TOPICS_N]; /* by what they have in common */
    uint64_t counts[TOPICS_N], entities_n;
    uint64_t locked_n; /* entities that were not tested because their rows were locked */
    const char *samples[CHECK_SAMPLES];
    size_t samples_n;
    struct progress progress;
};

/* For the files of the check, in which `c` is the check. */
#define TEXT(...)      catalog_printf(&c->arena, __VA_ARGS__)
#define PAGE_TEXT(...) catalog_printf(&c->page, __VA_ARGS__)

/* ---- check.c ---- */

/* Does only the part of a check that finds the rows which saved states would overwrite. Returns an
 * exit code, after saying what is wrong. */
int check__try_adoption(struct check *c);
void check__close(struct check *c);

/* ---- report.c ---- */

/* Returns the word for a topic in JSON. */
const char *check__topic_name(enum topic topic);
void check__note(struct check *c, struct finding finding);
/* Notes each line of a text. Returns false if the text is NULL. */
bool check__note_lines(struct check *c, enum topic topic, const char *lines);
void check__print_topic(struct check *c, enum topic topic);
/* Prints the report, and returns the exit code. */
int check__report(struct check *c);

/* ---- look.c, plan.c ---- */

/* All three run in a transaction of check__begin. False, here and below: see db->error. */
bool check__find_tables(struct check *c);
bool check__look(struct check *c);
bool check__plan(struct check *c);
/* Returns the tables that a stored map writes. */
struct check_table *check__written_by(struct check *c, const char *source);

/* ---- foreign.c ---- */

/* Notes the tables with rows that a map without `in` would begin to write. `former` has its source.
 * Runs outside a transaction. */
bool check__find_foreign(struct check *c, const struct map_facts *former);

/* ---- reach.c ---- */

/* Lists the triggers and cascades that lead to or from the map's tables. Sets `triggered`. */
bool check__reach(struct check *c);

/* ---- role.c ---- */

/* Runs `in` with each role of the nodes, and chooses node_role. */
bool check__try_node_roles(struct check *c);
/* Returns db->error, followed by the GRANTs that the user lacks if it is about a privilege. Runs
 * outside a transaction. `out`: whether `diff` needs to run `out`. */
const char *check__explain(struct check *c, bool out);
/* Changes the role for the rest of the transaction, unless `role` is NULL. */
bool check__set_role(struct check *c, const char *role);

/* ---- constraints.c ---- */

/* Lists the constraints that `out` can violate. Runs after check__find_tables. */
bool check__constraints(struct check *c);

/* ---- trip.c ---- */

/* Begins a transaction of one snapshot, in which `create` has run and the triggers of maps let
 * writes pass. The caller rolls it back in any case. */
bool check__begin(struct check *c);
/* Runs `out`; all three are db_lists. */
bool check__write(struct check *c, const char *ids, const char *states, const char *gone);

struct check_entity {
    const char *id;
    const char *read;   /* the state as `in` makes it; NULL: it has no rows any more */
    const char *judged; /* as the kind would save it; NULL: nothing is to be written */
    bool gone;          /* `out` is to see it as deleted */
    bool again;
};

/* The steps of a trip, for CHECK_PAGE_ENTITIES at most. Each returns an exit code, after saying
 * what is wrong; texts are in the page's arena. */

/* Sets `read` and `judged` by the rows. */
int check__read_and_judge(struct check *c, struct check_entity *all, size_t n);
/* Notes what `out` would change, and changes nothing. Sets `again` if rows are locked. */
int check__write_back(struct check *c, struct check_entity *all, size_t n);
/* Prints db->error, and the GRANTs that would help. Returns an exit code. */
int check__fail(struct check *c);
/* Tries all entities. Returns an exit code, after saying what is wrong. */
int check__try_all(struct check *c);
/* Tries the saved states against the existing rows. Returns as above. */
int check__adopt_saved(struct check *c);

/* ---- diff.c ---- */

/* Reads the rows that these entities have in a table of `rows`: the id, then the columns. */
bool check__rows(struct check *c, size_t table, const char *ids, struct db_rows *rows);
/* Returns whether a column changes with each write, or each new row, whatever the state says. */
bool check__is_incidental(const struct column *column, bool is_new);
void check__compare(struct check *c, const struct table *table, const struct db_rows *before,
                    const struct db_rows *after);

#endif
