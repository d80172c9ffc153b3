/* See http.h. The server's life: it listens, and it ends when its last connection has. */
#include <errno.h>
#include <netdb.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "common/http/http_impl.h"
#include "troupe/error.h"

enum { BACKLOG = 1024, TICK_MS = 1000, HEAD_MS = 10000, STALLED_MS = 30000 };

static int fail(char errmsg[HTTP_ERRMSG_BYTES], int code, const char *address, const char *why)
{
    snprintf(errmsg, HTTP_ERRMSG_BYTES, "%.200s: %s", address, why);
    return code;
}

/* HOST:PORT or [HOST]:PORT, to be looked up. */
static int resolve(const char *address, struct sockaddr_storage *to, char errmsg[HTTP_ERRMSG_BYTES])
{
    char host[256];
    const char *colon = strrchr(address, ':'), *begin = address, *end = colon;
    if (colon == NULL || colon == address || (size_t)(colon - address) >= sizeof host)
        return fail(errmsg, TROUPE_EINVAL, address, "the address must be HOST:PORT");
    if (*begin == '[' && end[-1] == ']') {
        begin++;
        end--;
    }
    snprintf(host, sizeof host, "%.*s", (int)(end - begin), begin);
    struct addrinfo hints = {.ai_socktype = SOCK_STREAM, .ai_flags = AI_PASSIVE}, *found = NULL;
    int rc = getaddrinfo(host, colon + 1, &hints, &found);
    if (rc != 0)
        return fail(errmsg, TROUPE_EINVAL, address, gai_strerror(rc));
    memcpy(to, found->ai_addr, found->ai_addrlen);
    freeaddrinfo(found);
    return 0;
}

static void tell_bound(int fd, const char *address, char bound[HTTP_ADDRESS_BYTES])
{
    struct sockaddr_in6 at = {0}; /* an IPv4 address has its port at the same offset */
    socklen_t len = sizeof at;
    int port = getsockname(fd, (struct sockaddr *)&at, &len) == 0 ? ntohs(at.sin6_port) : 0;
    snprintf(bound, HTTP_ADDRESS_BYTES, "%.*s:%d", (int)(strrchr(address, ':') - address), address,
             port);
}

static void set_options(struct http_server *s, const struct http_options *options)
{
    struct http_options *o = &s->options;
    *o = *options;
    o->host_max = o->host_max != 0 ? o->host_max : (o->connections_max + 3) / 4;
    o->head_ms = o->head_ms != 0 ? o->head_ms : HEAD_MS;
    o->stalled_ms = o->stalled_ms != 0 ? o->stalled_ms : STALLED_MS;
    o->backlog_bytes_max = o->backlog_bytes_max != 0 ? o->backlog_bytes_max : o->memory_max;
    s->memory.max = s->unread.max = (size_t)o->memory_max;
}

static struct http_server *new_server(uv_loop_t *loop, const struct http_options *options)
{
    struct http_server *s = calloc(1, sizeof *s);
    if (s == NULL)
        return NULL;
    set_options(s, options);
    list_init(&s->conns);
    list_init(&s->backlogs);
    http__slots_init(s);
    uv_tcp_init(loop, &s->listener);
    uv_timer_init(loop, &s->tick);
    s->listener.data = s->tick.data = s;
    s->handles = 2;
    uv_update_time(loop);
    http__set_date(s);
    return s;
}

/* [::] means all addresses, so on a system without IPv6 it becomes 0.0.0.0. */
static int open_socket(struct sockaddr_storage *at)
{
    const int type = SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC;
    struct sockaddr_in6 six;
    memcpy(&six, at, sizeof six);
    int s = socket(at->ss_family, type, 0);
    if (s >= 0 || errno != EAFNOSUPPORT || at->ss_family != AF_INET6 ||
        !IN6_IS_ADDR_UNSPECIFIED(&six.sin6_addr))
        return s;
    const struct sockaddr_in four = {.sin_family = AF_INET, .sin_port = six.sin6_port};
    memcpy(at, &four, sizeof four);
    return socket(AF_INET, type, 0);
}

int http_bind(int *fd, const char *address, char bound[HTTP_ADDRESS_BYTES],
              char errmsg[HTTP_ERRMSG_BYTES])
{
    static const int on = 1, off = 0;
    struct sockaddr_storage at = {0};
    int rc = resolve(address, &at, errmsg);
    if (rc != 0)
        return rc;
    int s = open_socket(&at);
    bool v6 = at.ss_family == AF_INET6;
    socklen_t len = v6 ? sizeof(struct sockaddr_in6) : sizeof(struct sockaddr_in);
    if (s >= 0 && setsockopt(s, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on) == 0 &&
        (!v6 || setsockopt(s, IPPROTO_IPV6, IPV6_V6ONLY, &off, sizeof off) == 0) &&
        bind(s, (struct sockaddr *)&at, len) == 0 && listen(s, BACKLOG) == 0) {
        tell_bound(s, address, bound);
        *fd = s;
        return 0;
    }
    rc = uv_translate_sys_error(errno);
    if (s >= 0)
        close(s);
    return rc == UV_EADDRINUSE ? fail(errmsg, TROUPE_EBUSY, address,
                                      "the address is in use. Is another node running?")
                               : fail(errmsg, TROUPE_EIO, address, uv_strerror(rc));
}

static int start_accepting(struct http_server *s, char bound[HTTP_ADDRESS_BYTES],
                           char errmsg[HTTP_ERRMSG_BYTES])
{
    const struct http_options *o = &s->options;
    int fd = -1, rc;
    if (o->may_accept != NULL) {
        tell_bound(o->shared_fd, o->address, bound);
        rc = http__share(s);
    } else {
        rc = http_bind(&fd, o->address, bound, errmsg);
        if (rc != 0)
            return rc;
        rc = uv_tcp_open(&s->listener, fd);
        if (rc == 0)
            rc = uv_listen((uv_stream_t *)&s->listener, BACKLOG, http__accept);
        else
            close(fd);
    }
    return rc == 0 ? 0 : fail(errmsg, TROUPE_EIO, o->address, uv_strerror(rc));
}

int http_listen(struct http_server **server, uv_loop_t *loop, const struct http_options *options,
                char bound[HTTP_ADDRESS_BYTES], char errmsg[HTTP_ERRMSG_BYTES])
{
    struct http_server *s = new_server(loop, options);
    if (s == NULL)
        return fail(errmsg, TROUPE_ENOMEM, options->address, "out of memory");
    int rc = start_accepting(s, bound, errmsg);
    if (rc != 0) {
        http_close(s, NULL, NULL);
        return rc;
    }
    uv_timer_start(&s->tick, http__tick, TICK_MS, TICK_MS);
    *server = s;
    return 0;
}

/* ---- the end ---- */

void http_look_again(struct http_server *s)
{
    for (struct list *l = s->conns.next; l != &s->conns; l = l->next) {
        struct http_conn *c = LIST_ENTRY(l, struct http_conn, link);
        if (c->closing || c->tls == NULL || c->phase == HTTP_SHAKES || c->phase == HTTP_ENDS ||
            tls_session_is_welcome(c->tls, s->options.tls))
            continue;
        http__say(c, tls_session_why(c->tls));
        if (c->exchange != NULL)
            c->exchange->head.keeps = false;
        else
            http__end(c);
    }
}

static void free_pool(struct http_server *s)
{
    while (s->pool != NULL) {
        struct http_exchange *e = s->pool;
        s->pool = e->next;
        free(e);
    }
}

void http__handle_closed(struct http_server *s)
{
    void (*on_closed)(void *data) = s->on_closed;
    void *data = s->closed_data;
    if (--s->handles > 0)
        return;
    free_pool(s);
    free(s);
    if (on_closed != NULL)
        on_closed(data);
}

static void on_handle_closed(uv_handle_t *handle)
{
    http__handle_closed(handle->data);
}

void http_stop(struct http_server *s)
{
    if (s->stops)
        return;
    s->stops = true;
    uv_close((uv_handle_t *)&s->listener, on_handle_closed);
    if (s->shares) {
        uv_close((uv_handle_t *)&s->poll, on_handle_closed);
        uv_close((uv_handle_t *)&s->retry, on_handle_closed);
    }
    while (!list_is_empty(&s->slots.strangers))
        http__end(LIST_ENTRY(s->slots.strangers.next, struct http_conn, slot.link));
}

void http_close(struct http_server *s, void (*on_closed)(void *data), void *data)
{
    INVARIANT(!s->closes);
    s->on_closed = on_closed;
    s->closed_data = data;
    s->closes = true;
    http_stop(s);
    uv_close((uv_handle_t *)&s->tick, on_handle_closed);
    for (struct list *l = s->conns.next; l != &s->conns; l = l->next)
        http__close(LIST_ENTRY(l, struct http_conn, link));
}

void http_look(const struct http_server *s, struct http_figures *figures)
{
    *figures = s->figures;
    figures->connections = s->slots.n;
}

void http__say(const struct http_conn *c, const char *why)
{
    struct http_server *s = c->server;
    s->figures.refused++;
    if (s->options.on_refused != NULL)
        s->options.on_refused(s->options.data, why, c->slot.host, c->phase == HTTP_SHAKES);
}
