/* Transactions that no client begins: those of reminders, durable sends and casts. */
#include "node/plans/entity/plans.h"
#include "tests/sim/transactions/wallet_scenarios.h"

static void a_reminder_is_a_transaction(void **state)
{
    assert_reply(run(ann, TEXT("remind 100 (%s)", pay(5, bob))), "100");
    testcluster_run(&t, 200);
    assert_string_equal(balances(0), "95 105 100");
    restart_from_store();
    testcluster_run(&t, 5000);
    assert_string_equal(balances(0), "95 105 100");
}

static void a_refused_reminder_runs_again_with_a_backoff(void **state)
{
    assert_reply(run(ann, TEXT("remind 100 (%s)", pay(-150, bob))), "100");
    testcluster_run(&t, 5000);
    assert_string_equal(balances(0), "100 100 100");
    assert_in_range(stats_of(0).transactions.refused, 2, 4);
    assert_reply(run(bob, "add 300"), "400");
    testcluster_run(&t, 60000);
    assert_string_equal(balances(0), "250 250 100");
}

static void a_reminder_applies_once_if_the_answer_to_its_commit_is_lost(void **state)
{
    for (int lost = 0; lost < 2; lost++) {
        assert_int_equal(run(ann, TEXT("remind 100 (%s)", pay(5, bob))).status, TROUPE_OK);
        t.fault.op = STORE_TRANSACT;
        t.fault.n = 1;
        t.fault.fate = (struct testcluster_fate){.lost = lost, .error = TROUPE_EOUTCOME};
        testcluster_run(&t, 5000);
    }
    assert_string_equal(balances(0), "90 110 100");
    restart_from_store();
    testcluster_run(&t, 5000);
    assert_string_equal(balances(0), "90 110 100");
}

/* Only the store can wake bob: no call reaches it after the restart. */
static void the_reminder_of_a_participant_survives_a_restart(void **state)
{
    assert_reply(run(ann, TEXT("also %s (remind 5000 (%s))", bob, pay(5, cat))), "100");
    t.warm_off = true; /* or else the node would load bob at its start */
    restart_from_store();
    testcluster_run(&t, 30000);
    assert_string_equal(balance(0, cat), "105");
}

static void reminders_in_opposite_orders_both_run(void **state)
{
    assert_reply(run(ann, TEXT("remind 101 (%s); also %s (remind 100 (%s))", pay(1, bob), bob,
                               pay(10, ann))),
                 "100");
    testcluster_run(&t, 300);
    assert_string_equal(balances(0), "109 91 100");
}

static void a_reminder_outlasts_the_loss_of_a_participant(void **state)
{
    assert_reply(run(ann, TEXT("remind 100 (%s)", pay(5, bob))), "100");
    testcluster_crash(&t, 1);
    testcluster_run(&t, 60000);
    assert_string_equal(balances(0), "95 105 100");
}

static void an_unavailable_participant_does_not_park_a_reminder(void **state)
{
    testcluster_lock(&t, bob);
    assert_reply(run(ann, TEXT("remind 100 (%s)", pay(5, bob))), "100");
    for (int s = 0; stats_of(0).transactions.aborted <= PLAN_ATTEMPTS_MAX; s++) {
        assert_true(s < 100);
        testcluster_run(&t, 1000);
    }
    testcluster_lock(&t, NULL);
    testcluster_run(&t, 3000);
    assert_string_equal(balances(0), "95 105 100");
}

static void a_durable_send_begins_a_transaction(void **state)
{
    const char *send = TEXT("send %s (%s)", bob, pay(5, cat));
    assert_reply(run(ann, TEXT("%s; send %s (%s); %s", send, bob, pay(-500, cat), send)), "100");
    t.fault.op = STORE_TRANSACT;
    t.fault.n = 1;
    t.fault.fate = (struct testcluster_fate){.lost = true, .error = TROUPE_EOUTCOME};
    testcluster_run(&t, 5000);
    assert_string_equal(balances(0), "100 90 110");
    restart_from_store();
    testcluster_run(&t, 30000);
    assert_string_equal(balances(0), "100 90 110");
}

static void a_durable_send_is_repeated_after_an_abort(void **state)
{
    testcluster_lock(&t, cat);
    assert_reply(run(ann, TEXT("send %s (%s)", bob, pay(5, cat))), "100");
    testcluster_run(&t, 3000);
    testcluster_lock(&t, NULL);
    testcluster_run(&t, 30000);
    assert_string_equal(balances(0), "100 95 105");
}

static void casts_begin_transactions_in_order(void **state)
{
    const char *script = "add 0";
    for (int i = 1; i <= 4; i++)
        script = TEXT("%s; cast %s (log %d; also %s (log %d; add %d))", script, bob, i, cat, i,
                      i == 2 ? -500 : 1);
    assert_reply(run(ann, script), "100");
    testcluster_run(&t, 1000);
    assert_reply(call(0, bob, "entries", ""), "134");
    assert_reply(call(0, cat, "entries", ""), "134");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        ON_1_AND_3_NODES(a_reminder_is_a_transaction),
        ON_1_AND_3_NODES(a_refused_reminder_runs_again_with_a_backoff),
        ON_1_AND_3_NODES(a_reminder_applies_once_if_the_answer_to_its_commit_is_lost),
        ON_1_AND_3_NODES(reminders_in_opposite_orders_both_run),
        ON_1_AND_3_NODES(an_unavailable_participant_does_not_park_a_reminder),
        ON_NODES(3, a_reminder_outlasts_the_loss_of_a_participant),
        ON_1_AND_3_NODES(a_durable_send_begins_a_transaction),
        ON_1_AND_3_NODES(a_durable_send_is_repeated_after_an_abort),
        ON_1_AND_3_NODES(casts_begin_transactions_in_order),
        ON_1_AND_3_NODES(the_reminder_of_a_participant_survives_a_restart),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
