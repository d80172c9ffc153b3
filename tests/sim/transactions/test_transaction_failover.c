/* After the store has lost commits, a transaction is whole or gone, and its loss is reported. */
#include "node/plans/entity/planning.h"
#include "node/runtime/runtime_impl.h"
#include "tests/sim/transactions/wallet_trails.h"

/* Makes a payment from ann to bob that the standby lacks. */
static void pay_on_primary(void)
{
    assert_true(store_memory_keep(t.store));
    assert_int_equal(run(ann, pay(30, bob)).status, TROUPE_OK);
    testcluster_run(&t, 50);
}

static void fail_over(void)
{
    store_memory_fail_over(t.store);
    testcluster_run(&t, 15000);
}

/* Checks the balances through node n, and then in the store. */
static void assert_balances(uint32_t n, const char *expected)
{
    assert_string_equal(balances(n), expected);
    restart_from_store();
    assert_string_equal(balances(0), expected);
}

static uint64_t losses(void)
{
    uint64_t n = 0;
    for (uint32_t i = 0; i < NODES; i++)
        n += is_down(&t, i) ? 0 : stats_of(i).changes_lost;
    return n;
}

static void a_lost_transaction_is_gone_and_reported(void **state)
{
    pay_on_primary();
    fail_over();
    assert_int_equal(losses(), 2);
    assert_string_equal(balances(0), "100 100 100");
    assert_reply(run(ann, pay(1, bob)), "99");
    assert_balances(0, "99 101 100");
}

static void a_transaction_on_the_standby_outlasts_a_lost_commit(void **state)
{
    assert_reply(run(ann, pay(30, bob)), "70");
    assert_true(store_memory_keep(t.store));
    assert_reply(run(bob, "add 1"), "131");
    assert_reply(call(0, ann, "plain", "add 2"), "72");
    fail_over();
    assert_int_equal(losses(), 1);
    testcluster_run(&t, 30000);
    assert_balances(0, "72 130 100");
}

/* The second transaction locks ann and joins the batch of the first, but changes nothing. */
static void a_lost_batch_does_not_revert_an_entity_that_it_only_read(void **state)
{
    assert_true(store_memory_keep(t.store));
    t.save_ns = 20 * TESTCLUSTER_MS;
    begin(0, bob, "add 1");
    testcluster_run(&t, 5);
    begin(0, bob, "add 1");
    assert_reply(transact(STEPS({ann, "run", ""}, {bob, "run", ""})), "100 102");
    assert_int_equal(commits_n, 2);
    fail_over();
    assert_int_equal(losses(), 1);
    assert_balances(0, "100 100 100");
}

static void the_payers_machine_dies(void **state)
{
    pay_on_primary();
    testcluster_crash(&t, 0);
    fail_over();
    assert_int_equal(losses(), 1);
    assert_balances(1, "100 100 100");
}

static void the_lag_is_longer_than_a_minute(void **state)
{
    pay_on_primary();
    testcluster_run(&t, 70000);
    testcluster_crash(&t, 0);
    fail_over();
    assert_balances(1, "100 100 100");
}

static void a_save_notices_a_hidden_failover(void **state)
{
    t.nodes[0].unaware = true;
    pay_on_primary();
    fail_over();
    assert_reply(call(0, bob, "plain", "add 1"), "131");
    testcluster_run(&t, 40000);
    assert_int_equal(losses(), 1);
    restart_from_store();
    assert_string_equal(balances(0), "100 100 100");
}

static void a_later_transaction_does_not_bring_half_back(void **state)
{
    pay_on_primary();
    testcluster_crash(&t, 0);
    store_memory_fail_over(t.store);
    assert_reply(call(2, cat, "run", pay(1, bob)), "99");
    assert_balances(1, "100 101 99");
}

/* ---- messages ---- */

static void pay_with_a_fee_for_cat(void)
{
    assert_reply(run(ann, TEXT("add -30; also %s (add 20); send %s (add 10)", bob, cat)), "70");
}

static void the_message_of_a_lost_transaction_is_gone(void **state)
{
    assert_true(store_memory_keep(t.store));
    pay_with_a_fee_for_cat();
    testcluster_run(&t, 50);
    assert_string_equal(balances(0), "70 120 110");
    fail_over();
    assert_int_equal(losses(), 3);
    assert_string_equal(balances(0), "100 100 100");
    pay_with_a_fee_for_cat();
    testcluster_run(&t, 50);
    assert_balances(0, "70 120 110");
}

static void a_message_after_a_lost_transaction_is_gone(void **state)
{
    pay_on_primary();
    assert_reply(call(0, bob, "plain", TEXT("add -120; send %s (add 120)", cat)), "10");
    testcluster_run(&t, 5000);
    assert_string_equal(balances(0), "70 10 220");
    fail_over();
    assert_balances(0, "100 100 100");
}

static void a_message_is_gone_for_its_sender_too(void **state)
{
    assert_reply(run(ann, pay(30, bob)), "70");
    assert_true(store_memory_keep(t.store));
    assert_reply(run(bob, TEXT("add -120; send %s (add 120)", cat)), "10");
    testcluster_run(&t, 50);
    assert_string_equal(balances(0), "70 10 220");
    fail_over();
    assert_balances(0, "70 130 100");
}

static void a_message_whose_delivery_was_lost_is_sent_again(void **state)
{
    t.fault.op = STORE_TRANSACT;
    t.fault.n = 2;
    t.fault.fate.to_ns = 100 * TESTCLUSTER_MS;
    pay_with_a_fee_for_cat();
    assert_true(store_memory_keep(t.store));
    testcluster_run(&t, 5000);
    assert_string_equal(balances(0), "70 120 110");
    fail_over();
    assert_balances(0, "70 120 110");
}

/* bob pays cat by message. The standby stops after kept_ms, and the primary after failed_ms. */
static void fail_over_during_a_message(uint64_t kept_ms, uint64_t failed_ms, bool cat_notices_late)
{
    assert_reply(run(ann, pay(30, bob)), "70");
    testcluster_run(&t, 50);
    begin_call(0, wallet_call(bob, "plain", TEXT("add -120; send %s (add 120)", cat)));
    testcluster_run(&t, kept_ms);
    assert_true(store_memory_keep(t.store));
    testcluster_run(&t, failed_ms - kept_ms);
    t.nodes[2].unaware = cat_notices_late;
    store_memory_fail_over(t.store);
    testcluster_run(&t, 3000);
    t.nodes[2].unaware = false;
    testcluster_run(&t, 3000);
}

static void assert_paid_once(void **state, unsigned kept_ms, unsigned failed_ms, bool is_late)
{
    fail_over_during_a_message(kept_ms, failed_ms, is_late);
    if (strcmp(balances(0), "70 10 220") != 0)
        fail_msg("kept %u ms, failed %u ms, late %d: %s", kept_ms, failed_ms, is_late, balances(0));
    close_wallets(state);
    open_on_nodes(state);
}

/* The standby has the sender's change after 1 ms, and all of the message after 5 ms. */
static void a_message_on_the_standby_takes_effect_once(void **state)
{
    for (unsigned kept_ms = 1; kept_ms <= 6; kept_ms++) {
        for (unsigned failed_ms = kept_ms; failed_ms < kept_ms + 8; failed_ms++) {
            assert_paid_once(state, kept_ms, failed_ms, false);
            assert_paid_once(state, kept_ms, failed_ms, true);
        }
    }
}

static void a_receipt_outlasts_a_transaction_on_the_new_server(void **state)
{
    t.nodes[1].unaware = true;
    fail_over_during_a_message(4, 50, false);
    assert_reply(run(ann, pay(1, cat)), "69");
    t.nodes[1].unaware = false;
    testcluster_run(&t, 3000);
    assert_balances(0, "69 10 221");
}

static void an_answer_from_before_the_failover_does_not_finish_a_message(void **state)
{
    assert_reply(run(ann, pay(30, bob)), "70");
    t.answer_ns = 1500 * TESTCLUSTER_MS;
    begin(1, bob, TEXT("add -120; send %s (add 120)", cat));
    testcluster_run(&t, 1);
    assert_true(store_memory_keep(t.store));
    testcluster_run(&t, 20);
    t.answer_ns = 0;
    t.nodes[2].unaware = true;
    fail_over();
    assert_balances(0, "70 10 220");
}

static void a_refusal_by_another_entity_does_not_lose_a_message(void **state)
{
    for (uint64_t failed_ms = 1; failed_ms < 8; failed_ms++) {
        assert_reply(run(ann, pay(30, bob)), "70");
        testcluster_run(&t, 50);
        begin(1, bob, TEXT("add -120; send %s (add 120); send %s (refuse)", cat, ann));
        testcluster_run(&t, 1);
        assert_true(store_memory_keep(t.store));
        testcluster_run(&t, failed_ms);
        fail_over();
        assert_string_equal(balances(0), "70 10 220");
        close_wallets(state);
        open_on_nodes(state);
    }
}

static uint32_t receipts_of(const char *name)
{
    const struct troupe_bytes id = troupe_bytes_of(name);
    const struct table *table =
        &t.nodes[0].rt->entities.partitions[entity_partition_id("wallet", name)];
    return entity__plans(table_find(table, name_hash(troupe_bytes_of("wallet"), id), 0, id))
        ->receipts_n;
}

static void receipts_do_not_pile_up(void **state)
{
    for (int i = 0; i < 20; i++) {
        const char *payer = TEXT("payer%d", i);
        assert_reply(run(payer, TEXT("add 1; also %s (add 1); send %s (add 1)", bob, ann)), "1");
        testcluster_run(&t, 20);
        assert_reply(run(ann, TEXT("add 1; also %s (add -1000)", cat)), refusal_by(cat));
    }
    assert_string_equal(balances(0), "120 120 100");
    assert_int_equal(receipts_of(ann), 1);
}

static void more_senders_than_receipts_are_served(void **state)
{
    enum { BATCH = 250, PAYERS = 6 * BATCH };
    struct rpc_call *calls = arena_calloc(&arena, PAYERS, sizeof *calls);
    for (int i = 0; i < PAYERS; i++)
        calls[i] = wallet_call(TEXT("payer%d", i), "plain", TEXT("send %s (add 1)", ann));
    for (int i = 0; i < PAYERS; i += BATCH)
        testcluster_begin(&t, 0, calls + i, BATCH, CALL_MS);
    testcluster_run(&t, 5000);
    assert_string_equal(balance(0, ann), TEXT("%d", 100 + PAYERS));
}

/* ---- the payee leaves its node's memory ---- */

static void the_payee_is_loaded_again(void **state)
{
    pay_on_primary();
    assert_int_equal(call(0, bob, "plain", "crash").status, TROUPE_INTERNAL);
    assert_reply(call(0, bob, "plain", "add 1"), "131");
    fail_over();
    assert_balances(0, "100 100 100");
}

static void the_payee_is_handed_off_by_a_node_that_has_not_noticed(void **state)
{
    pay_on_primary();
    t.nodes[1].unaware = true;
    testcluster_run(&t, 70000);
    fail_over();
    testcluster_stop(&t, 1);
    assert_true(testcluster_until(&t, is_down, 1, 20000));
    assert_balances(0, "100 100 100");
}

static void the_trail_has_a_later_change(void **state)
{
    t.tune = give_trail;
    start_wallets(NODES);
    pay_on_primary();
    for (int i = 1; i <= 10; i++) /* enough request ids for a logged record */
        assert_reply(call(0, bob, "plain", "add 1"), TEXT("%d", 130 + i));
    store_memory_fail_over(t.store);
    kill_process(1);
    testcluster_run(&t, 15000);
    assert_balances(0, "100 100 100");
}

/* ---- entities that a transaction creates or deletes ---- */

static void a_created_entity_is_gone(void **state)
{
    assert_true(store_memory_keep(t.store));
    assert_reply(run(ann, pay(30, "new")), "70");
    fail_over();
    assert_string_equal(balance(0, "new"), "0");
    assert_balances(0, "100 100 100");
}

static void close_account(void)
{
    assert_reply(run(ann, TEXT("add 100; also %s (delete)", bob)), "200");
    assert_string_equal(balance(0, bob), "0");
}

static void a_deleted_entity_comes_back(void **state)
{
    assert_true(store_memory_keep(t.store));
    close_account();
    assert_reply(call(0, bob, "plain", "add 1"), "1");
    fail_over();
    assert_balances(0, "100 100 100");
}

static void done_sweeping(struct store_request *request)
{
}

static void sweep(const char *id)
{
    const struct store_key key = {.partition_id = entity_partition_id("wallet", id),
                                  .kind = troupe_bytes_of("wallet"),
                                  .id = troupe_bytes_of(id)};
    struct store_request r = {.op = STORE_SWEEP, .arena = &arena, .done = done_sweeping};
    r.u.sweep = (struct store_sweep){.keys = &key, .keys_n = 1};
    store_submit(t.store, &r);
    store_memory_poll(t.store, SIZE_MAX);
    assert_int_equal(r.u.sweep.removed_n, 1);
}

static void a_swept_tombstone_is_no_loss(void **state)
{
    close_account();
    assert_reply(
        transact(STEPS({"empty", "plain", ""}, {ann, "run", "add 1"}, {cat, "run", "add 1"})),
        "0 201 101");
    testcluster_run(&t, 1000);
    sweep(bob);     /* was loaded as a tombstone */
    sweep("empty"); /* has saved a tombstone, with the transaction's request id */
    assert_reply(run(bob, "add 5"), "5");
    assert_reply(run("empty", "add 6"), "6");
    assert_int_equal(losses(), 0);
}

static void a_participant_with_a_swept_tombstone_needs_no_second_commit(void **state)
{
    close_account();
    testcluster_run(&t, 1000);
    sweep(bob);
    commits_n = 0;
    assert_reply(run(ann, pay(5, bob)), "195");
    assert_int_equal(commits_n, 1);
}

/* ---- commits that meet the failover ---- */

/* The participant gives up on the old server. Its node then overwrites the row on the new one. */
static void a_late_commit_does_not_succeed_on_the_new_server(void **state)
{
    assert_true(store_memory_keep(t.store));
    t.fault.op = STORE_TRANSACT;
    t.fault.n = 1;
    t.fault.fate = (struct testcluster_fate){.to_ns = 2000 * TESTCLUSTER_MS};
    struct testcluster_peer *payment = begin(0, ann, pay(30, bob));
    testcluster_run(&t, 1995);
    assert_true(has_no_locks(&t, 1));
    store_memory_fail_over(t.store);
    struct result late = finish(payment);
    testcluster_run(&t, 15000);
    assert_balances(0, "100 100 100");
    assert_fails(late, TROUPE_UNAVAILABLE, "not executed");
}

/* A doubt is resolved by writing a participant's earlier state, which has the lost payment. */
static void resolving_a_doubt_does_not_bring_half_back(void **state)
{
    pay_on_primary();
    t.fault.op = STORE_TRANSACT;
    t.fault.n = 1;
    t.fault.fate =
        (struct testcluster_fate){.to_ns = 100 * TESTCLUSTER_MS, .orphan_ns = TESTCLUSTER_NEVER};
    begin(0, ann, pay(1, bob));
    testcluster_run(&t, 50);
    testcluster_crash(&t, 0);
    fail_over();
    assert_balances(1, "100 100 100");
}

/* bob's node has noticed the failover when it hears that the old server has committed. */
static void a_finish_from_an_older_timeline_is_a_doubt(void **state)
{
    for (int is_kept = 0; is_kept < 2; is_kept++) {
        assert_true(store_memory_keep(t.store));
        t.fault.op = STORE_TRANSACT;
        t.fault.n = 1;
        t.fault.fate = (struct testcluster_fate){.back_ns = TESTCLUSTER_NEVER};
        t.nodes[0].unaware = true;
        begin(0, ann, pay(30, bob));
        testcluster_run(&t, 50);
        assert_true(!is_kept || store_memory_keep(t.store));
        store_memory_fail_over(t.store);
        assert_true(testcluster_until(&t, serves_not, 1, 1500));
        assert_true(testcluster_until(&t, serves, 1, 100));
        assert_true(has_locks(&t, 1));
        testcluster_release(&t);
        assert_true(testcluster_until(&t, has_no_locks, 1, 100));
        assert_string_equal(balance(1, bob), is_kept ? "130" : "100");
        t.nodes[0].unaware = false;
        testcluster_run(&t, 3000);
        assert_balances(0, is_kept ? "70 130 100" : "100 100 100");
        close_wallets(state);
        open_on_nodes(state);
    }
}

static void a_participant_on_the_old_server_takes_no_part(void **state)
{
    assert_true(store_memory_keep(t.store));
    testcluster_depose(&t);
    t.nodes[1].misled = UINT64_MAX;
    testcluster_run(&t, 1500);
    struct testcluster_peer *payment = begin(0, ann, pay(30, bob));
    testcluster_run(&t, 500);
    assert_int_equal(commits_n, 0);
    t.nodes[1].misled = 0;
    assert_reply(finish(payment), "70");
    assert_balances(0, "70 130 100");
}

static void keep_before_the_first_renewal(struct testcluster *tc, uint32_t n,
                                          const struct store_request *request,
                                          struct testcluster_fate *fate)
{
    if (n != 2 || request->op != STORE_RENEW)
        return;
    assert_true(store_memory_keep(tc->store));
    tc->on_store = NULL;
}

/* The standby has the node's registration, but not the list of its kinds. */
static void a_row_without_kinds_stops_no_transaction(void **state)
{
    start_wallets(2);
    t.on_store = keep_before_the_first_renewal;
    testcluster_start(&t, 2);
    testcluster_run(&t, 2000);
    assert_null(t.on_store);
    fail_over();
    find_wallet(cat, "new", 0);
    assert_reply(run(cat, pay(0, bob)), "0");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        ON_1_AND_3_NODES(a_lost_transaction_is_gone_and_reported),
        ON_1_AND_3_NODES(a_transaction_on_the_standby_outlasts_a_lost_commit),
        ON_NODES(1, a_lost_batch_does_not_revert_an_entity_that_it_only_read),
        ON_NODES(3, the_payers_machine_dies),
        ON_NODES(3, the_lag_is_longer_than_a_minute),
        ON_NODES(1, a_save_notices_a_hidden_failover),
        ON_NODES(3, a_later_transaction_does_not_bring_half_back),
        ON_1_AND_3_NODES(the_message_of_a_lost_transaction_is_gone),
        ON_1_AND_3_NODES(a_message_after_a_lost_transaction_is_gone),
        ON_1_AND_3_NODES(a_message_is_gone_for_its_sender_too),
        ON_1_AND_3_NODES(a_message_whose_delivery_was_lost_is_sent_again),
        ON_1_AND_3_NODES(a_message_on_the_standby_takes_effect_once),
        ON_NODES(3, a_receipt_outlasts_a_transaction_on_the_new_server),
        ON_NODES(3, an_answer_from_before_the_failover_does_not_finish_a_message),
        ON_NODES(3, a_refusal_by_another_entity_does_not_lose_a_message),
        ON_NODES(1, more_senders_than_receipts_are_served),
        ON_1_AND_3_NODES(receipts_do_not_pile_up),
        ON_1_AND_3_NODES(the_payee_is_loaded_again),
        ON_NODES(3, the_payee_is_handed_off_by_a_node_that_has_not_noticed),
        WALLETS(a_row_without_kinds_stops_no_transaction),
        WALLETS(the_trail_has_a_later_change),
        ON_1_AND_3_NODES(a_created_entity_is_gone),
        ON_1_AND_3_NODES(a_deleted_entity_comes_back),
        ON_1_AND_3_NODES(a_swept_tombstone_is_no_loss),
        ON_NODES(3, a_participant_with_a_swept_tombstone_needs_no_second_commit),
        ON_NODES(3, a_late_commit_does_not_succeed_on_the_new_server),
        ON_NODES(3, resolving_a_doubt_does_not_bring_half_back),
        ON_NODES(3, a_finish_from_an_older_timeline_is_a_doubt),
        ON_NODES(3, a_participant_on_the_old_server_takes_no_part),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
