/* maps.h for PostgreSQL. A map becomes the functions troupe.map_in_ID and troupe.map_out_ID, which
 * the store calls with the node's rights, and the triggers of triggers.h. What locks a table of the
 * application comes last in a transaction. */
#include <string.h>

#include "tools/map/common/query.h"
#include "tools/map/common/rights.h"
#include "tools/map/install/change.h"
#include "tools/map/install/maps.h"
#include "tools/map/install/schema.h"
#include "tools/map/install/triggers.h"

#define OF_KIND " WHERE cluster_id = $1 AND kind = $2"

/* A query: the ids that the tables keep, and of which the store has a tombstone. */
#define GIVEN_BACK                                                                                 \
    "SELECT id FROM troupe.entity" OF_KIND " AND deleted"                                          \
    " INTERSECT SELECT id FROM troupe.keeper" OF_KIND " AND keeper = 'tables'"

/* The settings of a map's functions, as db_begin has them. */
#define SETTINGS                                                                                   \
    " SET search_path FROM CURRENT SET TimeZone = 'UTC' SET DateStyle = 'ISO, YMD' SET jit = off"  \
    " SET standard_conforming_strings = on SET row_security = off"

/* Leaves out of `ids` what the type cannot hold; the argument is the type, twice. */
#define SIFT_IDS                                                                                   \
    "  BEGIN\n"                                                                                    \
    "    PERFORM $1::%s[];\n"                                                                      \
    "  EXCEPTION WHEN data_exception OR integrity_constraint_violation THEN\n"                     \
    "    DECLARE troupe_id text; troupe_ids text[] := '{}'; BEGIN\n"                               \
    "      FOREACH troupe_id IN ARRAY $1 LOOP BEGIN\n"                                             \
    "        PERFORM troupe_id::%s;\n"                                                             \
    "        troupe_ids := troupe_ids || troupe_id;\n"                                             \
    "      EXCEPTION WHEN data_exception OR integrity_constraint_violation THEN NULL;\n"           \
    "      END; END LOOP;\n"                                                                       \
    "      ids := troupe_ids;\n"                                                                   \
    "    END;\n"                                                                                   \
    "  END;\n"

static bool run(struct map_session *s, const char *sql, const char *kind)
{
    return db_run(&s->db, sql, DB_PARAMS(s->cluster_id, kind));
}

static bool limit_waits(struct db *db)
{
    return db_run(db, db_printf(db, "SET LOCAL lock_timeout = %d", MAPS_LOCK_MS), DB_NO_PARAMS);
}

static bool lock(struct map_session *s, const char *kind)
{
    return limit_waits(&s->db) && run(s, "SELECT troupe.map_lock($1, $2)", kind);
}

static const char *holders(struct map_session *s)
{
    const char *text = db_value(
        &s->db,
        "SELECT '; the oldest transactions with locks: ' || string_agg(format('pid %s of %s%s', "
        "pid,"
        " coalesce(usename, 'the server'), ' (' || nullif(application_name, '') || ')'), ', ') "
        "FROM ("
        " SELECT * FROM pg_stat_activity a WHERE datname = current_database() AND application_name"
        " !~ '^troupe' AND pid IN (SELECT pid FROM pg_locks WHERE locktype = 'relation' AND "
        "granted)"
        " ORDER BY xact_start LIMIT 3) o",
        DB_NO_PARAMS);
    return text == NULL ? "" : text;
}

/* ---- checking ---- */

/* Has the statements planned, which finds what parsing alone does not: a missing unique index. */
static bool check_statements(struct db *db, const struct sqlmap *map, struct query_in *in)
{
    if (map->in.sql != NULL) {
        if (!query_in(db, map, in))
            return false;
        const char *sql = db_printf(db, "EXPLAIN %s", in->some);
        if (!db_run(db, sql, DB_PARAMS("{}")))
            return query_blame(db, &map->in, sql);
    }
    for (size_t i = 0; i < map->out_n; i++) {
        const char *sql = db_printf(db, "EXPLAIN %s", query_out(db, &map->out[i]));
        if (!db_run(db, sql, DB_PARAMS("{1}", "{1}", "{1}")))
            return query_blame(db, &map->out[i], sql);
    }
    return triggers_check(db, map) && schema_check_virtual(db, map);
}

static bool check_rights(struct map_session *s, const struct sqlmap *map)
{
    const char *user = rights_of_user(s, map);
    const char *nodes = user == NULL ? NULL : rights_of_nodes(s, map);
    if (nodes == NULL)
        return false;
    if (strstr(user, nodes) != NULL) /* one role is both */
        nodes = "";
    return (user[0] == '\0' && nodes[0] == '\0') ||
           db_fail(&s->db, "missing privileges. As the owner of the tables, run:%s%s%s", user,
                   nodes,
                   nodes[0] == '\0' || s->node_role != NULL
                       ? ""
                       : "\nIf the nodes use another role, set --node-role.");
}

/* Makes names mean to the nodes' role what they mean to the user: "$user" would not. */
static const char *fix_path(struct db *db)
{
    return db_value(
        db,
        "SELECT set_config('search_path', concat_ws(', ', (SELECT string_agg("
        "quote_ident(s), ', ') FROM unnest(current_schemas(false)) s), 'pg_temp'), true)",
        DB_NO_PARAMS);
}

/* ---- installing ---- */

static bool make_function(struct db *db, const char *signature, const char *rest, const char *body)
{
    const char *text =
        db_literal(db, db_printf(db, "#variable_conflict use_column\nBEGIN\n%sEND", body));
    return db_run(db,
                  db_printf(db, "CREATE FUNCTION %s %s LANGUAGE plpgsql" SETTINGS " AS %s",
                            signature, rest, text),
                  DB_NO_PARAMS) &&
           db_run(db, db_printf(db, "GRANT EXECUTE ON FUNCTION %s TO PUBLIC", signature),
                  DB_NO_PARAMS);
}

/* Plans with the ids at hand: so partitions are left out, and no plan outlives a table's growth. */
static bool make_in(struct db *db, const struct query_in *in, const char *id)
{
    return make_function(
        db, db_printf(db, "troupe.map_in_%s(ids text[])", id),
        "RETURNS TABLE (id text, state text) STABLE SET plan_cache_mode = force_custom_plan",
        db_printf(db, SIFT_IDS "  RETURN QUERY %s;\n", in->id_type, in->id_type, in->some));
}

static bool make_out(struct db *db, const struct sqlmap *map, const char *id)
{
    const char *body = "";
    for (size_t i = 0; i < map->out_n; i++)
        body = db_printf(
            db,
            map->out[i].has_rows
                ? "%sDECLARE troupe_row record; BEGIN FOR troupe_row IN %s LOOP END LOOP; END;\n"
                : "%s%s;\n",
            body, query_out(db, &map->out[i]));
    return make_function(
        db, db_printf(db, "troupe.map_out_%s(ids text[], states jsonb[], gone text[])", id),
        "RETURNS void", body);
}

static bool drop_functions(struct db *db, const char *id)
{
    return db_run(
               db,
               db_printf(db, "DROP FUNCTION IF EXISTS troupe.map_in_%s, troupe.map_out_%s", id, id),
               DB_NO_PARAMS) ||
           (strcmp(db->code, "42501") == 0 &&
            db_fail(
                db,
                "%s: only the role that installed a map, or a member of that role, can change it",
                db->error));
}

/* Returns the ids of GIVEN_BACK as an array, or NULL. */
static const char *find_given_back(struct map_session *s, const char *kind)
{
    return db_value(&s->db, "SELECT ARRAY(" GIVEN_BACK ")", DB_PARAMS(s->cluster_id, kind));
}

/* Names that were given back stay, so that no later map takes their tombstones for `gone`. */
static bool forget_keepers(struct map_session *s, const char *kind, const char *given_back)
{
    return given_back != NULL &&
           db_run(&s->db,
                  "DELETE FROM troupe.keeper WHERE ctid = ANY (ARRAY(SELECT k.ctid FROM (SELECT "
                  "ctid, id"
                  " FROM troupe.keeper" OF_KIND ") k FULL JOIN unnest($3::bytea[]) g ON g = k.id"
                  " WHERE g IS NULL))", /* FULL: by hash, whatever the planner believes */
                  DB_PARAMS(s->cluster_id, kind, given_back)) &&
           run(s, "DELETE FROM troupe.changed" OF_KIND, kind) &&
           run(s, "DELETE FROM troupe.restored" OF_KIND, kind) &&
           run(s, "DELETE FROM troupe.gate" OF_KIND, kind) &&
           run(s, "DELETE FROM troupe.wrote" OF_KIND, kind);
}

/* Makes Troupe the keeper of the saved entities, unless the previous map had `in`. An entity that
 * was taken under a lost or dropped map is compared with its rows first, like a restored one. */
static bool fill_keepers(struct map_session *s, const char *kind)
{
    /* The note has whatever was made of rows before read anew. */
    return run(s,
               "INSERT INTO troupe.keeper (cluster_id, kind, id, keeper, store_oid) SELECT "
               "cluster_id, kind, id, 'troupe', CASE WHEN troupe.fingerprint_in(plans) IS NULL "
               "THEN 'troupe.keeper'::regclass::oid ELSE 0 END FROM troupe.entity" OF_KIND
               " AND NOT deleted AND NOT EXISTS (SELECT FROM troupe.gate" OF_KIND
               ") ON CONFLICT (cluster_id, kind, id) DO UPDATE SET keeper = 'troupe', store_oid = "
               "excluded.store_oid",
               kind) &&
           run(s,
               "INSERT INTO troupe.gate (cluster_id, kind) VALUES ($1, $2) ON CONFLICT DO NOTHING",
               kind) &&
           run(s, "INSERT INTO troupe.changed (cluster_id, kind, id) VALUES ($1, $2, '')", kind);
}

/* Returns the id of the map's row. Until note_behind, nothing tells which rows a new revision
 * lacks, and so nothing may be given back: that is what `noted` is for. */
static const char *write_row(struct map_session *s, const struct sqlmap *map, uint32_t revision)
{
    return db_value(
        &s->db,
        "INSERT INTO troupe.map AS m (cluster_id, kind, revision, source, reads, writes, takes,"
        " noted, search_path) VALUES ($1, $2, $3, $4, $5, $6, $7, false,"
        " current_setting('search_path')) ON CONFLICT (cluster_id, kind) DO UPDATE SET"
        " revision = $3, source = $4, reads = $5, writes = $6, takes = $7,"
        " noted = m.noted AND m.revision = $3, search_path = excluded.search_path,"
        " used_at = DEFAULT, used_by = DEFAULT RETURNING id",
        DB_PARAMS(s->cluster_id, map->kind, db_printf(&s->db, "%u", revision), map->source,
                  map->in.sql != NULL ? "true" : "false", map->out_n > 0 ? "true" : "false",
                  map->takes ? "true" : "false"));
}

/* For change_check_given_back. */
static const char ONE_GIVEN_BACK[] = "SELECT encode(id, 'escape') FROM (" GIVEN_BACK ") e"
                                     " WHERE (SELECT reads FROM troupe.map" OF_KIND ") LIMIT 1";

/* Adds a line for each `-- instead:` that no error will show. */
static bool advise_on_calls(struct db *db, const struct sqlmap *map, const char *tables,
                            struct maps_installed *installed)
{
    for (size_t i = 0; i < map->instead_n; i++) {
        const struct sqlmap_instead *instead = &map->instead[i];
        const char *found = db_value(db, "SELECT 1 WHERE to_regclass($1) = ANY ($2::regclass[])",
                                     DB_PARAMS(instead->table, tables));
        if (found == NULL)
            return db_fail_at(db, instead->line, "%s", db->error);
        if (found[0] == '\0')
            installed->advice =
                db_printf(db, "%sLine %u has no effect: `-- rows:` does not name %s.\n",
                          installed->advice, instead->line, instead->table);
    }
    return true;
}

static bool advise(struct map_session *s, const struct sqlmap *map,
                   struct maps_installed *installed)
{
    struct db *db = &s->db;
    const char *tables[SQLMAP_ROWS_MAX], *unwatched = rights_unwatched(s, map);
    struct db_rows rows;
    for (size_t i = 0; i < map->rows_n; i++)
        tables[i] = map->rows[i].table;
    if (unwatched == NULL ||
        !db_query(db, "SELECT count(*) FROM pg_class WHERE oid = ANY ($1::regclass[])",
                  DB_PARAMS(db_kept_list(db, tables, map->rows_n)), &rows))
        return false;
    installed->tables_n = db_number(&rows, 0, 0);
    installed->advice = "";
    if (unwatched[0] != '\0')
        installed->advice = db_printf(
            db, "`in` reads %s, which `-- rows:` does not name: changes there are not detected.\n",
            unwatched);
    db_rows_free(&rows);
    return advise_on_calls(db, map, db_kept_list(db, tables, map->rows_n), installed);
}

static bool install(struct map_session *s, const struct sqlmap *map, uint32_t revision,
                    struct maps_installed *installed)
{
    struct db *db = &s->db;
    struct query_in in;
    if (fix_path(db) == NULL || !check_rights(s, map) || !check_statements(db, map, &in) ||
        !change_check_given_back(s, map, ONE_GIVEN_BACK) || !advise(s, map, installed))
        return false;
    const char *id = write_row(s, map, revision);
    if (id == NULL || !drop_functions(db, id) || (map->out_n > 0 && !make_out(db, map, id)))
        return false;
    if (map->in.sql == NULL ? !forget_keepers(s, map->kind, find_given_back(s, map->kind))
                            : !make_in(db, &in, id) || !fill_keepers(s, map->kind))
        return false;
    return triggers_install(s, map, id);
}

/* Gives each entity of the tables its keeper's row. The trigger would, but then two transactions of
 * the application that are the first to touch one entity would wait for each other. A page for
 * which others hold locks is left to the trigger.
 *
 * EXCEPT, as the planner does not know yet of the keepers just made: a join would loop over all of
 * them for each row. */
static bool settle(struct map_session *s, const struct sqlmap *map)
{
    struct db *db = &s->db;
    struct db_rows pages = {0};
    if (map->in.sql == NULL)
        return true;
    bool ok =
        db_begin(db, false) &&
        db_query(db,
                 db_printf(
                     db,
                     "SELECT array_agg(id) FROM (SELECT id, row_number() OVER () AS n FROM (SELECT"
                     " id FROM (SELECT"
                     " convert_to(q.id::text, 'UTF8') AS id FROM (%s) q) i WHERE length(id) BETWEEN"
                     " 1 AND 255 EXCEPT SELECT id FROM troupe.keeper" OF_KIND
                     " ORDER BY id) e) m GROUP BY n / 2000",
                     map->in.sql),
                 DB_PARAMS(s->cluster_id, map->kind), &pages);
    db_rollback(db);
    for (size_t i = 0; ok && i < pages.n; i++) {
        ok =
            (db_begin(db, true) && limit_waits(db) &&
             db_run(
                 db,
                 "INSERT INTO troupe.keeper (cluster_id, kind, id, keeper) SELECT cluster_id, kind,"
                 " unnest($3::bytea[]), 'tables' FROM troupe.map" OF_KIND
                 " AND reads ON CONFLICT DO NOTHING",
                 DB_PARAMS(s->cluster_id, map->kind, db_cell(&pages, i, 0))) &&
             db_commit(db)) ||
            db->busy;
        db_rollback(db);
    }
    db_rows_free(&pages);
    return ok;
}

static bool remove_map(struct map_session *s, const char *kind)
{
    struct db *db = &s->db;
    const char *id = db_value(db, "DELETE FROM troupe.map" OF_KIND " RETURNING id",
                              DB_PARAMS(s->cluster_id, kind));
    const char *given_back = id == NULL ? NULL : find_given_back(s, kind);
    /* Once more with the tables locked, for what the triggers have added meanwhile. */
    return given_back != NULL && run(s, "DELETE FROM troupe.behind" OF_KIND, kind) &&
           run(s,
               "DELETE FROM troupe.entry_key WHERE kind = $2 AND kind NOT IN"
               " (SELECT kind FROM troupe.map WHERE cluster_id <> $1)",
               kind) &&
           forget_keepers(s, kind, given_back) &&
           (id[0] == '\0' || (drop_functions(db, id) && triggers_remove(db, id, 0))) &&
           forget_keepers(s, kind, given_back);
}

/* ---- maps in use ---- */

static bool note_behind(struct map_session *s, const char *kind, uint32_t from, uint32_t to,
                        uint64_t *n)
{
    struct db_rows rows;
    (void)from;
    (void)to;
    if (!db_query(&s->db, "SELECT troupe.map_rebuild($1, $2)", DB_PARAMS(s->cluster_id, kind),
                  &rows))
        return false;
    *n += db_number(&rows, 0, 0);
    db_rows_free(&rows);
    return run(s, "UPDATE troupe.map SET noted = true" OF_KIND " AND NOT noted", kind) &&
           run(s,
               "UPDATE troupe.behind SET tries = 0 WHERE ctid = ANY (ARRAY(SELECT ctid FROM"
               " troupe.behind" OF_KIND " AND tries > 0 FOR UPDATE SKIP LOCKED))",
               kind);
}

static bool list(struct map_session *s, struct db_rows *rows)
{
    return db_query(
        &s->db,
        "SELECT m.kind, m.revision, m.reads::int, m.writes::int, m.source, c.n, c.age_ms, b.n, "
        "b.refused"
        " FROM troupe.map m, LATERAL (SELECT count(*) AS n, (extract(epoch FROM clock_timestamp() -"
        " min(at)) * 1000)::bigint AS age_ms FROM troupe.changed WHERE cluster_id = $1 AND kind = "
        "m.kind AND id <> '') c," /* a note for the whole kind stays a while after it is read */
        " LATERAL (SELECT count(DISTINCT id) AS n, count(DISTINCT id) FILTER (WHERE tries > 0) AS "
        "refused"
        " FROM troupe.behind WHERE cluster_id = $1 AND kind = m.kind) b"
        " WHERE m.cluster_id = $1 ORDER BY m.kind",
        DB_PARAMS(s->cluster_id), rows);
}

/* Reasons that differ only in their detail, which has the row's key, count as one. */
static bool refusals(struct map_session *s, const char *kind, struct db_rows *rows)
{
    return db_query(&s->db,
                    "SELECT table_name, (array_agg(why ORDER BY id))[1], count(DISTINCT id),"
                    " convert_from((array_agg(replace(replace(encode(id, 'escape'), '\\\\',"
                    " '\\134'), '\\000', '?')::bytea ORDER BY id))[1], 'UTF8')"
                    " FROM troupe.behind" OF_KIND " AND tries > 0 GROUP BY table_name,"
                    " split_part(why, ': ', 1) ORDER BY 3 DESC, 1, 2 LIMIT 10",
                    DB_PARAMS(s->cluster_id, kind), rows);
}

static bool check_row_security(struct map_session *s, const struct sqlmap *map)
{
    const char *lines = rights_row_security(s, map);
    return lines != NULL &&
           (lines[0] == '\0' || db_fail(&s->db, "the nodes cannot see all rows. Run:%s", lines));
}

/* Passes a map whose tables the user may not look at, or others have locked. */
static bool inspect(struct map_session *s, const struct sqlmap *map)
{
    struct db *db = &s->db;
    struct query_in in;
    const char *id = db_value(
        db, "SELECT id, set_config('search_path', search_path, true) FROM troupe.map" OF_KIND,
        DB_PARAMS(s->cluster_id, map->kind));
    return (id != NULL && limit_waits(db) && check_row_security(s, map) &&
            triggers_inspect(db, map, id) && check_statements(db, map, &in)) ||
           db->busy || strcmp(db->code, "42501") == 0;
}

const struct maps_ops maps_postgres = {
    .install = install,
    .remove = remove_map,
    .note_behind = note_behind,
    .list = list,
    .refusals = refusals,
    .notes_all_at_once = true,
    .lock = lock,
    .settle = settle,
    .inspect = inspect,
    .holders = holders,
};
