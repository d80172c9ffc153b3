/* The shape of a kind's state, as a node that has the kind tells it. */
#ifndef TROUPE_TOOLS_CLI_DATA_IMPORT_SHAPE_H
#define TROUPE_TOOLS_CLI_DATA_IMPORT_SHAPE_H

#include <jansson.h>

#include "tools/cli/common/options.h"

/* Gets a JSON Schema, which the caller frees. 0, or an exit code after saying why there is none. */
int import_shape_ask(struct troupe_client *client, const struct common *common, const char *kind,
                     json_t **schema);

#endif
