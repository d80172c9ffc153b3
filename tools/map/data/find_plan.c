/* Decides whether a question is cheap. One of its tables has to lead: it is small, or an index
 * serves its conditions. Each other one leads too, or has an index on the entity's id.
 *
 * The database's planner is asked about one table at a time, so partial indexes, collations and
 * partitions count as they do, and the verdict does not hang on its choice among joins. */
#include <string.h>

#include "tools/map/common/indexes.h"
#include "tools/map/data/find.h"

static bool is_indexed(struct find *f, const struct find_part *part, const char *where,
                       const struct find_values *values, bool *indexed)
{
    enum { WHOLE = 1, DETAIL = 3 };
    const char *sql = FIND_SQL("SELECT * FROM (%s) %s WHERE %s", part->source, part->alias, where);
    struct db_rows rows;
    if (f->sqlite
            ? !db_query(f->db, FIND_SQL("EXPLAIN QUERY PLAN %s", sql), FIND_PARAMS(*values), &rows)
            : !indexes_plan_in_postgres(f->db, sql, FIND_PARAMS(*values), &rows))
        return false;
    *indexed = true;
    for (size_t i = 0; i < rows.n; i++)
        *indexed &= f->sqlite ? strncmp(db_cell(&rows, i, DETAIL), "SCAN ", strlen("SCAN ")) != 0
                              : db_number(&rows, i, WHOLE) == 0;
    db_rows_free(&rows);
    return true;
}

static bool find_whether_it_leads(struct find *f, struct find_part *part)
{
    struct find_values values = {0};
    const char *many = db_value(
        f->db,
        FIND_SQL("SELECT 1 FROM %s LIMIT 1 OFFSET %d", part->table->sql, FIND_LARGE_ROWS - 1),
        DB_NO_PARAMS);
    if (many == NULL)
        return false;
    part->leads = many[0] == '\0';
    return part->leads || !find__asks(f, part) ||
           is_indexed(f, part, find__where(f, part, &values), &values, &part->leads);
}

/* Finds whether an index gives the rows of one entity. */
static bool can_follow(struct find *f, const struct find_part *part, bool *follows)
{
    struct find_values values = {0};
    const char *id = db_value(
        f->db,
        FIND_SQL("SELECT troupe_id FROM (%s) p WHERE troupe_id IS NOT NULL LIMIT 1", part->source),
        DB_NO_PARAMS);
    *follows = true;
    if (id == NULL || id[0] == '\0')
        return id != NULL;
    const char *where = find__where(f, part, &values);
    where = FIND_SQL("%s AND troupe_id = %s", where, find__value(f, &values, id));
    return is_indexed(f, part, where, &values, follows);
}

static const char *index_column(struct find *f, const struct find_condition *c)
{
    const char *column = c->column == &c->part->key
                             ? indexes_of_id(f->arena, c->part->id, f->sqlite)
                             : c->column->sql;
    if (column == NULL || f->sqlite || c->test != FIND_BEGINS)
        return column;
    bool is_padded = strncmp(c->column->type, "character(", strlen("character(")) == 0;
    return FIND_SQL("%s %s_pattern_ops", column, is_padded ? "bpchar" : "text");
}

/* Returns what follows the table in CREATE INDEX: the columns of equalities, then one of a range.
 * NULL: no index serves the part's conditions. */
static const char *index_for(struct find *f, const struct find_part *part)
{
    const char *list = "", *range = NULL;
    for (size_t i = 0; i < f->conditions_n; i++) {
        const struct find_condition *c = &f->conditions[i];
        const char *column = c->part != part || c->test == FIND_IS_NOT ? NULL : index_column(f, c);
        if (column == NULL || strstr(FIND_SQL(" %s,", list), FIND_SQL(" %s,", column)) != NULL)
            continue;
        if (c->column->sort == COLUMN_ARRAY && c->value[0] != '\0')
            return FIND_SQL("USING gin (%s)", column);
        if (c->test == FIND_IS)
            list = catalog_join(f->arena, list, ", ", column);
        else if (range == NULL)
            range = column;
    }
    if (range != NULL)
        list = catalog_join(f->arena, list, ", ", range);
    return list[0] == '\0' ? NULL : FIND_SQL("(%s)", list);
}

/* Returns the name of an index, which SQLite does not make up by itself. */
static const char *index_name(struct find *f, const struct table *table, const char *index)
{
    char *name = db_printf(f->db, "%s_by_%s", table->name, index), *to = name;
    for (const char *from = name; *from != '\0'; from++) {
        if (strchr("(), \"'|:", *from) == NULL)
            *to++ = *from;
        else if (to > name && to[-1] != '_')
            *to++ = '_';
    }
    to[to > name && to[-1] == '_' ? -1 : 0] = '\0';
    return catalog_name(f->arena, name);
}

static bool refuse(struct find *f, const struct find_part *part, const char *index)
{
    const struct table *t = part->table;
    if (index == NULL)
        return db_fail(f->db,
                       "the query would read all of %s, and no index can serve it. Add a condition "
                       "other than !=, or use --scan to run it anyway",
                       t->sql);
    return db_fail(f->db,
                   "the query would read all of %s, which is large. Use --scan to run it anyway, "
                   "or create an index:\n"
                   "  CREATE INDEX %s ON %s %s;",
                   t->sql, f->sqlite ? index_name(f, t, index) : "CONCURRENTLY", t->sql, index);
}

static bool refuse_leaderless(struct find *f)
{
    for (size_t i = 0; i < f->parts_n; i++) {
        const char *index = index_for(f, &f->parts[i]);
        if (index != NULL)
            return refuse(f, &f->parts[i], index);
    }
    return refuse(f, f->conditions[0].part, NULL);
}

bool find__plan(struct find *f, bool may_scan)
{
    bool has_leader = f->conditions_n == 0;
    for (size_t i = 0; i < f->parts_n; i++) {
        if ((i == 0 || find__asks(f, &f->parts[i])) && !find_whether_it_leads(f, &f->parts[i]))
            return false;
        has_leader |= f->parts[i].leads;
    }
    if (!has_leader && !may_scan)
        return refuse_leaderless(f);
    for (size_t i = 0; i < f->parts_n; i++) {
        struct find_part *part = &f->parts[i];
        bool follows = true;
        if (!part->leads && (i == 0 || find__asks(f, part)) && !can_follow(f, part, &follows))
            return false;
        if (!follows && !may_scan) {
            const char *id = indexes_of_id(f->arena, part->id, f->sqlite);
            return refuse(f, part, id == NULL ? index_for(f, part) : FIND_SQL("(%s)", id));
        }
        part->leads |= !follows; /* one scan, and not one for each entity */
    }
    return true;
}
