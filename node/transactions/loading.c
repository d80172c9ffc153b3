/* Participants that are not in memory. A transaction that kept its locks during their loads would
 * limit a busy entity to one transaction per round trip to the store.
 *
 * So if something waits for one of its locks, the transaction *steps aside*: it rolls back, has its
 * other participants loaded, and begins again. Its message and those that must not overtake it wait
 * in a wait queue (node/transactions/entity/wait_queue.c). A client's transaction does this before
 * it runs.
 *
 * A transaction steps aside again only if it has found more participants than the last time. One
 * whose participant is unloaded again, or differs in each run, waits with its locks instead. */
#include "node/transactions/transactions_impl.h"

enum { GATHER_MS = 4 };

#define OUTCOME(name) TROUPE__PEER__PREPARED__OUTCOME__##name

static uint32_t partition_id_of(const struct part *part)
{
    return name_partition(part->hash, part->t->ts->self->partition_bits);
}

static bool is_local(const struct part *part)
{
    return ownership_is_held(part->t->ts->ownership, partition_id_of(part));
}

static bool has_answered(const struct part *part)
{
    return part->place != PART_UNSENT && part->p.state >= PARTICIPANT_AGREED;
}

bool loading__is_needed(const struct part *part)
{
    if (has_answered(part))
        return false;
    return is_local(part) ? !locks_is_loaded(part->t->ts->entities, &part->call, part->hash)
                          : part->is_unloaded;
}

/* ---- deciding ---- */

static bool needs_load(const struct transaction *t)
{
    for (uint32_t i = 1; i < t->parts_n; i++) {
        if (loading__is_needed(t->parts[i]))
            return true;
    }
    return false;
}

static bool is_awaited(const struct transaction *t)
{
    for (uint32_t i = 0; i < t->parts_n; i++) {
        if (t->parts[i]->is_awaited || participant_is_awaited(t->ts->entities, &t->parts[i]->p))
            return true;
    }
    return false;
}

/* A reminder has no message that could wait. */
bool loading__may_step_aside(const struct transaction *t)
{
    return t->origin != FROM_PEER && t->m != NULL && !t->m->detached &&
           t->parts_n > t->m->loaded_parts_n && calls_may_wait(t->ts->calls);
}

/* Without the first entity's lock, later messages may have run already. */
static bool should_step_aside(const struct transaction *t)
{
    const struct participant *first = &t->parts[0]->p;
    return t->refuser == NULL && first->state == PARTICIPANT_AGREED && first->lock != NULL &&
           loading__may_step_aside(t) && is_awaited(t) && needs_load(t);
}

/* ---- stepping aside ---- */

/* Returns false if the message cannot wait in a wait queue. */
static bool hold_aside(struct transaction *t)
{
    t->wait_queue = wait_queue_hold(t->ts->entities, t->m);
    return t->wait_queue != NULL;
}

/* The loads begin when the transaction next advances. */
static void begin_loads(struct transaction *t)
{
    t->is_loading = true;
    t->m->loaded_parts_n = (uint8_t)t->parts_n;
    wait_queue_add(t->ts->entities, t->wait_queue, t->m);
    for (uint32_t i = 0; i < t->parts_n; i++) {
        struct part *part = t->parts[i];
        part->place = part->p.only_loads ? PART_UNSENT : PART_RELEASED;
        part->outcome = 0;
        part->p.state = PARTICIPANT_NEW;
    }
    participant_tell(&t->parts[0]->p, PARTICIPANT_NEW);
}

static void choose_loads(struct transaction *t)
{
    for (uint32_t i = 1; i < t->parts_n; i++)
        t->parts[i]->p.only_loads = !has_answered(t->parts[i]);
}

bool loading__steps_aside(struct transaction *t)
{
    if (!should_step_aside(t) || !hold_aside(t))
        return false;
    choose_loads(t);
    admission__forget(t);
    ending__roll_back(t);
    begin_loads(t);
    return true;
}

bool loading__goes_first(struct transaction *t)
{
    bool waits = wait_queue_is_ahead_of(t->ts->entities, t->m) ||
                 (loading__may_step_aside(t) && needs_load(t));
    if (!waits || !hold_aside(t))
        return false;
    if (!calls_may_wait(t->ts->calls)) {
        message_shed(t->ts->calls, transaction__take_message(t),
                     "too many calls are already waiting: retry later");
        transaction__free(t);
        return true;
    }
    choose_loads(t);
    begin_loads(t);
    return true;
}

/* ---- waiting ---- */

/* An entity that cannot be reached is left to the next attempt. */
static void request_load(struct part *part)
{
    const struct transactions *ts = part->t->ts;
    uint32_t node = is_local(part) ? NODE_NONE : route_owner(ts->router, partition_id_of(part));
    if (is_local(part) && loading__is_needed(part))
        part__run_here(part);
    else if (node != NODE_NONE && ts->self->phase == RUNTIME_SERVING &&
             part->t->origin != FROM_PEER)
        remote__prepare(part, node, false);
    else
        part->place = PART_RELEASED;
}

static bool is_late(const struct part *part)
{
    if (part->place == PART_LOCAL)
        return loading__is_needed(part);
    return part->outcome == OUTCOME(TIMED_OUT) ||
           (part->place == PART_ASKED && !has_answered(part));
}

static void end(struct transaction *t)
{
    if (t->origin == FROM_PEER) {
        served__loaded(t);
        return;
    }
    ending__release(t);
    struct message *m = transaction__take_message(t);
    if (m != NULL)
        m->waits_since_ms = wait_clock_ms(t->ts);
    transaction__free(t);
}

static void time_out(struct transaction *t, const struct part *late)
{
    if (t->origin == FROM_PEER) {
        served__time_out(t);
    } else if (t->m == NULL) {
        end(t);
    } else {
        conflicts__note(t->ts, late);
        ending__abort(t, TROUPE_ABORTED, NOT_STARTED(NODE),
                      "%s did not agree to the transaction within 1 s, because it could not be "
                      "loaded in time. Retry",
                      part__name(late));
    }
}

/* A busy entity finds one participant after the other, and a query for each would cost more than
 * the transaction. So while the entity has other work, loads begin together, every GATHER_MS. */
static bool gathers_loads(struct transaction *t)
{
    struct transactions *ts = t->ts;
    uint64_t next_ns = ts->loads_ns + GATHER_MS * NS_PER_MS;
    bool has_unsent = false;
    for (uint32_t i = 0; i < t->parts_n; i++)
        has_unsent |= t->parts[i]->place == PART_UNSENT;
    if (!has_unsent || t->m == NULL || now_ns(ts) == ts->loads_ns)
        return false;
    if (now_ns(ts) < next_ns && locks_has_other_work(ts->entities, t->m)) {
        wake_at(ts, next_ns);
        return true;
    }
    ts->loads_ns = now_ns(ts);
    return false;
}

void loading__advance(struct transaction *t)
{
    const struct part *late = NULL;
    if (gathers_loads(t))
        return;
    for (uint32_t i = 0; i < t->parts_n; i++) {
        if (t->parts[i]->place == PART_UNSENT)
            request_load(t->parts[i]);
        if (late == NULL && is_late(t->parts[i]))
            late = t->parts[i];
    }
    if (late == NULL)
        end(t);
    else if (now_ns(t->ts) >= t->until_ns)
        time_out(t, late);
}
