/* State and entries agree after the store has lost commits. */
#include "tests/sim/collections/journal.h"

/* Leaves "a" on the standby, and "b" only on the primary. */
static void lag(void)
{
    say("a");
    unload();
    assert_true(store_memory_keep(t.store));
    say("b");
}

static void fail_over(void)
{
    store_memory_fail_over(t.store);
    testcluster_run(&t, 5000);
}

static uint64_t losses(void)
{
    struct runtime_stats stats;
    testcluster_stats(&t, 0, &stats);
    return stats.changes_lost;
}

static void an_entity_reverts_with_its_entries(void **state)
{
    for (uint64_t lag_s = 0; lag_s <= 2 * ENTRIES_RETAIN_S; lag_s += 2 * ENTRIES_RETAIN_S) {
        lag();
        testcluster_run(&t, 1000 * lag_s);
        fail_over();
        assert_int_equal(losses(), 1);
        assert_string_equal(list("lines"), "1:a");
        say("c");
        unload();
        assert_string_equal(list("lines"), "2:ac");
        tear_down(state);
        set_up(state);
    }
}

static void a_read_notices_a_hidden_failover(void **state)
{
    (void)state;
    t.nodes[0].unaware = true;
    lag();
    testcluster_run(&t, 70000);
    fail_over();
    assert_string_equal(list("lines"), "UNKNOWN"); /* the deferred reply goes with the entity */
    assert_string_equal(list("lines"), "1:a");
}

static void a_fresh_row_that_does_not_match_its_entries_is_damage(void **state)
{
    (void)state;
    t.nodes[0].unaware = true;
    lag();
    unload();
    assert_string_equal(list("lines"), "2:ab");
    fail_over();
    assert_int_equal(call("say", "c").status, TROUPE_DATA_LOSS);
    assert_string_equal(list("lines"), "DATA_LOSS");
    testcluster_run(&t, 2000);
    assert_string_equal(list("lines"), "1:a");
}

static void a_row_loaded_before_a_known_failover_is_not_damage(void **state)
{
    (void)state;
    lag();
    unload();
    assert_string_equal(list("lines"), "2:ab");
    store_memory_fail_over(t.store);
    for (int ms = 0; ms < 5000 && losses() == 0; ms++)
        testcluster_run(&t, 1);
    assert_string_equal(list("lines"), "1:a");
}

static void fail_over_during_read(struct testcluster *cluster, uint32_t n,
                                  const struct store_request *r, struct testcluster_fate *fate)
{
    (void)n;
    if (r->op != STORE_ENTRIES)
        return;
    cluster->on_store = NULL;
    store_memory_fail_over(cluster->store);
    fate->back_ns = 3000 * TESTCLUSTER_MS;
}

static void an_answer_asked_for_before_a_failover_is_not_cached(void **state)
{
    (void)state;
    say("a");
    unload();
    assert_true(store_memory_keep(t.store));
    t.on_store = fail_over_during_read;
    assert_string_equal(list("lines"), "1:a");
    assert_int_equal(figures().store_reads, 2);
}

static void applied_changes_are_read_from_the_store_after_a_move(void **state)
{
    (void)state;
    say("a");
    testcluster_start(&t, 1);
    testcluster_run(&t, 15000);
    testcluster_stop(&t, 0);
    testcluster_run(&t, 15000);
    assert_int_equal(live_node(), 1);
    assert_string_equal(list("lines"), "1:a");
    assert_int_equal(figures().store_reads, 1);
}

static enum troupe_outcome saves(struct troupe_ctx *ctx)
{
    (void)ctx;
    return TROUPE_DURABLE;
}

static void a_lost_purge_brings_the_entries_back(void **state)
{
    (void)state;
    lag();
    assert_int_equal(call("$purge", "").status, TROUPE_OK);
    assert_int_equal(run(saves), TROUPE_OK);
    assert_true(figures().bytes > 0); /* every row and record has a section, so a rescue does too */
    uint64_t reaped = figures().reaped;
    fail_over();
    testcluster_run(&t, 15000);
    assert_int_equal(figures().reaped, reaped);
    assert_int_equal(losses(), 1);
    assert_string_equal(list("lines"), "1:a");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_lost_purge_brings_the_entries_back),
        TEST(an_entity_reverts_with_its_entries),
        TEST(a_read_notices_a_hidden_failover),
        TEST(a_fresh_row_that_does_not_match_its_entries_is_damage),
        TEST(a_row_loaded_before_a_known_failover_is_not_damage),
        TEST(an_answer_asked_for_before_a_failover_is_not_cached),
        TEST(applied_changes_are_read_from_the_store_after_a_move),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
