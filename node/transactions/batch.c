/* Transaction batches: complete transactions that are committed, or rolled back, as one group.
 *
 * Every transaction that writes ends in a batch. One that has run on top of a batch's entity joins
 * that batch, and merges the batches if there are several. This lets a hot entity take part in many
 * transactions for each commit. */
#include <stdio.h>
#include <stdlib.h>

#include "common/base/index_set.h"
#include "node/transactions/transactions_impl.h"

enum { CHUNK_BYTES = 2048, OPEN_COMMITS = 4, OPEN_MS_MAX = 16 };

_Static_assert((int)OPEN_MS_MAX < (int)BATCH_WAIT_MS, "a batch closes before it preempts");

/* ---- growing ---- */

struct transaction_batch *batch__new(struct transactions *ts, uint64_t until_ns)
{
    struct transaction_batch *b = calloc(1, sizeof *b);
    if (b == NULL)
        return NULL;
    list_init(&b->link);
    list_init(&b->members);
    list_init(&b->locks);
    arena_init(&b->arena, CHUNK_BYTES, 0);
    b->made_ns = now_ns(ts);
    b->until_ns = until_ns;
    list_push(&ts->open, &b->link);
    return b;
}

void batch__free(struct transaction_batch *b)
{
    INVARIANT(list_is_empty(&b->members) && list_is_empty(&b->locks));
    list_remove(&b->link);
    arena_close(&b->arena);
    free(b);
}

static enum lock_access access_of(const struct transaction_batch *b)
{
    return b->phase == BATCH_OPEN     ? LOCK_OPEN
           : b->phase == BATCH_CLOSED ? LOCK_CLOSED
                                      : LOCK_SEALED;
}

void batch__set_phase(struct transaction_batch *b, enum batch_phase phase)
{
    b->phase = (uint8_t)phase;
    for (struct list *l = b->locks.next; l != &b->locks; l = l->next) {
        lock_at(l)->batch = b;
        lock_at(l)->access = (uint8_t)access_of(b);
        lock_at(l)->in_doubt = phase == BATCH_IN_DOUBT;
    }
}

void batch__take_lock(struct transactions *ts, struct transaction_batch *b, struct participant *p)
{
    struct entity_lock *lock = participant_hand_over(ts->entities, p);
    if (lock->batch == NULL) {
        list_push(&b->locks, &lock->batch_link);
        b->size_n++;
        b->bytes += lock_row_bytes(lock);
    }
    lock->batch = b;
    lock->access = (uint8_t)access_of(b);
}

static void merge(struct transaction_batch *into, struct transaction_batch *from)
{
    list_splice(&into->members, &from->members);
    list_splice(&into->locks, &from->locks);
    into->members_n += from->members_n;
    into->size_n += from->size_n;
    into->bytes += from->bytes;
    into->made_ns = from->made_ns < into->made_ns ? from->made_ns : into->made_ns;
    into->until_ns = from->until_ns < into->until_ns ? from->until_ns : into->until_ns;
    batch__set_phase(into, from->phase > into->phase ? from->phase : into->phase);
    batch__free(from);
}

static struct transaction_batch *batch_under(const struct transaction *t, uint32_t i)
{
    return t->parts[i]->p.lock == NULL ? NULL : t->parts[i]->p.lock->batch;
}

/* Returns how many rows the transaction and its batches can have together. */
static size_t merged_size(const struct transaction *t)
{
    size_t n = t->parts_n;
    for (uint32_t i = 0; i < t->parts_n; i++) {
        bool counted = batch_under(t, i) == NULL;
        for (uint32_t k = 0; k < i && !counted; k++)
            counted = batch_under(t, k) == batch_under(t, i);
        n += counted ? 0 : batch_under(t, i)->size_n;
    }
    return n;
}

static struct transaction_batch *merge_all(struct transaction *t)
{
    struct transaction_batch *b = NULL;
    for (uint32_t i = 0; i < t->parts_n; i++) {
        struct transaction_batch *other = batch_under(t, i);
        if (b == NULL)
            b = other;
        else if (other != NULL && other != b)
            merge(b, other);
    }
    return b != NULL ? b : batch__new(t->ts, t->until_ns);
}

void batch__join(struct transaction *t)
{
    struct transactions *ts = t->ts;
    struct transaction_batch *b = merged_size(t) > BATCH_ROWS_MAX ? NULL : merge_all(t);
    struct entity_lock *locks[RPC_TRANSACTION_CALLS_MAX];
    uint32_t locks_n = 0;
    if (b == NULL) {
        ending__restart(t, RESTART_ALONE);
        return;
    }
    for (uint32_t i = 0; i < t->parts_n; i++) {
        struct part *part = t->parts[i];
        struct participant *p = &part->p;
        if (part->place == PART_WRITTEN) {
            b->size_n++;
            b->bytes += part->row.state.len;
        }
        bool remembers = i == 0 && !p->is_reader; /* a refusal, in the end; so it stays locked */
        if (p->lock != NULL &&
            (remembers || p->lock->batch != NULL || participant_has_written(p))) {
            locks[locks_n++] = p->lock;
            batch__take_lock(ts, b, p);
        } else {
            participant_release(ts->entities, p);
        }
    }
    list_remove(&t->link);
    list_push(&b->members, &t->link);
    if (++b->members_n >= BATCH_MEMBERS_MAX || b->bytes >= BATCH_BYTES_FULL || t->apart)
        batch__set_phase(b, BATCH_CLOSED);
    for (uint32_t i = 0; i < locks_n; i++)
        lock_offer(ts->entities, locks[i]);
}

bool batch__has_remote(const struct transaction_batch *b, const struct part *part)
{
    for (const struct list *l = b->members.next; l != &b->members; l = l->next) {
        const struct transaction *t = transaction_at(l);
        for (uint32_t i = 0; i < t->parts_n; i++) {
            if (t->parts[i]->place == PART_WRITTEN && t->parts[i]->hash == part->hash)
                return true;
        }
    }
    return false;
}

/* ---- ending ---- */

/* Restarts the transactions that run on top of the batch, or with `blocked` those among them that
 * wait for a lock. Returns whether any is left. */
static bool preempt(struct transaction_batch *b, bool blocked)
{
    bool left = false;
    for (struct list *l = b->locks.next; l != &b->locks; l = l->next) {
        struct transaction *t = lock_at(l)->holder == NULL ? NULL : part_of(lock_at(l)->holder)->t;
        if (t != NULL && (!blocked || conflicts__is_blocked(t)))
            ending__restart(t, RESTART_ALONE);
    }
    for (struct list *l = b->locks.next; l != &b->locks; l = l->next)
        left |= lock_at(l)->holder != NULL;
    return left;
}

static void finish_remote(struct transaction_batch *b, enum verdict verdict)
{
    for (struct list *l = b->members.next; l != &b->members; l = l->next) {
        struct transaction *t = transaction_at(l);
        for (uint32_t i = 0; i < t->parts_n; i++) {
            if (verdict == VERDICT_UNKNOWN)
                remote__forget(t->parts[i]);
            else
                remote__finish(t->parts[i], verdict == VERDICT_COMMITTED);
        }
    }
}

void batch__committed(struct transactions *ts, struct transaction_batch *b)
{
    finish_remote(b, VERDICT_COMMITTED);
    for (uint32_t i = 0; i < b->rows_n; i++) {
        if (b->rows[i].run == 0)
            lock_commit(ts->entities, b->rows[i].data, &b->rows[i]);
    }
    while (!list_is_empty(&b->locks))
        lock_commit(ts->entities, lock_at(b->locks.next), NULL);
    ts->figures.batches += b->members_n > 0;
    while (!list_is_empty(&b->members))
        ending__answer(transaction_at(b->members.next));
    batch__free(b);
}

void batch__roll_back(struct transactions *ts, struct transaction_batch *b, enum verdict verdict)
{
    batch__set_phase(b, b->phase < BATCH_SEALED ? BATCH_SEALED : b->phase);
    preempt(b, false);
    finish_remote(b, verdict);
    while (!list_is_empty(&b->locks))
        lock_roll_back(ts->entities, lock_at(b->locks.next));
}

struct transaction *batch__take_member(struct transaction_batch *b)
{
    if (list_is_empty(&b->members))
        return NULL;
    struct transaction *t = transaction_at(b->members.prev);
    list_remove(&t->link);
    return t;
}

void batch__restart(struct transactions *ts, struct transaction_batch *b, enum restart how)
{
    batch__roll_back(ts, b, VERDICT_ABORTED);
    for (struct transaction *t; (t = batch__take_member(b)) != NULL;) {
        if (how == RESTART_LATER)
            ending__postpone(t, NULL);
        else
            ending__restart(t, how);
    }
    batch__free(b);
}

void batch__abort(struct transactions *ts, struct transaction_batch *b, enum troupe_status status,
                  struct troupe_bytes cause, const char *text)
{
    batch__roll_back(ts, b, status == TROUPE_UNKNOWN ? VERDICT_UNKNOWN : VERDICT_ABORTED);
    for (struct transaction *t; (t = batch__take_member(b)) != NULL;)
        ending__abort(t, status, cause, "%s", text);
    batch__free(b);
}

static const struct part *find_part(const struct transaction *t, const struct store_key *key)
{
    for (uint32_t i = 0; key != NULL && i < t->parts_n; i++) {
        const struct rpc_call *call = &t->parts[i]->call;
        if (troupe_bytes_equal(call->kind, key->kind) && troupe_bytes_equal(call->id, key->id))
            return t->parts[i];
    }
    return t->parts[0];
}

void batch__refuse(struct transactions *ts, struct transaction_batch *b,
                   const struct store_key *key, enum troupe_status status, const char *why)
{
    if (b->members_n > 1) {
        batch__restart(ts, b, RESTART_APART);
        return;
    }
    struct transaction *t = transaction_at(b->members.next);
    ending__note_refusal(t, find_part(t, key), row_error(status, why));
    batch__roll_back(ts, b, VERDICT_ABORTED);
    ending__note_failure(t, t->error);
    ending__answer(t);
    batch__free(b);
}

/* ---- sealing ---- */

struct survey {
    bool broken, held, saving, expects;
};

static struct survey survey(const struct transactions *ts, const struct transaction_batch *b)
{
    struct survey s = {0};
    for (const struct list *l = b->locks.next; l != &b->locks; l = l->next) {
        const struct entity_lock *lock = lock_at(l);
        s.broken |= !lock_is_intact(ts->entities, lock);
        s.held |= lock->holder != NULL;
        s.saving |= lock_awaits_save(lock);
        s.expects |= b->phase == BATCH_OPEN && lock_expects_more(ts->entities, lock);
    }
    return s;
}

bool batch__is_intact(const struct transactions *ts, const struct transaction_batch *b)
{
    return !survey(ts, b).broken;
}

/* A batch's entities stand still during its commit. So it takes transactions for several times as
 * long, if enough are waiting. */
static uint64_t open_ns(const struct transactions *ts)
{
    uint64_t ns = OPEN_COMMITS * UINT64_C(1000) * ts->entities->commit_us;
    ns = ns < OPEN_MS_MAX * NS_PER_MS ? ns : OPEN_MS_MAX * NS_PER_MS;
    return ns > BATCH_OPEN_MS * NS_PER_MS ? ns : BATCH_OPEN_MS * NS_PER_MS;
}

bool batch__review(struct transactions *ts, struct transaction_batch *b, bool may_send)
{
    struct survey s = survey(ts, b);
    uint64_t closes_ns = b->made_ns + open_ns(ts);
    uint64_t preempts_ns = b->made_ns + BATCH_WAIT_MS * NS_PER_MS;
    if (s.broken) {
        batch__restart(ts, b, RESTART_LATER);
        return false;
    }
    if (now_ns(ts) >= b->until_ns + BATCH_LATE_MS * NS_PER_MS) {
        batch__abort(ts, b, TROUPE_UNAVAILABLE, NOT_STARTED(NODE), TRANSACTION_STORE_BUSY);
        return false;
    }
    wake_at(ts, b->until_ns + BATCH_LATE_MS * NS_PER_MS);
    if (!may_send || s.saving)
        return false;
    if ((s.held || s.expects) && now_ns(ts) < closes_ns) {
        wake_at(ts, closes_ns);
        return false;
    }
    if (!s.held)
        return true;
    batch__set_phase(b, BATCH_CLOSED);
    if (!preempt(b, now_ns(ts) < preempts_ns))
        return batch__is_intact(ts, b);
    wake_at(ts, preempts_ns);
    return false;
}

static void add_remote_rows(struct transaction_batch *b)
{
    for (struct list *l = b->members.next; l != &b->members; l = l->next) {
        const struct transaction *t = transaction_at(l);
        for (uint32_t i = 0; i < t->parts_n; i++) {
            if (t->parts[i]->place != PART_WRITTEN)
                continue;
            b->rows[b->rows_n] = t->parts[i]->row;
            b->rows[b->rows_n++].run = 1;
        }
    }
}

/* Returns false if a row was refused, and the batch is freed. */
static bool add_own_rows(struct transactions *ts, struct transaction_batch *b)
{
    char why[ERROR_TEXT_BYTES];
    for (struct list *l = b->locks.next; l != &b->locks; l = l->next) {
        struct store_row *row = &b->rows[b->rows_n];
        if (!lock_has_change(lock_at(l)))
            continue;
        enum troupe_status status =
            lock_take_row(ts->entities, lock_at(l), &b->arena, row, why, sizeof why);
        if (status != TROUPE_OK) {
            batch__refuse(ts, b, &row->key, status, why);
            return false;
        }
        b->rows_n++;
    }
    return true;
}

void batch__seal(struct transactions *ts, struct transaction_batch *b)
{
    batch__set_phase(b, BATCH_SEALED);
    list_remove(&b->link);
    list_push(&ts->sealed, &b->link);
    b->rows = arena_alloc(&b->arena, b->size_n * sizeof *b->rows);
    if (b->rows == NULL) {
        batch__abort(ts, b, TROUPE_RESOURCE_EXHAUSTED, NOT_STARTED(NODE), TRANSACTION_NO_MEMORY);
        return;
    }
    if (!add_own_rows(ts, b))
        return;
    add_remote_rows(b);
    b->bytes = 0;
    for (uint32_t i = 0; i < b->rows_n; i++)
        b->bytes += b->rows[i].state.len + b->rows[i].envelope.len + b->rows[i].plans.len +
                    (b->rows[i].index_changed ? envelope_index_bytes(b->rows[i].envelope) : 0);
    if (b->bytes > BATCH_BYTES_MAX)
        batch__refuse(ts, b, NULL, TROUPE_RESOURCE_EXHAUSTED,
                      "the states of a transaction are limited to 32 MiB together");
}
