/* The node's state of plans (es->planner), and the functions that wake entities for them. */
#ifndef TROUPE_NODE_PLANS_ENTITY_PLANNER_H
#define TROUPE_NODE_PLANS_ENTITY_PLANNER_H

#include "node/entities/entities.h"

/* Per partition: the latest monotonic time at which a durable send may have left that no entity in
 * memory remembers. Such a send may arrive twice. */
struct stray {
    uint64_t epoch; /* a new epoch resets at_ms to now, since other owners may have sent */
    uint64_t at_ms;
};

struct planner {
    /* See backlog.h. */
    struct {
        uint64_t bytes;     /* the backlogs of all entities in memory */
        struct list slowed; /* entities that their backlog slows */
        uint32_t slowed_n;
        uint64_t refused_n, refused_ns; /* callbacks that a full backlog has refused; the last */
        bool refused_for_memory;        /* `memory-max` was the limit, not `backlog-max` */
        char refused_name[NAME_KIND_BYTES_MAX + 2 + NAME_ID_BYTES_MAX];
    } backlog;
    /* Failed occurrences of repeating reminders, and the entity of the last one. */
    struct {
        uint64_t n, last_ns;
        char last_name[NAME_KIND_BYTES_MAX + 2 + NAME_ID_BYTES_MAX];
    } failed_turns;
    uint32_t sends_out_n;        /* durable sends in flight */
    uint64_t reminded_n, sent_n; /* reminders run; durable sends executed */
    uint64_t sends_parked_n;     /* times a durable send was parked */
    uint64_t parked_changes_n;   /* grows when a plan is parked, retried or dropped */
    struct stray strays[];       /* by partition */
};

enum entity_woken {
    ENTITY_AWAKE,     /* the entity is in memory or loading, and will run its plans */
    ENTITY_NOT_WOKEN, /* the entity cannot run now; try again later */
};
/* Wakes an entity whose plans are due. This node must own the entity's partition. */
enum entity_woken entities_wake(struct entities *es, const struct store_key *key);
/* Returns the load caused by waking: woken entities plus 1/16 of the durable sends in flight.
 * Callers should wake no more entities once the result reaches ENTITIES_WAKING_MAX. */
uint32_t entities_waking(const struct entities *es);
enum { ENTITIES_WAKING_MAX = 256 };

#endif
