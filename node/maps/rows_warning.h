/* Warns callers that an entity's state is saved, but its table rows are not written.
 *
 * The store reports this with each load, save and repeated table write (store_row.behind). The
 * entity keeps the latest report, also through a handoff, so a retried call gets the warning too.
 * The warning is the `message` of an OK result. */
#ifndef TROUPE_NODE_MAPS_ROWS_WARNING_H
#define TROUPE_NODE_MAPS_ROWS_WARNING_H

#include "node/entities/entities_impl.h"
#include "node/maps/maps.h"

enum { ROWS_WARNING_BYTES_MAX = 500 /* fits in troupe_answer.message */ };

/* Replaces the warning with a copy of the text, as one line of UTF-8. Empty text removes it. */
void rows_warning__set(struct entity *e, struct troupe_bytes text);

#endif
