/* Where the files are that have come with this command. */
#ifndef TROUPE_TOOLS_CLI_COMMON_SHARE_H
#define TROUPE_TOOLS_CLI_COMMON_SHARE_H

#include <stdbool.h>

enum { SHARE_PATH_BYTES = 4096 };

/* Writes the path of PREFIX/share/troupe/NAME, where this command is PREFIX/bin/troupe. Returns
 * whether there is such a folder. */
bool share_find(char path[SHARE_PATH_BYTES], const char *name);
/* Writes the directory of the installation, the parent of this program's, with a final slash. */
void share_prefix(char path[SHARE_PATH_BYTES]);

#endif
