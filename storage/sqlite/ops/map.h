/* A map (storage/store_tables.h) as statements of one connection, and how they are run.
 *
 * `in` is asked for one id at a time, and `out` runs for one entity at a time: in the same process
 * that costs no more than a set, and a refusal needs no search for its entity. While a map's SQL is
 * prepared or runs, an authorizer keeps it from the store's own tables, and a progress handler ends
 * it when its time is over. */
#ifndef TROUPE_STORAGE_SQLITE_OPS_MAP_H
#define TROUPE_STORAGE_SQLITE_OPS_MAP_H

#include <sqlite3.h>

#include "storage/store.h"

enum {
    SQLITE_MAP_OUT_MS = 400, /* for the rows of one entity: the write lock is held */
    SQLITE_TABLE_BYTES = 128,
    SQLITE_WHY_BYTES = 400,
};

struct sqlite_refusal {
    char table[SQLITE_TABLE_BYTES]; /* "": not known */
    char why[SQLITE_WHY_BYTES];
    bool constraint;  /* by any constraint or trigger */
    bool foreign_key; /* the rows of another entity may put it right */
    bool duplicate;   /* by a unique constraint */
    bool overdue;
};

/* The state of the authorizer and the progress handler of a connection. */
struct sqlite_guard {
    bool on;
    bool defers_keys; /* a write may leave deferred foreign keys broken */
    uint64_t until_ns;
    uint32_t looks;
    char table[SQLITE_TABLE_BYTES];  /* the first one that the statement changes */
    char denied[SQLITE_TABLE_BYTES]; /* the store's table that it has asked for */
};

struct sqlite_map {
    sqlite3 *db;
    struct sqlite_guard *guard;
    sqlite3_stmt *in; /* NULL: not prepared */
    struct sqlite_map_out {
        sqlite3_stmt *statement;
        char table[SQLITE_TABLE_BYTES];
    } * out;
    size_t out_n;
};

enum sqlite_outcome {
    SQLITE_MAP_DONE,
    SQLITE_MAP_REFUSED, /* see the refusal */
    SQLITE_MAP_FAILED,  /* the database has, not the map: ask db for the error */
};

/* Puts the guard on a connection that has just been opened. */
void sqlite_guard_init(struct sqlite_guard *guard, sqlite3 *db);
/* Takes it off a connection that outlives it. */
void sqlite_guard_close(sqlite3 *db);

/* Prepare a part of a map whose db and guard are set, and whose other members began as zeros.
 * sql is as tools/map/install/maps_sqlite.c makes it for troupe_map. `in` gives id and state for
 * the id in ?1, which ?2 repeats, as a number if it is written as one. The statements of `out` take
 * the id as ?1, and the state as ?2. */
enum sqlite_outcome sqlite_map_prepare_in(struct sqlite_map *map, const char *sql,
                                          struct sqlite_refusal *refusal);
enum sqlite_outcome sqlite_map_prepare_out(struct sqlite_map *map, const char *sql,
                                           struct sqlite_refusal *refusal);
void sqlite_map_close(struct sqlite_map *map);

/* Makes the state of an entity of its rows, until a time of uv_hrtime. *json is in the arena, and
 * has len 0 if there are no rows; its data is NULL if the arena is full. */
enum sqlite_outcome sqlite_map_read(struct sqlite_map *map, struct troupe_bytes id,
                                    uint64_t until_ns, struct arena *arena,
                                    struct troupe_bytes *json, struct sqlite_refusal *refusal);

/* Writes the rows of an entity; json.data NULL: it is gone. The caller has set a savepoint, and
 * goes back to it after a refusal. A refusal may have ended the whole transaction, which
 * sqlite3_get_autocommit tells: by OR ROLLBACK, RAISE(ROLLBACK), or as the time was over. */
enum sqlite_outcome sqlite_map_write(struct sqlite_map *map, struct troupe_bytes id,
                                     struct troupe_bytes json, struct sqlite_refusal *refusal);

/* Returns whether COMMIT would fail for a deferred foreign key. */
bool sqlite_has_open_keys(sqlite3 *db);

/* Gets the table of each statement that has changed rows. Any outcome but DONE ends the write. */
typedef enum sqlite_outcome (*sqlite_map_after)(void *data, const char *table);
/* Writes as sqlite_map_write does, with a check after each statement. */
enum sqlite_outcome sqlite_map_write_checked(struct sqlite_map *map, struct troupe_bytes id,
                                             struct troupe_bytes json,
                                             struct sqlite_refusal *refusal, sqlite_map_after after,
                                             void *data);

#endif
