/* libtroupe, an asynchronous cluster client built on nng. See docs/reference/c-client.md.
 *
 * Use troupe_client_call for a single blocking call, and batches for high throughput.
 *
 * A client is a connection pool for one cluster. It starts with one or more addresses, learns
 * entity owners from replies, and then calls them directly. A batch is a set of calls with one
 * deadline, sent as one message per owner. Larger batches are more efficient. Receive results in a
 * callback on a client thread, or block with troupe_batch_send_wait.
 *
 * Retries: a call has a request ID unless TROUPE_CALL_NO_ID is set. With an ID, it takes effect at
 * most once, and is retried until its deadline if the reply is lost or is UNAVAILABLE, ABORTED or
 * UNKNOWN, except for TROUPE_REASON_TIME_LIMIT. So is TROUPE_REASON_BUSY. Without an ID, it is sent
 * once. A lost connection then gives UNAVAILABLE, and the outcome is unknown.
 *
 * Ordering: calls to the same entity in one batch run in order. Concurrent batches are
 * unordered. */
#ifndef TROUPE_CLIENT_H
#define TROUPE_CLIENT_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "troupe/bytes.h"
#include "troupe/error.h"
#include "troupe/status.h"

#ifdef __cplusplus
extern "C" {
#endif

#define TROUPE_CLIENT_API __attribute__((visibility("default")))

struct troupe_client;
struct troupe_batch;

/* Paths of the PEM files and the cluster secret; NULL or "" = none. Provide either the CA,
 * certificate and key, or the secret. Changed files are reloaded before the next connection. See
 * docs/operations/security.md. */
struct troupe_client_tls {
    const char *ca, *certificate, *key;
    const char *secret;
    const char *cluster; /* the required cluster; NULL = any cluster signed by the CA */
};

struct troupe_client_options {
    /* "tcp://host:port", "host:port" or "ipc:///path", separated by commas; tried in turn. NULL =
     * "tcp://127.0.0.1:7700". */
    const char *addresses;
    /* Maximum messages in flight; 0 = 1,024. Further messages are queued. */
    uint32_t in_flight_max;
    /* Maximum queued messages; 0 = 65,536. Further batches fail with TROUPE_ELIMIT. */
    uint32_t queue_max;
    uint32_t timeout_ms; /* default batch timeout; 0 = 5,000 */
    /* The first delay before a retry, doubling with jitter up to 32 times; 0 = 20. */
    uint32_t retry_delay_ms;
    /* Maximum direct connections to owners, in addition to the connection to `addresses`; 0 = 64,
     * at most 255. */
    uint32_t links_max;
    bool no_ring; /* disables direct connections: all calls use `addresses` */
    /* TLS settings for all connections except ipc; NULL = no TLS. Copied. */
    const struct troupe_client_tls *tls;
    /* A file whose first line is the token for nodes with an ACL; NULL = none. Another program may
     * renew it: the file is reloaded every second while calls are made, and when a node rejects the
     * token. Use TLS to protect the token from eavesdroppers. Copied. */
    const char *token_file;
};

/* Creates a client. Connects in the background, so it succeeds even if no node is reachable. Free
 * *client with troupe_client_close. Errors: TROUPE_EINVAL (invalid addresses, TLS files or token
 * file), TROUPE_ENOMEM. */
TROUPE_CLIENT_API int troupe_client_open(struct troupe_client **client,
                                         const struct troupe_client_options *options, char *errmsg,
                                         size_t errmsg_bytes);
/* Completes pending calls with CANCELLED, waits for their callbacks, and frees the client. Accepts
 * NULL. Must not be called from a callback. */
TROUPE_CLIENT_API void troupe_client_close(struct troupe_client *client);
/* Impersonates a user in all calls and watches. Call it before the first call or watch. See
 * troupe_batch_set_user. */
TROUPE_CLIENT_API int troupe_client_set_user(struct troupe_client *client, const char *user);

enum troupe_call_flags {
    TROUPE_CALL_NO_ID = 1, /* no request ID: never retried, and cheaper for the entity */
    TROUPE_CALL_JSON = 2,  /* payload and reply are JSON text */
};

struct troupe_call_result {
    enum troupe_status status;
    enum troupe_ack ack;
    bool answered; /* true if the status came from a node, false if from the client */
    uint64_t version;
    struct troupe_bytes payload; /* valid until the callback returns / the batch is freed */
    struct troupe_bytes message; /* the error message; with OK, a warning or empty */
    /* The entity's owner, if another node forwarded the call or rejected it with UNAVAILABLE.
     * Otherwise empty. */
    struct troupe_bytes owner_node, owner_address;
    struct troupe_cause cause; /* of an error that a node has answered; valid as `payload` is */
};

/* ---- blocking calls ---- */

/* Forward declarations from protobuf-c. Generated message headers include the definitions. */
struct ProtobufCMessage;
struct ProtobufCMessageDescriptor;

/* The result of a call. Needs no initialization. */
struct troupe_answer {
    enum troupe_status status;
    /* The error message, truncated to fit. With OK: empty, or a warning, such as "rows refused: …"
     * if the state is saved but a mapped SQL table has rejected its rows. */
    char message[512];
    bool answered; /* true if the status came from a node, false if from the client */

    /* Valid after OK, until troupe_answer_free: */

    void *reply;                 /* the unpacked reply; NULL if no type was given */
    struct troupe_bytes payload; /* the raw reply */
    enum troupe_ack ack;
    uint64_t version;

    struct troupe_batch *batch; /* private: owns the reply */
};

/* Calls kind/id and blocks until the reply arrives or the client's timeout expires. The call has a
 * request ID, so it is retried if the reply is lost and takes effect at most once. Thread-safe.
 * Must not be called from a callback.
 *
 * - request: the message, such as `&book.base`, or NULL for an empty message.
 * - reply: the descriptor of the reply type. If NULL, answer->reply is NULL and the bytes are in
 *   answer->payload.
 * - answer: may be NULL if you need only the status.
 *
 * Returns the status. After OK, call troupe_answer_free; do not free individual members. After an
 * error there is nothing to free. answer->message also explains client-side errors, such as
 * INTERNAL for a reply that cannot be unpacked. */
TROUPE_CLIENT_API enum troupe_status
troupe_client_call(struct troupe_client *client, const char *kind, const char *id,
                   const char *method, const struct ProtobufCMessage *request,
                   const struct ProtobufCMessageDescriptor *reply, struct troupe_answer *answer);

/* A call with all its options. Zero fields use their defaults. */
struct troupe_request {
    const char *kind, *id, *method;
    const struct ProtobufCMessage *request;         /* the request message, or NULL */
    struct troupe_bytes payload;                    /* sent if `request` is NULL */
    const struct ProtobufCMessageDescriptor *reply; /* the reply type; NULL with TROUPE_CALL_JSON */
    enum troupe_ack ack;                            /* the minimum ack level */
    unsigned flags;                                 /* enum troupe_call_flags */
    uint32_t timeout_ms;                            /* 0 = the client's timeout */
};

/* Like troupe_client_call, with the options of struct troupe_request. */
TROUPE_CLIENT_API enum troupe_status troupe_client_request(struct troupe_client *client,
                                                           const struct troupe_request *request,
                                                           struct troupe_answer *answer);

/* The fields of a failed call. Needs no initialization and no cleanup. Do not copy it, because
 * `cause` points into `storage`. */
struct troupe_failure {
    struct troupe_cause cause;
    uint8_t storage[4096];
};

/* Like troupe_client_request, with an idempotency key (see troupe_batch_set_key), and with the
 * fields of an error. `key` and `failure` may each be NULL. */
TROUPE_CLIENT_API enum troupe_status
troupe_client_request_with(struct troupe_client *client, const struct troupe_request *request,
                           const char *key, struct troupe_answer *answer,
                           struct troupe_failure *failure);

/* Frees the reply. Safe if there is no reply or it was already freed. */
TROUPE_CLIENT_API void troupe_answer_free(struct troupe_answer *answer);

/* ---- batches ---- */

/* Creates a batch. Add calls, send it and read the results, then free or reset it. Batches are not
 * thread-safe. The client owns the batch from the send until the callback. */
TROUPE_CLIENT_API struct troupe_batch *troupe_batch_new(struct troupe_client *client);
/* Frees a batch and its results. */
TROUPE_CLIENT_API void troupe_batch_free(struct troupe_batch *batch);
/* Empties the batch for the next use, and keeps its memory. */
TROUPE_CLIENT_API void troupe_batch_reset(struct troupe_batch *batch);
/* Impersonates a user in the batch's calls, with that user's permissions. The name is copied and
 * survives a reset. NULL uses the client's identity. Requires the `impersonate` role
 * (docs/guides/authentication.md). Returns TROUPE_EINVAL unless the name has 1 to 255 bytes; the
 * batch then cannot be sent until another name is set. */
TROUPE_CLIENT_API int troupe_batch_set_user(struct troupe_batch *batch, const char *user);
/* Gives the batch's only call, or the transaction, an idempotency key. A call with the same key,
 * entity and method then takes effect once, whichever client repeats it (docs/guarantees.md). The
 * key is copied; NULL or a reset removes it. Returns TROUPE_EINVAL unless the key has 1 to 255
 * bytes. Sending returns TROUPE_EINVAL after that, with several calls, or with TROUPE_CALL_NO_ID.
 */
TROUPE_CLIENT_API int troupe_batch_set_key(struct troupe_batch *batch, const char *key);
/* Adds a call, and copies all arguments. Errors: TROUPE_ELIMIT (more than 4,096 calls),
 * TROUPE_EINVAL (kind, id or method is too long). */
TROUPE_CLIENT_API int troupe_batch_add(struct troupe_batch *batch, struct troupe_bytes kind,
                                       struct troupe_bytes id, struct troupe_bytes method,
                                       struct troupe_bytes payload, enum troupe_ack ack,
                                       unsigned flags);
/* Returns the number of calls in the batch. */
TROUPE_CLIENT_API size_t troupe_batch_count(const struct troupe_batch *batch);
/* Returns the result of call i in a completed batch. */
TROUPE_CLIENT_API const struct troupe_call_result *
troupe_batch_result(const struct troupe_batch *batch, size_t i);

typedef void (*troupe_batch_cb)(struct troupe_batch *batch, void *data);
/* Sends the batch. The callback runs exactly once, at most 100 ms after the deadline, with a result
 * for every call. timeout_ms 0 uses the client's default. The callback does not run after an error:
 * TROUPE_EINVAL (no calls, or an invalid user or key), TROUPE_ELIMIT (queue_max reached, or message
 * too large), TROUPE_ECLOSED. */
TROUPE_CLIENT_API int troupe_batch_send(struct troupe_batch *batch, uint32_t timeout_ms,
                                        troupe_batch_cb callback, void *data);
/* Like troupe_batch_send, but blocks until the batch completes. Must not be called from a
 * callback. */
TROUPE_CLIENT_API int troupe_batch_send_wait(struct troupe_batch *batch, uint32_t timeout_ms);

/* ---- transactions ---- */

/* Creates a batch whose calls are one transaction: either all take effect durably, or none does.
 * Fill, send, reset and free it like any batch; it remains a transaction after a reset. Returns
 * NULL without memory.
 *
 * - It takes up to 16 calls, each to a different entity. If troupe_batch_add fails, sending returns
 *   TROUPE_EINVAL until the batch is reset, so an incomplete transaction never runs.
 * - All results have the same status and message. With OK, each has its own payload. `version` is
 *   set only in the first result.
 * - It has one request ID and is retried as a whole, unless all calls have TROUPE_CALL_NO_ID. */
TROUPE_CLIENT_API struct troupe_batch *troupe_transaction_new(struct troupe_client *client);
/* Returns the "KIND/ID" of the entity that refused a transaction, given the message of a failed
 * call. The result points into the message. Prefer troupe_cause.refused_by, which an application's
 * own message cannot imitate. */
TROUPE_CLIENT_API struct troupe_bytes troupe_transaction_refused_by(struct troupe_bytes message);

/* ---- topics (docs/reference/c-client.md) ---- */

/* A topic subscription. Events reach the callback in order, one at a time, until the watch is
 * closed. The client resumes automatically after lost connections and node shutdowns. All watches
 * on a node share one request, so additional watches are cheap. */
struct troupe_watch;

enum troupe_news_type {
    /* `payload` is a published event. */
    TROUPE_NEWS_EVENT,
    /* The watch has started, or there is a gap. If has_view is set, `payload` is the entity's
     * current view, which reflects all earlier events. */
    TROUPE_NEWS_STATE,
    /* The watch has ended, for the reason in `status` and `message`. Close it. */
    TROUPE_NEWS_END,
    /* A live query has no current page, for the reason in `message`. The watch continues. */
    TROUPE_NEWS_WAITING,
};

struct troupe_news {
    enum troupe_news_type type;
    const char *topic;
    /* The resume token. Save the last one you processed. A watch opened with it resumes after this
     * update, or reports a gap. */
    const char *token;
    struct troupe_bytes payload;
    const char *json; /* the payload as JSON, with TROUPE_WATCH_JSON and a known type; else "" */
    bool has_view;
    bool gap;        /* for TROUPE_NEWS_STATE: whether the view follows a gap */
    uint64_t missed; /* events missed before this update; 0 if unknown */
    enum troupe_status status;
    const char *message;
};

/* Receives an update, which is valid until the callback returns. The callback must not block,
 * because that delays other replies. It may close the watch, open others and send batches. */
typedef void (*troupe_watch_cb)(struct troupe_watch *watch, const struct troupe_news *news,
                                void *data);

/* How to handle a gap after the subscriber was disconnected or too slow. */
enum troupe_watch_policy {
    TROUPE_WATCH_RESYNC, /* resume from the entity's view */
    TROUPE_WATCH_LATEST, /* always deliver only the latest event */
    TROUPE_WATCH_CLOSE,  /* end the watch, with OUT_OF_RANGE */
};

/* Flags for troupe_watch_open. */
enum {
    TROUPE_WATCH_JSON = 1,  /* also deliver events and views as JSON */
    TROUPE_WATCH_TASKS = 2, /* also deliver the output of tasks, as `{"$task":…}` events */
    TROUPE_WATCH_VIEWS = 4, /* also deliver TROUPE_NEWS_STATE whenever the view changes */
};

/* Opens a watch. The topic "venue:42" belongs to the entity venue/42; other names are also valid.
 * Pass NULL or "" as the token to start now. A token that no node issued ends the watch with
 * INVALID_ARGUMENT. Always call troupe_watch_close, even after the watch ends.
 *
 * A topic such as "$query/gig/by_city?eq=berlin" is a live query, and may have 2,048 bytes. Each
 * page arrives as TROUPE_NEWS_STATE, with a JSON payload.
 *
 * Errors: TROUPE_EINVAL (the topic is not 1 to 255 bytes of UTF-8, or the token is too long),
 * TROUPE_ENOMEM, TROUPE_ECLOSED. */
TROUPE_CLIENT_API int troupe_watch_open(struct troupe_watch **watch, struct troupe_client *client,
                                        const char *topic, const char *token,
                                        enum troupe_watch_policy policy, unsigned flags,
                                        troupe_watch_cb callback, void *data);
/* Closes a watch, waiting for any callback running on another thread. No callbacks follow. Accepts
 * NULL. Do not call it after troupe_client_close, which closes all remaining watches. */
TROUPE_CLIENT_API void troupe_watch_close(struct troupe_watch *watch);

/* Publishes an event of up to 64 KiB and waits until the topic's owner receives it. Never retries:
 * after UNAVAILABLE or DEADLINE_EXCEEDED, the event may have been published. `answer` may be NULL.
 * Otherwise free it after OK; its payload is a PublishReply. */
TROUPE_CLIENT_API enum troupe_status troupe_client_publish(struct troupe_client *client,
                                                           const char *topic,
                                                           struct troupe_bytes payload,
                                                           struct troupe_answer *answer);
/* Reads an entity's view without running a method. Any node may reply from a copy up to max_age_ms
 * old; 0 reads the owner's current view. `type` and `answer` work as in troupe_client_call. Returns
 * NOT_FOUND if there is no view. */
TROUPE_CLIENT_API enum troupe_status
troupe_client_view(struct troupe_client *client, const char *kind, const char *id,
                   uint32_t max_age_ms, const struct ProtobufCMessageDescriptor *type,
                   struct troupe_answer *answer);

#ifdef __cplusplus
}
#endif

#endif
