/* The file that is imported, as UTF-8 that can be read several times. A file is read in place.
 * A pipe, and text of another encoding, go to a temporary file without a name first. */
#ifndef TROUPE_TOOLS_CLI_DATA_IMPORT_INPUT_H
#define TROUPE_TOOLS_CLI_DATA_IMPORT_INPUT_H

#include <stdio.h>
#include <sys/stat.h>

#include "tools/cli/csv/csv.h"

struct import_input {
    struct csv text; /* the start of a text without zero bytes, after any byte-order mark */
    bool marked;     /* the file had such a mark, or another encoding */
    struct csv_source source;
    bool is_copy; /* the source is a temporary file */
    struct stat opened;
};

/* Reads to the end. encoding: the value of --encoding; NULL: UTF-8, and there is no such option.
 * False with why; import_input_close after either. The input must not move, and fd must stay open.
 */
bool import_input_open(struct import_input *input, int fd, const char *encoding,
                       char why[CSV_WHY_BYTES]);
/* Returns why what was read may not be the whole file, or NULL. */
const char *import_input_error(const struct import_input *input);
/* Returns an empty temporary file; NULL with why. */
FILE *import_input_new_copy(char why[CSV_WHY_BYTES]);
/* Makes the copy, up to its current position, the input, and closes it. False with why. */
bool import_input_replace(struct import_input *input, FILE *copy, bool is_written,
                          char why[CSV_WHY_BYTES]);
void import_input_close(struct import_input *input);

#endif
