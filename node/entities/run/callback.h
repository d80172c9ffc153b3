/* Running the callbacks of a kind: scheduling, the context that a callback gets, its effects
 * (timers, views, subscriptions). Part of entities_impl.h.
 *
 * An "outcome" is a callback's result (enum troupe_outcome). `info` is the kind's callback for
 * inputs other than calls, such as timers, replies and events. An `input` parameter names the row
 * of admit.h that the caller has checked. */
#ifndef TROUPE_NODE_ENTITIES_RUN_CALLBACK_H
#define TROUPE_NODE_ENTITIES_RUN_CALLBACK_H

#include "node/entities/run/admit.h"

/* ---- runqueue.c: entities of slow kinds take turns ---- */

/* Start and stop timing a callback, to detect slow kinds. */
void runqueue__time(struct entities *es, const struct entity *e);
void runqueue__timed(struct entities *es);
/* Adds an active entity to the run queue unless it is queued already. An entity that runs in a
 * worker goes to invocations__want instead. Returns false if out of memory. */
bool runqueue__wait(struct entities *es, struct entity *e);
/* Runs a message or event that was taken from the mailbox. */
void runqueue__run(struct entities *es, struct entity *e, struct message *m,
                   enum entity_input input);
/* Runs up to two messages from the mailbox when a new message arrives, so that the backlog from a
 * load shrinks at any arrival rate. Does nothing for a slow kind. Returns whether the new message
 * may run now. */
bool runqueue__catch_up(struct entities *es, struct entity *e);
/* Gives queued entities one callback each, in rotation, while the node's turn has time left. */
void runqueue__go_on(struct entities *es);
bool runqueue__are_due(const struct entities *es);
/* Decides once per second which kinds are slow. Called at each collect. */
void runqueue__tick(struct entities *es);
/* Removes an entity that is about to be freed from the run queue. */
void runqueue__forget(struct entities *es, struct entity *e);
void runqueue__close(struct entities *es);

/* ---- callbacks ---- */

/* The outcomes that only the node's own callbacks return. Like errors, they are negative. */
enum node_outcome {
    /* The callback needs a worker's result. Its input stays queued, and runs again from its
     * beginning when the result is there. So a lost worker changes nothing. */
    OUTCOME_NEEDS_WORKER = -100,
};

/* The SDKs name a reminder or timer "method label". The label can be a user's data. */
static inline struct troupe_bytes info__timed_method(const struct troupe_info *i)
{
    return troupe_bytes(i->name, strcspn(i->name, " "));
}

/* Returns whether the callback is a timer or reminder, which waits outside the mailbox. */
static inline bool info__is_timed(const struct troupe_info *i)
{
    return i->type == TROUPE_INFO_TIMER || i->type == TROUPE_INFO_REMINDER;
}

/* Actions that a context forbids even though it is `callable`: see ops/entity/replace.h. */
enum context_bar { BAR_REMIND = 1, BAR_SEND = 2, BAR_CAST = 4, BAR_PUBLISH = 8, BAR_ENTRIES = 16 };

struct troupe_ctx {
    struct entities *es;
    struct entity *e;
    struct kind *kind;
    struct message *m; /* the message being handled; NULL in start, save, stop and info */
    const struct troupe_info *info; /* the argument of `info`; NULL in other callbacks */
    struct arena *replies;          /* arena for the reply's payload */
    struct list letters;            /* sent by this callback; held back until it ends */
    uint32_t letters_n;
    struct participant *participant;        /* set if the callback runs in a transaction */
    struct own_roles *roles;                /* set while a policy's `roles` runs */
    struct index_builder *index_builder;    /* set while an index's `rows` runs */
    struct index_update *index_update;      /* the rows of the changed state; NULL: not known */
    struct noted_change *change;            /* for the history; NULL: there is nothing to record */
    struct letter *view;                    /* the view that this callback has set; NULL: none */
    const struct invocation_result *result; /* a worker's, once it has been applied; or NULL */
    enum troupe_status status;
    struct troupe_bytes payload;
    const char *text;
    struct troupe_bytes cause; /* of an error: see context__error */
    bool callable;             /* sends and timers are allowed */
    bool starts;               /* views and subscriptions are allowed even if not `callable` */
    bool resumes;              /* `start` is running for an entity that is not new */
    uint8_t barred;            /* bits of enum context_bar */
    /* Replies that this callback has deferred, and deferred replies that it has given. */
    struct deferred *deferred_replies;
    bool undone;       /* the callback was rolled back, or its worker's result not applied */
    bool planned;      /* the callback has changed the entity's plans */
    bool wrote;        /* the callback has changed the entity's collections */
    bool keeps_absent; /* the callback's outcome does not create the entity: persist/deletion.h */
    bool scratched;    /* the callback has asked for scratch memory */
    char crash[160];
    struct troupe_bytes behalf;  /* the identity that `info` runs for: see context__behalf */
    struct troupe_caller caller; /* filled in on demand, as is caller_room */
    uint8_t caller_room[BEHALF_BYTES_MAX];
};

/* Returns whether the callback has rejected its call. A deferred reply is no rejection. */
static inline bool context__has_failed(const struct troupe_ctx *ctx)
{
    return ctx->status != TROUPE_OK && ctx->status != (enum troupe_status)DEDUP_OWED;
}

/* Returns the error with which the callback's call has failed. */
static inline struct rpc_error context__error(const struct troupe_ctx *ctx)
{
    return (struct rpc_error){ctx->status, troupe_bytes_of(ctx->text), ctx->cause};
}

/* Fail the callback's call with an error, which is copied. Return TROUPE_UNCHANGED. The node uses
 * these functions for its own errors, because troupe_fail marks an error as the application's. */
enum troupe_outcome context__fail_with(struct troupe_ctx *ctx, struct rpc_error error);
enum troupe_outcome context__fail_as(struct troupe_ctx *ctx, enum troupe_status status,
                                     struct troupe_bytes cause, const char *format, ...)
    __attribute__((format(printf, 4, 5)));
#define context__fail(ctx, status, ...)                                                            \
    context__fail_as(ctx, status, MAY_HAVE_RUN(NODE), __VA_ARGS__)
#define context__decline(ctx, status, ...)                                                         \
    context__fail_as(ctx, status, NOT_STARTED(NODE), __VA_ARGS__)

/* A refusal as a handler has given it. */
struct refusal {
    enum troupe_status status;
    struct troupe_bytes text;
    struct troupe_cause cause; /* has an execution if the handler passes on another call's error */
    const char *note;          /* appended if the text has to be reworded; or NULL */
    bool needs_note;           /* the note is appended in any case */
};

/* Returns the error that the caller gets for a handler's refusal. The result is in `room`. */
struct rpc_error api__refusal(const struct refusal *r, struct error_room *room);
/* Like api__refusal, with a printf-style text. `cause` may be NULL. */
struct rpc_error api__vrefusal(struct error_room *room, enum troupe_status status,
                               const struct troupe_cause *cause, const char *format, va_list args)
    __attribute__((format(printf, 4, 0)));
/* Gives an error as the deferred reply with that number. Returns what troupe_fail_to does. */
int api__fail_deferred(struct troupe_ctx *ctx, uint64_t number, struct rpc_error error);

/* Records in the black box that a callback begins, so that the guardian can blame the entity if the
 * process dies (common/base/black_box.h). Put callback_begin and callback_end directly around each
 * callback. The pairs must not nest. */
static inline void callback_begin(struct entities *es, const struct entity *e,
                                  enum black_box_callback callback)
{
    if (es->fx->turn.careful_n > 0)
        runqueue__time(es, e);
    struct black_box_task task = {
        .step_ns = es->fx->now.mono_ns, .callback = (uint8_t)callback, .kind = e->kind};
    black_box_begin(es->box, task, troupe_bytes(e->id, e->id_len));
}

static inline void callback_end(struct entities *es)
{
    black_box_end(es->box);
    if (es->runqueue.timed != NULL)
        runqueue__timed(es);
}

/* A transaction can make an entity run the input of other callers. Put these two around such work,
 * so that it does not join the transaction's trace, nor end it. */
static inline void trace__suspend(struct effects *fx, char outer[TRACE_BYTES])
{
    outer[0] = fx->trace[0];
    if (__builtin_expect(outer[0] == '\0', 1))
        return;
    memcpy(outer, fx->trace, TRACE_BYTES);
    trace_end(fx);
}

static inline void trace__resume(struct effects *fx, const char outer[TRACE_BYTES])
{
    trace_end(fx);
    if (__builtin_expect(outer[0] != '\0', 0))
        memcpy(fx->trace, outer, TRACE_BYTES);
}

/* Like trace__suspend, and then continues `trace` unless that is only a link. */
static inline void trace__enter(struct effects *fx, const struct trace_context *trace,
                                char outer[TRACE_BYTES])
{
    trace__suspend(fx, outer);
    if (trace->relation == TRACE_PARENT)
        trace_format(trace, fx->trace);
}

struct troupe_buffer {
    struct arena *arena;
    uint8_t *data;
    size_t len, cap, max;
    bool full; /* a write failed: over `max`, or out of memory */
};

/* ---- context.c ---- */

/* Open and close the context of a callback. m may be NULL. Clear ctx->callable to forbid sends and
 * timers. Closing frees the letters and the view that were not released. */
void context__open(struct troupe_ctx *ctx, struct entities *es, struct entity *e,
                   struct message *m);
void context__close(struct troupe_ctx *ctx);
/* Returns the identity on whose behalf the callback runs (proto/behalf.h). The bytes are valid
 * until the callback returns. */
struct troupe_bytes context__behalf(struct troupe_ctx *ctx);
/* The same with the passed roles, for a call that the callback's own caller may be waiting for. */
struct troupe_bytes context__behalf_with_roles(struct troupe_ctx *ctx);
/* Serializes the entity's state into the arena. Returns 0, or an error with its reason in `why`.
 * TROUPE_ELIMIT: the state is too large. */
int context__capture(struct entities *es, struct entity *e, struct arena *arena,
                     struct troupe_bytes *bytes, char *why, size_t why_bytes);

/* ---- api/refusal.c ---- */

#define API_NO_METHOD        "this node has no such kind or method"
#define API_TOO_MANY_LETTERS "a callback is limited to 10,000 messages and events"

/* Reports that a function of troupe/entity.h fails with rc: logs the reason, rate-limited, and
 * informs the test kit. Returns the code that the function must return. Both strings are static. */
int api__refuse(struct troupe_ctx *ctx, int rc, const char *function, const char *why);
/* Reports, like api__refuse, that the function is not allowed in the current callback. */
int api__refuse_here(struct troupe_ctx *ctx, const char *function);
/* Returns the error text for a callback with these bits of enum context_bar. */
const char *api__why_barred(uint8_t barred);

/* ---- subscriber.c ---- */

/* Passes the event in m to `info`, if e is not NULL and still subscribed. Consumes m. */
void subscriber__run(struct entities *es, struct entity *e, struct message *m,
                     enum entity_input input);
/* Takes the events out of the mailbox, and counts them as missed. */
void subscriber__miss_waiting(struct entities *es, struct entity *e);

/* ---- handler.c ---- */

/* Runs a message on an active entity and applies the handler's outcome. Consumes m. */
void handler__run(struct entities *es, struct entity *e, struct message *m,
                  enum entity_input input);
/* Runs a message through keeper__meets, if that applies, and then through handler__run. The effects
 * belong to the message's trace, even if another call's trace is current. */
static inline void handler__run_traced(struct entities *es, struct entity *e, struct message *m,
                                       enum entity_input input)
{
    char outer[TRACE_BYTES];
    struct troupe_bytes trace = message_trace(m);
    trace__suspend(es->fx, outer);
    if (trace.len > 0)
        trace_begin(es->fx, trace);
    if ((!e->table_backed && !method_has(m->method, BUILT_IN_MOVES)) ||
        !keeper__meets(es, e, m, input))
        handler__run(es, e, m, input);
    trace__resume(es->fx, outer);
}
/* Applies a callback's outcome: records the change and passes the outputs to the gate, or crashes
 * the entity. Closes the context. */
void handler__conclude(struct troupe_ctx *ctx, int outcome);
/* The steps of handler__conclude that a transaction needs. `what` is an outcome without
 * TROUPE_STOP. */
static inline bool outcome_is_valid(int outcome)
{
    return outcome >= 0 && (outcome & ~TROUPE_STOP) <= TROUPE_TRANSIENT;
}
void handler__record(struct troupe_ctx *ctx, int what);
void handler__send_letters(struct troupe_ctx *ctx);
/* Calls the kind's `info`, which must exist, and returns the outcome. */
int handler__call_info(struct troupe_ctx *ctx, struct troupe_info *info);
/* Runs `info` on an active entity, if the kind has that callback, and applies the outcome. The
 * bytes of origin.behalf must stay valid until the callback returns. Returns false if
 * the callback failed in a worker, or the node could not apply the worker's result: the
 * entity is then active and unchanged. After a crash it returns true. */
bool handler__info(struct entities *es, struct entity *e, struct troupe_info *info,
                   struct info_origin origin, enum entity_input input);

/* Returns whether the sender is an entity, on this node, in a worker or on another node. */
static inline bool message_is_of_entity(const struct message *m)
{
    const struct runtime_request *r = m->request;
    if (m->type != MESSAGE_REQUEST)
        return (m->type == MESSAGE_CALL && (m->transaction & MESSAGE_DIRECT) == 0) ||
               (m->type == MESSAGE_CAST && !m->sent);
    return m->sent || r->from_entity;
}

/* ---- dedup/call.c: deduplication by request id ---- */

static inline bool message_bears_id(const struct message *m)
{
    const struct rpc_request *rpc = m->request->rpc;
    return rpc->client != 0 && rpc->calls[m->index].sequence != 0;
}
static inline struct dedup_id message_request_id(const struct message *m)
{
    const struct rpc_request *rpc = m->request->rpc;
    return (struct dedup_id){
        .client = rpc->client, .sequence = rpc->calls[m->index].sequence, .acked = rpc->acked};
}
/* Returns whether the current call has a request id and its method is deduplicated: the method is
 * not built in, and has none of the flags in `without`. */
static inline bool dedup_call__has_id(const struct troupe_ctx *ctx, unsigned without)
{
    const struct message *m = ctx->m;
    return m != NULL && m->type == MESSAGE_REQUEST && message_bears_id(m) &&
           !method_is_built_in(m->method) &&
           (ctx->kind->def->methods[m->method].flags & without) == 0;
}
/* Stores the reply under the request id in the dedup window, which is saved with the state.
 * The outcome is TROUPE_DURABLE, TROUPE_DIRTY, or TROUPE_UNCHANGED for a rejection. */
void dedup_call__remember(struct troupe_ctx *ctx, enum troupe_outcome outcome);
/* Updates the entity's size and the count of evicted keys after the window has changed. `before` is
 * the window's previous dedup_memory. */
void dedup_call__account(struct entities *es, struct entity *e, size_t before);
/* Sets the stored reply in ctx if the call is a retry, or an error if the reply is gone or the id
 * is outside the window. Returns false if the call is new and must be executed. */
bool dedup_call__answer(struct troupe_ctx *ctx);
/* Returns whether the window will answer this call to a kind's own method, so no handler runs. */
bool dedup_call__has_answer(const struct entities *es, const struct entity *e,
                            const struct message *m);
/* Returns whether `window` has the call's request id, or finds the id too old. The call must have a
 * request id. */
bool dedup_call__knows(const struct entities *es, const struct entity *e,
                       const struct dedup *window, const struct message *m);
/* Answers a $later call for a deferred reply that the entity does not owe. Sets the stored reply if
 * the dedup window has one, and TROUPE_UNKNOWN otherwise. */
void dedup_call__lost(struct troupe_ctx *ctx);

/* ---- timers.c; timers__named is in api/timers.c ---- */

/* Allocates a call with copies of `id` and of the callback's caller. Returns NULL if out of memory.
 */
struct outcall *timers__new_outcall(struct troupe_ctx *ctx, struct troupe_bytes id, uint64_t tag);
/* Makes the entity wait for the call until due_ns. */
void timers__await_outcall(struct entities *es, struct outcall *call, uint64_t due_ns);
/* Returns the unanswered call with this id, or NULL. */
struct outcall *timers__find_outcall(const struct entity *e, uint64_t call_id);
/* Unlinks and returns the unanswered call with this id, and cancels its timeout. The caller frees
 * the call. Returns NULL if there is no such call. */
struct outcall *timers__take_outcall(struct entities *es, struct entity *e, uint64_t call_id);
/* Returns the `info` argument for the reply to a call. The result points into the call. */
struct troupe_info timers__reply_info(const struct entities *es, const struct outcall *call,
                                      enum troupe_status status, struct troupe_bytes payload);
/* Removes and returns timer i. The caller frees the timer's label, if any. */
struct entity_timer timers__take(struct entity_extra *x, uint32_t i);
/* Allocates a label with copies of name and payload. Returns NULL if out of memory. */
struct timer_label *timers__new_label(struct troupe_bytes name, struct troupe_bytes payload);
/* Discards the timers and unanswered calls of an entity that loses its state. */
void timers__forget(struct entities *es, struct entity *e);
/* Sets e->wake to the earliest of: the entity's timers, its plans, its idle timeout and
 * deferred__tidy. wake.c handles the expiry. */
void timers__rearm(struct entities *es, struct entity *e);
/* Returns the timer with this name, which must exist. */
struct entity_timer *timers__named(const struct entity_extra *x, const char *name);
/* Marks the entity as used now, and cancels a pending idle stop. */
static inline void entity__use(struct entities *es, struct entity *e)
{
    e->used_ns = es->fx->now.mono_ns;
    if (!e->stop_idle)
        return;
    e->stop_idle = false;
    timers__rearm(es, e); /* e->wake expired when the entity became idle */
}
/* Returns the index of the timer that is due first. The entity must have a timer. */
uint32_t timers__earliest(const struct entity_extra *x);
/* Returns the time at which the entity becomes idle unless it is used again. */
uint64_t timers__idle_ns(const struct entities *es, const struct entity *e);
/* Returns whether a timer, subscription, unanswered call, invocation or imminent plan keeps the
 * entity in memory. */
bool timers__has_business(const struct entities *es, const struct entity *e);
/* Returns whether a timer or a plan is due. e->due can also mean that the entity is idle. */
bool timers__have_due(const struct entities *es, const struct entity *e);
/* Returns whether the entity cannot be unloaded even if memory is short. */
bool timers__must_stay(const struct entities *es, const struct entity *e);

/* ---- view.c: views and subscriptions ---- */

/* A topic that the entity has subscribed to. */
struct subscription {
    struct subscription *next;
    uint64_t missed; /* events dropped because the entity could not run */
    bool renewed;    /* no event has run since the entity has resumed and subscribed again */
    char topic[];
};

/* Writes the entity's own topic, KIND:ID, into `name` and returns it. Returns length 0 if the topic
 * would be too long or contain a zero byte. */
struct troupe_bytes publish__own_topic(const struct entities *es, const struct entity *e,
                                       char name[NAME_ID_BYTES_MAX]);
/* Creates a letter to node/topics without sending it. Returns NULL if out of memory. */
struct letter *publish__letter(struct entities *es, const struct entity *e,
                               enum topic_method method, struct troupe_bytes topic,
                               struct troupe_bytes payload);

/* Publishes the view and notifies its watchers. Takes ownership of the letter. */
void view__show(struct entities *es, struct entity *e, struct letter *view);
/* Returns a view that is not published yet, or NULL if out of memory. */
struct letter *view__new(struct entities *es, struct entity *e, struct troupe_bytes payload);
/* The same for a failure, which readers and watchers get in place of a view. The letter has an
 * error status, and the reason as its payload. */
struct letter *view__failure(struct entities *es, struct entity *e, struct troupe_bytes why);
/* Like troupe_view_set, for a view that could not be computed. */
int api__fail_view(struct troupe_ctx *ctx, struct troupe_bytes why);
/* Removes the published view and all views that wait in the gate. */
void view__withdraw(struct entities *es, struct entity *e);
/* Notifies the watchers of the entity's topic that earlier events are void, because the entity was
 * purged or has reverted to its saved state. */
void view__reset(struct entities *es, const struct entity *e);
/* Sends `method` to the entity's topic (node/topics). The entity need not be in memory. */
void publish__notify(struct entities *es, uint8_t kind, struct troupe_bytes id,
                     enum topic_method method);
/* Clears extra->gated_view if that view is m, a message being dropped from the gate. */
void view__aborted(const struct entity *e, const struct message *m);
static inline bool message_is_view(const struct message *m)
{
    return m->type == MESSAGE_CAST && m->kind == KIND_TOPIC && m->method == TOPIC_VIEW;
}
/* Answers a call of $view. */
void view__answer(struct entities *es, const struct entity *e, struct message *m);

/* Returns the link that points to the topic's subscription, or the NULL link at the end of the
 * list. e->extra must exist. */
struct subscription **publish__subscription(const struct entity *e, struct troupe_bytes topic);
void publish__unsubscribe(struct entities *es, struct entity *e, struct subscription **at);
/* Discards the view and subscriptions of an entity that loses its state.
 * view_is_right: cached copies of the view stay correct until the next start, so watchers are not
 * notified. */
void publish__forget(struct entities *es, struct entity *e, bool view_is_right);

/* ---- limit.c: limits on state size and on letters ---- */

/* Records the size of the serialized state. Logs a rate-limited warning if the state is large. */
void limit__saved(struct entities *es, struct entity *e, size_t bytes);
/* Adds a call's payload size to e->state_bytes. Returns whether the sum exceeds state_bytes_max. */
bool limit__may_exceed(const struct entities *es, struct entity *e, size_t payload_bytes);
/* Returns whether the node has room for another letter to the kind. Logs a warning if not. */
bool limit__has_room(struct troupe_ctx *ctx, uint8_t kind);
static inline bool limit__is_near(const struct entities *es, struct entity *e, size_t payload_bytes)
{
    return (e->large || payload_bytes >= PAYLOAD_LARGE_BYTES) &&
           limit__may_exceed(es, e, payload_bytes);
}
/* Calls `run` and returns its outcome. If the state has become too large, undoes the callback and
 * sets the reply to TROUPE_RESOURCE_EXHAUSTED. */
int limit__run(struct troupe_ctx *ctx, struct message *m, struct troupe_bytes payload,
               limit_run_cb run);

#endif
