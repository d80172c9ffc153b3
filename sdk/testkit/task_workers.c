/* The task workers of a world's nodes. Each declaration of tasks is one worker on every node. A
 * remote test declares and runs its tasks (remote.h). In a C test, the world declares each task
 * when it is first started, and the test ends its attempts (tasks.c). */
#include <stdlib.h>

#include "node/runtime/runtime_impl.h"
#include "node/tasks/tasks.h"
#include "sdk/testkit/world_impl.h"

#define FIRST_TASK_WORKER (UINT64_C(1) << 32) /* above the ids of the workers for kinds */

struct task_declaration {
    struct task_declaration *next;
    uint64_t worker;
    struct troupe_bytes frame;
    struct worker_hello hello;
};

void world__hear(struct world *w, uint32_t n, uint64_t worker, struct troupe_bytes frame)
{
    struct worker_frame *f = worker_frame_new(worker, WORKER_FRAME, frame);
    if (f == NULL)
        world__misuse("out of memory");
    testcluster_hear_worker(&w->p->t, n, f, w->p->t.now.mono_ns);
}

bool world__declare_tasks(struct world *w, struct troupe_bytes frame, char why[WORKER_WHY_BYTES])
{
    struct world_private *p = w->p;
    struct task_declaration *d = arena_calloc(&p->lasting, 1, sizeof *d);
    struct troupe_bytes text;
    frame = arena_copy(&p->lasting, frame);
    if (d == NULL || frame.data == NULL)
        world__misuse("out of memory");
    snprintf(why, WORKER_WHY_BYTES, "a task worker's hello must have tasks and no kinds");
    if (!worker_frame_is(frame, "hello", &text) || !worker_hello_is_for_tasks(text) ||
        worker_hello_read(&p->lasting, text, NULL, &d->hello, why) != 0)
        return false;
    d->frame = frame;
    d->worker = p->declarations == NULL ? FIRST_TASK_WORKER : p->declarations->worker + 1;
    d->next = p->declarations;
    p->declarations = d;
    for (uint32_t n = 0; n < TESTCLUSTER_NODES_MAX; n++) {
        if (p->t.nodes[n].rt != NULL)
            world__hear(w, n, d->worker, frame);
    }
    return true;
}

void world__connect_task_workers(struct world *w, uint32_t n)
{
    for (const struct task_declaration *d = w->p->declarations; d != NULL; d = d->next)
        world__hear(w, n, d->worker, d->frame);
}

bool world__tasks_finish(const struct world *w)
{
    return w->p->declarations != NULL && w->p->declarations->hello.finishes;
}

void world__restart_task_worker(struct world *w, uint32_t n, uint64_t worker)
{
    const struct task_declaration *d = w->p->declarations;
    while (d->worker != worker)
        d = d->next;
    struct worker_frame *gone = worker_frame_new(worker, WORKER_GONE, troupe_bytes(NULL, 0));
    if (gone == NULL)
        world__misuse("out of memory");
    testcluster_hear_worker(&w->p->t, n, gone, w->p->t.now.mono_ns);
    world__hear(w, n, worker, d->frame);
}

static bool is_declared(const struct world *w, const char *task)
{
    const struct task_declaration *d = w->p->declarations;
    while (d != NULL && worker_hello_task(&d->hello, task) == NULL)
        d = d->next;
    return d != NULL;
}

static void declare_with_defaults(struct world *w, const char *task)
{
    char hello[WORLD_TEXT_BYTES], why[WORKER_WHY_BYTES];
    snprintf(hello, sizeof hello,
             "{\"hello\":{\"protocol\":%d,\"slots\":%d,\"tasks\":[{\"name\":\"%s\"}]}}",
             WORKER_PROTOCOL, WORKER_SLOTS_MAX, task);
    if (!world__declare_tasks(w, troupe_bytes_of(hello), why))
        world__misuse("%s", why);
}

void world__find_undeclared_tasks(struct world *w, uint32_t n)
{
    struct task_stats stats;
    size_t *i = &w->p->witnesses[n].task_names_n;
    for (; tasks_stats(&w->p->t.nodes[n].rt->entities, *i, &stats); ++*i) {
        if (is_declared(w, stats.name))
            continue;
        if (w->p->remote == NULL)
            declare_with_defaults(w, stats.name);
        else
            world__mistake(w, "task %s: this world has no such task; pass it to World", stats.name);
    }
}

bool world__is_task_worker(uint64_t worker)
{
    return worker >= FIRST_TASK_WORKER;
}
