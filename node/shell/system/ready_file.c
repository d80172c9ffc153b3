/* See ready_file.h. */
#include "node/shell/system/ready_file.h"

#include <limits.h>
#include <stdio.h>
#include <unistd.h>

bool ready_file_write(const char *path, const char *address)
{
    char temporary[PATH_MAX + 8];
    if (path[0] == '\0')
        return true;
    snprintf(temporary, sizeof temporary, "%s.tmp", path);
    FILE *f = fopen(temporary, "we");
    bool written = f != NULL && fprintf(f, "%s\n", address) > 0;
    if (f != NULL)
        written &= fclose(f) == 0;
    return written && rename(temporary, path) == 0;
}

void ready_file_remove(const char *path)
{
    if (path[0] != '\0')
        unlink(path);
}
