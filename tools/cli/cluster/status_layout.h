/* A node's status as people read it. */
#ifndef TROUPE_TOOLS_CLI_CLUSTER_STATUS_LAYOUT_H
#define TROUPE_TOOLS_CLI_CLUSTER_STATUS_LAYOUT_H

#include <stdio.h>

#include "status.pb-c.h"

void status_layout(FILE *out, const Troupe__Rpc__NodeStatus *status);

#endif
