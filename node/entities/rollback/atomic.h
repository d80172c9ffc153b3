/* Runs a callback of a kind in C so that it takes effect completely or not at all, as a worker's
 * method does. */
#ifndef TROUPE_NODE_ENTITIES_ROLLBACK_ATOMIC_H
#define TROUPE_NODE_ENTITIES_ROLLBACK_ATOMIC_H

#include "node/entities/entities_impl.h"

typedef int (*atomic_cb)(struct troupe_ctx *ctx, void *data);

/* Runs the callback, prepares its index rows, and returns the outcome to conclude. Rolls the
 * callback back if it returns an error or an index fails. With `checks_first`, the kind has
 * promised that a failing callback leaves the state alone. */
int atomic__run(struct troupe_ctx *ctx, bool checks_first, atomic_cb callback, void *data);

#endif
