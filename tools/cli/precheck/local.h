/* Finds out how the connected node starts its workers, if it runs on this machine as this user.
 *
 * A node does not reveal its worker commands, which may contain secrets, and a command received
 * over the network must not be executed. They are read from the node's process instead. */
#ifndef TROUPE_TOOLS_CLI_PRECHECK_LOCAL_H
#define TROUPE_TOOLS_CLI_PRECHECK_LOCAL_H

#include <limits.h>

#include "common/base/arena.h"
#include "tools/cli/common/connect.h"

struct local_node {
    struct arena arena; /* holds the commands and the environment */
    struct option_texts *commands, *task_commands;
    char **environment;
    char directory[PATH_MAX];
};

/* Adds the node's `worker` and `task-worker` commands to the lists. The connection must have made a
 * call. Returns NULL, or the reason for a failure. Call local_node_close in both cases. */
const char *local_node_open(struct local_node *node, struct connection *connection,
                            struct option_texts *commands, struct option_texts *task_commands);
void local_node_close(struct local_node *node);

#endif
