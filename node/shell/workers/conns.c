/* Connections of workers: frames of 4 bytes length and JSON, both ways. Nothing here waits: what a
 * worker does not read is kept for it, up to a limit that no worker reaches that answers. */
#include <errno.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "node/shell/log/log.h"
#include "node/shell/workers/pool_impl.h"

enum {
    HEAD_BYTES = 4,
    READS_MAX = 16, /* of one worker, before others have their turn */
    LAST_READS_MAX = 1024,
    WRITE_FRAMES = 32,
    QUEUE_BYTES_MAX = 256 << 20,
    SOCKET_BYTES = 4 << 20, /* the system may allow less */
    ACCEPT_AGAIN_MS = 1000,
};

void pool__tell_core(struct worker_pool *p, struct worker_frame *frame)
{
    frame->next = NULL;
    *p->in_tail = frame;
    p->in_tail = &frame->next;
}

/* ---- the end ---- */

static void on_closed(uv_handle_t *handle)
{
    free(handle->data);
}

void pool__end_conn(struct pool_conn *c)
{
    struct worker_pool *p = c->pool;
    pool__tell_core(p, c->gone);
    pool__settle(p, &c->outcome, "the external worker disconnected during the reload");
    if (c->process != NULL) {
        c->process->conn = NULL;
        c->process->kill_ms =
            c->process->kill_ms != 0 ? c->process->kill_ms : pool__now(p) + POOL_LAST_MS;
    }
    while (c->out != NULL) {
        struct worker_frame *next = c->out->next;
        free(c->out);
        c->out = next;
    }
    free(c->in);
    list_remove(&c->link);
    p->conns_n--;
    p->changed = true;
    uv_poll_stop(&c->poll);
    close(c->fd);
    uv_close((uv_handle_t *)&c->poll, on_closed);
}

/* ---- reading ---- */

static void say_fault(const struct pool_conn *c, const char *why)
{
    log_line(LOG_LEVEL_ERROR, "closed a worker connection after a protocol violation", "why", why,
             "pid", c->process == NULL ? "" : c->process->output.pid, "command",
             c->process == NULL ? "" : c->process->output.command, NULL);
}

/* The length has come. */
static bool begin_frame(struct pool_conn *c)
{
    uint32_t len = (uint32_t)c->head[0] << 24 | (uint32_t)c->head[1] << 16 |
                   (uint32_t)c->head[2] << 8 | c->head[3];
    c->head_n = 0;
    c->in_n = 0;
    if (len == 0 || len > WORKER_DONE_BYTES_MAX) {
        say_fault(c, len == 0 ? "a frame is empty" : "a frame has more than 32 MiB");
        return false;
    }
    c->in = worker_frame_new(c->id, WORKER_FRAME, troupe_bytes(NULL, len));
    if (c->in == NULL)
        say_fault(c, "there is no memory for a frame");
    return c->in != NULL;
}

static void take_hello(struct pool_conn *c, struct worker_frame *frame, struct troupe_bytes text)
{
    struct pool_process *process = c->process;
    c->said_hello = true;
    c->due_ms = 0;
    pool__read_hello(c, text);
    pool__hear_hello(c->pool, c, text);
    if (process == NULL) {
        if (!c->is_supervised)
            atomic_store(&c->pool->has_hung, false);
        return;
    }
    process->abort_ms = 0;
    frame->program = process->command + 1;
    frame->is_spare = process->is_spare;
    const char *fault = pool__role_fault(c);
    if (fault == NULL)
        return;
    log_line(LOG_LEVEL_ERROR, "a worker is refused", "why", fault, "command",
             process->output.command, NULL);
    snprintf(process->fault, sizeof process->fault, "%s", fault);
    c->is_refused = c->closes = true;
}

/* Returns false if the frame violates the protocol. */
static bool end_frame(struct pool_conn *c)
{
    struct worker_frame *frame = c->in;
    struct troupe_bytes text;
    if (!worker_frame_fits(troupe_bytes(frame->bytes, frame->len))) {
        say_fault(c, "a frame has more than 16 MiB, and is not a valid 'done' message");
        return false;
    }
    c->in = NULL;
    if (!c->said_hello && worker_frame_is(troupe_bytes(frame->bytes, frame->len), "hello", &text))
        take_hello(c, frame, text);
    if (c->is_refused) {
        free(frame);
        return true;
    }
    if (c->outcome != NULL &&
        worker_frame_is(troupe_bytes(frame->bytes, frame->len), "reloaded", &text))
        pool__hear_reloaded(c, text);
    pool__tell_core(c->pool, frame);
    return true;
}

static bool take_bytes(struct pool_conn *c, const uint8_t *bytes, size_t len)
{
    while (len > 0) {
        if (c->in == NULL) {
            c->head[c->head_n++] = *bytes++;
            len--;
            if (c->head_n == HEAD_BYTES && !begin_frame(c))
                return false;
            continue;
        }
        uint32_t left = c->in->len - c->in_n;
        uint32_t n = len < left ? (uint32_t)len : left;
        memcpy(c->in->bytes + c->in_n, bytes, n);
        c->in_n += n;
        bytes += n;
        len -= n;
        if (c->in_n == c->in->len && !end_frame(c))
            return false;
    }
    return true;
}

/* Reads once. Returns 1 if there may be more, 0 if not now, or -1 if there never will be. */
static int read_some(struct pool_conn *c)
{
    char *buffer = c->pool->buffer;
    bool large = c->in != NULL && c->in->len - c->in_n >= POOL_READ_BYTES;
    ssize_t n = large ? recv(c->fd, c->in->bytes + c->in_n, c->in->len - c->in_n, 0)
                      : recv(c->fd, buffer, POOL_READ_BYTES, 0);
    if (n < 0 && errno == EINTR)
        return 1;
    if (n < 0 && errno == EAGAIN)
        return 0;
    if (n <= 0)
        return -1;
    if (!large)
        return !take_bytes(c, (const uint8_t *)buffer, (size_t)n) ? -1 : n == POOL_READ_BYTES;
    c->in_n += (uint32_t)n;
    return c->in_n == c->in->len && !end_frame(c) ? -1 : 1;
}

static void on_event(uv_poll_t *poll, int status, int events)
{
    struct pool_conn *c = poll->data;
    int more = 1;
    if (status == 0 && (events & UV_WRITABLE) != 0) { /* the rest leaves when the loop has read */
        c->is_full = false;
        uv_poll_start(poll, UV_READABLE, on_event);
    }
    if (status == 0 && (events & UV_READABLE) == 0)
        return;
    for (int i = 0; i < READS_MAX && more == 1; i++)
        more = read_some(c);
    if (more < 0)
        pool__end_conn(c);
}

void pool__finish_conn(struct pool_conn *c)
{
    int more = 1;
    for (int i = 0; i < LAST_READS_MAX && more == 1; i++)
        more = read_some(c);
    pool__end_conn(c);
}

/* ---- coming ---- */

/* Returns which of our processes is at the other end; NULL: none, or one that has a connection. */
static struct pool_process *find_peer(struct worker_pool *p, int fd)
{
    struct ucred peer;
    socklen_t len = sizeof peer;
    pool__read_news(p); /* the process may have been quicker than they */
    struct pool_process *process = NULL;
    if (getsockopt(fd, SOL_SOCKET, SO_PEERCRED, &peer, &len) == 0)
        process = pool__find_process(p, peer.pid);
    bool free = process != NULL && process->conn == NULL;
    if (!free)
        log_line(LOG_LEVEL_WARN,
                 process == NULL ? "rejected a worker that the node did not start; external "
                                   "workers must use worker-listen"
                                 : "a worker connected twice; closing the second connection",
                 "pid", process == NULL ? "" : process->output.pid, NULL);
    return free ? process : NULL;
}

static void add_conn(struct worker_pool *p, int fd, struct pool_process *process)
{
    static const int one = 1, bytes = SOCKET_BYTES;
    struct pool_conn *c = calloc(1, sizeof *c);
    struct worker_frame *gone =
        worker_frame_new(p->last_conn + 1, WORKER_GONE, troupe_bytes(NULL, 0));
    if (c == NULL || gone == NULL || p->conns_n == POOL_CONNS_MAX ||
        uv_poll_init(&p->loop, &c->poll, fd) != 0) {
        log_line(LOG_LEVEL_ERROR, "cannot accept a worker: too many workers, or out of memory",
                 NULL);
        free(c);
        free(gone);
        close(fd);
        return;
    }
    setsockopt(fd, SOL_SOCKET, SO_SNDBUF, &bytes, sizeof bytes);
    setsockopt(fd, SOL_SOCKET, SO_RCVBUF, &bytes, sizeof bytes);
    setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &one, sizeof one); /* fails for a Unix socket */
    c->pool = p;
    c->process = process;
    c->id = ++p->last_conn;
    c->fd = fd;
    c->gone = gone;
    c->out_tail = &c->out;
    c->poll.data = c;
    if (process != NULL) { /* which has a limit of its own */
        process->conn = c;
    } else {
        c->due_ms = pool__now(p) + p->options->wait_ms;
    }
    list_push(&p->conns, &c->link);
    p->conns_n++;
    p->changed = true;
    uv_poll_start(&c->poll, UV_READABLE, on_event);
}

static void on_worker(uv_poll_t *poll, int status, int events)
{
    struct worker_pool *p = poll->data;
    const struct worker_socket *s = poll == &p->own_poll ? &p->own : &p->listen;
    int fd = accept4(s->fd, NULL, NULL, SOCK_CLOEXEC | SOCK_NONBLOCK);
    (void)status;
    (void)events;
    if (fd < 0) {
        if (errno != EMFILE && errno != ENFILE && errno != ENOBUFS && errno != ENOMEM)
            return;
        uv_poll_stop(poll); /* else it would be told of the same worker without end */
        p->accept_ms = pool__now(p) + ACCEPT_AGAIN_MS;
        p->changed = true;
        return;
    }
    struct pool_process *process = poll == &p->own_poll ? find_peer(p, fd) : NULL;
    if (poll == &p->own_poll && process == NULL)
        close(fd);
    else
        add_conn(p, fd, process);
}

void pool__listen(struct worker_pool *p)
{
    if (p->own.fd >= 0)
        uv_poll_start(&p->own_poll, UV_READABLE, on_worker);
    if (p->listen.fd >= 0)
        uv_poll_start(&p->listen_poll, UV_READABLE, on_worker);
}

/* ---- writing ---- */

static void wait_for_reader(struct pool_conn *c)
{
    if (!c->is_full)
        uv_poll_start(&c->poll, UV_READABLE | UV_WRITABLE, on_event);
    c->is_full = true;
}

/* Forgets what has left. */
static void note_written(struct pool_conn *c, size_t n)
{
    c->out_bytes -= n;
    c->out_sent += n;
    while (c->out != NULL && c->out_sent >= HEAD_BYTES + c->out->len) {
        struct worker_frame *frame = c->out;
        c->out_sent -= HEAD_BYTES + frame->len;
        c->out = frame->next;
        free(frame);
    }
    if (c->out == NULL)
        c->out_tail = &c->out;
}

static ssize_t write_some(struct pool_conn *c)
{
    uint8_t heads[WRITE_FRAMES][HEAD_BYTES];
    struct iovec parts[2 * WRITE_FRAMES];
    size_t n = 0, skip = c->out_sent;
    for (struct worker_frame *f = c->out; f != NULL && n < WRITE_FRAMES; f = f->next, n++) {
        uint8_t *head = heads[n];
        for (int i = 0; i < HEAD_BYTES; i++)
            head[i] = (uint8_t)(f->len >> (24 - 8 * i));
        size_t of_head = skip < HEAD_BYTES ? skip : HEAD_BYTES;
        parts[2 * n] = (struct iovec){head + of_head, HEAD_BYTES - of_head};
        parts[2 * n + 1] = (struct iovec){f->bytes + (skip - of_head), f->len - (skip - of_head)};
        skip = 0;
    }
    struct msghdr m = {.msg_iov = parts, .msg_iovlen = 2 * n};
    return sendmsg(c->fd, &m, MSG_NOSIGNAL);
}

static void write_conn(struct pool_conn *c)
{
    while (c->out != NULL) {
        ssize_t n = write_some(c);
        if (n < 0 && errno == EINTR)
            continue;
        if (n < 0 && errno == EAGAIN) {
            wait_for_reader(c);
            return;
        }
        if (n < 0) { /* the worker's last frames can still be read */
            pool__finish_conn(c);
            return;
        }
        note_written(c, (size_t)n);
    }
    if (c->closes)
        pool__end_conn(c);
}

void pool__write_all(struct worker_pool *p)
{
    for (struct list *l = p->conns.next, *next; l != &p->conns; l = next) {
        struct pool_conn *c = LIST_ENTRY(l, struct pool_conn, link);
        next = l->next;
        if ((c->out != NULL || c->closes) && !c->is_full)
            write_conn(c);
    }
}

static void end_worker(struct pool_conn *c)
{
    if (c->process != NULL)
        pool__abort(c->process);
    else if (!c->is_supervised)
        atomic_store(&c->pool->has_hung, true);
    pool__end_conn(c);
}

static void queue(struct pool_conn *c, struct worker_frame *frame)
{
    struct troupe_bytes text;
    if (!c->welcome && worker_frame_is(troupe_bytes(frame->bytes, frame->len), "welcome", &text)) {
        c->welcome = true;
        if (c->process != NULL)
            pool__welcome(c->process);
    }
    if (!c->welcome && c->process != NULL &&
        worker_frame_is(troupe_bytes(frame->bytes, frame->len), "refused", &text))
        pool__note_refusal(c->process, text);
    if (c->runs_tasks && troupe_bytes_equal(troupe_bytes(frame->bytes, frame->len),
                                            troupe_bytes_of("{\"leave\":[]}")))
        c->is_replaced = true; /* later reloads skip a worker that only finishes its attempts */
    frame->next = NULL;
    *c->out_tail = frame;
    c->out_tail = &frame->next;
    c->out_bytes += HEAD_BYTES + frame->len;
    if (c->out_bytes <= QUEUE_BYTES_MAX)
        return;
    say_fault(c, "the worker is not reading its input");
    end_worker(c);
}

void pool__send(struct worker_pool *p, struct worker_frame *frame)
{
    struct pool_conn *c = NULL;
    for (struct list *l = p->conns.next; l != &p->conns && c == NULL; l = l->next) {
        struct pool_conn *one = LIST_ENTRY(l, struct pool_conn, link);
        c = one->id == frame->worker ? one : NULL;
    }
    if (c != NULL && frame->what == WORKER_FRAME) {
        queue(c, frame);
        return;
    }
    if (c != NULL && c->process != NULL && frame->what == WORKER_HELP)
        pool__help(c->process);
    if (c != NULL && c->process != NULL && frame->what == WORKER_SUPERSEDED)
        pool__supersede(c->process);
    if (c != NULL && frame->what == WORKER_END)
        end_worker(c);
    if (c != NULL && frame->what == WORKER_CLOSE) {
        c->closes = true;
        c->due_ms = pool__now(p) + POOL_LAST_MS;
        p->changed = true;
    }
    free(frame);
}

/* ---- time ---- */

uint64_t pool__look_at_conns(struct worker_pool *p, uint64_t now_ms)
{
    uint64_t next_ms = UINT64_MAX;
    if (p->accept_ms != 0 && now_ms >= p->accept_ms) {
        p->accept_ms = 0;
        pool__listen(p);
    }
    if (p->accept_ms != 0)
        next_ms = p->accept_ms;
    for (struct list *l = p->conns.next, *next; l != &p->conns; l = next) {
        struct pool_conn *c = LIST_ENTRY(l, struct pool_conn, link);
        next = l->next;
        if (c->due_ms != 0 && now_ms >= c->due_ms) {
            if (!c->closes)
                say_fault(c, "the worker sent no hello message");
            pool__end_conn(c);
        } else if (c->due_ms != 0 && c->due_ms < next_ms) {
            next_ms = c->due_ms;
        }
    }
    return next_ms;
}
