/* Messages that wait outside of their entity's mailbox, because their transaction has stepped aside
 * until its participants are loaded (node/transactions/loading.c).
 *
 * Other callers may overtake such a message, but its *followers* may not: the later calls of the
 * same request, or, if an entity has sent it, all later messages of entities. They join its *aside*
 * when their turn comes, and all return to the front of the mailbox together.
 *
 * A follower that may be a transaction first gets a *dry run*, which is always rolled back. That
 * finds its participants, so that they are loaded during the same wait. */
#include <stdlib.h>

#include "node/entities/errands/errand.h"
#include "node/entities/locks/locks_impl.h"

enum { DRY_RUNS_MS = 20 };

/* Heap-allocated. Does not keep its entity in memory. */
struct aside {
    struct aside *next;   /* in its bucket */
    struct list ready;    /* in locks.ready while waits_n is 0 */
    struct list messages; /* of one entity and one source, in their order */
    uint64_t since_ns;
    uint32_t bucket;
    uint32_t waits_n; /* transactions that wait for loads, and dry runs */
    uint8_t parts_n;  /* of the transaction that has begun the aside */
};

static struct message *message_at(const struct list *link)
{
    return LIST_ENTRY((uintptr_t)link, struct message, link);
}

/* Returns NULL for all entities, because a message from another node does not name its sender. */
static const struct runtime_request *source_of(const struct message *m)
{
    return m->type != MESSAGE_REQUEST || message_is_of_entity(m) ? NULL : m->request;
}

static uint32_t bucket_of(const struct message *m)
{
    uint64_t mixed = (m->hash ^ (uintptr_t)source_of(m)) * UINT64_C(0x9E3779B97F4A7C15);
    return (uint32_t)(mixed >> 32) % ASIDE_BUCKETS;
}

static bool follows(const struct message *m, const struct aside *a)
{
    if (list_is_empty(&a->messages) || message_participant(m) != NULL)
        return false;
    const struct message *first = message_at(a->messages.next);
    return m->hash == first->hash && source_of(m) == source_of(first);
}

static struct aside *find(const struct entities *es, const struct message *m)
{
    struct aside *a = es->asides_n == 0 ? NULL : es->locks->asides[bucket_of(m)];
    while (a != NULL && !follows(m, a))
        a = a->next;
    return a;
}

static void destroy(struct entities *es, struct aside *a)
{
    struct aside **at = &es->locks->asides[a->bucket];
    while (*at != a)
        at = &(*at)->next;
    *at = a->next;
    list_remove(&a->ready);
    es->asides_n--;
    free(a);
}

/* ---- transactions ---- */

struct aside *aside_hold(struct entities *es, const struct message *m, uint32_t parts_n)
{
    struct aside *a = find(es, m);
    if (a == NULL && (a = malloc(sizeof *a)) != NULL) {
        uint32_t bucket = bucket_of(m);
        *a = (struct aside){.next = es->locks->asides[bucket],
                            .since_ns = es->fx->now.mono_ns,
                            .bucket = bucket,
                            .parts_n = (uint8_t)parts_n};
        list_init(&a->ready);
        list_init(&a->messages);
        es->locks->asides[bucket] = a;
        es->asides_n++;
    }
    if (a != NULL) {
        list_remove(&a->ready);
        a->waits_n++;
    }
    return a;
}

void aside_add(struct entities *es, struct aside *a, struct message *m, uint32_t parts_n)
{
    INVARIANT(a->waits_n > 0 && calls_may_wait(es->calls));
    m->loaded_parts_n = (uint8_t)(parts_n > a->parts_n ? parts_n : a->parts_n);
    message_wait(es->calls, m, &a->messages);
}

void aside_release(struct entities *es, struct aside *a)
{
    INVARIANT(a->waits_n > 0);
    if (--a->waits_n == 0)
        list_push(&es->locks->ready, &a->ready);
}

/* ---- followers ---- */

/* Each dry run adds a wait, so they end soon after the first transaction has stopped waiting. */
static bool starts_dry_runs(const struct entities *es, const struct aside *a)
{
    return a->waits_n > 0 && (message_at(a->messages.next)->waiter != NULL ||
                              es->fx->now.mono_ns - a->since_ns < DRY_RUNS_MS * NS_PER_MS);
}

static bool gets_dry_run(const struct entities *es, const struct entity *e, const struct aside *a,
                         const struct message *m)
{
    return starts_dry_runs(es, a) && m->loaded_parts_n < a->parts_n &&
           locks__may_be_transaction(es, m) && !locks__is_duplicate(es, e, m);
}

/* Returns whether the message has joined an aside instead. Otherwise it runs, possibly dry. */
static bool defer(struct entities *es, const struct entity *e, struct message *m,
                  enum entity_input input)
{
    struct aside *a = find(es, m);
    bool has_run = input == INPUT_RESULT;
    bool is_dry = a != NULL && (has_run ? message_is_dry_run(m) : gets_dry_run(es, e, a, m));
    m->transaction =
        (uint8_t)((m->transaction & ~MESSAGE_DRY_RUN) | (is_dry ? MESSAGE_DRY_RUN : 0));
    if (a == NULL || is_dry)
        return false;
    message_wait(es->calls, m, &a->messages);
    return true;
}

bool locks__intercept(struct entities *es, struct entity *e, struct message *m,
                      enum entity_input input)
{
    struct participant *p = message_participant(m);
    if (p != NULL && p->only_loads) {
        participant__drop_letter(es, p);
        participant_tell(p, PARTICIPANT_UNAVAILABLE);
    } else if (input == INPUT_TASK || input == INPUT_FROZEN || !defer(es, e, m, input)) {
        return false;
    }
    if (e->in_transaction)
        lock_offer(es, e->extra->lock);
    return true;
}

bool locks__may_send(const struct entities *es, const struct message *m, bool is_first)
{
    const struct participant *p = message_participant(m);
    if (p != NULL)
        return !p->only_loads;
    return message_is_dry_run(m) ? is_first : find(es, m) == NULL;
}

bool aside__takes_restart(struct entities *es, struct message *m)
{
    struct aside *a = find(es, m);
    if (a != NULL)
        message_wait(es->calls, m, a->messages.next);
    return a != NULL;
}

/* ---- returning ---- */

/* Nothing can be put in front of a message that a worker has. */
static bool has_follower_at_worker(const struct entities *es, struct entity *e,
                                   const struct aside *a)
{
    const struct list *end = errands__first_unsent(es, e);
    for (const struct list *l = e->mailbox.next; l != end; l = l->next) {
        if (follows(message_at(l), a))
            return true;
    }
    return false;
}

/* Returns false if the messages have to stay for now. */
static bool return_messages(struct entities *es, struct aside *a)
{
    if (list_is_empty(&a->messages))
        return true;
    const struct message *m = message_at(a->messages.next);
    struct entity *e = table_find(&es->partitions[m->pid], m->hash, m->kind, message_id(m));
    bool is_active = e != NULL && e->phase == ENTITY_ACTIVE;
    if (is_active && has_follower_at_worker(es, e, a))
        return false;
    if (is_active && es->self->phase == RUNTIME_SERVING) {
        locks__put_first(es, e, &a->messages);
        return true;
    }
    if (e != NULL && !is_active) /* the mailbox has later messages */
        mailbox__return(es, e);
    calls_return(es->calls, &a->messages);
    return true;
}

bool asides_return(struct entities *es)
{
    uint32_t before_n = es->asides_n;
    struct list *ready = &es->locks->ready;
    /* The last one first, so that the first one ends up in front. */
    for (struct list *l = ready->prev, *prev; l != ready; l = prev) {
        struct aside *a = LIST_ENTRY(l, struct aside, ready);
        prev = l->prev;
        if (return_messages(es, a))
            destroy(es, a);
    }
    return es->asides_n != before_n;
}

void asides_close(struct entities *es)
{
    struct list *ready = &es->locks->ready;
    for (struct list *l = ready->next, *next; l != ready; l = next) {
        struct aside *a = LIST_ENTRY(l, struct aside, ready);
        next = l->next;
        letters_free(&a->messages);
        destroy(es, a);
    }
    INVARIANT(es->asides_n == 0);
}
