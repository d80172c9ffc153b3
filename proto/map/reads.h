/* Finds the fields of the state that a map's `out` reads. SQL yields NULL for a missing member, so
 * the database cannot tell a field that is null from one that the kind no longer has: see fit.h.
 *
 * The search follows JSON operators and functions from the column `state`, and through the aliases
 * of functions such as json_each. It has no SQL parser. A value that passes through anything else,
 * such as a user's function or a subquery's column, counts as read whole at that point. Pure. */
#ifndef TROUPE_PROTO_MAP_READS_H
#define TROUPE_PROTO_MAP_READS_H

#include <stdint.h>

#include "proto/map/sqlmap.h"

enum { MAP_STEPS_MAX = 16, MAP_PATH_BYTES = 100 };

enum map_step_type {
    MAP_MEMBER,   /* the member `name` of an object */
    MAP_ELEMENTS, /* each element of an array */
    MAP_ENTRIES,  /* each element of an array, or each member of an object */
};

struct map_step {
    enum map_step_type type;
    const char *name;
    bool parses_text; /* a string before this step is parsed as JSON */
};

struct map_read {
    struct map_step steps[MAP_STEPS_MAX];
    unsigned steps_n;
    bool is_scalar; /* an object or an array would be written as a wrong value */
    /* The statement has a draft's form. A draft reads only fields that the kind had declared. */
    bool is_drafted;
    /* Reads with the same number, other than 0, are arguments of one `coalesce`. */
    uint32_t choice;
    struct map_read *next;
};

/* Sets *reads to a list in the arena, without the fields of `-- optional:`. The reads of one
 * `choice` are adjacent. Returns false when out of memory. */
bool map_reads_find(const struct sqlmap *map, struct arena *arena, struct map_read **reads);
/* Writes the names of the first steps, as in "lines.item". */
void map_read_write_path(const struct map_read *read, unsigned steps_n, char path[MAP_PATH_BYTES]);

#endif
