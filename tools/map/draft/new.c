/* Tables for a kind that has none: one for the entity, and one for each list or dict that does not
 * lie in another. Fields of messages have these as a prefix; what is left is JSON. */
#include <string.h>

#include "tools/map/draft/draft.h"

enum { NAME_BYTES_MAX = 60 }; /* PostgreSQL cuts at 63, and a number may follow */

static const struct {
    const char *postgres, *sqlite;
    enum column_sort sort;
} TYPES[] = {
    [FIELD_TEXT] = {"text", "TEXT", COLUMN_TEXT},
    [FIELD_ENUM] = {"text", "TEXT", COLUMN_TEXT},
    [FIELD_MOMENT] = {"timestamptz", "DATETIME", COLUMN_TIME},
    [FIELD_DATE] = {"date", "DATE", COLUMN_DATE},
    [FIELD_DECIMAL] = {"numeric", "TEXT", COLUMN_NUMERIC},
    [FIELD_UUID] = {"uuid", "TEXT", COLUMN_OTHER},
    [FIELD_DURATION] = {"interval", "TEXT", COLUMN_OTHER},
    [FIELD_TIME] = {"time without time zone", "TEXT", COLUMN_OTHER},
    [FIELD_BYTES] = {"bytea", "TEXT", COLUMN_BYTES},
    [FIELD_BOOL] = {"boolean", "BOOLEAN", COLUMN_BOOL},
    [FIELD_INT32] = {"integer", "INTEGER", COLUMN_INTEGER},
    [FIELD_INT64] = {"bigint", "INTEGER", COLUMN_INTEGER},
    [FIELD_UINT64] = {"numeric(20)", "NUMERIC", COLUMN_NUMERIC},
    [FIELD_DOUBLE] = {"double precision", "REAL", COLUMN_FLOAT},
    [FIELD_RECORD] = {"jsonb", "TEXT", COLUMN_JSON},
    [FIELD_LIST] = {"jsonb", "TEXT", COLUMN_JSON},
    [FIELD_DICT] = {"jsonb", "TEXT", COLUMN_JSON},
    [FIELD_ANY] = {"jsonb", "TEXT", COLUMN_JSON},
};

static size_t count(const struct field *field)
{
    size_t n = 1;
    for (size_t i = 0; i < field->fields_n; i++)
        n += count(&field->fields[i]);
    return n;
}

static const char *cut(const struct draft *d, const char *name)
{
    size_t len = strnlen(name, NAME_BYTES_MAX);
    while (((unsigned char)name[len] & 0xC0) == 0x80)
        len--;
    return len == 0 ? "value" : SQL("%.*s", (int)len, name);
}

static struct column *add_column(const struct draft *d, struct table *table, const char *name,
                                 enum field_sort sort)
{
    const char *unique = name = cut(d, name);
    for (int i = 2; catalog_column(table, unique) != NULL; i++)
        unique = SQL("%s_%d", name, i);
    struct column *column = &table->columns[table->columns_n++];
    *column = (struct column){
        .name = unique,
        .sql = catalog_name(d->arena, unique),
        .type = d->sqlite ? TYPES[sort].sqlite : TYPES[sort].postgres,
        .sort = TYPES[sort].sort,
    };
    if (d->sqlite && column->sort != COLUMN_JSON && strcmp(column->type, "TEXT") == 0)
        column->sort = COLUMN_TEXT;
    return column;
}

static bool has_table(const struct draft *d, const char *name)
{
    for (size_t i = 0; i < d->parts_n; i++)
        if (strcmp(d->parts[i].table->name, name) == 0)
            return true;
    return false;
}

static void add_part(struct draft *d, const struct field *list);

static void add_field(struct draft *d, struct part *part, struct table *table,
                      const struct field *field)
{
    if (field->sort == FIELD_RECORD) {
        for (size_t i = 0; i < field->fields_n; i++)
            add_field(d, part, table, &field->fields[i]);
        return;
    }
    if (shape_is_many(field) && part->list == NULL && field->fields[0].sort != FIELD_ANY) {
        add_part(d, field);
        return;
    }
    const char *name = draft__snake(d, field->path + strlen(part->record->path));
    bool is_ms = draft__is_ms(d, field);
    if (is_ms)
        name = SQL("%.*s", (int)(strlen(name) - strlen("_ms")), name);
    const struct column *column = add_column(d, table, name, is_ms ? FIELD_MOMENT : field->sort);
    part->pairs[part->pairs_n++] = (struct pair){field, column, false};
}

static void add_part(struct draft *d, const struct field *list)
{
    const char *name = list == NULL ? d->kind : SQL("%s_%s", d->kind, draft__snake(d, list->path));
    if (d->sqlite && strcmp(d->schema, "main") != 0)
        name = SQL("%s_%s", d->schema, name);
    struct table *table = catalog_alloc(d->arena, 1, sizeof *table);
    table->name = name = cut(d, name);
    for (int i = 2; has_table(d, table->name); i++)
        table->name = SQL("%s_%d", name, i);
    table->sql = catalog_name(d->arena, table->name);
    if (!d->sqlite)
        table->sql = SQL("%s.%s", catalog_name(d->arena, d->schema), table->sql);

    struct part *part = &d->parts[d->parts_n++];
    *part =
        (struct part){.table = table, .list = list, .record = list ? &list->fields[0] : d->state};
    size_t room = count(part->record) + 2;
    table->columns = catalog_alloc(d->arena, room, sizeof *table->columns);
    part->pairs = catalog_alloc(d->arena, room, sizeof *part->pairs);
    struct column *id = add_column(d, table, list ? SQL("%s_id", d->kind) : "id", FIELD_TEXT);
    id->not_null = true;
    table->primary = part->owner = (struct key){{id}, 1, NULL};
    if (list != NULL) {
        struct column *place = list->sort == FIELD_DICT
                                   ? add_column(d, table, "key", FIELD_TEXT)
                                   : add_column(d, table, "position", FIELD_INT32);
        place->not_null = true;
        table->primary.columns[table->primary.n++] = part->place = place;
        part->entry = (struct key){{place}, 1, NULL};
    }
    add_field(d, part, table, part->record);
}

void draft_new(struct draft *d, const char *schema)
{
    d->is_new = true;
    d->schema = schema;
    d->parts = catalog_alloc(d->arena, count(d->state), sizeof *d->parts);
    add_part(d, NULL);
}
