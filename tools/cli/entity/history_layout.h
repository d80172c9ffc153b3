/* Shows history records as a table, with one line for each change, entry and effect. */
#ifndef TROUPE_TOOLS_CLI_ENTITY_HISTORY_LAYOUT_H
#define TROUPE_TOOLS_CLI_ENTITY_HISTORY_LAYOUT_H

#include "proto/history/record.h"
#include "tools/cli/common/table.h"

void history_layout_init(struct table *table);
/* Adds a record's lines. Long values are shortened. The arena is for temporary texts. */
void history_layout_add(struct table *table, const struct history_record *r, struct arena *arena);

#endif
