/* Reads the header of a sheet, and assigns a field to each column. */
#include <stdarg.h>
#include <stdlib.h>

#include "common/base/text.h"
#include "tools/cli/csv/sheet.h"

enum { NO_COLUMN = CSV_CELLS_MAX };

bool csv__complain(const struct csv_sheet *s, const char *format, ...)
{
    va_list args;
    va_start(args, format);
    vfprintf(s->complaints, format, args);
    va_end(args);
    putc('\n', s->complaints);
    return false;
}

const char *csv__id_name(const struct csv_sheet *s)
{
    return s->wishes->id != NULL ? s->wishes->id : "id";
}

static bool take_names(struct csv_sheet *s)
{
    const struct csv_record *r = &s->record;
    const struct csv start = s->rows;
    if (!csv_next(&s->rows, &s->lasting, &s->record))
        return csv__complain(s, "line %llu, column %zu: %s", (unsigned long long)r->line, r->n + 1,
                             r->broken != NULL ? r->broken : "cannot be read");
    s->header = arena_copy(&s->lasting, r->raw);
    s->header_first_bytes = r->first_bytes;
    s->header_line = r->line;
    s->columns_n = r->n;
    s->columns = arena_calloc(&s->lasting, r->n, sizeof *s->columns);
    s->feeds = arena_calloc(&s->lasting, r->n + s->wishes->sets_n, sizeof *s->feeds);
    if (s->columns == NULL || s->feeds == NULL || s->header.data == NULL)
        return csv__complain(s, "out of memory");
    size_t padded = 0;
    for (size_t i = 0; i < r->n; i++) {
        padded += i > 0 && !r->cells[i].quoted && r->cells[i].text[0] == ' ';
        s->columns[i].name = s->wishes->no_header ? "" : text_trim(r->cells[i].text);
        if (r->cells[i].quoted && !s->wishes->no_header)
            s->evidence.needed_quotes = r->line;
        if (*s->columns[i].name != '\0' || s->wishes->no_header)
            s->named_n = i + 1;
    }
    s->padded = padded > 0 && padded + 1 >= s->named_n;
    if (s->wishes->no_header && !s->has_errors)
        s->rows = start;
    s->columns[0].skipped = s->has_errors;
    return true;
}

/* ---- columns and fields ---- */

/* Returns how many columns have that name, and in *column the last. One that is spelled just so
 * comes before those that are alike. */
static size_t count_named(const struct csv_sheet *s, const char *name, size_t *column)
{
    size_t n = 0;
    for (int exact = 1; exact >= 0 && n == 0; exact--)
        for (size_t i = 0; i < s->columns_n; i++) {
            const char *has = s->columns[i].name;
            if (!s->columns[i].skipped &&
                (exact ? strcmp(has, name) == 0 : *has != '\0' && csv_names_match(has, name))) {
                *column = i;
                n++;
            }
        }
    return n;
}

/* Returns the column that an option means, or NO_COLUMN after complaining. */
static size_t column_named(const struct csv_sheet *s, const char *name, const char *advice)
{
    char *end;
    size_t column = NO_COLUMN, n = count_named(s, name, &column);
    size_t number = strtoul(name, &end, 10);
    if (n == 1)
        return column;
    if (n == 0 && *end == '\0' && number >= 1 && number + s->has_errors <= s->columns_n)
        return number - 1 + s->has_errors;
    if (n > 1)
        csv__complain(s, "%zu columns are named \"%s\": select one by number (%s)", n, name,
                      advice);
    else if (s->wishes->no_header)
        csv__complain(
            s, "there is no column \"%s\": with --no-header, use a number from 1 to %zu (%s)", name,
            s->columns_n - s->has_errors, advice);
    else
        csv__complain(s, "no column is named \"%s\" (%s); the header is line %llu: %.*s", name,
                      advice, (unsigned long long)s->header_line,
                      (int)(s->header.len > 300 ? 300 : s->header.len), s->header.data);
    return NO_COLUMN;
}

static void feed(struct csv_sheet *s, const struct csv_field *field, size_t column)
{
    struct csv_column *c = &s->columns[column];
    enum csv_type type = field->shape.type;
    s->feeds[s->feeds_n++] = (struct csv_feed){.field = *field, .column = column};
    c->used = true;
    c->has_numbers |=
        type == CSV_INTEGER || type == CSV_REAL || type == CSV_DECIMAL || type == CSV_MS;
    c->has_dates |= type == CSV_MOMENT || type == CSV_DATE || type == CSV_MS;
}

static bool take_set(struct csv_sheet *s, const char *set)
{
    char name[CSV_NAME_BYTES], near[CSV_NAME_BYTES];
    struct csv_field field;
    const char *equals = strchr(set, '=');
    if (equals == NULL)
        return csv__complain(s, "--set %s: expected FIELD=COLUMN, as in --set place.name=title",
                             set);
    snprintf(name, sizeof name, "%.*s", (int)(equals - set), set);
    size_t column = column_named(s, equals + 1, "--set FIELD=COLUMN");
    if (csv_field_find(s->schema, name, &field) == 1) {
        if (column != NO_COLUMN)
            feed(s, &field, column);
        return column != NO_COLUMN;
    }
    if (column != NO_COLUMN)
        s->columns[column].used = true;
    if (csv_names_match(name, "id"))
        return csv__complain(s, "--set %s: for the id, use --id %s", set, equals + 1);
    if (csv_field_nearest(s->schema, name, &field))
        return csv__complain(s, "--set %s: the state has no field %s; did you mean %s?", set, name,
                             csv_field_name(&field, near));
    return csv__complain(s, "--set %s: the state has no field %s", set, name);
}

static bool take_skip(struct csv_sheet *s, const char *name)
{
    size_t column;
    bool found = false;
    for (; count_named(s, name, &column) > 0; found = true)
        s->columns[column].skipped = true;
    if (found)
        return true;
    column = column_named(s, name, "--skip COLUMN");
    if (column != NO_COLUMN)
        s->columns[column].skipped = true;
    return column != NO_COLUMN;
}

/* Returns 0 also if one path is the beginning of the other. */
static int compare_paths(const struct csv_field *a, const struct csv_field *b)
{
    int order = 0;
    for (size_t i = 0; i < a->depth && i < b->depth && order == 0; i++)
        order = strcmp(a->path[i], b->path[i]);
    return order;
}

static bool is_fed(const struct csv_sheet *s, const struct csv_field *field)
{
    for (size_t i = 0; i < s->feeds_n; i++)
        if (compare_paths(&s->feeds[i].field, field) == 0)
            return true;
    return false;
}

/* Returns whether a column can hold the whole state: no other column fills a field. */
static bool may_be_whole_state(const struct csv_sheet *s, size_t column)
{
    struct csv_field field;
    for (size_t i = 0; i < s->columns_n; i++) {
        const struct csv_column *c = &s->columns[i];
        if (i != column && i != s->id_column && !c->skipped && *c->name != '\0' &&
            csv_field_find(s->schema, c->name, &field) > 0 && field.depth > 0)
            return false;
    }
    return s->wishes->sets_n == 0;
}

/* The ids also fill the field of their column's name, unless another column does. */
static void take_id_column(struct csv_sheet *s)
{
    struct csv_field field;
    struct csv_column *c = &s->columns[s->id_column];
    if (!c->used && !c->skipped && *c->name != '\0' &&
        csv_field_find(s->schema, c->name, &field) == 1 && field.depth > 0 && !is_fed(s, &field))
        feed(s, &field, s->id_column);
    c->used = true;
}

/* Gives a column the field of its name, unless an option has dealt with it. */
static bool take_column(struct csv_sheet *s, size_t i)
{
    char near[CSV_NAME_BYTES];
    struct csv_field field;
    struct csv_column *c = &s->columns[i];
    if (c->used || c->skipped || *c->name == '\0' || i == s->id_column)
        return true;
    size_t n = csv_field_find(s->schema, c->name, &field);
    if (n == 1 && field.depth == 0 && !may_be_whole_state(s, i))
        n = 0;
    if (n == 1)
        feed(s, &field, i);
    c->skipped = n == 0 && s->wishes->skip_unknown;
    if (n == 1 || c->skipped)
        return true;
    if (n > 1)
        return csv__complain(s, "column %zu (%.80s) matches %zu fields: use --set '%s=%.80s'",
                             i + 1, c->name, n, csv_field_name(&field, near), c->name);
    if (csv_field_nearest(s->schema, c->name, &field))
        return csv__complain(s,
                             "column %zu (%.80s) matches no field; did you mean %s? Use --set "
                             "'%s=%.80s', or --skip '%.80s'",
                             i + 1, c->name, csv_field_name(&field, near), near, c->name, c->name);
    return csv__complain(
        s, "column %zu (%.80s) matches no field: use --set 'FIELD=%.80s', or --skip '%.80s'", i + 1,
        c->name, c->name, c->name);
}

static int by_path(const void *left, const void *right)
{
    const struct csv_feed *a = left, *b = right;
    int order = compare_paths(&a->field, &b->field);
    return order != 0 ? order : (int)a->field.depth - (int)b->field.depth;
}

static bool sort_feeds(struct csv_sheet *s)
{
    char name[CSV_NAME_BYTES];
    qsort(s->feeds, s->feeds_n, sizeof *s->feeds, by_path);
    for (size_t i = 1; i < s->feeds_n; i++) {
        const struct csv_feed *a = &s->feeds[i - 1], *b = &s->feeds[i];
        if (compare_paths(&a->field, &b->field) == 0)
            return csv__complain(s, "columns %zu (%.80s) and %zu (%.80s) both fill %s: --skip one",
                                 a->column + 1, s->columns[a->column].name, b->column + 1,
                                 s->columns[b->column].name, csv_field_name(&b->field, name));
    }
    return true;
}

bool csv__read_header(struct csv_sheet *s, struct csv text)
{
    text.format = s->wishes->format;
    if (!csv__find_header(s, text) || !take_names(s))
        return false;
    bool ok = true;
    for (size_t i = 0; i < s->wishes->skips_n; i++)
        ok = take_skip(s, s->wishes->skips[i]) && ok;
    s->id_column = column_named(s, csv__id_name(s), "select the id column with --id COLUMN");
    for (size_t i = 0; i < s->wishes->sets_n; i++)
        ok = take_set(s, s->wishes->sets[i]) && ok;
    for (size_t i = 0; i < s->columns_n; i++)
        ok = take_column(s, i) && ok;
    if (s->id_column == NO_COLUMN)
        return false;
    take_id_column(s);
    return sort_feeds(s) && ok;
}
