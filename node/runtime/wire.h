/* The list of features, for tests that connect the parts themselves. */
#ifndef TROUPE_NODE_RUNTIME_WIRE_H
#define TROUPE_NODE_RUNTIME_WIRE_H

/* Ends with NULL. See node/entities/features.h. */
extern const struct feature *const node_features[];

#endif
