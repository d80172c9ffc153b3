/* Drives the background work of maps: changes of keeper, and rows that are behind. */
#ifndef TROUPE_NODE_MAPS_TABLES_H
#define TROUPE_NODE_MAPS_TABLES_H

#include "node/entities/entities.h"

/* Returns 0 or TROUPE_ENOMEM. Call tables__close in either case. */
int tables__init(struct entities *es);
void tables__close(struct entities *es);
/* Sends the store requests that are due. */
void tables__tick(struct entities *es);
uint64_t tables__next_ns(const struct entities *es);

/* Returns whether the kind has a map with `in`, or a map that the node has not read yet. */
bool tables_may_read(const struct entities *es, const struct kind *kind);

#endif
