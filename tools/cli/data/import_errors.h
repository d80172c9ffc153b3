/* The file of --errors: what was refused, as it stood in the input and in that order, so that it
 * can be mended and imported by itself. A first column, or key, says why; an import passes over it.
 */
#ifndef TROUPE_TOOLS_CLI_DATA_IMPORT_ERRORS_H
#define TROUPE_TOOLS_CLI_DATA_IMPORT_ERRORS_H

#include "tools/cli/csv/sheet.h"

struct import_error;

struct import_errors {
    struct arena arena;
    struct import_error *all;
    size_t n, room;
    bool lost; /* some were not noted, for want of memory or because reading failed */
};

void import_errors_init(struct import_errors *errors);
void import_errors_close(struct import_errors *errors);
void import_errors_add(struct import_errors *errors, uint64_t line, const char *status,
                       struct troupe_bytes message);
/* Write the file, of a sheet or of lines; it stays empty if nothing was refused. marked: with a
 * byte-order mark, by which spreadsheets know UTF-8. */
void import_errors_write_rows(struct import_errors *errors, struct csv_sheet *sheet, bool marked,
                              FILE *file);
void import_errors_write_lines(struct import_errors *errors, struct csv lines, const char *kind,
                               bool marked, FILE *file);

#endif
