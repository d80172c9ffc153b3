/* The lines of `troupe status` about trails and backups. The limited status that end users get
 * has neither. */
#ifndef TROUPE_TOOLS_CLI_CLUSTER_COPIES_LAYOUT_H
#define TROUPE_TOOLS_CLI_CLUSTER_COPIES_LAYOUT_H

#include <stdbool.h>
#include <stdio.h>

#include "status.pb-c.h"

/* Prints all about one node. */
void copies_layout(FILE *out, const Troupe__Rpc__NodeStatus *status);
/* Prints what is worth a line beside other nodes: that it has no trail, and who its backups are.
 * Returns whether it has printed something. */
bool copies_layout_short(FILE *out, const Troupe__Rpc__NodeStatus *status);

#endif
