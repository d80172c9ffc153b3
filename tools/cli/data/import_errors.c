/* See import_errors.h. Answers come in any order, so the reasons are kept until the end, and the
 * input is read once more. */
#include "tools/cli/data/import_errors.h"

#include <stdlib.h>

#include "common/base/text.h"
#include "tools/cli/common/output.h"
#include "tools/cli/data/import_record.h"

struct import_error {
    uint64_t line;
    const char *why;
};

void import_errors_init(struct import_errors *e)
{
    *e = (struct import_errors){0};
    arena_init(&e->arena, 0, 0);
}

void import_errors_close(struct import_errors *e)
{
    arena_close(&e->arena);
    free(e->all);
}

void import_errors_add(struct import_errors *e, uint64_t line, const char *status,
                       struct troupe_bytes message)
{
    char why[CSV_WHY_BYTES];
    if (e->n == e->room) {
        size_t room = e->room == 0 ? 64 : 2 * e->room;
        struct import_error *all = realloc(e->all, room * sizeof *all);
        e->all = all != NULL ? all : e->all;
        e->room = all != NULL ? room : e->room;
    }
    csv_refuse(why, "line %llu: %s: %.*s", (unsigned long long)line, status, (int)message.len,
               message.len > 0 ? (const char *)message.data : "");
    const char *kept = (const char *)arena_copy(&e->arena, troupe_bytes_of(why)).data;
    if (kept != NULL && e->n < e->room)
        e->all[e->n++] = (struct import_error){line, kept};
    else
        e->lost = true;
}

static int by_line(const void *left, const void *right)
{
    const struct import_error *a = left, *b = right;
    return (a->line > b->line) - (a->line < b->line);
}

/* Writes a record, whose own first cell is left out if that was a reason. */
static void put_rest(const struct csv_sheet *s, struct troupe_bytes raw, size_t first_bytes,
                     FILE *file)
{
    size_t from = s->has_errors ? first_bytes : 0;
    if (!s->has_errors)
        putc(s->rows.separator, file);
    fwrite(raw.data + from, 1, raw.len - from, file);
    putc('\n', file);
}

static void put_reason(const struct csv *rows, const char *why, FILE *file)
{
    bool is_copy = rows->format == CSV_FORMAT_COPY;
    bool quotes = !is_copy && rows->format != CSV_FORMAT_PLAIN;
    fputs(quotes ? "\"" : "", file);
    for (const char *c = why; *c != '\0'; c++) {
        if ((quotes && *c == '"') || (is_copy && *c == '\\'))
            putc(*c, file);
        putc((unsigned char)*c < ' ' || (!quotes && *c == rows->separator) ? ' ' : *c, file);
    }
    fputs(quotes ? "\"" : "", file);
}

static void put_header(const struct csv_sheet *s, FILE *file)
{
    fputs(CSV_ERROR_COLUMN, file);
    if (!s->wishes->no_header) {
        put_rest(s, s->header, s->header_first_bytes, file);
        return;
    }
    for (size_t i = s->has_errors; i < s->columns_n; i++)
        putc(s->rows.separator, file);
    putc('\n', file);
}

void import_errors_write_rows(struct import_errors *e, struct csv_sheet *s, bool marked, FILE *file)
{
    struct csv at = s->rows;
    if (e->n == 0)
        return;
    qsort(e->all, e->n, sizeof *e->all, by_line);
    fputs(marked ? TEXT_MARK : "", file);
    if (strchr(CSV_SEPARATORS, at.separator) == NULL)
        fprintf(file, "sep=%c\n", at.separator);
    put_header(s, file);
    for (size_t i = 0; i < e->n && csv_sheet_next(s, &at);) {
        if (s->record.line != e->all[i].line)
            continue;
        put_reason(&at, e->all[i++].why, file);
        put_rest(s, s->record.raw, s->record.first_bytes, file);
    }
}

static void put_lines(struct csv at, uint64_t end, const char *why, FILE *file)
{
    struct troupe_bytes line;
    uint64_t number;
    for (; at.offset < end && import_line_next(&at, &line, &number); why = NULL) {
        if (why != NULL) {
            fputs("{\"" CSV_ERROR_COLUMN "\":", file);
            output_string(file, troupe_bytes_of(why));
            /* A line that is no object follows its reason, on a line of its own. */
            bool is_object = line.data[0] == '{' && line.len > 2;
            fputs(is_object ? "," : "}\n", file);
            line = is_object ? import_line_members(line) : line;
        }
        fwrite(line.data, 1, line.len, file);
        putc('\n', file);
    }
}

void import_errors_write_lines(struct import_errors *e, struct csv lines, const char *kind,
                               bool marked, FILE *file)
{
    char why[CSV_WHY_BYTES];
    struct import_record record;
    struct arena arena;
    if (e->n == 0)
        return;
    arena_init(&arena, 0, 0);
    qsort(e->all, e->n, sizeof *e->all, by_line);
    fputs(marked ? TEXT_MARK : "", file);
    for (size_t n = 0; n < e->n && import_record_next(&lines, kind, &arena, &record, why);) {
        const struct import_error wanted = {.line = record.line};
        const struct import_error *found = bsearch(&wanted, e->all, e->n, sizeof *e->all, by_line);
        if (found != NULL)
            put_lines(record.start, lines.offset, found->why, file);
        n += found != NULL;
        arena_rewind(&arena);
    }
    arena_close(&arena);
}
