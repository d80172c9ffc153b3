/* A failover of the store loses a take or a give-back. Both are lost like any commit, without a
 * conflict (storage/conflicts.h). */
#include "tests/sim/fixtures/keeper_scenarios.h"

static bool has_conflict(const char *id)
{
    return store_memory_conflict(t.store, "leaf", id) != 0;
}

/* Takes leaf/x at price 1 and raises the price to 2. A failover loses both, `lag_ms` later. */
static void lose_take(uint32_t nodes, uint64_t lag_ms)
{
    begin(nodes, true, false);
    set("x", "a", 1);
    testcluster_run(&t, 1000);
    assert_true(store_memory_keep(t.store));
    assert_int_equal(moved("x", TO_TROUPE), MOVED);
    assert_int_equal(ask("x", "add"), 2);
    for (uint64_t ms = 0; ms < lag_ms; ms += 10000) {
        testcluster_run(&t, 10000);
        assert_int_equal(ask("x", "price"), 2);
    }
    store_memory_fail_over(t.store);
    assert_true(tables_keep("x"));
}

static void assert_tables_win(int64_t price)
{
    testcluster_run(&t, 5000);
    assert_int_equal(price_in_rows("x"), price);
    assert_true(tables_keep("x"));
    assert_false(has_conflict("x"));
    assert_int_equal(stats_of(0).changes_lost +
                         (is_down(&t, 1) ? 0 : stats_of(1).changes_lost + stats_of(2).changes_lost),
                     1);
    assert_int_equal(ask("x", "price"), price);
    assert_refused(ask_as("x", "add", 0), TROUPE_FAILED_PRECONDITION, "kept by its tables");
}

static void unchanged_rows_are_not_taken_again(void **state)
{
    (void)state;
    lose_take(3, 0);
    assert_tables_win(1);
    assert_int_equal(moved("x", TO_TROUPE), MOVED);
    assert_int_equal(ask("x", "add"), 2);
}

static void changed_rows_stay(void **state)
{
    (void)state;
    lose_take(3, 0);
    set("x", "a", 600);
    assert_tables_win(600);
}

static void deleted_rows_stay_deleted(void **state)
{
    char json[128];
    (void)state;
    lose_take(1, 0);
    assert_true(store_memory_set_rows(t.store, "leaf", "x", NULL, 0));
    testcluster_run(&t, 5000);
    assert_false(store_memory_get_rows(t.store, "leaf", "x", json, sizeof json));
    assert_false(has_conflict("x"));
}

static void an_old_lost_take_is_found_too(void **state)
{
    (void)state;
    lose_take(1, 80000);
    testcluster_run(&t, 5000);
    set("x", "a", 600);
    assert_tables_win(600);
}

static void after_a_lost_give_back_troupe_keeps_the_entity(void **state)
{
    (void)state;
    begin(1, true, false);
    set("x", "a", 1);
    assert_int_equal(moved("x", TO_TROUPE), MOVED);
    assert_true(store_memory_keep(t.store));
    assert_int_equal(moved("x", TO_TABLES), MOVED);
    assert_int_equal(ask("x", "price"), 1);
    store_memory_fail_over(t.store);
    assert_false(write_rows("x", "a", 600));
    testcluster_run(&t, 5000);
    assert_int_equal(ask("x", "add"), 2);
    assert_int_equal(price_in_rows("x"), 2);
    assert_false(has_conflict("x"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        SCENARIO(unchanged_rows_are_not_taken_again),
        SCENARIO(changed_rows_stay),
        SCENARIO(deleted_rows_stay_deleted),
        SCENARIO(an_old_lost_take_is_found_too),
        SCENARIO(after_a_lost_give_back_troupe_keeps_the_entity),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
