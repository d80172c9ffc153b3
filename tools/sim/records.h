/* The entry to records.c for wrappers of the product. They cannot include copies.h: the world's
 * names clash with the product's. */
#ifndef TROUPE_TOOLS_SIM_RECORDS_H
#define TROUPE_TOOLS_SIM_RECORDS_H

#include "node/entities/entities.h"

/* Checks the state of an entity that gives a reply, or sends a letter. */
void records_told(const struct entities *es, const struct entity *e);

#endif
