/* $import, the method with which operators set an entity's state and entries. */
#ifndef TROUPE_NODE_OPS_ENTITY_IMPORT_H
#define TROUPE_NODE_OPS_ENTITY_IMPORT_H

#include "node/entities/entities_impl.h"

/* Runs an $import call, and closes the context. */
void import__run(struct troupe_ctx *ctx);

#endif
