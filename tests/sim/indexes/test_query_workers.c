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

static void a_group_must_have_the_type_of_the_index(void **state)
{
    static const char *const cases[][2] = {
        {"flag/false", NULL},
        {"flag/False", "one of: true, false"},
        {"n/0", NULL},
        {"n/-12", NULL},
        {"n/012", "an integer"},
        {"n/1.0", "an integer"},
        {"n/-0", "an integer"},
        {"n/-", "an integer"},
        {"key/0a1b2c3d-0000-4000-8000-00000000000f", NULL},
        {"key/0A1B2C3D-0000-4000-8000-00000000000F", "a UUID"},
        {"key/0a1b2c3d", "a UUID"},
    };
    start_worker(0, HELLO("b", "{'name':'flag','by':'a','by_values':['true','false']},"
                               "{'name':'n','by':'b','by_type':'integer'},"
                               "{'name':'key','by':'c','by_type':'uuid'}"));
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        const struct result *r =
            end_query(begin_query((struct client){0}, "till", cases[i][0], ""));
        assert_int_equal(r->status, cases[i][1] == NULL ? TROUPE_OK : TROUPE_INVALID_ARGUMENT);
        assert_true(cases[i][1] == NULL || strstr(r->text, cases[i][1]) != NULL);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_live_query_follows_its_index),
        TEST(a_group_must_have_the_type_of_the_index),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
