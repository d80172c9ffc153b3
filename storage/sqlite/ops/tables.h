/* The requests of storage/store_tables.h, and what a connection remembers for them. */
#ifndef TROUPE_STORAGE_SQLITE_OPS_TABLES_H
#define TROUPE_STORAGE_SQLITE_OPS_TABLES_H

#include <stdio.h>

#include "storage/sqlite/ops/map.h"

enum { SQLITE_ROLLBACKS_MAX = 16 };

struct sqlite_connection;

/* The map of a kind, as it was when it was last looked up. */
struct sqlite_used {
    struct sqlite_used *next;
    char *kind;
    int64_t id;
    uint32_t revision;
    bool takes;
    bool noted;                           /* the tables have every state that is not behind */
    char *in_sql, *out_sql;               /* NULL: it has no such part */
    struct sqlite_map map;                /* each part is prepared when it is first needed */
    int64_t schema_version;               /* at which schema_change was determined */
    char schema_change[SQLITE_WHY_BYTES]; /* why `out` and takes are held; or "" */
};

/* The entities whose rows have rolled back the transaction that is now being repeated. */
struct sqlite_rollbacks {
    struct {
        const struct store_row *row;
        struct sqlite_refusal refusal;
    } of[SQLITE_ROLLBACKS_MAX];
    size_t n;
    const struct store_row *last; /* no row from this one on is tried any more; or NULL */
    uint64_t first_ns;            /* when the first attempt began to write rows */
    uint64_t until_ns;            /* until when this one does; 0: it has not begun */
    bool again;
};

struct sqlite_tables {
    struct sqlite_guard guard;
    struct sqlite_used *used;
    struct sqlite_rollbacks rollbacks;
    bool comparing; /* `out` will be rolled back, so it may run although triggers are missing */
    int64_t schema_seen; /* the schema_version at which the triggers were last counted */
};

/* Finds the map of a kind in this transaction; *used is NULL if there is none, and else good until
 * the next call. Returns 0, or the request's error. */
int sqlite__find_map(struct sqlite_connection *c, struct store_request *r, struct troupe_bytes kind,
                     struct sqlite_used **used);
void sqlite__tables_close(struct sqlite_connection *c);
/* Runs the map's `in` for one id, as sqlite_map_read does. Returns 0, or the request's error. */
int sqlite__read_rows(struct sqlite_connection *c, struct store_request *r,
                      struct sqlite_used *used, struct troupe_bytes id, uint64_t until_ns,
                      struct arena *arena, struct troupe_bytes *json);
/* Runs the prepared `out` as sqlite_map_write does, and refuses writes that reach too far. */
enum sqlite_outcome sqlite__write_guarded(struct sqlite_connection *c, struct store_request *r,
                                          struct sqlite_used *used, struct troupe_bytes id,
                                          struct troupe_bytes json, struct sqlite_refusal *refusal);

/* Operations, as those of sqlite.h. */
int sqlite__tables_read(struct sqlite_connection *c, struct store_request *r);
int sqlite__tables_write(struct sqlite_connection *c, struct store_request *r);
int sqlite__maps(struct sqlite_connection *c, struct store_request *r);
int sqlite__changes(struct sqlite_connection *c, struct store_request *r);
int sqlite__changes_drop(struct sqlite_connection *c, struct store_request *r);
int sqlite__behind(struct sqlite_connection *c, struct store_request *r);
int sqlite__keeper(struct sqlite_connection *c, struct store_request *r);

/* Parts of SAVE and of PURGE, after their own work. `only` selects rows; NULL: all. */
int sqlite__write_rows(struct sqlite_connection *c, struct store_request *r, struct store_row *rows,
                       size_t n, const bool *only);
int sqlite__note_purged(struct sqlite_connection *c, struct store_request *r);

/* ---- the steps of sqlite__write_rows; each function returns 0 or the request's error ---- */

enum sqlite_out_plan {
    SQLITE_OUT_NOTHING,
    SQLITE_OUT_HELD, /* a restored entity that has not been compared yet */
    SQLITE_OUT_WRITE,
};

/* Starts the clock, and lets writes pass the triggers until SQL_WRITES_END. */
int sqlite__begin_out(struct sqlite_connection *c, struct store_request *r);
/* Checks a row's version and keeper, and says whether `out` of *used must run. */
int sqlite__plan_out(struct sqlite_connection *c, struct store_request *r,
                     const struct store_row *row, struct sqlite_used **used,
                     enum sqlite_out_plan *plan);
/* After `out` has succeeded: reads the entry keys, and records that the entity is not behind. */
int sqlite__finish_out(struct sqlite_connection *c, struct store_request *r,
                       const struct sqlite_used *used, struct store_row *row);
/* Releases the last savepoint, after going back to it unless `keeps`. */
int sqlite__end_savepoint(struct sqlite_connection *c, struct store_request *r, bool keeps);

/* Fills in store_row.behind for a LOAD, SAVE, TRANSACT or TABLES_WRITE. */
int sqlite__report_behind(struct sqlite_connection *c, struct store_request *r);

/* ---- storage/conflicts.h; each function returns 0 or the request's error ---- */

/* Runs `in`. After a refusal, json->data is NULL. */
int sqlite__try_in(struct sqlite_connection *c, struct store_request *r, struct sqlite_used *used,
                   struct troupe_bytes id, struct arena *arena, struct troupe_bytes *json,
                   struct sqlite_refusal *refusal);
/* Runs `out`, unless this row has rolled back an earlier attempt. */
int sqlite__try_out(struct sqlite_connection *c, struct store_request *r, struct sqlite_used *used,
                    const struct store_row *row, struct sqlite_refusal *refusal, bool *written);
/* Moves the entity's stored row to troupe_conflict, and leaves the entity to the tables. */
int sqlite__record_conflict(struct sqlite_connection *c, struct store_request *r,
                            const struct store_row *row, const char *cause);
/* Repeats the take of a stored row if it has been lost, or records a conflict. *ours: Troupe keeps
 * the entity afterwards. */
int sqlite__check_keeper(struct sqlite_connection *c, struct store_request *r,
                         struct sqlite_used *used, const struct store_row *row, bool *ours);
/* Compares a restored entity with its rows, if `row` is the restored version. `current`: it is the
 * stored version. *held: the rows must not be written. */
int sqlite__check_restored(struct sqlite_connection *c, struct store_request *r,
                           struct sqlite_used *used, const struct store_row *row, bool current,
                           bool *held);
/* Before a save: while a migration holds the map, keeps the stored state for a comparison. */
int sqlite__copy_migrated(struct sqlite_connection *c, struct store_request *r,
                          const struct store_key *key);
/* Writes the lines of maintenance_db.compare. */
int sqlite__report_restored(struct sqlite_connection *c, struct store_request *r, FILE *lines);

/* Returns, after each transaction, whether it is to be repeated because the application's tables
 * have rolled it back. The repetition goes around the entity that has caused this. */
bool sqlite__tables_again(struct sqlite_connection *c);

#endif
