/* Asks a node whether a kind has a policy, or has had one that is not forgotten. */
#ifndef TROUPE_TOOLS_CLI_CLUSTER_PROTECTION_H
#define TROUPE_TOOLS_CLI_CLUSTER_PROTECTION_H

#include "tools/cli/cluster/view.h"

/* Returns false if the node does not say, with the error in `why`. */
bool protection_ask(struct troupe_client *client, const char *kind, uint32_t timeout_ms,
                    bool *is_protected, struct view *why);

#endif
