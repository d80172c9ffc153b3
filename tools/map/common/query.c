/* See query.h. */
#include "tools/map/common/query.h"

#include <string.h>

bool query_blame(struct db *db, const struct sqlmap_statement *statement, const char *sql)
{
    const char *own = statement->sql + statement->with_len, *found = strstr(sql, own);
    unsigned line = statement->line;
    if (found != NULL && db->position > (size_t)(found - sql)) {
        const char *end = own + strnlen(own, db->position - 1 - (size_t)(found - sql));
        for (const char *at = statement->sql; at < end; at++)
            line += *at == '\n';
    }
    return db_fail_at(db, line, "%s", db->error);
}

bool query_create(struct db *db, const struct sqlmap *map)
{
    for (size_t i = 0; i < map->create_n; i++)
        if (!db_run(db, map->create[i].sql, DB_NO_PARAMS))
            return query_blame(db, &map->create[i], map->create[i].sql);
    return true;
}

/* ---- in ---- */

static bool postgres_in(struct db *db, const struct sqlmap *map, unsigned id_type,
                        struct query_in *in)
{
    in->id_type = db_value(db,
                           "SELECT format_type(oid, -1) FROM pg_type"
                           " WHERE oid = $1 AND typtype <> 'p' AND typarray <> 0",
                           DB_PARAMS(db_printf(db, "%u", id_type)));
    if (in->id_type == NULL)
        return false;
    if (in->id_type[0] == '\0')
        return db_fail_at(db, map->in.line,
                          "id must be a single value, not a row or array: concatenate a "
                          "composite key, as in a || ':' || b AS id");
    in->all =
        db_printf(db, "SELECT q.id::text AS id, (to_jsonb(q.*) - 'id')::text AS state FROM (%s) q",
                  map->in.sql);
    /* The inner condition can use an index. The outer one drops 7 where "007" was asked for. */
    in->some = db_printf(db,
                         "SELECT f.id, f.state FROM (%s WHERE q.id = ANY ($1::text[]::%s[]) OFFSET"
                         " 0) f WHERE f.id COLLATE \"C\" IN (SELECT unnest($1::text[]))",
                         in->all, in->id_type);
    return true;
}

/* Returns whether the column of that name is made by a function that gives JSON. SQLite forgets so
 * at the end of a subquery, and would quote the value as a string. */
static bool is_json(const struct sqlmap *map, const char *name)
{
    static const char *const makers[] = {"json",       "json_object",      "json_group_object",
                                         "json_array", "json_group_array", "json_quote"};
    struct sql_scan s = sql_scan(map->in.sql, 1, SQL_SQLITE), before = s;
    bool made = false;
    for (; sql_next_code(&s); before = s) {
        for (size_t i = 0; i < sizeof makers / sizeof makers[0]; i++)
            made |= sql_is(&before, makers[i]) && sql_is(&s, "(");
        if (s.depth > 0 || !(sql_is(&s, "select") || sql_is(&s, ",") || sql_is(&s, "from")))
            continue;
        bool is_quoted = before.type == SQL_NAME && before.len == strlen(name) + 2 &&
                         memcmp(before.at + 1, name, strlen(name)) == 0;
        if (made && (is_quoted || sql_is(&before, name)))
            return true;
        made = false;
    }
    return false;
}

static void sqlite_in(struct db *db, const struct sqlmap *map, struct query_in *in)
{
    const char *members = "";
    for (size_t i = 0; i < in->columns_n; i++) {
        const char *name = in->columns[i];
        if (strcmp(name, "id") != 0)
            members = db_printf(db, "%s%s%s, %s(q.%s)", members, members[0] == '\0' ? "" : ", ",
                                db_literal(db, name), is_json(map, name) ? "json" : "",
                                db_name(db, name));
    }
    in->id_type = "";
    in->all = db_printf(db, "SELECT CAST(q.id AS TEXT) AS id, json_object(%s) AS state FROM (%s) q",
                        members, map->in.sql);
    /* A column without a type equals no text, so numbers are asked for as numbers, too. */
    in->some = db_printf(db,
                         "%s WHERE q.id IN (SELECT value FROM json_each($1) UNION ALL"
                         " SELECT value + 0 FROM json_each($1) WHERE value + 0 || '' = value)"
                         " AND q.id || '' IN (SELECT value FROM json_each($1))",
                         in->all);
}

/* Keeps the names of the columns. Returns the place of id; -1: see db->error. */
static int take_columns(struct db *db, const struct db_rows *rows, struct query_in *in)
{
    int id = -1;
    in->columns_n = rows->columns_n;
    in->columns = db__must(arena_calloc(&db->arena, rows->columns_n, sizeof *in->columns));
    for (size_t i = 0; i < rows->columns_n; i++) {
        in->columns[i] = db_printf(db, "%s", rows->names[i]);
        if (strcmp(rows->names[i], "id") == 0)
            id = (int)i;
        bool is_twice = strcmp(rows->names[i], "?column?") == 0;
        for (size_t k = 0; k < i; k++)
            is_twice |= strcmp(rows->names[k], rows->names[i]) == 0;
        if (is_twice) {
            db_fail(db, "column %zu of `in` needs a unique name: add AS and the field name", i + 1);
            return -1;
        }
    }
    if (id < 0)
        db_fail(db, "`in` has no column id to identify the entity: add AS id");
    return id;
}

bool query_in(struct db *db, const struct sqlmap *map, struct query_in *in)
{
    struct db_rows rows;
    const char *sql = db_printf(db, "SELECT * FROM (%s) q LIMIT 0", map->in.sql);
    if (!db_query(db, sql, DB_NO_PARAMS, &rows))
        return query_blame(db, &map->in, sql);
    int id = take_columns(db, &rows, in);
    unsigned id_type = id < 0 ? 0 : rows.types[id];
    db_rows_free(&rows);
    if (id < 0)
        return db_fail_at(db, map->in.line, "%s", db->error);
    if (db->dialect == SQL_POSTGRES)
        return postgres_in(db, map, id_type, in);
    sqlite_in(db, map, in);
    return true;
}

/* ---- out ---- */

const char *query_out(struct db *db, const struct sqlmap_statement *statement)
{
    static const char postgres[] =
        "state (id, state) AS NOT MATERIALIZED (SELECT * FROM unnest($1::text[], $2::jsonb[])),"
        " gone (id) AS NOT MATERIALIZED (SELECT * FROM unnest($3::text[]))";
    /* Materialized, the two lists are joined by an index that SQLite makes. */
    static const char sqlite[] =
        "troupe_ids AS MATERIALIZED (SELECT key, value FROM json_each($1)),"
        " troupe_states AS MATERIALIZED (SELECT key, value FROM json_each($2)),"
        " state (id, state) AS (SELECT i.value, s.value FROM troupe_states s JOIN troupe_ids i"
        " USING (key)), gone (id) AS (SELECT value FROM json_each($3))";
    size_t len = statement->with_len;
    return db_printf(db, "%.*s %s%s%s", len > 0 ? (int)len : 4, len > 0 ? statement->sql : "WITH",
                     db->dialect == SQL_POSTGRES ? postgres : sqlite, len > 0 ? "," : " ",
                     statement->sql + len);
}
