/* Writes the SQL that gives new list entries their keys, where the child table generates the key.
 * storage/schema/postgres/functions_maps_keys.sql explains the functions that the SQL calls. */
#include "proto/json/text.h"
#include "tools/map/draft/draft.h"

const struct pair *draft__serial_key(const struct part *part)
{
    const struct pair *found = NULL;
    for (size_t i = 0; part->list != NULL && i < part->pairs_n; i++) {
        const struct pair *p = &part->pairs[i];
        if (p->column->is_serial && p->field != part->record &&
            (found == NULL || catalog_key_has(&part->entry, p->column)))
            found = p;
    }
    return found;
}

/* Returns the names that lead from a record to a field, as an SQL literal of a JSON array. */
static const char *path_of(const struct draft *d, const struct field *record,
                           const struct field *field)
{
    const char *names = "";
    for (; field != record; field = field->parent) {
        struct json_text name = {.arena = d->arena};
        json_text_put_string(&name, troupe_bytes_of(field->name));
        names = SQL("%.*s%s%s", (int)name.len, name.data, names[0] == '\0' ? "" : ",", names);
    }
    return catalog_literal(d->arena, SQL("[%s]", names));
}

/* Returns a call of a key function. Its first arguments identify the list. */
static const char *call(const struct draft *d, const struct part *part, const struct pair *key,
                        const char *function, const char *arguments)
{
    const char *source = d->sqlite ? part->table->name : key->column->sequence;
    return SQL("troupe%s%s(%s, s.id, %s, %s, %s)", d->sqlite ? "_" : ".", function,
               catalog_literal(d->arena, d->kind), path_of(d, d->state, part->list),
               catalog_literal(d->arena, source), arguments);
}

/* Returns the key that the entry `e` has in the state, or NULL in SQL. */
static const char *own_key(const struct draft *d, const struct part *part, const struct pair *key)
{
    const char *text = draft__member(d, "e.value", part->record, key->field, true);
    if (!shape_is_integer(key->field))
        text = SQL("nullif(%s, '')", text);
    return SQL("nullif(%s, 0)", draft__cast(d, text, key->column));
}

const char *draft__serial_value(const struct draft *d, const struct part *part,
                                const struct pair *key)
{
    bool has_key = d->sqlite || part->list->sort == FIELD_DICT;
    return SQL("coalesce(%s,\n                        %s)", own_key(d, part, key),
               call(d, part, key, "assigned_key", has_key ? "e.key" : "(e.position - 1)::text"));
}

/* Returns the condition that assign_keys has work for the entity `s`. A call for each entity would
 * cost more than the rest of `out`. */
static const char *needs_call(const struct draft *d, const struct part *part,
                              const struct pair *key)
{
    const char *kind = catalog_literal(d->arena, d->kind), *own = own_key(d, part, key);
    if (d->sqlite)
        return SQL("EXISTS (SELECT 1 FROM troupe_entry_key k WHERE k.kind = %s AND k.id = s.id)\n"
                   "    OR EXISTS (SELECT 1 FROM %s WHERE %s IS NULL)",
                   kind, draft__entries(d, part), own);
    return SQL("s.state IS NULL OR s.id IN (SELECT troupe.with_entry_keys(%s, ARRAY(SELECT id FROM "
               "state)))\n"
               "    OR EXISTS (SELECT 1 FROM %s\n"
               "                WHERE (%s <= (SELECT pg_sequence_last_value(%s))) IS NOT TRUE)",
               kind, draft__entries(d, part), own,
               catalog_literal(d->arena, key->column->sequence));
}

void draft__write_serial(const struct draft *d, const struct part *part, FILE *out)
{
    const struct pair *key = draft__serial_key(part);
    if (key == NULL)
        return;
    bool is_string = key->field->sort == FIELD_TEXT || key->field->sort == FIELD_DECIMAL;
    const char *arguments = SQL("s.state, %s, '%s'", path_of(d, part->record, key->field),
                                is_string ? "string" : "number");
    fprintf(
        out,
        "-- An entry whose %s is null, missing, empty or 0 gets the table's next key.\n"
        "SELECT %s\n  FROM (SELECT id, state FROM state UNION ALL SELECT id, NULL FROM gone) s\n"
        " WHERE %s;\n",
        key->field->name, call(d, part, key, "assign_keys", arguments), needs_call(d, part, key));
}
