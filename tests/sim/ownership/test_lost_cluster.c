/* Scenarios of nodes that have lost something and do not know it yet: their lease, time, the one
 * that they have forwarded a call to. */
#include "common/base/invariant.h"
#include "tests/sim/fixtures/scenarios.h"

static uint32_t renewals_of_1;

static void count_renewals(struct testcluster *tc, uint32_t n, const struct store_request *request,
                           struct testcluster_fate *fate)
{
    renewals_of_1 += n == 1 && request->op == STORE_RENEW;
}

static bool has_renewed(struct testcluster *tc, uint32_t n)
{
    (void)tc;
    (void)n;
    return renewals_of_1 > 0;
}

/* A machine stands still, CLOCK_BOOTTIME with it, just when a renewal is on its way; the node is
 * evicted meanwhile. When it goes on, it sees the clocks jump, and then gets the answer to that
 * renewal: it was the right one, long ago. */
static void a_renewal_from_before_a_standstill_confirms_nothing(void **state)
{
    (void)state;
    start_node(1);
    testcluster_run(&t, 3000);
    uint64_t generation = stats_of(1).generation;

    renewals_of_1 = 0;
    t.on_store = count_renewals;
    assert_true(testcluster_until(&t, has_renewed, 1, 2000));
    t.nodes[1].paused = true;
    testcluster_run(&t, 12000);
    assert_true(store_memory_evict(t.store, "n1")); /* nobody has claimed anything yet */
    t.nodes[1].behind_ns += 12000 * TESTCLUSTER_MS;
    t.nodes[1].paused = false;
    assert_true(testcluster_until(&t, serves_not, 1, 10));
    assert_true(testcluster_until(&t, serves, 1, 5000));
    assert_true(stats_of(1).generation > generation);
}

static void evict_before_the_map(struct testcluster *tc, uint32_t n,
                                 const struct store_request *request, struct testcluster_fate *fate)
{
    if (request->op != STORE_OWNERS)
        return;
    INVARIANT(n == 1);
    store_memory_evict(t.store, "n1");
    t.on_store = NULL;
}

/* A renewal comes back well after it, and the node is evicted before the map of owners is read:
 * that the partitions are still the run's own in it confirms nothing, since it may own nothing. */
static void an_evicted_run_is_not_confirmed(void **state)
{
    (void)state;
    start_node(1);
    testcluster_run(&t, 3000);
    uint64_t generation = stats_of(1).generation;
    t.nodes[1].behind_ns += 900 * TESTCLUSTER_MS; /* a jump */
    t.on_store = evict_before_the_map;
    assert_true(testcluster_until(&t, serves_not, 1, 2000));
    assert_true(testcluster_until(&t, serves, 1, 5000));
    assert_true(stats_of(1).generation > generation);
}

/* ---- calls that were forwarded ---- */

/* The node that a call without an id was forwarded to dies with it. Whether it was executed nobody
 * knows, and so it is not sent again. One with an id is, when the partition has an owner. */
static void a_forwarded_call_of_unknown_outcome_is_not_repeated(void **state)
{
    (void)state;
    uint64_t token = 5;
    start_node(0);
    start_node(1);
    assert_true(testcluster_until(&t, has_half, 1, 20000));
    char id[16];
    snprintf(id, sizeof id, "%u", bag_of(0, "n1"));
    testcluster_run(&t, 3000);
    struct rpc_call put = {.kind = troupe_bytes_of("bag"),
                           .id = troupe_bytes_of(id),
                           .method = troupe_bytes_of("put"),
                           .payload = troupe_bytes(&token, sizeof token)};
    struct testcluster_peer *without = testcluster_begin(&t, 0, &put, 1, 60000);
    put.sequence = 1;
    struct testcluster_peer *with = testcluster_begin(&t, 0, &put, 1, 60000);
    while (t.nodes[1].wake_ns != 0 && stats_of(1).calls_gated < 2) /* executed, to be committed */
        testcluster_run(&t, 1);
    testcluster_crash(&t, 1);
    testcluster_run(&t, 1000);
    assert_non_null(testcluster_answered(without));
    assert_int_equal(testcluster_answered(without)->results[0].status, TROUPE_UNKNOWN);
    assert_null(testcluster_answered(with));
    testcluster_run(&t, 20000);
    assert_non_null(testcluster_answered(with));
    assert_int_equal(testcluster_answered(with)->results[0].status, TROUPE_OK);
    testcluster_end(without);
    testcluster_end(with);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        SCENARIO(a_renewal_from_before_a_standstill_confirms_nothing),
        SCENARIO(an_evicted_run_is_not_confirmed),
        SCENARIO(a_forwarded_call_of_unknown_outcome_is_not_repeated),
    };
    return cmocka_run_group_tests_name("lost_cluster", tests, NULL, NULL);
}
