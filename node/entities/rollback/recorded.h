/* The part SAVEPOINT_RECORDED of a savepoint (savepoint.h). */
#ifndef TROUPE_NODE_ENTITIES_ROLLBACK_RECORDED_H
#define TROUPE_NODE_ENTITIES_ROLLBACK_RECORDED_H

#include "node/entities/snapshot.h"

/* The bytes are in the savepoint's arena. */
struct recorded {
    /* Fields of struct entity. */
    uint64_t version, saved, durable, dirty_ns;
    uint32_t state_bytes;
    bool absent, tombstone, transient, skips;

    struct snapshot snapshot; /* from which a transaction in doubt builds its witness */

    struct entities *es;       /* NULL: the features have no marks */
    void *marks[FEATURES_MAX]; /* in the order of es->features */
};

/* Each returns 0 or TROUPE_ENOMEM. */
int recorded__keep(struct recorded *r, struct entities *es, struct entity *e, struct arena *arena);
int recorded__restore(struct recorded *r, struct entities *es, struct entity *e);
/* Removes the features' marks, if they have them. */
void recorded__release(struct recorded *r);
/* Forgets the marks instead, for an entity whose features drop their data. */
static inline void recorded__abandon(struct recorded *r)
{
    r->es = NULL;
}

#endif
