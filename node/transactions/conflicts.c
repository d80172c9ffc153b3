/* Prevents deadlocks by wait-die (Rosenkrantz, Stearns and Lewis, 1978): an older transaction waits
 * for a younger one, and a younger one gives way and begins again with its old age.
 *
 * Most waits are no deadlock, and a restart repeats handlers. So the younger transaction gives way
 * only if the holder may itself be waiting for a lock, and only after a while, unless the two wait
 * for each other. A cycle of locks has at least one such wait, and the oldest keeps its locks.
 *
 * An `ask` can also close a cycle, by waiting for a lock. It has no age, and may wait on another
 * node. But in such a cycle some participant waits at an entity that asks. So a transaction of any
 * age gives way if one `ask` has delayed it for long, and at once if that `ask` needs its lock.
 */
#include <stdio.h>

#include "node/transactions/transactions_impl.h"

enum {
    PATIENCE_STEP_MS = 2,
    PATIENCE_MS_MAX = 160,
    ASK_DOUBLINGS_MAX = 5,
    PROMPT_RESTARTS_MAX = 16, /* for an `ask`, which may be delayed by something else */
};

/* born_ms is rounded up to an odd number, which must not push the clocks on. */
void conflicts__meet_clock(struct transactions *ts, uint32_t born_ms)
{
    int32_t behind_ms = (int32_t)(born_ms - 1 - age_clock_ms(ts));
    if (behind_ms > 0)
        ts->clock_lead_ms += (uint32_t)behind_ms;
}

static bool is_older(const struct transaction *a, const struct transaction *b)
{
    int32_t difference = (int32_t)(a->born_ms - b->born_ms);
    return difference != 0 ? difference < 0 : a->rank <= b->rank;
}

static const struct entity_lock *blocker_of(const struct part *part)
{
    if (part->place != PART_LOCAL || part->p.state != PARTICIPANT_WAITING)
        return NULL;
    return participant_blocker(part->t->ts->entities, &part->p);
}

static const struct transaction *holder_of(const struct entity_lock *lock)
{
    return lock == NULL || lock->holder == NULL ? NULL : part_of(lock->holder)->t;
}

bool conflicts__is_blocked(const struct transaction *t)
{
    for (uint32_t i = 0; i < t->parts_n; i++) {
        if (blocker_of(t->parts[i]) != NULL)
            return true;
    }
    return false;
}

static bool may_be_blocked(const struct transaction *t)
{
    if (t->origin == FROM_PEER)
        return !t->last;
    for (uint32_t i = 0; i < t->parts_n; i++) {
        if (t->parts[i]->place == PART_ASKED)
            return true;
    }
    return conflicts__is_blocked(t);
}

/* Each part of another node's transaction is a struct of its own. A client's retry has the rank of
 * the first attempt, whose parts may have outlived their coordinator, but a new age. */
static bool is_same(const struct transaction *a, const struct transaction *b)
{
    return a == b || (a->origin == FROM_PEER && b->origin == FROM_PEER && a->rank == b->rank &&
                      a->born_ms == b->born_ms);
}

static bool waits_for(const struct transaction *t, const struct transaction *other)
{
    for (uint32_t i = 0; i < t->parts_n; i++) {
        const struct transaction *holder = holder_of(blocker_of(t->parts[i]));
        if (holder != NULL && is_same(holder, other))
            return true;
    }
    return false;
}

/* Returns when the part has waited `ms` for something that began at `began_ns`. */
static uint64_t patience_ends_ns(const struct part *part, uint64_t began_ns, uint64_t ms)
{
    return (began_ns > part->sent_ns ? began_ns : part->sent_ns) + ms * NS_PER_MS;
}

/* The patience grows slowly, because the oldest transaction may have to outlast that of many
 * younger ones within its second. */
static uint64_t lock_patience_ends_ns(const struct part *part, const struct entity_lock *lock)
{
    uint64_t ms = PATIENCE_MS + (uint64_t)PATIENCE_STEP_MS * part->t->restarts_n;
    return patience_ends_ns(part, lock->holder->locked_ns,
                            ms < PATIENCE_MS_MAX ? ms : PATIENCE_MS_MAX);
}

/* If the time has not come yet, asks for a review then. */
static bool has_passed(struct transactions *ts, uint64_t at_ns)
{
    if (now_ns(ts) < at_ns)
        wake_at(ts, at_ns);
    return now_ns(ts) >= at_ns;
}

/* Of another node's transaction, only the first entity is known. */
static bool has_locked(const struct transaction *t, uint64_t hash)
{
    if (t->origin == FROM_PEER)
        return hash == t->first_hash;
    for (uint32_t i = 0; i < t->parts_n; i++) {
        if (t->parts[i]->hash == hash)
            return t->parts[i]->p.state == PARTICIPANT_AGREED && !t->parts[i]->p.is_reader;
    }
    return false;
}

/* The patience varies by transaction and attempt, so that two rarely both give way. */
static bool must_yield_to_ask(const struct part *part)
{
    struct transaction *t = part->t;
    struct awaited_ask ask;
    if (part->place != PART_LOCAL || part->p.state != PARTICIPANT_WAITING || part->p.is_first ||
        !participant_awaits_ask(t->ts->entities, &part->p, &ask))
        return false;
    uint64_t dice = t->rank >> 8 * (t->restarts_n % 7);
    uint32_t doublings = t->restarts_n < ASK_DOUBLINGS_MAX ? t->restarts_n : ASK_DOUBLINGS_MAX;
    uint64_t ms = (ASK_PATIENCE_MS + dice % ASK_PATIENCE_MS) << doublings;
    uint64_t until_ns = patience_ends_ns(part, ask.since_ns, ms);
    bool blocks_it = !ask.is_own && ask.hash != 0 && has_locked(t, ask.hash);
    return (blocks_it && t->restarts_n < PROMPT_RESTARTS_MAX) || has_passed(t->ts, until_ns);
}

/* A transaction that writes waits for the save of what it has read, which the entity's next lock
 * can prevent. Its holder would take that lock again after a restart, so the reader gives way. */
static bool must_yield_to_writer(const struct part *part)
{
    struct transaction *t = part->t;
    if (part->place != PART_LOCAL || t->reads_only || t->answered)
        return false;
    const struct entity_lock *lock = reader_blocker(t->ts->entities, &part->p);
    if (holder_of(lock) == NULL || !may_be_blocked(holder_of(lock)))
        return false;
    return has_passed(t->ts, lock_patience_ends_ns(part, lock));
}

const struct part *conflicts__find(struct transaction *t)
{
    for (uint32_t i = 0; i < t->parts_n; i++) {
        if (must_yield_to_ask(t->parts[i]) || must_yield_to_writer(t->parts[i]))
            return t->parts[i];
        const struct entity_lock *lock = blocker_of(t->parts[i]);
        const struct transaction *holder = holder_of(lock);
        if (holder == NULL || !is_older(holder, t) || !may_be_blocked(holder))
            continue;
        if (waits_for(holder, t) || has_passed(t->ts, lock_patience_ends_ns(t->parts[i], lock)))
            return t->parts[i];
    }
    return NULL;
}

void conflicts__note(struct transactions *ts, const struct part *part)
{
    ts->contended_ns = now_ns(ts);
    snprintf(ts->contended, sizeof ts->contended, "%s", part__name(part));
}

/* The time before a postponement was not spent on conflicts, and does not count. */
static bool has_waited_too_long(const struct transaction *t)
{
    if (t->m == NULL || t->m->type != MESSAGE_REQUEST)
        return false;
    return wait_clock_ms(t->ts) - t->m->waits_since_ms >= AGREE_MS;
}

void conflicts__give_way(struct transaction *t, const struct part *part)
{
    conflicts__note(t->ts, part);
    if (!has_waited_too_long(t))
        ending__restart(t, RESTART_NOW);
    else
        ending__abort(t, TROUPE_ABORTED, NOT_STARTED(NODE),
                      "older transactions or an ask have blocked %s for 1 s. Retry",
                      part__name(part));
}
