/* Profiles which entities and methods cost the node most. Profiling runs only on request; while
 * profiling is off, the overhead is one comparison per call.
 *
 * A call's cost is its handler time, by the driver's clock, and its request and reply bytes.
 * Entities compete for the slots of a top-k sketch (common/base/topk.h); each method has its own
 * sums. All sums decay by a fifth per second, so they describe the last few seconds. */
#ifndef TROUPE_NODE_OPS_ENTITY_HOT_H
#define TROUPE_NODE_OPS_ENTITY_HOT_H

#include "common/base/topk.h"
#include "node/entities/entities.h"
#include "node/ops/entity/admin.h"

enum {
    HOT_ENTITIES_MAX = 512,
    HOT_WATCHED_MS = 15000, /* profiling lasts this long after the last request */
};

struct hot_cost {
    double calls, ns, bytes;
};

struct hot_entity {
    struct hot_cost cost; /* a lower bound: counted since the entity got its slot */
    uint8_t kind, id_len;
    uint8_t id[NAME_ID_BYTES_MAX];
};

struct hot {
    struct topk top;
    struct hot_entity entities[HOT_ENTITIES_MAX]; /* indexed by slot of `top` */
    struct hot_cost all, **methods;               /* total; methods[kind][method] */
    uint64_t begun_ns, until_ns, faded_ns;
    double seconds; /* time that the sums cover, as of faded_ns */
};

/* Returns how many seconds the decayed sums cover at now_ns. */
double hot_seconds(const struct hot *hot, uint64_t now_ns);

/* ---- for the core and the other features ---- */

/* Decays the sums, and ends profiling at until_ns. Call at each collect while the profile is on. */
void hot__tick(struct entities *es);
void hot__close(struct entities *es);

#endif
