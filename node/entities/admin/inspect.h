/* What an operator can see of an entity from outside, and have done to it: nothing of it runs the
 * entity. */
#ifndef TROUPE_NODE_ENTITIES_ADMIN_INSPECT_H
#define TROUPE_NODE_ENTITIES_ADMIN_INSPECT_H

#include "node/entities/entities.h"

struct entity_look_timer {
    const char *name; /* or its tag, as a number */
    uint64_t due_ns;
};

struct entity_look {
    const char *phase; /* "absent": it is not in memory, and nothing else is set */
    uint64_t version, saved;
    uint64_t dirty_ns, used_ns; /* 0: there is no change; it was not used yet */
    uint32_t mailbox, gated;
    uint64_t bytes;
    const struct entity_look_timer *timers;
    size_t timers_n;
    uint32_t calls_out, owed, reminders, sends, subscriptions, crashes;
    const char *held;       /* why its calls are refused; NULL: they are not */
    uint64_t held_until_ns; /* UINT64_MAX: until it is released */
};

/* Texts are in the arena, or live until the next step. False: out of memory. */
bool entities_look(const struct entities *es, struct troupe_bytes kind, struct troupe_bytes id,
                   struct arena *arena, struct entity_look *out);

/* Has the entity's changes saved with the next commit. False: it has none, or is not in memory. */
bool entities_save_one(struct entities *es, struct troupe_bytes kind, struct troupe_bytes id);
/* Saves the entity and takes it out of memory, as if it had asked for that itself; its next call
 * starts it again. False: it does not run here. */
bool entities_stop_one(struct entities *es, struct troupe_bytes kind, struct troupe_bytes id);

/* What a row of the store says, for people. */
struct entity_saved {
    uint32_t version, kind_version; /* of the state, and of the kind on this node; 0: none */
    struct troupe_bytes json;       /* NULL data: it cannot be shown that way … */
    const char *why;                /* … for this reason */
};

/* Texts are in the arena, or constant. False: out of memory. */
bool entities_read_saved(const struct entities *es, struct troupe_bytes kind,
                         const struct store_row *row, struct arena *arena,
                         struct entity_saved *out);

#endif
