/* Looks after workers: whether they are there, and whether a handler holds up all that they have.
 *
 * A handler that takes long without waiting for anything lets no other run, and nobody knows
 * whether it will ever return. Its worker tells, or is silent. It gets nothing more then, and keeps
 * the invocations that it does not decline (answers.c). If no other worker takes invocations, the
 * driver is asked for one.
 *
 * Time is counted in looks, since a node that has stood still itself has not looked. */
#include "node/workers/workers_impl.h"

enum {
    LOOK_MS = 100,
    IDLE_LOOK_MS = 250, /* while no worker has anything to do */
    LATE_MS = 5000,     /* beyond the time of its calls: workers keep that themselves */
    SILENT_MAX = 3,     /* looks in a row that find a worker silent for worker-timeout */

    /* Looks that find a worker held up. */
    QUIET_LOOKS = 4, /* as many find it silent before it counts as held up */
    SAID_LOOKS = 2,  /* as many have passed before it says so */
    HELP_LOOKS = 3,  /* another worker is wanted, if there is none */
    WARN_LOOKS = 6,  /* the log names the handler */

    SAID_MAX = 20, /* looks for which its word counts, if it goes on to speak of other things */
};

uint64_t workers__ping_ms(const struct workers *ws)
{
    uint64_t ms = ws->self->config.worker_timeout_ms / 5;
    return ms < IDLE_LOOK_MS ? IDLE_LOOK_MS : ms;
}

void workers__ping(struct workers *ws, struct worker *w)
{
    w->owes_pong = true;
    w->pinged_ns = ws->fx->now.mono_ns;
    workers__send(ws, w, WORKER_FRAME, troupe_bytes_of("{\"ping\":[]}"));
}

/* ---- handlers that hold up others ---- */

bool workers__note_busy(struct worker *w, struct troupe_bytes text)
{
    struct json_scan s = json_scan(text);
    uint64_t number = 0;
    if (!json_scan_enter(&s, '[') || (json_scan_next(&s, ']') && !json_scan_uint(&s, &number)))
        return false;
    if (w->debugged)
        return true;
    if (number == 0)
        w->held_n = 0;
    else if (w->held_n == 0 || (w->holder != 0 && w->holder != number))
        w->held_n = SAID_LOOKS;
    w->holder = number;
    w->said_n = SAID_MAX;
    return true;
}

void workers__note_blocked(struct workers *ws, struct worker *w)
{
    if (w->held_n == 0)
        w->held_n = SAID_LOOKS;
    workers__ping(ws, w);
}

struct invocation *workers__holder(const struct worker *w)
{
    if (w->held_n == 0 || w->holder != 0)
        return w->held_n == 0 ? NULL : invocations__find(w, w->holder);
    for (struct list *l = w->out.next; l != &w->out; l = l->next) {
        struct invocation *r = LIST_ENTRY(l, struct invocation, link);
        if (r->asks_n == 0)
            return r;
    }
    return NULL;
}

bool invocation_is_running(const struct invocation *r)
{
    return r->worker != NULL && (r->worker->held_n == 0 || workers__holder(r->worker) == r);
}

static void look_for_holder(struct workers *ws, struct worker *w)
{
    uint64_t now = ws->fx->now.mono_ns;
    bool runs = w->out_n > w->asks_n && now - w->first_ns >= LOOK_MS * NS_PER_MS;
    w->quiet_n = runs && !w->was_heard ? w->quiet_n + 1 : 0;
    w->said_n -= w->said_n > 0;
    if (w->holder != 0 && w->said_n == 0 && w->was_heard)
        w->held_n = w->holder = 0;
    w->was_heard = false;
    if (w->held_n > 0)
        w->held_n++;
    else if (w->quiet_n >= QUIET_LOOKS)
        w->held_n = w->quiet_n;
    else if (w->quiet_n == 1)
        workers__ping(ws, w);
}

/* Names the blocking handler once, if it delays other invocations. */
static void warn(struct workers *ws, struct worker *w)
{
    struct invocation *holder = workers__holder(w);
    struct application_line line = {
        .level = RUNTIME_WARN,
        .text = troupe_bytes_of("a slow handler is blocking its worker, which delays other calls")};
    if (w->held_n == WARN_LOOKS && holder != NULL &&
        (w->out_n > 1 || w->has_declined || w->program->waiting_n > 0))
        ws->owner.says(ws->owner.owner, holder, &line);
    w->has_declined &= w->held_n > 0;
}

/* Returns whether the worker takes nothing that comes, and has not for a while. */
static bool is_shut(const struct workers *ws, const struct worker *w)
{
    bool tests = w->suspects_n > 0 && ws->fx->now.mono_ns - w->first_ns >= LOOK_MS * NS_PER_MS;
    return !workers__serves(w) || w->held_n >= HELP_LOOKS || tests;
}

/* Asks for another worker if invocations wait, or may be declined, and no worker takes them. */
static void relieve(struct workers *ws, struct worker_program *p)
{
    struct worker *shut = NULL;
    bool is_open = false, waits = p->waiting_n > 0;
    for (struct list *l = p->workers.next; l != &p->workers; l = l->next) {
        struct worker *w = LIST_ENTRY(l, struct worker, link);
        if (is_shut(ws, w))
            shut = w;
        else
            is_open = true;
        waits |= w->held_n >= HELP_LOOKS && w->out_n > 1;
    }
    if (shut != NULL && waits && !is_open)
        workers__send(ws, shut, WORKER_HELP, troupe_bytes(NULL, 0));
}

/* ---- looking ---- */

/* The worker has not kept the time of its oldest invocation. */
static void end_late(struct workers *ws, struct invocation *r)
{
    invocations__cancel(ws, r);
    r->again = true;
    if (r->calls_n > 1) { /* which one it was will be seen */
        r->single_n = r->calls_n;
        invocation_ask(ws, r);
        return;
    }
    r->single_n -= r->single_n > 0;
    r->again = false;
    ws->owner.failed(ws->owner.owner, r, INVOCATION_LATE);
}

/* Looks after one worker. It may be gone from its program then. */
static void look_after(struct workers *ws, struct worker *w)
{
    uint64_t now = ws->fx->now.mono_ns;
    uint64_t time_ns = ws->self->config.worker_timeout_ms * NS_PER_MS;
    bool is_idle = list_is_empty(&w->out);
    struct invocation *r = is_idle ? NULL : LIST_ENTRY(w->out.next, struct invocation, link);
    if (w->debugged) {
        w->first_ns = w->heard_ns = now;
        w->silent_n = w->quiet_n = w->held_n = w->holder = 0;
        return;
    }
    if (!is_idle && now - w->first_ns > (r->time_ms + LATE_MS) * NS_PER_MS)
        end_late(ws, r);
    look_for_holder(ws, w);
    warn(ws, w);
    bool silent = w->pinged_ns > w->heard_ns && now - w->heard_ns > time_ns;
    w->silent_n = silent ? w->silent_n + 1 : 0;
    if (w->tasks != NULL && w->tasks->attempts_n + w->tasks->aborted_n > 0)
        w->first_ns = now;
    bool lingers = w->leaves && is_idle && now - w->first_ns > time_ns;
    if (w->silent_n >= SILENT_MAX)
        workers__end(ws, w, WORKER_END,
                     w->tasks != NULL ? "it is not responding: a task is blocking its event loop"
                                      : "it is not responding: a handler has not returned");
    else if (lingers)
        workers__end(ws, w, WORKER_END, "it is idle but did not exit when asked to");
    else if (now - w->pinged_ns > workers__ping_ms(ws) * NS_PER_MS)
        workers__ping(ws, w);
}

uint64_t workers__next_look_ns(const struct workers *ws)
{
    uint64_t ms = IDLE_LOOK_MS;
    for (size_t i = 0; i < ws->programs_n; i++)
        ms = ws->programs[i].out_n > 0 ? LOOK_MS : ms;
    return ws->looked_ns + ms * NS_PER_MS;
}

void workers__look(struct workers *ws)
{
    if (ws->fx->now.mono_ns < workers__next_look_ns(ws))
        return;
    ws->looked_ns = ws->fx->now.mono_ns;
    for (struct list *l = ws->task_workers.next, *next; l != &ws->task_workers; l = next) {
        next = l->next;
        struct task_worker *tw = LIST_ENTRY(l, struct task_worker, link);
        task_workers__look(ws, tw);
        look_after(ws, tw->worker);
    }
    for (size_t i = 0; i < ws->programs_n; i++) {
        struct list *all = &ws->programs[i].workers;
        for (struct list *l = all->next, *next; l != all; l = next) {
            next = l->next;
            look_after(ws, LIST_ENTRY(l, struct worker, link));
        }
        workers__fall_back(ws, &ws->programs[i]);
        relieve(ws, &ws->programs[i]);
        workers__review(ws, &ws->programs[i]);
    }
}
