/* Writes a draft: its head, `create` or `in`, and with a `?` all that the author should look at. */
#include <string.h>

#include "tools/map/draft/draft.h"

enum { QUESTION_BYTES_MAX = 2000 };

void draft__ask(const struct draft *d, FILE *out, const char *question)
{
    fprintf(out, "-- ? %s\n", catalog_harmless(d->arena, question, QUESTION_BYTES_MAX));
}

/* Returns the entity's id of a row; `row` is an alias with its dot, or empty. */
static const char *id_of(const struct draft *d, const struct key *owner, const char *row)
{
    const char *id = "";
    for (size_t i = 0; i < owner->n; i++) {
        bool cast = owner->n > 1 && !d->sqlite;
        id = catalog_join(d->arena, id, " || ':' || ",
                          SQL("%s%s%s", row, owner->columns[i]->sql, cast ? "::text" : ""));
    }
    return id;
}

static const struct part *part_of(const struct draft *d, const struct field *list)
{
    for (size_t i = 1; i < d->parts_n; i++)
        if (d->parts[i].list == list)
            return &d->parts[i];
    return NULL;
}

/* ---- in ---- */

static const char *value_of(const struct draft *d, const struct part *part, const struct field *f,
                            int indent);

static const char *order_of(const struct draft *d, const struct part *part)
{
    if (part->place != NULL)
        return SQL("c.%s", part->place->sql);
    const struct key *key = part->entry.n > 0 ? &part->entry : &part->table->primary;
    const char *order = "";
    for (size_t i = 0; i < key->n; i++) {
        const struct pair *pair = draft__pair_in(part, key->columns[i]);
        const char *by = SQL("c.%s", key->columns[i]->sql);
        /* Kinds that keep a list of texts in order compare bytes. */
        if (pair != NULL && pair->field == part->record && pair->field->sort == FIELD_TEXT)
            by = SQL(d->sqlite ? "%s" : "%s COLLATE \"C\"", draft__read(d, pair, "c"));
        order = catalog_join(d->arena, order, ", ", by);
    }
    return key->n > 0 ? order : SQL("c.%s", part->pairs[0].column->sql);
}

static const char *list_of(const struct draft *d, const struct part *part, int indent)
{
    const char *item = value_of(d, part, part->record, indent + 2), *where = "";
    const char *filter = draft__filter(d, part, "c");
    bool is_dict = part->list->sort == FIELD_DICT;
    for (size_t i = 0; i < part->owner.n; i++)
        where = catalog_join(
            d->arena, where, " AND ",
            SQL("c.%s = t.%s", part->owner.columns[i]->sql, d->parts[0].owner.columns[i]->sql));
    const char *from = SQL("\n%*sFROM %s c WHERE %s", indent + 3, "", part->table->sql,
                           filter != NULL ? SQL("%s AND %s", where, filter) : where);
    if (d->sqlite && is_dict)
        return SQL("(SELECT json_group_object(CAST(c.%s AS TEXT), %s)%s)", part->place->sql, item,
                   from);
    if (d->sqlite)
        return SQL("(SELECT json_group_array(json(item)) FROM (SELECT json_quote(%s) AS item%s "
                   "ORDER BY %s))",
                   item, from, order_of(d, part));
    if (is_dict)
        return SQL("(SELECT coalesce(json_object_agg(c.%s, %s ORDER BY %s), '{}')%s)",
                   part->place->sql, item, order_of(d, part), from);
    return SQL("(SELECT coalesce(json_agg(%s ORDER BY %s), '[]')%s)", item, order_of(d, part),
               from);
}

/* Returns a field as `in` has it; NULL: no column has anything of it. */
static const char *value_of(const struct draft *d, const struct part *part, const struct field *f,
                            int indent)
{
    const char *alias = part->list == NULL ? "t" : "c", *members = "";
    const struct pair *pair = draft__pair_of(part, f);
    if (pair != NULL)
        return draft__read(d, pair, alias);
    if (part_of(d, f) != NULL) {
        const char *list = list_of(d, part_of(d, f), indent);
        return d->sqlite && f->parent != d->state ? SQL("json(%s)", list) : list;
    }
    for (size_t i = 0; f->sort == FIELD_RECORD && i < f->fields_n; i++) {
        const char *value = value_of(d, part, &f->fields[i], indent + 2);
        if (value != NULL)
            members = catalog_join(d->arena, members, ",",
                                   SQL("\n%*s%s, %s", indent + 2, "",
                                       catalog_literal(d->arena, f->fields[i].name), value));
    }
    if (members[0] == '\0')
        return NULL;
    const char *object = SQL("%s(%s)", d->sqlite ? "json_object" : "json_build_object", members);
    const char *there = draft__is_there(d, part, f, alias);
    if (there == NULL)
        return object;
    object = SQL("CASE WHEN %s THEN %s END", there, object);
    return d->sqlite ? SQL("json(%s)", object) : object;
}

static void write_in(const struct draft *d, FILE *out)
{
    enum { INDENT = sizeof "SELECT" };
    const struct part *own = &d->parts[0];
    fprintf(out, "\n-- in\nSELECT %s AS id", id_of(d, &own->owner, "t."));
    for (size_t i = 0; i < d->state->fields_n; i++) {
        const struct field *f = &d->state->fields[i];
        const char *value = value_of(d, own, f, INDENT);
        if (value != NULL)
            fprintf(out, ",\n%*s%s AS %s", INDENT, "", value, catalog_name(d->arena, f->name));
    }
    fprintf(out, "\n  FROM %s t;\n", own->table->sql);
}

/* ---- questions ---- */

static const char *fields_left(const struct draft *d, const struct part *part,
                               const struct field *f, const char *list)
{
    if (draft__pair_of(part, f) != NULL || part_of(d, f) != NULL)
        return list;
    if (f->sort != FIELD_RECORD)
        return catalog_join(d->arena, list, ", ", f->path);
    for (size_t i = 0; i < f->fields_n; i++)
        list = fields_left(d, part, &f->fields[i], list);
    return list;
}

static void ask_about_columns(const struct draft *d, const struct part *part, FILE *out)
{
    const char *left = "", *table = part->table->sql;
    for (size_t i = 0; i < part->table->columns_n; i++) {
        const struct column *c = &part->table->columns[i];
        const struct pair *pair = draft__pair_in(part, c);
        if (pair != NULL && pair->guessed)
            draft__ask(d, out, SQL("Is %s the column %s of %s?", pair->field->path, c->sql, table));
        if (pair != NULL && c->sort == COLUMN_LOCAL_TIME)
            draft__ask(d, out,
                       SQL("%s of %s has no time zone and is treated as UTC.", c->sql, table));
        if (pair == NULL && !c->has_default && c != part->place &&
            !catalog_key_has(&part->owner, c) && draft__upkeep(d, c, false) == NULL)
            left = catalog_join(d->arena, left, ", ", c->sql);
    }
    if (left[0] != '\0')
        draft__ask(d, out, SQL("Columns of %s without a field: %s.", table, left));
}

static void ask_about(const struct draft *d, const struct part *part, FILE *out)
{
    const char *table = part->table->sql, *left = fields_left(d, part, part->record, "");
    const struct column *deleted = catalog_column(part->table, "deleted_at");
    if (part->guessed)
        draft__ask(d, out, SQL("Is %s the table %s?", part->list->path, table));
    if (part->entry.where != NULL)
        draft__ask(d, out,
                   SQL("Rows of %s are included only if %s, as in its unique index.", table,
                       draft__filter(d, part, "c")));
    if (left[0] != '\0')
        draft__ask(d, out, SQL("Fields without a column in %s: %s.", table, left));
    ask_about_columns(d, part, out);
    if (deleted != NULL && draft__pair_in(part, deleted) == NULL && part->entry.where == NULL)
        draft__ask(d, out,
                   SQL("Rows of %s with deleted_at are also read, unless `in` filters on "
                       "deleted_at IS NULL.",
                       table));
    if (part->list == NULL && part->owner.n > 1)
        draft__ask(d, out,
                   SQL("An id is the key columns joined with ':', and needs an index: CREATE INDEX "
                       "%s ON %s ((%s))",
                       d->sqlite ? catalog_name(d->arena, SQL("%s_by_id", part->table->name))
                                 : "CONCURRENTLY",
                       table, id_of(d, &part->owner, "")));
}

/* ---- new tables ---- */

static void write_table(const struct draft *d, const struct part *part, FILE *out)
{
    const struct table *table = part->table;
    const char *key = "";
    fprintf(out, "CREATE TABLE IF NOT EXISTS %s (\n", table->sql);
    for (size_t i = 0; i < table->columns_n; i++) {
        const struct column *c = &table->columns[i];
        fprintf(out, "  %s %s%s,\n", c->sql, c->type, c->not_null ? " NOT NULL" : "");
        if (catalog_key_has(&table->primary, c))
            key = catalog_join(d->arena, key, ", ", c->sql);
    }
    fprintf(out, "  PRIMARY KEY (%s));\n", key);
}

void draft_write(const struct draft *d, FILE *out)
{
    fprintf(out, "-- kind: %s\n", d->kind);
    if (d->is_new) {
        fputs("\n-- create\n", out);
        if (!d->sqlite)
            fprintf(out, "CREATE SCHEMA IF NOT EXISTS %s;\n", catalog_name(d->arena, d->schema));
        for (size_t i = 0; i < d->parts_n; i++)
            write_table(d, &d->parts[i], out);
    } else {
        for (size_t i = 0; i < d->parts_n; i++)
            fprintf(out, "-- rows: %s r: %s\n", d->parts[i].table->sql,
                    id_of(d, &d->parts[i].owner, "r."));
        for (size_t i = 0; i < d->parts_n; i++)
            ask_about(d, &d->parts[i], out);
        write_in(d, out);
    }
    draft__write_out(d, out);
}
