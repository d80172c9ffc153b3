/* Writes the `out` of a draft. Each table gets an UPDATE of the rows that differ, then an INSERT of
 * those that are missing: ON CONFLICT would fail for NOT NULL columns that the kind lacks, even
 * where the row exists, and use up numbers of sequences. `n` is the rows as the states have them,
 * `t` the table. */
#include <string.h>

#include "tools/map/common/sql_words.h"
#include "tools/map/draft/draft.h"

const char *draft__filter(const struct draft *d, const struct part *part, const char *alias)
{
    if (part->entry.where == NULL)
        return NULL;
    const char *from = part->entry.where, *text = "";
    struct words all = words_of(d->arena, from, d->sqlite);
    for (size_t i = 0; i < all.n; i++) {
        const struct word *w = &all.at[i];
        if (w->sort != WORD_NAME || words_column(part->table, w->text, d->sqlite) == NULL ||
            words_is(&all, i + 1, "(") || words_is(&all, i - 1, "::") || words_is(&all, i - 1, "."))
            continue;
        text = SQL("%s%.*s%s.", text, (int)(w->at - from), from, alias);
        from = w->at;
    }
    return SQL(d->sqlite ? "(%s%s)" : "%s%s", text, from);
}

const char *draft__upkeep(const struct draft *d, const struct column *c, bool is_update)
{
    if (c->computed)
        return NULL;
    if (c->sort == COLUMN_INTEGER && draft__is_among(d, c->name, " lock_version "))
        return is_update ? SQL("coalesce(t.%s, 0) + 1", c->sql) : "0";
    if (!draft__is_among(d, c->name, " updated_at modified_at updated_on ") &&
        (is_update || !draft__is_among(d, c->name, " created_at inserted_at created_on ")))
        return NULL;
    if (c->sort == COLUMN_LOCAL_TIME)
        return "now() AT TIME ZONE 'UTC'";
    return c->sort != COLUMN_TIME ? NULL : d->sqlite ? "datetime('now')" : "now()";
}

/* ---- the rows that the states make ---- */

/* Returns the text of column i of a key in an entity's id. The last one may have colons itself. */
static const char *text_in_id(const struct draft *d, const struct key *key, size_t i,
                              const char *id)
{
    bool is_last = i + 1 == key->n;
    if (!d->sqlite && !is_last)
        return SQL("split_part(%s, ':', %zu)", id, i + 1);
    for (size_t k = 0; k < i; k++)
        id = SQL("substr(%s, %s(%s, ':') + 1)", id, d->sqlite ? "instr" : "strpos", id);
    return is_last ? id : SQL("substr(%s, 1, instr(%s, ':') - 1)", id, id);
}

static const char *piece_of_id(const struct draft *d, const struct key *key, size_t i,
                               const char *id)
{
    return draft__cast(d, text_in_id(d, key, i, id), key->columns[i]);
}

/* Returns the condition that `id` has its numbers as the key's columns write them; "": it has none.
 * A cast makes 7 of "007", and SQLite's also of "7-a": the rows of another entity. */
static const char *is_spelled_as_key(const struct draft *d, const struct key *key)
{
    const char *all = "";
    for (size_t i = 0; i < key->n; i++)
        if (key->columns[i]->sort == COLUMN_INTEGER)
            all = catalog_join(d->arena, all, " AND ",
                               SQL("CAST(%s AS text) = %s", piece_of_id(d, key, i, "id"),
                                   text_in_id(d, key, i, "id")));
    return all;
}

static bool is_given(const struct part *part, const struct column *c)
{
    return catalog_key_has(&part->owner, c) || c == part->place ||
           (draft__pair_in(part, c) != NULL && !c->computed);
}

static const char *place_of(const struct draft *d, const struct part *part)
{
    if (part->list->sort == FIELD_DICT)
        return draft__cast(d, "e.key", part->place);
    if (d->sqlite)
        return part->place->has_zero ? "e.key" : "e.key + 1";
    return part->place->has_zero ? "e.position - 1" : "e.position";
}

static const char *given(const struct draft *d, const struct part *part, const struct column *c)
{
    for (size_t i = 0; i < part->owner.n; i++)
        if (part->owner.columns[i] == c)
            return piece_of_id(d, &part->owner, i, "s.id");
    if (c == part->place)
        return place_of(d, part);
    const char *json = part->list == NULL ? "s.state" : "e.value";
    /* SQLite's json_each gives texts and numbers as values of SQL, and not as JSON. */
    if (d->sqlite && part->list != NULL && part->record->sort < FIELD_RECORD)
        json = "json_quote(e.value)";
    else if (d->sqlite && part->list != NULL && part->record->sort == FIELD_ANY)
        json = "iif(e.type IN ('true', 'false'), e.type, json_quote(e.value))";
    return draft__written(d, part, draft__pair_in(part, c), json);
}

static const char *source_of(const struct draft *d, const struct part *part)
{
    if (part->list == NULL)
        return "state s";
    const char *list = draft__member(d, "s.state", d->state, part->list, false);
    if (d->sqlite || part->list->nullable)
        list = SQL("nullif(%s, 'null')", list);
    if (d->sqlite)
        return SQL("state s, json_each(%s) e", list);
    if (part->list->sort == FIELD_DICT)
        return SQL("state s, jsonb_each(%s) e", list);
    return SQL("state s, jsonb_array_elements(%s) WITH ORDINALITY e (value, position)", list);
}

static bool is_key(const struct part *part, const struct column *c)
{
    bool all_are = part->list != NULL && part->entry.n == 0;
    return all_are || catalog_key_has(&part->owner, c) || catalog_key_has(&part->entry, c);
}

static const char *rows_of(const struct draft *d, const struct part *part, bool keys_only)
{
    const char *columns = "";
    for (size_t i = 0; i < part->table->columns_n; i++) {
        const struct column *c = &part->table->columns[i];
        if (is_given(part, c) && (!keys_only || is_key(part, c)))
            columns = catalog_join(d->arena, columns, ",\n               ",
                                   SQL("%s AS %s", given(d, part, c), c->sql));
    }
    /* Without a LIMIT, SQLite merges the subquery, and may walk through the list for each row. */
    return SQL("(SELECT %s\n          FROM %s%s) n", columns, source_of(d, part),
               d->sqlite && part->list != NULL ? " LIMIT -1" : "");
}

/* ---- statements ---- */

static const char *old_value(const struct draft *d, const struct part *part, const struct column *c)
{
    const struct pair *pair = draft__pair_in(part, c);
    return pair == NULL || catalog_key_has(&part->owner, c) ? NULL
                                                            : draft__after_trip(d, part, pair, "t");
}

static const char *same_row(const struct draft *d, const struct part *part)
{
    const char *all = "", *filter = draft__filter(d, part, "t");
    for (size_t i = 0; i < part->table->columns_n; i++) {
        const struct column *c = &part->table->columns[i];
        if (!is_given(part, c) || !is_key(part, c))
            continue;
        const char *old = old_value(d, part, c);
        bool has_value = c->not_null || catalog_key_has(&part->owner, c);
        const char *is = has_value ? "=" : d->sqlite ? "IS" : "IS NOT DISTINCT FROM";
        all = catalog_join(d->arena, all, part->entry.n > 0 || !part->list ? " AND " : "\n   AND ",
                           SQL("%s %s n.%s", old != NULL ? old : SQL("t.%s", c->sql), is, c->sql));
    }
    return filter != NULL ? SQL("%s AND %s", all, filter) : all;
}

static void write_update(const struct draft *d, const struct part *part, FILE *out)
{
    static const char NEXT[] = ",\n       ";
    const char *sets = "", *upkeeps = "", *any = "";
    for (size_t i = 0; i < part->table->columns_n; i++) {
        const struct column *c = &part->table->columns[i];
        const char *upkeep = draft__upkeep(d, c, true), *old = old_value(d, part, c);
        if (!is_given(part, c) && upkeep != NULL)
            upkeeps = SQL("%s%s%s = %s", upkeeps, NEXT, c->sql, upkeep);
        if (!is_given(part, c) || is_key(part, c) || c->always_numbered)
            continue;
        const char *other = draft__differs(d, part, c, old != NULL ? old : SQL("t.%s", c->sql));
        const char *value =
            SQL("n.%s%s", c->sql, !d->sqlite && strcmp(c->type, "json") == 0 ? "::json" : "");
        if (old != NULL)
            value = SQL("CASE WHEN %s THEN %s ELSE t.%s END", other, value, c->sql);
        sets = catalog_join(d->arena, sets, NEXT, SQL("%s = %s", c->sql, value));
        any = catalog_join(d->arena, any, "\n     OR ", other);
    }
    if (sets[0] != '\0')
        fprintf(out, "UPDATE %s AS t\n   SET %s%s\n  FROM %s\n WHERE %s\n   AND (%s);\n",
                part->table->sql, sets, upkeeps, rows_of(d, part, false), same_row(d, part), any);
}

static void write_insert(const struct draft *d, const struct part *part, FILE *out)
{
    const char *names = "", *values = "", *needed = "", *table = part->table->sql;
    bool overrides = false;
    for (size_t i = 0; i < part->table->columns_n; i++) {
        const struct column *c = &part->table->columns[i];
        const char *value = is_given(part, c) ? SQL("n.%s", c->sql)
                            : c->has_default  ? NULL
                                              : draft__upkeep(d, c, false);
        if (value == NULL && c->not_null && !c->has_default)
            needed = catalog_join(d->arena, needed, ", ", c->sql);
        if (value == NULL)
            continue;
        if (c->sequence != NULL)
            draft__ask(
                d, out,
                SQL("%s does not advance for ids inserted here: get new ids from it with nextval.",
                    c->sequence));
        overrides |= c->always_numbered;
        names = catalog_join(d->arena, names, ", ", c->sql);
        values = catalog_join(d->arena, values, ", ", value);
    }
    if (needed[0] != '\0')
        draft__ask(d, out, SQL("New rows of %s need a value for %s: NOT NULL.", table, needed));
    fprintf(out,
            "INSERT INTO %s (%s)%s\nSELECT %s\n  FROM %s\n"
            " WHERE NOT EXISTS (SELECT 1 FROM %s t WHERE %s);\n",
            table, names, overrides ? " OVERRIDING SYSTEM VALUE" : "", values,
            rows_of(d, part, false), table, same_row(d, part));
}

/* Returns the condition that a row is of an entity in `state`, or in `gone`. */
static const char *is_of(const struct draft *d, const struct part *part, const char *relation)
{
    const char *columns = "", *pieces = "";
    for (size_t i = 0; i < part->owner.n; i++) {
        columns = catalog_join(d->arena, columns, ", ", SQL("t.%s", part->owner.columns[i]->sql));
        pieces = catalog_join(d->arena, pieces, ", ", piece_of_id(d, &part->owner, i, "id"));
    }
    const char *spelled = is_spelled_as_key(d, &part->owner);
    if (spelled[0] != '\0' && strcmp(relation, "gone") == 0) /* write_guard has seen to `state` */
        relation = SQL("gone WHERE %s", spelled);
    return SQL(part->owner.n > 1 ? "(%s) IN (SELECT %s FROM %s)" : "%s IN (SELECT %s FROM %s)",
               columns, pieces, relation);
}

/* Returns the condition that a row has no entry. SQLite would run a subquery that names the row
 * once for each, so it gets one that does not. */
static const char *is_missing(const struct draft *d, const struct part *part)
{
    const char *rows = rows_of(d, part, true), *key = "";
    if (!d->sqlite)
        return SQL("NOT EXISTS (SELECT 1\n  FROM %s\n WHERE %s)", rows, same_row(d, part));
    const struct key *primary = &part->table->primary;
    for (size_t i = 0; i < primary->n; i++)
        key = catalog_join(d->arena, key, ", ", SQL("t.%s", primary->columns[i]->sql));
    key = primary->n > 0 ? key : "t.rowid";
    /* NOT IN of several columns looks through the whole list for a NULL, and IN does not. */
    return SQL("((%s) IN (SELECT %s\n  FROM %s CROSS JOIN %s t\n WHERE %s)) IS NOT TRUE", key, key,
               rows, part->table->sql, same_row(d, part));
}

/* Writes a statement; for tables that were there before, as a comment. */
static void write_delete(const struct draft *d, const char *sql, FILE *out)
{
    for (const char *end; *sql != '\0'; sql = end + 1) {
        end = strchr(sql, '\n');
        fprintf(out, "%s%.*s\n", d->is_new ? "" : "--   ", (int)(end - sql), sql);
    }
}

static void write_ends(const struct draft *d, const struct part *part, FILE *out)
{
    if (!d->is_new && part->entry.n == 0)
        draft__ask(d, out,
                   SQL("The state has no key of %s, so an entry that changes becomes a "
                       "second row.",
                       part->table->sql));
    if (!d->is_new)
        draft__ask(d, out,
                   SQL("A row stays when its entry is removed from %s. To delete it (only if the "
                       "kind never drops entries that you still need):",
                       part->list->path));
    const char *filter = draft__filter(d, part, "t"), *ours = is_of(d, part, "state");
    write_delete(d,
                 SQL("DELETE FROM %s AS t\n WHERE %s\n   AND %s;\n", part->table->sql,
                     filter != NULL ? SQL("%s AND %s", ours, filter) : ours, is_missing(d, part)),
                 out);
}

/* Neither dialect has a statement that only raises an error, so a value fails in its place. */
static void write_guard(const struct draft *d, FILE *out)
{
    const char *spelled = is_spelled_as_key(d, &d->parts[0].owner);
    if (spelled[0] != '\0')
        fprintf(out,
                "-- Fails for an id such as 007, which would write the rows of 7.\n"
                "SELECT %s'no row can have the id ' || id%s FROM state WHERE NOT (%s);\n\n",
                d->sqlite ? "json_extract('{}', " : "(", d->sqlite ? ")" : ")::int", spelled);
}

void draft__write_out(const struct draft *d, FILE *out)
{
    fputs("\n-- out\n", out);
    write_guard(d, out);
    for (size_t i = 0; i < d->parts_n; i++) {
        write_update(d, &d->parts[i], out);
        write_insert(d, &d->parts[i], out);
        if (i > 0)
            write_ends(d, &d->parts[i], out);
        fputc('\n', out);
    }
    if (!d->is_new)
        draft__ask(d, out, "The rows of a deleted entity stay. To delete them:");
    for (size_t i = d->parts_n; i-- > 0;)
        write_delete(d,
                     SQL("DELETE FROM %s AS t WHERE %s;\n", d->parts[i].table->sql,
                         is_of(d, &d->parts[i], "gone")),
                     out);
}
