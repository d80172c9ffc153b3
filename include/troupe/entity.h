/* The API for writing kinds in C. A kind is a struct of callbacks, similar to an Erlang gen_server.
 * A shared object exports its kinds through `troupe_plugin`, and the node loads it with --kinds.
 * See docs/guides/c-plugins.md.
 *
 * An entity is an instance of a kind, such as venue/42. The node loads it from its last saved state
 * on first use, runs its callbacks one at a time, saves changes, unloads it when idle, and restarts
 * it after a crash.
 *
 * Callbacks must not block or retain pointers. Payloads, ctx and anything parsed with ctx are valid
 * only until the callback returns. A payload's data is never NULL, even when empty.
 *
 * A handler returns an enum troupe_outcome, and replies with troupe_reply or troupe_fail. The
 * default reply is OK with an empty payload.
 *
 * Returning TROUPE_CRASH or failing TROUPE_ENSURE crashes the entity. The node calls stop with
 * TROUPE_STOP_CRASH, restarts the entity from its last saved state, and replies INTERNAL. */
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

/* Marks functions that can fail, so the compiler warns about ignored results. Cast to void to
 * ignore one deliberately, or define TROUPE_RESULT as empty to disable the warning. */
#ifndef TROUPE_RESULT
#if defined(__clang__)
#define TROUPE_RESULT __attribute__((warn_unused_result))
#elif defined(__cplusplus) && __cplusplus >= 201703L
#define TROUPE_RESULT [[nodiscard]]
#elif !defined(__cplusplus) && __GNUC__ >= 11 /* gcc's own attribute ignores the cast */
#define TROUPE_RESULT __extension__ [[__nodiscard__]]
#else
#define TROUPE_RESULT __attribute__((warn_unused_result))
#endif
#endif

/* The interface version of this header. A node refuses plugins that were built for another. */
enum { TROUPE_ENTITY_ABI = 12 };

struct troupe_ctx; /* the current call; valid until the callback returns */

enum troupe_outcome {
    TROUPE_CRASH = -1,
    /* The state did not change. If the call has a request ID and the handler has cast, called or
     * published, this counts as TROUPE_DURABLE, so that a retry does not repeat it. */
    TROUPE_UNCHANGED = 0,
    /* The state changed and is saved in a batch within persist_interval_ms. Until then, the change
     * normally survives a process crash, but not a machine failure. */
    TROUPE_DIRTY = 1,
    /* The state has changed. The reply waits for the commit, and so does everything else that could
     * reveal the change. */
    TROUPE_DURABLE = 2,
    /* Deletes the entity. The reply waits for the commit. The next use creates a new entity. */
    TROUPE_DELETE = 3,
    /* The state changed in memory only, as for a typing indicator. The change moves with the entity
     * and is included in any later save. It is lost in a crash or when the idle entity is unloaded.
     */
    TROUPE_TRANSIENT = 4,
    /* A flag to OR with an outcome: save, then stop. The next use restarts the entity. */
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
/* Appends len bytes for the caller to fill. Returns NULL if the state would be too large; `save`
 * must then return non-zero. */
TROUPE_API uint8_t *troupe_buffer_add(struct troupe_buffer *buffer, size_t len);
/* Packs a message into the buffer. Returns 0 or TROUPE_ELIMIT. */
TROUPE_RESULT TROUPE_API int troupe_buffer_add_message(struct troupe_buffer *buffer,
                                                       const ProtobufCMessage *message);

enum troupe_info_type {
    TROUPE_INFO_TIMER, /* a timer fired: tag, or name and payload */
    TROUPE_INFO_REPLY, /* the reply to troupe_call: tag, status, payload, kind, id, method */
    /* A reminder is due: name, due_ms, missed, payload. See troupe_remind. */
    TROUPE_INFO_REMINDER,
    /* A durable send was dropped or parked: status, payload (the error message), kind, id, method,
     * tag, request, cause. See troupe_send and troupe_send_tagged. */
    TROUPE_INFO_SENT,
    TROUPE_INFO_EVENT, /* an event of a topic (troupe_subscribe): name, payload, missed */
    /* `start` has loaded a state from troupe import or troupe take. Earlier reminders and timers
     * are removed. payload is the previous saved state, or empty. The callback can schedule
     * reminders, set the view and change the state in the same commit, but cannot send or publish.
     * troupe_fail or a crash rejects the state and leaves the entity unchanged. Also called for dry
     * runs and comparisons, which are rolled back. */
    TROUPE_INFO_TAKEN,
    /* The entity's rows changed in the tables that are its system of record, and `start` has
     * reloaded the state (a new state if the rows were deleted). payload is the previous saved
     * state, or empty. The callback can set the view and publish, but cannot schedule reminders or
     * send. */
    TROUPE_INFO_REREAD,
    /* A task has ended: name, label, key, output, status (TROUPE_CANCELLED only if it was
       cancelled), and payload (the result as JSON, or the error message). See troupe_task_start. */
    TROUPE_INFO_TASK,
    /* The users who watch the entity have changed: watchers, watchers_n, partial. Only for kinds
       that set `wants_watchers`. */
    TROUPE_INFO_WATCHERS,
    /* The result of troupe_entries_read or troupe_entry_get: tag, name, status, entries, entries_n,
     * truncated. Unless the status is OK, payload is the error message. */
    TROUPE_INFO_ENTRIES,
};

/* An entry of a table or log. */
struct troupe_entry {
    struct troupe_bytes key, value;
    uint64_t seq;     /* the sequence number in a log; 0 in a table */
    uint32_t version; /* troupe_state_version when the value was written */
};

struct troupe_info {
    enum troupe_info_type type;
    uint64_t tag;
    enum troupe_status status; /* for replies */
    /* A reply's payload (its error message if the status is not OK), a named timer's payload, or
     * the published event. */
    struct troupe_bytes payload;

    const char *name; /* a timer's name ("" if it has a tag), or an event's topic */
    /* For replies: the target of the call, to distinguish late replies from different methods. */
    const char *kind;
    struct troupe_bytes id;
    const char *method;
    uint64_t due_ms; /* for reminders: this period's due time, in Unix ms */
    /* For reminders: the number of periods before due_ms that had no call. For events: the number
     * lost since the topic's previous event or since subscribing. TROUPE_MISSED_SOME means unknown,
     * as for the first event after `start` resubscribes. */
    uint64_t missed;

    const char *label, *key;    /* for tasks */
    struct troupe_bytes output; /* for tasks: the emitted items, as a JSON array */
    /* For TROUPE_INFO_WATCHERS: the users' names, sorted. While `partial` is set, a user who is not
     * listed may still be watching. */
    const char *const *watchers;
    size_t watchers_n;
    bool partial;

    const struct troupe_entry *entries; /* for TROUPE_INFO_ENTRIES, in the order requested */
    size_t entries_n;
    bool truncated; /* the read ended early, because the next value would exceed 4 MiB in total */

    struct troupe_cause cause;   /* for a failed reply, send or task */
    struct troupe_bytes request; /* for TROUPE_INFO_SENT: the message's payload */
};

#define TROUPE_MISSED_SOME UINT64_MAX

enum troupe_method_flags {
    /* The method never changes anything, so its request ids need not be remembered. */
    TROUPE_METHOD_READ = 1,
    /* The method usually returns TROUPE_DURABLE. The node rejects it immediately while the store is
     * down and the write queue is full. If the kind's map has `in` and `out`, a table that rejects
     * the changed rows refuses the call. */
    TROUPE_METHOD_DURABLE = 2,
    /* Disables request IDs, so retries run again. Use it where repeats are harmless and the IDs
     * would need more memory than the state. */
    TROUPE_METHOD_NO_IDS = 4,
    /* Only entities and their tasks may call the method. Clients get PERMISSION_DENIED, even
       without an ACL. */
    TROUPE_METHOD_INTERNAL = 8,
    /* Each call runs as a transaction. The method may use troupe_also, its change is always
     * durable, and a constraint of a mapped table can refuse the call. The node serializes the
     * state before each call, so that it can roll the call back. */
    TROUPE_METHOD_TRANSACTION = 16,
    /* The handler never changes the state before it fails. The node then need not serialize the
     * state before each call: see troupe_fail. The test kit reports a handler that breaks this. */
    TROUPE_METHOD_CHECKS_FIRST = 32,
};

/* A method of a kind. With the descriptors, callers can use JSON; NULL: the payload is opaque
 * bytes. */
struct troupe_method {
    const char *name; /* [a-z][a-z0-9_]*, at most 63 */
    const ProtobufCMessageDescriptor *request;
    const ProtobufCMessageDescriptor *response;
    unsigned flags; /* enum troupe_method_flags */
    /* Handles calls and casts, given the entity's state and the unpacked request. Requires the
     * `request` descriptor. A malformed payload is rejected with INVALID_ARGUMENT before the
     * handler runs. If NULL, the kind's `call` and `cast` handle the method. */
    enum troupe_outcome (*handle)(struct troupe_ctx *ctx, void *state, const void *request);
};

struct troupe_kind_options {
    uint32_t idle_timeout_ms;     /* 0 = 1,800,000 (30 min) */
    uint32_t persist_interval_ms; /* 0 = 30,000: longest time until a dirty state is saved */
    uint32_t mailbox_max;         /* 0 = 65,535 queued calls per entity, then RESOURCE_EXHAUSTED */
    /* More than max_restarts (0 = 3) crashes within restart_window_ms (0 = 5,000) lead to
     * quarantine: for 1 s, then for twice as long each time, up to 5 min. */
    uint32_t max_restarts;
    uint32_t restart_window_ms;
    /* How long request IDs are remembered; 0 = 600,000 (10 min). Busy entities forget sooner; see
     * docs/guarantees.md. */
    uint32_t request_window_ms;
    /* The maximum number of recent request IDs per entity; 0 = as many as fit in 16 MiB. See also
     * TROUPE_METHOD_NO_IDS. */
    uint32_t request_ids_max;
};

enum troupe_escalate {
    TROUPE_ESCALATE_KIND = 0, /* reject the kind's calls until one succeeds */
    TROUPE_ESCALATE_NODE = 1, /* save everything and exit with code 70 */
};

/* A table or log that each entity of a kind has. */
struct troupe_collection {
    const char *name; /* 1 to 63 bytes of UTF-8 */
    bool is_log;
    const ProtobufCMessageDescriptor *value; /* the type of the values; NULL: opaque bytes */
};

/* Allows a method to the callers that have one of the roles. */
struct troupe_rule {
    const char *method;
    const char *roles; /* separated by spaces, such as "owner staff @self" */
};

/* Decides what clients may do with an entity. Whatever is not listed is denied. The built-in roles
 * are @anybody, @user and @self. See docs/reference/policies.md. */
struct troupe_policy {
    /* Gives the roles of troupe_caller(ctx), with troupe_role_add and troupe_parent_set. The result
     * may depend only on the state, the id and the caller. Never runs for a caller without a name.
     * A non-zero result is logged and denies. May be NULL if all rules use built-in roles. */
    int (*roles)(struct troupe_ctx *ctx, const void *state);
    const struct troupe_rule *calls;
    size_t calls_n;
    const char *view;   /* the roles that may read the view and watch; NULL: none */
    const char *output; /* the roles that may read the output of tasks; NULL: none */
};

/* A sorted list of a kind's entities that clients can query. See docs/guides/queries.md. Changing
 * `by` or `order` makes a new index. */
struct troupe_index {
    const char *name;  /* [a-z][a-z0-9_]*, at most 63 */
    const char *by;    /* names what the rows are grouped by; NULL: there is one group */
    const char *order; /* names up to three order values, separated by spaces; may be NULL */
    uint32_t version;  /* a change refreshes the stored rows, as does a new plug-in file */
    /* Gives the entity's rows, with troupe_index_add. They may depend only on the state and the id.
     * Runs after each change. A non-zero result leaves the entity out, and is reported. */
    int (*rows)(struct troupe_ctx *ctx, const void *state);
    const ProtobufCMessageDescriptor
        *value; /* describes the JSON values for OpenAPI; may be NULL */
    /* If the kind has a policy: the roles that may query, or NULL for none. Roles that are not
     * built in come from the entity of the kind `roles_of` whose id is the group. */
    const char *roles, *roles_of;
    /* Lists date, number, string, boolean or any for each name in `order`, separated by spaces. A
     * bound must then have that type, or be null. A date also takes ISO 8601 text. NULL: any. */
    const char *order_types;
};

struct troupe_kind {
    const char *name; /* [a-z][a-z0-9_]*, at most 63 */
    const struct troupe_method *methods;
    size_t methods_n;
    const ProtobufCMessageDescriptor *state; /* the saved state's type; NULL: opaque bytes */
    /* The in-memory state is a message of type `state`, which the node unpacks, packs, frees and
     * measures. New entities start with the message's defaults. These callbacks become optional:
     * - start receives the message in *state and can validate it or set timers, but must not change
     *   *state;
     * - save replaces the node's serialization;
     * - stop runs before the node frees the message;
     * - memory reports memory used in addition to the message.
     * Unknown fields are preserved. */
    bool state_is_message;
    struct troupe_kind_options options;

    /* Builds the in-memory state from the last output of `save`. If the entity was never saved,
     * saved.len is 0 and is_new is true. *state is passed to all other callbacks. Return non-zero
     * for an invalid state, which crashes the entity. */
    int (*start)(struct troupe_ctx *ctx, struct troupe_bytes saved, bool is_new, void **state);
    /* Handles a call; `method` indexes `methods`. May be NULL if every method has a `handle`. */
    enum troupe_outcome (*call)(struct troupe_ctx *ctx, void *state, size_t method,
                                struct troupe_bytes payload);
    /* Handles a one-way message. If NULL, casts go to `call` and the reply is dropped. */
    enum troupe_outcome (*cast)(struct troupe_ctx *ctx, void *state, size_t method,
                                struct troupe_bytes payload);
    /* Handles the notifications in enum troupe_info_type. May be NULL if the kind uses none. */
    enum troupe_outcome (*info)(struct troupe_ctx *ctx, void *state,
                                const struct troupe_info *info);
    /* Serializes the whole state without changing it. Runs before each callback that may need a
     * rollback, and in every node turn in which the entity changed, not only before commits. A
     * non-zero result crashes the entity. */
    int (*save)(struct troupe_ctx *ctx, const void *state, struct troupe_buffer *out);
    /* Frees the memory. The node has saved the state before, unless the entity crashed or moved. */
    void (*stop)(struct troupe_ctx *ctx, void *state, enum troupe_stop_reason reason);
    /* Estimates the state's heap usage in bytes. If NULL, the saved size is used. */
    size_t (*memory)(const void *state);

    /* ---- state versions; docs/reference/c-kinds.md ---- */

    /* The version of the saved format; 0 = unversioned. Increase it when older code would misread
     * the state or drop unknown fields. It is stored with each state. A node never reads or
     * overwrites a state newer than its kind. */
    uint32_t state_version;
    /* Converts an older saved state to state_version, before `start`. If NULL, `start` must read
     * older versions. Return non-zero for an invalid state, which crashes the entity. */
    int (*upgrade)(struct troupe_ctx *ctx, struct troupe_bytes saved, uint32_t from,
                   struct troupe_buffer *out);
    /* Like `save`, but writes an older version, back to save_as_oldest. Used while the cluster has
     * nodes with older code (see troupe_state_version). If NULL, this node acquires no partitions
     * until those nodes leave. */
    int (*save_as)(struct troupe_ctx *ctx, const void *state, uint32_t version,
                   struct troupe_buffer *out);
    uint32_t save_as_oldest;

    /* ---- the circuit breaker; docs/reference/c-kinds.md ---- */

    /* The action to take when breaker_entities (0 = 16) distinct entities of the kind, and 1% of
     * those in memory, crash within breaker_window_ms (0 = 10,000). */
    enum troupe_escalate escalate;
    uint32_t breaker_entities;
    uint32_t breaker_window_ms;

    /* The types of the events on an entity's own topic and of its view. They let clients read both
     * as JSON. NULL: opaque bytes. */
    const ProtobufCMessageDescriptor *events;
    const ProtobufCMessageDescriptor *view;

    bool wants_watchers; /* `info` receives TROUPE_INFO_WATCHERS */

    const struct troupe_collection *collections; /* at most 16 */
    size_t collections_n;

    /* `info` runs as a transaction for reminders and the outcomes of tasks: see troupe_also. */
    bool reminders_are_transactions;
    /* `info` never changes the state before it fails: see TROUPE_METHOD_CHECKS_FIRST. */
    bool info_checks_first;

    const struct troupe_policy *policy; /* NULL: only the ACL decides */

    const struct troupe_index *indexes; /* at most 8 */
    size_t indexes_n;
};

struct troupe_plugin {
    uint32_t abi;     /* TROUPE_ENTITY_ABI */
    const char *name; /* for logs */
    const char *version;
    const struct troupe_kind *const *kinds;
    size_t kinds_n;
};

/* The entry point that a plugin exports. The result must have static storage. */
TROUPE_API const struct troupe_plugin *troupe_plugin(void);

/* Defines the entry point: TROUPE_PLUGIN("shop", "1", &order_kind, &stock_kind) */
#define TROUPE_PLUGIN(name_, version_, ...)                                                        \
    const struct troupe_plugin *troupe_plugin(void)                                                \
    {                                                                                              \
        static const struct troupe_kind *const kinds[] = {__VA_ARGS__};                            \
        static const struct troupe_plugin plugin = {TROUPE_ENTITY_ABI, name_, version_, kinds,     \
                                                    sizeof kinds / sizeof kinds[0]};               \
        return &plugin;                                                                            \
    }

/* ---- replies and scratch memory ---- */

/* Sets the reply to a copy of the payload, replacing any earlier reply. */
TROUPE_API void troupe_reply(struct troupe_ctx *ctx, struct troupe_bytes payload);
/* Like troupe_reply, with a protobuf message. */
TROUPE_API void troupe_reply_message(struct troupe_ctx *ctx, const ProtobufCMessage *message);
/* Rejects the call with an error status and a message for the caller. Returns TROUPE_UNCHANGED, so
 * a handler can write `return troupe_fail(…)`. The node then rolls back all that the handler has
 * done: its changes to the state and entries, its messages, events, view, reminders, tasks, timers,
 * subscriptions and deferred replies. A changed state is rebuilt with `stop` and `start`, which
 * loses what `save` leaves out; a change to such a part alone is not noticed. The same holds in
 * `info`. To reject a call and keep its changes, return another outcome. */
TROUPE_API enum troupe_outcome troupe_fail(struct troupe_ctx *ctx, enum troupe_status status,
                                           const char *format, ...)
    __attribute__((format(printf, 3, 4)));
/* Like troupe_fail, with the application's own code and JSON data in cause->code and cause->data.
 * To pass on the error of another call, give &info->cause instead. */
TROUPE_API enum troupe_outcome troupe_fail_with(struct troupe_ctx *ctx, enum troupe_status status,
                                                const struct troupe_cause *cause,
                                                const char *format, ...)
    __attribute__((format(printf, 4, 5)));
/* Unpacks a payload into memory that is freed when the callback returns. If the payload is
 * malformed or too large, replies INVALID_ARGUMENT and returns NULL; the handler should return
 * TROUPE_UNCHANGED. */
TROUPE_API void *troupe_parse(struct troupe_ctx *ctx, const ProtobufCMessageDescriptor *descriptor,
                              struct troupe_bytes payload);
/* Allocates zeroed memory that is freed when the callback returns. Returns NULL on failure. */
TROUPE_API void *troupe_scratch(struct troupe_ctx *ctx, size_t size);
/* Like troupe_scratch, for n elements. Also returns NULL if n * size is too large. */
TROUPE_API void *troupe_scratch_array(struct troupe_ctx *ctx, size_t n, size_t size);

/* ---- caller identity ---- */

/* Returns the caller: never NULL, and valid until the callback returns. The name is "" for an
 * anonymous caller, as on a node without an ACL.
 *
 * Calls, casts, durable sends and reminders inherit the callback's caller, with on_behalf set. So
 * do TROUPE_INFO_REPLY and TROUPE_INFO_SENT. Timers, events, start, save and stop are anonymous.
 * Never treat an anonymous caller as privileged. */
TROUPE_API const struct troupe_caller *troupe_caller(struct troupe_ctx *ctx);
/* Returns a string claim of the caller, such as "email", valid until the callback returns. Returns
 * NULL if the claim is missing or not a string, or if out of memory. */
TROUPE_API const char *troupe_claim(struct troupe_ctx *ctx, const char *name);

/* ---- roles; only for troupe_policy.roles ---- */

/* Gives the caller a role. Ignores NULL, and any name that a rule could not contain. More than 32
 * roles deny the caller. */
TROUPE_API void troupe_role_add(struct troupe_ctx *ctx, const char *role);
/* Gives the caller all roles that it has in another entity and in that entity's parents. An empty
 * id gives none. */
TROUPE_API void troupe_parent_set(struct troupe_ctx *ctx, const char *kind, struct troupe_bytes id);

/* ---- index rows; only for troupe_index.rows ---- */

/* Values of different types sort in this order. */
enum troupe_order_type {
    TROUPE_ORDER_NULL,
    TROUPE_ORDER_FALSE,
    TROUPE_ORDER_TRUE,
    TROUPE_ORDER_NUMBER,
    TROUPE_ORDER_TEXT,
};

/* One order value of an index row. */
struct troupe_order {
    enum troupe_order_type type;
    double number;            /* above -2^53 and below 2^53; give dates in milliseconds */
    struct troupe_bytes text; /* UTF-8 */
};

/* Adds a row, and copies its parts. An index with `by` skips an empty group, and one without `by`
 * ignores the group. `order` has one value for each name in troupe_index.order. `json` is an
 * object, or NULL for an empty one. Of rows with the same group and order, the first counts. Long
 * values are shortened. An invalid argument leaves the entity out of the index, and is reported. */
TROUPE_API void troupe_index_add(struct troupe_ctx *ctx, struct troupe_bytes group,
                                 const struct troupe_order *order, size_t order_n,
                                 const char *json);

/* ---- deferred replies ---- */

/* Defers the reply, so a later callback of this entity can use troupe_reply_to or troupe_fail_to.
 * Returns a call number that is valid only for this entity and may be stored in its state. Calling
 * troupe_reply or troupe_fail in the same callback cancels the deferral.
 *
 * The caller waits until its deadline. A retry with the same request ID waits for the same reply
 * without rerunning the handler. The call moves with the entity. If the entity stops or crashes
 * first, the caller receives UNKNOWN.
 *
 * If 1,000 replies are already deferred or memory runs out, replies RESOURCE_EXHAUSTED and returns
 * 0; the handler should return TROUPE_UNCHANGED. Also returns 0 in start, info, save and stop. */
TROUPE_RESULT TROUPE_API uint64_t troupe_reply_later(struct troupe_ctx *ctx);
/* Replies to a deferred call. The reply waits for the requested ack level and is remembered under
 * the request ID. Returns TROUPE_ENOTFOUND, with no effect, if the call already has a reply, the
 * entity has restarted, or the number does not belong to this entity. */
TROUPE_API int troupe_reply_to(struct troupe_ctx *ctx, uint64_t later, struct troupe_bytes payload);
/* Like troupe_reply_to, with a protobuf message. */
TROUPE_API int troupe_reply_message_to(struct troupe_ctx *ctx, uint64_t later,
                                       const ProtobufCMessage *message);
/* Like troupe_reply_to, but rejects the call with an error status and message. */
TROUPE_API int troupe_fail_to(struct troupe_ctx *ctx, uint64_t later, enum troupe_status status,
                              const char *format, ...) __attribute__((format(printf, 4, 5)));
/* Like troupe_fail_to, with a cause as in troupe_fail_with. */
TROUPE_API int troupe_fail_to_with(struct troupe_ctx *ctx, uint64_t later,
                                   enum troupe_status status, const struct troupe_cause *cause,
                                   const char *format, ...) __attribute__((format(printf, 5, 6)));

/* ---- changing a state that is a message ---- */

/* Replaces a string field with a copy of `text`. Returns TROUPE_ENOMEM, leaving the field
 * unchanged, if out of memory.
 *
 * Strings, bytes and lists in a message state must come from malloc, because the node frees them.
 * An entity crashes if its state points into a request or scratch memory. */
TROUPE_API int troupe_set_text(char **field, const char *text);
/* Like troupe_set_text, for a bytes field. */
TROUPE_API int troupe_set_bytes(ProtobufCBinaryData *field, struct troupe_bytes bytes);
/* Appends a default message to the repeated field whose address is `list`, and returns it. Returns
 * NULL, leaving the field unchanged, if out of memory.
 *
 *     Chat__Line *line = troupe_list_add(&room->n_lines, &room->lines, &chat__line__descriptor);
 *
 * The node frees the message with the state. */
TROUPE_API void *troupe_list_add(size_t *n, void *list,
                                 const ProtobufCMessageDescriptor *descriptor);
/* Removes and frees `count` messages of a repeated field, starting at `first`. Later elements shift
 * down. */
TROUPE_API void troupe_list_remove(size_t *n, void *list, size_t first, size_t count);

/* ---- other entities, and timers ---- */

/* Sends a one-way message to an entity on any node, including this entity.
 *
 * - The message arrives at most once.
 * - Messages between two entities arrive in order while neither moves and their nodes stay
 *   connected. A partition move can reorder them.
 * - The message is sent once the sender's changes reach the ack level that its replies require.
 * - A stopping node processes messages for 2 more seconds, then drops the rest.
 *
 * Errors: TROUPE_EINVAL (unknown kind or method, invalid ID), TROUPE_ELIMIT (over 10,000 messages
 * in one callback, or 128 MiB already queued for that kind). */
TROUPE_RESULT TROUPE_API int troupe_cast(struct troupe_ctx *ctx, const char *kind,
                                         struct troupe_bytes id, const char *method,
                                         struct troupe_bytes payload);
/* Like troupe_cast, but delivers the reply to `info` as TROUPE_INFO_REPLY with this tag. After
 * timeout_ms (1 to 3,600,000), delivers DEADLINE_EXCEEDED instead. The reply is dropped if this
 * entity stops or crashes first. */
TROUPE_RESULT TROUPE_API int troupe_call(struct troupe_ctx *ctx, const char *kind,
                                         struct troupe_bytes id, const char *method,
                                         struct troupe_bytes payload, uint32_t timeout_ms,
                                         uint64_t tag);
/* Like troupe_cast, with a string ID and a protobuf message (NULL = empty). */
TROUPE_RESULT TROUPE_API int troupe_cast_message(struct troupe_ctx *ctx, const char *kind,
                                                 const char *id, const char *method,
                                                 const ProtobufCMessage *message);
/* Like troupe_call, with a string ID and a protobuf message (NULL = empty). */
TROUPE_RESULT TROUPE_API int troupe_call_message(struct troupe_ctx *ctx, const char *kind,
                                                 const char *id, const char *method,
                                                 const ProtobufCMessage *message,
                                                 uint32_t timeout_ms, uint64_t tag);
/* Unpacks a reply or timer payload in `info`, into memory that is freed when the callback returns.
 * Returns NULL if the status is not OK or the payload is malformed. */
TROUPE_API void *troupe_info_message(struct troupe_ctx *ctx, const struct troupe_info *info,
                                     const ProtobufCMessageDescriptor *descriptor);
/* Calls info(TROUPE_INFO_TIMER, tag) once, after delay_ms. Reusing a tag reschedules the timer.
 * Timers prevent idle unloading and are lost when the entity stops. They move with the entity, and
 * `start` cannot set timers after a move (TROUPE_EINVAL). Returns TROUPE_ELIMIT above 1,000
 * timers. */
TROUPE_RESULT TROUPE_API int troupe_timer_set(struct troupe_ctx *ctx, uint64_t tag,
                                              uint64_t delay_ms);
/* Cancels the timer with this tag. */
TROUPE_API void troupe_timer_cancel(struct troupe_ctx *ctx, uint64_t tag);
/* Like troupe_timer_set, with a name of 1 to 320 bytes. The payload, up to 4 KiB, is passed to
 * `info`. */
TROUPE_RESULT TROUPE_API int troupe_timer_set_named(struct troupe_ctx *ctx, const char *name,
                                                    uint64_t delay_ms, struct troupe_bytes payload);
/* Cancels the timer with this name. */
TROUPE_API void troupe_timer_cancel_named(struct troupe_ctx *ctx, const char *name);

/* ---- transactions ---- */

/* Adds a call to this callback's transaction: the changes of both take effect in one commit, or not
 * at all. The other method runs after this callback has returned, and may add further calls. If it
 * fails, the node rolls back every participant, and the caller gets its status and message. Its
 * reply is dropped. A rollback of a changed state runs `stop` and `start`, as a move does.
 *
 * The method must have the flag TROUPE_METHOD_TRANSACTION; for reminders, the kind must set
 * `reminders_are_transactions`. A transaction cannot defer replies or give deferred ones.
 *
 * Errors: TROUPE_EINVAL (no such flag, unknown kind or method, invalid ID), TROUPE_ELIMIT (over 16
 * entities), TROUPE_ENOMEM. After an error the transaction fails, whatever the callback returns. */
TROUPE_RESULT TROUPE_API int troupe_also(struct troupe_ctx *ctx, const char *kind,
                                         struct troupe_bytes id, const char *method,
                                         struct troupe_bytes payload);
/* Like troupe_also, with a string ID and a protobuf message (NULL = empty). */
TROUPE_RESULT TROUPE_API int troupe_also_message(struct troupe_ctx *ctx, const char *kind,
                                                 const char *id, const char *method,
                                                 const ProtobufCMessage *message);

/* ---- reminders and durable sends ---- */

/* Reminders and pending sends are saved with the state. A callback that creates or cancels one is
 * treated as returning TROUPE_DURABLE, unless it returns troupe_fail. For example, if the second of
 * two sends fails, returning troupe_fail also discards the first. In start, save and stop, these
 * functions fail with TROUPE_EINVAL. */

/* How a periodic reminder handles periods missed while the node or store was down. */
enum troupe_catch_up {
    TROUPE_CATCH_UP_ONCE = 0, /* one call for the latest period; `missed` counts the rest */
    TROUPE_CATCH_UP_EACH = 1, /* a call for each period */
    TROUPE_CATCH_UP_SKIP = 2, /* no call for periods that were missed; the next one is on time */
};

/* Calls info(TROUPE_INFO_REMINDER) at due_ms (Unix time), then every period_ms unless that is 0,
 * even if the entity is unloaded or its node has failed. A past due_ms fires immediately. Reusing a
 * name replaces the reminder.
 *
 * The reminder completes or advances in the same commit as the changes made by `info`, so it takes
 * effect exactly once, late if necessary. If `info` crashes or returns troupe_fail, it is retried
 * with backoff starting at 1 s. After 16 attempts the reminder is parked until an operator
 * intervenes (troupe reminders). A repeating reminder continues with its next occurrence instead.
 * `info` may reschedule or cancel the reminder. Deleting the entity deletes its reminders.
 *
 * Errors, which change nothing: TROUPE_EINVAL (name not 1 to 320 bytes, period below 1,000 ms,
 * due_ms or period_ms above 2^53, no `info` callback), TROUPE_ELIMIT (the backlog is full, or
 * payload over 4 KiB), TROUPE_ENOMEM. */
TROUPE_RESULT TROUPE_API int troupe_remind(struct troupe_ctx *ctx, const char *name,
                                           uint64_t due_ms, uint64_t period_ms,
                                           enum troupe_catch_up catch_up,
                                           struct troupe_bytes payload);
/* Like troupe_remind, with a protobuf message. */
TROUPE_RESULT TROUPE_API int troupe_remind_message(struct troupe_ctx *ctx, const char *name,
                                                   uint64_t due_ms, uint64_t period_ms,
                                                   enum troupe_catch_up catch_up,
                                                   const ProtobufCMessage *message);
/* Like troupe_remind, but repeats on a five-field cron schedule such as "0 7 * * 1", in an IANA
 * time zone such as "Europe/Berlin" (NULL = UTC). Also fails with TROUPE_EINVAL for an invalid
 * schedule or an unknown zone. */
TROUPE_RESULT TROUPE_API int troupe_remind_cron(struct troupe_ctx *ctx, const char *name,
                                                const char *cron, const char *zone,
                                                enum troupe_catch_up catch_up,
                                                struct troupe_bytes payload);
/* Cancels the named reminder, if it exists. */
TROUPE_API void troupe_remind_cancel(struct troupe_ctx *ctx, const char *name);

/* Sends a durable message. It is sent after the sender's commit and retried until the recipient
 * commits it. The recipient deduplicates messages, so each takes effect exactly once across
 * crashes, moves and outages; docs/guarantees.md lists the exceptions. Messages run one at a time,
 * in order per sender and recipient. A delayed message joins that order after delay_ms.
 *
 * The recipient handles it as a cast or call. The reply payload is dropped, but an error status
 * matters:
 *
 * - UNAVAILABLE, RESOURCE_EXHAUSTED, ABORTED, CANCELLED, DEADLINE_EXCEEDED, UNKNOWN: retried with
 *   backoff of up to 5 min. Later messages to that recipient wait.
 * - INTERNAL (as after a crash), DATA_LOSS: also retried, but parked after 16 attempts until an
 *   operator intervenes (troupe outbox). The sender then receives TROUPE_INFO_SENT.
 * - UNIMPLEMENTED (the method or kind is gone): the same, but parked after 13 s.
 * - Any other error: the sender receives TROUPE_INFO_SENT, and the message is dropped. It is parked
 *   instead if `info` is missing or returns troupe_fail, or if the sender was deleted.
 *
 * TROUPE_INFO_SENT with UNKNOWN means that the message may have run and is parked, because its
 * reply was lost and could not be recovered within a day. Deleting the sender does not cancel its
 * messages.
 *
 * Errors, which change nothing: TROUPE_EINVAL (kind or method unknown on this node, invalid ID,
 * delay above 2^53 ms), TROUPE_ELIMIT (the backlog is full, or message over 256 KiB),
 * TROUPE_ENOMEM. */
TROUPE_RESULT TROUPE_API int troupe_send(struct troupe_ctx *ctx, const char *kind,
                                         struct troupe_bytes id, const char *method,
                                         struct troupe_bytes payload, uint64_t delay_ms);
/* Like troupe_send, with a string ID and a protobuf message. */
TROUPE_RESULT TROUPE_API int troupe_send_message(struct troupe_ctx *ctx, const char *kind,
                                                 const char *id, const char *method,
                                                 const ProtobufCMessage *message,
                                                 uint64_t delay_ms);

/* Like troupe_send, with a tag that is saved with the message and identifies it in
 * TROUPE_INFO_SENT. Use a non-zero tag: 0 is reported for untagged messages. */
TROUPE_RESULT TROUPE_API int troupe_send_tagged(struct troupe_ctx *ctx, const char *kind,
                                                struct troupe_bytes id, const char *method,
                                                struct troupe_bytes payload, uint64_t delay_ms,
                                                uint64_t tag);
/* Like troupe_send_tagged, with a string ID and a protobuf message. */
TROUPE_RESULT TROUPE_API int troupe_send_message_tagged(struct troupe_ctx *ctx, const char *kind,
                                                        const char *id, const char *method,
                                                        const ProtobufCMessage *message,
                                                        uint64_t delay_ms, uint64_t tag);

struct troupe_room {
    size_t sends;
    size_t send_bytes; /* of these sends together; counts kind, ID, method and payload */
    size_t reminders;
};

/* Returns how many more sends and reminders this callback can certainly create. More may fit. */
TROUPE_API struct troupe_room troupe_room_left(const struct troupe_ctx *ctx);

/* ---- topics and views (docs/guides/events.md) ---- */

/* A topic name is 1 to 255 bytes of UTF-8. Each entity has its own topic, KIND:ID, such as
 * venue:42. Subscribers receive events in order, or a gap notification. Events without subscribers
 * are discarded at no cost.
 *
 * Like replies, events and views are released once the change reaches its required ack level. If
 * the change is lost before then, they are discarded. */
enum {
    TROUPE_EVENT_BYTES_MAX = 64 << 10,
    TROUPE_VIEW_BYTES_MAX = 64 << 10,
    TROUPE_SUBSCRIPTIONS_MAX = 100, /* per entity */
};

/* Publishes a copy of an event of up to 64 KiB. A NULL topic means the entity's own. Errors:
 *
 * - TROUPE_EINVAL: invalid topic name, an event that could pass for a task's output, or called in
 *   save, stop, or start after a move;
 * - TROUPE_ELIMIT: the event is too large, the callback has already sent 10,000 messages and
 *   events, or topic is NULL and KIND:ID exceeds 255 bytes;
 * - TROUPE_ENOMEM. */
TROUPE_RESULT TROUPE_API int troupe_publish(struct troupe_ctx *ctx, const char *topic,
                                            struct troupe_bytes payload);
/* Like troupe_publish, with a protobuf message. */
TROUPE_RESULT TROUPE_API int troupe_publish_message(struct troupe_ctx *ctx, const char *topic,
                                                    const ProtobufCMessage *message);

/* Delivers a topic's events to `info` as TROUPE_INFO_EVENT. Subscribing is idempotent and prevents
 * idle unloading. The subscription ends when the entity stops, crashes or moves, so resubscribe in
 * `start`; the next event then reports a possible gap. After an entity or node crash, `start` runs
 * only on the next call. Use troupe_send when delivery matters.
 *
 * Errors: TROUPE_EINVAL (as for troupe_publish), TROUPE_ELIMIT (100 topics), TROUPE_ENOMEM. */
TROUPE_RESULT TROUPE_API int troupe_subscribe(struct troupe_ctx *ctx, const char *topic);
/* Unsubscribes from a topic. */
TROUPE_API void troupe_unsubscribe(struct troupe_ctx *ctx, const char *topic);

/* Sets the entity's view to a copy of up to 64 KiB. Clients read it through $view without running a
 * handler, and new subscribers receive it first. The last view set in a callback applies, and must
 * reflect all events that the callback published. Views are not saved, so also set the view in
 * `start`. A larger view does not fail the callback: the node logs an error, and readers and
 * watchers get INTERNAL until the next view is set. Errors: TROUPE_EINVAL (not allowed in this
 * callback), TROUPE_ENOMEM. */
TROUPE_RESULT TROUPE_API int troupe_view_set(struct troupe_ctx *ctx, struct troupe_bytes view);
/* Like troupe_view_set, with a protobuf message. */
TROUPE_RESULT TROUPE_API int troupe_view_set_message(struct troupe_ctx *ctx,
                                                     const ProtobufCMessage *message);

/* ---- tasks ---- */

/* Starts a task that a worker declares (docs/guides/tasks.md). Like a reminder, the task is saved
 * in this callback's commit. Its outcome reaches `info` exactly once, as TROUPE_INFO_TASK. The task
 * gets `input` as JSON (NULL = null). Tasks of one name need different labels (NULL = "").
 *
 * Errors, which change nothing: TROUPE_EINVAL (invalid name, label over 255 bytes, not allowed in
 * this callback), TROUPE_EBUSY (the name and label are in use), TROUPE_ELIMIT (input over 256 KiB,
 * or the backlog is full), TROUPE_ENOMEM. */
TROUPE_RESULT TROUPE_API int troupe_task_start(struct troupe_ctx *ctx, const char *task,
                                               const char *label, const ProtobufCMessage *input);
/* Cancels the task, if it exists, and frees its name and label. TROUPE_INFO_TASK still arrives,
 * with TROUPE_CANCELLED unless the task had already ended. */
TROUPE_API void troupe_task_cancel(struct troupe_ctx *ctx, const char *task, const char *label);
/* Converts a task's result to a message that is freed when the callback returns. Returns NULL if
 * the task did not succeed or its result does not fit the type. */
TROUPE_API void *troupe_task_result(struct troupe_ctx *ctx, const struct troupe_info *info,
                                    const ProtobufCMessageDescriptor *descriptor);

/* ---- tables and logs (docs/guides/collections.md) ---- */

/* A collection's entries are saved atomically with the state, but need not fit in memory. A table's
 * keys are up to 512 bytes of UTF-8, ordered bytewise. A log's keys are sequence numbers from 1.
 *
 * A callback that writes is treated as returning at least TROUPE_DIRTY. The exception is one that
 * uses troupe_fail and returns TROUPE_UNCHANGED: its writes are discarded. Only `info` and methods
 * without TROUPE_METHOD_READ may write.
 *
 * Errors of writes, which change nothing: TROUPE_EINVAL (undeclared name, invalid key, a value of
 * another type, not allowed in this callback), TROUPE_ELIMIT (key over 512 bytes, value over 1 MiB,
 * or 8 MiB of unsaved changes), TROUPE_ENOMEM. */

/* Sets the entry with this key to a copy of the value. */
TROUPE_RESULT TROUPE_API int troupe_entry_put(struct troupe_ctx *ctx, const char *name,
                                              struct troupe_bytes key, struct troupe_bytes value);
/* Like troupe_entry_put, with a protobuf message. */
TROUPE_RESULT TROUPE_API int troupe_entry_put_message(struct troupe_ctx *ctx, const char *name,
                                                      struct troupe_bytes key,
                                                      const ProtobufCMessage *message);
/* Appends a copy of the value to a log. Sets *seq to its sequence number, unless seq is NULL. */
TROUPE_RESULT TROUPE_API int troupe_entry_append(struct troupe_ctx *ctx, const char *name,
                                                 struct troupe_bytes value, uint64_t *seq);
/* Like troupe_entry_append, with a protobuf message. */
TROUPE_RESULT TROUPE_API int troupe_entry_append_message(struct troupe_ctx *ctx, const char *name,
                                                         const ProtobufCMessage *message,
                                                         uint64_t *seq);
/* Deletes the entry with this key, if it exists. */
TROUPE_RESULT TROUPE_API int troupe_entry_delete(struct troupe_ctx *ctx, const char *name,
                                                 struct troupe_bytes key);
/* Deletes a log's entries with sequence numbers below `before`. */
TROUPE_RESULT TROUPE_API int troupe_entries_trim(struct troupe_ctx *ctx, const char *name,
                                                 uint64_t before);
/* Deletes all entries. A log keeps counting. Also removes a collection that is no longer declared.
 */
TROUPE_RESULT TROUPE_API int troupe_entries_clear(struct troupe_ctx *ctx, const char *name);
/* Returns the sequence number that the log's next entry will get. */
TROUPE_API uint64_t troupe_entries_next(const struct troupe_ctx *ctx, const char *name);
/* Returns the key of a log's entry, valid until the callback returns. */
TROUPE_API struct troupe_bytes troupe_seq_key(struct troupe_ctx *ctx, uint64_t seq);

struct troupe_range {
    struct troupe_bytes after, before; /* exclusive bounds; NULL data: no bound */
    uint32_t limit;                    /* 1 to 1,000 entries */
    bool reverse;                      /* begin with the last key */
};

/* Reads a range, and delivers it to `info` as TROUPE_INFO_ENTRIES with this tag. Other callbacks
 * may run first; the result includes their writes. The status is UNAVAILABLE if the store is needed
 * and does not answer. The result is dropped if this entity stops or crashes first.
 *
 * Errors: TROUPE_EINVAL (undeclared name, invalid bound, not allowed in this callback),
 * TROUPE_ELIMIT (limit over 1,000, or 65,536 reads in progress on the node), TROUPE_ENOMEM. */
TROUPE_RESULT TROUPE_API int troupe_entries_read(struct troupe_ctx *ctx, const char *name,
                                                 const struct troupe_range *range, uint64_t tag);
/* Like troupe_entries_read, for one key. The result has one entry or none. */
TROUPE_RESULT TROUPE_API int troupe_entry_get(struct troupe_ctx *ctx, const char *name,
                                              struct troupe_bytes key, uint64_t tag);

/* ---- environment ---- */

/* Returns the time of the current callback, in Unix ms. Kinds must use no other clock. */
TROUPE_API uint64_t troupe_now_ms(const struct troupe_ctx *ctx);
/* Returns a pseudo-random number that is reproducible in simulations. Kinds must use no other
 * source of randomness. */
TROUPE_API uint64_t troupe_random(struct troupe_ctx *ctx);
/* Returns the entity's ID. */
TROUPE_API struct troupe_bytes troupe_self_id(const struct troupe_ctx *ctx);
/* Returns the entity's ID as a string, valid until the callback returns. */
TROUPE_API const char *troupe_self_id_text(struct troupe_ctx *ctx);
/* Returns the version in which this kind's states are currently written: state_version, or an older
 * one while some nodes require it. Reject changes that the older format cannot represent with
 * UNAVAILABLE, because the next save would lose them. */
TROUPE_API uint32_t troupe_state_version(const struct troupe_ctx *ctx);

enum troupe_log_level { TROUPE_LOG_DEBUG, TROUPE_LOG_INFO, TROUPE_LOG_WARN, TROUPE_LOG_ERROR };
/* Writes a printf-style message to the node's log. */
TROUPE_API void troupe_log(struct troupe_ctx *ctx, enum troupe_log_level level, const char *format,
                           ...) __attribute__((format(printf, 3, 4)));

/* Records why the entity crashes, for the log and the caller, and returns TROUPE_CRASH. */
TROUPE_API enum troupe_outcome troupe_crash(struct troupe_ctx *ctx, const char *format, ...)
    __attribute__((format(printf, 2, 3)));
/* Asserts an invariant in a handler. A failure crashes only this entity. */
#define TROUPE_ENSURE(ctx, cond)                                                                   \
    do {                                                                                           \
        if (!(cond))                                                                               \
            return troupe_crash(ctx, "%s (%s:%d)", #cond, __FILE__, __LINE__);                     \
    } while (0)

#ifdef __cplusplus
}
#endif

#endif
