/* See workers.h. Here workers come, speak and go; invocations.c sends them something to do. */
#include "node/workers/workers_impl.h"

#include <stdio.h>
#include <stdlib.h>

#include "common/base/utf8.h"
#include "node/workers/results.h"

/* ---- frames ---- */

struct worker_frame *worker_frame_new(uint64_t worker, enum worker_frame_what what,
                                      struct troupe_bytes bytes)
{
    struct worker_frame *f = malloc(sizeof *f + bytes.len);
    if (f == NULL)
        return NULL;
    *f = (struct worker_frame){.worker = worker, .what = what, .len = (uint32_t)bytes.len};
    if (bytes.data != NULL)
        memcpy(f->bytes, bytes.data, bytes.len);
    return f;
}

static bool read_name(struct json_scan *s, struct troupe_bytes *name)
{
    return json_scan_enter(s, '{') && json_scan_next(s, '}') && json_scan_name(s, name);
}

/* Reads {"name": text}. */
static bool read_frame(struct troupe_bytes frame, struct troupe_bytes *name,
                       struct troupe_bytes *text)
{
    struct json_scan s = json_scan(frame);
    return read_name(&s, name) && json_scan_value(&s, text) && !json_scan_next(&s, '}') &&
           json_scan_is_done(&s);
}

bool worker_frame_is(struct troupe_bytes frame, const char *name, struct troupe_bytes *text)
{
    struct troupe_bytes found;
    return read_frame(frame, &found, text) && troupe_bytes_equal(found, troupe_bytes_of(name));
}

bool worker_frame_fits(struct troupe_bytes frame)
{
    struct troupe_bytes text;
    return frame.len <= WORKER_FRAME_BYTES_MAX ||
           (frame.len <= WORKER_DONE_BYTES_MAX && worker_frame_is(frame, "done", &text));
}

/* Without memory the worker gets nothing: its invocations are late then, and asked again. */
void workers__send(struct workers *ws, const struct worker *w, enum worker_frame_what what,
                   struct troupe_bytes bytes)
{
    struct worker_frame *f = worker_frame_new(w->id, what, bytes);
    if (f == NULL)
        return;
    *ws->frames_tail = f;
    ws->frames_tail = &f->next;
}

static void send_text(struct workers *ws, const struct worker *w, const char *text)
{
    workers__send(ws, w, WORKER_FRAME, troupe_bytes_of(text));
}

struct worker_frame *workers_take(struct workers *ws)
{
    struct worker_frame *all = ws->frames;
    ws->frames = NULL;
    ws->frames_tail = &ws->frames;
    return all;
}

/* ---- coming and going ---- */

static struct worker *find_in(struct list *all, uint64_t id)
{
    for (struct list *l = all->next; l != all; l = l->next) {
        struct worker *w = LIST_ENTRY(l, struct worker, link);
        if (w->id == id)
            return w;
    }
    return NULL;
}

static struct worker *find(struct workers *ws, uint64_t id)
{
    struct worker *w = find_in(&ws->strangers, id);
    for (size_t i = 0; w == NULL && i < ws->programs_n; i++)
        w = find_in(&ws->programs[i].workers, id);
    return w;
}

/* NULL: out of memory. */
static struct worker *meet(struct workers *ws, uint64_t id)
{
    struct worker *w = find(ws, id);
    if (w != NULL)
        return w;
    w = calloc(1, sizeof *w);
    if (w == NULL)
        return NULL;
    w->id = id;
    w->heard_ns = ws->fx->now.mono_ns;
    list_init(&w->out);
    list_init(&w->link);
    list_push(&ws->strangers, &w->link);
    return w;
}

/* The invocation's worker has died, perhaps of it: then its calls are asked one at a time. Returns
 * whether that has been done, too, and it has died again. */
static bool is_guilty(struct invocation *r, uint8_t charge)
{
    r->again = r->suspect = true;
    if (charge > 0 && r->single_n == 0)
        r->single_n = r->calls_n;
    r->charges += charge;
    return r->charges >= CHARGES_MAX;
}

/* The worker counts as dead from now on. */
static void lose(struct workers *ws, struct worker *w)
{
    struct worker_program *p = w->program;
    if (w->tasks != NULL)
        ws->task_owner->lost(ws->task_owner_data, w->tasks);
    task_workers__free(w);
    if (p == NULL)
        return;
    bool tests = w->suspects_n > 0 && !w->leaves;
    const struct invocation *holder = workers__holder(w);
    const struct invocation *deadly = holder != NULL ? holder : invocations__on_trial(ws, w);
    struct list out;
    list_init(&out);
    while (!list_is_empty(&w->out)) {
        struct invocation *r = LIST_ENTRY(w->out.next, struct invocation, link);
        invocations__drop(ws, r);
        list_push(&out, &r->link);
    }
    w->program = NULL;
    list_remove(&w->link);
    list_push(&ws->strangers, &w->link);
    p->workers_n--;
    workers__review(ws, p);
    if (workers__serves(w))
        workers__review_code(ws, p, w);
    struct list *node;
    while ((node = list_pop(&out)) != NULL) {
        struct invocation *r = LIST_ENTRY(node, struct invocation, link);
        p->again_n++;
        if (!is_guilty(r, r == deadly ? CHARGE_ALONE : tests ? CHARGE_OTHERS : 0)) {
            invocation_ask(ws, r);
            continue;
        }
        invocations__forgive(r);
        ws->owner.failed(ws->owner.owner, r, INVOCATION_DEADLY);
    }
}

void workers__end(struct workers *ws, struct worker *w, enum worker_frame_what how, const char *why)
{
    char number[LOG_NUMBER_BYTES];
    log_add(ws->fx, RUNTIME_ERROR, "terminating a worker", "worker", log_number(number, w->id),
            "why", why, NULL);
    if (w->program != NULL)
        w->program->deaths_n++;
    lose(ws, w);
    w->ended = true;
    workers__send(ws, w, how, troupe_bytes_of(why));
}

static void gone(struct workers *ws, struct worker *w)
{
    if (w->program != NULL && !(w->leaves && list_is_empty(&w->out)))
        w->program->deaths_n++;
    lose(ws, w);
    list_remove(&w->link);
    free(w->undecided);
    free(w);
}

static void note_leaving(struct workers *ws, struct worker *w)
{
    bool served = w->program != NULL && workers__serves(w);
    w->leaves = true;
    if (served)
        workers__review_code(ws, w->program, w);
    if (list_is_empty(&w->out)) /* the time that it has to end begins */
        w->first_ns = ws->fx->now.mono_ns;
}

void workers__leave(struct workers *ws, struct worker *w)
{
    if (w->leaves)
        return;
    note_leaving(ws, w);
    send_text(ws, w, "{\"leave\":[]}");
}

/* ---- what workers say ---- */

enum runtime_log_level worker_log_level(struct troupe_bytes name)
{
    static const char *const levels[] = {"debug", "info", "warn", "error"};
    unsigned i = RUNTIME_ERROR;
    while (i > 0 && !troupe_bytes_equal(name, troupe_bytes_of(levels[i])))
        i--;
    return (enum runtime_log_level)i;
}

/* Lines of the log: [[invocation, level, text, context], …]. A line can outlive its invocation. */
static bool read_log(struct workers *ws, struct worker *w, struct troupe_bytes text)
{
    struct json_scan s = json_scan(text);
    uint64_t number;
    struct application_line line;
    if (!json_scan_enter(&s, '['))
        return false;
    while (json_scan_next(&s, ']')) {
        if (!json_scan_enter(&s, '[') || !json_scan_next(&s, ']') || !json_scan_uint(&s, &number) ||
            !worker_line_read(&s, &ws->arena, &line) || json_scan_next(&s, ']'))
            return false;
        struct invocation *r = line.entity.len > 0 ? NULL : invocations__find(w, number);
        if (r != NULL)
            ws->owner.says(ws->owner.owner, r, &line);
        else
            log_application(ws->fx, &line);
    }
    return !s.failed;
}

/* Questions: [[number, invocation, …], …]. */
static bool read_calls(struct workers *ws, struct worker *w, struct troupe_bytes text,
                       bool are_reads)
{
    struct json_scan s = json_scan(text);
    struct troupe_bytes rest;
    uint64_t number, invocation;
    if (!json_scan_enter(&s, '['))
        return false;
    while (json_scan_next(&s, ']')) {
        if (!json_scan_enter(&s, '[') || !json_scan_next(&s, ']') || !json_scan_uint(&s, &number) ||
            !json_scan_next(&s, ']') || !json_scan_uint(&s, &invocation))
            return false;
        struct invocation *r = invocations__find(w, invocation);
        if (r != NULL)
            invocations__note_question(r); /* first: the answer may come at once */
        if (r != NULL &&
            !(are_reads ? ws->owner.reads : ws->owner.asks)(ws->owner.owner, r, number, &s))
            return false;
        while (json_scan_next(&s, ']')) /* of a newer worker, or of an invocation that is over */
            json_scan_value(&s, &rest);
    }
    return !s.failed;
}

static void answer(struct workers *ws, const struct worker *w, uint64_t number,
                   struct rpc_error outcome)
{
    struct arena arena; /* the answers of one turn can exceed the limit of ws->arena */
    arena_init(&arena, 0, 0);
    struct json_text t = {.arena = &arena};
    json_text_put_literal(&t, "{\"answer\":[[");
    json_text_put_uint(&t, number);
    json_text_put_literal(&t, ",\"");
    json_text_put_literal(&t, troupe_status_name((int)outcome.status));
    json_text_put_literal(&t, "\",");
    if (outcome.status == TROUPE_OK)
        json_text_put(&t, (const char *)outcome.text.data, outcome.text.len);
    else
        json_text_put_mended(&t, outcome.text);
    if (outcome.status != TROUPE_OK &&
        (w->tasks != NULL ? w->tasks->hello.wants_causes : w->wants_causes)) {
        const struct troupe_cause cause = cause_of(outcome);
        json_text_put_literal(&t, ",{");
        cause_put_members(&t, &cause);
        json_text_put_literal(&t, "}");
    }
    json_text_put_literal(&t, "]]}");
    if (!t.is_full)
        workers__send(ws, w, WORKER_FRAME, troupe_bytes(t.data, t.len));
    arena_close(&arena);
}

void workers_answer(struct workers *ws, struct invocation *r, uint64_t number,
                    struct rpc_error outcome)
{
    invocations__note_answer(r);
    answer(ws, r->worker, number, outcome);
}

void task_worker_answer(struct workers *ws, const struct task_worker *tw, uint64_t number,
                        struct rpc_error outcome)
{
    answer(ws, tw->worker, number, outcome);
}

static bool read_flag(struct troupe_bytes text, bool *flag)
{
    struct json_scan s = json_scan(text);
    return json_scan_enter(&s, '[') && json_scan_next(&s, ']') && json_scan_bool(&s, flag);
}

static bool heed_task_worker(struct workers *ws, struct worker *w, struct troupe_bytes name,
                             struct troupe_bytes text)
{
    if (troupe_bytes_equal(name, troupe_bytes_of("debug")))
        return read_flag(text, &w->debugged);
    if (!troupe_bytes_equal(name, troupe_bytes_of("leave")))
        return ws->task_owner->receives(ws->task_owner_data, w->tasks, name, text);
    workers__leave(ws, w); /* the reply tells the worker that no further attempt is on its way */
    return true;
}

static bool heed(struct workers *ws, struct worker *w, const struct worker_frame *f)
{
    struct troupe_bytes frame = troupe_bytes(f->bytes, f->len), name, text;
    struct json_scan s = json_scan(frame);
    if (!utf8_is_valid(frame) || !read_name(&s, &name))
        return false;
    if (w->tasks == NULL && troupe_bytes_equal(name, troupe_bytes_of("done")))
        return w->program != NULL && answers__done(ws, w, &s);
    if (!read_frame(frame, &name, &text))
        return false;
    if (w->tasks != NULL)
        return heed_task_worker(ws, w, name, text);
    if (troupe_bytes_equal(name, troupe_bytes_of("call")))
        return w->program != NULL && read_calls(ws, w, text, false);
    if (troupe_bytes_equal(name, troupe_bytes_of("read")))
        return w->program != NULL && read_calls(ws, w, text, true);
    if (troupe_bytes_equal(name, troupe_bytes_of("log")))
        return w->program != NULL && read_log(ws, w, text);
    if (troupe_bytes_equal(name, troupe_bytes_of("busy")))
        return workers__note_busy(w, text);
    if (troupe_bytes_equal(name, troupe_bytes_of("decline")))
        return w->program != NULL && answers__decline(ws, w, text);
    if (troupe_bytes_equal(name, troupe_bytes_of("stale")))
        return read_flag(text, &w->stale);
    if (troupe_bytes_equal(name, troupe_bytes_of("debug")))
        return read_flag(text, &w->debugged);
    if (troupe_bytes_equal(name, troupe_bytes_of("leave")))
        note_leaving(ws, w);
    else if (troupe_bytes_equal(name, troupe_bytes_of("hello")) && w->program == NULL)
        workers__hello(ws, w, f, text);
    return true;
}

static void end_strange(struct workers *ws, struct worker *w, struct troupe_bytes frame)
{
    char why[JSON_SCAN_WHY_BYTES + 80], more[JSON_SCAN_WHY_BYTES];
    struct troupe_bytes name, text;
    if (json_scan_explain(frame, more))
        snprintf(why, sizeof why, "it sent an invalid protocol message: %s", more);
    else if (!read_frame(frame, &name, &text))
        snprintf(why, sizeof why,
                 "it sent an invalid protocol message: expected an object with one member");
    else
        snprintf(why, sizeof why, "it sent a malformed '%.*s' message",
                 name.len < 40 ? (int)name.len : 40, (const char *)name.data);
    workers__end(ws, w, WORKER_CLOSE, why);
}

void workers_step(struct workers *ws, const struct worker_frame *frame)
{
    struct worker *w = meet(ws, frame->worker);
    if (w == NULL)
        return;
    w->heard_ns = ws->fx->now.mono_ns;
    w->was_heard = true;
    w->owes_pong = false;
    if (frame->what == WORKER_FRAME && w->holder == 0) /* only silence spoke for that */
        w->held_n = 0;
    w->silent_n = 0;
    if (frame->what == WORKER_GONE)
        gone(ws, w);
    else if (frame->what == WORKER_LEAVE)
        workers__leave(ws, w);
    else if (!w->ended && !heed(ws, w, frame))
        end_strange(ws, w, troupe_bytes(frame->bytes, frame->len));
    arena_reset(&ws->arena);
}

/* ---- the part ---- */

int workers_init(struct workers *ws)
{
    const struct runtime_config *c = &ws->self->config;
    arena_init(&ws->arena, 64 << 10, 2 * JSON_TEXT_BYTES_MAX);
    list_init(&ws->strangers);
    list_init(&ws->kept);
    list_init(&ws->task_workers);
    ws->frames_tail = &ws->frames;
    INVARIANT(c->programs_n <= WORKER_PROGRAMS_MAX);
    ws->programs = arena_calloc(ws->self->arena, WORKER_PROGRAMS_MAX, sizeof *ws->programs);
    if (ws->programs == NULL)
        return TROUPE_ENOMEM;
    for (size_t i = 0; i < c->programs_n; i++)
        workers__add_program(ws, c->programs[i]);
    return 0;
}

static void free_all(struct list *l)
{
    struct list *node;
    while ((node = list_pop(l)) != NULL) {
        struct worker *w = LIST_ENTRY(node, struct worker, link);
        task_workers__free(w);
        free(w->undecided);
        free(w);
    }
}

void workers_close(struct workers *ws)
{
    struct worker_frame *f = ws->frames_tail == NULL ? NULL : workers_take(ws);
    while (f != NULL) {
        struct worker_frame *next = f->next;
        free(f);
        f = next;
    }
    if (ws->frames_tail != NULL)
        free_all(&ws->strangers);
    for (size_t i = 0; i < ws->programs_n; i++)
        free_all(&ws->programs[i].workers);
    workers__free_declarations(ws);
    arena_close(&ws->arena);
}

void workers__review(struct workers *ws, struct worker_program *p)
{
    uint64_t now = ws->fx->now.mono_ns;
    if (p->workers_n > 0)
        p->empty_ns = 0;
    else if (p->empty_ns == 0)
        p->empty_ns = now;
    bool away = p->workers_n == 0 && now - p->empty_ns >= WORKERS_AWAY_MS * NS_PER_MS;
    ws->has_news |= away != p->away;
    p->away = away;
}

bool workers_has_any(const struct workers *ws, size_t program)
{
    return ws->programs[program].workers_n > 0;
}

bool workers_take_news(struct workers *ws)
{
    bool has_news = ws->has_news;
    ws->has_news = false;
    return has_news;
}
