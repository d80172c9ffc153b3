/* The end of a lease: lost changes are reported, waiting callers are answered, and a restart during
 * a store outage does not end the other nodes' leases. */
#include "node/effects/lineage.h"
#include "tests/sim/fixtures/scenarios.h"

enum { BAGS = 30, LEASE_MS = 5000, PATIENT_MS = 60000 };

static struct lineage lineages[TESTCLUSTER_NODES_MAX];
static uint64_t logged_n;
static char logged_names[4096];

static void add_guardian(struct testcluster *tc, uint32_t n, struct runtime_config *config)
{
    config->lineage = &lineages[n];
}

static void read_log(struct testcluster *tc, uint32_t n)
{
    for (size_t i = 0; i < tc->fx.logs_n; i++) {
        const struct runtime_log *line = &tc->fx.logs[i];
        size_t len = strlen(logged_names);
        if (strstr(line->message, "discarded unsaved") == NULL)
            continue;
        logged_n += strtoull(line->fields[0].value, NULL, 10);
        snprintf(logged_names + len, sizeof logged_names - len, "%s ", line->fields[3].value);
    }
}

/* Starts three nodes with one saved token in each bag. Returns a bag of node 0. */
static uint32_t start(void)
{
    memset(lineages, 0, sizeof lineages);
    logged_n = 0;
    logged_names[0] = '\0';
    t.tune = add_guardian;
    t.collected = read_log;
    start_calm(3);
    testcluster_run(&t, 3000);
    give_all(0, BAGS, "put", 1);
    return bag_of(1, "n0");
}

static void assert_reported(uint64_t entities_n)
{
    testcluster_run(&t, 3000);
    assert_int_equal(stats_of(0).changes_lost, entities_n);
    assert_int_equal(logged_n, entities_n);
    struct troupe_bytes status = ask_node(0, "status").payload;
    bool shown = memmem(status.data, status.len, "changes_lost", strlen("changes_lost")) != NULL;
    assert_int_equal(shown, entities_n > 0);
}

/* ---- losses ---- */

static void an_evicted_node_names_what_it_lost(void **state)
{
    uint64_t lost_n = 0;
    start();
    give_all(0, BAGS, "add", 2);
    t.nodes[0].paused = true;
    testcluster_run(&t, 9000);
    t.nodes[0].paused = false;
    testcluster_run(&t, 10000);
    for (uint32_t bag = 0; bag < BAGS; bag++) {
        char name[24];
        snprintf(name, sizeof name, "bag/%u ", bag);
        bool lost = tokens(1, bag) == 1;
        assert_int_equal(strstr(logged_names, name) != NULL, lost);
        lost_n += lost;
    }
    assert_true(lost_n > 0);
    assert_reported(lost_n);
}

static uint32_t claims_unanswered;

/* The other nodes claim nothing, and node 0 gets no answer to its first claim. */
static void lose_claims(struct testcluster *tc, uint32_t n, const struct store_request *r,
                        struct testcluster_fate *fate)
{
    if (r->op == STORE_CLAIM && n != 0)
        *fate = (struct testcluster_fate){.lost = true, .error = TROUPE_EUNAVAILABLE};
    if (r->op == STORE_CLAIM && n == 0 && r->u.claim.generation > 1 && claims_unanswered == 0) {
        *fate = (struct testcluster_fate){.error = TROUPE_EOUTCOME};
        claims_unanswered++;
    }
}

static void an_evicted_node_that_repeats_its_claim_loses_nothing(void **state)
{
    start();
    give_all(0, BAGS, "add", 2);
    t.on_store = lose_claims;
    t.nodes[0].paused = true;
    testcluster_run(&t, 9000);
    t.nodes[0].paused = false;
    testcluster_run(&t, 10000);
    assert_int_equal(claims_unanswered, 1);
    assert_reported(0);
    for (uint32_t bag = 0; bag < BAGS; bag++)
        assert_int_equal(tokens(1, bag), 2);
}

static void a_crash_reports_only_unsaved_changes(void **state)
{
    uint32_t bag = start();
    give(0, bag, "add", 2);
    give(0, bag, "put", 3);
    call_bag(0, bag, "crash", 0, 1000);
    assert_reported(0);
    give(0, bag, "add", 4);
    call_bag(0, bag, "crash", 0, 1000);
    assert_reported(1);
}

static void a_change_during_a_save_is_reported(void **state)
{
    uint32_t bag = start();
    t.save_ns = 200 * TESTCLUSTER_MS;
    give(0, bag, "add", 2);
    for (uint32_t i = 0; i < 20000 && stats_of(0).saves_in_flight == 0; i++)
        testcluster_run(&t, 50);
    assert_int_equal(stats_of(0).saves_in_flight, 1);
    give(0, bag, "add", 3);
    testcluster_run(&t, 300);
    call_bag(0, bag, "crash", 0, 1000);
    assert_reported(1);
    assert_int_equal(tokens(0, bag), 2);
}

static void a_handoff_is_no_loss_but_the_receiver_reports_one(void **state)
{
    start();
    give_all(0, BAGS, "add", 2);
    t.nodes[3].saves_cut = true;
    start_node(3);
    assert_true(testcluster_until(&t, has_resident, 3, 10000));
    testcluster_run(&t, 2000);
    assert_int_equal(logged_n, 0);
    for (uint32_t bag = 0; bag < BAGS; bag++)
        call_bag(0, bag, "crash", 0, 1000);
    testcluster_run(&t, 3000);
    assert_true(stats_of(3).changes_lost > 0);
    assert_int_equal(logged_n, BAGS);
}

static void losses_of_crash_recovery_are_reported(void **state)
{
    start();
    lineages[0].unrecovered_n = 7;
    assert_reported(7);
}

/* ---- a restart during an outage ---- */

static void restart_without_store(void)
{
    for (uint32_t n = 0; n < 3; n++)
        t.nodes[n].store_cut = true;
    testcluster_run(&t, 8000);
    testcluster_crash(&t, 2);
    testcluster_run(&t, 500);
    t.nodes[2].believes = STORE_FATE_BURIED;
    testcluster_start(&t, 2);
}

static void a_restart_stops_no_other_node(void **state)
{
    uint32_t bags[BAGS], bags_n = 0;
    start();
    for (uint32_t bag = 0; bag < BAGS; bag++) {
        if (strcmp(list(0, bag).owner, "n2") != 0)
            bags[bags_n++] = bag;
    }
    for (uint32_t k = 2; k < 62; k++) {
        if (k % 30 == 2)
            restart_without_store();
        for (uint32_t i = 0; i < bags_n; i++)
            assert_int_equal(give(k % 2, bags[i], "add", k).status, TROUPE_OK);
        assert_false(testcluster_until(&t, serves_not, 0, 1000));
    }
    struct testcluster_answer a = call_bag(2, bags[0], "list", 0, PATIENT_MS);
    assert_int_equal(a.status, TROUPE_UNAVAILABLE);
    assert_true(a.took_ns < 1000 * TESTCLUSTER_MS);
    for (uint32_t n = 0; n < 3; n++)
        t.nodes[n].store_cut = false;
    assert_true(testcluster_until(&t, is_balanced, 3, 30000));
    for (uint32_t i = 0; i < bags_n; i++)
        assert_int_equal(tokens(2, bags[i]), 61);
}

static void the_restarted_node_keeps_its_promises(void **state)
{
    start();
    uint32_t before = owned(2);
    restart_without_store();
    assert_false(testcluster_until(&t, serves_not, 0, 20000));
    t.nodes[2].store_cut = false;
    for (uint32_t ms = 0; ms < 30000; ms += 10) {
        testcluster_run(&t, 10);
        assert_true(owned(2) <= before || (!serves(&t, 0) && !serves(&t, 1)));
    }
    assert_int_equal(owned(2), PARTITIONS);
}

static void only_a_successor_in_this_cluster_promises(void **state)
{
    static const char *const uids[] = {"", "another"};
    for (size_t i = 0; i < 2; i++) {
        begin_anew();
        start();
        snprintf(lineages[2].cluster_uid, sizeof lineages[2].cluster_uid, "%s", uids[i]);
        restart_without_store();
        assert_true(testcluster_until(&t, is_suspended, 0, LEASE_MS));
    }
}

static void a_run_whose_name_is_taken_promises_nothing(void **state)
{
    start();
    restart_without_store();
    assert_false(testcluster_until(&t, serves_not, 0, 2 * LEASE_MS));
    t.nodes[2].believes = STORE_FATE_UNKNOWN;
    t.nodes[2].store_cut = false;
    assert_true(testcluster_until(&t, is_suspended, 0, LEASE_MS + 3000));
}

/* ---- waiting calls ---- */

static void an_executed_call_is_answered_when_the_lease_ends(void **state)
{
    for (uint32_t via = 0; via < 2; via++) {
        char id[16];
        begin_anew();
        uint32_t bag = start();
        uint64_t token = (uint64_t)bag << 32 | 2;
        snprintf(id, sizeof id, "%u", bag);
        t.nodes[0].store_cut = true;
        struct testcluster_answer a = testcluster_call(
            &t, via, "bag", id, "put", troupe_bytes(&token, sizeof token), token + 1, PATIENT_MS);
        assert_true(a.took_ns < LEASE_MS * TESTCLUSTER_MS);
        assert_int_equal(a.status, TROUPE_UNKNOWN);
        assert_non_null(strstr(a.message, "request id"));
        assert_null(strstr(a.message, "not executed"));
        assert_int_equal(give(via, bag, "put", 2).status, TROUPE_OK);
        t.nodes[0].store_cut = false;
        assert_true(testcluster_until(&t, is_balanced, 3, 30000));
        assert_int_equal(tokens(0, bag), 2);
        assert_reported(0); /* node 0 never acknowledged the change that it discarded */
    }
}

static void an_isolated_node_refuses_waiting_calls(void **state)
{
    /* The calls wait for a load, for the takeover, and not at all. */
    static const uint64_t within_ms[] = {LEASE_MS, 3500, 200};
    uint32_t bag = start();
    call_bag(0, bag, "stop", 0, 1000);
    testcluster_run(&t, 100);
    t.nodes[0].store_cut = t.nodes[0].cut = true;
    for (size_t i = 0; i < 3; i++) {
        struct testcluster_answer a = call_bag(0, bag, "put", 9, PATIENT_MS);
        assert_true(a.took_ns < within_ms[i] * TESTCLUSTER_MS);
        assert_int_equal(a.status, TROUPE_UNAVAILABLE);
        assert_non_null(strstr(a.message, "not executed"));
    }
    t.nodes[0].store_cut = t.nodes[0].cut = false;
    assert_true(testcluster_until(&t, is_balanced, 3, 60000));
    assert_int_equal(tokens(0, bag), 1);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        SCENARIO(an_evicted_node_names_what_it_lost),
        SCENARIO(an_evicted_node_that_repeats_its_claim_loses_nothing),
        SCENARIO(a_crash_reports_only_unsaved_changes),
        SCENARIO(a_change_during_a_save_is_reported),
        SCENARIO(a_handoff_is_no_loss_but_the_receiver_reports_one),
        SCENARIO(losses_of_crash_recovery_are_reported),
        SCENARIO(a_restart_stops_no_other_node),
        SCENARIO(the_restarted_node_keeps_its_promises),
        SCENARIO(only_a_successor_in_this_cluster_promises),
        SCENARIO(a_run_whose_name_is_taken_promises_nothing),
        SCENARIO(an_executed_call_is_answered_when_the_lease_ends),
        SCENARIO(an_isolated_node_refuses_waiting_calls),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
