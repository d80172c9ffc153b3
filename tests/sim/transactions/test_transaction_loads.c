/* Transactions of ann whose other participants are not in memory, with a store that is far away. */
#include "node/runtime/runtime_impl.h"
#include "tests/sim/transactions/wallet_stories.h"

enum { TRIP_MS = 100, CROWD = 40, CROWD_MAX = 1000 };

static uint32_t loads_n;
static uint64_t began_ns;

uint64_t __real_name_hash(struct troupe_bytes kind, struct troupe_bytes id);
uint64_t __wrap_name_hash(struct troupe_bytes kind, struct troupe_bytes id);

/* Gives all ids that begin with "twin" the same hash. */
uint64_t __wrap_name_hash(struct troupe_bytes kind, struct troupe_bytes id)
{
    bool is_twin = id.len > 4 && memcmp(id.data, "twin", 4) == 0;
    return __real_name_hash(kind, is_twin ? troupe_bytes_of("twin") : id);
}

static void count_loads(struct testcluster *tc, uint32_t n, const struct store_request *request,
                        struct testcluster_fate *fate)
{
    loads_n += request->op == STORE_LOAD;
}

static void make_loads_take(uint64_t ms)
{
    t.load_ns = ms * TESTCLUSTER_MS;
    t.on_store = count_loads;
    loads_n = 0;
    began_ns = t.now.mono_ns;
}

static uint64_t trips(void)
{
    return (t.now.mono_ns - began_ns) / (TRIP_MS * TESTCLUSTER_MS);
}

static uint64_t conflicts(void)
{
    return stats_of(0).transactions.conflicts;
}

/* Returns a wallet that is not loaded, and lives on the same node as `neighbour`. */
static const char *unloaded_beside(const char *neighbour)
{
    static unsigned number;
    char id[ID_BYTES];
    do
        snprintf(id, sizeof id, "far%u", number++);
    while (entity_pid("wallet", id) != entity_pid("wallet", neighbour));
    return TEXT("%s", id);
}

static void drain(struct testcluster *tc, uint32_t n)
{
    testcluster_send(tc, n, "$node", "self", "drain", 0, CALL_MS);
}

/* Returns how many calls of the request have succeeded. The others must have the status `or_else`.
 */
static size_t finish_all(struct testcluster_peer *request, enum troupe_status or_else)
{
    size_t ok_n = 0;
    uint64_t until_ns = t.now.mono_ns + 5000 * TESTCLUSTER_MS;
    while (testcluster_answered(request) == NULL)
        assert_true(testcluster_once(&t, until_ns));
    const struct rpc_reply *reply = testcluster_answered(request);
    for (size_t i = 0; i < reply->results_n; i++) {
        if (reply->results[i].status == TROUPE_OK)
            ok_n++;
        else
            assert_int_equal(reply->results[i].status, or_else);
    }
    testcluster_end(request);
    return ok_n;
}

/* ---- crowds ---- */

static struct rpc_call adds(size_t i)
{
    return wallet_call(ann, "run", TEXT("add 1; also fan%zu (add 1)", i));
}

static struct rpc_call adds_a_chain(size_t i)
{
    return wallet_call(ann, "run", TEXT("add 1; also order%zu (also fan%zu (add 1))", i, i));
}

static struct rpc_call lists(size_t i)
{
    return STEPS({ann, "run", "add 1"}, {TEXT("fan%zu", i), "run", "add 1"});
}

static struct rpc_call lists_a_reader(size_t i)
{
    return STEPS({ann, "run", "add 1"}, {TEXT("fan%zu", i), "balance", ""});
}

/* Sends n calls, in requests of `per_request`. Returns how many round trips they have taken. */
static uint64_t run_crowd(struct rpc_call (*make)(size_t i), size_t n, size_t per_request)
{
    static struct testcluster_peer *requests[CROWD_MAX];
    static struct rpc_call calls[CROWD_MAX];
    make_loads_take(TRIP_MS);
    for (size_t i = 0; i < n; i++)
        calls[i] = make(i);
    for (size_t i = 0; i < n; i += per_request)
        requests[i] = testcluster_begin(&t, 0, &calls[i], per_request, CALL_MS);
    for (size_t i = 0; i < n; i += per_request)
        assert_int_equal(finish(requests[i]).status, TROUPE_OK);
    uint64_t trips_n = trips();
    assert_string_equal(balance(0, ann), TEXT("%zu", 100 + n));
    return trips_n;
}

static void participants_load_side_by_side(void **state)
{
    assert_in_range(run_crowd(adds, CROWD, 1), 1, 3);
    assert_in_range(loads_n, 1, 16);
    assert_in_range(conflicts(), 1, CROWD);
    for (size_t i = 0; i < CROWD; i++)
        assert_string_equal(balance(0, TEXT("fan%zu", i)), "1");
}

static void the_calls_of_one_request_restart_once_each(void **state)
{
    assert_in_range(run_crowd(adds, CROWD, CROWD), CROWD, CROWD + 4);
    assert_in_range(conflicts(), CROWD - 1, CROWD);
}

static void each_link_of_a_chain_loads_side_by_side(void **state)
{
    assert_in_range(run_crowd(adds_a_chain, CROWD, 1), 2, 12);
}

static void a_thousand_callers_share_their_loads(void **state)
{
    assert_in_range(run_crowd(adds, CROWD_MAX, 1), 1, 50);
}

static void clients_transactions_load_before_they_run(void **state)
{
    assert_in_range(run_crowd(lists, CROWD, CROWD), 1, 4);
    assert_true(conflicts() == 0 || !is_down(&t, 1)); /* another node has to report a load first */
}

static void readers_load_side_by_side(void **state)
{
    assert_in_range(run_crowd(lists_a_reader, CROWD, 1), 1, 4);
}

static void a_reminder_runs_once_however_long_its_loads_take(void **state)
{
    const char *script = "add 1";
    for (int i = 0; i < 15; i++)
        script = TEXT("%s; also %s (add 1)", script, unloaded_beside(bob));
    assert_reply(run(ann, TEXT("remind 50 (%s)", script)), "100");
    make_loads_take(TRIP_MS);
    testcluster_run(&t, 70);
    assert_string_equal(balance(0, ann), "101");
    assert_int_equal(conflicts(), 0);
}

static void single_forwarded_calls_load_side_by_side(void **state)
{
    struct testcluster_peer *calls[CROWD];
    make_loads_take(TRIP_MS);
    for (size_t i = 0; i < CROWD; i++)
        calls[i] = begin_call(1, adds(i));
    for (size_t i = 0; i < CROWD; i++)
        assert_int_equal(finish(calls[i]).status, TROUPE_OK);
    assert_in_range(trips(), 1, 3);
}

/* ---- one transaction ---- */

static void an_entity_that_nobody_waits_for_is_not_restarted(void **state)
{
    make_loads_take(TRIP_MS);
    assert_reply(run(ann, pay(1, unloaded_beside(bob))), "99");
    assert_int_equal(conflicts(), 0);
    assert_int_equal(loads_n, 1);
}

static void a_call_that_comes_during_the_load_does_not_wait(void **state)
{
    const char *far = unloaded_beside(bob);
    make_loads_take(5 * TRIP_MS);
    struct testcluster_peer *payment = begin(0, ann, pay(1, far));
    testcluster_run(&t, 20);
    assert_string_equal(balance(0, ann), "100");
    assert_int_equal(trips(), 0);
    assert_reply(finish(payment), "99");
    assert_int_equal(conflicts(), 1);
    assert_int_equal(loads_n, 1);
    assert_string_equal(balance(0, far), "1");
}

static void a_load_that_takes_too_long_aborts_the_transaction(void **state)
{
    make_loads_take(3000);
    struct testcluster_peer *payment = begin(0, ann, pay(1, unloaded_beside(bob)));
    assert_reply(run(ann, "add 5"), "105");
    assert_int_equal(trips(), 0);
    assert_fails(finish(payment), TROUPE_ABORTED, "could not be loaded in time");
    assert_int_equal(trips(), 10);
    assert_string_equal(balance(0, ann), "105");
}

static void a_caller_that_gives_up_leaves_nothing(void **state)
{
    struct rpc_call calls[] = {adds(0), wallet_call(ann, "plain", "add 1"), adds(1)};
    make_loads_take(5 * TRIP_MS);
    assert_int_not_equal(finish(testcluster_begin(&t, 0, calls, 3, TRIP_MS)).status, TROUPE_OK);
    assert_int_equal(trips(), 1);
    testcluster_run(&t, 1000);
    assert_string_equal(balance(0, ann), "100");
    assert_false(has_locks(&t, 0));
}

static void a_participant_that_differs_in_each_run_restarts_once(void **state)
{
    make_loads_take(TRIP_MS);
    struct testcluster_peer *first = begin(0, ann, "add 1; fresh (add 1)");
    struct testcluster_peer *second = begin(0, ann, "add 1; fresh (add 1)");
    testcluster_run(&t, 10);
    struct testcluster_peer *third = begin(0, ann, "add 1; fresh (add 1)");
    assert_int_equal(finish(first).status, TROUPE_OK);
    assert_int_equal(finish(second).status, TROUPE_OK);
    assert_int_equal(finish(third).status, TROUPE_OK);
    assert_in_range(trips(), 3, 7);
    assert_string_equal(balance(0, ann), "103");
}

/* ---- order ---- */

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

/* Leaves ann's cast "log a" in an aside for so long. */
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
    assert_true(testcluster_until(&t, is_down, 0, 5000));
    assert_reply(call(1, ann, "entries", ""), "ab");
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

/* The first call's commit is lost while the others are in an aside. */
static void a_call_that_restarts_stays_ahead_of_the_aside(void **state)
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

static void a_batch_of_an_older_node_keeps_its_order_during_an_outage(void **state)
{
    struct rpc_call calls[] = {wallet_call(ann, "run", TEXT("log a; also %s (add 1)", bob)),
                               wallet_call(ann, "plain", "log b")};
    t.nodes[1].refuses = TROUPE_UNAVAILABLE;
    t.as_node = true;
    struct testcluster_peer *request = testcluster_begin(&t, 0, calls, 2, CALL_MS);
    t.as_node = false;
    testcluster_run(&t, 200);
    t.nodes[1].refuses = TROUPE_OK;
    assert_reply(finish(request), "100");
    assert_reply(call(0, ann, "entries", ""), "ab");
}

static bool has_aside(struct testcluster *tc, uint32_t n)
{
    return tc->nodes[n].rt->entities.asides_n > 0;
}

static void only_a_forwarded_batch_waits_in_an_aside_during_an_outage(void **state)
{
    for (size_t n = 1; n <= 2; n++) {
        struct rpc_call calls[] = {wallet_call(ann, "run", TEXT("log a; also %s (add 1)", bob)),
                                   wallet_call(ann, "balance", "")};
        t.nodes[1].refuses = TROUPE_UNAVAILABLE;
        struct testcluster_peer *request = testcluster_begin(&t, 2, calls, n, CALL_MS);
        assert_int_equal(testcluster_until(&t, has_aside, 0, 500), n > 1);
        t.nodes[1].refuses = TROUPE_OK;
        assert_reply(finish(request), "100");
    }
}

static bool is_frozen_for_ann(struct testcluster *tc, uint32_t n)
{
    return tc->nodes[n].rt->ownership.entries[entity_pid("wallet", ann)].state == OWNERSHIP_FROZEN;
}

/* The second call is parked while the first still has the lock. */
static void a_batch_keeps_its_order_if_its_partition_freezes_during_an_attempt(void **state)
{
    struct rpc_call calls[] = {wallet_call(ann, "run", TEXT("log a; also %s (add 1)", bob)),
                               wallet_call(ann, "plain", "log b")};
    t.nodes[1].paused = true;
    struct testcluster_peer *request = testcluster_begin(&t, 0, calls, 2, CALL_MS);
    testcluster_run(&t, 10);
    testcluster_send(&t, 0, "$node", "self", "drain", 0, CALL_MS);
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

/* Makes the nodes forward as older ones do, which do not number their requests. */
static void erase_batch_numbers(struct testcluster *tc, uint32_t n)
{
    for (struct runtime_peer_request *r = tc->fx.peers; r != NULL; r = r->next)
        r->rpc.batch = 0;
}

static void an_older_nodes_batch_keeps_its_order(void **state)
{
    t.collected = erase_batch_numbers;
    a_batch_that_is_forwarded_in_pieces_keeps_its_order(state);
    assert_int_equal(conflicts(), 0);
}

static void an_older_nodes_batch_waits_for_an_unreachable_participant(void **state)
{
    struct rpc_call calls[] = {wallet_call(ann, "run", TEXT("log a; also %s (add 1)", cat)),
                               wallet_call(ann, "plain", "log b"),
                               STEPS({ann, "run", "log c"}, {bob, "run", "add 1"})};
    t.collected = erase_batch_numbers;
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

static void entities_with_the_same_hash_share_no_aside(void **state)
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

static void a_cast_in_an_aside_does_not_recreate_a_purged_entity(void **state)
{
    put_a_cast_aside(5 * TRIP_MS);
    assert_int_equal(call(0, ann, "$purge", "").status, TROUPE_OK);
    assert_string_equal(balance(0, ann), "0"); /* loads the entity */
    testcluster_run(&t, 10 * TRIP_MS);
    assert_reply(call(0, ann, "entries", ""), "");
}

/* ---- memory and stops ---- */

static void participants_that_are_unloaded_at_once_do_not_starve_a_crowd(void **state)
{
    t.entities_max = 1;
    start_wallets(1);
    run_crowd(adds, CROWD, 4);
    assert_in_range(conflicts(), 1, 2 * CROWD);
}

static void let_few_calls_wait(struct testcluster *tc, uint32_t n, struct runtime_config *config)
{
    config->calls_waiting_max = 8;
}

static void a_batch_that_may_not_wait_is_shed(void **state)
{
    struct rpc_call calls[CROWD];
    t.tune = let_few_calls_wait;
    start_wallets(1);
    for (size_t i = 0; i < CROWD; i++)
        calls[i] = lists(i);
    make_loads_take(TRIP_MS);
    size_t ok_n =
        finish_all(testcluster_begin(&t, 0, calls, CROWD, CALL_MS), TROUPE_RESOURCE_EXHAUSTED);
    assert_in_range(ok_n, 1, 8);
    assert_string_equal(balance(0, ann), TEXT("%zu", 100 + ok_n));
    assert_false(has_locks(&t, 0));
}

static void a_node_stops_while_calls_wait_for_loads(void **state)
{
    struct rpc_call calls[] = {adds(0), adds(1)};
    make_loads_take(5 * TRIP_MS);
    struct testcluster_peer *request = testcluster_begin(&t, 0, calls, 2, CALL_MS);
    testcluster_run(&t, 20);
    testcluster_stop(&t, 0);
    assert_int_equal(finish(request).status, TROUPE_UNAVAILABLE);
    assert_true(testcluster_until(&t, is_down, 0, 5000));
}

/* Sends calls that log "abcd" through node n, and returns when they are in an aside. They have no
 * request ids, which would hide a second run. */
static struct testcluster_peer *put_a_batch_aside(uint32_t n, const char *far)
{
    struct rpc_call calls[] = {wallet_call(ann, "run", TEXT("log a; also %s (add 1)", far)),
                               wallet_call(ann, "run", "log b"),
                               STEPS({ann, "run", "log c"}, {far, "run", "add 1"}),
                               wallet_call(ann, "run", "log d")};
    for (size_t i = 0; i < 4; i++)
        calls[i].sequence = 0;
    make_loads_take(TRIP_MS);
    struct testcluster_peer *request = testcluster_begin(&t, n, calls, 4, CALL_MS);
    testcluster_run(&t, 10);
    assert_int_equal(conflicts(), 1);
    assert_null(testcluster_answered(request));
    return request;
}

/* Makes ann's node leave at each stage of the wait, with the participant on that node or another.
 */
static void leave_during_loads(void (*leave)(struct testcluster *tc, uint32_t n), uint32_t through)
{
    static const uint64_t DELAYS_MS[] = {0, 50, 88, 90, 91, 92, 93, 94, 96, 98, 100, 104};
    for (size_t i = 0; i < 2 * sizeof DELAYS_MS / sizeof DELAYS_MS[0]; i++) {
        begin_anew();
        start_wallets(2);
        const char *far = unloaded_beside(i % 2 == 0 ? ann : bob);
        struct testcluster_peer *request = put_a_batch_aside(through, far);
        testcluster_run(&t, DELAYS_MS[i / 2]);
        leave(&t, 0);
        assert_int_equal(finish_all(request, TROUPE_OK), 4);
        assert_true(testcluster_until(&t, has_all, 1, 10000));
        testcluster_run(&t, 2000);
        assert_reply(call(1, ann, "entries", ""), "abcd");
        assert_string_equal(balance(1, far), "2");
        assert_false(has_locks(&t, 1));
    }
}

static void calls_in_an_aside_run_once_when_their_partition_moves(void **state)
{
    leave_during_loads(drain, 0);
    leave_during_loads(drain, 1);
}

static void calls_in_an_aside_run_once_when_their_node_stops(void **state)
{
    leave_during_loads(testcluster_stop, 0);
    leave_during_loads(testcluster_stop, 1);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        ON_1_AND_3_NODES(participants_load_side_by_side),
        ON_1_AND_3_NODES(the_calls_of_one_request_restart_once_each),
        ON_1_AND_3_NODES(each_link_of_a_chain_loads_side_by_side),
        ON_1_AND_3_NODES(a_thousand_callers_share_their_loads),
        ON_1_AND_3_NODES(clients_transactions_load_before_they_run),
        ON_1_AND_3_NODES(readers_load_side_by_side),
        ON_1_AND_3_NODES(a_reminder_runs_once_however_long_its_loads_take),
        ON_NODES(3, single_forwarded_calls_load_side_by_side),
        ON_1_AND_3_NODES(an_entity_that_nobody_waits_for_is_not_restarted),
        ON_1_AND_3_NODES(a_call_that_comes_during_the_load_does_not_wait),
        ON_1_AND_3_NODES(a_load_that_takes_too_long_aborts_the_transaction),
        ON_1_AND_3_NODES(a_caller_that_gives_up_leaves_nothing),
        ON_1_AND_3_NODES(a_participant_that_differs_in_each_run_restarts_once),
        ON_1_AND_3_NODES(the_calls_of_a_request_keep_their_order),
        ON_1_AND_3_NODES(an_entitys_messages_keep_their_order),
        ON_NODES(3, a_handoff_keeps_the_order),
        ON_NODES(3, a_stop_keeps_the_order),
        ON_NODES(1, an_entity_that_is_loaded_again_keeps_the_order),
        ON_NODES(1, a_call_that_restarts_stays_ahead_of_the_aside),
        ON_NODES(3, a_batch_that_is_forwarded_in_pieces_keeps_its_order),
        ON_NODES(2, a_batch_keeps_its_order_while_a_participant_is_unreachable),
        ON_NODES(2, a_batch_of_an_older_node_keeps_its_order_during_an_outage),
        ON_NODES(3, only_a_forwarded_batch_waits_in_an_aside_during_an_outage),
        ON_NODES(3, a_batch_keeps_its_order_if_its_partition_freezes_during_an_attempt),
        ON_NODES(2, a_call_that_restarts_in_a_frozen_partition_stays_first),
        ON_NODES(2, a_forwarded_batch_holds_up_no_other_request),
        ON_NODES(3, a_batch_that_is_forwarded_twice_keeps_its_number),
        ON_NODES(3, an_older_nodes_batch_keeps_its_order),
        ON_NODES(3, an_older_nodes_batch_waits_for_an_unreachable_participant),
        ON_1_AND_3_NODES(a_transaction_that_begins_with_a_read_keeps_its_place),
        ON_NODES(1, a_reply_does_not_wait),
        ON_NODES(1, entities_with_the_same_hash_share_no_aside),
        ON_NODES(1, a_cast_in_an_aside_does_not_recreate_a_purged_entity),
        WALLETS(participants_that_are_unloaded_at_once_do_not_starve_a_crowd),
        WALLETS(a_batch_that_may_not_wait_is_shed),
        ON_NODES(1, a_node_stops_while_calls_wait_for_loads),
        WALLETS(calls_in_an_aside_run_once_when_their_partition_moves),
        WALLETS(calls_in_an_aside_run_once_when_their_node_stops),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
