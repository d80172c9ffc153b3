/* troupe export --all DIR: the saved states of all kinds, as manifest.h describes the folder. */
#ifndef TROUPE_TOOLS_CLI_DATA_EXPORT_ALL_H
#define TROUPE_TOOLS_CLI_DATA_EXPORT_ALL_H

#include "tools/cli/common/connect.h"

/* Returns the exit code. fresh: the nodes save first. */
int export_all(struct connection *connection, const char *folder, bool fresh);

#endif
