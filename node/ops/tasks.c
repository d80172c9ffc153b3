/* The method `tasks`, which lists this node's tasks. saved_tasks.c finds the tasks of entities that
 * are not in memory. */
#include "node/tasks/tasks.h"
#include "node/ops/ops_impl.h"
#include "node/workers/task_workers.h"

enum { LISTED_MAX = 1000 };

/* Returns false if out of memory. */
static bool add_programs(const struct ops *ops, Troupe__Rpc__TaskStats *stats, struct arena *arena)
{
    stats->programs = arena_calloc(arena, stats->workers + 1, sizeof *stats->programs);
    if (stats->programs != NULL)
        stats->n_programs = task_workers_programs(ops->entities->workers, stats->name,
                                                  (void *)stats->programs, stats->workers);
    return stats->programs != NULL;
}

static struct troupe_bytes pack_tasks(const struct ops *ops, size_t limit, struct arena *arena)
{
    Troupe__Rpc__Tasks out = TROUPE__RPC__TASKS__INIT;
    bool more = false;
    struct metrics_task *all = ops__task_stats(ops, arena, &out.n_names);
    out.names = arena_calloc(arena, out.n_names + 1, sizeof(void *));
    out.tasks = arena_calloc(arena, limit + 1, sizeof(void *));
    if (all == NULL || out.names == NULL || out.tasks == NULL)
        return troupe_bytes(NULL, 0);
    for (size_t i = 0; i < out.n_names; i++) {
        out.names[i] = &all[i].stats;
        if (!add_programs(ops, out.names[i], arena))
            return troupe_bytes(NULL, 0);
    }
    if (out.n_names > 0)
        out.n_tasks = tasks_list(ops->entities, arena, out.tasks, limit, &more);
    out.more = more;
    out.node = pack_text(ops->self->config.name);
    return pack_message(arena, &out.base);
}

void ops__tasks(struct ops *ops, struct message *m)
{
    const Troupe__Rpc__TasksRequest *in =
        ops__read(ops, m, &troupe__rpc__tasks_request__descriptor, "{\"limit\": 100}");
    if (in == NULL)
        return;
    if (in->limit > LISTED_MAX)
        request_fail(ops->calls, m, TROUPE_INVALID_ARGUMENT,
                     "expected a limit of at most %d; `saved_tasks` lists all tasks", LISTED_MAX);
    else
        request_finish_packed(ops->calls, m, pack_tasks(ops, in->limit, m->request->arena));
}
