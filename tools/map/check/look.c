/* Finds what a map leaves out, and what it shares with others, as far as its words tell. */
#include <ctype.h>
#include <string.h>

#include "tools/map/check/check.h"
#include "tools/map/common/rights.h"

static void note(struct check *c, enum topic topic, const char *text)
{
    check__note(c, (struct finding){.topic = topic, .text = text});
}

/* ---- tables ---- */

static struct check_table *table_named(struct check *c, struct check_table **all, const char *name)
{
    const struct table *table = catalog_table(&c->arena, c->db, name);
    if (table == NULL)
        return NULL;
    while (*all != NULL && strcmp((*all)->table->sql, table->sql) != 0)
        all = &(*all)->next;
    if (*all == NULL) {
        *all = catalog_alloc(&c->arena, 1, sizeof **all);
        (*all)->table = table;
        (*all)->inserted = catalog_alloc(&c->arena, table->columns_n, sizeof(bool));
        (*all)->set = catalog_alloc(&c->arena, table->columns_n, sizeof(bool));
    }
    return *all;
}

static void mark(struct check *c, const struct table *table, const char *const *names, bool *marks)
{
    for (; *names != NULL; names++) {
        const struct column *column = words_column(table, *names, c->sqlite);
        if (column != NULL)
            marks[column - table->columns] = true;
    }
}

/* Adds what the `out` of a map writes to a list of tables. */
static void add_written(struct check *c, const struct sqlmap *map, struct check_table **all)
{
    for (size_t i = 0; i < map->out_n; i++) {
        struct words words = words_of(&c->arena, map->out[i].sql, c->sqlite);
        struct words_change change;
        for (size_t at = 0; words_next_change(&c->arena, &words, &at, &change);) {
            struct check_table *t = table_named(c, all, change.table);
            if (t == NULL)
                continue;
            t->written = true;
            t->inserts |= change.inserts;
            mark(c, t->table, change.inserted, t->inserted);
            mark(c, t->table, change.set, t->set);
            for (size_t k = 0;
                 change.inserts && change.inserted[0] == NULL && k < t->table->columns_n; k++)
                t->inserted[k] = true;
        }
    }
}

struct check_table *check__written_by(struct check *c, const char *source)
{
    struct sqlmap *map = catalog_alloc(&c->arena, 1, sizeof *map);
    struct sqlmap_mistake mistake;
    struct check_table *all = NULL;
    if (sqlmap_parse_stored(map, troupe_bytes_of(source), c->db->dialect, &c->arena, &mistake))
        add_written(c, map, &all);
    return all;
}

bool check__find_tables(struct check *c)
{
    for (size_t i = 0; i < c->map.rows_n; i++)
        if ((c->rows[i] = table_named(c, &c->tables, c->map.rows[i].table)) == NULL)
            return db_fail_at(c->db, c->map.rows[i].line, "%s", c->db->error);
    add_written(c, &c->map, &c->tables);
    return true;
}

/* ---- columns ---- */

static void look_at_columns(struct check *c, const struct check_table *t, const struct words *in)
{
    const char *left = "", *needed = "";
    for (size_t i = 0; i < t->table->columns_n; i++) {
        const struct column *column = &t->table->columns[i];
        if (column->has_default || t->inserted[i])
            continue;
        if (t->inserts && column->not_null)
            needed = catalog_join(&c->arena, needed, ", ", column->sql);
        if (!t->set[i] && !words_use(in, t->table, column))
            left = catalog_join(&c->arena, left, ", ", column->sql);
    }
    const char *text = left[0] == '\0' ? ""
                                       : TEXT("%s stay%s", left,
                                              strchr(left, ',') ? " as they are" : "s as it is");
    if (needed[0] != '\0')
        text = catalog_join(&c->arena, text, "; ", TEXT("new rows need %s: NOT NULL", needed));
    if (text[0] != '\0')
        note(c, TOPIC_COLUMNS, TEXT("%s: %s", t->table->sql, text));
}

/* ---- fields ---- */

static bool names(const struct word *word, const char *name)
{
    if (word->sort != WORD_STRING)
        return word->sort == WORD_NAME && strcmp(word->text, name) == 0;
    size_t len = strlen(name);
    for (const char *at = word->text; len > 0 && (at = strstr(at, name)) != NULL; at++) {
        bool begins = at == word->text || strchr(".{,\"", at[-1]) != NULL;
        if (begins && !isalnum((unsigned char)at[len]) && at[len] != '_')
            return true;
    }
    return false;
}

/* Returns whether the value that word i names is used as a whole, and not taken apart. */
static bool is_whole(const struct words *all, size_t i)
{
    if (words_is(all, i + 1, "->") || words_is(all, i + 1, "->>") || words_is(all, i + 1, "is") ||
        words_is(all, i + 1, "as"))
        return false;
    if (!words_is(all, i - 1, "->") && !words_is(all, i - 1, "->>"))
        return false;
    for (int depth = all->at[i].depth; i-- > 1;) {
        if (all->at[i].depth >= depth)
            continue;
        depth = all->at[i].depth;
        if (strncmp(all->at[i - 1].text, "json", strlen("json")) == 0)
            return false;
    }
    return true;
}

static const char *fields_left(struct check *c, const struct words *all, const struct field *f,
                               const char *list)
{
    bool is_named = f->name[0] == '\0', is_split = is_named;
    for (size_t i = 0; i < all->n && f->name[0] != '\0'; i++) {
        if (!names(&all->at[i], f->name))
            continue;
        is_split |= !is_whole(all, i);
        is_named = true;
    }
    if (!is_named)
        return catalog_join(&c->arena, list, ", ", f->path);
    for (size_t i = 0; is_split && i < f->fields_n; i++)
        list = fields_left(c, all, &f->fields[i], list);
    return list;
}

static void look_at_fields(struct check *c)
{
    const char *sql = c->map.out_n > 0 ? "" : c->map.in.sql;
    for (size_t i = 0; i < c->map.out_n; i++)
        sql = TEXT("%s%s;", sql, c->map.out[i].sql);
    struct words all = words_of(&c->arena, sql, c->sqlite);
    bool names_any = false;
    for (size_t i = 0; i < all.n * c->state->fields_n; i++)
        names_any |= names(&all.at[i % all.n], c->state->fields[i / all.n].name);
    const char *left = names_any ? fields_left(c, &all, c->state, "") : "";
    if (left[0] != '\0')
        note(c, TOPIC_FIELDS,
             TEXT("%s: %s", left,
                  c->map.out_n > 0 ? "these fields are not written to any table"
                                   : "the kind gets its defaults"));
}

/* ---- other maps ---- */

/* Columns of keys only say which row is meant, and those of frameworks are for every writer. */
static bool is_written(const struct check_table *t, size_t i)
{
    const struct column *column = &t->table->columns[i];
    if (strcmp(column->name, "updated_at") == 0 || strcmp(column->name, "created_at") == 0 ||
        strcmp(column->name, "lock_version") == 0)
        return false;
    return t->set[i] || (t->inserted[i] && !catalog_key_has(&t->table->primary, column));
}

static void look_at_other(struct check *c, const char *kind, const char *source)
{
    for (const struct check_table *theirs = check__written_by(c, source); theirs != NULL;
         theirs = theirs->next) {
        const char *both = "";
        for (const struct check_table *t = c->tables; t != NULL; t = t->next)
            for (size_t i = 0;
                 strcmp(t->table->sql, theirs->table->sql) == 0 && i < t->table->columns_n; i++)
                if (is_written(t, i) && is_written(theirs, i))
                    both = catalog_join(&c->arena, both, ", ", t->table->columns[i].sql);
        if (both[0] != '\0')
            note(c, TOPIC_SHARED,
                 TEXT("%s: the map of %s also writes %s. Remove it from one of the maps",
                      theirs->table->sql, kind, both));
    }
}

static bool look_at_others(struct check *c)
{
    struct db_rows maps;
    const char *sql = TEXT("SELECT kind, source FROM %s WHERE cluster_id = $1 AND kind <> $2",
                           c->sqlite ? "troupe_map" : "troupe.map");
    if (!db_query(c->db, sql, DB_PARAMS(c->session.cluster_id, c->map.kind), &maps))
        return false;
    for (size_t i = 0; i < maps.n; i++)
        look_at_other(c, db_cell(&maps, i, 0), db_cell(&maps, i, 1));
    db_rows_free(&maps);
    return true;
}

static bool look_at_rights(struct check *c)
{
    const char *own = rights_to_run(&c->session, &c->map, true);
    if (own == NULL ||
        !check__note_lines(c, TOPIC_OWN_RIGHTS, rights_of_user(&c->session, &c->map)) ||
        !check__note_lines(c, TOPIC_OWN_RIGHTS, rights_on_store(&c->session, true)))
        return false;
    c->lacks_grants = own[0] != '\0';
    const char *lines = rights_of_nodes(&c->session, &c->map);
    return check__note_lines(c, TOPIC_RIGHTS, lines) &&
           (lines[0] != '\0' || check__try_node_roles(c));
}

bool check__look(struct check *c)
{
    struct words in = words_of(&c->arena, c->map.in.sql != NULL ? c->map.in.sql : "", c->sqlite);
    for (const struct check_table *t = c->tables; t != NULL; t = t->next)
        look_at_columns(c, t, &in);
    if (c->state != NULL)
        look_at_fields(c);
    return !c->has_maps || (look_at_others(c) && (c->sqlite || look_at_rights(c)));
}
