/* Tests that the errors of transactions name their real cause. */
#include "tests/sim/transactions/wallet_scenarios.h"

static void a_mistyped_method_is_named_through_any_node(void **state)
{
    for (uint32_t n = 0; n < 3; n++) {
        struct rpc_call whole = STEPS({ann, "balance", ""}, {bob, "balanse", ""});
        assert_fails(finish_steps(begin_call(n, whole)), TROUPE_UNIMPLEMENTED, "balanse");
    }
}

static void a_deadline_names_the_entity_that_is_late(void **state)
{
    struct rpc_call whole = STEPS({ann, "run", "add -1"}, {bob, "run", "add 1"});
    t.nodes[1].paused = true;
    assert_fails(finish(testcluster_begin(&t, 0, &whole, 1, 300)), TROUPE_UNAVAILABLE,
                 TEXT("wallet/%s did not agree to the transaction in time", bob));
    t.nodes[1].paused = false;
}

static void a_deadline_in_the_commit_names_the_store(void **state)
{
    struct rpc_call whole = STEPS({ann, "run", "add -1"}, {bob, "run", "add 1"});
    t.save_ns = 600 * TESTCLUSTER_MS;
    assert_fails(finish(testcluster_begin(&t, 0, &whole, 1, 300)), TROUPE_UNAVAILABLE,
                 "not committed in time (the store: it is slow)");
}

static void a_deadline_after_a_long_wait_names_the_queue(void **state)
{
    struct rpc_call late = wallet_call(bob, "run", "add 1");
    t.save_ns = 200 * TESTCLUSTER_MS;
    struct testcluster_peer *payment = begin(0, ann, pay(1, bob));
    testcluster_run(&t, 10);
    assert_fails(finish(testcluster_begin(&t, 0, &late, 1, 250)), TROUPE_UNAVAILABLE,
                 "not committed in time (the call spent most of its timeout in the entity's queue");
    assert_reply(finish(payment), "99");
}

static void a_call_that_waits_for_a_lock_names_the_coordinator(void **state)
{
    struct rpc_call read = {.kind = troupe_bytes_of("wallet"),
                            .id = troupe_bytes_of(bob),
                            .method = troupe_bytes_of("balance")};
    t.save_ns = 900 * TESTCLUSTER_MS;
    struct testcluster_peer *payment = begin(0, ann, pay(1, bob));
    testcluster_run(&t, 50);
    assert_fails(finish(testcluster_begin(&t, 0, &read, 1, 300)), TROUPE_UNAVAILABLE,
                 TEXT("not executed: a transaction of wallet/%s has locked the entity", ann));
    assert_reply(finish(payment), "99");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        ON_NODES(3, a_mistyped_method_is_named_through_any_node),
        ON_NODES(3, a_deadline_names_the_entity_that_is_late),
        ON_1_AND_3_NODES(a_deadline_in_the_commit_names_the_store),
        ON_NODES(1, a_deadline_after_a_long_wait_names_the_queue),
        ON_NODES(1, a_call_that_waits_for_a_lock_names_the_coordinator),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
