/* Where the file is that a url names. */
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "storage/sqlite/sqlite.h"

int sqlite__parse_url(const char *url, char **path, char errmsg[STORE_ERRMSG_BYTES])
{
    const char *name = url + strlen("sqlite:");
    char directory[PATH_MAX] = "";
    *path = NULL;
    if (name[0] == '\0' || strcmp(name, ":memory:") == 0) {
        snprintf(errmsg, STORE_ERRMSG_BYTES,
                 "sqlite: needs a file name, as in sqlite:troupe.db (use memory: for a store "
                 "without a file)");
        return TROUPE_EINVAL;
    }
    /* With two slashes, as others write urls, it would be a file in the root folder. */
    if (strncmp(name, "//", 2) == 0 && name[2] != '/' && access(name, F_OK) != 0) {
        snprintf(errmsg, STORE_ERRMSG_BYTES,
                 "sqlite: a file name must not start with //: write sqlite:%.60s, or sqlite:/%.60s "
                 "for an absolute path",
                 name + 2, name + 2);
        return TROUPE_EINVAL;
    }
    /* Absolute: the process may change its directory, and SQLite gives names that begin with
     * "file:" a meaning of their own. */
    if (name[0] != '/' && getcwd(directory, sizeof directory) == NULL) {
        snprintf(errmsg, STORE_ERRMSG_BYTES, "the current directory cannot be determined");
        return TROUPE_EINVAL;
    }
    size_t size = strlen(directory) + 1 + strlen(name) + 1;
    *path = malloc(size);
    if (*path == NULL) {
        snprintf(errmsg, STORE_ERRMSG_BYTES, "out of memory");
        return TROUPE_ENOMEM;
    }
    snprintf(*path, size, "%s%s%s", directory, directory[0] == '\0' ? "" : "/", name);
    return 0;
}
