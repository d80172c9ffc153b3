/* For an operator who waits until the store has all that was changed before he asked. */
#ifndef TROUPE_NODE_ENTITIES_PERSIST_UNSAVED_H
#define TROUPE_NODE_ENTITIES_PERSIST_UNSAVED_H

#include "node/entities/entities.h"

/* Makes all changes due, and returns whether some change from since_ns or before is not saved. To
 * be repeated until none is: an entity that is being saved queues its next change afterwards. */
bool entities_hurry(struct entities *es, uint64_t since_ns);

#endif
