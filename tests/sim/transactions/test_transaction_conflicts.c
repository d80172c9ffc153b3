/* Transactions that want the same entities: no deadlock, and nobody starves. */
#include "tests/sim/transactions/wallet_scenarios.h"

enum { ROUNDS = 10, CLIENTS = 8 };

static const char *const wallets[] = {ann, bob, cat};

/* Begins a transaction on the node of the i-th wallet. */
static struct testcluster_peer *begin_at(uint32_t i, const char *script)
{
    return begin(is_down(&t, i) ? 0 : i, wallets[i], script);
}

static void finish_all(struct testcluster_peer **calls, size_t n)
{
    for (size_t i = 0; i < n; i++) {
        struct result r = finish(calls[i]);
        if (r.status != TROUPE_OK)
            fail_msg("call %zu: %s", i, reply_of(r));
    }
}

static void opposite_orders_do_not_deadlock(void **state)
{
    uint64_t began_ns = t.now.mono_ns;
    struct testcluster_peer *calls[] = {begin_at(0, pay(1, bob)), begin_at(1, pay(10, ann))};
    finish_all(calls, 2);
    assert_in_range(t.now.mono_ns - began_ns, 0, 50 * TESTCLUSTER_MS);
    assert_string_equal(balances(0), "109 91 100");
}

/* The older transaction waits for cat's commit before it asks for bob. */
static void let_the_younger_give_way(void (*meanwhile)(void))
{
    t.fault.op = STORE_TRANSACT;
    t.fault.n = 1;
    t.fault.fate.back_ns = 50 * TESTCLUSTER_MS;
    struct testcluster_peer *slow = begin_at(2, "add 1");
    testcluster_run(&t, 10);
    struct testcluster_peer *older =
        begin_at(0, TEXT("log old; also %s (also %s (log old))", cat, bob));
    testcluster_run(&t, 10);
    struct testcluster_peer *younger = begin_at(1, TEXT("log young; also %s (log young)", ann));
    if (meanwhile != NULL) {
        testcluster_run(&t, 2);
        meanwhile();
    }
    finish_all((struct testcluster_peer *[]){slow, older, younger}, 3);
    assert_reply(call(0, bob, "entries", ""), "oldyoung");
}

static void the_younger_transaction_gives_way(void **state)
{
    let_the_younger_give_way(NULL);
}

static void step_the_clocks(void)
{
    t.now.wall_ms += 2000;
}

static void a_step_of_the_clock_does_not_count_as_waiting(void **state)
{
    let_the_younger_give_way(step_the_clocks);
}

/* Sends bob's node a transaction from a node whose clock is ahead. */
static void meet_a_faster_clock(void)
{
    char dan[ID_BYTES], eve[ID_BYTES];
    find_wallet(dan, "dan", 2);
    find_wallet(eve, "eve", 1);
    t.nodes[2].wall_offset_ms = 2000;
    assert_int_equal(finish(begin(2, dan, TEXT("also %s (add 1)", eve))).status, TROUPE_OK);
}

static void meeting_a_faster_clock_does_not_count_as_waiting(void **state)
{
    let_the_younger_give_way(meet_a_faster_clock);
}

static void a_cycle_of_three_does_not_deadlock(void **state)
{
    struct testcluster_peer *calls[3 * ROUNDS];
    for (uint32_t i = 0; i < 3 * ROUNDS; i++)
        calls[i] = begin_at(i % 3, pay((int)(i % 3) + 1, wallets[(i + 1) % 3]));
    finish_all(calls, 3 * ROUNDS);
    assert_string_equal(balances(0), "120 90 90");
}

static void nested_calls_in_all_orders_do_not_deadlock(void **state)
{
    struct testcluster_peer *calls[6];
    for (uint32_t i = 0; i < 6; i++) {
        uint32_t first = i % 3, step = 1 + i / 3;
        calls[i] =
            begin_at(first, TEXT("add 1; also %s (add 1; also %s (add 1))",
                                 wallets[(first + step) % 3], wallets[(first + 2 * step) % 3]));
    }
    finish_all(calls, 6);
    assert_string_equal(balances(0), "106 106 106");
}

/* Keeps ann busy until the call is answered. Returns how many ms that took. */
static uint64_t wait_under_load(struct testcluster_peer *(*begin_other)(void), const char *reply)
{
    struct testcluster_peer *load[CLIENTS], *call = NULL;
    uint64_t ms = 0;
    t.save_ns = 3 * TESTCLUSTER_MS;
    for (size_t i = 0; i < CLIENTS; i++)
        load[i] = begin(0, ann, TEXT("also %s (add 1)", cat));
    for (; call == NULL || testcluster_answered(call) == NULL; ms++) {
        testcluster_run(&t, 1);
        if (ms == 20)
            call = begin_other();
        for (size_t i = 0; i < CLIENTS; i++) {
            if (testcluster_answered(load[i]) == NULL)
                continue;
            finish_all(&load[i], 1);
            load[i] = begin(0, ann, TEXT("also %s (add 1)", cat));
        }
    }
    assert_reply(finish(call), reply);
    finish_all(load, CLIENTS);
    return ms - 20;
}

static struct testcluster_peer *begin_read(void)
{
    return begin_as(0, 0, ann, "balance", "");
}

static struct testcluster_peer *begin_entries(void)
{
    return begin_as(0, 0, ann, "entries", "");
}

static struct testcluster_peer *begin_rival(void)
{
    return begin_at(1, TEXT("also %s (add 0); also %s (add 0)", cat, ann));
}

static void a_hot_entity_serves_others(void **state)
{
    assert_reply(run(ann, "log 1"), "100");
    assert_in_range(wait_under_load(begin_read, "100"), 0, 100);
    assert_in_range(wait_under_load(begin_entries, "1"), 0, 100);
    assert_in_range(wait_under_load(begin_rival, "100"), 0, 200);
}

static void a_timer_waits_for_the_lock(void **state)
{
    assert_reply(call(0, bob, "plain", "timer 100 (add 1)"), "100");
    testcluster_lock(&t, bob);
    assert_fails(run(ann, pay(10, bob)), TROUPE_UNAVAILABLE, "not executed");
    testcluster_run(&t, 10);
    assert_string_equal(balances(0), "100 101 100");
}

static void a_participant_that_stays_locked_aborts_the_transaction(void **state)
{
    t.fault.op = STORE_TRANSACT;
    t.fault.n = 1;
    t.fault.fate.back_ns = 1500 * TESTCLUSTER_MS;
    struct testcluster_peer *slow = begin_at(1, "add 1");
    testcluster_run(&t, 10);
    uint64_t began_ns = t.now.mono_ns;
    assert_fails(run(ann, pay(10, bob)), TROUPE_ABORTED, TEXT("wallet/%s did not agree", bob));
    /* A participant on another node gives up 20 ms early, so that its answer arrives in time. */
    assert_in_range(t.now.mono_ns - began_ns, 980 * TESTCLUSTER_MS, 1010 * TESTCLUSTER_MS);
    assert_reply(finish(slow), "101");
    assert_string_equal(balances(0), "100 101 100");
}

/* Both transactions are older than 1 s when they first meet. */
static void the_time_without_a_participant_does_not_count_as_waiting(void **state)
{
    t.nodes[0].refuses = t.nodes[1].refuses = TROUPE_UNAVAILABLE;
    struct testcluster_peer *calls[] = {begin_at(0, pay(1, bob)), begin_at(1, pay(10, ann))};
    testcluster_run(&t, 1500);
    t.nodes[0].refuses = t.nodes[1].refuses = TROUPE_OK;
    finish_all(calls, 2);
    assert_string_equal(balances(0), "109 91 100");
}

/* bob is still locked for the first attempt, whose coordinator has died. The older transaction
 * waits for that lock and not for the retry, so the retry must not give way at once. */
static void a_retry_is_not_taken_for_its_first_attempt(void **state)
{
    char dan[ID_BYTES];
    find_wallet(dan, "dan", 0);
    const char *script = TEXT("also %s (add 1); also %s (add 1)", bob, dan);
    uint64_t id = ++last_sequence;
    t.fault.op = STORE_TRANSACT;
    t.fault.n = 1;
    t.fault.fate = (struct testcluster_fate){.to_ns = NS_PER_S, .orphan_ns = TESTCLUSTER_NEVER};
    begin_as(id, 0, ann, "run", script);
    testcluster_run(&t, 10);
    testcluster_crash(&t, 0);
    assert_true(store_memory_evict(t.store, t.nodes[0].name));
    testcluster_run(&t, 1000); /* the lock has 0.4 s left */
    assert_true(owned(1) == 256 && has_locks(&t, 1));
    struct testcluster_peer *older = begin(1, dan, TEXT("also %s (add 10)", bob));
    testcluster_run(&t, 10);
    struct testcluster_peer *retry = begin_as(id, 1, ann, "run", script);
    testcluster_run(&t, 100);
    assert_in_range(stats_of(1).transactions.conflicts, 1, 10);
    finish_all((struct testcluster_peer *[]){older, retry}, 2);
    assert_string_equal(balance(1, bob), "111");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        ON_1_AND_3_NODES(opposite_orders_do_not_deadlock),
        ON_NODES(3, the_time_without_a_participant_does_not_count_as_waiting),
        ON_1_AND_3_NODES(a_cycle_of_three_does_not_deadlock),
        ON_NODES(2, a_cycle_of_three_does_not_deadlock),
        ON_1_AND_3_NODES(nested_calls_in_all_orders_do_not_deadlock),
        ON_1_AND_3_NODES(a_hot_entity_serves_others),
        ON_1_AND_3_NODES(a_timer_waits_for_the_lock),
        ON_1_AND_3_NODES(a_participant_that_stays_locked_aborts_the_transaction),
        ON_1_AND_3_NODES(the_younger_transaction_gives_way),
        ON_NODES(1, a_step_of_the_clock_does_not_count_as_waiting),
        ON_NODES(3, meeting_a_faster_clock_does_not_count_as_waiting),
        ON_NODES(2, a_retry_is_not_taken_for_its_first_attempt),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
