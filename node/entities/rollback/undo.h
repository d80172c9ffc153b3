/* The part SAVEPOINT_EFFECTS of a savepoint (savepoint.h). */
#ifndef TROUPE_NODE_ENTITIES_ROLLBACK_UNDO_H
#define TROUPE_NODE_ENTITIES_ROLLBACK_UNDO_H

#include "node/entities/entities_impl.h"

/* The pointers lead into the savepoint's arena. */
struct undo {
    struct undo__timer *timers;
    struct undo__topic *topics;
    uint32_t timers_n, topics_n;
    uint64_t call_id;       /* calls and reads with a higher id are undone */
    uint64_t last_sequence; /* of the entity's durable sends */
    bool planned;           /* troupe_ctx.planned */
    bool spans_steps;       /* events can be published before the rollback */
};

/* Each returns 0 or TROUPE_ENOMEM. */
int undo__begin(struct undo *u, struct troupe_ctx *ctx, struct arena *arena, bool spans_steps);
int undo__effects(const struct undo *u, struct troupe_ctx *ctx);
/* Takes back the casts and events of a `start` that has only rebuilt the state. Its calls, timers
 * and subscriptions stay, because the new state may rely on them. */
void undo__announcements(struct troupe_ctx *ctx);
/* Returns whether the entity's timers or subscriptions have changed, or it waits for a new call. */
bool undo__has_effects(const struct undo *u, const struct entity *e);

#endif
