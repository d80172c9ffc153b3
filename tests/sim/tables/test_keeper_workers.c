/* Scenarios of a worker's entities that change their keeper. The helpers for kinds in C are in
 * tests/sim/fixtures/keeper_scenarios.h. */
#include "tests/sim/workers/test_workers.h"

/* KeeperRequest and Keeper, packed: see keeper.proto. */
#define TO_TROUPE "\x08\x01"
#define TO_TABLES "\x08\x02"
#define MOVED     ""

static void begin_with_map(bool writes, bool takes)
{
    begin_anew((struct fake_workers){.starts = true, .is_told_taken = true}, 1);
    if (takes)
        store_memory_map_taking(t.store, "jar", writes);
    else
        store_memory_map(t.store, "jar", true, writes);
    assert_true(store_memory_set_rows(t.store, "jar", "a", "{\"n\":[7]}", 0));
    testcluster_run(&t, 1100);
}

static bool tables_keep(const char *id)
{
    return store_memory_tables_keep(t.store, "jar", id);
}

static void a_worker_is_asked_and_may_refuse(void **state)
{
    (void)state;
    char rows[64];
    begin_with_map(true, false);
    expect(call("a", "put", "{\"n\":1}"), TROUPE_FAILED_PRECONDITION, NULL);
    store_memory_hold_keeper(t.store, "jar", "a", true);
    expect(call("a", "$keeper", TO_TROUPE), TROUPE_OK, NULL);
    store_memory_hold_keeper(t.store, "jar", "a", false);
    assert_true(tables_keep("a"));
    fakes.dies_n = 1;
    end(begin((told[]){{"a", "$keeper", TO_TROUPE}, {"a", "put", "{\"n\":1}"}, {0}}, 5000),
        (enum troupe_status[]){TROUPE_OK, TROUPE_OK});
    expect_in("a", "[7,0,1]");
    expect(call("a", "$keeper", TO_TABLES), TROUPE_OK, MOVED);
    assert_true(tables_keep("a") && store_memory_get_rows(t.store, "jar", "a", rows, sizeof rows));
    assert_non_null(strstr(rows, "[7,0,1]"));
    fakes.fails_n = 100;
    expect(call("a", "$keeper", TO_TROUPE), TROUPE_FAILED_PRECONDITION, NULL);
    assert_true(tables_keep("a"));
}

static void no_handler_runs_before_its_entity_is_taken(void **state)
{
    (void)state;
    begin_with_map(false, true);
    end(begin((told[]){{"a", "list", ""},
                       {"a", "put", "{\"n\":1}"},
                       {"b", "put", "{\"n\":2}"},
                       {"c", "refuse", "{}"},
                       {0}},
              5000),
        (enum troupe_status[]){TROUPE_OK, TROUPE_OK, TROUPE_OK, TROUPE_NOT_FOUND});
    expect_in("a", "[7,0,1]");
    expect_in("b", "[2]");
    testcluster_run(&t, 200); /* although jars subscribe to a topic */
    assert_true(tables_keep("c") && !tables_keep("a") && !tables_keep("b"));
    expect(call("b", "gone", ""), TROUPE_OK, NULL);
    testcluster_run(&t, 100);
    assert_true(tables_keep("b"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_worker_is_asked_and_may_refuse),
        TEST(no_handler_runs_before_its_entity_is_taken),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
