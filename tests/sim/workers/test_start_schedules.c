/* A worker's `start` that sets a schedule at every load stores nothing. */
#include "tests/sim/workers/manual_worker.h"

#define STARTING_HELLO                                                                             \
    "{'protocol':1,'code':'b','kinds':[{'name':'till','handles':['start','reminder','timer'],"     \
    "'methods':[{'name':'pay'},{'name':'get','keep':'read'}]}]}"
#define SCHEDULES                                                                                  \
    "['schedule','c','0 0 1 1 *',null,'once',null],['remind','e',4e12,86400000,'once',null]"

static int set_up(void **state)
{
    open_cluster(NULL);
    t.warm_off = true;
    return 0;
}

static void restart(void)
{
    testcluster_crash(&t, 0);
    t.nodes[0].believes = STORE_FATE_BURIED;
    testcluster_start(&t, 0);
    start_worker(0, STARTING_HELLO);
    testcluster_run(&t, 1000);
}

static void load(void)
{
    struct testcluster_peer *p = begin(0, "get", 0, LONG_MS);
    finish(next_invocation(), "['read',null,null,[" SCHEDULES "]],['read',1,null,[]]");
    expect(p, TROUPE_OK, "1");
    testcluster_run(&t, 10000);
}

static uint64_t rows_saved(void)
{
    struct runtime_stats stats;
    testcluster_stats(&t, 0, &stats);
    return stats.rows_saved;
}

static void the_same_schedules_cause_no_save(void **state)
{
    cause("['view',1]");
    restart();
    load();
    assert_int_equal(rows_saved(), 1);
    restart();
    load();
    assert_int_equal(rows_saved(), 0);
}

static void ignore(struct store_request *request)
{
}

static size_t rows_listed(void)
{
    struct store_request r = {
        .op = STORE_LIST, .arena = &manual.arena, .done = ignore, .u.list = {.rows_max = 10}};
    store_submit(t.store, &r);
    store_memory_poll(t.store, SIZE_MAX);
    assert_int_equal(r.error, 0);
    return r.u.list.rows_n;
}

static void a_farewell_task_leaves_the_entity_deleted(void **state)
{
    cause("['view',1]");
    assert_int_equal(rows_listed(), 1);
    struct testcluster_peer *p = begin(0, "pay", 0, LONG_MS);
    finish(next_invocation(), "['delete',7,null,[['task','mail','',null,null]]]");
    expect(p, TROUPE_OK, "7");
    restart();
    struct seen_invocation start = next_invocation();
    start_worker(0, "{'protocol':1,'tasks':[{'name':'mail'}]}");
    finish(start, "['volatile',null,{'n':1},[" SCHEDULES ",['timer','t',500,null]]]");
    testcluster_run(&t, 2000);
    long long attempt = manual.attempt;
    assert_int_not_equal(attempt, 0);
    say(0, manual.workers_n, "{'finish':[[%lld,'OK',null]]}", attempt);
    testcluster_run(&t, 120000);
    expect_no_invocation();
    assert_int_equal(manual.attempt, attempt);
    assert_int_equal(rows_listed(), 0);
    expect(begin(0, "$get", 0, LONG_MS), TROUPE_NOT_FOUND, "does not exist");
}

int main(void)
{
    const struct CMUnitTest tests[] = {TEST(the_same_schedules_cause_no_save),
                                       TEST(a_farewell_task_leaves_the_entity_deleted)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
