/* Readers that give up their lock. See locks.h.
 *
 * A reader that must see several busy entities at one moment needs its lock while it waits for the
 * others. Three rules keep readers from stalling an entity:
 *
 * - A reader gives up its lock when the time for a few commits has passed. A brief reader
 *   yields sooner to a transaction, which holds other locks that the reader may need.
 * - The messages that a reader has delayed run before the next reader.
 * - A leaky bucket counts the time of readers that had to give up. While it is full, all readers
 *   give up their lock at once. */
#include "node/transactions/entity/locks_impl.h"
#include "node/workers/entity/invocation.h"
#include "proto/transaction.h"

enum {
    BRIEF_HOLD_MS = 1,
    HOLD_MS_MIN = 40,
    HOLD_MS_MAX = 200,
    HOLD_COMMITS = 8,
    DELAY_MS_MIN = 1, /* a shorter lock does not count as a delay */
    WASTE_FACTOR = 4, /* the bucket leaks at a quarter of real time */
    BUCKET_MS = 1000, /* the time in which a full bucket becomes empty */
};

static bool is_awaited(const struct entity_lock *lock)
{
    return lock->batch != NULL || lock->e->mailbox_n > 0 || lock->e->due;
}

static bool holds_lock(const struct participant *p)
{
    return p->is_reader && p->lock != NULL && p->lock->e != NULL && p->lock->top == NULL &&
           p->letter == NULL && p->added_n == 0;
}

static uint64_t hold_ns(const struct entities *es, const struct participant *p)
{
    uint64_t ms = HOLD_COMMITS * es->commit_us / 1000;
    if (p->lock->e->extra->locks->readers_empty_ns > p->locked_ns + BUCKET_MS * NS_PER_MS)
        return 0;
    if (p->is_brief && locks__has_waiting_writer(p->lock->e))
        return BRIEF_HOLD_MS * NS_PER_MS;
    ms = (ms > HOLD_MS_MIN ? ms : HOLD_MS_MIN) * (1U + p->repeats_n);
    return (ms < HOLD_MS_MAX ? ms : HOLD_MS_MAX) * NS_PER_MS;
}

uint64_t reader_yields_ns(const struct entities *es, const struct participant *p)
{
    return holds_lock(p) && is_awaited(p->lock) ? p->locked_ns + hold_ns(es, p) : UINT64_MAX;
}

bool reader_depends_on_batch(const struct participant *p)
{
    return holds_lock(p) && p->lock->e->undecided;
}

/* A client's transaction that begins with a read becomes a reader only when its turn comes. */
static bool is_reader(const struct entities *es, const struct message *m)
{
    const struct participant *p = message_participant(m);
    struct rpc_transaction t;
    if (p != NULL)
        return p->is_reader;
    return m->type == MESSAGE_REQUEST && m->method == METHOD_TRANSACTION &&
           rpc_transaction_open(&m->request->rpc->calls[m->index], &t) == NULL &&
           kinds_is_read(es->kinds, t.calls[t.addressed].kind, t.calls[t.addressed].method);
}

static void move_readers_back(const struct entities *es, struct entity *e)
{
    struct list readers;
    list_init(&readers);
    for (struct list *l = invocations__first_unsent(es, e), *next; l != &e->mailbox; l = next) {
        next = l->next;
        struct message *m = LIST_ENTRY(l, struct message, link);
        struct participant *p = message_participant(m);
        if (!is_reader(es, m))
            continue;
        list_remove(l);
        list_push(&readers, l);
        /* Later participants queue behind the last one, and must not overtake this reader. */
        if (p != NULL) {
            list_remove(&p->queued);
            list_push(&e->extra->locks->participants, &p->queued);
        }
    }
    mailbox__move_back(e, &readers);
}

void reader__unlocks(struct entities *es, const struct participant *p)
{
    uint64_t now_ns = es->fx->now.mono_ns, until_ns = reader_yields_ns(es, p);
    if (until_ns == UINT64_MAX || now_ns - p->locked_ns < DELAY_MS_MIN * NS_PER_MS)
        return;
    struct entity *e = p->lock->e;
    uint64_t *empty_ns = &e->extra->locks->readers_empty_ns;
    move_readers_back(es, e);
    if (now_ns >= until_ns)
        *empty_ns =
            (*empty_ns > now_ns ? *empty_ns : now_ns) + WASTE_FACTOR * (until_ns - p->locked_ns);
}

void reader_yield(struct entities *es, struct participant *p, bool durable)
{
    INVARIANT(holds_lock(p));
    const struct entity_lock *lock = p->lock;
    struct entity *e = lock->e;
    (void)participant_has_safe_state(es, p, durable); /* the next lock could delay the save */
    const struct read_stamp stamp = {
        .number = entity__stamp(es, e),
        .hash = e->hash,
        .losses_n = lock->losses_n,
        .timeline_ns = lock->timeline_ns,
        .id = arena_copy(p->arena, troupe_bytes(e->id, e->id_len)),
        .volatile_n = e->extra->volatile_n,
        .kind = e->kind,
        .is_outdated = e->undecided || e->table_backed,
    };
    bool has_news = !list_is_empty(&p->news);
    participant_release(es, p);
    p->stamp = stamp;
    if (has_news)
        participant_tell(p, (enum participant_state)p->state);
}

struct entity *reader__entity(const struct entities *es, const struct participant *p)
{
    const struct read_stamp *s = &p->stamp;
    uint32_t partition_id = name_partition(s->hash, es->self->partition_bits);
    if (s->number == 0 || s->id.data == NULL ||
        !lock__is_served(es, partition_id, s->losses_n, s->timeline_ns))
        return NULL;
    struct entity *e = table_find(&es->partitions[partition_id], s->hash, s->kind, s->id);
    return e != NULL && e->extra != NULL && e->extra->stamp == s->number ? e : NULL;
}

const struct entity_lock *reader_blocker(const struct entities *es, const struct participant *p)
{
    const struct entity *e = reader__entity(es, p);
    return e != NULL && e->undecided && p->version > e->saved ? entity__lock(e) : NULL;
}

bool reader_is_current(const struct entities *es, const struct participant *p)
{
    if (p->lock != NULL)
        return lock_is_intact(es, p->lock);
    const struct entity *e = reader__entity(es, p);
    return e != NULL && !p->stamp.is_outdated && e->version == p->version &&
           e->extra->volatile_n == p->stamp.volatile_n;
}
