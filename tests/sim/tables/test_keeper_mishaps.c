/* Scenarios of takes and give-backs in which a step fails, or has an unknown outcome. */
#include "tests/sim/fixtures/stored.h"

#include "tests/sim/fixtures/keeper_scenarios.h"

enum mishap { FAILS, DONE_UNSAID, LOST_UNSAID, LATE_UNSAID, DRAINS, DIES, FAILS_OVER, MISHAPS };
static enum mishap mishap;
static int steps_left;
static bool befalls;

static void befall(const struct store_request *request, struct testcluster_fate *fate)
{
    enum store_op op = request->op;
    bool writes = op == STORE_SAVE || op == STORE_KEEPER;
    if ((!writes && op != STORE_LOAD && op != STORE_TABLES_READ) || steps_left-- != 0)
        return;
    befalls = mishap >= DRAINS;
    if (mishap == FAILS_OVER)
        assert_true(store_memory_keep(t.store));
    if (befalls)
        *fate = (struct testcluster_fate){.to_ns = mishap == FAILS_OVER ? 0 : 300 * TESTCLUSTER_MS,
                                          .back_ns = 300 * TESTCLUSTER_MS};
    else if (mishap == FAILS || !writes)
        *fate = (struct testcluster_fate){.lost = true, .error = TROUPE_EUNAVAILABLE};
    else
        *fate =
            (struct testcluster_fate){.lost = mishap == LOST_UNSAID,
                                      .to_ns = mishap == LATE_UNSAID ? 2000 * TESTCLUSTER_MS : 0,
                                      .error = TROUPE_EOUTCOME};
}

/* Repeats the call until it has worked, and lets the mishap befall node 1 meanwhile. */
static void insist(const char *id, const char *method, struct troupe_bytes payload)
{
    struct rpc_call call = call_of(id, method, payload);
    call.sequence = new_id();
    for (int attempt = 0; attempt < 10; attempt++) {
        struct testcluster_peer *p = testcluster_begin(&t, 0, &call, 1, 20000);
        for (; testcluster_answered(p) == NULL; befalls = false) {
            testcluster_run(&t, 1);
            if (befalls && mishap == FAILS_OVER)
                testcluster_run(&t, 5), store_memory_fail_over(t.store);
            else if (befalls)
                (mishap == DRAINS ? testcluster_stop : testcluster_crash)(&t, 1);
        }
        const struct rpc_result *r = results_of(p);
        bool done = r->status == TROUPE_OK && (method[0] != '$' || outcome_in(r->payload) != BUSY);
        testcluster_end(p);
        if (done)
            return;
    }
    fail_msg("%s never works after mishap %d", method, mishap);
}

/* Returns whether there was such a step. */
static bool survives_mishap_at(int step)
{
    char id[16] = "0";
    begin(2, true, true);
    for (int i = 1; strcmp(ask_as(id, "price", 0).owner, t.nodes[1].name) != 0; i++)
        snprintf(id, sizeof id, "%d", i);
    set(id, "a", 1);
    testcluster_run(&t, 200);
    steps_left = step;
    meddle = befall;
    insist(id, "$keeper", request_for(TO_TROUPE));
    assert_false(write_rows(id, "a", 100));
    insist(id, "add", troupe_bytes_of(""));
    insist(id, "$keeper", request_for(TO_TABLES));
    assert_int_equal(price_in_rows(id), 2);
    set(id, "a", 10);
    insist(id, "add", troupe_bytes_of(""));
    meddle = NULL;
    testcluster_run(&t, 3000);
    assert_true(ask(id, "price") == 11 && price_in_rows(id) == 11 && !tables_keep(id));
    return steps_left < 0;
}

static void any_step_may_go_wrong(void **state)
{
    (void)state;
    for (mishap = 0; mishap < MISHAPS; mishap++) {
        int step = 0;
        for (; survives_mishap_at(step); step++)
            begin_anew();
        assert_in_range(step, 10, 16);
        begin_anew();
    }
}

/* Has the next KEEPER get lost. For all the node knows, it may still be executed. */
static void lose_keeper(void)
{
    t.fault.op = STORE_KEEPER, t.fault.n = 1;
    t.fault.fate = (struct testcluster_fate){.lost = true, .error = TROUPE_EOUTCOME};
}

static void a_lock_does_not_end_a_doubt(void **state)
{
    (void)state;
    struct rpc_call call = call_of("x", "$keeper", request_for(TO_TROUPE));
    begin(1, true, false);
    set("x", "a", 1);
    store_memory_hold_keeper(t.store, "leaf", "x", true);
    lose_keeper();
    struct testcluster_peer *p = testcluster_begin(&t, 0, &call, 1, 20000);
    testcluster_run(&t, 1900);
    store_memory_hold_keeper(t.store, "leaf", "x", false);
    assert_int_equal(outcome_in(results_of(p)->payload), MOVED);
    testcluster_end(p);
}

static void a_give_back_in_doubt_is_outdated_by_a_save(void **state)
{
    (void)state;
    begin(1, true, true);
    uint64_t tombstone = version_after("x", "add") + 2; /* above the last save */
    store_memory_hold_keeper(t.store, "leaf", "x", true);
    lose_keeper();
    assert_int_equal(moved("x", TO_TABLES), BUSY);
    assert_false(tables_keep("x"));
    assert_true(version_after("x", "price") > tombstone);
}

static void an_answer_from_before_a_failover_does_not_count(void **state)
{
    (void)state;
    struct rpc_call call = call_of("x", "$keeper", request_for(TO_TROUPE));
    begin(1, true, false);
    set("x", "a", 1);
    assert_true(store_memory_keep(t.store));
    row_ns = 3000 * TESTCLUSTER_MS;
    struct testcluster_peer *p = testcluster_begin(&t, 0, &call, 1, 20000);
    testcluster_run(&t, 50);
    assert_false(tables_keep("x"));
    store_memory_fail_over(t.store);
    assert_int_equal(results_of(p)->status, TROUPE_OK);
    testcluster_end(p);
    assert_false(tables_keep("x"));
}

/* The give-back takes so long that the node notices the failover first. */
static void fail_over_in_give_back(const struct store_request *request,
                                   struct testcluster_fate *fate)
{
    if (request->op != STORE_KEEPER)
        return;
    store_memory_fail_over(t.store);
    store_memory_hold_keeper(t.store, "leaf", "x", true);
    fate->back_ns = 4000 * TESTCLUSTER_MS;
    meddle = NULL;
}

static void a_failed_give_back_keeps_no_plan_that_a_failover_lost(void **state)
{
    (void)state;
    begin(1, true, true);
    ask("x", "add");
    assert_true(store_memory_keep(t.store));
    ask("x", "plan");
    meddle = fail_over_in_give_back;
    assert_int_equal(moved("x", TO_TABLES | DISCARD | DROP_PENDING), BUSY);
    assert_null(meddle);
    testcluster_run(&t, 2000);
    assert_int_equal(stats_of(0).changes_lost, 1);
    assert_int_equal(ask("x", "add"), 2);
    assert_int_equal(stored_wakes_n(&t), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        SCENARIO(any_step_may_go_wrong),
        SCENARIO(a_lock_does_not_end_a_doubt),
        SCENARIO(a_give_back_in_doubt_is_outdated_by_a_save),
        SCENARIO(an_answer_from_before_a_failover_does_not_count),
        SCENARIO(a_failed_give_back_keeps_no_plan_that_a_failover_lost),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
