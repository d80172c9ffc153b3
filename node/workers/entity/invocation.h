/* Entities whose callbacks run in a worker process (docs/reference/worker-protocol.md). The node
 * stores their JSON state like any other state. An *invocation* is one request to the worker, with
 * the state and the next calls. The worker returns one result per call.
 *
 * Input for such an entity is queued, not run on arrival. At the end of the turn, the node
 * processes the input in the same order as for other kinds, until an item needs the worker. The
 * node leaves that item queued and sends an invocation. When the answer arrives, the item runs
 * again from its beginning, on the path that all kinds use, and its callback applies the worker's
 * result. So a lost or recalled invocation changes nothing. */
#ifndef TROUPE_NODE_WORKERS_ENTITY_INVOCATION_H
#define TROUPE_NODE_WORKERS_ENTITY_INVOCATION_H

#include "node/entities/entities_impl.h"
#include "node/plans/entity/plans.h"
#include "node/workers/entity/state.h"
#include "node/workers/results.h"

enum { INVOCATION_RECIPIENTS_MAX = 8 };

/* A method of a worker's kind that has accepted a message. */
struct invocation_recipient {
    uint8_t kind, method;
};

/* The node's state (e->state) for an entity whose kind runs in a worker. */
struct worker_entity {
    struct invocation invocation;
    struct list wants; /* link in es->invocations->queue, which invocations__flush processes */
    struct entities *es;
    struct entity *e;
    struct troupe_bytes state;  /* JSON, heap-allocated; len 0: no state yet */
    struct troupe_bytes parent; /* the id that a worker last named; heap-allocated, or empty */
    const struct worker_kind *declared; /* the code that the entity runs with; see reload.c */
    uint32_t revision;                  /* kind.revision when `declared` was set */
    uint32_t version; /* state version; below the kind's until `upgrade` has run */
    unsigned todo;    /* bits for WORKER_UPGRADE, WORKER_START, WORKER_VIEW: due before any call */
    bool resumes;     /* the entity started from a saved state */
    bool moved;       /* the entity came by handoff, and no timer has fired since */
    uint64_t begun;   /* random seed, drawn when the entity started */
    struct start_effects *start_effects; /* held ones (start_effects.h); heap-allocated, or NULL */

    /* The next item to process. */
    bool found;         /* the item needs the worker */
    bool shows_history; /* the entity was loaded for $history, so `todo` waits for other input */
    uint64_t found_ms;  /* wall-clock time at which `info` became the next item */
    struct troupe_info *info;         /* heap copy of the pending info callback; NULL for a call */
    const struct info_origin *origin; /* with `info`, and in the same allocation */
    struct reread *reread;            /* pending reread, runs before all messages; or NULL */
    struct entry_keys *keys;          /* keys to put into the state after the invocation; or NULL */
    struct offers *offers;            /* offers being evaluated (offer.c); or NULL */

    /* The invocation that was written last. */
    uint64_t asked;   /* the invocation's serial number on this node */
    uint64_t chain;   /* the call chain (ask.c) that the invocation's calls belong to; 0: none */
    uint32_t taken_n; /* results applied so far */
    bool skips_todo;  /* the invocation has $roles or $index ahead of `start` */
    uint32_t questions_n;      /* unfinished calls from the entity's handlers to other entities */
    uint64_t asks_ns;          /* when the latest of them began */
    uint64_t asks_hash;        /* of the entity that got the latest, until it answers; or 0 */
    struct ask_made *asks;     /* all such calls that have left (failure.c); or NULL */
    struct call_trace *traces; /* of the calls that have one (caller.c); or NULL */
    struct detached_call *detached; /* copies of the expired calls (detach.c); or NULL */

    /* Transactions (transactions.c). */
    uint64_t transaction_call; /* the `random` of the invocation's call that is in one; 0: none */
    uint64_t participates_in;  /* the transaction's identity, if that call is a participant's */
    struct invocation_result *held; /* a result that waits for a commit; heap-allocated, or NULL */

    uint64_t first_runs; /* bit i: call i of the invocation written last has not run before */

    /* The size and the room of invocations (room.c). */
    struct invocation_recipient recipients[INVOCATION_RECIPIENTS_MAX]; /* the newest first */
    uint64_t backlog_limit; /* the base of its room, even if the limit has fallen; or 0 */
    uint8_t recipients_n;
    uint8_t offer_n; /* the most calls for the next invocation */

    uint8_t round_n;   /* the place in a round of timed callbacks and calls (next.c) */
    uint64_t round_ns; /* when the round's first callback ended */

    /* Batches (batch.c). */
    uint64_t joins; /* bit i: call i of the invocation written last may join the previous call */
    uint32_t unbatched_n; /* results to go until the entity gets batches again */
    bool in_batch;        /* a batch is being applied; each of its calls has changed the state */
    struct letter *batch_view; /* for the first callback of the batch being applied; or NULL */

    /* Changes and errors without a record (history/recording.c); heap-allocated, or NULL. */
    struct recorded_state *recorded;
    struct noted_error *errors;

    /* The running callback. */
    const struct invocation_result *result; /* the worker's result; NULL: not known yet */
    uint64_t random; /* the call's `random` number (docs/reference/worker-protocol.md) */
    int stops;       /* TROUPE_STOP if the entity asked to stop, else 0 */
    bool undone;     /* see invocations__apply */
};

/* Value of message.invocation for a call that cannot go to a worker: its payload is not JSON. */
#define INVOCATION_STRANGE UINT64_MAX
/* Returns the value of message.invocation that identifies call i of the invocation written last. */
static inline uint64_t invocations__mark(const struct worker_entity *a, uint32_t i)
{
    return a->asked * INVOCATION_CALLS_MAX + i;
}

/* Returns whether the message is in the invocation written last. Such messages head the mailbox. */
static inline bool invocations__is_in_invocation(const struct worker_entity *a,
                                                 const struct message *m)
{
    return m->invocation != 0 && m->invocation / INVOCATION_CALLS_MAX == a->asked;
}

/* Returns the entity's state if its kind runs in a worker, else NULL. */
static inline struct worker_entity *invocations__worker_entity(const struct entities *es,
                                                               const struct entity *e)
{
    return es->kinds->all[e->kind].worker == NULL ? NULL : e->state;
}

/* Returns the first callback of a->todo, which must not be 0. */
static inline enum worker_type invocations__next_todo(const struct worker_entity *a)
{
    return (enum worker_type)__builtin_ctz(a->todo);
}

/* Returns whether the next change also runs held effects of `start`, which the node may refuse. */
static inline bool invocations__holds_start(const struct worker_entity *a)
{
    return a->start_effects != NULL && a->e->absent && !a->e->transient;
}

/* ---- reload.c; the first two are callbacks of struct invocation_owner ---- */

bool invocations__declares(void *entities, uint16_t program, const struct worker_hello *hello,
                           bool must_serve, char why[WORKER_WHY_BYTES]);
void invocations__code_changed(void *entities, uint16_t program);
/* Moves an entity without an invocation to its kind's current code. */
void invocations__take_code(struct entities *es, struct worker_entity *a);
/* Returns whether the current code may get a call of one of the kind's own methods. */
bool invocations__may_run(const struct entities *es, const struct message *m);
/* Refuses or holds a call for which invocations__may_run is false. Returns the callback's outcome.
 */
enum troupe_outcome invocations__turn_away(struct troupe_ctx *ctx);

/* ---- next.c ---- */

/* Processes the input of each entity in es->invocations->queue, and requests the invocations
 * needed. */
void invocations__flush(struct entities *es);
/* Counts a timer or reminder that has run, or else a message, so that neither starves the other. */
void invocations__count_turn(struct worker_entity *a, bool is_timed);

/* ---- room.c ---- */

/* Writes a comma and the room of the invocation. */
void invocations__put_room(struct worker_entity *a, struct json_text *t);
/* Notes a method to which the entity has sent a message. The method must exist. */
void invocations__note_recipient(struct worker_entity *a, struct troupe_bytes kind,
                                 struct troupe_bytes method);
/* Treats the invocation's calls after the first run_n as never sent to a worker. */
void invocations__forget_skipped(struct worker_entity *a, uint32_t run_n);
/* Sets a->offer_n after an answer. refused: the node has refused the last result that it used. */
void invocations__adapt_offer(struct worker_entity *a, uint32_t used_n, bool refused);

/* ---- keep.c; more functions are declared in entities/features.h ---- */

void invocations__forget_info(struct worker_entity *a);
/* Returns the wall-clock time that decides which plans are due. While a worker's result is being
 * applied, this is the time at which the invocation's callback was chosen. */
uint64_t invocations__now_ms(const struct entities *es, const struct entity *e);

/* ---- answer.c: see struct invocation_owner ---- */

void invocations__answered(void *entities, struct invocation *r, struct invocation_result *results,
                           uint32_t n);
void invocations__declined(void *entities, struct invocation *r);
void invocations__failed(void *entities, struct invocation *r, enum invocation_failure why);
/* Applies or drops a->held. Returns false if the result has to wait longer. */
bool invocations__run_held(struct entities *es, struct worker_entity *a);
void invocations__says(void *entities, struct invocation *r, struct application_line *line);

/* ---- batch.c ---- */

/* Returns whether the worker may return one state for these two consecutive calls. */
bool invocations__may_batch(const struct worker_entity *a, const struct message *previous,
                            const struct message *m);
/* Checks the batch that begins the n results, and turns it into ordinary results, which must all be
 * applied in this step. Returns their number, or 0 if none of them may be applied. */
uint32_t invocations__open_batch(struct worker_entity *a, struct invocation_result *results,
                                 uint32_t n);
/* Stops offering batches for a while, because the handlers of a failed batch run twice. */
void invocations__pause_batches(struct worker_entity *a);

/* ---- detach.c ---- */

/* Returns another attempt of the call that is in the invocation written last, or NULL. The call
 * must be in the mailbox, and for one of the kind's own methods. */
const struct message *invocations__earlier_attempt(const struct worker_entity *a,
                                                   const struct message *m);
/* Replaces a detached call in the mailbox by its retry, if one is waiting. */
void invocations__attach_retry(struct worker_entity *a, struct message *copy);
/* Frees a list of detached calls, wherever they wait. `a` is NULL if their entity has stopped. */
void invocations__free_detached(struct entities *es, const struct worker_entity *a,
                                struct detached_call *all);
/* Drops the detached calls of an invocation that has ended without results. */
static inline void invocations__forget_detached(struct worker_entity *a)
{
    if (a->detached == NULL)
        return;
    invocations__free_detached(a->es, a, a->detached);
    a->detached = NULL;
}

/* ---- transactions.c ---- */

/* Returns whether the result's first effect is `also`. r may be NULL. */
bool invocations__result_has_also(const struct invocation_result *r);
/* Returns whether the callback is a reminder of a method that is declared as a transaction. */
bool invocations__names_transaction(const struct kind *k, const struct troupe_info *i);
/* Returns whether a->result, which is that of the reminder, has to be applied as a transaction. */
bool invocations__reminder_transacts(const struct worker_entity *a, const struct troupe_info *i);
/* Returns whether the entity's current result is durable, and a transaction could roll it back. */
bool invocations__result_can_transact(const struct worker_entity *a);
/* Returns whether the entity runs in a worker, and no handler has run for its current callback. */
bool invocations__lacks_result(const struct entities *es, const struct entity *e);
/* Makes the call a transaction if its result has `also`. */
void invocations__note_also(struct worker_entity *a, struct message *m,
                            const struct invocation_result *r);
/* Returns whether the result for the first message has to wait for the end of the entity's lock. */
bool invocations__must_hold(const struct worker_entity *a, const struct invocation_result *r);
void invocations__hold(struct worker_entity *a, const struct invocation_result *r);
void invocations__drop_held(struct worker_entity *a);
/* Returns whether the entity has other work to do before its next message, such as `upgrade`. */
bool invocations__has_chores(const struct entities *es, const struct entity *e);
/* Returns whether a worker's result is expected for this message of the mailbox. */
bool invocations__has_sent(const struct entities *es, const struct entity *e,
                           const struct message *m);
/* Returns the link of the first message for which that is false, or the end of the mailbox. */
struct list *invocations__first_unsent(const struct entities *es, struct entity *e);
/* Replaces the state, and recalls the invocation. Returns 0 or TROUPE_ENOMEM. */
int invocations__restore(struct entities *es, struct entity *e, struct troupe_bytes state,
                         uint32_t version);

/* ---- failure.c ---- */

enum { INVOCATION_ROLLBACK_BYTES = 288 };
/* Records a question that is being sent. `call` is the asking call's `random`, or 0 if unknown. */
void invocations__note_ask(struct worker_entity *a, uint64_t call, const struct rpc_call *ask);
void invocations__forget_asks(struct worker_entity *a);
/* Returns whether the running call has asked for a method that can write. */
bool invocations__has_asked_to_write(const struct worker_entity *a);
/* Writes the end of the running call's error text: what was rolled back, and what was not. */
void invocations__describe_rollback(const struct worker_entity *a,
                                    char text[INVOCATION_ROLLBACK_BYTES]);
/* Notes the exception, if any, that a worker reports beside a successful or denied result. */
void invocations__note_caught(struct troupe_ctx *ctx, const struct invocation_result *r);

/* ---- offer.c; more functions are declared in ops/entity/replace.h ---- */

/* The contents of an invocation that evaluates an offer. */
struct invocation_offer {
    struct troupe_bytes state;
    uint32_t version, calls_n;
    uint64_t now_ms;
    struct {
        enum worker_type type;
        struct troupe_bytes request;
        uint64_t random;
    } calls[WORKER_TYPES_N];
};

/* Returns whether the entity's current invocation evaluates an offer. */
bool invocations__is_offering(const struct worker_entity *a);
void invocations__tell_offer(const struct worker_entity *a, struct invocation_offer *out);
/* Records the next result of the offer's invocation. Returns whether more results are needed. */
bool invocations__note_offer(struct worker_entity *a, const struct invocation_result *r);
/* Ends the offer's invocation. The results recorded so far are kept. */
void invocations__end_offering(struct worker_entity *a);
void invocations__forget_offers(struct worker_entity *a);

/* ---- write.c ---- */

bool invocations__write(void *entities, struct invocation *r, struct json_text *t,
                        uint64_t *time_ms);
/* Returns the `random` number of the next callback, for a callback without a message. */
uint64_t invocations__number(const struct worker_entity *a);
/* Returns whether the number is that of a callback in a->todo. */
bool invocations__is_todo(const struct worker_entity *a, uint64_t random);
/* Returns the message's `random` number, which is the same each time the call runs. */
uint64_t invocations__draw(struct entities *es, struct message *m);

#define INVOCATION_RANDOM_MAX ((UINT64_C(1) << 53) - 1) /* a double represents it exactly */
/* Hashes three numbers to a value from 1 to INVOCATION_RANDOM_MAX. */
static inline uint64_t invocations__mix(uint64_t a, uint64_t b, uint64_t c)
{
    const uint64_t all[] = {a, b, c};
    uint64_t hash = name_text_hash(troupe_bytes(all, sizeof all)) & INVOCATION_RANDOM_MAX;
    return hash == 0 ? 1 : hash;
}

/* Returns the number that all attempts of a call share, on any node, or 0 if the message
 * has no request id and is no durable send. A key's sequence only says when the key was used. */
static inline uint64_t invocations__identity(const struct message *m)
{
    if (m->type != MESSAGE_REQUEST) {
        const struct letter *l = (const struct letter *)(const void *)m;
        bool is_known = m->sent || (m->transaction & MESSAGE_PARTICIPATES) != 0;
        return is_known ? invocations__mix(l->caller_hash, l->call_id, m->hash) : 0;
    }
    const struct rpc_request *rpc = m->request->rpc;
    const struct rpc_call *call = &rpc->calls[m->index];
    if (m->sent)
        return invocations__mix(call->sender, call->sequence, m->hash);
    if (rpc_id_is_key(rpc->client, call->sequence))
        return invocations__mix(rpc->client, 0, m->hash);
    return message_bears_id(m) ? invocations__mix(rpc->client, call->sequence, m->hash) : 0;
}

/* Returns whether a handler may have run for another attempt of the call. A run that failed or was
 * lost leaves no record of its key, so every call with a key counts. */
static inline bool invocations__may_be_repeat(const struct message *m)
{
    if (m->unsure)
        return true;
    if (m->type != MESSAGE_REQUEST)
        return m->retried || ((const struct letter *)(const void *)m)->again;
    const struct rpc_request *rpc = m->request->rpc;
    const struct rpc_call *call = &rpc->calls[m->index];
    return call->again || call->retried || (rpc_client_is_key(rpc->client) && !call->first);
}

/* Returns whether the call of the invocation in flight with that `random` runs for the first time.
 */
bool invocations__is_first_run(const struct worker_entity *a, uint64_t call);

/* ---- caller.c ---- */

/* Writes a comma and the JSON object that describes the caller. `behalf` must not be empty. */
void invocations__put_caller(struct json_text *t, struct troupe_bytes behalf, bool on_behalf);
/* Returns whether two messages have the same caller identity. Both must have a caller. */
bool invocations__same_caller(const struct message *a, const struct message *b);
/* Sets *origin to the caller and trace of call i of the invocation in flight; the bytes may be in
 * `room`. Returns false if the invocation has no such call. */
bool invocations__origin_of(const struct worker_entity *a, uint64_t i,
                            uint8_t room[BEHALF_BYTES_MAX], struct info_origin *origin);
/* Returns the caller of the invocation's call with this `random` number. A worker names no index
 * for an anonymous caller's call, so a call that is not found counts as one. */
struct troupe_bytes invocations__behalf_of(const struct worker_entity *a, uint64_t call,
                                           uint8_t room[BEHALF_BYTES_MAX]);
/* Keeps the trace of a call that is being written, unless memory is short. A call can leave the
 * mailbox while its handler runs, for example when its transaction ends. */
void invocations__keep_trace(struct worker_entity *a, const struct message *m);
void invocations__forget_traces(struct worker_entity *a);
/* Returns the trace of the invocation's call with this `random`, or else of its only call, or none.
 */
struct trace_context invocations__trace_of(const struct worker_entity *a, uint64_t call);

/* ---- apply.c ---- */

/* Returns the cause that a worker has given with a refusal. `json` is empty if it has given none.
 * has_asked: the handler has called other entities. */
struct troupe_cause invocations__given_cause(enum troupe_status status, struct troupe_bytes json,
                                             bool has_asked, struct arena *arena);
/* Applies a result inside a callback, entirely or not at all, and returns the callback's outcome.
 * Sets a->undone if nothing was applied. The exception is a message that the worker itself refused
 * or failed: the worker then continues from the previous state too. */
enum troupe_outcome invocations__apply(struct troupe_ctx *ctx, struct worker_entity *a,
                                       const struct invocation_result *r);

/* ---- ask.c: a *question* is a call from a worker's handler to another entity ---- */

#define INVOCATION_NO_ASK                                                                          \
    "a transaction can `ask` only methods that read: use `also` or `send` for a change"

/* Starts a question; `s` is positioned at its key. Returns false if the question is malformed. */
bool invocations__asks(void *entities, struct invocation *r, uint64_t number, struct json_scan *s);
struct attempt;
/* Starts a question of a running task, as invocations__asks does for a handler. */
bool invocations__task_asks(struct entities *es, struct attempt *a, uint64_t number,
                            struct json_scan *s);
/* Discards the answers to the attempt's questions when they arrive. */
void invocations__forget_task_questions(struct entities *es, struct attempt *a);
/* Returns whether invocations__send_questions has work. */
bool invocations__have_questions(const struct entities *es);
/* Sends the questions whose entity's earlier changes are now saved. Frees unsent
 * questions whose invocation has ended. */
void invocations__send_questions(struct entities *es);
/* Cancels the entity's questions. Answers that arrive later are discarded. */
void invocations__forget_questions(struct entities *es, struct worker_entity *a);
void invocations__close_questions(struct entities *es);

/* ---- effects.c ---- */

/* Converts *payload from JSON to the method's request type. Returns 0, or TROUPE_EINVAL with the
 * reason in `why`. */
int invocations__convert(const struct entities *es, struct arena *arena, struct troupe_bytes kind,
                         struct troupe_bytes method, struct troupe_bytes *payload,
                         char why[WORKER_WHY_BYTES]);
/* Runs the effects of a result. If an effect fails, returns its error and describes it in `why`:
 * TROUPE_EINVAL for a wrong value, and TROUPE_EMALFORMED for a mistake in the code. The caller must
 * then undo the earlier effects. */
int invocations__run_effects(struct troupe_ctx *ctx, struct worker_entity *a,
                             struct troupe_bytes effects, char why[WORKER_WHY_BYTES]);

enum effect_class {
    EFFECT_SENDS = 1,
    EFFECT_PLANS = 2,   /* sets a reminder, or starts a task */
    EFFECT_CANCELS = 4, /* the opposite of EFFECT_PLANS */
    EFFECT_WAKES = 8,   /* leads to later callbacks while the entity is in memory */
    EFFECT_PUTS = 16,   /* writes an entry */
    EFFECT_REMOVES = 32,
    EFFECT_VIEW = 64,
    EFFECT_UNCHANGED = 128, /* says that the result's state has only the defaults */
    EFFECT_REPLIES = 256,   /* defers a reply, or gives a deferred one */
    EFFECT_OTHER = 512,
    /* The classes that change the entity's plans, which are saved with it. */
    EFFECT_SAVED = EFFECT_SENDS | EFFECT_PLANS | EFFECT_CANCELS,
};
/* Returns the classes that occur among the effects. */
unsigned invocations__classes_of(struct troupe_bytes effects);
/* Runs only the effects of some classes, as invocations__run_effects does. */
int invocations__run_some_effects(struct troupe_ctx *ctx, struct worker_entity *a,
                                  struct troupe_bytes effects, unsigned classes,
                                  char why[WORKER_WHY_BYTES]);

/* Runs effects that the caller will undo. Returns whether they would work as part of a batch. */
bool invocations__try_effects(struct troupe_ctx *ctx, struct worker_entity *a,
                              struct troupe_bytes effects);

/* ---- limits.c: each function writes to `why` which limit a refused effect exceeded ---- */

void invocations__why_not_sent(const struct troupe_ctx *ctx, const struct plan_message *m,
                               uint64_t delay_ms, char why[WORKER_WHY_BYTES]);
void invocations__why_not_cast(const struct troupe_ctx *ctx, const struct plan_message *m, int rc,
                               char why[WORKER_WHY_BYTES]);
enum { SHOWN_REMINDER_BYTES = 63 }; /* of its name, in an error */
void invocations__why_no_reminder(const struct troupe_ctx *ctx, const char *name, uint64_t due_ms,
                                  uint64_t period_ms, struct troupe_bytes payload,
                                  char why[WORKER_WHY_BYTES]);
void invocations__why_no_timer(const struct troupe_ctx *ctx, const char *name,
                               struct troupe_bytes payload, char why[WORKER_WHY_BYTES]);
void invocations__why_not_told(const struct troupe_ctx *ctx, const char *topic,
                               struct troupe_bytes event, int rc, char why[WORKER_WHY_BYTES]);
void invocations__why_not_subscribed(const char *topic, int rc, char why[WORKER_WHY_BYTES]);

#endif
