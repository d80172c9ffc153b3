/* Divides the process's file descriptors among the ports. A limit that is not set grows with the
 * limit on open files, up to a bound that keeps the memory of idle connections moderate. */
#ifndef TROUPE_NODE_SHELL_CONNECTION_LIMITS_H
#define TROUPE_NODE_SHELL_CONNECTION_LIMITS_H

#include "node/shell/config/config.h"

struct connection_limits {
    uint32_t clients, per_address, peers;
    uint32_t web, streams; /* the streams are among the web port's connections */
    /* The descriptors are too few for the setting, or for the least of its defaults. */
    bool lacks_clients, lacks_web;
};

/* `files` is the limit on open files. */
struct connection_limits connection_limits(const struct config *c, uint64_t files);

#endif
