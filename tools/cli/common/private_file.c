/* See private_file.h. */
#include "tools/cli/common/private_file.h"

#include <errno.h>
#include <fcntl.h>
#include <libgen.h>
#include <limits.h>
#include <stdio.h>
#include <unistd.h>

int private_file_open(const char *path, int flags)
{
    return open(path, flags | O_CREAT | O_CLOEXEC, 0600);
}

bool private_file_sync_name(const char *path)
{
    char copy[PATH_MAX];
    snprintf(copy, sizeof copy, "%s", path);
    int fd = open(dirname(copy), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    /* Nothing can be done for a folder that may not be listed, or on a file system that syncs none.
     */
    if (fd < 0)
        return errno == EACCES;
    bool ok = fsync(fd) == 0 || errno == EINVAL;
    close(fd);
    return ok;
}
