/* The state of maps, and the functions that the parts above the entities call. See README.md. */
#ifndef TROUPE_NODE_MAPS_MAPS_H
#define TROUPE_NODE_MAPS_MAPS_H

#include "node/entities/entities.h"

/* The node's state (es->maps). */
struct maps {
    struct tables_in *in;    /* see tables_in.h */
    struct behind *behind;   /* see tables_out.h */
    struct keepers *keepers; /* see keeper.h */
    uint32_t came_n;         /* answered reads whose results are not all applied yet */
    uint64_t given_n;        /* states saved with JSON for the application's tables */
};

/* An entity's state (extra->maps). Each pointer is heap-allocated, or NULL. */
struct entity_maps {
    char *rows_error;            /* why the entity's rows yield no state */
    char *rows_warning;          /* see rows_warning.h */
    struct tombstone *tombstone; /* see tables_in.h; NULL: the store has none */
    struct fresh_rows *fresh;    /* read for a waiting message that will take the entity */
    uint8_t move_attempts;       /* consecutive failed attempts to change the keeper */
};

/* Returns the entity's state for reading. It is all zeros if the entity has none. */
const struct entity_maps *maps__peek(const struct entity *e);
/* Returns the entity's state for changing, or NULL if it has none. */
struct entity_maps *maps__find(struct entity *e);
/* Does the same, but allocates the state on first use. Returns NULL if out of memory. */
struct entity_maps *maps__ensure(struct entity *e);

/* Returns whether the kind has a map with `in`, or a map that the node has not read yet. */
bool tables_may_read(const struct entities *es, const struct kind *kind);
/* Returns whether a request about the backlog of the application's tables is in flight. */
bool behind_is_out(const struct entities *es);
/* Returns a text with entity, table and reason if an application's table has been refusing rows of
 * kinds->all[kind] for a minute; otherwise "". The text is valid until the next step. */
const char *behind_refusal(const struct entities *es, size_t kind);
/* Returns the number of the kind's unresolved conflicts with its tables, in the whole cluster. */
uint64_t behind_conflicts(const struct entities *es, size_t kind);

#endif
