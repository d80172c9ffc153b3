/* Shows a page of a query as a table. */
#ifndef TROUPE_TOOLS_CLI_ENTITY_QUERY_LAYOUT_H
#define TROUPE_TOOLS_CLI_ENTITY_QUERY_LAYOUT_H

#include <stdio.h>

#include "troupe/bytes.h"

/* Writes the rows to `out`, and remarks such as the next cursor to `notes`. */
void query_layout(struct troupe_bytes page, FILE *out, FILE *notes);

#endif
