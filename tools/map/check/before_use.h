/* The parts of `troupe map check` that `troupe map use` repeats, because the application's data
 * depends on them. They need a node. Each returns an exit code, after saying what is wrong. */
#ifndef TROUPE_TOOLS_MAP_CHECK_BEFORE_USE_H
#define TROUPE_TOOLS_MAP_CHECK_BEFORE_USE_H

#include "tools/map/install/change.h"

struct before_use {
    struct map_session *session; /* after change_open */
    struct common common;
    const char *path;
    const struct sqlmap *map;
    struct map_facts former; /* with its source */
    bool accepts_fields;     /* --accept-fields */
    bool is_unverified;      /* out: the map reads additional fields that the code may lack */
};

/* Refuses a kind's first map with `in` and `out` if saved states would update or delete rows. */
int before_use_check_rows(struct before_use *use);
/* Refuses to replace a map by one that reads additional fields which the running code lacks. A node
 * compares states with the former map until it has loaded the new one (map_fit.h), but the store
 * runs the new `out` at once. */
int before_use_check_fields(struct before_use *use);

#endif
