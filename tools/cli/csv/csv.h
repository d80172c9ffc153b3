/* Records of CSV (RFC 4180), out of a text that is all there. Lines end with LF, CR LF or CR.
 * Blanks around a quoted cell do not count, and a quote within an unquoted cell is a letter. Pure.
 */
#ifndef TROUPE_TOOLS_CLI_CSV_CSV_H
#define TROUPE_TOOLS_CLI_CSV_CSV_H

#include <stdint.h>

#include "common/base/arena.h"

enum { CSV_CELLS_MAX = 2048, CSV_RECORD_BYTES_MAX = 16 << 20, CSV_WHY_BYTES = 400 };

/* A place in a text without zero bytes. A copy reads the same records again. */
struct csv {
    const char *at, *end;
    uint64_t line; /* of `at`, from 1 */
    char separator;
};

struct csv_cell {
    char *text; /* in the arena; quotes are taken off */
    bool quoted;
};

struct csv_record {
    uint64_t line;           /* of its beginning */
    struct troupe_bytes raw; /* as it stands in the text, without the line's end */
    size_t first_bytes;      /* of raw, that the first cell has */
    size_t n;
    struct csv_cell cells[CSV_CELLS_MAX];
    const char *broken; /* the fault of cell n; nobody can tell where the record ends then */
};

/* Reads the next record. False: there is none, or it is broken. */
bool csv_next(struct csv *csv, struct arena *arena, struct csv_record *record);
/* Returns whether the record has nothing but blanks and separators. */
bool csv_is_empty(const struct csv_record *record);
/* Returns the first byte of the next line, of which `at` is the end. */
const char *csv_behind_line(const char *at, const char *end);

/* Writes why something is refused. Returns false. */
bool csv_refuse(char why[CSV_WHY_BYTES], const char *format, ...)
    __attribute__((format(printf, 2, 3)));

#endif
