/* Test kinds in virtual time.
 *
 * Kinds run on a real node with an in-memory store, so loading, commits, request IDs, timers,
 * restarts and moves work as in production. The test controls time, and the same seed reproduces
 * the same run. Link with -ltroupe-test. See docs/reference/c-testing.md.
 *
 *     struct world *w = world_open(troupe_plugin());
 *     assert(world_call(w, "counter/7", "incr", NULL) == TROUPE_OK);
 *     const Counter__Value *reply = world_reply(w);
 *     assert(reply->value == 1 && w->outcome == TROUPE_DIRTY);
 *     world_close(w);
 *
 * The world automatically reports these bugs to world.on_mistake:
 *
 * - a handler changes the saved state despite TROUPE_UNCHANGED or TROUPE_METHOD_READ;
 * - a callback changes the state and then fails, despite TROUPE_METHOD_CHECKS_FIRST or
 *   info_checks_first;
 * - saving, loading and saving a state again produces different bytes;
 * - an entity sends to an unknown kind or method;
 * - a timer or reply arrives for a kind without `info`;
 * - a callback ignores an error from a function in troupe/entity.h.
 *
 * Payloads and requests are allocated separately and freed when the callback returns, so
 * AddressSanitizer detects retained pointers.
 *
 * The world is single-threaded and works with any test framework. Invalid use, such as calling an
 * unknown method, terminates the program with a message.
 *
 * Entities are named "kind/id". Unless stated otherwise, returned pointers are valid until the next
 * function that runs entities. */
#ifndef TROUPE_TEST_H
#define TROUPE_TEST_H

#include "troupe/entity.h"

#ifdef __cplusplus
extern "C" {
#endif

struct world_private;

struct world {
    /* ---- result of the last call; read-only ---- */

    enum troupe_status status;
    const char *text;            /* the error message, or "" if the status is OK */
    struct troupe_bytes payload; /* the reply payload */
    enum troupe_ack ack;         /* the ack level reached */
    /* The handler's enum troupe_outcome, or WORLD_NOT_RUN if the node replied without running
     * it. */
    int outcome;

    /* ---- settings; may be changed at any time ---- */

    uint32_t timeout_ms; /* call timeout in virtual time; default: 5,000 */
    /* Tries each operation that runs entities in a child process first. If the child dies or
     * exceeds child_ms of real time (default: 2,000), the operation is skipped, the status is
     * INTERNAL, and `text` names the failure and the entity. Adds about 1 ms per operation. */
    bool in_child;
    uint32_t child_ms;
    /* Called when a bug is detected in a kind. If NULL, the world prints it and aborts. The
     * callback may longjmp, as cmocka's fail_msg does; the world remains usable. */
    void (*on_mistake)(struct world *w, const char *text);
    void *data; /* user data */

    struct world_private *p;

    struct troupe_cause cause; /* the fields of the last call's error; read-only */
};

enum { WORLD_NOT_RUN = -2 };

/* Creates an empty world with one node that runs the plugin's kinds. */
TROUPE_API struct world *world_open(const struct troupe_plugin *plugin);
/* Like world_open, with a random seed instead of the default of 1. */
TROUPE_API struct world *world_open_seeded(const struct troupe_plugin *plugin, uint64_t seed);
/* Closes the world and frees its memory. */
TROUPE_API void world_close(struct world *w);

/* Builds a plugin from kinds: world_open(WORLD_KINDS(&stock_kind, &bank_kind)). C only. */
#define WORLD_KINDS(...)                                                                           \
    (&(const struct troupe_plugin){                                                                \
        TROUPE_ENTITY_ABI, "test", "1", (const struct troupe_kind *const[]){__VA_ARGS__},          \
        sizeof((const struct troupe_kind *const[]){__VA_ARGS__}) / sizeof(struct troupe_kind *)})

/* ---- calls ---- */

/* Calls a method, advances time until the reply arrives, and returns its status. `request` is a
 * message of the method's type (&incr or &incr.base), or NULL for an empty payload. Each call has a
 * new request ID. */
TROUPE_API enum troupe_status world_call(struct world *w, const char *entity, const char *method,
                                         const void *request);
/* Like world_call, with a raw payload. */
TROUPE_API enum troupe_status world_call_bytes(struct world *w, const char *entity,
                                               const char *method, struct troupe_bytes payload);
/* Like world_call, with JSON: world_call_json(w, "counter/7", "incr", "{\"by\": 41}") */
TROUPE_API enum troupe_status world_call_json(struct world *w, const char *entity,
                                              const char *method, const char *json);
/* Sets the caller of later calls to a user authenticated by JWT. NULL restores the anonymous
 * default. Policies apply, but no ACL. Retries keep their original caller. */
TROUPE_API void world_as(struct world *w, const char *name);
/* Like world_as, with a full identity, which is copied:
 *
 *     world_as_caller(w, &(struct troupe_caller){.name = "ann", .claims = "{\"shop\": \"7\"}"});
 *
 * NULL strings are treated as empty. A proof of 0 means TROUPE_PROOF_JWT, or
 * TROUPE_PROOF_IMPERSONATED if `through` is set. With `on_behalf`, calls come from an entity and
 * may reach internal methods; the name is then optional. */
TROUPE_API void world_as_caller(struct world *w, const struct troupe_caller *caller);
/* Like world_as, but calls, transactions and views bypass policies until another caller is set. Use
 * it to set up a state. The name may be NULL. */
TROUPE_API void world_as_trusted(struct world *w, const char *name);
/* Retries the last call with the same request ID, as a client does after a lost reply. */
TROUPE_API enum troupe_status world_retry(struct world *w);

/* Returns the last reply as a message of the method's type, or NULL if the status is not OK or the
 * reply is not such a message. */
TROUPE_API const void *world_reply(struct world *w);
/* Returns the last reply as one line of JSON, omitting fields with default values. */
TROUPE_API const char *world_reply_json(struct world *w);

/* Starts a call without waiting, and returns its number for world_wait. If the node exits first,
 * the call is retried with the same request ID. */
TROUPE_API uint64_t world_begin(struct world *w, const char *entity, const char *method,
                                const void *request);
/* Returns whether a call started by world_begin has a reply. */
TROUPE_API bool world_is_answered(struct world *w, uint64_t call);
/* Waits for a call's reply and makes it the last result. Use it only once per call. */
TROUPE_API enum troupe_status world_wait(struct world *w, uint64_t call);

/* ---- transactions ---- */

/* A call in a client's transaction. Set at most one of `request`, `json` and `payload`. */
struct world_step {
    const char *entity, *method; /* the method may be "$get" */
    const void *request;         /* as for world_call */
    const char *json;            /* as for world_call_json */
    struct troupe_bytes payload; /* as for world_call_bytes */
};

/* Like world_call, but runs n calls as one transaction, as a client does:
 *
 *     const struct world_step steps[] = {{.entity = "bank/ann", .method = "take", .request = &r},
 *                                        {.entity = "bank/bob", .method = "add", .request = &r}};
 *     assert(world_transaction(w, steps, 2) == TROUPE_OK); */
TROUPE_API enum troupe_status world_transaction(struct world *w, const struct world_step *steps,
                                                size_t n);
/* Like world_reply, for step i of the last call. Returns NULL if there is no such step. */
TROUPE_API const void *world_step_reply(struct world *w, size_t i);
/* Like world_step_reply, but returns the bytes. */
TROUPE_API struct troupe_bytes world_step_reply_bytes(struct world *w, size_t i);

/* An entity whose callback has succeeded in a transaction, whatever became of the transaction. */
struct world_participant {
    const char *entity;
    const char *method; /* "" for a reminder */
    bool failed;        /* world_fail_participant has made it fail */
};

/* Returns participant i since world_forget or world_fail_participant, or NULL if i is out of range.
 * Each entity is listed once, in the order in which they first took part. */
TROUPE_API const struct world_participant *world_participant(struct world *w, size_t i);

enum world_failure {
    WORLD_REFUSES, /* the caller gets FAILED_PRECONDITION */
    WORLD_CRASHES, /* the caller gets INTERNAL, and the entity loses its unsaved changes */
};

/* Clears the list of participants, and makes its next n-th element (from 1) fail once, after its
 * callback has succeeded. The node then rolls back the transaction. n = 0 cancels the fault. To
 * fail each participant in turn, raise n until world_participant(w, n - 1) stays NULL. */
TROUPE_API void world_fail_participant(struct world *w, size_t n, enum world_failure how);

/* ---- time ---- */

/* Advances time. Timers fire, messages arrive (within a few ms), states are saved, and idle
 * entities stop. */
TROUPE_API void world_advance(struct world *w, uint64_t ms);
/* Returns the virtual time in Unix ms, like troupe_now_ms. */
TROUPE_API uint64_t world_now_ms(const struct world *w);

/* ---- inspecting entities ---- */

/* Returns the state as it would be saved now, as a message of the kind's type, or NULL if the
 * entity does not exist. Loads the entity if necessary. */
TROUPE_API const void *world_state(struct world *w, const char *entity);
/* Like world_state, but returns JSON. */
TROUPE_API const char *world_state_json(struct world *w, const char *entity);
/* Like world_state, but returns the serialized bytes. */
TROUPE_API struct troupe_bytes world_state_bytes(struct world *w, const char *entity);
/* Returns all entries of a table or log as one JSON object, in order of key or sequence number.
 * Values without a declared type are base64. Loads the entity if necessary. */
TROUPE_API const char *world_entries_json(struct world *w, const char *entity,
                                          const char *collection);
/* Returns whether the entity is in memory. */
TROUPE_API bool world_is_running(struct world *w, const char *entity);
/* Returns the state's heap bytes as estimated by the kind's `memory`, or 0 if not loaded. */
TROUPE_API size_t world_memory(struct world *w, const char *entity);

struct world_timer {
    uint64_t tag;
    const char *name; /* "" for a tagged timer */
    uint64_t due_ms;  /* from now */
};

/* Returns the entity's timer i, earliest first, or NULL if i is out of range. */
TROUPE_API const struct world_timer *world_timer(struct world *w, const char *entity, size_t i);

struct world_reminder {
    const char *name;
    uint64_t due_ms, period_ms; /* as passed to troupe_remind; due_ms is Unix time */
    struct troupe_bytes payload;
    uint32_t attempts;        /* attempts that have crashed */
    bool is_parked;           /* parked after too many attempts */
    const char *on_behalf_of; /* the caller's name; "" if anonymous */
    const char *cron, *zone;  /* the calendar schedule; "" for other reminders */
};

/* Returns the entity's reminder i, earliest first, or NULL if i is out of range. Loads the entity
 * if necessary. */
TROUPE_API const struct world_reminder *world_reminder(struct world *w, const char *entity,
                                                       size_t i);

/* A callback that has run. */
struct world_run {
    const char *entity;
    const char
        *what;   /* the method, or "(timer)", "(reply)", "(reminder)", "(not sent)", "(start)" */
    int outcome; /* enum troupe_outcome, or the return value of start */
    uint64_t ns; /* how long it took, in real time */
    /* The number of allocations. Always 0 unless built with AddressSanitizer. */
    uint64_t allocations;
};

/* Returns the entity's last callback, or NULL if none has run. */
TROUPE_API const struct world_run *world_last(struct world *w, const char *entity);
/* Returns the slowest callback since world_forget. */
TROUPE_API const struct world_run *world_slowest(struct world *w);

/* ---- inspecting messages between entities ---- */

struct world_message {
    const char *from, *to; /* entities */
    const char *method;    /* "" for a reply */
    bool is_call, is_reply;
    bool is_durable;             /* sent by troupe_send, or a reply to such a message */
    enum troupe_status status;   /* for replies */
    struct troupe_bytes payload; /* the payload, or the error message of a failed reply */
    const void *message;         /* the payload as the method's request or response; or NULL */
    const char *on_behalf_of;    /* the caller's name; "" if anonymous or for a reply */
};

/* Returns message i of those sent since world_forget, or NULL if i is out of range. A message is
 * sent once its sender's durable changes are committed. */
TROUPE_API const struct world_message *world_sent(struct world *w, size_t i);

/* A troupe_send message that the sender still considers pending. */
struct world_unsent {
    const char *to, *method;
    struct troupe_bytes payload;
    const void *message;       /* the payload as the method's request; or NULL */
    uint32_t attempts;         /* attempts that returned an error */
    enum troupe_status status; /* the status of the last failed attempt */
    bool is_parked;            /* no longer retried automatically */
    const char *on_behalf_of;  /* the caller's name; "" if anonymous */
};

/* Returns the entity's pending message i, in order, or NULL if i is out of range. Loads the entity
 * if necessary. */
TROUPE_API const struct world_unsent *world_unsent(struct world *w, const char *entity, size_t i);

/* ---- inspecting topics ---- */

struct world_event {
    const char *from;  /* the entity that has published it */
    const char *topic; /* "counter:7" is the entity's own */
    struct troupe_bytes payload;
    /* On an entity's topic, the payload unpacked as the kind's `events` type. Otherwise NULL. */
    const void *message;
};

/* Returns event i of those published since world_forget, with or without subscribers, or NULL if i
 * is out of range. An event is published once its entity's durable changes are committed. */
TROUPE_API const struct world_event *world_published(struct world *w, size_t i);
/* Publishes an event as a trusted client would. Subscribed entities receive it a few ms later. */
TROUPE_API void world_publish(struct world *w, const char *topic, struct troupe_bytes payload);

/* Returns the entity's view as a message of the kind's view type, or NULL if it has none.
 * Under a policy, this is a call by the current caller: a denial returns NULL and sets `status`. */
TROUPE_API const void *world_view(struct world *w, const char *entity);
/* Like world_view, but returns the serialized bytes. */
TROUPE_API struct troupe_bytes world_view_bytes(struct world *w, const char *entity);

/* ---- watchers ---- */

/* Opens a connection on which the user watches the entity, and waits until the entity knows. The
 * connection is reopened after restarts and moves. A user can have several. If the current caller
 * has the user's name, its claims apply. */
TROUPE_API void world_watch(struct world *w, const char *entity, const char *user);
/* Closes one such connection. The entity learns of it about 5 s after the user's last one closes.
 * Returns false if the user is not watching. */
TROUPE_API bool world_unwatch(struct world *w, const char *entity, const char *user);
/* Returns TROUPE_PERMISSION_DENIED if a policy has refused or ended the user's latest watch of the
 * entity, and otherwise TROUPE_OK. A watch ends within 5 s of a revocation. */
TROUPE_API enum troupe_status world_watch_status(struct world *w, const char *entity,
                                                 const char *user);

/* ---- queries ---- */

/* Queries an index as the current caller. `name` is KIND/INDEX or KIND/INDEX/EQ, such as
 * "gig/by_city/berlin". `options` is a JSON object, such as {"limit": 20}, or NULL. Returns the
 * page as JSON, valid until entities run again. After NULL, w->status and w->text have the error.
 */
TROUPE_API const char *world_query(struct world *w, const char *name, const char *options);
/* Opens a live query with the same arguments, and waits for its first page. Returns its number. */
TROUPE_API uint64_t world_watch_query(struct world *w, const char *name, const char *options);
/* Returns the latest page of a live query, like world_query. A change arrives within 500 ms, and a
 * revocation within 5 s: use world_advance. */
TROUPE_API const char *world_live_page(struct world *w, uint64_t number);
/* Closes a live query. */
TROUPE_API void world_unwatch_query(struct world *w, uint64_t number);

/* ---- tasks ----
 * The test acts as the worker. Every task has 5 attempts and a timeout of 10 minutes. */

struct world_task {
    const char *name, *label, *key;
    const char *phase;         /* "queued", "running", "backoff", "finished" or "parked" */
    uint32_t attempt;          /* the number of the latest attempt */
    const char *input;         /* JSON */
    const char *output;        /* the items emitted so far, as a JSON array */
    enum troupe_status status; /* the status of the last failure, or TROUPE_OK */
    const char *error;         /* the message of the last failure, or "" */
    const char *on_behalf_of;  /* the caller's name; "" if anonymous */
};

/* Returns the entity's task i, or NULL if i is out of range. Loads the entity if necessary. */
TROUPE_API const struct world_task *world_task(struct world *w, const char *entity, size_t i);
/* Ends the first running attempt with this task name and label, and delivers the outcome. NULL
 * matches any name or label. The result is JSON, or NULL for null. Returns false if no such attempt
 * is running. */
TROUPE_API bool world_task_finish(struct world *w, const char *entity, const char *task,
                                  const char *label, const char *json);
/* Like world_task_finish, but the attempt fails. If the status allows a retry, as TROUPE_INTERNAL
 * does, advance time past the backoff to start it. */
TROUPE_API bool world_task_fail(struct world *w, const char *entity, const char *task,
                                const char *label, enum troupe_status status, const char *text);
/* Like world_task_fail, but the attempt is lost, as if its worker had died. */
TROUPE_API bool world_task_lose(struct world *w, const char *entity, const char *task,
                                const char *label);
/* Like world_task_finish, but the attempt emits an output item and continues. */
TROUPE_API bool world_task_emit(struct world *w, const char *entity, const char *task,
                                const char *label, const char *json);

/* ---- inspecting the log ---- */

/* Returns whether `part` occurs in a node warning or error, or in any entity log line. */
TROUPE_API bool world_logged(struct world *w, const char *part);
/* Clears the recorded messages, events, participants, log and slowest callback. */
TROUPE_API void world_forget(struct world *w);

/* ---- fault injection ----
 * `to` selects recipients: an entity ("venue/42"), a kind ("venue"), or all (NULL). A reply's
 * recipient is the calling entity. If several rules match, the oldest applies. */

/* Drops the next n messages. */
TROUPE_API void world_lose(struct world *w, const char *to, size_t n);
/* Delays the next n messages by `ms`. */
TROUPE_API void world_delay(struct world *w, const char *to, size_t n, uint64_t ms);
/* Fails the next n calls between entities with this status and text, without delivering them. */
TROUPE_API void world_refuse(struct world *w, const char *to, size_t n, enum troupe_status status,
                             const char *text);
/* Makes the next n uses of troupe_cast, troupe_call, troupe_send or troupe_also return this error.
 */
TROUPE_API void world_fail_sends(struct world *w, const char *to, size_t n, int error);

/* Fails the next n commits, including those of transactions. The node reacts as usual. */
TROUPE_API void world_fail_commits(struct world *w, size_t n);
/* Makes every later commit take `ms`. */
TROUPE_API void world_delay_commits(struct world *w, uint64_t ms);

/* Crashes the entity, like TROUPE_CRASH. NULL kills and restarts the node. Unsaved changes are
 * lost. */
TROUPE_API void world_crash(struct world *w, const char *entity);
/* Makes the node lose the entity's partition without notice, then reacquire it. Unsaved changes are
 * lost. */
TROUPE_API void world_fence(struct world *w, const char *entity);

/* ---- stopping, moving, other versions ---- */

/* Saves and stops the entity, which restarts on its next use. NULL restarts the whole node. */
TROUPE_API void world_reload(struct world *w, const char *entity);
/* Moves all entities live to a new node, with their memory, timers and pending calls. Tasks keep
 * running. */
TROUPE_API void world_handoff(struct world *w);

/* Adds a second node with this plugin, and moves about half of the entities to it live. While both
 * nodes run, states are written in the older state_version. If a kind cannot write it (save_as),
 * its entities move when the first node leaves. */
TROUPE_API void world_join(struct world *w, const struct troupe_plugin *plugin);
/* Removes the older of two nodes, and moves its entities live to the other. */
TROUPE_API void world_leave(struct world *w);

/* Stores a state as if that state_version had saved it. The entity must be unloaded or have no
 * unsaved changes. */
TROUPE_API void world_put_state(struct world *w, const char *entity, uint32_t state_version,
                                struct troupe_bytes state);

/* ---- imported states ---- */

/* Imports a state like `troupe import --replace`: the entity starts from it and receives
 * TROUPE_INFO_TAKEN. `state` is a message of the kind's type. The status and w->text explain a
 * rejection. world_reply_json returns the outcome, unless it is CREATED. */
TROUPE_API enum troupe_status world_import(struct world *w, const char *entity, const void *state);
/* Like world_import, with the state as JSON. */
TROUPE_API enum troupe_status world_import_json(struct world *w, const char *entity,
                                                const char *json);
/* Like world_import, with the serialized state. */
TROUPE_API enum troupe_status world_import_bytes(struct world *w, const char *entity,
                                                 struct troupe_bytes saved);
/* Simulates a change to the entity's table rows and delivers TROUPE_INFO_REREAD. Pass NULL for
 * deleted rows. The world has no tables, so it saves the state and continues to accept all
 * calls. */
TROUPE_API enum troupe_status world_reread(struct world *w, const char *entity, const void *state);
/* Like world_reread, with the state as JSON. */
TROUPE_API enum troupe_status world_reread_json(struct world *w, const char *entity,
                                                const char *json);

#ifdef __cplusplus
}
#endif

#endif
