/* Finds other nodes that declare an index which this node's code lacks, as during a deploy. */
#ifndef TROUPE_NODE_KINDS_DECLARERS_H
#define TROUPE_NODE_KINDS_DECLARERS_H

#include "node/kinds/kinds.h"

/* Returns the name of such an active node, or NULL. Both names must be valid. */
const char *declarers_find(const struct kinds *kinds, struct troupe_bytes kind,
                           struct troupe_bytes index);

#endif
