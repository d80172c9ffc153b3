/* Files with personal data, which only their owner may read and which have to outlast a crash. */
#ifndef TROUPE_TOOLS_CLI_COMMON_PRIVATE_FILE_H
#define TROUPE_TOOLS_CLI_COMMON_PRIVATE_FILE_H

#include <stdbool.h>

/* Opens a file as open(2) does, and makes it if it is missing. */
int private_file_open(const char *path, int flags);
/* Syncs the folder in which the name stands. False: see errno. */
bool private_file_sync_name(const char *path);

#endif
