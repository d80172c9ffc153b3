/* A transaction that reads an entity neither stalls it nor stores anything in it. */
#include "node/entities/entities_impl.h"
#include "node/runtime/runtime_impl.h"
#include "node/transactions/entity/locks_impl.h"
#include "tests/sim/transactions/wallet_scenarios.h"

enum { BUSY_MS = 900, HOLD_MS = 40 };

static uint64_t since_ms(uint64_t began_ns)
{
    return (t.now.mono_ns - began_ns) / TESTCLUSTER_MS;
}

/* Keeps cat locked for a while, and adds 1 to its balance. */
static struct testcluster_peer *keep_cat_busy(void)
{
    t.fault.op = STORE_TRANSACT;
    t.fault.n = 1;
    t.fault.fate.back_ns = BUSY_MS * TESTCLUSTER_MS;
    struct testcluster_peer *slow = begin(0, cat, "add 1");
    testcluster_run(&t, 110); /* from now on, other commits do not wait for this one */
    return slow;
}

static void assert_quick(const char *id, const char *method, const char *script,
                         const char *expected)
{
    uint64_t began_ns = t.now.mono_ns;
    assert_reply(call(0, id, method, script), expected);
    assert_in_range(since_ms(began_ns), 0, HOLD_MS + 10);
}

/* ---- writers go first ---- */

static void a_waiting_reader_yields_and_reads_again(void **state)
{
    keep_cat_busy();
    struct testcluster_peer *read =
        begin_call(0, STEPS({ann, "balance", ""}, {bob, "balance", ""}, {cat, "balance", ""}));
    testcluster_run(&t, 10);
    assert_quick(ann, "run", pay(10, bob), "90");
    assert_quick(bob, "plain", "add 5", "115");
    assert_null(testcluster_answered(read));
    assert_reply(finish_steps(read), "90 115 101");
}

static void a_reader_yields_at_once_to_a_transaction(void **state)
{
    keep_cat_busy();
    struct testcluster_peer *read =
        begin_call(0, STEPS({bob, "balance", ""}, {cat, "balance", ""}));
    testcluster_run(&t, 5);
    uint64_t began_ns = t.now.mono_ns;
    assert_reply(run(ann, pay(10, bob)), "90");
    assert_in_range(since_ms(began_ns), 0, 12);
    assert_reply(finish_steps(read), "110 101");
}

static void a_volatile_change_makes_it_read_again(void **state)
{
    keep_cat_busy();
    struct testcluster_peer *read =
        begin_call(0, STEPS({bob, "balance", ""}, {cat, "balance", ""}));
    testcluster_run(&t, 10);
    assert_quick(bob, "volatile", "add 5", "105");
    assert_reply(finish_steps(read), "105 101");
}

static void a_restarted_entity_is_read_again(void **state)
{
    assert_reply(call(0, bob, "volatile", "add 5"), "105");
    keep_cat_busy();
    struct testcluster_peer *read =
        begin_call(0, STEPS({bob, "balance", ""}, {cat, "balance", ""}));
    testcluster_run(&t, 10);
    assert_int_equal(call(0, bob, "plain", "crash").status, TROUPE_INTERNAL);
    assert_quick(bob, "balance", "", "100");
    assert_reply(finish_steps(read), "100 101");
}

static void a_changed_entity_is_read_last(void **state)
{
    keep_cat_busy();
    begin_call(0, STEPS({ann, "balance", ""}, {bob, "balance", ""}, {cat, "balance", ""}));
    testcluster_run(&t, 10);
    assert_quick(bob, "plain", "add 5", "105");
    t.fault.n = 1;
    begin(0, cat, "add 1"); /* comes between the first read of cat and the second */
    testcluster_run(&t, BUSY_MS - 100);
    assert_true(has_locks(&t, 0) && has_locks(&t, 2));
    assert_false(has_locks(&t, 1));
}

/* bob's lock ends while the transaction waits for the save of what it has read from ann. */
static void no_read_is_repeated_after_a_lock_has_ended(void **state)
{
    char own[ID_BYTES];
    find_wallet(own, "own", 0);
    struct rpc_call whole = STEPS({own, "run", "add 1"}, {bob, "run", ""}, {ann, "balance", ""});
    t.save_ns = 200 * TESTCLUSTER_MS;
    assert_reply(call(0, ann, "plain", "add 1"), "101");
    struct testcluster_peer *all = begin_call(0, whole);
    testcluster_run(&t, 10);
    assert_quick(bob, "plain", "add 5", "105");
    assert_int_equal(call(0, ann, "plain", "crash").status, TROUPE_INTERNAL);
    assert_non_null(strstr(reply_of(finish_steps(all)), "1 105 "));
}

static struct entity *wallet_on_node_0(const char *name)
{
    const struct troupe_bytes id = troupe_bytes_of(name);
    return table_find(&t.nodes[0].rt->entities.partitions[entity_partition_id("wallet", name)],
                      name_hash(troupe_bytes_of("wallet"), id), 0, id);
}

/* Makes the readers of a locked wallet on node 0 yield at once: see
 * node/transactions/entity/reader.c. */
static void fill_bucket(const char *name)
{
    locks__of(wallet_on_node_0(name))->readers_empty_ns = t.now.mono_ns + 5000 * TESTCLUSTER_MS;
}

static void a_read_of_an_undecided_change_is_repeated(void **state)
{
    t.save_ns = 20 * TESTCLUSTER_MS;
    t.load_ns = 50 * TESTCLUSTER_MS;
    begin(0, bob, "add 0"); /* so that the next two wait in the mailbox together */
    testcluster_run(&t, 5);
    fill_bucket(bob);
    struct rpc_call write = wallet_call(bob, "run", "add 1");
    testcluster_begin(&t, 0, &write, 1, 100);
    struct testcluster_peer *read =
        begin_call(0, STEPS({bob, "balance", ""}, {"cold", "balance", ""}));
    t.fault.op = STORE_TRANSACT;
    t.fault.n = 1;
    t.fault.fate = (struct testcluster_fate){
        .lost = true, .error = TROUPE_EOUTCOME, .back_ns = 200 * TESTCLUSTER_MS};
    assert_reply(finish_steps(read), "100 0");
    assert_string_equal(balance(0, bob), "100");
}

static void reads_wait_for_the_writing_calls(void **state)
{
    keep_cat_busy();
    struct testcluster_peer *both =
        begin_call(0, STEPS({ann, "run", "add 1"}, {bob, "balance", ""}, {cat, "run", "add 1"}));
    testcluster_run(&t, 10);
    assert_quick(bob, "plain", "add 5", "105");
    assert_reply(finish_steps(both), "101 105 102");
    assert_int_equal(stats_of(0).transactions.conflicts, 0);
}

static void a_reader_that_waits_for_a_save_yields(void **state)
{
    struct rpc_call whole = STEPS({ann, "balance", ""}, {bob, "balance", ""});
    whole.ack = TROUPE_ACK_DURABLE;
    assert_reply(call(0, bob, "plain", "add 1"), "101");
    t.save_ns = 200 * TESTCLUSTER_MS;
    struct testcluster_peer *read = begin_call(0, whole);
    testcluster_run(&t, 10);
    assert_quick(ann, "balance", "", "100");
    struct testcluster_peer *write = begin_call(0, wallet_call(bob, "volatile", "add 0"));
    testcluster_run(&t, HOLD_MS);
    assert_int_equal(stats_of(0).transactions.waiting, 0);
    assert_true(has_no_locks(&t, 0) && (is_down(&t, 1) || has_no_locks(&t, 1)));
    assert_null(testcluster_answered(write)); /* a reply could reveal the change */
    assert_null(testcluster_answered(read));
    assert_reply(finish_steps(read), "100 101");
    restart_from_store();
    assert_string_equal(balances(0), "100 101 100");
}

/* The payment's lock keeps bob's last change from being saved, and the payment needs ann. */
static void a_reader_that_waits_for_a_save_does_not_deadlock(void **state)
{
    struct rpc_call durable = wallet_call(bob, "plain", "add 1");
    durable.ack = TROUPE_ACK_DURABLE;
    t.fault.op = STORE_SAVE;
    t.fault.n = 1;
    t.fault.fate.back_ns = 50 * TESTCLUSTER_MS;
    begin_call(0, durable);
    testcluster_run(&t, 5);
    begin_call(0, wallet_call(bob, "plain", "add 1"));
    struct testcluster_peer *both =
        begin_call(0, STEPS({ann, "run", "add 1"}, {bob, "balance", ""}));
    testcluster_run(&t, 10);
    uint64_t began_ns = t.now.mono_ns;
    assert_reply(run(bob, pay(10, ann)), "92");
    assert_int_equal(finish_steps(both).status, TROUPE_OK);
    assert_in_range(since_ms(began_ns), 0, 200);
}

/* The read keeps bob because of its event, and has to read ann again. The payment holds ann. */
static void a_reader_with_an_event_does_not_deadlock(void **state)
{
    t.save_ns = 50 * TESTCLUSTER_MS;
    begin(1, bob, "add 1");
    testcluster_run(&t, 5);
    uint64_t began_ns = t.now.mono_ns;
    struct testcluster_peer *read =
        begin_call(0, STEPS({ann, "balance", ""}, {bob, "balance", "publish seen"}));
    testcluster_run(&t, 5);
    begin_call(0, wallet_call(ann, "volatile", "add 1"));
    struct testcluster_peer *payment = begin(0, ann, pay(10, bob));
    assert_reply(finish_steps(read), "101 101");
    assert_reply(finish(payment), "91");
    assert_in_range(since_ms(began_ns), 0, 400);
}

static void begin_readers(int n)
{
    for (int i = 0; i < n; i++)
        begin_call(0, STEPS({TEXT("own%d", i), "balance", ""}, {bob, "balance", ""},
                            {cat, "balance", ""}));
}

static void delayed_calls_run_before_the_next_reader(void **state)
{
    struct rpc_call calls[20];
    keep_cat_busy();
    begin_readers(5);
    testcluster_run(&t, 10);
    for (int i = 0; i < 20; i++)
        calls[i] = wallet_call(bob, "plain", "add 1");
    struct testcluster_peer *writes = testcluster_begin(&t, 0, calls, 20, CALL_MS);
    testcluster_run(&t, HOLD_MS);
    assert_non_null(testcluster_answered(writes));
}

static void a_reader_that_was_moved_back_stays_ahead_of_later_readers(void **state)
{
    assert_reply(call(0, "own8", "plain", "add 1"), "1");
    assert_reply(call(0, "own9", "plain", "add 1"), "1");
    keep_cat_busy();
    begin_readers(3); /* the first reader locks bob, and two wait */
    testcluster_run(&t, 5);
    const struct entity *e = wallet_on_node_0(bob);
    const struct list *last_reader = e->mailbox.prev;
    assert_int_equal(e->mailbox_n, 2);
    /* The first payment locks bob and waits for cat. The second waits in front of the readers. */
    struct rpc_call payments[] = {
        wallet_call(ann, "run", TEXT("also %s (also %s (add 1))", bob, cat)),
        wallet_call("own9", "run", TEXT("also %s (also %s (add 1))", bob, cat))};
    testcluster_begin(&t, 0, payments, 2, CALL_MS);
    testcluster_run(&t, 3);
    assert_int_equal(e->mailbox_n, 3);
    assert_ptr_equal(e->mailbox.prev, last_reader);
    begin_call(0, STEPS({"own8", "balance", ""}, {bob, "balance", ""}));
    testcluster_run(&t, 1);
    assert_int_equal(e->mailbox_n, 4);
    assert_ptr_equal(e->mailbox.prev->prev, last_reader);
}

static void delayed_calls_overtake_transactions_that_begin_with_a_read(void **state)
{
    t.load_ns = 10 * TESTCLUSTER_MS;
    for (int i = 0; i < 30; i++)
        begin_call(0, STEPS({bob, "balance", ""}, {TEXT("cold%d", i), "balance", ""}));
    testcluster_run(&t, 2);
    assert_quick(bob, "plain", "add 1", "101");
}

static void a_reader_does_not_wait_for_the_batch_of_another_entity(void **state)
{
    struct rpc_call calls[] = {wallet_call(cat, "run", "add 1"),
                               STEPS({bob, "balance", ""}, {cat, "balance", ""})};
    t.save_ns = 500 * TESTCLUSTER_MS;
    struct testcluster_peer *both = testcluster_begin(&t, 0, calls, 2, CALL_MS);
    testcluster_run(&t, 10);
    assert_quick(bob, "plain", "add 1", "101");
    assert_null(testcluster_answered(both));
}

static void many_waiting_readers_lose_their_right_to_delay(void **state)
{
    int writes_n = 0;
    keep_cat_busy();
    begin_readers(100);
    for (uint64_t began_ns = t.now.mono_ns; since_ms(began_ns) < 700; writes_n++) {
        assert_int_equal(call(0, bob, "plain", "add 1").status, TROUPE_OK);
        testcluster_run(&t, 1);
    }
    assert_in_range(writes_n, 3 * 700 / HOLD_MS, INT32_MAX);
}

enum { BANK_WALLETS = 8, BANK_PAYERS = 8, BANK_READERS_MAX = 9 };

struct bank {
    char ids[BANK_WALLETS][ID_BYTES];
    struct testcluster_peer *payments[BANK_PAYERS], *reads[BANK_READERS_MAX];
    uint32_t dice;
    int payments_n, reads_n;
};

static void keep_paying(struct bank *b, struct testcluster_peer **payment)
{
    if (*payment != NULL && testcluster_answered(*payment) == NULL)
        return;
    b->payments_n += *payment != NULL && finish(*payment).status == TROUPE_OK;
    b->dice = b->dice * 1664525 + 1013904223;
    uint32_t from = (b->dice >> 8) % BANK_WALLETS, step = 1 + (b->dice >> 16) % (BANK_WALLETS - 1);
    *payment = begin(from % 3, b->ids[from], pay(1, b->ids[(from + step) % BANK_WALLETS]));
}

static void keep_reading(struct bank *b, struct testcluster_peer **read)
{
    struct step steps[BANK_WALLETS];
    if (*read != NULL && testcluster_answered(*read) == NULL)
        return;
    struct result r =
        *read == NULL ? (struct result){.status = TROUPE_ABORTED} : finish_steps(*read);
    long sum = 0;
    for (char *rest = (char *)(uintptr_t)r.text; r.status == TROUPE_OK && *rest != '\0';)
        sum += strtol(rest, &rest, 10);
    assert_true(r.status == TROUPE_OK ? sum == 1000 * BANK_WALLETS : r.status == TROUPE_ABORTED);
    b->reads_n += r.status == TROUPE_OK;
    for (int i = 0; i < BANK_WALLETS; i++)
        steps[i] = (struct step){b->ids[i], "balance", ""};
    *read = begin_call(0, pack_steps(steps, BANK_WALLETS));
}

static void run_bank(struct bank *b, int readers_n)
{
    b->payments_n = b->reads_n = 0;
    for (int ms = 0; ms < 2000; ms++) {
        for (int i = 0; i < BANK_PAYERS; i++)
            keep_paying(b, &b->payments[i]);
        for (int i = 0; i < readers_n; i++)
            keep_reading(b, &b->reads[i]);
        testcluster_run(&t, 1);
    }
}

static void readers_of_busy_entities_succeed_and_leave_time_to_writers(void **state)
{
    struct bank b = {0};
    for (uint32_t i = 0; i < BANK_WALLETS; i++) {
        find_wallet(b.ids[i], TEXT("w%u-", i), i % 3);
        assert_reply(run(b.ids[i], "add 1000"), "1000");
    }
    run_bank(&b, 0);
    int alone = b.payments_n;
    for (int readers_n = 1; readers_n <= BANK_READERS_MAX; readers_n *= 3) {
        run_bank(&b, readers_n);
        assert_in_range(b.payments_n, alone / 4, alone);
        assert_in_range(b.reads_n, 30, INT32_MAX);
    }
}

/* ---- nothing is stored ---- */

static void readers_of_other_nodes_do_not_split_a_batch(void **state)
{
    struct testcluster_peer *payments[8], *reads[8];
    t.save_ns = 20 * TESTCLUSTER_MS;
    struct testcluster_peer *first = begin(1, bob, "add 1");
    testcluster_run(&t, 10);
    for (int i = 0; i < 8; i++) {
        payments[i] = begin(1, bob, "add 1");
        reads[i] = begin_call(0, STEPS({ann, "balance", ""}, {bob, "balance", ""}));
    }
    assert_reply(finish(first), "101");
    for (int i = 0; i < 8; i++) {
        assert_int_equal(finish(payments[i]).status, TROUPE_OK);
        assert_int_equal(finish_steps(reads[i]).status, TROUPE_OK);
    }
    assert_int_equal(commits_n, 2);
}

static void a_reader_is_overtaken_by_one_batch_only(void **state)
{
    t.save_ns = 20 * TESTCLUSTER_MS;
    begin(1, bob, "add 1");
    testcluster_run(&t, 10);
    struct testcluster_peer *read =
        begin_call(0, STEPS({ann, "balance", ""}, {bob, "balance", ""}));
    for (int ms = 0; testcluster_answered(read) == NULL; ms++) {
        assert_in_range(ms, 0, 100);
        begin(1, bob, pay(0, TEXT("payee%d", ms)));
        testcluster_run(&t, 1);
    }
    assert_int_equal(finish_steps(read).status, TROUPE_OK);
}

/* The read holds dan, and waits for the batch of bob and fay. The payments can join that batch, and
 * need dan. */
static void a_transaction_that_gives_way_to_a_reader_stays_behind_it(void **state)
{
    char dan[ID_BYTES], eve[ID_BYTES], fay[ID_BYTES];
    find_wallet(dan, "dan", 1);
    find_wallet(eve, "eve", 1);
    find_wallet(fay, "fay", 1);
    t.save_ns = 30 * TESTCLUSTER_MS;
    begin(1, eve, "add 1"); /* this commit keeps the next batch open */
    testcluster_run(&t, 5);
    begin(1, bob, pay(1, fay));
    struct testcluster_peer *read =
        begin_call(0, STEPS({ann, "balance", ""}, {bob, "balance", ""}, {cat, "balance", ""},
                            {dan, "balance", ""}, {fay, "balance", ""}));
    testcluster_run(&t, 10);
    struct testcluster_peer *payments[] = {begin(1, bob, TEXT("also %s (); also %s ()", fay, dan)),
                                           begin(1, fay, TEXT("also %s (); also %s ()", bob, dan))};
    assert_reply(finish(payments[0]), "99");
    assert_reply(finish(payments[1]), "1");
    assert_int_equal(finish_steps(read).status, TROUPE_OK);
    assert_in_range(stats_of(1).transactions.conflicts, 1, 4);
}

static uint64_t version_of(const char *id)
{
    struct testcluster_peer *read = begin_call(0, wallet_call(id, "balance", ""));
    while (testcluster_answered(read) == NULL)
        assert_true(testcluster_once(&t, UINT64_MAX));
    uint64_t version = testcluster_answered(read)->results[0].version;
    testcluster_end(read);
    return version;
}

static void the_first_writer_keeps_the_request_id(void **state)
{
    struct rpc_call whole = STEPS({ann, "balance", ""}, {"none", "balance", ""},
                                  {bob, "run", "add 1"}, {cat, "run", "add 2"});
    uint64_t version = version_of(ann);
    assert_reply(transact(whole), "100 0 101 102");
    assert_int_equal(version_of(ann), version);
    assert_int_equal(version_of("none"), 0);
    assert_reply(run(ann, "add 7"), "107");
    restart_from_store();
    assert_reply(transact(whole), "100 0 101 102");
    assert_string_equal(balances(0), "107 101 102");
}

static void the_caller_is_not_told_the_writers_node_as_the_owner(void **state)
{
    for (uint32_t n = 0; n < 3; n += 2) {
        struct testcluster_peer *both =
            begin_call(n, STEPS({ann, "balance", ""}, {bob, "run", "add 1"}));
        testcluster_run(&t, 100);
        const struct rpc_result *result = &testcluster_answered(both)->results[0];
        assert_int_equal(result->status, TROUPE_OK);
        assert_true(
            n == 0 ? result->owner == NULL
                   : troupe_bytes_equal(result->owner->node, troupe_bytes_of(t.nodes[0].name)));
    }
}

static void only_a_writer_remembers_a_refusal(void **state)
{
    struct rpc_call reads = STEPS({ann, "balance", ""}, {"new", "$get", ""});
    struct rpc_call writes = STEPS({ann, "balance", ""}, {bob, "run", "add -150"});
    assert_fails(transact(reads), TROUPE_NOT_FOUND, "wallet/new refused");
    assert_reply(transact(writes), refusal_by(bob));
    assert_reply(run("new", TEXT("add 1; also %s (add 100)", bob)), "1");
    assert_int_equal(transact(reads).status, TROUPE_OK);
    assert_reply(transact(writes), refusal_by(bob));
}

static void a_call_that_cannot_write_stores_no_refusal(void **state)
{
    struct rpc_call view = STEPS({ann, "$view", ""}), plain = wallet_call(ann, "plain", "add 1");
    plain.sequence = view.sequence;
    assert_int_equal(transact(view).status, TROUPE_INVALID_ARGUMENT);
    assert_reply(finish(begin_call(0, plain)), "101");
}

/* As if a deploy had turned ann's read into a write. */
static void a_retry_that_begins_at_another_entity_does_not_run_twice(void **state)
{
    struct rpc_call first = STEPS({ann, "balance", ""}, {bob, "run", "add 1"});
    struct rpc_call retry = STEPS({ann, "plain", ""}, {bob, "run", "add 1"});
    retry.sequence = first.sequence;
    assert_reply(transact(first), "100 101");
    assert_fails(transact(retry), TROUPE_ALREADY_EXISTS, "executed before a deploy");
    assert_string_equal(balances(0), "100 101 100");
}

/* ---- for operators ---- */

static void the_mean_wait_counts_calls_that_came_before_the_lock(void **state)
{
    enum { CALLS = 40 };
    struct rpc_call calls[CALLS];
    for (int i = 0; i < CALLS; i++)
        calls[i] = wallet_call("cold", i % 2 == 0 ? "run" : "plain", "add 1");
    t.save_ns = 10 * TESTCLUSTER_MS;
    struct transaction_figures before = stats_of(0).transactions;
    uint64_t began_ns = t.now.mono_ns;
    finish(testcluster_begin(&t, 0, calls, CALLS, CALL_MS));
    struct transaction_figures after = stats_of(0).transactions;
    assert_int_equal(after.waits - before.waits, CALLS - 1);
    assert_in_range((after.wait_us - before.wait_us) / (CALLS - 1) / 1000, since_ms(began_ns) / 3,
                    since_ms(began_ns) * 2 / 3);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        ON_1_AND_3_NODES(a_waiting_reader_yields_and_reads_again),
        ON_1_AND_3_NODES(a_reader_yields_at_once_to_a_transaction),
        ON_1_AND_3_NODES(a_volatile_change_makes_it_read_again),
        ON_1_AND_3_NODES(a_restarted_entity_is_read_again),
        ON_NODES(3, a_changed_entity_is_read_last),
        ON_NODES(3, no_read_is_repeated_after_a_lock_has_ended),
        ON_NODES(1, a_read_of_an_undecided_change_is_repeated),
        ON_1_AND_3_NODES(reads_wait_for_the_writing_calls),
        ON_1_AND_3_NODES(a_reader_that_waits_for_a_save_yields),
        ON_1_AND_3_NODES(a_reader_that_waits_for_a_save_does_not_deadlock),
        ON_NODES(3, a_reader_with_an_event_does_not_deadlock),
        ON_NODES(1, delayed_calls_run_before_the_next_reader),
        ON_NODES(1, a_reader_that_was_moved_back_stays_ahead_of_later_readers),
        ON_NODES(1, delayed_calls_overtake_transactions_that_begin_with_a_read),
        ON_NODES(1, a_reader_does_not_wait_for_the_batch_of_another_entity),
        ON_NODES(1, many_waiting_readers_lose_their_right_to_delay),
        ON_NODES(3, readers_of_busy_entities_succeed_and_leave_time_to_writers),
        ON_NODES(3, readers_of_other_nodes_do_not_split_a_batch),
        ON_NODES(3, a_reader_is_overtaken_by_one_batch_only),
        ON_NODES(3, a_transaction_that_gives_way_to_a_reader_stays_behind_it),
        ON_1_AND_3_NODES(the_first_writer_keeps_the_request_id),
        ON_NODES(3, the_caller_is_not_told_the_writers_node_as_the_owner),
        ON_1_AND_3_NODES(only_a_writer_remembers_a_refusal),
        ON_NODES(1, a_call_that_cannot_write_stores_no_refusal),
        ON_1_AND_3_NODES(a_retry_that_begins_at_another_entity_does_not_run_twice),
        ON_NODES(1, the_mean_wait_counts_calls_that_came_before_the_lock),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
