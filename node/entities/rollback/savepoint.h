/* Savepoints: the one way to take back what callbacks have done to an entity.
 *
 * A savepoint has the parts that its user asks for. Without SAVEPOINT_RECORDED, it must be taken
 * and restored within one callback, before the outcome is recorded. With that part, it can span
 * several callbacks, as a transaction needs. No save may then capture the entity meanwhile.
 *
 * A rollback leaves alone what is in progress outside of the entity: the attempts, leases and queue
 * positions of earlier tasks, and earlier sends in flight.
 *
 * tests/sim/entities/test_savepoint.c applies every effect and restores it. That test fails if an
 * effect changes a field that is not restored, or if troupe/entity.h gets an unlisted function. */
#ifndef TROUPE_NODE_ENTITIES_ROLLBACK_SAVEPOINT_H
#define TROUPE_NODE_ENTITIES_ROLLBACK_SAVEPOINT_H

#include "node/entities/rollback/recorded.h"
#include "node/entities/rollback/undo.h"

enum savepoint_part {
    /* The running callback's letters, view, entries, plans and deferred replies, and the entity's
     * timers, subscriptions and open calls. Every savepoint has this part. */
    SAVEPOINT_EFFECTS = 1,
    SAVEPOINT_STATE = 2,
    SAVEPOINT_IDS = 4, /* the request ids and their replies */
    /* The results of finished callbacks: version, plans, entries, index set, and outputs in the
       gate. */
    SAVEPOINT_RECORDED = 8,
};

struct savepoint {
    unsigned parts; /* bits of enum savepoint_part */
    struct arena arena;
    uint32_t bytes; /* the entity's memory estimate */

    struct undo effects;

    struct troupe_bytes state;
    uint32_t state_version;
    bool is_new; /* the entity had no state of its own */

    struct dedup *window; /* a copy; NULL: the window was empty */

    struct recorded recorded;
};

/* Takes a savepoint of the context's entity. Returns 0, or an error that leaves nothing to release;
 * ctx->crash then has the reason if the kind could not save its state. */
int savepoint_take(struct savepoint *s, struct troupe_ctx *ctx, unsigned parts);
/* Takes a savepoint with only SAVEPOINT_EFFECTS of an entity without `extra`, which has no timers,
 * subscriptions or plans to copy. Such a savepoint is not released. */
static inline void savepoint_take_bare(struct savepoint *s, const struct troupe_ctx *ctx)
{
    s->parts = SAVEPOINT_EFFECTS;
    s->bytes = ctx->e->bytes;
    s->effects = (struct undo){.call_id = ctx->es->next_call_id, .planned = ctx->planned};
}
/* Returns the entity to the savepoint, at most once. The context's reply stays. After an error, the
 * caller must crash the entity; ctx->crash has the reason.
 *
 * A changed state of a kind in C is restarted. The effects of its `start` become those of the
 * running callback. With SAVEPOINT_RECORDED there is no such callback, and they are dropped. */
int savepoint_restore(struct savepoint *s, struct troupe_ctx *ctx);
/* Frees the savepoint, and keeps the changes that were not restored. Of an entity's two savepoints
 * with SAVEPOINT_RECORDED, the newer one must be released first. */
void savepoint_release(struct savepoint *s);
/* Releases `newer`, after making `older` cover the parts that only `newer` had. */
void savepoint_absorb(struct savepoint *older, struct savepoint *newer);

#endif
