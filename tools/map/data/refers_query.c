/* See refers.h. In a place's condition, $1 is the id in the column's own type, by which an index
 * finds it, and $2 the same as text: 007 is not the id of the row 7. */
#include <string.h>

#include "tools/map/data/refers.h"
#include "tools/map/install/keepers.h"

const char *refers_match(struct db *db, const char *expression)
{
    return db_printf(
        db,
        db->dialect == SQL_POSTGRES
            ? "((%s) = $1 OR $1 IS NULL) AND CAST((%s) AS text) = $2"
            : "(%s) IN ($1, CAST($1 AS integer)) AND CAST((%s) AS text) = $2 COLLATE BINARY",
        expression, expression);
}

static bool read_rows(struct refers *r, const struct refers_place *p, const char *sql,
                      struct db_params params, struct db_rows *rows, bool *is_no_value)
{
    struct db *db = &r->session->db;
    bool ok = db_begin(db, false) &&
              (p->map == NULL || keepers_set_path(r->session, p->map->map.kind)) &&
              db_query(db, sql, params, rows);
    *is_no_value = !ok && strncmp(db->code, "22", 2) == 0;
    db_rollback(db);
    return ok;
}

bool refers_select(struct refers *r, const struct refers_place *p, const char *what, const char *id,
                   struct db_rows *rows)
{
    struct db *db = &r->session->db;
    bool is_no_value;
    const char *sql = db_printf(db, "SELECT %s FROM %s %s WHERE %s", what, p->of->table->sql,
                                p->of->alias, p->where);
    /* PostgreSQL refuses "ann" for a number. Compared as text it finds nothing, and an error that
     * has another cause comes again. */
    return read_rows(r, p, sql, DB_PARAMS(id, id), rows, &is_no_value) ||
           (is_no_value && read_rows(r, p, sql, DB_PARAMS(NULL, id), rows, &is_no_value)) ||
           db_fail(db, "%s: %s", p->of->table->sql, db->error);
}

bool refers_owners(struct refers *r, const struct refers_place *p, const char *id,
                   struct db_rows *rows)
{
    return refers_select(
        r, p, db_printf(&r->session->db, "DISTINCT CAST((%s) AS text)", p->of->owner), id, rows);
}

bool refers_behind(struct refers *r, const char *kind, struct db_rows *rows)
{
    struct map_session *s = r->session;
    return db_query(
        &s->db,
        s->db.dialect == SQL_POSTGRES
            ? "SELECT convert_from(id, 'UTF8'), max(tries), max(why) FROM troupe.behind"
              " WHERE cluster_id = $1 AND kind = $2"
              " AND position(decode('00', 'hex') IN id) = 0 GROUP BY id"
            : "SELECT id, tries, why FROM troupe_behind WHERE cluster_id = $1 AND kind = $2",
        DB_PARAMS(s->cluster_id, kind), rows);
}

bool refers_is_kept_by_tables(struct refers *r, const struct refers_map *m, const char *id,
                              bool *kept)
{
    struct map_session *s = r->session;
    const char *keeper = "troupe";
    if (m != NULL && m->map.in.sql != NULL)
        keeper =
            db_value(&s->db,
                     s->db.dialect == SQL_POSTGRES
                         ? "SELECT keeper FROM troupe.keeper WHERE cluster_id = $1 AND kind = $2"
                           " AND id = convert_to($3, 'UTF8')"
                         : "SELECT keeper FROM troupe_keeper WHERE cluster_id = $1 AND kind = $2"
                           " AND id = $3",
                     DB_PARAMS(s->cluster_id, m->map.kind, id));
    *kept = keeper != NULL && strcmp(keeper, "troupe") != 0;
    return keeper != NULL;
}
