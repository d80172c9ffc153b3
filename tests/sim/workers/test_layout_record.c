/* The record of layouts keeps refusing code that hides data, whatever happens to the database. */
#include "storage/memory/memory.h"
#include "tests/sim/workers/manual_worker.h"

#define HELLO_WITH(field)                                                                          \
    "{'protocol':1,'code':'" field                                                                 \
    "','kinds':[{'name':'till','layout':{'schema':{'type':'object','properties':"                  \
    "{'" field "':{}}}},'methods':[{'name':'pay'}]}]}"

static int set_up(void **state)
{
    (void)state;
    open_cluster(NULL);
    return 0;
}

/* Returns the worker that has served the call. */
static uint64_t pay(uint64_t sequence)
{
    struct testcluster_peer *p = begin(0, "pay", sequence, LONG_MS);
    struct seen_invocation i = next_invocation();
    finish(i, PAID);
    expect(p, TROUPE_OK, "7");
    return i.worker;
}

/* The standby lacks the layout, and no state has the field that the new code drops. */
static void a_failover_does_not_lose_a_saved_layout(void **state)
{
    (void)state;
    assert_true(store_memory_keep(t.store));
    start_worker(0, HELLO_WITH("due"));
    testcluster_run(&t, 1000);
    uint64_t accepted = pay(1);
    assert_int_equal(accepted, manual.workers_n);
    store_memory_fail_over(t.store);
    testcluster_run(&t, 15000);
    start_worker(0, HELLO_WITH("paid"));
    testcluster_run(&t, 1000);
    assert_int_equal(pay(2), accepted);
}

int main(void)
{
    const struct CMUnitTest tests[] = {TEST(a_failover_does_not_lose_a_saved_layout)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
