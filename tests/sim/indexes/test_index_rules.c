/* Deploys that change the policy's rule for an index. */
#include "indexes.pb-c.h"
#include "tests/sim/fixtures/recovery.h"
#include "tests/sim/indexes/indexed_worker.h"

#define GUARDED(fields, roles)               GUARDED_KIND("", fields, roles)
#define GUARDED_KIND(members, fields, roles) GUARDED_CODE("", members, fields, roles)
#define GUARDED_CODE(code, members, fields, roles)                                                 \
    "{'protocol':1,'code':'" code "','kinds':[{'name':'till'," members                             \
    "'policy':{'calls':{'pay':'@anybody'}},"                                                       \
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
    struct seen_invocation visit = next_invocation();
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

static void a_new_rule_neither_shows_nor_waits_for_rows_that_fail(void **state)
{
    store_mail_for_users();
    reload(GUARDED("", "@user"));
    answer_visit("index", "['read',null,null,[],['threw']]");
    reload(GUARDED("", "@anybody"));
    for (int i = 0; i < 3; i++)
        answer_visit("index", "['read',null,null,[],['threw']]");
    assert_string_equal(partial_page(), "");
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
    reload(GUARDED_CODE("b", "'handles':['start'],", "", "@user")); /* begins a refresh */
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

/* Leaves node 1 with an unsaved change by that code, and widens the rule. Returns the till's id. */
static const char *widen_rule_beside_locked_row(const char *hello)
{
    const char *id = start_two_nodes_for_users();
    struct rpc_call call = till_call(id, "pay", 0);
    testcluster_lock(&t, id);
    start_worker(1, hello);
    struct testcluster_peer *p = testcluster_begin(&t, 1, &call, 1, LONG_MS);
    finish(next_invocation(), "['soon',7,{'n':1},[]," ROWS("x") "]");
    expect(p, TROUPE_OK, "7");
    start_worker(1, GUARDED("", "@anybody"));
    reload(GUARDED("", "@anybody"));
    testcluster_run(&t, 30000);
    return id;
}

static bool is_listed_as_registering(void)
{
    struct testcluster_answer a =
        testcluster_call(&t, 0, "$node", "self", "indexes", troupe_bytes_of(""), 0, 1000);
    assert_int_equal(a.status, TROUPE_OK);
    Troupe__Rpc__Indexes *all = troupe__rpc__indexes__unpack(NULL, a.payload.len, a.payload.data);
    assert_int_equal(all->n_indexes, 1);
    bool has_note = strstr(all->indexes[0]->why, "a new rule is being registered") != NULL;
    troupe__rpc__indexes__free_unpacked(all, NULL);
    return has_note;
}

static void a_new_rule_waits_for_locked_stale_rows(void **state)
{
    widen_rule_beside_locked_row(GUARDED("mail", "@user"));
    assert_true(is_listed_as_registering());
    testcluster_lock(&t, NULL);
    testcluster_run(&t, 3000);
    assert_string_equal(partial_page(), "partial ");
}

static void stale_rows_are_saved_before_they_move(void **state)
{
    widen_rule_beside_locked_row(GUARDED("mail", "@user"));
    testcluster_stop(&t, 1);
    testcluster_run(&t, 5000);
    testcluster_lock(&t, NULL);
    testcluster_run(&t, 3000);
    assert_string_equal(partial_page(), "partial ");
}

static void a_new_rule_does_not_wait_for_locked_current_rows(void **state)
{
    widen_rule_beside_locked_row(GUARDED("", "@user"));
    assert_false(is_listed_as_registering());
    reload(GUARDED("name", "@anybody")); /* needs a rebuild, unless the rule is registered */
    assert_string_equal(partial_page(), "stale ");
}

static void a_new_rule_waits_for_a_slow_save_of_replaced_rows(void **state)
{
    const char *id = start_two_nodes_for_users();
    struct rpc_call call = till_call(id, "pay", 0);
    delay_next(STORE_SAVE);
    t.fault.n = 2;
    t.fault.fate.to_ns = 4500 * TESTCLUSTER_MS;
    struct testcluster_peer *first = begin_storing_mail_on_node_1(id);
    start_worker(1, GUARDED("", "@anybody"));
    struct testcluster_peer *second = testcluster_begin(&t, 1, &call, 1, LONG_MS);
    finish(next_invocation(), "['durable',8,{'n':2},[]," ROWS("y") "]");
    reload(GUARDED("", "@anybody"));
    expect(first, TROUPE_OK, "7");
    assert_string_equal(partial_page(), "partial ");
    expect(second, TROUPE_OK, "8");
    testcluster_run(&t, 10000);
    reload(GUARDED("name", "@anybody")); /* needs a rebuild, unless the rule is registered */
    assert_string_equal(partial_page(), "stale ");
}

static void a_new_rule_waits_for_a_transaction_that_may_restore_stale_rows(void **state)
{
    const char *id = widen_rule_beside_locked_row(GUARDED("mail", "@user"));
    struct rpc_call call = till_call(id, "pay", 1);
    struct testcluster_peer *p = testcluster_begin(&t, 1, &call, 1, LONG_MS);
    finish(next_invocation(),
           "['durable',8,{'n':2},[['also','till','a','pay',null]]," ROWS("y") "]");
    delay_next(STORE_TRANSACT);
    t.fault.fate = (struct testcluster_fate){.back_ns = 4500 * TESTCLUSTER_MS,
                                             .lost = true,
                                             .refused = true,
                                             .error = TROUPE_EUNAVAILABLE};
    finish(next_invocation(), "['durable',9,{'n':1},[]," ROWS("y") "]");
    expect(p, TROUPE_UNAVAILABLE, "");
    testcluster_lock(&t, NULL);
    testcluster_run(&t, 3000);
    assert_true(stored_index(&t, "till", &by_shop)->stale);
    assert_string_equal(partial_page(), "partial ");
}

static uint64_t losses_of(uint32_t n)
{
    struct runtime_stats stats;
    testcluster_stats(&t, n, &stats);
    return stats.changes_lost;
}

static void a_new_rule_does_not_wait_for_stale_rows_that_a_failover_loses(void **state)
{
    const char *id = widen_rule_beside_locked_row(GUARDED("mail", "@user"));
    store_memory_keep(t.store);
    testcluster_lock(&t, NULL);
    next_invocation(); /* node 1 has saved and reported, and now visits the stale rows */
    store_memory_fail_over(t.store);
    testcluster_lock(&t, id);
    testcluster_run(&t, 10000);
    assert_shops("");
    testcluster_lock(&t, NULL);
    testcluster_run(&t, 3000);
    assert_int_equal(losses_of(1), 1);
    assert_false(is_listed_as_registering());
    assert_string_equal(partial_page(), "");
}

static const char *till_to_lock;

/* Loses the commits since store_memory_keep, and keeps the till from being saved again. */
static void fail_over_once(void)
{
    t.on_store = NULL;
    store_memory_fail_over(t.store);
    testcluster_lock(&t, till_to_lock);
}

static void fail_over_before_report(struct testcluster *tc, uint32_t n,
                                    const struct store_request *r, struct testcluster_fate *fate)
{
    if (n == 1 && r->op == STORE_INDEX_BUILT) {
        fail_over_once();
        fate->back_ns = 1500 * TESTCLUSTER_MS;
    }
}

static void a_new_rule_is_registered_after_a_report_of_lost_saves(void **state)
{
    till_to_lock = widen_rule_beside_locked_row(GUARDED("mail", "@user"));
    store_memory_keep(t.store);
    t.on_store = fail_over_before_report;
    testcluster_lock(&t, NULL);
    testcluster_run(&t, 10000);
    assert_null(t.on_store);
    testcluster_lock(&t, NULL);
    testcluster_run(&t, 3000);
    assert_string_equal(partial_page(), "");
    testcluster_run(&t, 10000);
    assert_false(is_listed_as_registering());
    assert_int_equal(losses_of(1), 1);
}

static void fail_over_before_registration(struct testcluster *tc, uint32_t n,
                                          const struct store_request *r,
                                          struct testcluster_fate *fate)
{
    if (r->op == STORE_KINDS)
        fail_over_once();
}

static void a_new_rule_checks_the_rows_again_on_a_new_primary(void **state)
{
    till_to_lock = widen_rule_beside_locked_row(GUARDED("mail", "@user"));
    testcluster_lock(&t, NULL);
    struct seen_invocation visit = next_invocation();
    store_memory_keep(t.store);
    t.on_store = fail_over_before_registration;
    finish(visit, "['read',null,null,[]," ROWS("y") "]");
    testcluster_run(&t, 10000);
    assert_null(t.on_store);
    assert_true(stored_index(&t, "till", &by_shop)->stale);
    assert_string_equal(partial_page(), "partial ");
    testcluster_lock(&t, NULL);
    testcluster_run(&t, 60000);
    assert_false(is_listed_as_registering());
    reload(GUARDED("name", "@anybody")); /* needs a rebuild, unless the rule is registered */
    assert_string_equal(partial_page(), "stale ");
}

static void a_failover_that_loses_a_new_rule_hides_stale_rows_again(void **state)
{
    struct live l = {.topic = "$query/till/by_shop?eq=x"};
    struct poller p = {.all = &l, .n = 1};
    store_mail_for_users();
    reload(GUARDED("", "@user"));
    struct seen_invocation visit = next_invocation();
    store_memory_keep(t.store);
    finish(visit, "['read',null,null,[]," ROWS("y") "]");
    reload(GUARDED("", "@anybody"));
    follow(&p, 10000);
    till_to_lock = "a";
    fail_over_once();
    assert_string_equal(partial_page(), "partial ");
    follow(&p, 3000);
    assert_int_equal(l.last.status, TROUPE_UNAVAILABLE);
}

static void a_new_rule_hides_stale_rows_from_a_live_query(void **state)
{
    struct live l = {.topic = "$query/till/by_shop?eq=x"};
    struct poller p = {.all = &l, .n = 1};
    reload(GUARDED("mail", "@anybody"));
    pay("['durable',7,{'n':1},[],[[['x'],[1],{'mail':1}]]]", TROUPE_OK, "7");
    reload(GUARDED("", "@anybody"));
    struct seen_invocation visit = next_invocation();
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

static uint64_t trail[1 << 15];

static void give_trail(struct testcluster *tc, uint32_t n, struct runtime_config *config)
{
    tune(tc, n, config);
    config->trail = memset(trail, 0, sizeof trail);
    config->trail_bytes = sizeof trail;
}

static void a_new_rule_waits_for_the_trail_of_a_crashed_node(void **state)
{
    t.tune = give_trail;
    const char *id = start_two_nodes_for_users();
    struct rpc_call call = till_call(id, "pay", 0);
    struct testcluster_peer *p = testcluster_begin(&t, 1, &call, 1, LONG_MS);
    finish(next_invocation(), "['durable',7,{'n':0},[]," ROWS("y") "]");
    expect(p, TROUPE_OK, "7");
    testcluster_lock(&t, id);
    start_worker(1, GUARDED("mail", "@user"));
    p = testcluster_begin(&t, 1, &call, 1, LONG_MS);
    finish(next_invocation(), "['soon',7,{'n':1},[],[[['x'],[1],{'mail':1}]]]");
    expect(p, TROUPE_OK, "7");
    testcluster_crash(&t, 1);
    struct redo_options options = {
        .name = t.nodes[1].name, .trail = trail, .trail_bytes = sizeof trail};
    struct redo *e = redo_open(&options);
    assert_int_equal(recover_for(&t, e, 1000), REDO_HELD);
    redo_close(e);
    options.resumed = true;
    e = redo_open(&options);
    reload(GUARDED("", "@anybody"));
    assert_int_equal(recover_for(&t, e, 20000), REDO_PENDING);
    testcluster_lock(&t, NULL);
    assert_int_equal(recover_for(&t, e, 2000), REDO_SETTLED);
    redo_close(e);
    testcluster_run(&t, 3000);
    assert_string_equal(partial_page(), "partial ");
}

static void evict_node_1(struct testcluster *tc, uint32_t n, const struct store_request *r,
                         struct testcluster_fate *fate)
{
    if (n == 0 && r->op == STORE_RENEW) {
        t.on_store = NULL;
        store_memory_evict(t.store, t.nodes[1].name);
        fate->back_ns = 2500 * TESTCLUSTER_MS;
    }
}

static void a_new_rule_waits_for_an_evicted_node_that_returns(void **state)
{
    widen_rule_beside_locked_row(GUARDED("mail", "@user"));
    t.on_store = evict_node_1;
    testcluster_run(&t, 10000);
    testcluster_lock(&t, NULL);
    testcluster_run(&t, 3000);
    assert_string_equal(partial_page(), "partial ");
}

/* Returns the state that the store has besides the index's, without `pending`, or else zeros. */
static struct store_index_state stored_barrier(void)
{
    uint64_t index = index_number(&(struct troupe_kind){.name = "till"}, &by_shop);
    struct store_index_state barrier = {0};
    struct arena arena;
    struct store_request read = {.op = STORE_INDEX_STATES, .arena = &arena, .done = stored_done};
    arena_init(&arena, 0, 0);
    store_submit(t.store, &read);
    store_memory_poll(t.store, SIZE_MAX);
    assert_int_equal(read.error, 0);
    for (size_t i = 0; i < read.u.index_states.n; i++) {
        if (read.u.index_states.all[i].number != index)
            barrier = read.u.index_states.all[i];
    }
    barrier.pending = NULL;
    arena_close(&arena);
    return barrier;
}

static void reload_both(const char *hello)
{
    start_worker(1, hello);
    reload(hello);
    testcluster_run(&t, 5000);
}

static void expect_barrier_to_end(void)
{
    testcluster_run(&t, 130000); /* two of the longest pauses between rounds */
    assert_false(is_listed_as_registering());
    assert_int_equal(stored_barrier().number, 0);
    assert_string_equal(
        end_query(begin_query((struct client){.user = "ann"}, "till", "by_shop/x", ""))->text, "");
}

static void a_registration_removes_the_barrier(void **state)
{
    widen_rule_beside_locked_row(GUARDED("mail", "@user"));
    assert_true(stored_barrier().pending_n > 0);
    testcluster_lock(&t, NULL);
    answer_visit("index", "['read',null,null,[]," ROWS("y") "]");
    expect_barrier_to_end();
}

static void a_rollback_waits_for_the_barrier_and_removes_it(void **state)
{
    widen_rule_beside_locked_row(GUARDED("mail", "@user"));
    reload_both(GUARDED("", "@user"));
    assert_true(is_listed_as_registering());
    testcluster_lock(&t, NULL);
    answer_visit("index", "['read',null,null,[]," ROWS("y") "]");
    expect_barrier_to_end();
}

static void lose_reports(struct testcluster *tc, uint32_t n, const struct store_request *r,
                         struct testcluster_fate *fate)
{
    if (n == 1 && r->op == STORE_INDEX_BUILT)
        *fate = (struct testcluster_fate){.lost = true, .error = TROUPE_EUNAVAILABLE};
}

/* Begins a barrier for an empty index. Node 1 cannot report until t.on_store changes. */
static void hold_barrier(void)
{
    start_two_nodes_for_users();
    t.on_store = lose_reports;
    reload_both(GUARDED("", "@anybody"));
    testcluster_run(&t, 5000);
    assert_true(stored_barrier().pending_n > 0);
}

static void a_drop_removes_the_barrier(void **state)
{
    hold_barrier();
    reload_both(GUARDED("name", "@anybody")); /* drops the index, and then builds it again */
    assert_shops("incomplete ");
    assert_int_equal(stored_barrier().number, 0);
    t.on_store = NULL;
    expect_barrier_to_end();
}

static void a_refresh_restarts_the_barrier(void **state)
{
    hold_barrier();
    uint32_t build = stored_barrier().build;
    reload_both(GUARDED_KIND("'state_version':1,'handles':['upgrade'],", "", "@anybody"));
    assert_shops("stale ");
    assert_string_equal(partial_page(), "partial ");
    assert_true(stored_barrier().pending_n > 0);
    assert_int_not_equal(stored_barrier().build, build);
    t.on_store = NULL;
    expect_barrier_to_end();
}

static void a_lost_barrier_does_not_count_as_ended(void **state)
{
    widen_rule_beside_locked_row(GUARDED("mail", "@user"));
    const struct runtime *rt = t.nodes[0].rt;
    struct arena arena;
    struct store_index_change removal = {.number = stored_barrier().number,
                                         .action = STORE_INDEX_REMOVE};
    struct store_request change = {.op = STORE_KINDS,
                                   .arena = &arena,
                                   .done = stored_done,
                                   .u.kinds = {.name = t.nodes[0].name,
                                               .generation = rt->self.generation,
                                               .was = rt->kinds.opened.open,
                                               .is = rt->kinds.opened.open,
                                               .indexes = &removal,
                                               .indexes_n = 1}};
    arena_init(&arena, 0, 0);
    store_submit(t.store, &change);
    store_memory_poll(t.store, SIZE_MAX);
    arena_close(&arena);
    assert_int_equal(stored_barrier().number, 0);
    testcluster_run(&t, 70000);
    testcluster_lock(&t, NULL);
    testcluster_run(&t, 3000);
    assert_string_equal(partial_page(), "partial ");
}

/* Lets node 1 read the states after node 0 has changed the entry, but before it learns of that. */
static void keep_node_1_behind(struct testcluster *tc, uint32_t n, const struct store_request *r,
                               struct testcluster_fate *fate)
{
    if (n == 1 && r->op == STORE_RENEW)
        fate->back_ns = 2500 * TESTCLUSTER_MS;
    if (n == 1 && r->op == STORE_INDEX_STATES)
        fate->to_ns = 1500 * TESTCLUSTER_MS;
}

static void a_node_does_not_report_to_a_barrier_before_it_learns_the_entry(void **state)
{
    start_two_nodes_for_users();
    t.on_store = keep_node_1_behind;
    start_worker(1, GUARDED("", "@anybody"));
    reload(GUARDED("", "@anybody"));
    testcluster_run(&t, 2000);
    assert_int_equal(stored_barrier().pending_n, t.nodes[0].rt->self.config.partitions);
    t.on_store = NULL;
    expect_barrier_to_end();
}

static void keep_node_1_behind_with_its_partitions(struct testcluster *tc, uint32_t n,
                                                   const struct store_request *r,
                                                   struct testcluster_fate *fate)
{
    keep_node_1_behind(tc, n, r, fate);
    if (r->op == STORE_TRANSFER)
        fate->to_ns = 2500 * TESTCLUSTER_MS;
}

static void a_node_does_not_report_to_a_barrier_before_it_learns_a_refresh(void **state)
{
    const char *upgraded = GUARDED_KIND("'state_version':1,'handles':['upgrade'],", "", "@anybody");
    hold_barrier();
    uint32_t build = stored_barrier().build;
    t.on_store = keep_node_1_behind_with_its_partitions;
    start_worker(1, upgraded);
    reload(upgraded);
    testcluster_run(&t, 2000);
    assert_int_not_equal(stored_barrier().build, build);
    assert_int_equal(stored_barrier().pending_n, t.nodes[0].rt->self.config.partitions);
}

static void reload_ordered_by(char field, const char *roles)
{
    char hello[512];
    snprintf(hello, sizeof hello, GUARDED("", "%s"), roles);
    *strstr(hello, "sum") = field;
    reload(hello);
}

/* The barrier's number is a hash, and the store refuses numbers from 2^63 on. */
static void a_barrier_begins_whatever_the_number_of_its_index(void **state)
{
    for (char field = 'a'; field <= 'p'; field++) {
        reload_ordered_by(field, "@user");
        testcluster_run(&t, 10000);
        delay_next(STORE_INDEX_BUILT);
        reload_ordered_by(field, "@anybody");
        testcluster_run(&t, 10000);
        assert_int_equal(t.fault.n, 0);
        assert_false(is_listed_as_registering());
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_new_rule_waits_for_the_trail_of_a_crashed_node),
        TEST(a_new_rule_waits_for_an_evicted_node_that_returns),
        TEST(a_new_rule_never_shows_the_rows_that_its_deploy_removes),
        TEST(a_new_rule_waits_for_an_earlier_refresh),
        TEST(a_new_rule_waits_for_unscanned_partitions),
        TEST(a_new_rule_neither_shows_nor_waits_for_rows_that_fail),
        TEST(a_new_rule_shows_fresh_rows_before_it_is_registered),
        TEST(a_new_rule_is_registered_soon_after_all_nodes_run_it),
        TEST(a_new_rule_checks_the_rows_again_after_a_rollback),
        TEST(a_new_rule_hides_the_rows_of_a_node_that_has_not_learned_it),
        TEST(a_new_rule_waits_for_a_slow_save_of_other_rows),
        TEST(a_new_rule_waits_for_locked_stale_rows),
        TEST(stale_rows_are_saved_before_they_move),
        TEST(a_new_rule_does_not_wait_for_locked_current_rows),
        TEST(a_new_rule_waits_for_a_slow_save_of_replaced_rows),
        TEST(a_new_rule_waits_for_a_transaction_that_may_restore_stale_rows),
        TEST(a_new_rule_does_not_wait_for_stale_rows_that_a_failover_loses),
        TEST(a_new_rule_is_registered_after_a_report_of_lost_saves),
        TEST(a_new_rule_checks_the_rows_again_on_a_new_primary),
        TEST(a_failover_that_loses_a_new_rule_hides_stale_rows_again),
        TEST(a_new_rule_hides_stale_rows_from_a_live_query),
        TEST(a_new_rule_waits_for_the_upgrade_of_states),
        TEST(a_node_without_workers_refuses_protected_queries),
        TEST(a_registration_removes_the_barrier),
        TEST(a_rollback_waits_for_the_barrier_and_removes_it),
        TEST(a_drop_removes_the_barrier),
        TEST(a_refresh_restarts_the_barrier),
        TEST(a_node_does_not_report_to_a_barrier_before_it_learns_a_refresh),
        TEST(a_lost_barrier_does_not_count_as_ended),
        TEST(a_node_does_not_report_to_a_barrier_before_it_learns_the_entry),
        TEST(a_barrier_begins_whatever_the_number_of_its_index),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
