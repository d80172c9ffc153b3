/* See transactions.h. */
#include "tools/sim/mutants/transactions.h"

#include "node/entities/dedup/trial.h"
#include "node/plans/entity/planning.h"
#include "node/trail/entity/trail.h"
#include "node/transactions/entity/locks_impl.h"
#include "node/transactions/transactions_impl.h"
#include "tools/sim/wrap.h"

static enum mutant is;

void mutant_transactions_open(enum mutant mutant)
{
    is = mutant;
}

/* ---- doubts ---- */

/* A batch without members is that of a participant. */
WRAP(void, doubt__begin, (struct transactions * ts, struct transaction_batch *b))
{
    if (is == (b->members_n == 0 ? MUTANT_LOCK_EXPIRES : MUTANT_DOUBT_IS_NO))
        batch__abort(ts, b, TROUPE_ABORTED, NOT_STARTED(NODE), "the commit has failed");
    else
        __real_doubt__begin(ts, b);
}

WRAP(bool, lock_take_old_row,
     (struct entities * es, struct entity_lock *lock, struct arena *arena, struct store_row *row))
{
    bool taken = __real_lock_take_old_row(es, lock, arena, row);
    if (is == MUTANT_RESOLVE_SAME_VERSION)
        row->version = lock->given_version;
    return taken;
}

WRAP(void, lock_roll_back, (struct entities * es, struct entity_lock *lock))
{
    if (is == MUTANT_VERSION_REUSED)
        lock->given_version = 0;
    __real_lock_roll_back(es, lock);
}

/* ---- commits ---- */

WRAP(void, batch__seal, (struct transactions * ts, struct transaction_batch *b))
{
    for (struct list *l = b->members.next; is == MUTANT_ANSWER_EARLY && l != &b->members;
         l = l->next) {
        struct transaction *t = transaction_at(l);
        if (t->m != NULL && t->error.status == TROUPE_OK)
            locks_answer(ts->entities, transaction__take_message(t), t->reply, 0, true);
    }
    __real_batch__seal(ts, b);
}

WRAP(enum troupe_status, lock_take_row,
     (struct entities * es, struct entity_lock *lock, struct arena *arena, struct store_row *row,
      char *why, size_t why_bytes))
{
    if (is == MUTANT_TRAIL_UNDECIDED && es->trailing != NULL && trail__changed(es, lock->e)) {
        lock->e->undecided = false;
        trail__write_now(es, lock->e);
        lock->e->undecided = true;
    }
    return __real_lock_take_row(es, lock, arena, row, why, why_bytes);
}

/* ---- conflicts ---- */

WRAP(const struct part *, conflicts__find, (struct transaction * t))
{
    return is == MUTANT_YOUNGER_WAITS ? NULL : __real_conflicts__find(t);
}

static void fire_timer(struct entities *es, struct entity *e)
{
    if (e == NULL || !e->due || es->kinds->all[e->kind].worker != NULL || entity__plans(e) != NULL)
        return;
    e->in_transaction = false;
    entity__wake_in_turn(es, e);
    e->in_transaction = true;
}

WRAP(bool, batch__review, (struct transactions * ts, struct transaction_batch *b, bool may_send))
{
    for (struct list *l = b->locks.next; l != &b->locks; l = l->next) {
        const struct entity_lock *lock = lock_at(l);
        may_send &= is != MUTANT_BATCH_WAITS || lock->holder == NULL;
        if (is == MUTANT_TIMER_IN_BATCH && lock->holder == NULL && lock_has_change(lock))
            fire_timer(ts->entities, lock->e);
    }
    return __real_batch__review(ts, b, may_send);
}

/* The last participant of a transaction needs no lock if it only reads. */
WRAP(void, remote__prepare, (struct part * part, uint32_t node, bool last))
{
    bool reads = troupe_bytes_equal(part->call.method, troupe_bytes_of("look"));
    __real_remote__prepare(part, node, last || (is == MUTANT_READ_UNLOCKED && reads));
}

/* ---- rollbacks ---- */

WRAP(void, dedup_trial__end, (struct entity * e, struct dedup *before))
{
    if (is == MUTANT_ROLLBACK_KEEPS_IDS && e->undecided)
        dedup_free(before);
    else
        __real_dedup_trial__end(e, before);
}

WRAP(int, undo__effects, (const struct undo *u, struct troupe_ctx *ctx))
{
    if (is != MUTANT_ROLLBACK_KEEPS_TIMERS)
        return __real_undo__effects(u, ctx);
    struct undo now, mixed = *u;
    struct arena arena;
    arena_init(&arena, 0, 0);
    if (undo__begin(&now, ctx, &arena, false) == 0) {
        mixed.timers = now.timers;
        mixed.timers_n = now.timers_n;
    }
    int rc = __real_undo__effects(&mixed, ctx);
    arena_close(&arena);
    return rc;
}

WRAP(void, savepoint__merge, (struct entity_lock * lock))
{
    if (is == MUTANT_BATCH_FORGETS_BASE && lock->base != NULL)
        savepoint__drop(lock, &lock->base);
    __real_savepoint__merge(lock);
}
