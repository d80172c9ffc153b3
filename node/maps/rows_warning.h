/* Warns callers that an entity's state is saved, but its table rows are not written.
 *
 * The store reports this with each load, save and repeated table write (store_row.behind). The
 * entity keeps the latest report, also through a handoff, so a retried call gets the warning too.
 * The warning is the `message` of an OK result. */
#ifndef TROUPE_NODE_MAPS_ROWS_WARNING_H
#define TROUPE_NODE_MAPS_ROWS_WARNING_H

#include "node/entities/entities_impl.h"

enum { ROWS_WARNING_BYTES_MAX = 500 /* fits in troupe_answer.message */ };

/* Returns the entity's warning, or NULL. */
static inline const char *rows_warning__of(const struct entity *e)
{
    return e->extra == NULL ? NULL : e->extra->rows_warning;
}

/* Replaces the warning with a copy of the text, as one line of UTF-8. Empty text removes it. */
void rows_warning__set(struct entity *e, struct troupe_bytes text);
/* Replaces or removes the warning according to store_row.behind. */
void rows_warning__update(struct entity *e, const char *behind);
/* Adds the entity's warning, which must exist, to the result of a successful durable call. A read
 * gets the warning only if it has asked for that ack level. */
void rows_warning__attach(const struct entities *es, const struct entity *e, struct message *m);

#endif
