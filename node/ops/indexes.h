/* The methods `indexes` and `drop_index` of $node (proto/indexes.proto). */
#ifndef TROUPE_NODE_OPS_INDEXES_H
#define TROUPE_NODE_OPS_INDEXES_H

#include "indexes.pb-c.h"
#include "node/ops/ops_impl.h"

extern const struct node_answer ops__indexes;
void ops__drop_index(struct ops *ops, struct message *m);
/* Reports an entity for which an index fails. */
void ops__diagnose_indexes(const struct ops *ops, struct health_conditions *list);

#endif
