/* Decides when task processes start and end. supervisor.c restarts them like any other worker.
 *
 * Each child that runs kinds has a `tasks` child, which is enabled while the command's newest hello
 * has `has_tasks`. As soon as the core welcomes new code for the kinds, the command's task
 * processes are retired, before that code can start a task. New tasks stay queued until the next
 * task process has connected. Code that fails to start therefore never affects tasks.
 *
 * A retired process exits when its attempts have ended, which can take hours. To bound memory, each
 * child keeps at most RETIRED_MAX of them. */
#include "node/shell/log/log.h"
#include "node/shell/workers/pool_impl.h"

enum {
    RETIRED_MAX = 4,
    IDLE_EXIT_MS = 2000, /* a retired process that stays longer is assumed to have attempts */
};

static void replace(struct worker_pool *p, struct pool_child *child, bool has_tasks)
{
    pool__retire(child->now);
    pool__retire(child->next);
    child->now = child->next = NULL;
    child->is_disabled = !has_tasks;
    child->start_ms = child->pause_ms = 0;
    child->deployed = (struct pool_code){0};
    if (!has_tasks)
        pool__settle(p, &child->outcome, NULL);
    p->changed = true;
}

void pool__update_tasks(const struct pool_process *process)
{
    struct worker_pool *p = process->pool;
    const struct pool_conn *c = process->conn;
    for (size_t i = 0; i < p->children_n && !p->aborted_tasks; i++) {
        struct pool_child *child = &p->children[i];
        if (!child->follows_kinds || child->command != process->command ||
            process->generation < child->generation)
            continue;
        if (process->generation > child->generation || c->code_hash != child->code_hash ||
            c->has_tasks == child->is_disabled)
            replace(p, child, c->has_tasks);
        child->generation = process->generation;
        child->code_hash = c->code_hash;
    }
}

/* Returns how many later processes of the same child are retired and still have attempts. */
static uint32_t count_younger(const struct pool_process *old, uint64_t now_ms)
{
    uint32_t n = 0;
    for (struct list *l = old->link.next; l != &old->pool->processes; l = l->next) {
        const struct pool_process *other = LIST_ENTRY(l, struct pool_process, link);
        n += other->retired_from == old->retired_from && other->conn != NULL &&
             now_ms >= other->retired_ms + IDLE_EXIT_MS;
    }
    return n;
}

uint64_t pool__limit_retired(struct pool_process *process, uint64_t now_ms)
{
    if (!process->runs_tasks || process->retired_from == NULL || process->conn == NULL)
        return 0;
    if (now_ms < process->retired_ms + IDLE_EXIT_MS)
        return process->retired_ms + IDLE_EXIT_MS;
    if (count_younger(process, now_ms) < RETIRED_MAX)
        return 0;
    log_line(LOG_LEVEL_WARN, "too many old task workers; aborting the attempts of the oldest",
             "pid", process->output.pid, "command", process->output.command, NULL);
    pool__end_conn(process->conn);
    return 0;
}

void pool__abort_tasks(struct worker_pool *p)
{
    p->aborted_tasks = true;
    for (size_t i = 0; i < p->children_n; i++)
        p->children[i].is_disabled |= p->children[i].runs_tasks;
    for (struct list *l = p->conns.next, *next; l != &p->conns; l = next) {
        struct pool_conn *c = LIST_ENTRY(l, struct pool_conn, link);
        next = l->next;
        if (!c->runs_tasks)
            continue;
        if (c->process != NULL)
            c->process->leaves = true;
        pool__end_conn(c);
    }
}
