/* What the server's files share.
 *
 * A connection goes SHAKES → READS ⇄ ANSWERS, and from there to STREAMS or SOCKET, which it does
 * not leave again; ENDS when what waits is still to be sent; GONE when its socket is closed. It is
 * freed then, or when the user has answered its last request. */
#ifndef TROUPE_COMMON_HTTP_HTTP_IMPL_H
#define TROUPE_COMMON_HTTP_HTTP_IMPL_H

#include <wslay/wslay.h>

#include "common/base/arena.h"
#include "common/base/invariant.h"
#include "common/base/list.h"
#include "common/http/body.h"
#include "common/http/head.h"
#include "common/http/http.h"
#include "common/tls/session.h"
#include "common/tls/slots.h"

_Static_assert((int)HTTP_HOST_BYTES == (int)SLOTS_HOST_BYTES, "one kind of address");

enum {
    HTTP_IN_BYTES = 2048,            /* of a connection's buffer at first */
    HTTP_SMALL_BYTES = 16 << 10,     /* larger ones are counted as memory, and not kept */
    HTTP_SHARED_BYTES = 64 << 10,    /* a read brings so much at most */
    HTTP_AHEAD_BYTES_MAX = 64 << 10, /* of later requests, before an answer */
    HTTP_RATE_MIN = 16 << 10,        /* bytes in a second, of those that take long */
    HTTP_LINGER_MS = 2000,           /* for a client to close after the last answer */
    HTTP_PING_MS = 15000,            /* of silence, before a WebSocket's client is asked */
    HTTP_UNACKED_MS = 30000,         /* for a stream's client to acknowledge what it was sent */
    HTTP_SILENT_MS = 45000,          /* of silence, before its connection is closed */
    HTTP_POOL_WARM = 128,
    HTTP_SPARE_BYTES = 16 << 20, /* freed, and worth giving back to the system */
    HTTP_DATE_BYTES = 32,
};

struct http_buffer {
    uint8_t *data;
    size_t len, capacity;
};

enum http_phase {
    HTTP_SHAKES,
    HTTP_READS,   /* waits for a request, or receives one */
    HTTP_ANSWERS, /* the user has it; or the answer leaves, and there is no exchange any more */
    HTTP_STREAMS,
    HTTP_SOCKET,
    HTTP_ENDS,
    HTTP_GONE,
};

enum http_source {
    HTTP_DIRECT,
    HTTP_PRESUMED_PROXY, /* see http_options.behind_proxy */
    HTTP_TRUSTED_PROXY,
};

/* A request that the user has. */
struct http_exchange {
    struct http_request request; /* first, so that it can be found */
    struct http_head head;
    struct http_conn *conn;
    struct http_exchange *next; /* in the pool */
};

struct http_conn {
    uv_tcp_t tcp; /* first, so that it can be found */
    struct http_server *server;
    struct list link; /* server.conns */
    struct slot slot; /* during a trusted proxy's request, slot.host is the client's */
    uint8_t address[HTTP_HOST_BYTES]; /* of the other end, in full */
    enum http_source source;
    struct tls_session *tls;
    enum http_phase phase;
    atomic_bool left;
    bool looping; /* http__go_on is at it */
    bool paused;  /* nothing is read, for too much has come already */
    bool shut, closing, heard, pinged;

    /* Of a request that is being received: [head][body], then what follows. */
    struct http_buffer in;
    struct http_buffer ahead;       /* has come while a request was with the user */
    size_t scanned;                 /* no head ends before that */
    size_t head_len, body_end, raw; /* 0: there is no whole head yet; raw: what is not body yet */
    uint64_t length;
    struct http_chunks chunks;
    bool chunked;
    struct http_exchange *exchange; /* that the user has */

    uint64_t since_ms; /* when the phase, the head or the body began; last heard of a WebSocket */
    uint64_t out_bytes, unsent_mark, unsent_ms; /* see sweep.c */
    uint64_t held_until_ms;                     /* see http_hold */
    struct http_buffer delayed;                 /* the answer that http_hold keeps from a proxy */
    bool is_last;                               /* the connection ends after this answer */
    size_t tls_unread;  /* bytes of TLS itself, since the client has read all */
    struct list writes; /* queued in libuv; see out.c */

    /* Of a stream. */
    const struct http_stream_events *events;
    void *data;
    struct wslay_event_context *wslay; /* of a WebSocket */
    size_t replies_unread;             /* at most so much of what waits for its client is replies */
    bool replying;                     /* a reply is being written */
    struct list backlog_link;          /* server.backlogs, while backlog_bytes > 0 */
    size_t backlog_bytes;              /* memory of its unread events */
    uint64_t backlog_sent;             /* bytes sent when its progress was last noted */
};

struct http_server {
    uv_tcp_t listener; /* first */
    uv_timer_t tick;
    uv_poll_t poll; /* with `shares`, these two take the listener's place */
    uv_timer_t retry;
    struct http_options options;
    struct list conns;
    struct slots slots; /* strangers: those without a request */
    struct http_exchange *pool;
    uint32_t pool_n;
    struct arena_budget memory; /* of bodies */
    size_t memory_peak;         /* the most of it since the allocator has given some back */
    struct arena_budget unread; /* by itself, so that who sends much does not cut answers off */
    struct list backlogs;       /* streams with unread events; the longest stalled is first */
    size_t backlog_bytes;       /* their sum; the events count in `unread` too */
    struct http_figures figures;
    char date[HTTP_DATE_BYTES];
    bool shares, stops, closes;
    bool has_reported_proxy; /* on_unlisted_proxy has been called */
    bool owes; /* there was no memory for a connection: until it is taken, no other one comes */
    unsigned handles; /* that are not closed yet */
    void (*on_closed)(void *data);
    void *closed_data;
    uint8_t shared[HTTP_SHARED_BYTES]; /* what has just been read */
    uint8_t plain[HTTP_SHARED_BYTES];  /* what has just been decrypted */
};

static inline uint64_t http__now_ms(const struct http_server *s)
{
    return uv_now(s->listener.loop);
}

/* Returns how many bytes wait for the client to read. */
static inline size_t http__unread(const struct http_conn *c)
{
    return uv_stream_get_write_queue_size((const uv_stream_t *)&c->tcp);
}

/* Returns how many of the unread bytes the client has not asked for. */
static inline size_t http__unread_news(const struct http_conn *c)
{
    size_t all = http__unread(c);
    return all > c->replies_unread ? all - c->replies_unread : 0;
}

/* ---- server.c ---- */

void http__handle_closed(struct http_server *s);
void http__say(const struct http_conn *c, const char *why);

/* ---- slots.c ---- */

void http__slots_init(struct http_server *s);
/* Takes a slot for a connection from c->address, and closes an idle connection if necessary.
 * Returns false if there is no slot. */
bool http__slot_take(struct http_server *s, struct http_conn *c);
/* Finds the client of a request, and counts the connection for it until http__slot_rest. Returns
 * false if that client has all the slots that one address may have. */
bool http__slot_assign(struct http_conn *c, const struct http_head *head,
                       struct http_client *client);
/* Marks the connection as idle. */
void http__slot_rest(struct http_conn *c);

/* ---- conn.c ---- */

void http__accept(uv_stream_t *listener, int status);
/* Serves an accepted socket, or closes it. */
void http__adopt(struct http_server *s, int fd);
/* Begins to accept from options.shared_fd. Returns 0 or a libuv error. */
int http__share(struct http_server *s);
/* Closes the socket at once. */
void http__close(struct http_conn *c);
/* Closes the socket when what waits has been sent, and the client has had a moment to read it. */
void http__end(struct http_conn *c);
/* Frees a connection that is GONE, now that nobody has its request. Returns false if it is freed.
 */
bool http__settle(struct http_conn *c);
/* Closes a connection that is GONE, but has just become a stream, whose end has to be told. */
void http__close_again(struct http_conn *c);
/* Lets the connection wait for its next request. */
void http__rest(struct http_conn *c);
void http__pause(struct http_conn *c);
void http__resume(struct http_conn *c);

/* ---- in.c ---- */

/* Takes plain bytes that have come. */
void http__take(struct http_conn *c, const uint8_t *bytes, size_t len);
/* Takes requests out of the buffer, one after the other. */
void http__go_on(struct http_conn *c);
/* Drops the bytes of a request that has been answered. */
void http__used(struct http_conn *c);
/* Returns false if there is no memory, or it would be too much. */
bool http__append(struct http_conn *c, struct http_buffer *b, const uint8_t *bytes, size_t len);
void http__free_buffer(struct http_server *s, struct http_buffer *b);
/* Answers a request that is no request, and ends the connection. */
void http__refuse(struct http_conn *c, unsigned status, const char *why);

/* ---- out.c ---- */

/* Sends both, encrypted if need be; what does not leave at once is copied. */
void http__send(struct http_conn *c, struct troupe_bytes first, struct troupe_bytes second);
/* Sends what TLS itself has to say. */
void http__send_tls(struct http_conn *c);

/* ---- backlog.c ---- */

void http__backlog_add(struct http_conn *c, size_t bytes);
void http__backlog_remove(struct http_conn *c, size_t bytes);
/* Moves the stream to the end of server.backlogs if its client has read more. Returns whether it
 * has. */
bool http__backlog_note_progress(struct http_conn *c);
/* Returns the stream that has stalled longest, or NULL if the backlogs are within their limit. */
struct http_conn *http__backlog_next_to_close(struct http_server *s);

/* ---- answer.c ---- */

/* Goes on to the next request, if the answer to the last one has left. Else its client could ask
 * for large ones without end, and read none of them. out.c and sweep.c call this again. */
void http__next(struct http_conn *c);

/* Takes the request back from the user. */
struct http_conn *http__take_back(struct http_request *request);
/* Begins a stream. connection: that header, with its line's end. */
struct http_conn *http__begin_stream(struct http_request *request, const struct http_answer *answer,
                                     const char *connection,
                                     const struct http_stream_events *events, void *data);

/* ---- socket.c ---- */

void http__socket_send(struct http_conn *c, struct troupe_bytes text);
void http__socket_take(struct http_conn *c);
void http__socket_ping(struct http_conn *c);
/* Says goodbye, with a status of RFC 6455 §7.4 and a reason of up to 123 bytes. */
void http__socket_end(struct http_conn *c, uint16_t status, const char *why);
/* Reads the client's messages again, unless he is held or has much left to read. */
void http__socket_resume(struct http_conn *c);

/* ---- sweep.c ---- */

void http__tick(uv_timer_t *timer);
void http__set_date(struct http_server *s);

#endif
