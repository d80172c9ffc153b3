#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "tools/cli/common/share.h"

void share_prefix(char path[SHARE_PATH_BYTES])
{
    ssize_t len = readlink("/proc/self/exe", path, SHARE_PATH_BYTES - 2);
    path[len > 0 ? len : 0] = '\0';
    for (int up = 0; up < 2; up++) {
        char *slash = strrchr(path, '/');
        if (slash != NULL)
            *slash = '\0';
    }
    memcpy(path + strlen(path), "/", 2);
}

bool share_find(char path[SHARE_PATH_BYTES], const char *name)
{
    char own[SHARE_PATH_BYTES];
    share_prefix(own);
    int n = snprintf(path, SHARE_PATH_BYTES, "%sshare/troupe/%s", own, name);
    return n > 0 && n < SHARE_PATH_BYTES && access(path, X_OK) == 0;
}
