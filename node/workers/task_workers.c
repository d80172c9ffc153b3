/* See task_workers.h. */
#include "node/workers/task_workers.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "common/base/invariant.h"
#include "node/workers/workers_impl.h"

enum {
    SPARE_OPEN_MS = 2000,   /* time for a new spare's group to gather */
    SPARE_START_MS = 15000, /* a spare that has not connected by then is requested again */
    SPARE_SILENT_MS = 5000, /* beyond worker-timeout, before an external worker kills its spare */
    REPLACED_MAX = 3, /* below the driver's limit, at which it aborts the oldest one's attempts */
    REPLACE_AGAIN_MS = 10000,
    PONG_MS = 200,
};

/* Keeps the spares of earlier code from taking attempts after a reload. */
static void close_other_spares(struct workers *ws, const struct task_worker *newest)
{
    for (struct list *l = ws->task_workers.next; l != &ws->task_workers; l = l->next) {
        struct task_worker *tw = LIST_ENTRY(l, struct task_worker, link);
        if (strcmp(tw->hello.code, newest->hello.code) != 0)
            tw->open_until_ns = 0;
    }
}

bool task_workers__admit(struct workers *ws, struct worker *w, const struct worker_frame *frame,
                         struct troupe_bytes text, char why[WORKER_WHY_BYTES])
{
    struct task_worker *tw = calloc(1, sizeof *tw);
    snprintf(why, WORKER_WHY_BYTES, "the node is out of memory");
    if (tw == NULL)
        return false;
    arena_init(&tw->arena, 0, WORKER_FRAME_BYTES_MAX);
    list_init(&tw->link);
    list_init(&tw->attempts);
    list_init(&tw->aborted);
    tw->worker = w;
    w->tasks = tw;
    if (worker_hello_read(&tw->arena, text, NULL, &tw->hello, why) != 0) {
        task_workers__free(w);
        return false;
    }
    tw->is_own = frame->program != 0;
    tw->is_spare = frame->is_spare || tw->hello.is_spare;
    if (tw->is_spare) {
        tw->open_until_ns = ws->fx->now.mono_ns + SPARE_OPEN_MS * NS_PER_MS;
        ws->spare_due_ns = 0;
    } else {
        close_other_spares(ws, tw);
    }
    list_push(&ws->task_workers, &tw->link);
    ws->task_owner->joined(ws->task_owner_data, tw);
    return true;
}

void task_workers__free(struct worker *w)
{
    if (w->tasks == NULL)
        return;
    INVARIANT(w->tasks->attempts_n == 0 && w->tasks->aborted_n == 0);
    list_remove(&w->tasks->link);
    arena_close(&w->tasks->arena);
    free(w->tasks);
    w->tasks = NULL;
}

static bool accepts(const struct task_worker *tw, const char *task)
{
    return !tw->is_spare && !task_worker_is_leaving(tw) &&
           worker_hello_task(&tw->hello, task) != NULL;
}

static uint32_t free_slots(const struct task_worker *tw)
{
    return tw->hello.slots - tw->attempts_n - tw->aborted_n;
}

static const struct task_worker *find_newest(const struct workers *ws, const char *task)
{
    for (struct list *l = ws->task_workers.prev; l != &ws->task_workers; l = l->prev) {
        const struct task_worker *tw = LIST_ENTRY(l, struct task_worker, link);
        if (accepts(tw, task))
            return tw;
    }
    return NULL;
}

const struct worker_task *task_workers_declaration(const struct workers *ws, const char *task)
{
    const struct task_worker *tw = find_newest(ws, task);
    return tw == NULL ? NULL : worker_hello_task(&tw->hello, task);
}

struct task_worker *task_workers_choose(const struct workers *ws, const char *task)
{
    struct task_worker *best = NULL;
    const char *code = NULL;
    uint32_t most = 0;
    for (struct list *l = ws->task_workers.prev; l != &ws->task_workers; l = l->prev) {
        struct task_worker *tw = LIST_ENTRY(l, struct task_worker, link);
        if (!accepts(tw, task) || (code != NULL && strcmp(code, tw->hello.code) != 0))
            continue;
        code = tw->hello.code;
        if (free_slots(tw) > most) {
            most = free_slots(tw);
            best = tw;
        }
    }
    return best;
}

uint32_t task_workers_count(const struct workers *ws, const char *task)
{
    uint32_t n = 0;
    for (struct list *l = ws->task_workers.next; l != &ws->task_workers; l = l->next)
        n += accepts(LIST_ENTRY(l, struct task_worker, link), task);
    return n;
}

size_t task_workers_programs(const struct workers *ws, const char *task, const char **programs,
                             size_t max)
{
    size_t n = 0;
    for (struct list *l = ws->task_workers.next; l != &ws->task_workers && n < max; l = l->next) {
        const struct task_worker *tw = LIST_ENTRY(l, struct task_worker, link);
        if (accepts(tw, task))
            programs[n++] = tw->hello.program;
    }
    return n;
}

/* ---- spares ---- */

static bool is_open(const struct workers *ws, const struct task_worker *tw)
{
    return ws->fx->now.mono_ns < tw->open_until_ns && !task_worker_is_leaving(tw) &&
           free_slots(tw) > 0 && (tw->taken_n == 0 || tw->taken_n < tw->group_max);
}

struct task_worker *task_workers_choose_spare(const struct workers *ws, const char *task,
                                              uint32_t group_max)
{
    for (struct list *l = ws->task_workers.next; l != &ws->task_workers; l = l->next) {
        struct task_worker *tw = LIST_ENTRY(l, struct task_worker, link);
        if (is_open(ws, tw) && tw->taken_n < group_max &&
            worker_hello_task(&tw->hello, task) != NULL)
            return tw;
    }
    return NULL;
}

uint32_t task_workers_count_spares(const struct workers *ws)
{
    uint32_t n = 0;
    for (struct list *l = ws->task_workers.next; l != &ws->task_workers; l = l->next)
        n += LIST_ENTRY(l, struct task_worker, link)->is_spare;
    return n;
}

bool task_workers_request_spare(struct workers *ws, const char *task)
{
    const struct task_worker *tw = find_newest(ws, task);
    char frame[48];
    if (tw == NULL || (!tw->is_own && !tw->hello.starts_spares))
        return false;
    if (ws->fx->now.mono_ns < ws->spare_due_ns || task_workers_count_spares(ws) >= TASK_SPARES_MAX)
        return true;
    ws->spare_due_ns = ws->fx->now.mono_ns + SPARE_START_MS * NS_PER_MS;
    snprintf(frame, sizeof frame, "{\"spare\":[%" PRIu64 "]}",
             (uint64_t)ws->self->config.worker_timeout_ms + SPARE_SILENT_MS);
    if (tw->is_own)
        workers__send(ws, tw->worker, WORKER_HELP, troupe_bytes(NULL, 0));
    else
        task_worker_send(ws, tw, troupe_bytes_of(frame));
    return true;
}

void task_workers__look(struct workers *ws, struct task_worker *tw)
{
    if (tw->is_spare && tw->unsent_n == 0 && !is_open(ws, tw))
        workers__leave(ws, tw->worker);
}

/* ---- single workers ---- */

static uint32_t count_replaced(const struct workers *ws)
{
    uint32_t n = 0;
    for (struct list *l = ws->task_workers.next; l != &ws->task_workers; l = l->next) {
        const struct task_worker *tw = LIST_ENTRY(l, struct task_worker, link);
        n += tw->is_own && !tw->is_spare && tw->worker->leaves;
    }
    return n;
}

void task_worker_replace(struct workers *ws, struct task_worker *tw)
{
    uint64_t now_ns = ws->fx->now.mono_ns;
    tw->open_until_ns = 0;
    if (!tw->is_own || tw->is_spare || tw->worker->leaves || now_ns < tw->replace_ns ||
        count_replaced(ws) >= REPLACED_MAX)
        return;
    tw->replace_ns = now_ns + REPLACE_AGAIN_MS * NS_PER_MS;
    workers__send(ws, tw->worker, WORKER_SUPERSEDED, troupe_bytes(NULL, 0));
}

bool task_worker_is_silent(const struct workers *ws, const struct task_worker *tw)
{
    return ws->fx->now.mono_ns - tw->worker->heard_ns >
           (workers__ping_ms(ws) + PONG_MS) * NS_PER_MS;
}

bool task_worker_is_leaving(const struct task_worker *tw)
{
    return tw->worker->leaves || tw->is_drained;
}

bool task_worker_is_debugged(const struct task_worker *tw)
{
    return tw->worker->debugged;
}

void task_worker_send(struct workers *ws, const struct task_worker *tw, struct troupe_bytes frame)
{
    workers__send(ws, tw->worker, WORKER_FRAME, frame);
}
