/* The output of `troupe indexes` as people read it. */
#ifndef TROUPE_TOOLS_CLI_ADMIN_INDEXES_LAYOUT_H
#define TROUPE_TOOLS_CLI_ADMIN_INDEXES_LAYOUT_H

#include <jansson.h>
#include <stdio.h>

/* Prints the arrays `indexes` and `failures` of the command's JSON output as tables. */
void indexes_layout(FILE *out, const json_t *indexes, const json_t *failures);

#endif
