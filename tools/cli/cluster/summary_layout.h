/* The nodes of a large cluster, in a few lines whose number does not depend on its size. */
#ifndef TROUPE_TOOLS_CLI_CLUSTER_SUMMARY_LAYOUT_H
#define TROUPE_TOOLS_CLI_CLUSTER_SUMMARY_LAYOUT_H

#include <stdio.h>

#include "tools/cli/cluster/judge.h"

/* Prints the range of each figure over the nodes that answered, then their revisions, code and
 * missing trails. */
void summary_layout(FILE *out, const struct cluster_view *view);

#endif
