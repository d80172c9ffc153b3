/* Brings the lines of each entity together before an import of JSON Lines.
 *
 * import_record.h reads adjacent lines, so an entity whose lines are apart would be imported
 * without some of its entries. Such a file is copied with each entity's entries before its state.
 * The copy keeps the line numbers of the file. Memory grows with the entities, not with the lines.
 */
#ifndef TROUPE_TOOLS_CLI_DATA_IMPORT_GROUP_H
#define TROUPE_TOOLS_CLI_DATA_IMPORT_GROUP_H

#include "tools/cli/data/import_input.h"

/* Replaces the input by such a copy if that is necessary. `kind` is as for import_line_parse.
 * Returns false, with `why`, if nothing may be imported. That includes a damaged line that could be
 * an entry of any entity. */
bool import_group_lines(struct import_input *input, const char *kind, char why[CSV_WHY_BYTES]);

#endif
