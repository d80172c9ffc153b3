/* Finds the rows that a map without `in` would overwrite. Under such a map a new entity starts from
 * its defaults, and its first save replaces whatever rows have its ID. Nothing says whose a row is,
 * so each row counts, except in the tables that the kind's former map has filled in the same way.
 */
#include <string.h>

#include "tools/map/check/check.h"

static bool is_listed(const struct check_table *all, const struct table *table)
{
    while (all != NULL && strcmp(all->table->sql, table->sql) != 0)
        all = all->next;
    return all != NULL;
}

static bool note_if_filled(struct check *c, const struct table *table)
{
    const char *found = db_value(c->db, TEXT("SELECT 1 FROM %s LIMIT 1", table->sql), DB_NO_PARAMS);
    if (found != NULL && found[0] != '\0')
        check__note_lines(c, TOPIC_FOREIGN, table->sql);
    return found != NULL;
}

bool check__find_foreign(struct check *c, const struct map_facts *former)
{
    if (c->map.in.sql != NULL)
        return true;
    bool ok = check__begin(c) && check__find_tables(c);
    const struct check_table *own =
        ok && former->writes && !former->reads ? check__written_by(c, former->source) : NULL;
    for (const struct check_table *t = c->tables; ok && t != NULL; t = t->next)
        ok = is_listed(own, t->table) || note_if_filled(c, t->table);
    db_rollback(c->db);
    return ok;
}
