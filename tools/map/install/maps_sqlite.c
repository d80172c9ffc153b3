/* maps.h for a store in SQLite. Nodes run the statements that are kept in troupe_map. */
#include "tools/map/install/maps_sqlite.h"

#include <stdlib.h>
#include <string.h>
#include <uv.h>

#include "storage/sqlite/ops/map.h"
#include "tools/map/common/query.h"
#include "tools/map/install/change.h"

enum {
    SCAN_ROWS_MAX = 1000, /* advice comes if reading one entity passes more without an index */
    TRY_MS = 2000,
};

#define OF_KIND " WHERE cluster_id = $1 AND kind = $2"
#define MAP_ID  "(SELECT id FROM troupe_map" OF_KIND ")"
#define LOST_OF(map)                                                                               \
    " FROM troupe_trigger WHERE map = " map " AND (name, lower(table_name)) NOT IN"                \
    " (SELECT name, lower(tbl_name) FROM sqlite_schema WHERE type = 'trigger')"

/* ---- the statements ---- */

struct statements {
    const char *in, *out; /* NULL: the map has no such part */
    const char *advice;
};

static bool fail_at(struct db *db, const struct sqlmap_statement *statement, const char *sql,
                    const struct sqlite_refusal *refusal)
{
    db->position = (size_t)sqlite3_error_offset(db->sqlite) + 1;
    db_fail(db, "%s", refusal->why);
    return query_blame(db, statement, sql);
}

/* Reads one entity as a node would, and advises if no index has served. */
static bool try_in(struct db *db, const struct sqlmap *map, struct sqlite_map *run,
                   struct statements *made)
{
    struct sqlite_refusal refusal;
    struct troupe_bytes json;
    if (sqlite_map_prepare_in(run, made->in, &refusal) != SQLITE_MAP_DONE)
        return fail_at(db, &map->in, made->in, &refusal);
    const char *sql = db_printf(db, "SELECT id FROM (%s) LIMIT 1", map->in.sql);
    const char *id = db_value(db, sql, DB_NO_PARAMS);
    if (id == NULL)
        return query_blame(db, &map->in, sql);
    if (sqlite_map_read(run, troupe_bytes_of(id), uv_hrtime() + TRY_MS * UINT64_C(1000000),
                        &db->arena, &json, &refusal) != SQLITE_MAP_DONE)
        return db_fail_at(db, map->in.line, "reading one entity: %s", refusal.why);
    int passed = sqlite3_stmt_status(run->in, SQLITE_STMTSTATUS_FULLSCAN_STEP, 0) +
                 sqlite3_stmt_status(run->in, SQLITE_STMTSTATUS_AUTOINDEX, 0);
    if (passed > SCAN_ROWS_MAX)
        made->advice = db_printf(db,
                                 "Reading one entity scans %d rows: add an index on the columns or "
                                 "expressions that `in` filters by.\n",
                                 passed);
    return true;
}

static bool make_in(struct db *db, const struct sqlmap *map, struct sqlite_map *run,
                    struct statements *made)
{
    struct query_in in;
    if (!query_in(db, map, &in))
        return false;
    /* IN lets an index find the row whether its column has a type or not. The comparison as text
     * keeps "007" from being 7. */
    made->in = db_printf(db, "%s WHERE q.id IN (?1, ?2) AND CAST(q.id AS TEXT) = ?1 COLLATE BINARY",
                         in.all);
    return try_in(db, map, run, made);
}

static bool make_out(struct db *db, const struct sqlmap_statement *statement,
                     struct sqlite_map *run, struct statements *made)
{
    struct sqlite_refusal refusal;
    const char *sql =
        db_printf(db,
                  "WITH state (id, state) AS (SELECT ?1, ?2 WHERE ?2 NOT NULL),"
                  " gone (id) AS (SELECT ?1 WHERE ?2 IS NULL)%s%s;",
                  statement->with_len > 0 ? "," : " ", statement->sql + statement->with_len);
    if (sqlite_map_prepare_out(run, sql, &refusal) != SQLITE_MAP_DONE)
        return fail_at(db, statement, sql, &refusal);
    if (sqlite3_bind_parameter_count(run->out[0].statement) != 2)
        return db_fail_at(db, statement->line, "a map cannot have parameters (?, :name)");
    sqlite_map_close(run);
    made->out = made->out == NULL ? sql : db_printf(db, "%s\n%s", made->out, sql);
    return true;
}

/* Makes the statements, and has SQLite judge them under the node's guard. */
static bool make_statements(struct db *db, const struct sqlmap *map, struct statements *made)
{
    struct sqlite_guard guard;
    struct sqlite_map run = {.db = db->sqlite, .guard = &guard};
    sqlite_guard_init(&guard, db->sqlite);
    bool ok = map->in.sql == NULL || make_in(db, map, &run, made);
    for (size_t i = 0; ok && i < map->out_n; i++)
        ok = make_out(db, &map->out[i], &run, made);
    sqlite_map_close(&run);
    sqlite_guard_close(db->sqlite);
    return ok;
}

/* ---- installing and removing ---- */

static bool run_for(struct map_session *s, const char *kind, const char *sql)
{
    return db_run(&s->db, sql, DB_PARAMS(s->cluster_id, kind));
}

/* Removes the map's row and its triggers. */
static bool take_off(struct map_session *s, const char *kind)
{
    struct db *db = &s->db;
    struct db_rows rows;
    if (!db_query(db, "DELETE FROM troupe_trigger WHERE map = " MAP_ID " RETURNING name",
                  DB_PARAMS(s->cluster_id, kind), &rows))
        return false;
    bool ok = true;
    for (size_t i = 0; ok && i < rows.n; i++)
        ok = db_run(db,
                    db_printf(db, "DROP TRIGGER IF EXISTS %s", db_name(db, db_cell(&rows, i, 0))),
                    DB_NO_PARAMS);
    db_rows_free(&rows);
    return ok && run_for(s, kind, "DELETE FROM troupe_map" OF_KIND);
}

/* Names that were given back stay, so that no later map takes their tombstones for `gone`. */
static bool forget_keepers(struct map_session *s, const char *kind)
{
    return run_for(s, kind, "DELETE FROM troupe_keeper" OF_KIND " AND keeper = 'troupe'") &&
           run_for(s, kind, "DELETE FROM troupe_restored" OF_KIND) &&
           run_for(s, kind, "DELETE FROM troupe_writer" OF_KIND) &&
           run_for(s, kind, "DELETE FROM troupe_changed" OF_KIND);
}

/* For change_check_given_back. */
static const char ONE_GIVEN_BACK[] =
    "SELECT id FROM entity" OF_KIND " AND deleted AND id IN"
    " (SELECT id FROM troupe_keeper" OF_KIND " AND keeper = 'tables')"
    " AND (SELECT in_sql NOT NULL FROM troupe_map" OF_KIND ") LIMIT 1";

/* Replaces the map's row, and takes the former triggers off. Returns the new id, or NULL. */
static const char *replace_row(struct map_session *s, const struct sqlmap *map, uint32_t revision,
                               struct statements *made)
{
    struct db *db = &s->db;
    const char *number = db_printf(db, "%u", revision);
    const char *noted =
        db_value(db, "SELECT count(*) FROM troupe_map" OF_KIND " AND noted AND revision = $3",
                 DB_PARAMS(s->cluster_id, map->kind, number));
    const char *has_taken = db_value(db, "SELECT count(*) FROM troupe_map" OF_KIND " AND has_taken",
                                     DB_PARAMS(s->cluster_id, map->kind));
    if (noted == NULL || has_taken == NULL || !take_off(s, map->kind) ||
        !make_statements(db, map, made))
        return NULL;
    return db_value(db,
                    "INSERT INTO troupe_map (cluster_id, kind, revision, source, in_sql, out_sql,"
                    " takes, noted, has_taken, used_at)"
                    " VALUES ($1, $2, $3, $4, $5, $6, $7, $8, $9, " NOW_MS ") RETURNING id",
                    DB_PARAMS(s->cluster_id, map->kind, number, map->source, made->in, made->out,
                              map->takes ? "1" : "0", noted, has_taken));
}

static bool install(struct map_session *s, const struct sqlmap *map, uint32_t revision,
                    struct maps_installed *installed)
{
    /* Rows may have changed unnoted while triggers were missing. */
    static const char note_all[] = "INSERT INTO troupe_changed (cluster_id, kind, id, at)"
                                   " SELECT $1, $2, '', " NOW_MS LOST_OF(MAP_ID) " LIMIT 1";
    static const char keep[] = "REPLACE INTO troupe_keeper SELECT cluster_id, kind, id, 'troupe'"
                               " FROM entity" OF_KIND " AND NOT deleted";
    static const char forget_writers[] =
        "DELETE FROM troupe_writer" OF_KIND " AND table_name NOT IN"
        " (SELECT table_name FROM troupe_trigger WHERE map = " MAP_ID ")";
    struct statements made = {0};
    *installed = (struct maps_installed){0};
    if (!change_check_given_back(s, map, ONE_GIVEN_BACK) || !run_for(s, map->kind, note_all))
        return false;
    const char *id = replace_row(s, map, revision, &made);
    installed->advice = made.advice;
    if (id == NULL ||
        (made.out == NULL && !run_for(s, map->kind, "DELETE FROM troupe_behind" OF_KIND)))
        return false;
    if (made.in == NULL)
        return forget_keepers(s, map->kind);
    return run_for(s, map->kind, keep) && maps__sqlite_triggers(s, map, id, installed) &&
           run_for(s, map->kind, forget_writers);
}

static bool remove_map(struct map_session *s, const char *kind)
{
    return take_off(s, kind) && forget_keepers(s, kind) &&
           run_for(s, kind,
                   "DELETE FROM troupe_entry_key WHERE kind = $2 AND kind NOT IN"
                   " (SELECT kind FROM troupe_map WHERE cluster_id <> $1)") &&
           run_for(s, kind, "DELETE FROM troupe_behind" OF_KIND);
}

/* ---- what is behind ---- */

static bool note_behind(struct map_session *s, const char *kind, uint32_t from, uint32_t to,
                        uint64_t *n)
{
    struct db *db = &s->db;
    struct db_rows rows;
    /* The rows of an entity that was given back are the application's, and so are those of one
     * that was deleted before a map with `in` came. */
    static const char sql[] =
        "REPLACE INTO troupe_behind (cluster_id, kind, id, pid, due_at)"
        " SELECT cluster_id, kind, id, pid, " NOW_MS " FROM entity e" OF_KIND
        " AND pid >= $3 AND pid < $4 AND (NOT deleted OR coalesce("
        "(SELECT keeper = 'troupe' FROM troupe_keeper" OF_KIND " AND id = e.id),"
        " (SELECT in_sql IS NULL FROM troupe_map" OF_KIND ")))"
        " UNION SELECT cluster_id, kind, id, pid, " NOW_MS " FROM troupe_behind" OF_KIND
        " AND pid >= $3 AND pid < $4";
    if (!db_query(
            db, sql,
            DB_PARAMS(s->cluster_id, kind, db_printf(db, "%u", from), db_printf(db, "%u", to)),
            &rows))
        return false;
    *n += rows.changed;
    db_rows_free(&rows);
    return db_run(db,
                  "UPDATE troupe_map SET noted = 1" OF_KIND " AND NOT noted"
                  " AND (SELECT partitions <= $3 FROM cluster_meta WHERE id = $1)",
                  DB_PARAMS(s->cluster_id, kind, db_printf(db, "%u", to)));
}

#define OF_MAP " WHERE cluster_id = m.cluster_id AND kind = m.kind"

static bool list(struct map_session *s, struct db_rows *rows)
{
    static const char sql[] =
        "SELECT kind, revision, in_sql NOT NULL, out_sql NOT NULL, source,"
        " (SELECT count(*) FROM troupe_changed" OF_MAP " AND id <> ''),"
        " (SELECT max(0, " NOW_MS " - min(at)) FROM troupe_changed" OF_MAP " AND id <> ''),"
        " (SELECT count(*) FROM troupe_behind" OF_MAP "),"
        " (SELECT count(refused_at) FROM troupe_behind" OF_MAP ")"
        " FROM troupe_map m WHERE cluster_id = $1 ORDER BY kind";
    return db_query(&s->db, sql, DB_PARAMS(s->cluster_id), rows);
}

static bool refusals(struct map_session *s, const char *kind, struct db_rows *rows)
{
    return db_query(&s->db,
                    "SELECT table_name, why, count(*), min(id) FROM troupe_behind" OF_KIND
                    " AND tries > 0 GROUP BY 1, 2 ORDER BY 3 DESC, 1, 2 LIMIT 10",
                    DB_PARAMS(s->cluster_id, kind), rows);
}

const struct maps_ops maps_sqlite = {.install = install,
                                     .remove = remove_map,
                                     .note_behind = note_behind,
                                     .list = list,
                                     .refusals = refusals};
