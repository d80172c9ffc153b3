/* The entities' side of transactions. node/transactions decides, and its README has the protocol.
 *
 * A *participant* is one callback of one entity in a transaction. It locks the entity, takes a
 * savepoint, and runs as any callback does. Its change is *undecided*: no save or trail record gets
 * it, and its outputs wait in the gate. The lock ends with a commit or a rollback.
 *
 * A participant can hand its lock over to a transaction batch. The next participant then runs on
 * top of the undecided state, so a lock has up to two savepoints: the batch's and its holder's.
 *
 * A *reader*, a participant whose method only reads, can give its lock up when others wait for the
 * entity. It keeps a stamp, which shows later whether the entity has changed (reader.c).
 *
 * Participants and locks outlive their entity, so that higher layers can keep pointers to them. */
#ifndef TROUPE_NODE_TRANSACTIONS_ENTITY_LOCKS_H
#define TROUPE_NODE_TRANSACTIONS_ENTITY_LOCKS_H

#include "node/entities/entities.h"

struct wait_queue;
struct entity_lock;
struct transaction_batch;

#define TRANSACTION_TOO_LARGE "a transaction is limited to 16 entities"

enum participant_state {
    PARTICIPANT_NEW,
    PARTICIPANT_WAITING, /* the call is in the mailbox, or at a worker */
    PARTICIPANT_AGREED,
    PARTICIPANT_REFUSED,     /* `status` and `text` say why; its change is rolled back */
    PARTICIPANT_UNAVAILABLE, /* this node cannot run the entity now */
};

/* The entity that a reader has read, after the reader has given up its lock. */
struct read_stamp {
    uint64_t number; /* see entity__stamp; 0: the participant has not given up a lock */
    uint64_t hash, losses_n, timeline_ns;
    struct troupe_bytes id;
    uint32_t volatile_n;
    uint8_t kind;
    bool is_outdated; /* the state may change, or be rolled back, without a new version */
};

/* Allocated by node/transactions, which fills in the first part. */
struct participant {
    struct arena *arena;     /* for the results */
    const char *coordinator; /* the name of the transaction's first entity */
    bool is_first;           /* the entity remembers the request id */
    bool is_direct;          /* a client has named the call, not an entity */
    bool must_read;          /* the ACL allows the call only if its method reads */
    bool again;              /* the handler may have run before */
    bool alone;              /* must not run on top of a batch */
    bool in_batch;           /* another participant of the transaction runs on top of a batch */
    bool is_reader;          /* the method is declared to read, so the lock can be given up */
    bool is_brief;           /* of a reader: a repeat is cheap, so it can yield early */
    bool only_loads;    /* the call loads its entity, and ends as UNAVAILABLE instead of running */
    uint8_t repeats_n;  /* how often the reader has run before in this attempt */
    uint8_t access;     /* with is_direct: bits of enum access_mark */
    uint64_t access_ns; /* see access_query.since_ns */
    uint64_t client, sequence; /* the request id of a client's transaction, unless is_first; or 0 */
    uint64_t identity;         /* the same in all attempts of the transaction */

    /* Results. The participant is in locks.news when they have changed. */
    uint8_t state;          /* enum participant_state */
    struct rpc_error error; /* with PARTICIPANT_REFUSED; the status is TROUPE_OK otherwise */
    struct troupe_bytes reply;
    struct rpc_call *added; /* by troupe_also */
    uint32_t added_n;
    uint64_t version;         /* of the entity, after the callback */
    struct entity_lock *lock; /* NULL: the participant holds none */
    uint64_t locked_ns;
    uint64_t started_ns; /* when the method began to run; set when it has ended */

    /* Private to node/entities. */
    struct list news;
    struct read_stamp stamp;
    uint64_t passed_ns;    /* since_ns of the lock whose batch has overtaken the reader, or 0 */
    struct letter *letter; /* while WAITING */
    struct list queued;    /* with `letter`: in entity_locks.participants of its entity */
    struct letter_owner owner;
    struct locks *locks;
};

/* The access that a batch allows to the entities that it has locked. */
enum lock_access {
    LOCK_OPEN,   /* transactions may run on top */
    LOCK_CLOSED, /* only those that run on top of a batch already */
    LOCK_SEALED, /* the rows are taken */
};

struct entity_lock {
    /* Written by node/transactions. */
    struct transaction_batch *batch; /* NULL: the entity has no changes of earlier transactions */
    struct list batch_link;
    uint8_t access;   /* enum lock_access, with `batch` */
    bool in_doubt;    /* for operators */
    bool wants_check; /* the entity is saved again when the lock ends */
    uint64_t idle_ns; /* the lock has delayed nothing until then, which its age leaves out */

    /* Read-only for node/transactions. */
    struct participant *holder; /* NULL: only the batch holds the lock */
    uint32_t partition_id;
    uint64_t since_ns;
    uint64_t given_epoch, given_version; /* of the row that locks_take_row has returned, or 0 */
    bool keeps_state;                    /* the state in that row is from before the lock */

    /* Private to node/entities. */
    struct list link; /* in locks.all */
    struct entity *e; /* NULL: the entity has crashed or was dropped */
    struct savepoint *base, *top;
    bool gave_old_row;       /* the store may have the row of lock_take_old_row */
    bool delays_purge;       /* a purge waits outside of the mailbox */
    bool stops;              /* a callback has asked to stop the entity */
    bool stopped_before_top; /* `stops` when `top` was taken */
    uint64_t losses_n, timeline_ns, counted_ns;
    uint32_t maps_changes_n;
    char coordinator[96]; /* of the latest holder; may be cut */
};

struct due_reminder {
    struct store_key entity;
    const char *entity_name;
    uint64_t plan; /* identifies the reminder in its entity */
    struct troupe_bytes method;
    uint64_t due_ms;
    uint8_t restarts_n;
    bool is_outcome; /* of a task; its due time differs after the entity was loaded again */
};

/* How a transaction begins. These functions run inside the entity's turn, and must not touch any
 * entity. Each returns the first participant. */
struct lock_owner {
    void *data;
    /* A method of the kind. The transaction keeps the message. Returns NULL if out of memory. */
    struct participant *(*begin_call)(void *data, struct message *m, const char *entity);
    /* A reminder. Returns NULL if out of memory. */
    struct participant *(*begin_reminder)(void *data, const struct due_reminder *reminder);
    /* A call of $transaction; *first is its first call. Returns NULL if the call was refused, or
     * waits elsewhere. */
    struct participant *(*begin_request)(void *data, struct message *m, const char *entity,
                                         struct rpc_call *first);
};

enum { WAIT_QUEUE_BUCKETS = 1024 };

/* The node's state (es->locks). */
struct locks {
    struct lock_owner owner;
    struct list all;   /* oldest first */
    struct list news;  /* participants whose state has changed */
    struct list ready; /* wait queues that no transaction holds */
    struct wait_queue *wait_queues[WAIT_QUEUE_BUCKETS];
    struct list all_wait_queues; /* oldest first: the order of the buckets depends on addresses */
    uint32_t locked_n, wait_queues_n; /* entities that are locked; wait queues */
    uint64_t waits_n, wait_ns;
};

struct awaited_ask {
    uint64_t since_ns;
    uint64_t hash; /* of the name of an entity that is asked; or 0 */
    bool is_own;   /* the waiting participant itself asks */
};

enum reminder_retry {
    RETRY_AT_ONCE,
    RETRY_LATER,  /* a participant or the store was unavailable, which is no failure */
    RETRY_FAILED, /* with a backoff, until the reminder is parked */
};

/* ---- participants ---- */

void participant_init(struct participant *p, struct entities *es, struct arena *arena);
/* Delivers the participant's call to its entity, whose partition this node must own. The payload
 * must be in the method's own format, and the method must exist. */
void participant_call(struct entities *es, struct participant *p, const struct rpc_call *call);
/* Sets the participant's state, and adds it to the news. */
void participant_tell(struct participant *p, enum participant_state state);
/* Does the same for a failure. The text is copied. */
void participant_fail(struct participant *p, enum participant_state state, struct rpc_error error);
/* Returns whether a worker is running the participant's call for the first time, with no other
 * call ahead of it. */
bool participant_is_running(const struct entities *es, const struct participant *p);
/* Returns when the participant's method began to run; 0: it has not. */
uint64_t participant_started_ns(const struct entities *es, const struct participant *p);
/* Removes and returns the next participant with news, or NULL. */
struct participant *participant_take_news(struct entities *es);
/* Returns the lock for which the participant's call waits, or NULL. */
const struct entity_lock *participant_blocker(const struct entities *es,
                                              const struct participant *p);
/* Returns whether the participant's call waits at an entity that waits for an `ask`. */
bool participant_awaits_ask(const struct entities *es, const struct participant *p,
                            struct awaited_ask *ask);
/* Returns whether the participant has an undecided change. */
bool participant_has_written(const struct participant *p);
/* Returns whether the participant has a lock or a stamp. */
static inline bool participant_has_run_here(const struct participant *p)
{
    return p->lock != NULL || p->stamp.number != 0;
}
/* Returns whether this node may serve the participant's entity, and has not lost it since the
 * callback. The participant must have run here. */
bool participant_is_intact(const struct entities *es, const struct participant *p);
/* Returns whether the participant has agreed, and holds a lock that nothing waits for. */
bool participant_delays_nothing(const struct entities *es, const struct participant *p);
/* Returns whether the participant holds a lock for which a message, a timer or a batch waits. */
bool participant_is_awaited(const struct entities *es, const struct participant *p);
/* Returns whether the store has the entity as the participant has left it. */
bool participant_is_saved(const struct entities *es, const struct participant *p);
/* Returns whether the state that a participant without a change has read is as safe as the entity's
 * replies require; with `durable`, whether it is saved. If not, hurries the save. */
bool participant_has_safe_state(struct entities *es, const struct participant *p, bool durable);
/* Makes the first participant remember the reply under the request id of m, as an undecided change.
 * Returns 0, TROUPE_EBUSY if another attempt was executed meanwhile, TROUPE_EINVAL if the entity is
 * table-backed, or TROUPE_ENOMEM. */
int participant_remember(struct entities *es, struct participant *p, struct message *m,
                         struct troupe_bytes reply);
/* Rolls back the participant's change. The participant keeps its lock. */
void participant_undo(struct entities *es, struct participant *p);
/* Withdraws the participant's call, or rolls back its change and gives up its lock. */
void participant_release(struct entities *es, struct participant *p);
/* Ends the participant, and returns its lock, which the caller must give to a batch. */
struct entity_lock *participant_hand_over(struct entities *es, struct participant *p);

/* ---- readers ---- */

/* Returns when the reader has to give up its lock, or UINT64_MAX if it has none or no call waits.
 */
uint64_t reader_yields_ns(const struct entities *es, const struct participant *p);
/* Returns whether the reader has read a change that a batch may still roll back. */
bool reader_depends_on_batch(const struct participant *p);
/* Replaces the reader's lock with a stamp. `durable` is as for participant_has_safe_state. */
void reader_yield(struct entities *es, struct participant *p, bool durable);
/* Returns whether the entity is intact, and still as the reader has read it. */
bool reader_is_current(const struct entities *es, const struct participant *p);
/* Returns the lock that delays the save of what a reader without a lock has read, or NULL. */
const struct entity_lock *reader_blocker(const struct entities *es, const struct participant *p);

/* ---- locks ---- */

/* Returns whether this node still has the entity as it was locked, and may serve it. */
bool lock_is_intact(const struct entities *es, const struct entity_lock *lock);
bool lock_has_entity(const struct entity_lock *lock);
/* Returns whether the entity has an undecided change, and so needs a row in the commit. */
bool lock_has_change(const struct entity_lock *lock);
/* Returns whether an earlier save of the entity is in flight. No row can be taken meanwhile. */
bool lock_awaits_save(const struct entity_lock *lock);
/* Returns the estimated size of the entity's row. */
size_t lock_row_bytes(const struct entity_lock *lock);
/* Returns whether the entity's next message is about to join the lock's batch. */
bool lock_expects_more(const struct entities *es, const struct entity_lock *lock);
/* Lets the entity's next message run, if the lock's `access` allows that. */
void lock_offer(struct entities *es, const struct entity_lock *lock);
/* Builds the row with the undecided change in the arena; row->data is the lock. Returns TROUPE_OK,
 * or the status of the failure with its reason in `why`.
 */
enum troupe_status lock_take_row(struct entities *es, struct entity_lock *lock, struct arena *arena,
                                 struct store_row *row, char *why, size_t why_bytes);
/* Builds the row without the undecided changes, under a version above given_version. Returns false
 * if out of memory. */
bool lock_take_old_row(struct entities *es, struct entity_lock *lock, struct arena *arena,
                       struct store_row *row);

/* Each of these ends and frees a lock that has no holder. */

/* `row` is that of lock_take_row, or NULL if the entity has no change. */
void lock_commit(struct entities *es, struct entity_lock *lock, struct store_row *row);
void lock_roll_back(struct entities *es, struct entity_lock *lock);

/* ---- the message or reminder that began a transaction, after its locks have ended ---- */

/* Returns a number that all attempts of the message share. Draws one if there is no request id. */
uint64_t locks_identity(struct entities *es, struct message *m);
/* Returns whether an earlier attempt of the message may have run. */
bool locks_is_repeat(const struct message *m);
/* Answers with OK. `saved`: the store has all that the transaction has written and read. */
void locks_answer(struct entities *es, struct message *m, struct troupe_bytes reply,
                  uint64_t version, bool saved);
/* Makes the entity remember the reply of a transaction that could have written, but has not, so
 * that a late duplicate has no effect either. Returns false if another attempt was executed
 * meanwhile; the message has then got that attempt's reply. */
bool locks_remember(struct entities *es, struct message *m, struct troupe_bytes reply);
/* Answers with a refusal, which the entity remembers as that of any call. The error's text must end
 * with a NUL. */
void locks_refuse(struct entities *es, struct message *m, struct rpc_error error);
/* Returns the message to the front of its mailbox, behind the calls of other transactions. */
void locks_restart(struct entities *es, struct message *m);
/* Lets the reminder run again. `why` is logged, unless it is NULL. */
void locks_retry_reminder(struct entities *es, const struct store_key *entity, uint64_t plan,
                          enum reminder_retry how, uint8_t restarts_n, const char *why);

/* ---- messages whose transaction waits for loads (wait_queue.c) ---- */

/* Returns false if the call's entity, which this node owns, has to wait for the store before it can
 * run anything. */
bool locks_is_loaded(const struct entities *es, const struct rpc_call *call, uint64_t hash);
/* Returns whether other messages are waiting in the mailbox of the message's entity. */
bool locks_has_other_work(const struct entities *es, const struct message *m);
/* Returns the wait queue that the message must not overtake, or else a new one, or NULL if out of
 * memory. Its messages stay there until wait_queue_release. */
struct wait_queue *wait_queue_hold(struct entities *es, const struct message *m);
/* The same for a message that waits for its caller's roles. */
struct wait_queue *wait_queue_hold_for_roles(struct entities *es, const struct message *m);
/* Appends the message, which can keep its waiter. Requires calls_may_wait. */
void wait_queue_add(struct entities *es, struct wait_queue *a, struct message *m);
void wait_queue_release(struct entities *es, struct wait_queue *a);
/* Keeps the message and the later calls of its batch aside until that time. Returns false, and does
 * nothing, if it is in no batch or memory is short. */
bool wait_queue_postpone(struct entities *es, struct message *m, uint64_t until_ns);
/* Returns whether the message has to wait in a wait queue, behind an earlier one of its source. */
bool wait_queue_is_ahead_of(const struct entities *es, const struct message *m);
/* Gives the messages of released wait queues back to their entities. Returns when the next turn is
 * due: now if there were any. */
uint64_t wait_queues_return(struct entities *es);
/* Frees all wait queues, which must be released, with their letters. */
void wait_queues_close(struct entities *es);

/* ---- the node ---- */

/* Runs the next messages of workers' entities that need no worker, ahead of entities_collect. */
void locks_advance_workers(struct entities *es);
/* Gives waiting entities their turns. */
void locks_advance_turns(struct entities *es);
/* Fills in waits, wait_us, locked, lock_ms and waiting. */
void locks_stats(const struct entities *es, struct transaction_figures *figures);

struct lock_description {
    const char *phase, *coordinator; /* valid until the next step */
    uint64_t since_ns;
};

/* Returns false if the entity is not locked. */
bool locks_describe(const struct entity *e, struct lock_description *d);

/* Returns the coordinator of the transaction that has locked the entity in whose mailbox the
 * message waits, or NULL. The text is valid until the next step. */
const char *locks_holder(const struct message *m);

/* Notes that a purge waits for the locked entity, outside of its mailbox. */
void locks_note_purge(struct entity *e);

#endif
