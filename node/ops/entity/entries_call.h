/* $entries, the method with which operators read an entity's collections. */
#ifndef TROUPE_NODE_OPS_ENTITY_ENTRIES_CALL_H
#define TROUPE_NODE_OPS_ENTITY_ENTRIES_CALL_H

#include "node/entities/entities_impl.h"

/* Runs an $entries call, and closes the context. */
void entries_call__run(struct troupe_ctx *ctx);

#endif
