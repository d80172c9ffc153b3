/* The callbacks of a kind: whose turn it is, the context that a callback is given, and what it may
 * set, tell and take back. Part of entities_impl.h. */
#ifndef TROUPE_NODE_ENTITIES_RUN_CALLBACK_H
#define TROUPE_NODE_ENTITIES_RUN_CALLBACK_H

#include "node/entities/run/admit.h"

/* ---- runqueue.c: entities of kinds whose callbacks take long ---- */

/* A callback begins or ends whose time is taken. */
void runqueue__time(struct entities *es, const struct entity *e);
void runqueue__timed(struct entities *es);
/* An active entity waits for its turn, if it does not already. False: out of memory. */
bool runqueue__wait(struct entities *es, struct entity *e);
/* Runs a message that was taken out of the mailbox. */
void runqueue__run(struct entities *es, struct entity *e, struct message *m,
                   enum entity_input input);
/* Runs two messages of an active entity, as another one has come, unless its kind takes long. So it
 * gets rid of what gathered while it was loaded, however many come. Returns whether that one may
 * run now. */
bool runqueue__catch_up(struct entities *es, struct entity *e);
/* Lets entities take their turns, as many as there is time for. */
void runqueue__go_on(struct entities *es);
bool runqueue__are_due(const struct entities *es);
/* At each collect: judges anew, each second, which kinds are slow. */
void runqueue__tick(struct entities *es);
/* The entity is about to be freed. */
void runqueue__forget(struct entities *es, struct entity *e);
void runqueue__close(struct entities *es);

/* ---- errand.c: entities of kinds whose callbacks run in a worker; see errand.h ---- */

enum { ERRAND_ASKED = -100 }; /* outcome of a callback that has not run: its worker is asked */

/* Returns whether a worker has to be asked what this comes to, which it is then. */
bool errands__has_to_ask(struct entities *es, struct entity *e, const struct troupe_info *info,
                         struct troupe_bytes behalf);
/* Returns whether `info` can be called with this now. Whoever is about to take a timer, a reminder
 * or the like out of where it waits has to ask first. */
static inline bool errands__may_tell(struct entities *es, struct entity *e,
                                     const struct troupe_info *info, struct troupe_bytes behalf)
{
    return es->kinds->all[e->kind].worker == NULL || !errands__has_to_ask(es, e, info, behalf);
}
/* Returns whether the callback that has just ended has taken no effect: its worker has failed. */
bool errands__has_undone(const struct entities *es);
/* Has the entity look for what is next, at the end of the turn. */
void errands__want(struct entities *es, struct entity *e);
/* Puts a message back whose worker has been asked. */
void errands__keep(struct entities *es, struct entity *e, struct message *m);
/* Returns the time by which the entity's plans are due: that of the errand, while its results are
 * taken. */
uint64_t errands__now_ms(const struct entities *es, const struct entity *e);
/* Returns whether a worker is asked for the entity, or will be. */
bool errands__is_busy(const struct entities *es, const struct entity *e);
/* Returns the number by which the call under way will be answered later; 0: any will do. */
uint64_t errands__deferred_number(const struct troupe_ctx *ctx);
/* Returns the version of the state in memory, for what is saved. */
uint32_t errands__state_version(const struct entities *es, const struct entity *e);

/* ---- callbacks ---- */

/* Things that a callback may not do though it is `callable`: see replace.h. */
enum context_bar { BAR_REMIND = 1, BAR_SEND = 2, BAR_CAST = 4, BAR_PUBLISH = 8 };

struct troupe_ctx {
    struct entities *es;
    struct entity *e;
    struct kind *kind;
    struct message *m;     /* NULL in start, save, stop, info */
    struct arena *replies; /* where the reply's payload goes */
    struct list letters;   /* sent by this callback */
    uint32_t letters_n;
    struct letter *view; /* that it has set; NULL: none */
    enum troupe_status status;
    struct troupe_bytes payload;
    const char *text;
    bool callable;  /* sends and timers are allowed */
    bool starts;    /* views and subscriptions are allowed, which concern the entity alone */
    bool resumes;   /* `start` runs, of an entity that has been there before */
    uint8_t barred; /* of enum context_bar */
    /* Answers that this callback has put off, or given to calls that came before. */
    struct deferred *deferred_replies;
    bool planned;   /* the callback has changed the entity's plans */
    bool scratched; /* the callback has asked for scratch memory */
    char crash[160];
    struct troupe_bytes behalf;  /* on whose behalf `info` runs; see context__behalf */
    struct troupe_caller caller; /* filled in when the callback asks, as is caller_room */
    uint8_t caller_room[BEHALF_BYTES_MAX];
};

/* Marks where a callback of a kind begins. Directly around each one, never one inside the other: if
 * the process dies there, its guardian knows whose it was (common/base/black_box.h). */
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

struct troupe_buffer {
    struct arena *arena;
    uint8_t *data;
    size_t len, cap, max;
    bool full; /* something did not fit */
};

/* ---- context.c ---- */

/* Begin and end each callback. With `callable` set to false, it can neither send nor set timers. */
void context__open(struct troupe_ctx *ctx, struct entities *es, struct entity *e,
                   struct message *m);
void context__close(struct troupe_ctx *ctx);
/* Returns on whose behalf the callback runs (proto/behalf.h), valid until it returns. */
struct troupe_bytes context__behalf(struct troupe_ctx *ctx);
/* Takes the state of an active entity as bytes in the arena: 0, or a crash text in *why.
 * TROUPE_ELIMIT: it is too large. */
int context__capture(struct entities *es, struct entity *e, struct arena *arena,
                     struct troupe_bytes *bytes, char *why, size_t why_bytes);

/* ---- api/refusal.c ---- */

#define API_NO_METHOD        "this node has no such kind, or the kind no such method"
#define API_TOO_MANY_LETTERS "a callback can send 10,000 messages and events at most"

/* Tells that a function of troupe/entity.h refuses the callback, and returns what that function
 * has to return. Both texts are static. */
int api__refuse(struct troupe_ctx *ctx, int rc, const char *function, const char *why);
/* The same for a function that is not allowed in the callback under way. */
int api__refuse_here(struct troupe_ctx *ctx, const char *function);
/* Returns what a callback with these bars can do, for people. */
const char *api__why_barred(uint8_t barred);

/* ---- subscriber.c ---- */

/* Tells the entity, if it is there, of the event that m brings. */
void subscriber__run(struct entities *es, struct entity *e, struct message *m,
                     enum entity_input input);
/* Takes the events out of the mailbox, and counts them as missed. */
void subscriber__miss_waiting(struct entities *es, struct entity *e);

/* ---- handler.c ---- */

/* Runs a message on an active entity, and does what the handler's outcome says. */
void handler__run(struct entities *es, struct entity *e, struct message *m,
                  enum entity_input input);
/* Sees to a message for an entity that its tables keep, or to a call of $keeper: see keeper.h.
 * False: the message is left to handler__run. */
bool keeper__meets(struct entities *es, struct entity *e, struct message *m,
                   enum entity_input input);
/* Runs a message as handler__run does, unless the entity's keeper is in the way. What it causes
 * belongs to the message's trace. */
static inline void handler__run_traced(struct entities *es, struct entity *e, struct message *m,
                                       enum entity_input input)
{
    struct troupe_bytes trace = message_trace(m);
    if (trace.len > 0)
        trace_begin(es->fx, trace);
    if ((!e->tabled && !method_has(m->method, BUILT_IN_MOVES)) || !keeper__meets(es, e, m, input))
        handler__run(es, e, m, input);
    trace_end(es->fx);
}
/* Does what the outcome of a callback says, and closes its context. */
void handler__conclude(struct troupe_ctx *ctx, int outcome);
/* Calls the kind's `info`, which it has, and returns the outcome. */
int handler__call_info(struct troupe_ctx *ctx, struct troupe_info *info);
/* Tells an active entity of a timer, or of the answer to a call of its own, and does what the
 * outcome says. The bytes of behalf (proto/behalf.h) last until the callback has returned. */
void handler__info(struct entities *es, struct entity *e, struct troupe_info *info,
                   struct troupe_bytes behalf, enum entity_input input);

/* Returns whether another entity has sent the message: its handler here, in a worker, or on another
 * node. */
static inline bool message_is_of_entity(const struct message *m)
{
    const struct runtime_request *r = m->request;
    if (m->type != MESSAGE_REQUEST)
        return m->type == MESSAGE_CALL || (m->type == MESSAGE_CAST && !m->sent);
    return m->sent || r->from_entity || (r->from_peer && (r->rpc->letters || r->rpc->chain != 0));
}

/* ---- dedup/call.c ---- */

static inline bool message_bears_id(const struct message *m)
{
    const struct rpc_request *rpc = m->request->rpc;
    return rpc->client != 0 && rpc->calls[m->index].sequence != 0;
}
/* Returns whether the call has a request id, and a method whose ids are remembered: it has none of
 * the flags in `without`. */
static inline bool dedup_call__has_id(const struct troupe_ctx *ctx, unsigned without)
{
    const struct message *m = ctx->m;
    return m != NULL && m->type == MESSAGE_REQUEST && message_bears_id(m) &&
           !method_is_built_in(m->method) &&
           (ctx->kind->def->methods[m->method].flags & without) == 0;
}
/* Makes the reply of a change part of the state, under the request's id. */
void dedup_call__remember(struct troupe_ctx *ctx, bool durable);
/* Answers a retry of what has been executed with its reply, or with why there is none. Returns
 * whether it was one. */
bool dedup_call__answer(struct troupe_ctx *ctx);
/* Returns whether dedup_call__answer would answer the call, which bears an id, by that window. */
bool dedup_call__knows(const struct entities *es, const struct entity *e,
                       const struct dedup *window, const struct message *m);
/* Answers a $later for an answer that this entity does not owe: it has been given, and may be
 * remembered, or it was lost. */
void dedup_call__lost(struct troupe_ctx *ctx);

/* ---- timers.c ---- */

/* Takes the call to which an answer has come out of those that are waited for; the caller frees it.
 * NULL: it was not waited for. */
struct outcall *timers__take_outcall(struct entities *es, struct entity *e, uint64_t call_id);
/* Returns what `info` is told of the answer; valid as long as the call. */
struct troupe_info timers__reply_info(const struct entities *es, const struct outcall *call,
                                      enum troupe_status status, struct troupe_bytes payload);
/* Takes a timer out of the list; its label, if it has one, is the caller's to free. */
struct entity_timer timers__take(struct entity_extra *x, uint32_t i);
/* Makes a label with copies of both; NULL: out of memory. */
struct timer_label *timers__new_label(struct troupe_bytes name, struct troupe_bytes payload);
/* Forgets the timers and calls of an entity that stops. */
void timers__forget(struct entities *es, struct entity *e);
/* Sets the entity's one timer to whatever comes first; see wake.c. */
void timers__rearm(struct entities *es, struct entity *e);
/* Returns the timer of that name; there is one. */
struct entity_timer *timers__named(const struct entity_extra *x, const char *name);
/* Notes that somebody wants the entity, so that it does not stop for being idle. */
static inline void entity__use(struct entities *es, struct entity *e)
{
    e->used_ns = es->fx->now.mono_ns;
    if (!e->stop_idle)
        return;
    e->stop_idle = false;
    timers__rearm(es, e); /* the timer has fired when it became idle */
}
/* Returns the place of the entity's next timer; there is one. */
uint32_t timers__earliest(const struct entity_extra *x);
/* Returns from when on the entity is idle, if nobody uses it. */
uint64_t timers__idle_ns(const struct entities *es, const struct entity *e);
/* Returns whether the entity waits for a timer, for an answer, or for a plan that is due soon. */
bool timers__has_business(const struct entities *es, const struct entity *e);

/* ---- view.c: what entities have told, and want to be told ---- */

/* A topic that the entity has subscribed to. */
struct subscription {
    struct subscription *next;
    uint64_t missed; /* events that came when it could not run */
    char topic[];
};

/* Writes the entity's own topic, KIND:ID, into the buffer. len 0: that is too long for a topic, or
 * has a zero byte. */
struct troupe_bytes publish__own_topic(const struct entities *es, const struct entity *e,
                                       char name[NAME_ID_BYTES_MAX]);
/* Makes a letter to node/topics, which is not sent yet. NULL: out of memory. */
struct letter *publish__letter(struct entities *es, const struct entity *e,
                               enum topic_method method, struct troupe_bytes topic,
                               struct troupe_bytes payload);

/* Shows this view to others from now on. */
void view__show(struct entities *es, struct entity *e, struct letter *view);
/* Shows no view any more, not the one behind the gate either. */
void view__withdraw(struct entities *es, struct entity *e);
/* Tells those who watch the entity's topic that its events hold no more: it is purged, or has
 * gone back to its row. */
void view__reset(struct entities *es, const struct entity *e);
/* Takes back the view in a message that will not be let out of the entity's gate. */
void view__aborted(const struct entity *e, const struct message *m);
static inline bool message_is_view(const struct message *m)
{
    return m->type == MESSAGE_CAST && m->kind == KIND_TOPIC && m->method == TOPIC_VIEW;
}
/* Answers a call of $view. */
void view__answer(struct entities *es, const struct entity *e, struct message *m);

/* Returns where that subscription is, or would be added. The entity has its `extra`. */
struct subscription **publish__subscription(const struct entity *e, struct troupe_bytes topic);
void publish__unsubscribe(struct entities *es, struct entity *e, struct subscription **at);
/* Forgets the view and the subscriptions of an entity that stops. view_is_right: copies of the view
 * that others have tell the truth until it starts again. */
void publish__forget(struct entities *es, struct entity *e, bool view_is_right);

/* ---- limit.c ---- */

/* Notes how many bytes the state had when it was written. */
void limit__saved(struct entities *es, struct entity *e, size_t bytes);
/* Counts what a call brings. Returns whether its change may make the state too large. */
bool limit__may_exceed(const struct entities *es, struct entity *e, size_t payload_bytes);
/* Returns whether there is room for another message to that kind. */
bool limit__has_room(struct troupe_ctx *ctx, uint8_t kind);
static inline bool limit__is_near(const struct entities *es, struct entity *e, size_t payload_bytes)
{
    return (e->large || payload_bytes >= PAYLOAD_LARGE_BYTES) &&
           limit__may_exceed(es, e, payload_bytes);
}
typedef int (*limit_run_cb)(struct troupe_ctx *ctx, struct message *m, struct troupe_bytes payload);
/* Runs the callback, and takes its change back if that makes the state too large. Returns its
 * outcome. */
int limit__run(struct troupe_ctx *ctx, struct message *m, struct troupe_bytes payload,
               limit_run_cb run);

/* ---- undo.c ---- */

/* An entity before a callback; in an arena. */
struct undo {
    struct troupe_bytes state;
    bool is_new;
    struct undo__timer *timers;
    const char **topics; /* subscriptions */
    uint32_t timers_n, topics_n;
};

/* Notes how the entity is, before a callback. Not 0: it cannot be noted, and ctx->crash may say
 * why. */
int undo__begin(struct undo *u, struct troupe_ctx *ctx, struct arena *arena);
/* Takes all back that the callback has done. Not 0: the entity has crashed over it. */
int undo__all(const struct undo *u, struct troupe_ctx *ctx);
/* The same without the state. */
int undo__begin_effects(struct undo *u, struct troupe_ctx *ctx, struct arena *arena);
int undo__effects(const struct undo *u, struct troupe_ctx *ctx);

#endif
