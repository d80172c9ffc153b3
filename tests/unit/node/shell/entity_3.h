/* include/troupe/entity.h as it was with interface 3: plug-ins that were built then must go on
 * working. It never changes. */
#ifndef TROUPE_ENTITY_H
#define TROUPE_ENTITY_H

#include <protobuf-c/protobuf-c.h>
#include <stdarg.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "troupe/bytes.h"
#include "troupe/status.h"

#ifdef __cplusplus
extern "C" {
#endif

#define TROUPE_API __attribute__((visibility("default")))

/* The version of this header. A node also loads plug-ins that were compiled against older versions,
 * back to the oldest one, and does not read fields that these plug-ins lack. */
enum { TROUPE_ENTITY_ABI = 3, TROUPE_ENTITY_ABI_OLDEST = 1 };

struct troupe_ctx; /* the call under way; valid until the callback returns */

enum troupe_outcome {
    TROUPE_CRASH = -1,
    TROUPE_UNCHANGED = 0, /* the state is as it was */
    /* The state has changed; it is saved within persist_interval_ms, with others. */
    TROUPE_DIRTY = 1,
    /* The state has changed. The reply waits for the commit, and so does everything else that could
     * reveal the change. */
    TROUPE_DURABLE = 2,
    /* The entity ceases to exist; the reply waits for that commit. The next use starts it as new.
     */
    TROUPE_DELETE = 3,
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
TROUPE_API int troupe_buffer_add_message(struct troupe_buffer *buffer,
                                         const ProtobufCMessage *message);

enum troupe_info_type {
    TROUPE_INFO_TIMER, /* troupe_timer_set has run out: tag */
    TROUPE_INFO_REPLY, /* the answer to troupe_call: tag, status, payload */
};

struct troupe_info {
    enum troupe_info_type type;
    uint64_t tag;
    enum troupe_status status; /* of a reply */
    /* Of a reply: its payload, or its message if the status is not OK. */
    struct troupe_bytes payload;
};

enum troupe_method_flags {
    /* The method never changes anything, so its request ids need not be remembered. */
    TROUPE_METHOD_READ = 1,
    /* The method usually ends TROUPE_DURABLE. The node refuses it at once while the store is away
     * and the queue for the store is full. */
    TROUPE_METHOD_DURABLE = 2,
};

/* A method of a kind. With the descriptors, callers can use JSON; NULL: the payload is opaque
 * bytes.
 */
struct troupe_method {
    const char *name; /* [a-z][a-z0-9_]*, at most 63 */
    const ProtobufCMessageDescriptor *request;
    const ProtobufCMessageDescriptor *response;
    unsigned flags; /* of enum troupe_method_flags */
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
     * very many clients; docs/guides/c-plugins.md tells when. */
    uint32_t request_window_ms;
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
    struct troupe_kind_options options;

    /* Makes the entity's memory from what `save` wrote last. For an entity that was never saved,
     * saved.len is 0 and is_new is true. *state is passed to all other callbacks. Non-zero: the
     * saved state is bad; the entity crashes. */
    int (*start)(struct troupe_ctx *ctx, struct troupe_bytes saved, bool is_new, void **state);
    /* Answers a call; `method` is an index into methods. */
    enum troupe_outcome (*call)(struct troupe_ctx *ctx, void *state, size_t method,
                                struct troupe_bytes payload);
    /* Handles a message without an answer. NULL: casts go to `call`, and the reply is dropped. */
    enum troupe_outcome (*cast)(struct troupe_ctx *ctx, void *state, size_t method,
                                struct troupe_bytes payload);
    /* Handles timers, and replies to troupe_call. NULL if the kind uses neither. */
    enum troupe_outcome (*info)(struct troupe_ctx *ctx, void *state,
                                const struct troupe_info *info);
    /* Writes the whole state, and must not change it. Non-zero: the entity crashes. */
    int (*save)(struct troupe_ctx *ctx, const void *state, struct troupe_buffer *out);
    /* Frees the memory. The node has saved the state before, unless the entity crashed or moved. */
    void (*stop)(struct troupe_ctx *ctx, void *state, enum troupe_stop_reason reason);
    /* About how many bytes of heap the state uses. NULL: the size of the saved state counts. */
    size_t (*memory)(const void *state);

    /* ---- from here on since interface 2; docs/guides/c-plugins.md, "A state that changes" ---- */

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

    /* ---- from here on since interface 3; docs/operations/troubleshooting.md, "Kinds that crash in
     * numbers" ----
     */

    /* What the node does when breaker_entities (0 = 16) different entities of the kind, and 1 % of
     * those in memory, crash within breaker_window_ms (0 = 10,000). */
    enum troupe_escalate escalate;
    uint32_t breaker_entities;
    uint32_t breaker_window_ms;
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

/* Sends a message to another entity, or to this one, on whatever node it is.
 * - The message arrives at most once.
 * - Messages of one entity to another arrive in order while both stay on their nodes and the nodes
 *   reach each other. A message that waits for a moving partition may arrive after a later one.
 * - The message leaves when the sender's changes are as safe as its replies have to be.
 * Errors: TROUPE_EINVAL (no such kind or method, bad id), TROUPE_ELIMIT (more than 10,000 messages
 * in one callback). */
TROUPE_API int troupe_cast(struct troupe_ctx *ctx, const char *kind, struct troupe_bytes id,
                           const char *method, struct troupe_bytes payload);
/* Like troupe_cast, but the answer comes to `info` as TROUPE_INFO_REPLY with this tag; after
 * timeout_ms (1 to 3,600,000) a DEADLINE_EXCEEDED comes in its place. The answer is dropped if this
 * entity stops or crashes in the meantime. */
TROUPE_API int troupe_call(struct troupe_ctx *ctx, const char *kind, struct troupe_bytes id,
                           const char *method, struct troupe_bytes payload, uint32_t timeout_ms,
                           uint64_t tag);
/* Calls info(TROUPE_INFO_TIMER, tag) once, delay_ms from now. Setting the same tag again moves the
 * timer. Timers are in memory, and gone when the entity stops; an entity with a timer is not
 * stopped for being idle. TROUPE_ELIMIT: more than 1,000 timers. */
TROUPE_API int troupe_timer_set(struct troupe_ctx *ctx, uint64_t tag, uint64_t delay_ms);
TROUPE_API void troupe_timer_cancel(struct troupe_ctx *ctx, uint64_t tag);

/* The time of the event under way, in ms since 1970. Use no other clock in a kind. */
TROUPE_API uint64_t troupe_now_ms(const struct troupe_ctx *ctx);
/* A pseudo-random number, the same when a simulation is repeated. Use no other one in a kind. */
TROUPE_API uint64_t troupe_random(struct troupe_ctx *ctx);
TROUPE_API struct troupe_bytes troupe_self_id(const struct troupe_ctx *ctx);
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
