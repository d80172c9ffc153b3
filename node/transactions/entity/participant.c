/* Participants, before and after their callback. See locks.h. */
#include <stdio.h>

#include "node/plans/entity/planning.h"
#include "node/transactions/entity/locks_impl.h"
#include "node/workers/entity/invocation.h"

/* ---- news ---- */

void participant_init(struct participant *p, struct entities *es, struct arena *arena)
{
    p->arena = arena;
    p->locks = es->locks;
    list_init(&p->news);
}

void participant_tell(struct participant *p, enum participant_state state)
{
    p->state = (uint8_t)state;
    list_remove(&p->news);
    list_push(&p->locks->news, &p->news);
}

struct participant *participant_take_news(struct entities *es)
{
    struct list *node = list_pop(&es->locks->news);
    return node == NULL ? NULL : LIST_ENTRY(node, struct participant, news);
}

void participant_fail(struct participant *p, enum participant_state state, struct rpc_error error)
{
    p->error = error_copy(p->arena, error);
    participant_tell(p, state);
}

/* ---- the call ---- */

/* The node has refused or dropped the letter before the handler ran. */
static void letter_ended(struct letter *l, struct rpc_error error)
{
    struct participant *p = LIST_ENTRY(l->owner, struct participant, owner);
    l->owner = NULL;
    p->letter = NULL;
    list_remove(&p->queued);
    bool is_refusal = error.status != TROUPE_OK && error.status != TROUPE_UNKNOWN;
    participant_fail(p, is_refusal ? PARTICIPANT_REFUSED : PARTICIPANT_UNAVAILABLE, error);
}

struct letter *participant__letter(struct entities *es, struct participant *p,
                                   const struct rpc_call *call)
{
    const struct kind *k = kinds_named(es->kinds, call->kind);
    struct letter *l = letter_new_for(es->calls, MESSAGE_CALL, (uint8_t)(k - es->kinds->all),
                                      (uint16_t)kind_method(k, call->method),
                                      name_hash(call->kind, call->id), call->id, call->payload,
                                      troupe_bytes(NULL, 0), call->behalf, call->sender_name);
    if (l == NULL) {
        participant_fail(p, PARTICIPANT_REFUSED,
                         node_error(TROUPE_RESOURCE_EXHAUSTED, "the node is out of memory"));
        return NULL;
    }
    if (call->trace.len > 0) /* or else the transaction's trace applies */
        letter_set_trace(l, call->trace);
    l->m.transaction = MESSAGE_PARTICIPATES | (p->is_direct ? MESSAGE_DIRECT : 0);
    l->m.denied_if_write = p->must_read; /* a reload can change the method meanwhile */
    l->m.access = p->access & (ACCESS_BYPASS | ACCESS_NEEDS_POLICY);
    l->caller_hash = p->identity;
    l->again = p->again;
    l->owner = &p->owner;
    p->owner.ended = letter_ended;
    p->letter = l;
    list_init(&p->queued);
    p->state = PARTICIPANT_WAITING;
    return l;
}

/* A call to an unknown kind is refused without a load. */
bool locks_is_loaded(const struct entities *es, const struct rpc_call *call, uint64_t hash)
{
    const struct kind *k = kinds_named(es->kinds, call->kind);
    if (k == NULL)
        return true;
    const struct table *table = &es->partitions[name_partition(hash, es->self->partition_bits)];
    const struct entity *e = table_find(table, hash, (uint8_t)(k - es->kinds->all), call->id);
    return e != NULL && e->phase == ENTITY_ACTIVE && !e->partial;
}

void participant_call(struct entities *es, struct participant *p, const struct rpc_call *call)
{
    struct letter *l = participant__letter(es, p, call);
    if (l != NULL)
        entities_deliver(es, &l->m);
}

void participant__drop_letter(struct entities *es, struct participant *p)
{
    if (p->letter == NULL)
        return;
    message_unlink(es->calls, &p->letter->m);
    p->letter->owner = NULL;
    letter_free(p->letter);
    list_remove(&p->queued);
    p->letter = NULL;
}

uint64_t participant__started_ns(const struct entities *es, const struct message *m)
{
    uint64_t now_ns = es->fx->now.mono_ns;
    return m == NULL || m->starts_n == 0 ? now_ns : message_time_ns(m->started_at, now_ns);
}

static struct entity *target(const struct entities *es, const struct participant *p)
{
    const struct letter *l = p->letter;
    if (l == NULL || l->m.mailbox_n == NULL)
        return NULL;
    return LIST_ENTRY(l->m.mailbox_n, struct entity, mailbox_n);
}

bool participant_is_running(const struct entities *es, const struct participant *p)
{
    const struct entity *e = target(es, p);
    if (e == NULL || e->phase != ENTITY_ACTIVE || p->letter->m.starts_n != 1)
        return false;
    const struct worker_entity *a = e->state; /* only a worker starts a call that stays queued */
    return a->invocation.calls_n == 1 && invocations__is_in_invocation(a, &p->letter->m) &&
           invocation_is_running(&a->invocation);
}

uint64_t participant_started_ns(const struct entities *es, const struct participant *p)
{
    return p->letter != NULL && p->letter->m.starts_n > 0
               ? participant__started_ns(es, &p->letter->m)
               : p->started_ns;
}

const struct entity_lock *participant_blocker(const struct entities *es,
                                              const struct participant *p)
{
    const struct entity *e = target(es, p);
    if (e == NULL || (e->mailbox.next == &p->letter->m.link && locks__admits_next(es, e)))
        return NULL;
    return entity__lock(e);
}

bool participant_awaits_ask(const struct entities *es, const struct participant *p,
                            struct awaited_ask *ask)
{
    const struct entity *e = target(es, p);
    const struct worker_entity *a = e == NULL ? NULL : invocations__worker_entity(es, e);
    if (a == NULL || a->questions_n == 0)
        return false;
    *ask = (struct awaited_ask){a->asks_ns, a->asks_hash, a->participates_in == p->identity};
    return true;
}

/* ---- after the callback ---- */

bool participant_has_written(const struct participant *p)
{
    return p->lock != NULL && p->lock->top != NULL;
}

static struct entity *entity_of(const struct entities *es, const struct participant *p)
{
    return p->lock != NULL ? p->lock->e : reader__entity(es, p);
}

bool participant_is_intact(const struct entities *es, const struct participant *p)
{
    return p->lock != NULL ? lock_is_intact(es, p->lock) : reader__entity(es, p) != NULL;
}

static bool plans_await_lock(const struct entity *e)
{
    const struct plans *plans = entity__plans(e);
    return plans != NULL &&
           (!list_is_empty(&plans->blocked) || !list_is_empty(&e->extra->planning->notices) ||
            !list_is_empty(&e->extra->planning->reports));
}

/* No save takes an entity that has an undecided change. */
static bool save_awaits_lock(const struct entity_lock *lock)
{
    return lock->top != NULL && lock->top->recorded.version > lock->e->saved;
}

bool participant_delays_nothing(const struct entities *es, const struct participant *p)
{
    const struct entity_lock *lock = p->lock;
    if (p->state != PARTICIPANT_AGREED || p->is_reader || lock == NULL || lock->batch != NULL ||
        lock->delays_purge || !lock_is_intact(es, lock))
        return false;
    const struct entity *e = lock->e;
    return es->self->phase == RUNTIME_SERVING && partition__waits(es, lock->partition_id) == 0 &&
           entity__pending(e, PENDING_MAILBOX | PENDING_CALLS | PENDING_DEFERRED) == 0 &&
           !timers__have_due(es, e) && !e->table_backed && e->extra->after_lock == 0 &&
           !save_awaits_lock(lock) && !plans_await_lock(e);
}

bool participant_is_awaited(const struct entities *es, const struct participant *p)
{
    const struct entity *e = p->lock == NULL ? NULL : p->lock->e;
    return e != NULL && (p->lock->batch != NULL || e->mailbox_n > 0 || timers__have_due(es, e));
}

bool participant_is_saved(const struct entities *es, const struct participant *p)
{
    const struct entity *e = entity_of(es, p);
    return e != NULL && p->version <= e->saved;
}

bool participant_has_safe_state(struct entities *es, const struct participant *p, bool durable)
{
    struct entity *e = entity_of(es, p);
    if (e == NULL || (e->undecided && p->lock != NULL)) /* the commit of its batch has the state */
        return true;
    uint64_t needed = durable ? p->version : e->durable < p->version ? e->durable : p->version;
    if (needed <= e->saved)
        return true;
    if (e->durable < needed && !e->undecided)
        save__requeue_durable(es, e);
    return false;
}

int participant_remember(struct entities *es, struct participant *p, struct message *m,
                         struct troupe_bytes reply)
{
    struct entity_lock *lock = p->lock;
    struct entity *e = lock->e;
    struct troupe_ctx ctx;
    if (e->table_backed)
        return TROUPE_EINVAL;
    if (message_bears_id(m) && dedup_call__knows(es, e, e->dedup, m))
        return TROUPE_EBUSY;
    context__open(&ctx, es, e, m);
    bool changed = lock->top != NULL, ready = changed || savepoint__push(lock, &ctx, true);
    ctx.payload = reply;
    if (ready && message_bears_id(m))
        dedup_call__remember(&ctx, TROUPE_DURABLE);
    if (ready && !changed)
        save__changed(es, e, true);
    p->version = e->version;
    context__close(&ctx);
    return ready ? 0 : TROUPE_ENOMEM;
}

void participant__undo(struct participant *p, struct troupe_ctx *ctx)
{
    struct entity_lock *lock = p->lock;
    savepoint__roll_back(lock, &lock->top, ctx);
    if (lock->e == NULL)
        return;
    p->version = lock->e->version;
    lock__queue_save(ctx->es, lock->e);
}

void participant_undo(struct entities *es, struct participant *p)
{
    struct troupe_ctx ctx;
    if (!participant_has_written(p))
        return;
    context__open(&ctx, es, p->lock->e, NULL);
    participant__undo(p, &ctx);
}

struct entity_lock *participant_hand_over(struct entities *es, struct participant *p)
{
    struct entity_lock *lock = p->lock;
    INVARIANT(p->letter == NULL && lock->holder == p);
    reader__unlocks(es, p);
    if (lock->top != NULL)
        savepoint__merge(lock);
    list_remove(&p->news);
    lock->holder = NULL;
    p->lock = NULL;
    return lock;
}

void participant_release(struct entities *es, struct participant *p)
{
    struct entity *waited_for = target(es, p);
    participant__drop_letter(es, p);
    p->stamp.number = 0;
    if (waited_for != NULL && waited_for->in_transaction)
        lock_offer(es, waited_for->extra->locks->lock);
    if (p->lock != NULL && p->lock->batch == NULL) {
        lock_roll_back(es, participant_hand_over(es, p));
    } else if (p->lock != NULL) {
        participant_undo(es, p);
        lock_offer(es, participant_hand_over(es, p));
    }
    list_remove(&p->news);
}
