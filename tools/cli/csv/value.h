/* The text of a cell as the JSON of a field. */
#ifndef TROUPE_TOOLS_CLI_CSV_VALUE_H
#define TROUPE_TOOLS_CLI_CSV_VALUE_H

#include "proto/json/text.h"
#include "tools/cli/csv/field.h"
#include "tools/cli/csv/time.h"

/* How a column's cells may be read. */
struct csv_spelling {
    unsigned marks;  /* number.h */
    unsigned orders; /* time.h */
    struct csv_zone zone;
};

/* Writes the value. Within JSON, times and enums may be spelled as in cells, and numbers may stand
 * for text. False: the text is no such value, or could be two. */
bool csv_value_put(struct json_text *out, const char *text, const struct csv_shape *shape,
                   const struct csv_spelling *spelling, char why[CSV_WHY_BYTES]);

#endif
