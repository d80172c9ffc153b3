/* Scenarios of a store that fails over to a standby which lacks what was committed last, or does
 * not know who owns what, and of the order in which its nodes hear of that
 * (docs/internals/ownership.md, "Database failover"). See also test_lost_commits.c. */
#include "tests/sim/fixtures/scenarios.h"

/* The nodes that made the lost commits answer as the store does. */
static void lost_commits_stay_lost(void **state)
{
    (void)state;
    start_known(3);
    give_all(0, 100, "put", 1);
    assert_true(store_memory_keep(t.store));
    give_all(0, 200, "put", 2);
    store_memory_fail_over(t.store);
    testcluster_run(&t, 1500); /* longer than from one renewal to the next */
    assert_true(serves(&t, 0) && serves(&t, 1) && serves(&t, 2));
    for (uint32_t bag = 0; bag < 200; bag++)
        assert_int_equal(tokens(0, bag), bag < 100);
    assert_int_equal(stats_of(0).changes_lost + stats_of(1).changes_lost + stats_of(2).changes_lost,
                     200);
    testcluster_crash(&t, 0);
    testcluster_crash(&t, 1);
    assert_true(testcluster_until(&t, has_all, 2, 60000));
    for (uint32_t bag = 0; bag < 200; bag++)
        assert_int_equal(tokens(2, bag), bag < 100);
}

/* The standby does not even know that the partitions were claimed. They are claimed again, at
 * epochs that were never used. */
static void lost_claims_are_made_again(void **state)
{
    (void)state;
    testcluster_start(&t, 0);
    assert_true(testcluster_until(&t, is_registered, 0, 1000));
    assert_int_equal(owned(0), 0);
    assert_true(store_memory_keep(t.store));
    assert_true(testcluster_until(&t, has_all, 0, 10000));
    assert_true(testcluster_until(&t, serves, 0, 10000));
    give_all(0, 100, "put", 1);
    store_memory_fail_over(t.store);
    testcluster_run(&t, 2000);
    assert_true(serves(&t, 0) && has_all(&t, 0));
    assert_int_equal(stats_of(0).changes_lost, 100);
    for (uint32_t bag = 0; bag < 100; bag++) {
        assert_int_equal(tokens(0, bag), 0);
        assert_int_equal(give(0, bag, "put", 2).status, TROUPE_OK);
    }
    testcluster_stop(&t, 0);
    assert_true(testcluster_until(&t, is_down, 0, 10000));
    testcluster_start(&t, 0);
    assert_true(testcluster_until(&t, serves, 0, 20000));
    assert_tokens(0, 100, 1);
}

/* So are they if nothing can be written meanwhile, and what was never committed is kept. */
static void lost_claims_keep_the_memory(void **state)
{
    (void)state;
    testcluster_start(&t, 0);
    assert_true(testcluster_until(&t, is_registered, 0, 1000));
    assert_true(store_memory_keep(t.store));
    assert_true(testcluster_until(&t, has_all, 0, 10000));
    assert_true(testcluster_until(&t, serves, 0, 10000));
    give_all(0, 100, "add", 1);
    t.nodes[0].saves_cut = true;
    store_memory_fail_over(t.store);
    testcluster_run(&t, 2000);
    t.nodes[0].saves_cut = false;
    assert_true(testcluster_until(&t, serves, 0, 20000));
    assert_true(has_all(&t, 0));
    assert_tokens(0, 100, 1);
}

/* The standby does not know that a node has been drained: what it gave away is its again, and it
 * gives it away once more. */
static void lost_moves_are_made_again(void **state)
{
    (void)state;
    start_known(3);
    give_all(0, 200, "put", 1);
    assert_true(store_memory_keep(t.store));
    ask_node(0, "drain");
    assert_true(testcluster_until(&t, has_none, 0, 5000));
    store_memory_fail_over(t.store);
    testcluster_run(&t, 3000);
    for (uint32_t bag = 0; bag < 200; bag++) {
        struct testcluster_answer answer = list(bag % 3, bag);
        assert_int_equal(answer.payload.len, 8);
        assert_true(answer.took_ns < 20 * TESTCLUSTER_MS);
    }
    assert_int_equal(owned(0), 0);
    assert_int_equal(owned(1) + owned(2), 256);
}

/* A node that comes after the failover gets partitions from nodes that have not noticed it yet. */
static void what_is_lost_does_not_move_along(void **state)
{
    (void)state;
    start_known(2);
    assert_true(store_memory_keep(t.store));
    give_all(0, 200, "put", 1);
    store_memory_fail_over(t.store);
    t.nodes[0].unaware = t.nodes[1].unaware = true;
    testcluster_start(&t, 2);
    assert_true(testcluster_until(&t, is_balanced, 3, 20000));
    for (uint32_t bag = 0; bag < 200; bag++) {
        struct testcluster_answer answer = list(2, bag);
        assert_true(answer.owner[0] != '\0' || answer.payload.len == 0);
    }
    t.nodes[0].unaware = t.nodes[1].unaware = false;
    testcluster_run(&t, 2000); /* until the others know it well enough to evict it soon */
    testcluster_crash(&t, 2);
    assert_true(testcluster_until(&t, is_balanced, 2, 30000));
    assert_tokens(0, 200, 0);
    assert_int_equal(stats_of(0).changes_lost + stats_of(1).changes_lost, 200);
}

/* Those who took over from a node do not notice that a failover has given it its own back; it
 * writes, at its old epoch, and is gone when they do. What they have in memory is not what counts.
 */
static void who_comes_back_may_have_written(void **state)
{
    (void)state;
    start_known(3);
    uint32_t bag = bag_of(0, "n2");
    assert_int_equal(give(0, bag, "put", 1).status, TROUPE_OK);
    assert_true(store_memory_keep(t.store));
    t.nodes[2].paused = true;
    testcluster_run(&t, 15000);
    assert_int_equal(owned(0) + owned(1), 256);
    assert_int_equal(tokens(0, bag), 1);
    store_memory_fail_over(t.store);
    t.nodes[0].unaware = t.nodes[1].unaware = true;
    t.nodes[2].paused = false;
    assert_true(testcluster_until(&t, serves, 2, 5000));
    struct testcluster_answer answer = give(2, bag, "put", 2);
    assert_int_equal(answer.status, TROUPE_OK);
    assert_string_equal(answer.owner, "");
    testcluster_crash(&t, 2);
    assert_true(store_memory_evict(t.store, t.nodes[2].name));
    t.nodes[0].unaware = t.nodes[1].unaware = false;
    testcluster_run(&t, 3000);
    assert_int_equal(tokens(0, bag), 2);
}

/* The standby lacks the eviction of n0, so n0 believes that the others need its promise. They have
 * lost the store, and serve without asking n0. They must stop before n0 evicts them. */
static void serve_until_a_node_comes_back(uint32_t nodes_n)
{
    start_known(nodes_n);
    assert_true(store_memory_keep(t.store));
    t.nodes[0].paused = true;
    testcluster_run(&t, 15000);
    for (uint32_t i = 1; i < nodes_n; i++)
        t.nodes[i].store_cut = true;
    testcluster_run(&t, 20000);
    for (uint32_t i = 1; i < nodes_n; i++)
        assert_true(serves(&t, i));
    store_memory_fail_over(t.store);
    t.nodes[0].paused = false;
    assert_true(testcluster_until(&t, has_all, 0, 20000));
    for (uint32_t i = 1; i < nodes_n; i++) {
        assert_true(is_suspended(&t, i));
        t.nodes[i].store_cut = false;
    }
    assert_true(testcluster_until(&t, is_balanced, nodes_n, 30000));
}

static void promises_end_with_news_of_a_failover(void **state)
{
    (void)state;
    serve_until_a_node_comes_back(3);
}

static void a_long_lease_ends_with_news_of_a_failover(void **state)
{
    (void)state;
    serve_until_a_node_comes_back(2);
}

/* The standby knows the node's earlier run only: it has to register anew, and to claim everything
 * anew, and still has its unsaved changes. */
static void a_lost_registration_costs_no_memory(void **state)
{
    (void)state;
    testcluster_start(&t, 0);
    assert_true(testcluster_until(&t, serves, 0, 1000));
    assert_true(store_memory_keep(t.store));
    testcluster_crash(&t, 0);
    testcluster_start(&t, 0);
    assert_true(testcluster_until(&t, serves, 0, 700000)); /* alone, it had a long lease */
    uint64_t generation = stats_of(0).generation;
    give_all(0, 100, "add", 1);
    store_memory_fail_over(t.store);
    testcluster_run(&t, 2000);
    assert_true(testcluster_until(&t, serves, 0, 700000));
    assert_tokens(0, 100, 1);
    assert_true(stats_of(0).generation > generation);
}

/* ---- in what order it is heard ---- */

enum { BAGS = 40 };

/* A node with a token in each bag, committed; the standby knows the node, and that it owns nothing.
 */
static void begin_with_claims_to_lose(void)
{
    testcluster_start(&t, 0);
    assert_true(testcluster_until(&t, is_registered, 0, 1000));
    assert_true(store_memory_keep(t.store));
    assert_true(testcluster_until(&t, serves, 0, 10000));
    give_all(0, BAGS, "put", 1);
}

/* The node has read the map once since the failover, but not renewed its lease, when the store
 * refuses its saves: the claims are lost, and the unsaved changes are only in memory. */
static void a_refusal_before_the_recheck_costs_nothing(void **state)
{
    (void)state;
    begin_with_claims_to_lose();
    for (uint32_t bag = BAGS; bag < 2 * BAGS; bag++)
        assert_int_equal(give(0, bag, "add", 1).status, TROUPE_OK);
    t.nodes[0].saves_cut = true;
    testcluster_run(&t, 28500); /* until their saves are due */
    t.nodes[0].doubtful = 1u << STORE_RENEW;
    store_memory_fail_over(t.store);
    assert_true(testcluster_until(&t, serves_not, 0, 5000));
    testcluster_run(&t, 100);
    t.nodes[0].saves_cut = false;
    testcluster_run(&t, 2000);
    assert_false(serves(&t, 0));
    t.nodes[0].doubtful = 0;
    assert_true(testcluster_until(&t, serves, 0, 10000));
    for (uint32_t bag = 0; bag < 2 * BAGS; bag++)
        assert_int_equal(tokens(0, bag), bag >= BAGS);
}

/* A reply is complete when its partition is the node's again, and tells of a commit that the
 * failover has lost. */
static void a_reply_vouches_for_no_lost_commit(void **state)
{
    (void)state;
    uint64_t token = 7;
    struct rpc_call calls[] = {
        {.kind = troupe_bytes_of("bag"),
         .id = troupe_bytes_of("0"),
         .method = troupe_bytes_of("put"),
         .payload = troupe_bytes(&token, sizeof token)},
        {.kind = troupe_bytes_of("bag"),
         .id = troupe_bytes_of("not-loaded"),
         .method = troupe_bytes_of("list")},
    };
    begin_with_claims_to_lose();
    t.load_ns = 60000 * TESTCLUSTER_MS;
    struct testcluster_peer *sent = testcluster_begin(&t, 0, calls, 2, 10000);
    testcluster_run(&t, 100); /* the first one is done, and committed */
    t.load_ns = 0;
    store_memory_fail_over(t.store);
    assert_true(testcluster_until(&t, serves_not, 0, 5000));
    assert_true(testcluster_until(&t, serves, 0, 4000));
    assert_null(testcluster_answered(sent));
    testcluster_run(&t, 10000);
    assert_non_null(testcluster_answered(sent));
    assert_int_equal(testcluster_answered(sent)->results[0].status, TROUPE_UNKNOWN);
    testcluster_end(sent);
}

/* A batch has come, and nobody tells what has become of it. The node serves without it. */
static void what_is_being_handed_over_is_not_waited_for(void **state)
{
    (void)state;
    begin_with_claims_to_lose();
    t.transfer_ns = 60000 * TESTCLUSTER_MS;
    testcluster_start(&t, 1);
    assert_true(testcluster_until(&t, has_resident, 1, 20000));
    assert_true(serves(&t, 1));
    assert_true(store_memory_keep(t.store));
    store_memory_fail_over(t.store);
    assert_true(testcluster_until(&t, serves_not, 1, 5000));
    assert_true(testcluster_until(&t, serves, 1, 1000));
    t.transfer_ns = 0;
    testcluster_run(&t, 80000);
    assert_tokens(0, BAGS, 1);
}

static uint64_t renewed_as;

static void note_generation(struct testcluster *tc, uint32_t n, const struct store_request *request,
                            struct testcluster_fate *fate)
{
    (void)tc, (void)fate;
    if (n == 1 && request->op == STORE_RENEW)
        renewed_as = request->u.renew.generation;
}

/* The standby lacks an eviction and the registration after it, and has the node's earlier row. The
 * others know the later generation, and would name it in all that they ask of the node. */
static void a_generation_never_goes_back(void **state)
{
    (void)state;
    t.on_store = note_generation;
    start_known(2);
    assert_true(store_memory_keep(t.store));
    assert_true(store_memory_evict(t.store, t.nodes[1].name));
    testcluster_run(&t, 5000);
    assert_int_equal(renewed_as, 2);
    give_all(0, 100, "put", 1);
    store_memory_fail_over(t.store);
    testcluster_run(&t, 5000);
    assert_true(renewed_as > 2 && serves(&t, 0) && serves(&t, 1));
    assert_true(testcluster_until(&t, is_balanced, 2, 20000));
    assert_tokens(0, 100, 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        SCENARIO(lost_commits_stay_lost),
        SCENARIO(lost_claims_are_made_again),
        SCENARIO(lost_claims_keep_the_memory),
        SCENARIO(lost_moves_are_made_again),
        SCENARIO(what_is_lost_does_not_move_along),
        SCENARIO(who_comes_back_may_have_written),
        SCENARIO(promises_end_with_news_of_a_failover),
        SCENARIO(a_long_lease_ends_with_news_of_a_failover),
        SCENARIO(a_lost_registration_costs_no_memory),
        SCENARIO(a_generation_never_goes_back),
        SCENARIO(a_refusal_before_the_recheck_costs_nothing),
        SCENARIO(a_reply_vouches_for_no_lost_commit),
        SCENARIO(what_is_being_handed_over_is_not_waited_for),
    };
    return cmocka_run_group_tests_name("failover", tests, NULL, NULL);
}
