/* The internals of node/transactions. See README.md. */
#ifndef TROUPE_NODE_TRANSACTIONS_IMPL_H
#define TROUPE_NODE_TRANSACTIONS_IMPL_H

#include "node/entities/entities_state.h"
#include "node/transactions/transactions.h"

enum {
    AGREE_MS = 1000,        /* for all participants of one attempt to agree */
    VERDICT_MS = 400,       /* after that, until a participant asks the store instead of waiting */
    PATIENCE_MS = 5,        /* before a younger transaction gives way; grows with each restart */
    ASK_PATIENCE_MS = 50,   /* the same behind an `ask`, and up to as much again */
    UNAVAILABLE_MS = 50,    /* between attempts while a participant cannot be reached */
    BATCH_OPEN_MS = 4,      /* a batch that could be sent stays open at least this long */
    BATCH_WAIT_MS = 20,     /* a batch waits this long for a transaction that runs on top of it */
    BATCH_LATE_MS = 200,    /* after AGREE_MS, until a batch that could not be sent is given up */
    READ_REPEATS_MAX = 3,   /* of the readers, in one attempt */
    LINE_CALLS_MAX = 4,     /* unanswered calls to one entity, before transactions wait in line */
    LINE_WAIT_MS = 60000,   /* until a transaction gives up its place in a line */
    REVIEW_PAUSE_NS = 4000, /* between two reviews of a crowd, for each of its transactions */
    BATCH_MEMBERS_MAX = 64,
    BATCH_BYTES_FULL = 1 << 20, /* a batch with so much takes no more transactions */
    BATCH_ROWS_MAX = 1024,
    BATCH_BYTES_MAX = 32 << 20,
};

_Static_assert(AGREE_MS + VERDICT_MS < 2000, "no lock delays others for 2 s");
_Static_assert((int)BATCH_ROWS_MAX <= (int)STORE_ROWS_MAX, "a batch is never cut");

#define TRANSACTION_NO_MEMORY  "the node is out of memory"
#define TRANSACTION_STORE_BUSY "the store is busy with earlier commits. Retry later"

enum part_place {
    PART_UNSENT,
    PART_LOCAL,      /* `p` has the state */
    PART_ASKED,      /* another node has got a Prepare */
    PART_READ,       /* the other node holds the lock, without a change */
    PART_VALIDATING, /* the other node has got a Validate */
    PART_WRITTEN,    /* the other node holds the lock; `row` has the change */
    PART_RELEASED,   /* the other node holds nothing */
};

/* A transaction's call to one entity. Lives in the transaction's arena. */
struct part {
    struct participant p;
    struct transaction *t;
    struct rpc_call call;
    uint64_t hash;
    uint8_t place;      /* enum part_place */
    bool is_named;      /* by a client, which gets the reply */
    uint8_t position;   /* among the client's calls */
    uint8_t outdated_n; /* how often a reader's entity has changed too early; see reads.c */
    bool is_current;    /* a reader's entity may change from now on */
    bool is_outdated;   /* another node's reader has to read again */
    bool expanded;      /* the calls that it has added are parts */
    bool has_turn;      /* counts among the calls of its entity's line */
    const ProtobufCMessageDescriptor *reply_type; /* converts the reply to JSON; or NULL */
    uint64_t sent_ns;
    /* From another node's answer: see part__waited_ms and part__is_running. */
    uint32_t waited_ms;
    bool was_running;

    /* On another node. */
    uint64_t number;
    uint32_t node;
    struct part_request *request; /* the Prepare or Validate in flight, or NULL */
    struct store_run run;
    struct store_row row;
    bool wants_check;                        /* the participant is to save its entity again */
    bool is_unloaded;                        /* the other node has answered UNLOADED */
    bool is_awaited;                         /* see Prepared.awaited */
    bool keeps_state;                        /* see struct entity_lock */
    Troupe__Peer__Prepared__Outcome outcome; /* the answer to the Prepare, or 0 */
};

enum transaction_origin {
    FROM_CALL,
    FROM_REMINDER,
    FROM_CLIENT, /* $transaction */
    FROM_PEER,   /* one participant of another node's transaction */
};

/* One attempt of a transaction. Heap-allocated. */
struct transaction {
    struct list link; /* in transactions.running, transactions.waiting or batch.members */
    struct transactions *ts;
    struct arena arena;
    uint8_t origin;     /* enum transaction_origin */
    struct message *m;  /* gets the answer; NULL: a reminder, or the caller has given up */
    bool has_letter;    /* `m` is a letter, which the transaction owns */
    uint64_t plan;      /* identifies the reminder */
    const char *method; /* of the reminder; or NULL */
    const char *coordinator;
    struct troupe_bytes trace;

    uint32_t born_ms; /* with `rank`, the age for wait-die */
    uint64_t rank, identity;
    uint32_t restarts_n;
    uint64_t began_ns, until_ns;
    bool alone; /* does not run on top of a batch */
    bool apart; /* no transaction runs on top of this one */
    bool again, reads_only, wrote;
    bool has_waited; /* in a line, which an attempt does at most once */
    bool was_slow;   /* a participant that could be reached has not agreed in time */
    bool calls_read; /* FROM_CLIENT: all calls are of methods that read */
    bool is_saved;   /* of a transaction with one participant: the store has what that has read */
    bool is_loading; /* the attempt is undone, and waits for its parts with `only_loads` */
    /* FROM_PEER. last: the transaction waits for no other lock. */
    bool last, wants_reply, reports_unloaded, answered;
    uint64_t first_hash; /* see Prepare in peer.proto */

    /* See admission.c. */
    struct part *awaited;  /* the transaction waits in the line of this part's entity; or NULL */
    struct list line_link; /* with `awaited` */
    uint64_t idle_ns;      /* with `awaited`: when its locks were last seen to delay nothing */

    struct wait_queue *wait_queue; /* has the message while is_loading; or NULL */

    struct part *parts[RPC_TRANSACTION_CALLS_MAX];
    uint32_t parts_n;

    /* The answer, once it is known. */
    struct rpc_error error; /* the text ends with a NUL */
    struct troupe_bytes reply;
    struct part *refuser; /* keeps its lock until the state that it has seen is safe; or NULL */
};

enum batch_phase {
    BATCH_OPEN,
    BATCH_CLOSED,
    BATCH_SEALED,   /* to be committed */
    BATCH_IN_DOUBT, /* to be resolved */
};

/* Transactions that are committed as one group, and their locks. Heap-allocated. */
struct transaction_batch {
    struct list link; /* in transactions.open or transactions.sealed */
    struct list members;
    struct list locks; /* linked by batch_link */
    uint32_t members_n, rows_n;
    uint32_t size_n; /* locks, and rows of other nodes */
    size_t bytes;
    uint8_t phase; /* enum batch_phase */
    bool out;      /* in a flight */
    bool alone;    /* needs a request of its own */
    uint32_t failures;
    uint64_t made_ns, until_ns, retry_ns;

    struct arena arena;
    /* Once sealed. `data` is the lock if `run` is 0, and else the part of another node's row. */
    struct store_row *rows;
    uint32_t witness_n; /* in doubt: the row at which the search for a witness begins */
};

static inline uint64_t now_ns(const struct transactions *ts)
{
    return ts->fx->now.mono_ns;
}

/* Returns the clock for born_ms: the wall clock, advanced to the fastest clock that this node has
 * met. Otherwise a node whose clock is ahead would always have the youngest transactions. */
static inline uint32_t age_clock_ms(const struct transactions *ts)
{
    return (uint32_t)ts->fx->now.wall_ms + ts->clock_lead_ms;
}

/* Returns the clock for durations, which age_clock_ms cannot measure because it jumps. */
static inline uint32_t wait_clock_ms(const struct transactions *ts)
{
    return (uint32_t)(now_ns(ts) / NS_PER_MS);
}

static inline void wake_at(struct transactions *ts, uint64_t ns)
{
    ts->next_ns = ns < ts->next_ns ? ns : ts->next_ns;
}

static inline struct part *part_of(const struct participant *p)
{
    return LIST_ENTRY((uintptr_t)p, struct part, p);
}

static inline bool part_has_agreed(const struct part *part)
{
    return part->place != PART_UNSENT && part->place != PART_ASKED &&
           part->p.state == PARTICIPANT_AGREED;
}

static inline struct transaction *transaction_at(const struct list *link)
{
    return LIST_ENTRY((uintptr_t)link, struct transaction, link);
}

static inline struct transaction_batch *batch_at(const struct list *link)
{
    return LIST_ENTRY((uintptr_t)link, struct transaction_batch, link);
}

static inline struct entity_lock *lock_at(const struct list *link)
{
    return LIST_ENTRY((uintptr_t)link, struct entity_lock, batch_link);
}

/* ---- calls.c: transactions and their parts ---- */

/* Returns a running transaction that keeps `m`, which may be NULL. Returns NULL if out of memory.
 */
struct transaction *transaction__new(struct transactions *ts, enum transaction_origin origin,
                                     struct message *m, struct troupe_bytes coordinator);
/* Takes the message from the transaction. Returns NULL if it has none. */
struct message *transaction__take_message(struct transaction *t);
/* Frees a transaction that holds neither locks nor a message. */
void transaction__free(struct transaction *t);
/* Adds a part, whose bytes must live as long as the transaction. Returns NULL, with the refusal in
 * t->error, if the call cannot be part of the transaction. */
struct part *transaction__add(struct transaction *t, const struct rpc_call *call, bool direct);
/* Returns "KIND/ID", in the transaction's arena. */
const char *part__name(const struct part *part);
/* Returns whether a worker is running the part's method, as far as this node knows. */
bool part__is_running(const struct part *part);
/* Returns how long the part's call has waited for its method to start; 0 if it has not started. */
uint32_t part__waited_ms(const struct part *part);
/* Sets *call to the part's call as its method takes it, if this node may run it. Otherwise ends the
 * participant, and returns false. */
bool part__resolve(struct part *part, struct rpc_call *call);
/* Delivers the part's call on this node. */
void part__run_here(struct part *part);
/* Converts the reply of a part that has agreed to the format of its call. Returns false, with the
 * participant refused, if that fails. */
bool part__convert_reply(struct part *part);
/* Encodes calls as a request of rpc.proto. Returns NULL data if out of memory. */
struct troupe_bytes calls__encode(struct arena *arena, struct rpc_call *calls, size_t n);

/* ---- request.c: $transaction ---- */

struct participant *request__begin(void *data, struct message *m, const char *entity,
                                   struct rpc_call *first);
/* Sets t->reply from the replies of all parts. Returns false if out of memory. */
bool request__make_reply(struct transaction *t);

/* ---- coordinator.c ---- */

/* Returns a transaction for the message, without parts, or NULL if out of memory. */
struct transaction *coordinator__begin(struct transactions *ts, enum transaction_origin origin,
                                       struct message *m, const char *entity);
struct participant *coordinator__begin_call(void *data, struct message *m, const char *entity);
struct participant *coordinator__begin_reminder(void *data, const struct due_reminder *reminder);
/* Takes the transaction as far as it can go now. May free it. */
void coordinator__advance(struct transaction *t);
/* Ends an attempt that has run out of time. */
void coordinator__time_out(struct transaction *t);

/* Returns the error for a row that cannot be committed. Only mapped tables refuse a row with one
 * of these two statuses. */
static inline struct rpc_error row_error(enum troupe_status status, const char *why)
{
    struct rpc_error error = node_error(status, why);
    if (status == TROUPE_FAILED_PRECONDITION || status == TROUPE_ALREADY_EXISTS)
        error.cause = MAY_HAVE_RUN(CONSTRAINT);
    return error;
}

/* ---- admission.c ---- */

/* Returns whether the transaction must not send its next calls yet. News tell when it may. */
bool admission__hold(struct transaction *t);
/* Both functions pass turns on: those of the parts that have answered, or all. */
void admission__note_answers(struct transaction *t);
void admission__forget(struct transaction *t);
/* Takes the transactions that cannot wait any longer out of their lines. */
void admission__review(struct transactions *ts);

/* ---- loading.c ---- */

/* Returns whether the part is known to wait for its entity's load, or would if it were sent. */
bool loading__is_needed(const struct part *part);
bool loading__may_step_aside(const struct transaction *t);
/* Makes a client's transaction wait before it runs, for loads or behind a wait queue. Returns
 * whether it does; it may be freed then. */
bool loading__goes_first(struct transaction *t);
/* Steps aside if the transaction should, and returns whether it has. */
bool loading__steps_aside(struct transaction *t);
/* Requests the loads, and frees the transaction when they are done or its time is over. */
void loading__advance(struct transaction *t);

/* ---- reads.c ---- */

/* Returns whether the parts that have to run before this one have agreed. */
bool reads__is_turn_of(const struct part *part);
/* Returns the value for participant.is_brief. */
bool reads__is_brief(const struct part *part);
/* Gives up the locks of readers that have delayed others for long enough. */
void reads__yield(struct transaction *t);

enum reads_verdict {
    READS_CONFIRMED, /* all readers have seen one moment */
    READS_PENDING,   /* a participant has yet to answer */
    READS_POSTPONED, /* the transaction is freed */
};

/* Checks the readers of a transaction whose parts have all agreed, and repeats them if needed. */
enum reads_verdict reads__confirm(struct transaction *t);

/* ---- ending.c: an ending frees the transaction ---- */

enum restart {
    RESTART_NOW,
    RESTART_ALONE, /* not on top of a batch */
    RESTART_APART, /* in a batch of its own */
    RESTART_LATER, /* only for batches: see ending__postpone */
};

/* Releases all locks of a running transaction, rolling its changes back. */
void ending__release(struct transaction *t);
/* Does the same for a restart, which it counts. Keeps the transaction and its message. */
void ending__roll_back(struct transaction *t);
/* Gives the transaction's answer, after its locks have ended. */
void ending__answer(struct transaction *t);
/* These release the locks that the transaction still has. */
void ending__restart(struct transaction *t, enum restart how);
/* Begins again later, since the part, or with NULL some part, cannot be reached. */
void ending__postpone(struct transaction *t, const struct part *part);
/* Fails with a temporary error, which the entity does not remember. */
void ending__abort(struct transaction *t, enum troupe_status status, struct troupe_bytes cause,
                   const char *format, ...) __attribute__((format(printf, 4, 5)));
/* Sets t->error to the part's refusal. Does not free the transaction. */
void ending__note_refusal(struct transaction *t, const struct part *part, struct rpc_error error);
/* Adds to the node's failures a transaction whose first handler has seen no error. */
void ending__note_failure(const struct transaction *t, struct rpc_error error);

/* ---- conflicts.c ---- */

/* Advances age_clock_ms to the born_ms of another node's transaction. */
void conflicts__meet_clock(struct transactions *ts, uint32_t born_ms);
/* Returns whether one of the transaction's calls on this node waits for a lock. */
bool conflicts__is_blocked(const struct transaction *t);
/* Returns the part with which the transaction has to give way to an older one, or NULL. */
const struct part *conflicts__find(struct transaction *t);
/* Restarts the transaction because of a conflict at the part, or aborts it if its time is over. */
void conflicts__give_way(struct transaction *t, const struct part *part);
void conflicts__note(struct transactions *ts, const struct part *part);

/* ---- remote.c: the coordinator's side of participants on other nodes ---- */

/* Both functions ask the part's node. Its answer changes the participant's state. */
void remote__prepare(struct part *part, uint32_t node, bool last);
void remote__validate(struct part *part);
/* Ends the part. Tells its node the outcome, if that may hold a lock. */
void remote__finish(struct part *part, bool committed);
/* Ends the part without a word: its node will ask the store. */
void remote__forget(struct part *part);
/* Sends the outcomes. */
void remote__flush(struct transactions *ts);
void remote__close(struct transactions *ts);

/* ---- served.c: this node's participants in other nodes' transactions ---- */

void served__advance(struct transaction *t);
/* Tells the coordinator of a conflict with an older transaction, and frees this one. */
void served__give_way(struct transaction *t);
void served__time_out(struct transaction *t);
/* Answers a Prepare with `load`, and frees the transaction. */
void served__loaded(struct transaction *t);

/* ---- batch.c ---- */

enum verdict { VERDICT_COMMITTED, VERDICT_ABORTED, VERDICT_UNKNOWN };

/* Returns an empty batch, or NULL if out of memory. */
struct transaction_batch *batch__new(struct transactions *ts, uint64_t until_ns);
void batch__set_phase(struct transaction_batch *b, enum batch_phase phase);
bool batch__is_intact(const struct transactions *ts, const struct transaction_batch *b);
/* Takes over the participant's lock. */
void batch__take_lock(struct transactions *ts, struct transaction_batch *b, struct participant *p);
/* Adds a complete transaction to a batch, with those on top of which it has run. */
void batch__join(struct transaction *t);
/* Returns whether the batch has a row of the entity, from another node. */
bool batch__has_remote(const struct transaction_batch *b, const struct part *part);
/* Returns whether the batch can be sealed now. `may_send`: a flight is free. May free the batch,
 * and then returns false. */
bool batch__review(struct transactions *ts, struct transaction_batch *b, bool may_send);
/* Takes the rows. Frees the batch if that fails. */
void batch__seal(struct transactions *ts, struct transaction_batch *b);
/* Ends the locks with the commit, answers the members, and frees the batch. */
void batch__committed(struct transactions *ts, struct transaction_batch *b);
/* Rolls the locks back, and tells other nodes a known verdict. The caller ends the members, last
 * first, by batch__take_member, and then calls batch__free. */
void batch__roll_back(struct transactions *ts, struct transaction_batch *b, enum verdict verdict);
struct transaction *batch__take_member(struct transaction_batch *b);
void batch__free(struct transaction_batch *b);
/* Rolls the batch back, restarts its members, and frees it. */
void batch__restart(struct transactions *ts, struct transaction_batch *b, enum restart how);
/* Rolls the batch back, aborts its members, and frees it. */
void batch__abort(struct transactions *ts, struct transaction_batch *b, enum troupe_status status,
                  struct troupe_bytes cause, const char *text);
/* Ends a batch whose row with this key, if known, is refused. With several members, they run again
 * one by one. */
void batch__refuse(struct transactions *ts, struct transaction_batch *b,
                   const struct store_key *key, enum troupe_status status, const char *why);

/* ---- commit.c ---- */

void commit__init(struct transactions *ts);
/* Seals the batches that are ready, and sends them. */
void commit__flush(struct transactions *ts);
/* Prepares the flight's request for up to so many groups and rows. Returns false if out of memory.
 */
bool commit__begin_request(struct transactions *ts, struct transaction_flight *f, size_t groups_n,
                           size_t rows_n);
/* Returns whether the flight's request may have been executed, with a result that is not known. */
bool commit__is_in_doubt(const struct transactions *ts, const struct transaction_flight *f);
/* Makes the owner of a batch's row save the entity again when its lock ends. */
void commit__want_check(const struct store_row *row);
/* Reports that this node does not own the row's partition at the row's epoch. */
void commit__report_fenced(struct transactions *ts, uint32_t partition_id, uint64_t epoch,
                           bool uncertain);

/* ---- doubt.c ---- */

/* Makes the store decide a batch that may have been committed. */
void doubt__begin(struct transactions *ts, struct transaction_batch *b);
void doubt__flush(struct transactions *ts, struct transaction_flight *f);
void doubt__answered(void *owner, struct store_slot *slot);

#endif
