/* The built-in methods with which operators read and write an entity's data. */
#ifndef TROUPE_NODE_ENTITIES_ADMIN_CALL_H
#define TROUPE_NODE_ENTITIES_ADMIN_CALL_H

#include "node/entities/entities_impl.h"

/* Each runs a call, and closes the context. admin__run chooses among the others. */
void admin__run(struct troupe_ctx *ctx);
void import__run(struct troupe_ctx *ctx);
void entries_call__run(struct troupe_ctx *ctx);

#endif
