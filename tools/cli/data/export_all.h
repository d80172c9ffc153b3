/* troupe export --all DIR: the saved states of all kinds, as manifest.h describes the folder. */
#ifndef TROUPE_TOOLS_CLI_DATA_EXPORT_ALL_H
#define TROUPE_TOOLS_CLI_DATA_EXPORT_ALL_H

#include "tools/cli/common/connect.h"

/* Has the nodes save, writes the folder and returns the exit code. Fails if work is pending, or if
 * changes cannot be saved, unless drops_pending is set. */
int export_all(struct connection *connection, const char *folder, bool drops_pending);

#endif
