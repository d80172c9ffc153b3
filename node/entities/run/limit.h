/* The size from which `troupe top` and the log recommend a collection. */
#ifndef TROUPE_NODE_ENTITIES_RUN_LIMIT_H
#define TROUPE_NODE_ENTITIES_RUN_LIMIT_H

enum { STATE_ADVISED_BYTES_MAX = 10000 };

#endif
