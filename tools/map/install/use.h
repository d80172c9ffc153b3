/* `troupe map use`. The command is in check/before_use.c, which adds the checks that need a node.
 */
#ifndef TROUPE_TOOLS_MAP_INSTALL_USE_H
#define TROUPE_TOOLS_MAP_INSTALL_USE_H

#include "tools/map/install/change.h"

struct before_use {
    struct map_session *session; /* after change_open */
    struct common common;
    const char *path;
    const struct sqlmap *map;
    struct map_facts former; /* with its source */
    bool accepts_fields;     /* --accept-fields */
    bool overwrites;         /* --overwrite */
    bool is_unverified;      /* out: the map reads additional fields that the code may lack */
};

/* Returns an exit code, after saying why the map must not be installed. */
typedef int use_check_fn(struct before_use *use);

/* Runs the command, and returns its exit code. */
int use_run(int argc, char **argv, use_check_fn *check);

#endif
