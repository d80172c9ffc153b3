/* See pool.h. The life of the pool's thread: workers start, and say what they serve; the
 * core takes over; at the end they leave, and the thread ends with the last one. */
#include "node/shell/workers/pool.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "common/os/worker_environment.h"
#include "node/shell/log/log.h"
#include "node/shell/system/clock.h"
#include "node/shell/workers/pool_impl.h"
#include "troupe/error.h"

enum {
    LOOK_MS = 5,    /* while somebody waits for the thread */
    STUCK_MS = 2000 /* beyond its time: the thread does not end */
};

enum { BRIEF_BYTES_MAX = 16 << 10 }; /* of frames that another thread may write */

/* ---- the turns of its loop ---- */

static void free_frames(struct worker_frame *frames)
{
    while (frames != NULL) {
        struct worker_frame *next = frames->next;
        free(frames);
        frames = next;
    }
}

static struct worker_frame *take_in(struct worker_pool *p)
{
    struct worker_frame *frames = p->in;
    p->in = NULL;
    p->in_tail = &p->in;
    return frames;
}

static void send_all(struct worker_pool *p)
{
    pthread_mutex_lock(&p->lock);
    struct worker_frame *frames = p->out;
    p->out = NULL;
    p->out_tail = &p->out;
    pthread_mutex_unlock(&p->lock);
    while (frames != NULL) {
        struct worker_frame *frame = frames;
        frames = frame->next;
        pool__send(p, frame);
    }
    pool__write_all(p);
}

static void on_timer(uv_timer_t *timer)
{
    ((struct worker_pool *)timer->data)->changed = true;
}

static void look(struct worker_pool *p)
{
    uint64_t now_ms = pool__now(p);
    p->changed = false;
    uint64_t reload_ms = pool__look_at_reload(p, now_ms);
    uint64_t conns_ms = pool__look_at_conns(p, now_ms);
    uint64_t children_ms = pool__look_at_children(p, now_ms);
    uint64_t next_ms = conns_ms < children_ms ? conns_ms : children_ms;
    if (reload_ms < next_ms)
        next_ms = reload_ms;
    if (p->closing && p->close_ms < next_ms)
        next_ms = p->close_ms;
    if (next_ms == UINT64_MAX)
        uv_timer_stop(&p->timer);
    else
        uv_timer_start(&p->timer, on_timer, next_ms > now_ms ? next_ms - now_ms : 0, 0);
}

static void end_if_empty(struct worker_pool *p);

/* Does all that there is to do, before the loop waits. */
static void flush(struct worker_pool *p)
{
    bool has_core = atomic_load(&p->starts);
    do {
        if (p->changed)
            look(p);
        if (p->leaving)
            free_frames(take_in(p));
        else if (has_core && p->in != NULL)
            p->on_frames(p->data, take_in(p));
        send_all(p);
    } while (p->changed || (has_core && p->in != NULL));
    if (atomic_load(&p->hands_over))
        atomic_store(&p->hands_over, false);
    end_if_empty(p);
}

static bool before_sleep(void *pool)
{
    flush(pool);
    return true;
}

static void on_news(uv_poll_t *poll, int status, int events)
{
    (void)status;
    (void)events;
    pool__read_news(poll->data);
}

static void on_handle_closed(uv_handle_t *handle)
{
    free(handle);
}

bool pool__watch_spawner(struct worker_pool *p)
{
    p->news = malloc(sizeof *p->news);
    if (p->news == NULL || uv_poll_init(&p->loop, p->news, p->spawner.fd) != 0) {
        free(p->news);
        p->news = NULL;
        spawner_close(&p->spawner);
        return false;
    }
    p->news->data = p;
    uv_poll_start(p->news, UV_READABLE, on_news);
    return true;
}

void pool__forget_spawner(struct worker_pool *p)
{
    if (p->news == NULL)
        return;
    uv_poll_stop(p->news);
    uv_close((uv_handle_t *)p->news, on_handle_closed);
    p->news = NULL;
}

/* ---- the end ---- */

static void close_handles(struct worker_pool *p)
{
    while (!list_is_empty(&p->conns))
        pool__end_conn(LIST_ENTRY(p->conns.next, struct pool_conn, link));
    free_frames(take_in(p));
    pool__forget_spawner(p);
    if (p->own.fd >= 0)
        uv_close((uv_handle_t *)&p->own_poll, NULL);
    if (p->listen.fd >= 0)
        uv_close((uv_handle_t *)&p->listen_poll, NULL);
    shared_loop_close(&p->shared);
    uv_close((uv_handle_t *)&p->timer, NULL);
}

static void end_if_empty(struct worker_pool *p)
{
    if (!p->closing || p->shared.is_closed ||
        (!list_is_empty(&p->processes) && pool__now(p) < p->close_ms))
        return;
    pool__end_children(p);
    close_handles(p);
}

/* Workers that others have started connect again by themselves, to the next run. */
static void leave(struct worker_pool *p)
{
    p->leaving = true;
    for (struct list *l = p->conns.next, *next; l != &p->conns; l = next) {
        struct pool_conn *c = LIST_ENTRY(l, struct pool_conn, link);
        struct worker_frame *frame =
            worker_frame_new(c->id, WORKER_FRAME, troupe_bytes_of("{\"leave\":[]}"));
        next = l->next;
        if (c->process != NULL && frame != NULL) {
            pool__send(p, frame);
            continue;
        }
        free(frame);
        pool__end_conn(c);
    }
    pool__leave_children(p);
}

static void on_wish(void *pool)
{
    struct worker_pool *p = pool;
    if (atomic_exchange(&p->renews, false) && !p->leaving)
        pool__renew(p);
    if (atomic_exchange(&p->aborts_tasks, false))
        pool__abort_tasks(p);
    p->changed |= atomic_exchange(&p->reloads, false);
    bool closes = atomic_exchange(&p->closes, false);
    if ((atomic_exchange(&p->leaves, false) || closes) && !p->leaving)
        leave(p);
    if (!closes)
        return;
    p->closing = p->changed = true;
    p->close_ms = pool__now(p) + atomic_load(&p->timeout_ms);
}

/* ---- the beginning ---- */

/* The environment of workers. A library that tells systemd how it does would speak for the node. */
static bool make_env(struct worker_pool *p)
{
    static char role[] = "TROUPE_WORKER_ROLE=kinds";
    size_t n = 0, to = 0;
    while (environ[n] != NULL)
        n++;
    p->env = arena_calloc(&p->arena, n + 4, sizeof *p->env);
    if (p->env == NULL)
        return false;
    for (size_t i = 0; i < n; i++) {
        if (worker_inherits(environ[i]) && strncmp(environ[i], "PWD=", 4) != 0)
            p->env[to++] = environ[i];
    }
    snprintf(p->socket_variable, sizeof p->socket_variable, "TROUPE_WORKER_SOCKET=%s",
             p->own.address);
    p->env[to++] = p->socket_variable;
    p->env[to++] = role;
    p->env[to] = arena_printf(&p->arena, "PWD=%s", p->options->directory); /* sh validates it */
    return p->env[to] != NULL;
}

static int fail(char errmsg[WORKER_POOL_ERRMSG_BYTES], int code, const char *why)
{
    snprintf(errmsg, WORKER_POOL_ERRMSG_BYTES, "%s", why);
    return code;
}

static int open_sockets(struct worker_pool *p, char errmsg[WORKER_POOL_ERRMSG_BYTES])
{
    char why[WORKER_SOCKET_ERRMSG_BYTES];
    int rc = 0;
    if (p->options->listen[0] != '\0')
        rc = worker_socket_open(&p->listen, p->options->listen, why);
    if (rc == 0 && p->commands_n > 0)
        rc = worker_socket_open_own(&p->own, why);
    return rc == 0 ? 0 : fail(errmsg, rc, why);
}

static int make_children(struct worker_pool *p)
{
    size_t copies = p->options->copies, n = p->commands_n * copies;
    if (n > POOL_CHILDREN_MAX)
        return TROUPE_ELIMIT;
    p->children_n = n + p->kind_commands_n * copies;
    p->children = arena_calloc(&p->arena, p->children_n + 1, sizeof *p->children);
    for (size_t i = 0; p->children != NULL && i < n; i++) {
        struct pool_child *child = &p->children[i];
        child->command = (uint32_t)(i / copies);
        child->runs_tasks = child->command >= p->kind_commands_n;
        if (child->runs_tasks)
            continue;
        child->tasks = &p->children[n + i];
        *child->tasks = (struct pool_child){.command = child->command,
                                            .runs_tasks = true,
                                            .follows_kinds = true,
                                            .is_disabled = true};
    }
    size_t external_max = p->options->listen[0] == '\0' ? 1 : POOL_CONNS_MAX;
    p->outcomes = arena_alloc(&p->arena, (p->children_n + external_max) * sizeof *p->outcomes);
    return p->children == NULL || p->outcomes == NULL ? TROUPE_ENOMEM : 0;
}

static int init(struct worker_pool *p, char errmsg[WORKER_POOL_ERRMSG_BYTES])
{
    arena_init(&p->arena, 0, 0);
    p->buffer = arena_alloc(&p->arena, POOL_READ_BYTES);
    int rc = pool__init_programs(p);
    if (rc == 0)
        rc = make_children(p);
    if (rc == TROUPE_ELIMIT)
        return fail(errmsg, rc,
                    "a node supports at most 32 worker commands and 256 worker processes");
    if (rc == 0)
        rc = open_sockets(p, errmsg);
    if (rc != 0 && rc != TROUPE_ENOMEM)
        return rc;
    if (rc != 0 || p->buffer == NULL || !make_env(p))
        return fail(errmsg, TROUPE_ENOMEM, "out of memory");
    p->spawns = (struct spawner_options){.commands = p->shell_lines,
                                         .env = p->env,
                                         .directory = p->options->directory,
                                         .file = p->own.address,
                                         .folder = p->own.folder};
    if (p->commands_n > 0 && spawner_open(&p->spawner, &p->spawns) != 0)
        return fail(errmsg, TROUPE_EIO, "cannot start the worker spawner");
    return 0;
}

static void free_pool(struct worker_pool *p)
{
    spawner_close(&p->spawner);
    worker_socket_close(&p->own);
    worker_socket_close(&p->listen);
    pool__free_programs(p);
    free_frames(p->out);
    pthread_mutex_destroy(&p->lock);
    arena_close(&p->arena);
    free(p);
}

static void run(void *pool)
{
    struct worker_pool *p = pool;
    uv_run(&p->loop, UV_RUN_DEFAULT);
    uv_loop_close(&p->loop);
    pthread_mutex_lock(&p->lock);
    p->has_ended = true;
    pthread_mutex_unlock(&p->lock);
}

/* Everything is there but the loop. */
static int start_thread(struct worker_pool *p)
{
    if (uv_loop_init(&p->loop) != 0)
        return TROUPE_EIO;
    const struct shared_loop_callbacks callbacks = {on_wish, before_sleep, p};
    int rc = shared_loop_init(&p->shared, &p->loop, callbacks);
    uv_timer_init(&p->loop, &p->timer);
    p->timer.data = p;
    p->own_poll.data = p->listen_poll.data = p;
    if (rc == 0 && p->own.fd >= 0)
        rc = uv_poll_init(&p->loop, &p->own_poll, p->own.fd);
    if (rc == 0 && p->listen.fd >= 0)
        rc = uv_poll_init(&p->loop, &p->listen_poll, p->listen.fd);
    if (rc != 0 || (p->spawner.fd >= 0 && !pool__watch_spawner(p)))
        return TROUPE_EIO; /* the process ends: nothing is taken apart */
    pool__listen(p);
    p->changed = true;
    return uv_thread_create(&p->thread, run, p) == 0 ? 0 : TROUPE_EIO;
}

int worker_pool_open(struct worker_pool **pool, const struct worker_pool_options *options,
                     char errmsg[WORKER_POOL_ERRMSG_BYTES])
{
    *pool = NULL;
    if (options->commands[0] == '\0' && options->task_commands[0] == '\0' &&
        options->listen[0] == '\0')
        return 0;
    struct worker_pool *p = calloc(1, sizeof *p);
    if (p == NULL)
        return fail(errmsg, TROUPE_ENOMEM, "out of memory");
    p->options = options;
    p->own.fd = p->listen.fd = p->spawner.fd = -1;
    p->in_tail = &p->in;
    p->out_tail = &p->out;
    list_init(&p->conns);
    list_init(&p->processes);
    pthread_mutex_init(&p->lock, NULL);
    int rc = init(p, errmsg);
    if (rc == 0 && start_thread(p) != 0)
        rc = fail(errmsg, TROUPE_EIO, "too few file descriptors or threads");
    if (rc != 0) {
        free_pool(p);
        return rc;
    }
    *pool = p;
    return 0;
}

/* Leaves the lock to the thread for a moment. */
static void wait_a_moment(struct worker_pool *p)
{
    pthread_mutex_unlock(&p->lock);
    nanosleep(&(struct timespec){.tv_nsec = LOOK_MS * 1000000L}, NULL);
    pthread_mutex_lock(&p->lock);
}

int worker_pool_wait(struct worker_pool *p, bool (*is_over)(void),
                     char errmsg[WORKER_POOL_ERRMSG_BYTES])
{
    uint64_t end_ns = clock_now().mono_ns + p->options->wait_ms * UINT64_C(1000000);
    int rc = 0;
    pthread_mutex_lock(&p->lock);
    while (!p->is_settled && p->failure == 0 && rc == 0) {
        wait_a_moment(p);
        rc = is_over() ? TROUPE_ECLOSED : clock_now().mono_ns >= end_ns ? TROUPE_ETIMEOUT : 0;
    }
    if (rc == TROUPE_ETIMEOUT)
        pool__do_without_kinds(p);
    if (p->is_settled)
        rc = 0;
    else if (p->failure != 0)
        rc = fail(errmsg, p->failure, p->why);
    else if (rc == TROUPE_ETIMEOUT)
        pool__say_missing(p, errmsg);
    pthread_mutex_unlock(&p->lock);
    return rc;
}

const struct worker_hello *const *worker_pool_programs(const struct worker_pool *p, size_t *n)
{
    *n = p == NULL ? 0 : p->programs_n;
    return p == NULL ? NULL : p->hellos;
}

void worker_pool_start(struct worker_pool *p,
                       void (*on_frames)(void *data, struct worker_frame *frames), void *data)
{
    if (p == NULL)
        return;
    p->on_frames = on_frames;
    p->data = data;
    atomic_store(&p->starts, true);
    shared_loop_wake(&p->shared);
}

/* ---- any thread ---- */

/* Returns whether the frames are short and hold only invocations. Others may start or end
 * processes. */
static bool are_brief(const struct worker_frame *frames)
{
    static const char DO[] = "{\"do\":";
    size_t bytes = 0;
    for (const struct worker_frame *f = frames; f != NULL; f = f->next) {
        if (f->what != WORKER_FRAME || f->len < sizeof DO ||
            memcmp(f->bytes, DO, sizeof DO - 1) != 0)
            return false;
        bytes += f->len;
    }
    return bytes <= BRIEF_BYTES_MAX;
}

/* Sends the queued frames on the calling thread. Returns whether the pool's thread may sleep on. */
static bool send_as_borrower(struct worker_pool *p)
{
    if (!shared_loop_borrow(&p->shared))
        return false;
    send_all(p);
    bool is_done = !p->changed && p->in == NULL;
    shared_loop_return(&p->shared);
    return is_done;
}

void worker_pool_take(struct worker_pool *p, struct worker_frame *frames)
{
    uv_thread_t self = uv_thread_self();
    if (p == NULL || frames == NULL)
        return;
    bool is_brief = are_brief(frames);
    pthread_mutex_lock(&p->lock);
    bool is_first = p->out == NULL;
    *p->out_tail = frames;
    while (*p->out_tail != NULL)
        p->out_tail = &(*p->out_tail)->next;
    pthread_mutex_unlock(&p->lock);
    if (!is_first || uv_thread_equal(&self, &p->thread))
        return; /* the pool's thread has been woken, or looks before it sleeps */
    if (!is_brief || !send_as_borrower(p))
        shared_loop_wake(&p->shared);
}

static void wish(struct worker_pool *p, atomic_bool *what)
{
    atomic_store(what, true);
    shared_loop_wake(&p->shared);
}

void worker_pool_renew(struct worker_pool *p)
{
    if (p != NULL)
        wish(p, &p->renews);
}

void worker_pool_reload(struct worker_pool *p)
{
    if (p == NULL)
        return;
    atomic_fetch_add(&p->reloads_wanted, 1);
    wish(p, &p->reloads);
}

bool worker_pool_has_hung(const struct worker_pool *p)
{
    return p != NULL && atomic_load(&p->has_hung);
}

void worker_pool_abort_tasks(struct worker_pool *p)
{
    if (p != NULL)
        wish(p, &p->aborts_tasks);
}

void worker_pool_leave(struct worker_pool *p)
{
    if (p != NULL)
        wish(p, &p->leaves);
}

bool worker_pool_close(struct worker_pool *p, uint32_t timeout_ms)
{
    if (p == NULL || p->is_closed)
        return true;
    atomic_store(&p->timeout_ms, timeout_ms);
    wish(p, &p->closes);
    uint64_t end_ns = clock_now().mono_ns + (timeout_ms + STUCK_MS) * UINT64_C(1000000);
    pthread_mutex_lock(&p->lock);
    while (!p->has_ended && clock_now().mono_ns < end_ns)
        wait_a_moment(p);
    bool ended = p->has_ended;
    pthread_mutex_unlock(&p->lock);
    if (!ended)
        return false;
    uv_thread_join(&p->thread);
    spawner_close(&p->spawner);
    worker_socket_close(&p->own);
    worker_socket_close(&p->listen);
    p->is_closed = true;
    return true;
}

void worker_pool_free(struct worker_pool *p)
{
    if (p != NULL)
        free_pool(p);
}
