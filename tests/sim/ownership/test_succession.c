/* Scenarios of nodes that die, or seem to: how soon others have their partitions, and what becomes
 * of those that come back. */
#include "tests/sim/fixtures/scenarios.h"

/* kill -9: the others evict it when its lease is over, and take its partitions. */
static void a_dead_node_is_succeeded(void **state)
{
    (void)state;
    start_known(3);
    give_all(0, 100, "put", 1);
    uint64_t killed_ns = t.now.mono_ns;
    testcluster_crash(&t, 0);
    assert_true(testcluster_until(&t, is_balanced, 2, 20000));
    print_message("taken over after %u ms\n",
                  (unsigned)((t.now.mono_ns - killed_ns) / TESTCLUSTER_MS));
    for (uint32_t bag = 0; bag < 100; bag++)
        assert_int_equal(tokens(1 + bag % 2, bag), 1);
}

/* Nodes that have just begun are evicted as soon as others: they renew often at first, which shows
 * that they know each other, and cannot be serving on promises of others only. */
static void a_young_node_is_succeeded(void **state)
{
    (void)state;
    start_calm(3);
    testcluster_run(&t, 1000);
    testcluster_crash(&t, 1);
    testcluster_start(&t, 1); /* the new run has not seen the others' earlier renewals */
    assert_true(testcluster_until(&t, serves, 1, 20000));
    testcluster_run(&t, 1000);
    uint64_t killed_ns = t.now.mono_ns;
    testcluster_crash(&t, 0);
    testcluster_crash(&t, 2);
    assert_true(testcluster_until(&t, has_all, 1, 7500));
    print_message("taken over after %u ms\n",
                  (unsigned)((t.now.mono_ns - killed_ns) / TESTCLUSTER_MS));
}

/* So are those that die as soon as they own something, before they have renewed at all: they
 * registered after the others, and so know them. */
static void a_node_that_dies_young_is_succeeded(void **state)
{
    (void)state;
    for (uint32_t ms = 0; ms < 1000; ms += 20) {
        start_calm(2);
        testcluster_run(&t, 3000 + ms * 7 % 1000);
        testcluster_start(&t, 2);
        testcluster_run(&t, ms);
        testcluster_crash(&t, 2);
        assert_true(testcluster_until(&t, is_balanced, 2, 7500));
        begin_anew();
    }
}

/* SIGSTOP for longer than the lease: the others have taken over by the time it goes on; it notices,
 * begins anew, and gets its part back. */
static void a_long_pause_costs_the_lease(void **state)
{
    (void)state;
    start_calm(3);
    give_all(0, 90, "add", 1);
    testcluster_run(&t, 2000);
    t.nodes[1].paused = true;
    testcluster_run(&t, 12000);
    assert_int_equal(owned(0) + owned(2), 256);
    t.nodes[1].paused = false;
    assert_true(testcluster_until(&t, is_balanced, 3, 20000));
    give_all(1, 90, "add", 2);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        SCENARIO(a_dead_node_is_succeeded),
        SCENARIO(a_young_node_is_succeeded),
        SCENARIO(a_node_that_dies_young_is_succeeded),
        SCENARIO(a_long_pause_costs_the_lease),
    };
    return cmocka_run_group_tests_name("succession", tests, NULL, NULL);
}
