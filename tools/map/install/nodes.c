/* How nodes learn of a map: by "$map.KIND:REVISION" in the cluster's list of kinds. Each confirms
 * it by the same entry in its lease row, which is "GENERATION;LIST". See node/kinds/kinds.h. */
#include <stdlib.h>
#include <string.h>

#include "storage/store.h"
#include "tools/cli/common/near.h"
#include "tools/cli/common/now.h"
#include "tools/map/install/change.h"

enum { NODE_NAME, NODE_GENERATION, NODE_KINDS };
enum { LOOK_EVERY_MS = 50, NAMES_MAX = 256 };

/* ---- lists ---- */

static const char *next_entry(const char *at)
{
    at += strcspn(at, ",");
    return at + (*at == ',');
}

static bool is_map_of(const char *entry, const char *kind)
{
    size_t prefix = strlen("$map."), len = strlen(kind);
    return strncmp(entry, "$map.", prefix) == 0 && strncmp(entry + prefix, kind, len) == 0 &&
           entry[prefix + len] == ':';
}

static uint32_t revision_in(const char *list, const char *kind)
{
    for (; *list != '\0'; list = next_entry(list))
        if (is_map_of(list, kind))
            return (uint32_t)strtoul(strchr(list, ':') + 1, NULL, 10);
    return 0;
}

static const char *entries_table(struct map_session *s)
{
    return s->db.dialect == SQL_POSTGRES ? "troupe.kind_entry" : "troupe_kind_entry";
}

/* Keeps nodes from changing the list until the transaction ends. SQLite has only one writer. */
static bool lock_kinds(struct map_session *s)
{
    return s->db.dialect != SQL_POSTGRES ||
           db_run(&s->db, "SELECT 1 FROM troupe.cluster_meta WHERE id = $1 FOR NO KEY UPDATE",
                  DB_PARAMS(s->cluster_id));
}

/* Reads the names that begin with the prefix, without it. */
static bool read_entries(struct map_session *s, const char *prefix, struct db_rows *rows)
{
    size_t len = strlen(prefix);
    return db_query(&s->db,
                    db_printf(&s->db,
                              "SELECT substr(name, %zu) FROM %s WHERE cluster_id = $1 AND "
                              "substr(name, 1, %zu) = $2 ORDER BY place",
                              len + 1, entries_table(s), len),
                    DB_PARAMS(s->cluster_id, prefix), rows);
}

/* Sets the entry "$map.KIND" to the revision, or removes it if the revision is 0. */
static bool set_entry(struct map_session *s, const char *kind, uint32_t revision)
{
    struct db *db = &s->db;
    const char *table = entries_table(s), *name = db_printf(db, "$map.%s", kind);
    const char *sql =
        revision == 0
            ? db_printf(db, "DELETE FROM %s WHERE cluster_id = $1 AND name = $2", table)
            : db_printf(
                  db,
                  "INSERT INTO %s VALUES ($1, $2, %u, (SELECT coalesce(max(place), 0) + 1 FROM %s"
                  " WHERE cluster_id = $1)) ON CONFLICT (cluster_id, name) DO UPDATE SET number = "
                  "excluded.number",
                  table, revision, table);
    return lock_kinds(s) && db_run(db, sql, DB_PARAMS(s->cluster_id, name));
}

static const char *change_mark(struct map_session *s, const char *kind)
{
    return db_printf(&s->db, "%s" STORE_MAP_CHANGED, kind);
}

bool nodes_announce(struct map_session *s, const char *kind, uint32_t revision)
{
    return set_entry(s, kind, revision) && (revision != 0 || set_entry(s, change_mark(s, kind), 0));
}

bool nodes_announce_change(struct map_session *s, const char *kind)
{
    return set_entry(s, change_mark(s, kind), 1);
}

bool nodes_review_indexes(struct map_session *s, const struct sqlmap *map, bool locked)
{
    struct db_rows rows;
    if (map->in.sql == NULL)
        return true;
    if ((locked && !lock_kinds(s)) ||
        !read_entries(s, db_printf(&s->db, "$index.%s.", map->kind), &rows))
        return false;
    bool has_none = rows.n == 0;
    if (!has_none)
        db_fail(&s->db,
                "kind %s has an index, which would miss the entities that the tables own. "
                "Remove the map's `in`, or remove the index from the code and run: "
                "troupe indexes drop %s %.*s",
                map->kind, map->kind, (int)strcspn(db_cell(&rows, 0, 0), "."),
                db_cell(&rows, 0, 0));
    db_rows_free(&rows);
    return has_none;
}

bool nodes_have_kind(struct map_session *s, const char *kind, const char **meant)
{
    const char *names[NAMES_MAX];
    struct db_rows rows;
    size_t n = 0;
    bool is_found = false;
    *meant = NULL;
    if (!read_entries(s, "", &rows))
        return true;
    for (size_t i = 0; i < rows.n; i++) {
        const char *name = db_cell(&rows, i, 0);
        is_found |= strcmp(name, kind) == 0;
        if (name[0] != '$' && n < NAMES_MAX)
            names[n++] = db_printf(&s->db, "%s", name);
    }
    db_rows_free(&rows);
    if (!is_found)
        *meant = near_find(kind, names, n);
    return is_found;
}

/* ---- the nodes' rows ---- */

/* Gives the nodes whose lease holds. */
static bool read_nodes(struct map_session *s, struct db_rows *rows)
{
#define NODES(schema, holds)                                                                       \
    "SELECT l.name, l.generation, l.kinds FROM " schema                                            \
    "node_lease l WHERE l.cluster_id = $1 AND l.state = 0 AND " holds " ORDER BY l.name"
    return db_query(
        &s->db,
        s->db.dialect == SQL_POSTGRES
            ? NODES("troupe.", "l.renewed_at + l.ttl_ms * interval '1 ms' > clock_timestamp()")
            : NODES("", "l.renewed_at + l.ttl_ms > (julianday() - 2440587.5) * 86400000"),
        DB_PARAMS(s->cluster_id), rows);
}

/* Returns the list that a row tells of its own run; NULL: it tells none. */
static const char *told_by(const struct db_rows *rows, size_t i)
{
    char *end;
    const char *text = db_cell(rows, i, NODE_KINDS);
    return strtoull(text, &end, 10) == db_number(rows, i, NODE_GENERATION) && *end == ';' ? end + 1
                                                                                          : NULL;
}

bool nodes_count(struct map_session *s, size_t *n)
{
    struct db_rows rows;
    if (!read_nodes(s, &rows))
        return false;
    *n = rows.n;
    db_rows_free(&rows);
    return true;
}

static bool is_awaited(const struct db_rows *rows, size_t i, const char *kind, uint32_t revision)
{
    const char *told = told_by(rows, i);
    return told == NULL || revision_in(told, kind) != revision;
}

/* before, what: the words around the name of a node that is late. */
static bool await_all(struct map_session *s, const char *kind, uint32_t revision,
                      uint32_t timeout_ms, size_t *n, const char *before, const char *what)
{
    for (uint64_t until_ms = now_ms() + timeout_ms;; pause_ms(LOOK_EVERY_MS)) {
        struct db_rows rows;
        if (!read_nodes(s, &rows))
            return false;
        size_t i = 0;
        while (i < rows.n && !is_awaited(&rows, i, kind, revision))
            i++;
        bool all = i == rows.n;
        *n = rows.n;
        if (!all)
            db_fail(&s->db,
                    "%s node %s has not confirmed %s in time (--timeout): see `troupe status`",
                    before, db_cell(&rows, i, NODE_NAME), what);
        db_rows_free(&rows);
        if (all || now_ms() >= until_ms)
            return all;
    }
}

bool nodes_wait(struct map_session *s, const char *kind, uint32_t revision, uint32_t timeout_ms,
                size_t *n)
{
    return await_all(s, kind, revision, timeout_ms, n, "the change was applied, but", "it");
}

bool nodes_confirmed(struct map_session *s, const char *kind, uint32_t revision,
                     uint32_t timeout_ms)
{
    size_t n;
    return await_all(s, kind, revision, timeout_ms, &n, "nothing was done because",
                     db_printf(&s->db, "the map of %s", kind));
}
