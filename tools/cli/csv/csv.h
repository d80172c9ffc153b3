/* Records of CSV (RFC 4180) and of PostgreSQL's COPY text format. Lines end with LF, CR LF or CR.
 * Blanks around a quoted cell do not count, and a quote within an unquoted cell is a letter. */
#ifndef TROUPE_TOOLS_CLI_CSV_CSV_H
#define TROUPE_TOOLS_CLI_CSV_CSV_H

#include <stdint.h>

#include "common/base/arena.h"
#include "tools/cli/csv/source.h"

enum {
    CSV_CELLS_MAX = 2048,
    CSV_RECORD_BYTES_MAX = 16 << 20,
    CSV_LINE_BYTES_MAX = 32 << 20,
    CSV_WHY_BYTES = 400,
};

enum csv_format {
    CSV_FORMAT_AUTO, /* read as CSV, until format.c decides otherwise */
    CSV_FORMAT_CSV,
    CSV_FORMAT_COPY,  /* backslash escapes, no quoting */
    CSV_FORMAT_PLAIN, /* neither escapes nor quoting */
};

/* A place in a text without zero bytes. A copy reads the same records again. */
struct csv {
    struct csv_source *source;
    uint64_t offset;
    uint64_t line; /* of the offset, from 1 */
    char separator;
    enum csv_format format;
    bool is_numbered; /* each line begins with its number in another file, and a space */
};

struct csv_cell {
    char *text;  /* in the arena; quotes are taken off */
    bool quoted; /* the text is literal; in COPY text, true of all cells but \N */
};

struct csv_record {
    uint64_t line;           /* of its beginning */
    struct troupe_bytes raw; /* without the line's end; valid until the source is read again */
    size_t first_bytes;      /* of raw, that the first cell has */
    size_t n;
    struct csv_cell cells[CSV_CELLS_MAX];
    const char *broken; /* the fault of cell n; nobody can tell where the record ends then */
};

/* Reads the next record. False: there is none, it is broken, or the source has an error. */
bool csv_next(struct csv *csv, struct arena *arena, struct csv_record *record);
/* Reads the next line without its end, valid until the source is read again. Of a line longer than
 * CSV_LINE_BYTES_MAX, only a part that is also longer is returned. False: there is none, or the
 * source has an error. */
bool csv_next_line(struct csv *csv, struct troupe_bytes *line);
/* Returns whether the record has nothing but blanks and separators. */
bool csv_is_empty(const struct csv_record *record);
/* Returns the first byte of the next line, of which `at` is the end. */
const char *csv_behind_line(const char *at, const char *end);

/* Writes why something is refused. Returns false. */
bool csv_refuse(char why[CSV_WHY_BYTES], const char *format, ...)
    __attribute__((format(printf, 2, 3)));

#endif
