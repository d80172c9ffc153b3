/* A world is opened, entered, left and closed. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/os/image.h"
#include "node/runtime/runtime_impl.h"
#include "sdk/testkit/world_impl.h"

static void tell_mistake(struct world *w)
{
    char text[WORLD_TEXT_BYTES];
    if (w->p->mistake[0] == '\0')
        return;
    memcpy(text, w->p->mistake, sizeof text);
    w->p->mistake[0] = '\0';
    if (w->on_mistake == NULL)
        world__misuse("%s", text);
    w->on_mistake(w, text);
}

/* ---- nodes ---- */

static void tune(struct testcluster *t, uint32_t n, struct runtime_config *config)
{
    struct world *w = t->data;
    struct witness *by = &w->p->witnesses[n];
    config->seed = w->p->seed * 1000 + t->incarnation;
    config->task_grace_ms = WORLD_TASK_GRACE_MS;
    config->black_box = by->box;
    config->find_zone = zones_find;
    config->zones_data = &w->p->zones;
    config->image_of = image_of;
    config->programs = &by->program->hello;
    config->programs_n = by->program->hello == NULL ? 0 : 1;
}

static void opened(struct testcluster *t, uint32_t n)
{
    struct world *w = t->data;
    t->nodes[n].rt->entities.watch = &w->p->witnesses[n].watch;
}

static void collected(struct testcluster *t, uint32_t n)
{
    struct world *w = t->data;
    record__log(w, &t->fx);
    world__find_undeclared_tasks(w, n);
    while (w->p->spent_n > 0)
        arena_close(&w->p->spent[--w->p->spent_n]);
}

static void on_worker(struct testcluster *t, uint32_t n, struct worker_frame *f)
{
    struct world *w = t->data;
    struct troupe_bytes text;
    if (worker_frame_is(troupe_bytes(f->bytes, f->len), "ping", &text))
        world__hear(w, n, f->worker, troupe_bytes_of("{\"pong\":[]}"));
    else if (w->p->remote != NULL)
        remote__forward(w, f);
    else if (f->what != WORKER_FRAME)
        world__misuse("the node has disconnected the task worker: %.*s", (int)f->len,
                      (const char *)f->bytes);
    if (worker_frame_is(troupe_bytes(f->bytes, f->len), "exit", &text))
        world__restart_task_worker(w, n, f->worker);
    free(f);
}

static bool serves(struct testcluster *t, uint32_t n)
{
    return t->nodes[n].rt != NULL && t->nodes[n].phase == RUNTIME_SERVING;
}

void world__start(struct world *w, uint32_t n, struct program *program)
{
    struct witness *by = &w->p->witnesses[n];
    struct testcluster_node *node = &w->p->t.nodes[n];
    if (w->p->remote != NULL)
        remote__leave(w, n);
    box__close(by);
    *by = (struct witness){.w = w, .program = program, .box = box__open(program)};
    by->watch = check__watch(by);
    node->kinds = program->kinds;
    node->kinds_n = program->n;
    node->outage_grace_ms = WORLD_GRACE_MS;
    node->believes = STORE_FATE_BURIED; /* whoever was there before has ended */
    if (program->hello == NULL && program->mirror == NULL)
        program->mirror = check__open_mirror(w, program);
    testcluster_start(&w->p->t, n);
    if (w->p->remote != NULL)
        remote__join(w, n);
    world__connect_task_workers(w, n);
    if (!testcluster_until(&w->p->t, serves, n, WORLD_SERVES_MS))
        world__misuse("the node was not ready within %d s of virtual time: set TROUPE_TEST_LOG=1 "
                      "to see its log",
                      WORLD_SERVES_MS / 1000);
}

/* ---- the world ---- */

struct world *world__open(struct program *program, const struct world_start *start)
{
    child__keep_in();
    struct world *w = world__allocate(sizeof *w);
    struct world_private *p = w->p = world__allocate(sizeof *p);
    p->seed = start->seed;
    p->remote = start->remote;
    p->second = TESTCLUSTER_NODES_MAX;
    arena_init(&p->shown, 0, 0);
    arena_init(&p->record, 0, 0);
    arena_init(&p->request, 0, 0);
    arena_init(&p->lasting, 0, 0);
    world_forget(w);
    w->text = "";
    w->outcome = WORLD_NOT_RUN;
    p->programs = program;
    testcluster_open(&p->t, program->kinds, program->n);
    if (start->now_ms != 0)
        p->t.now.wall_ms = start->now_ms;
    p->t.trace = getenv("TROUPE_TEST_LOG") != NULL;
    p->t.data = w;
    p->t.tune = tune;
    p->t.on_worker = on_worker;
    p->t.opened = opened;
    p->t.collected = collected;
    world__start(w, p->node, program);
    return w;
}

struct world *world_open_seeded(const struct troupe_plugin *plugin, uint64_t seed)
{
    return world__open(program_new(plugin), &(struct world_start){.seed = seed});
}

struct world *world_open(const struct troupe_plugin *plugin)
{
    return world_open_seeded(plugin, 1);
}

void world_close(struct world *w)
{
    struct world_private *p = w->p;
    child__keep_in();
    unchecked__close(w);
    messages__close(w);
    calls__close(w);
    testcluster_close(&p->t);
    while (p->spent_n > 0)
        arena_close(&p->spent[--p->spent_n]);
    free(p->spent);
    free(p->sent);
    free(p->published);
    for (uint32_t n = 0; n < TESTCLUSTER_NODES_MAX; n++)
        box__close(&p->witnesses[n]);
    for (size_t i = 0; i < WORLD_RECORDS; i++) {
        for (struct record *r = p->records[i], *next; r != NULL; r = next) {
            next = r->next;
            free(r);
        }
    }
    for (struct program *program = p->programs, *next; program != NULL; program = next) {
        next = program->next;
        program_free(program);
    }
    arena_close(&p->shown);
    arena_close(&p->record);
    arena_close(&p->request);
    arena_close(&p->lasting);
    zones_close(&p->zones);
    look__forget_plans(w);
    free(p);
    free(w);
}

bool world__enter(struct world *w)
{
    struct world_private *p = w->p;
    look__forget_plans(w);
    if (p->inside++ > 0)
        return true;
    if (w->in_child && !child__rehearse(w)) {
        p->inside--;
        return false;
    }
    arena_reset(&p->shown);
    return true;
}

void world__leave(struct world *w)
{
    look__forget_plans(w);
    if (--w->p->inside > 0)
        return;
    if (w->p->rehearses)
        child__end();
    tell_mistake(w);
}

void world_advance(struct world *w, uint64_t ms)
{
    struct testcluster *t = &w->p->t;
    if (!world__enter(w)) {
        world__mistake(w, "%s", w->p->text);
        tell_mistake(w);
        return;
    }
    uint64_t until_ns = t->now.mono_ns + ms * TESTCLUSTER_MS;
    do
        calm__leap(w, until_ns);
    while (world__once(w, until_ns));
    world__leave(w);
}

uint64_t world_now_ms(const struct world *w)
{
    return w->p->t.now.wall_ms;
}
