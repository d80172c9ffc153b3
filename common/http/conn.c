/* A connection's life, from accepting to closing, and what it reads. */
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "common/http/http_impl.h"

/* ---- the end ---- */

static void free_conn(struct http_conn *c)
{
    struct http_server *s = c->server;
    list_remove(&c->link);
    tls_session_free(c->tls); /* the request knows who the peer was */
    http__free_buffer(s, &c->in);
    http__free_buffer(s, &c->ahead);
    http__free_buffer(s, &c->delayed);
    free(c);
    http__handle_closed(s);
}

bool http__settle(struct http_conn *c)
{
    if (c->phase != HTTP_GONE)
        return true;
    free_conn(c);
    return false;
}

static void on_closed(uv_handle_t *handle)
{
    struct http_conn *c = (struct http_conn *)handle;
    c->phase = HTTP_GONE;
    wslay_event_context_free(c->wslay);
    c->wslay = NULL;
    if (c->events != NULL) {
        c->server->figures.streams--;
        c->events->on_close((struct http_stream *)c, c->data);
    }
    if (c->exchange == NULL)
        free_conn(c);
}

void http__close(struct http_conn *c)
{
    if (c->closing)
        return;
    c->closing = true;
    atomic_store(&c->left, true);
    slots_leave(&c->server->slots, &c->slot);
    uv_close((uv_handle_t *)&c->tcp, on_closed);
}

void http__close_again(struct http_conn *c)
{
    uv_tcp_init(c->server->tick.loop, &c->tcp); /* only to be closed */
    uv_close((uv_handle_t *)&c->tcp, on_closed);
}

static void on_shut(uv_shutdown_t *request, int status)
{
    struct http_conn *c = request->data;
    free(request);
    if (status != 0 || atomic_load(&c->left)) /* else its end comes, or sweep.c closes it */
        http__close(c);
}

/* Closing at once could make the client lose the answer, if it is still sending. */
void http__end(struct http_conn *c)
{
    if (c->closing)
        return;
    if (c->phase != HTTP_ENDS) {
        c->phase = HTTP_ENDS;
        c->since_ms = http__now_ms(c->server);
        slots_spoke(&c->server->slots, &c->slot);
        http__resume(c);
    }
    uv_shutdown_t *request = c->shut ? NULL : malloc(sizeof *request);
    if (request == NULL)
        return;
    c->shut = true;
    request->data = c;
    if (uv_shutdown(request, (uv_stream_t *)&c->tcp, on_shut) != 0) {
        free(request);
        http__close(c);
    }
}

/* ---- reading ---- */

static void on_room(uv_handle_t *handle, size_t wanted, uv_buf_t *buf)
{
    struct http_server *s = ((struct http_conn *)handle)->server;
    (void)wanted;
    *buf = uv_buf_init((char *)s->shared, sizeof s->shared);
}

static void on_tls_failed(struct http_conn *c)
{
    c->server->figures.tls_failed++;
    http__say(c, tls_session_why(c->tls));
    http__end(c);
}

/* The first byte is none of TLS. */
static void on_plain(struct http_conn *c, size_t len)
{
    struct http_server *s = c->server;
    tls_session_free(c->tls);
    c->tls = NULL;
    http__rest(c);
    if (tls_context_policy(s->options.tls) == TLS_ACCEPT)
        http__take(c, s->shared, len);
    else
        http__refuse(c, 400, "this port requires TLS: use https://");
}

/* TLS answers some things by itself. Who asks for them again and again has to read, too. */
static void answer_by_tls(struct http_conn *c)
{
    bool reads = http__unread(c) == 0;
    c->tls_unread = (reads ? 0 : c->tls_unread) + tls_session_output(c->tls)->len;
    if (c->tls_unread > HTTP_AHEAD_BYTES_MAX)
        http__close(c);
    else
        http__send_tls(c);
}

static void on_cipher(struct http_conn *c, size_t len)
{
    struct http_server *s = c->server;
    enum tls_state state;
    size_t n;
    if (!c->heard && s->shared[0] != TLS_FIRST_BYTE) {
        on_plain(c, len);
        return;
    }
    c->heard = true;
    tls_session_input(c->tls, s->shared, len);
    if (c->phase == HTTP_SHAKES) {
        state = tls_session_shake(c->tls);
        http__send_tls(c);
        if (state == TLS_FAILED)
            on_tls_failed(c);
        if (state != TLS_OPEN || c->closing)
            return;
        http__rest(c);
    }
    do {
        state = tls_session_read(c->tls, s->plain, sizeof s->plain, &n);
        if (n > 0)
            http__take(c, s->plain, n);
    } while (!c->closing && state == TLS_OPEN && n == sizeof s->plain);
    if (c->closing)
        return;
    answer_by_tls(c);
    if (state != TLS_OPEN) {
        atomic_store(&c->left, true); /* nothing more can be sent, also no answer */
        http__end(c);
    }
}

/* The client sends no more. It may still want the answer, or the rest of it. */
static void on_end(struct http_conn *c)
{
    bool leaves = c->phase == HTTP_ENDS && http__unread(c) > 0;
    atomic_store(&c->left, true);
    if (c->phase == HTTP_ANSWERS || leaves)
        uv_read_stop((uv_stream_t *)&c->tcp);
    else
        http__close(c);
}

static void on_read(uv_stream_t *stream, ssize_t n, const uv_buf_t *buf)
{
    struct http_conn *c = (struct http_conn *)stream;
    (void)buf;
    if (n == 0)
        return;
    if (n == UV_EOF) {
        on_end(c);
        return;
    }
    if (n < 0) {
        http__close(c);
        return;
    }
    c->server->figures.bytes_in += (uint64_t)n;
    if (c->phase == HTTP_ENDS)
        return;
    if (c->tls != NULL)
        on_cipher(c, (size_t)n);
    else
        http__take(c, c->server->shared, (size_t)n);
}

void http__pause(struct http_conn *c)
{
    c->paused = true;
    uv_read_stop((uv_stream_t *)&c->tcp);
}

void http__resume(struct http_conn *c)
{
    if (!c->paused)
        return;
    c->paused = false;
    uv_read_start((uv_stream_t *)&c->tcp, on_room, on_read);
}

/* ---- the beginning ---- */

void http__rest(struct http_conn *c)
{
    c->phase = HTTP_READS;
    c->since_ms = http__now_ms(c->server);
    http__slot_rest(c);
}

/* Leaves the zeros if the system does not tell. */
static void peer_address(const uv_tcp_t *tcp, uint8_t address[HTTP_HOST_BYTES])
{
    struct sockaddr_storage from = {0};
    int len = sizeof from;
    if (uv_tcp_getpeername(tcp, (struct sockaddr *)&from, &len) != 0)
        return;
    if (from.ss_family == AF_INET6)
        memcpy(address, &((struct sockaddr_in6 *)&from)->sin6_addr, HTTP_HOST_BYTES);
    else
        slots_host(address, false, &((struct sockaddr_in *)&from)->sin_addr);
}

static bool begin(struct http_conn *c)
{
    struct http_server *s = c->server;
    peer_address(&c->tcp, c->address);
    if (!http__slot_take(s, c)) {
        http__say(c, "too many connections, and none is idle (http-streams-max, ulimit -n)");
        return false;
    }
    if (s->options.tls != NULL) {
        c->tls = tls_session_new(s->options.tls, TLS_PORT_WEB, true);
        if (c->tls == NULL)
            return false;
    }
    http__rest(c);
    if (c->tls != NULL)
        c->phase = HTTP_SHAKES;
    uv_tcp_nodelay(&c->tcp, 1);
    return uv_read_start((uv_stream_t *)&c->tcp, on_room, on_read) == 0;
}

static struct http_conn *new_conn(struct http_server *s)
{
    struct http_conn *c = calloc(1, sizeof *c);
    if (c == NULL)
        return NULL;
    c->server = s;
    uv_tcp_init(s->listener.loop, &c->tcp);
    s->handles++;
    s->figures.accepted++;
    list_push(&s->conns, &c->link);
    list_init(&c->writes);
    list_init(&c->backlog_link);
    list_init(&c->slot.by_host);
    return c;
}

void http__accept(uv_stream_t *listener, int status)
{
    struct http_server *s = listener->data;
    struct http_conn *c = status != 0 ? NULL : new_conn(s);
    s->owes = status == 0 && c == NULL;
    if (c != NULL && (uv_accept(listener, (uv_stream_t *)&c->tcp) != 0 || !begin(c)))
        http__close(c);
}

void http__adopt(struct http_server *s, int fd)
{
    struct http_conn *c = new_conn(s);
    bool opened = c != NULL && uv_tcp_open(&c->tcp, fd) == 0;
    if (!opened)
        close(fd);
    if (c != NULL && (!opened || !begin(c)))
        http__close(c);
}
