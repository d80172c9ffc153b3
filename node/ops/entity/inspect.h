/* Lets an operator inspect, save or stop an entity. No function here runs a handler. */
#ifndef TROUPE_NODE_OPS_ENTITY_INSPECT_H
#define TROUPE_NODE_OPS_ENTITY_INSPECT_H

#include "node/entities/entities.h"

struct entity_look_timer {
    const char *name; /* for an unnamed timer: its tag, in decimal */
    uint64_t due_ns;
};

struct entity_look {
    const char *phase; /* "absent": not in memory; all other fields are zero */
    uint64_t version, saved;
    uint64_t dirty_ns, used_ns; /* 0: no unsaved change; 0: not used since it was loaded */
    uint32_t mailbox, gated;
    uint64_t bytes;
    uint32_t state_bytes; /* an estimate of the saved state's size */
    const struct entity_look_timer *timers;
    size_t timers_n;
    uint32_t calls_out, owed, reminders, sends, subscriptions, crashes;
    const char *held;       /* why the entity is quarantined; NULL if it is not */
    uint64_t held_until_ns; /* end of the quarantine; UINT64_MAX: until it is released */
    /* The lock of a transaction. lock_phase is NULL if there is none. */
    const char *lock_phase, *lock_coordinator;
    uint64_t locked_ns;
};

/* Describes an entity in *out. Strings are in the arena, or valid until the node's next step.
 * Returns false if out of memory. */
bool entities_look(const struct entities *es, struct troupe_bytes kind, struct troupe_bytes id,
                   struct arena *arena, struct entity_look *out);

/* Returns the entity with the oldest lock of a transaction, with control characters escaped, or "".
 * Returns NULL if out of memory. */
const char *entities_longest_locked(const struct entities *es, struct arena *arena);

/* Schedules the entity's changes for the next commit. Returns false if the entity is not active on
 * this node or has no unsaved changes. */
bool entities_save_one(struct entities *es, struct troupe_bytes kind, struct troupe_bytes id);
/* Saves and passivates the entity, as if a handler had returned TROUPE_STOP. The next call starts
 * the entity again. Returns false if the entity is not running on this node. */
bool entities_stop_one(struct entities *es, struct troupe_bytes kind, struct troupe_bytes id);

/* A stored row, decoded for display. */
struct entity_saved {
    uint32_t version, kind_version; /* state versions: the row's, and the kind's here; 0: none */
    struct troupe_bytes json;       /* the state; data is NULL if it cannot be shown as JSON */
    const char *why;                /* the reason, if json.data is NULL */
    const char *collections;        /* see ExportedEntity in proto/inventory.proto */
    bool has_existed;               /* see entities/persist/deletion.h */
};

/* Decodes a row into *out. Strings are in the arena or static. Returns false if out of memory. */
bool entities_read_saved(const struct entities *es, struct troupe_bytes kind,
                         const struct store_row *row, struct arena *arena,
                         struct entity_saved *out);

#endif
