/* The check after a failover (node/entities/persist/check.h): an entity that has lost a commit
 * returns to its stored row and is reported, and the others keep their memory. No scenario here
 * makes a transaction. */
#include "node/entities/persist/confirmed.h"
#include "tests/sim/fixtures/stored.h"
#include "tests/sim/transactions/wallet_trails.h"

static const char *reported;               /* the names in all nodes' logs, each with a space */
static struct testcluster_fate check_fate; /* of the next checks_affected_n requests of a check */
static uint32_t checks_n, checks_affected_n;
static uint32_t keep_at_save; /* the standby stops before the save of this number; 0: none */

static void read_log(struct testcluster *tc, uint32_t n)
{
    for (size_t i = 0; i < tc->fx.logs_n; i++) {
        const struct runtime_log *line = &tc->fx.logs[i];
        for (size_t k = 0; k < RUNTIME_LOG_FIELDS_MAX && line->fields[k].key != NULL; k++) {
            if (strcmp(line->fields[k].key, "which") == 0 && strstr(line->message, "may be lost"))
                reported = TEXT("%s%s ", reported, line->fields[k].value);
        }
    }
}

static void watch_store(struct testcluster *tc, uint32_t n, const struct store_request *request,
                        struct testcluster_fate *fate)
{
    count_requests(tc, n, request, fate);
    if (request->op == STORE_SAVE && saves_n == keep_at_save)
        assert_true(store_memory_keep(tc->store));
    if (request->op == STORE_LOAD && request->u.load.bare && checks_n++ < checks_affected_n)
        *fate = check_fate;
}

static struct testcluster_peer *begin_commit(const char *id, const char *script)
{
    struct rpc_call call = wallet_call(id, "plain", script);
    call.ack = TROUPE_ACK_DURABLE;
    call.sequence = 0;
    return begin_call(0, call);
}

static void commit(const char *id, const char *script)
{
    assert_int_equal(finish(begin_commit(id, script)).status, TROUPE_OK);
}

/* Starts a new cluster. ann lives on node 0, and bob and cat on the last node. The standby has
 * their balances of 100. */
static void start(uint32_t nodes_n)
{
    begin_anew();
    reported = "";
    checks_n = checks_affected_n = keep_at_save = 0;
    t.tune = give_trail;
    t.collected = read_log;
    start_calm(nodes_n);
    testcluster_run(&t, 3000);
    find_wallet(ann, "ann", 0);
    find_wallet(bob, "bob", nodes_n - 1);
    find_wallet(cat, "cat", nodes_n - 1);
    commit(ann, "add 100");
    commit(bob, "add 100");
    commit(cat, "add 100");
    assert_true(store_memory_keep(t.store));
    t.on_store = watch_store;
    saves_n = 0;
}

static void fail_over(void)
{
    store_memory_fail_over(t.store);
    testcluster_run(&t, 5000);
}

static bool has_begun_check(struct testcluster *tc, uint32_t n)
{
    return checks_n > 0;
}

/* Runs until the store has answered the first request of a check. The answer takes 3 s. */
static void run_into_check(void)
{
    check_fate = (struct testcluster_fate){.back_ns = 3000 * TESTCLUSTER_MS};
    checks_affected_n = 1;
    assert_true(testcluster_until(&t, has_begun_check, 0, 5000));
    testcluster_run(&t, 100);
    assert_false(serves(&t, 0));
}

/* Gives ann a commit that the standby lacks, and bob an unsaved change. */
static void change_ann_and_bob(void)
{
    commit(ann, "add 1");
    assert_reply(call(0, bob, "plain", "add 2"), "102");
}

#define assert_only_ann_is_reported() assert_string_equal(reported, TEXT("wallet/%s ", ann))

/* ---- what stays and what goes ---- */

static void a_failover_that_loses_nothing_changes_nothing(void **state)
{
    for (uint32_t nodes_n = 1; nodes_n <= 2; nodes_n++) {
        start(nodes_n);
        commit(ann, TEXT("add 0; log x; remind 60000 (add 1); post %s (add 0)", cat));
        testcluster_run(&t, 100);
        assert_reply(call(0, bob, "plain", "add 1; timer 20000 (add 5)"), "101");
        assert_reply(call(0, cat, "volatile", "add 2"), "102");
        assert_true(store_memory_keep(t.store));
        saves_n = 0;
        fail_over();
        assert_string_equal(balances(0), "100 101 102");
        assert_reply(call(0, ann, "entries", ""), "x");
        assert_int_equal(saves_n, 0);
        assert_true(checks_n >= nodes_n);
        testcluster_run(&t, 60000);
        assert_string_equal(balances(0), "101 106 102");
        assert_string_equal(reported, "");
    }
}

static void only_the_entity_with_a_lost_commit_loses_its_memory(void **state)
{
    start(1);
    change_ann_and_bob();
    assert_reply(call(0, ann, "plain", "add 1; timer 10000 (add 5)"), "102");
    assert_reply(call(0, bob, "plain", "timer 10000 (add 5)"), "102");
    fail_over();
    assert_string_equal(balances(0), "100 102 100");
    testcluster_run(&t, 60000);
    assert_only_ann_is_reported();
    restart_from_store();
    assert_string_equal(balances(0), "100 107 100");
}

static void change(void)
{
    commit(ann, "add 1");
}

static void erase(void)
{
    commit(ann, "delete");
}

static void purge(void)
{
    assert_int_equal(call(0, ann, "$purge", "").status, TROUPE_OK);
}

static void change_and_purge(void)
{
    change();
    purge();
}

static bool is_empty(struct testcluster *tc, uint32_t n)
{
    return !has_resident(tc, n);
}

static void change_and_unload(void)
{
    change();
    assert_true(testcluster_until(&t, is_empty, 0, 3600000));
}

static void change_and_hand_off(void)
{
    change();
    ask_node(0, "drain");
    assert_true(testcluster_until(&t, has_none, 0, 5000));
}

static void a_lost_commit_is_reported_wherever_its_entity_is(void **state)
{
    static const struct {
        void (*lose)(void);
        const char *losses; /* of the two nodes */
    } cases[] = {
        {change, "1 0"},
        {erase, "1 0"},
        {purge, "1 0"},
        {change_and_purge, "1 0"},
        {change_and_unload, "1 0"},
        {change_and_hand_off, "1 1"}, /* one node has made the commit, the other has the entity */
    };
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        start(2);
        cases[i].lose();
        fail_over();
        assert_string_equal(TEXT("%zu: %s", i, balances(0)), TEXT("%zu: 100 100 100", i));
        assert_true(store_memory_keep(t.store));
        fail_over(); /* reports nothing again */
        assert_string_equal(
            TEXT("%zu: %d %d", i, (int)stats_of(0).changes_lost, (int)stats_of(1).changes_lost),
            TEXT("%zu: %s", i, cases[i].losses));
        assert_ptr_equal(strstr(reported, TEXT("wallet/%s ", ann)), reported);
    }
}

static void a_loss_older_than_the_confirmed_rows_is_found_in_memory(void **state)
{
    start(1);
    change();
    for (int i = 0; i < 2 * CONFIRMED_ROWS; i++)
        commit(bob, "add 1");
    fail_over();
    assert_string_equal(reported, TEXT("wallet/%s wallet/%s ", bob, ann));
    assert_string_equal(balances(0), "100 100 100");
}

static void lost_versions_are_not_used_again(void **state)
{
    static void (*const lose[])(void) = {change, change_and_unload};
    for (size_t i = 0; i < sizeof lose / sizeof lose[0]; i++) {
        start(1);
        lose[i]();
        uint64_t lost = stored_version(&t, 0, "wallet", ann);
        fail_over();
        change();
        assert_true(stored_version(&t, 0, "wallet", ann) > lost);
    }
}

static void the_next_save_finds_an_unnoticed_failover(void **state)
{
    start(1);
    t.nodes[0].unaware = true;
    change();
    fail_over();
    assert_string_equal(balance(0, ann), "101");
    assert_int_not_equal(finish(begin_commit(ann, "add 1")).status, TROUPE_OK);
    assert_string_equal(balance(0, ann), "100");
    assert_only_ann_is_reported();
    assert_int_equal(checks_n, 0);
}

/* ---- trouble during the check ---- */

static void a_second_failover_begins_the_check_again(void **state)
{
    for (int second_loses = 0; second_loses < 2; second_loses++) {
        start(1);
        t.nodes[0].unaware = true;
        if (!second_loses)
            change_ann_and_bob();
        store_memory_fail_over(t.store);
        assert_true(store_memory_keep(t.store));
        if (second_loses)
            change_ann_and_bob();
        t.nodes[0].unaware = false;
        run_into_check();
        fail_over();
        assert_string_equal(balances(0), "100 102 100");
        assert_only_ann_is_reported();
    }
}

/* A failed request is repeated. After a refusal, saves check the entities. */
static void a_check_outlasts_requests_that_fail(void **state)
{
    for (int is_refused = 0; is_refused < 2; is_refused++) {
        start(1);
        change_ann_and_bob();
        check_fate = (struct testcluster_fate){
            .lost = true, .refused = is_refused, .error = TROUPE_EUNAVAILABLE};
        checks_affected_n = is_refused ? UINT32_MAX : 3;
        fail_over();
        assert_string_equal(balances(0), "100 102 100");
        assert_only_ann_is_reported();
    }
}

static void a_stop_waits_for_the_check(void **state)
{
    start(1);
    change_ann_and_bob();
    store_memory_fail_over(t.store);
    run_into_check();
    testcluster_stop(&t, 0);
    assert_true(testcluster_until(&t, is_down, 0, 10000));
    assert_only_ann_is_reported();
    restart_from_store();
    assert_string_equal(balances(0), "100 102 100");
}

/* ---- crashes and messages ---- */

static void a_record_that_builds_on_a_lost_commit_is_not_written(void **state)
{
    for (int is_in_flight = 0; is_in_flight < 2; is_in_flight++) {
        start(1);
        t.save_ns = 50 * TESTCLUSTER_MS;
        begin_commit(ann, "add 1");
        testcluster_run(&t, is_in_flight ? 10 : 100);
        assert_reply(call(0, ann, "plain", "add 1"), "102");
        assert_reply(call(0, bob, "plain", "add 2"), "102");
        testcluster_run(&t, 100);
        assert_int_equal(saves_n, 1);
        store_memory_fail_over(t.store);
        kill_process(0);
        restart_from_store();
        assert_string_equal(balances(0), "100 102 100");
    }
}

/* The standby has 0 to 3 of the message's commits. Bit n of `dead`: node n dies with the primary.
 */
static void a_payment_by_message_is_whole_or_gone(void **state)
{
    for (uint32_t kept_n = 0; kept_n <= 3; kept_n++) {
        for (uint32_t dead = 0; dead < 4; dead++) {
            start(2);
            keep_at_save = kept_n + 1;
            commit(ann, TEXT("add -30; post %s (add 30)", bob));
            testcluster_run(&t, 2000);
            assert_int_equal(saves_n, 3);
            keep_at_save = 0;
            assert_true(kept_n < 3 || store_memory_keep(t.store));
            for (uint32_t n = 0; n < 2; n++) {
                if ((dead >> n & 1) != 0)
                    testcluster_crash(&t, n);
            }
            fail_over();
            if (dead == 3)
                restart_from_store();
            testcluster_run(&t, 60000);
            const char *found = balances(dead == 1);
            if (strcmp(found, kept_n == 0 ? "100 100 100" : "70 130 100") != 0)
                fail_msg("%u commits kept, dead nodes %u: %s", kept_n, dead, found);
        }
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        WALLETS(a_failover_that_loses_nothing_changes_nothing),
        WALLETS(only_the_entity_with_a_lost_commit_loses_its_memory),
        WALLETS(a_lost_commit_is_reported_wherever_its_entity_is),
        WALLETS(a_loss_older_than_the_confirmed_rows_is_found_in_memory),
        WALLETS(lost_versions_are_not_used_again),
        WALLETS(the_next_save_finds_an_unnoticed_failover),
        WALLETS(a_second_failover_begins_the_check_again),
        WALLETS(a_check_outlasts_requests_that_fail),
        WALLETS(a_stop_waits_for_the_check),
        WALLETS(a_record_that_builds_on_a_lost_commit_is_not_written),
        WALLETS(a_payment_by_message_is_whole_or_gone),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
