/* Refuses code that would hide stored data, and keeps the cluster's record of layouts by which that
 * is decided. README.md has the rules.
 *
 * The code with which a node starts is judged before the node registers, so a refused node never
 * affects the cluster. Later code is judged when its worker connects, while the old one serves. */
#ifndef TROUPE_NODE_RELEASES_H
#define TROUPE_NODE_RELEASES_H

#include "node/kinds/kinds.h"
#include "node/workers/workers.h"

/* The hashes of the last layouts of one kind that the store has confirmed; 0: none. */
struct recorded_layouts {
    uint64_t accepted, saved;
};

struct release_guard {
    const struct self *self;
    struct effects *fx;
    struct kinds *kinds;
    struct workers *workers;

    /* Of this part. */
    struct review *review; /* the code that is being judged, or NULL */
    struct store_slot read, write;
    struct recorded_layouts *recorded;            /* by kind */
    uint64_t recorded_codes[WORKER_PROGRAMS_MAX]; /* by program */
    uint64_t server;                              /* the database server that has confirmed both */
    struct json_t *inherited;                     /* see review_kind.inherits: a set of hashes */
};

/* Begins to judge the configured programs. Call after kinds_init. Returns 0 or TROUPE_ENOMEM. */
int release_guard_init(struct release_guard *g);
void release_guard_close(struct release_guard *g);
/* Submits the store requests that are due. */
void release_guard_collect(struct release_guard *g);
/* Returns when release_guard_collect has something to do; UINT64_MAX: never. */
uint64_t release_guard_next_ns(const struct release_guard *g);

static inline bool release_guard_are_asking(const struct release_guard *g)
{
    return g->read.out || g->write.out;
}

#endif
