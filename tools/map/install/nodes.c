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

static const char *read_kinds(struct map_session *s, bool locked)
{
    return db_value(&s->db,
                    db_printf(&s->db, "SELECT kinds FROM %scluster_meta WHERE id = $1%s", s->schema,
                              locked && s->db.dialect == SQL_POSTGRES ? " FOR NO KEY UPDATE" : ""),
                    DB_PARAMS(s->cluster_id));
}

/* Sets the entry "$map.KIND:REVISION", or removes it if the revision is 0. */
static bool set_entry(struct map_session *s, const char *kind, uint32_t revision)
{
    struct db *db = &s->db;
    const char *was = read_kinds(s, true);
    if (was == NULL || revision_in(was, kind) == revision)
        return was != NULL;
    char *is = db__must(arena_alloc(&db->arena, strlen(was) + 2)), *to = is;
    for (const char *at = was; *at != '\0'; at = next_entry(at)) {
        if (!is_map_of(at, kind)) {
            *to++ = ',';
            to = mempcpy(to, at, strcspn(at, ","));
        }
    }
    *to = '\0';
    if (revision != 0)
        is = db_printf(db, "%s,$map.%s:%u", is, kind, revision);
    if (strlen(is) > STORE_KINDS_BYTES_MAX - 64) /* a node's row has the list, and a head */
        return db_fail(db, "the cluster's list of kinds and maps is full: drop a map");
    return db_run(db,
                  db_printf(db, "UPDATE %scluster_meta SET kinds = $2 WHERE id = $1", s->schema),
                  DB_PARAMS(s->cluster_id, is + (is[0] == ',')));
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
    const char *list = map->in.sql == NULL ? "" : read_kinds(s, locked);
    const char *prefix = db_printf(&s->db, "$index.%s.", map->kind);
    for (; list != NULL && *list != '\0'; list = next_entry(list)) {
        if (strncmp(list, prefix, strlen(prefix)) != 0)
            continue;
        const char *name = list + strlen(prefix);
        return db_fail(&s->db,
                       "kind %s has an index, which would miss the entities that the tables own. "
                       "Remove the map's `in`, or remove the index from the code and run: "
                       "troupe indexes drop %s %.*s",
                       map->kind, map->kind, (int)strcspn(name, ".:,"), name);
    }
    return list != NULL;
}

bool nodes_have_kind(struct map_session *s, const char *kind, const char **meant)
{
    const char *list = read_kinds(s, false), *names[NAMES_MAX];
    size_t n = 0;
    for (; list != NULL && *list != '\0' && n < NAMES_MAX; list = next_entry(list)) {
        names[n] = db_printf(&s->db, "%.*s", (int)strcspn(list, ":,"), list);
        if (strcmp(names[n], kind) == 0)
            return true;
        n += list[0] != '$';
    }
    *meant = near_find(kind, names, n);
    return list == NULL;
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
