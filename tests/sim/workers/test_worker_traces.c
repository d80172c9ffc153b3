/* Traces, notes and log lines in the worker protocol. The simulator's combined workload covers the
 * ordinary paths under faults; these are the rules and paths that it lacks. */
#include "status.pb-c.h"
#include "tests/sim/workers/manual_worker.h"

#define TRACE_ID       "0af7651916cd43dd8448eb211c80319c"
#define CLIENT_SPAN_ID "b7ad6b7169203331"
#define CLIENT         "00-" TRACE_ID "-" CLIENT_SPAN_ID "-01"
#define SPAN           "00-" TRACE_ID "-00f067aa0ba902b7-00"
#define CAST           "['durable',7,{},[['cast','till','b','pay',null]]]"

enum { HOUR_MS = 3600000 };

static char logged[TEXT_BYTES];

static void collect_lines(struct testcluster *tc, uint32_t n)
{
    (void)n;
    for (size_t i = 0; i < tc->fx.logs_n; i++) {
        const struct runtime_log *l = &tc->fx.logs[i];
        for (size_t k = 0; l->is_foreign && l->fields[k].key != NULL; k++)
            snprintf(logged + strlen(logged), sizeof logged - strlen(logged), "%s=%s;",
                     l->fields[k].key, l->fields[k].value);
    }
}

static void expect_line(const char *fields)
{
    testcluster_run(&t, 1);
    assert_string_equal(logged, fields);
    logged[0] = '\0';
}

static int set_up(void **state)
{
    (void)state;
    open_cluster(NULL);
    t.traceparent = CLIENT;
    t.collected = collect_lines;
    logged[0] = '\0';
    return 0;
}

/* Returns the next invocation, whose first call must have exactly these of the four members. */
static struct seen_invocation expect_extra(const char *expected)
{
    static const char *const names[] = {"trace", "link", "via", "sender"};
    struct seen_invocation i = next_invocation();
    char seen[TEXT_BYTES] = "";
    json_t *call = json_loads(manual.call, 0, NULL);
    for (size_t k = 0; k < sizeof names / sizeof names[0]; k++) {
        const char *value = json_string_value(json_object_get(json_array_get(call, 5), names[k]));
        if (value != NULL)
            snprintf(seen + strlen(seen), sizeof seen - strlen(seen), "%s%s=%s",
                     seen[0] == '\0' ? "" : " ", names[k], value);
    }
    json_decref(call);
    assert_string_equal(seen, expected);
    return i;
}

static void remind(uint64_t after_ms, int period_ms)
{
    cause("['remind','pay',%llu,%d,'once',null]", (unsigned long long)(t.now.wall_ms + after_ms),
          period_ms);
}

static void start_task(void)
{
    start_worker(0, "{'protocol':1,'tasks':[{'name':'job'}]}");
    cause("['task','job','',null,'pay']");
    testcluster_run(&t, 100);
}

/* ---- traces ---- */

static void a_reminder_links_only_after_an_hour(void **state)
{
    (void)state;
    for (int is_late = 0; is_late < 2; is_late++) {
        remind(is_late ? HOUR_MS + 1000 : HOUR_MS, 0);
        testcluster_stop(&t, 0);
        testcluster_run(&t, HOUR_MS - 30000);
        start_node(0);
        finish(expect_extra(is_late ? "link=" CLIENT : "trace=" CLIENT), PAID);
    }
}

static void a_repeating_reminder_links_each_turn(void **state)
{
    (void)state;
    remind(1000, 5000);
    finish(expect_extra("link=" CLIENT), CAST);
    finish(expect_extra("via=cast sender=till/a"), PAID);
    struct seen_invocation i = expect_extra("link=" CLIENT);
    say(0, i.worker, "{'done':[[%lld,[" CAST "],[[0,{'span':'" SPAN "'}]]]]}", i.number);
    expect_extra("trace=" SPAN " via=cast sender=till/a");
}

static void a_timer_keeps_its_trace_in_a_handoff_and_links_the_next(void **state)
{
    (void)state;
    cause("['timer','pay',40000,null]");
    start_node(1);
    testcluster_stop(&t, 0);
    struct seen_invocation i = expect_extra("trace=" CLIENT);
    assert_int_equal(i.node, 1);
    finish(i, "['durable',7,{},[['timer','pay',1000,null]]]");
    expect_extra("link=" CLIENT);
}

static void a_task_asks_on_another_node_with_its_trace(void **state)
{
    (void)state;
    start_task();
    uint64_t worker = manual.workers_n;
    start_node(1);
    const char *id = till_on(1);
    say(0, worker, "{'call':[[1,%lld,'1','till','%s','pay',null,9000]]}", manual.attempt, id);
    finish(expect_extra("trace=" CLIENT " via=task sender=till/a"), PAID);
    say(0, worker, "{'call':[[2,%lld,'2','till','%s','pay',null,9000,null,'" SPAN "']]}",
        manual.attempt, id);
    finish(expect_extra("trace=" SPAN " via=task sender=till/a"), PAID);
    say(0, worker, "{'finish':[[%lld,'INVALID_ARGUMENT','no',{},{'span':'" SPAN "'}]]}",
        manual.attempt);
    expect_extra("trace=" SPAN);
}

static void a_detached_call_keeps_its_own_trace(void **state)
{
    (void)state;
    struct rpc_call call = till_call("a", "pay", 0);
    call.trace = troupe_bytes_of(SPAN);
    struct testcluster_peer *p = testcluster_begin(&t, 0, &call, 1, 100);
    struct seen_invocation i = expect_extra("trace=" SPAN);
    expect(p, TROUPE_UNKNOWN, "still running");
    finish(i, CAST);
    expect_extra("trace=" SPAN " via=cast sender=till/a");
}

static void a_participant_keeps_its_trace_after_its_transaction(void **state)
{
    (void)state;
    struct testcluster_peer *p = begin(0, "pay", 0, LONG_MS);
    finish(next_invocation(), "['durable',7,{},[['also','till','b','pay',null]]]");
    struct seen_invocation i = expect_extra("trace=" CLIENT " via=also sender=till/a");
    expect(p, TROUPE_ABORTED, "till/b did not agree");
    logged[0] = '\0';
    say(0, 1, "{'log':[[%lld,'info','hi']]}", i.number);
    expect_line("entity=till/b;text=hi;trace_id=" TRACE_ID ";span_id=" CLIENT_SPAN_ID ";");
    say(0, 1, "{'call':[[1,%lld,'%lld.1','till','c','get',null,9000]]}", i.number, i.random);
    expect_extra("trace=" CLIENT " via=ask sender=till/b");
}

static void each_call_of_an_invocation_asks_with_its_own_trace(void **state)
{
    (void)state;
    struct rpc_call calls[] = {till_call("a", "pay", 0), till_call("a", "pay", 0)};
    cause("%s", "");
    calls[0].trace = troupe_bytes_of(SPAN);
    struct testcluster_peer *p = testcluster_begin(&t, 0, calls, 2, LONG_MS);
    struct seen_invocation i = expect_extra("trace=" SPAN);
    assert_int_equal(i.calls_n, 2);
    say(0, 1, "{'call':[[1,%lld,'%lld.1','till','c','get',null,9000]]}", i.number, i.random);
    finish(expect_extra("trace=" SPAN " via=ask sender=till/a"), "['read',0,null,[]]");
    say(0, 1, "{'call':[[2,%lld,'%lld.1','till','c','get',null,9000]]}", i.number, i.last_random);
    finish(expect_extra("trace=" CLIENT " via=ask sender=till/a"), "['read',0,null,[]]");
    finish(i, PAID "," PAID);
    expect(p, TROUPE_OK, "7");
}

static void a_cancelled_invocation_leaves_no_trace_behind(void **state)
{
    (void)state;
    cause("%s", "");
    struct testcluster_peer *p = begin(0, "get", 0, 100);
    expect_extra("trace=" CLIENT);
    expect(p, TROUPE_DEADLINE_EXCEEDED, "did not finish");
    t.traceparent = NULL;
    p = begin(0, "pay", 0, LONG_MS);
    struct seen_invocation i = expect_extra("");
    logged[0] = '\0';
    say(0, 1, "{'log':[[%lld,'info','hi']]}", i.number);
    expect_line("entity=till/a;text=hi;");
    finish(i, PAID);
    expect(p, TROUPE_OK, "7");
}

static void a_retried_parked_message_keeps_its_trace(void **state)
{
    (void)state;
    uint8_t payload[16];
    Troupe__Rpc__PlansRequest retry = TROUPE__RPC__PLANS_REQUEST__INIT;
    retry.retry = true;
    cause("['send','till','b','pay',null,0]");
    finish(next_invocation(), "['refused','NOT_FOUND','no']");
    expect_no_invocation();
    t.traceparent = SPAN;
    struct rpc_call call = till_call("a", "$plans", 0);
    call.payload = troupe_bytes(payload, protobuf_c_message_pack(&retry.base, payload));
    expect(testcluster_begin(&t, 0, &call, 1, LONG_MS), TROUPE_OK, "");
    expect_extra("trace=" CLIENT " via=send sender=till/a");
}

static void strange_notes_are_ignored(void **state)
{
    static const char *const all[] = {
        "", "[0,null]", "[0,{'span':'00-nonsense'}]", "[64,{'span':'" SPAN "'}]",
        "[0,{'span':null,'new':[1],'error':{'class':null,'new':{}}}]"};
    (void)state;
    for (size_t k = 0; k < sizeof all / sizeof all[0]; k++) {
        struct testcluster_peer *p = begin(0, "pay", 0, LONG_MS);
        say(0, 1, "{'done':[[%lld,[" CAST "],[%s]]]}", next_invocation().number, all[k]);
        expect(p, TROUPE_OK, "7");
        finish(expect_extra("trace=" CLIENT " via=cast sender=till/a"), PAID);
    }
}

static void the_outcome_of_a_task_passes_its_trace_to_a_timer(void **state)
{
    (void)state;
    start_task();
    say(0, 2, "{'finish':[[%lld,'OK',null]]}", manual.attempt);
    finish(expect_extra("trace=" CLIENT), "['durable',7,{},[['timer','pay',1000,null]]]");
    expect_extra("trace=" CLIENT);
}

/* ---- log lines ---- */

static void a_line_names_its_call_even_after_the_end(void **state)
{
    (void)state;
    struct testcluster_peer *p = begin(0, "pay", 0, LONG_MS);
    struct seen_invocation i = next_invocation();
    say(0, 1, "{'log':[[%lld,'info','older SDK']]}", i.number);
    expect_line("entity=till/a;text=older SDK;trace_id=" TRACE_ID ";span_id=" CLIENT_SPAN_ID ";");
    finish(i, PAID);
    expect(p, TROUPE_OK, "7");
    say(0, 1,
        "{'log':[[%lld,'info','late',{'entity':'till/a','method':'pay','trace_id':'" TRACE_ID
        "','span_id':'x'}]]}",
        i.number);
    expect_line("entity=till/a;text=late;method=pay;trace_id=" TRACE_ID ";");
}

static void a_line_names_its_task_even_after_the_end(void **state)
{
    (void)state;
    start_task();
    say(0, 2, "{'log':[[%lld,'info','hi']]}", manual.attempt);
    expect_line("entity=till/a;task=job;text=hi;method=job;trace_id=" TRACE_ID
                ";span_id=" CLIENT_SPAN_ID ";");
    say(0, 2, "{'finish':[[%lld,'OK',null]]}", manual.attempt);
    finish(expect_extra("trace=" CLIENT), PAID);
    say(0, 2, "{'log':[[%lld,'info','late',{'entity':'till/a','method':'job'}]]}", manual.attempt);
    expect_line("entity=till/a;text=late;method=job;");
}

static void troupe_log_names_the_running_callback(void **state)
{
    (void)state;
    cause("['timer','pay label',100,null]");
    finish(next_invocation(), "['failed','oops']");
    expect_line("entity=till/a;text=INTERNAL: oops;method=pay;trace_id=" TRACE_ID
                ";span_id=" CLIENT_SPAN_ID ";");
}

static void a_line_loses_an_invalid_trace_id(void **state)
{
    (void)state;
    say(0, 1, "{'log':[[0,'info','hi',{'trace_id':'x'}]]}");
    expect_line("text=hi;");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_reminder_links_only_after_an_hour),
        TEST(a_repeating_reminder_links_each_turn),
        TEST(a_timer_keeps_its_trace_in_a_handoff_and_links_the_next),
        TEST(a_task_asks_on_another_node_with_its_trace),
        TEST(a_detached_call_keeps_its_own_trace),
        TEST(a_participant_keeps_its_trace_after_its_transaction),
        TEST(each_call_of_an_invocation_asks_with_its_own_trace),
        TEST(a_cancelled_invocation_leaves_no_trace_behind),
        TEST(a_retried_parked_message_keeps_its_trace),
        TEST(strange_notes_are_ignored),
        TEST(a_line_names_its_call_even_after_the_end),
        TEST(a_line_names_its_task_even_after_the_end),
        TEST(troupe_log_names_the_running_callback),
        TEST(the_outcome_of_a_task_passes_its_trace_to_a_timer),
        TEST(a_line_loses_an_invalid_trace_id),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
