/* Finds the separator and the header. The first lines are read with each separator, and the header
 * is the line that names the most columns. If none names any, it is the first line that is as wide
 * as most others. A guess that could cost a row is refused, and skipped lines are printed. */
#include <ctype.h>
#include <inttypes.h>
#include <stdlib.h>
#include <strings.h>

#include "common/base/text.h"
#include "tools/cli/csv/sheet.h"

enum { SAMPLE_LINES_MAX = 50, SHOWN_BYTES_MAX = 100 };

/* A line that is not empty. */
struct line {
    struct csv at;
    size_t cells, filled;
    size_t names; /* a score for the cells that name a column; 0: there are none */
    bool begins_with_number, is_error_header;
};

struct sample {
    struct line lines[SAMPLE_LINES_MAX];
    size_t n, header;
};

/* ---- names and numbers in the options ---- */

static bool is_number(const char *text)
{
    return *text != '\0' && text[strspn(text, "0123456789")] == '\0';
}

static bool selects(const char *option, size_t column)
{
    return is_number(option) && strtoul(option, NULL, 10) == column + 1;
}

static bool names(const char *option, const char *cell)
{
    return !is_number(option) && csv_names_match(cell, option);
}

static const char *column_of(const char *set)
{
    const char *equals = strchr(set, '=');
    return equals != NULL ? equals + 1 : "";
}

bool csv__is_known(const struct csv_sheet *s, const char *name)
{
    struct csv_field field;
    if (*name == '\0' || strlen(name) >= CSV_NAME_BYTES)
        return false;
    for (size_t i = 0; i < s->wishes->sets_n; i++)
        if (names(column_of(s->wishes->sets[i]), name))
            return true;
    for (size_t i = 0; i < s->wishes->skips_n; i++)
        if (names(s->wishes->skips[i], name))
            return true;
    return names(csv__id_name(s), name) || csv_field_find(s->schema, name, &field) > 0;
}

/* Returns whether an option selects the column by number. *fits: the cell names what it fills. */
static bool is_numbered(const struct csv_sheet *s, size_t column, const char *cell, bool *fits)
{
    char field[CSV_NAME_BYTES];
    bool numbered = selects(csv__id_name(s), column);
    *fits = numbered && csv_names_match(cell, "id");
    for (size_t i = 0; i < s->wishes->sets_n; i++) {
        const char *set = s->wishes->sets[i];
        if (!selects(column_of(set), column))
            continue;
        snprintf(field, sizeof field, "%.*s", (int)strcspn(set, "="), set);
        *fits |= csv_names_match(cell, field);
        numbered = true;
    }
    for (size_t i = 0; i < s->wishes->skips_n; i++)
        numbered |= selects(s->wishes->skips[i], column);
    return numbered;
}

/* ---- choosing a line ---- */

static void describe(struct csv_sheet *s, struct line *line)
{
    size_t fitting = 0;
    bool has_id = false, fits;
    line->cells = s->record.n;
    for (size_t i = 0; i < s->record.n; i++) {
        const char *cell = text_trim(s->record.cells[i].text);
        line->names += !is_numbered(s, i, cell, &fits) && csv__is_known(s, cell);
        line->filled += *cell != '\0';
        line->begins_with_number |= i == 0 && is_number(cell);
        line->is_error_header |=
            i == 0 && strcmp(cell, CSV_ERROR_COLUMN) == 0 && !csv__is_known(s, cell);
        has_id |= names(csv__id_name(s), cell);
        fitting += fits;
    }
    /* A single matching cell can be a value that happens to equal the name of its field. */
    line->names += fitting > 1 ? fitting : 0;
    line->names += has_id || line->is_error_header ? CSV_CELLS_MAX : 0;
}

static void read_sample(struct csv_sheet *s, struct csv at, struct sample *sample)
{
    struct troupe_bytes text;
    for (sample->n = 0; sample->n < SAMPLE_LINES_MAX;) {
        struct line line = {.at = at};
        arena_reset(&s->arena);
        if (csv_next(&at, &s->arena, &s->record)) {
            describe(s, &line);
        } else { /* a title may have quotes of any sort */
            at = line.at;
            if (!csv_next_line(&at, &text))
                return;
            line.filled = 1;
        }
        if (line.filled > 0)
            sample->lines[sample->n++] = line;
    }
}

static size_t score(const struct sample *sample, size_t i, bool is_given)
{
    const struct line *line = &sample->lines[i];
    size_t as_wide = 0;
    if (line->names > 0)
        return 4 * (size_t)SAMPLE_LINES_MAX + line->names;
    for (size_t j = i; j < sample->n; j++)
        as_wide += sample->lines[j].cells == line->cells;
    /* With a wrong separator, all lines have one cell. */
    return (is_given ? line->cells : line->filled) > 1 ? 3 * as_wide : as_wide;
}

/* Steps over Excel's line sep=; and returns its separator; 0: there is no such line. */
static char take_separator(struct csv *at)
{
    struct csv next = *at;
    struct troupe_bytes line;
    if (!csv_next_line(&next, &line))
        return 0;
    const char *text = (const char *)line.data;
    size_t quoted = line.len > 0 && *text == '"';
    if (line.len < 5 + quoted || strncasecmp(text + quoted, "sep=", 4) != 0)
        return 0;
    char separator = text[quoted + 4];
    if (separator == '"' || (separator & 0x80) != 0)
        return 0;
    *at = next;
    return separator;
}

/* Finds the best line with any of the separators. is_given: only the first line is a candidate. */
static void choose(struct csv_sheet *s, struct csv from, const char *separators, bool is_given,
                   struct sample *best)
{
    struct sample sample;
    size_t most = 0;
    for (; *separators != '\0'; separators++) {
        from.separator = *separators;
        read_sample(s, from, &sample);
        for (size_t i = 0; i < sample.n && (i == 0 || !is_given); i++) {
            size_t points = score(&sample, i, is_given);
            /* A tab is rarely part of a value, so it wins against a comma in every row. */
            if (points > most ||
                (points == most && *separators == '\t' && sample.lines[i].cells > 1 &&
                 best->lines[best->header].at.separator != '\t')) {
                most = points;
                sample.header = i;
                *best = sample;
            }
        }
    }
}

/* ---- checking the choice ---- */

static const char *line_text(struct csv at, char text[CSV_WHY_BYTES])
{
    struct troupe_bytes line = troupe_bytes_of("");
    csv_next_line(&at, &line);
    csv_refuse(text, "%.*s", (int)(line.len < SHOWN_BYTES_MAX ? line.len : SHOWN_BYTES_MAX),
               line.data);
    for (char *c = text; *c != '\0'; c++)
        *c = (unsigned char)*c < ' ' ? ' ' : *c;
    return text;
}

static bool has_digit(const char *text)
{
    return strpbrk(text, "0123456789") != NULL;
}

/* Returns whether a line is evidently a header although the id column has no known name: it names
 * a field, or has a word above a column of numbers or dates. */
static bool is_evident(struct csv_sheet *s, const struct line *header)
{
    enum { VALUE, WORD, WORD_ABOVE_DIGITS };
    uint8_t columns[CSV_CELLS_MAX] = {VALUE};
    const struct csv_record *r = &s->record;
    struct csv at = header->at;
    bool names_field = header->names > 0, has_number = false, fits;
    if (!csv_next(&at, &s->arena, &s->record))
        return false;
    for (size_t i = 0; i < r->n; i++) {
        const char *cell = text_trim(r->cells[i].text);
        bool is_value = isdigit((unsigned char)*cell) || strcmp(cell, "\\N") == 0 ||
                        strcasecmp(cell, "null") == 0;
        if (is_value && selects(csv__id_name(s), i))
            return false;
        has_number |= is_value;
        names_field |= is_numbered(s, i, cell, &fits) && fits;
        columns[i] = *cell != '\0' && !has_digit(cell) ? WORD : VALUE;
    }
    for (size_t n = 0; n < SAMPLE_LINES_MAX && csv_next(&at, &s->arena, &s->record); n++) {
        for (size_t i = 0; i < r->n && r->n == header->cells; i++)
            if (columns[i] != VALUE && *r->cells[i].text != '\0')
                columns[i] = has_digit(r->cells[i].text) ? WORD_ABOVE_DIGITS : VALUE;
        arena_reset(&s->arena);
    }
    return names_field ||
           (!has_number && memchr(columns, WORD_ABOVE_DIGITS, sizeof columns) != NULL);
}

static bool could_be_row(const struct line *line, const struct line *header)
{
    return line->cells >= header->filled &&
           (line->begins_with_number || (line->filled > 1 && 2 * line->filled > header->filled));
}

static bool check_guess(struct csv_sheet *s, const struct sample *sample)
{
    char text[CSV_WHY_BYTES];
    const struct line *header = &sample->lines[sample->header];
    uint64_t number = header->at.line;
    bool by_number = is_number(csv__id_name(s));
    if (!by_number && header->names < CSV_CELLS_MAX)
        return true; /* header.c reports that the id column is missing */
    for (const struct line *line = sample->lines; line < header; line++)
        if (could_be_row(line, header))
            return csv__complain(s,
                                 "line %" PRIu64 " looks like the header, but line %" PRIu64
                                 " above it looks like a row (%s): move the header to the top, or "
                                 "use --header LINE to skip all lines above LINE",
                                 number, line->at.line, line_text(line->at, text));
    if (by_number && !is_evident(s, header))
        return csv__complain(s,
                             "line %" PRIu64 " can be a header or a row (%s): use --header %" PRIu64
                             ", or --no-header",
                             number, line_text(header->at, text), number);
    for (const struct line *line = sample->lines; line < header; line++)
        csv__complain(s, "Line %" PRIu64 " is skipped as a title: %s", line->at.line,
                      line_text(line->at, text));
    s->skipped_lines = sample->header;
    if (by_number || sample->header > 0)
        csv__complain(s, "The header is line %" PRIu64 ": %s", number, line_text(header->at, text));
    return true;
}

bool csv__find_header(struct csv_sheet *s, struct csv from)
{
    const struct csv_wishes *w = s->wishes;
    const char said[2] = {take_separator(&from), '\0'};
    const char *separators = *said != '\0' ? said : CSV_SEPARATORS;
    struct sample sample = {0};
    struct troupe_bytes line;
    /* A file from --errors begins with a header, whatever the options say about the original. */
    choose(s, from, separators, true, &sample);
    s->has_errors = sample.lines[0].is_error_header && sample.lines[0].cells > 1;
    bool is_given = s->has_errors || w->no_header || w->header_line != 0;
    if (!s->has_errors && !w->no_header) {
        while (from.line < w->header_line && csv_next_line(&from, &line))
            s->skipped_lines += line.len > 0;
        sample.n = 0;
        choose(s, from, separators, is_given, &sample);
        if (is_given && (sample.n == 0 || sample.lines[0].at.line != w->header_line))
            return csv__complain(s, "--header %" PRIu32 ": that line is empty or does not exist",
                                 w->header_line);
    }
    if (sample.n == 0)
        return csv__complain(s, "there is no header: all lines are empty");
    s->rows = sample.lines[sample.header].at;
    return is_given || check_guess(s, &sample);
}
