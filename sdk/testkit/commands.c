/* See commands.h. A command reads its arguments first, so that what cannot be is an answer to the
 * test, and not the end of the program, as it is for tests in C. */
#include "sdk/testkit/commands.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/query_name.h"
#include "proto/transaction.h"
#include "sdk/testkit/remote.h"

struct run {
    struct commands *c;
    struct world *w;
    const char *command;
    struct json_scan s;   /* of the arguments */
    bool has_ended;       /* none is left */
    struct arena arena;   /* of what they are, and of the result */
    struct json_text out; /* the result */
    char error[WORLD_TEXT_BYTES];
};

/* ---- arguments ---- */

__attribute__((format(printf, 2, 3))) static void fail(struct run *r, const char *format, ...)
{
    va_list args;
    if (r->error[0] != '\0')
        return;
    int len = snprintf(r->error, sizeof r->error, "%s: ", r->command);
    va_start(args, format);
    vsnprintf(r->error + len, sizeof r->error - (size_t)len, format, args);
    va_end(args);
}

static bool has_failed(const struct run *r)
{
    return r->error[0] != '\0';
}

/* Goes to the next argument. False: there is none, or it is null. */
static bool next(struct run *r)
{
    r->has_ended = r->has_ended || !json_scan_next(&r->s, ']');
    return !r->has_ended && !json_scan_null(&r->s);
}

static uint64_t number_or(struct run *r, const char *what, uint64_t fallback)
{
    uint64_t value;
    if (!next(r))
        return fallback;
    if (!json_scan_uint(&r->s, &value)) {
        fail(r, "%s must be a non-negative integer", what);
        return fallback;
    }
    return value;
}

static uint64_t number(struct run *r, const char *what)
{
    uint64_t value = number_or(r, what, UINT64_MAX);
    if (value == UINT64_MAX)
        fail(r, "%s is missing", what);
    return value;
}

/* NULL: there is none. */
static const char *text_or_null(struct run *r, const char *what)
{
    struct troupe_bytes text;
    if (!next(r))
        return NULL;
    if (!json_scan_string(&r->s, &r->arena, &text)) {
        fail(r, "%s must be a string without U+0000", what);
        return NULL;
    }
    return arena_printf(&r->arena, "%.*s", (int)text.len, (const char *)text.data);
}

static const char *text(struct run *r, const char *what)
{
    const char *value = text_or_null(r, what);
    if (value == NULL)
        fail(r, "%s is missing", what);
    return value == NULL ? "" : value;
}

/* No bytes: null, or none. */
static struct troupe_bytes value(struct run *r)
{
    struct troupe_bytes value = {0};
    if (next(r) && !json_scan_value(&r->s, &value))
        fail(r, "the payload must be JSON");
    return value;
}

static const struct troupe_kind *check_kind(struct run *r, struct troupe_bytes kind)
{
    const struct troupe_kind *found = look__kind(r->w, kind);
    if (found == NULL)
        fail(r, "this world has no kind \"%.*s\"", (int)kind.len, (const char *)kind.data);
    return found;
}

static void check_entity(struct run *r, const char *name)
{
    const char *why;
    struct troupe_bytes kind, id;
    if (name_parse(troupe_bytes_of(name), &kind, &id, &why) != 0)
        fail(r, "invalid entity name \"%s\" (expected kind/id, such as \"counter/7\"): %s", name,
             why);
    else
        check_kind(r, kind);
}

/* NULL: there is none. */
static const char *entity_or_null(struct run *r)
{
    const char *name = text_or_null(r, "an entity");
    if (name != NULL)
        check_entity(r, name);
    return name;
}

static const char *entity(struct run *r)
{
    const char *name = entity_or_null(r);
    if (name == NULL)
        fail(r, "an entity is missing, such as \"counter/7\"");
    return name == NULL ? "" : name;
}

/* Whom messages are for: an entity, a kind, or everybody: NULL. */
static const char *receiver(struct run *r)
{
    struct json_scan before = r->s;
    const char *name = text_or_null(r, "the recipient");
    if (name != NULL && strchr(name, '/') != NULL) {
        r->s = before;
        return entity_or_null(r);
    }
    if (name != NULL)
        check_kind(r, troupe_bytes_of(name));
    return name;
}

/* Ends a command that lets entities run: the test sees what it has set off when that is over. */
static void rest(struct run *r)
{
    if (!world__enter(r->w))
        return;
    calm__rest(r->w);
    world__leave(r->w);
}

/* ---- results ---- */

static void put_value(struct run *r, struct troupe_bytes json)
{
    if (json.len == 0)
        json_text_put_literal(&r->out, "null");
    else
        json_text_put(&r->out, (const char *)json.data, json.len);
}

static void put_bool(struct run *r, bool value)
{
    json_text_put_literal(&r->out, value ? "true" : "false");
}

/* Begins an element of a list, or a member of an object. */
static void put_next(struct run *r, const char *name)
{
    char last = r->out.len == 0 ? '[' : r->out.data[r->out.len - 1];
    if (last != '[' && last != '{')
        json_text_put_literal(&r->out, ",");
    if (name == NULL)
        return;
    json_text_put_string(&r->out, troupe_bytes_of(name));
    json_text_put_literal(&r->out, ":");
}

static void put_text(struct run *r, const char *name, const char *value)
{
    put_next(r, name);
    json_text_put_string(&r->out, troupe_bytes_of(value));
}

static void put_number(struct run *r, const char *name, uint64_t value)
{
    put_next(r, name);
    json_text_put_uint(&r->out, value);
}

static void put_member(struct run *r, const char *name, struct troupe_bytes json)
{
    put_next(r, name);
    put_value(r, json);
}

/* ---- calls ---- */

struct call {
    const char *entity, *method;
    struct troupe_bytes request;
};

/* Reads proof, claims, through, on_behalf and trusted, which may all be missing, for the next call.
 */
static void read_caller(struct run *r, const char *name)
{
    struct troupe_caller caller = {.name = name};
    const char *proof = text_or_null(r, "a caller's proof");
    struct troupe_bytes claims = value(r);
    caller.claims = claims.len == 0 ? NULL : (const char *)arena_copy(&r->arena, claims).data;
    caller.through = text_or_null(r, "a caller's through");
    caller.on_behalf = troupe_bytes_equal(value(r), troupe_bytes_of("true"));
    while (proof != NULL && caller.proof <= TROUPE_PROOF_UNKNOWN &&
           strcmp(behalf_proof_word(caller.proof), proof) != 0)
        caller.proof++;
    const char *why = caller__set(r->w, &caller);
    r->w->p->is_trusted = troupe_bytes_equal(value(r), troupe_bytes_of("true"));
    if (why != NULL)
        fail(r, "%s", why);
}

/* Reads [entity, method, request]. */
static struct world_step read_step(struct run *r)
{
    struct world_step step = {.entity = "", .method = ""};
    if (!json_scan_enter(&r->s, '[')) {
        fail(r, "each call of a transaction must be [entity, method, request]");
        return step;
    }
    r->has_ended = false;
    step.entity = entity(r);
    step.method = text(r, "a method");
    step.payload = value(r);
    if (!r->has_ended && json_scan_next(&r->s, ']'))
        fail(r, "each call of a transaction must be [entity, method, request]");
    if (has_failed(r))
        return step;
    const struct troupe_kind *k = look__kind(r->w, look__find(r->w, step.entity).kind);
    if (!transactions__knows(k, step.method))
        fail(r, "kind %s has no method \"%s\"", k->name, step.method);
    return step;
}

/* Returns the payload of `$transaction` for the list in c->request. Comes after all other
 * arguments, because it replaces r->s. */
static struct troupe_bytes read_transaction(struct run *r, const struct call *c)
{
    /* One call more than allowed is enough for the node to refuse them. */
    struct world_step steps[RPC_TRANSACTION_CALLS_MAX + 1];
    size_t n = 0;
    r->s = json_scan(c->request);
    bool is_list = c->request.len > 0 && json_scan_enter(&r->s, '[');
    while (is_list && !has_failed(r) && n < sizeof steps / sizeof steps[0] &&
           json_scan_next(&r->s, ']'))
        steps[n++] = read_step(r);
    if (n == 0)
        fail(r, "a transaction needs a list of at least one call");
    else if (strcmp(steps[0].entity, c->entity) != 0)
        fail(r, "a transaction must be sent to %s, the entity of its first call", steps[0].entity);
    return has_failed(r) ? troupe_bytes(NULL, 0) : transactions__pack(r->w, &r->arena, steps, n);
}

static struct call read_call(struct run *r)
{
    struct call c = {.entity = text(r, "an entity")};
    c.method = text(r, "a method");
    bool is_query = strcmp(c.method, QUERY_METHOD) == 0;
    if (!is_query)
        check_entity(r, c.entity);
    struct troupe_bytes kind, id;
    const char *why;
    c.request = value(r);
    r->w->timeout_ms = (uint32_t)number_or(r, "the time limit", 0);
    read_caller(r, text_or_null(r, "a caller's name"));
    r->w->p->trace = trace_parse(troupe_bytes_of(text_or_null(r, "a traceparent")));
    if (has_failed(r) || is_query)
        return c;
    (void)name_parse(troupe_bytes_of(c.entity), &kind, &id, &why);
    const struct troupe_kind *k = look__kind(r->w, kind);
    if (calls__method(k, c.method) == NULL)
        fail(r, "kind %s has no method \"%s\"", k->name, c.method);
    else if (strcmp(c.method, "$transaction") == 0)
        c.request = read_transaction(r, &c);
    return c;
}

static void put_replies(struct run *r)
{
    struct rpc_reply reply = transactions__replies(r->w);
    put_next(r, NULL);
    json_text_put_literal(&r->out, "[");
    for (size_t i = 0; i < reply.results_n; i++)
        put_member(r, NULL, reply.results[i].payload);
    json_text_put_literal(&r->out, "]");
}

static void put_error(struct run *r)
{
    const struct worker_hello *hello = r->w->p->programs->hello;
    put_text(r, NULL, r->w->text);
    if (hello == NULL || !hello->wants_causes || r->w->cause.reason == TROUPE_REASON_NONE)
        return;
    json_text_put_literal(&r->out, ",{");
    cause_put_members(&r->out, &r->w->cause);
    json_text_put_literal(&r->out, "}");
}

static void put_answer(struct run *r)
{
    json_text_put_literal(&r->out, "[");
    put_text(r, NULL, troupe_status_name((int)r->w->status));
    if (r->w->status != TROUPE_OK)
        put_error(r);
    else if (r->w->payload.len > 0 && rpc_call_is_transaction(&r->w->p->last->call))
        put_replies(r);
    else
        put_member(r, NULL, r->w->payload);
    json_text_put_literal(&r->out, "]");
}

static void run_call(struct run *r)
{
    struct call c = read_call(r);
    if (has_failed(r))
        return;
    world_call_bytes(r->w, c.entity, c.method, c.request);
    put_answer(r);
    rest(r);
}

static void run_begin(struct run *r)
{
    struct call call = read_call(r);
    struct commands *c = r->c;
    if (has_failed(r))
        return;
    if (c->begun_n == c->begun_cap) {
        c->begun_cap = c->begun_cap == 0 ? 16 : 2 * c->begun_cap;
        c->begun = reallocarray(c->begun, c->begun_cap, sizeof *c->begun);
        if (c->begun == NULL)
            world__misuse("out of memory");
    }
    c->begun[c->begun_n++] = calls__begin(r->w, call.entity, call.method, call.request);
    json_text_put_uint(&r->out, c->begun_n);
}

/* Returns the place of a call that was begun, and not waited for yet. */
static uint64_t *begun(struct run *r)
{
    uint64_t n = number(r, "the call number");
    if (!has_failed(r) && (n == 0 || n > r->c->begun_n || r->c->begun[n - 1] == 0))
        fail(r, "call %llu does not exist or was already awaited", (unsigned long long)n);
    return has_failed(r) ? NULL : &r->c->begun[n - 1];
}

static void run_wait(struct run *r)
{
    uint64_t *call = begun(r);
    if (call == NULL)
        return;
    world_wait(r->w, *call);
    *call = 0;
    put_answer(r);
    rest(r);
}

static void run_is_answered(struct run *r)
{
    const uint64_t *call = begun(r);
    if (call != NULL)
        put_bool(r, world_is_answered(r->w, *call));
}

static void run_retry(struct run *r)
{
    if (r->w->p->last == NULL) {
        fail(r, "no previous call to retry");
        return;
    }
    world_retry(r->w);
    put_answer(r);
    rest(r);
}

/* ---- time ---- */

static void run_now(struct run *r)
{
    json_text_put_uint(&r->out, world_now_ms(r->w));
}

static void run_advance(struct run *r)
{
    uint64_t ms = number(r, "the duration in ms");
    if (ms > UINT64_MAX / 2 / TESTCLUSTER_MS)
        fail(r, "the duration is too long");
    if (has_failed(r))
        return;
    world_advance(r->w, ms);
    rest(r);
    run_now(r);
}

/* ---- looking at entities ---- */

static void run_state(struct run *r)
{
    const char *name = entity(r);
    if (!has_failed(r))
        put_value(r, world_state_bytes(r->w, name));
}

static void run_is_running(struct run *r)
{
    const char *name = entity(r);
    if (!has_failed(r))
        put_bool(r, world_is_running(r->w, name));
}

static void run_timers(struct run *r)
{
    const char *name = entity(r);
    const struct world_timer *t;
    json_text_put_literal(&r->out, "[");
    for (size_t i = 0; !has_failed(r) && (t = world_timer(r->w, name, i)) != NULL; i++) {
        put_next(r, NULL);
        json_text_put_literal(&r->out, "{");
        put_text(r, "name", t->name);
        put_number(r, "due_ms", world_now_ms(r->w) + t->due_ms);
        json_text_put_literal(&r->out, "}");
    }
    json_text_put_literal(&r->out, "]");
}

static void run_reminders(struct run *r)
{
    const char *name = entity(r);
    const struct world_reminder *m;
    json_text_put_literal(&r->out, "[");
    for (size_t i = 0; !has_failed(r) && (m = world_reminder(r->w, name, i)) != NULL; i++) {
        put_next(r, NULL);
        json_text_put_literal(&r->out, "{");
        put_text(r, "name", m->name);
        put_number(r, "due_ms", m->due_ms);
        put_number(r, "period_ms", m->period_ms);
        if (m->cron[0] != '\0') {
            put_text(r, "cron", m->cron);
            put_text(r, "zone", m->zone);
        }
        put_member(r, "request", m->payload);
        put_text(r, "on_behalf_of", m->on_behalf_of);
        put_number(r, "failures", m->attempts);
        put_next(r, "parked");
        put_bool(r, m->is_parked);
        json_text_put_literal(&r->out, "}");
    }
    json_text_put_literal(&r->out, "]");
}

static void run_unsent(struct run *r)
{
    const char *name = entity(r);
    const struct world_unsent *m;
    json_text_put_literal(&r->out, "[");
    for (size_t i = 0; !has_failed(r) && (m = world_unsent(r->w, name, i)) != NULL; i++) {
        put_next(r, NULL);
        json_text_put_literal(&r->out, "{");
        put_text(r, "to", m->to);
        put_text(r, "method", m->method);
        put_member(r, "request", m->payload);
        put_text(r, "on_behalf_of", m->on_behalf_of);
        put_number(r, "refusals", m->attempts);
        put_text(r, "status", troupe_status_name((int)m->status));
        put_next(r, "parked");
        put_bool(r, m->is_parked);
        json_text_put_literal(&r->out, "}");
    }
    json_text_put_literal(&r->out, "]");
}

/* ---- tasks and watchers ---- */

static void run_tasks(struct run *r)
{
    const char *name = entity(r);
    const struct world_task *t;
    json_text_put_literal(&r->out, "[");
    for (size_t i = 0; !has_failed(r) && (t = world_task(r->w, name, i)) != NULL; i++) {
        put_next(r, NULL);
        json_text_put_literal(&r->out, "{");
        put_text(r, "name", t->name);
        put_text(r, "label", t->label);
        put_text(r, "key", t->key);
        put_text(r, "phase", t->phase);
        put_number(r, "attempt", t->attempt);
        put_member(r, "input", troupe_bytes_of(t->input));
        put_member(r, "output", troupe_bytes_of(t->output));
        put_text(r, "status", troupe_status_name((int)t->status));
        put_text(r, "error", t->error);
        put_text(r, "on_behalf_of", t->on_behalf_of);
        json_text_put_literal(&r->out, "}");
    }
    json_text_put_literal(&r->out, "]");
}

static void run_lose_attempt(struct run *r)
{
    const char *name = entity(r), *task = text_or_null(r, "a task's name");
    const char *label = text_or_null(r, "a label");
    if (!has_failed(r) && !world_task_lose(r->w, name, task, label))
        fail(r, "%s has no running attempt of %s", name, task == NULL ? "a task" : task);
}

static void run_watch(struct run *r)
{
    const char *name = entity(r), *user = text(r, "a user's name");
    const char *why = watchers__check(name, user);
    if (why != NULL)
        fail(r, "%s", why);
    read_caller(r, user);
    if (has_failed(r))
        return;
    world_watch(r->w, name, user);
    json_text_put_uint(&r->out, r->w->p->latest_watcher->number);
    rest(r);
}

/* Reads the number of a watch. Returns NULL if there is no such watch. */
static struct watcher *read_watcher(struct run *r)
{
    uint64_t n = number(r, "the watch number");
    struct watcher *u = watchers__find(r->w, n);
    if (u == NULL)
        fail(r, "watch %llu does not exist", (unsigned long long)n);
    return u;
}

static void run_watch_query(struct run *r)
{
    const char *topic = text(r, "a topic");
    if (!name_is_query_topic(troupe_bytes_of(topic)))
        fail(r, "the topic must begin with " QUERY_TOPIC_PREFIX "KIND/");
    read_caller(r, text_or_null(r, "a user's name"));
    if (has_failed(r))
        return;
    json_text_put_uint(&r->out, queries__watch(r->w, topic));
    rest(r);
}

static void run_watch_pages(struct run *r)
{
    struct watcher *u = read_watcher(r);
    if (u == NULL)
        return;
    if (u->pages.is_full)
        fail(r, "the unread pages exceed 32 MiB: read them more often");
    json_text_put_literal(&r->out, "[");
    if (u->pages.len > 0)
        json_text_put(&r->out, u->pages.data, u->pages.len);
    json_text_put_literal(&r->out, "]");
    u->pages.len = 0;
}

static void run_watch_error(struct run *r)
{
    const struct watcher *u = read_watcher(r);
    if (u == NULL || u->status == TROUPE_OK)
        return;
    json_text_put_literal(&r->out, "[");
    put_text(r, NULL, troupe_status_name((int)u->status));
    put_text(r, NULL, u->text);
    json_text_put_literal(&r->out, "]");
}

static void run_close_watch(struct run *r)
{
    struct watcher *u = read_watcher(r);
    if (u != NULL)
        watchers__close(r->w, u);
    rest(r);
}

static void run_unwatch(struct run *r)
{
    const char *name = entity(r), *user = text(r, "a user's name");
    if (!has_failed(r) && !world_unwatch(r->w, name, user))
        fail(r, "%s is not watching %s", user, name);
    rest(r);
}

/* ---- looking at what has left them ---- */

static void run_sent(struct run *r)
{
    const struct world_message *m;
    json_text_put_literal(&r->out, "[");
    for (size_t i = 0; (m = world_sent(r->w, i)) != NULL; i++) {
        if (m->is_reply)
            continue;
        put_next(r, NULL);
        json_text_put_literal(&r->out, "{");
        put_text(r, "from", m->from);
        put_text(r, "on_behalf_of", m->on_behalf_of);
        put_text(r, "to", m->to);
        put_text(r, "method", m->method);
        put_member(r, "request", m->payload);
        json_text_put_literal(&r->out, "}");
    }
    json_text_put_literal(&r->out, "]");
}

static void run_published(struct run *r)
{
    const struct world_event *e;
    json_text_put_literal(&r->out, "[");
    for (size_t i = 0; (e = world_published(r->w, i)) != NULL; i++) {
        put_next(r, NULL);
        json_text_put_literal(&r->out, "{");
        put_text(r, "from", e->from);
        put_text(r, "topic", e->topic);
        put_member(r, "event", e->payload);
        json_text_put_literal(&r->out, "}");
    }
    json_text_put_literal(&r->out, "]");
}

static void run_participants(struct run *r)
{
    const struct world_participant *p;
    json_text_put_literal(&r->out, "[");
    for (size_t i = 0; (p = world_participant(r->w, i)) != NULL; i++) {
        put_next(r, NULL);
        json_text_put_literal(&r->out, "{");
        put_text(r, "entity", p->entity);
        put_text(r, "method", p->method);
        put_next(r, "failed");
        put_bool(r, p->failed);
        json_text_put_literal(&r->out, "}");
    }
    json_text_put_literal(&r->out, "]");
}

static void run_publish(struct run *r)
{
    const char *topic = text(r, "a topic"), *why;
    struct troupe_bytes event = value(r);
    if (!has_failed(r) && name_check_topic(troupe_bytes_of(topic), &why) != 0)
        fail(r, "\"%s\": %s", topic, why);
    else if (event.len > TROUPE_EVENT_BYTES_MAX)
        fail(r, "an event must be at most 64 KiB");
    if (has_failed(r))
        return;
    world_publish(r->w, topic, event);
    rest(r);
}

static void run_logged(struct run *r)
{
    const char *part = text(r, "a string");
    if (!has_failed(r))
        put_bool(r, world_logged(r->w, part));
}

static void run_forget(struct run *r)
{
    world_forget(r->w);
}

/* ---- faults ---- */

static void run_lose(struct run *r)
{
    const char *to = receiver(r);
    uint64_t n = number_or(r, "the number of messages", 1);
    if (!has_failed(r))
        world_lose(r->w, to, n);
}

static void run_delay(struct run *r)
{
    const char *to = receiver(r);
    uint64_t ms = number(r, "the time in ms"), n = number_or(r, "the number of messages", 1);
    if (!has_failed(r))
        world_delay(r->w, to, n, ms);
}

static void run_fail_participant(struct run *r)
{
    uint64_t n = number(r, "the participant's number");
    const char *how = text_or_null(r, "the failure");
    bool crashes = how != NULL && strcmp(how, "crash") == 0;
    if (how != NULL && !crashes && strcmp(how, "refuse") != 0)
        fail(r, "the failure must be \"refuse\" or \"crash\", not \"%s\"", how);
    if (!has_failed(r))
        world_fail_participant(r->w, n, crashes ? WORLD_CRASHES : WORLD_REFUSES);
}

static void run_fail_commits(struct run *r)
{
    uint64_t n = number(r, "the number of commits");
    if (!has_failed(r))
        world_fail_commits(r->w, n);
}

static void run_delay_commits(struct run *r)
{
    uint64_t ms = number(r, "the time in ms");
    if (!has_failed(r))
        world_delay_commits(r->w, ms);
}

static void run_repeat(struct run *r)
{
    uint64_t n = number_or(r, "the number of invocations", 1);
    if (!has_failed(r))
        r->w->p->remote->repeats = n;
}

static void run_crash(struct run *r)
{
    r->w->p->has_injected_fault = true;
    const char *name = entity_or_null(r);
    if (has_failed(r))
        return;
    world_crash(r->w, name);
    rest(r);
}

static void run_fence(struct run *r)
{
    r->w->p->has_injected_fault = true;
    const char *name = entity(r);
    if (has_failed(r))
        return;
    world_fence(r->w, name);
    rest(r);
}

static void run_reload(struct run *r)
{
    const char *name = entity_or_null(r);
    if (has_failed(r))
        return;
    world_reload(r->w, name);
    rest(r);
}

static void run_move(struct run *r)
{
    world_handoff(r->w);
    rest(r);
}

static void run_put_state(struct run *r)
{
    const char *name = entity(r);
    struct troupe_bytes state = value(r);
    uint32_t version = (uint32_t)number_or(r, "the state's version", 0);
    if (!has_failed(r))
        world_put_state(r->w, name, version, state);
}

/* The answer is as that of a call, without a reply. */
static void give_state(struct run *r,
                       enum troupe_status (*give)(struct world *, const char *, const char *))
{
    const char *name = entity(r);
    struct troupe_bytes state = value(r);
    if (state.len == 0 && give == world_import_json)
        fail(r, "a state is missing");
    if (has_failed(r))
        return;
    r->w->timeout_ms = 0;
    give(r->w, name, state.len == 0 ? NULL : (const char *)arena_copy(&r->arena, state).data);
    r->w->payload = troupe_bytes(NULL, 0);
    put_answer(r);
    rest(r);
}

static void run_import(struct run *r)
{
    give_state(r, world_import_json);
}

static void run_reread(struct run *r)
{
    give_state(r, world_reread_json);
}

/* ---- all of them ---- */

static const struct {
    const char *name;
    void (*run)(struct run *r);
} commands[] = {
    {"call", run_call},
    {"begin", run_begin},
    {"wait", run_wait},
    {"is_answered", run_is_answered},
    {"retry", run_retry},
    {"now", run_now},
    {"advance", run_advance},
    {"state", run_state},
    {"is_running", run_is_running},
    {"timers", run_timers},
    {"reminders", run_reminders},
    {"unsent", run_unsent},
    {"tasks", run_tasks},
    {"lose_attempt", run_lose_attempt},
    {"watch", run_watch},
    {"unwatch", run_unwatch},
    {"watch_query", run_watch_query},
    {"watch_pages", run_watch_pages},
    {"watch_error", run_watch_error},
    {"close_watch", run_close_watch},
    {"sent", run_sent},
    {"published", run_published},
    {"participants", run_participants},
    {"publish", run_publish},
    {"logged", run_logged},
    {"forget", run_forget},
    {"lose", run_lose},
    {"delay", run_delay},
    {"fail_participant", run_fail_participant},
    {"fail_commits", run_fail_commits},
    {"delay_commits", run_delay_commits},
    {"repeat", run_repeat},
    {"crash", run_crash},
    {"fence", run_fence},
    {"reload", run_reload},
    {"move", run_move},
    {"put_state", run_put_state},
    {"import", run_import},
    {"reread", run_reread},
};

static void run(struct run *r)
{
    r->command = "test";
    if (!json_scan_enter(&r->s, '[')) {
        fail(r, "expected a list: the command, then its arguments");
        return;
    }
    const char *name = text(r, "the command");
    if (has_failed(r))
        return;
    r->command = name;
    for (size_t i = 0; i < sizeof commands / sizeof commands[0]; i++) {
        if (strcmp(commands[i].name, name) != 0)
            continue;
        commands[i].run(r);
        return;
    }
    fail(r, "unknown command");
}

/* ---- answers ---- */

static void answer(struct frames *frames, const char *name, struct troupe_bytes json)
{
    struct arena arena;
    struct json_text t = {.arena = &arena};
    arena_init(&arena, 0, 0);
    json_text_put_literal(&t, "{\"");
    json_text_put_literal(&t, name);
    json_text_put_literal(&t, "\":");
    json_text_put(&t, (const char *)json.data, json.len);
    json_text_put_literal(&t, "}");
    if (t.is_full)
        frames_refuse(frames, "the answer to the last command is too large");
    frames_send(frames, troupe_bytes(t.data, t.len));
    arena_close(&arena);
}

static void answer_text(struct frames *frames, const char *name, const char *text)
{
    struct arena arena;
    struct json_text t = {.arena = &arena};
    arena_init(&arena, 0, 0);
    json_text_put_string(&t, troupe_bytes_of(text));
    answer(frames, name, troupe_bytes(t.data, t.len));
    arena_close(&arena);
}

static void on_mistake(struct world *w, const char *text)
{
    answer_text(((const struct commands *)w->data)->frames, "mistake", text);
}

/* Sends the errors that the nodes have logged during the command, newest first. */
static void send_errors(const struct commands *c)
{
    for (struct line *line = c->w->p->lines; line != NULL && line->is_new; line = line->next) {
        line->is_new = false;
        if (line->is_error)
            answer_text(c->frames, "logged", line->text);
    }
    c->w->p->has_injected_fault = false;
}

bool commands_run(struct commands *c, struct troupe_bytes frame)
{
    struct troupe_bytes text;
    if (!worker_frame_is(frame, "test", &text))
        return false;
    struct run r = {.c = c, .w = c->w};
    arena_init(&r.arena, 0, 0);
    r.s = json_scan(arena_copy(&r.arena, text)); /* the next frame overwrites this one */
    r.out.arena = &r.arena;
    c->w->data = c;
    c->w->on_mistake = on_mistake;
    if (remote_sync_tasks(c->w))
        rest(&r);
    run(&r);
    if (remote_sync_tasks(c->w))
        rest(&r);
    send_errors(c);
    if (has_failed(&r))
        answer_text(c->frames, "error", r.error);
    else
        answer(c->frames, "result",
               r.out.len == 0 ? troupe_bytes_of("null") : troupe_bytes(r.out.data, r.out.len));
    arena_close(&r.arena);
    return true;
}
