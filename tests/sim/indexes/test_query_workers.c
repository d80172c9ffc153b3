/* Live queries follow the reloads of workers. */
#include "tests/sim/workers/manual_worker.h"
/* Needs the cluster of that header. */
#include "tests/sim/indexes/query_client.h"

static int set_up(void **state)
{
    open_cluster(NULL);
    return 0;
}

#define HELLO(code, index)                                                                         \
    "{'protocol':1,'code':'" code "','kinds':[{'name':'till','indexes':[" index                    \
    "],'methods':[{'name':'pay'}]}]}"

static void a_live_query_follows_its_index(void **state)
{
    struct live l = {.topic = "$query/till/by_shop?eq=x"};
    struct poller p = {.all = &l, .n = 1};
    start_worker(0, HELLO("b", "{'name':'by_shop','by':'shop'}"));
    testcluster_run(&t, 100);
    struct testcluster_peer *call = begin(0, "pay", 0, LONG_MS);
    finish(next_invocation(), "['durable',7,{'n':1},[],[[['x'],[],{}]]]");
    expect(call, TROUPE_OK, "7");
    follow(&p, 100);
    assert_string_equal(l.last.text, "a ");

    start_worker(0, HELLO("c", "{'name':'by_shop','by':'mall'}"));
    follow(&p, 1000);
    assert_int_equal(l.last.status, TROUPE_UNAVAILABLE);
    finish(next_invocation(), "['read',null,null,[],[[['y'],[],{}]]]");
    follow(&p, 1000);
    assert_string_equal(l.last.text, "");

    start_worker(0, HELLO("d", "{'name':'all'}"));
    follow(&p, 1000);
    assert_int_equal(l.last.status, TROUPE_NOT_FOUND);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_live_query_follows_its_index),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
