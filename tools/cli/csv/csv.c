/* See csv.h. */
#include "tools/cli/csv/csv.h"

#include <ctype.h>
#include <stdarg.h>
#include <stdio.h>

#include "common/base/text.h"
#include "common/base/utf8.h"

static const char no_memory[] = "out of memory";

/* A place in the buffered part of the source. */
struct parser {
    const char *at, *end;
    uint64_t line;
    char separator;
    enum csv_format format;
    bool unclosed; /* the search for a closing quote reached `end` */
};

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

static bool ends_cell(const struct parser *csv, const char *at)
{
    return at == csv->end || *at == csv->separator || *at == '\n' || *at == '\r';
}

static const char *behind_spaces(const struct parser *csv, const char *at)
{
    while (at < csv->end && *at == ' ')
        at++;
    return at;
}

/* Returns the quote that closes the one at `open`; NULL: there is none. */
static const char *closing_quote(const struct parser *csv, const char *open)
{
    for (const char *at = open + 1;; at += 2) {
        at = memchr(at, '"', (size_t)(csv->end - at));
        if (at == NULL || at + 1 == csv->end || at[1] != '"')
            return at;
    }
}

static const char *read_plain(struct parser *csv, struct arena *arena, struct csv_cell *cell)
{
    const char *from = csv->at, *at = from, *end = csv->end;
    const char separator = csv->separator;
    while (at < end && *at != separator && *at != '\n' && *at != '\r')
        at++;
    csv->at = at;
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

static const char *read_quoted(struct parser *csv, const char *open, const char *close,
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

/* Decodes the COPY escape that follows a backslash, and steps over it. */
static char unescape(const char **at, const char *end)
{
    static const char letters[] = "bfnrtv", controls[] = "\b\f\n\r\t\v";
    char first = *(*at)++;
    int value = 0;
    if (first >= '0' && first <= '7') {
        value = first - '0';
        for (int n = 1; n < 3 && *at < end && **at >= '0' && **at <= '7'; n++)
            value = 8 * value + (*(*at)++ - '0');
    } else if (first == 'x' && *at < end && isxdigit((unsigned char)**at)) {
        for (int n = 0; n < 2 && *at < end && isxdigit((unsigned char)**at); n++, (*at)++)
            value =
                16 * value + (**at <= '9' ? **at - '0' : tolower((unsigned char)**at) - 'a' + 10);
    } else {
        const char *letter = strchr(letters, first);
        value = (unsigned char)(letter != NULL ? controls[letter - letters] : first);
    }
    return (char)value;
}

static const char *read_escaped(struct parser *csv, struct arena *arena, struct csv_cell *cell)
{
    const char *from = csv->at;
    for (; !ends_cell(csv, csv->at); csv->at++) {
        if (*csv->at != '\\')
            continue;
        if (++csv->at == csv->end)
            return "the cell ends within a backslash escape";
        csv->line += *csv->at == '\n';
    }
    size_t raw_len = (size_t)(csv->at - from), len = 0;
    bool is_null = raw_len == 2 && memcmp(from, "\\N", 2) == 0;
    char *text = arena_alloc(arena, raw_len + 1);
    if (text == NULL)
        return no_memory;
    for (; from < csv->at; len++) {
        text[len] = *from++;
        if (text[len] == '\\' && !is_null)
            text[len] = unescape(&from, csv->at);
    }
    text[len] = '\0';
    *cell = (struct csv_cell){.text = text, .quoted = !is_null};
    if (len < raw_len && (strlen(text) < len || !utf8_is_valid(troupe_bytes(text, len))))
        return "a backslash escape gives a zero byte or invalid UTF-8";
    return NULL;
}

/* Returns what is wrong with the cell, or NULL. */
static const char *read_cell(struct parser *csv, struct arena *arena, struct csv_cell *cell)
{
    if (csv->format == CSV_FORMAT_COPY)
        return read_escaped(csv, arena, cell);
    const char *open = behind_spaces(csv, csv->at);
    if (open == csv->end || *open != '"' || csv->format == CSV_FORMAT_PLAIN)
        return read_plain(csv, arena, cell);
    const char *close = closing_quote(csv, open);
    csv->unclosed |= close == NULL;
    if (close != NULL && ends_cell(csv, behind_spaces(csv, close + 1)))
        return read_quoted(csv, open, close, arena, cell);
    if (csv->separator == '\t') /* most writers of tabs quote nothing: "Blue" Note */
        return read_plain(csv, arena, cell);
    return close == NULL ? "the cell begins with a quote that is never closed"
                         : "unexpected text after the closing quote: double any quote inside a "
                           "cell, as in \"the \"\"Blue\"\" Note\"";
}

static bool parse_record(struct parser *csv, struct arena *arena, struct csv_record *r)
{
    /* Concatenated files have byte-order marks in later lines. */
    struct troupe_bytes rest = troupe_bytes(csv->at, (size_t)(csv->end - csv->at));
    if (csv->format != CSV_FORMAT_COPY)
        csv->at += rest.len - text_skip_mark(rest).len;
    const char *from = csv->at;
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

/* A record that reaches the end of the buffer is parsed again from a larger one. */
bool csv_next(struct csv *csv, struct arena *arena, struct csv_record *r)
{
    enum { BUFFER_BYTES_MAX = CSV_RECORD_BYTES_MAX + 8 };
    r->line = csv->line;
    for (size_t wanted = 1;;) {
        struct troupe_bytes text = csv_source_read(csv->source, csv->offset, wanted);
        const char *from = (const char *)text.data;
        struct parser parser = {.at = from,
                                .end = from + text.len,
                                .line = csv->line,
                                .separator = csv->separator,
                                .format = csv->format};
        r->n = 0;
        r->broken = NULL;
        if (text.len == 0)
            return false;
        bool ok = parse_record(&parser, arena, r);
        if ((parser.at < parser.end && !parser.unclosed) || text.len >= BUFFER_BYTES_MAX ||
            csv->offset + text.len == csv->source->size) {
            csv->offset += (size_t)(parser.at - from);
            csv->line = parser.line;
            return ok;
        }
        wanted = 2 * text.len < BUFFER_BYTES_MAX ? 2 * text.len : BUFFER_BYTES_MAX;
    }
}

bool csv_next_line(struct csv *csv, struct troupe_bytes *line)
{
    enum { RETURNED_BYTES_MAX = CSV_LINE_BYTES_MAX + 1 };
    uint64_t end = csv->offset;
    struct troupe_bytes text;
    size_t n;
    do {
        text = csv_source_read(csv->source, end, 1);
        for (n = 0; n < text.len && text.data[n] != '\n' && text.data[n] != '\r';)
            n++;
        end += n;
    } while (n > 0 && n == text.len);
    text = csv_source_read(csv->source, end, 2);
    const char *at = (const char *)text.data;
    uint64_t next = end + (size_t)(csv_behind_line(at, at + text.len) - at);
    size_t len =
        end - csv->offset < RETURNED_BYTES_MAX ? (size_t)(end - csv->offset) : RETURNED_BYTES_MAX;
    text = csv_source_read(csv->source, csv->offset, len + 1);
    if (text.len == 0)
        return false;
    *line = troupe_bytes(text.data, len);
    csv->offset = next;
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
