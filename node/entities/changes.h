/* The changes that features make to an entity and to the core's own state. Part of
 * entities_impl.h.
 *
 * Features read struct entity, struct entity_extra and struct entities, but only the core assigns
 * to their fields. The exception is each feature's own pointer. tools/dev/check-lint enforces that.
 * Changes that need more than a few lines are declared with their topic, such as save__changed and
 * entity__stop_soon. */
#ifndef TROUPE_NODE_ENTITIES_CHANGES_H
#define TROUPE_NODE_ENTITIES_CHANGES_H

#include "node/entities/entity.h"

/* ---- the path of every call ---- */

/* The direct calls (features.h) that the core makes only while their feature asks for them. */
enum call_hook {
    HOOK_ORDER = 1,   /* locks__intercept, wait_queues__take_later_calls */
    HOOK_PROFILE = 2, /* hot__note */
};

static inline void entities__set_hook(struct entities *es, enum call_hook hook, bool is_on)
{
    es->hooks = (uint8_t)(is_on ? es->hooks | hook : es->hooks & ~hook);
}

/* ---- store requests ---- */

/* Notes that a store request refers to the entity, which is not freed until entity__end_io. */
static inline void entity__begin_io(struct entity *e, enum entity_io io)
{
    e->io = io;
}

static inline void entity__end_io(struct entity *e)
{
    e->io = IO_NONE;
}

/* Notes a write whose outcome is unknown, and returns the time. The store may still execute it. */
static inline uint64_t entities__note_doubt(struct entities *es)
{
    return es->doubt_ns = es->fx->now.mono_ns;
}

/* Makes the next save write the wake row. An entity that resumes starts that save at once. */
static inline void entity__distrust_wake(struct entity *e)
{
    e->stale_wake = true;
}

/* ---- memory ---- */

/* Replaces `before` bytes of a feature's memory by `now` bytes in the total for `memory-max`. */
static inline void entities__account(struct entities *es, size_t before, size_t now)
{
    es->entity_bytes = es->entity_bytes - before + now;
}

/* Records the size of the state's saved form. */
static inline void entity__note_state_bytes(struct entity *e, size_t bytes)
{
    e->state_bytes = (uint32_t)bytes;
}

/* ---- why an entity is in memory ---- */

/* Says whether the entity was loaded only for a built-in method: see entity__end_visit. */
static inline void entity__set_visit(struct entity *e, bool is_visit)
{
    e->stop_idle = is_visit;
}

/* Says whether the entity was loaded for due plans that have not all run yet. */
static inline void entity__set_woken(struct entities *es, struct entity *e, bool woken)
{
    es->woken_n += (uint32_t)woken - e->woken;
    e->woken = woken;
}

/* Makes the entity idle as soon as it has nothing left to do. */
static inline void entity__mark_unused(struct entity *e)
{
    e->used_ns = 0;
}

/* ---- what an entity waits for: see run/admit.h ---- */

/* Keeps a starting entity from running anything until entity__resume. */
static inline void entity__await_entries(struct entity *e)
{
    e->partial = true;
}

/* Says whether messages run only when the entity's backlog admits them. */
static inline void entity__set_slowed(struct entity *e, bool slowed)
{
    e->slowed = slowed;
}

/* Says whether a timer or plan waits for the entity's next turn. */
static inline void entity__set_due(struct entity *e, bool due)
{
    e->due = due;
}

/* Calls entity__wake at that time, for an entity that is not active. */
static inline void entity__wake_at(struct entities *es, struct entity *e, uint64_t at_ns)
{
    wheel_set(&es->fx->wheel, &e->wake, at_ns);
}

/* ---- locks ---- */

/* Stops all input but the transaction's own. e->extra must exist. */
static inline void entity__begin_lock(struct entity *e)
{
    e->in_transaction = true;
}

/* Says whether memory has a change that the transaction may roll back. No save captures it. */
static inline void entity__set_undecided(struct entity *e, bool undecided)
{
    e->undecided = undecided;
}

/* Ends the lock. Returns the postponed work, as bits of enum after_lock. */
static inline unsigned entity__end_lock(struct entity *e)
{
    unsigned postponed = e->extra->after_lock;
    e->extra->after_lock = 0;
    e->in_transaction = e->undecided = false;
    return postponed;
}

/* Returns a number other than 0 that identifies this start of the entity. e->extra must exist. */
static inline uint64_t entity__stamp(struct entities *es, struct entity *e)
{
    if (e->extra->stamp == 0)
        e->extra->stamp = ++es->stamps_n;
    return e->extra->stamp;
}

/* ---- the state ---- */

/* Says whether the entity exists, after its state was replaced outside of a callback. */
static inline void entity__set_absent(struct entity *e, bool absent)
{
    e->absent = absent;
}

/* Says whether the state has a change that gets no version of its own. */
static inline void entity__set_transient(struct entity *e, bool transient)
{
    e->transient = transient;
}

/* Says whether the coming crash is due to the saved state, so that calls get DATA_LOSS. */
static inline void entity__set_damaged(struct entity *e, bool damaged)
{
    if (entity__extra(e) != NULL)
        e->extra->damaged = damaged;
}

/* Says whether the name has a purge mark, for an entity that is about to start. */
static inline void entity__set_purged(struct entity *e, bool purged)
{
    e->purged = purged;
}

/* Records when the name was purged, or 0. Older request ids are refused. e->extra must exist. */
static inline void entity__note_purge_time(struct entity *e, uint64_t at_ms)
{
    e->extra->purged_ms = at_ms;
}

/* ---- the application's tables: see node/maps ---- */

/* Makes the entity table-backed until its next load. */
static inline void entity__follow_tables(struct entity *e)
{
    e->table_backed = true;
}

/* Says whether the entity will use the result of the table read in flight. */
static inline void entity__await_rows(struct entity *e, bool awaits)
{
    e->reading = awaits;
}

/* Says whether the next load may skip the tables, because Troupe was just found to be the keeper.
 */
static inline void entity__set_ours(struct entity *e, bool ours)
{
    e->ours = ours;
}

/* Says whether the entity's tombstone is known from a load on this node. */
static inline void entity__set_looked(struct entity *e, bool looked)
{
    e->looked = looked;
}

/* Records the hash of the state that the tables have. 0 makes the next save write their rows. */
static inline void entity__note_given(struct entity *e, uint64_t hash)
{
    e->given = hash & ((UINT64_C(1) << GIVEN_BITS) - 1);
}

/* Says whether the entity is paused for a change of keeper. It keeps its memory when it stops. */
static inline void entity__set_moving(struct entity *e, bool moving)
{
    e->moving = moving;
}

/* Gives a table-backed entity the version of its first row, which is above `last`. */
static inline void entity__number_take(struct entities *es, struct entity *e, uint64_t last,
                                       bool absent)
{
    e->version = last;
    versions__skip(es, e);
    e->saved = ++e->version;
    e->absent = absent;
    e->transient = false;
}

/* Drops the state of a table-backed entity, which then waits for the commit of that row. */
static inline void entity__await_take(struct entities *es, struct entity *e)
{
    entity__forget_state(es, e, TROUPE_STOP_REQUEST);
    entity__move(es, e, ENTITY_LOADING);
    e->table_backed = e->reading = false;
    e->moving = true;
}

/* Notes that the store has just committed that row. */
static inline void entity__end_take(struct entities *es, struct entity *e)
{
    e->moving = false;
    e->dirty_ns = es->fx->now.mono_ns;
}

#endif
