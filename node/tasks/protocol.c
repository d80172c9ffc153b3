/* Writes and reads the messages about attempts (docs/reference/worker-protocol.md#tasks). */
#include <inttypes.h>
#include <stdio.h>

#include "node/entities/run/provenance.h"
#include "node/tasks/attempt.h"
#include "node/workers/entity/invocation.h"

enum { RUN_FRAME_BYTES = 256 << 10 }; /* no attempt is added to a frame of this size */

/* ---- to workers ---- */

bool protocol__describe(struct attempt *a, const struct plan_task *t)
{
    struct json_text json = {.arena = &a->queue->es->tasks->scratch};
    json_text_put_literal(&json, "[");
    json_text_put_uint(&json, a->number);
    json_text_put_literal(&json, ",");
    tasks__put_identity(&json, t);
    json_text_put_literal(&json, ",\"kind\":");
    json_text_put_string(&json, a->kind);
    json_text_put_literal(&json, ",\"id\":");
    json_text_put_string(&json, a->id);
    json_text_put_literal(&json, ",\"input\":");
    tasks__put_value(&json, t->input);
    if (t->checkpoint.len > 0) {
        json_text_put_literal(&json, ",\"resumed\":");
        tasks__put_value(&json, t->checkpoint);
    }
    if (a->trace.relation == TRACE_PARENT) {
        char text[TRACE_BYTES];
        json_text_put_literal(&json, ",\"trace\":");
        json_text_put_string(&json, trace_format(&a->trace, text));
    }
    json_text_put_literal(&json, "}");
    if (behalf_is_identified(a->behalf))
        invocations__put_caller(&json, a->behalf, true);
    json_text_put_literal(&json, "]");
    bool whole = !json.is_full && task_set_bytes(&a->run, troupe_bytes(json.data, json.len));
    arena_reset(json.arena);
    return whole;
}

/* If memory has run out, the worker gets nothing, and the attempts time out. */
static void send_runs(struct entities *es, const struct task_worker *tw, struct json_text *json)
{
    if (tw == NULL)
        return;
    json_text_put_literal(json, "]}");
    if (!json->is_full)
        task_worker_send(es->workers, tw, troupe_bytes(json->data, json->len));
    arena_reset(json->arena);
    *json = (struct json_text){.arena = json->arena};
}

/* Replaces a worker that has left since the grant. Returns false if the attempt cannot start. */
static bool confirm_worker(struct attempt *a)
{
    if (a->worker != NULL && task_worker_is_leaving(a->worker))
        attempt__set_worker(a, a->worker->is_spare
                                   ? NULL
                                   : task_workers_choose(a->queue->es->workers, a->queue->name));
    if (a->worker != NULL)
        return true;
    attempt__end(a, END(NOT_STARTED), (struct rpc_error){0});
    return false;
}

void protocol__dispatch(struct entities *es)
{
    struct json_text json = {.arena = &es->tasks->scratch};
    const struct task_worker *tw = NULL;
    for (struct list *l = es->tasks->due.next; l != &es->tasks->due; l = l->next) {
        struct attempt *a = LIST_ENTRY(l, struct attempt, due_link);
        if (a->phase != ATTEMPT_COMMITTED || !confirm_worker(a))
            continue;
        if (a->worker != tw || json.len >= RUN_FRAME_BYTES)
            send_runs(es, tw, &json);
        tw = a->worker;
        json_text_put_literal(&json, json.len == 0 ? "{\"run\":[" : ",");
        tasks__put_value(&json, a->run);
        task_clear_bytes(&a->run);
        a->phase = ATTEMPT_RUNNING;
        a->worker->unsent_n--;
        a->timeout_ns =
            a->started_ns + worker_hello_task(&tw->hello, a->queue->name)->timeout_ms * NS_PER_MS;
    }
    send_runs(es, tw, &json);
}

void protocol__notify(const struct attempt *a, const char *message)
{
    char frame[64];
    INVARIANT(a->phase == ATTEMPT_RUNNING);
    snprintf(frame, sizeof frame, "{\"%s\":[%" PRIu64 "]}", message, a->number);
    task_worker_send(a->queue->es->workers, a->worker, troupe_bytes_of(frame));
}

/* ---- from workers; each reader returns false if its element is malformed ---- */

struct element {
    struct entities *es;
    struct attempt *attempt; /* NULL only for a log line that has outlived its attempt */
    uint64_t question;       /* the number of a `call` */
    struct json_scan *s;
    struct arena *arena;
};

static bool next_value(const struct element *el, struct troupe_bytes *value)
{
    return json_scan_next(el->s, ']') && json_scan_value(el->s, value);
}

static bool next_string(const struct element *el, struct troupe_bytes *text)
{
    return json_scan_next(el->s, ']') && json_scan_string(el->s, el->arena, text);
}

static void fail_too_large(struct attempt *a, const char *why)
{
    attempt__abort(a, END(TOO_LARGE), TROUPE_RESOURCE_EXHAUSTED, why);
}

static void fail_memory(struct attempt *a)
{
    attempt__abort(a, END(LOST), TROUPE_UNKNOWN,
                   "the attempt was lost: its node ran out of memory");
}

static bool read_emit(const struct element *el)
{
    struct attempt *a = el->attempt;
    struct troupe_bytes item;
    if (!next_value(el, &item))
        return false;
    if (item.len > TASK_ITEM_BYTES_MAX)
        fail_too_large(a, "an output item is limited to 60 KiB");
    else if (a->output.len + item.len >= TASK_DATA_BYTES_MAX)
        fail_too_large(a, TASK_DATA_LIMIT);
    else if (!task_output_add(&a->output, item))
        fail_memory(a);
    attempt__touch(a);
    return true;
}

static bool read_checkpoint(const struct element *el)
{
    struct attempt *a = el->attempt;
    struct troupe_bytes value;
    if (!next_value(el, &value))
        return false;
    if (value.len > TASK_VALUE_BYTES_MAX) {
        fail_too_large(a, "a checkpoint is limited to 256 KiB");
    } else if (!task_set_bytes(&a->checkpoint, value)) {
        fail_memory(a);
    } else {
        a->checkpoint_number++;
        a->checkpoint_len = a->output.len;
        attempt__touch(a);
    }
    return true;
}

/* Reads the optional cause and note into *end, and gives the attempt the note's span. */
static bool read_end(const struct element *el, struct invocation_result *end)
{
    struct json_scan ahead = *el->s;
    *end = (struct invocation_result){0};
    if (!json_scan_next(&ahead, ']'))
        return true;
    if (!json_scan_null(&ahead) && !json_scan_value(&ahead, &end->cause))
        return false;
    if (json_scan_next(&ahead, ']') && !worker_note_read(&ahead, el->arena, end))
        return false;
    if (end->span.len > 0)
        el->attempt->trace = trace_parse(end->span);
    return true;
}

/* A task's message stays as it is, because no caller takes it for the outcome of a call. */
static bool read_failure(const struct element *el, enum troupe_status status, bool still_runs)
{
    struct troupe_bytes text;
    struct invocation_result end;
    if (!next_string(el, &text) || !read_end(el, &end))
        return false;
    const struct refusal refusal = {
        .status = status,
        .text = text,
        .cause = invocations__given_cause(status, end.cause, false, el->arena)};
    struct error_room room;
    struct rpc_error error = api__refusal(&refusal, &room);
    if (cause_code_is_valid(refusal.cause.code) && cause_data_is_valid(refusal.cause.data))
        error.text = text;
    if (still_runs)
        aborted__add(el->attempt);
    attempt__end_with(el->attempt, END(FINISHED), error, &end);
    return true;
}

static bool read_finish(const struct element *el)
{
    struct troupe_bytes name, result;
    struct invocation_result end;
    if (!next_string(el, &name))
        return false;
    el->attempt->group_max = 0; /* the process has survived the function */
    if (!troupe_bytes_equal(name, troupe_bytes_of("OK")))
        return read_failure(el, worker_error_named(name), false);
    if (!next_value(el, &result) || !read_end(el, &end))
        return false;
    if (troupe_bytes_equal(result, troupe_bytes_of("null")))
        result.len = 0;
    if (result.len > TASK_VALUE_BYTES_MAX)
        fail_too_large(el->attempt, "a task's result is limited to 256 KiB");
    else
        attempt__end(el->attempt, END(FINISHED), (struct rpc_error){.text = result});
    return true;
}

/* Fails an attempt whose function may still be running. */
static bool read_uncaught(const struct element *el)
{
    struct troupe_bytes name;
    return next_string(el, &name) && !troupe_bytes_equal(name, troupe_bytes_of("OK")) &&
           read_failure(el, worker_error_named(name), true);
}

static bool read_log(const struct element *el)
{
    const struct attempt *a = el->attempt;
    struct application_line line;
    uint8_t entity[SENDER_BYTES_MAX];
    char trace[TRACE_BYTES];
    if (!worker_line_read(el->s, el->arena, &line))
        return false;
    if (a != NULL) {
        line.entity = provenance__name(a->kind, a->id, entity);
        line.method = line.task = troupe_bytes_of(a->queue->name);
        if (line.trace_id.len == 0)
            log_set_trace(&line, trace_format(&a->trace, trace));
    }
    log_application(el->es->fx, &line);
    return true;
}

static bool read_call(const struct element *el)
{
    return invocations__task_asks(el->attempt->queue->es, el->attempt, el->question, el->s);
}

static struct attempt *find_running(const struct task_worker *tw, uint64_t number)
{
    for (struct list *l = tw->attempts.next; l != &tw->attempts; l = l->next) {
        struct attempt *a = LIST_ENTRY(l, struct attempt, worker_link);
        if (a->number == number)
            return a->phase == ATTEMPT_RUNNING ? a : NULL;
    }
    return NULL;
}

/* Skips the elements of attempts that have ended, and members that a newer worker has added. */
static bool read_elements(struct entities *es, struct task_worker *tw, struct troupe_bytes text,
                          bool (*read)(const struct element *el))
{
    struct json_scan s = json_scan(text);
    struct element el = {.es = es, .s = &s, .arena = &es->workers->arena};
    struct troupe_bytes rest;
    uint64_t number;
    if (!json_scan_enter(&s, '['))
        return false;
    while (json_scan_next(&s, ']')) {
        if (!json_scan_enter(&s, '[') ||
            (read == read_call && !(json_scan_next(&s, ']') && json_scan_uint(&s, &el.question))) ||
            !json_scan_next(&s, ']') || !json_scan_uint(&s, &number))
            return false;
        el.attempt = find_running(tw, number);
        if ((el.attempt != NULL || read == read_log) && !read(&el))
            return false;
        if (read == read_finish)
            aborted__finish(tw, number);
        while (next_value(&el, &rest))
            continue;
    }
    return !s.failed;
}

static bool receives(void *entities, struct task_worker *tw, struct troupe_bytes name,
                     struct troupe_bytes text)
{
    static const struct {
        const char *name;
        bool (*read)(const struct element *el);
    } all[] = {
        {"emit", read_emit}, {"finish", read_finish}, {"checkpoint", read_checkpoint},
        {"call", read_call}, {"log", read_log},       {"uncaught", read_uncaught},
    };
    struct entities *es = entities;
    if (troupe_bytes_equal(name, troupe_bytes_of("uncaught")))
        task_worker_replace(es->workers, tw);
    for (size_t i = 0; i < sizeof all / sizeof all[0]; i++) {
        if (troupe_bytes_equal(name, troupe_bytes_of(all[i].name)))
            return read_elements(es, tw, text, all[i].read);
    }
    return true;
}

/* Creates the queues early, so that metrics have every declared name from the start. */
static void joined(void *entities, const struct task_worker *tw)
{
    for (size_t i = 0; i < tw->hello.tasks_n; i++)
        (void)tasks__queue(entities, tw->hello.tasks[i].name);
}

static void lost(void *entities, struct task_worker *tw)
{
    suspects__worker_died(entities, tw);
    aborted__clear(tw);
}

const struct task_workers_owner protocol__owner = {
    .joined = joined, .lost = lost, .receives = receives};
