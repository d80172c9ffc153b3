/* The node's side of the worker protocol for policies. A till inherits the roles of a folder. */
#include "proto/transaction.h"
#include "tests/sim/access/folder.h"
#include "tests/sim/workers/manual_worker.h"

#define HELLO(handles, calls)                                                                      \
    "{'protocol':1,'room':true,'kinds':[{'name':'till','handles':[" handles                        \
    "],'methods':[{'name':'pay'},{'name':'tip'},{'name':'get','keep':'read'}],"                    \
    "'policy':{'parent':'folder','view':'owner','calls':{" calls "}}}]}"
#define RULES  "'pay':'owner','tip':'@user'"
#define OWNER  "['read',['',['owner']],null,[]]"
#define DENIAL "not executed: no policy lets"

static struct troupe_caller caller = {.proof = TROUPE_PROOF_JWT};

static int set_up(void **state)
{
    open_cluster(&folder_kind);
    start_worker(0, HELLO("", RULES));
    assert_int_equal(
        testcluster_call(&t, 0, "folder", "f", "set", troupe_bytes_of("ann/"), 0, 1000).status,
        TROUPE_OK);
    caller.name = "ann";
    t.caller = &caller;
    return 0;
}

/* Returns the next invocation, whose first call must contain the text. */
static struct seen_invocation next_with(const char *part)
{
    char text[TEXT_BYTES];
    struct seen_invocation i = next_invocation();
    snprintf(text, sizeof text, "%s", part);
    requote(text);
    if (strstr(manual.call, text) == NULL)
        fail_msg("expected %s in %s", text, manual.call);
    return i;
}

static void built_in_roles_need_no_worker(void **state)
{
    expect(begin(0, "get", 0, 1000), TROUPE_PERMISSION_DENIED, DENIAL);
    expect(begin(0, "$output", 0, 1000), TROUPE_PERMISSION_DENIED, DENIAL);
    struct testcluster_peer *p = begin(0, "tip", 0, 1000);
    finish(next_with("'tip'"), PAID);
    assert_null(strstr(manual.call, "access"));
    expect(p, TROUPE_OK, "7");
    t.caller = NULL;
    expect(begin(0, "pay", 0, 1000), TROUPE_UNAUTHENTICATED, "not executed");
    expect_no_invocation();
}

static void the_node_checks_the_parent_that_the_worker_names(void **state)
{
    struct testcluster_peer *p = begin(0, "pay", 0, 1000);
    finish(next_with("'access':true"), "['denied','f']");
    struct seen_invocation i = next_with("'access':['f',true]");
    assert_false(i.again);
    finish(i, PAID);
    expect(p, TROUPE_OK, "7");

    p = begin(0, "pay", 0, 1000);
    finish(next_with("'access':['f',true]"), "['denied','g']");
    finish(next_with("'access':['g',false]"), "['denied','']");
    expect(p, TROUPE_PERMISSION_DENIED, DENIAL);
}

static void a_call_that_waits_for_roles_repeats_no_other_call(void **state)
{
    struct testcluster_peer *blocker = begin(0, "tip", 0, 1000);
    struct seen_invocation i = next_invocation();
    struct rpc_call calls[] = {till_call("a", "pay", 0), till_call("a", "tip", 0)};
    caller.name = "cid";
    struct testcluster_peer *of_cid = begin(0, "pay", 0, 1000);
    caller.name = "bob";
    struct testcluster_peer *of_bob = begin(0, "pay", 0, 1000);
    caller.name = "ann";
    struct testcluster_peer *of_ann = testcluster_begin(&t, 0, calls, 2, 1000);
    finish(i, PAID);
    expect(blocker, TROUPE_OK, "7");
    finish(next_invocation(), "['denied','f']," PAID ",['denied','f']");
    expect(of_bob, TROUPE_OK, "7");
    i = next_with("'access':['f',false]");
    assert_int_equal(i.calls_n, 3);
    finish(i, "['denied','']," PAID ",['durable',8,{},[]]");
    expect(of_cid, TROUPE_PERMISSION_DENIED, DENIAL);
    expect(of_ann, TROUPE_OK, "8");
}

static void a_denied_caller_does_not_start_a_new_entity(void **state)
{
    struct runtime_stats stats;
    start_worker(0, HELLO("'start'", RULES));
    struct testcluster_peer *p = begin(0, "pay", 0, 1000);
    finish(next_with("['roles','',[{'name':'ann'"), "['read',['',[]],null,[]]");
    expect(p, TROUPE_PERMISSION_DENIED, DENIAL);
    expect(begin(0, "$view", 0, 1000), TROUPE_PERMISSION_DENIED, DENIAL);
    testcluster_run(&t, 15000);
    testcluster_stats(&t, 0, &stats);
    assert_int_equal(stats.entities_resident, 1); /* the folder */
    expect_no_invocation();

    p = begin(0, "$view", 0, 1000);
    finish(next_with("['roles'"), "['read',['f',[]],null,[]]");
    finish(next_with("['start'"), "['read',null,null,[['view',5]]]");
    expect(p, TROUPE_OK, "5");
}

static void a_wrong_answer_gives_no_roles(void **state)
{
    static const struct {
        const char *result;
        enum troupe_status status;
    } all[] = {
        {"['read',['f',null],null,[]]", TROUPE_PERMISSION_DENIED},
        {"['read',['',['no owner','@user']],null,[]]", TROUPE_PERMISSION_DENIED},
        {"['read',['f'],null,[]]", TROUPE_UNAVAILABLE},
        {"['read',['',[1,'owner']],null,[]]", TROUPE_UNAVAILABLE},
        {"['durable',7,{},[['also','till','b','pay',null]]]", TROUPE_UNAVAILABLE},
        {"['batched',['f',[]],[]]", TROUPE_UNAVAILABLE},
        {"['denied','f']", TROUPE_UNAVAILABLE},
        {"['failed','a bug']", TROUPE_UNAVAILABLE},
    };
    for (size_t i = 0; i < sizeof all / sizeof all[0]; i++, testcluster_run(&t, 15000)) {
        struct testcluster_peer *p = begin(0, "$view", 0, 1000);
        finish(next_with("['roles'"), all[i].result);
        expect(p, all[i].status, "not executed");
    }
}

static void a_reload_applies_to_waiting_calls(void **state)
{
    struct testcluster_peer *blocker = begin(0, "tip", 0, 1000);
    struct seen_invocation i = next_invocation();
    struct testcluster_peer *paid = begin(0, "pay", 0, 1000), *tipped = begin(0, "tip", 0, 1000);
    start_worker(0, HELLO("", "'pay':'owner'"));
    finish(i, PAID);
    expect(blocker, TROUPE_OK, "7");
    i = next_with("'pay'");
    assert_int_equal(i.calls_n, 1);
    finish(i, PAID);
    expect(paid, TROUPE_OK, "7");
    expect(tipped, TROUPE_PERMISSION_DENIED, DENIAL);
    start_worker(0, FIRST_HELLO);
    expect(begin(0, "pay", 0, 1000), TROUPE_PERMISSION_DENIED,
           "not executed: the policy of till was removed");
}

static void a_reload_ends_the_roles_of_earlier_code(void **state)
{
    struct testcluster_peer *p = begin(0, "$view", 0, 1000);
    struct seen_invocation i = next_with("['roles'");
    start_worker(0, HELLO("", "'pay':'owner'"));
    finish(i, OWNER);
    finish(next_with("['roles'"), OWNER);
    expect(p, TROUPE_NOT_FOUND, "view");

    start_worker(0, HELLO("", RULES));
    testcluster_run(&t, 5000);
    p = begin(0, "$view", 0, 1000);
    finish(next_with("['roles'"), "['read',['',[]],null,[]]");
    expect(p, TROUPE_PERMISSION_DENIED, DENIAL);
}

static struct testcluster_peer *begin_transaction(const char *method)
{
    struct rpc_call call = till_call("a", method, 0), whole = {0};
    assert_int_equal(rpc_transaction_pack(&manual.arena, &call, 1, &whole), 0);
    return testcluster_begin(&t, 0, &whole, 1, 1000);
}

static void only_declared_methods_write_in_a_transaction(void **state)
{
    start_worker(0, HELLO("", RULES ",'get':'@user'"));
    expect(begin_transaction("tip"), TROUPE_PERMISSION_DENIED,
           "not executed: a client's transaction could undo");
    struct testcluster_peer *p = begin_transaction("get");
    finish(next_with("'get'"), "['read',7,null,[['publish',null,1]]]");
    expect(p, TROUPE_PERMISSION_DENIED, "");
}

static void an_expired_call_does_not_wait_for_roles(void **state)
{
    struct testcluster_peer *p = begin(0, "pay", 0, 100);
    struct seen_invocation i = next_invocation();
    expect(p, TROUPE_UNKNOWN, "still running");
    finish(i, "['denied','f']");
    expect_no_invocation();
}

#define DELETED  "['delete',7,null,[]]"
#define RESERVED "not executed: till/a was deleted"

static void a_call_that_ran_ahead_of_a_deletion_is_denied(void **state)
{
    struct testcluster_peer *blocker = begin(0, "tip", 0, 1000);
    struct seen_invocation i = next_invocation();
    struct testcluster_peer *deletes = begin(0, "pay", 0, 1000), *late = begin(0, "tip", 0, 1000);
    finish(i, PAID);
    expect(blocker, TROUPE_OK, "7");
    finish(next_invocation(), DELETED "," PAID);
    expect(deletes, TROUPE_OK, "7");
    expect(late, TROUPE_PERMISSION_DENIED, "not finished: till/a was deleted");

    struct testcluster_peer *first = begin(0, "pay", 0, 1000);
    i = next_invocation();
    struct testcluster_peer *second = begin(0, "pay", 0, 1000);
    late = begin(0, "tip", 0, 1000);
    finish(i, "['denied','']");
    i = next_invocation();
    assert_int_equal(i.calls_n, 1);
    finish(i, "['denied','']");
    expect(first, TROUPE_PERMISSION_DENIED, DENIAL);
    expect(second, TROUPE_PERMISSION_DENIED, DENIAL);
    expect(late, TROUPE_PERMISSION_DENIED, RESERVED);
}

static void a_deleted_entity_starts_only_for_a_role(void **state)
{
    struct testcluster_peer *p = begin(0, "tip", 0, 1000);
    finish(next_invocation(), DELETED);
    expect(p, TROUPE_OK, "7");
    start_worker(0, HELLO("'start'", "'pay':'owner @user','tip':'@user'"));
    expect(begin(0, "tip", 0, 1000), TROUPE_PERMISSION_DENIED, RESERVED);
    expect_no_invocation();
    p = begin(0, "pay", 0, 1000);
    finish(next_with("['roles'"), OWNER);
    finish(next_with("['start'"), "['read',null,null,[]]," PAID);
    expect(p, TROUPE_OK, "7");
}

static void a_call_waits_for_one_that_may_recreate_the_entity(void **state)
{
    start_worker(0, HELLO("", "'pay':'owner','tip':'owner @user'"));
    struct testcluster_peer *p = begin(0, "tip", 0, 1000);
    finish(next_invocation(), DELETED);
    expect(p, TROUPE_OK, "7");
    struct rpc_call calls[] = {till_call("a", "pay", 0), till_call("a", "tip", 0)};
    p = testcluster_begin(&t, 0, calls, 2, 1000);
    struct seen_invocation i = next_with("'pay'");
    assert_int_equal(i.calls_n, 1);
    finish(i, PAID);
    finish(next_with("'tip'"), PAID);
    assert_null(strstr(manual.call, "access"));
    expect(p, TROUPE_OK, "7");
}

/* Only the child's rules name a role. */
static void a_deleted_parent_is_reserved(void **state)
{
    tear_down(state);
    open_cluster(NULL);
    t.caller = &caller;
    start_worker(0, "{'protocol':1,'kinds':["
                    "{'name':'till','methods':[{'name':'tip'}],'policy':{'calls':{'tip':'@user'}}},"
                    "{'name':'coin','methods':[{'name':'toss'}],"
                    "'policy':{'parent':'till','calls':{'toss':'owner'}}}]}");
    struct testcluster_peer *p = begin(0, "tip", 0, 1000);
    finish(next_invocation(), DELETED);
    expect(p, TROUPE_OK, "7");
    expect(begin(0, "tip", 0, 1000), TROUPE_PERMISSION_DENIED, RESERVED);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(built_in_roles_need_no_worker),
        TEST(the_node_checks_the_parent_that_the_worker_names),
        TEST(a_call_that_waits_for_roles_repeats_no_other_call),
        TEST(a_denied_caller_does_not_start_a_new_entity),
        TEST(a_wrong_answer_gives_no_roles),
        TEST(a_reload_applies_to_waiting_calls),
        TEST(a_reload_ends_the_roles_of_earlier_code),
        TEST(only_declared_methods_write_in_a_transaction),
        TEST(a_call_that_ran_ahead_of_a_deletion_is_denied),
        TEST(a_deleted_entity_starts_only_for_a_role),
        TEST(a_call_waits_for_one_that_may_recreate_the_entity),
        TEST(a_deleted_parent_is_reserved),
        TEST(an_expired_call_does_not_wait_for_roles),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
