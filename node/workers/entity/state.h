/* The node's state of this feature, and the functions that the parts above the entities call. */
#ifndef TROUPE_NODE_WORKERS_ENTITY_STATE_H
#define TROUPE_NODE_WORKERS_ENTITY_STATE_H

#include "node/entities/entities.h"

struct invocations {
    struct list queue; /* worker entities whose next input invocations__flush will process */
    /* The entity whose input this feature is running; NULL if none, or if it has stopped. */
    struct worker_entity *running;
    struct list questions; /* calls made by handlers in workers: see ask.c */
    uint64_t written_n;    /* counts the invocations written for workers */
    /* Per partition: a reminder that was due by this wall-clock time may have run before. */
    uint64_t again_until_ms[];
};

/* Consumes the replies to calls that handlers in workers have made. Returns the remaining list. */
struct runtime_request *invocations_take_answers(struct entities *es,
                                                 struct runtime_request *replies);
/* Answers an expired call in a mailbox if a worker is running it or another attempt of it, or has
 * finished another attempt. Returns whether the call was answered. See workers/entity/detach.c. */
bool invocations_expire_started(struct entities *es, struct message *m);
/* The callbacks of every kind that runs in a worker. Passed to worker_hello_read. */
extern const struct troupe_kind invocation_callbacks;

#endif
