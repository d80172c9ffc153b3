/* Messages that wait outside of their entity's mailbox, because their transaction waits for its
 * participants to be loaded (node/transactions/loading.c) or to become reachable, or because their
 * caller's roles are being fetched (access/entity/wait.c).
 *
 * Other callers may overtake such a message, but the *later calls* of its source may not: those of
 * the same request, or, if an entity has sent it, the calls and casts of all entities. They join
 * its *wait queue* when their turn comes, without running. All return to the front of the mailbox
 * together.
 *
 * An entity's message that waits for roles holds back less, because the parent that has those roles
 * may itself be waiting for a call to this entity. See source_for_roles. */
#include <stdlib.h>

#include "node/plans/entity/planning.h"
#include "node/transactions/entity/locks_impl.h"
#include "node/workers/entity/invocation.h"

/* Identifies messages that must keep their order. */
struct source {
    enum {
        SOURCE_ENTITIES, /* all of them, because a message from another node names no sender */
        SOURCE_REQUEST,
        SOURCE_FORWARDED, /* all pieces of a request that another node has split */
        SOURCE_SENDER,    /* one entity's durable sends; with the id 0, the casts and calls in C */
    } type;
    uint64_t id;
};

/* Heap-allocated. Does not keep its entity in memory. */
struct wait_queue {
    struct wait_queue *next; /* in its bucket */
    struct list link;        /* in locks.all_wait_queues */
    struct list ready;       /* in locks.ready while waits_n is 0 */
    struct list messages;    /* of one entity, in their order */
    struct source source;
    uint64_t until_ns; /* the messages stay at least until then */
    uint32_t bucket;
    uint32_t waits_n; /* transactions that wait for loads */
};

static struct message *message_at(const struct list *link)
{
    return LIST_ENTRY((uintptr_t)link, struct message, link);
}

/* ---- finding ---- */

static struct source source_of(const struct message *m)
{
    if (m->type != MESSAGE_REQUEST || message_is_of_entity(m))
        return (struct source){SOURCE_ENTITIES, 0};
    if (m->request->from_peer && m->request->rpc->batch != 0)
        return (struct source){SOURCE_FORWARDED, m->request->rpc->batch};
    return (struct source){SOURCE_REQUEST, (uintptr_t)m->request};
}

/* An `ask` blocks its worker's entity, and $roles ends such waits. So these neither hold back nor
 * wait behind other messages. */
static struct source source_for_roles(const struct message *m)
{
    if (!message_is_of_entity(m))
        return source_of(m);
    if (m->sent)
        return (struct source){SOURCE_SENDER, receiving__origin(m).sender};
    if (m->type == MESSAGE_REQUEST &&
        (m->request->rpc->chain != 0 || message_via(m) == RPC_VIA_TASK ||
         method_has(m->method, BUILT_IN_NODES_ONLY)))
        return (struct source){SOURCE_REQUEST, (uintptr_t)m->request};
    return (struct source){SOURCE_SENDER, 0};
}

static uint32_t bucket_of(const struct message *m, struct source source)
{
    uint64_t mixed = (m->hash ^ source.id) * UINT64_C(0x9E3779B97F4A7C15);
    return (uint32_t)(mixed >> 32) % WAIT_QUEUE_BUCKETS;
}

static bool is_for_entity_of(const struct wait_queue *a, const struct message *m)
{
    const struct message *first = list_is_empty(&a->messages) ? NULL : message_at(a->messages.next);
    return first != NULL && m->hash == first->hash && m->kind == first->kind &&
           troupe_bytes_equal(message_id(m), message_id(first));
}

static struct wait_queue *find_of(const struct entities *es, const struct message *m,
                                  struct source source)
{
    struct wait_queue *a = es->locks->wait_queues[bucket_of(m, source)];
    while (a != NULL &&
           (a->source.type != source.type || a->source.id != source.id || !is_for_entity_of(a, m)))
        a = a->next;
    return a;
}

/* Returns the wait queue that the message must not overtake, or NULL. Events, replies and the calls
 * of participants have no order relative to calls. */
static struct wait_queue *find(const struct entities *es, const struct message *m)
{
    if (es->locks->wait_queues_n == 0 || m->type == MESSAGE_EVENT || m->type == MESSAGE_REPLY ||
        message_participant(m) != NULL)
        return NULL;
    struct wait_queue *a = message_is_of_entity(m) ? find_of(es, m, source_for_roles(m)) : NULL;
    return a != NULL ? a : find_of(es, m, source_of(m));
}

static void destroy(struct entities *es, struct wait_queue *a)
{
    struct wait_queue **at = &es->locks->wait_queues[a->bucket];
    while (*at != a)
        at = &(*at)->next;
    *at = a->next;
    list_remove(&a->link);
    list_remove(&a->ready);
    entities__set_hook(es, HOOK_ORDER, --es->locks->wait_queues_n > 0);
    free(a);
}

/* ---- transactions ---- */

bool locks_has_other_work(const struct entities *es, const struct message *m)
{
    const struct entity *e =
        table_find(&es->partitions[m->partition_id], m->hash, m->kind, message_id(m));
    return e != NULL && e->mailbox_n > 0;
}

/* Holds the wait queue `a`, or a new one of that source if `a` is NULL. */
static struct wait_queue *hold(struct entities *es, const struct message *m, struct wait_queue *a,
                               struct source source)
{
    if (a == NULL && (a = malloc(sizeof *a)) != NULL) {
        uint32_t bucket = bucket_of(m, source);
        *a = (struct wait_queue){
            .next = es->locks->wait_queues[bucket], .source = source, .bucket = bucket};
        list_init(&a->ready);
        list_init(&a->messages);
        es->locks->wait_queues[bucket] = a;
        list_init(&a->link);
        list_push(&es->locks->all_wait_queues, &a->link);
        es->locks->wait_queues_n++;
        entities__set_hook(es, HOOK_ORDER, true);
    }
    if (a != NULL) {
        list_remove(&a->ready);
        a->waits_n++;
    }
    return a;
}

struct wait_queue *wait_queue_hold(struct entities *es, const struct message *m)
{
    return hold(es, m, find(es, m), source_of(m));
}

struct wait_queue *wait_queue_hold_for_roles(struct entities *es, const struct message *m)
{
    return hold(es, m, find(es, m), source_for_roles(m));
}

void wait_queue_add(struct entities *es, struct wait_queue *a, struct message *m)
{
    INVARIANT(a->waits_n > 0 && calls_may_wait(es->calls));
    message_wait(es->calls, m, &a->messages);
}

void wait_queue_release(struct entities *es, struct wait_queue *a)
{
    INVARIANT(a->waits_n > 0);
    if (--a->waits_n == 0)
        list_push(&es->locks->ready, &a->ready);
}

static bool is_in_batch(const struct message *m)
{
    struct source source = source_of(m);
    if (source.type == SOURCE_FORWARDED)
        return (source.id & RPC_BATCH_SEVERAL) != 0;
    return source.type == SOURCE_REQUEST && m->request->rpc->calls_n > 1;
}

/* A wait queue returns to the front of the mailbox, so many of them could starve other calls during
 * an outage. Only batches need one. The messages of entities share one source, which must not stand
 * still for a whole outage. */
bool wait_queue_postpone(struct entities *es, struct message *m, uint64_t until_ns)
{
    struct wait_queue *a = is_in_batch(m) || find(es, m) != NULL ? wait_queue_hold(es, m) : NULL;
    if (a == NULL)
        return false;
    a->until_ns = until_ns;
    message_wait(es->calls, m, a->messages.next);
    wait_queue_release(es, a);
    return true;
}

/* ---- later calls ---- */

bool wait_queue_is_ahead_of(const struct entities *es, const struct message *m)
{
    return find(es, m) != NULL;
}

/* A client's transaction lists its participants, so they can be loaded during the same wait. Only
 * while the first message waits for its own, or a stream of them could hold the wait queue for
 * ever. */
static bool loads_ahead(const struct wait_queue *a, const struct message *m)
{
    const struct waiter *waiter = message_at(a->messages.next)->waiter;
    return m->type == MESSAGE_REQUEST && m->method == METHOD_TRANSACTION &&
           m->loaded_parts_n == 0 && waiter != NULL && waiter->what == KEPT_FOR_COMMIT;
}

/* Returns whether the message has joined a wait queue. */
static bool defer(struct entities *es, struct message *m)
{
    struct wait_queue *a = find(es, m);
    if (a == NULL || loads_ahead(a, m))
        return false;
    message_wait(es->calls, m, &a->messages);
    return true;
}

/* A worker's result is never put aside, because the method would have to run again. */
bool locks__intercept(struct entities *es, struct entity *e, struct message *m,
                      enum entity_input input)
{
    struct participant *p = message_participant(m);
    if (p != NULL && p->only_loads) {
        participant__drop_letter(es, p);
        participant_tell(p, PARTICIPANT_UNAVAILABLE);
    } else if (input == INPUT_TASK || input == INPUT_RESULT || !defer(es, m)) {
        return false;
    }
    if (e->in_transaction)
        lock_offer(es, e->extra->locks->lock);
    return true;
}

bool locks__may_send(const struct entities *es, const struct message *m)
{
    const struct participant *p = message_participant(m);
    return p != NULL ? !p->only_loads : find(es, m) == NULL;
}

void wait_queues__take_later_calls(struct entities *es, struct entity *e)
{
    for (struct list *l = e->mailbox.next, *next; l != &e->mailbox; l = next) {
        struct message *m = message_at(l);
        struct wait_queue *a = m->detached ? NULL : find(es, m);
        next = l->next;
        if (a == NULL)
            continue;
        message_unlink(es->calls, m);
        message_wait(es->calls, m, &a->messages);
    }
}

bool wait_queue__takes_restart(struct entities *es, struct message *m)
{
    struct wait_queue *a = find(es, m);
    if (a != NULL)
        message_wait(es->calls, m, a->messages.next);
    return a != NULL;
}

/* ---- returning ---- */

/* Nothing can be put in front of a message that a worker has. */
static bool has_later_call_at_worker(const struct entities *es, struct entity *e,
                                     const struct wait_queue *a)
{
    const struct list *end = invocations__first_unsent(es, e);
    for (const struct list *l = e->mailbox.next; l != end; l = l->next) {
        if (find(es, message_at(l)) == a)
            return true;
    }
    return false;
}

/* Returns false while a worker has a later call of the wait queue. */
static bool return_messages(struct entities *es, struct wait_queue *a)
{
    if (list_is_empty(&a->messages))
        return true;
    const struct message *m = message_at(a->messages.next);
    struct entity *e =
        table_find(&es->partitions[m->partition_id], m->hash, m->kind, message_id(m));
    bool is_active = e != NULL && e->phase == ENTITY_ACTIVE;
    if (is_active && has_later_call_at_worker(es, e, a))
        return false;
    if (is_active && es->self->phase == RUNTIME_SERVING) {
        locks__put_first(es, e, &a->messages);
        return true;
    }
    if (is_active) /* the mailbox may have later calls */
        wait_queues__take_later_calls(es, e);
    else if (e != NULL)
        mailbox__return(es, e);
    mailbox__reroute(es, &a->messages);
    return true;
}

uint64_t wait_queues_return(struct entities *es)
{
    uint64_t now_ns = es->fx->now.mono_ns, next_ns = UINT64_MAX;
    struct list *ready = &es->locks->ready;
    /* The last one first, so that the first one ends up in front. */
    for (struct list *l = ready->prev, *prev; l != ready; l = prev) {
        struct wait_queue *a = LIST_ENTRY(l, struct wait_queue, ready);
        prev = l->prev;
        if (now_ns < a->until_ns) {
            next_ns = a->until_ns < next_ns ? a->until_ns : next_ns;
        } else if (return_messages(es, a)) {
            destroy(es, a);
            next_ns = now_ns;
        }
    }
    return next_ns;
}

/* The wait queues themselves stay until their transactions have noticed. */
bool wait_queues__return_partition(struct entities *es, uint32_t partition_id)
{
    if (es->locks->wait_queues_n == 0)
        return true;
    bool returned = true;
    struct list *all = &es->locks->all_wait_queues;
    for (struct list *l = all->prev; l != all; l = l->prev) { /* the oldest ends up in front */
        struct wait_queue *a = LIST_ENTRY(l, struct wait_queue, link);
        if (!list_is_empty(&a->messages) &&
            message_at(a->messages.next)->partition_id == partition_id)
            returned &= return_messages(es, a);
    }
    return returned;
}

void wait_queues_close(struct entities *es)
{
    struct list *ready = &es->locks->ready;
    for (struct list *l = ready->next, *next; l != ready; l = next) {
        struct wait_queue *a = LIST_ENTRY(l, struct wait_queue, ready);
        next = l->next;
        letters_free(&a->messages);
        destroy(es, a);
    }
    INVARIANT(es->locks->wait_queues_n == 0);
}
