/* Tests the reports of failures and background runs, and the lifetime of examples. */
#include "node/kinds/failures.h"
#include "node/kinds/tally.h"
#include "node/runtime/runtime_impl.h"
#include "tests/sim/access/folder.h"
#include "tests/sim/workers/manual_worker.h"

#define NOTE "{'error':{'class':'TypeError','frame':'app.ts:4','stack':'at f','message':'boom'}}"

enum { TIMERS_N = 4 };

static enum troupe_outcome set_timers(struct troupe_ctx *ctx, void *state, size_t method,
                                      struct troupe_bytes payload)
{
    for (uint64_t tag = 1; tag <= TIMERS_N; tag++)
        assert_int_equal(troupe_timer_set(ctx, tag, 10 * tag), 0);
    return TROUPE_UNCHANGED;
}

static enum troupe_outcome crash_at_last_timer(struct troupe_ctx *ctx, void *state,
                                               const struct troupe_info *info)
{
    return info->tag == TIMERS_N ? TROUPE_CRASH : TROUPE_UNCHANGED;
}

static int set_up(void **state)
{
    static struct troupe_kind timed;
    timed = folder_kind;
    timed.call = set_timers;
    timed.info = crash_at_last_timer;
    open_cluster(&timed);
    return 0;
}

/* Returns the newest group, which must be number n and have one occurrence. */
static struct failure_group *expect_group(uint32_t n, const char *method, const char *error_class)
{
    const struct failure_table *all = &t.nodes[0].rt->kinds.failures->failed;
    assert_int_equal(all->n, n);
    struct failure_group *g = all->groups[n - 1];
    assert_string_equal(g->method, method);
    assert_string_equal(g->error_class, error_class);
    assert_true(g->count == 1 && g->examples_n == 1);
    return g;
}

static const struct tally *tally_of(const char *kind)
{
    return kinds_named(&t.nodes[0].rt->kinds, troupe_bytes_of(kind))->tally;
}

static void call_with_note(const char *method, const char *result, enum troupe_status status)
{
    struct testcluster_peer *p = begin(0, method, 0, LONG_MS);
    struct seen_invocation i = next_invocation();
    say(0, i.worker, "{'done':[[%lld,[%s],[[0," NOTE "]]]]}", i.number, result);
    expect(p, status, status == TROUPE_PERMISSION_DENIED ? "not executed" : "");
}

static void a_failed_transaction_omits_the_label_of_its_reminder(void **state)
{
    cause("['remind','pay ann@example.com',0,0,'once',null]");
    finish(next_invocation(), "['durable',2,null,[['also','till','b','pay',null]]]");
    finish(next_invocation(), "['refused','NOT_FOUND','no']");
    expect_group(1, "pay", "Failed transaction");
    assert_int_equal(tally_of("till")->background_n, 1);
    assert_string_equal(tally_of("till")->background->name, "pay");
}

static void caught_exceptions_are_failures(void **state)
{
    static const struct troupe_caller ann = {.name = "ann", .proof = TROUPE_PROOF_JWT};
    call_with_note("tip", PAID, TROUPE_OK);
    const struct failure_group *g = expect_group(1, "tip", "TypeError");
    assert_string_equal(g->frame, "app.ts:4");
    assert_string_equal(g->stack, "at f");
    assert_string_equal(g->examples[0].text, "boom");
    start_worker(0, "{'protocol':1,'kinds':[{'name':'till','methods':[{'name':'pay'}],"
                    "'policy':{'view':'owner','calls':{'pay':'owner'}}}]}");
    t.caller = &ann;
    call_with_note("pay", "['denied','']", TROUPE_PERMISSION_DENIED);
    expect_group(2, "pay", "TypeError");
    call_with_note("$view", "['read',['',null],null,[]]", TROUPE_PERMISSION_DENIED);
    expect_group(3, "$roles", "TypeError");
}

static void a_purge_erases_examples(void **state)
{
    call_with_note("pay", "['failed','boom']", TROUPE_INTERNAL);
    const struct failure_group *g = expect_group(1, "pay", "TypeError");
    expect(begin(0, "$purge", 0, LONG_MS), TROUPE_OK, "");
    assert_true(g->count == 1 && g->examples_n == 0 && g->stack[0] == '\0');
}

static void examples_expire(void **state)
{
    call_with_note("pay", "['failed','boom']", TROUPE_INTERNAL);
    struct failure_group *g = expect_group(1, "pay", "TypeError");
    g->examples[0].at_ms -= FAILURE_EXAMPLE_AGE_MS_MAX - 80000;
    testcluster_run(&t, 75000);
    assert_int_equal(g->examples_n, 1);
    testcluster_run(&t, 75000);
    assert_true(g->count == 1 && g->examples_n == 0 && g->stack[0] == '\0');
}

static void timers_in_c_are_counted_in_a_cached_row(void **state)
{
    testcluster_call(&t, 0, "folder", "f", "set", troupe_bytes(NULL, 0), 0, 1000);
    testcluster_run(&t, 1000);
    const struct tally_background *row = tally_of("folder")->by_info[TROUPE_INFO_TIMER];
    assert_non_null(row);
    assert_string_equal(row->name, "timer");
    assert_true(row->runs[TROUPE_OK] == TIMERS_N - 1 && row->runs[TROUPE_INTERNAL] == 1);
    expect_group(1, "timer", "Crash");
}

static void a_refusal_is_a_failure_if_internal_or_without_a_caller(void **state)
{
    call_with_note("tip", "['refused','NOT_FOUND','no',{}]", TROUPE_NOT_FOUND);
    call_with_note("tip", "['refused','INTERNAL','no',{}]", TROUPE_INTERNAL);
    expect_group(1, "tip", "TypeError");
    cause("['timer','pay',100,null]");
    finish(next_invocation(), "['refused','NOT_FOUND','no',{}]");
    expect_group(2, "pay", "NOT_FOUND");
    assert_int_equal(t.nodes[0].rt->kinds.failures->refused.n, 1);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_failed_transaction_omits_the_label_of_its_reminder),
        TEST(caught_exceptions_are_failures),
        TEST(a_purge_erases_examples),
        TEST(examples_expire),
        TEST(timers_in_c_are_counted_in_a_cached_row),
        TEST(a_refusal_is_a_failure_if_internal_or_without_a_caller),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
