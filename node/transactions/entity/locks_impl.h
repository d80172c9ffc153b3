/* The interface of transactions to the core and the other features, and this folder's internals.
 * See locks.h. */
#ifndef TROUPE_NODE_TRANSACTIONS_ENTITY_LOCKS_IMPL_H
#define TROUPE_NODE_TRANSACTIONS_ENTITY_LOCKS_IMPL_H

#include "node/entities/entities_impl.h"
#include "node/entities/rollback/savepoint.h"
#include "node/transactions/entity/locks.h"

/* An entity's state (extra->locks), from its first transaction until it is freed. */
struct entity_locks {
    struct entity_lock *lock; /* set while entity.in_transaction */
    /* Participants whose calls are in the mailbox, in its order, and some whose calls have left. */
    struct list participants;
    uint64_t readers_empty_ns; /* when the bucket of the readers' delays will be empty: reader.c */
};

/* Returns that state, allocating it on first use. Returns NULL if out of memory. */
struct entity_locks *locks__of(struct entity *e);

static inline struct entity_lock *entity__lock(const struct entity *e)
{
    return e->in_transaction ? e->extra->locks->lock : NULL;
}

/* Returns the participant whose call this is, or NULL. */
static inline struct participant *message_participant(const struct message *m)
{
    if ((m->transaction & MESSAGE_PARTICIPATES) == 0)
        return NULL;
    /* NOLINTNEXTLINE(clang-analyzer-core.NullPointerArithm): such a letter has an owner */
    return LIST_ENTRY(((const struct letter *)(const void *)m)->owner, struct participant, owner);
}

/* ---- wait_queue.c ---- */

/* Returns whether a worker may get the message now. */
bool locks__may_send(const struct entities *es, const struct message *m);
/* Puts a restarted message in front of the wait queue that has later messages of its source.
 * Returns false if there is none. */
bool wait_queue__takes_restart(struct entities *es, struct message *m);

/* ---- lock.c ---- */

/* Makes the participant the holder of the entity's lock. Returns false if out of memory. */
bool lock__acquire(struct entities *es, struct entity *e, struct participant *p);
/* Queues the entity's earlier changes for a save, once it has no undecided change any more. */
void lock__queue_save(struct entities *es, struct entity *e);
/* Returns whether the node serves the partition, and neither has lost it nor seen a failover of the
 * store since ownership.losses_n and self.timeline_ns had these values. */
bool lock__is_served(const struct entities *es, uint32_t partition_id, uint64_t losses_n,
                     uint64_t timeline_ns);
/* Counts the message among those that have waited for a lock. Returns false if it was already. */
bool lock__count_waiter(struct entities *es, struct message *m);
/* Adds the time since the last call, for each message in the mailbox, to the node's statistics. */
void lock__count_waits(struct entities *es, struct entity_lock *lock, uint32_t waiting_n);

/* ---- mailbox.c ---- */

/* Returns whether the message always runs as a transaction. */
bool locks__is_transaction(const struct entities *es, const struct message *m);
/* Returns whether the message may well run as a transaction; a worker decides that. */
bool locks__may_be_transaction(const struct entities *es, const struct message *m);
/* Refuses such messages that have come before the lock. */
void locks__refuse_circles(struct entities *es, struct entity *e);
/* Lets a message that can join the entity's batch overtake the readers that cannot. */
void locks__pass_readers(const struct entities *es, const struct entity_lock *lock);
/* Returns whether the call of a participant that can write waits in the mailbox. */
bool locks__has_waiting_writer(const struct entity *e);

/* ---- participant.c ---- */

/* Returns the letter with the participant's call, or NULL if the participant has failed. */
struct letter *participant__letter(struct entities *es, struct participant *p,
                                   const struct rpc_call *call);
/* Frees the letter, if the participant has one. */
void participant__drop_letter(struct entities *es, struct participant *p);
/* Returns when a worker got the message, or the present if none has. m may be NULL. */
uint64_t participant__started_ns(const struct entities *es, const struct message *m);
/* Rolls back the participant's change, with that of the context's callback. Closes the context. */
void participant__undo(struct participant *p, struct troupe_ctx *ctx);

/* ---- reader.c ---- */

/* Returns the entity of the participant's stamp, or NULL if that is not intact. */
struct entity *reader__entity(const struct entities *es, const struct participant *p);
/* Notes for how long the participant has delayed others, if it is a reader. */
void reader__unlocks(struct entities *es, const struct participant *p);

/* ---- run.c ---- */

/* Locks the entity if the due reminder is to run as a transaction. Returns false if out of memory.
 */
bool locks__begin_reminder(struct entities *es, struct entity *e, uint64_t plan,
                           const struct troupe_info *info);
/* Runs `info` for the reminder that has locked the entity. */
void locks__run_reminder(struct entities *es, struct entity *e, struct troupe_info *info,
                         struct info_origin origin);
static inline void locks__spoil(struct troupe_ctx *ctx, enum troupe_status status, const char *why)
{
    locks__spoil_with(ctx, node_error(status, why));
}

/* ---- savepoint.c ---- */

/* Sets lock->top. With `ids`, the request ids can change too. Returns false on failure; ctx->crash
 * may then hold the reason. */
bool savepoint__push(struct entity_lock *lock, struct troupe_ctx *ctx, bool ids);
/* Restores and frees *at, which is lock->top or else lock->base, and closes the context. If the
 * state cannot be restored, the entity crashes. */
void savepoint__roll_back(struct entity_lock *lock, struct savepoint **at, struct troupe_ctx *ctx);
/* Frees *at, if that is set, and keeps the changes since. */
void savepoint__drop(struct entity_lock *lock, struct savepoint **at);
/* Frees both savepoints of an entity that loses its state, even in the middle of a callback. */
void savepoint__abandon(struct entity_lock *lock);
/* Makes lock->base cover the changes since lock->top. */
void savepoint__merge(struct entity_lock *lock);

#endif
