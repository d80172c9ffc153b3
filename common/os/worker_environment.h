/* The variables that an application's processes inherit from a node. */
#ifndef TROUPE_COMMON_OS_WORKER_ENVIRONMENT_H
#define TROUPE_COMMON_OS_WORKER_ENVIRONMENT_H

#include <stdbool.h>
#include <string.h>

/* Returns whether a worker gets this NAME=VALUE. */
static inline bool worker_inherits(const char *variable)
{
    static const char *const withheld[] = {
        "TROUPE_SECRET=", "NOTIFY_SOCKET=", "TROUPE_WORKER_SOCKET=", "TROUPE_WORKER_ROLE="};
    for (size_t i = 0; i < sizeof withheld / sizeof withheld[0]; i++)
        if (strncmp(variable, withheld[i], strlen(withheld[i])) == 0)
            return false;
    return true;
}

#endif
