#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "tools/cli/common/share.h"

bool share_find(char path[SHARE_PATH_BYTES], const char *name)
{
    char own[SHARE_PATH_BYTES];
    ssize_t len = readlink("/proc/self/exe", own, sizeof own - 1);
    own[len > 0 ? len : 0] = '\0';
    for (int up = 0; up < 2; up++) {
        char *slash = strrchr(own, '/');
        if (slash != NULL)
            *slash = '\0';
    }
    int n = snprintf(path, SHARE_PATH_BYTES, "%s/share/troupe/%s", own, name);
    return n > 0 && n < SHARE_PATH_BYTES && access(path, X_OK) == 0;
}
