/* The HTTP server: bytes on a port come in, requests go out; answers, streams of events and
 * WebSockets go back. It knows nothing of entities; node/shell/web/web.h connects it with them.
 *
 * It is HTTP/1.1 (RFC 9112) on libuv's sockets. llhttp, the parser of Node.js, reads requests, and
 * wslay speaks the protocol of WebSockets. TLS is that of the other ports (common/tls/session.h),
 * so that certificates, names and the rules for them are the same everywhere. What is ambiguous in
 * a request is refused, so that no proxy in front can understand it otherwise.
 *
 * Happy path: a read brings a whole request; the user is told, and answers at once or later; the
 * answer leaves with one write. A request is taken from a connection only when the one before it is
 * answered. A stream keeps no buffers while nothing waits for its client.
 *
 * Failure modes:
 *
 * - Bad or oversized heads and bodies: an answer with a status of 4xx, then the connection closes.
 * - A head or a body that comes too slowly, or a client that does not read: it closes.
 * - Too many connections: the one that was idle for longest closes, or the newcomer if none is
 *   idle. One address gets a part of the slots only; this machine and proxies are excepted. A
 *   trusted proxy's connection counts for the client whose request it carries.
 *
 * Everything here happens on the thread of the loop that the server was opened on. */
#ifndef TROUPE_COMMON_HTTP_HTTP_H
#define TROUPE_COMMON_HTTP_HTTP_H

#include <stdatomic.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <uv.h>

#include "troupe/bytes.h"

enum {
    HTTP_ERRMSG_BYTES = 512,
    HTTP_ADDRESS_BYTES = 300,
    HTTP_HOST_BYTES = 16, /* an IPv6 address, or a mapped IPv4 one */
};

struct networks;
struct http_server;
struct tls_context;
struct tls_identity;

struct http_field {
    struct troupe_bytes name, value;
};

/* Where a request comes from, for limits and the audit log. */
struct http_client {
    uint8_t host[HTTP_HOST_BYTES]; /* of IPv6 the network */
    bool hidden;                   /* the host is a proxy's, and stands for many clients */
};

/* A whole request. All of it is valid until it is answered. */
struct http_request {
    struct troupe_bytes method; /* "GET" */
    struct troupe_bytes path;   /* percent-encoded as it came, without the query: "/a/b%2Fc" */
    struct troupe_bytes query;  /* behind the '?', as it came */
    struct troupe_bytes body;
    const struct http_field *fields; /* names in lower case */
    size_t fields_n;
    const struct tls_identity *peer; /* who the other end has proved to be */
    struct http_client client;
    const atomic_bool *left; /* the client has gone; valid as long as the request */
    bool tls;
    void *data; /* the user's */
};

/* Returns the value of the first header of that name, in lower case; NULL data: there is none. */
struct troupe_bytes http_find(const struct http_request *request, const char *name);

enum { HTTP_ABANDONED_MS = 500 };

struct http_arrival {
    /* How long ago, at least, the kernel received the request, including time during which the
     * process was paused. UINT32_MAX: unknown, because the client has gone. */
    uint32_t age_ms;
    /* The client has closed the connection, and the request was unread for HTTP_ABANDONED_MS. A
     * close alone is not enough: some clients close their sending side and still read. */
    bool abandoned;
};

struct http_arrival http_arrival(const struct http_request *request);
/* Returns whether bytes of a later request have arrived, which http_answer would process. */
bool http_has_next(const struct http_request *request);

struct http_options {
    const char *address;      /* HOST:PORT or [HOST]:PORT; port 0 takes a free one */
    uint32_t connections_max; /* streams included */
    uint32_t host_max;        /* from one address, this machine excepted; 0 = a quarter */
    uint32_t body_bytes_max;
    uint32_t message_bytes_max; /* of a WebSocket's client */
    uint32_t unread_bytes_max;  /* of a stream, replies apart, that wait for its reader */
    uint64_t memory_max; /* of all bodies that are larger than a few KiB; and as much of all that is
                            unread */
    uint64_t backlog_bytes_max; /* of the unread events of all streams; 0 = memory_max */
    uint32_t head_ms;           /* for a whole head, and for TLS; 0 = 10 s */
    uint32_t idle_ms;           /* between two requests */
    uint32_t stalled_ms; /* for a body, or without any progress of a reader; 0 = 30 s. A body may
                            take longer if it is faster than 16 KiB/s */
    struct tls_context *tls; /* NULL: without TLS; lives longer than the server */
    /* The proxies whose X-Forwarded-For is trusted, or NULL. Lives longer than the server. */
    const struct networks *proxies;
    /* Any connection may carry the requests of many clients. If no proxies are listed, private
     * addresses are taken for proxies, but their headers are not trusted. */
    bool behind_proxy;
    /* Comes once, when an address that is not in `proxies` sends X-Forwarded-For. May be NULL. */
    void (*on_unlisted_proxy)(void *data, const uint8_t address[HTTP_HOST_BYTES]);
    /* Gets a request. One of the functions below follows exactly once, now or later, also when the
     * client has left meanwhile. */
    void (*on_request)(void *data, struct http_request *request);
    /* Comes when the server has answered by itself, or has closed a connection, for something that
     * was wrong. unproved: TLS did not come about. May be NULL. */
    void (*on_refused)(void *data, const char *why, const uint8_t host[HTTP_HOST_BYTES],
                       bool unproved);
    /* If set, the server accepts from shared_fd, which stays the caller's, and asks before each
     * connection. again: the last answer was false, and a connection is still waiting. */
    bool (*may_accept)(void *data, bool again);
    int shared_fd;
    void *data;
};

/* Opens a listening socket for several processes. `bound` and errors are as for http_listen. */
int http_bind(int *fd, const char *address, char bound[HTTP_ADDRESS_BYTES],
              char errmsg[HTTP_ERRMSG_BYTES]);

/* Takes the port and begins to accept when the loop runs. bound gets HOST:PORT with the port in
 * use. Errors: TROUPE_EBUSY (address in use), TROUPE_EINVAL, TROUPE_EIO, TROUPE_ENOMEM; errmsg says
 * what to do. */
int http_listen(struct http_server **server, uv_loop_t *loop, const struct http_options *options,
                char bound[HTTP_ADDRESS_BYTES], char errmsg[HTTP_ERRMSG_BYTES]);
/* Accepts nobody any more; connections end after the answer that is under way. */
void http_stop(struct http_server *server);
/* Closes everything; on_closed comes when that is done and all requests are answered, and then the
 * server is gone. */
void http_close(struct http_server *server, void (*on_closed)(void *data), void *data);

/* Ends connections whose owner would not be let in any more, after the answer that is under way. To
 * be called when certificates or secrets have changed. */
void http_look_again(struct http_server *server);

struct http_figures {
    uint64_t accepted, refused, tls_failed, requests, bytes_in, bytes_out; /* so far */
    uint32_t connections, streams;                                         /* now */
};
void http_look(const struct http_server *server, struct http_figures *figures);

/* ---- answers; what is given is copied or sent before they return ---- */

struct http_answer {
    unsigned status;
    const struct http_field *fields; /* Content-Length, Date and Connection are added */
    size_t fields_n;
    struct troupe_bytes body;
    bool head; /* Content-Length tells of the body, but it is not sent */
};
void http_answer(struct http_request *request, const struct http_answer *answer);

/* Returns whether an answer or a reply of that size could be buffered within memory_max. An answer
 * that does not fit ends its connection, so the caller sends a refusal instead. */
bool http_has_room(const struct http_server *server, size_t bytes);

/* Before the answer: makes the client wait so long, or a second more, until its next request is
 * taken from the connection. A proxy's next request is another client's, so there the answer itself
 * is delayed. */
void http_hold(struct http_request *request, uint32_t ms);

/* An answer without an end, or a WebSocket. */
struct http_stream;
struct http_stream_events {
    /* Comes when the stream is over, whoever has ended it; it is gone after this. Never called
     * within another function of this header. */
    void (*on_close)(struct http_stream *stream, void *data);
    /* Gets a message of a WebSocket, valid until the return. The stream may be written to and
     * ended. */
    void (*on_message)(struct http_stream *stream, void *data, struct troupe_bytes text);
};

/* Begins a stream with answer->body. events live longer than it. */
struct http_stream *http_stream_begin(struct http_request *request,
                                      const struct http_answer *answer,
                                      const struct http_stream_events *events, void *data);
/* Begins a WebSocket. Returns NULL if the request was no valid handshake; it has been answered so.
 */
struct http_stream *http_socket_begin(struct http_request *request,
                                      const struct http_stream_events *events, void *data);
/* Sends bytes of a stream, or to a WebSocket a whole message of UTF-8. Who does not read them is
 * closed at unread_bytes_max; a WebSocket is told why. At backlog_bytes_max, the streams that have
 * stalled longest are closed. */
void http_stream_write(struct http_stream *stream, struct troupe_bytes bytes);
/* Sends a WebSocket a message that it has asked for, of any size. While more than unread_bytes_max
 * wait for the client, his next messages are not read. */
void http_socket_reply(struct http_stream *stream, struct troupe_bytes text);
/* Returns how many bytes wait for the client to read. */
size_t http_stream_unread(const struct http_stream *stream);
/* Makes the next messages of a WebSocket wait, as http_hold does with requests. */
void http_stream_hold(struct http_stream *stream, uint32_t ms);
/* Ends the stream when the client has been sent what waits. */
void http_stream_end(struct http_stream *stream);

#endif
