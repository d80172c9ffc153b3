/* The entry to records.c for wrappers of the product. They cannot include promises.h: the world's
 * names clash with the product's. */
#ifndef TROUPE_TOOLS_SIM_RECORDS_H
#define TROUPE_TOOLS_SIM_RECORDS_H

#include "common/base/record.h"
#include "node/entities/entities.h"

/* Checks the state of an entity that gives a reply, or sends a letter. */
void records_told(const struct entities *es, const struct entity *e);
/* Notes the window of request ids that a rescue of this record has to write. */
void records_made(const struct entities *es, const struct entity *e, const struct record *record);

#endif
