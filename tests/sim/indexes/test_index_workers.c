/* Index rows in the worker protocol. */
#include "tests/sim/indexes/stored_index.h"
#include "tests/sim/workers/manual_worker.h"
/* Needs the cluster of that header. */
#include "tests/sim/indexes/query_client.h"

#define HELLO(members)                                                                             \
    "{'protocol':1,'code':'b','kinds':[{'name':'till'," members                                    \
    "'indexes':[{'name':'by_shop','by':'shop','order':'sum'}],"                                    \
    "'methods':[{'name':'pay'},{'name':'get','keep':'read'},"                                      \
    "{'name':'tip','repeatable':true,'batch_bytes':1}]}]}"
#define ROWS(shop) "[[['" shop "'],[1],{}]]"

static const struct troupe_index by_shop = {.name = "by_shop", .by = "shop", .order = "sum"};
#define assert_shops(expected)                                                                     \
    assert_string_equal(stored_index(&t, "till", &by_shop)->text, expected)

static int set_up(void **state)
{
    open_cluster(NULL);
    return 0;
}

static void reload(const char *hello)
{
    start_worker(0, hello);
    testcluster_run(&t, 100);
}

static void pay(const char *result, enum troupe_status status, const char *text)
{
    struct testcluster_peer *p = begin(0, "pay", 0, LONG_MS);
    finish(next_invocation(), result);
    expect(p, status, text);
}

static void answer_visit(const char *type, const char *result)
{
    struct invocation i = next_invocation();
    assert_int_equal(i.calls_n, 1);
    assert_non_null(strstr(manual.call, type));
    finish(i, result);
    testcluster_run(&t, 200);
}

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

#define GUARDED(fields, roles) GUARDED_KIND("", fields, roles)
#define GUARDED_KIND(members, fields, roles)                                                       \
    "{'protocol':1,'kinds':[{'name':'till'," members "'policy':{'calls':{'pay':'@anybody'}},"      \
    "'indexes':[{'name':'by_shop','by':'shop','order':'sum','fields':'" fields "','roles':'" roles \
    "'}],"                                                                                         \
    "'methods':[{'name':'pay'}]}]}"

static void store_mail_for_users(void)
{
    reload(GUARDED("mail", "@user"));
    pay("['durable',7,{'n':1},[],[[['x'],[1],{'mail':1}]]]", TROUPE_OK, "7");
    testcluster_run(&t, 1000);
}

static const char *partial_page(void)
{
    return end_query(begin_query((struct client){0}, "till", "by_shop/x", "{\"partial\":true}"))
        ->text;
}

static void delay_next(enum store_op op)
{
    t.fault.op = op;
    t.fault.n = 1;
    t.fault.fate = (struct testcluster_fate){.to_ns = 500 * TESTCLUSTER_MS};
}

static void a_new_rule_never_shows_the_rows_that_its_deploy_removes(void **state)
{
    struct rpc_call query = till_call("by_shop/x", "$query", 0);
    query.payload = troupe_bytes_of("{\"partial\":true}");
    store_mail_for_users();
    reload(GUARDED("mail", "@self"));
    expect_no_invocation();
    assert_shops("x:a ");
    delay_next(STORE_KINDS);
    reload(GUARDED("", "@anybody"));
    expect(testcluster_begin(&t, 0, &query, 1, LONG_MS), TROUPE_OK, "\"rows\":[]");
    answer_visit("index", "['read',null,null,[]," ROWS("x") "]");
    assert_shops("x:a ");
}

static void a_new_rule_waits_for_an_earlier_refresh(void **state)
{
    struct rpc_call query = till_call("by_shop/x", "$query", 0), partial = query;
    partial.payload = troupe_bytes_of("{\"partial\":true}");
    store_mail_for_users();
    reload(GUARDED("", "@user"));
    struct invocation visit = next_invocation();
    reload(GUARDED("", "@anybody"));
    struct testcluster_peer *waiting = testcluster_begin(&t, 0, &query, 1, LONG_MS);
    testcluster_run(&t, 1000);
    expect(testcluster_begin(&t, 0, &partial, 1, LONG_MS), TROUPE_OK,
           "\"rows\":[],\"next\":null,\"partial\":true");
    finish(visit, "['read',null,null,[],['threw']]");
    answer_visit("index", "['read',null,null,[]," ROWS("x") "]");
    expect(waiting, TROUPE_OK, "\"value\":{}}],\"next\":null}");

    testcluster_run(&t, 1000);
    reload(GUARDED("name", "@anybody")); /* the rule is registered, so this is only a refresh */
    expect(testcluster_begin(&t, 0, &query, 1, LONG_MS), TROUPE_OK, "\"stale\":true");
}

static void a_new_rule_waits_for_unscanned_partitions(void **state)
{
    store_mail_for_users();
    delay_next(STORE_INDEX_SCAN);
    reload(GUARDED("", "@user"));
    reload(GUARDED("", "@anybody"));
    testcluster_run(&t, 2000);
    assert_string_equal(partial_page(), "partial ");
}

static void a_new_rule_waits_for_rows_that_fail_to_refresh(void **state)
{
    store_mail_for_users();
    reload(GUARDED("", "@user"));
    answer_visit("index", "['read',null,null,[],['threw']]");
    reload(GUARDED("", "@anybody"));
    for (int i = 0; i < 3; i++)
        answer_visit("index", "['read',null,null,[],['threw']]");
    assert_string_equal(partial_page(), "partial ");
}

static void a_new_rule_shows_fresh_rows_before_it_is_registered(void **state)
{
    store_mail_for_users();
    delay_next(STORE_KINDS);
    reload(GUARDED("mail", "@anybody"));
    assert_string_equal(partial_page(), "a ");
}

/* Returns the id of a till on node 1. */
static const char *start_two_nodes_for_users(void)
{
    start_node(1);
    const char *id = till_on(1);
    start_worker(1, GUARDED("", "@user"));
    reload(GUARDED("", "@user"));
    testcluster_run(&t, 10000);
    return id;
}

static void a_new_rule_is_registered_soon_after_all_nodes_run_it(void **state)
{
    start_two_nodes_for_users();
    /* Each node ends its backfill round before it learns of the other's code. */
    delay_next(STORE_RENEW);
    start_worker(1, GUARDED("", "@anybody"));
    reload(GUARDED("", "@anybody"));
    testcluster_run(&t, 10000);
    reload(GUARDED("name", "@anybody")); /* needs a rebuild, unless the rule is registered */
    assert_string_equal(partial_page(), "stale ");
}

static void a_new_rule_checks_the_rows_again_after_a_rollback(void **state)
{
    const char *for_users = GUARDED_KIND("'handles':['start'],", "", "@user");
    const char *for_all = GUARDED_KIND("'handles':['start'],", "", "@anybody");
    reload(for_users);
    pay("['read',null,null,[]],['durable',7,{'n':1},[['stop']]," ROWS("x") "]", TROUPE_OK, "7");
    testcluster_run(&t, 1000);
    delay_next(STORE_KINDS);
    t.fault.fate.lost = true;
    t.fault.fate.error = TROUPE_EUNAVAILABLE;
    reload(for_all); /* finds no stale rows, but fails to register the rule */
    assert_int_equal(t.fault.n, 0);
    reload(for_users);
    testcluster_run(&t, 5000);
    pay("['volatile',null,{'n':2},[],['threw']],['read',7,null,[]]", TROUPE_OK, "7");
    assert_shops("stale x:a ");
    reload(for_all);
    assert_string_equal(partial_page(), "partial ");
    reload(for_users); /* the old rule is still registered */
    assert_string_equal(
        end_query(begin_query((struct client){.user = "ann"}, "till", "by_shop/x", ""))->text,
        "a stale ");
}

static struct testcluster_peer *begin_storing_mail_on_node_1(const char *id)
{
    struct rpc_call call = till_call(id, "pay", 0);
    start_worker(1, GUARDED("mail", "@user"));
    struct testcluster_peer *p = testcluster_begin(&t, 1, &call, 1, LONG_MS);
    finish(next_invocation(), "['durable',7,{'n':1},[],[[['x'],[1],{'mail':1}]]]");
    return p;
}

static void a_new_rule_hides_the_rows_of_a_node_that_has_not_learned_it(void **state)
{
    const char *id = start_two_nodes_for_users();
    start_worker(1, GUARDED("", "@anybody"));
    testcluster_run(&t, 50);
    reload(GUARDED("", "@anybody"));
    delay_next(STORE_RENEW);
    expect(begin_storing_mail_on_node_1(id), TROUPE_OK, "7");
    testcluster_run(&t, 10000);
    assert_string_equal(partial_page(), "partial ");
}

static void a_new_rule_waits_for_a_slow_save_of_other_rows(void **state)
{
    const char *id = start_two_nodes_for_users();
    delay_next(STORE_SAVE);
    t.fault.fate.to_ns = 4500 * TESTCLUSTER_MS;
    struct testcluster_peer *p = begin_storing_mail_on_node_1(id);
    start_worker(1, GUARDED("", "@anybody"));
    reload(GUARDED("", "@anybody"));
    expect(p, TROUPE_OK, "7");
    assert_string_equal(partial_page(), "partial ");
    answer_visit("index", "['read',null,null,[]," ROWS("y") "]");
    testcluster_run(&t, 10000);
    reload(GUARDED("name", "@anybody")); /* needs a rebuild, unless the rule is registered */
    assert_string_equal(partial_page(), "stale ");
}

static void a_new_rule_hides_stale_rows_from_a_live_query(void **state)
{
    struct live l = {.topic = "$query/till/by_shop?eq=x"};
    struct poller p = {.all = &l, .n = 1};
    reload(GUARDED("mail", "@anybody"));
    pay("['durable',7,{'n':1},[],[[['x'],[1],{'mail':1}]]]", TROUPE_OK, "7");
    reload(GUARDED("", "@anybody"));
    struct invocation visit = next_invocation();
    follow(&p, 1000);
    assert_string_equal(l.last.text, "a stale ");
    reload(GUARDED("", "@user @anybody"));
    follow(&p, 1000);
    assert_int_equal(l.last.status, TROUPE_UNAVAILABLE);
    finish(visit, "['read',null,null,[],['threw']]");
    answer_visit("index", "['read',null,null,[]," ROWS("x") "]");
    follow(&p, 2000);
    assert_string_equal(l.last.text, "a ");
}

static void a_new_rule_waits_for_the_upgrade_of_states(void **state)
{
    struct rpc_call query = till_call("by_shop/x", "$query", 0);
    reload(GUARDED("", "@user"));
    pay("['durable',7,{'n':1},[]," ROWS("x") "]", TROUPE_OK, "7");
    reload(GUARDED_KIND("'state_version':1,'handles':['upgrade'],", "", "@anybody"));
    expect(testcluster_begin(&t, 0, &query, 1, 1000), TROUPE_UNAVAILABLE,
           "not executed: index by_shop of till has a new rule");
    answer_visit("upgrade", "['volatile',null,{'n':1},[],[[['x'],[1],{'new':1}]]]");
    expect(testcluster_begin(&t, 0, &query, 1, LONG_MS), TROUPE_OK, "{\"new\":1}}],\"next\":null}");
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

static void a_node_without_workers_refuses_protected_queries(void **state)
{
    struct rpc_call query = till_call("by_shop/x", "$query", 0);
    reload(GUARDED("", "@anybody"));
    expect(testcluster_begin(&t, 0, &query, 1, LONG_MS), TROUPE_OK, "\"rows\":[]");
    for (uint64_t w = 1; w <= manual.workers_n; w++)
        testcluster_hear_worker(&t, 0, worker_frame_new(w, WORKER_GONE, troupe_bytes_of("")),
                                t.now.mono_ns);
    testcluster_run(&t, 12000);
    expect(testcluster_begin(&t, 0, &query, 1, LONG_MS), TROUPE_UNAVAILABLE,
           "not executed: kind till has no worker");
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
        TEST(a_new_rule_never_shows_the_rows_that_its_deploy_removes),
        TEST(a_new_rule_waits_for_an_earlier_refresh),
        TEST(a_new_rule_waits_for_unscanned_partitions),
        TEST(a_new_rule_waits_for_rows_that_fail_to_refresh),
        TEST(a_new_rule_shows_fresh_rows_before_it_is_registered),
        TEST(a_new_rule_is_registered_soon_after_all_nodes_run_it),
        TEST(a_new_rule_checks_the_rows_again_after_a_rollback),
        TEST(a_new_rule_hides_the_rows_of_a_node_that_has_not_learned_it),
        TEST(a_new_rule_waits_for_a_slow_save_of_other_rows),
        TEST(a_new_rule_hides_stale_rows_from_a_live_query),
        TEST(a_new_rule_waits_for_the_upgrade_of_states),
        TEST(a_failed_visit_leaves_old_rows_stale),
        TEST(a_change_by_code_without_the_index_removes_old_rows),
        TEST(a_node_without_workers_refuses_protected_queries),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
