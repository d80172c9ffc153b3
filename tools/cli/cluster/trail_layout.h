/* The line of `troupe status` about a node's trail. The limited status that end users get has
 * none. */
#ifndef TROUPE_TOOLS_CLI_CLUSTER_TRAIL_LAYOUT_H
#define TROUPE_TOOLS_CLI_CLUSTER_TRAIL_LAYOUT_H

#include <stdbool.h>
#include <stdio.h>

#include "status.pb-c.h"

/* Prints the line for a status of one node. */
void trail_layout(FILE *out, const Troupe__Rpc__NodeStatus *status);
/* Prints a line with the node's name if it has no trail. Returns whether it has printed one. */
bool trail_layout_short(FILE *out, const Troupe__Rpc__NodeStatus *status);

#endif
