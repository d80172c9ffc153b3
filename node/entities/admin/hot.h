/* Which entities and methods cost a node most. That is looked at only while somebody asks: a node
 * without onlookers spends one comparison on it for each call.
 *
 * What a call costs is the time in its handler, by the driver's clock, and the bytes that come and
 * go. Entities compete for the slots of a sketch (common/base/topk.h); of methods there are few, so
 * each has its sum. Every second all sums lose a fifth, so that they tell of the last seconds. */
#ifndef TROUPE_NODE_ENTITIES_ADMIN_HOT_H
#define TROUPE_NODE_ENTITIES_ADMIN_HOT_H

#include "common/base/topk.h"
#include "node/entities/entities.h"

enum {
    HOT_ENTITIES_MAX = 512,
    HOT_WATCHED_MS = 15000, /* it goes on for so long after a question */
};

struct hot_cost {
    double calls, ns, bytes;
};

struct hot_entity {
    struct hot_cost cost; /* at least */
    uint8_t kind, id_len;
    uint8_t id[NAME_ID_BYTES_MAX];
};

struct hot {
    struct topk top;
    struct hot_entity entities[HOT_ENTITIES_MAX]; /* by slot of `top` */
    struct hot_cost all, **methods;               /* by kind, and method */
    uint64_t begun_ns, until_ns, faded_ns;
    double seconds; /* that the sums stand for, up to faded_ns */
};

/* Looks for another while. NULL: out of memory, or the driver has no clock for it. */
struct hot *entities_watch_costs(struct entities *es);
/* Returns for how many seconds the sums stand now. */
double hot_seconds(const struct hot *hot, uint64_t now_ns);

/* ---- for handler.c ---- */

/* Counts a callback that has run, and began at begun_ns by turn_clock_ns. */
void hot__note(struct entities *es, const struct entity *e, uint8_t method, size_t bytes,
               uint64_t begun_ns);
/* Fades the sums, and ends counting when nobody has asked for long. To be called at each collect.
 */
void hot__tick(struct entities *es);
void hot__close(struct entities *es);

#endif
