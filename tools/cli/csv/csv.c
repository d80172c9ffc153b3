/* See csv.h. */
#include "tools/cli/csv/csv.h"

#include <stdarg.h>
#include <stdio.h>

#include "common/base/text.h"
#include "common/base/utf8.h"

static const char no_memory[] = "out of memory";

bool csv_refuse(char why[CSV_WHY_BYTES], const char *format, ...)
{
    va_list args;
    va_start(args, format);
    vsnprintf(why, CSV_WHY_BYTES, format, args);
    va_end(args);
    /* A value that was cut may end within a letter. */
    if (!utf8_is_valid(troupe_bytes_of(why)))
        for (char *at = why; *at != '\0'; at++)
            *at = (*at & 0x80) != 0 ? '?' : *at;
    return false;
}

const char *csv_behind_line(const char *at, const char *end)
{
    if (at == end)
        return at;
    return at + (*at == '\r' && at + 1 < end && at[1] == '\n' ? 2 : 1);
}

static bool ends_cell(const struct csv *csv, const char *at)
{
    return at == csv->end || *at == csv->separator || *at == '\n' || *at == '\r';
}

static const char *behind_spaces(const struct csv *csv, const char *at)
{
    while (at < csv->end && *at == ' ')
        at++;
    return at;
}

/* Returns the quote that closes the one at `open`; NULL: there is none. */
static const char *closing_quote(const struct csv *csv, const char *open)
{
    for (const char *at = open + 1;; at += 2) {
        at = memchr(at, '"', (size_t)(csv->end - at));
        if (at == NULL || at + 1 == csv->end || at[1] != '"')
            return at;
    }
}

static const char *read_plain(struct csv *csv, struct arena *arena, struct csv_cell *cell)
{
    const char *from = csv->at;
    while (!ends_cell(csv, csv->at))
        csv->at++;
    size_t len = (size_t)(csv->at - from);
    if (len > CSV_RECORD_BYTES_MAX)
        return "the cell is longer than 16 MiB";
    *cell = (struct csv_cell){.text = arena_alloc(arena, len + 1)};
    if (cell->text == NULL)
        return no_memory;
    memcpy(cell->text, from, len);
    cell->text[len] = '\0';
    return NULL;
}

static const char *read_quoted(struct csv *csv, const char *open, const char *close,
                               struct arena *arena, struct csv_cell *cell)
{
    if (close - open > CSV_RECORD_BYTES_MAX)
        return "the cell is longer than 16 MiB: is its closing quote missing?";
    char *to = arena_alloc(arena, (size_t)(close - open));
    if (to == NULL)
        return no_memory;
    *cell = (struct csv_cell){.text = to, .quoted = true};
    for (const char *at = open + 1; at < close; at += *at == '"' ? 2 : 1) {
        csv->line += *at == '\n' || (*at == '\r' && at[1] != '\n');
        *to++ = *at;
    }
    *to = '\0';
    csv->at = behind_spaces(csv, close + 1);
    return NULL;
}

/* Returns what is wrong with the cell, or NULL. */
static const char *read_cell(struct csv *csv, struct arena *arena, struct csv_cell *cell)
{
    const char *open = behind_spaces(csv, csv->at);
    if (open == csv->end || *open != '"')
        return read_plain(csv, arena, cell);
    const char *close = closing_quote(csv, open);
    if (close != NULL && ends_cell(csv, behind_spaces(csv, close + 1)))
        return read_quoted(csv, open, close, arena, cell);
    if (csv->separator == '\t') /* most writers of tabs quote nothing: "Blue" Note */
        return read_plain(csv, arena, cell);
    return close == NULL ? "the cell begins with a quote that is never closed"
                         : "unexpected text after the closing quote: double any quote inside a "
                           "cell, as in \"the \"\"Blue\"\" Note\"";
}

bool csv_next(struct csv *csv, struct arena *arena, struct csv_record *r)
{
    const char *from = csv->at;
    r->line = csv->line;
    r->n = 0;
    r->broken = NULL;
    if (from == csv->end)
        return false;
    for (;; csv->at++) {
        r->broken = r->n == CSV_CELLS_MAX ? "a line can have at most 2,048 cells"
                                          : read_cell(csv, arena, &r->cells[r->n]);
        if (r->broken == NULL && csv->at - from > CSV_RECORD_BYTES_MAX)
            r->broken = "the line is longer than 16 MiB";
        if (r->broken != NULL)
            return false;
        if (r->n++ == 0)
            r->first_bytes = (size_t)(csv->at - from);
        if (csv->at == csv->end || *csv->at != csv->separator)
            break;
    }
    r->raw = troupe_bytes(from, (size_t)(csv->at - from));
    csv->at = csv_behind_line(csv->at, csv->end);
    csv->line++;
    return true;
}

bool csv_is_empty(const struct csv_record *r)
{
    for (size_t i = 0; i < r->n; i++)
        if (*text_skip(r->cells[i].text) != '\0')
            return false;
    return true;
}
