/* The mailbox of an entity that takes part in transactions: which messages may run on top of a
 * batch, and where the calls of transactions wait. */
#include "node/maps/tables_out.h"
#include "node/ops/entity/purge.h"
#include "node/plans/entity/backlog.h"
#include "node/plans/entity/planning.h"
#include "node/transactions/entity/locks_impl.h"
#include "node/workers/entity/invocation.h"

/* A mailbox can hold 65,535 messages. Only a restart looks at all of them, and only if one may be
 * an ask (let_rivals_pass). */
enum {
    RECENT_MAX = 256,        /* of the latest messages, which may be asks of a new lock's holder */
    PASSED_READERS_MAX = 64, /* more of them end the batch */
};

static struct message *message_at(const struct list *link)
{
    return LIST_ENTRY((uintptr_t)link, struct message, link);
}

/* Returns whether a handler of the kind would get the message as a call. */
static bool is_own_call(const struct message *m)
{
    return !method_is_built_in(m->method) &&
           (m->type == MESSAGE_REQUEST || m->type == MESSAGE_CALL ||
            (m->type == MESSAGE_CAST && !m->sent));
}

static unsigned flags_of(const struct entities *es, const struct message *m)
{
    return is_own_call(m) ? es->kinds->all[m->kind].def->methods[m->method].flags : 0;
}

bool locks__is_transaction(const struct entities *es, const struct message *m)
{
    return m->transaction != 0 || (flags_of(es, m) & TROUPE_METHOD_TRANSACTION) != 0 ||
           (m->type == MESSAGE_REQUEST && m->method == METHOD_TRANSACTION);
}

bool locks__is_for_tables(const struct entities *es, const struct message *m)
{
    return es->kinds->all[m->kind].map != 0 && is_own_call(m) &&
           (m->transaction & ~(MESSAGE_ALONE | MESSAGE_APART)) == 0 &&
           (flags_of(es, m) & TROUPE_METHOD_TRANSACTION) == 0;
}

bool locks__may_be_transaction(const struct entities *es, const struct message *m)
{
    return locks__is_transaction(es, m) ||
           (is_own_call(m) &&
            (es->kinds->all[m->kind].uses_also[m->method] || tables_out__may_transact(es, m)));
}

/* The asks of a participant have its transaction's identity as their chain. */
bool locks__is_circle(const struct entity *e, const struct message *m)
{
    const struct participant *holder = e->in_transaction ? e->extra->locks->lock->holder : NULL;
    return holder != NULL && !holder->is_reader && m->type == MESSAGE_REQUEST &&
           m->request->rpc->chain == holder->identity;
}

void locks__refuse_circles(struct entities *es, struct entity *e)
{
    struct list *l = e->mailbox.prev;
    mailbox__reset_asks(e, e->mailbox_n > RECENT_MAX);
    for (uint32_t n = 0; n < RECENT_MAX && l != &e->mailbox; n++) {
        struct message *m = message_at(l);
        l = l->prev;
        if (locks__is_circle(e, m))
            mailbox__refuse_circle(es, e, m);
        else
            mailbox__note_ask(e, m);
    }
}

/* ---- joining a batch ---- */

static bool is_duplicate(const struct entities *es, const struct entity *e, const struct message *m)
{
    if (m->sent)
        return receiving__has_answer(es, entity__plans(e), m);
    if (m->type != MESSAGE_REQUEST || !message_bears_id(m))
        return false;
    return method_is_built_in(m->method) ? dedup_call__knows(es, e, e->dedup, m)
                                         : dedup_call__has_answer(es, e, m);
}

/* A duplicate waits for the commit: its answer would depend on an undecided change. */
static bool may_join(const struct entities *es, const struct entity_lock *lock,
                     const struct message *m)
{
    const struct participant *p = message_participant(m);
    if (p != NULL)
        return !p->alone && (lock->access == LOCK_OPEN || p->in_batch);
    /* A worker's result shows whether a read can be rolled back. A handler in C might defer. */
    bool reads =
        es->kinds->all[m->kind].worker != NULL && (flags_of(es, m) & TROUPE_METHOD_READ) != 0;
    return lock->access == LOCK_OPEN && (m->transaction & MESSAGE_ALONE) == 0 &&
           (reads || locks__may_be_transaction(es, m)) && !is_duplicate(es, lock->e, m);
}

/* A map's constraints must see the rows of each transaction, not only those of the last one. */
static bool admits(const struct entities *es, const struct entity *e, const struct list *link)
{
    const struct entity_lock *lock = entity__lock(e);
    if (lock == NULL || lock->holder != NULL || lock->batch == NULL ||
        lock->access == LOCK_SEALED || link == &e->mailbox)
        return false;
    if (lock->stops || e->extra->after_lock != 0 || e->due || e->owes ||
        es->kinds->all[e->kind].map != 0 || invocations__has_chores(es, e) ||
        (entity__stops(es, e, INPUT_JOIN) & ~WAITS_TURN) != 0)
        return false;
    return backlog__admits(es, e, message_at(link)) && may_join(es, lock, message_at(link));
}

bool locks__admits_next(const struct entities *es, const struct entity *e)
{
    return admits(es, e, e->mailbox.next);
}

/* ---- order ---- */

static struct participant *participant_at(const struct list *link)
{
    return LIST_ENTRY((uintptr_t)link, struct participant, queued);
}

static struct list *participants_of(const struct entity *e)
{
    return e->extra == NULL || e->extra->locks == NULL ? NULL : &e->extra->locks->participants;
}

static bool is_waiting(const struct entity *e, const struct participant *p)
{
    return p->letter->m.mailbox_n == &e->mailbox_n;
}

/* Returns the last call of a participant in the mailbox, or NULL. */
static struct message *last_participant(const struct entity *e)
{
    struct list *all = participants_of(e);
    while (all != NULL && !list_is_empty(all)) {
        struct participant *p = participant_at(all->prev);
        if (is_waiting(e, p))
            return &p->letter->m;
        list_remove(&p->queued);
    }
    return NULL;
}

void locks__note_first(struct entity *e, const struct message *m)
{
    struct participant *p = message_participant(m);
    if (p == NULL || locks__of(e) == NULL)
        return;
    list_remove(&p->queued);
    list_push(e->extra->locks->participants.next, &p->queued);
}

bool locks__has_waiting_writer(const struct entity *e)
{
    const struct list *all = &e->extra->locks->participants;
    for (const struct list *l = all->next; l != all; l = l->next) {
        if (!participant_at(l)->is_reader && is_waiting(e, participant_at(l)))
            return true;
    }
    return false;
}

/* Returns the link behind the messages that must stay first: those at a worker, and the calls of
 * participants, of which `last` is the last one or NULL. */
static struct list *behind_participants(const struct entities *es, struct entity *e,
                                        const struct message *last)
{
    return last == NULL || invocations__has_sent(es, e, last) ? invocations__first_unsent(es, e)
                                                              : last->link.next;
}

/* A reader is overtaken during one lock only, so that it cannot starve. */
static bool may_be_passed(const struct entity_lock *lock, const struct message *m)
{
    const struct participant *p = message_participant(m);
    return p != NULL && p->is_reader && p->alone &&
           (p->passed_ns == 0 || p->passed_ns == lock->since_ns);
}

/* A restarted transaction must not overtake the reader to which it has given way. */
static bool may_have_restarted(const struct message *m)
{
    const struct participant *p = message_participant(m);
    return p != NULL ? p->again : m->restarts_n > 0;
}

/* Otherwise each reader would end the batch, and the entity would need a commit per transaction. */
void locks__pass_readers(const struct entities *es, const struct entity_lock *lock)
{
    struct list *mailbox = &lock->e->mailbox, *first = mailbox->next, *l = first;
    for (uint32_t n = 0; l != mailbox && may_be_passed(lock, message_at(l)); l = l->next) {
        if (++n > PASSED_READERS_MAX)
            return;
    }
    if (l == first || !admits(es, lock->e, l) || may_have_restarted(message_at(l)) ||
        invocations__has_sent(es, lock->e, message_at(first)))
        return;
    for (struct list *reader = first; reader != l; reader = reader->next)
        message_participant(message_at(reader))->passed_ns = lock->since_ns;
    mailbox__move_before(message_at(l), first);
    locks__note_first(lock->e, message_at(l));
}

/* A participant's call overtakes other messages, because its transaction holds locks elsewhere.
 * Between two such calls one other message runs, so that those cannot starve. */
void locks__queued(struct entities *es, struct entity *e, struct message *m)
{
    struct entity_lock *lock = entity__lock(e);
    if (lock != NULL) {
        lock__count_waiter(es, m);
        lock__count_waits(es, lock, e->mailbox_n - 1U);
        locks__pass_readers(es, lock);
    }
    struct participant *p = message_participant(m);
    bool has_passed_readers = e->mailbox.prev != &m->link;
    if (p == NULL || has_passed_readers || locks__of(e) == NULL)
        return;
    list_remove(&p->queued);
    const struct message *last = last_participant(e);
    list_push(&e->extra->locks->participants, &p->queued);
    if (e->phase != ENTITY_ACTIVE || e->table_backed)
        return;
    bool follows =
        last != NULL || (lock != NULL && (lock->holder == NULL || !lock->holder->is_first));
    struct list *at = behind_participants(es, e, last);
    if (follows && at != &m->link && at != &e->mailbox)
        at = at->next;
    if (at != &e->mailbox)
        mailbox__move_before(m, at);
}

/* Moves the calls in front of `m` for which its transaction may have given way. An `ask` stays
 * behind casts and sends, which may be from the same entity. */
static void let_rivals_pass(const struct entities *es, struct entity *e, struct message *m)
{
    const struct message *last = last_participant(e);
    bool asks_pass = e->was_asked, has_more = last != NULL && !invocations__has_sent(es, e, last);
    for (struct list *l = m->link.next, *next; l != &e->mailbox && (has_more || asks_pass);
         l = next) {
        next = l->next;
        struct message *other = message_at(l);
        has_more &= other != last;
        asks_pass &= other->type != MESSAGE_CAST && !other->sent;
        if (message_participant(other) != NULL || (asks_pass && message_is_ask(other)))
            mailbox__move_before(other, &m->link);
    }
}

void locks__put_first(struct entities *es, struct entity *e, struct list *messages)
{
    struct list *rest = invocations__first_unsent(es, e), *first = NULL;
    while (!list_is_empty(messages)) {
        struct message *m = message_at(messages->next);
        message_unlink(es->calls, m);
        if ((e->purged && purge__refuses(es, e, m)) || !mailbox__push(es, e, m))
            continue;
        mailbox__move_before(m, rest);
        first = first == NULL ? &m->link : first;
        mailbox__note_ask(e, m);
    }
    const struct list *all = first == NULL ? NULL : participants_of(e);
    for (const struct list *l = all == NULL ? NULL : all->next; l != all; l = l->next) {
        struct participant *p = participant_at(l);
        if (is_waiting(e, p) && !invocations__has_sent(es, e, &p->letter->m))
            mailbox__move_before(&p->letter->m, first);
    }
    if (!runqueue__wait(es, e))
        mailbox__return(es, e);
}

void locks_restart(struct entities *es, struct message *m)
{
    if (locks__is_for_tables(es, m)) /* the next run decides again whether it is a transaction */
        m->transaction = 0;
    if (wait_queue__takes_restart(es, m))
        return;
    struct entity *e =
        table_find(&es->partitions[m->partition_id], m->hash, m->kind, message_id(m));
    /* If the partition waits, the entity's next turn returns the whole mailbox, in order. */
    if (e == NULL || e->phase != ENTITY_ACTIVE || es->self->phase >= RUNTIME_STOPPING) {
        mailbox__reroute_one(es, m);
        return;
    }
    struct list *first = invocations__first_unsent(es, e);
    if (!mailbox__push(es, e, m))
        return;
    if (first != &e->mailbox)
        mailbox__move_before(m, first);
    mailbox__note_ask(e, m);
    let_rivals_pass(es, e, m);
    if (!runqueue__wait(es, e))
        mailbox__return(es, e);
}

const char *locks_holder(const struct message *m)
{
    if (m->mailbox_n == NULL)
        return NULL;
    const struct entity_lock *lock =
        entity__lock(LIST_ENTRY(m->mailbox_n, struct entity, mailbox_n));
    return lock == NULL ? NULL : lock->coordinator;
}
