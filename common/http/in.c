/* What comes: heads and bodies, until a request is whole and the user gets it. */
#include <netinet/tcp.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/http/http_impl.h"

/* ---- buffers ---- */

void http__free_buffer(struct http_server *s, struct http_buffer *b)
{
    if (b->capacity > HTTP_SMALL_BYTES)
        arena_budget_give(&s->memory, b->capacity);
    free(b->data);
    *b = (struct http_buffer){0};
}

/* The body that has been under way for longest goes: so nobody keeps the others out by sending his
 * slowly. False: there is none but the connection's own. */
static bool drop_oldest(struct http_server *s, const struct http_conn *own)
{
    struct http_conn *oldest = NULL;
    for (struct list *l = s->slots.strangers.next; l != &s->slots.strangers; l = l->next) {
        struct http_conn *c = LIST_ENTRY(l, struct http_conn, slot.link);
        if (c != own && !c->looping && c->in.capacity > HTTP_SMALL_BYTES &&
            (oldest == NULL || c->since_ms < oldest->since_ms))
            oldest = c;
    }
    if (oldest == NULL)
        return false;
    http__say(oldest, "a slow request body held memory that other requests need");
    http__close(oldest);
    http__free_buffer(s, &oldest->in);
    return true;
}

static bool grow(struct http_conn *c, struct http_buffer *b, size_t len)
{
    struct http_server *s = c->server;
    size_t capacity = b->capacity == 0 ? HTTP_IN_BYTES : b->capacity;
    while (capacity < len)
        capacity *= 2;
    while (capacity > HTTP_SMALL_BYTES && !arena_budget_take(&s->memory, capacity))
        if (!drop_oldest(s, c))
            return false;
    size_t used = atomic_load(&s->memory.used);
    if (used > s->memory_peak)
        s->memory_peak = used;
    uint8_t *data = realloc(b->data, capacity);
    size_t given = data == NULL ? capacity : b->capacity;
    if (given > HTTP_SMALL_BYTES)
        arena_budget_give(&s->memory, given);
    if (data == NULL)
        return false;
    b->data = data;
    b->capacity = capacity;
    return true;
}

bool http__append(struct http_conn *c, struct http_buffer *b, const uint8_t *bytes, size_t len)
{
    if (b->len + len > b->capacity && !grow(c, b, b->len + len))
        return false;
    if (len > 0)
        memcpy(b->data + b->len, bytes, len);
    b->len += len;
    return true;
}

/* ---- bad requests ---- */

void http__refuse(struct http_conn *c, unsigned status, const char *why)
{
    char text[512];
    int len = snprintf(text, sizeof text,
                       "HTTP/1.1 %u %s\r\nContent-Type: text/plain; charset=utf-8\r\n"
                       "Content-Length: %zu\r\nConnection: close\r\n\r\n%s\n",
                       status, "Refused", strlen(why) + 1, why);
    http__say(c, why);
    http__send(c, troupe_bytes(text, (size_t)len), troupe_bytes(NULL, 0));
    http__end(c);
}

/* ---- a request ---- */

static struct http_exchange *new_exchange(struct http_server *s)
{
    struct http_exchange *e = s->pool;
    if (e == NULL)
        return malloc(sizeof *e);
    s->pool = e->next;
    s->pool_n--;
    return e;
}

static void give_back(struct http_server *s, struct http_exchange *e)
{
    if (s->pool_n >= HTTP_POOL_WARM) {
        free(e);
        return;
    }
    e->next = s->pool;
    s->pool = e;
    s->pool_n++;
}

static void dispatch(struct http_conn *c, struct http_exchange *e)
{
    static const struct tls_identity nobody = {0};
    struct http_server *s = c->server;
    struct http_client client;
    if (!http__slot_assign(c, &e->head, &client)) {
        give_back(s, e);
        http__refuse(c, 429,
                     "too many requests and streams from this address: close some, raise "
                     "http-streams-max, or list the proxy in http-proxies");
        return;
    }
    if (s->stops)
        e->head.keeps = false;
    e->conn = c;
    e->request = (struct http_request){
        .method = e->head.method,
        .path = e->head.path,
        .query = e->head.query,
        .body = troupe_bytes(c->in.data + c->head_len, c->body_end - c->head_len),
        .fields = e->head.fields,
        .fields_n = e->head.fields_n,
        .peer = c->tls != NULL ? tls_session_peer(c->tls) : &nobody,
        .client = client,
        .left = &c->left,
        .tls = c->tls != NULL,
    };
    c->exchange = e;
    c->phase = HTTP_ANSWERS;
    slots_spoke(&s->slots, &c->slot);
    s->figures.requests++;
    s->options.on_request(s->options.data, &e->request);
}

struct http_arrival http_arrival(const struct http_request *request)
{
    enum { TICK_MS_MAX = 10 }; /* the kernel counts in ticks, so it can report that much too much */
    const struct http_conn *c = ((const struct http_exchange *)request)->conn;
    struct tcp_info info = {0};
    socklen_t len = sizeof info;
    uv_os_fd_t fd;
    if (uv_fileno((const uv_handle_t *)&c->tcp, &fd) != 0 ||
        getsockopt(fd, IPPROTO_TCP, TCP_INFO, &info, &len) != 0)
        return (struct http_arrival){0};
    uint32_t ms = info.tcpi_last_data_recv;
    bool closed = info.tcpi_state != TCP_ESTABLISHED;
    struct http_arrival arrival = {.age_ms = ms > TICK_MS_MAX ? ms - TICK_MS_MAX : 0,
                                   .abandoned = closed && ms >= HTTP_ABANDONED_MS};
    if (closed && c->tls != NULL) /* close_notify counts as data */
        arrival.age_ms = UINT32_MAX;
    return arrival;
}

bool http_has_next(const struct http_request *request)
{
    const struct http_conn *c = ((const struct http_exchange *)request)->conn;
    return c->in.len > c->raw || c->ahead.len > 0;
}

struct http_conn *http__take_back(struct http_request *request)
{
    struct http_exchange *e = (struct http_exchange *)request;
    struct http_conn *c = e->conn;
    INVARIANT(c->exchange == e);
    c->exchange = NULL;
    give_back(c->server, e);
    return c;
}

void http__used(struct http_conn *c)
{
    size_t used = c->raw;
    c->in.len -= used;
    if (c->in.len > 0)
        memmove(c->in.data, c->in.data + used, c->in.len);
    else if (c->in.capacity > HTTP_SMALL_BYTES)
        http__free_buffer(c->server, &c->in);
    c->head_len = c->body_end = c->raw = c->scanned = 0;
    if (c->ahead.len > 0 && !http__append(c, &c->in, c->ahead.data, c->ahead.len))
        http__close(c);
    http__free_buffer(c->server, &c->ahead);
}

/* ---- the body ---- */

static bool has_body(struct http_conn *c)
{
    uint64_t max = c->server->options.body_bytes_max;
    if (!c->chunked) {
        c->body_end = c->raw = c->head_len + (size_t)c->length;
        return c->in.len >= c->body_end;
    }
    const uint8_t *raw = c->in.data + c->raw;
    uint8_t *to = c->in.data + c->body_end;
    bool good = http_chunks_read(&c->chunks, &raw, c->in.len - c->raw, &to);
    c->body_end = (size_t)(to - c->in.data);
    c->raw = (size_t)(raw - c->in.data);
    uint64_t left = good ? http_chunks_left(&c->chunks) : 0;
    if (!good || left > max || c->body_end - c->head_len + left > max) {
        http__refuse(c, good ? 413 : 400,
                     good ? "the request body is too large" : "malformed chunked body");
        return false;
    }
    if (!c->chunks.done) /* what was between the chunks is not kept */
        c->in.len = c->raw = c->body_end;
    return c->chunks.done;
}

static void begin_body(struct http_conn *c, const struct http_head *head)
{
    c->chunked = head->chunked;
    c->length = head->length;
    if (c->chunked)
        http_chunks_begin(&c->chunks);
    c->body_end = c->raw = c->head_len;
    c->since_ms = http__now_ms(c->server);
}

static void ask_for_body(struct http_conn *c)
{
    static const char text[] = "HTTP/1.1 100 Continue\r\n\r\n";
    http__send(c, troupe_bytes(text, sizeof text - 1), troupe_bytes(NULL, 0));
}

/* Returns where CR LF CR LF begins, or NULL. memmem takes four instructions a byte for it, and a
 * signed token has a thousand bytes. */
static const uint8_t *find_empty_line(const uint8_t *text, size_t len)
{
    const uint8_t *end = text + len;
    for (const uint8_t *at = text; end - at >= 4; at++) {
        at = memchr(at, '\r', (size_t)(end - at) - 3);
        if (at == NULL || memcmp(at, "\r\n\r\n", 4) == 0)
            return at;
    }
    return NULL;
}

/* ---- the head ---- */

/* Whether it has ended; some clients send empty lines before it. */
static bool find_head(struct http_conn *c)
{
    size_t empty = 0;
    while (empty + 2 <= c->in.len && memcmp(c->in.data + empty, "\r\n", 2) == 0)
        empty += 2;
    if (empty > 0) {
        c->in.len -= empty;
        memmove(c->in.data, c->in.data + empty, c->in.len);
        c->scanned = 0;
    }
    size_t from = c->scanned > 3 ? c->scanned - 3 : 0;
    const uint8_t *end = find_empty_line(c->in.data + from, c->in.len - from);
    c->scanned = c->in.len;
    if (end != NULL)
        c->head_len = (size_t)(end - c->in.data) + 4;
    if ((end == NULL ? c->in.len : c->head_len) <= HTTP_HEAD_BYTES_MAX)
        return end != NULL;
    c->head_len = 0;
    http__refuse(c, 431,
                 "the request's headers are larger than 24 KiB: send fewer cookies, or a smaller "
                 "token (at most 16 KiB)");
    return false;
}

/* It is read again when the body is whole, for the buffer moves as it grows. */
static bool read_head(struct http_conn *c, struct http_exchange *e, bool first)
{
    const char *why;
    unsigned status = http_head_read((char *)c->in.data, c->head_len, &e->head, &why);
    if (status == 0 && e->head.length > c->server->options.body_bytes_max) {
        status = 413;
        why = "the request body is too large";
    }
    if (status != 0)
        http__refuse(c, status, why);
    else if (first)
        begin_body(c, &e->head);
    return status == 0;
}

/* True: a request was taken out of the buffer, and there may be another one. */
static bool step(struct http_conn *c)
{
    bool first = c->head_len == 0;
    if (c->in.len == 0 || (first && !find_head(c)) || (!first && !has_body(c)))
        return false;
    struct http_exchange *e = new_exchange(c->server);
    if (e == NULL || !read_head(c, e, first)) {
        if (e == NULL)
            http__refuse(c, 503, "out of memory");
        else
            give_back(c->server, e);
        return false;
    }
    if (!first || has_body(c)) {
        dispatch(c, e);
        return true;
    }
    bool asked = e->head.continues && c->in.len == c->head_len;
    give_back(c->server, e);
    if (asked && c->phase == HTTP_READS)
        ask_for_body(c);
    return false;
}

void http__go_on(struct http_conn *c)
{
    if (c->looping)
        return;
    c->looping = true;
    while (c->phase == HTTP_READS && !c->closing && step(c))
        ;
    c->looping = false;
    if (c->phase == HTTP_SOCKET && !c->closing)
        http__socket_take(c);
}

void http__take(struct http_conn *c, const uint8_t *bytes, size_t len)
{
    struct http_buffer *b = c->phase == HTTP_ANSWERS ? &c->ahead : &c->in;
    if (c->phase == HTTP_STREAMS || c->phase == HTTP_ENDS || c->closing)
        return; /* there is nothing more to ask */
    if (c->phase == HTTP_READS && c->in.len == 0)
        c->since_ms = http__now_ms(c->server);
    if (!http__append(c, b, bytes, len)) {
        if (c->phase == HTTP_READS)
            http__refuse(c, 503, "the node has no memory left for the request: try again later");
        else
            http__close(c);
        return;
    }
    if (c->phase == HTTP_ANSWERS && b->len > HTTP_AHEAD_BYTES_MAX)
        http__pause(c);
    if (c->phase == HTTP_READS || c->phase == HTTP_SOCKET)
        http__go_on(c);
}
