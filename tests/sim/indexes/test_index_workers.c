/* Index rows in the worker protocol. */
#include "tests/sim/indexes/indexed_worker.h"

#define HELLO(members) RELEASE("b", members)
#define RELEASE(code, members)                                                                     \
    "{'protocol':1,'code':'" code "','kinds':[{'name':'till'," members                             \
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
    assert_shops("");
    answer_visit("index", "['read',null,null,[]," ROWS("x") "]");
    assert_shops("x:a ");
    expect_no_invocation();
}

static void a_result_of_earlier_code_leaves_a_placeholder(void **state)
{
    struct testcluster_peer *p = begin(0, "pay", 0, LONG_MS);
    struct seen_invocation slow = next_invocation();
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

static void a_failing_index_keeps_the_change(void **state)
{
    reload(HELLO(""));
    pay("['durable',7,{'n':1},[]," ROWS("x") "]", TROUPE_OK, "7");
    pay("['durable',7,{'n':2},[],['threw']]", TROUPE_OK, "7");
    expect(begin(0, "$get", 0, LONG_MS), TROUPE_OK, "2");
    assert_shops("");
    pay("['durable',7,{'n':3},[]," ROWS("y") "]", TROUPE_OK, "7");
    assert_shops("y:a ");
}

static void store_row_in_x(void)
{
    reload(HELLO(""));
    pay("['durable',7,{'n':1},[['stop']]," ROWS("x") "]", TROUPE_OK, "7");
    testcluster_run(&t, 1000);
}

static void a_failed_visit_removes_the_rows_of_earlier_code(void **state)
{
    store_row_in_x();
    reload(RELEASE("c", ""));
    answer_visit("index", "['failed','the state does not load']");
    assert_shops("");
}

static void a_release_saves_only_rows_that_differ(void **state)
{
    store_row_in_x();
    uint64_t version = stored_version(&t, 0, "till", "a");
    reload(RELEASE("c", ""));
    assert_shops("stale x:a ");
    answer_visit("index", "['read',null,null,[]," ROWS("x") "]");
    assert_shops("x:a ");
    assert_int_equal(stored_version(&t, 0, "till", "a"), version);

    reload(RELEASE("c", ""));
    testcluster_run(&t, 70000);
    expect_no_invocation();

    reload(RELEASE("d", ""));
    answer_visit("index", "['read',null,null,[]," ROWS("y") "]");
    assert_shops("y:a ");
    reload(RELEASE("c", ""));
    answer_visit("index", "['read',null,null,[]," ROWS("x") "]");
    assert_shops("x:a ");
}

static void rows_from_a_worker_of_the_earlier_release_are_computed_again(void **state)
{
    reload(HELLO(""));
    struct testcluster_peer *p = begin(0, "pay", 0, LONG_MS);
    struct seen_invocation slow = next_invocation();
    reload(RELEASE("c", ""));
    finish(slow, "['durable',7,{'n':1},[]," ROWS("x") "]");
    expect(p, TROUPE_OK, "7");
    assert_shops("stale x:a ");
    answer_visit("index", "['read',null,null,[]," ROWS("y") "]");
    assert_shops("y:a ");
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
        TEST(a_failing_index_keeps_the_change),
        TEST(a_failed_visit_removes_the_rows_of_earlier_code),
        TEST(a_release_saves_only_rows_that_differ),
        TEST(rows_from_a_worker_of_the_earlier_release_are_computed_again),
        TEST(a_change_by_code_without_the_index_removes_old_rows),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
