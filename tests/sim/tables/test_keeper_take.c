/* Scenarios of entities that Troupe takes from their tables. */
#include "tests/sim/fixtures/keeper_scenarios.h"

static void there_and_back(void **state)
{
    (void)state;
    begin(1, true, false);
    set("x", "a", 7);
    assert_refused(ask_as("x", "add", 0), TROUPE_FAILED_PRECONDITION, "`troupe take leaf");
    assert_int_equal(moved("x", TO_TABLES), ALREADY);
    set("x", "a", 8); /* the entity has not heard of it yet */
    assert_int_equal(moved("x", TO_TROUPE), MOVED);
    assert_false(write_rows("x", "a", 1));
    assert_int_equal(moved("x", TO_TROUPE), ALREADY);
    assert_int_equal(ask("x", "add"), 9);
    assert_int_equal(ask("x", "plan"), 9);
    assert_refused(move("x", TO_TABLES), TROUPE_FAILED_PRECONDITION, "1 reminder, 0 tasks");
    assert_int_equal(moved("x", TO_TABLES | DROP_PENDING), MOVED);
    assert_string_equal(said, "reminder pay, due in 2 h");
    assert_int_equal(price_in_rows("x"), 9);
    set("x", "a", 20);
    testcluster_run(&t, 200);
    assert_int_equal(ask("x", "price"), 20);
    assert_refused(ask_as("x", "add", 0), TROUPE_FAILED_PRECONDITION, "kept by its tables");
    assert_int_equal(moved("x", TO_TROUPE), MOVED); /* above its tombstone */
    assert_int_equal(ask("x", "add"), 21);
    assert_int_equal(moved("none", TO_TROUPE), NO_ROWS);
    assert_true(tables_keep("none"));
    assert_true(stats_of(0).entities_taken == 2 && stats_of(0).entities_given_back == 1);
    assert_refused(ask_as("x", "$keeper", 0), TROUPE_INVALID_ARGUMENT, "TROUPE");
    store_memory_map(t.store, "leaf", false, true);
    testcluster_run(&t, 1100);
    assert_refused(move("x", TO_TABLES), TROUPE_FAILED_PRECONDITION, "no `in`");
    store_memory_map(t.store, "leaf", false, false);
    testcluster_run(&t, 1100);
    assert_refused(move("x", TO_TROUPE), TROUPE_FAILED_PRECONDITION, "no map");
}

static void the_kind_is_told_and_may_refuse(void **state)
{
    (void)state;
    begin(1, true, false);
    set("r", "refuses", 1), set("d", "doubles", 2), set("p", "plans", 3), set("n", "a", -1);
    assert_refused(move("r", TO_TROUPE), TROUPE_FAILED_PRECONDITION, "not this one");
    assert_refused(move("n", TO_TROUPE), TROUPE_FAILED_PRECONDITION, "do not form a valid state");
    assert_int_equal(moved("n", TO_TABLES), ALREADY);
    assert_int_equal(ask("r", "price"), 1);
    assert_int_equal(asked[STORE_KEEPER], 0);
    store_memory_hold_keeper(t.store, "leaf", "p", true);
    store_memory_hold_keeper(t.store, "leaf", "d", true);
    assert_true(moved("p", TO_TROUPE) == BUSY && moved("d", TO_TROUPE) == BUSY);
    testcluster_run(&t, 1000);
    assert_true(reminded == 0 && ask("d", "price") == 2 && tables_keep("p"));
    store_memory_hold_keeper(t.store, "leaf", "p", false);
    store_memory_hold_keeper(t.store, "leaf", "d", false);
    assert_true(moved("p", TO_TROUPE) == MOVED && moved("d", TO_TROUPE) == MOVED);
    testcluster_run(&t, 3000);
    assert_true(reminded == 1 && ask("d", "price") == 4 && price_in_rows("d") == 4);
}

static uint32_t changes_left;

static void change_rows(const struct store_request *request, struct testcluster_fate *fate)
{
    (void)fate;
    if (request->op == STORE_KEEPER && changes_left > 0)
        set("x", "a", 100 + changes_left--);
}

static void rows_that_change_are_read_again(void **state)
{
    (void)state;
    begin(1, true, false);
    set("x", "a", 1);
    meddle = change_rows;
    changes_left = 6;
    assert_int_equal(moved("x", TO_TROUPE), BUSY);
    assert_string_equal(said, "its rows keep changing");
    assert_int_equal(moved("x", TO_TROUPE), MOVED);
    assert_int_equal(ask("x", "price"), 101);
}

static void calls_keep_their_order(void **state)
{
    (void)state;
    struct troupe_bytes none = troupe_bytes_of("");
    struct rpc_call calls[] = {
        call_of("x", "add", none), call_of("x", "$keeper", request_for(TO_TROUPE)),
        call_of("x", "add", none), call_of("x", "$keeper", request_for(TO_TABLES)),
        call_of("x", "add", none), call_of("x", "$purge", none)};
    begin(1, true, false);
    set("x", "a", 1);
    struct testcluster_peer *p = testcluster_begin(&t, 0, calls, 5, 5000);
    const struct rpc_result *r = results_of(p);
    for (int i = 0; i < 5; i++)
        assert_int_equal(r[i].status, i % 4 == 0 ? TROUPE_FAILED_PRECONDITION : TROUPE_OK);
    testcluster_end(p);
    assert_true(tables_keep("x") && price_in_rows("x") == 2);
    calls[4] = calls[1];
    p = testcluster_begin(&t, 0, calls + 4, 2, 5000);
    assert_int_equal(results_of(p)[1].status, TROUPE_OK);
    testcluster_end(p);
    assert_int_equal(asked[STORE_PURGE], 1);
}

/* Asks for the leaves 0 to 999 in one request. Returns how many have moved. */
static uint32_t move_many(int to)
{
    static struct rpc_call calls[1000];
    static char ids[1000][8];
    uint32_t n = 0;
    for (uint32_t i = 0; i < 1000; i++) {
        snprintf(ids[i], sizeof ids[i], "%u", i % 1000);
        calls[i] = call_of(ids[i], "$keeper", request_for(to));
        if (to == TO_TROUPE)
            set(ids[i], "a", i + 1);
    }
    struct testcluster_peer *p = testcluster_begin(&t, 0, calls, 1000, 5000);
    const struct rpc_result *r = results_of(p);
    for (uint32_t i = 0; i < 1000; i++)
        n += r[i].status == TROUPE_OK && outcome_in(r[i].payload) == MOVED;
    testcluster_end(p);
    return n;
}

static void refuse_one(const struct store_request *request, struct testcluster_fate *fate)
{
    (void)fate;
    if (request->op == STORE_KEEPER)
        store_memory_refuse(t.store, "777");
}

static void many_go_in_short_requests_and_leave_memory(void **state)
{
    (void)state;
    begin(1, true, false);
    row_ns = TESTCLUSTER_MS / 10;
    assert_int_equal(move_many(TO_TROUPE), 1000);
    assert_in_range(asked[STORE_KEEPER], 4, 10);
    assert_in_range(rows_max, 128, 220);
    assert_int_equal(stats_of(0).entities_resident + asked[STORE_SAVE], 0);
    assert_int_equal(move_many(TO_TABLES), 1000);
    assert_int_equal(stats_of(0).entities_resident, 0);
    meddle = refuse_one;
    assert_int_equal(move_many(TO_TROUPE), 999);
}

static void read_slowly(const struct store_request *request, struct testcluster_fate *fate)
{
    if (request->op == STORE_TABLES_READ)
        fate->back_ns = 300 * TESTCLUSTER_MS;
}

static void a_take_waits_until_a_new_map_is_read(void **state)
{
    (void)state;
    begin(1, true, false);
    store_memory_map(t.store, "leaf", false, false);
    testcluster_run(&t, 1100);
    ask("x", "tick"); /* a timer keeps it in memory, as a new one */
    store_memory_map(t.store, "leaf", true, true);
    set("x", "a", 4);
    meddle = read_slowly;
    struct testcluster_answer a;
    for (int ms = 0; (a = move("x", TO_TROUPE)).status != TROUPE_OK; ms += 10) {
        assert_in_range(ms, 0, 2000);
        testcluster_run(&t, 10);
    }
    assert_int_equal(outcome_in(a.payload), MOVED);
    assert_false(tables_keep("x"));
}

static void a_take_finds_rows_that_are_new(void **state)
{
    (void)state;
    struct rpc_call calls[] = {call_of("x", "price", troupe_bytes_of("")),
                               call_of("x", "$keeper", request_for(TO_TABLES))};
    begin(1, true, false);
    struct testcluster_peer *p = testcluster_begin(&t, 0, calls, 2, 5000);
    assert_int_equal(outcome_in(results_of(p)[1].payload), ALREADY);
    testcluster_end(p);
    set("x", "a", 1); /* the entity has not heard of it yet */
    assert_int_equal(moved("x", TO_TROUPE), MOVED);
}

static void a_take_finds_rows_that_are_newer_than_a_retry(void **state)
{
    (void)state;
    begin(1, true, true);
    uint64_t id = new_id();
    assert_int_equal(ask_as("x", "drop", id).status, TROUPE_OK);
    assert_int_equal(moved("x", TO_TABLES), MOVED);
    testcluster_run(&t, 1000);
    assert_int_equal(ask_as("x", "drop", id).status, TROUPE_OK);
    set("x", "a", 1);
    assert_int_equal(moved("x", TO_TROUPE), MOVED);
}

static void a_plan_of_the_take_is_on_time(void **state)
{
    (void)state;
    begin(1, true, false);
    row_ns = 200 * TESTCLUSTER_MS;                 /* the plan is due before the take is done */
    for (char id[] = "1"; id[0] <= '5'; id[0]++) { /* a look at the store may find one in time */
        set(id, "plans", 1);
        assert_int_equal(moved(id, TO_TROUPE), MOVED);
        testcluster_run(&t, 30);
        assert_int_equal(reminded, id[0] - '0');
    }
}

static void a_purged_name_is_taken_above_its_mark(void **state)
{
    (void)state;
    begin(1, true, true);
    for (int i = 0; i < 5; i++)
        ask("x", "add");
    assert_int_equal(ask_as("x", "$purge", 0).status, TROUPE_OK);
    testcluster_run(&t, 3000);
    assert_true(version_after("x", "add") > 6);
}

static void a_message_waits_for_rows_to_be_mended(void **state)
{
    (void)state;
    for (int refuses = 0; refuses < 2; refuses++) {
        begin(1, true, false);
        set("x", "a", 1), set("y", refuses ? "refuses" : "a", refuses ? 1 : -1);
        assert_int_equal(moved("x", TO_TROUPE), MOVED);
        ask("x", "pass_on");
        testcluster_run(&t, 1000);
        set("y", "a", 10);
        testcluster_run(&t, 10000);
        assert_true(sends_refused == 0 && price_in_rows("y") == 11);
        begin_anew();
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        SCENARIO(there_and_back),
        SCENARIO(the_kind_is_told_and_may_refuse),
        SCENARIO(rows_that_change_are_read_again),
        SCENARIO(calls_keep_their_order),
        SCENARIO(many_go_in_short_requests_and_leave_memory),
        SCENARIO(a_take_waits_until_a_new_map_is_read),
        SCENARIO(a_take_finds_rows_that_are_new),
        SCENARIO(a_take_finds_rows_that_are_newer_than_a_retry),
        SCENARIO(a_plan_of_the_take_is_on_time),
        SCENARIO(a_purged_name_is_taken_above_its_mark),
        SCENARIO(a_message_waits_for_rows_to_be_mended),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
