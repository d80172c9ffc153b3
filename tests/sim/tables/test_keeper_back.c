/* Scenarios of entities that are given back to their tables. */
#include "tests/sim/fixtures/keeper_scenarios.h"

static void a_give_back_writes_the_rows_anew(void **state)
{
    (void)state;
    begin(1, true, true);
    assert_int_equal(ask("x", "add"), 1);
    store_memory_force_rows(t.store, "leaf", "x", "{\"price\":50}", 0);
    assert_int_equal(moved("x", TO_TABLES), MOVED);
    assert_int_equal(price_in_rows("x"), 1);
}

static void a_dropped_plan_stays_dropped_without_the_map(void **state)
{
    (void)state;
    begin(1, true, false);
    set("p", "plans", 1);
    assert_true(moved("p", TO_TROUPE) == MOVED && moved("p", TO_TABLES | DROP_PENDING) == MOVED);
    assert_non_null(strstr(said, "reminder r"));
    store_memory_map(t.store, "leaf", false, false);
    testcluster_run(&t, 1100);
    ask("p", "price");
    testcluster_run(&t, 1000);
    assert_int_equal(reminded, 0);
}

static void a_delayed_message_prevents_a_give_back(void **state)
{
    (void)state;
    begin(1, true, true);
    set("x", "delays", 1), set("y", "a", 10);
    ask("x", "pass_on");
    assert_refused(move("x", TO_TABLES), TROUPE_FAILED_PRECONDITION, "1 delayed or parked message");
    assert_refused(move("x", TO_TABLES | DISCARD), TROUPE_FAILED_PRECONDITION, "--drop-pending");
    testcluster_run(&t, 61000);
    assert_true(moved("x", TO_TABLES) == MOVED && price_in_rows("y") == 12);
}

static void delay_saves(const struct store_request *request, struct testcluster_fate *fate)
{
    if (request->op == STORE_SAVE)
        fate->back_ns = 1000 * TESTCLUSTER_MS;
}

/* The first call stops the entity and expires, so the second one finds it stopped. */
static void drop_pending_counts_only_for_its_own_call(void **state)
{
    (void)state;
    struct rpc_call call = call_of("x", "$keeper", request_for(TO_TABLES | DROP_PENDING));
    begin(1, true, true);
    ask("x", "plan");
    meddle = delay_saves;
    struct testcluster_peer *p = testcluster_begin(&t, 0, &call, 1, 200);
    testcluster_run(&t, 100);
    assert_refused(move("x", TO_TABLES), TROUPE_FAILED_PRECONDITION, "1 reminder");
    testcluster_end(p);
    assert_false(tables_keep("x"));
}

static void a_give_back_waits_for_answers(void **state)
{
    (void)state;
    begin(1, true, true);
    store_memory_hold_keeper(t.store, "leaf", "y", true);
    ask("x", "call_on");
    assert_int_equal(moved("x", TO_TABLES), BUSY);
    assert_non_null(strstr(said, "waiting for a reply"));
    store_memory_hold_keeper(t.store, "leaf", "y", false);
    assert_true(moved("x", TO_TABLES) == MOVED && price_in_rows("y") == 1);
}

static void shrink_rows(struct testcluster *tc, uint32_t n, struct runtime_config *config)
{
    (void)tc, (void)n;
    config->backlog.row_bytes = 1;
}

static int64_t ask_keyed(const char *id, const char *method, uint64_t key)
{
    t.client = rpc_key_client(key);
    struct testcluster_answer a = ask_as(id, method, rpc_key_sequence(t.now.wall_ms));
    t.client = 0;
    return number_in(a);
}

static void the_tombstone_has_all_keys(void **state)
{
    (void)state;
    t.tune = shrink_rows;
    begin(1, true, true);
    for (uint64_t key = 1; key <= 3; key++)
        assert_int_equal(ask_keyed("x", "add", key), key);
    assert_int_equal(moved("x", TO_TABLES), MOVED);
    assert_true(ask_keyed("x", "add", 1) == 1 && tables_keep("x"));
}

static void keys_in_entries_from_before_the_map_expire_first(void **state)
{
    (void)state;
    t.tune = shrink_rows;
    start_calm(1);
    assert_true(ask_keyed("x", "add", 1) == 1 && ask_keyed("gone", "add", 2) == 1);
    ask_keyed("x", "add", 4);
    ask_keyed("gone", "drop", 3);
    store_memory_map_taking(t.store, "leaf", true);
    testcluster_run(&t, 60000);
    assert_int_equal(moved("x", TO_TABLES), BUSY);
    assert_non_null(strstr(said, "idempotency keys"));
    assert_true(ask_keyed("x", "add", 1) == 1 && ask_keyed("gone", "add", 2) == 1);
    assert_int_equal(ask("gone", "price"), 0);
    for (int i = 0; i < 60; i++) { /* x stays loaded */
        testcluster_run(&t, 10000);
        assert_int_equal(ask("x", "price"), 2);
    }
    assert_int_equal(moved("x", TO_TABLES), MOVED);
    assert_int_equal(ask("x", "price"), 2);
}

static void both_ways_at_once(void **state)
{
    (void)state;
    struct rpc_call calls[] = {call_of("first", "$keeper", request_for(TO_TROUPE)),
                               call_of("x", "$keeper", request_for(TO_TABLES)),
                               call_of("y", "$keeper", request_for(TO_TROUPE))};
    begin(1, true, true);
    set("first", "a", 1), set("y", "a", 1);
    ask("x", "add");
    row_ns = 100 * TESTCLUSTER_MS; /* so that the other two wait together */
    struct testcluster_peer *first = testcluster_begin(&t, 0, calls, 1, 5000);
    testcluster_run(&t, 20);
    struct testcluster_peer *p = testcluster_begin(&t, 0, calls + 1, 2, 5000);
    const struct rpc_result *r = results_of(p);
    assert_true(outcome_in(r[0].payload) == MOVED && outcome_in(r[1].payload) == MOVED);
    testcluster_end(p);
    testcluster_end(first);
    assert_true(tables_keep("x") && !tables_keep("y") && rows_max == 1);
}

static void tables_that_lack_the_state_refuse(void **state)
{
    (void)state;
    begin(1, true, false);
    set("x", "a", 1);
    assert_int_equal(moved("x", TO_TROUPE), MOVED);
    store_memory_refuse(t.store, "x");
    assert_int_equal(ask("x", "add"), 2);
    ask("x", "tick");
    assert_refused(move("x", TO_TABLES), TROUPE_FAILED_PRECONDITION, "the table rejects");
    testcluster_run(&t, 3100);
    assert_true(ticks == 1 && ask("x", "add") == 3); /* even the timer has been kept */
    assert_int_equal(moved("x", TO_TABLES | DISCARD), MOVED);
    store_memory_refuse(t.store, NULL);
    testcluster_run(&t, 5000);
    assert_int_equal(ask("x", "price"), 1);
    store_memory_map(t.store, "leaf", true, false);
    testcluster_run(&t, 1100);
    assert_int_equal(moved("x", TO_TROUPE), MOVED);
    assert_refused(move("x", TO_TABLES), TROUPE_FAILED_PRECONDITION, "no `out`");
    assert_int_equal(moved("x", TO_TABLES | DISCARD), MOVED);
}

/* Lets the rows catch up while the node asks why they are behind. */
static void catch_up(const struct store_request *request, struct testcluster_fate *fate)
{
    if (request->op != STORE_BEHIND || request->u.behind.rows_max != 1)
        return;
    store_memory_refuse(t.store, NULL);
    fate->to_ns = 3000 * TESTCLUSTER_MS;
}

static void rows_that_are_only_late_make_it_busy(void **state)
{
    (void)state;
    begin(1, true, true);
    assert_int_equal(ask("x", "add"), 1);
    store_memory_refuse(t.store, "x");
    meddle = catch_up;
    assert_int_equal(moved("x", TO_TABLES), BUSY);
    assert_non_null(strstr(said, "not written yet"));
    assert_int_equal(moved("x", TO_TABLES), MOVED);
}

static void a_late_retry_is_not_executed_again(void **state)
{
    (void)state;
    begin(1, true, true);
    uint64_t id = new_id();
    set("x", "a", 1);
    assert_int_equal(number_in(ask_as("x", "add", id)), 2);
    assert_int_equal(moved("x", TO_TABLES), MOVED);
    assert_int_equal(number_in(ask_as("x", "add", id)), 2);
    assert_true(tables_keep("x"));
    set("x", "a", -1);
    testcluster_run(&t, 200);
    assert_refused(ask_as("x", "add", id), TROUPE_UNKNOWN, "is a retry");
    set("x", "a", 10);
    testcluster_run(&t, 200);
    assert_int_equal(ask("x", "add"), 11);
    assert_int_equal(number_in(ask_as("x", "add", id)), 2);
    assert_int_equal(ask("x", "price"), 11);
}

static void messages_take_their_receiver_and_are_waited_for(void **state)
{
    (void)state;
    begin(1, true, false);
    set("x", "a", 1), set("y", "a", 10);
    assert_int_equal(moved("x", TO_TROUPE), MOVED);
    store_memory_hold_keeper(t.store, "leaf", "y", true);
    ask("x", "pass_on");
    assert_int_equal(moved("x", TO_TABLES), BUSY);
    assert_non_null(strstr(said, "has pending messages"));
    store_memory_hold_keeper(t.store, "leaf", "y", false);
    assert_int_equal(moved("x", TO_TABLES), MOVED);
    assert_true(!tables_keep("y") && price_in_rows("y") == 11 && sends_refused == 0);
    assert_int_equal(moved("x", TO_TROUPE), MOVED);
    assert_int_equal(ask_as("y", "$purge", 0).status, TROUPE_OK);
    testcluster_run(&t, 3000);
    ask("x", "pass_on");
    testcluster_run(&t, 1000);
    assert_true(tables_keep("y") && sends_refused == 1); /* a purged name stays away */
}

static void a_message_that_comes_again_is_known(void **state)
{
    (void)state;
    begin(1, true, false);
    set("x", "a", 1), set("y", "a", 10);
    assert_int_equal(moved("x", TO_TROUPE), MOVED);
    ask("x", "pass_on");
    testcluster_lock(&t, "x");
    testcluster_run(&t, 50);
    assert_int_equal(moved("y", TO_TABLES), MOVED);
    testcluster_crash(&t, 0); /* before the sender has saved that its message has arrived */
    testcluster_lock(&t, NULL);
    restart();
    assert_int_equal(stats_of(0).messages, 1);
    assert_true(tables_keep("y") && price_in_rows("y") == 11 && sends_refused == 0);
}

static void watchers_go_on(void **state)
{
    (void)state;
    struct watcher w = watcher_of("leaf:x");
    begin(2, true, false);
    set("x", "a", 1);
    assert_sees(&w, 1, "![1]");
    assert_int_equal(moved("x", TO_TROUPE), MOVED);
    watch_until(&w, 1, "", 500);
    w.seen[0] = '\0';
    ask("x", "add");
    assert_sees(&w, 1, "+");
    assert_int_equal(moved("x", TO_TABLES), MOVED);
    assert_sees(&w, 1, "+![2]");
    set("x", "a", 5);
    assert_sees(&w, 1, "+![2]![5]");
    watch_end(&w);
}

static const char *rows_at_move;

static void change_rows_at_move(const struct store_request *request, struct testcluster_fate *fate)
{
    (void)fate;
    if (request->op == STORE_KEEPER)
        store_memory_force_rows(t.store, "leaf", "x", rows_at_move, 0);
}

static void rows_must_yield_the_state(void **state)
{
    (void)state;
    begin(1, true, true);
    assert_int_equal(ask("x", "add"), 1);
    meddle = change_rows_at_move;
    rows_at_move = "{\"price\":2}";
    assert_refused(move("x", TO_TABLES), TROUPE_FAILED_PRECONDITION,
                   "price: the state has 1, but the rows have 2");
    assert_false(tables_keep("x"));
    assert_int_equal(ask("x", "add"), 2);
    assert_int_equal(moved("x", TO_TABLES), MOVED);
    assert_int_equal(ask("x", "add"), 3);
    assert_int_equal(moved("x", TO_TABLES | DISCARD), MOVED);
    assert_non_null(strstr(said, "the state has 3"));
}

static void no_take_without_a_way_back(void **state)
{
    (void)state;
    begin(1, true, true);
    assert_true(store_memory_set_rows(t.store, "leaf", "y", "{\"name\":null,\"price\":5}", 0));
    assert_refused(move("y", TO_TROUPE), TROUPE_FAILED_PRECONDITION,
                   "leaf/y stays with its tables");
    assert_refused(ask_as("y", "add", new_id()), TROUPE_FAILED_PRECONDITION,
                   "not executed: leaf/y");
    ask("x", "pass_on");
    testcluster_run(&t, 2000);
    assert_true(tables_keep("y") && ask("y", "price") == 5 && sends_refused == 0);
    set("y", "a", 5);
    testcluster_run(&t, 60000);
    assert_int_equal(price_in_rows("y"), 6);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        SCENARIO(a_give_back_writes_the_rows_anew),
        SCENARIO(a_dropped_plan_stays_dropped_without_the_map),
        SCENARIO(a_delayed_message_prevents_a_give_back),
        SCENARIO(drop_pending_counts_only_for_its_own_call),
        SCENARIO(a_give_back_waits_for_answers),
        SCENARIO(the_tombstone_has_all_keys),
        SCENARIO(keys_in_entries_from_before_the_map_expire_first),
        SCENARIO(both_ways_at_once),
        SCENARIO(tables_that_lack_the_state_refuse),
        SCENARIO(rows_that_are_only_late_make_it_busy),
        SCENARIO(a_late_retry_is_not_executed_again),
        SCENARIO(messages_take_their_receiver_and_are_waited_for),
        SCENARIO(a_message_that_comes_again_is_known),
        SCENARIO(watchers_go_on),
        SCENARIO(rows_must_yield_the_state),
        SCENARIO(no_take_without_a_way_back),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
