/* The gateway: what an HTTP request means to a cluster, and what the cluster's answer looks like in
 * HTTP. docs/reference/http.md tells the same to callers.
 *
 *     gateway_route     a request  -> what to do about it: here is the answer; or make this call;
 *                                     or begin this stream, send this file, tell the metrics
 *     gateway_answer    the result of that call -> the answer
 *
 * A stream (SSE, or a WebSocket) is one long poll after the other. Its whole state is a text, which
 * the driver keeps between two steps and understands nothing of:
 *
 *     gateway_watch_poll     state -> the next request to `$topic`
 *     gateway_watch_news     state, the reply -> text to send, the next state
 *
 * Pure: no clock, no socket, and no memory but the arena's, in which all lives that is returned; it
 * may point into the request, too. Where there is no memory left, the answer says so (503). */
#ifndef TROUPE_NODE_GATEWAY_H
#define TROUPE_NODE_GATEWAY_H

#include "node/effects/catalog.h"
#include "proto/rpc.h"
#include "troupe/entity.h"

enum {
    GATEWAY_FIELDS_MAX = 12,              /* headers of an answer */
    GATEWAY_BODY_BYTES_MAX = 4 << 20,     /* of a request */
    GATEWAY_TOPICS_MAX = 100,             /* of one stream */
    GATEWAY_SOCKET_BYTES_MAX = 256 << 10, /* a message of a WebSocket */
    GATEWAY_NEWS_BYTES =
        1 << 20, /* of the texts that one poll makes, about; it can be one event more */
    GATEWAY_HEARTBEAT_MS = 15000,
    GATEWAY_RENEW_MS = 45000, /* see gateway_watch_renew */
    GATEWAY_POLL_MS = 60000,  /* the deadline of a stream's poll */
};

/* What the node is. Lives longer than all that is done by it. */
struct gateway_config {
    const struct catalog_slot *kinds;
    const char
        *cors; /* origins that pages may come from, with commas; "*": all; "" or NULL: none */
    /* Only this machine reaches the node, and so it asks nobody who he is. Then what comes under
     * another name than localhost is a page's trick; see origin.c. */
    bool trusts_machine;
    bool has_acl;  /* errors that depend on the kinds are only for callers whom the ACL allows */
    bool web_root; /* the application's files are at / too, instead of the dashboard */
    const char *version; /* of the program, for openapi.json */
    /* runtime_method: the messages of a method. */
    bool (*method)(const void *data, struct troupe_bytes kind, struct troupe_bytes method,
                   const ProtobufCMessageDescriptor **request,
                   const ProtobufCMessageDescriptor **response);
    const void *method_data;
};

/* As it came. What is missing is empty. */
struct gateway_request {
    struct troupe_bytes method, path, query, body;
    struct troupe_bytes host, origin, accept, content_type, authorization, cookie;
    struct troupe_bytes idempotency_key, last_event_id, traceparent, user;
    struct troupe_bytes content_encoding, access_control_request_method;
    uint64_t now_ms; /* since 1970 */
    bool tls;
    /* The request may use the login of `troupe dev`. The driver has checked its host and origin, so
     * the configuration's `cors` does not apply. */
    bool has_dev_login;
};

struct gateway_field {
    const char *name;
    struct troupe_bytes value; /* without line breaks, whatever it was made from */
};

struct gateway_response {
    unsigned status;
    struct gateway_field
        fields[GATEWAY_FIELDS_MAX]; /* Content-Type, and so on; no Content-Length */
    size_t fields_n;
    struct troupe_bytes body;
    bool head; /* send Content-Length as if, but no body */
};

enum gateway_what {
    GATEWAY_ANSWER,  /* response is the answer */
    GATEWAY_CALL,    /* make the call `rpc`, and then gateway_answer */
    GATEWAY_WATCH,   /* answer with `response` and no end; go on with `state` */
    GATEWAY_SOCKET,  /* make it a WebSocket; go on with `state` */
    GATEWAY_FILE,    /* answer with the file; `response` has the headers to begin with */
    GATEWAY_METRICS, /* likewise */
    GATEWAY_PROBE,   /* likewise */
    GATEWAY_LOOK,    /* authorize `rpc` without making the call, then gateway_answer_look */
};

enum gateway_folder {
    GATEWAY_DASHBOARD, /* what the node brings with it */
    GATEWAY_APP,       /* the folder of the setting `web` */
};

enum gateway_probe { GATEWAY_LIVEZ, GATEWAY_READYZ, GATEWAY_STARTUPZ, GATEWAY_WORKERS_LIVEZ };

struct gateway_route {
    enum gateway_what what;
    struct gateway_response response;

    /* CALL. One call. The driver authorizes it like any other, which stores the caller's name in
     * it, and then calls gateway_bind. */
    struct rpc_request rpc;

    /* WATCH, SOCKET. */
    struct troupe_bytes state;
    bool renews; /* WATCH: the client accepts gateway_watch_renew */

    /* FILE: below that folder, in UTF-8 with a zero behind it: no "..", no empty part, no leading
     * slash, and no part that begins with a dot but a leading .well-known/. "" or a slash at the
     * end: the folder's index.html. */
    enum gateway_folder folder;
    const char *file;
    const char *other_file; /* to try if `file` is missing, or NULL */
    bool may_be_route;      /* if both are missing, the folder's own index.html is the answer */

    int64_t token_ends_ms; /* LOOK: the driver sets it, since 1970; 0: never */
    bool openmetrics;      /* METRICS */
    enum gateway_probe probe;

    /* Of the gateway: how the result is to be shown. */
    struct gateway_request request;
    bool lists_results; /* the call is a transaction, and its reply is shown as JSON */
};

/* Routes the request. Every request gets a route, even an invalid one. */
void gateway_route(const struct gateway_config *config, struct arena *arena,
                   const struct gateway_request *request, struct gateway_route *route);
/* Mixes rpc->caller into the request id, because each caller has its own keys. Call it once for
 * each request, after authorization and before the runtime. Do not call it without an ACL: then all
 * callers share keys. */
void gateway_bind(struct rpc_request *rpc);
/* Writes what the cluster has answered to route->rpc. */
void gateway_answer(const struct gateway_config *config, struct arena *arena,
                    const struct gateway_route *route, const struct rpc_reply *reply,
                    struct gateway_response *response);
/* Writes an answer that the gateway makes itself, for callers who may make the route's call. The
 * call's result is OK unless authorization has refused it. For whoami, writes who the caller is and
 * whether he may operate the node. */
void gateway_answer_look(const struct gateway_config *config, struct arena *arena,
                         const struct gateway_route *route, const struct rpc_reply *reply,
                         struct gateway_response *response);
/* Writes an answer of the driver's own: too many streams, no such file. application/problem+json.
 * request may be NULL; it tells whether the page that asks may read the answer. */
void gateway_problem(const struct gateway_config *config, struct arena *arena,
                     const struct gateway_request *request, enum troupe_status status,
                     const char *detail, struct gateway_response *response);
/* Returns whether a method of `$node` only tells something. Those that are not known here count as
 * acting. */
bool gateway_node_reads(struct troupe_bytes method);
/* Redirects a request for a folder to its path with a final slash, where relative links work. */
void gateway_add_slash(struct arena *arena, const struct gateway_request *request,
                       struct gateway_response *response);
/* Returns the text of the answer to a path without a file. Static storage. */
const char *gateway_no_such_page(const struct gateway_config *config);
/* Returns "text/html; charset=utf-8" for "x/index.html". Static storage. */
const char *gateway_content_type(const char *file);

/* ---- streams ---- */

/* Makes the next request to `$topic`, which is sent at once; its reply comes when there is news.
 * Its payload is protobuf. False: there is nothing to watch (a WebSocket that only calls). */
bool gateway_watch_poll(struct arena *arena, struct troupe_bytes state, struct rpc_request *rpc);

/* Returns whether a live query of the stream awaits its first page. The stream must then not join
 * an earlier poll, whose page may lack the client's own writes. */
bool gateway_watch_has_new_query(struct troupe_bytes state);

struct gateway_news {
    struct troupe_bytes text;  /* SSE: to be written as it is. Empty: nothing */
    struct troupe_bytes state; /* to be kept in place of the old one */
    uint32_t again_ms;         /* poll again after so long; 0: at once */
    bool ends;                 /* close the stream, when the text is written */
    bool has_presence;         /* the stream makes its user present in a topic */
};

/* random: any number, so that not all clients come back at once. */
void gateway_watch_news(struct arena *arena, struct troupe_bytes state,
                        const struct rpc_reply *reply, uint32_t random, struct gateway_news *news);
/* For a WebSocket: the same as texts_n messages. It does not end with a refusal. */
struct gateway_messages {
    struct troupe_bytes *texts;
    size_t texts_n;
    struct troupe_bytes state;
    uint32_t again_ms;
    bool ends;
};
void gateway_socket_news(struct arena *arena, struct troupe_bytes state,
                         const struct rpc_reply *reply, uint32_t random,
                         struct gateway_messages *messages);

/* Returns the last event of a stream with presence that is GATEWAY_RENEW_MS old ("event: renew").
 * A proxy hides a client that has lost its network, so the client reconnects to show that it is
 * still there. */
struct troupe_bytes gateway_watch_renew(void);

/* Returns what a stream says to its client before it ends, as the node stops ("event: moved").
 * spread_ms: the client comes back somewhen within that time. A WebSocket gets the text of a
 * message. */
struct troupe_bytes gateway_watch_moved(struct arena *arena, uint32_t spread_ms, uint32_t random);
struct troupe_bytes gateway_socket_moved(struct arena *arena, uint32_t spread_ms, uint32_t random);
/* Writes the answer to a request for a stream that the node has no room for now. */
void gateway_stream_later(const struct gateway_config *config, struct arena *arena,
                          const struct gateway_request *request, const char *why, uint32_t random,
                          struct gateway_response *response);
/* Returns a comment that keeps the connection alive. Static storage. */
struct troupe_bytes gateway_heartbeat(void);

/* ---- what comes over a WebSocket ---- */

enum gateway_message_type {
    GATEWAY_MESSAGE_CALL,   /* make the call `call.rpc`, then gateway_socket_reply */
    GATEWAY_MESSAGE_TOPICS, /* the topics change: poll with the new `state`, and drop the reply to a
                               poll in progress */
    GATEWAY_MESSAGE_PROBLEM, /* send `text` */
};

struct gateway_socket_message {
    enum gateway_message_type what;
    struct gateway_route call;  /* to be kept until its reply has come … */
    struct troupe_bytes number; /* … with "n" as it came */
    struct troupe_bytes state, text;
};

/* request: the one that the socket began with, but with the time of now. */
void gateway_socket_read(const struct gateway_config *config, struct arena *arena,
                         const struct gateway_request *request, struct troupe_bytes state,
                         struct troupe_bytes message, struct gateway_socket_message *said);
/* Writes the message that answers the call. Empty: there is no memory for it. */
struct troupe_bytes gateway_socket_reply(const struct gateway_config *config, struct arena *arena,
                                         const struct gateway_socket_message *said,
                                         const struct rpc_reply *reply);

#endif
