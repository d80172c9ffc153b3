/* Calls that a worker has seen: they finish after their deadline, no error denies that they ran,
 * and a second run has `again`. */
#include "tests/sim/workers/manual_worker.h"

#include "node/runtime/runtime_impl.h"

/* The gateway turns an UNKNOWN with this phrase into 503 instead of 500. */
#define RETRYABLE "with the same request id"

static int set_up(void **state)
{
    (void)state;
    open_cluster(NULL);
    return 0;
}

/* Lets call 1 expire at its worker. */
static struct seen_invocation outlive_caller(uint32_t n)
{
    struct testcluster_peer *p = begin(n, "pay", 1, 500);
    struct seen_invocation i = next_invocation();
    assert_non_null(strstr(expect(p, TROUPE_UNKNOWN, "still running"), RETRYABLE));
    return i;
}

static void kill_worker(struct seen_invocation i)
{
    testcluster_hear_worker(
        &t, i.node, worker_frame_new(i.worker, WORKER_GONE, troupe_bytes(NULL, 0)), t.now.mono_ns);
    testcluster_run(&t, 10);
}

static struct seen_invocation expect_run(bool again)
{
    struct seen_invocation i = next_invocation();
    assert_int_equal(i.again, again);
    return i;
}

static uint64_t calls_waiting(void)
{
    struct runtime_stats stats;
    testcluster_stats(&t, 0, &stats);
    return stats.calls_waiting + stats.calls_gated;
}

/* ---- a started call finishes ---- */

static void a_forwarded_call_finishes_and_its_retry_gets_the_reply(void **state)
{
    (void)state;
    start_node(1);
    uint32_t other = 1 - owner_of("a");
    struct seen_invocation i = outlive_caller(other);
    expect(begin(other, "pay", 1, 500), TROUPE_UNKNOWN, "still running");
    expect(begin(other, "pay", 2, 500), TROUPE_DEADLINE_EXCEEDED, "not executed");
    ask(i, "till", "b", "pay");
    finish(next_invocation(), PAID);
    assert_non_null(strstr(manual.answer, "OK"));
    finish(i, PAID);
    expect(begin(other, "$get", 0, 500), TROUPE_OK, "\"paid\":7");
    expect(begin(other, "pay", 1, 500), TROUPE_OK, "7");
    expect_no_invocation();
    assert_int_equal(manual.cancels_n, 0);
}

static void a_waiting_retry_gets_a_result_that_is_not_stored(void **state)
{
    (void)state;
    struct seen_invocation i = outlive_caller(0);
    struct testcluster_peer *retry = begin(0, "pay", 1, LONG_MS);
    finish(i, "['failed','boom']");
    expect(retry, TROUPE_INTERNAL, "boom");
    expect_no_invocation();
}

static void a_retry_behind_a_slow_call_does_not_deny_the_first_attempt(void **state)
{
    (void)state;
    finish(outlive_caller(0), PAID);
    struct testcluster_peer *slow = begin(0, "pay", 2, 1000);
    next_invocation();
    expect(begin(0, "pay", 1, 500), TROUPE_UNKNOWN, "earlier attempt");
    expect(slow, TROUPE_UNKNOWN, "still running"); /* the node closes with a detached call */
}

static void two_attempts_do_not_share_an_invocation(void **state)
{
    (void)state;
    struct rpc_call calls[] = {till_call("a", "pay", 1), till_call("a", "pay", 1)};
    calls[1].again = true;
    struct testcluster_peer *p = testcluster_begin(&t, 0, calls, 2, LONG_MS);
    struct seen_invocation i = next_invocation();
    assert_int_equal(i.calls_n, 1);
    finish(i, PAID);
    expect(p, TROUPE_OK, "7");
}

static void a_detached_call_leaves_nothing_behind(void **state)
{
    (void)state;
    const char *results[] = {"", "['durable',0,{},[['later']]]", "['delete',0,null,[]]",
                             "['volatile',0,{},[['stop']]]", "['unfit','no']"};
    for (size_t i = 0; i < sizeof results / sizeof results[0]; i++) {
        t.client = 100 + i;
        finish(outlive_caller(0), results[i]);
        expect_no_invocation();
        assert_int_equal(calls_waiting(), 0);
    }
}

static void a_lost_invocation_is_repeated_only_for_a_waiting_caller(void **state)
{
    (void)state;
    kill_worker(outlive_caller(0));
    start_worker(0, FIRST_HELLO);
    expect_no_invocation();
    assert_int_equal(calls_waiting(), 0);
}

static void a_read_is_cancelled_unless_a_write_shares_its_invocation(void **state)
{
    (void)state;
    expect(begin(0, "get", 0, 500), TROUPE_DEADLINE_EXCEEDED, "this entity is unchanged");
    next_invocation();
    assert_int_equal(manual.cancels_n, 1);
    struct rpc_call calls[] = {till_call("a", "get", 0), till_call("a", "pay", 0)};
    expect(testcluster_begin(&t, 0, calls, 2, 500), TROUPE_UNKNOWN, "Read the state");
    finish(expect_run(false), "['read',0,null,[]]," PAID);
    assert_int_equal(manual.cancels_n, 1);
    expect(begin(0, "$get", 0, 500), TROUPE_OK, "\"paid\":7");
}

static void a_slow_send_from_another_node_runs_once(void **state)
{
    (void)state;
    start_node(1);
    cause("['send','till','%s','pay',null,0]", till_on(1 - owner_of("a")));
    struct seen_invocation i = next_invocation();
    testcluster_run(&t, 12000);
    finish(i, PAID);
    testcluster_run(&t, 12000);
    expect_no_invocation();
}

/* ---- errors ---- */

static void a_failure_names_the_asks(void **state)
{
    (void)state;
    const struct {
        const char *result; /* NULL: the worker does not respond */
        enum troupe_status status;
    } cases[] = {
        {"['failed','boom']", TROUPE_INTERNAL},
        {"['refused','DEADLINE_EXCEEDED','timed out']", TROUPE_DEADLINE_EXCEEDED},
        {"['refused','UNAVAILABLE','not executed: the error of an ask']", TROUPE_UNAVAILABLE},
        {"['durable',0,{},[['no such effect']]]", TROUPE_INTERNAL},
        {NULL, TROUPE_DEADLINE_EXCEEDED},
    };
    for (size_t c = 0; c < sizeof cases / sizeof cases[0]; c++) {
        struct testcluster_peer *p = begin(0, "tip", 0, LONG_MS);
        struct seen_invocation i = next_invocation();
        ask(i, "till", "b", "pay");
        finish(next_invocation(), PAID);
        if (cases[c].result != NULL)
            finish(i, cases[c].result);
        expect(p, cases[c].status,
               "; this entity is unchanged; its calls to till/b pay are not rolled back");
    }
}

static void a_failure_does_not_name_the_asks_of_other_calls(void **state)
{
    (void)state;
    struct rpc_call calls[] = {till_call("a", "pay", 1), till_call("a", "pay", 2)};
    struct testcluster_peer *p = testcluster_begin(&t, 0, calls, 2, LONG_MS);
    struct seen_invocation i = next_invocation();
    ask(i, "till", "b", "pay");
    finish(next_invocation(), PAID);
    finish(i, PAID ",['failed','boom']");
    assert_string_equal(expect(p, TROUPE_INTERNAL, ""), "boom; this entity is unchanged");
}

static void a_rejection_keeps_its_text(void **state)
{
    (void)state;
    struct testcluster_peer *p = begin(0, "pay", 1, LONG_MS);
    finish(next_invocation(), "['refused','NOT_FOUND','the order was not executed']");
    assert_string_equal(expect(p, TROUPE_NOT_FOUND, "not executed"), "the order was not executed");
}

static void a_call_whose_worker_died_was_interrupted(void **state)
{
    (void)state;
    struct testcluster_peer *p = begin(0, "pay", 1, 500);
    kill_worker(next_invocation());
    expect(p, TROUPE_UNKNOWN, "has no worker");
}

static void a_call_at_a_stopping_node_was_interrupted(void **state)
{
    (void)state;
    struct testcluster_peer *p = begin(0, "pay", 1, LONG_MS);
    next_invocation();
    testcluster_stop(&t, 0);
    assert_non_null(strstr(expect(p, TROUPE_UNKNOWN, "interrupted"), RETRYABLE));
}

static void the_next_owner_does_not_deny_a_started_call(void **state)
{
    (void)state;
    start_node(1);
    uint32_t owner = owner_of("a");
    start_worker(1 - owner, TILL_HELLO("{'name':'tip','internal':true},"));
    struct testcluster_peer *p = begin(owner, "tip", 0, LONG_MS);
    next_invocation();
    testcluster_stop(&t, owner);
    expect(p, TROUPE_PERMISSION_DENIED, "not finished: tip");
}

static void a_handoff_drops_a_detached_call(void **state)
{
    (void)state;
    start_node(1);
    struct seen_invocation i = outlive_caller(0);
    testcluster_stop(&t, i.node);
    testcluster_run(&t, 20000);
    assert_null(t.nodes[i.node].rt);
    expect_no_invocation();
}

/* ---- again ---- */

static void resends_and_keys_are_again(void **state)
{
    (void)state;
    start_node(1);
    uint32_t other = 1 - owner_of("a");
    enum { FIRST, RESEND, KEY, CASES };
    for (int c = FIRST; c < CASES; c++) {
        struct rpc_call call =
            till_call("a", "pay", c == KEY ? rpc_key_sequence(t.now.wall_ms) : 1);
        call.again = c == RESEND;
        t.client = c == KEY ? rpc_key_client(5) : 0;
        struct testcluster_peer *p = testcluster_begin(&t, other, &call, 1, LONG_MS);
        finish(expect_run(c != FIRST), "['failed','boom']");
        expect(p, TROUPE_INTERNAL, "boom");
    }
}

static void a_failed_send_is_again(void **state)
{
    (void)state;
    start_node(1);
    for (uint32_t n = 0; n < 2; n++) {
        cause("['send','till','%s','pay',null,0]", till_on(n));
        finish(expect_run(false), "['failed','boom']");
        finish(expect_run(true), PAID);
    }
}

static void a_reminder_is_again_after_a_failure_or_takeover(void **state)
{
    (void)state;
    start_node(1);
    cause("['remind','r',%llu,40000,'once',null]", (unsigned long long)t.now.wall_ms + 1000);
    finish(expect_run(false), "['failed','boom']");
    finish(expect_run(true), PAID);
    testcluster_crash(&t, expect_run(false).node);
    finish(expect_run(true), PAID);
    expect_run(false);
}

static void a_call_is_again_after_a_handoff(void **state)
{
    (void)state;
    start_node(1);
    struct testcluster_peer *p = begin(0, "pay", 0, LONG_MS);
    testcluster_stop(&t, expect_run(false).node);
    finish(expect_run(true), PAID);
    expect(p, TROUPE_OK, "7");
}

static void a_declined_call_is_not_again(void **state)
{
    (void)state;
    struct testcluster_peer *p = begin(0, "pay", 0, LONG_MS);
    struct seen_invocation i = expect_run(false);
    say(i.node, i.worker, "{'decline':[%lld]}", i.number - 1);
    finish(expect_run(false), PAID);
    expect(p, TROUPE_OK, "7");
}

static bool is_suspended(struct testcluster *tc, uint32_t n)
{
    return tc->nodes[n].phase == RUNTIME_SUSPENDED;
}

static void suspend(void)
{
    t.nodes[0].wall_offset_ms += 3600 * 1000;
    t.store_down = true;
    assert_true(testcluster_until(&t, is_suspended, 0, LONG_MS));
}

static void a_call_that_finishes_during_a_suspension_runs_once(void **state)
{
    (void)state;
    struct testcluster_peer *p = begin(0, "pay", 1, LONG_MS);
    struct seen_invocation i = expect_run(false);
    suspend();
    finish(i, PAID);
    testcluster_run(&t, 1000);
    assert_null(testcluster_answered(p));
    t.store_down = false;
    expect(p, TROUPE_OK, "7");
    expect_no_invocation();
}

static void a_kept_answer_outlives_its_caller(void **state)
{
    (void)state;
    struct testcluster_peer *p = begin(0, "pay", 1, 3000);
    struct seen_invocation i = expect_run(false);
    suspend();
    finish(i, PAID);
    expect(p, TROUPE_UNKNOWN, "still running");
    t.store_down = false;
    expect(begin(0, "pay", 1, LONG_MS), TROUPE_OK, "7");
    expect_no_invocation();
}

static void a_timer_is_again_after_a_handoff(void **state)
{
    (void)state;
    start_node(1);
    cause("['timer','t',100,null]");
    testcluster_stop(&t, expect_run(false).node);
    finish(expect_run(true), "['durable',0,{},[['timer','t',100,null]]]");
    expect_run(false);
}

static void an_outcome_is_again_and_keeps_its_key_after_a_takeover(void **state)
{
    (void)state;
    start_node(1);
    cause("['task','job','',null,'done']");
    cause("['cancel_task','job','']");
    struct seen_invocation first = expect_run(false);
    testcluster_crash(&t, first.node);
    assert_int_equal(expect_run(true).random, first.random);
}

/* ---- the slow-call log ---- */

static void time_at_the_worker_is_handler_time(void **state)
{
    (void)state;
    const struct slow_call *worst = &t.nodes[0].rt->kinds.slow.worst;
    struct seen_invocation first = outlive_caller(0);
    struct testcluster_peer *p = begin(0, "pay", 2, LONG_MS);
    testcluster_run(&t, 1000);
    finish(first, PAID);
    testcluster_run(&t, 3000);
    finish(next_invocation(), PAID);
    expect(p, TROUPE_OK, "7");
    assert_in_range(worst->queue_ms, 950, 1050);
    assert_in_range(worst->handler_ms, 2950, 3050);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_forwarded_call_finishes_and_its_retry_gets_the_reply),
        TEST(a_waiting_retry_gets_a_result_that_is_not_stored),
        TEST(a_retry_behind_a_slow_call_does_not_deny_the_first_attempt),
        TEST(two_attempts_do_not_share_an_invocation),
        TEST(a_detached_call_leaves_nothing_behind),
        TEST(a_lost_invocation_is_repeated_only_for_a_waiting_caller),
        TEST(a_read_is_cancelled_unless_a_write_shares_its_invocation),
        TEST(a_slow_send_from_another_node_runs_once),
        TEST(a_failure_names_the_asks),
        TEST(a_failure_does_not_name_the_asks_of_other_calls),
        TEST(a_rejection_keeps_its_text),
        TEST(a_call_whose_worker_died_was_interrupted),
        TEST(a_call_at_a_stopping_node_was_interrupted),
        TEST(the_next_owner_does_not_deny_a_started_call),
        TEST(a_handoff_drops_a_detached_call),
        TEST(resends_and_keys_are_again),
        TEST(a_failed_send_is_again),
        TEST(a_reminder_is_again_after_a_failure_or_takeover),
        TEST(a_call_is_again_after_a_handoff),
        TEST(a_declined_call_is_not_again),
        TEST(a_call_that_finishes_during_a_suspension_runs_once),
        TEST(a_kept_answer_outlives_its_caller),
        TEST(a_timer_is_again_after_a_handoff),
        TEST(an_outcome_is_again_and_keeps_its_key_after_a_takeover),
        TEST(time_at_the_worker_is_handler_time),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
