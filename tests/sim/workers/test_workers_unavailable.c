/* Nodes whose workers do not come back: their partitions go to nodes that have some. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "tests/sim/fixtures/fake_worker.h"

enum { JARS = 40, CALL_MS = 5000 };

static struct testcluster t;
static struct fake_workers fakes;
static uint64_t sequence;
static bool is_ready[TESTCLUSTER_NODES_MAX];

static void tune(struct testcluster *tc, uint32_t n, struct runtime_config *config)
{
    (void)tc, (void)n;
    fake_workers_tune(&fakes, config);
}

static void collected(struct testcluster *tc, uint32_t n)
{
    is_ready[n] = tc->fx.serves;
}

static uint32_t owned(uint32_t n)
{
    struct runtime_stats s;
    testcluster_stats(&t, n, &s);
    return s.partitions_owned;
}

static bool has_none(struct testcluster *tc, uint32_t n)
{
    (void)tc;
    return owned(n) == 0;
}

static bool has_share(struct testcluster *tc, uint32_t n)
{
    (void)tc;
    return owned(n) >= 80;
}

static bool ready(struct testcluster *tc, uint32_t n)
{
    (void)tc;
    return is_ready[n];
}

static bool unready(struct testcluster *tc, uint32_t n)
{
    (void)tc;
    return !is_ready[n];
}

static void start(uint32_t n)
{
    testcluster_start(&t, n);
    fake_workers_begin(&fakes, &t, n, 1);
    assert_true(testcluster_until(&t, ready, n, 20000));
}

static int set_up(void **state)
{
    (void)state;
    fakes = (struct fake_workers){.dice = {.state = 1}};
    sequence = 0;
    testcluster_open(&t, fakes.kinds, 1);
    fake_workers_init(&fakes, &t);
    t.trace = getenv("TROUPE_SIM_LOG") != NULL;
    t.tune = tune;
    t.collected = collected;
    start(0);
    start(1);
    assert_true(testcluster_until(&t, has_share, 0, 20000) &&
                testcluster_until(&t, has_share, 1, 20000));
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    testcluster_close(&t);
    fake_workers_close(&fakes);
    return 0;
}

static struct testcluster_answer call(uint32_t n, uint32_t jar, const char *method)
{
    char id[16], request[32];
    snprintf(id, sizeof id, "%u", jar);
    snprintf(request, sizeof request, "{\"n\": %u}", jar);
    return testcluster_call(&t, n, "jar", id, method, troupe_bytes_of(request), ++sequence,
                            CALL_MS);
}

static void put_into_all(uint32_t n)
{
    for (uint32_t jar = 0; jar < JARS; jar++)
        assert_int_equal(call(n, jar, "put").status, TROUPE_OK);
}

/* Each has what was put in, so often. */
static void expect_in_all(uint32_t times)
{
    for (uint32_t jar = 0; jar < JARS; jar++) {
        char all[64] = "[";
        for (uint32_t i = 0; i < times; i++)
            snprintf(all + strlen(all), sizeof all - strlen(all), "%s%u", i == 0 ? "" : ",", jar);
        strcat(all, "]");
        struct testcluster_answer a = call(jar % 2, jar, "list");
        if (a.status != TROUPE_OK || !troupe_bytes_equal(a.payload, troupe_bytes_of(all)))
            fail_msg("jar %u: %s, %.*s", jar, a.message, (int)a.payload.len,
                     (const char *)a.payload.data);
    }
}

static void its_partitions_go_to_who_has_workers(void **state)
{
    (void)state;
    put_into_all(0);
    fake_workers_kill(&fakes, &t, 0, 0);
    testcluster_run(&t, 8000);
    assert_true(is_ready[0]); /* a worker that comes back soon changes nothing */
    assert_true(owned(0) > 0);
    assert_true(testcluster_until(&t, unready, 0, 4000));
    assert_true(testcluster_until(&t, has_none, 0, 20000));
    put_into_all(0);
    expect_in_all(2);
    fake_workers_start(&fakes, &t, 0, 0);
    assert_true(testcluster_until(&t, ready, 0, 1000));
    assert_true(testcluster_until(&t, has_share, 0, 20000));
    put_into_all(0);
    expect_in_all(3);
}

/* Nobody can do better: each keeps what it has, and says at once that it cannot run it. */
static void without_any_worker_nothing_moves(void **state)
{
    (void)state;
    put_into_all(0);
    for (uint32_t n = 0; n < 2; n++)
        fake_workers_kill(&fakes, &t, n, 0);
    testcluster_run(&t, 15000);
    assert_false(is_ready[0] || is_ready[1]);
    assert_int_equal(owned(0) + owned(1), 256);
    struct testcluster_answer a = call(0, 7, "put");
    assert_int_equal(a.status, TROUPE_UNAVAILABLE);
    assert_non_null(strstr(a.message, "workers have died"));
    assert_true(a.took_ns < 1000 * TESTCLUSTER_MS);
    fake_workers_start(&fakes, &t, 1, 0);
    assert_true(testcluster_until(&t, has_none, 0, 20000));
    expect_in_all(1);
    fake_workers_start(&fakes, &t, 0, 0);
    assert_true(testcluster_until(&t, has_share, 0, 20000));
    put_into_all(1);
    expect_in_all(2);
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)
    const struct CMUnitTest tests[] = {
        TEST(its_partitions_go_to_who_has_workers),
        TEST(without_any_worker_nothing_moves),
    };
    return cmocka_run_group_tests_name("workers_unavailable", tests, NULL, NULL);
}
