/* The kind `job`, which starts tasks and records their outcomes, and a task worker that the test
 * controls message by message. */
#ifndef TROUPE_TESTS_SIM_TASKS_JOBS_H
#define TROUPE_TESTS_SIM_TASKS_JOBS_H

#include <jansson.h>

#include "node/runtime/runtime_impl.h"
#include "node/tasks/tasks.h"

static const struct troupe_kind job_kind, deaf_kind;
#define SCENARIOS_KINDS &job_kind, &deaf_kind
#include "tests/sim/fixtures/scenarios.h"

/* ---- the kinds; `deaf` has no callback for outcomes ---- */

enum { JOB_BYTES = 1024, GRACE_MS = 60000, RUNS_MAX = 16384 };
enum {
    JOB_START,
    JOB_CANCEL,
    JOB_REGRET,
    JOB_DELETE,
    JOB_CRASH,
    JOB_OUTCOMES,
    JOB_FILL,
    JOB_DEFER,
    JOB_FAREWELL
};

static unsigned done_crashes_n; /* so many outcomes crash the entity */

static int job_start(struct troupe_ctx *ctx, struct troupe_bytes saved, bool is_new, void **state)
{
    *state = calloc(1, JOB_BYTES);
    if (saved.len > 0)
        memcpy(*state, saved.data, saved.len);
    return 0;
}

static int job_save(struct troupe_ctx *ctx, const void *state, struct troupe_buffer *out)
{
    memcpy(troupe_buffer_add(out, strlen(state) + 1), state, strlen(state) + 1);
    return 0;
}

static void job_stop(struct troupe_ctx *ctx, void *state, enum troupe_stop_reason reason)
{
    free(state);
}

/* The payload is "TASK" or "TASK LABEL". */
static enum troupe_outcome job_call(struct troupe_ctx *ctx, void *state, size_t method,
                                    struct troupe_bytes payload)
{
    char text[64], name[32] = "", label[32] = "";
    int rc = 0;
    snprintf(text, sizeof text, "%.*s", (int)payload.len, (const char *)payload.data);
    sscanf(text, "%31s %31s", name, label);
    if (method == JOB_CANCEL || method == JOB_REGRET)
        troupe_task_cancel(ctx, name, label);
    if (method == JOB_START || method == JOB_REGRET || method == JOB_FAREWELL)
        rc = troupe_task_start(ctx, name, label, NULL);
    for (int i = 0; method == JOB_FILL && i < 64 && rc == 0; i++) {
        snprintf(label, sizeof label, "%d", i);
        rc = troupe_task_start(ctx, name, label, NULL);
    }
    if (rc != 0 || method == JOB_REGRET)
        return troupe_fail(ctx, TROUPE_FAILED_PRECONDITION, "%s", troupe_error_name(rc));
    troupe_reply(ctx, troupe_bytes_of(state));
    if (method == JOB_DEFER)
        assert_int_not_equal(troupe_reply_later(ctx), 0);
    return method == JOB_DELETE || method == JOB_FAREWELL ? TROUPE_DELETE
           : method == JOB_CRASH                          ? TROUPE_CRASH
                                                          : TROUPE_UNCHANGED;
}

static int shown(struct troupe_bytes bytes)
{
    return bytes.len < 60 ? (int)bytes.len : 0;
}

static enum troupe_outcome job_info(struct troupe_ctx *ctx, void *state,
                                    const struct troupe_info *i)
{
    size_t len = strlen(state);
    if (done_crashes_n > 0) {
        done_crashes_n--;
        return TROUPE_CRASH;
    }
    assert_int_equal(i->type, TROUPE_INFO_TASK);
    snprintf((char *)state + len, JOB_BYTES - len, "%s(%.*s)%.*s;",
             troupe_status_name((int)i->status), shown(i->payload), (const char *)i->payload.data,
             shown(i->output), (const char *)i->output.data);
    return TROUPE_DURABLE;
}

static const struct troupe_method job_methods[] = {
    {.name = "start"},  {.name = "cancel"}, {.name = "regret"},
    {.name = "delete"}, {.name = "crash"},  {.name = "outcomes"},
    {.name = "fill"},   {.name = "defer"},  {.name = "farewell"}};
static const struct troupe_collection job_collections[] = {{.name = "log", .is_log = true},
                                                           {.name = "table"}};
#define JOB_CALLBACKS                                                                              \
    .methods = job_methods, .methods_n = JOB_FAREWELL + 1, .start = job_start, .call = job_call,   \
    .save = job_save, .stop = job_stop, .options = {.idle_timeout_ms = 3000}
static const struct troupe_kind job_kind = {.name = "job",
                                            JOB_CALLBACKS,
                                            .info = job_info,
                                            .collections = job_collections,
                                            .collections_n = 2};
static const struct troupe_kind deaf_kind = {.name = "deaf", JOB_CALLBACKS};

/* ---- the worker ---- */

static struct run {
    uint32_t node;
    uint64_t worker, at_ms;
    int number, attempt, saved_n;
    int resumed; /* 0: no checkpoint */
    char name[16], id[16], key[40];
    bool cancelled;
} runs[RUNS_MAX];
static uint32_t runs_n, workers_ended_n;
static uint64_t last_worker;

static inline uint64_t now_ms(void)
{
    return t.now.mono_ns / TESTCLUSTER_MS;
}

static inline void worker_event(uint32_t n, uint64_t worker, enum worker_frame_what what,
                                const char *text)
{
    testcluster_hear_worker(&t, n, worker_frame_new(worker, what, troupe_bytes_of(text)),
                            t.now.mono_ns);
}

static inline void note_run(uint32_t n, uint64_t worker, json_t *element)
{
    const char *name, *id, *key;
    assert_true(runs_n < RUNS_MAX);
    struct run *r = &runs[runs_n++];
    *r = (struct run){.node = n, .worker = worker, .at_ms = now_ms()};
    assert_int_equal(json_unpack(element, "[i{s:s,s:s,s:s,s:i,s?i}]", &r->number, "name", &name,
                                 "id", &id, "key", &key, "attempt", &r->attempt, "resumed",
                                 &r->resumed),
                     0);
    snprintf(r->name, sizeof r->name, "%s", name);
    snprintf(r->id, sizeof r->id, "%s", id);
    snprintf(r->key, sizeof r->key, "%s", key);
}

static inline bool names(const json_t *message, const char *name, const struct run *r)
{
    return json_integer_value(json_array_get(json_object_get(message, name), 0)) == r->number;
}

static inline void on_frame(struct testcluster *tc, uint32_t n, struct worker_frame *f)
{
    json_t *message = json_loadb((const char *)f->bytes, f->len, 0, NULL);
    const json_t *started = json_object_get(message, "run");
    workers_ended_n += f->what != WORKER_FRAME;
    for (size_t i = 0; i < json_array_size(started); i++)
        note_run(n, f->worker, json_array_get(started, i));
    for (struct run *r = runs; started == NULL && r < runs + runs_n; r++) {
        r->cancelled |= r->worker == f->worker && names(message, "cancel", r);
        r->saved_n += r->worker == f->worker && names(message, "saved", r);
    }
    if (json_object_get(message, "ping") != NULL)
        worker_event(n, f->worker, WORKER_FRAME, "{\"pong\":[]}");
    json_decref(message);
    free(f);
}

static inline uint64_t connect_worker(uint32_t n, int slots)
{
    char hello[512];
    snprintf(hello, sizeof hello,
             "{\"hello\":{\"protocol\":1,\"slots\":%d,\"tasks\":[{\"name\":\"work\",\"attempts\":3}"
             ",{\"name\":\"once\",\"attempts\":1},{\"name\":\"brief\",\"timeout_ms\":500},{"
             "\"name\":\"single\",\"concurrency\":1}]}}",
             slots);
    worker_event(n, ++last_worker, WORKER_FRAME, hello);
    testcluster_run(&t, 1);
    return last_worker;
}

/* Sends {"MESSAGE": [[n, MEMBERS]]} for run i. */
static inline void say_now(uint32_t i, const char *message, const char *members)
{
    size_t bytes = strlen(members) + 64;
    char *frame = malloc(bytes);
    assert_true(i < runs_n);
    snprintf(frame, bytes, "{\"%s\":[[%d,%s]]}", message, runs[i].number, members);
    worker_event(runs[i].node, runs[i].worker, WORKER_FRAME, frame);
    free(frame);
}

static inline void say(uint32_t i, const char *message, const char *members)
{
    say_now(i, message, members);
    testcluster_run(&t, 200);
}

static inline bool has_run(struct testcluster *tc, uint32_t i)
{
    return runs_n > i;
}

static inline void await_run(uint32_t i, uint64_t ms)
{
    assert_true(testcluster_until(&t, has_run, i, ms));
}

/* ---- the client ---- */

static uint32_t via;     /* the node that gets the calls */
static const char *kind; /* of the calls */

static inline struct testcluster_answer try_call(const char *id, const char *method,
                                                 const char *text)
{
    return testcluster_call(&t, via, kind, id, method, troupe_bytes_of(text), 0, 20000);
}

/* Returns the reply as text, valid until the next call. */
static inline const char *call(const char *id, const char *method, const char *text)
{
    static char reply[JOB_BYTES];
    struct testcluster_answer a = try_call(id, method, text);
    assert_string_equal(a.message, "");
    snprintf(reply, sizeof reply, "%.*s", (int)a.payload.len,
             a.payload.len == 0 ? "" : (const char *)a.payload.data);
    testcluster_run(&t, 10);
    return reply;
}

#define assert_outcomes(id, expected) assert_string_equal(call(id, "outcomes", ""), expected)

/* Calls $plans for the tasks of entity "a". Returns the phase of the first; "" if there is none. */
static inline const char *operate(bool retry, bool drop)
{
    static char phase[16];
    uint8_t packed[32];
    Troupe__Rpc__PlansRequest request = TROUPE__RPC__PLANS_REQUEST__INIT;
    request.tasks = true;
    request.retry = retry;
    request.drop = drop;
    size_t len = troupe__rpc__plans_request__pack(&request, packed);
    struct testcluster_answer a =
        testcluster_call(&t, via, kind, "a", "$plans", troupe_bytes(packed, len), 0, 20000);
    assert_int_equal(a.status, TROUPE_OK);
    Troupe__Rpc__Plans *plans = troupe__rpc__plans__unpack(NULL, a.payload.len, a.payload.data);
    snprintf(phase, sizeof phase, "%s", plans->n_tasks == 0 ? "" : plans->tasks[0]->phase);
    troupe__rpc__plans__free_unpacked(plans, NULL);
    testcluster_run(&t, 10);
    return phase;
}

#define assert_phase(expected) assert_string_equal(operate(false, false), expected)

static inline void tune(struct testcluster *tc, uint32_t n, struct runtime_config *config)
{
    config->task_grace_ms = GRACE_MS;
}

/* Starts node 0 with one worker, whose id is 1. */
static inline int open_jobs(void **state)
{
    open_scenario(state);
    runs_n = workers_ended_n = done_crashes_n = via = 0;
    last_worker = 0;
    kind = "job";
    t.on_worker = on_frame;
    t.tune = tune;
    start_calm(1);
    connect_worker(0, 256);
    return 0;
}

#define JOB_TEST(name) cmocka_unit_test_setup_teardown(name, open_jobs, close_scenario)

#endif
