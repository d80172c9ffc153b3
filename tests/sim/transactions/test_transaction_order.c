/* The order of ann's messages while a transaction waits for a load or an unreachable node. */
#include "node/runtime/runtime_impl.h"
#include "tests/sim/transactions/outdate.h"
#include "tests/sim/transactions/wallet_loads.h"

uint64_t __real_name_hash(struct troupe_bytes kind, struct troupe_bytes id);
uint64_t __wrap_name_hash(struct troupe_bytes kind, struct troupe_bytes id);

/* Gives all ids that begin with "twin" the same hash, in all kinds. */
uint64_t __wrap_name_hash(struct troupe_bytes kind, struct troupe_bytes id)
{
    bool is_twin = id.len > 4 && memcmp(id.data, "twin", 4) == 0;
    return is_twin ? __real_name_hash(troupe_bytes_of("wallet"), troupe_bytes_of("twin"))
                   : __real_name_hash(kind, id);
}

/* The third call refuses unless the first two have run. */
static void the_calls_of_a_request_keep_their_order(void **state)
{
    struct rpc_call calls[] = {
        wallet_call(ann, "run", TEXT("log a; add 1; also %s (add 1)", unloaded_beside(bob))),
        wallet_call(ann, "plain", "log b; add 1"),
        wallet_call(ann, "run", TEXT("add -102; log c; also %s (add 1)", unloaded_beside(cat))),
        wallet_call(ann, "run", TEXT("log d; also %s (add 1)", cat)),
        STEPS({ann, "run", "log e"}, {bob, "run", "add 1"}),
    };
    make_loads_take(TRIP_MS);
    struct testcluster_peer *request = testcluster_begin(&t, 0, calls, 5, CALL_MS);
    testcluster_run(&t, 20);
    assert_reply(run(ann, "log X"), "100");
    assert_reply(finish(request), "101");
    assert_reply(call(0, ann, "entries", ""), "Xabcde");
    assert_string_equal(balances(0), "0 101 101");
}

static void an_entitys_messages_keep_their_order(void **state)
{
    const char *far = unloaded_beside(cat);
    make_loads_take(TRIP_MS);
    assert_reply(run(bob, TEXT("cast %s (log a; also %s (add 1))", ann, far)), "100");
    assert_reply(run(bob, TEXT("cast %s (log b)", ann)), "100");
    assert_reply(run(bob, TEXT("send %s (log c)", ann)), "100");
    assert_int_equal(trips(), 0);
    testcluster_run(&t, 2 * TRIP_MS);
    assert_reply(call(0, ann, "entries", ""), "abc");
}

/* Leaves ann's cast "log a" in a wait queue for so long. */
static void put_a_cast_aside(uint64_t ms)
{
    make_loads_take(ms);
    assert_reply(run(bob, TEXT("cast %s (log a; also %s (add 1))", ann, unloaded_beside(cat))),
                 "100");
    testcluster_run(&t, 10);
    assert_string_equal(balance(0, ann), "100");
    assert_int_equal(conflicts(), 1);
    t.load_ns = 0;
}

/* The second cast is still in the mailbox when the partition freezes. */
static void leave_between_casts(void (*leave)(struct testcluster *tc, uint32_t n))
{
    put_a_cast_aside(800);
    t.fault.op = STORE_TRANSACT;
    t.fault.n = 1;
    t.fault.fate = (struct testcluster_fate){.back_ns = 500 * TESTCLUSTER_MS};
    struct testcluster_peer *blocker = begin(0, ann, "add 1");
    assert_reply(call(1, bob, "plain", TEXT("cast %s (log b)", ann)), "100");
    testcluster_run(&t, 10);
    leave(&t, 0);
    assert_reply(finish(blocker), "101");
}

static void a_handoff_keeps_the_order(void **state)
{
    leave_between_casts(drain);
    testcluster_run(&t, 100);
    assert_reply(call(1, bob, "plain", TEXT("cast %s (log c)", ann)), "100");
    testcluster_run(&t, 2000);
    assert_int_equal(owned(0), 0);
    assert_reply(call(1, ann, "entries", ""), "abc");
}

static void a_stop_keeps_the_order(void **state)
{
    leave_between_casts(testcluster_stop);
    testcluster_run(&t, 100);
    assert_reply(call(1, bob, "plain", TEXT("cast %s (log c)", ann)), "100");
    assert_true(testcluster_until(&t, is_down, 0, 5000));
    assert_reply(call(1, ann, "entries", ""), "abc");
}

/* The second cast waits for ann's own load when the first returns. */
static void an_entity_that_is_loaded_again_keeps_the_order(void **state)
{
    put_a_cast_aside(3 * TRIP_MS);
    make_loads_take(5 * TRIP_MS);
    assert_int_not_equal(call(0, ann, "plain", "crash").status, TROUPE_OK);
    assert_reply(call(0, bob, "plain", TEXT("cast %s (log b)", ann)), "100");
    testcluster_run(&t, 10 * TRIP_MS);
    assert_int_equal(loads_n, 1);
    assert_reply(call(0, ann, "entries", ""), "ab");
}

/* The first call's commit is lost while the others are in a wait queue. */
static void a_call_that_restarts_stays_ahead_of_the_wait_queue(void **state)
{
    struct rpc_call calls[] = {
        wallet_call(ann, "run", TEXT("log a; also %s (add 1)", bob)),
        wallet_call(ann, "run", TEXT("log b; also %s (add 1)", unloaded_beside(ann))),
        wallet_call(ann, "run", "log c")};
    make_loads_take(5 * TRIP_MS);
    t.fault.op = STORE_TRANSACT;
    t.fault.n = 1;
    t.fault.fate = (struct testcluster_fate){.lost = true, .error = TROUPE_EOUTCOME};
    assert_int_equal(finish_all(testcluster_begin(&t, 0, calls, 3, CALL_MS), TROUPE_OK), 3);
    assert_int_equal(conflicts(), 2);
    assert_reply(call(0, ann, "entries", ""), "abc");
}

static void a_postponed_cast_stays_ahead_of_the_wait_queue(void **state)
{
    const char *first = TEXT("cast %s (log a; also %s (add 1))", ann, bob);
    const char *second = TEXT("cast %s (log b; also far (add 1))", ann);
    make_loads_take(5 * TRIP_MS);
    t.on_store = outdate_commit;
    assert_reply(call(0, cat, "plain", TEXT("%s; %s", first, second)), "100");
    testcluster_run(&t, 20 * TRIP_MS);
    assert_reply(call(0, ann, "entries", ""), "ab");
}

/* A node forwards 512 calls in one request. */
static void a_batch_that_is_forwarded_in_pieces_keeps_its_order(void **state)
{
    static struct rpc_call calls[514];
    for (size_t n = 513; n <= 514; n++) {
        for (size_t i = 0; i < n; i++)
            calls[i] = wallet_call(ann, "balance", "");
        calls[500] = wallet_call(ann, "run", TEXT("log a; also %s (add 1)", unloaded_beside(ann)));
        calls[512] = wallet_call(ann, "plain", "log b");
        make_loads_take(TRIP_MS);
        assert_reply(finish(testcluster_begin(&t, 1, calls, n, CALL_MS)), "100");
    }
    assert_reply(call(0, ann, "entries", ""), "abab");
}

static void a_batch_keeps_its_order_while_a_participant_is_unreachable(void **state)
{
    struct rpc_call calls[] = {wallet_call(ann, "run", TEXT("log a; also %s (add 1)", bob)),
                               wallet_call(ann, "plain", "log b")};
    t.nodes[1].refuses = TROUPE_UNAVAILABLE;
    struct testcluster_peer *request = testcluster_begin(&t, 0, calls, 2, CALL_MS);
    testcluster_run(&t, 200);
    assert_reply(run(ann, "log X"), "100");
    t.nodes[1].refuses = TROUPE_OK;
    assert_reply(finish(request), "100");
    assert_reply(call(0, ann, "entries", ""), "Xab");
}

static bool has_wait_queue(struct testcluster *tc, uint32_t n)
{
    return tc->nodes[n].rt->entities.locks->wait_queues_n > 0;
}

static void assert_only_a_batch_waits_aside(uint32_t through)
{
    for (size_t n = 1; n <= 2; n++) {
        struct rpc_call calls[] = {wallet_call(ann, "run", TEXT("log a; also %s (add 1)", bob)),
                                   wallet_call(ann, "balance", "")};
        t.nodes[1].refuses = TROUPE_UNAVAILABLE;
        struct testcluster_peer *request = testcluster_begin(&t, through, calls, n, CALL_MS);
        assert_int_equal(testcluster_until(&t, has_wait_queue, 0, 500), n > 1);
        t.nodes[1].refuses = TROUPE_OK;
        assert_reply(finish(request), "100");
        testcluster_run(&t, 10); /* the next outage must not refuse bob's Finish */
    }
}

static void only_a_batch_waits_in_a_wait_queue_during_an_outage(void **state)
{
    assert_only_a_batch_waits_aside(2);
    assert_only_a_batch_waits_aside(0);
}

static bool is_frozen_for_ann(struct testcluster *tc, uint32_t n)
{
    return tc->nodes[n].rt->ownership.entries[entity_partition_id("wallet", ann)].state ==
           OWNERSHIP_FROZEN;
}

/* The second call is parked while the first still has the lock. */
static void a_batch_keeps_its_order_if_its_partition_freezes_during_an_attempt(void **state)
{
    struct rpc_call calls[] = {wallet_call(ann, "run", TEXT("log a; also %s (add 1)", bob)),
                               wallet_call(ann, "plain", "log b")};
    t.nodes[1].paused = true;
    struct testcluster_peer *request = testcluster_begin(&t, 0, calls, 2, CALL_MS);
    testcluster_run(&t, 10);
    drain(&t, 0);
    assert_true(testcluster_until(&t, is_frozen_for_ann, 0, 900));
    testcluster_run(&t, 10);
    t.nodes[1].paused = false;
    t.nodes[1].refuses = TROUPE_UNAVAILABLE;
    testcluster_run(&t, 10);
    t.nodes[1].refuses = TROUPE_OK;
    assert_reply(finish(request), "100");
    testcluster_run(&t, 2000);
    assert_int_equal(owned(0), 0);
    assert_reply(call(1, ann, "entries", ""), "ab");
}

/* Only the first partition that is not quiet returns its mailboxes. The others still have their
 * second calls when the commit turns out to be lost. */
static void a_call_that_restarts_in_a_frozen_partition_stays_first(void **state)
{
    enum { WALLETS_N = 4 };
    char ids[WALLETS_N][ID_BYTES];
    struct testcluster_peer *requests[WALLETS_N];
    for (int i = 0; i < WALLETS_N; i++)
        find_wallet(ids[i], TEXT("w%d-", i), 0);
    t.fault.op = STORE_TRANSACT;
    t.fault.n = WALLETS_N;
    t.fault.fate = (struct testcluster_fate){
        .lost = true, .error = TROUPE_EOUTCOME, .back_ns = 800 * TESTCLUSTER_MS};
    for (int i = 0; i < WALLETS_N; i++) {
        struct rpc_call calls[] = {wallet_call(ids[i], "run", "log a"),
                                   wallet_call(ids[i], "plain", "log b")};
        requests[i] = testcluster_begin(&t, 0, calls, 2, CALL_MS);
        testcluster_run(&t, OVERLAP_AWAY_MS + 5); /* so that each has its own commit */
    }
    t.fault.n = 0;
    drain(&t, 0);
    for (int i = 0; i < WALLETS_N; i++)
        assert_int_equal(finish_all(requests[i], TROUPE_OK), 2);
    for (int i = 0; i < WALLETS_N; i++)
        assert_reply(call(1, ids[i], "entries", ""), "ab");
}

static void a_forwarded_batch_holds_up_no_other_request(void **state)
{
    struct rpc_call calls[] = {
        wallet_call(ann, "run", TEXT("log a; also %s (add 1)", unloaded_beside(ann))),
        wallet_call(ann, "plain", "log b")};
    struct rpc_call others[] = {wallet_call(ann, "plain", "log X"),
                                wallet_call(ann, "plain", "log Y")};
    make_loads_take(500);
    struct testcluster_peer *request = testcluster_begin(&t, 1, calls, 2, CALL_MS);
    testcluster_run(&t, 100);
    assert_reply(finish(testcluster_begin(&t, 1, others, 2, CALL_MS)), "100");
    assert_reply(finish(request), "100");
    assert_reply(call(0, ann, "entries", ""), "XYab");
}

static uint64_t batch_by_hops[3];

static void note_batch_numbers(struct testcluster *tc, uint32_t n)
{
    for (const struct runtime_peer_request *r = tc->fx.peers; r != NULL; r = r->next) {
        if (r->rpc.batch != 0 && r->rpc.hops < 3)
            batch_by_hops[r->rpc.hops] = r->rpc.batch;
    }
}

/* Otherwise the last node could not tell that two pieces belong together. */
static void a_batch_that_is_forwarded_twice_keeps_its_number(void **state)
{
    t.collected = note_batch_numbers;
    assert_reply(finish_steps(begin_call(2, STEPS({ann, "balance", ""}, {bob, "run", "add 1"}))),
                 "100 101");
    assert_int_not_equal(batch_by_hops[1], 0);
    assert_int_equal(batch_by_hops[2], batch_by_hops[1]);
}

static void a_forwarded_batch_waits_for_an_unreachable_participant(void **state)
{
    struct rpc_call calls[] = {wallet_call(ann, "run", TEXT("log a; also %s (add 1)", cat)),
                               wallet_call(ann, "plain", "log b"),
                               STEPS({ann, "run", "log c"}, {bob, "run", "add 1"})};
    t.nodes[2].refuses = TROUPE_UNAVAILABLE;
    struct testcluster_peer *request = testcluster_begin(&t, 1, calls, 3, CALL_MS);
    testcluster_run(&t, 200);
    assert_reply(call(1, ann, "plain", "log X"), "100");
    t.nodes[2].refuses = TROUPE_OK;
    assert_reply(finish(request), "100");
    assert_reply(call(0, ann, "entries", ""), "Xabc");
}

/* The transaction only reads ann, so it would move on to bob. */
static void a_transaction_that_begins_with_a_read_keeps_its_place(void **state)
{
    struct rpc_call calls[] = {wallet_call(ann, "run", pay(1, unloaded_beside(bob))),
                               STEPS({ann, "balance", ""}, {bob, "run", "add 1"})};
    make_loads_take(TRIP_MS);
    struct testcluster_peer *request = testcluster_begin(&t, 0, calls, 2, CALL_MS);
    testcluster_run(&t, TRIP_MS / 2);
    assert_string_equal(balance(0, bob), "100");
    assert_reply(finish(request), "99");
    assert_string_equal(balance(0, bob), "101");
}

static void a_reply_does_not_wait(void **state)
{
    put_a_cast_aside(5 * TRIP_MS);
    assert_reply(call(0, ann, "plain", TEXT("call %s (add 1)", bob)), "100");
    testcluster_run(&t, 10 * TRIP_MS);
    assert_reply(call(0, ann, "entries", ""), "ra");
}

static void a_participants_call_does_not_wait(void **state)
{
    put_a_cast_aside(5 * TRIP_MS);
    assert_reply(run(bob, pay(1, ann)), "99");
    assert_int_equal(trips(), 0);
}

static void a_handoff_of_another_partition_leaves_the_wait_queue(void **state)
{
    put_a_cast_aside(5 * TRIP_MS);
    partition_rest(&t.nodes[0].rt->entities, entity_partition_id("wallet", ann) ^ 1, 0);
    assert_string_equal(balance(0, ann), "100");
    assert_int_equal(trips(), 0);
}

static void a_cast_that_joins_a_wait_queue_does_not_split_a_commit(void **state)
{
    put_a_cast_aside(9 * TRIP_MS);
    t.save_ns = TRIP_MS * TESTCLUSTER_MS;
    begin(0, ann, "add 1");
    testcluster_run(&t, 20);
    t.on_store = count_requests;
    commits_n = 0;
    begin(0, ann, "add 1");
    assert_reply(call(0, bob, "balance", TEXT("cast %s (log b)", ann)), "100");
    assert_reply(run(ann, "add 1"), "103");
    assert_int_equal(commits_n, 1);
}

static void entities_with_the_same_hash_share_no_wait_queue(void **state)
{
    struct rpc_call calls[] = {wallet_call("twin1", "run", "add 1; also far (add 1)"),
                               wallet_call("twin1", "plain", "add 10"),
                               wallet_call("twin2", "run", "add 100; also away (add 1)"),
                               wallet_call("twin2", "plain", "add 1000")};
    assert_reply(run("twin1", "add 1; also twin2 (add 1)"), "1");
    make_loads_take(TRIP_MS);
    assert_reply(finish(testcluster_begin(&t, 0, calls, 4, CALL_MS)), "2");
    assert_string_equal(balance(0, "twin1"), "12");
    assert_string_equal(balance(0, "twin2"), "1101");
}

static void kinds_with_the_same_hash_share_no_wait_queue(void **state)
{
    static struct troupe_kind purse_kind;
    static const struct troupe_kind *const both[] = {&wallet_kind, &purse_kind};
    purse_kind = wallet_kind;
    purse_kind.name = "purse";
    t.nodes[0].kinds = both;
    t.nodes[0].kinds_n = 2;
    start_wallets(1);
    assert_string_equal(balance(0, "twin1"), "0");
    struct rpc_call calls[] = {wallet_call("twin1", "run", "add 1; also far (add 1)"),
                               wallet_call("twin1", "plain", "add 10"),
                               wallet_call("twin1", "plain", "add 100")};
    calls[2].kind = troupe_bytes_of("purse");
    make_loads_take(TRIP_MS);
    assert_int_equal(finish_all(testcluster_begin(&t, 0, calls, 3, CALL_MS), TROUPE_OK), 3);
    assert_string_equal(balance(0, "twin1"), "11");
}

static void a_cast_in_a_wait_queue_does_not_recreate_a_purged_entity(void **state)
{
    put_a_cast_aside(5 * TRIP_MS);
    assert_int_equal(call(0, ann, "$purge", "").status, TROUPE_OK);
    assert_string_equal(balance(0, ann), "0"); /* loads the entity */
    testcluster_run(&t, 10 * TRIP_MS);
    assert_reply(call(0, ann, "entries", ""), "");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        ON_1_AND_3_NODES(the_calls_of_a_request_keep_their_order),
        ON_1_AND_3_NODES(an_entitys_messages_keep_their_order),
        ON_NODES(3, a_handoff_keeps_the_order),
        ON_NODES(3, a_stop_keeps_the_order),
        ON_NODES(1, an_entity_that_is_loaded_again_keeps_the_order),
        ON_NODES(1, a_call_that_restarts_stays_ahead_of_the_wait_queue),
        ON_NODES(1, a_postponed_cast_stays_ahead_of_the_wait_queue),
        ON_NODES(3, a_batch_that_is_forwarded_in_pieces_keeps_its_order),
        ON_NODES(2, a_batch_keeps_its_order_while_a_participant_is_unreachable),
        ON_NODES(3, only_a_batch_waits_in_a_wait_queue_during_an_outage),
        ON_NODES(3, a_batch_keeps_its_order_if_its_partition_freezes_during_an_attempt),
        ON_NODES(2, a_call_that_restarts_in_a_frozen_partition_stays_first),
        ON_NODES(2, a_forwarded_batch_holds_up_no_other_request),
        ON_NODES(3, a_batch_that_is_forwarded_twice_keeps_its_number),
        ON_NODES(3, a_forwarded_batch_waits_for_an_unreachable_participant),
        ON_1_AND_3_NODES(a_transaction_that_begins_with_a_read_keeps_its_place),
        ON_NODES(1, a_reply_does_not_wait),
        ON_NODES(1, a_participants_call_does_not_wait),
        ON_NODES(1, a_handoff_of_another_partition_leaves_the_wait_queue),
        ON_NODES(1, a_cast_that_joins_a_wait_queue_does_not_split_a_commit),
        ON_NODES(1, entities_with_the_same_hash_share_no_wait_queue),
        WALLETS(kinds_with_the_same_hash_share_no_wait_queue),
        ON_NODES(1, a_cast_in_a_wait_queue_does_not_recreate_a_purged_entity),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
