/* Index rows in the worker protocol. */
#include "tests/sim/indexes/indexed_worker.h"

#define HELLO(members)                                                                             \
    "{'protocol':1,'code':'b','kinds':[{'name':'till'," members                                    \
    "'indexes':[{'name':'by_shop','by':'shop','order':'sum'}],"                                    \
    "'methods':[{'name':'pay'},{'name':'get','keep':'read'},"                                      \
    "{'name':'tip','repeatable':true,'batch_bytes':1}]}]}"

static void a_backfill_upgrades_but_does_not_start(void **state)
{
    cause("['stop']");
    reload(HELLO("'state_version':1,'handles':['start','upgrade','watchers'],"));
    answer_visit("upgrade", "['volatile',null,{'n':1},[]," ROWS("x") "]");
    assert_shops("x:a ");
    expect_no_invocation();
    assert_int_equal(t.nodes[0].rt->entities.entities_n, 0);
}

static void a_backfill_asks_for_the_rows(void **state)
{
    cause("['stop']");
    reload(HELLO("'handles':['start'],"));
    answer_visit("index", "['read',null,null,[],['a getter threw']]");
    assert_shops("incomplete ");
    answer_visit("index", "['read',null,null,[]," ROWS("x") "]");
    assert_shops("x:a ");
    expect_no_invocation();
}

static void a_result_of_earlier_code_leaves_a_placeholder(void **state)
{
    struct testcluster_peer *p = begin(0, "pay", 0, LONG_MS);
    struct invocation slow = next_invocation();
    reload(HELLO(""));
    assert_shops("");
    finish(slow, PAID);
    expect(p, TROUPE_OK, "7");
    assert_shops("incomplete ");
    answer_visit("index", "['read',null,null,[]," ROWS("x") "]");
    assert_shops("x:a ");
}

static void a_refused_result_changes_no_rows(void **state)
{
    reload(HELLO(""));
    pay("['durable',7,{'n':1},[]," ROWS("x") "]", TROUPE_OK, "7");
    pay("['durable',7,{'n':2},[],[[['y'],[1e300],{}]]]", TROUPE_INVALID_ARGUMENT, "2^53");
    pay("['durable',7,{'n':2},[],[]]", TROUPE_INTERNAL, "invalid rows");
    pay("['durable',7,{'n':2},[['nonsense']]," ROWS("y") "]", TROUPE_INTERNAL, "");
    pay("['durable',7,null,[['view',1]]]", TROUPE_OK, "7");
    expect(begin(0, "$get", 0, LONG_MS), TROUPE_OK, "1");
    assert_shops("x:a ");
}

static void an_entity_without_a_state_has_the_rows_of_its_defaults(void **state)
{
    reload(HELLO(""));
    pay("['durable',7,null,[['publish',null,1]]," ROWS("x") "]", TROUPE_OK, "7");
    assert_shops("x:a ");
}

static void a_batch_has_the_rows_of_its_last_state(void **state)
{
    struct rpc_call calls[] = {till_call("a", "tip", 0), till_call("a", "tip", 0)};
    reload(HELLO(""));
    pay("['durable',7,{'n':1},[]," ROWS("x") "]", TROUPE_OK, "7");
    struct testcluster_peer *p = testcluster_begin(&t, 0, calls, 2, LONG_MS);
    finish(next_invocation(), "['batched',1,[]],['durable',2,{'n':3},[]," ROWS("y") "]");
    expect(p, TROUPE_OK, "2");
    assert_shops("y:a ");

    p = testcluster_begin(&t, 0, calls, 2, LONG_MS);
    finish(next_invocation(), "['batched',1,[]],['durable',2,{'n':5},[],['too large']]");
    finish(next_invocation(),
           "['durable',1,{'n':4},[]," ROWS("z") "],['durable',2,{'n':5},[],['too large']]");
    expect(p, TROUPE_INTERNAL, "too large");
    assert_shops("z:a ");
}

static void a_call_behind_a_visit_runs_once(void **state)
{
    cause("['stop']");
    t.load_ns = 500 * TESTCLUSTER_MS;
    reload(HELLO("'handles':['start'],"));
    struct testcluster_peer *p = begin(0, "pay", 0, LONG_MS);
    answer_visit("index", "['read',null,null,[]," ROWS("x") "]");
    finish(next_invocation(), "['read',null,null,[]],['durable',7,{'n':1},[]," ROWS("y") "]");
    assert_int_equal(manual.cancels_n, 0);
    expect(p, TROUPE_OK, "7");
}

static void rows_that_fail_after_start_stop_no_queries(void **state)
{
    reload(HELLO("'handles':['start'],"));
    pay("['volatile',null,{'n':0},[],['threw']],['durable',7,null,[['publish',null,1]]]",
        TROUPE_INTERNAL, "`start`");
    pay("['durable',7,{'n':1},[['stop']]," ROWS("x") "]", TROUPE_OK, "7");
    assert_shops("x:a ");
    pay("['volatile',null,{'n':2},[],['threw']],['read',7,null,[]]", TROUPE_OK, "7");
    assert_shops("stale x:a ");
}

static void a_failed_visit_leaves_old_rows_stale(void **state)
{
    reload(HELLO("'handles':['start'],"));
    pay("['read',null,null,[]],['durable',7,{'n':1},[['stop']]," ROWS("x") "]", TROUPE_OK, "7");
    pay("['volatile',null,{'n':2},[],['threw']],['read',7,null,[]]", TROUPE_OK, "7");
    answer_visit("index", "['read',null,null,[],['threw']]");
    assert_shops("stale x:a ");
}

static void a_change_by_code_without_the_index_removes_old_rows(void **state)
{
    reload(HELLO(""));
    pay("['durable',7,{'n':1},[]," ROWS("x") "]", TROUPE_OK, "7");
    reload(FIRST_HELLO);
    pay(PAID, TROUPE_OK, "7");
    assert_shops("incomplete ");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_backfill_upgrades_but_does_not_start),
        TEST(a_backfill_asks_for_the_rows),
        TEST(a_result_of_earlier_code_leaves_a_placeholder),
        TEST(a_refused_result_changes_no_rows),
        TEST(an_entity_without_a_state_has_the_rows_of_its_defaults),
        TEST(a_batch_has_the_rows_of_its_last_state),
        TEST(a_call_behind_a_visit_runs_once),
        TEST(rows_that_fail_after_start_stop_no_queries),
        TEST(a_failed_visit_leaves_old_rows_stale),
        TEST(a_change_by_code_without_the_index_removes_old_rows),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
