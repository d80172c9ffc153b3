/* Presence on the entity's side: runs the lists of watchers that node/topics sends. */
#ifndef TROUPE_NODE_ENTITIES_RUN_WATCHERS_H
#define TROUPE_NODE_ENTITIES_RUN_WATCHERS_H

#include "node/calls/watchers.h"
#include "node/entities/entities_impl.h"

/* Requests the list for an entity that is starting. Its kind must want watchers. */
void watchers__request(struct entities *es, struct entity *e, bool is_new);
/* Runs, queues or drops a list that has arrived. `e` is NULL if the entity is not in memory. */
void watchers__deliver(struct entities *es, struct entity *e, struct message *m);
/* Runs a list on an entity that admits the input. */
void watchers__run(struct entities *es, struct entity *e, struct message *m,
                   enum entity_input input);
/* Drops the list that the entity's start has requested, if nothing else waits, so that the entity
 * can stop. Its next start requests another. */
void watchers__drop_first_list(struct entities *es, struct entity *e);

#endif
