/* Nodes and the store fail, or partitions move, while a transaction holds its locks. */
#include "tests/sim/transactions/wallet_scenarios.h"

enum { LOCK_MS_MAX = 2000 };

static uint64_t payment_id;

/* Begins or repeats the scenario's transaction, through node n. */
static struct testcluster_peer *begin_payment(uint32_t n)
{
    return begin_as(payment_id, n, ann, "run",
                    TEXT("add -3; also %s (add 1); also %s (add 2)", bob, cat));
}

/* Runs the payment until its commit has been sent, which meets this fate. */
static struct testcluster_peer *send_commit(struct testcluster_fate fate)
{
    t.fault.op = STORE_TRANSACT;
    t.fault.n = 1;
    t.fault.fate = fate;
    payment_id = ++last_sequence;
    struct testcluster_peer *call = begin_payment(0);
    uint64_t until_ns = t.now.mono_ns + 100 * TESTCLUSTER_MS;
    while (commits_n == 0)
        assert_true(testcluster_once(&t, until_ns));
    return call;
}

static void assert_locks_end(void)
{
    uint64_t began_ns = t.now.mono_ns;
    for (uint32_t n = 0; n < 3; n++)
        assert_true(is_down(&t, n) || testcluster_until(&t, has_no_locks, n, LOCK_MS_MAX));
    assert_in_range(t.now.mono_ns - began_ns, 0, LOCK_MS_MAX * TESTCLUSTER_MS);
}

/* Checks that a retry through node n leaves the payment applied once, also in the store. */
static void assert_paid_once(uint32_t n)
{
    assert_reply(finish(begin_payment(n)), "97");
    assert_string_equal(balances(n), "97 101 102");
    restart_from_store();
    assert_string_equal(balances(0), "97 101 102");
}

/* ---- the coordinator's node ---- */

static void the_coordinator_dies_before_the_commit(void **state)
{
    send_commit((struct testcluster_fate){.to_ns = TESTCLUSTER_MS, .orphan_ns = TESTCLUSTER_NEVER});
    testcluster_crash(&t, 0);
    assert_true(has_locks(&t, 1) && has_locks(&t, 2));
    assert_locks_end();
    assert_string_equal(balances(1), "100 100 100");
    assert_paid_once(1);
}

static void the_coordinator_dies_after_the_commit(void **state)
{
    send_commit((struct testcluster_fate){0});
    testcluster_crash(&t, 0);
    assert_locks_end();
    assert_string_equal(balances(1), "97 101 102");
    assert_paid_once(1);
}

static void a_commit_arrives_after_the_participants_have_given_up(void **state)
{
    struct testcluster_peer *call =
        send_commit((struct testcluster_fate){.to_ns = 3000 * TESTCLUSTER_MS});
    assert_true(testcluster_until(&t, has_no_locks, 1, LOCK_MS_MAX));
    assert_string_equal(balance(1, bob), "100");
    assert_reply(finish(call), "97"); /* by a second attempt */
    assert_paid_once(1);
}

static void the_coordinator_is_paused(void **state)
{
    payment_id = ++last_sequence;
    struct testcluster_peer *call = begin_payment(0);
    assert_true(testcluster_until(&t, has_locks, 1, 100));
    t.nodes[0].paused = true;
    assert_true(testcluster_until(&t, has_no_locks, 1, LOCK_MS_MAX));
    assert_string_equal(balance(1, bob), "100");
    t.nodes[0].paused = false;
    assert_fails(finish(call), TROUPE_ABORTED, "not executed");
    assert_paid_once(0);
}

static void the_outcome_does_not_reach_a_participant(void **state)
{
    struct testcluster_peer *call = send_commit((struct testcluster_fate){0});
    t.nodes[0].blocked_to = 1U << 1;
    assert_reply(finish(call), "97");
    assert_string_equal(balance(1, bob), "101");
    assert_int_equal(stats_of(1).transactions.resolved, 1);
    t.nodes[0].blocked_to = 0;
    assert_reply(finish(begin(1, bob, "add 0")), "101");
    assert_paid_once(0);
}

/* ---- a participant's node ---- */

static void a_participant_dies_before_it_agrees(void **state)
{
    payment_id = ++last_sequence;
    struct testcluster_peer *call = begin_payment(0);
    testcluster_crash(&t, 1);
    testcluster_run(&t, 5);
    assert_true(testcluster_until(&t, has_no_locks, 2, LOCK_MS_MAX));
    assert_string_equal(balance(0, ann), "100");
    assert_reply(finish(call), "97"); /* once another node has the wallet */
    assert_paid_once(0);
}

static void a_participant_dies_before_the_commit(void **state)
{
    struct testcluster_peer *call =
        send_commit((struct testcluster_fate){.to_ns = 10 * TESTCLUSTER_MS});
    testcluster_crash(&t, 1);
    assert_reply(finish(call), "97");
    assert_locks_end();
    assert_paid_once(0);
}

static void a_participant_is_replaced_before_the_commit(void **state)
{
    struct testcluster_peer *call =
        send_commit((struct testcluster_fate){.to_ns = 18000 * TESTCLUSTER_MS});
    testcluster_crash(&t, 1);
    assert_string_equal(balance(2, bob), "100");
    assert_reply(finish(call), "97");
    assert_paid_once(0);
}

/* ---- the store ---- */

static void the_answer_to_a_commit_is_lost(void **state)
{
    assert_reply(finish(send_commit((struct testcluster_fate){.error = TROUPE_EOUTCOME})), "97");
    assert_int_equal(stats_of(0).transactions.resolved, 1);
    assert_paid_once(0);
}

static void a_commit_is_lost_without_notice(void **state)
{
    const struct testcluster_fate lost = {.lost = true, .error = TROUPE_EOUTCOME};
    assert_reply(finish(send_commit(lost)), "97");
    assert_int_equal(stats_of(0).transactions.resolved, 1);
    assert_paid_once(0);
}

/* The node dies when the store has only the row that resolved the doubt. */
static void a_witness_keeps_its_reminder(void **state)
{
    assert_reply(run(ann, "remind 5000 (add 7)"), "100");
    commits_n = 0;
    send_commit((struct testcluster_fate){.lost = true, .error = TROUPE_EOUTCOME});
    uint64_t until_ns = t.now.mono_ns + 1000 * TESTCLUSTER_MS;
    while (commits_n == 1)
        assert_true(testcluster_once(&t, until_ns));
    restart_from_store();
    testcluster_run(&t, 30000);
    assert_string_equal(balances(0), "107 100 100");
}

static void a_doubt_outlasts_an_outage(void **state)
{
    struct testcluster_peer *call =
        send_commit((struct testcluster_fate){.error = TROUPE_EOUTCOME});
    t.store_down = true;
    struct testcluster_peer *read = begin_as(0, 0, bob, "balance", "");
    testcluster_run(&t, 3000);
    assert_null(testcluster_answered(call));
    assert_null(testcluster_answered(read));
    t.store_down = false;
    assert_reply(finish(read), "101");
    assert_reply(finish(call), "97");
    assert_paid_once(0);
}

static void an_outage_aborts_a_transaction(void **state)
{
    t.store_down = true;
    payment_id = ++last_sequence;
    assert_fails(finish(begin_payment(0)), TROUPE_UNAVAILABLE, "not executed");
    assert_string_equal(balances(0), "100 100 100");
    t.store_down = false;
    testcluster_run(&t, 2000);
    assert_paid_once(0);
}

static void a_locked_row_delays_the_commit(void **state)
{
    testcluster_lock(&t, bob);
    struct testcluster_peer *call = send_commit((struct testcluster_fate){0});
    testcluster_run(&t, 500);
    assert_null(testcluster_answered(call));
    testcluster_lock(&t, NULL);
    assert_reply(finish(call), "97");
    assert_paid_once(0);
}

static void a_row_that_stays_locked_aborts_the_transaction(void **state)
{
    testcluster_lock(&t, bob);
    struct testcluster_peer *call = send_commit((struct testcluster_fate){0});
    assert_reply(run("other", "add 1"), "1");
    assert_locks_end();
    assert_fails(finish(call), TROUPE_UNAVAILABLE, TEXT("has locked a row of wallet/%s", bob));
    assert_string_equal(balances(0), "100 100 100");
    testcluster_lock(&t, NULL);
    assert_paid_once(0);
}

static void a_failover_loses_the_commit(void **state)
{
    assert_true(store_memory_keep(t.store));
    struct testcluster_peer *call = send_commit(
        (struct testcluster_fate){.back_ns = 200 * TESTCLUSTER_MS, .error = TROUPE_EOUTCOME});
    store_memory_fail_over(t.store);
    finish(call);
    testcluster_run(&t, 5000);
    assert_paid_once(0);
}

/* ---- moves ---- */

static void stop_while_locked(uint32_t n, struct testcluster_fate fate)
{
    assert_reply(call(0, bob, "plain", "timer 3000 (log moved)"), "100");
    struct testcluster_peer *payment = send_commit(fate);
    testcluster_stop(&t, n);
    finish(payment);
    assert_true(testcluster_until(&t, is_down, n, 5000));
    testcluster_run(&t, 3000);
    assert_reply(call(2, bob, "entries", ""), "moved");
    assert_paid_once(2);
}

static const struct testcluster_fate slow_commit = {.to_ns = 500 * TESTCLUSTER_MS};
static const struct testcluster_fate slow_loss = {
    .to_ns = 500 * TESTCLUSTER_MS, .lost = true, .error = TROUPE_EOUTCOME};

static void the_coordinator_drains_before_a_commit(void **state)
{
    stop_while_locked(0, slow_commit);
}

static void the_coordinator_drains_before_a_rollback(void **state)
{
    stop_while_locked(0, slow_loss);
}

static void a_participant_drains_before_a_commit(void **state)
{
    stop_while_locked(1, slow_commit);
}

static void a_participant_drains_before_a_rollback(void **state)
{
    stop_while_locked(1, slow_loss);
}

static void transactions_go_on_while_nodes_join(void **state)
{
    int paid = 0;
    testcluster_start(&t, 1);
    testcluster_start(&t, 2);
    for (; !is_balanced(&t, 3); paid++) {
        const char *script = "add 1";
        for (int i = 0; i < 8; i++)
            script = TEXT("%s; also x%d (add 1)", script, i);
        assert_reply(run(ann, script), TEXT("%d", 101 + paid));
        testcluster_run(&t, 5);
        assert_in_range(paid, 0, 5000);
    }
    for (int i = 0; i < 8; i++)
        assert_string_equal(balance(0, TEXT("x%d", i)), TEXT("%d", paid));
}

/* ---- the network ---- */

static void transactions_cross_a_cut_link(void **state)
{
    t.nodes[0].drops_to = 1 << 1;
    t.nodes[1].drops_to = 1 << 0;
    testcluster_run(&t, 4500);
    for (uint32_t n = 0; n < 3; n++) {
        assert_reply(call(n, ann, "run", pay(2, bob)), TEXT("%u", 98 - n));
        assert_reply(call(n, bob, "run", pay(1, ann)), TEXT("%u", 101 + n));
    }
    /* bob only reads and is not the last, so his lock needs a Validate. */
    assert_reply(
        transact(STEPS({ann, "run", "add -1"}, {bob, "balance", ""}, {cat, "run", "add 1"})),
        "96 103 101");
    assert_reply(run(ann, TEXT("add 0; also %s (add 500); also %s (add -500)", bob, cat)),
                 refusal_by(cat));
    assert_true(testcluster_until(&t, has_no_locks, 1, 50)); /* the Finish has arrived */
    assert_string_equal(balances(0), "96 103 101");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        ON_NODES(3, the_coordinator_dies_before_the_commit),
        ON_NODES(3, the_coordinator_dies_after_the_commit),
        ON_NODES(3, a_commit_arrives_after_the_participants_have_given_up),
        ON_NODES(3, the_coordinator_is_paused),
        ON_NODES(3, the_outcome_does_not_reach_a_participant),
        ON_NODES(3, a_participant_dies_before_it_agrees),
        ON_NODES(3, a_participant_dies_before_the_commit),
        ON_NODES(3, a_participant_is_replaced_before_the_commit),
        ON_1_AND_3_NODES(the_answer_to_a_commit_is_lost),
        ON_1_AND_3_NODES(a_commit_is_lost_without_notice),
        ON_1_AND_3_NODES(a_doubt_outlasts_an_outage),
        ON_1_AND_3_NODES(an_outage_aborts_a_transaction),
        ON_1_AND_3_NODES(a_locked_row_delays_the_commit),
        ON_1_AND_3_NODES(a_row_that_stays_locked_aborts_the_transaction),
        ON_1_AND_3_NODES(a_failover_loses_the_commit),
        ON_NODES(3, the_coordinator_drains_before_a_commit),
        ON_NODES(3, the_coordinator_drains_before_a_rollback),
        ON_NODES(3, a_participant_drains_before_a_commit),
        ON_NODES(3, a_participant_drains_before_a_rollback),
        ON_NODES(3, transactions_cross_a_cut_link),
        ON_NODES(1, transactions_go_on_while_nodes_join),
        ON_NODES(1, a_witness_keeps_its_reminder),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
