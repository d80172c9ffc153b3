/* Finds the tables whose rows `diff` compares: those of `-- rows:`, and of the others that `out`
 * writes those whose keys tell a row's entity. */
#include <string.h>

#include "tools/map/diff.h"

static bool is_compared(const struct check *c, const struct check_table *t)
{
    for (size_t i = 0; i < c->map.rows_n; i++)
        if (c->rows[i] == t)
            return true;
    return false;
}

/* Returns whether a foreign key leads to the column that names the entity in the first table. */
static bool leads_to_entity(struct check *c, const struct link *link)
{
    const struct table *first = c->rows[0]->table;
    if (link->from.n != 1 || strcmp(link->table, first->sql) != 0)
        return false;
    const struct column *to = link->to[0] != NULL     ? catalog_column(first, link->to[0])
                              : first->primary.n == 1 ? first->primary.columns[0]
                                                      : NULL;
    return to != NULL &&
           strcmp(c->map.rows[0].id, TEXT("%s.%s", c->map.rows[0].alias, to->sql)) == 0;
}

/* Returns the column that has the id of a row's entity, as drafts name it; NULL: none is known. */
static const struct column *entity_column(struct check *c, const struct table *table)
{
    const struct column *column = catalog_column(table, TEXT("%s_id", c->map.kind));
    if (column != NULL)
        return column;
    if (c->map.rows_n == 0)
        return table->primary.n == 1 ? table->primary.columns[0] : NULL;
    for (size_t i = 0; i < table->links_n; i++)
        if (leads_to_entity(c, &table->links[i]))
            return table->links[i].from.columns[0];
    return NULL;
}

static void add_written(struct check *c)
{
    for (struct check_table *t = c->tables; t != NULL && c->map.rows_n < SQLMAP_ROWS_MAX;
         t = t->next) {
        const struct column *column = is_compared(c, t) ? NULL : entity_column(c, t->table);
        if (column == NULL)
            continue;
        c->rows[c->map.rows_n] = t;
        c->map.rows[c->map.rows_n++] = (struct sqlmap_rows){.table = t->table->sql,
                                                            .alias = "r",
                                                            .id = TEXT("r.%s", column->sql),
                                                            .line = c->map.out[0].line};
    }
}

const char *diff__left_out(struct diff *d)
{
    struct check *c = &d->check;
    const char *tables = "";
    for (const struct check_table *t = c->tables; t != NULL; t = t->next)
        if (!is_compared(c, t))
            tables = catalog_join(&c->arena, tables, ", ", t->table->sql);
    return tables;
}

int diff__prepare(struct diff *d, const struct chosen *kind)
{
    struct check *c = &d->check;
    c->map = *kind->map;
    c->map.create_n = 0; /* `use` has run it */
    c->path = TEXT("the map of %s", kind->kind);
    c->tables = NULL;
    for (size_t i = 0; i < c->map.out_n; i++)
        c->out[i] = query_out(c->db, &c->map.out[i]);
    bool reads = c->map.in.sql != NULL;
    bool ok = db_begin(c->db, false) && keepers_set_path(&c->session, kind->kind) &&
              (!reads || query_in(c->db, &c->map, &c->in)) && check__find_tables(c);
    db_rollback(c->db);
    if (!ok)
        return map_failed(&c->session, c->path);
    d->rows_tell = reads && check__reads_all_written(c);
    add_written(c);
    return EXIT_OK;
}
