/* A condition, from COLUMN=VALUE to SQL. PostgreSQL reads a value in the column's type, and says
 * what is wrong with it. SQLite would compare anything and find nothing, so its values are checked
 * here. */
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "common/base/utf8.h"
#include "tools/map/data/find.h"

static const struct {
    const char *sign;
    enum find_test test;
} SIGNS[] = {
    {"!=", FIND_IS_NOT}, {"<>", FIND_IS_NOT}, {"<=", FIND_UP_TO},
    {">=", FIND_FROM},   {"^=", FIND_BEGINS}, {"==", FIND_IS},
    {"=", FIND_IS},      {"<", FIND_BELOW},   {">", FIND_ABOVE},
};

enum { SIGNS_N = sizeof SIGNS / sizeof *SIGNS };

static const char BLANKS[] = " \t\r\n";

static bool is_time(const struct column *column)
{
    return column->sort == COLUMN_TIME || column->sort == COLUMN_LOCAL_TIME;
}

static bool is_number(const char *text)
{
    char *end = NULL;
    (void)strtod(text, &end);
    return end != text && *end == '\0' && text[strspn(text, "0123456789+-.eE")] == '\0';
}

/* A column of SQLite that has no type counts as what it holds. */
static bool has_numbers(const struct column *c)
{
    return c->sort == COLUMN_INTEGER || c->sort == COLUMN_NUMERIC || c->sort == COLUMN_FLOAT ||
           (c->type[0] == '\0' && c->sample != NULL && is_number(c->sample));
}

/* ---- as SQL ---- */

const char *find__value(struct find *f, struct find_values *values, const char *value)
{
    values->all[values->n++] = value;
    return FIND_SQL("$%d", values->n);
}

static const char *like_pattern(struct find *f, const char *beginning)
{
    char *pattern = catalog_alloc(f->arena, 2 * strlen(beginning) + 2, 1), *to = pattern;
    for (; *beginning != '\0'; *to++ = *beginning++)
        if (strchr("\\%_", *beginning) != NULL)
            *to++ = '\\';
    *to = '%';
    return pattern;
}

/* Compares with all texts that begin with the value, in a way that SQLite's indexes serve. A time
 * is such a beginning, whatever fraction or "Z" follows it in the column. */
static const char *sql_of_span(struct find *f, const struct find_condition *c, const char *column,
                               struct find_values *values)
{
    const char *first = find__value(f, values, c->value);
    const char *beyond = find__value(f, values, FIND_SQL("%s\xF5", c->value)); /* above all UTF-8 */
    if (c->test == FIND_BELOW || c->test == FIND_UP_TO)
        return FIND_SQL("%s < %s", column, c->test == FIND_BELOW ? first : beyond);
    if (c->test == FIND_FROM || c->test == FIND_ABOVE)
        return FIND_SQL("%s >= %s", column, c->test == FIND_FROM ? first : beyond);
    return FIND_SQL("(%s >= %s AND %s < %s)", column, first, column, beyond);
}

/* Returns the SQL of a condition; of FIND_IS_NOT, that of FIND_IS. */
static const char *sql_of_match(struct find *f, const struct find_condition *c,
                                struct find_values *values)
{
    static const char *const operators[] = {
        [FIND_IS] = "=",    [FIND_IS_NOT] = "=", [FIND_BELOW] = "<",    [FIND_UP_TO] = "<=",
        [FIND_ABOVE] = ">", [FIND_FROM] = ">=",  [FIND_BEGINS] = "LIKE"};
    const char *column = FIND_SQL("%s.%s", c->part->alias, c->column->sql);
    if (c->value[0] == '\0')
        return c->column->sort == COLUMN_TEXT ? FIND_SQL("(%s IS NULL OR %s = '')", column, column)
                                              : FIND_SQL("%s IS NULL", column);
    if (f->sqlite && (c->test == FIND_BEGINS || is_time(c->column)))
        return sql_of_span(f, c, column, values);
    const char *value =
        find__value(f, values, c->test == FIND_BEGINS ? like_pattern(f, c->value) : c->value);
    if (f->sqlite && (has_numbers(c->column) || c->column->sort == COLUMN_BOOL))
        value = FIND_SQL("(%s + 0)", value);
    else if (c->column->sort == COLUMN_LOCAL_TIME) /* a cast would drop the value's zone */
        value = FIND_SQL("(%s::timestamptz AT TIME ZONE 'UTC')", value);
    else if (c->column->sort == COLUMN_ARRAY)
        return FIND_SQL("%s @> ARRAY[%s]::%s", column, value, c->column->type);
    return FIND_SQL("%s %s %s", column, operators[c->test], value);
}

static const char *sql_of(struct find *f, const struct find_condition *c,
                          struct find_values *values)
{
    const char *match = sql_of_match(f, c, values);
    return c->test == FIND_IS_NOT ? FIND_SQL("(%s) IS NOT TRUE", match) : match;
}

static bool are_choices(const struct find_condition *a, const struct find_condition *b)
{
    return a->column == b->column && a->test == b->test &&
           (a->test == FIND_IS || a->test == FIND_BEGINS);
}

bool find__asks(const struct find *f, const struct find_part *part)
{
    for (size_t i = 0; i < f->conditions_n; i++)
        if (f->conditions[i].part == part)
            return true;
    return false;
}

const char *find__where(struct find *f, const struct find_part *part, struct find_values *values)
{
    bool is_said[FIND_CONDITIONS_MAX + 1] = {false};
    const char *where = "";
    for (size_t i = 0; i < f->conditions_n; i++) {
        const struct find_condition *c = &f->conditions[i];
        if (c->part != part || is_said[i])
            continue;
        const char *any = sql_of(f, c, values);
        for (size_t k = i + 1; k < f->conditions_n; k++) {
            if (are_choices(c, &f->conditions[k])) {
                any = FIND_SQL("%s OR %s", any, sql_of(f, &f->conditions[k], values));
                is_said[k] = true;
            }
        }
        where = catalog_join(f->arena, where, " AND ", FIND_SQL("(%s)", any));
    }
    return where[0] == '\0' ? "1 = 1" : where;
}

/* ---- as typed ---- */

static bool refuse(struct find *f, const struct find_condition *c, const char *why)
{
    f->is_mistyped = true;
    return db_fail(f->db, "%s: %s", catalog_harmless(f->arena, c->typed, 200), why);
}

static const char *trimmed(struct find *f, const char *text, size_t len)
{
    while (len > 0 && strchr(BLANKS, text[len - 1]) != NULL)
        len--;
    for (; len > 0 && strchr(BLANKS, *text) != NULL; len--)
        text++;
    return FIND_SQL("%.*s", (int)len, text);
}

static bool read_bool(struct find *f, struct find_condition *c)
{
    static const char *const words[] = {"false", "true", "f",   "t",  "no", "yes",
                                        "n",     "y",    "off", "on", "0",  "1"};
    for (size_t i = 0; i < sizeof words / sizeof *words; i++) {
        if (strcasecmp(c->value, words[i]) == 0) {
            c->value = i % 2 == 0 ? "0" : "1";
            return true;
        }
    }
    return refuse(f, c, "expected true or false");
}

/* Writes the time as the column's rows have it, in UTC. */
static bool read_time(struct find *f, struct find_condition *c)
{
    const char *sample = c->column->sample != NULL ? c->column->sample : "", *value = c->value;
    size_t len = strlen(value);
    bool has_sample = strlen(sample) >= strlen("2026-12-31 19:00");
    const char *seconds = strchr(value, '.') != NULL ? ":%f" : ":%S";
    const char *format =
        c->column->sort == COLUMN_DATE
            ? "%Y-%m-%d"
            : FIND_SQL("%%Y-%%m-%%d%c%%H:%%M%s", has_sample && sample[10] == 'T' ? 'T' : ' ',
                       has_sample && sample[16] != ':' ? "" : seconds);
    if (len > strlen("2026-12-31 19:00") && strchr("+-", value[len - 3]) != NULL)
        value = FIND_SQL("%s:00", value);
    /* SQLite takes a number for a Julian day, and 30 February for a day of March. */
    const char *read = db_value(f->db,
                                "SELECT strftime($1, $2) WHERE $2 = 'now' OR"
                                " date(substr($2, 1, 10), '+0 days') = substr($2, 1, 10)",
                                DB_PARAMS(format, value));
    if (read == NULL)
        return false;
    c->value = read;
    return read[0] != '\0' ||
           refuse(f, c, "expected a date or time, such as 2026-12-31 or 2026-12-31T19:00Z");
}

static bool read_in_sqlite(struct find *f, struct find_condition *c)
{
    if (c->column->sort == COLUMN_BOOL)
        return read_bool(f, c);
    if (is_time(c->column) || c->column->sort == COLUMN_DATE)
        return read_time(f, c);
    if (c->column->sort == COLUMN_BYTES)
        return refuse(f, c, "binary columns are not supported: use SQL");
    return !has_numbers(c->column) || is_number(c->value) ||
           refuse(f, c, "expected a number, such as 12 or 0.5");
}

static bool read_in_postgres(struct find *f, const struct find_condition *c)
{
    struct find_values values = {0};
    const char *sql = FIND_SQL("SELECT 1 FROM (%s) %s WHERE %s LIMIT 0", c->part->source,
                               c->part->alias, sql_of(f, c, &values));
    if (db_run(f->db, sql, FIND_PARAMS(values)))
        return true;
    if (strcmp(f->db->code, "42883") == 0)
        return refuse(f, c,
                      FIND_SQL("%s does not support this comparison: use SQL", c->column->type));
    return strncmp(f->db->code, "22", 2) == 0 &&
           refuse(f, c, catalog_harmless(f->arena, f->db->error, 400));
}

static bool read_value(struct find *f, struct find_condition *c)
{
    bool is_equality = c->test == FIND_IS || c->test == FIND_IS_NOT;
    if (!utf8_is_valid(troupe_bytes_of(c->value)))
        return refuse(f, c, "the value is not UTF-8");
    if (c->column->sort != COLUMN_TEXT && c->column->sort != COLUMN_ARRAY)
        c->value = trimmed(f, c->value, strlen(c->value));
    if (c->value[0] == '\0')
        return is_equality || refuse(f, c, "the value is missing");
    if (c->test == FIND_BEGINS && (c->column->sort != COLUMN_TEXT || has_numbers(c->column)))
        return refuse(f, c, "^= requires a text column: use >= and < for a range");
    if (c->column->sort == COLUMN_ARRAY && !is_equality)
        return refuse(f, c, "the column is an array: use = to test whether it contains a value");
    return f->sqlite ? read_in_sqlite(f, c) : read_in_postgres(f, c);
}

bool find__add(struct find *f, const char *typed)
{
    struct find_condition *c = &f->conditions[f->conditions_n];
    *c = (struct find_condition){.typed = typed};
    size_t at = strcspn(typed, "=<>!^"), i = 0;
    while (i < SIGNS_N && strncmp(typed + at, SIGNS[i].sign, strlen(SIGNS[i].sign)) != 0)
        i++;
    if (i == SIGNS_N || at == 0)
        return refuse(f, c,
                      "expected COLUMN=VALUE, or one of the operators != < <= > >= ^=. Quote < and "
                      "> to prevent shell redirection: 'capacity>=200'");
    c->test = SIGNS[i].test;
    c->value = typed + at + strlen(SIGNS[i].sign);
    c->column = find__column(f, trimmed(f, typed, at), &c->part);
    if (c->column == NULL || !read_value(f, c))
        return false;
    f->conditions_n++;
    return true;
}

bool find__add_after(struct find *f, const char *id)
{
    struct find_condition *c = &f->conditions[f->conditions_n++];
    *c = (struct find_condition){FIND_SQL("--after %s", id), &f->parts[0], &f->parts[0].key,
                                 FIND_ABOVE, id};
    return read_value(f, c);
}
