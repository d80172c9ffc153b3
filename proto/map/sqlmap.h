/* A map: the file of SQL that says how rows are the state of a kind, and a state is rows.
 *
 *   -- kind: venue
 *   -- rows: app.venues r: r.id; app.bookings r: r.venue_id
 *   -- changes: take
 *   -- instead: app.bookings: book, pay or cancel
 *   -- refers: user app.bookings.user_id
 *   -- forget: forget_user
 *   -- in
 *   SELECT v.id, … FROM app.venues v
 *   -- out
 *   UPDATE app.venues v SET … FROM state s WHERE …;
 *
 * The lines that divide it are comments, so editors take it for SQL. Only the database judges the
 * SQL itself. Pure. */
#ifndef TROUPE_PROTO_MAP_SQLMAP_H
#define TROUPE_PROTO_MAP_SQLMAP_H

#include "common/base/arena.h"
#include "proto/map/sqlmap_scan.h"

enum {
    SQLMAP_BYTES_MAX = 256 << 10,
    SQLMAP_ROWS_MAX = 64,
    SQLMAP_STATEMENTS_MAX = 128, /* of a section */
    SQLMAP_INSTEAD_BYTES_MAX = 200,
    SQLMAP_WHY_BYTES = 300,
};

/* The entity of a changed row of a table. All three are SQL, as the file has them. */
struct sqlmap_rows {
    const char *table, *alias, *id;
    unsigned line;
};

/* The call that the old application is to make instead of writing to a table. */
struct sqlmap_instead {
    const char *table; /* SQL */
    const char *text;  /* for people: one line, without control characters */
    unsigned line;
};

/* A column that holds ids of another kind, though no foreign key says so. */
struct sqlmap_refers {
    const char *kind;
    const char *table, *column; /* SQL */
    unsigned line;
};

/* Names of fields of the state, without their paths. */
struct sqlmap_fields {
    const char *names[SQLMAP_ROWS_MAX];
    size_t n;
};

struct sqlmap_statement {
    const char *sql; /* from its first token to its last, without the semicolon */
    unsigned line;
    size_t with_len; /* of the WITH or WITH RECURSIVE that it begins with; 0: it does not */
    bool has_rows;   /* a SELECT, or with RETURNING */
};

struct sqlmap {
    enum sql_dialect dialect;
    const char *source; /* the whole text, without a byte-order mark, with LF */
    const char *kind;
    struct sqlmap_rows rows[SQLMAP_ROWS_MAX];
    size_t rows_n;
    bool takes; /* `-- changes: take` */
    struct sqlmap_instead instead[SQLMAP_ROWS_MAX];
    size_t instead_n;
    struct sqlmap_refers refers[SQLMAP_ROWS_MAX];
    size_t refers_n;
    struct sqlmap_fields pruned, unordered, optional;
    const char *forget;         /* the method that forgets a purged entity; NULL: there is none */
    struct sqlmap_statement in; /* sql NULL: there is none */
    struct sqlmap_statement out[SQLMAP_STATEMENTS_MAX];
    size_t out_n;
    /* After `-- create`: what makes the tables of a kind that has none yet. */
    struct sqlmap_statement create[SQLMAP_STATEMENTS_MAX];
    size_t create_n;
};

struct sqlmap_mistake {
    unsigned line; /* 0: of the file as a whole */
    char why[SQLMAP_WHY_BYTES];
};

/* Takes a file's bytes apart; all that the map points to is in the arena. False: see mistake. */
bool sqlmap_parse(struct sqlmap *map, struct troupe_bytes text, enum sql_dialect dialect,
                  struct arena *arena, struct sqlmap_mistake *mistake);
/* Takes apart a map that is in use. An earlier program may have accepted it: so a line `changes`,
 * `instead`, `refers` or `forget` that has a mistake is a comment. */
bool sqlmap_parse_stored(struct sqlmap *map, struct troupe_bytes text, enum sql_dialect dialect,
                         struct arena *arena, struct sqlmap_mistake *mistake);

/* ---- sqlmap_needs.c ---- */

enum sqlmap_right {
    SQLMAP_SELECT = 1,
    SQLMAP_INSERT = 2,
    SQLMAP_UPDATE = 4,
    SQLMAP_DELETE = 8,
};

/* A name that a statement has in the place of a table, and what it does with it. */
struct sqlmap_need {
    struct troupe_bytes table;   /* SQL, perhaps with a schema */
    struct troupe_bytes columns; /* the list of an INSERT, without parentheses; len 0: none */
    unsigned rights;
};

/* Tells each such name of a statement, but those that a WITH defines. What the functions need that
 * the statement calls is not known. */
void sqlmap_needs(const struct sqlmap_statement *statement, enum sql_dialect dialect,
                  void (*tell)(void *data, const struct sqlmap_need *need), void *data);

#endif
