/* --fresh: has all nodes save what they have not saved yet, and waits for that. */
#ifndef TROUPE_TOOLS_CLI_DATA_FRESH_H
#define TROUPE_TOOLS_CLI_DATA_FRESH_H

#include "tools/cli/cluster/view.h"

/* Returns true once every change that was acknowledged before the call is in the store, and in the
 * tables of `out` unless its entity stands in troupe.behind. False after an error or timeout_ms:
 * `why` tells, for view_show_error. */
bool fresh_save(struct troupe_client *client, uint32_t timeout_ms, struct view *why);

#endif
