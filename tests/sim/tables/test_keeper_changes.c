/* Scenarios of maps with `-- changes: take`, under which a call that changes an entity takes it. */
#include "tests/sim/fixtures/keeper_scenarios.h"

static void a_change_takes_the_name_and_nothing_else_does(void **state)
{
    (void)state;
    begin(1, false, true);
    set("old", "a", 5);
    assert_true(ask("new", "price") == 0 && asked[STORE_KEEPER] == 0);
    assert_int_equal(ask("new", "add"), 1);
    assert_refused(ask_as("other", "decline", 0), TROUPE_ALREADY_EXISTS, "declined");
    assert_refused(ask_as("old", "decline", 0), TROUPE_ALREADY_EXISTS, "declined");
    testcluster_run(&t, 200);
    assert_true(tables_keep("other") && tables_keep("old"));
    assert_int_equal(ask("old", "add"), 6);
    testcluster_run(&t, 60000);
    assert_false(write_rows("new", "a", 1) || write_rows("old", "a", 1));
    assert_int_equal(stats_of(0).wakes + stats_of(0).entities_resident, 0);
    ask("new", "drop");
    testcluster_run(&t, 100);
    set("new", "a", 30);
    assert_int_equal(ask("new", "add"), 31);
    assert_refused(ask_as("other", "decline", 0), TROUPE_ALREADY_EXISTS, "declined");
    assert_int_equal(moved("other", TO_TROUPE), NO_ROWS);
    set("firm", "a", 1);
    assert_refused(ask_as("firm", "decline", 0), TROUPE_ALREADY_EXISTS, "declined");
    assert_int_equal(moved("firm", TO_TROUPE), MOVED);
    testcluster_run(&t, 30000);
    assert_true(tables_keep("other") && !tables_keep("firm"));
}

static void a_name_goes_back_though_it_is_read(void **state)
{
    (void)state;
    begin(1, false, true);
    assert_refused(ask_as("x", "decline", 0), TROUPE_ALREADY_EXISTS, "declined");
    for (int ms = 0; !tables_keep("x"); ms += 20) {
        assert_in_range(ms, 0, 1100);
        assert_int_equal(ask("x", "price"), 0);
        testcluster_run(&t, 20);
    }
}

/* The trigger locks a name also for a write that it refuses, and applications repeat those. */
static void a_name_goes_back_soon_after_a_lock(void **state)
{
    (void)state;
    begin(1, false, true);
    ask("x", "add");
    store_memory_hold_keeper(t.store, "leaf", "x", true);
    ask("x", "drop");
    for (int i = 0; i < 10; i++) { /* each read is followed by an attempt of its own */
        testcluster_run(&t, 370);
        assert_int_equal(ask("x", "price"), 0);
    }
    testcluster_run(&t, 2000);
    asked[STORE_KEEPER] = 0;
    testcluster_run(&t, 5000);
    assert_false(tables_keep("x"));
    assert_in_range(asked[STORE_KEEPER], 4, 6);
    store_memory_hold_keeper(t.store, "leaf", "x", false);
    testcluster_run(&t, 1100);
    assert_true(tables_keep("x"));
    uint64_t wakes = stats_of(0).wakes;
    testcluster_run(&t, 60000);
    assert_int_equal(stats_of(0).wakes, wakes);
}

static uint64_t refused_until_ns;

static void lose_then_refuse(const struct store_request *request, struct testcluster_fate *fate)
{
    if (request->op == STORE_KEEPER && t.now.mono_ns < refused_until_ns)
        *fate = (struct testcluster_fate){
            .lost = true, .error = asked[STORE_KEEPER] == 1 ? TROUPE_EOUTCOME : TROUPE_EINVAL};
}

static void a_name_goes_back_soon_after_a_doubt(void **state)
{
    (void)state;
    begin(1, false, true);
    ask("x", "add");
    asked[STORE_KEEPER] = 0;
    refused_until_ns = t.now.mono_ns + 25 * NS_PER_S;
    meddle = lose_then_refuse;
    ask("x", "drop");
    testcluster_run(&t, 24000);
    assert_false(tables_keep("x"));
    testcluster_run(&t, 2100);
    assert_true(tables_keep("x"));
}

static void a_change_makes_a_name_firm_before_it_is_saved(void **state)
{
    (void)state;
    struct rpc_call calls[] = {call_of("x", "add", troupe_bytes_of("")),
                               call_of("x", "$keeper", request_for(TO_TROUPE))};
    begin(1, false, true);
    struct testcluster_peer *p = testcluster_begin(&t, 0, calls, 2, 5000);
    assert_int_equal(outcome_in(results_of(p)[1].payload), ALREADY);
    testcluster_end(p);
}

static void a_task_keeps_a_deleted_entity_from_going_back(void **state)
{
    (void)state;
    begin(1, false, true);
    set("x", "farewell", 1);
    ask("x", "drop");
    testcluster_run(&t, 60000);
    assert_false(tables_keep("x"));
    assert_refused(move("x", TO_TABLES | DISCARD), TROUPE_FAILED_PRECONDITION, "1 task");
    assert_int_equal(moved("x", TO_TABLES | DISCARD | DROP_PENDING), MOVED);
    assert_string_equal(said, "task mail");
}

static void a_name_goes_back_after_a_crash(void **state)
{
    (void)state;
    begin(1, false, true);
    ask("dropped", "add");
    assert_refused(ask_as("declined", "decline", 0), TROUPE_ALREADY_EXISTS, "declined");
    t.fault.op = STORE_KEEPER, t.fault.n = 1;
    t.fault.fate = (struct testcluster_fate){.lost = true, .error = TROUPE_EOUTCOME};
    ask("dropped", "drop");
    testcluster_crash(&t, 0);
    assert_false(tables_keep("dropped") || tables_keep("declined"));
    restart();
    assert_true(tables_keep("dropped") && tables_keep("declined"));
    uint64_t wakes = stats_of(0).wakes;
    testcluster_run(&t, 60000);
    assert_int_equal(stats_of(0).wakes, wakes);
}

static void a_kind_may_have_250_methods(void **state)
{
    static struct troupe_method methods[250];
    static char names[250][8];
    static struct troupe_kind wide;
    static const struct troupe_kind *const kinds[] = {&wide};
    (void)state;
    for (size_t i = 0; i < 250; i++) {
        snprintf(names[i], sizeof names[i], "m%zu", i % 250);
        methods[i] = i < METHODS_N ? leaf_methods[i] : (struct troupe_method){.name = names[i]};
    }
    wide = leaf_kind;
    wide.methods = methods;
    wide.methods_n = 250;
    t.nodes[0].kinds = kinds;
    t.nodes[0].kinds_n = 1;
    begin(1, true, false);
    set("x", "a", 3);
    assert_int_equal(moved("x", TO_TROUPE), MOVED);
    assert_int_equal(ask("x", "m249"), 3);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        SCENARIO(a_change_takes_the_name_and_nothing_else_does),
        SCENARIO(a_name_goes_back_though_it_is_read),
        SCENARIO(a_name_goes_back_soon_after_a_lock),
        SCENARIO(a_name_goes_back_soon_after_a_doubt),
        SCENARIO(a_change_makes_a_name_firm_before_it_is_saved),
        SCENARIO(a_task_keeps_a_deleted_entity_from_going_back),
        SCENARIO(a_name_goes_back_after_a_crash),
        SCENARIO(a_kind_may_have_250_methods),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
