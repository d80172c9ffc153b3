/* Transactions whose handlers run in a worker, which answers when the test says so. */
#include "tests/sim/workers/manual_worker.h"

#include "proto/transaction.h"
#include "tests/sim/transactions/outdate.h"

#define ALSO(id)     "['also','till','" id "','pay',null]"
#define PAYS(n, ...) "['durable'," #n ",{'paid':" #n "},[" __VA_ARGS__ "]]"
#define REFUSES      "['refused','FAILED_PRECONDITION','closed']"

static uint64_t sequence;

static struct testcluster_peer *begin_payment(void)
{
    return begin(0, "pay", ++sequence, LONG_MS);
}

/* Works like finish, but lets hardly any time pass. */
static void answer(struct seen_invocation i, const char *results)
{
    say(i.node, i.worker, "{'done':[[%lld,[%s]]]}", i.number, results);
}

static void expect_paid(const char *id, int paid)
{
    char state[32];
    struct rpc_call call = till_call(id, "$get", 0);
    snprintf(state, sizeof state, "{\"paid\":%d}", paid);
    expect(testcluster_begin(&t, 0, &call, 1, LONG_MS), TROUPE_OK, state);
}

/* Each scenario begins after a transaction of till/a and till/b. */
static int set_up(void **state)
{
    open_cluster(NULL);
    struct testcluster_peer *p = begin_payment();
    answer(next_invocation(), PAYS(1, ALSO("b")));
    answer(next_invocation(), PAYS(1));
    expect(p, TROUPE_OK, "1");
    return 0;
}

static void a_refusal_restores_the_state(void **state)
{
    struct testcluster_peer *p = begin_payment();
    answer(next_invocation(), PAYS(2, ALSO("b") ",['timer','t',10,null]"));
    answer(next_invocation(), REFUSES);
    expect(p, TROUPE_FAILED_PRECONDITION, "till/b refused the transaction: closed");
    expect_paid("a", 1);
    expect_paid("b", 1);
    expect_no_invocation();
}

static void a_participant_cannot_ask_for_a_change(void **state)
{
    struct testcluster_peer *p = begin_payment();
    answer(next_invocation(), PAYS(2, ALSO("b")));
    struct seen_invocation participant = next_invocation();
    ask(participant, "till", "c", "pay");
    testcluster_run(&t, 10);
    assert_non_null(strstr(manual.answer, "FAILED_PRECONDITION"));
    answer(participant, PAYS(2));
    expect(p, TROUPE_OK, "2");
}

/* The second payment does not use `also`, although its method has done so. */
static void a_call_behind_a_transaction_that_steps_aside_runs_once(void **state)
{
    struct rpc_call calls[] = {till_call("a", "pay", sequence + 1),
                               till_call("a", "pay", sequence + 2), till_call("a", "get", 0)};
    t.load_ns = 100 * TESTCLUSTER_MS;
    struct testcluster_peer *p = testcluster_begin(&t, 0, calls, 3, LONG_MS);
    struct seen_invocation first = next_invocation();
    answer(first, PAYS(2, ALSO("far")));
    assert_false(testcluster_until(&t, has_invocation, 0, 90));

    struct seen_invocation again = next_invocation();
    assert_true(again.again && again.random == first.random);
    answer(again, PAYS(2, ALSO("far")));
    answer(next_invocation(), PAYS(1));
    struct seen_invocation second = next_invocation();
    assert_true(!second.again && second.random != first.random);
    answer(second, PAYS(3));
    answer(next_invocation(), "['read',33,null,[]]");
    expect(p, TROUPE_OK, "33");
    expect_paid("a", 3);
    expect_no_invocation();
}

/* An SDK runs a repeated invocation under a watchdog, which doubles the cost of a short method. */
static void a_restart_marks_the_call_but_not_the_invocation(void **state)
{
    t.load_ns = 100 * TESTCLUSTER_MS;
    begin_payment();
    struct seen_invocation first = next_invocation();
    begin(0, "get", 0, LONG_MS);
    answer(first, PAYS(2, ALSO("far")));
    answer(next_invocation(), "['read',1,null,[]]");
    struct seen_invocation again = next_invocation();
    assert_true(again.again && again.random == first.random);
    assert_false(again.is_repeated);
}

static void a_busy_entity_gathers_the_loads_of_its_transactions(void **state)
{
    enum { PAYMENTS = 12, LOADS_MAX = 100 };
    char result[96];
    t.fault.op = STORE_LOAD;
    t.fault.n = LOADS_MAX; /* counts the loads down */
    t.load_ns = 100 * TESTCLUSTER_MS;
    for (int i = 0; i < PAYMENTS; i++)
        begin_payment();
    for (int i = 0; i < PAYMENTS; i++) {
        struct seen_invocation first = next_invocation();
        assert_false(first.again);
        testcluster_run(&t, 1);
        snprintf(result, sizeof result, PAYS(2, ALSO("far%d")), i);
        answer(first, result);
    }
    testcluster_run(&t, 10);
    assert_in_range(LOADS_MAX - t.fault.n, 3, 4);

    uint64_t began_ns = t.now.mono_ns;
    for (int i = 0; i < 2 * PAYMENTS; i++) { /* the gathered loads were all in flight together */
        snprintf(result, sizeof result, PAYS(2, ALSO("far%d")), i / 2);
        answer(next_invocation(), i % 2 == 0 ? result : PAYS(1));
    }
    assert_in_range((t.now.mono_ns - began_ns) / TESTCLUSTER_MS, 0, 110);
}

static void gathered_loads_begin_while_the_worker_is_busy(void **state)
{
    t.fault.op = STORE_LOAD;
    t.fault.n = 2; /* counts the loads down */
    t.load_ns = 100 * TESTCLUSTER_MS;
    for (int i = 0; i < 3; i++)
        begin_payment();
    answer(next_invocation(), PAYS(2, ALSO("far")));
    struct seen_invocation second = next_invocation();
    testcluster_run(&t, 1);
    answer(second, PAYS(2, ALSO("away")));
    testcluster_run(&t, 1);
    assert_int_equal(t.fault.n, 1);
    testcluster_run(&t, 4);
    assert_int_equal(t.fault.n, 0);
}

/* The call that only loads till/far is still in its mailbox when the transaction begins again. */
static void a_participant_that_is_busy_after_its_load_runs_once(void **state)
{
    struct rpc_call call = till_call("far", "get", 0);
    t.load_ns = 100 * TESTCLUSTER_MS;
    testcluster_begin(&t, 0, &call, 1, LONG_MS);
    struct testcluster_peer *p = begin_payment();
    struct seen_invocation first = next_invocation();
    begin(0, "get", 0, LONG_MS);
    answer(first, PAYS(2, ALSO("far")));
    answer(next_invocation(), "['read',1,null,[]]");

    testcluster_run(&t, 90);
    struct seen_invocation busy = next_invocation(), again = busy;
    again.number++; /* the next one of the same frame */
    answer(again, PAYS(2, ALSO("far")));
    testcluster_run(&t, 10);
    answer(busy, "['read',0,null,[]]");
    answer(next_invocation(), PAYS(1));
    expect(p, TROUPE_OK, "2");
    expect_paid("far", 1);
    expect_no_invocation();
}

/* Makes till/b cast the method to till/a. */
static void cast_from_b(const char *method)
{
    char result[96];
    struct rpc_call call = till_call("b", "pay", ++sequence);
    testcluster_begin(&t, 0, &call, 1, LONG_MS);
    snprintf(result, sizeof result, PAYS(2, "['cast','till','a','%s',null]"), method);
    answer(next_invocation(), result);
}

static void a_later_cast_does_not_go_to_the_worker_with_another_call(void **state)
{
    cast_from_b("pay");
    struct seen_invocation cast = next_invocation();
    begin(0, "get", 0, LONG_MS);
    cast_from_b("tip");
    testcluster_run(&t, 20);
    t.load_ns = 100 * TESTCLUSTER_MS;
    answer(cast, PAYS(2, ALSO("far")));
    struct seen_invocation read = next_invocation();
    assert_int_equal(read.calls_n, 1);
    answer(read, "['read',1,null,[]]");
    assert_int_equal(next_invocation().random, cast.random);
}

static void a_postponed_call_stays_ahead_of_one_at_the_worker(void **state)
{
    struct rpc_call calls[] = {till_call("a", "pay", sequence + 1),
                               till_call("a", "pay", sequence + 2)};
    t.on_store = outdate_commit;
    struct testcluster_peer *p = testcluster_begin(&t, 0, calls, 2, LONG_MS);
    struct seen_invocation first = next_invocation();
    answer(first, PAYS(2, ALSO("b")));
    answer(next_invocation(), PAYS(2));
    struct seen_invocation second = next_invocation();
    assert_int_not_equal(second.random, first.random);
    testcluster_run(&t, 500);
    answer(second, PAYS(3));

    struct seen_invocation again = next_invocation();
    assert_int_equal(again.random, first.random);
    answer(again, PAYS(2, ALSO("b")));
    answer(next_invocation(), PAYS(2));
    again = next_invocation();
    assert_int_equal(again.random, second.random);
    answer(again, PAYS(3));
    expect(p, TROUPE_OK, "3");
    expect_paid("a", 3);
    expect_no_invocation();
}

static void events_do_not_keep_a_cast_aside(void **state)
{
    cause("['subscribe','news']");
    struct rpc_call call = till_call("b", "pay", ++sequence);
    testcluster_begin(&t, 0, &call, 1, LONG_MS);
    answer(next_invocation(), PAYS(2, "['cast','till','a','pay',null],"
                                      "['publish','news',1],['publish','news',2]"));
    struct seen_invocation cast = next_invocation();
    t.load_ns = 100 * TESTCLUSTER_MS;
    answer(cast, PAYS(2, ALSO("far")));
    struct seen_invocation event = next_invocation();
    assert_non_null(strstr(manual.call, "event"));
    testcluster_run(&t, 200);
    answer(event, PAYS(2));
    assert_int_equal(next_invocation().random, cast.random);
}

static void a_tasks_report_does_not_wait_behind_a_cast(void **state)
{
    start_worker(0, "{'protocol':1,'tasks':[{'name':'job'}]}");
    cause("['task','job','',null,'pay']");
    testcluster_run(&t, 100);
    cast_from_b("pay");
    struct seen_invocation cast = next_invocation();
    begin(0, "get", 0, LONG_MS);
    t.load_ns = 800 * TESTCLUSTER_MS;
    answer(cast, PAYS(2, ALSO("far")));
    finish(next_invocation(), "['read',1,null,[]]");
    say(0, manual.workers_n, "{'finish':[[%lld,'OK',1]]}", manual.attempt);
    assert_true(testcluster_until(&t, has_invocation, 0, 300));
}

/* Lets the payment ask till/c, and then add till/b. */
static void ask_then_add(const char *method, const char *result)
{
    struct seen_invocation first = next_invocation();
    ask(first, "till", "c", method);
    finish(next_invocation(), result);
    answer(first, PAYS(2, ALSO("b")));
}

static void a_method_can_read_before_also(void **state)
{
    struct testcluster_peer *p = begin_payment();
    ask_then_add("get", "['read',0,null,[]]");
    answer(next_invocation(), PAYS(2));
    expect(p, TROUPE_OK, "2");
    expect_paid("b", 2);
}

static void a_method_cannot_write_before_also(void **state)
{
    struct testcluster_peer *p = begin_payment();
    ask_then_add("pay", PAYS(1));
    expect(p, TROUPE_FAILED_PRECONDITION, "only methods that read");
    expect_paid("a", 1);
    expect_no_invocation();
}

/* Lets the payment lock till/a and wait for `id`, whose method then asks till/a. */
static void assert_ask_passes(const char *id)
{
    char also[64];
    struct rpc_call call = till_call(id, "pay", ++sequence);
    struct testcluster_peer *asker = testcluster_begin(&t, 0, &call, 1, LONG_MS);
    struct seen_invocation asking = next_invocation();
    struct testcluster_peer *p = begin_payment();
    snprintf(also, sizeof also, PAYS(2, ALSO("%s")), id);
    finish(next_invocation(), also);

    uint64_t began_ns = t.now.mono_ns;
    ask(asking, "till", "a", "get");
    struct seen_invocation read = next_invocation();
    assert_in_range(t.now.mono_ns - began_ns, 0, 10 * TESTCLUSTER_MS);
    answer(read, "['read',11,null,[]]");
    struct seen_invocation again = next_invocation();
    assert_true(again.again);
    finish(again, PAYS(2));
    assert_non_null(strstr(manual.answer, "11"));
    answer(asking, PAYS(2));
    expect(asker, TROUPE_OK, "2");
    expect(p, TROUPE_OK, "2");
}

static void a_transaction_gives_way_to_an_ask_that_it_waits_for(void **state)
{
    assert_ask_passes("b");
}

static void a_transaction_gives_way_to_an_ask_from_another_node(void **state)
{
    start_node(1);
    assert_ask_passes(till_on(1 - owner_of("a")));
}

static void transactions_that_ask_each_others_entities_do_not_deadlock(void **state)
{
    struct rpc_call call = till_call("c", "pay", ++sequence);
    begin_payment();
    answer(next_invocation(), PAYS(2, ALSO("b")));
    struct seen_invocation of_b = next_invocation();
    testcluster_begin(&t, 0, &call, 1, LONG_MS);
    answer(next_invocation(), PAYS(1, ALSO("d")));
    struct seen_invocation of_d = next_invocation();

    uint64_t began_ns = t.now.mono_ns;
    ask(of_b, "till", "c", "get");
    ask(of_d, "till", "a", "get");
    answer(next_invocation(), "['read',11,null,[]]");
    testcluster_run(&t, 1);
    assert_non_null(strstr(manual.answer, "11"));
    assert_in_range(t.now.mono_ns - began_ns, 50 * TESTCLUSTER_MS, 110 * TESTCLUSTER_MS);
}

static void a_restart_keeps_the_keys_of_calls_without_request_ids(void **state)
{
    const struct rpc_call calls[] = {till_call("a", "pay", 0), till_call("b", "get", 0)};
    struct rpc_call wholes[] = {calls[0], calls[0]};
    const char *const results[2][2] = {{PAYS(2, ALSO("b")), PAYS(2)},
                                       {PAYS(3), "['read',0,null,[]]"}};
    long long earlier = 0;
    assert_int_equal(rpc_transaction_pack(&manual.arena, calls, 2, &wholes[1]), 0);
    for (size_t i = 0; i < 2; i++) {
        t.fault.op = STORE_TRANSACT;
        t.fault.n = 1;
        t.fault.fate = (struct testcluster_fate){.lost = true, .error = TROUPE_EOUTCOME};
        struct testcluster_peer *p = testcluster_begin(&t, 0, &wholes[i], 1, LONG_MS);
        struct seen_invocation runs[4];
        for (size_t k = 0; k < 4; k++) {
            runs[k] = next_invocation();
            answer(runs[k], results[i][k % 2]);
        }
        expect(p, TROUPE_OK, "");
        assert_int_equal(runs[2].random, runs[0].random);
        assert_int_equal(runs[3].random, runs[1].random);
        assert_int_not_equal(runs[1].random, runs[0].random);
        assert_int_not_equal(runs[1].random, earlier);
        earlier = runs[1].random;
    }
}

/* Drains the node of the next invocation, and checks that the other node repeats it. */
static void assert_key_moves(void)
{
    struct seen_invocation first = next_invocation();
    uint32_t owner = first.node;
    struct rpc_call drain = {.kind = troupe_bytes_of("$node"),
                             .id = troupe_bytes_of("self"),
                             .method = troupe_bytes_of("drain")};
    testcluster_begin(&t, owner, &drain, 1, LONG_MS);
    struct seen_invocation second = next_invocation();
    assert_int_equal(second.node, 1 - owner);
    assert_int_equal(second.random, first.random);
    assert_true(second.again);
    finish(second, PAYS(2));
}

static void a_move_keeps_the_key_of_a_call_without_a_request_id(void **state)
{
    start_node(1);
    struct testcluster_peer *p = begin(owner_of("a"), "pay", 0, LONG_MS);
    assert_key_moves();
    expect(p, TROUPE_OK, "2");
}

static void a_move_keeps_the_key_of_a_cast(void **state)
{
    start_node(1);
    cause("['cast','till','b','pay',null]");
    assert_key_moves();
}

static void assert_transaction_moves(bool is_forwarded)
{
    struct rpc_call inner = till_call("a", "pay", 0), whole = {0};
    assert_int_equal(rpc_transaction_pack(&manual.arena, &inner, 1, &whole), 0);
    whole.sequence = ++sequence;
    start_node(1);
    testcluster_begin(&t, owner_of("a") ^ is_forwarded, &whole, 1, LONG_MS);
    assert_key_moves();
}

static void a_moved_transaction_runs_with_again(void **state)
{
    assert_transaction_moves(false);
}

static void a_forwarded_and_moved_transaction_runs_with_again(void **state)
{
    assert_transaction_moves(true);
}

/* Lets the handler of a task's outcome add till/b. Returns the key of that call. */
static long long key_after_outcome(void)
{
    answer(next_invocation(), PAYS(2, ALSO("b")));
    return next_invocation().random;
}

static void a_crash_keeps_the_keys_in_the_transaction_of_a_tasks_outcome(void **state)
{
    start_worker(0, "{'protocol':1,'tasks':[{'name':'job'}]}");
    cause("['task','job','',null,'pay']");
    testcluster_run(&t, 100);
    say(0, manual.workers_n, "{'finish':[[%lld,'OK',1]]}", manual.attempt);
    long long first = key_after_outcome();
    testcluster_crash(&t, 0);
    t.nodes[0].believes = STORE_FATE_BURIED;
    start_node(0);
    assert_int_equal(key_after_outcome(), first);
}

static void a_reminder_whose_participant_is_slow_backs_off(void **state)
{
    uint64_t last_ns = 0;
    start_node(1);
    char effect[64];
    snprintf(effect, sizeof effect, "['also','till','%s','pay',null]", till_on(1 - owner_of("a")));
    cause("['remind','pay',0,0,'once',null]");
    for (uint64_t pause_ms = 500; pause_ms <= 4000; pause_ms *= 2) {
        struct seen_invocation reminder = next_invocation();
        assert_true(t.now.mono_ns - last_ns >= (pause_ms + 900) * TESTCLUSTER_MS);
        last_ns = t.now.mono_ns;
        say(reminder.node, reminder.worker, "{'done':[[%lld,[['durable',2,null,[%s]]]]]}",
            reminder.number, effect);
        struct seen_invocation slow = next_invocation();
        testcluster_run(&t, 1100);
        finish(slow, PAYS(2));
    }
}

static void a_reminder_waits_longer_for_an_ask_after_each_restart(void **state)
{
    static const char adds[] = "['durable',2,null,[" ALSO("b") "]]";
    cause("['remind','pay',0,0,'once',null]");
    answer(next_invocation(), adds);
    ask(next_invocation(), "till", "c", "get");
    next_invocation(); /* the read, which stays unanswered */
    struct seen_invocation reminder = next_invocation();
    for (uint64_t least_ms = 100; least_ms <= 400; least_ms *= 2) {
        uint64_t began_ns = t.now.mono_ns;
        answer(reminder, adds);
        reminder = next_invocation();
        assert_true(t.now.mono_ns - began_ns >= least_ms * TESTCLUSTER_MS);
    }
}

static void a_declared_method_is_a_transaction_whoever_runs_it(void **state)
{
    static const char *const causes[] = {
        "['remind','settle',0,0,'once',null]", "['remind','settle daily',0,0,'once',null]",
        "['send','till','b','settle',null,0]", "['cast','till','b','settle',null]"};
    start_worker(0, TILL_HELLO("{'name':'settle','transaction':true},"));
    for (size_t i = 0; i < sizeof causes / sizeof causes[0]; i++) {
        struct runtime_stats before, after;
        cause("%s", causes[i]);
        testcluster_stats(&t, 0, &before);
        finish(next_invocation(), PAYS(2));
        testcluster_stats(&t, 0, &after);
        assert_int_equal(after.transactions.committed, before.transactions.committed + 1);
    }
}

static void the_late_result_of_a_participant_is_dropped(void **state)
{
    struct testcluster_peer *p = begin_payment();
    answer(next_invocation(), PAYS(2, ALSO("b")));
    struct seen_invocation participant = next_invocation();
    expect(p, TROUPE_ABORTED, "not finished: till/b did not agree");
    finish(participant, PAYS(2));
    expect_paid("a", 1);
    expect_paid("b", 1);
    expect_no_invocation();
}

static void a_transaction_outlives_its_caller(void **state)
{
    struct testcluster_peer *p = begin(0, "pay", ++sequence, 100);
    answer(next_invocation(), PAYS(2, ALSO("b")));
    struct seen_invocation participant = next_invocation();
    expect(p, TROUPE_UNAVAILABLE, "may still commit");
    finish(participant, PAYS(2));
    expect(begin(0, "pay", sequence, LONG_MS), TROUPE_OK, "2");
    expect_paid("b", 2);
}

static void a_result_with_also_outlives_its_caller(void **state)
{
    struct testcluster_peer *p = begin(0, "pay", ++sequence, 100);
    struct seen_invocation first = next_invocation();
    expect(p, TROUPE_UNKNOWN, "");
    answer(first, PAYS(2, ALSO("b")));
    struct seen_invocation participant = next_invocation();
    p = begin(0, "pay", sequence, LONG_MS);
    finish(participant, PAYS(2));
    expect(p, TROUPE_OK, "2");
    expect_paid("b", 2);
    expect_no_invocation();
}

static void a_result_without_a_caller_does_not_step_aside(void **state)
{
    struct testcluster_peer *p = begin(0, "pay", ++sequence, 100);
    struct seen_invocation first = next_invocation();
    expect(p, TROUPE_UNKNOWN, "");
    begin(0, "get", 0, LONG_MS);
    testcluster_run(&t, 10);
    answer(first, PAYS(2, ALSO("far")));
    answer(next_invocation(), PAYS(7));
    answer(next_invocation(), "['read',2,null,[]]");
    expect_paid("a", 2);
    expect_paid("far", 7);
}

/* Begins two payments. Returns the invocation of the second, which runs on top of the first one's
 * batch, once the commit of that batch is in flight. */
static struct seen_invocation begin_on_batch(struct testcluster_peer *p[2],
                                             struct testcluster_fate fate)
{
    t.fault.op = STORE_TRANSACT;
    t.fault.n = 1;
    t.fault.fate = fate;
    p[0] = begin_payment();
    answer(next_invocation(), PAYS(2, ALSO("b")));
    struct seen_invocation participant = next_invocation();
    p[1] = begin_payment();
    answer(participant, PAYS(2));
    struct seen_invocation second = next_invocation();
    testcluster_run(&t, 10);
    assert_true(t.fault.n == 0 && testcluster_answered(p[0]) == NULL);
    return second;
}

static void a_hot_entity_shares_a_commit(void **state)
{
    t.fault.op = STORE_TRANSACT;
    t.fault.n = 3; /* counts the commits down */
    struct testcluster_peer *p[] = {begin_payment(), begin_payment(), begin_payment()};
    answer(next_invocation(), PAYS(2, ALSO("b")));
    answer(next_invocation(), PAYS(2));
    answer(next_invocation(), PAYS(3, ALSO("b")));
    answer(next_invocation(), PAYS(3));
    answer(next_invocation(), PAYS(4, ALSO("b")));
    answer(next_invocation(), PAYS(4));
    expect(p[0], TROUPE_OK, "2");
    expect(p[1], TROUPE_OK, "3");
    expect(p[2], TROUPE_OK, "4");
    assert_int_equal(t.fault.n, 2);
}

/* Makes n payments that wait together and take 1 ms each. Returns the number of their commits. */
static uint32_t commits_of_payments(uint32_t n)
{
    struct testcluster_peer *last = NULL;
    t.fault.op = STORE_TRANSACT;
    t.fault.n = n;
    for (uint32_t i = 0; i < n; i++)
        last = begin_payment();
    for (uint32_t i = 0; i < n; i++) {
        struct seen_invocation first = next_invocation();
        testcluster_run(&t, 1);
        answer(first, PAYS(2, ALSO("b")));
        answer(next_invocation(), PAYS(2));
    }
    expect(last, TROUPE_OK, "2");
    return n - t.fault.n;
}

static void a_batch_stays_open_for_four_commit_times(void **state)
{
    assert_int_equal(commits_of_payments(4), 1); /* a commit takes 1 ms */
    assert_int_equal(commits_of_payments(7), 2);
    t.save_ns = 2 * TESTCLUSTER_MS;
    commits_of_payments(1);
    assert_int_equal(commits_of_payments(11), 1);
    assert_int_equal(commits_of_payments(15), 2);
    t.save_ns = 50 * TESTCLUSTER_MS;
    commits_of_payments(1);
    assert_int_equal(commits_of_payments(15), 1);
    assert_int_equal(commits_of_payments(19), 2);
}

static void a_lone_caller_does_not_wait_for_a_batch_to_close(void **state)
{
    t.save_ns = 3 * TESTCLUSTER_MS;
    commits_of_payments(1);
    uint64_t began_ns = t.now.mono_ns;
    commits_of_payments(1);
    assert_in_range((t.now.mono_ns - began_ns) / TESTCLUSTER_MS, 5, 7);
}

static void a_result_on_top_of_a_batch_waits_for_the_commit(void **state)
{
    struct testcluster_peer *p[2];
    finish(begin_on_batch(p, (struct testcluster_fate){.back_ns = 100 * TESTCLUSTER_MS}),
           PAYS(3, ALSO("b")));
    expect(p[0], TROUPE_OK, "2");
    answer(next_invocation(), PAYS(30));
    expect(p[1], TROUPE_OK, "3");
    expect_paid("a", 3);
    expect_paid("b", 30);
}

static void a_rollback_drops_the_results_on_top_of_the_batch(void **state)
{
    const struct testcluster_fate lost = {
        .lost = true, .error = TROUPE_EOUTCOME, .back_ns = 100 * TESTCLUSTER_MS};
    for (int is_late = 0; is_late < 2; is_late++) {
        struct testcluster_peer *p[2];
        struct seen_invocation second = begin_on_batch(p, lost);
        if (!is_late)
            finish(second, PAYS(3));
        testcluster_run(&t, 200);
        if (is_late)
            finish(second, PAYS(3));
        answer(next_invocation(), REFUSES);
        expect(p[0], TROUPE_FAILED_PRECONDITION, "closed");
        answer(next_invocation(), REFUSES);
        expect(p[1], TROUPE_FAILED_PRECONDITION, "closed");
        expect_paid("a", 1);
        expect_paid("b", 1);
    }
}

/* Begins a client's transaction that has the one call of till/a. */
static struct testcluster_peer *begin_transaction(uint32_t timeout_ms)
{
    struct rpc_call inner = till_call("a", "pay", 0), whole = {0};
    assert_int_equal(rpc_transaction_pack(&manual.arena, &inner, 1, &whole), 0);
    whole.sequence = sequence;
    return testcluster_begin(&t, 0, &whole, 1, timeout_ms);
}

static void a_retry_waits_for_a_clients_transaction(void **state)
{
    sequence++;
    struct testcluster_peer *p = begin_transaction(LONG_MS);
    struct seen_invocation first = next_invocation();
    struct testcluster_peer *retry = begin_transaction(LONG_MS);
    finish(first, PAYS(2));
    expect(p, TROUPE_OK, "2");
    expect(retry, TROUPE_OK, "2");
    expect_no_invocation();
}

static void a_clients_transaction_ends_with_its_caller(void **state)
{
    sequence++;
    struct testcluster_peer *p = begin_transaction(100);
    struct seen_invocation first = next_invocation();
    expect(p, TROUPE_UNAVAILABLE, "");
    finish(first, PAYS(2));
    expect_paid("a", 1);
    p = begin_transaction(LONG_MS);
    answer(next_invocation(), PAYS(3));
    expect(p, TROUPE_OK, "3");
}

/* Ann's own call and a cast that she has caused wait in one mailbox, and share an invocation. */
static void a_listed_call_is_not_on_behalf_like_its_neighbor(void **state)
{
    static const struct troupe_caller ann = {"ann", TROUPE_PROOF_JWT, "{}", "", false};
    struct rpc_call get = till_call("b", "get", 0), busy = {0}, whole = {0};
    struct rpc_call listed[] = {till_call("c", "pay", 0), till_call("b", "pay", 0)};
    assert_int_equal(rpc_transaction_pack(&manual.arena, listed, 2, &whole), 0);
    assert_int_equal(rpc_transaction_pack(&manual.arena, &get, 1, &busy), 0);
    testcluster_begin(&t, 0, &busy, 1, LONG_MS); /* so that no call overtakes the cast */
    struct seen_invocation blocker = next_invocation();
    t.caller = &ann;
    cause("['cast','till','b','tip',null]");
    testcluster_begin(&t, 0, &whole, 1, LONG_MS);
    t.caller = NULL;
    finish(next_invocation(), PAYS(1));
    finish(blocker, "['read',0,null,[]]");
    struct seen_invocation shared = next_invocation();
    assert_int_equal(shared.calls_n, 2);
    assert_int_equal(shared.on_behalf, 1);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_refusal_restores_the_state),
        TEST(a_participant_cannot_ask_for_a_change),
        TEST(a_call_behind_a_transaction_that_steps_aside_runs_once),
        TEST(a_restart_marks_the_call_but_not_the_invocation),
        TEST(a_busy_entity_gathers_the_loads_of_its_transactions),
        TEST(gathered_loads_begin_while_the_worker_is_busy),
        TEST(a_participant_that_is_busy_after_its_load_runs_once),
        TEST(a_later_cast_does_not_go_to_the_worker_with_another_call),
        TEST(a_postponed_call_stays_ahead_of_one_at_the_worker),
        TEST(events_do_not_keep_a_cast_aside),
        TEST(a_tasks_report_does_not_wait_behind_a_cast),
        TEST(a_method_can_read_before_also),
        TEST(a_method_cannot_write_before_also),
        TEST(a_transaction_gives_way_to_an_ask_that_it_waits_for),
        TEST(a_transaction_gives_way_to_an_ask_from_another_node),
        TEST(transactions_that_ask_each_others_entities_do_not_deadlock),
        TEST(a_restart_keeps_the_keys_of_calls_without_request_ids),
        TEST(a_move_keeps_the_key_of_a_call_without_a_request_id),
        TEST(a_move_keeps_the_key_of_a_cast),
        TEST(a_moved_transaction_runs_with_again),
        TEST(a_forwarded_and_moved_transaction_runs_with_again),
        TEST(a_crash_keeps_the_keys_in_the_transaction_of_a_tasks_outcome),
        TEST(a_reminder_whose_participant_is_slow_backs_off),
        TEST(a_reminder_waits_longer_for_an_ask_after_each_restart),
        TEST(a_declared_method_is_a_transaction_whoever_runs_it),
        TEST(the_late_result_of_a_participant_is_dropped),
        TEST(a_transaction_outlives_its_caller),
        TEST(a_result_with_also_outlives_its_caller),
        TEST(a_result_without_a_caller_does_not_step_aside),
        TEST(a_hot_entity_shares_a_commit),
        TEST(a_batch_stays_open_for_four_commit_times),
        TEST(a_lone_caller_does_not_wait_for_a_batch_to_close),
        TEST(a_result_on_top_of_a_batch_waits_for_the_commit),
        TEST(a_rollback_drops_the_results_on_top_of_the_batch),
        TEST(a_retry_waits_for_a_clients_transaction),
        TEST(a_clients_transaction_ends_with_its_caller),
        TEST(a_listed_call_is_not_on_behalf_like_its_neighbor),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
