/* The file that says that the node is ready (setting ready-file). An empty path means that there is
 * to be no such file. */
#ifndef TROUPE_NODE_SHELL_SYSTEM_READY_FILE_H
#define TROUPE_NODE_SHELL_SYSTEM_READY_FILE_H

#include <stdbool.h>

/* Writes the node's address into the file, atomically. Returns false if that fails. */
bool ready_file_write(const char *path, const char *address);
void ready_file_remove(const char *path);

#endif
