/* An entity's lock, from the first participant to the commit or rollback. See locks.h. */
#include <stdio.h>
#include <stdlib.h>

#include "common/base/utf8.h"
#include "node/collections/entity/entries_read.h"
#include "node/entities/persist/check.h"
#include "node/plans/entity/backlog.h"
#include "node/plans/entity/planning.h"
#include "node/tasks/tasks_impl.h"
#include "node/trail/entity/trail.h"
#include "node/transactions/entity/locks_impl.h"
#include "node/workers/entity/invocation.h"

/* ---- beginning ---- */

bool lock__count_waiter(struct entities *es, struct message *m)
{
    bool is_new = !m->met_lock;
    m->met_lock = true;
    es->locks->waits_n += is_new;
    return is_new;
}

/* Counts the messages that came while the entity had no lock. They are at the mailbox's ends. */
static void count_earlier_waiters(struct entities *es, struct list *mailbox)
{
    struct list *l = mailbox->prev;
    while (l != mailbox && lock__count_waiter(es, LIST_ENTRY(l, struct message, link)))
        l = l->prev;
    l = mailbox->next;
    while (l != mailbox && lock__count_waiter(es, LIST_ENTRY(l, struct message, link)))
        l = l->next;
}

static struct entity_lock *lock_new(struct entities *es, struct entity *e)
{
    struct entity_lock *lock = locks__of(e) == NULL ? NULL : calloc(1, sizeof *lock);
    if (lock == NULL)
        return NULL;
    list_init(&lock->batch_link);
    list_init(&lock->link);
    list_push(&es->locks->all, &lock->link);
    lock->e = e;
    lock->partition_id = entity__partition_id(es, e);
    lock->since_ns = lock->idle_ns = lock->counted_ns = es->fx->now.mono_ns;
    lock->losses_n = es->ownership->losses_n;
    lock->timeline_ns = es->self->timeline_ns;
    e->extra->locks->lock = lock;
    entity__begin_lock(e);
    es->locks->locked_n++;
    count_earlier_waiters(es, &e->mailbox);
    return lock;
}

void lock__count_waits(struct entities *es, struct entity_lock *lock, uint32_t waiting_n)
{
    es->locks->wait_ns += waiting_n * (es->fx->now.mono_ns - lock->counted_ns);
    lock->counted_ns = es->fx->now.mono_ns;
}

bool lock__acquire(struct entities *es, struct entity *e, struct participant *p)
{
    struct entity_lock *lock = e->in_transaction ? e->extra->locks->lock : lock_new(es, e);
    if (lock == NULL)
        return false;
    INVARIANT(lock->holder == NULL && (lock->batch == NULL || lock->access != LOCK_SEALED));
    lock__count_waits(es, lock, e->mailbox_n + 1U);
    lock->holder = p;
    p->lock = lock;
    p->locked_ns = es->fx->now.mono_ns;
    size_t len = utf8_cut(troupe_bytes_of(p->coordinator), sizeof lock->coordinator - 1);
    memcpy(lock->coordinator, p->coordinator, len);
    lock->coordinator[len] = '\0';
    entity__use(es, e);
    return true;
}

/* ---- state ---- */

bool lock_has_entity(const struct entity_lock *lock)
{
    return lock->e != NULL;
}

bool lock__is_served(const struct entities *es, uint32_t partition_id, uint64_t losses_n,
                     uint64_t timeline_ns)
{
    return (partition__waits(es, partition_id) & WAIT_LEASE) == 0 &&
           es->ownership->entries[partition_id].lost <= losses_n &&
           es->self->timeline_ns == timeline_ns;
}

bool lock_is_intact(const struct entities *es, const struct entity_lock *lock)
{
    return lock->e != NULL &&
           lock__is_served(es, lock->partition_id, lock->losses_n, lock->timeline_ns);
}

bool lock_has_change(const struct entity_lock *lock)
{
    return lock->e != NULL && lock->e->undecided;
}

bool lock_awaits_save(const struct entity_lock *lock)
{
    return lock_has_change(lock) && lock->e->saving != 0;
}

size_t lock_row_bytes(const struct entity_lock *lock)
{
    return lock_has_change(lock) ? lock->e->state_bytes : 0;
}

bool lock_expects_more(const struct entities *es, const struct entity_lock *lock)
{
    return lock->e != NULL && locks__admits_next(es, lock->e);
}

void lock_offer(struct entities *es, const struct entity_lock *lock)
{
    if (lock->e != NULL)
        locks__pass_readers(es, lock);
    if (lock_expects_more(es, lock))
        (void)runqueue__wait(es, lock->e); /* without memory, the end of the lock tries again */
}

/* ---- ending ---- */

/* Takes the lock off its entity. Returns the work that has waited for that, as bits of enum
 * after_lock. */
static unsigned detach(struct entities *es, struct entity_lock *lock)
{
    struct entity *e = lock->e;
    lock__count_waits(es, lock, e->mailbox_n);
    list_remove(&lock->link);
    es->locks->locked_n--;
    e->extra->locks->lock = NULL;
    lock->e = NULL;
    return entity__end_lock(e);
}

void lock__lose(struct entities *es, struct entity *e)
{
    struct entity_lock *lock = e->extra->locks->lock;
    struct participant *p = lock->holder;
    savepoint__abandon(lock);
    detach(es, lock);
    if (p != NULL)
        participant_tell(p, p->state == PARTICIPANT_REFUSED ? PARTICIPANT_REFUSED
                                                            : PARTICIPANT_UNAVAILABLE);
}

void lock__queue_save(struct entities *es, struct entity *e)
{
    bool is_urgent = e->durable > e->saved;
    if (entity__is_clean(e) || e->undecided ||
        (e->queue != QUEUE_NONE && (!is_urgent || e->queue == QUEUE_DURABLE)))
        return;
    save__enqueue(es, e);
    save__want_soon(es, e); /* a save has skipped the entity */
}

/* Does what had to wait for the transaction's outcome. */
static void catch_up_store(struct entities *es, struct entity *e, unsigned after)
{
    if ((after & AFTER_LOCK_FAILOVER) != 0)
        entity__failed_over(es, e);
    if ((after & AFTER_LOCK_CHECK) != 0)
        save__check(es, e);
    if ((after & AFTER_LOCK_RECORD) != 0 && !entity__is_clean(e))
        trail__renew(es, e);
    lock__queue_save(es, e);
}

/* Tasks and reads go first: a hot entity is locked again by the end of this turn. */
static void resume(struct entities *es, struct entity *e)
{
    char outer[TRACE_BYTES];
    trace__suspend(es->fx, outer);
    planning__unlocked(es, e);
    tasks__unlocked(es, e);
    backlog__review(es, e);
    if (es->entries != NULL)
        entries__resume_reads(es, e);
    trace__resume(es->fx, outer);
    timers__rearm(es, e);
    if ((e->due || !list_is_empty(&e->mailbox)) && !runqueue__wait(es, e))
        mailbox__return(es, e);
}

static void end(struct entities *es, struct entity_lock *lock, struct store_row *committed)
{
    INVARIANT(lock->holder == NULL && lock->base == NULL && lock->top == NULL);
    struct entity *e = lock->e;
    unsigned after = e == NULL ? 0 : detach(es, lock);
    after |= (lock->stops ? AFTER_LOCK_STOP : 0) | (lock->wants_check ? AFTER_LOCK_CHECK : 0);
    list_remove(&lock->batch_link);
    free(lock);
    if (e == NULL)
        return;
    if (committed != NULL)
        save__committed(es, e, committed);
    if (e->phase != ENTITY_ACTIVE) /* the keys that its tables assigned have crashed it */
        return;
    catch_up_store(es, e, after);
    if ((after & AFTER_LOCK_STOP) != 0)
        entity__stop_soon(es, e);
    else
        resume(es, e);
}

/* A version that has left memory is never used for another state. */
static void skip_given_versions(struct entities *es, const struct entity_lock *lock)
{
    if (lock->e != NULL && lock->given_version != 0)
        versions__skip_lost(es, lock->e);
}

void lock_commit(struct entities *es, struct entity_lock *lock, struct store_row *row)
{
    INVARIANT(lock->e == NULL || (row != NULL) == lock->e->undecided);
    savepoint__drop(lock, &lock->base);
    if (lock->gave_old_row)
        skip_given_versions(es, lock);
    lock->wants_check |= row != NULL && lock->maps_changes_n != es->kinds->maps_changes_n;
    end(es, lock, row);
}

void lock_roll_back(struct entities *es, struct entity_lock *lock)
{
    if (lock->given_version != 0)
        versions__lose(es, lock->partition_id, es->ownership->entries[lock->partition_id].kept,
                       lock->given_version);
    if (lock->base != NULL) {
        struct troupe_ctx ctx;
        context__open(&ctx, es, lock->e, NULL);
        savepoint__roll_back(lock, &lock->base, &ctx);
    }
    skip_given_versions(es, lock);
    if (lock->gave_old_row && lock->e != NULL) { /* memory must not fall behind the store */
        planning__unsave(lock->e);
        entity__note_given(lock->e, 0);
        save__changed(es, lock->e, true);
    }
    end(es, lock, NULL);
}

/* ---- the node ---- */

void locks_advance_workers(struct entities *es)
{
    invocations__flush(es);
}

void locks_advance_turns(struct entities *es)
{
    runqueue__go_on(es);
}

void locks_stats(const struct entities *es, struct transaction_figures *figures)
{
    const struct list *all = &es->locks->all;
    figures->waits = es->locks->waits_n;
    figures->wait_us = es->locks->wait_ns / 1000;
    figures->locked = es->locks->locked_n;
    for (const struct list *l = all->next; l != all; l = l->next) {
        const struct entity_lock *lock = LIST_ENTRY((uintptr_t)l, struct entity_lock, link);
        uint64_t ms = (es->fx->now.mono_ns - lock->idle_ns) / NS_PER_MS;
        figures->waiting += lock->e->mailbox_n;
        /* An entity of a lost partition blocks nobody: its calls go to the next owner. */
        if (ms > figures->lock_ms && ownership_is_held(es->ownership, lock->partition_id))
            figures->lock_ms = ms;
    }
}

bool locks_describe(const struct entity *e, struct lock_description *d)
{
    const struct entity_lock *lock = entity__lock(e);
    if (lock == NULL)
        return false;
    *d = (struct lock_description){.coordinator = lock->coordinator, .since_ns = lock->since_ns};
    if (lock->in_doubt)
        d->phase = "in doubt, asking the database";
    else if (lock->holder == NULL)
        d->phase = "waiting for the commit";
    else if (lock->given_version != 0)
        d->phase = "waiting for the coordinator's decision";
    else
        d->phase = "waiting for other participants";
    return true;
}

/* An entity with an undecided change is in no queue. One whose transaction has waited in line has
 * no earlier change to save. */
bool locks__hide_change(const struct entities *es, uint64_t since_ns)
{
    for (struct list *l = es->locks->all.next; l != &es->locks->all; l = l->next) {
        const struct entity_lock *lock = LIST_ENTRY(l, struct entity_lock, link);
        bool has_waited = lock->idle_ns > lock->since_ns;
        if (lock->e->undecided && lock->e->dirty_ns <= since_ns && !has_waited)
            return true;
    }
    return false;
}

void locks_note_purge(struct entity *e)
{
    entity__lock(e)->delays_purge = true;
}
