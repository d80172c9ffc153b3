/* The ACL file that a command is about. */
#ifndef TROUPE_TOOLS_CLI_SECURITY_ACL_FILE_H
#define TROUPE_TOOLS_CLI_SECURITY_ACL_FILE_H

#include "common/acl/acl.h"

/* Returns the path that the node's settings name, or "acl" in this folder. */
const char *acl_file_default(void);
/* Reads the file. 0, or the exit code after saying what is wrong. may_lack: a file that is not
 * there is an empty one. *ends: its last line is whole. */
int acl_file_read(const char *command, const char *path, bool may_lack, struct acl **acl,
                  bool *ends);

#define OPTION_ACL(path) TEXT_OPTION("acl", path, "FILE", "ACL file (default: $TROUPE_ACL, or acl)")

#endif
