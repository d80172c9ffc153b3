/* The file that is imported, as UTF-8 that can be read several times. A file is mapped into memory.
 * A pipe, and text of another encoding, go to a temporary file without a name first. */
#ifndef TROUPE_TOOLS_CLI_DATA_IMPORT_INPUT_H
#define TROUPE_TOOLS_CLI_DATA_IMPORT_INPUT_H

#include "tools/cli/csv/csv.h"

struct import_input {
    struct troupe_bytes text; /* without zero bytes, and without a byte-order mark */
    bool marked;              /* the file had such a mark, or another encoding */
    void *map;
    size_t map_bytes;
};

/* Reads to the end. encoding: as iconv names it; NULL: UTF-8, or UTF-16 where that shows. False
 * with why; import_input_close after either. */
bool import_input_open(struct import_input *input, int fd, const char *encoding,
                       char why[CSV_WHY_BYTES]);
void import_input_close(struct import_input *input);

#endif
