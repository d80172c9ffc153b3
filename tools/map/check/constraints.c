/* Lists the constraints that `out` can violate. A table that refuses rows does not fail the call,
 * so the kind has to enforce them, unless the method is a transaction. */
#include "tools/map/check/check.h"

/* The columns of both queries. A constraint has one row for each of its columns, or one row with
 * NULL if they are unknown. */
enum { COLUMN, DEFINITION };

static const char POSTGRES[] =
    "WITH RECURSIVE family (id) AS (SELECT $1::regclass::oid"
    "  UNION SELECT inhrelid FROM pg_inherits JOIN family ON inhparent = id),"
    /* Each column's type, and the types that its domain or array is based on. */
    " types (name, id, modifier) AS (SELECT attname, atttypid, atttypmod FROM pg_attribute"
    "  WHERE attrelid = $1::regclass AND attnum > 0 AND NOT attisdropped"
    "  UNION SELECT name, greatest(typbasetype, typelem), greatest(typtypmod, modifier)"
    "  FROM types JOIN pg_type t ON t.oid = id WHERE typtype = 'd' OR typcategory = 'A')"
    " SELECT attname, pg_get_constraintdef(k.oid, true)"
    "  FROM family JOIN pg_constraint k ON conrelid = id"
    "  LEFT JOIN pg_attribute ON attrelid = id AND attnum = ANY (conkey) AND 0 <> ALL (conkey)"
    "  WHERE contype IN ('p', 'u', 'c', 'f', 'x') AND conparentid = 0"
    " UNION SELECT NULL, 'UNIQUE ' || substring(pg_get_indexdef(indexrelid, 0, true)"
    "  FROM ' USING [^ ]+ (.*)') FROM family JOIN pg_index ON indrelid = id WHERE indisunique"
    "  AND NOT EXISTS (SELECT FROM pg_constraint WHERE conindid = indexrelid AND contype <> 'f')"
    " UNION SELECT NULL, format('referenced by %s: %s', conrelid::regclass,"
    "  pg_get_constraintdef(oid, true)) FROM pg_constraint"
    "  WHERE confrelid = $1::regclass AND confdeltype IN ('a', 'r') AND conparentid = 0"
    " UNION SELECT NULL, 'a partition must exist for ' || pg_get_partkeydef(partrelid)"
    "  FROM family JOIN pg_partitioned_table ON partrelid = id WHERE partdefid = 0"
    " UNION SELECT name, format('%I: %s', name, pg_get_constraintdef(k.oid, true))"
    "  FROM types JOIN pg_constraint k ON contypid = id WHERE contype = 'c'"
    " UNION SELECT name, format('%I: NOT NULL', name)"
    "  FROM types JOIN pg_type t ON t.oid = id WHERE typnotnull"
    " UNION SELECT name, format('%I IN (%s)', name,"
    "  string_agg(quote_literal(enumlabel), ', ' ORDER BY enumsortorder))"
    "  FROM types JOIN pg_enum ON enumtypid = id GROUP BY name"
    " UNION SELECT name, format('%I fits %s', name, format_type(id, modifier)) FROM types"
    "  WHERE id = 'int2'::regtype OR modifier >= 0"
    "  AND id = ANY ('{varchar,bpchar,numeric,bit,varbit}'::regtype[])"
    " ORDER BY 2";

static const char SQLITE[] =
    "WITH keys (name, definition) AS ("
    "  SELECT k.name, 'UNIQUE (' || group_concat(k.name, ', ') OVER (PARTITION BY i.name) || ')'"
    "  FROM pragma_index_list($1) i, pragma_index_info(i.name) k WHERE i.origin = 'u'"
    "  UNION SELECT name, 'PRIMARY KEY (' || group_concat(name, ', ') OVER () || ')'"
    "  FROM pragma_table_info($1) WHERE pk > 0),"
    " links AS (SELECT s.name AS child, f.\"table\" AS parent, f.\"from\" AS name, f.on_delete,"
    "  'FOREIGN KEY (' || group_concat(f.\"from\", ', ') OVER (PARTITION BY s.name, f.id)"
    "  || ') REFERENCES ' || f.\"table\" AS definition"
    "  FROM sqlite_schema s, pragma_foreign_key_list(s.name) f WHERE s.type = 'table')"
    " SELECT * FROM keys"
    " UNION SELECT NULL, 'UNIQUE ' || substr(s.sql, instr(s.sql, '(')) FROM pragma_index_list($1) i"
    "  JOIN sqlite_schema s ON s.name = i.name AND s.type = 'index'"
    "  WHERE i.\"unique\" AND i.origin = 'c'"
    " UNION SELECT name, definition FROM links WHERE child = $1 COLLATE NOCASE"
    " UNION SELECT NULL, 'referenced by ' || child || ': ' || definition FROM links"
    "  WHERE parent = $1 COLLATE NOCASE AND on_delete IN ('NO ACTION', 'RESTRICT')"
    " ORDER BY 2";

static void note(struct check *c, const struct table *table, const char *definition)
{
    const char *text = TEXT("%s: %s", table->sql, definition);
    if (json_object_get(c->findings[TOPIC_CONSTRAINTS], text) == NULL)
        check__note(
            c, (struct finding){.topic = TOPIC_CONSTRAINTS, .table = table->sql, .text = text});
}

/* Returns whether `out` can change the column's value. NULL stands for unknown columns. */
static bool can_change(const struct check_table *t, const char *name)
{
    const struct column *column = name == NULL ? NULL : catalog_column(t->table, name);
    if (column == NULL || column->computed)
        return true;
    return t->inserted[column - t->table->columns] || t->set[column - t->table->columns];
}

static bool list_catalog(struct check *c, const struct check_table *t)
{
    struct db_rows rows;
    if (!db_query(c->db, c->sqlite ? SQLITE : POSTGRES,
                  DB_PARAMS(c->sqlite ? t->table->name : t->table->sql), &rows))
        return false;
    for (size_t i = 0; i < rows.n; i++)
        if (can_change(t, db_cell(&rows, i, COLUMN)))
            note(c, t->table, db_cell(&rows, i, DEFINITION));
    db_rows_free(&rows);
    return true;
}

/* SQLite has CHECK constraints only in the text of CREATE TABLE. */
static bool list_sqlite_checks(struct check *c, const struct table *table)
{
    const char *sql = db_value(
        c->db, "SELECT sql FROM sqlite_schema WHERE type = 'table' AND name = $1 COLLATE NOCASE",
        DB_PARAMS(table->name));
    if (sql == NULL)
        return false;
    struct words all = words_of(&c->arena, sql, true);
    for (size_t i = 0; i < all.n; i++) {
        if (!words_is(&all, i, "check") || !words_is(&all, i + 1, "("))
            continue;
        const char *start = all.at[++i].at;
        for (int depth = 1; depth > 0 && i + 1 < all.n; i++)
            depth += words_is(&all, i + 1, "(") - words_is(&all, i + 1, ")");
        note(c, table, TEXT("CHECK %.*s", (int)(all.at[i].end - start), start));
    }
    return true;
}

static void list_not_null(struct check *c, const struct check_table *t)
{
    const char *names = "";
    for (size_t i = 0; i < t->table->columns_n; i++)
        if (t->table->columns[i].not_null && (t->inserted[i] || t->set[i]))
            names = catalog_join(&c->arena, names, ", ", t->table->columns[i].sql);
    if (names[0] != '\0')
        note(c, t->table, TEXT("NOT NULL (%s)", names));
}

bool check__constraints(struct check *c)
{
    for (const struct check_table *t = c->tables; t != NULL; t = t->next) {
        if (!t->written)
            continue;
        if (!list_catalog(c, t) || (c->sqlite && !list_sqlite_checks(c, t->table)))
            return false;
        list_not_null(c, t);
    }
    return true;
}
