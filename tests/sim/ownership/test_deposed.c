/* Scenarios of a store that has failed over while the server before lives on
 * (docs/internals/ownership.md): some of a node's requests reach the deposed one, which does what
 * it is asked, truthfully and in vain. */
#include "tests/sim/fixtures/scenarios.h"

enum { BAGS = 20, LEASE_OPS = 1u << STORE_REGISTER | 1u << STORE_RENEW | 1u << STORE_LEAVE };

/* A node with something in it, of which the standby lacks the last commits, and that takes over;
 * these operations go on reaching the old server. */
static void depose(uint64_t misled)
{
    start_node(0);
    give_all(0, BAGS, "put", 1);
    assert_true(store_memory_keep(t.store));
    give_all(0, BAGS, "put", 2);
    testcluster_depose(&t);
    t.nodes[0].misled = misled;
}

/* All lead to the right one now, and each bag has so many tokens, also after a restart. */
static void assert_recovers(size_t tokens)
{
    t.nodes[0].misled = 0;
    assert_true(testcluster_until(&t, serves, 0, 20000));
    assert_tokens(0, BAGS, tokens);
    testcluster_crash(&t, 0);
    testcluster_start(&t, 0);
    assert_true(testcluster_until(&t, serves, 0, 700000)); /* alone, it had a long lease */
    assert_tokens(0, BAGS, tokens);
}

static void what_it_saves_is_not_acknowledged(void **state)
{
    (void)state;
    depose(1u << STORE_SAVE);
    give_all(0, BAGS, "put", 3); /* nobody can know yet */
    assert_true(testcluster_until(&t, serves_not, 0, 3000));
    testcluster_run(&t, 3000);
    assert_int_equal(stats_of(0).changes_lost, BAGS);
    assert_int_not_equal(give(0, 0, "put", 4).status, TROUPE_OK);
    t.nodes[0].misled = 0;
    give_all(0, BAGS, "put", 4); /* a retry for the first bag */
    assert_recovers(2);
}

static void nothing_that_it_says_counts(void **state)
{
    (void)state;
    depose(~(uint64_t)LEASE_OPS);
    assert_true(testcluster_until(&t, serves_not, 0, 3000));
    testcluster_run(&t, 3000);
    assert_false(serves(&t, 0));
    assert_recovers(1);
}

/* The first to hear of the new server is not the lease: that one's renewals are worth nothing. */
static void its_lease_is_none(void **state)
{
    (void)state;
    depose(LEASE_OPS | 1u << STORE_PLANNED); /* the count of parked messages would tell it */
    uint64_t generation = stats_of(0).generation;
    testcluster_run(&t, 3000);
    assert_true(serves(&t, 0)); /* nothing has told it */
    give(0, 0, "put", 3);
    assert_true(testcluster_until(&t, serves_not, 0, 1000));
    testcluster_run(&t, 10000);
    assert_false(serves(&t, 0));
    /* … nor is an eviction. */
    assert_true(store_memory_evict(t.deposed, t.nodes[0].name));
    testcluster_run(&t, 3000);
    t.nodes[0].misled = 0;
    assert_true(testcluster_until(&t, serves, 0, 20000));
    assert_int_equal(stats_of(0).generation, generation);
}

/* ---- what others tell ---- */

static bool have_halves(struct testcluster *tc, uint32_t n)
{
    return serves(tc, n) && owned(n) > 100 && owned(1 - n) > 100;
}

static bool is_of_n1[BAGS];

/* Two nodes; the standby that takes over has all, and all of n1 goes on leading to the old server,
 * which answers: nothing in that tells it. */
static void depose_for_the_other(void)
{
    start_node(0);
    testcluster_start(&t, 1);
    assert_true(testcluster_until(&t, have_halves, 1, 30000));
    give_all(0, BAGS, "put", 1);
    for (uint32_t bag = 0; bag < BAGS; bag++)
        is_of_n1[bag] = give(1, bag, "put", 1).owner[0] == '\0'; /* a retry */
    assert_true(store_memory_keep(t.store));
    testcluster_depose(&t);
    t.nodes[1].misled = UINT64_MAX;
}

static bool has_redialed(struct testcluster *tc, uint32_t n)
{
    return tc->nodes[n].redials > 0;
}

/* n0, with the new server, tells of it. n1 looks where a new connection leads, goes there before it
 * is evicted, and reports what it has acknowledged meanwhile as lost. */
static void a_node_that_nothing_breaks_hears_of_it(void **state)
{
    (void)state;
    depose_for_the_other();
    t.nodes[1].redials_lead = true;
    uint64_t generation = stats_of(1).generation;
    for (uint32_t bag = 0; bag < BAGS; bag++) {
        if (is_of_n1[bag])
            assert_int_equal(give(1, bag, "put", 2).status, TROUPE_OK);
    }
    assert_int_equal(t.nodes[1].redials, 0); /* acknowledged in vain */
    give_all(0, BAGS, "put", 2);             /* the rest; of these it is a retry */
    assert_true(testcluster_until(&t, has_redialed, 1, 3000));
    testcluster_run(&t, 3000);
    assert_true(serves(&t, 1));
    for (uint32_t bag = 0; bag < BAGS; bag++)
        assert_int_equal(tokens(0, bag), is_of_n1[bag] ? 1 : 2);
    assert_true(stats_of(1).changes_lost > 0);
    give_all(0, BAGS, "put", 2);
    give_all(0, BAGS, "put", 3);
    testcluster_run(&t, 120000);
    assert_int_equal(stats_of(1).generation, generation);
    assert_int_equal(stats_of(1).store_redials, 1); /* there is no more to look for */
    assert_int_equal(t.nodes[0].redials, 0);
    testcluster_crash(&t, 0);
    testcluster_crash(&t, 1);
    t.nodes[0].believes = STORE_FATE_BURIED;
    testcluster_start(&t, 0);
    assert_true(testcluster_until(&t, serves, 0, 20000));
    testcluster_run(&t, 20000);
    assert_tokens(0, BAGS, 3);
}

static bool owns_all(struct testcluster *tc, uint32_t n)
{
    return serves(tc, n) && owned(n) == 256;
}

/* n1 would load the entities of those partitions from the old server. */
static void a_node_on_the_old_server_takes_no_partitions(void **state)
{
    (void)state;
    depose_for_the_other();
    assert_true(testcluster_until(&t, has_redialed, 1, 3000));
    assert_true(testcluster_until(&t, serves, 0, 3000));
    uint32_t had = owned(1);
    ask_node(0, "drain");
    testcluster_run(&t, 300);
    assert_int_equal(owned(1), had);
    t.nodes[1].redials_lead = true;
    assert_true(testcluster_until(&t, owns_all, 1, 20000));
    assert_tokens(1, BAGS, 1);
}

/* The other node is a new run, which only the new server has registered. */
static void a_node_hears_of_it_from_new_runs(void **state)
{
    (void)state;
    depose_for_the_other();
    t.nodes[1].redials_lead = true;
    testcluster_crash(&t, 0);
    t.nodes[0].believes = STORE_FATE_BURIED;
    testcluster_start(&t, 0);
    assert_true(testcluster_until(&t, has_redialed, 1, 1000)); /* before it is told by a request */
    assert_true(testcluster_until(&t, have_halves, 1, 30000));
    give_all(0, BAGS, "put", 2);
    assert_tokens(0, BAGS, 2);
}

/* New connections lead nowhere else: it is looked at less and less often, for as long as it is
 * said, and the node serves. */
static void what_leads_nowhere_is_looked_at_less_and_less(void **state)
{
    (void)state;
    depose_for_the_other();
    assert_true(testcluster_until(&t, has_redialed, 1, 3000));
    testcluster_run(&t, 4000);
    assert_int_equal(t.nodes[1].redials, 3);
    assert_true(serves(&t, 1));
    testcluster_run(&t, 600000);
    assert_in_range(t.nodes[1].redials, 11, 17); /* after 1, 2, 4 … and 60 s each */
    testcluster_crash(&t, 0);
    testcluster_run(&t, 120000);
    uint32_t redials = t.nodes[1].redials;
    testcluster_run(&t, 600000); /* nobody says it any more */
    assert_int_equal(t.nodes[1].redials, redials);
}

/* After another failover the way may lead elsewhere soon: it is looked at as often as at first. */
static void each_failover_is_looked_into_anew(void **state)
{
    (void)state;
    depose_for_the_other();
    testcluster_run(&t, 600000);
    uint32_t redials = t.nodes[1].redials;
    assert_true(store_memory_keep(t.store));
    store_memory_fail_over(t.store);
    testcluster_run(&t, 6000);
    assert_int_equal(t.nodes[1].redials, redials + 3);
}

/* An epoch that no store has given out: a few looks, and no more. */
static void a_wrong_epoch_costs_a_few_looks(void **state)
{
    (void)state;
    start_node(0);
    t.nodes[0].lies_of_epochs = true;
    testcluster_start(&t, 1);
    assert_true(testcluster_until(&t, has_redialed, 1, 30000));
    testcluster_run(&t, 4000);
    assert_int_equal(t.nodes[1].redials, 3);
    testcluster_run(&t, 1200000);
    assert_in_range(t.nodes[1].redials, 3, 8);
    assert_int_equal(t.nodes[0].redials, 0);
    assert_true(serves(&t, 0) && serves(&t, 1));
    give_all(0, BAGS, "put", 1);
    assert_tokens(0, BAGS, 1);
}

/* It has lost its lease, and the old server confirms it again, while the others say that there is a
 * later one: it does not begin to serve by that. Others have its partitions. */
static void a_node_that_is_told_does_not_begin_with_the_old_one(void **state)
{
    (void)state;
    depose_for_the_other();
    t.nodes[1].store_cut = true;
    assert_true(testcluster_until(&t, serves_not, 1, 8000));
    t.nodes[1].store_cut = false; /* it reaches the old one again */
    for (uint32_t ms = 0; ms < 20000; ms += 10) {
        testcluster_run(&t, 10);
        assert_false(serves(&t, 1));
    }
    t.nodes[1].redials_lead = true;
    assert_true(testcluster_until(&t, serves, 1, 8000));
    give_all(0, BAGS, "put", 2);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        SCENARIO(what_it_saves_is_not_acknowledged),
        SCENARIO(nothing_that_it_says_counts),
        SCENARIO(its_lease_is_none),
        SCENARIO(a_node_that_nothing_breaks_hears_of_it),
        SCENARIO(a_node_on_the_old_server_takes_no_partitions),
        SCENARIO(a_node_hears_of_it_from_new_runs),
        SCENARIO(what_leads_nowhere_is_looked_at_less_and_less),
        SCENARIO(each_failover_is_looked_into_anew),
        SCENARIO(a_wrong_epoch_costs_a_few_looks),
        SCENARIO(a_node_that_is_told_does_not_begin_with_the_old_one),
    };
    return cmocka_run_group_tests_name("deposed", tests, NULL, NULL);
}
