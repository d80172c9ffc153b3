/* Write a kind of entity. A kind is a struct of callbacks, as an Erlang gen_server is a module of
 * callbacks. A shared object exports its kinds by a function `troupe_plugin`, and the node loads it
 * with --kinds. docs/kinds.md builds a kind step by step.
 *
 * An entity is one instance of a kind: venue/42. The node starts an entity on its first use from
 * the state that was saved last, runs its callbacks one at a time, saves what they changed, stops
 * the entity when nobody uses it, and starts it again after a crash.
 *
 * Callbacks must not block. They must not keep pointers that they are given: payloads, ctx and what
 * is parsed with ctx are valid until the callback returns. The data of a payload is never NULL,
 * even if it is empty.
 *
 * A handler says what it did by its return value (enum troupe_outcome). It answers with
 * troupe_reply or troupe_fail; a call that does neither is answered OK with an empty payload.
 *
 * A handler crashes its entity by returning TROUPE_CRASH, or by TROUPE_ENSURE. The node then drops
 * the entity's memory (it calls stop with TROUPE_STOP_CRASH), starts the entity again from its last
 * saved state, and answers the caller INTERNAL. */
#ifndef TROUPE_ENTITY_H
#define TROUPE_ENTITY_H

#include <protobuf-c/protobuf-c.h>
#include <stdarg.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "troupe/bytes.h"
#include "troupe/caller.h"
#include "troupe/status.h"

#ifdef __cplusplus
extern "C" {
#endif

#define TROUPE_API __attribute__((visibility("default")))

/* Marks functions that may refuse, so that the compiler warns if their result is ignored; a cast to
 * void says that this is meant. Sources that were written without the marks build as before: the
 * warning -Wunused-result stays a warning under -Werror. Define TROUPE_STRICT to leave it to the
 * compiler's flags, or define TROUPE_RESULT as nothing to have no marks. */
#ifndef TROUPE_RESULT
#if defined(__clang__)
#define TROUPE_RESULT __attribute__((warn_unused_result))
#elif defined(__cplusplus) && __cplusplus >= 201703L
#define TROUPE_RESULT [[nodiscard]]
#elif !defined(__cplusplus) && __GNUC__ >= 11 /* gcc's own attribute does not heed the cast */
#define TROUPE_RESULT __extension__ [[__nodiscard__]]
#else
#define TROUPE_RESULT __attribute__((warn_unused_result))
#endif
#ifndef TROUPE_STRICT
#pragma GCC diagnostic warning "-Wunused-result"
#endif
#endif

/* The version of this header. A node also loads plug-ins that were compiled against older versions,
 * back to the oldest one, and does not read fields that these plug-ins lack. */
enum { TROUPE_ENTITY_ABI = 6, TROUPE_ENTITY_ABI_OLDEST = 1 };

struct troupe_ctx; /* the call under way; valid until the callback returns */

enum troupe_outcome {
    TROUPE_CRASH = -1,
    TROUPE_UNCHANGED = 0, /* the state is as it was */
    /* The state has changed; it is saved within persist_interval_ms, with others. Until then it
       outlives the node's process, but not its machine. */
    TROUPE_DIRTY = 1,
    /* The state has changed. The reply waits for the commit, and so does everything else that could
     * reveal the change. */
    TROUPE_DURABLE = 2,
    /* The entity ceases to exist; the reply waits for that commit. The next use starts it as new.
     */
    TROUPE_DELETE = 3,
    /* The state has changed in what may be lost: who is typing, who was seen last. The change is in
     * memory only. It moves with the entity to another node, and it is saved if something else
     * makes the node save the state. A crash and being idle lose it. Since interface 4. */
    TROUPE_TRANSIENT = 4,
    /* Or'ed to one of the above: save, then stop. The next use starts the entity again. */
    TROUPE_STOP = 16,
};

enum troupe_stop_reason {
    TROUPE_STOP_IDLE,     /* unused for idle_timeout_ms, or the node needs the memory */
    TROUPE_STOP_REQUEST,  /* TROUPE_STOP or TROUPE_DELETE */
    TROUPE_STOP_SHUTDOWN, /* the node stops */
    TROUPE_STOP_MOVED,    /* another node owns the entity now */
    TROUPE_STOP_CRASH,    /* the memory may be inconsistent: free it, and do nothing else */
};

/* A growing buffer that the node lends to `save`. */
struct troupe_buffer;
/* Room for len more bytes, which the caller fills. NULL: the state would be too large; `save` must
 * then return a non-zero code. */
TROUPE_API uint8_t *troupe_buffer_add(struct troupe_buffer *buffer, size_t len);
/* Packs a message into the buffer: 0, or TROUPE_ELIMIT. */
TROUPE_RESULT TROUPE_API int troupe_buffer_add_message(struct troupe_buffer *buffer,
                                                       const ProtobufCMessage *message);

enum troupe_info_type {
    TROUPE_INFO_TIMER, /* a timer has run out: tag, or name and payload */
    TROUPE_INFO_REPLY, /* the answer to troupe_call: tag, status, payload; kind, id, method */
    /* A reminder is due: name, due_ms, missed, payload. See troupe_remind. Since interface 4. */
    TROUPE_INFO_REMINDER,
    /* A durable send was given up: status, payload (why, as text), kind, id, method; tag (see
     * troupe_send_tagged). See troupe_send. Since interface 4. */
    TROUPE_INFO_SENT,
    TROUPE_INFO_EVENT, /* an event of a topic (troupe_subscribe): name, payload, missed */
    /* The entity has got its state from outside (troupe import, troupe take), and `start` has made
     * it. Reminders and timers of a state that it had before are gone, and payload is that state as
     * it was saved, or empty. The callback can plan reminders, set the view and change the state,
     * all in the same commit; it cannot send or publish. troupe_fail or a crash refuses the state,
     * and nothing has changed. The node also calls it for dry runs and comparisons, and then takes
     * everything back. Since interface 6. */
    TROUPE_INFO_TAKEN,
    /* Tables keep the entity, its rows have changed, and `start` has made the state anew: as a new
     * one, if they are gone. payload: the state before, as it is saved, or empty. The callback can
     * set the view, and publish what is new; it can neither plan nor send. Since interface 6. */
    TROUPE_INFO_REREAD,
};

struct troupe_info {
    enum troupe_info_type type;
    uint64_t tag;
    enum troupe_status status; /* of a reply */
    /* Of a reply: its payload, or its message if the status is not OK. Of a timer with a name: what
     * troupe_timer_set_named was given. Of an event: what was published. */
    struct troupe_bytes payload;

    /* ---- since interface 4 ---- */

    const char *name; /* of a timer, "" if it has a tag instead; of an event: its topic */
    /* Of a reply: what was called. So the late answer to one method is not taken for that to
     * another. */
    const char *kind;
    struct troupe_bytes id;
    const char *method;
    uint64_t due_ms; /* of a reminder: since 1970, as it was set, or a later period's */
    /* Of a reminder: periods before due_ms for which there was no call of its own. Of an event: how
     * many events of its topic have been lost since the last one that came, or since the
     * subscription. TROUPE_MISSED_SOME: nobody knows how many, or whether any; so it is with the
     * first one after `start` has subscribed anew. */
    uint64_t missed;
};

#define TROUPE_MISSED_SOME UINT64_MAX

enum troupe_method_flags {
    /* The method never changes anything, so its request ids need not be remembered. */
    TROUPE_METHOD_READ = 1,
    /* The method usually ends TROUPE_DURABLE. The node refuses it at once while the store is away
     * and the queue for the store is full. */
    TROUPE_METHOD_DURABLE = 2,
    /* The node neither remembers the method's request ids nor looks for them: a retry is executed
     * again. For methods where that does no harm, and which would cost an entity more memory for
     * ids than for its state. Since interface 4. */
    TROUPE_METHOD_NO_IDS = 4,
};

/* A method of a kind. With the descriptors, callers can use JSON; NULL: the payload is opaque
 * bytes. */
struct troupe_method {
    const char *name; /* [a-z][a-z0-9_]*, at most 63 */
    const ProtobufCMessageDescriptor *request;
    const ProtobufCMessageDescriptor *response;
    unsigned flags; /* of enum troupe_method_flags */
    /* Handles calls and casts of this method. `state` is the entity's; `request` is a message of
     * the type above, which the node has unpacked: if the payload is none, the caller is answered
     * INVALID_ARGUMENT, and the handler does not run. Needs `request` above. NULL: the kind's
     * `call` and `cast` handle the method. Since interface 4. */
    enum troupe_outcome (*handle)(struct troupe_ctx *ctx, void *state, const void *request);
};

struct troupe_kind_options {
    uint32_t idle_timeout_ms;     /* 0 = 1,800,000 (30 min) */
    uint32_t persist_interval_ms; /* 0 = 30,000: longest time until a dirty state is saved */
    uint32_t mailbox_max; /* 0 = 1,000: calls that wait for one entity; more: RESOURCE_EXHAUSTED */
    /* More than max_restarts (0 = 3) crashes within restart_window_ms (0 = 5,000) lead to
     * quarantine: for 1 s, then for twice as long each time, up to 5 min. */
    uint32_t max_restarts;
    uint32_t restart_window_ms;
    /* 0 = 600,000 (10 min): how long request ids are remembered. It is shorter for entities with
     * very many clients; docs/kinds.md tells when. */
    uint32_t request_window_ms;
    /* How many request ids an entity remembers at most, the latest ones; 0 = as many as fit into 64
     * KiB. To remember none, see TROUPE_METHOD_NO_IDS. Since interface 4. */
    uint32_t request_ids_max;
};

enum troupe_escalate {
    TROUPE_ESCALATE_KIND = 0, /* refuses the kind's calls until one works */
    TROUPE_ESCALATE_NODE = 1, /* saves everything and ends, with exit code 70 */
};

struct troupe_kind {
    const char *name; /* [a-z][a-z0-9_]*, at most 63 */
    const struct troupe_method *methods;
    size_t methods_n;
    const ProtobufCMessageDescriptor *state; /* how `save` writes it; NULL: opaque bytes */
    /* The entity's memory is a message of type `state`. The node unpacks, packs, frees and counts
     * it; a new entity's is the message with its defaults. Then start, save, stop and memory may be
     * NULL. If they are there:
     * - start finds the message in *state, and can check it, or set timers; it must leave *state as
     *   it is;
     * - save writes the state in place of the node;
     * - stop is called before the node frees the message;
     * - memory counts what the entity has beside the message.
     * Fields that the program does not know are kept. Since interface 4. */
    bool state_is_message;
    struct troupe_kind_options options;

    /* Makes the entity's memory from what `save` wrote last. For an entity that was never saved,
     * saved.len is 0 and is_new is true. *state is passed to all other callbacks. Non-zero: the
     * saved state is bad; the entity crashes. */
    int (*start)(struct troupe_ctx *ctx, struct troupe_bytes saved, bool is_new, void **state);
    /* Answers a call; `method` is an index into methods. NULL: each method has a `handle`. */
    enum troupe_outcome (*call)(struct troupe_ctx *ctx, void *state, size_t method,
                                struct troupe_bytes payload);
    /* Handles a message without an answer. NULL: casts go to `call`, and the reply is dropped. */
    enum troupe_outcome (*cast)(struct troupe_ctx *ctx, void *state, size_t method,
                                struct troupe_bytes payload);
    /* Handles timers, and replies to troupe_call. NULL if the kind uses neither. */
    enum troupe_outcome (*info)(struct troupe_ctx *ctx, void *state,
                                const struct troupe_info *info);
    /* Writes the whole state, and must not change it; in each turn of the node in which the entity
     * has changed, not only before a commit. Non-zero: the entity crashes. */
    int (*save)(struct troupe_ctx *ctx, const void *state, struct troupe_buffer *out);
    /* Frees the memory. The node has saved the state before, unless the entity crashed or moved. */
    void (*stop)(struct troupe_ctx *ctx, void *state, enum troupe_stop_reason reason);
    /* About how many bytes of heap the state uses. NULL: the size of the saved state counts. */
    size_t (*memory)(const void *state);

    /* ---- from here on since interface 2; docs/reference/c-kinds.md ---- */

    /* The version of what `save` writes. Raise it when an older program would misread the state, or
     * would drop fields that it does not know. The version is kept with each state; a node neither
     * reads nor overwrites a state that is newer than its kind. 0: there are no versions. */
    uint32_t state_version;
    /* Turns a saved state of an older version into one of state_version, for `start`. NULL: `start`
     * reads the older versions as well. Non-zero: the saved state is bad; the entity crashes. */
    int (*upgrade)(struct troupe_ctx *ctx, struct troupe_bytes saved, uint32_t from,
                   struct troupe_buffer *out);
    /* Like `save`, but in the form of an older version, back to save_as_oldest. The node calls it
     * while nodes of an older program are in the cluster (troupe_state_version). NULL: the kind
     * cannot write older versions; a node with this kind then takes no partitions until those nodes
     * are gone. */
    int (*save_as)(struct troupe_ctx *ctx, const void *state, uint32_t version,
                   struct troupe_buffer *out);
    uint32_t save_as_oldest;

    /* ---- from here on since interface 3; docs/operations.md, "Kinds that crash in numbers" ----
     */

    /* What the node does when breaker_entities (0 = 16) different entities of the kind, and 1 % of
     * those in memory, crash within breaker_window_ms (0 = 10,000). */
    enum troupe_escalate escalate;
    uint32_t breaker_entities;
    uint32_t breaker_window_ms;

    /* ---- from here on since interface 4 ---- */

    /* What the kind's entities publish on their own topics, and what they set as their view. With
     * these, callers can read both as JSON. NULL: opaque bytes. */
    const ProtobufCMessageDescriptor *events;
    const ProtobufCMessageDescriptor *view;
};

struct troupe_plugin {
    uint32_t abi;     /* TROUPE_ENTITY_ABI */
    const char *name; /* for logs */
    const char *version;
    const struct troupe_kind *const *kinds;
    size_t kinds_n;
};

/* The one symbol that a shared object of kinds exports. Static storage. */
TROUPE_API const struct troupe_plugin *troupe_plugin(void);

/* Defines that symbol: TROUPE_PLUGIN("shop", "1", &order_kind, &stock_kind) */
#define TROUPE_PLUGIN(name_, version_, ...)                                                        \
    const struct troupe_plugin *troupe_plugin(void)                                                \
    {                                                                                              \
        static const struct troupe_kind *const kinds[] = {__VA_ARGS__};                            \
        static const struct troupe_plugin plugin = {TROUPE_ENTITY_ABI, name_, version_, kinds,     \
                                                    sizeof kinds / sizeof kinds[0]};               \
        return &plugin;                                                                            \
    }

/* ---- what a callback can do ---- */

/* Answers the call with a payload, copied. The last answer counts. */
TROUPE_API void troupe_reply(struct troupe_ctx *ctx, struct troupe_bytes payload);
TROUPE_API void troupe_reply_message(struct troupe_ctx *ctx, const ProtobufCMessage *message);
/* Answers with a status other than OK, and a message that says what the caller can do. Returns
 * TROUPE_UNCHANGED, so that a handler can write `return troupe_fail(…)`. */
TROUPE_API enum troupe_outcome troupe_fail(struct troupe_ctx *ctx, enum troupe_status status,
                                           const char *format, ...)
    __attribute__((format(printf, 3, 4)));
/* Unpacks a payload into memory that is freed when the callback returns. NULL: the payload is
 * malformed or too large, and the call has been answered INVALID_ARGUMENT; the handler returns
 * TROUPE_UNCHANGED. */
TROUPE_API void *troupe_parse(struct troupe_ctx *ctx, const ProtobufCMessageDescriptor *descriptor,
                              struct troupe_bytes payload);
/* Zeroed memory that is freed when the callback returns; NULL when there is none left. */
TROUPE_API void *troupe_scratch(struct troupe_ctx *ctx, size_t size);
/* The same for n elements of that size; NULL, too, if their product is too large. */
TROUPE_API void *troupe_scratch_array(struct troupe_ctx *ctx, size_t n, size_t size);

/* ---- who calls (since interface 6) ---- */

/* Returns who has called; never NULL, and valid until the callback returns. His name is "" if
 * nobody is known, as on a node without an ACL.
 *
 * Calls, casts, durable sends and reminders of a callback are on behalf of its caller: their
 * callbacks see him, with on_behalf set, and so do TROUPE_INFO_REPLY and TROUPE_INFO_SENT. Timers,
 * events, start, save and stop have nobody. So has whatever came through a node before interface 6:
 * never take nobody for somebody who may do everything. */
TROUPE_API const struct troupe_caller *troupe_caller(struct troupe_ctx *ctx);
/* Returns a claim of the caller that is a string, such as "email", valid until the callback
 * returns. NULL: he has none of that name, it is no string, or there is no memory. */
TROUPE_API const char *troupe_claim(struct troupe_ctx *ctx, const char *name);

/* ---- a reply that comes later (since interface 4) ---- */

/* The call under way will be answered by a later callback of this entity, with troupe_reply_to or
 * troupe_fail_to. Returns the number to answer it by, which means nothing to any other entity and
 * may be kept in the state. troupe_reply or troupe_fail in the same callback take this back.
 *
 * The caller waits until its deadline. A retry with the same request id waits for the same answer,
 * and does not run the handler again. The call moves with the entity to another node. If the entity
 * stops or crashes before it answers, the caller is told UNKNOWN, and that it has to look.
 *
 * 0: the entity owes 1,000 answers already, or there is no memory; the call has been answered
 * RESOURCE_EXHAUSTED, and the handler returns TROUPE_UNCHANGED. Also 0 in callbacks that answer no
 * call: start, info, save, stop. */
TROUPE_RESULT TROUPE_API uint64_t troupe_reply_later(struct troupe_ctx *ctx);
/* Answers that call. Like any reply it waits until what this entity has changed is as safe as the
 * caller asked for, and is remembered under the call's request id. TROUPE_ENOTFOUND: it has been
 * answered already, or the entity has started anew since, or the number is none of this entity's;
 * nothing happens. */
TROUPE_API int troupe_reply_to(struct troupe_ctx *ctx, uint64_t later, struct troupe_bytes payload);
TROUPE_API int troupe_reply_message_to(struct troupe_ctx *ctx, uint64_t later,
                                       const ProtobufCMessage *message);
TROUPE_API int troupe_fail_to(struct troupe_ctx *ctx, uint64_t later, enum troupe_status status,
                              const char *format, ...) __attribute__((format(printf, 4, 5)));

/* ---- changing a state that is a message (since interface 4) ---- */

/* Strings, bytes and lists of such a state are blocks of malloc, which the node frees. These
 * functions replace them; each copies what it is given. An entity crashes whose state points into a
 * request or scratch memory instead. TROUPE_ENOMEM, or NULL: out of memory, and nothing has
 * changed. */
TROUPE_API int troupe_set_text(char **field, const char *text);
TROUPE_API int troupe_set_bytes(ProtobufCBinaryData *field, struct troupe_bytes bytes);
/* Adds a message with its defaults to the end of a repeated field, and returns it:
 *     Chat__Line *line = troupe_list_add(&room->n_lines, &room->lines, &chat__line__descriptor);
 * `list` is the address of the field. */
TROUPE_API void *troupe_list_add(size_t *n, void *list,
                                 const ProtobufCMessageDescriptor *descriptor);
/* Frees `count` messages of a repeated field, from `first` on; the later ones move up. */
TROUPE_API void troupe_list_remove(size_t *n, void *list, size_t first, size_t count);

/* ---- other entities, and timers ---- */

/* Sends a message to another entity, or to this one, on whatever node it is.
 * - The message arrives at most once.
 * - Messages of one entity to another arrive in order while both stay on their nodes and the nodes
 *   reach each other. A message that waits for a moving partition may arrive after a later one.
 * - The message leaves when the sender's changes are as safe as its replies have to be.
 * Errors: TROUPE_EINVAL (no such kind or method, bad id), TROUPE_ELIMIT (more than 10,000 messages
 * in one callback, or messages of 128 MiB wait for entities of that kind already).
 * A node that stops executes such messages for 2 s more, and drops the rest. */
TROUPE_RESULT TROUPE_API int troupe_cast(struct troupe_ctx *ctx, const char *kind,
                                         struct troupe_bytes id, const char *method,
                                         struct troupe_bytes payload);
/* Like troupe_cast, but the answer comes to `info` as TROUPE_INFO_REPLY with this tag; after
 * timeout_ms (1 to 3,600,000) a DEADLINE_EXCEEDED comes in its place. The answer is dropped if this
 * entity stops or crashes in the meantime. */
TROUPE_RESULT TROUPE_API int troupe_call(struct troupe_ctx *ctx, const char *kind,
                                         struct troupe_bytes id, const char *method,
                                         struct troupe_bytes payload, uint32_t timeout_ms,
                                         uint64_t tag);
/* The same with an id that is text, and a message: NULL is an empty one. Since interface 4. */
TROUPE_RESULT TROUPE_API int troupe_cast_message(struct troupe_ctx *ctx, const char *kind,
                                                 const char *id, const char *method,
                                                 const ProtobufCMessage *message);
TROUPE_RESULT TROUPE_API int troupe_call_message(struct troupe_ctx *ctx, const char *kind,
                                                 const char *id, const char *method,
                                                 const ProtobufCMessage *message,
                                                 uint32_t timeout_ms, uint64_t tag);
/* For `info`: unpacks the payload of a reply or a timer, into memory that is freed when the
 * callback returns. NULL: the status is not OK, or the payload is no such message. Since
 * interface 4. */
TROUPE_API void *troupe_info_message(struct troupe_ctx *ctx, const struct troupe_info *info,
                                     const ProtobufCMessageDescriptor *descriptor);
/* Calls info(TROUPE_INFO_TIMER, tag) once, delay_ms from now. Setting the same tag again moves the
 * timer. Timers are in memory, and gone when the entity stops; an entity with a timer is not
 * stopped for being idle. When the entity moves, its timers come along, and `start` cannot set any
 * (TROUPE_EINVAL). TROUPE_ELIMIT: more than 1,000 timers. */
TROUPE_RESULT TROUPE_API int troupe_timer_set(struct troupe_ctx *ctx, uint64_t tag,
                                              uint64_t delay_ms);
TROUPE_API void troupe_timer_cancel(struct troupe_ctx *ctx, uint64_t tag);
/* The same for timers with a name of 1 to 63 bytes. The payload, up to 4 KiB, comes back with the
 * info. Since interface 4. */
TROUPE_RESULT TROUPE_API int troupe_timer_set_named(struct troupe_ctx *ctx, const char *name,
                                                    uint64_t delay_ms, struct troupe_bytes payload);
TROUPE_API void troupe_timer_cancel_named(struct troupe_ctx *ctx, const char *name);

/* ---- reminders and durable sends (since interface 4) ---- */

/* Both are *plans* of the entity, and saved with its state. A callback that makes or cancels a plan
 * ends as if it had returned TROUPE_DURABLE, whatever else it returns. There is one exception: a
 * call that is answered with troupe_fail, and ends TROUPE_UNCHANGED, takes back what it has
 * planned. So a handler that finds no room for the second of two sends returns troupe_fail, and the
 * first one is not sent either. What it has changed in the state stays changed: that is its own to
 * undo, or to do after the sends. Callbacks that may change nothing (start, save, stop) cannot
 * plan: TROUPE_EINVAL. */

/* What follows if a reminder with a period was not seen to in time, because the entity's node or
 * the store was away for longer than a period. */
enum troupe_catch_up {
    TROUPE_CATCH_UP_ONCE =
        0, /* one call for the last period that is over; `missed` counts the others */
    TROUPE_CATCH_UP_EACH = 1, /* a call for each period */
    TROUPE_CATCH_UP_SKIP = 2, /* no call for periods that were missed; the next one is on time */
};

/* Calls info(TROUPE_INFO_REMINDER) at due_ms (since 1970), and then every period_ms, if that is not
 * 0, also if the entity is not in memory then, or its node has gone. The same name again replaces
 * the reminder.
 *
 * The reminder is done, or goes on to its next period, in the commit of what `info` changes: both
 * happen or none. So a reminder takes effect exactly once, late rather than never. If `info`
 * crashes, it is called again, after 1 s and then with longer pauses; after 16 attempts the
 * reminder is parked until an operator sees to it (troupe reminders). `info` may set a reminder of
 * this name anew, or cancel it. Deleting the entity deletes its reminders.
 *
 * due_ms in the past: at once. Errors, upon which nothing has changed: TROUPE_EINVAL (a name that
 * is not of 1 to 63 bytes; a period below 1,000 ms; due_ms or period_ms above 2^53; the kind has no
 * `info`), TROUPE_ELIMIT (a 65th reminder, or a payload above 4 KiB), TROUPE_ENOMEM. */
TROUPE_RESULT TROUPE_API int troupe_remind(struct troupe_ctx *ctx, const char *name,
                                           uint64_t due_ms, uint64_t period_ms,
                                           enum troupe_catch_up catch_up,
                                           struct troupe_bytes payload);
TROUPE_RESULT TROUPE_API int troupe_remind_message(struct troupe_ctx *ctx, const char *name,
                                                   uint64_t due_ms, uint64_t period_ms,
                                                   enum troupe_catch_up catch_up,
                                                   const ProtobufCMessage *message);
/* Of a name that there is no reminder of: nothing happens. */
TROUPE_API void troupe_remind_cancel(struct troupe_ctx *ctx, const char *name);

/* Sends a message that is not lost: it leaves when the change that it is part of is committed, and
 * is sent again until the receiver has executed it and committed that. The receiver remembers whose
 * message it has executed last, so the effect is exactly once, through crashes, moves and outages.
 * The messages of one entity to another are executed in order, one after the other. With a delay
 * the message leaves, and takes its place in that order, delay_ms from now.
 *
 * The receiver handles it as a cast or call; what it replies is dropped. By its status it can say
 * more:
 * - UNAVAILABLE, RESOURCE_EXHAUSTED, ABORTED, CANCELLED, DEADLINE_EXCEEDED or UNKNOWN mean "not
 * now": the message comes again, after pauses of up to 5 min, and later ones of this pair wait.
 * - INTERNAL and DATA_LOSS, as when it crashes: likewise, but after 16 attempts the message is
 * parked until an operator sees to it (troupe outbox), and the sender gets TROUPE_INFO_SENT.
 * - Any other status is final: the message is given up, and the sender gets TROUPE_INFO_SENT.
 *
 * TROUPE_INFO_SENT with UNKNOWN: the message may have been executed, and is parked. That happens if
 * the answer was lost, and could not be asked for within a day. Deleting the sender does not take
 * back what it has sent.
 *
 * Errors, upon which nothing has changed: TROUPE_EINVAL (no such kind or method on this node, a bad
 * id, a delay above 2^53 ms), TROUPE_ELIMIT (64 messages of this entity are not executed yet, or
 * 256 KiB of them), TROUPE_ENOMEM. */
TROUPE_RESULT TROUPE_API int troupe_send(struct troupe_ctx *ctx, const char *kind,
                                         struct troupe_bytes id, const char *method,
                                         struct troupe_bytes payload, uint64_t delay_ms);
TROUPE_RESULT TROUPE_API int troupe_send_message(struct troupe_ctx *ctx, const char *kind,
                                                 const char *id, const char *method,
                                                 const ProtobufCMessage *message,
                                                 uint64_t delay_ms);

/* The same with a number of the sender's choice, which is saved with the message. TROUPE_INFO_SENT
 * has it as its tag, and so tells which message was given up. Take one other than 0: that is the
 * tag of other messages, and of those whose sender has been on a node before interface 5 meanwhile.
 * Since interface 5. */
TROUPE_RESULT TROUPE_API int troupe_send_tagged(struct troupe_ctx *ctx, const char *kind,
                                                struct troupe_bytes id, const char *method,
                                                struct troupe_bytes payload, uint64_t delay_ms,
                                                uint64_t tag);
TROUPE_RESULT TROUPE_API int troupe_send_message_tagged(struct troupe_ctx *ctx, const char *kind,
                                                        const char *id, const char *method,
                                                        const ProtobufCMessage *message,
                                                        uint64_t delay_ms, uint64_t tag);

struct troupe_room {
    size_t sends;      /* of 64 */
    size_t send_bytes; /* of 256 KiB; a message takes those of its kind, id, method and payload */
    size_t reminders;  /* of 64 */
};

/* Returns how much more the entity can plan now. What the callback has planned so far counts. Since
 * interface 5. */
TROUPE_API struct troupe_room troupe_room_left(const struct troupe_ctx *ctx);

/* ---- topics and views (since interface 4; docs/protocol.md, "Topics") ---- */

/* A topic is a name of 1 to 255 bytes of UTF-8. An entity has its own: KIND:ID, as in venue:42.
 * Whoever watches a topic gets its events in order, and notices if one is missing. An event that
 * nobody watches costs nothing, and is kept nowhere.
 *
 * What an entity publishes, and the view that it sets, leave like its replies: when the change
 * that they tell of is as safe as it has to be. If that change is lost, so are they. */
enum {
    TROUPE_EVENT_BYTES_MAX = 64 << 10,
    TROUPE_VIEW_BYTES_MAX = 64 << 10,
    TROUPE_SUBSCRIPTIONS_MAX = 100, /* of one entity */
};

/* Publishes an event of up to 64 KiB, which is copied. topic NULL: the entity's own one. Errors:
 * - TROUPE_EINVAL: no name of a topic, or not allowed in this callback (save, stop, and start of an
 *   entity that comes from another node);
 * - TROUPE_ELIMIT: the event is too large, the callback has sent 10,000 messages and events
 *   already, or topic is NULL and KIND:ID is longer than 255 bytes;
 * - TROUPE_ENOMEM. */
TROUPE_RESULT TROUPE_API int troupe_publish(struct troupe_ctx *ctx, const char *topic,
                                            struct troupe_bytes payload);
TROUPE_RESULT TROUPE_API int troupe_publish_message(struct troupe_ctx *ctx, const char *topic,
                                                    const ProtobufCMessage *message);

/* From now on events of the topic come to `info` as TROUPE_INFO_EVENT. A subscription is in memory:
 * it ends when the entity stops, crashes or moves, so `start` subscribes again; the next event then
 * says that some may be missing. After a crash, of the entity or its node, `start` runs with the
 * next call: who must hear of everything is better sent a message (troupe_send). An entity with a
 * subscription is not stopped for being idle. To subscribe twice is to subscribe once. Errors:
 * TROUPE_EINVAL as above, TROUPE_ELIMIT (100 topics), TROUPE_ENOMEM. */
TROUPE_RESULT TROUPE_API int troupe_subscribe(struct troupe_ctx *ctx, const char *topic);
TROUPE_API void troupe_unsubscribe(struct troupe_ctx *ctx, const char *topic);

/* Sets what others can read of the entity without running it, up to 64 KiB, which is copied: its
 * method $view, and what a new watcher of its topic gets first. The last one of a callback counts,
 * and tells of all events that the callback has published. A view is in memory only, so `start`
 * sets it anew. Errors: TROUPE_EINVAL (not allowed in this callback), TROUPE_ELIMIT (too large),
 * TROUPE_ENOMEM. */
TROUPE_RESULT TROUPE_API int troupe_view_set(struct troupe_ctx *ctx, struct troupe_bytes view);
TROUPE_RESULT TROUPE_API int troupe_view_set_message(struct troupe_ctx *ctx,
                                                     const ProtobufCMessage *message);

/* ---- the world ---- */

/* The time of the event under way, in ms since 1970. Use no other clock in a kind. */
TROUPE_API uint64_t troupe_now_ms(const struct troupe_ctx *ctx);
/* A pseudo-random number, the same when a simulation is repeated. Use no other one in a kind. */
TROUPE_API uint64_t troupe_random(struct troupe_ctx *ctx);
TROUPE_API struct troupe_bytes troupe_self_id(const struct troupe_ctx *ctx);
/* The same as text, valid until the callback returns. Since interface 4. */
TROUPE_API const char *troupe_self_id_text(struct troupe_ctx *ctx);
/* The version in which states of this kind are written now: state_version, or an older one while
 * some nodes know only that. A handler whose change has no place in the older form should refuse it
 * (UNAVAILABLE), since the next save would lose the change. Since interface 2. */
TROUPE_API uint32_t troupe_state_version(const struct troupe_ctx *ctx);

enum troupe_log_level { TROUPE_LOG_DEBUG, TROUPE_LOG_INFO, TROUPE_LOG_WARN, TROUPE_LOG_ERROR };
TROUPE_API void troupe_log(struct troupe_ctx *ctx, enum troupe_log_level level, const char *format,
                           ...) __attribute__((format(printf, 3, 4)));

/* Records why the entity crashes, for the log and the caller, and returns TROUPE_CRASH. */
TROUPE_API enum troupe_outcome troupe_crash(struct troupe_ctx *ctx, const char *format, ...)
    __attribute__((format(printf, 2, 3)));
/* In a handler: states what must be true of the entity's own state. Otherwise this entity crashes,
 * and no other one. */
#define TROUPE_ENSURE(ctx, cond)                                                                   \
    do {                                                                                           \
        if (!(cond))                                                                               \
            return troupe_crash(ctx, "%s (%s:%d)", #cond, __FILE__, __LINE__);                     \
    } while (0)

#ifdef __cplusplus
}
#endif

#endif
