/* Asks a running cluster for the shape of a kind's state. */
#ifndef TROUPE_TOOLS_MAP_DRAFT_NODE_H
#define TROUPE_TOOLS_MAP_DRAFT_NODE_H

#include "tools/cli/common/connect.h"
#include "tools/map/draft/shape.h"

/* Returns an exit code, after saying what is wrong. *state is in the arena; NULL: the kind does not
 * name its fields. *collections is a list of names that ends with NULL. */
int draft_ask_shape(struct connection *connection, struct arena *arena, const char *kind,
                    const struct field **state, const char ***collections);
/* As draft_ask_shape, for the text of the state's JSON Schema. */
int draft_ask_schema(struct connection *connection, struct arena *arena, const char *kind,
                     const char **schema);

#endif
