/* Answers, and the beginnings of streams: a head, and what follows it. */
#include <netinet/tcp.h>
#include <stdlib.h>
#include <string.h>

#include "common/http/http_impl.h"

enum { HEAD_BYTES = 2048, OWN_BYTES = 256 /* of the headers that are added here */ };

struct troupe_bytes http_find(const struct http_request *r, const char *name)
{
    struct troupe_bytes wanted = troupe_bytes_of(name);
    for (size_t i = 0; i < r->fields_n; i++)
        if (troupe_bytes_equal(r->fields[i].name, wanted))
            return r->fields[i].value;
    return troupe_bytes(NULL, 0);
}

static const char *reason(unsigned status)
{
    switch (status) {
    case 101:
        return "Switching Protocols";
    case 200:
        return "OK";
    case 204:
        return "No Content";
    case 206:
        return "Partial Content";
    case 308:
        return "Permanent Redirect";
    case 304:
        return "Not Modified";
    case 400:
        return "Bad Request";
    case 401:
        return "Unauthorized";
    case 403:
        return "Forbidden";
    case 404:
        return "Not Found";
    case 405:
        return "Method Not Allowed";
    case 409:
        return "Conflict";
    case 415:
        return "Unsupported Media Type";
    case 416:
        return "Range Not Satisfiable";
    case 429:
        return "Too Many Requests";
    case 500:
        return "Internal Server Error";
    case 503:
        return "Service Unavailable";
    case 504:
        return "Gateway Timeout";
    default:
        return "-";
    }
}

/* ---- the head ---- */

struct text {
    char *at, *end;
};

static void put(struct text *t, const void *bytes, size_t len)
{
    INVARIANT((size_t)(t->end - t->at) >= len);
    if (len > 0)
        memcpy(t->at, bytes, len);
    t->at += len;
}

/* A line break in a value would end the header. */
static void put_value(struct text *t, struct troupe_bytes value)
{
    char *begin = t->at;
    put(t, value.data, value.len);
    for (char *at = begin; at < t->at; at++)
        if ((unsigned char)*at < ' ' || *at == 0x7f)
            *at = ' ';
}

static void put_text(struct text *t, const char *text)
{
    put(t, text, strlen(text));
}

static void put_number(struct text *t, size_t n)
{
    char digits[24];
    size_t at = sizeof digits;
    do {
        digits[--at] = (char)('0' + n % 10);
        n /= 10;
    } while (n > 0);
    put(t, digits + at, sizeof digits - at);
}

/* How the body ends, and what becomes of the connection. */
struct framing {
    const char *connection; /* that header with its line's end, or "" */
    bool counted;           /* there is a Content-Length */
};

static size_t head_room(const struct http_answer *a)
{
    size_t room = OWN_BYTES;
    for (size_t i = 0; i < a->fields_n; i++)
        room += a->fields[i].name.len + a->fields[i].value.len + 4;
    return room;
}

static void put_head(struct text *t, const struct http_server *s, const struct http_answer *a,
                     const struct framing *framing)
{
    put_text(t, "HTTP/1.1 ");
    put_number(t, a->status);
    put_text(t, " ");
    put_text(t, reason(a->status));
    put_text(t, "\r\nDate: ");
    put_text(t, s->date);
    put_text(t, "\r\n");
    if (framing->counted) {
        put_text(t, "Content-Length: ");
        put_number(t, a->body.len);
        put_text(t, "\r\n");
    }
    put_text(t, framing->connection);
    for (size_t i = 0; i < a->fields_n; i++) {
        put(t, a->fields[i].name.data, a->fields[i].name.len);
        put(t, ": ", 2);
        put_value(t, a->fields[i].value);
        put(t, "\r\n", 2);
    }
    put(t, "\r\n", 2);
}

/* Returns whether the answer has to wait, instead of the next request: see http_hold. */
static bool is_delayed(const struct http_conn *c)
{
    return c->phase == HTTP_ANSWERS && http__now_ms(c->server) < c->held_until_ms &&
           (c->source != HTTP_DIRECT || c->server->options.behind_proxy);
}

static void send_head(struct http_conn *c, const struct http_answer *a,
                      const struct framing *framing, struct troupe_bytes body)
{
    char small[HEAD_BYTES], *to = small;
    size_t room = head_room(a);
    if (room > sizeof small && (to = malloc(room)) == NULL) {
        http__close(c);
        return;
    }
    struct text t = {to, to + (to == small ? sizeof small : room)};
    put_head(&t, c->server, a, framing);
    if (body.len <= (size_t)(t.end - t.at)) { /* one piece leaves faster than two */
        put(&t, body.data, body.len);
        body.len = 0;
    }
    struct troupe_bytes head = troupe_bytes(to, (size_t)(t.at - to));
    if (!is_delayed(c))
        http__send(c, head, body);
    else if (!http__append(c, &c->delayed, head.data, head.len) ||
             !http__append(c, &c->delayed, body.data, body.len))
        http__close(c);
    if (to != small)
        free(to);
}

/* ---- answers ---- */

void http__next(struct http_conn *c)
{
    bool ends = atomic_load(&c->left) || c->server->stops;
    if (c->delayed.len > 0) {
        if (!ends && is_delayed(c))
            return;
        struct http_buffer answer = c->delayed;
        c->delayed = (struct http_buffer){0};
        http__send(c, troupe_bytes(answer.data, answer.len), troupe_bytes(NULL, 0));
        http__free_buffer(c->server, &answer);
    }
    if (ends || c->is_last) {
        http__end(c);
        return;
    }
    if (http__unread(c) > 0 || http__now_ms(c->server) < c->held_until_ms)
        return;
    http__used(c);
    if (c->closing)
        return;
    http__rest(c);
    http__resume(c);
    http__go_on(c);
}

void http_answer(struct http_request *request, const struct http_answer *a)
{
    bool keeps = ((struct http_exchange *)request)->head.keeps;
    bool bare = a->status == 204 || a->status == 304 || a->status < 200;
    const struct framing framing = {keeps ? "" : "Connection: close\r\n", !bare};
    struct http_conn *c = http__take_back(request);
    if (!http__settle(c))
        return;
    send_head(c, a, &framing, a->head || bare ? troupe_bytes(NULL, 0) : a->body);
    c->is_last = !keeps;
    if (!c->closing)
        http__next(c);
}

void http_hold(struct http_request *request, uint32_t ms)
{
    struct http_conn *c = ((struct http_exchange *)request)->conn;
    c->held_until_ms = http__now_ms(c->server) + ms;
}

/* ---- streams ---- */

/* Has the kernel close the connection of a client that has lost its network. By default, Linux
 * retransmits for about 15 minutes. */
static void limit_unacked_time(const struct http_conn *c)
{
    static const unsigned ms = HTTP_UNACKED_MS;
    uv_os_fd_t fd;
    if (uv_fileno((const uv_handle_t *)&c->tcp, &fd) == 0)
        setsockopt(fd, IPPROTO_TCP, TCP_USER_TIMEOUT, &ms, sizeof ms);
}

struct http_conn *http__begin_stream(struct http_request *request, const struct http_answer *a,
                                     const char *connection,
                                     const struct http_stream_events *events, void *data)
{
    struct http_conn *c = http__take_back(request);
    c->events = events;
    c->data = data;
    c->server->figures.streams++;
    if (c->phase == HTTP_GONE) {
        http__close_again(c);
        return c;
    }
    c->phase = HTTP_STREAMS;
    limit_unacked_time(c);
    const struct framing framing = {connection, false};
    send_head(c, a, &framing, a->body);
    http__resume(c);
    if (atomic_load(&c->left))
        http__close(c);
    return c;
}

struct http_stream *http_stream_begin(struct http_request *request, const struct http_answer *a,
                                      const struct http_stream_events *events, void *data)
{
    struct http_conn *c = http__begin_stream(request, a, "Connection: close\r\n", events, data);
    http__free_buffer(c->server, &c->in);
    http__free_buffer(c->server, &c->ahead);
    return (struct http_stream *)c;
}

void http_stream_write(struct http_stream *stream, struct troupe_bytes bytes)
{
    struct http_conn *c = (struct http_conn *)stream;
    if (c->closing || c->phase == HTTP_ENDS)
        return;
    if (http__unread_news(c) + bytes.len > c->server->options.unread_bytes_max) {
        http__say(c, "client is not reading its stream");
        if (c->phase == HTTP_SOCKET)
            http__socket_end(
                c, WSLAY_CODE_POLICY_VIOLATION,
                "client is too slow to read events: reconnect and resume from the last id");
        else
            http__close(c);
    } else if (c->phase == HTTP_SOCKET) {
        http__socket_send(c, bytes);
    } else {
        http__send(c, bytes, troupe_bytes(NULL, 0));
    }
}

size_t http_stream_unread(const struct http_stream *stream)
{
    return http__unread((const struct http_conn *)stream);
}

void http_stream_hold(struct http_stream *stream, uint32_t ms)
{
    struct http_conn *c = (struct http_conn *)stream;
    if (c->closing || c->phase != HTTP_SOCKET)
        return;
    c->held_until_ms = http__now_ms(c->server) + ms;
    http__pause(c);
}

void http_stream_end(struct http_stream *stream)
{
    struct http_conn *c = (struct http_conn *)stream;
    if (c->phase == HTTP_SOCKET)
        http__socket_end(c, WSLAY_CODE_GOING_AWAY, "");
    else
        http__end(c);
}
