/* The trail keeps what was acknowledged before a transaction, and never gets its
 * undecided change. */
#include "tests/sim/transactions/wallet_trails.h"

/* Begins a payment whose commit is refused for 1 s, and so keeps ann and bob locked. */
static struct testcluster_peer *begin_stuck(void)
{
    testcluster_lock(&t, cat);
    return begin(0, ann, TEXT("log x; add -10; also %s (log x; add 5); also %s (add 5)", bob, cat));
}

static void kill_all(void)
{
    testcluster_lock(&t, NULL);
    for (uint32_t n = 0; n < NODES; n++)
        kill_process(n);
    restart_from_store();
}

static void start_with_trails(void)
{
    t.tune = give_trail;
    start_wallets(NODES);
    assert_reply(call(0, ann, "plain", "log 1; add 1"), "101");
    assert_reply(call(0, bob, "plain", "log 1; add 1"), "101");
}

static void the_trail_has_the_state_from_before_the_lock(void **state)
{
    start_with_trails();
    begin_stuck();
    testcluster_run(&t, 300);
    kill_all();
    assert_string_equal(balances(0), "101 101 100");
    assert_reply(call(0, bob, "entries", ""), "1");
}

static void the_trail_has_a_change_of_the_same_turn(void **state)
{
    start_with_trails();
    struct rpc_call calls[] = {wallet_call(ann, "plain", "add 1"),
                               wallet_call(ann, "run", pay(10, bob))};
    testcluster_begin(&t, 0, calls, 2, CALL_MS);
    kill_all();
    assert_string_equal(balances(0), "102 101 100");
}

static void the_trail_goes_on_after_a_rollback(void **state)
{
    start_with_trails();
    assert_int_equal(finish(begin_stuck()).status, TROUPE_UNAVAILABLE);
    assert_reply(call(0, bob, "plain", "log 2; add 1"), "102");
    kill_all();
    assert_string_equal(balances(0), "101 102 100");
    assert_reply(call(0, bob, "entries", ""), "12");
}

static void the_trail_does_not_undo_a_commit(void **state)
{
    start_with_trails();
    t.save_ns = 500 * TESTCLUSTER_MS;
    begin(0, ann, TEXT("add -10; also %s (log 2; add 10)", bob));
    testcluster_run(&t, 300);
    t.save_ns = 0;
    kill_all();
    assert_string_equal(balances(0), "91 111 100");
    assert_reply(call(0, bob, "entries", ""), "12");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        WALLETS(the_trail_has_the_state_from_before_the_lock),
        WALLETS(the_trail_has_a_change_of_the_same_turn),
        WALLETS(the_trail_goes_on_after_a_rollback),
        WALLETS(the_trail_does_not_undo_a_commit),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
