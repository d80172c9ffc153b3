/* A node's health conditions: the reasons why it is not healthy. Each has a *cause*, whose name
 * alerts rely on, with a level and advice. The condition adds a sentence with the particulars.
 * diagnose.c and pressure.c find conditions. `$node status` and the metric troupe_trouble report
 * them, and commands and pages only pass them on. */
#ifndef TROUPE_NODE_TROUBLES_H
#define TROUPE_NODE_TROUBLES_H

#include <stdbool.h>
#include <stddef.h>

#include "common/base/arena.h"

enum cause {
    CAUSE_STORE_AWAY,
    CAUSE_STORE_FULL,
    CAUSE_STORE_FAILS,
    CAUSE_CONNECTIONS_LOW,
    CAUSE_CONNECTION_SHARED,
    CAUSE_STANDBYS_ASYNC,
    CAUSE_NOT_SERVING,
    CAUSE_NAME_TAKEN,
    CAUSE_DRAINED,
    CAUSE_KIND_LACKING,
    CAUSE_KIND_CLOSED,
    CAUSE_KIND_HELD,
    CAUSE_KIND_UNSERVED,
    CAUSE_KIND_BUSY,
    CAUSE_POLICY_REMOVED,
    CAUSE_TASK_UNSERVED,
    CAUSE_CODE_STALE,
    CAUSE_CODE_MIXED,
    CAUSE_CODE_AWAITED,
    CAUSE_MEMORY_SHORT,
    CAUSE_COMMITS_SLOW,
    CAUSE_OVERLOADED,
    CAUSE_CALLS_SLOW,
    CAUSE_ENTITY_CROWDED,
    CAUSE_ENTITY_SLOWED,
    CAUSE_BACKLOG_FULL,
    CAUSE_TRANSACTION_STUCK,
    CAUSE_KEYS_EVICTED,
    CAUSE_MESSAGES_PARKED,
    CAUSE_SCHEDULE_FAILS,
    CAUSE_ENTITIES_QUARANTINED,
    CAUSE_ROWS_REFUSED,
    CAUSE_ROWS_CONFLICT,
    CAUSE_INDEX_FAILING,
    CAUSE_INDEX_LIMIT,
    CAUSE_TRAIL_FULL,
    CAUSE_HOLD_AWAITED,
    CAUSE_COPIES_LOST,
    CAUSE_CHANGES_LOST,
    CAUSE_SECURITY,
    CAUSE_CERTIFICATE_ENDS,
    CAUSE_CERTIFICATE_ENDED,
    CAUSE_LINK_CUT,
    CAUSE_NODE_ISOLATED,
    CAUSE_NODE_SUSPECT,
    CAUSE_NODE_DEAD,
    CAUSE_PARTITIONS_WAIT,
    CAUSE_PARTITIONS_UNOWNED,
    CAUSES
};

/* See message Trouble in proto/status.proto. */
struct cause_info {
    const char *name, *level, *title, *advice, *avoid;
    const char *label; /* of the metric, for the health condition's subject; NULL: it has none */
    bool of_cluster;
};

extern const struct cause_info causes[CAUSES];

struct health_condition {
    enum cause cause;
    const char *subject; /* the kind, the task or the other node; "": none */
    const char *text;    /* without the name of this node */
};

/* Begin with {.arena = arena}; everything lives there. */
struct health_conditions {
    struct arena *arena;
    struct health_condition *all;
    size_t n, max;
    bool failed; /* out of memory: the list is not whole */
};

/* Adds a health condition. The subject is not copied; NULL stands for one that found no memory. */
void health_conditions_add(struct health_conditions *list, enum cause cause, const char *subject,
                           const char *format, ...) __attribute__((format(printf, 4, 5)));

#endif
