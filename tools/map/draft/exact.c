/* SQL for decimals, UUIDs, durations and times of day. A state holds these as strings.
 *
 * Both databases round or truncate silently in a cast: numeric(10,2) rounds, and `time` drops an
 * offset. Where a conversion can change a value, the expression checks it and fails instead. */
#include <string.h>

#include "tools/map/draft/draft.h"

enum { COMPACT_UUID_DIGITS = 32 };

static bool has_type(const struct column *c, const char *prefix)
{
    return c->sort == COLUMN_OTHER && strncmp(c->type, prefix, strlen(prefix)) == 0;
}

static bool is_time_of_day(const struct column *c)
{
    return has_type(c, "time ") || has_type(c, "time(");
}

static bool has_offset(const struct column *c)
{
    return strstr(c->type, "with time zone") != NULL;
}

/* Returns whether a text column holds UUIDs without hyphens, as Django's do on SQLite. */
static bool is_compact_uuid(const struct column *c)
{
    return c->sort == COLUMN_TEXT && c->sample != NULL && strlen(c->sample) == COMPACT_UUID_DIGITS;
}

/* Returns whether the column stores a decimal as a number. SQLite does so for every declared type
 * that it does not know as text, such as MONEY. */
static bool stores_number(const struct draft *d, const struct pair *p)
{
    const char *type = p->column->type;
    if (p->field->sort != FIELD_DECIMAL)
        return false;
    return draft__is_number(p->column) ||
           (d->sqlite && type[0] != '\0' && strcasestr(type, "text") == NULL &&
            strstr(type, "char") == NULL && strstr(type, "clob") == NULL);
}

bool draft__exact_fits(const struct draft *d, const struct field *f, const struct column *c)
{
    /* In SQLite, an empty TEXT column with a name such as opens_at is guessed to be a timestamp. */
    if (c->sort == COLUMN_TEXT || (d->sqlite && strcmp(c->type, "text") == 0))
        return true;
    if (f->sort == FIELD_DECIMAL)
        return draft__is_number(c);
    if (f->sort == FIELD_UUID)
        return has_type(c, "uuid");
    return f->sort == FIELD_DURATION ? has_type(c, "interval") : is_time_of_day(c);
}

bool draft__exact_fits_array(const struct field *item, const struct column *c)
{
    if (strcmp(c->type, "text[]") == 0 || strncmp(c->type, "character varying", 17) == 0)
        return true;
    return (item->sort == FIELD_UUID && strcmp(c->type, "uuid[]") == 0) ||
           (item->sort == FIELD_DECIMAL && strcmp(c->type, "numeric[]") == 0);
}

/* Neither dialect has an expression that raises an error, so the message is passed to a conversion
 * that fails and quotes it. A NULL makes the message NULL, which passes. */
const char *draft__checked(const struct draft *d, const struct column *c, const char *condition,
                           const char *value, const char *problem, const char *shown)
{
    const char *message = SQL(
        "%s || (%s)", catalog_literal(d->arena, SQL("column %s %s: ", c->name, problem)), shown);
    return SQL(d->sqlite ? "CASE WHEN %s THEN %s WHEN json_extract('{}', %s) THEN NULL END"
                         : "CASE WHEN %s THEN %s WHEN (%s)::boolean THEN NULL END",
               condition, value, message);
}

/* ---- in ---- */

static const char *read_decimal(const struct draft *d, const struct column *c, const char *column)
{
    const char *text = SQL(d->sqlite ? "CAST(%s AS TEXT)" : "%s::text", column);
    if (d->sqlite)
        return draft__checked(d, c, SQL("CAST(%s AS NUMERIC) = %s", text, column), text,
                              "is not a decimal of at most 15 digits", text);
    if (c->sort == COLUMN_INTEGER)
        return text;
    return draft__checked(d, c, SQL("%s NOT IN ('NaN', 'Infinity', '-Infinity')", column), text,
                          "is not a finite number", text);
}

static const char *read_uuid(const struct draft *d, const struct column *c, const char *column)
{
    if (!is_compact_uuid(c))
        return SQL(c->sort == COLUMN_OTHER ? "%s::text" : "lower(%s)", column);
    return SQL("lower(substr(%s, 1, 8) || '-' || substr(%s, 9, 4) || '-' || substr(%s, 13, 4) || "
               "'-' || substr(%s, 17, 4) || '-' || substr(%s, 21))",
               column, column, column, column, column);
}

/* Uses seconds, because an interval's own text depends on the session's IntervalStyle. */
static const char *read_interval(const struct draft *d, const struct column *c, const char *column)
{
    const char *text = SQL("CASE WHEN %s < 'PT0S' THEN '-PT' ELSE 'PT' END || "
                           "abs(extract(epoch FROM %s)) || 'S'",
                           column, column);
    return draft__checked(d, c, SQL("date_trunc('month', %s) = 'PT0S'", column), text,
                          "has months or years, which have no fixed length",
                          SQL("%s::text", column));
}

static const char *read_time(const struct draft *d, const struct column *c, const char *column)
{
    const char *text = SQL("%s::text", column);
    const char *value =
        has_offset(c) ? SQL("regexp_replace(%s, '([+-]..)$', '\\1:00')", text) : text;
    return draft__checked(d, c, SQL("extract(hour FROM %s) < 24", column), value,
                          "is not a time of day before 24:00", text);
}

const char *draft__exact_read(const struct draft *d, const struct pair *p, const char *column)
{
    const struct column *c = p->column;
    if (p->field->sort == FIELD_UUID)
        return read_uuid(d, c, column);
    if (stores_number(d, p))
        return read_decimal(d, c, column);
    if (c->sort != COLUMN_OTHER)
        return column;
    return is_time_of_day(c) ? read_time(d, c, column) : read_interval(d, c, column);
}

/* ---- out ---- */

static const char *if_exact(const struct draft *d, const struct column *c, const char *condition,
                            const char *value, const char *text)
{
    return draft__checked(d, c, condition, value, SQL("(%s) cannot hold this exactly", c->type),
                          text);
}

/* Returns SQLite's expression for the significant digits of a number's text. */
static const char *digits_of(const struct draft *d, const char *text)
{
    return SQL("trim(replace(substr(%s, 1, instr(upper(%s) || 'E', 'E') - 1), '.', ''), '-0')",
               text, text);
}

static const char *written_sqlite_decimal(const struct draft *d, const struct column *c,
                                          const char *text)
{
    const char *value = SQL("CAST(%s AS %s)", text, c->sort == COLUMN_FLOAT ? "REAL" : "NUMERIC");
    const char *same =
        SQL("%s = %s", digits_of(d, text), digits_of(d, SQL("CAST(%s AS TEXT)", value)));
    /* The column stores a whole REAL as an integer, which above 2^53 has different digits. */
    if (c->sort != COLUMN_FLOAT)
        same = SQL("%s AND (typeof(%s) = 'integer' OR abs(%s) NOT BETWEEN 9e15 AND 1e19)", same,
                   value, value);
    return if_exact(d, c, same, value, text);
}

static const char *written_decimal(const struct draft *d, const struct column *c, const char *text)
{
    if (d->sqlite)
        return written_sqlite_decimal(d, c, text);
    const char *number = SQL("(%s)::numeric", text), *value = SQL("%s::%s", number, c->type);
    if (strcmp(c->type, "numeric") == 0)
        return number;
    /* A direct cast from a float to numeric keeps only 15 digits. */
    const char *stored = c->sort == COLUMN_FLOAT ? SQL("%s::text::numeric", value) : value;
    return if_exact(d, c, SQL("%s = %s", stored, number), value, text);
}

/* PostgreSQL does not parse the leading minus of ISO 8601. */
static const char *written_interval(const struct draft *d, const struct column *c, const char *text)
{
    const char *interval =
        SQL("(CASE left(%s, 1) WHEN '-' THEN -substr(%s, 2)::interval ELSE (%s)::interval END)",
            text, text, text);
    if (strcmp(c->type, "interval") == 0)
        return interval;
    return if_exact(d, c, SQL("%s::%s = %s", interval, c->type, interval), interval, text);
}

static const char *written_time(const struct draft *d, const struct column *c, const char *text)
{
    const char *value = SQL("(%s)::%s", text, c->type);
    const char *same = SQL("(%s) %s '[Z+-]'", text, has_offset(c) ? "~" : "!~");
    if (strchr(c->type, '(') != NULL)
        same = SQL("%s AND %s::time = (%s)::time", same, value, text);
    return if_exact(d, c, same, value, text);
}

const char *draft__exact_written(const struct draft *d, const struct pair *p, const char *text)
{
    const struct column *c = p->column;
    if (p->field->sort == FIELD_UUID)
        return is_compact_uuid(c) ? SQL("replace(%s, '-', '')", text) : draft__cast(d, text, c);
    if (stores_number(d, p))
        return written_decimal(d, c, text);
    if (c->sort != COLUMN_OTHER)
        return text;
    return is_time_of_day(c) ? written_time(d, c, text) : written_interval(d, c, text);
}

const char *draft__exact_after_trip(const struct draft *d, const struct pair *p, const char *column)
{
    const struct field *f = p->field;
    const struct column *c = p->column;
    bool has_zero = !c->not_null && !f->nullable;
    if (f->sort == FIELD_UUID && c->sort != COLUMN_OTHER)
        return SQL("lower(%s)", column);
    if (f->sort == FIELD_DECIMAL && has_zero)
        return SQL("coalesce(%s, %s)", column, stores_number(d, p) ? "0" : "'0'");
    if (f->sort == FIELD_DURATION && has_zero)
        return SQL("coalesce(%s, 'PT0S')", column);
    /* An interval of '36 hours' is not rewritten as the equal '1 day 12 hours'. */
    return has_type(c, "interval") ? column : NULL;
}
