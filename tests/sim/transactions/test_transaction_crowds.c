/* Many wallets that each pay bob at the same moment, which takes far longer than one attempt may.
 */
#include "tests/sim/transactions/wallet_scenarios.h"

enum { CROWD = 600, SAVE_MS = 200, REMOTE_SAVE_MS = 15 };
enum { IDLE_MS = 10000 }; /* of a wallet without a state; it passes while the crowd waits */

static struct testcluster_peer *crowd[CROWD];

static const char *member(size_t i)
{
    return TEXT("fan%zu", i);
}

static struct rpc_call adds_bob(size_t i)
{
    return wallet_call(member(i), "run", TEXT("add 1; also %s (add 1)", bob));
}

static struct rpc_call lists_bob(size_t i)
{
    return STEPS({member(i), "run", "add 1"}, {bob, "run", "add 1"});
}

/* On one node, 64 transactions share a commit. From other nodes, each needs its own. */
static void begin_crowd(struct rpc_call (*make)(size_t i), uint32_t timeout_ms)
{
    for (size_t i = 0; i < CROWD; i++)
        assert_string_equal(balance(0, member(i)), "0");
    testcluster_run(&t, IDLE_MS - 1000);
    t.save_ns = (is_down(&t, 1) ? SAVE_MS : REMOTE_SAVE_MS) * TESTCLUSTER_MS;
    for (size_t i = 0; i < CROWD; i++) {
        struct rpc_call one = make(i);
        crowd[i] = testcluster_begin(&t, 0, &one, 1, timeout_ms);
    }
}

/* Checks that each payment is stored in both wallets or in none, as its answer says. Returns how
 * many have succeeded. */
static size_t finish_crowd(void)
{
    struct result results[CROWD];
    size_t succeeded_n = 0, applied_n = 0;
    for (size_t i = 0; i < CROWD; i++)
        results[i] = finish(crowd[i]);
    testcluster_run(&t, 1500);
    for (uint32_t n = 0; n < 3; n++)
        assert_true(is_down(&t, n) || !has_locks(&t, n));
    t.save_ns = TESTCLUSTER_MS;
    restart_from_store();
    for (size_t i = 0; i < CROWD; i++) {
        bool is_applied = strcmp(balance(0, member(i)), "1") == 0;
        if (results[i].status == TROUPE_OK)
            assert_true(is_applied);
        else if (is_applied)
            assert_non_null(strstr(results[i].text, "same request id"));
        succeeded_n += results[i].status == TROUPE_OK;
        applied_n += is_applied;
    }
    assert_string_equal(balance(0, bob), TEXT("%zu", 100 + applied_n));
    return succeeded_n;
}

static void assert_all_pass_at_once(struct rpc_call (*make)(size_t i))
{
    uint64_t ms = 0;
    begin_crowd(make, CALL_MS);
    for (size_t i = 0; i < CROWD; i++) {
        for (; testcluster_answered(crowd[i]) == NULL; ms += 10) {
            testcluster_run(&t, 10);
            assert_in_range(stats_of(0).transactions.lock_ms, 0, 1000);
        }
    }
    assert_in_range(ms, 1500, CROWD * (REMOTE_SAVE_MS + 5));
    for (uint32_t n = 0; n < 3 && !is_down(&t, n); n++)
        assert_int_equal(stats_of(n).transactions.conflicts + stats_of(n).transactions.aborted, 0);
    assert_int_equal(finish_crowd(), CROWD);
}

static void a_crowd_passes_without_a_restart(void **state)
{
    assert_all_pass_at_once(adds_bob);
}

static void a_crowd_of_clients_transactions_passes_without_a_restart(void **state)
{
    assert_all_pass_at_once(lists_bob);
}

static void callers_that_give_up_leave_the_line(void **state)
{
    begin_crowd(adds_bob, 1200);
    assert_in_range(finish_crowd(), 30, CROWD - 100);
}

static void a_call_does_not_wait_for_the_line(void **state)
{
    begin_crowd(adds_bob, CALL_MS);
    testcluster_run(&t, 100);
    uint64_t began_ns = t.now.mono_ns;
    assert_string_equal(balance(0, member(CROWD - 1)), "1");
    assert_in_range(t.now.mono_ns - began_ns, 0, 1000 * TESTCLUSTER_MS);
    assert_int_equal(finish_crowd(), CROWD);
}

static void a_timer_does_not_wait_for_the_line(void **state)
{
    begin_crowd(adds_bob, CALL_MS);
    testcluster_run(&t, 50);
    struct testcluster_peer *last = begin(0, ann, TEXT("timer 300 (add 0); also %s (add 0)", bob));
    testcluster_run(&t, 1200);
    assert_non_null(testcluster_answered(last));
    assert_null(testcluster_answered(crowd[CROWD - 1]));
    assert_reply(finish(last), "100");
    assert_int_equal(finish_crowd(), CROWD);
}

/* bob is locked, and waits for a wallet whose transaction waits in bob's line. */
static void a_line_is_not_part_of_a_deadlock(void **state)
{
    begin_crowd(adds_bob, CALL_MS);
    testcluster_run(&t, 100);
    assert_int_equal(run(bob, TEXT("also %s (add 0)", member(CROWD - 1))).status, TROUPE_OK);
    assert_int_equal(finish_crowd(), CROWD);
}

static void a_crash_undoes_the_transactions_in_line(void **state)
{
    begin_crowd(adds_bob, CALL_MS);
    testcluster_run(&t, 1200);
    t.save_ns = TESTCLUSTER_MS;
    restart_from_store();
    size_t applied_n = 0;
    for (size_t i = 0; i < CROWD; i++)
        applied_n += strcmp(balance(0, member(i)), "1") == 0;
    assert_in_range(applied_n, 1, CROWD - 1);
    assert_string_equal(balance(0, bob), TEXT("%zu", 100 + applied_n));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        ON_1_AND_3_NODES(a_crowd_passes_without_a_restart),
        ON_1_AND_3_NODES(a_crowd_of_clients_transactions_passes_without_a_restart),
        ON_1_AND_3_NODES(callers_that_give_up_leave_the_line),
        ON_1_AND_3_NODES(a_call_does_not_wait_for_the_line),
        ON_1_AND_3_NODES(a_timer_does_not_wait_for_the_line),
        ON_1_AND_3_NODES(a_line_is_not_part_of_a_deadlock),
        ON_1_AND_3_NODES(a_crash_undoes_the_transactions_in_line),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
