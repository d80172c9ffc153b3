/* Collections in the worker protocol. */
#include "tests/sim/workers/manual_worker.h"

#define HELLO(lines)                                                                               \
    "{'protocol':1,'kinds':[{'name':'till','methods':[{'name':'pay'},"                             \
    "{'name':'get','keep':'read'}],'collections':[{'name':'tags','type':'table'},"                 \
    "{'name':'lines','type':'" lines "'}]}]}"

static int set_up(void **state)
{
    (void)state;
    open_cluster(NULL);
    start_worker(0, HELLO("log"));
    return 0;
}

static void expect_read(const char *query, const char *part)
{
    char wanted[TEXT_BYTES];
    struct testcluster_peer *p = begin(0, "get", 0, LONG_MS);
    struct seen_invocation i = next_invocation();
    manual.answer[0] = '\0';
    say(0, i.worker, "{'read':[[1,%lld,%s]]}", i.number, query);
    testcluster_run(&t, 20);
    snprintf(wanted, sizeof wanted, "%s", part);
    requote(wanted);
    if (strstr(manual.answer, wanted) == NULL)
        fail_msg("expected %s in %s", wanted, manual.answer);
    finish(i, "['read',0,null,[]]");
    expect(p, TROUPE_OK, "0");
}

static void expect_error(const char *method, const char *result, enum troupe_status status,
                         const char *part)
{
    struct testcluster_peer *p = begin(0, method, 0, LONG_MS);
    finish(next_invocation(), result);
    expect(p, status, part);
}

static void expect_failure(const char *method, const char *result, const char *part)
{
    expect_error(method, result, TROUPE_INTERNAL, part);
}

static void keys_and_values_come_back_unchanged(void **state)
{
    (void)state;
    cause("['put','tags','',null],['put','tags','a\\u0000',{'n':1e999}],['put','tags','a',1]");
    cause("['put','lines',1,1],['put','lines',2,2],['put','lines',3,3],['stop']");
    cause("['trim','lines',2],['put','lines',4,4],['remove','lines',3]");
    expect_read("'tags',''", "[['',null,0]]");
    expect_read("'tags','a',null,9,false", "[['a\\u0000',{'n':1e999},0]]");
    expect_read("'tags',null,'',9,false", "'entries':[]");
    expect_read("'lines',null,null,9,true", "[[4,4,0],[2,2,0]]");
    expect_read("'lines',null,null,1001,true", "limited to 1,000");
}

static void a_bad_effect_undoes_the_earlier_writes(void **state)
{
    (void)state;
    cause("['put','lines',1,1]");
    expect_error("pay", "['durable',0,{},[['clear','lines'],['put','lines',3,3]]]",
                 TROUPE_INVALID_ARGUMENT, "past the log");
    expect_failure("pay", "['durable',0,{},[['put','lines','2',2]]]", "unexpected fields");
    expect_failure("get", "['read',0,null,[['put','lines',2,2]]]", "read method");
    expect_read("'lines',null,null,9,false", "[[1,1,0]]");
}

static void a_log_becomes_a_table_only_after_clear(void **state)
{
    (void)state;
    cause("['put','lines',1,1]");
    start_worker(0, HELLO("table"));
    expect_read("'lines','a'", "FAILED_PRECONDITION");
    expect_failure("pay", "['durable',0,{},[['put','lines','a',2]]]", "another name");
    cause("['clear','lines'],['put','lines','a',2],['stop']");
    expect_read("'lines',null,null,9,false", "[['a',2,0]]");
}

static void the_read_of_a_finished_invocation_gets_no_answer(void **state)
{
    (void)state;
    cause("['put','lines',1,1],['stop']");
    t.fault.op = STORE_ENTRIES;
    t.fault.n = 1;
    t.fault.fate.back_ns = 200 * TESTCLUSTER_MS;
    expect_read("'lines',1", "");
    testcluster_run(&t, 1000);
    assert_string_equal(manual.answer, "");
}

static uint32_t answers_n;

static void count_answers(struct testcluster *tc, uint32_t n, struct worker_frame *f)
{
    if (f->len < TEXT_BYTES) {
        on_worker(tc, n, f);
        return;
    }
    answers_n++;
    free(f);
}

static void many_large_answers_all_arrive(void **state)
{
    (void)state;
    enum { READS_N = 80, VALUE_BYTES = 1000000 };
    static char frame[VALUE_BYTES + 100];
    struct testcluster_peer *p = begin(0, "pay", 0, LONG_MS);
    struct seen_invocation i = next_invocation();
    snprintf(frame, sizeof frame, "{'done':[[%lld,[['durable',7,{},[['put','lines',1,'%*s']]]]]]}",
             i.number, VALUE_BYTES, "");
    testcluster_hear_worker(&t, 0, worker_frame_new(i.worker, WORKER_FRAME, requote(frame)),
                            t.now.mono_ns);
    expect(p, TROUPE_OK, "7");
    p = begin(0, "get", 0, LONG_MS);
    i = next_invocation();
    size_t len = 0;
    for (int n = 0; n < READS_N; n++)
        len +=
            (size_t)snprintf(frame + len, sizeof frame - len, ",[%d,%lld,'lines',1]", n, i.number);
    t.on_worker = count_answers;
    say(0, i.worker, "{'read':[%s]}", frame + 1);
    testcluster_run(&t, 20);
    assert_int_equal(answers_n, READS_N);
    finish(i, "['read',0,null,[]]");
    expect(p, TROUPE_OK, "0");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(many_large_answers_all_arrive),
        TEST(keys_and_values_come_back_unchanged),
        TEST(a_bad_effect_undoes_the_earlier_writes),
        TEST(a_log_becomes_a_table_only_after_clear),
        TEST(the_read_of_a_finished_invocation_gets_no_answer),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
