/* Transactions of ann whose other participants are not in memory, with a store that is far away. */
#include "tests/sim/transactions/wallet_loads.h"

enum { CROWD = 40, CROWD_MAX = 1000 };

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

/* With so many requests, some share a bucket in the table of wait queues. */
static void reads_pass_a_crowd_that_waits_for_loads(void **state)
{
    static struct testcluster_peer *reads[CROWD_MAX / 2];
    make_loads_take(5 * TRIP_MS);
    for (size_t i = 0; i < CROWD_MAX / 2; i++)
        begin_call(0, adds(i));
    testcluster_run(&t, 20);
    for (size_t i = 0; i < CROWD_MAX / 2; i++)
        reads[i] = begin_call(0, wallet_call(ann, "balance", ""));
    for (size_t i = 0; i < CROWD_MAX / 2; i++)
        assert_reply(finish(reads[i]), "100");
    assert_int_equal(trips(), 0);
}

/* Each call of the first half puts the whole second half aside again. */
static void later_transactions_request_their_loads_once(void **state)
{
    struct rpc_call calls[CROWD];
    for (size_t i = 0; i < CROWD; i++)
        calls[i] = i < CROWD / 2 ? adds(i) : STEPS({ann, "run", "add 1"}, {bob, "run", "add 1"});
    make_loads_take(TRIP_MS);
    t.forwarded = 0;
    assert_int_equal(finish_all(testcluster_begin(&t, 0, calls, CROWD, CALL_MS), TROUPE_OK), CROWD);
    assert_in_range(t.forwarded, 1, 5 * CROWD);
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

/* A slow commit makes the participant's call and a read meet in bob's mailbox. */
static void calls_of_a_remote_participant_do_not_wait(void **state)
{
    make_loads_take(5 * TRIP_MS);
    t.save_ns = 50 * TESTCLUSTER_MS;
    begin(1, bob, "add 1");
    struct testcluster_peer *payment =
        begin(0, ann, TEXT("add 1; also %s (%s)", bob, pay(1, unloaded_beside(ann))));
    testcluster_run(&t, 10);
    assert_string_equal(balance(1, bob), "101");
    assert_int_equal(trips(), 0);
    assert_reply(finish(payment), "101");
}

static void a_postponed_call_does_not_wait_for_later_loads(void **state)
{
    struct rpc_call calls[] = {
        wallet_call(ann, "run", pay(1, bob)),
        STEPS({ann, "run", "add 1"}, {unloaded_beside(ann), "run", "add 1"})};
    make_loads_take(8 * TRIP_MS);
    t.nodes[1].refuses = TROUPE_UNAVAILABLE;
    struct testcluster_peer *request = testcluster_begin(&t, 0, calls, 2, CALL_MS);
    testcluster_run(&t, 20);
    t.nodes[1].refuses = TROUPE_OK;
    testcluster_run(&t, 2 * TRIP_MS);
    assert_string_equal(balance(1, bob), "101");
    assert_int_equal(finish_all(request, TROUPE_OK), 2);
}

/* The refusal waits for the save of the state that bob has seen. */
static void a_refused_transaction_does_not_wait_for_loads(void **state)
{
    struct rpc_call durable = wallet_call(bob, "plain", "add 1");
    durable.ack = TROUPE_ACK_DURABLE;
    make_loads_take(5 * TRIP_MS);
    t.save_ns = 50 * TESTCLUSTER_MS;
    begin_call(0, durable);
    struct testcluster_peer *payment =
        begin(0, ann, TEXT("add 1; also %s (add -200); also far (add 1)", bob));
    testcluster_run(&t, 10);
    assert_null(testcluster_answered(payment));
    assert_string_equal(balance(0, ann), "100");
    assert_reply(finish(payment), refusal_by(bob));
    assert_int_equal(trips(), 0);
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

static void a_transaction_that_may_not_wait_keeps_its_locks(void **state)
{
    t.tune = let_few_calls_wait;
    start_wallets(2);
    make_loads_take(TRIP_MS);
    struct testcluster_peer *payment = begin(0, ann, pay(1, unloaded_beside(bob)));
    for (size_t i = 0; i < CROWD; i++)
        begin_call(0, wallet_call(ann, "balance", ""));
    assert_reply(finish(payment), "99");
    assert_int_equal(conflicts(), 0);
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

static void a_stopping_node_refuses_calls_that_leave_a_wait_queue(void **state)
{
    struct rpc_call calls[] = {adds(0), wallet_call(ann, "plain", "add 1")};
    make_loads_take(5 * TRIP_MS);
    struct testcluster_peer *request = testcluster_begin(&t, 0, calls, 2, CALL_MS);
    testcluster_run(&t, 20);
    testcluster_stop(&t, 0);
    assert_int_equal(finish_all(request, TROUPE_UNAVAILABLE), 0);
    assert_in_range(trips(), 0, 5);
}

/* Sends calls that log "abcd" through node n, and returns when they are in a wait queue. They have
 * no request ids, which would hide a second run. */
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

static void calls_in_a_wait_queue_run_once_when_their_partition_moves(void **state)
{
    leave_during_loads(drain, 0);
    leave_during_loads(drain, 1);
}

static void calls_in_a_wait_queue_run_once_when_their_node_stops(void **state)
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
        ON_NODES(1, reads_pass_a_crowd_that_waits_for_loads),
        ON_NODES(2, later_transactions_request_their_loads_once),
        ON_1_AND_3_NODES(an_entity_that_nobody_waits_for_is_not_restarted),
        ON_1_AND_3_NODES(a_call_that_comes_during_the_load_does_not_wait),
        ON_NODES(2, calls_of_a_remote_participant_do_not_wait),
        ON_NODES(2, a_postponed_call_does_not_wait_for_later_loads),
        ON_NODES(1, a_refused_transaction_does_not_wait_for_loads),
        ON_1_AND_3_NODES(a_load_that_takes_too_long_aborts_the_transaction),
        ON_1_AND_3_NODES(a_caller_that_gives_up_leaves_nothing),
        ON_1_AND_3_NODES(a_participant_that_differs_in_each_run_restarts_once),
        WALLETS(participants_that_are_unloaded_at_once_do_not_starve_a_crowd),
        WALLETS(a_batch_that_may_not_wait_is_shed),
        WALLETS(a_transaction_that_may_not_wait_keeps_its_locks),
        ON_NODES(1, a_node_stops_while_calls_wait_for_loads),
        ON_NODES(1, a_stopping_node_refuses_calls_that_leave_a_wait_queue),
        WALLETS(calls_in_a_wait_queue_run_once_when_their_partition_moves),
        WALLETS(calls_in_a_wait_queue_run_once_when_their_node_stops),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
