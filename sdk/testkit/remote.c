/* See remote.h. The node says what it has for its worker at the end of a turn. That goes out at
 * once, and what the worker answers is there for the node's next turn, at the same time. */
#include "sdk/testkit/remote.h"

#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "node/runtime/runtime_impl.h"
#include "node/tasks/tasks_impl.h"
#include "node/workers/entity/invocation.h"

/* An invocation's number tells which node's it is: the worker's number there, and 32 bits. */
enum { NUMBER_BITS = 32 };

/* ---- invocations that are out ---- */

static uint32_t node_of(const struct remote *r, uint64_t invocation)
{
    uint32_t n = 0;
    while (n < TESTCLUSTER_NODES_MAX && (r->ids[n] == 0 || r->ids[n] != invocation >> NUMBER_BITS))
        n++;
    return n;
}

static struct remote_invocation *note_out(struct remote *r, uint64_t worker, uint64_t invocation)
{
    if (r->out_n == r->out_cap) {
        r->out_cap = r->out_cap == 0 ? 64 : r->out_cap * 2;
        r->out = reallocarray(r->out, r->out_cap, sizeof *r->out);
        if (r->out == NULL)
            world__misuse("out of memory");
    }
    struct remote_invocation *e = &r->out[r->out_n++];
    *e = (struct remote_invocation){.number = invocation, .worker = worker};
    return e;
}

static struct remote_invocation *find_out(const struct remote *r, uint64_t invocation)
{
    for (size_t i = 0; i < r->out_n; i++) {
        if (r->out[i].number == invocation)
            return &r->out[i];
    }
    return NULL;
}

static void note_back(struct remote *r, struct remote_invocation *e)
{
    r->dropped_n -= e->dropped;
    free(e->repeat);
    *e = r->out[--r->out_n];
}

/* ---- invocations that are asked twice ---- */

enum { KIND_AT = 1, AGAIN_AT = 5, CALLS_AT = 6 }; /* in an invocation */

/* Returns an element of a JSON list, or no bytes. */
static struct troupe_bytes element(struct troupe_bytes list, int at)
{
    struct json_scan s = json_scan(list);
    struct troupe_bytes value = {0};
    bool good = list.len > 0 && json_scan_enter(&s, '[');
    for (int i = 0; good && i <= at; i++)
        good = json_scan_next(&s, ']') && json_scan_value(&s, &value);
    return good ? value : troupe_bytes(NULL, 0);
}

/* Returns whether the JSON value is that name, which needs no escapes. */
static bool is_name(struct troupe_bytes value, const char *name)
{
    return value.len >= 2 &&
           troupe_bytes_equal(troupe_bytes(value.data + 1, value.len - 2), troupe_bytes_of(name));
}

/* Returns whether the invocation is a call of a repeatable method, which the node sends alone. */
static bool is_repeatable(const struct remote *r, struct troupe_bytes invocation)
{
    struct troupe_bytes kind = element(invocation, KIND_AT),
                        call = element(element(invocation, CALLS_AT), 0);
    struct troupe_bytes method = element(call, 1);
    if (!is_name(element(call, 0), "call"))
        return false;
    for (const struct worker_kind *k = r->hello.kinds; k < r->hello.kinds + r->hello.kinds_n; k++) {
        for (size_t i = 0; is_name(kind, k->kind.name) && i < k->kind.methods_n; i++) {
            if (is_name(method, k->kind.methods[i].name))
                return k->methods[i].repeatable;
        }
    }
    return false;
}

/* Returns how many hooks load the entity before the invocation's first call; 0 if it has no call.
 */
static int count_hooks(struct troupe_bytes invocation)
{
    struct troupe_bytes calls = element(invocation, CALLS_AT);
    for (int n = 0;; n++) {
        struct troupe_bytes type = element(element(calls, n), 0);
        if (!is_name(type, "upgrade") && !is_name(type, "start"))
            return type.len == 0 ? 0 : n;
    }
}

static bool has_failed(struct troupe_bytes answer)
{
    struct troupe_bytes what = element(element(element(answer, 1), 0), 0);
    return is_name(what, "refused") || is_name(what, "failed") || is_name(what, "unfit");
}

/* Returns the message that asks an invocation again, on the heap: `again` is true there. */
static char *write_repeat(struct troupe_bytes invocation)
{
    struct troupe_bytes again = element(invocation, AGAIN_AT);
    char *text;
    int before = (int)(again.data - invocation.data),
        len = (int)(invocation.len - again.len) - before;
    if (asprintf(&text, "{\"do\":[%.*strue%.*s]}", before, (const char *)invocation.data, len,
                 (const char *)again.data + again.len) < 0)
        world__misuse("out of memory");
    return text;
}

/* Returns whether the answer to an invocation counts. The first one to an invocation that is asked
 * twice does not. */
static bool take_answer(struct remote *r, uint64_t invocation, struct troupe_bytes answer)
{
    struct remote_invocation *e = find_out(r, invocation);
    if (e == NULL || e->dropped)
        return false;
    if (e->repeat == NULL || (e->is_batch && has_failed(answer))) {
        note_back(r, e);
        return true;
    }
    /* A hook has ended the invocation, so the call that is to run twice comes in the next one. */
    if (e->hooks_n > 0 && !has_failed(answer) && element(element(answer, 1), e->hooks_n).len == 0)
        r->repeats++;
    e->dropped = true;
    r->dropped_n++;
    return false;
}

/* Returns the message that asks one of them again, on the heap; NULL: there is none. */
static char *next_repeat(struct remote *r)
{
    for (size_t i = 0; r->dropped_n > 0 && i < r->out_n; i++) {
        struct remote_invocation *e = &r->out[i];
        if (!e->dropped)
            continue;
        char *text = e->repeat;
        e->repeat = NULL;
        e->dropped = false;
        r->dropped_n--;
        return text;
    }
    return NULL;
}

/* ---- what the worker says ---- */

/* Hands each element of a message to the node whose invocation it names, as element `at` of its
 * own. */
static bool hand_on(struct world *w, struct troupe_bytes name, struct troupe_bytes all, int at)
{
    struct remote *r = w->p->remote;
    struct json_scan s = json_scan(all);
    struct troupe_bytes one, skipped;
    if (!json_scan_enter(&s, '['))
        return false;
    while (json_scan_next(&s, ']') && json_scan_value(&s, &one)) {
        struct json_scan in = json_scan(one);
        struct arena arena;
        uint64_t invocation;
        bool good = json_scan_enter(&in, '[');
        for (int i = 0; good && i < at; i++)
            good = json_scan_next(&in, ']') && json_scan_value(&in, &skipped);
        if (!good || !json_scan_next(&in, ']') || !json_scan_uint(&in, &invocation))
            return false;
        const struct remote_invocation *e = find_out(r, invocation);
        if (e == NULL)
            continue;
        uint64_t worker = e->worker;
        bool ends = troupe_bytes_equal(
            name, troupe_bytes_of(world__is_task_worker(worker) ? "finish" : "done"));
        if (ends && !take_answer(r, invocation, one))
            continue;
        arena_init(&arena, 0, 0);
        struct json_text t = {.arena = &arena};
        json_text_put_literal(&t, "{\"");
        json_text_put(&t, (const char *)name.data, name.len);
        json_text_put_literal(&t, "\":[");
        json_text_put(&t, (const char *)one.data, one.len);
        json_text_put_literal(&t, "]}");
        world__hear(w, node_of(r, invocation), worker, troupe_bytes(t.data, t.len));
        arena_close(&arena);
    }
    return !s.failed;
}

/* Reads [ms], or []: until something comes. */
static bool take_idle(struct remote *r, struct troupe_bytes text)
{
    struct json_scan s = json_scan(text);
    r->waits = true;
    r->due_ms = UINT64_MAX;
    if (!json_scan_enter(&s, '['))
        return false;
    if (json_scan_next(&s, ']') && !json_scan_uint(&s, &r->due_ms))
        return false;
    return !s.failed;
}

bool remote_take_task_frame(struct world *w, struct troupe_bytes frame)
{
    static const char *const names[] = {"emit", "checkpoint", "finish", "call", "log"};
    struct remote *r = w->p->remote;
    struct troupe_bytes inner, text;
    char why[WORKER_WHY_BYTES];
    if (!worker_frame_is(frame, "task", &inner))
        return false;
    r->has_task_news = true;
    if (worker_frame_is(inner, "hello", &text) && !world__declare_tasks(w, inner, why))
        frames_refuse(r->frames, why);
    for (size_t i = 0; i < sizeof names / sizeof names[0]; i++) {
        if (worker_frame_is(inner, names[i], &text) &&
            !hand_on(w, troupe_bytes_of(names[i]), text, strcmp(names[i], "call") == 0))
            frames_refuse(r->frames, "the task worker sent an invalid protocol message");
    }
    return true;
}

static void unchecked(struct world *w, struct troupe_bytes frame)
{
    struct remote *r = w->p->remote;
    struct troupe_bytes text;
    bool good = true;
    if (worker_frame_is(frame, "done", &text))
        good = hand_on(w, troupe_bytes_of("done"), text, 0);
    else if (worker_frame_is(frame, "call", &text))
        good = hand_on(w, troupe_bytes_of("call"), text, 1);
    else if (worker_frame_is(frame, "read", &text))
        good = hand_on(w, troupe_bytes_of("read"), text, 1);
    else if (worker_frame_is(frame, "log", &text))
        good = hand_on(w, troupe_bytes_of("log"), text, 0);
    else if (worker_frame_is(frame, "idle", &text))
        good = take_idle(r, text);
    else if (worker_frame_is(frame, "test", &text))
        frames_refuse(r->frames, "received a command while waiting for the worker's results: a "
                                 "handler cannot use the world that runs it");
    else
        good = remote_take_task_frame(w, frame) || json_is_value(frame, &text);
    if (!good)
        frames_refuse(r->frames, "the worker sent an invalid protocol message");
}

/* ---- what it is told ---- */

/* Sends a frame, and has the worker do all that it can do now. */
static void exchange(struct world *w, struct troupe_bytes frame)
{
    struct remote *r = w->p->remote;
    frames_send(r->frames, frame);
    r->waits = false;
    r->told_ms = w->p->t.now.wall_ms;
    while (r->out_n > r->dropped_n && !r->waits)
        unchecked(w, frames_receive(r->frames));
}

static void say(struct world *w, struct troupe_bytes frame)
{
    char *repeat;
    exchange(w, frame);
    while ((repeat = next_repeat(w->p->remote)) != NULL) {
        exchange(w, troupe_bytes_of(repeat));
        free(repeat);
    }
}

void remote__wake(struct world *w)
{
    char text[64];
    int len =
        snprintf(text, sizeof text, "{\"wake\":[%llu]}", (unsigned long long)w->p->t.now.wall_ms);
    say(w, troupe_bytes(text, (size_t)len));
}

uint64_t remote__next_ns(const struct world *w)
{
    const struct remote *r = w->p->remote;
    if (r == NULL || r->out_n == 0 || r->due_ms == UINT64_MAX)
        return UINT64_MAX;
    const struct runtime_time *now = &w->p->t.now;
    return r->due_ms <= now->wall_ms ? now->mono_ns
                                     : now->mono_ns + (r->due_ms - now->wall_ms) * TESTCLUSTER_MS;
}

bool remote__has_invocations(const struct world *w)
{
    const struct remote *r = w->p->remote;
    for (size_t i = 0; r != NULL && i < r->out_n; i++) {
        if (!world__is_task_worker(r->out[i].worker))
            return true;
    }
    return false;
}

/* Opens the invocations of a `do`, or the attempts of a `run`. */
static void note_invocations(struct remote *r, uint64_t worker, struct troupe_bytes all)
{
    struct json_scan s = json_scan(all);
    struct troupe_bytes one;
    json_scan_enter(&s, '[');
    while (json_scan_next(&s, ']') && json_scan_value(&s, &one)) {
        struct json_scan in = json_scan(one);
        uint64_t invocation = 0;
        json_scan_enter(&in, '[');
        json_scan_next(&in, ']');
        json_scan_uint(&in, &invocation);
        bool repeats = r->repeats > 0 && !world__is_task_worker(worker);
        struct remote_invocation *e = note_out(r, worker, invocation);
        e->is_batch = !repeats && !world__is_task_worker(worker) && is_repeatable(r, one);
        e->repeat = repeats || e->is_batch ? write_repeat(one) : NULL;
        e->hooks_n = repeats ? count_hooks(one) : 0;
        r->repeats -= repeats;
    }
}

/* Returns the message that closes an invocation or an attempt without an answer. */
static const char *closing_message(const struct world *w, bool for_tasks)
{
    return for_tasks && world__tasks_finish(w) ? "exit" : "cancel";
}

/* Forgets the invocations or attempts that a closing message lists. */
static void forget_invocations(struct remote *r, struct troupe_bytes all)
{
    struct json_scan s = json_scan(all);
    uint64_t invocation;
    json_scan_enter(&s, '[');
    while (json_scan_next(&s, ']') && json_scan_uint(&s, &invocation)) {
        struct remote_invocation *e = find_out(r, invocation);
        if (e != NULL)
            note_back(r, e);
    }
}

static void say_to(struct world *w, bool for_tasks, struct troupe_bytes frame)
{
    struct arena arena;
    arena_init(&arena, 0, 0);
    if (for_tasks)
        frame = troupe_bytes_of(
            world__print(&arena, "{\"task\":%.*s}", (int)frame.len, (const char *)frame.data));
    say(w, frame);
    arena_close(&arena);
}

void remote__forward(struct world *w, const struct worker_frame *f)
{
    struct remote *r = w->p->remote;
    struct troupe_bytes frame = troupe_bytes(f->bytes, f->len), text;
    if (f->what != WORKER_FRAME)
        frames_refuse(r->frames, f->len > 0 ? (const char *)arena_copy(&w->p->shown, frame).data
                                            : "the node has closed the connection");
    if (worker_frame_is(frame, "welcome", &text)) {
        if (!r->welcomed)
            frames_send(r->frames, frame);
        r->welcomed = true;
        return;
    }
    bool runs = worker_frame_is(frame, "run", &text);
    if (runs || (r->waits && r->out_n > 0 && r->told_ms != w->p->t.now.wall_ms))
        remote__wake(w);
    if (runs || worker_frame_is(frame, "do", &text))
        note_invocations(r, f->worker, text);
    else if (worker_frame_is(frame, closing_message(w, world__is_task_worker(f->worker)), &text))
        forget_invocations(r, text);
    say_to(w, world__is_task_worker(f->worker), frame);
}

bool remote_sync_tasks(struct world *w)
{
    struct remote *r = w->p->remote;
    size_t i = 0;
    while (i < r->out_n && !world__is_task_worker(r->out[i].worker))
        i++;
    if (i < r->out_n)
        remote__wake(w);
    bool has_news = r->has_task_news;
    r->has_task_news = false;
    return has_news;
}

/* ---- nodes ---- */

/* Cancels the open attempts or invocations of node n. */
static void cancel_all(struct world *w, uint32_t n, bool for_tasks)
{
    struct remote *r = w->p->remote;
    struct json_text t = {.arena = &w->p->request};
    size_t lost = 0;
    arena_reset(&w->p->request);
    json_text_put_literal(&t, "{\"");
    json_text_put_literal(&t, closing_message(w, for_tasks));
    json_text_put_literal(&t, "\":[");
    for (size_t i = r->out_n; i-- > 0;) {
        struct remote_invocation *e = &r->out[i];
        if (node_of(r, e->number) != n || world__is_task_worker(e->worker) != for_tasks)
            continue;
        json_text_put_literal(&t, lost++ == 0 ? "" : ",");
        json_text_put_uint(&t, e->number);
        note_back(r, e);
    }
    json_text_put_literal(&t, "]}");
    if (lost > 0)
        say_to(w, for_tasks, troupe_bytes(t.data, t.len));
}

void remote__leave(struct world *w, uint32_t n)
{
    cancel_all(w, n, false);
    cancel_all(w, n, true);
    w->p->remote->ids[n] = 0;
}

void remote__join(struct world *w, uint32_t n)
{
    struct remote *r = w->p->remote;
    struct runtime *rt = w->p->t.nodes[n].rt;
    r->ids[n] = w->p->t.incarnation;
    rt->workers.last_number = r->ids[n] << NUMBER_BITS;
    rt->entities.tasks->last_number = rt->workers.last_number + (UINT64_C(1) << (NUMBER_BITS - 1));
    world__hear(w, n, r->ids[n], r->spoken);
}

/* ---- callbacks ---- */

/* Returns whether both are the same value, however they are written. */
static bool is_same(struct troupe_bytes a, struct troupe_bytes b)
{
    if (troupe_bytes_equal(a, b))
        return true;
    json_t *one = json_loadb((const char *)a.data, a.len, JSON_DECODE_ANY, NULL);
    json_t *two = json_loadb((const char *)b.data, b.len, JSON_DECODE_ANY, NULL);
    bool same = json_equal(one, two);
    json_decref(one);
    json_decref(two);
    return same;
}

/* Tells what the worker says of a call, and does not do, as checks.c does it of callbacks here. */
static void check_result(struct troupe_ctx *ctx, const struct worker_entity *a,
                         const struct invocation_result *r, const char *what, bool reads)
{
    const struct witness *by = ctx->es->watch->data;
    if (r->what != INVOCATION_WORKED || r->state.len == 0 || is_same(a->state, r->state))
        return;
    if (r->keep == TROUPE_UNCHANGED)
        world__mistake(
            by->w,
            "%s: %s returned \"read\" but changed the state: the change would never be saved",
            entity__name(ctx->es, ctx->e), what);
    else if (reads)
        world__mistake(by->w, "%s: %s is read-only but changed the state",
                       entity__name(ctx->es, ctx->e), what);
}

static enum troupe_outcome call(struct troupe_ctx *ctx, void *state, size_t method,
                                struct troupe_bytes payload)
{
    const struct worker_entity *a = state;
    const struct troupe_method *m = &ctx->kind->def->methods[method];
    if (a->result != NULL)
        check_result(ctx, a, a->result, m->name, (m->flags & TROUPE_METHOD_READ) != 0);
    return invocation_callbacks.call(ctx, state, method, payload);
}

static enum troupe_outcome info(struct troupe_ctx *ctx, void *state, const struct troupe_info *i)
{
    static const struct {
        enum worker_type type;
        const char *news;
    } all[] = {[TROUPE_INFO_TIMER] = {WORKER_TIMER, "a timer expired"},
               [TROUPE_INFO_REMINDER] = {WORKER_REMINDER, "a reminder is due"},
               [TROUPE_INFO_SENT] = {WORKER_SENT, "a durable send failed and is parked"},
               [TROUPE_INFO_EVENT] = {WORKER_EVENT, "an event arrived"}};
    const struct witness *by = ctx->es->watch->data;
    const struct worker_entity *a = state;
    if (i->type < sizeof all / sizeof all[0] && all[i->type].news != NULL &&
        (ctx->kind->worker->handles & (1U << all[i->type].type)) == 0)
        world__mistake(by->w, "%s: %s, but the kind does not handle \"%s\"%s",
                       entity__name(ctx->es, ctx->e), all[i->type].news,
                       worker_type_names[all[i->type].type],
                       i->type == TROUPE_INFO_SENT ? ": define onGivenUp or on_given_up" : "");
    else if (a->result != NULL)
        check_result(ctx, a, a->result, i->name, false);
    return invocation_callbacks.info(ctx, state, i);
}

/* ---- life ---- */

/* A node says what is wrong with the kinds only when it opens. */
static int try_kinds(const struct program *program, char *why)
{
    struct runtime *rt;
    const struct runtime_config config = {.name = "try",
                                          .cluster = "try",
                                          .address = "try:1",
                                          .incarnation = 1,
                                          .partitions = PARTITIONS_MIN,
                                          .kinds = program->kinds,
                                          .kinds_n = program->n,
                                          .programs = &program->hello,
                                          .programs_n = 1};
    int rc = runtime_open(&rt, &config, why);
    if (rc == 0)
        runtime_close(rt);
    return rc;
}

int remote_open(struct remote *r, struct frames *frames, struct troupe_bytes hello,
                const struct world_start *start, struct world **w, char why[WORKER_WHY_BYTES])
{
    struct troupe_kind callbacks = invocation_callbacks;
    struct troupe_bytes text;
    *r = (struct remote){.frames = frames, .due_ms = UINT64_MAX};
    arena_init(&r->arena, 0, 0);
    callbacks.call = call;
    callbacks.info = info;
    if (!worker_frame_is(hello, "hello", &text)) {
        snprintf(why, WORKER_WHY_BYTES, "the first message must be hello");
        return TROUPE_EMALFORMED;
    }
    r->spoken = arena_copy(&r->arena, hello);
    int rc = worker_hello_read(&r->arena, text, &callbacks, &r->hello, why);
    if (rc != 0)
        return rc;
    struct program *program = program_of_worker(&r->hello);
    rc = try_kinds(program, why);
    if (rc != 0) {
        program_free(program);
        return rc;
    }
    struct world_start more = *start;
    more.remote = r;
    *w = world__open(program, &more);
    return 0;
}
