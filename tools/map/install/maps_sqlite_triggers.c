/* The triggers of a map in SQLite. The application's own library runs them, so they are plain SQL.
 *
 * After each change of a row, a trigger refuses it if Troupe keeps the row's entity, and else
 * leaves a note. A node's own writes are not refused: troupe_writes has a row meanwhile. They are
 * listed for storage/sqlite/ops/reach.c instead. No lock is needed, as a file has one writer at a
 * time. The time of the application's last write to each table is kept in troupe_writer.
 *
 * REPLACE removes the rows that are in the way of a new one without running their triggers, and
 * they may be another entity's. So before an INSERT or UPDATE, a trigger looks by each unique key
 * for such rows. If the trigger after it runs, the row was written, so they have been removed. */
#include <ctype.h>
#include <string.h>

#include "storage/sqlite/guest.h"
#include "tools/map/install/maps_sqlite.h"
#include "tools/map/install/triggers.h"

struct table {
    struct map_session *session;
    struct db *db;
    const struct sqlmap *map;
    const struct sqlmap_rows *rows;
    const char *map_id;
    const char *prefix; /* of the triggers' names */
    const char *name;   /* as the schema spells it, without quotes */
    struct db_rows columns;
    bool has_rowid;
};

/* ---- expressions of a row ---- */

/* Returns the name that the token is, without its quotes. */
static const char *name_of(struct db *db, const struct sql_scan *s)
{
    if (s->type == SQL_WORD || s->len < 2)
        return db_printf(db, "%.*s", (int)s->len, s->at);
    char *name = db_printf(db, "%.*s", (int)s->len - 2, s->at + 1), *to = name;
    for (const char *from = name; *from != '\0'; from += 1 + (*from == *s->at && *from != '['))
        *to++ = *from;
    *to = '\0';
    return name;
}

static bool mentions(struct db *db, const char *sql, const char *name)
{
    for (struct sql_scan s = sql_scan(sql, 1, SQL_SQLITE); sql_next_code(&s);)
        if ((s.type == SQL_WORD || s.type == SQL_NAME) &&
            sqlite3_stricmp(name_of(db, &s), name) == 0)
            return true;
    return false;
}

/* Returns the value of an expression for the row NEW or OLD. The trigger names no more columns than
 * the expression does, so that the others can be dropped. */
static const char *value_for(const struct table *t, const char *row, const char *sql,
                             const char *alias)
{
    struct db *db = t->db;
    const char *columns = "NULL";
    for (size_t i = 0; i < t->columns.n; i++) {
        const char *name = db_cell(&t->columns, i, 0);
        if (mentions(db, sql, name))
            columns = db_printf(db, "%s, %s.%s AS %s", columns, row, db_name(db, name),
                                db_name(db, name));
    }
    if (t->has_rowid && mentions(db, sql, "rowid"))
        columns = db_printf(db, "%s, %s.rowid AS rowid", columns, row);
    return db_printf(db, "(SELECT %s\n FROM (SELECT %s) AS %s)", sql, columns, alias);
}

static const char *id_for(const struct table *t, const char *row)
{
    return db_printf(t->db, "SELECT CAST(%s AS TEXT) AS id",
                     value_for(t, row, t->rows->id, t->rows->alias));
}

/* ---- rows that are in the way ---- */

/* Returns term number n of a CREATE INDEX without its ASC or DESC; with n < 0, its WHERE or NULL.
 */
static const char *index_part(struct db *db, const char *sql, int n)
{
    const char *from = NULL, *to = NULL;
    int term = 0;
    for (struct sql_scan s = sql_scan(sql, 1, SQL_SQLITE); sql_next_code(&s);) {
        if (n < 0 && s.depth == 0 && sql_is(&s, "where"))
            return s.at + s.len;
        if (s.depth == 0 && sql_is(&s, ")"))
            term = INT32_MAX;
        else if (s.depth == 1 && sql_is(&s, ",") && term < INT32_MAX)
            term++;
        else if (s.depth > 0 && term == n && !sql_is(&s, "asc") && !sql_is(&s, "desc")) {
            from = from == NULL ? s.at : from;
            to = s.at + s.len;
        }
    }
    return from == NULL ? NULL : db_printf(db, "%.*s", (int)(to - from), from);
}

/* Returns the condition under which a row has the same key as NEW in a unique index; NULL: see
 * db->error. sql is NULL for an index that the table's own definition has made. */
static const char *same_key(const struct table *t, const char *index, const char *sql)
{
    struct db *db = t->db;
    struct db_rows terms;
    const char *own = db_name(db, t->name), *where = sql == NULL ? NULL : index_part(db, sql, -1);
    const char *same = where == NULL
                           ? "1"
                           : db_printf(db, "(%s\n) AND %s", where, value_for(t, "NEW", where, own));
    if (!db_query(db, "SELECT name, coll FROM pragma_index_xinfo($1) WHERE key ORDER BY seqno",
                  DB_PARAMS(index), &terms))
        return NULL;
    for (size_t i = 0; i < terms.n; i++) {
        const char *column = db_cell(&terms, i, 0);
        const char *term = column != NULL ? db_name(db, column) : index_part(db, sql, (int)i);
        same = db_printf(db, "%s AND (%s) = %s COLLATE %s", same, term,
                         value_for(t, "NEW", term, own), db_name(db, db_cell(&terms, i, 1)));
    }
    db_rows_free(&terms);
    return same;
}

static const char *add_in_the_way(const struct table *t, const char *body, const char *same)
{
    return db_printf(t->db,
                     "%s INSERT INTO troupe_replaced SELECT '%s', CAST((%s) AS TEXT) FROM"
                     " (SELECT *%s FROM %s WHERE %s) AS %s;\n",
                     body, t->prefix, t->rows->id,
                     t->has_rowid && mentions(t->db, t->rows->id, "rowid") ? ", rowid AS rowid"
                                                                           : "",
                     db_name(t->db, t->name), same, t->rows->alias);
}

/* Returns the statements that put the entities of such rows into troupe_replaced, or NULL. */
static const char *find_in_the_way(const struct table *t)
{
    struct db *db = t->db;
    struct db_rows indexes;
    const char *body =
        db_printf(db, " DELETE FROM troupe_replaced WHERE by_trigger = '%s';\n", t->prefix);
    if (t->has_rowid) /* before an INSERT, -1 stands for a rowid that is yet to be chosen */
        body = add_in_the_way(t, body, "_rowid_ = NEW._rowid_ AND NEW._rowid_ <> -1");
    if (!db_query(db,
                  "SELECT i.name, s.sql FROM pragma_index_list($1) i LEFT JOIN sqlite_schema s"
                  " ON s.name = i.name AND s.type = 'index' WHERE i.\"unique\" ORDER BY 1",
                  DB_PARAMS(t->name), &indexes))
        return NULL;
    for (size_t i = 0; body != NULL && i < indexes.n; i++) {
        const char *same = same_key(t, db_cell(&indexes, i, 0), db_cell(&indexes, i, 1));
        body = same == NULL ? NULL : add_in_the_way(t, body, same);
    }
    db_rows_free(&indexes);
    return body;
}

/* ---- the triggers ---- */

/* Returns whether a line `-- instead:` is about the table of that name. */
static bool is_about(struct db *db, const struct sqlmap_instead *instead, const char *table)
{
    struct sql_scan s = sql_scan(instead->table, 1, SQL_SQLITE);
    sql_next_code(&s);
    return sqlite3_stricmp(name_of(db, &s), table) == 0 && !sql_next_code(&s);
}

/* Returns the application's error. RAISE takes only a literal before 3.47, so it has no id. */
static const char *refusal_of(const struct table *t)
{
    const struct sqlmap *map = t->map;
    const char *calls = NULL;
    for (size_t i = 0; i < map->instead_n; i++)
        if (is_about(t->db, &map->instead[i], t->name))
            calls = calls == NULL ? map->instead[i].text
                                  : db_printf(t->db, "%s, or %s", calls, map->instead[i].text);
    const char *how =
        calls == NULL ? "change it by a call" : db_printf(t->db, "call %s instead", calls);
    return db_printf(t->db, "Troupe keeps the %s of this row of %s: %s, troupe call %s/ID METHOD",
                     map->kind, t->name, how, map->kind);
}

/* Returns the statements that note the time of a write of the application, once a second. */
static const char *note_writer(const struct table *t)
{
    struct db *db = t->db;
    const char *cluster = t->session->cluster_id, *kind = db_literal(db, t->map->kind);
    const char *table = db_literal(db, t->name);
    const char *row =
        db_printf(db, "troupe_writer WHERE cluster_id = %s AND kind = %s AND table_name = %s",
                  cluster, kind, table);
    const char *theirs =
        db_printf(db, "NOT EXISTS (SELECT 1 FROM troupe_writes WHERE cluster_id = %s)", cluster);
    return db_printf(db,
                     " DELETE FROM %s\n  AND abs(" NOW_MS " - last_at) >= 1000 AND %s;\n"
                     " INSERT INTO troupe_writer (cluster_id, kind, table_name, last_at)\n"
                     "  SELECT %s, %s, %s, " NOW_MS "\n"
                     "  WHERE NOT EXISTS (SELECT 1 FROM %s) AND %s;\n",
                     row, theirs, cluster, kind, table, row, theirs);
}

/* Returns the statement that lists the entities of the row NEW or OLD while a node runs `out`. */
static const char *list_reached(const struct table *t, const char *row, const char *ids,
                                const char *kept)
{
    struct db *db = t->db;
    return db_printf(db,
                     " INSERT INTO troupe_reached SELECT %s, e.id, %s, %s, %s, %d FROM (%s) AS e\n"
                     "  WHERE EXISTS (SELECT 1 FROM troupe_writes WHERE cluster_id IS NULL);\n",
                     db_literal(db, t->map->kind), kept, db_literal(db, t->name),
                     t->has_rowid ? db_printf(db, "%s._rowid_", row) : "NULL",
                     triggers_table_is_shared(t->map, t->rows), ids);
}

/* Returns the statements that refuse or note a change of the entities that `ids` selects. */
static const char *refuse_or_note(const struct table *t, const char *row, const char *ids)
{
    struct db *db = t->db;
    const char *cluster = t->session->cluster_id, *kind = db_literal(db, t->map->kind);
    const char *kept = db_printf(db,
                                 "EXISTS (SELECT 1 FROM troupe_keeper k WHERE k.cluster_id = %s AND"
                                 " k.kind = %s AND k.id = e.id AND k.keeper = 'troupe')",
                                 cluster, kind);
    return db_printf(
        db,
        " SELECT RAISE(ABORT, %s) FROM (%s) AS e WHERE %s\n"
        "  AND NOT EXISTS (SELECT 1 FROM troupe_writes WHERE cluster_id = %s);\n"
        " INSERT INTO troupe_changed (cluster_id, kind, id, at)\n"
        "  SELECT %s, %s, e.id, " NOW_MS "\n"
        "  FROM (%s) AS e WHERE length(CAST(e.id AS BLOB)) BETWEEN 1 AND 255 AND NOT %s;\n%s%s",
        db_literal(db, refusal_of(t)), ids, kept, cluster, cluster, kind, ids, kept, note_writer(t),
        list_reached(t, row, ids, kept));
}

static bool add_trigger(const struct table *t, const char *when, const char *what, const char *body)
{
    struct db *db = t->db;
    char *name = db_printf(db, "%s_%s_%s", t->prefix, when, what);
    for (char *at = name; *at != '\0'; at++)
        *at = (char)tolower((unsigned char)*at);
    return db_run(db,
                  db_printf(db, "CREATE TRIGGER %s %s %s ON %s BEGIN\n%sEND", name, when, what,
                            db_name(db, t->name), body),
                  DB_NO_PARAMS) &&
           db_run(db, "INSERT INTO troupe_trigger VALUES ($1, $2, $3)",
                  DB_PARAMS(name, t->map_id, t->name));
}

static bool add_triggers(const struct table *t)
{
    struct db *db = t->db;
    const char *before = find_in_the_way(t), *old = id_for(t, "OLD");
    const char *new =
        db_printf(db, "%s UNION SELECT id FROM troupe_replaced WHERE by_trigger = '%s'",
                  id_for(t, "NEW"), t->prefix);
    return before != NULL && add_trigger(t, "BEFORE", "INSERT", before) &&
           add_trigger(t, "BEFORE", "UPDATE", before) &&
           add_trigger(t, "AFTER", "INSERT", refuse_or_note(t, "NEW", new)) &&
           add_trigger(t, "AFTER", "UPDATE",
                       refuse_or_note(t, "NEW", db_printf(db, "%s UNION %s", old, new))) &&
           add_trigger(t, "AFTER", "DELETE", refuse_or_note(t, "OLD", old));
}

/* Has SQLite compile the triggers, which it would not do before the application's next write. */
static bool try_triggers(const struct table *t)
{
    struct db *db = t->db;
    const char *table = db_name(db, t->name), *column = db_name(db, db_cell(&t->columns, 0, 0));
    return db_run(db, db_printf(db, "EXPLAIN INSERT INTO %s (%s) VALUES (NULL)", table, column),
                  DB_NO_PARAMS) &&
           db_run(db, db_printf(db, "EXPLAIN UPDATE %s SET %s = NULL", table, column),
                  DB_NO_PARAMS) &&
           db_run(db, db_printf(db, "EXPLAIN DELETE FROM %s", table), DB_NO_PARAMS);
}

/* ---- the tables ---- */

static bool find_table(struct table *t)
{
    struct db *db = t->db;
    struct db_rows found;
    struct sql_scan s = sql_scan(t->rows->table, 1, SQL_SQLITE);
    sql_next_code(&s);
    const char *name = name_of(db, &s);
    if (sql_next_code(&s))
        return db_fail(db, "SQLite has no schemas, and a map can only use the store's own file: "
                           "use an unqualified table name");
    if (sqlite__is_own_name(name))
        return db_fail(db, "%s is a table of the store, which a map may not use", name);
    if (!db_query(db, "SELECT name, type, wr FROM pragma_table_list($1) WHERE schema = 'main'",
                  DB_PARAMS(name), &found))
        return false;
    const char *type = found.n == 0 ? NULL : db_cell(&found, 0, 1);
    bool ok = type != NULL && strcmp(type, "table") == 0;
    if (ok) {
        t->name = db_printf(db, "%s", db_cell(&found, 0, 0));
        t->has_rowid = db_number(&found, 0, 2) == 0;
    } else if (type == NULL) {
        db_fail(db, "no such table: %s", name);
    } else {
        db_fail(db, "%s is a %s, which SQLite triggers cannot track: use ordinary tables", name,
                strcmp(type, "view") == 0 ? "view" : "virtual table, or part of one");
    }
    db_rows_free(&found);
    return ok;
}

static bool watch_table(struct table *t)
{
    /* Generated columns come last, as try_triggers writes the first one. */
    if (!find_table(t) ||
        !db_query(t->db, "SELECT name FROM pragma_table_xinfo($1) ORDER BY hidden, cid",
                  DB_PARAMS(t->name), &t->columns))
        return false;
    bool ok = add_triggers(t) && try_triggers(t);
    db_rows_free(&t->columns);
    return ok;
}

bool maps__sqlite_triggers(struct map_session *session, const struct sqlmap *map, const char *id,
                           struct maps_installed *installed)
{
    struct db *db = &session->db;
    bool used[SQLMAP_ROWS_MAX] = {false};
    for (size_t i = 0; i < map->rows_n; i++) {
        struct table t = {.session = session,
                          .db = db,
                          .map = map,
                          .rows = &map->rows[i],
                          .map_id = id,
                          .prefix = db_printf(db, "troupe_map_%s_%zu", id, i + 1)};
        if (!watch_table(&t))
            return db_fail_at(db, t.rows->line, "%s", db->error);
        for (size_t k = 0; k < map->instead_n; k++)
            used[k] |= is_about(db, &map->instead[k], t.name);
    }
    for (size_t k = 0; k < map->instead_n; k++)
        if (!used[k])
            installed->advice =
                db_printf(db, "%sLine %u has no effect: `-- rows:` does not name %s.\n",
                          installed->advice == NULL ? "" : installed->advice, map->instead[k].line,
                          map->instead[k].table);
    struct db_rows n;
    if (!db_query(db, "SELECT count(DISTINCT table_name) FROM troupe_trigger WHERE map = $1",
                  DB_PARAMS(id), &n))
        return false;
    installed->tables_n = db_number(&n, 0, 0);
    db_rows_free(&n);
    return true;
}
