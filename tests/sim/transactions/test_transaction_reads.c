/* Transactions that read: they see one moment, cost no commit, and honor the ack level. */
#include "node/runtime/runtime_impl.h"
#include "sdk/testkit/cluster/impl.h"
#include "tests/sim/transactions/wallet_scenarios.h"

static struct rpc_call read_all(void)
{
    return STEPS({ann, "balance", ""}, {bob, "balance", ""}, {cat, "balance", ""});
}

static void reading_costs_no_commit(void **state)
{
    assert_reply(transact(read_all()), "100 100 100");
    testcluster_run(&t, 31000);
    assert_int_equal(commits_n + saves_n, 0);
}

/* Each payment keeps ann == cat, and the sum constant. */
static void a_read_sees_one_moment(void **state)
{
    for (int i = 0; i < 12; i++) {
        struct testcluster_peer *payment =
            begin(0, bob, TEXT("add -2; also %s (add 1); also %s (add 1)", ann, cat));
        testcluster_run(&t, (uint64_t)i % 6);
        const char *seen = reply_of(transact(read_all()));
        if (strcmp(seen, TEXT("%d %d %d", 100 + i, 100 - 2 * i, 100 + i)) != 0)
            assert_string_equal(seen, TEXT("%d %d %d", 101 + i, 98 - 2 * i, 101 + i));
        assert_int_equal(finish(payment).status, TROUPE_OK);
    }
}

static void a_read_does_not_see_a_change_that_is_rolled_back(void **state)
{
    testcluster_lock(&t, bob);
    struct testcluster_peer *payment = begin(0, ann, pay(10, bob));
    testcluster_run(&t, 300);
    assert_reply(transact(read_all()), "100 100 100");
    assert_int_equal(finish(payment).status, TROUPE_UNAVAILABLE);
}

/* bob's node restarts while the transaction waits for ann, and so loses bob's lock. */
static void a_read_whose_lock_is_lost_runs_again(void **state)
{
    char first[ID_BYTES];
    find_wallet(first, "first", 0);
    t.fault.op = STORE_TRANSACT;
    t.fault.n = 1;
    t.fault.fate.back_ns = 800 * TESTCLUSTER_MS;
    struct testcluster_peer *slow = begin(0, ann, "add 1");
    testcluster_run(&t, 10);
    struct testcluster_peer *read =
        begin_call(0, STEPS({first, "balance", ""}, {bob, "balance", ""}, {ann, "balance", ""}));
    testcluster_run(&t, 10);
    assert_true(has_locks(&t, 1));
    testcluster_crash(&t, 1);
    t.nodes[1].believes = STORE_FATE_BURIED;
    start_node(1);
    assert_reply(call(1, bob, "run", "add 5"), "105");
    assert_null(testcluster_answered(slow));
    assert_reply(finish(slow), "101");
    assert_reply(finish_steps(read), "0 105 101");
}

static void unsaved_changes_are_read_from_memory(void **state)
{
    assert_reply(call(0, bob, "plain", "add 1"), "101");
    struct result r = transact(read_all());
    assert_reply(r, "100 101 100");
    assert_int_equal(r.ack, TROUPE_ACK_MEMORY);
    assert_int_equal(saves_n, 0);
}

static void a_durable_read_saves_what_it_has_seen(void **state)
{
    struct rpc_call whole = read_all();
    whole.ack = TROUPE_ACK_DURABLE;
    assert_reply(call(0, bob, "plain", "add 1"), "101");
    struct result r = transact(whole);
    assert_reply(r, "100 101 100");
    assert_int_equal(r.ack, TROUPE_ACK_DURABLE);
    restart_from_store();
    assert_string_equal(balances(0), "100 101 100");
}

static void a_commit_saves_what_it_has_read(void **state)
{
    assert_reply(call(0, bob, "plain", "add 1"), "101");
    assert_reply(transact(STEPS({ann, "run", "add 1"}, {bob, "balance", ""})), "101 101");
    restart_from_store();
    assert_string_equal(balances(0), "101 101 100");
}

static void a_repeated_read_is_fresh(void **state)
{
    struct rpc_call whole = read_all();
    assert_reply(transact(whole), "100 100 100");
    assert_reply(run(bob, "add 1"), "101");
    assert_reply(transact(whole), "100 101 100");
}

/* Runs the transaction for a caller whom the ACL allows only to read in its second call. */
static struct result transact_restricted(struct rpc_call whole)
{
    const struct rpc_request rpc = {
        .timeout_ms = CALL_MS, .client = t.client, .calls = &whole, .calls_n = 1};
    struct testcluster_peer *p = testcluster__peer_new(&t, &rpc);
    p->is_client = true;
    p->in = 0;
    p->request.calls[0].must_read = 1U << 1;
    testcluster__step(&t, 0,
                      &(struct runtime_event){.type = RUNTIME_REQUEST, .u.request = &p->request});
    return finish_steps(p);
}

static void a_caller_who_may_only_read_cannot_write(void **state)
{
    assert_fails(transact_restricted(STEPS({ann, "run", "add 1"}, {bob, "plain", "add 1"})),
                 TROUPE_PERMISSION_DENIED, TEXT("wallet/%s refused", bob));
    assert_fails(transact_restricted(STEPS({ann, "run", "add 1"}, {bob, "balance", "publish hi"})),
                 TROUPE_PERMISSION_DENIED, "the method publishes");
    assert_reply(transact_restricted(STEPS({ann, "run", "add 1"}, {bob, "balance", ""})),
                 "101 100");
}

static void a_caller_who_may_only_read_stores_no_refusal(void **state)
{
    struct rpc_call whole = STEPS({ann, "balance", ""}, {bob, "plain", "add 1"});
    t.client = 5;
    assert_int_equal(transact_restricted(whole).status, TROUPE_PERMISSION_DENIED);
    assert_reply(transact(whole), "100 101");
}

static void a_restricted_transaction_runs_on_other_nodes(void **state)
{
    assert_reply(transact_restricted(STEPS({bob, "run", "add 1"}, {cat, "balance", ""})),
                 "101 100");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        ON_1_AND_3_NODES(reading_costs_no_commit),
        ON_1_AND_3_NODES(a_read_sees_one_moment),
        ON_NODES(3, a_restricted_transaction_runs_on_other_nodes),
        ON_NODES(1, a_caller_who_may_only_read_stores_no_refusal),
        ON_1_AND_3_NODES(a_read_does_not_see_a_change_that_is_rolled_back),
        ON_1_AND_3_NODES(unsaved_changes_are_read_from_memory),
        ON_1_AND_3_NODES(a_durable_read_saves_what_it_has_seen),
        ON_1_AND_3_NODES(a_commit_saves_what_it_has_read),
        ON_1_AND_3_NODES(a_repeated_read_is_fresh),
        ON_1_AND_3_NODES(a_caller_who_may_only_read_cannot_write),
        ON_NODES(2, a_read_whose_lock_is_lost_runs_again),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
