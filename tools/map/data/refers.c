/* See refers.h. `-- rows:` says whose a row is. For a table that only `out` names, its keys have to
 * show that. */
#include "tools/map/data/refers.h"

#include <string.h>

#include "tools/map/common/sql_words.h"
#include "tools/map/install/keepers.h"
#include "tools/map/install/maps.h"

static struct db *db_of(const struct refers *r)
{
    return &r->session->db;
}

static void *make(const struct refers *r, size_t size)
{
    return catalog_alloc(&db_of(r)->arena, 1, size);
}

static struct words words_in(const struct refers *r, const char *sql)
{
    return words_of(&db_of(r)->arena, sql, db_of(r)->dialect == SQL_SQLITE);
}

static void add_problem(struct refers *r, const char *kind, const char *why)
{
    json_array_append_new(r->problems,
                          view_text_json(db_printf(db_of(r), "the map of %s: %s", kind, why)));
}

/* ---- the tables of a map ---- */

static const struct refers_table *table_in(const struct refers_map *m, const char *sql)
{
    const struct refers_table *t = m->tables;
    while (t != NULL && strcmp(t->table->sql, sql) != 0)
        t = t->next;
    return t;
}

/* Returns the table that the map means by that name, which may lack a schema. NULL: see db.error.
 */
static const struct table *table_named(const struct refers *r, const struct refers_map *m,
                                       const char *name)
{
    struct db *db = db_of(r);
    const struct table *table = db_begin(db, false) && keepers_set_path(r->session, m->map.kind)
                                    ? catalog_table(&db->arena, db, name)
                                    : NULL;
    db_rollback(db);
    return table;
}

/* Returns the table of that name; NULL after noting the problem. */
static const struct table *look_up(struct refers *r, const struct refers_map *m, const char *name)
{
    const struct table *table = table_named(r, m, name);
    if (table == NULL)
        add_problem(r, m->map.kind, db_of(r)->error);
    return table;
}

static void add_table(struct refers *r, struct refers_map *m, const struct table *table,
                      const char *alias, const char *owner)
{
    struct refers_table **end = &m->tables;
    while (*end != NULL)
        end = &(*end)->next;
    *end = make(r, sizeof **end);
    **end = (struct refers_table){table, alias, owner, NULL};
}

static void add_unless_there(struct refers *r, struct refers_map *m, const char *name)
{
    const struct table *table = look_up(r, m, name);
    if (table != NULL && table_in(m, table->sql) == NULL)
        add_table(r, m, table, "r", NULL);
}

static void add_tables_of_out(struct refers *r, struct refers_map *m, const char *sql)
{
    struct words all = words_in(r, sql);
    struct words_change change;
    for (size_t at = 0; words_next_change(&db_of(r)->arena, &all, &at, &change);)
        add_unless_there(r, m, change.table);
    for (size_t i = 0; i < all.n; i++)
        m->sees_gone |= words_is(&all, i, "gone");
}

/* Returns the table with a row for each entity of a map without `in`: the only one, or the one with
 * the shortest name that has the kind's in it. NULL: there is none. */
static const struct table *home_of(const struct refers_map *m)
{
    const struct table *home = NULL;
    for (const struct refers_table *t = m->tables; t != NULL && m->map.rows_n == 0; t = t->next) {
        bool is_only = t == m->tables && t->next == NULL;
        if (t->table->primary.n == 1 &&
            (is_only || strcasestr(t->table->name, m->map.kind) != NULL) &&
            (home == NULL || strlen(t->table->name) < strlen(home->name)))
            home = t->table;
    }
    return home;
}

/* Returns the column of the entity's id: KIND_id, the key of the home table, or the only foreign
 * key to that. NULL: none shows it. */
static const struct column *guess_owner(const struct refers *r, const struct refers_map *m,
                                        const struct table *table)
{
    const struct table *home = home_of(m);
    const struct column *found = catalog_column(table, db_printf(db_of(r), "%s_id", m->map.kind));
    if (found != NULL || home == NULL)
        return found;
    if (table == home)
        return home->primary.columns[0];
    size_t n = 0;
    for (size_t i = 0; i < table->links_n; i++) {
        if (table->links[i].from.n == 1 && strcmp(table->links[i].table, home->sql) == 0) {
            found = table->links[i].from.columns[0];
            n++;
        }
    }
    return n == 1 ? found : NULL;
}

static void add_tables(struct refers *r, struct refers_map *m)
{
    const struct sqlmap *map = &m->map;
    for (size_t i = 0; i < map->rows_n; i++) {
        const struct table *table = look_up(r, m, map->rows[i].table);
        if (table != NULL)
            add_table(r, m, table, map->rows[i].alias, map->rows[i].id);
    }
    for (size_t i = 0; i < map->out_n; i++)
        add_tables_of_out(r, m, map->out[i].sql);
    for (size_t i = 0; i < map->refers_n; i++)
        add_unless_there(r, m, map->refers[i].table);
    for (struct refers_table *t = m->tables; t != NULL; t = t->next) {
        const struct column *column = t->owner == NULL ? guess_owner(r, m, t->table) : NULL;
        if (column != NULL)
            t->owner = db_printf(db_of(r), "r.%s", column->sql);
    }
}

static bool is_of_node(struct map_session *s, const Troupe__Rpc__NodeStatus *status)
{
    const char *uid = db_value(
        &s->db, db_printf(&s->db, "SELECT uid FROM %scluster_meta WHERE id = $1", s->schema),
        DB_PARAMS(s->cluster_id));
    return uid != NULL &&
           (strcmp(uid, status->cluster_uid) == 0 ||
            db_fail(&s->db,
                    "this is not the store of the node's cluster: check --store and --node"));
}

bool refers_open(struct refers *r, struct map_session *s, const Troupe__Rpc__NodeStatus *status)
{
    const struct maps_ops *ops = s->db.dialect == SQL_POSTGRES ? &maps_postgres : &maps_sqlite;
    struct db_rows rows;
    struct sqlmap_mistake mistake;
    *r = (struct refers){.session = s, .problems = json_array()};
    if (!map_find_cluster(s) || !is_of_node(s, status) || !ops->list(s, &rows))
        return false;
    struct refers_map **end = &r->maps;
    for (size_t i = 0; i < rows.n; i++) {
        struct refers_map *m = make(r, sizeof *m);
        if (!sqlmap_parse_stored(&m->map, troupe_bytes_of(db_cell(&rows, i, MAPS_SOURCE)),
                                 s->db.dialect, &s->db.arena, &mistake)) {
            add_problem(r, db_cell(&rows, i, MAPS_KIND), mistake.why);
            continue;
        }
        add_tables(r, m);
        *end = m;
        end = &m->next;
    }
    db_rows_free(&rows);
    return true;
}

void refers_close(struct refers *r)
{
    json_decref(r->problems);
}

const struct refers_map *refers_map_of(const struct refers *r, const char *kind)
{
    const struct refers_map *m = r->maps;
    while (m != NULL && strcmp(m->map.kind, kind) != 0)
        m = m->next;
    return m;
}

/* ---- places ---- */

struct search {
    struct refers *refers;
    const char *kind;
    const struct refers_map *own; /* or NULL */
    struct refers_place *first;
};

/* A foreign key and a line `refers` may name the same column: rows that either finds count. */
static void add_place(struct search *s, struct refers_place place)
{
    struct refers_place **end = &s->first;
    for (; *end != NULL; end = &(*end)->next) {
        struct refers_place *p = *end;
        if (p->of == place.of && p->column != NULL && place.column != NULL &&
            strcmp(p->column, place.column) == 0) {
            p->where = db_printf(db_of(s->refers), "(%s) OR (%s)", p->where, place.where);
            return;
        }
    }
    *end = make(s->refers, sizeof place);
    **end = place;
}

/* Returns the condition that a row's foreign key leads to one of the entity's own rows. */
static const char *where_of_link(const struct search *s, const struct refers_table *from,
                                 const struct link *link, const struct refers_table *to)
{
    struct db *db = db_of(s->refers);
    const char *own = "", *other = "";
    for (size_t i = 0; i < link->from.n; i++) {
        const char *target = link->to[i] != NULL        ? db_name(db, link->to[i])
                             : i < to->table->primary.n ? to->table->primary.columns[i]->sql
                                                        : "rowid";
        own = catalog_join(&db->arena, own, ", ",
                           db_printf(db, "%s.%s", from->alias, link->from.columns[i]->sql));
        other = catalog_join(&db->arena, other, ", ", db_printf(db, "%s.%s", to->alias, target));
    }
    return db_printf(db, "(%s) IN (SELECT %s FROM %s %s WHERE %s)", own, other, to->table->sql,
                     to->alias, refers_match(db, to->owner));
}

/* Returns whether the key is the one by which rows belong to their entity. */
static bool makes_owner(const struct search *s, const struct refers_table *t,
                        const struct link *link)
{
    struct words all = words_in(s->refers, t->owner == NULL ? "" : t->owner);
    bool sqlite = db_of(s->refers)->dialect == SQL_SQLITE;
    for (size_t i = 0; i < all.n; i++)
        if (all.at[i].sort == WORD_NAME && !words_is(&all, i + 1, ".") &&
            catalog_key_has(&link->from, words_column(t->table, all.at[i].text, sqlite)))
            return true;
    return false;
}

static void add_link(struct search *s, const struct refers_map *m, const struct refers_table *from,
                     const struct link *link, const struct refers_table *to)
{
    struct db *db = db_of(s->refers);
    const char *column = "";
    if (strcmp(link->table, to->table->sql) != 0 || (m == s->own && makes_owner(s, from, link)))
        return;
    for (size_t i = 0; i < link->from.n; i++)
        column = catalog_join(&db->arena, column, ", ", link->from.columns[i]->name);
    add_place(s, (struct refers_place){m, from, column, where_of_link(s, from, link, to), NULL});
}

/* Adds a place for each map that has the child, or one without a map. */
static void add_child(struct search *s, const struct table *child, const struct refers_table *to)
{
    bool is_mapped = false;
    for (const struct refers_map *m = s->refers->maps; m != NULL; m = m->next) {
        for (const struct refers_table *t = m->tables; t != NULL; t = t->next) {
            if (strcmp(t->table->sql, child->sql) != 0)
                continue;
            is_mapped = true;
            for (size_t i = 0; i < t->table->links_n; i++)
                add_link(s, m, t, &t->table->links[i], to);
        }
    }
    struct refers_table *alone = make(s->refers, sizeof *alone);
    *alone = (struct refers_table){.table = child, .alias = "r"};
    for (size_t i = 0; !is_mapped && i < child->links_n; i++)
        add_link(s, NULL, alone, &child->links[i], to);
}

static void add_children(struct search *s, const struct refers_table *to)
{
    struct db *db = db_of(s->refers);
    struct table **children = catalog_children(&db->arena, db, to->table);
    if (children == NULL)
        add_problem(s->refers, s->kind, db->error);
    for (size_t i = 0; children != NULL && children[i] != NULL; i++)
        add_child(s, children[i], to);
}

/* A column of text may have the id, or the whole name. */
static void add_line(struct search *s, const struct refers_map *m, const struct sqlmap_refers *line)
{
    struct db *db = db_of(s->refers);
    const struct table *table = table_named(s->refers, m, line->table);
    const struct refers_table *t = table == NULL ? NULL : table_in(m, table->sql);
    struct words name = words_in(s->refers, line->column);
    if (t == NULL) /* among the problems already */
        return;
    const struct column *column =
        name.n == 1 ? words_column(table, name.at[0].text, db->dialect == SQL_SQLITE) : NULL;
    if (column == NULL) {
        add_problem(
            s->refers, m->map.kind,
            db_printf(db, "line %u: %s has no column %s", line->line, table->sql, line->column));
        return;
    }
    const char *value = db_printf(db, "%s.%s", t->alias, column->sql);
    const char *where = refers_match(db, value);
    if (column->sort == COLUMN_TEXT)
        where = db_printf(db, "(%s) OR %s = '%s/' || $2", where, value, line->kind);
    add_place(s, (struct refers_place){m, t, column->name, where, NULL});
}

const struct refers_place *refers_find(struct refers *r, const char *kind)
{
    struct search s = {r, kind, refers_map_of(r, kind), NULL};
    const struct refers_table *own = s.own == NULL ? NULL : s.own->tables;
    for (const struct refers_table *t = own; t != NULL; t = t->next)
        if (t->owner != NULL)
            add_place(
                &s, (struct refers_place){s.own, t, NULL, refers_match(db_of(r), t->owner), NULL});
    for (const struct refers_table *t = own; t != NULL; t = t->next)
        if (t->owner != NULL)
            add_children(&s, t);
    for (const struct refers_map *m = r->maps; m != NULL; m = m->next)
        for (size_t i = 0; i < m->map.refers_n; i++)
            if (strcmp(m->map.refers[i].kind, kind) == 0)
                add_line(&s, m, &m->map.refers[i]);
    return s.first;
}
