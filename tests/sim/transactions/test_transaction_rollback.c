/* A rollback undoes every effect of a participant, and nothing that came before it. */
#include "tests/sim/transactions/wallet_scenarios.h"

/* after wallet_scenarios.h, which chooses the kinds */
#include "tests/sim/fixtures/topic_scenarios.h"

/* Runs the script in ann and bob, which have both agreed when the third participant refuses. */
static void roll_back(const char *script)
{
    assert_reply(run(ann, TEXT("%s; also %s (%s; also %s (refuse))", script, bob, script, cat)),
                 refusal_by(cat));
}

static void commit(const char *script)
{
    assert_int_equal(run(ann, TEXT("%s; also %s (%s)", script, bob, script)).status, TROUPE_OK);
}

static void run_in_both(const char *script)
{
    assert_int_equal(call(0, ann, "plain", script).status, TROUPE_OK);
    assert_int_equal(call(0, bob, "plain", script).status, TROUPE_OK);
}

static void assert_logs(const char *expected)
{
    assert_reply(call(0, ann, "entries", ""), expected);
    assert_reply(call(0, bob, "entries", ""), expected);
}

static void unsaved_changes_survive(void **state)
{
    run_in_both("add 1");
    roll_back("add 10");
    assert_string_equal(balances(0), "101 101 100");
    testcluster_run(&t, 31000);
    restart_from_store();
    assert_string_equal(balances(0), "101 101 100");
}

static void a_save_in_flight_survives(void **state)
{
    t.save_ns = 100 * TESTCLUSTER_MS;
    struct testcluster_peer *earlier =
        begin_as(++last_sequence, 0, ann, "plain", "remind 500 (add 1)");
    roll_back("add 10; cancel");
    assert_reply(finish(earlier), "100");
    testcluster_run(&t, 1000);
    restart_from_store();
    assert_string_equal(balances(0), "101 100 100");
}

static void a_new_entity_stays_absent(void **state)
{
    assert_reply(run("new", TEXT("add 1; log x; also %s (refuse)", cat)), refusal_by(cat));
    assert_fails(call(0, "new", "$get", ""), TROUPE_NOT_FOUND, "nothing was ever written");
    assert_reply(call(0, "new", "entries", ""), "");
}

static void entries_are_undone(void **state)
{
    roll_back("log first");
    assert_logs("");
    commit("log 1");
    run_in_both("log 2");
    roll_back("log x");
    assert_logs("12");
    commit("log 3");
    restart_from_store();
    assert_logs("123");
}

static void a_deletion_is_undone(void **state)
{
    commit("log 1; remind 1000 (add 1)");
    run_in_both("log 2");
    roll_back("delete");
    assert_logs("12");
    testcluster_run(&t, 2000);
    assert_string_equal(balances(0), "101 101 100");
    commit("delete");
    assert_string_equal(balances(0), "0 0 100");
    restart_from_store();
    assert_logs("");
    assert_fails(call(0, bob, "$get", ""), TROUPE_NOT_FOUND, "deleted");
}

static void a_save_after_an_undone_deletion_keeps_the_state(void **state)
{
    run_in_both("add 1");
    roll_back("delete");
    testcluster_run(&t, 31000);
    restart_from_store();
    assert_string_equal(balances(0), "101 101 100");
}

static void reminders_and_timers_are_undone(void **state)
{
    roll_back("remind 100 (add 1); timer 100 (add 2)");
    testcluster_run(&t, 2000);
    assert_string_equal(balances(0), "100 100 100");
    commit("remind 500 (add 1); timer 500 (add 2)");
    roll_back("add 1; cancel");
    roll_back("remind 100 (add 10); timer 100 (add 20)");
    testcluster_run(&t, 300);
    assert_string_equal(balances(0), "100 100 100");
    testcluster_run(&t, 2000);
    assert_string_equal(balances(0), "103 103 100");
}

static void sends_and_casts_are_undone(void **state)
{
    const char *script = TEXT("send %s (add 1); cast %s (add 10)", cat, cat);
    roll_back(script);
    testcluster_run(&t, 5000);
    assert_string_equal(balance(0, cat), "100");
    commit(script);
    roll_back(script); /* while the committed sends are on their way */
    testcluster_run(&t, 5000);
    assert_string_equal(balance(0, cat), "122");
    commit(script);
    testcluster_run(&t, 5000);
    assert_string_equal(balance(0, cat), "144");
}

static void earlier_sends_are_not_delayed(void **state)
{
    t.save_ns = 50 * TESTCLUSTER_MS;
    commit("send x (add 1); send x (add 1); send x (add 1)");
    run_in_both("add 1"); /* a change that can stay unsaved for 30 s */
    roll_back("send x (add 100)");
    testcluster_run(&t, 2000);
    assert_string_equal(balance(0, "x"), "6");
}

static void events_and_views_are_undone(void **state)
{
    struct watcher w = watcher_of(TEXT("wallet:%s", bob));
    assert_sees(&w, 0, "![100]");
    roll_back("add 1; publish wrong");
    assert_reply(call(0, bob, "$view", ""), reply_of(call(0, ann, "$view", "")));
    commit("add 2; publish right");
    assert_sees(&w, 0, "![100]right");
    watch_end(&w);
    roll_back("add 1");
    w = watcher_of(w.topic);
    assert_sees(&w, 0, "![102]");
    watch_end(&w);
}

static void outputs_wait_for_the_commit(void **state)
{
    struct watcher w = watcher_of(TEXT("wallet:%s", bob));
    assert_sees(&w, 0, "![100]");
    t.save_ns = 300 * TESTCLUSTER_MS;
    struct testcluster_peer *slow =
        begin(0, ann, TEXT("also %s (publish paid; cast %s (add 1))", bob, cat));
    assert_false(watch_until(&w, 0, "![100]paid", 250));
    assert_string_equal(balance(0, cat), "100");
    assert_reply(finish(slow), "100");
    assert_sees(&w, 0, "![100]paid");
    assert_string_equal(balance(0, cat), "101");
    watch_end(&w);
}

/* Each transaction locks the entity in the turn in which the one before is rolled back. */
static void constant_refusals_do_not_delay_a_save(void **state)
{
    enum { CALLS = 200 };
    struct testcluster_peer *calls[CALLS];
    const char *refused = TEXT("add 1; also %s (refuse)", bob);
    struct testcluster_peer *first = begin(0, ann, refused);
    struct testcluster_peer *durable =
        begin_as(++last_sequence, 0, ann, "plain", TEXT("add 5; send %s (add 0)", cat));
    for (int i = 0; i < CALLS; i++)
        calls[i] = begin(0, ann, refused);
    finish(first);
    testcluster_run(&t, 50);
    assert_non_null(testcluster_answered(durable));
    assert_true(has_locks(&t, 0)); /* the refusals continue */
    assert_reply(finish(durable), "105");
    for (int i = 0; i < CALLS; i++)
        assert_int_equal(finish(calls[i]).status, TROUPE_FAILED_PRECONDITION);
}

static void a_crash_discards_staged_entries(void **state)
{
    commit("log a");
    assert_fails(run(ann, "log b; crash"), TROUPE_INTERNAL, "crashed");
    assert_logs("a");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        ON_NODES(1, a_crash_discards_staged_entries),
        ON_1_AND_3_NODES(unsaved_changes_survive),
        ON_1_AND_3_NODES(a_save_in_flight_survives),
        ON_1_AND_3_NODES(a_new_entity_stays_absent),
        ON_1_AND_3_NODES(entries_are_undone),
        ON_1_AND_3_NODES(a_deletion_is_undone),
        ON_1_AND_3_NODES(reminders_and_timers_are_undone),
        ON_1_AND_3_NODES(sends_and_casts_are_undone),
        ON_1_AND_3_NODES(earlier_sends_are_not_delayed),
        ON_NODES(3, constant_refusals_do_not_delay_a_save),
        ON_1_AND_3_NODES(events_and_views_are_undone),
        ON_1_AND_3_NODES(outputs_wait_for_the_commit),
        ON_1_AND_3_NODES(a_save_after_an_undone_deletion_keeps_the_state),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
