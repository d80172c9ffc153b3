/* Scenarios of one node whose kind `jar` runs in a worker (fake_worker.h). */
#ifndef TROUPE_TESTS_SIM_WORKERS_TEST_WORKERS_H
#define TROUPE_TESTS_SIM_WORKERS_TEST_WORKERS_H

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "tests/sim/fixtures/fake_worker.h"

enum { N1 = 1, STATE_BYTES_MAX = 600000, CALLS_MAX = 70 };

static struct testcluster t;
static struct fake_workers fakes;
static uint64_t sequence;

static inline void tune(struct testcluster *tc, uint32_t n, struct runtime_config *config)
{
    (void)tc, (void)n;
    fake_workers_tune(&fakes, config);
    config->state_bytes_max = STATE_BYTES_MAX;
    config->outage_grace_ms = 12000;
    config->gossip_address = config->peer_address = NULL;
}

static inline bool serves(struct testcluster *tc, uint32_t n)
{
    return tc->nodes[n].phase == RUNTIME_SERVING;
}

static inline void start(uint32_t workers_n)
{
    testcluster_start(&t, N1);
    fake_workers_begin(&fakes, &t, N1, workers_n);
    assert_true(testcluster_until(&t, serves, N1, 20000));
}

/* Begins with these knobs, which count from the first hello on. */
static inline void open_scenario(struct fake_workers with, uint32_t workers_n)
{
    fakes = with;
    fakes.dice = dice_new(1);
    fakes.restart_ns = 100 * TESTCLUSTER_MS;
    sequence = 0;
    testcluster_open(&t, fakes.kinds, 1);
    fake_workers_init(&fakes, &t);
    t.trace = getenv("TROUPE_SIM_LOG") != NULL;
    t.tune = tune;
    t.nodes[N1].believes_own = true;
    t.nodes[N1].believes = STORE_FATE_GONE;
    start(workers_n);
}

static inline int set_up(void **state)
{
    (void)state;
    open_scenario((struct fake_workers){0}, 1);
    return 0;
}

static inline int tear_down(void **state)
{
    (void)state;
    testcluster_close(&t);
    fake_workers_close(&fakes);
    return 0;
}

/* For a scenario that begins in another way. */
static inline void begin_anew(struct fake_workers with, uint32_t workers_n)
{
    tear_down(NULL);
    open_scenario(with, workers_n);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

/* ---- calls ---- */

static inline struct testcluster_answer call(const char *id, const char *method,
                                             const char *request)
{
    return testcluster_call(&t, N1, "jar", id, method, troupe_bytes_of(request), ++sequence, 5000);
}

static inline void expect(struct testcluster_answer a, enum troupe_status status, const char *reply)
{
    if (a.status != status)
        fail_msg("%s instead of %s: %s", troupe_status_name(a.status), troupe_status_name(status),
                 a.message);
    if (reply != NULL && !troupe_bytes_equal(a.payload, troupe_bytes_of(reply)))
        fail_msg("%.*s instead of %s", (int)a.payload.len, (const char *)a.payload.data, reply);
}

static inline void expect_in(const char *id, const char *all)
{
    expect(call(id, "list", ""), TROUPE_OK, all);
}

/* ---- several at once ---- */

/* Calls as {id, method, request}, up to one without an id. */
typedef const char *const told[3];

static inline struct testcluster_peer *begin(told *all, uint32_t timeout_ms)
{
    struct rpc_call calls[CALLS_MAX];
    size_t n = 0;
    for (; n < CALLS_MAX && all[n][0] != NULL; n++)
        calls[n] = (struct rpc_call){.kind = troupe_bytes_of("jar"),
                                     .id = troupe_bytes_of(all[n][0]),
                                     .method = troupe_bytes_of(all[n][1]),
                                     .payload = troupe_bytes_of(all[n][2]),
                                     .sequence = ++sequence};
    return testcluster_begin(&t, N1, calls, n, timeout_ms);
}

static inline bool is_answered(struct testcluster *tc, uint32_t n)
{
    (void)n;
    return testcluster_answered(tc->data) != NULL;
}

/* Waits until all of them have the statuses that are given, one for each. */
static inline void end(struct testcluster_peer *p, const enum troupe_status *statuses)
{
    t.data = p;
    assert_true(testcluster_until(&t, is_answered, N1, 60000));
    const struct rpc_reply *reply = testcluster_answered(p);
    for (size_t i = 0; i < reply->results_n; i++) {
        const struct rpc_result *r = &reply->results[i];
        if (r->status != statuses[i])
            fail_msg("call %zu: %s instead of %s: %.*s", i, troupe_status_name(r->status),
                     troupe_status_name(statuses[i]), (int)r->message.len,
                     (const char *)r->message.data);
    }
    testcluster_end(p);
}

#endif
