/* See triggers.h. Each entry of `-- rows:` has a function, troupe.map_row_ID_N. It finds the entity
 * of the old and of the new row, locks the keeper's row FOR SHARE, and refuses the change or leaves
 * a note. The lock orders the application's transaction and a change of the keeper: without it, a
 * write that has been let through could commit after Troupe has read the rows for the last time.
 * Where the entity is not known, the kind's row in troupe.gate stands for all keepers.
 *
 * The note tells who has written. A refusal is rolled back with its transaction, so that is told by
 * a sequence, which has the function's name: see the view troupe.writer.
 *
 * The function has the rights of whoever made it, so the application needs none in the store's
 * schema; hence its search path is the catalog alone. Neither it nor a trigger depends on a column
 * as far as the server knows, so no migration of the application is refused because of a map. */
#include "tools/map/install/triggers.h"

#include <string.h>

#define SAFE_PATH "pg_catalog, pg_temp"

/* The table $1 with its partitions and heirs, as `tree (oid, own)`. A partition does not have a row
 * trigger of its own: it gets that of its table, also if it is made later. */
#define WITH_TREE                                                                                  \
    "WITH RECURSIVE tree (oid, own) AS (SELECT $1::regclass::oid, true UNION SELECT c.oid,"        \
    " NOT c.relispartition FROM tree t JOIN pg_inherits i ON i.inhparent = t.oid"                  \
    " JOIN pg_class c ON c.oid = i.inhrelid)"

/* The argument is the sequence. */
#define TELL_REFUSAL                                                                               \
    "PERFORM setval('%s', greatest(0, extract(epoch FROM clock_timestamp())::int8 - 1767225600) "  \
    "<< 32"                                                                                        \
    " | quote_ident(coalesce(nullif(current_setting('role'), 'none'), "                            \
    "session_user))::regrole::oid::int8);"

/* The three macros below are parts of BODY, and use its arguments.
 *
 * Skips an entity that is being saved. functions_maps_reach.sql describes the settings. */
#define SKIP_SAVED                                                                                 \
    "    IF troupe_same_kind THEN IF strpos(current_setting('troupe.saving_' ||\n"                 \
    "        abs(hashtext(troupe_id) %% troupe_buckets)),\n"                                       \
    "        ',' || encode(convert_to(troupe_id, 'UTF8'), 'hex') || ',') > 0 THEN\n"               \
    "      IF troupe_indirect THEN PERFORM set_config('troupe.reached', %8$s, true); END IF;\n"    \
    "      CONTINUE;\n"                                                                            \
    "    END IF; END IF;\n"

/* SERIALIZABLE transactions that each read and insert keepers would fail each other. So they lock
 * the gate in place of a missing keeper. That holds up all takes of the kind, so they do insert
 * the keeper while takes are announced. Either way excludes a concurrent take. */
#define LOCK_GATE_IF_SERIALIZABLE                                                                  \
    "      IF current_setting('transaction_isolation') = 'serializable' THEN\n"                    \
    "        PERFORM FROM troupe.gate g WHERE g.cluster_id = %1$s AND g.kind = %2$s\n"             \
    "        AND now() > (SELECT m.taking_until FROM troupe.map m\n"                               \
    "                     WHERE m.cluster_id = %1$s AND m.kind = %2$s) FOR SHARE;\n"               \
    "        EXIT WHEN FOUND;\n"                                                                   \
    "      END IF;\n"

/* Refuses a save's write to another entity that Troupe keeps. The statements of `out` themselves
 * may write shared tables: a booking's row belongs to both a venue and a user. */
#define REFUSE_REACHED                                                                             \
    "    ELSIF troupe_indirect OR troupe_same_kind AND NOT %10$s THEN\n"                           \
    "      RAISE EXCEPTION USING ERRCODE = 'TM100', SCHEMA = TG_TABLE_SCHEMA,\n"                   \
    "        TABLE = TG_TABLE_NAME, MESSAGE = format('%%s changes another entity''s rows: '\n"     \
    "          '%%s/%%s is kept by Troupe; send it a message instead', CASE WHEN\n"                \
    "          troupe_indirect THEN 'a trigger or cascade' ELSE '`out`' END, %2$s, troupe_id);\n"

/* Arguments: 1 the cluster's id, 2 the kind as a literal, 3 the row's alias, 4 the id's expression,
 * 5 that as a query, in a literal, and as literals 6 the refusal's hint, 7 the call to make, 8 the
 * table. 9 is TELL_REFUSAL, and 10 is triggers_table_is_shared.
 *
 * A session's plan for the expression fails once a column has changed its type; a fresh one does
 * not. If that fails, too, a column is gone: then the row may be of any entity, as after TRUNCATE.
 */
/* clang-format off */
#define BODY                                                                                       \
    "#variable_conflict use_column\n"                                                              \
    "DECLARE\n"                                                                                    \
    "  troupe_old text; troupe_new text; troupe_id text; troupe_keeper text;\n"                    \
    "  troupe_any boolean := TG_OP = 'TRUNCATE';\n"                                                \
    "  troupe_buckets int := nullif(current_setting('troupe.saving', true), '');\n"                \
    "  troupe_same_kind boolean := troupe_buckets IS NOT NULL\n"                                   \
    "    AND current_setting('troupe.writes', true) = %2$s;\n"                                     \
    "  troupe_indirect boolean := troupe_buckets IS NOT NULL\n"                                    \
    "    AND (TG_NARGS > 0 OR pg_trigger_depth() > 1);\n"                                          \
    "BEGIN\n"                                                                                      \
    "  IF NOT troupe_any THEN BEGIN\n"                                                             \
    "    IF TG_OP <> 'INSERT' THEN DECLARE %3$s ALIAS FOR OLD; BEGIN troupe_old := (%4$s)::text; " \
    "END; END IF;\n"                                                                               \
    "    IF TG_OP <> 'DELETE' THEN DECLARE %3$s ALIAS FOR NEW; BEGIN troupe_new := (%4$s)::text; " \
    "END; END IF;\n"                                                                               \
    "  EXCEPTION WHEN syntax_error_or_access_rule_violation THEN BEGIN\n"                          \
    "    IF TG_OP <> 'INSERT' THEN EXECUTE %5$s INTO troupe_old USING OLD; END IF;\n"              \
    "    IF TG_OP <> 'DELETE' THEN EXECUTE %5$s INTO troupe_new USING NEW; END IF;\n"              \
    "  EXCEPTION WHEN syntax_error_or_access_rule_violation THEN troupe_any := true;\n"            \
    "  END; END; END IF;\n"                                                                        \
    "  IF troupe_any THEN\n"                                                                       \
    "    IF troupe_same_kind AND NOT troupe_indirect THEN RETURN NULL; END IF;\n"                  \
    "    IF troupe_indirect OR coalesce(current_setting('troupe.writes', true), '') = '' THEN\n"   \
    "      INSERT INTO troupe.gate (cluster_id, kind) VALUES (%1$s, %2$s) ON CONFLICT DO "         \
    "NOTHING;\n"                                                                                   \
    "      PERFORM FROM troupe.gate g WHERE g.cluster_id = %1$s AND g.kind = %2$s FOR SHARE;\n"    \
    "      SELECT encode(k.id, 'escape') INTO troupe_id FROM troupe.keeper k\n"                    \
    "      WHERE k.cluster_id = %1$s AND k.kind = %2$s AND k.keeper = 'troupe' LIMIT 1;\n"         \
    "      IF FOUND THEN %9$s RAISE EXCEPTION USING ERRCODE = 'TM100', SCHEMA = TG_TABLE_SCHEMA, " \
    "TABLE = TG_TABLE_NAME,\n"                                                                     \
    "        MESSAGE = format('%%s/%%s is kept by Troupe, and %%s', %2$s, troupe_id, CASE TG_OP "  \
    "WHEN 'TRUNCATE'\n"                                                                            \
    "          THEN 'TRUNCATE would remove its rows' ELSE 'the map no longer tells whose this "    \
    "row is' END),\n"                                                                              \
    "        HINT = CASE TG_OP WHEN 'TRUNCATE' THEN 'First run: troupe give-back ' || %2$s\n"      \
    "          ELSE 'Fix the line \"-- rows:\" of the map, and run: troupe map use FILE' END;\n"   \
    "      END IF;\n"                                                                              \
    "    END IF;\n"                                                                                \
    "    INSERT INTO troupe.changed (cluster_id, kind, id, table_name) VALUES (%1$s, %2$s, '', "   \
    "%8$s);\n"                                                                                     \
    "    RETURN NULL;\n"                                                                           \
    "  END IF;\n"                                                                                  \
    "  FOREACH troupe_id IN ARRAY ARRAY[troupe_new, nullif(troupe_old, troupe_new)] LOOP\n"        \
    "    CONTINUE WHEN troupe_id IS NULL OR octet_length(troupe_id) NOT BETWEEN 1 AND 255;\n"      \
    SKIP_SAVED                                                                                     \
    "    LOOP\n"                                                                                   \
    "      SELECT k.keeper INTO troupe_keeper FROM troupe.keeper k\n"                              \
    "      WHERE k.cluster_id = %1$s AND k.kind = %2$s AND k.id = convert_to(troupe_id, 'UTF8') "  \
    "FOR SHARE;\n"                                                                                 \
    "      EXIT WHEN FOUND;\n"                                                                     \
    LOCK_GATE_IF_SERIALIZABLE                                                                      \
    "      INSERT INTO troupe.keeper (cluster_id, kind, id, keeper)\n"                             \
    "      VALUES (%1$s, %2$s, convert_to(troupe_id, 'UTF8'), 'tables') ON CONFLICT DO NOTHING;\n" \
    "      EXIT WHEN FOUND;\n"                                                                     \
    "    END LOOP;\n"                                                                              \
    "    IF troupe_keeper IS DISTINCT FROM 'troupe' THEN\n"                                        \
    "      INSERT INTO troupe.changed (cluster_id, kind, id, table_name) VALUES (%1$s, %2$s, "     \
    "troupe_id, %8$s);\n"                                                                          \
    REFUSE_REACHED                                                                                 \
    "    ELSIF coalesce(current_setting('troupe.writes', true), '') = '' THEN\n"                   \
    "      %9$s\n"                                                                                 \
    "      RAISE EXCEPTION USING ERRCODE = 'TM100', SCHEMA = TG_TABLE_SCHEMA, TABLE = "            \
    "TG_TABLE_NAME, HINT = %6$s,\n"                                                                \
    "        MESSAGE = format('%%s/%%s is kept by Troupe: call %%s, instead of changing its rows " \
    "in %%I.%%I',\n"                                                                               \
    "          %2$s, troupe_id, %7$s, TG_TABLE_SCHEMA, TG_TABLE_NAME);\n"                          \
    "    END IF;\n"                                                                                \
    "  END LOOP;\n"                                                                                \
    "  RETURN NULL;\n"                                                                             \
    "END"
/* clang-format on */

static bool blame(struct db *db, const struct sqlmap_rows *rows, const char *advice)
{
    return db_fail_at(db, rows->line, "%s%s", db->error, advice);
}

/* ---- checking ---- */

static bool set_path(struct db *db, const char *path)
{
    return db_run(db, "SELECT set_config('search_path', $1, true)", DB_PARAMS(path));
}

/* Returns the table's name with its schema; NULL: it can have no triggers of ours. */
static const char *find_table(struct db *db, const struct sqlmap_rows *rows)
{
    const char *table =
        db_value(db,
                 "SELECT (pg_identify_object(tableoid, oid, 0)).identity FROM pg_class"
                 " WHERE oid = $1::regclass AND relkind IN ('r', 'p')"
                 " AND relnamespace <> 'troupe'::regnamespace",
                 DB_PARAMS(rows->table));
    if (table != NULL && table[0] != '\0')
        return table;
    if (table != NULL)
        db_fail(db, "%s is not an application table; for a view, list its underlying tables",
                rows->table);
    blame(db, rows, "");
    return NULL;
}

/* Tries the id's expression as the function will see it. */
static bool check_id(struct db *db, const struct sqlmap_rows *rows, const char *table)
{
    /* With the table twice, a column without the alias is ambiguous. */
    const char *sql =
        db_printf(db, "SELECT FROM %s %s, %s troupe_twice WHERE (%s)::text = '' LIMIT 0", table,
                  rows->alias, table, rows->id);
    if (db_run(db, sql, DB_NO_PARAMS))
        return true;
    if (strcmp(db->code, "42702") == 0)
        return blame(db, rows, db_printf(db, ": add the prefix \"%s.\"", rows->alias));
    bool unknown = strcmp(db->code, "42P01") == 0 || strcmp(db->code, "42883") == 0;
    return blame(db, rows,
                 unknown ? " (tables and functions in an id must be schema-qualified)" : "");
}

bool triggers_check(struct db *db, const struct sqlmap *map)
{
    const char *path = db_value(db, "SHOW search_path", DB_NO_PARAMS);
    for (size_t i = 0; path != NULL && i < map->rows_n; i++) {
        const char *table = find_table(db, &map->rows[i]);
        if (table == NULL || !set_path(db, SAFE_PATH) || !check_id(db, &map->rows[i], table) ||
            !set_path(db, path))
            return false;
    }
    return path != NULL;
}

/* ---- installing ---- */

bool triggers_table_is_shared(const struct sqlmap *map, const struct sqlmap_rows *rows)
{
    for (size_t i = 0; i < map->rows_n; i++)
        if (&map->rows[i] != rows && strcmp(map->rows[i].table, rows->table) == 0)
            return true;
    return false;
}

static const char *function_of(struct db *db, const char *id, size_t place)
{
    return db_printf(db, "troupe.map_row_%s_%zu()", id, place + 1);
}

/* Whoever may put the function on a table of their own could have their code run with its rights,
 * by a cast. The table's owner needs that right to make a partition. */
static bool restrict_function(struct db *db, const char *function, const char *table)
{
    const char *owner =
        db_value(db, "SELECT relowner::regrole::text FROM pg_class WHERE oid = $1::regclass",
                 DB_PARAMS(table));
    return owner != NULL &&
           db_run(db, db_printf(db, "REVOKE ALL ON FUNCTION %s FROM PUBLIC", function),
                  DB_NO_PARAMS) &&
           db_run(db, db_printf(db, "GRANT EXECUTE ON FUNCTION %s TO %s", function, owner),
                  DB_NO_PARAMS);
}

/* Makes the sequence by which the function tells of refusals; its comment is the table. */
static bool make_sequence(struct db *db, const char *sequence, const char *table)
{
    const char *owner =
        db_value(db, "SELECT proowner::regrole::text FROM pg_proc WHERE oid = $1::regproc",
                 DB_PARAMS(sequence));
    return owner != NULL &&
           db_run(db, db_printf(db, "CREATE SEQUENCE IF NOT EXISTS %s MINVALUE 0", sequence),
                  DB_NO_PARAMS) &&
           db_run(db, db_printf(db, "ALTER SEQUENCE %s OWNER TO %s", sequence, owner),
                  DB_NO_PARAMS) &&
           db_run(db, db_printf(db, "GRANT SELECT ON SEQUENCE %s TO PUBLIC", sequence),
                  DB_NO_PARAMS) &&
           db_run(db,
                  db_printf(db, "COMMENT ON SEQUENCE %s IS %s", sequence, db_literal(db, table)),
                  DB_NO_PARAMS);
}

/* Returns what the lines `-- instead:` say of a table, or "it". */
static const char *find_call(struct db *db, const struct sqlmap *map, const char *table)
{
    const char *call = NULL;
    for (size_t i = 0; i < map->instead_n; i++) {
        const char *same = db_value(db, "SELECT 1 WHERE to_regclass($1) = $2::regclass",
                                    DB_PARAMS(map->instead[i].table, table));
        if (same == NULL)
            return NULL;
        if (same[0] != '\0')
            call = call == NULL ? map->instead[i].text
                                : db_printf(db, "%s, or %s", call, map->instead[i].text);
    }
    return call == NULL ? "it" : call;
}

static bool make_function(struct map_session *s, const struct sqlmap *map, const char *id,
                          size_t place)
{
    struct db *db = &s->db;
    const struct sqlmap_rows *rows = &map->rows[place];
    const char *query =
        db_printf(db, "SELECT (%s)::text FROM (SELECT ($1).*) %s", rows->id, rows->alias);
    const char *hint = db_printf(db, "`troupe methods %s` lists its methods.", map->kind);
    const char *sequence = db_printf(db, "troupe.map_row_%s_%zu", id, place + 1);
    const char *table = find_table(db, rows);
    const char *call = table == NULL ? NULL : find_call(db, map, table);
    if (call == NULL)
        return false;
    const char *body =
        db_printf(db, BODY, s->cluster_id, db_literal(db, map->kind), rows->alias, rows->id,
                  db_literal(db, query), db_literal(db, hint), db_literal(db, call),
                  db_literal(db, table), db_printf(db, TELL_REFUSAL, sequence),
                  triggers_table_is_shared(map, rows) ? "true" : "false");
    /* While the keepers are few, a plan that reads them all would be chosen, and kept. */
    return db_run(db,
                  db_printf(db,
                            "CREATE OR REPLACE FUNCTION %s RETURNS trigger LANGUAGE plpgsql"
                            " SECURITY DEFINER SET search_path = " SAFE_PATH
                            " SET enable_seqscan = off SET jit = off SET TimeZone = 'UTC'"
                            " SET DateStyle = 'ISO, YMD' SET row_security = off AS %s",
                            function_of(db, id, place), db_literal(db, body)),
                  DB_NO_PARAMS) &&
           restrict_function(db, function_of(db, id, place), rows->table) &&
           make_sequence(db, sequence, table);
}

/* Returns "1" if the function has a trigger that is disabled, on another table, or from before
 * schema 19, else "". */
static const char *find_stale(struct db *db, const char *table, const char *function)
{
    return db_value(db,
                    WITH_TREE
                    " SELECT 1 FROM pg_trigger WHERE tgfoid = to_regprocedure($2) AND"
                    " (tgenabled NOT IN ('O', 'A') OR tgrelid NOT IN (SELECT oid FROM tree)"
                    " OR strpos(pg_get_triggerdef(oid), 'troupe.saving') = 0)",
                    DB_PARAMS(table, function));
}

/* Gives the statements that make the missing triggers, and 1 for those of rows. A partition whose
 * triggers the user may not make goes without the one for a TRUNCATE of its own.
 *
 * Indirect writes have their own trigger, because only WHEN can recognize a cascade: the function
 * runs after the outer statement, at the same depth as for a direct write. */
static bool find_missing(struct db *db, const struct sqlmap *map, const char *id, size_t place,
                         struct db_rows *rows)
{
    return db_query(
        db,
        WITH_TREE
        " SELECT format('CREATE TRIGGER %I AFTER %s ON %s FOR EACH %s WHEN (CASE WHEN pg_catalog."
        "current_setting(''troupe.saving'', true) <> '''' THEN %s ELSE %s END)"
        " EXECUTE FUNCTION %s(%s)', $3 || w.suffix, w.events, t.oid::regclass, w.level, w.in_save,"
        " CASE w.argument WHEN '' THEN format('pg_catalog.current_setting(''troupe.writes'', true)"
        " IS DISTINCT FROM %L', $4::text) ELSE 'false' END, rtrim($2, '()'), w.argument),"
        " w.of_rows"
        " FROM tree t JOIN pg_class c USING (oid), (VALUES"
        " (1, '', 'INSERT OR UPDATE OR DELETE', 'ROW', 'pg_catalog.pg_trigger_depth() = 0', ''),"
        " (1, '_indirect', 'INSERT OR UPDATE OR DELETE', 'ROW',"
        " 'pg_catalog.pg_trigger_depth() > 0', 'indirect'),"
        " (0, '_truncate', 'TRUNCATE', 'STATEMENT', 'true', ''))"
        " w (of_rows, suffix, events, level, in_save, argument)"
        " WHERE CASE WHEN w.of_rows = 1 THEN t.own ELSE c.relkind IN ('r', 'p') AND"
        " (t.own OR has_table_privilege(c.oid, 'TRIGGER')) END AND NOT EXISTS (SELECT FROM"
        " pg_trigger g WHERE g.tgrelid = t.oid AND g.tgname = $3 || w.suffix)"
        " ORDER BY t.own DESC, t.oid, w.of_rows DESC",
        DB_PARAMS(map->rows[place].table, function_of(db, id, place),
                  db_printf(db, "troupe_map_%s_%zu", id, place + 1), map->kind),
        rows);
}

static bool install_one(struct map_session *s, const struct sqlmap *map, const char *id,
                        size_t place)
{
    struct db *db = &s->db;
    struct db_rows rows;
    const char *function = function_of(db, id, place);
    const char *stale = find_stale(db, map->rows[place].table, function);
    if (stale == NULL ||
        (stale[0] != '\0' &&
         !db_run(db, db_printf(db, "DROP FUNCTION %s CASCADE", function), DB_NO_PARAMS)) ||
        !make_function(s, map, id, place) || !find_missing(db, map, id, place, &rows))
        return false;
    bool ok = true;
    for (size_t i = 0; ok && i < rows.n; i++)
        ok = db_run(db, db_cell(&rows, i, 0), DB_NO_PARAMS);
    db_rows_free(&rows);
    return ok;
}

bool triggers_install(struct map_session *s, const struct sqlmap *map, const char *id)
{
    for (size_t i = 0; i < map->rows_n; i++)
        if (!install_one(s, map, id, i))
            return s->db.busy ? db_fail(&s->db, "%s is locked", map->rows[i].table)
                              : blame(&s->db, &map->rows[i], "");
    return triggers_remove(&s->db, id, map->rows_n);
}

bool triggers_remove(struct db *db, const char *id, size_t from)
{
    /* DROP TRIGGER is for the owner of the table; this way is for the owner of the function. */
    const char *names =
        db_value(db,
                 "SELECT string_agg(format('troupe.%I', proname), ', ') FROM pg_proc"
                 " WHERE pronamespace = 'troupe'::regnamespace"
                 " AND substring(proname FROM '^map_row_' || $1 || '_([0-9]+)$')::int > $2::int",
                 DB_PARAMS(id, db_printf(db, "%zu", from)));
    return names != NULL &&
           (names[0] == '\0' ||
            (db_run(db, db_printf(db, "DROP FUNCTION %s CASCADE", names), DB_NO_PARAMS) &&
             db_run(db, db_printf(db, "DROP SEQUENCE IF EXISTS %s", names), DB_NO_PARAMS)));
}

bool triggers_inspect(struct db *db, const struct sqlmap *map, const char *id)
{
    for (size_t i = 0; i < map->rows_n; i++) {
        const char *works =
            db_value(db,
                     "SELECT 1 FROM pg_trigger WHERE tgrelid = $1::regclass AND tgfoid ="
                     " to_regprocedure($2) AND tgtype & 1 = 1 HAVING bool_or(tgnargs = 0)"
                     " AND bool_and(tgenabled IN ('O', 'A'))",
                     DB_PARAMS(map->rows[i].table, function_of(db, id, i)));
        if (works == NULL)
            return false;
        if (works[0] == '\0')
            return db_fail(db, "the trigger on %s is missing or disabled", map->rows[i].table);
    }
    return true;
}
