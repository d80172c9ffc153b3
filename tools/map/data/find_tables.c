/* The tables of a map, and the entity of each one's rows. `-- rows:` says both. Of a table that
 * only `out` names, the statements tell which column gets the id, and failing that the keys do. */
#include <string.h>
#include <strings.h>

#include "tools/cli/common/near.h"
#include "tools/map/common/sql_words.h"
#include "tools/map/data/find.h"

static struct find_part *part_of(struct find *f, const char *table)
{
    for (size_t i = 0; i < f->parts_n; i++)
        if (strcmp(f->parts[i].table->sql, table) == 0)
            return &f->parts[i];
    return NULL;
}

/* A table that has the entity in two columns, as sender and receiver, gives each row twice. */
static void add_id(struct find *f, struct find_part *part, const char *alias, const char *id)
{
    const char *select =
        FIND_SQL("SELECT %s AS troupe_id, %s.* FROM %s %s", id, alias, part->table->sql, alias);
    part->source = part->id == NULL ? select : FIND_SQL("%s UNION ALL %s", part->source, select);
    if (part->id == NULL)
        part->id = id;
}

/* Returns the part of a table, which is added if it is new. NULL: a failure. */
static struct find_part *add_table(struct find *f, const char *name)
{
    struct table *table = catalog_table(f->arena, f->db, name);
    struct find_part *part = table == NULL ? NULL : part_of(f, table->sql);
    if (table == NULL || part != NULL)
        return part;
    if (f->parts_n == FIND_PARTS_MAX) {
        db_fail(f->db, "the map has more than %d tables", FIND_PARTS_MAX);
        return NULL;
    }
    if (f->sqlite)
        catalog_sample(f->arena, f->db, table);
    part = &f->parts[f->parts_n];
    *part = (struct find_part){.table = table, .alias = FIND_SQL("troupe_%zu", f->parts_n++)};
    return part;
}

/* ---- tables of `out` ---- */

static bool is_entities(const struct words *all, size_t i)
{
    return words_is(all, i, "state") || words_is(all, i, "gone");
}

/* Returns whether the id of `state` or `gone` begins at word i, perhaps in a CAST. */
static bool is_id(const struct words *all, size_t i)
{
    i += words_is(all, i, "cast") ? 2 : 0;
    if (words_is(all, i, "id"))
        return true;
    if (!words_is(all, i + 1, ".") || !words_is(all, i + 2, "id") || words_is(all, i + 3, "|"))
        return false;
    for (size_t k = 0; k + 1 < all->n; k++) {
        size_t alias = k + (words_is(all, k + 1, "as") ? 2 : 1);
        if (is_entities(all, k) && !words_is(all, k - 1, ".") && alias < all->n &&
            strcmp(all->at[alias].text, all->at[i].text) == 0)
            return true;
    }
    return is_entities(all, i);
}

/* Returns the name of the column into which the INSERT at word `at` selects the id; or NULL. */
static const char *inserted_id(const struct words *all, size_t at, const char *const *inserted)
{
    int depth = all->at[at].depth;
    for (bool selects = false; at < all->n && *inserted != NULL; at++) {
        if (all->at[at].depth != depth)
            continue;
        if (words_is(all, at, "from"))
            break;
        if (!words_is(all, at, selects ? "," : "select"))
            continue;
        selects = true;
        if (is_id(all, at + 1))
            return *inserted;
        inserted++;
    }
    return NULL;
}

/* Returns the name of the column that the change at word `at` compares with the id; or NULL. */
static const char *compared_id(const struct words *all, size_t at)
{
    int depth = all->at[at].depth;
    for (at++; at < all->n && all->at[at].depth >= depth; at++) {
        bool is_in = words_is(all, at, "in") && words_is(all, at + 2, "select");
        if (all->at[at].depth == depth && (is_in || words_is(all, at, "=")) &&
            is_id(all, at + (is_in ? 3 : 1)) && !words_is(all, at - 2, "::"))
            return all->at[at - 1].text;
    }
    return NULL;
}

static bool add_changed(struct find *f, const struct sqlmap_statement *statement)
{
    struct words all = words_of(f->arena, statement->sql, f->sqlite);
    struct words_change change;
    for (size_t at = 0; words_next_change(f->arena, &all, &at, &change);) {
        struct find_part *part = add_table(f, change.table);
        if (part == NULL)
            return false;
        const char *name =
            change.inserts ? inserted_id(&all, at, change.inserted) : compared_id(&all, at);
        const struct column *id = name == NULL ? NULL : words_column(part->table, name, f->sqlite);
        if (part->id == NULL && id != NULL)
            add_id(f, part, "r", FIND_SQL("r.%s", id->sql));
    }
    return true;
}

/* Joins several columns with ":", as drafts do. */
static void add_key(struct find *f, struct find_part *part, const struct key *key)
{
    const char *id = "";
    for (size_t i = 0; i < key->n; i++)
        id = catalog_join(f->arena, id, " || ':' || ", FIND_SQL("r.%s", key->columns[i]->sql));
    if (key->n > 0)
        add_id(f, part, "r", id);
}

static const struct column *id_column(const struct find *f, const struct find_part *part)
{
    struct words all = words_of(f->arena, part->id, f->sqlite);
    bool is_column = all.n == 1 || (all.n == 3 && words_is(&all, 1, "."));
    return is_column ? words_column(part->table, all.at[all.n - 1].text, f->sqlite) : NULL;
}

static bool has_one_row(const struct find *f, const struct find_part *part)
{
    const struct column *id = part->id == NULL ? NULL : id_column(f, part);
    const struct table *t = part->table;
    for (size_t i = 0; id != NULL && i <= t->uniques_n; i++) {
        const struct key *key = i == t->uniques_n ? &t->primary : &t->uniques[i];
        if (key->n == 1 && key->columns[0] == id && key->where == NULL)
            return true;
    }
    return false;
}

static const struct link *link_to(const struct table *from, const struct table *to)
{
    for (size_t i = 0; from != to && i < from->links_n; i++)
        if (strcmp(from->links[i].table, to->sql) == 0)
            return &from->links[i];
    return NULL;
}

/* Puts the table with the entity's own row first: one that has a row for each id, and no foreign
 * key to a better one. */
static void choose_first(struct find *f)
{
    size_t best = 0;
    for (size_t i = 1; i < f->parts_n; i++)
        if (link_to(f->parts[best].table, f->parts[i].table) != NULL
                ? f->parts[i].id == NULL ? f->parts[best].id == NULL : has_one_row(f, &f->parts[i])
                : has_one_row(f, &f->parts[i]) && !has_one_row(f, &f->parts[best]))
            best = i;
    struct find_part first = f->parts[best];
    f->parts[best] = f->parts[0];
    f->parts[0] = first;
}

/* Gives the tables without an id one by their keys, and leaves out those that have none. */
static void complete_by_keys(struct find *f)
{
    struct find_part *first = &f->parts[0];
    bool by_primary =
        first->id == NULL ||
        (first->table->primary.n == 1 && first->table->primary.columns[0] == id_column(f, first));
    if (first->id == NULL)
        add_key(f, first, &first->table->primary);
    size_t kept = first->id != NULL;
    for (size_t i = 1; kept > 0 && i < f->parts_n; i++) {
        struct find_part *part = &f->parts[i];
        const struct link *link = link_to(part->table, first->table);
        if (part->id == NULL && link != NULL && by_primary)
            add_key(f, part, &link->from);
        if (part->id != NULL)
            f->parts[kept++] = *part;
    }
    f->parts_n = kept;
}

static bool describe_key(struct find *f, struct find_part *part)
{
    const struct column *id = id_column(f, part);
    struct db_rows rows;
    if (!db_query(f->db, FIND_SQL("%s LIMIT 0", part->source), DB_NO_PARAMS, &rows))
        return false;
    part->key_type = rows.types[0];
    db_rows_free(&rows);
    part->key = id != NULL ? *id : (struct column){.type = "text", .sort = COLUMN_TEXT};
    part->key.name = "id";
    part->key.sql = "troupe_id";
    return true;
}

bool find__tables(struct find *f)
{
    for (size_t i = 0; i < f->map.rows_n; i++) {
        const struct sqlmap_rows *rows = &f->map.rows[i];
        struct find_part *part = add_table(f, rows->table);
        if (part == NULL)
            return false;
        add_id(f, part, rows->alias, rows->id);
    }
    for (size_t i = 0; i < f->map.out_n; i++)
        if (!add_changed(f, &f->map.out[i]))
            return false;
    if (f->parts_n > 0) {
        choose_first(f);
        complete_by_keys(f);
    }
    if (f->parts_n == 0)
        return db_fail(f->db, "cannot determine the id column from the map of %s: use SQL",
                       f->map.kind);
    for (size_t i = 0; i < f->parts_n; i++)
        if (!describe_key(f, &f->parts[i]))
            return false;
    return true;
}

/* ---- names ---- */

static const struct column *column_named(const struct table *table, const char *name)
{
    const struct column *exact = catalog_column(table, name);
    for (size_t i = 0; exact == NULL && i < table->columns_n; i++)
        if (strcasecmp(table->columns[i].name, name) == 0)
            return &table->columns[i];
    return exact;
}

/* Returns the column that follows the table's name, with or without its schema; or NULL. */
static const struct column *column_after(const struct table *table, const char *name)
{
    const char *const spellings[] = {table->sql, table->name};
    for (size_t i = 0; i < 2; i++) {
        size_t len = strlen(spellings[i]);
        if (strncasecmp(name, spellings[i], len) == 0 && name[len] == '.')
            return column_named(table, name + len + 1);
    }
    return NULL;
}

static void fail_unknown(struct find *f, const char *name)
{
    const char *known = "", *meant = NULL, *dot = strrchr(name, '.');
    for (size_t i = 0; i < f->parts_n; i++) {
        const struct table *t = f->parts[i].table;
        const char **names = catalog_alloc(f->arena, t->columns_n + 1, sizeof *names), *list = "";
        for (size_t k = 0; k < t->columns_n; k++)
            list = catalog_join(f->arena, list, ", ", names[k] = t->columns[k].name);
        const char *near = near_find(dot == NULL ? name : dot + 1, names, t->columns_n);
        if (meant == NULL && near != NULL)
            meant = i == 0 ? near : FIND_SQL("%s.%s", t->name, near);
        known = FIND_SQL("%s\n  %s: %s", known, t->name, list);
    }
    db_fail(f->db, "%s has no column \"%s\"%s Its tables have:%s", f->map.kind,
            catalog_harmless(f->arena, name, 100),
            meant == NULL ? "." : FIND_SQL("; did you mean \"%s\"?", meant), known);
}

const struct column *find__column(struct find *f, const char *name, struct find_part **part)
{
    *part = &f->parts[0];
    if (strcasecmp(name, "id") == 0)
        return &f->parts[0].key;
    const struct column *found = column_named(f->parts[0].table, name);
    if (found != NULL)
        return found;
    for (size_t i = 0; i < f->parts_n; i++) {
        const struct table *table = f->parts[i].table;
        const struct column *column = column_after(table, name);
        if (column == NULL && (column = column_named(table, name)) == NULL)
            continue;
        if (found != NULL) {
            f->is_mistyped = true;
            db_fail(f->db, "ambiguous column: use %s.%s or %s.%s", (*part)->table->sql, found->name,
                    table->sql, column->name);
            return NULL;
        }
        found = column;
        *part = &f->parts[i];
    }
    if (found == NULL) {
        f->is_mistyped = true;
        fail_unknown(f, name);
    }
    return found;
}
