/* Learns from the first hello of each program which kinds its workers run. The node waits for that
 * before it begins, for it tells the others which kinds it has.
 *
 * Programs that others start are known by the kinds that the node waits for. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "node/shell/log/log.h"
#include "node/shell/workers/pool_impl.h"
#include "node/workers/entity/state.h"
#include "troupe/error.h"

enum { KIND_LIST_BYTES = 256 };

/* Returns what the shell gets. Of a single command it need not wait for the end: the program can
 * take its place, and is the one whose number the log has. */
static const char *line_of(struct worker_pool *p, const char *command)
{
    size_t word = strcspn(command + strspn(command, " "), " =");
    bool single =
        strpbrk(command, ";&|(){}`") == NULL && command[strspn(command, " ") + word] != '=';
    return arena_printf(&p->arena, "%s%s", single ? "exec " : "", command);
}

static int add_commands(struct worker_pool *p, const char *rest)
{
    while (*rest != '\0') {
        size_t len = strcspn(rest, "\n");
        char *command = arena_printf(&p->arena, "%.*s", (int)len, rest);
        rest += len + (rest[len] == '\n');
        if (command == NULL)
            return TROUPE_ENOMEM;
        if (command[strspn(command, " ")] == '\0')
            continue;
        if (p->commands_n == POOL_COMMANDS_MAX)
            return TROUPE_ELIMIT;
        const char *line = line_of(p, command);
        const char *for_tasks =
            line == NULL ? NULL
                         : arena_printf(&p->arena, "export TROUPE_WORKER_ROLE=tasks; %s", line);
        if (for_tasks == NULL)
            return TROUPE_ENOMEM;
        p->shell_lines[p->commands_n] = line;
        p->shell_lines[POOL_COMMANDS_MAX + p->commands_n] = for_tasks;
        p->served[p->commands_n] = -1;
        p->commands[p->commands_n++] = command;
    }
    return 0;
}

int pool__init_programs(struct worker_pool *p)
{
    int rc = add_commands(p, p->options->commands);
    p->programs_n = p->kind_commands_n = p->commands_n;
    if (rc == 0)
        rc = add_commands(p, p->options->task_commands);
    p->is_settled = p->commands_n == 0 && p->options->kinds[0] == '\0';
    return rc;
}

/* ---- what is missing ---- */

static bool serves(const struct worker_hello *h, const char *name, size_t len)
{
    for (size_t i = 0; i < h->kinds_n; i++) {
        const char *kind = h->kinds[i].kind.name;
        if (strlen(kind) == len && memcmp(kind, name, len) == 0)
            return true;
    }
    return false;
}

/* Returns the first kind of worker-kinds that nobody serves but, perhaps, `by`, and its length;
 * NULL: there is none. by: NULL, or somebody who has to serve it. */
static const char *missing_kind(const struct worker_pool *p, const struct worker_hello *by,
                                size_t *len)
{
    const char *name = p->options->kinds;
    for (; p->listen.fd >= 0 && *name != '\0'; name += *len) {
        name += strspn(name, ", ");
        *len = strcspn(name, ", ");
        bool missing = *len > 0 && (by == NULL || serves(by, name, *len));
        for (size_t i = p->kind_commands_n; missing && i < p->programs_n; i++)
            missing = !serves(&p->programs[i].hello, name, *len);
        if (missing)
            return name;
    }
    return NULL;
}

static const char *missing_command(const struct worker_pool *p)
{
    for (uint32_t i = 0; i < p->commands_n; i++) {
        if (!p->has_started[i])
            return p->commands[i];
    }
    return NULL;
}

void pool__say_missing(struct worker_pool *p, char text[WORKER_POOL_ERRMSG_BYTES])
{
    const char *command = missing_command(p);
    size_t len = 0;
    const char *kind = missing_kind(p, NULL, &len);
    if (command != NULL)
        snprintf(text, WORKER_POOL_ERRMSG_BYTES, "no worker sent a hello message: %.300s%s%s",
                 command, p->said_last[0] == '\0' ? "" : ". The last one said: ", p->said_last);
    else
        snprintf(text, WORKER_POOL_ERRMSG_BYTES,
                 "no worker that serves the kind %.*s has connected to %s", (int)len,
                 kind == NULL ? "" : kind, p->listen.address);
}

/* ---- who says hello ---- */

static void tell(const struct worker_hello *h, const char *command)
{
    char kinds[KIND_LIST_BYTES] = "";
    size_t len = 0;
    for (size_t i = 0; i < h->kinds_n && len < sizeof kinds; i++)
        len += (size_t)snprintf(kinds + len, sizeof kinds - len, "%s%s", i == 0 ? "" : ", ",
                                h->kinds[i].kind.name);
    log_line(LOG_LEVEL_INFO, "workers run kinds of this node", "kinds", kinds, "program",
             h->program, "code", h->code, "command", command, NULL);
}

static void fail(struct worker_pool *p, const char *command, const char *why)
{
    p->failure = TROUPE_EINVAL;
    snprintf(p->why, sizeof p->why, "%.300s: invalid hello message: %.500s", command, why);
}

/* Notes a program. process: NULL for an external worker, which needs an awaited kind unless
 * `always`. */
static void learn(struct worker_pool *p, const struct pool_process *process,
                  struct troupe_bytes text, bool always)
{
    char why[WORKER_WHY_BYTES];
    size_t len;
    bool own = process != NULL;
    size_t i = own ? process->command : p->programs_n;
    if (i == POOL_PROGRAMS_MAX || p->programs[i].known)
        return;
    struct pool_program *program = &p->programs[i];
    const char *command = own ? p->commands[i] : p->listen.address;
    arena_init(&program->arena, 0, WORKER_FRAME_BYTES_MAX);
    int rc = worker_hello_read(&program->arena, text, &invocation_callbacks, &program->hello, why);
    if (rc == 0 && (own || always || missing_kind(p, &program->hello, &len) != NULL)) {
        program->known = true;
        p->programs_n += !own;
        if (own)
            p->has_started[i] = true;
        tell(&program->hello, command);
        return;
    }
    if (rc == 0) {
        free(p->unlisted);
        p->unlisted = worker_frame_new(0, WORKER_FRAME, text);
    }
    if (rc != 0 && own)
        fail(p, command, why);
    else if (rc != 0) /* the next release of it may be right */
        log_line(LOG_LEVEL_ERROR, "rejected a worker: invalid hello message", "why", why, "address",
                 command, NULL);
    arena_close(&program->arena);
}

static void learn_tasks(struct worker_pool *p, uint32_t command, struct troupe_bytes text)
{
    char why[WORKER_WHY_BYTES];
    struct arena arena;
    struct worker_hello hello;
    arena_init(&arena, 0, WORKER_FRAME_BYTES_MAX);
    if (worker_hello_read(&arena, text, NULL, &hello, why) == 0)
        p->has_started[command] = true;
    else
        fail(p, p->commands[command], why);
    arena_close(&arena);
}

/* The hash alone proves no change, because two starts can import different sets of files. */
static bool is_undeployed(const struct pool_conn *c)
{
    const struct pool_code *deployed = &c->process->deployed;
    return deployed->hash != 0 && deployed->hash != c->code_hash &&
           c->changed_ms >= deployed->since_ms;
}

const char *pool__role_fault(const struct pool_conn *c)
{
    if (c->process != NULL && is_undeployed(c))
        return "its files differ from the deployed code: "
               "run `troupe reload`, or restore the files";
    if (c->process == NULL || c->process->runs_tasks == c->runs_tasks)
        return NULL;
    return c->runs_tasks ? "the program declares tasks but no kinds; start it with task-worker"
                         : "expected tasks and no kinds, because TROUPE_WORKER_ROLE is 'tasks'; "
                           "the program must follow that variable";
}

static void settle(struct worker_pool *p)
{
    for (size_t i = 0; i < p->programs_n; i++)
        p->hellos[i] = &p->programs[i].hello;
    p->is_settled = true;
}

void pool__do_without_kinds(struct worker_pool *p)
{
    char why[WORKER_POOL_ERRMSG_BYTES];
    if (p->is_settled || missing_command(p) != NULL ||
        (p->unlisted == NULL && p->programs_n == p->kind_commands_n))
        return;
    if (p->programs_n == 0 && p->unlisted != NULL) /* the core needs one program to begin with */
        learn(p, NULL, troupe_bytes(p->unlisted->bytes, p->unlisted->len), true);
    if (p->programs_n == 0)
        return;
    pool__say_missing(p, why);
    log_line(LOG_LEVEL_WARN, "starting without a kind that worker-kinds lists", "why", why, NULL);
    settle(p);
}

void pool__hear_hello(struct worker_pool *p, const struct pool_conn *c, struct troupe_bytes text)
{
    size_t len;
    pthread_mutex_lock(&p->lock);
    if (!p->is_settled) {
        const char *fault = pool__role_fault(c);
        if (fault != NULL)
            fail(p, p->commands[c->process->command], fault);
        else if (!c->runs_tasks)
            learn(p, c->process, text, false);
        else if (c->process != NULL)
            learn_tasks(p, c->process->command, text);
        if (missing_command(p) == NULL && missing_kind(p, NULL, &len) == NULL)
            settle(p);
    }
    pthread_mutex_unlock(&p->lock);
}

void pool__free_programs(struct worker_pool *p)
{
    free(p->unlisted);
    for (size_t i = 0; i < p->commands_n; i++) {
        if (p->served[i] >= 0)
            close(p->served[i]);
    }
    for (size_t i = 0; i < p->programs_n; i++) {
        if (p->programs[i].known)
            arena_close(&p->programs[i].arena);
    }
}
