/* Invocations on their way: who gets which, and in which frames.
 *
 * Frames leave at the end of a turn, with whatever has gathered. A worker that has two of them, and
 * has answered none, would only queue more; so the third waits a moment, and gets larger. Handlers
 * may take long while they wait for something themselves, so it does not wait for an answer.
 *
 * An invocation cannot be taken back from a silent worker, which may have started it. So a worker
 * that has invocations, and has been silent for a moment, must answer a ping before it gets more.
 */
#include <stdio.h>

#include "node/workers/workers_impl.h"

enum {
    FRAME_INVOCATIONS_MAX = 64,
    FRAME_BYTES = 256 << 10, /* no invocation is added to one that has so many */
    BYTES_AHEAD = 4 << 20,   /* nor given to a worker that has so many to answer */
    FRAMES_WAIT_US = 1000,
    SILENT_MS = 10,
    TRIAL_MS = 50, /* for which a suspect is alone at first: most that are deadly are so at once */
};

static struct invocation *invocation_at(struct list *link)
{
    return LIST_ENTRY(link, struct invocation, link);
}

/* ---- beginning and ending ---- */

void invocation_init(struct invocation *r)
{
    list_init(&r->link);
}

static void enqueue(struct workers *ws, struct invocation *r, bool first)
{
    INVARIANT(!invocation_is_asked(r) && r->worker == NULL);
    struct worker_program *p = &ws->programs[r->program];
    list_push(r->suspect ? &p->suspects : first ? p->waiting.next : &p->waiting, &r->link);
    p->waiting_n++;
}

void invocation_ask(struct workers *ws, struct invocation *r)
{
    enqueue(ws, r, r->is_urgent);
}

void invocations__ask_first(struct workers *ws, struct invocation *r)
{
    enqueue(ws, r, true);
}

void invocations__forgive(struct invocation *r)
{
    r->suspect = r->again = false;
    r->charges = r->single_n = 0;
}

struct invocation *invocations__find(const struct worker *w, uint64_t number)
{
    /* Mostly the first. If thousands wait for their calls to one entity, that entity's is last. */
    for (struct list *l = w->out.next, *r = w->out.prev; l != &w->out; l = l->next, r = r->prev) {
        if (invocation_at(l)->number == number)
            return invocation_at(l);
        if (invocation_at(r)->number == number)
            return invocation_at(r);
    }
    return NULL;
}

void invocations__drop(struct workers *ws, struct invocation *r)
{
    struct worker *w = r->worker;
    if (w->holder == r->number)
        w->held_n = w->holder = 0;
    if (w->out.next == &r->link)
        w->first_ns = ws->fx->now.mono_ns;
    list_remove(&r->link);
    r->worker = NULL;
    r->number = 0;
    if (r->asks_n > 0)
        w->asks_n--;
    else
        w->out_bytes -= r->bytes;
    r->asks_n = 0;
    w->suspects_n -= r->suspect;
    w->out_n--;
    w->program->out_n--;
}

void invocations__note_question(struct invocation *r)
{
    if (r->asks_n++ > 0)
        return;
    r->worker->asks_n++;
    r->worker->out_bytes -= r->bytes;
}

void invocations__note_answer(struct invocation *r)
{
    INVARIANT(r->worker != NULL && r->asks_n > 0);
    if (--r->asks_n > 0)
        return;
    r->worker->asks_n--;
    r->worker->out_bytes += r->bytes;
}

void invocations__cancel(struct workers *ws, struct invocation *r)
{
    char text[64];
    int len = snprintf(text, sizeof text, "{\"cancel\":[%llu]}", (unsigned long long)r->number);
    workers__send(ws, r->worker, WORKER_FRAME, troupe_bytes(text, (size_t)len));
    invocations__drop(ws, r);
}

void invocation_recall(struct workers *ws, struct invocation *r)
{
    if (r->worker != NULL) {
        invocations__cancel(ws, r);
        return;
    }
    if (r->kept != NULL) {
        answers__forget(r);
        return;
    }
    list_remove(&r->link);
    ws->programs[r->program].waiting_n--;
}

/* ---- sending ---- */

/* Adds the invocation to the frame. False: there is nothing to ask any more. */
static bool write(struct workers *ws, struct invocation *r, struct json_text *t, bool first)
{
    size_t len = t->len;
    uint64_t number = ++ws->last_number;
    json_text_put_literal(t, first ? "[" : ",[");
    json_text_put_uint(t, number);
    json_text_put_literal(t, ",");
    if (!ws->owner.write(ws->owner.owner, r, t, &r->time_ms)) {
        t->len = len;
        return false;
    }
    json_text_put_literal(t, "]");
    r->number = number;
    r->bytes = (uint32_t)(t->len - len);
    return true;
}

static void note_sent(const struct workers *ws, struct worker *w, struct invocation *r)
{
    r->worker = w;
    if (list_is_empty(&w->out))
        w->first_ns = ws->fx->now.mono_ns;
    list_push(&w->out, &r->link);
    w->out_bytes += r->bytes;
    w->suspects_n += r->suspect;
    w->out_n++;
    w->program->out_n++;
}

/* Sends up to `max` of the invocations in the list. Returns whether it has sent any. */
static bool send(struct workers *ws, struct worker *w, struct list *from, uint32_t max)
{
    struct json_text t = {.arena = &ws->arena};
    struct list *node;
    uint64_t first = ws->last_number + 1;
    uint32_t n = 0;
    json_text_put_literal(&t, "{\"do\":[");
    while (n < max && t.len < FRAME_BYTES && (node = list_pop(from)) != NULL) {
        struct invocation *r = invocation_at(node);
        w->program->waiting_n--;
        r->has_room = w->wants_room;
        if (!write(ws, r, &t, n == 0))
            continue;
        note_sent(ws, w, r);
        n++;
    }
    json_text_put_literal(&t, "]}");
    if (n > 0 && !t.is_full) { /* else all of them are late */
        workers__send(ws, w, WORKER_FRAME, troupe_bytes(t.data, t.len));
        w->sent_ns = ws->fx->now.mono_ns;
        w->frames[1] = w->frames[0];
        w->frames[0] = first;
    }
    arena_reset(&ws->arena);
    return n > 0;
}

/* Returns how many invocations run in the worker. */
static uint32_t running_n(const struct worker *w)
{
    return w->out_n - w->asks_n;
}

/* Returns when the invocation that the worker has got last has been alone for long enough. Others
 * may wait for it, and it may take long; so if the worker dies later on, all that are there will be
 * alone for longer the next time. */
static uint64_t trial_end_ns(const struct worker *w)
{
    uint64_t trial_ns = TRIAL_MS * NS_PER_MS;
    return running_n(w) == 0 ? 0
                             : w->sent_ns + (trial_ns << 2 * invocation_at(w->out.prev)->charges);
}

const struct invocation *invocations__on_trial(const struct workers *ws, const struct worker *w)
{
    if (w->suspects_n == 0 || w->leaves) /* a worker that leaves may not have read it */
        return NULL;
    for (struct list *l = w->out.next; l != &w->out; l = l->next) {
        if (w->out_n == 1 || (running_n(w) == 1 && invocation_at(l)->asks_n == 0))
            return invocation_at(l);
    }
    return ws->fx->now.mono_ns < trial_end_ns(w) ? invocation_at(w->out.prev) : NULL;
}

static bool is_silent(const struct workers *ws, const struct worker *w)
{
    uint64_t since_ns = w->heard_ns > w->first_ns ? w->heard_ns : w->first_ns;
    return w->out_n > 0 && !w->debugged && ws->fx->now.mono_ns - since_ns > SILENT_MS * NS_PER_MS;
}

static void ping_silent(struct workers *ws, struct worker_program *p)
{
    for (struct list *l = p->workers.next; l != &p->workers; l = l->next) {
        struct worker *w = LIST_ENTRY(l, struct worker, link);
        if (workers__serves(w) && !w->owes_pong && is_silent(ws, w))
            workers__ping(ws, w);
    }
}

/* Returns the most invocations that a worker should run. Those that have gathered while several
 * workers were silent must not all go to the one that speaks first. */
static uint32_t fair_share(const struct workers *ws, const struct worker_program *p)
{
    uint32_t invocations_n = p->waiting_n, workers_n = 0;
    bool has_silent = false;
    for (struct list *l = p->workers.next; l != &p->workers; l = l->next) {
        const struct worker *w = LIST_ENTRY(l, struct worker, link);
        if (!workers__serves(w) || w->held_n > 0)
            continue;
        invocations_n += running_n(w);
        workers_n++;
        has_silent |= is_silent(ws, w);
    }
    return has_silent ? (invocations_n + workers_n - 1) / workers_n : UINT32_MAX;
}

/* Returns how many invocations the worker takes. */
static uint32_t room(const struct workers *ws, const struct worker *w)
{
    uint32_t most_n = w->slots < w->program->share_n ? w->slots : w->program->share_n;
    if (!workers__serves(w) || w->held_n > 0 || w->out_bytes >= BYTES_AHEAD ||
        running_n(w) >= most_n || is_silent(ws, w))
        return 0;
    if (w->suspects_n > 0)
        return ws->fx->now.mono_ns >= trial_end_ns(w) ? 1 : 0;
    return most_n - running_n(w);
}

static bool has_to_wait(const struct workers *ws, const struct worker *w)
{
    return w->answered < w->frames[1] &&
           ws->fx->now.mono_ns - w->sent_ns < FRAMES_WAIT_US * UINT64_C(1000);
}

/* Returns the worker that gets the next suspect, and nothing else until then: the one that has
 * some, or else the one that will be free first. NULL: there is none, or no suspect waits. */
static struct worker *tester(const struct worker_program *p)
{
    struct worker *best = NULL;
    if (list_is_empty(&p->suspects))
        return NULL;
    for (struct list *l = p->workers.next; l != &p->workers; l = l->next) {
        struct worker *w = LIST_ENTRY(l, struct worker, link);
        if (!workers__serves(w) || w->held_n > 0)
            continue;
        if (w->suspects_n > 0)
            return w;
        if (best == NULL || running_n(w) < running_n(best))
            best = w;
    }
    return best;
}

/* The worker that has most room; NULL: none has any. */
static struct worker *choose(const struct workers *ws, const struct worker_program *p)
{
    const struct worker *tests = tester(p);
    struct worker *best = NULL;
    for (struct list *l = p->workers.next; l != &p->workers; l = l->next) {
        struct worker *w = LIST_ENTRY(l, struct worker, link);
        if (w == tests || room(ws, w) == 0 || has_to_wait(ws, w))
            continue;
        if (best == NULL || room(ws, w) > room(ws, best))
            best = w;
    }
    return best;
}

static void test_suspects(struct workers *ws, struct worker_program *p)
{
    struct worker *w;
    while ((w = tester(p)) != NULL && running_n(w) < w->slots &&
           ws->fx->now.mono_ns >= trial_end_ns(w))
        send(ws, w, &p->suspects, 1);
}

/* ---- the end of a turn ---- */

void workers_flush(struct workers *ws)
{
    answers__release(ws);
    workers__look(ws);
    for (size_t i = 0; i < ws->programs_n; i++) {
        struct worker_program *p = &ws->programs[i];
        struct worker *w;
        test_suspects(ws, p);
        if (list_is_empty(&p->waiting))
            continue;
        ping_silent(ws, p);
        p->share_n = fair_share(ws, p);
        while (!list_is_empty(&p->waiting) && (w = choose(ws, p)) != NULL) {
            uint32_t n = room(ws, w);
            send(ws, w, &p->waiting, n < FRAME_INVOCATIONS_MAX ? n : FRAME_INVOCATIONS_MAX);
        }
    }
}

uint64_t workers_next_ns(const struct workers *ws)
{
    if (ws->programs_n == 0 && list_is_empty(&ws->task_workers))
        return UINT64_MAX;
    if (answers__are_due(ws))
        return ws->fx->now.mono_ns;
    uint64_t next = workers__next_look_ns(ws);
    for (size_t i = 0; i < ws->programs_n; i++) {
        const struct worker_program *p = &ws->programs[i];
        const struct worker *tests = tester(p);
        if (tests != NULL && running_n(tests) < tests->slots && trial_end_ns(tests) < next)
            next = trial_end_ns(tests);
        if (list_is_empty(&p->waiting))
            continue;
        for (struct list *l = p->workers.next; l != &p->workers; l = l->next) {
            const struct worker *w = LIST_ENTRY(l, struct worker, link);
            uint64_t at = w->sent_ns + FRAMES_WAIT_US * UINT64_C(1000);
            bool waits = has_to_wait(ws, w) && room(ws, w) > 0;
            next = waits && at < next ? at : next;
        }
    }
    return next;
}
