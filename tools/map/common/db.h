/* The database of a store, as a person at a terminal uses it: one connection, with his rights, and
 * each statement is waited for. db.c has what PostgreSQL and SQLite share.
 *
 * A function that returns false or NULL has left the reason in `error`. Texts are in the arena, and
 * live until db_close. Without memory the program ends. */
#ifndef TROUPE_TOOLS_MAP_COMMON_DB_H
#define TROUPE_TOOLS_MAP_COMMON_DB_H

#include "common/base/arena.h"
#include "proto/map/sqlmap_scan.h"

enum { DB_ERROR_BYTES = 2048 };

struct db {
    enum sql_dialect dialect;
    struct pg_conn *pg;
    struct sqlite3 *sqlite;
    struct arena arena;
    /* Of the last failure. */
    char error[DB_ERROR_BYTES];
    char code[6];    /* PostgreSQL's SQLSTATE; else "" */
    char table[130]; /* as far as the database tells; else "" */
    size_t position; /* 1 + the byte of the statement at which it is; 0: not known */
    bool busy;       /* others held a lock: the transaction may succeed another time */
    bool denied;     /* the role lacks a privilege, or the database is read-only */
};

/* Values for $1, $2 …, in both databases. Each is text, or NULL. */
struct db_params {
    const char *const *values;
    int n;
};

#define DB_PARAMS(...)                                                                             \
    ((struct db_params){(const char *const[]){__VA_ARGS__},                                        \
                        (int)(sizeof((const char *const[]){__VA_ARGS__}) / sizeof(char *))})
#define DB_NO_PARAMS ((struct db_params){NULL, 0})

struct db_rows {
    size_t n, columns_n;
    const char **names;
    unsigned *types;  /* PostgreSQL's oids; else 0 */
    uint64_t changed; /* rows that the statement has inserted, updated or deleted */
    /* Of this module. */
    const char **cells;
    struct arena arena;
};

/* Connects to a store's url. A SQLite file must be there. Call db_close in any case. */
bool db_open(struct db *db, const char *url);
void db_close(struct db *db);

/* Runs one statement. rows may be NULL; else call db_rows_free, which a failure does not need. */
bool db_query(struct db *db, const char *sql, struct db_params params, struct db_rows *rows);
/* Runs one statement, and forgets its rows. */
bool db_run(struct db *db, const char *sql, struct db_params params);
/* Returns the first cell of a statement's rows; "": there is none, or it is NULL. */
const char *db_value(struct db *db, const char *sql, struct db_params params);
/* Returns a cell as text; NULL: it is NULL. */
const char *db_cell(const struct db_rows *rows, size_t row, size_t column);
/* Returns a cell as a number; 0 of NULL. */
uint64_t db_number(const struct db_rows *rows, size_t row, size_t column);
void db_rows_free(struct db_rows *rows);

/* Begins a transaction, in which times are in UTC and dates as in ISO 8601, as whenever a map runs.
 * PostgreSQL: a query fails if row-level security would hide rows from it.
 * SQLite: one that `writes` has the file's write lock from the start. */
bool db_begin(struct db *db, bool writes);
bool db_commit(struct db *db);
/* Ends the transaction, if there is one; `error` stays. */
void db_rollback(struct db *db);

/* Sets `error`, which may be among the arguments. Returns false. */
bool db_fail(struct db *db, const char *format, ...) __attribute__((format(printf, 2, 3)));
/* Works like db_fail, for an error in that line of the map file. */
bool db_fail_at(struct db *db, unsigned line, const char *format, ...)
    __attribute__((format(printf, 3, 4)));
/* Appends to the last error, which the arguments must not refer to. Returns false. */
bool db_extend_error(struct db *db, const char *format, ...) __attribute__((format(printf, 2, 3)));

char *db_printf(struct db *db, const char *format, ...) __attribute__((format(printf, 2, 3)));
/* Returns one name, in double quotes. */
const char *db_name(struct db *db, const char *name);
/* Returns a string as a literal, for statements that take no parameters. */
const char *db_literal(struct db *db, const char *text);
/* Returns many texts as the value of one parameter: an array of PostgreSQL, or for SQLite one of
 * JSON. The caller frees it. */
char *db_list(const struct db *db, const char *const *texts, size_t n);
/* Returns a db_list in the arena. */
const char *db_kept_list(struct db *db, const char *const *texts, size_t n);

/* ---- for db_postgres.c and db_sqlite.c ---- */

void *db__must(void *memory);
const char *db__keep(struct db_rows *rows, const char *text);
bool db__postgres_open(struct db *db, const char *url);
bool db__postgres_query(struct db *db, const char *sql, struct db_params params,
                        struct db_rows *rows);
bool db__sqlite_open(struct db *db, const char *path);
bool db__sqlite_query(struct db *db, const char *sql, struct db_params params,
                      struct db_rows *rows);

#endif
