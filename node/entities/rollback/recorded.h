/* The part SAVEPOINT_RECORDED of a savepoint (savepoint.h). */
#ifndef TROUPE_NODE_ENTITIES_ROLLBACK_RECORDED_H
#define TROUPE_NODE_ENTITIES_ROLLBACK_RECORDED_H

#include "node/entities/snapshot.h"

struct collections;
struct plans;

/* The bytes are in the savepoint's arena. */
struct recorded {
    /* Fields of struct entity. */
    uint64_t version, saved, durable, dirty_ns;
    uint32_t state_bytes;
    bool absent, tombstone, transient, skips;

    struct snapshot snapshot; /* from which a transaction in doubt builds its witness */

    struct troupe_bytes history;    /* the struct history_summary, if there was one */
    uint64_t trying, tried_version; /* see struct planning */
    struct collections *marked;     /* the entity's collections, while they have our mark */
    struct plans *marked_plans;     /* the entity's plans, while they have our mark */
};

/* Each returns 0 or TROUPE_ENOMEM. */
int recorded__keep(struct recorded *r, struct entities *es, struct entity *e, struct arena *arena);
int recorded__restore(struct recorded *r, struct entities *es, struct entity *e);
/* Removes the marks from the collections and the plans, if they have them. */
void recorded__release(struct recorded *r);

#endif
