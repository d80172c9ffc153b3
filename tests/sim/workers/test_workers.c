/* Kinds whose handlers run in a worker, on one node: what each callback can do, and what goes wrong
 * with workers. */
#include "tests/sim/workers/test_workers.h"

/* ---- what callbacks can do ---- */

static void calls_change_the_state(void **state)
{
    (void)state;
    struct testcluster_answer a = call("a", "put", "{\"n\": 7}");
    expect(a, TROUPE_OK, "1");
    assert_int_equal(a.ack, TROUPE_ACK_DURABLE);
    expect(call("a", "soon", "{\"n\": 8}"), TROUPE_OK, "2");
    expect(call("a", "volatile", "{\"n\": 9}"), TROUPE_OK, "3");
    expect_in("a", "[7,8,9]");
    expect(call("a", "$get", ""), TROUPE_OK, "{\"n\":[7,8,9]}");
    expect(call("b", "$get", ""), TROUPE_NOT_FOUND, NULL);
}

static void what_is_durable_outlives_the_node(void **state)
{
    (void)state;
    expect(call("a", "put", "{\"n\": 7}"), TROUPE_OK, "1");
    expect(call("a", "soon", "{\"n\": 8}"), TROUPE_OK, "2");
    testcluster_crash(&t, N1);
    start(1);
    expect_in("a", "[7]");
}

static void a_call_that_is_not_done_changes_nothing(void **state)
{
    (void)state;
    expect(call("a", "put", "{\"n\": 7}"), TROUPE_OK, "1");
    struct testcluster_answer a = call("a", "refuse", "{}");
    expect(a, TROUPE_NOT_FOUND, NULL);
    assert_string_equal(a.message, "there is no \"such\" thing");
    a = call("a", "fail", "{}");
    expect(a, TROUPE_INTERNAL, NULL);
    assert_non_null(strstr(a.message, "app.py:7"));
    a = call("a", "two", "{}"); /* has a second effect that cannot be */
    expect(a, TROUPE_INTERNAL, NULL);
    assert_non_null(strstr(a.message, "nobody"));
    testcluster_run(&t, 100);
    expect_in("a", "[7]");
}

static void a_retry_gets_the_same_answer(void **state)
{
    (void)state;
    expect(call("a", "put", "{\"n\": 7}"), TROUPE_OK, "1");
    expect(call("a", "put", "{\"n\": 8}"), TROUPE_OK, "2");
    sequence = 0;
    expect(call("a", "put", "{\"n\": 7}"), TROUPE_OK, "1");
    expect(call("a", "put", "{\"n\": 8}"), TROUPE_OK, "2");
    expect_in("a", "[7,8]");
}

static void reminders_and_timers_run(void **state)
{
    (void)state;
    expect(call("a", "tick", "{\"ms\": 10, \"n\": 1}"), TROUPE_OK, "null");
    expect(call("a", "remind", "{\"ms\": 1000, \"n\": 2}"), TROUPE_OK, "null");
    testcluster_run(&t, 100);
    expect_in("a", "[1]");
    testcluster_crash(&t, N1);
    start(1);
    testcluster_run(&t, 3000);
    expect_in("a", "[2]"); /* the timer's was in memory only */
}

/* The method leaves no receipt. Nothing is lost, but the sender cannot know that, and has not saved
 * the end of its send. */
static void a_send_to_a_volatile_method_is_not_repeated_after_a_failover(void **state)
{
    (void)state;
    expect(call("a", "pass", "{\"to\": \"b\", \"method\": \"volatile\", \"n\": 7}"), TROUPE_OK,
           "null");
    testcluster_lock(&t, "a");
    testcluster_run(&t, 2000);
    expect_in("b", "[7]");
    assert_true(store_memory_keep(t.store));
    store_memory_fail_over(t.store);
    testcluster_run(&t, 5000);
    testcluster_lock(&t, NULL);
    testcluster_run(&t, 60000);
    expect_in("b", "[7]");
}

static void sends_arrive_once(void **state)
{
    (void)state;
    expect(call("a", "pass", "{\"to\": \"b\", \"n\": 5}"), TROUPE_OK, "null");
    testcluster_run(&t, 1000);
    expect_in("b", "[5]");
}

static void events_are_heard(void **state)
{
    (void)state;
    expect(call("a", "hear", "{\"topic\": \"jar:b\"}"), TROUPE_OK, "null");
    testcluster_run(&t, 100);
    expect(call("b", "tell", "{\"n\": 4}"), TROUPE_OK, "1");
    testcluster_run(&t, 100);
    expect_in("a", "[4]");
    expect(call("b", "$view", ""), TROUPE_OK, NULL);
}

static void an_answer_can_come_later(void **state)
{
    (void)state;
    struct rpc_call later = {.kind = troupe_bytes_of("jar"),
                             .id = troupe_bytes_of("a"),
                             .method = troupe_bytes_of("later"),
                             .payload = troupe_bytes_of("{\"n\": 3}")};
    struct testcluster_peer *p = testcluster_begin(&t, N1, &later, 1, 5000);
    testcluster_run(&t, 100);
    assert_null(testcluster_answered(p));
    expect(call("a", "answer", ""), TROUPE_OK, "null");
    testcluster_run(&t, 100);
    assert_non_null(testcluster_answered(p));
    assert_true(troupe_bytes_equal(testcluster_answered(p)->results[0].payload,
                                   troupe_bytes_of("\"at last\"")));
    testcluster_end(p);
}

static void handlers_ask_each_other(void **state)
{
    (void)state;
    expect(call("b", "put", "{\"n\": 1}"), TROUPE_OK, "1");
    expect(call("a", "ask", "{\"to\": \"b\", \"n\": 5}"), TROUPE_OK, "1");
    expect_in("b", "[1,5]");
    expect_in("a", "[1002]"); /* there were 2 then */
    struct testcluster_answer a = call("a", "ask", "{\"to\": \"\", \"n\": 5}");
    expect(a, TROUPE_INVALID_ARGUMENT, NULL);
}

/* The question is asked again with the invocation, and what it asks for is done once. */
static void a_question_of_a_dead_worker_is_done_once(void **state)
{
    (void)state;
    expect_in("b", "[]");
    struct rpc_call ask = {.kind = troupe_bytes_of("jar"),
                           .id = troupe_bytes_of("a"),
                           .method = troupe_bytes_of("ask"),
                           .payload = troupe_bytes_of("{\"to\": \"b\", \"n\": 5}")};
    struct testcluster_peer *p = testcluster_begin(&t, N1, &ask, 1, 5000);
    for (int ms = 0; ms < 50 && fakes.all[N1][0].waits == NULL; ms++)
        testcluster_run(&t, 1);
    fakes.answer_ns = 500 * TESTCLUSTER_MS; /* b has the number before a's worker dies */
    testcluster_run(&t, 2);
    fake_workers_kill(&fakes, &t, N1, 0);
    fakes.answer_ns = 100000;
    fake_workers_start(&fakes, &t, N1, 0);
    testcluster_run(&t, 3000);
    assert_non_null(testcluster_answered(p));
    assert_int_equal(testcluster_answered(p)->results[0].status, TROUPE_OK);
    testcluster_end(p);
    expect_in("b", "[5]");
    expect_in("a", "[1001]");
}

static void who_waits_for_itself_is_told(void **state)
{
    (void)state;
    struct testcluster_answer a = call("a", "ask", "{\"to\": \"a\", \"n\": 5}");
    expect(a, TROUPE_FAILED_PRECONDITION, NULL);
    assert_true(a.took_ns < 100 * TESTCLUSTER_MS);
    a = call("a", "ask", "{\"to\":\"b\",\"then\":{\"to\":\"c\",\"then\":{\"to\":\"a\",\"n\":5}}}");
    expect(a, TROUPE_FAILED_PRECONDITION, NULL);
    assert_true(a.took_ns < 100 * TESTCLUSTER_MS);
    expect_in("a", "[]");
    expect_in("b", "[]");
}

static void a_deleted_entity_begins_anew(void **state)
{
    (void)state;
    expect(call("a", "put", "{\"n\": 7}"), TROUPE_OK, "1");
    expect(call("a", "gone", ""), TROUPE_OK, "null");
    expect_in("a", "[]");
    expect(call("a", "put", "{\"n\": 8}"), TROUPE_OK, "1");
}

static void many_calls_of_a_request_are_one_invocation(void **state)
{
    (void)state;
    struct rpc_call calls[40];
    for (size_t i = 0; i < 40; i++)
        calls[i] = (struct rpc_call){.kind = troupe_bytes_of("jar"),
                                     .id = troupe_bytes_of("a"),
                                     .method = troupe_bytes_of(i == 20 ? "$get" : "soon"),
                                     .payload = troupe_bytes_of(i == 20 ? "" : "{\"n\": 1}")};
    expect_in("a", "[]");
    uint64_t frames = fakes.all[N1][0].frames_n;
    struct testcluster_peer *p = testcluster_begin(&t, N1, calls, 40, 5000);
    testcluster_run(&t, 100);
    assert_non_null(testcluster_answered(p));
    for (size_t i = 0; i < 40; i++)
        assert_int_equal(testcluster_answered(p)->results[i].status, TROUPE_OK);
    assert_true(
        troupe_bytes_equal(testcluster_answered(p)->results[39].payload, troupe_bytes_of("39")));
    testcluster_end(p);
    assert_int_equal(fakes.all[N1][0].frames_n - frames, 2); /* before $get, and behind it */
}

static void idle_entities_stop(void **state)
{
    (void)state;
    struct runtime_stats s;
    expect(call("a", "put", "{\"n\": 7}"), TROUPE_OK, "1");
    testcluster_run(&t, 40 * 60000);
    testcluster_stats(&t, N1, &s);
    assert_int_equal(s.entities_resident, 0);
    expect_in("a", "[7]");
}

/* ---- what goes wrong ---- */

static void a_dead_worker_loses_nothing(void **state)
{
    (void)state;
    for (int i = 0; i < 20; i++) {
        char request[32];
        snprintf(request, sizeof request, "{\"n\": %d}", i);
        fakes.dies_n = (uint32_t)i % 3; /* a second death can still be chance */
        expect(call("a", "put", request), TROUPE_OK, NULL);
    }
    expect_in("a", "[0,1,2,3,4,5,6,7,8,9,10,11,12,13,14,15,16,17,18,19]");
    assert_int_equal(fakes.deaths_n, 19);
}

static void a_deadly_call_is_found_out(void **state)
{
    (void)state;
    struct rpc_call calls[] = {
        {.id = troupe_bytes_of("good"), .method = troupe_bytes_of("put")},
        {.id = troupe_bytes_of("bad"), .method = troupe_bytes_of("put")},
        {.id = troupe_bytes_of("bad"), .method = troupe_bytes_of("die")},
        {.id = troupe_bytes_of("fine"), .method = troupe_bytes_of("put")},
    };
    for (size_t i = 0; i < 4; i++) {
        calls[i].kind = troupe_bytes_of("jar");
        calls[i].payload = troupe_bytes_of("{\"n\": 1}");
    }
    struct testcluster_peer *p = testcluster_begin(&t, N1, calls, 4, 5000);
    testcluster_run(&t, 700);
    const struct rpc_reply *reply = testcluster_answered(p);
    assert_non_null(reply);
    assert_int_equal(reply->results[0].status, TROUPE_OK);
    assert_int_equal(reply->results[1].status, TROUPE_OK);
    assert_int_equal(reply->results[2].status, TROUPE_INTERNAL);
    assert_int_equal(reply->results[3].status, TROUPE_OK);
    testcluster_end(p);
    assert_int_equal(fakes.deaths_n, 3);
    expect(call("bad", "list", ""), TROUPE_UNAVAILABLE, NULL); /* quarantined */
    expect_in("good", "[1]");
    testcluster_run(&t, 2000);
    expect_in("bad", "[1]");
}

static void a_worker_that_hangs_is_ended(void **state)
{
    (void)state;
    struct testcluster_answer a =
        testcluster_call(&t, N1, "jar", "bad", "hang", troupe_bytes_of("{}"), ++sequence, 30000);
    expect(a, TROUPE_INTERNAL, NULL);
    assert_true(fakes.ended_n >= 1);
    expect(call("good", "put", "{\"n\": 1}"), TROUPE_OK, "1");
}

static void answers_twice_late_or_senseless_do_no_harm(void **state)
{
    (void)state;
    fakes.twice_percent = fakes.late_percent = fakes.nonsense_percent = 20;
    for (int i = 0; i < 50; i++)
        expect(testcluster_call(&t, N1, "jar", "a", "put", troupe_bytes_of("{\"n\": 1}"),
                                ++sequence, 60000),
               TROUPE_OK, NULL);
    fakes.twice_percent = fakes.late_percent = fakes.nonsense_percent = 0;
    expect(call("a", "put", "{\"n\": 1}"), TROUPE_OK, "51");
}

static void without_a_worker_calls_wait(void **state)
{
    (void)state;
    expect_in("a", "[]");
    fake_workers_kill(&fakes, &t, N1, 0);
    testcluster_run(&t, 10);
    struct testcluster_answer a =
        testcluster_call(&t, N1, "jar", "a", "put", troupe_bytes_of("{}"), ++sequence, 1000);
    assert_true(a.status == TROUPE_UNAVAILABLE || a.status == TROUPE_DEADLINE_EXCEEDED);
    if (strstr(a.message, "no worker") == NULL)
        fail_msg("%s", a.message);
    fake_workers_start(&fakes, &t, N1, 0);
    expect(call("a", "put", "{\"n\": 1}"), TROUPE_OK, "1");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(calls_change_the_state),
        TEST(what_is_durable_outlives_the_node),
        TEST(a_call_that_is_not_done_changes_nothing),
        TEST(a_retry_gets_the_same_answer),
        TEST(reminders_and_timers_run),
        TEST(a_send_to_a_volatile_method_is_not_repeated_after_a_failover),
        TEST(sends_arrive_once),
        TEST(events_are_heard),
        TEST(an_answer_can_come_later),
        TEST(handlers_ask_each_other),
        TEST(a_question_of_a_dead_worker_is_done_once),
        TEST(who_waits_for_itself_is_told),
        TEST(a_deleted_entity_begins_anew),
        TEST(many_calls_of_a_request_are_one_invocation),
        TEST(idle_entities_stop),
        TEST(a_dead_worker_loses_nothing),
        TEST(a_deadly_call_is_found_out),
        TEST(a_worker_that_hangs_is_ended),
        TEST(answers_twice_late_or_senseless_do_no_harm),
        TEST(without_a_worker_calls_wait),
    };
    return cmocka_run_group_tests_name("workers", tests, NULL, NULL);
}
