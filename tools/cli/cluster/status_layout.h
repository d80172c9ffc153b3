/* A node's status as people read it. */
#ifndef TROUPE_TOOLS_CLI_CLUSTER_STATUS_LAYOUT_H
#define TROUPE_TOOLS_CLI_CLUSTER_STATUS_LAYOUT_H

#include <stdbool.h>
#include <stdio.h>

#include "status.pb-c.h"

/* Returns the node's own state, or "drained" if an operator's drain has finished. */
const char *status_state(const Troupe__Rpc__NodeStatus *status);
void status_layout(FILE *out, const Troupe__Rpc__NodeStatus *status);
/* Prints the rows per commit of the last 10 seconds. Returns false if there were no commits. */
bool status_layout_commits(FILE *out, uint64_t commits, uint64_t rows);

#endif
