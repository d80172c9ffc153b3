/* The effects of a worker's `start` do not bring a purged entity back. */
#include "tests/sim/workers/manual_worker.h"

#define STARTING_HELLO                                                                             \
    "{'protocol':1,'code':'b','kinds':[{'name':'till','handles':['start','reminder','timer'],"     \
    "'methods':[{'name':'pay'},{'name':'get','keep':'read'}]}]}"
#define STARTED                                                                                    \
    "['volatile',null,{'n':1},[['timer','tick',500,null],['remind','r',1,0,'once',null]]]"

static int set_up(void **state)
{
    (void)state;
    open_cluster(NULL);
    return 0;
}

static void a_read_leaves_a_purged_entity_alone(void **state)
{
    (void)state;
    cause("['view',1]");
    expect(begin(0, "$purge", 0, LONG_MS), TROUPE_OK, "");
    testcluster_hear_worker(&t, 0, worker_frame_new(1, WORKER_GONE, troupe_bytes(NULL, 0)),
                            t.now.mono_ns);
    start_worker(0, STARTING_HELLO);

    struct testcluster_peer *p = begin(0, "get", 0, LONG_MS);
    finish(next_invocation(), STARTED ",['read',1,null,[]]");
    expect(p, TROUPE_OK, "1");
    expect_no_invocation();
    expect(begin(0, "$get", 0, LONG_MS), TROUPE_NOT_FOUND, "does not exist");

    cause("['view',2]");
    struct seen_invocation i = next_invocation();
    assert_non_null(strstr(manual.call, "reminder"));
    finish(i, PAID);
    next_invocation();
    assert_non_null(strstr(manual.call, "tick"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {TEST(a_read_leaves_a_purged_entity_alone)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
