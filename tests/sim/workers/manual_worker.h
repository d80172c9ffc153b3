/* A test cluster whose workers serve the kind `till` and send only what the test tells them to. */
#ifndef TROUPE_TESTS_SIM_WORKERS_MANUAL_WORKER_H
#define TROUPE_TESTS_SIM_WORKERS_MANUAL_WORKER_H

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>
#include <jansson.h>

#include "node/entities/entities.h"
#include "node/workers/entity/state.h"
#include "sdk/testkit/cluster/testcluster.h"

/* JSON in these tests has single quotes. */
#define TILL_HELLO(more_methods)                                                                   \
    "{'protocol':1,'kinds':[{'name':'till','handles':['reminder','timer','event'],'methods':"      \
    "[" more_methods "{'name':'pay','timeout_ms':60000},{'name':'get','keep':'read'}]}]}"
#define FIRST_HELLO TILL_HELLO("{'name':'refund','internal':true},{'name':'tip'},")
#define PAID        "['durable',7,{'paid':7},[]]"

enum { TEXT_BYTES = 4096, LONG_MS = 50000 };

struct seen_invocation {
    uint32_t node;
    uint64_t worker;
    long long number, random; /* `random` is that of the first call */
    long long last_random;
    size_t calls_n;
    uint64_t joins;     /* bit i: call i has `joins` */
    uint64_t on_behalf; /* bit i: the caller of call i has `on_behalf` */
    bool again;         /* of the first call, as an SDK computes it */
    bool is_repeated;   /* the whole invocation has `again` */
};

static struct testcluster t;
static struct {
    struct arena arena;
    struct worker_hello hello;
    const struct worker_hello *programs[1];
    const struct troupe_kind *kinds[2];
    uint64_t workers_n;
    struct seen_invocation last;
    uint32_t invocations_n, taken_n, cancels_n;
    long long attempt;       /* the number of the last attempt of a task */
    char answer[TEXT_BYTES]; /* the last `answer` frame */
    char call[TEXT_BYTES];   /* the last invocation's first call, as JSON */
} manual;

static inline struct troupe_bytes requote(char *text)
{
    for (char *at = strchr(text, '\''); at != NULL; at = strchr(at, '\''))
        *at = '"';
    return troupe_bytes_of(text);
}

__attribute__((format(printf, 3, 4))) static inline void say(uint32_t n, uint64_t worker,
                                                             const char *format, ...)
{
    char text[TEXT_BYTES];
    va_list args;
    va_start(args, format);
    vsnprintf(text, sizeof text, format, args);
    va_end(args);
    testcluster_hear_worker(&t, n, worker_frame_new(worker, WORKER_FRAME, requote(text)),
                            t.now.mono_ns + 1000);
}

static inline void on_worker(struct testcluster *tc, uint32_t n, struct worker_frame *f)
{
    (void)tc;
    json_t *frame = f->what == WORKER_FRAME ? json_loadb((char *)f->bytes, f->len, 0, NULL) : NULL;
    json_t *invocation = json_array_get(json_object_get(frame, "do"), 0);
    json_t *calls = json_array_get(invocation, 6), *first = json_array_get(calls, 0);
    if (invocation != NULL) {
        manual.invocations_n++;
        memset(manual.call, 0, sizeof manual.call);
        json_dumpb(first, manual.call, sizeof manual.call - 1, JSON_COMPACT);
        manual.last = (struct seen_invocation){
            .node = n,
            .worker = f->worker,
            .number = json_integer_value(json_array_get(invocation, 0)),
            .random = json_integer_value(json_array_get(first, 4)),
            .calls_n = json_array_size(calls),
            .is_repeated = json_is_true(json_array_get(invocation, 5)),
            .again = json_is_true(json_array_get(invocation, 5)) ||
                     json_is_true(json_object_get(json_array_get(first, 5), "again")),
        };
        for (size_t i = 0; i < manual.last.calls_n; i++) {
            json_t *extra = json_array_get(json_array_get(calls, i), 5);
            manual.last.last_random =
                json_integer_value(json_array_get(json_array_get(calls, i), 4));
            manual.last.joins |= (uint64_t)json_is_true(json_object_get(extra, "joins")) << i;
            json_t *caller = json_array_get(json_array_get(calls, i), 6);
            if (json_is_integer(caller))
                caller =
                    json_array_get(json_array_get(calls, (size_t)json_integer_value(caller)), 6);
            manual.last.on_behalf |= (uint64_t)json_is_true(json_object_get(caller, "on_behalf"))
                                     << i;
        }
    }
    json_t *run = json_array_get(json_object_get(frame, "run"), 0);
    if (run != NULL)
        manual.attempt = json_integer_value(json_array_get(run, 0));
    manual.cancels_n += json_object_get(frame, "cancel") != NULL;
    if (f->len > 9 && memcmp(f->bytes, "{\"answer\"", 9) == 0) /* Jansson rejects some valid JSON */
        snprintf(manual.answer, sizeof manual.answer, "%.*s", (int)f->len, (char *)f->bytes);
    if (json_object_get(frame, "ping") != NULL)
        say(n, f->worker, "{'pong':[]}");
    json_decref(frame);
    free(f);
}

static inline void tune(struct testcluster *tc, uint32_t n, struct runtime_config *config)
{
    (void)tc, (void)n;
    config->programs = manual.programs;
    config->programs_n = 1;
    config->slow_call_ms = 1000;
}

static inline void start_worker(uint32_t n, const char *hello)
{
    say(n, ++manual.workers_n, "{'hello':%s}", hello);
    testcluster_run(&t, 10);
}

static inline void start_node(uint32_t n)
{
    testcluster_start(&t, n);
    start_worker(n, FIRST_HELLO);
    testcluster_run(&t, 15000);
}

/* Starts node 0. `other` is a second kind, or NULL. */
static inline void open_cluster(const struct troupe_kind *other)
{
    char why[WORKER_WHY_BYTES], hello[] = FIRST_HELLO;
    memset(&manual, 0, sizeof manual);
    arena_init(&manual.arena, 0, 0);
    assert_int_equal(
        worker_hello_read(&manual.arena, requote(hello), &invocation_callbacks, &manual.hello, why),
        0);
    manual.programs[0] = &manual.hello;
    manual.kinds[0] = &manual.hello.kinds[0].kind;
    manual.kinds[1] = other;
    testcluster_open(&t, manual.kinds, other == NULL ? 1 : 2);
    t.trace = getenv("TROUPE_SIM_LOG") != NULL;
    t.tune = tune;
    t.on_worker = on_worker;
    start_node(0);
}

static inline int tear_down(void **state)
{
    (void)state;
    testcluster_close(&t);
    arena_close(&manual.arena);
    return 0;
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

/* ---- the workers ---- */

static inline bool has_invocation(struct testcluster *tc, uint32_t n)
{
    (void)tc, (void)n;
    return manual.invocations_n > manual.taken_n;
}

static inline struct seen_invocation next_invocation(void)
{
    assert_true(testcluster_until(&t, has_invocation, 0, LONG_MS));
    assert_int_equal(manual.invocations_n, ++manual.taken_n);
    return manual.last;
}

static inline void expect_no_invocation(void)
{
    assert_false(testcluster_until(&t, has_invocation, 0, 1000));
}

static inline void finish(struct seen_invocation i, const char *results)
{
    say(i.node, i.worker, "{'done':[[%lld,[%s]]]}", i.number, results);
    testcluster_run(&t, 20);
}

/* Makes the invocation's first call ask another entity. */
static inline void ask(struct seen_invocation i, const char *kind, const char *id,
                       const char *method)
{
    say(i.node, i.worker, "{'call':[[1,%lld,'%lld.1','%s','%s','%s',null,9000,0]]}", i.number,
        i.random, kind, id, method);
}

/* ---- the clients ---- */

static inline struct rpc_call till_call(const char *id, const char *method, uint64_t sequence)
{
    return (struct rpc_call){.kind = troupe_bytes_of("till"),
                             .id = troupe_bytes_of(id),
                             .method = troupe_bytes_of(method),
                             .sequence = sequence};
}

/* Calls till/a through node n. */
static inline struct testcluster_peer *begin(uint32_t n, const char *method, uint64_t sequence,
                                             uint32_t timeout_ms)
{
    struct rpc_call call = till_call("a", method, sequence);
    return testcluster_begin(&t, n, &call, 1, timeout_ms);
}

static inline bool is_answered(struct testcluster *tc, uint32_t n)
{
    (void)n;
    return testcluster_answered(tc->data) != NULL;
}

/* Waits for the request, and checks its last result, whose payload or message must contain `part`.
 * The message may say "not executed" only if `part` does. Returns the whole text. */
static inline const char *expect(struct testcluster_peer *p, enum troupe_status status,
                                 const char *part)
{
    static char text[TEXT_BYTES];
    t.data = p;
    assert_true(testcluster_until(&t, is_answered, 0, 2 * LONG_MS));
    const struct rpc_reply *reply = testcluster_answered(p);
    const struct rpc_result *r = &reply->results[reply->results_n - 1];
    struct troupe_bytes bytes = r->status == TROUPE_OK ? r->payload : r->message;
    snprintf(text, sizeof text, "%.*s", (int)bytes.len,
             bytes.len == 0 ? "" : (const char *)bytes.data);
    if (r->status != status || strstr(text, part) == NULL ||
        (strstr(text, "not executed") != NULL && strstr(part, "not executed") == NULL))
        fail_msg("expected %s with '%s', got %s: %s", troupe_status_name(status), part,
                 troupe_status_name(r->status), text);
    testcluster_end(p);
    return text;
}

/* Returns the node that owns the till. */
static inline uint32_t owner_of(const char *id)
{
    struct rpc_call call = till_call(id, "get", 0);
    struct testcluster_peer *p = testcluster_begin(&t, 0, &call, 1, LONG_MS);
    struct seen_invocation i = next_invocation();
    finish(i, "['read',0,null,[]]");
    expect(p, TROUPE_OK, "0");
    return i.node;
}

/* Returns the id of a till on node n, other than "a". */
static inline const char *till_on(uint32_t n)
{
    static char id[2];
    for (id[0] = 'b'; owner_of(id) != n; id[0]++)
        assert_true(id[0] < 'z');
    return id;
}

/* Runs a call of till/a that has one effect. */
__attribute__((format(printf, 1, 2))) static inline void cause(const char *format, ...)
{
    char effect[256], result[512];
    va_list args;
    va_start(args, format);
    vsnprintf(effect, sizeof effect, format, args);
    va_end(args);
    snprintf(result, sizeof result, "['durable',7,{},[%s]]", effect);
    struct testcluster_peer *p = begin(0, "pay", 0, LONG_MS);
    finish(next_invocation(), result);
    expect(p, TROUPE_OK, "7");
}

#endif
