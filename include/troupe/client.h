/* Call a cluster: libtroupe, an asynchronous client over nng. docs/client.md has an example, and
 * tells what the client does by itself.
 *
 * The short way is troupe_client_call: one call, which waits for its reply. Programs with many
 * calls send batches.
 *
 * A client is a pool of connections to the nodes of one cluster. It is opened with one or more
 * addresses, learns from replies which node owns which entity, and then sends calls straight there.
 * A batch is a set of calls with one deadline. It travels as one message to each node that owns
 * some of its entities; large batches are what makes the client fast. Results come by a callback on
 * one of the client's threads, or troupe_batch_send_wait waits for them.
 *
 * Retries: a call has a request id unless TROUPE_CALL_NO_ID is set. A call with an id takes effect
 * at most once, and the client repeats it until its deadline if the answer is lost or is
 * UNAVAILABLE, ABORTED or UNKNOWN. A call without an id is sent once; if the connection is lost
 * then, the outcome is unknown and the result is UNAVAILABLE.
 *
 * Order: calls of one batch to one entity are executed in their order. Batches that are under way
 * at the same time have no order. */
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

/* Paths of PEM files, and of the cluster's secret; NULL or "" = none. A client needs the CA, and a
 * certificate with its key; or the secret. Files that change are read again before the next
 * connection is made. See docs/security.md. */
struct troupe_client_tls {
    const char *ca, *certificate, *key;
    const char *secret;
    const char *cluster; /* its nodes only; NULL = of any cluster that the CA signs for */
};

struct troupe_client_options {
    /* "tcp://host:port", "host:port" or "ipc:///path", separated by commas; tried in turn. NULL =
     * "tcp://127.0.0.1:7700". */
    const char *addresses;
    /* Messages under way at once; 0 = 1,024. Further messages wait in the client's queue. */
    uint32_t in_flight_max;
    /* Messages in that queue; 0 = 65,536. Further batches are refused with TROUPE_ELIMIT. */
    uint32_t queue_max;
    uint32_t timeout_ms; /* of batches that set none; 0 = 5,000 */
    /* The first delay before a retry, doubling with jitter up to 32 times; 0 = 20. */
    uint32_t retry_delay_ms;
    /* Connections to nodes that replies have named as owners, besides the one to the addresses
     * above; 0 = 64, at most 255. */
    uint32_t links_max;
    bool no_ring; /* make no such connections: every call goes by the addresses above */
    /* For all connections but those over ipc; NULL = without TLS. Copied. */
    const struct troupe_client_tls *tls;
    /* A file whose first line is a token, by which nodes with an ACL know the client; NULL = none.
     * Another program may renew it: it is read again each second in which calls are made, and when
     * a node refuses the token. Whoever can read what the client sends can use it, so use TLS, too.
     * Copied. */
    const char *token_file;
};

/* Connects in the background, so it is no error if no node answers yet. Errors: TROUPE_EINVAL (bad
 * addresses, or files for TLS or of the token), TROUPE_ENOMEM. *client belongs to the caller until
 * troupe_client_close. */
TROUPE_CLIENT_API int troupe_client_open(struct troupe_client **client,
                                         const struct troupe_client_options *options, char *errmsg,
                                         size_t errmsg_bytes);
/* Ends all calls under way with CANCELLED, waits until their callbacks have returned, and frees the
 * client. NULL is fine. Must not be called from a callback. */
TROUPE_CLIENT_API void troupe_client_close(struct troupe_client *client);
/* Has all calls and watches of the client made in a user's name, see troupe_batch_set_user. To be
 * called before the first of them. */
TROUPE_CLIENT_API int troupe_client_set_user(struct troupe_client *client, const char *user);

enum troupe_call_flags {
    TROUPE_CALL_NO_ID = 1, /* no request id: not repeated, and cheaper for the entity */
    TROUPE_CALL_JSON = 2,  /* payload and reply are JSON text */
};

struct troupe_call_result {
    enum troupe_status status;
    enum troupe_ack ack;
    bool answered; /* the status is a node's; false: no answer came, and the status is the client's
                    */
    uint64_t version;
    struct troupe_bytes payload; /* valid until the callback returns / the batch is freed */
    struct troupe_bytes message; /* with a status other than OK */
    /* The node that owns the entity, when another one was asked and forwarded the call, or with
     * UNAVAILABLE refused it. Empty otherwise. */
    struct troupe_bytes owner_node, owner_address;
};

/* ---- one call that waits ---- */

/* Of protobuf-c. Only who uses messages needs its header, which that of the messages includes. */
struct ProtobufCMessage;
struct ProtobufCMessageDescriptor;

/* What came of a call. Nothing in it needs to be set before. */
struct troupe_answer {
    enum troupe_status status;
    /* With a status other than OK: what is wrong, and what to do. Longer texts are cut. */
    char message[512];
    bool answered; /* a node has answered; false: the status is the client's own */

    /* With OK, until troupe_answer_free: */

    void *reply;                 /* the message, of the type that was asked for; NULL if none was */
    struct troupe_bytes payload; /* the same as it came */
    enum troupe_ack ack;
    uint64_t version;

    struct troupe_batch *batch; /* holds the reply; the library's own */
};

/* Calls kind/id and waits for the answer, for the client's timeout at most. The call has a request
 * id: it takes effect at most once, and is repeated if its answer is lost. Threads may share a
 * client, also for this. Must not be called from a callback.
 *
 * request: the message to send, `&book.base`; NULL: an empty one.
 * reply: the descriptor of the message that the method answers with. NULL: answer->payload has the
 * bytes, and answer->reply is NULL.
 * answer: NULL if the status is enough.
 *
 * Returns the status. After OK, free the answer with troupe_answer_free, and nothing in it by
 * itself; after any other status there is nothing to free. A status of the client itself, for
 * instance INTERNAL for a reply that is no such message, is explained in answer->message, too. */
TROUPE_CLIENT_API enum troupe_status
troupe_client_call(struct troupe_client *client, const char *kind, const char *id,
                   const char *method, const struct ProtobufCMessage *request,
                   const struct ProtobufCMessageDescriptor *reply, struct troupe_answer *answer);

/* A call with all that can be said of it. What is 0 has its default. */
struct troupe_request {
    const char *kind, *id, *method;
    const struct ProtobufCMessage *request;         /* or, if it is NULL, … */
    struct troupe_bytes payload;                    /* … these bytes */
    const struct ProtobufCMessageDescriptor *reply; /* as above; NULL with TROUPE_CALL_JSON */
    enum troupe_ack ack;                            /* the least level */
    unsigned flags;                                 /* of enum troupe_call_flags */
    uint32_t timeout_ms;                            /* 0 = the client's */
};

/* troupe_client_call with a struct troupe_request. */
TROUPE_CLIENT_API enum troupe_status troupe_client_request(struct troupe_client *client,
                                                           const struct troupe_request *request,
                                                           struct troupe_answer *answer);

/* Frees the reply. An answer that has none, or no longer, is fine. */
TROUPE_CLIENT_API void troupe_answer_free(struct troupe_answer *answer);

/* ---- batches ---- */

/* A batch is made, filled, sent, answered, and then freed, or reset and used again. It is not
 * thread safe. From send until the callback it belongs to the client. */
TROUPE_CLIENT_API struct troupe_batch *troupe_batch_new(struct troupe_client *client);
TROUPE_CLIENT_API void troupe_batch_free(struct troupe_batch *batch);
/* Empties the batch for the next use, and keeps its memory. */
TROUPE_CLIENT_API void troupe_batch_reset(struct troupe_batch *batch);
/* Has the batch's calls made in a user's name, with his rights, also after a reset. The client
 * needs the role `impersonate` (docs/security.md). NULL: in the client's own name. Copied. Errors:
 * TROUPE_EINVAL (not 1 to 79 bytes), and nothing can be sent until another name is set. */
TROUPE_CLIENT_API int troupe_batch_set_user(struct troupe_batch *batch, const char *user);
/* Adds a call, and copies all arguments. Errors: TROUPE_ELIMIT (more than 4,096 calls),
 * TROUPE_EINVAL (kind, id or method is too long). */
TROUPE_CLIENT_API int troupe_batch_add(struct troupe_batch *batch, struct troupe_bytes kind,
                                       struct troupe_bytes id, struct troupe_bytes method,
                                       struct troupe_bytes payload, enum troupe_ack ack,
                                       unsigned flags);
TROUPE_CLIENT_API size_t troupe_batch_count(const struct troupe_batch *batch);
/* The result of call i of an answered batch. */
TROUPE_CLIENT_API const struct troupe_call_result *
troupe_batch_result(const struct troupe_batch *batch, size_t i);

typedef void (*troupe_batch_cb)(struct troupe_batch *batch, void *data);
/* Sends the batch. The callback comes exactly once, at most 100 ms after the deadline, and then
 * every call has a result. timeout_ms 0 = the client's default. Errors, after which no callback
 * comes: TROUPE_EINVAL (no calls, or a bad user), TROUPE_ELIMIT (queue_max, or too large for a
 * message), TROUPE_ECLOSED.
 */
TROUPE_CLIENT_API int troupe_batch_send(struct troupe_batch *batch, uint32_t timeout_ms,
                                        troupe_batch_cb callback, void *data);
/* Sends the batch and waits for the answer. Errors as above. Must not be called from a callback. */
TROUPE_CLIENT_API int troupe_batch_send_wait(struct troupe_batch *batch, uint32_t timeout_ms);

/* ---- topics (docs/reference/c-client.md) ---- */

/* Watches a topic: its events come to a callback, in order, one after the other, for as long as the
 * watch is open. The client goes on by itself when connections are lost or nodes stop. It sends one
 * request for all that it watches at a node, so watch as much as you like with one client. */
struct troupe_watch;

enum troupe_news_type {
    /* An event has been published: `payload`. */
    TROUPE_NEWS_EVENT,
    /* What comes next does not follow what came before: the watch begins, or events are missing.
     * `payload` is what the topic's entity shows now, if has_view is set. It tells of all events up
     * to here. */
    TROUPE_NEWS_STATE,
    /* Nothing will come any more: `status` and `message` say why. Close the watch. */
    TROUPE_NEWS_END,
};

struct troupe_news {
    enum troupe_news_type type;
    const char *topic;
    /* Whoever watches the topic with this token goes on behind this. Keep the last one that you
     * have dealt with, and a later run of your program misses nothing. */
    const char *token;
    struct troupe_bytes payload;
    const char *json; /* the same as text, if TROUPE_WATCH_JSON is set and the type is known; "" */
    bool has_view;
    bool gap;        /* of a state: events are missing; false: the watch begins */
    uint64_t missed; /* how many events are missing before this, if that is known; else 0 */
    enum troupe_status status;
    const char *message;
};

/* What the news point to is valid until the callback returns. The callback must not block: other
 * answers wait for it. It may close the watch, open others and send batches. */
typedef void (*troupe_watch_cb)(struct troupe_watch *watch, const struct troupe_news *news,
                                void *data);

/* What to do when events are missing, since the watcher was away or slow for too long. */
enum troupe_watch_policy {
    TROUPE_WATCH_RESYNC, /* go on from what the entity shows */
    TROUPE_WATCH_LATEST, /* only the latest event is wanted, at all times */
    TROUPE_WATCH_CLOSE,  /* end the watch, with OUT_OF_RANGE */
};

enum { TROUPE_WATCH_JSON = 1 };

/* topic: "venue:42" is that of the entity venue/42; any other name is a topic, too. token: NULL or
 * "" to begin now. Errors: TROUPE_EINVAL (no name of a topic: 1 to 255 bytes of UTF-8; or the token
 * is too long), TROUPE_ENOMEM, TROUPE_ECLOSED. A token that no node has made ends the watch with
 * INVALID_ARGUMENT. The watch is to be closed with troupe_watch_close, also after its end. */
TROUPE_CLIENT_API int troupe_watch_open(struct troupe_watch **watch, struct troupe_client *client,
                                        const char *topic, const char *token,
                                        enum troupe_watch_policy policy, unsigned flags,
                                        troupe_watch_cb callback, void *data);
/* Waits for the callback, if it runs on another thread; none comes afterwards. Before
 * troupe_client_close, which closes what is still open. NULL is fine. */
TROUPE_CLIENT_API void troupe_watch_close(struct troupe_watch *watch);

/* Publishes an event of up to 64 KiB, and waits until the topic's node has it. It is sent once:
 * after UNAVAILABLE or DEADLINE_EXCEEDED it may have been published. answer: NULL, or to be freed
 * after OK; its payload is a PublishReply. */
TROUPE_CLIENT_API enum troupe_status troupe_client_publish(struct troupe_client *client,
                                                           const char *topic,
                                                           struct troupe_bytes payload,
                                                           struct troupe_answer *answer);
/* Reads what an entity shows of itself, without running it. max_age_ms: how old it may be, which
 * lets any node answer from a copy; 0: as its owner has it now. type and answer: as for
 * troupe_client_call. NOT_FOUND: it shows nothing. */
TROUPE_CLIENT_API enum troupe_status
troupe_client_view(struct troupe_client *client, const char *kind, const char *id,
                   uint32_t max_age_ms, const struct ProtobufCMessageDescriptor *type,
                   struct troupe_answer *answer);

#ifdef __cplusplus
}
#endif

#endif
