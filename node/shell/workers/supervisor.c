/* Supervises the worker processes. Each copy of each command is a child (struct pool_child), and a
 * child has a process. A process that ends is restarted. To load new code, the child starts a
 * second process, which takes over when the core has accepted its worker. Until then the first
 * process keeps serving. Any other process has to run the deployed code, or it is refused.
 *
 * A process starts in the directory that worker-directory resolves to at that moment. If a child
 * has no process and that code does not start, the next attempt uses the directory that served
 * last.
 *
 * A process that is stuck in a handler may still answer, so it stays and gets a helper process. The
 * helper stays for a while, because the next handler may take as long, and it takes over if the
 * first process ends. Each child has at most one helper, and helpers start one at a time: if the
 * machine is slow, more processes would not help. */
#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include "node/shell/log/log.h"
#include "node/shell/system/clock.h"
#include "node/shell/workers/directory.h"
#include "node/shell/workers/pool_impl.h"

enum {
    PAUSE_MS_MIN = 100,
    PAUSE_MS_MAX = 10000,
    PAUSE_SERVED_MS_MAX = 400, /* of one that the core has taken: a call may be why it has ended,
                                  and that is for the core to prevent, while other calls wait */
    STEADY_MS = 500, /* a worker that has served for so long is started again without delay */
    HELPER_MS = 60000,
};

static uint64_t earlier(uint64_t a, uint64_t b)
{
    return b != 0 && b < a ? b : a;
}

/* ---- what it prints ---- */

/* Reads once, which is all that a pipe holds. A worker that prints faster than the node can log
 * waits for the pipe. */
static void read_output(struct pool_process *process)
{
    struct worker_pool *p = process->pool;
    ssize_t n = read(process->out, p->buffer, POOL_READ_BYTES);
    if (n > 0)
        worker_output_take(&process->output, p->buffer, (size_t)n, pool__now(p));
    else if (n == 0 || (errno != EAGAIN && errno != EINTR)) /* the process has closed it */
        uv_poll_stop(&process->out_poll);
}

static void on_output(uv_poll_t *poll, int status, int events)
{
    (void)status;
    (void)events;
    read_output(poll->data);
}

/* ---- beginning ---- */

static struct pool_process *new_process(struct worker_pool *p, struct pool_child *child, int out)
{
    struct pool_process *process = calloc(1, sizeof *process);
    if (process == NULL || uv_poll_init(&p->loop, &process->out_poll, out) != 0) {
        free(process);
        return NULL;
    }
    process->pool = p;
    process->child = child;
    process->command = child->command;
    process->runs_tasks = child->runs_tasks;
    process->generation = p->generation;
    process->deployed = child->deployed;
    process->started_wall_ms = clock_now().wall_ms;
    process->number = ++p->last_process;
    process->out = out;
    process->out_poll.data = process;
    process->abort_ms = pool__now(p) + p->options->wait_ms;
    worker_output_init(&process->output, p->commands[child->command]);
    list_push(&p->processes, &process->link);
    uv_poll_start(&process->out_poll, UV_READABLE, on_output);
    return process;
}

static void plan_start(struct worker_pool *p, struct pool_child *child)
{
    child->start_ms = pool__now(p) + child->pause_ms;
    p->changed = true;
}

/* Has the spawner start the process. If there is no spawner, its end is noticed elsewhere. */
static void spawn(struct pool_process *process, int output, bool as_served)
{
    struct worker_pool *p = process->pool;
    int served = p->served[process->command];
    process->directory = worker_directory_open(p->options->directory);
    process->is_fallback =
        as_served && served >= 0 && !worker_directory_is_same(served, process->directory);
    uint32_t line = process->command + (process->runs_tasks ? POOL_COMMANDS_MAX : 0);
    spawner_start(&p->spawner, process->number, line, output,
                  process->is_fallback ? served : process->directory);
}

/* Starts a process for the child; as_served: in the directory that served last. Returns NULL if
 * memory or descriptors run out. */
static struct pool_process *start(struct worker_pool *p, struct pool_child *child, bool as_served)
{
    int ends[2];
    struct pool_process *process = NULL;
    if (pipe2(ends, O_CLOEXEC) == 0) {
        fcntl(ends[0], F_SETFL, O_NONBLOCK); /* ours alone: programs expect to wait */
        process = new_process(p, child, ends[0]);
        if (process == NULL)
            close(ends[0]);
        else
            spawn(process, ends[1], as_served);
        close(ends[1]);
    }
    if (process == NULL)
        log_line(LOG_LEVEL_ERROR, "cannot start a worker; retrying", "why", strerror(errno),
                 "command", p->commands[child->command], NULL);
    return process;
}

/* ---- the end ---- */

void pool__abort(struct pool_process *process)
{
    spawner_signal(&process->pool->spawner, process->number, SIGABRT);
    spawner_signal(&process->pool->spawner, process->number, SIGCONT); /* somebody may halt it */
    process->abort_ms = 0;
    process->kill_ms = pool__now(process->pool) + POOL_ABORT_MS;
    process->pool->changed = true;
}

/* Returns whether the program may have printed where it was. Those two signals leave no time. */
static bool has_told_where(const struct worker_output *o, int status)
{
    return o->stack[0] != '\0' && WIFSIGNALED(status) && WTERMSIG(status) != SIGKILL &&
           WTERMSIG(status) != SIGTERM;
}

static void say_end(const struct pool_process *process, int status)
{
    const struct worker_output *o = &process->output;
    char how[64];
    if (WIFSIGNALED(status))
        snprintf(how, sizeof how, "signal %d, %s", WTERMSIG(status), strsignal(WTERMSIG(status)));
    else
        snprintf(how, sizeof how, "exit code %d", WEXITSTATUS(status));
    if (process->leaves || (process->is_spare && status == 0))
        log_line(LOG_LEVEL_INFO,
                 process->runs_tasks ? "a task worker has left" : "a worker has left", "how", how,
                 "pid", o->pid, "command", o->command, NULL);
    else
        log_line(LOG_LEVEL_ERROR,
                 process->runs_tasks ? "a task worker has ended" : "a worker has ended", "how", how,
                 "said_last", o->last, "pid", o->pid, "command", o->command,
                 has_told_where(o, status) ? "where" : NULL, o->stack, NULL);
}

/* Whoever waits for the first hello is told what the worker has said instead. */
static void note_last_words(const struct pool_process *process)
{
    struct worker_pool *p = process->pool;
    if (p->is_settled || process->output.last[0] == '\0')
        return;
    pthread_mutex_lock(&p->lock);
    memcpy(p->said_last, process->output.last, sizeof p->said_last);
    pthread_mutex_unlock(&p->lock);
}

static void on_output_closed(uv_handle_t *handle)
{
    free(handle->data);
}

/* Has a process that does not last start again later and later. */
static void note_end(struct pool_child *child, const struct pool_process *process, uint64_t now_ms)
{
    bool steady = process->welcome_ms != 0 && now_ms - process->welcome_ms >= STEADY_MS;
    uint64_t ms = steady || child->pause_ms == 0 ? PAUSE_MS_MIN : 2 * child->pause_ms;
    bool faultless = process->welcome_ms != 0 || process->killed;
    uint64_t max = faultless ? PAUSE_SERVED_MS_MAX : PAUSE_MS_MAX;
    child->pause_ms = ms < max ? ms : max;
}

static void free_child(struct worker_pool *p, struct pool_process *process)
{
    struct pool_child *child = process->child;
    if (child == NULL)
        return;
    process->child = NULL;
    if (child->helper == process) {
        child->helper = NULL;
        child->help_ms =
            pool__now(p) + (process->welcome_ms != 0 ? PAUSE_SERVED_MS_MAX : PAUSE_MS_MAX);
        return;
    }
    if (child->next == process || child->next == NULL)
        pool__settle(p, &child->outcome,
                     process->fault[0] != '\0' ? process->fault : process->output.last);
    if (child->next == process) {
        child->next = NULL;
        child->reload_failed = true;
        log_line(LOG_LEVEL_ERROR,
                 "a new worker has not come as far as to take over: the old one goes on", "command",
                 process->output.command, NULL);
        return;
    }
    note_end(child, process, pool__now(p));
    /* Without a worker, the core would accept code that it has refused as unable to serve. */
    child->falls_back = process->welcome_ms == 0 ? !process->is_fallback : child->reload_failed;
    child->now = child->next;
    child->next = NULL;
    if (child->now == NULL) {
        child->now = child->helper;
        child->helper = NULL;
    }
    if (child->now == NULL && !p->leaving)
        plan_start(p, child);
}

static void end_process(struct pool_process *process, int status)
{
    struct worker_pool *p = process->pool;
    if (process->conn != NULL)
        pool__finish_conn(process->conn);
    read_output(process);
    worker_output_end(&process->output, pool__now(p));
    process->killed = process->kill_ms == 0 && WIFSIGNALED(status) && WTERMSIG(status) == SIGKILL;
    say_end(process, status);
    note_last_words(process);
    free_child(p, process);
    list_remove(&process->link);
    uv_poll_stop(&process->out_poll);
    close(process->out);
    if (process->directory >= 0)
        close(process->directory);
    uv_close((uv_handle_t *)&process->out_poll, on_output_closed);
    p->changed = true;
}

/* ---- news of the spawner ---- */

static void take_news(struct worker_pool *p, const struct spawner_news *news)
{
    for (struct list *l = p->processes.next; l != &p->processes; l = l->next) {
        struct pool_process *process = LIST_ENTRY(l, struct pool_process, link);
        if (process->number != news->number)
            continue;
        process->pid = news->pid;
        snprintf(process->output.pid, sizeof process->output.pid, "%d", (int)news->pid);
        if (news->ended)
            end_process(process, news->status);
        return;
    }
}

/* Somebody has killed it, and all workers have died with it. */
static void replace_spawner(struct worker_pool *p)
{
    log_line(LOG_LEVEL_ERROR, "the worker spawner died, and its workers with it", NULL);
    pool__forget_spawner(p);
    spawner_close(&p->spawner);
    pool__end_children(p);
}

void pool__read_news(struct worker_pool *p)
{
    struct spawner_news news;
    int rc;
    while ((rc = spawner_read(&p->spawner, &news)) == 1)
        take_news(p, &news);
    if (rc < 0 && p->spawner.fd >= 0)
        replace_spawner(p);
}

struct pool_process *pool__find_process(struct worker_pool *p, pid_t pid)
{
    pid_t session = getsid(pid); /* named after the process that the spawner has started */
    for (struct list *l = p->processes.next; l != &p->processes; l = l->next) {
        struct pool_process *process = LIST_ENTRY(l, struct pool_process, link);
        if (process->pid != 0 && process->pid == session)
            return process;
    }
    return NULL;
}

/* ---- helpers ---- */

void pool__retire(struct pool_process *old)
{
    if (old == NULL)
        return;
    struct worker_pool *p = old->pool;
    old->retired_from = old->child;
    old->retired_ms = pool__now(p);
    p->changed = true;
    old->child = NULL;
    old->leaves = true;
    struct worker_frame *frame =
        old->conn == NULL || !old->conn->said_hello
            ? NULL
            : worker_frame_new(old->conn->id, WORKER_LEAVE, troupe_bytes(NULL, 0));
    if (frame != NULL)
        pool__tell_core(p, frame);
    else
        spawner_signal(&p->spawner, old->number, SIGKILL);
}

static void retire_helper(struct pool_child *child)
{
    pool__retire(child->helper);
    child->helper = NULL;
}

static bool is_coming(const struct pool_process *process)
{
    return process != NULL && process->welcome_ms == 0;
}

static void start_spare(struct worker_pool *p, struct pool_child *child)
{
    struct pool_process *spare =
        child == NULL || child->is_disabled || p->leaving ? NULL : start(p, child, true);
    if (spare == NULL)
        return;
    spare->child = NULL;
    spare->is_spare = p->changed = true;
}

void pool__help(const struct pool_process *process)
{
    struct worker_pool *p = process->pool;
    uint64_t now_ms = pool__now(p);
    struct pool_child *to = NULL;
    if (process->runs_tasks) {
        start_spare(p, process->child);
        return;
    }
    for (size_t i = 0; i < p->children_n; i++) {
        struct pool_child *child = &p->children[i];
        if (child->command != process->command || child->runs_tasks)
            continue;
        if (child->now == NULL || is_coming(child->now) || is_coming(child->next) ||
            is_coming(child->helper))
            return;
        if (child->helper == NULL && now_ms >= child->help_ms)
            to = child;
    }
    if (to == NULL || p->leaving)
        return;
    log_line(LOG_LEVEL_WARN, "starting an extra worker: a slow handler is blocking other calls",
             "command", process->output.command, NULL);
    to->helper = start(p, to, true); /* a slow handler is no reason to deploy */
    to->helped_ms = now_ms + HELPER_MS;
    to->help_ms = now_ms + PAUSE_SERVED_MS_MAX; /* if there is none */
    p->changed = true;
}

/* ---- new code ---- */

/* Remembers the directory of a welcome worker. A worker in an earlier release directory cannot see
 * that it is stale, so the pool reports that for it. */
static void note_directory(struct pool_process *process)
{
    struct worker_pool *p = process->pool;
    int *served = &p->served[process->command];
    if (process->is_fallback) {
        struct worker_frame *frame = worker_frame_new(process->conn->id, WORKER_FRAME,
                                                      troupe_bytes_of("{\"stale\":[true]}"));
        if (frame != NULL)
            pool__tell_core(p, frame);
        log_line(LOG_LEVEL_WARN, "a worker started in the previous release directory", "pid",
                 process->output.pid, "command", process->output.command, NULL);
        return;
    }
    if (*served >= 0)
        close(*served);
    *served = process->directory;
    process->directory = -1;
}

/* Remembers the code of a welcome worker. A deploy counts for all copies of its command, so that
 * one whose reload has failed can still catch up. */
static void note_code(const struct pool_process *process)
{
    struct worker_pool *p = process->pool;
    bool is_deploy = process->deployed.hash == 0 && !process->runs_tasks;
    for (struct pool_child *child = p->children; child < p->children + p->children_n; child++) {
        if (child == process->child ||
            (is_deploy && child->command == process->command && !child->runs_tasks &&
             child->deployed.hash != 0 && process->generation == p->generation))
            child->deployed =
                (struct pool_code){process->conn->code_hash, process->started_wall_ms};
    }
}

void pool__welcome(struct pool_process *process)
{
    struct worker_pool *p = process->pool;
    struct pool_child *child = process->child;
    process->welcome_ms = pool__now(p);
    if (process->is_spare && process->generation != p->generation) /* a reload has overtaken it */
        pool__retire(process);
    if (child == NULL)
        return;
    if (!child->follows_kinds)
        note_directory(process);
    note_code(process);
    if (!child->runs_tasks)
        pool__update_tasks(process);
    if (process == (child->next != NULL ? child->next : child->now)) {
        pool__await_tasks(p, child);
        pool__settle(p, &child->outcome, NULL);
    }
    if (child->next != process)
        return;
    log_always(process->runs_tasks ? "a new task worker takes over" : "a new worker takes over",
               (const struct log_field[]){{"pid", process->output.pid},
                                          {"command", process->output.command}},
               2);
    pool__retire(child->now);
    retire_helper(child); /* which has the old code, too */
    child->now = process;
    child->next = NULL;
}

void pool__supersede(struct pool_process *process)
{
    process->is_superseded = process->pool->changed = true;
    if (process->child != NULL && process->child->helper == process)
        retire_helper(process->child);
}

/* Returns when to look again; 0: never. The pause slows down workers that supersede each other in
 * turn, because their declarations differ at each start. */
static uint64_t replace_superseded(struct worker_pool *p, struct pool_child *child, uint64_t now_ms)
{
    if (child->now == NULL || !child->now->is_superseded || child->next != NULL)
        return 0;
    if (now_ms < child->replace_ms)
        return child->replace_ms;
    child->now->is_superseded = false;
    child->replace_ms = now_ms + PAUSE_MS_MAX;
    child->next = start(p, child, true);
    return 0;
}

void pool__renew(struct worker_pool *p)
{
    p->generation++;
    for (size_t i = 0; i < p->children_n; i++) {
        struct pool_child *child = &p->children[i];
        if (child->follows_kinds)
            continue;
        child->reload_failed = false;
        if (child->now == NULL) { /* the next one has the new code anyway */
            child->start_ms = pool__now(p);
            child->falls_back = false;
            child->deployed = (struct pool_code){0};
            continue;
        }
        if (child->next != NULL) { /* a process that may have read the code before it was changed */
            child->next->child = NULL;
            child->next->leaves = true;
            spawner_signal(&p->spawner, child->next->number, SIGKILL);
        }
        child->next = start(p, child, false);
        if (child->next == NULL)
            pool__settle(p, &child->outcome, "the node is out of memory or file descriptors");
        else
            child->next->deployed = (struct pool_code){0};
    }
    p->changed = true;
}

/* ---- the end of all ---- */

void pool__leave_children(struct worker_pool *p)
{
    for (struct list *l = p->processes.next; l != &p->processes; l = l->next) {
        struct pool_process *process = LIST_ENTRY(l, struct pool_process, link);
        process->leaves = true;
        process->abort_ms = 0;
        if (process->conn == NULL)
            spawner_signal(&p->spawner, process->number, SIGKILL);
    }
}

void pool__end_children(struct worker_pool *p)
{
    while (!list_is_empty(&p->processes))
        end_process(LIST_ENTRY(p->processes.next, struct pool_process, link), SIGKILL);
}

/* ---- time ---- */

static uint64_t look_at_process(struct pool_process *process, uint64_t now_ms)
{
    struct worker_pool *p = process->pool;
    if (process->abort_ms != 0 && now_ms >= process->abort_ms) {
        log_line(LOG_LEVEL_ERROR, "a worker is ended: it has said no hello", "pid",
                 process->output.pid, "command", process->output.command, NULL);
        snprintf(process->fault, sizeof process->fault, "it did not send its hello message");
        pool__abort(process);
    }
    if (process->kill_ms != 0 && now_ms >= process->kill_ms) {
        spawner_signal(&p->spawner, process->number, SIGKILL);
        process->kill_ms = 0;
    }
    uint64_t next_ms = earlier(UINT64_MAX, pool__limit_retired(process, now_ms));
    return earlier(earlier(next_ms, process->abort_ms), process->kill_ms);
}

/* Begins again after its death. */
static bool has_spawner(struct worker_pool *p)
{
    if (p->spawner.fd >= 0)
        return true;
    return spawner_open(&p->spawner, &p->spawns) == 0 && pool__watch_spawner(p);
}

uint64_t pool__look_at_children(struct worker_pool *p, uint64_t now_ms)
{
    uint64_t next_ms = UINT64_MAX;
    for (size_t i = 0; i < p->children_n && !p->leaving; i++) {
        struct pool_child *child = &p->children[i];
        if (child->is_disabled)
            continue;
        if (child->now == NULL && now_ms >= child->start_ms) {
            bool as_served = child->falls_back || child->follows_kinds;
            child->now = has_spawner(p) ? start(p, child, as_served) : NULL;
            child->start_ms = now_ms + PAUSE_MS_MAX; /* if there is none */
        }
        if (child->now == NULL)
            next_ms = earlier(next_ms, child->start_ms);
        next_ms = earlier(next_ms, replace_superseded(p, child, now_ms));
        if (child->helper != NULL && now_ms >= child->helped_ms)
            retire_helper(child);
        if (child->helper != NULL)
            next_ms = earlier(next_ms, child->helped_ms);
    }
    for (struct list *l = p->processes.next; l != &p->processes; l = l->next)
        next_ms =
            earlier(next_ms, look_at_process(LIST_ENTRY(l, struct pool_process, link), now_ms));
    return next_ms;
}
