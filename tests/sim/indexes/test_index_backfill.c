/* An index is never complete while it lacks rows, and deploys make it complete again. */
#include "common/base/section.h"
#include "indexes.pb-c.h"
#include "node/kinds/index_registry.h"
#include "tests/sim/indexes/pins.h"

static void fill(unsigned n, const char *method, const char *text)
{
    char id[16];
    for (unsigned i = 0; i < n; i++) {
        snprintf(id, sizeof id, "%u", i);
        pin(id, method, text);
    }
}

/* Returns the states of the indexes, and then the ids of the failing entities. */
static const char *listed(void)
{
    static char text[256];
    struct troupe_bytes packed = ask_node(0, "indexes").payload;
    Troupe__Rpc__Indexes *all = troupe__rpc__indexes__unpack(NULL, packed.len, packed.data);
    int at = text[0] = 0;
    for (size_t i = 0; i < all->n_indexes; i++)
        at += sprintf(text + at, "%s ", all->indexes[i]->state);
    for (size_t i = 0; i < all->n_failures; i++)
        at += sprintf(text + at, "%.*s ", (int)all->failures[i]->id.len,
                      (char *)all->failures[i]->id.data);
    troupe__rpc__indexes__free_unpacked(all, NULL);
    return text;
}

static enum troupe_status drop(void)
{
    return testcluster_call(&t, 0, "$node", "self", "drop_index",
                            troupe_bytes_of("\n\3pin\x12\tby_letter"), 0, 1000)
        .status;
}

static bool is_complete_in_little_memory(struct testcluster *tc, uint32_t n)
{
    assert_in_range(stats_of(0).entities_resident, 0, 256);
    return is_complete(tc, n);
}

static void a_build_visits_each_stored_entity_once(void **state)
{
    deploy(0, PLAIN);
    fill(900, "soon", "a");
    pin("7", "erase", "");
    starts_n = 0;
    deploy(0, INDEXED);
    assert_true(testcluster_until(&t, is_complete_in_little_memory, 0, 5000));
    assert_int_equal(letters()->rows_n, 899);
    assert_int_equal(starts_n, 899);
    assert_int_equal(stats_of(0).entities_resident, 0);
    assert_string_equal(listed(), "ready ");
}

static void a_build_includes_unsaved_entities(void **state)
{
    deploy(1, PLAIN);
    deploy(0, INDEXED);
    assert_true(testcluster_until(&t, is_balanced, 2, 20000));
    fill(40, "soon", "a");
    assert_string_equal(listed(), "waiting ");
    deploy(1, INDEXED);
    assert_true(testcluster_until(&t, is_complete, 0, 10000));
    assert_int_equal(letters()->rows_n, 40);
}

static void a_build_survives_a_crash_and_failed_requests(void **state)
{
    static const enum store_op ops[] = {STORE_INDEX_STATES, STORE_INDEX_SCAN, STORE_INDEX_BUILT};
    for (size_t i = 0; i < 3; i++, begin_anew()) {
        deploy(0, PLAIN);
        fill(600, "soon", "a");
        t.save_ns = 300 * TESTCLUSTER_MS;
        deploy(0, INDEXED);
        testcluster_run(&t, 800);
        assert_string_equal(listed(), "building ");
        testcluster_crash(&t, 0);
        t.fault.op = ops[i];
        t.fault.n = 2;
        t.fault.fate = (struct testcluster_fate){.lost = true, .error = TROUPE_EUNAVAILABLE};
        t.nodes[0].believes = STORE_FATE_BURIED;
        starts_n = 0;
        deploy(0, INDEXED);
        await_ready();
        assert_int_equal(letters()->rows_n, 600);
        assert_in_range(starts_n, 1, 400);
    }
}

static void after_a_rollback_only_changed_entities_are_rebuilt(void **state)
{
    deploy(0, INDEXED);
    fill(3, "put", "a");
    await_ready();
    deploy(0, PLAIN);
    pin("1", "put", "b");
    pin("3", "put", "c");
    testcluster_run(&t, 3000);
    assert_letters("incomplete a:0 a:2 ");
    assert_string_equal(listed(), "unused ");
    starts_n = 0;
    deploy(0, INDEXED);
    await_ready();
    assert_letters("a:0 a:2 b:1 c:3 ");
    assert_int_equal(starts_n, 2);
}

static bool is_refreshed(struct testcluster *tc, uint32_t n)
{
    assert_false(letters()->incomplete);
    assert_int_equal(letters()->rows_n, 20);
    return !letters()->stale;
}

static void old_rows_serve_during_a_refresh(void **state)
{
    start_calm(2);
    await_ready();
    deploy(0, NEW);
    assert_true(testcluster_until(&t, is_balanced, 2, 20000));
    fill(20, "put", "a");
    assert_false(testcluster_until(&t, is_refreshed, 0, 3000));
    deploy(1, NEW);
    assert_true(testcluster_until(&t, is_refreshed, 0, 10000));
}

static void failing_entities_are_listed_and_block_no_queries(void **state)
{
    deploy(0, PLAIN);
    pin("1", "put", "a");
    pin("2", "put", "b!");
    deploy(0, INDEXED);
    testcluster_run(&t, 200000);
    assert_letters("a:1 ");
    assert_string_equal(listed(), "failing 2 ");
    assert_int_equal(stored_version(&t, 0, "pin", "2"), 2);
    struct troupe_bytes status = ask_node(0, "status").payload;
    assert_non_null(memmem(status.data, status.len, "index_failing", 13));
    pin("2", "put", "b");
    assert_letters("a:1 b:2 ");
    testcluster_run(&t, 1000);
    assert_string_equal(listed(), "ready ");
}

static void an_entity_that_cannot_start_keeps_its_partition_pending(void **state)
{
    deploy(0, PLAIN);
    pin("1", "put", "a");
    pin("2", "put", "broken");
    deploy(0, INDEXED);
    testcluster_run(&t, 5000);
    assert_letters("stale a:1 ");
    assert_string_equal(listed(), "refreshing 2 ");
    pin("2", "$purge", "");
    await_ready();
    assert_letters("a:1 ");
}

static void refuse_sets(struct testcluster *tc, uint32_t n, const struct store_request *r,
                        struct testcluster_fate *fate)
{
    for (size_t i = 0; r->op == STORE_SAVE && i < r->u.save.rows_n; i++)
        assert_false(envelope_has_index_set(r->u.save.rows[i].envelope));
}

static void a_drop_leaves_no_sets_and_no_entry(void **state)
{
    deploy(0, INDEXED);
    await_ready();
    fill(5, "put", "a");
    pin("5", "put", "0"); /* has a set without rows */
    assert_int_equal(drop(), TROUPE_FAILED_PRECONDITION);
    deploy(0, PLAIN);
    t.on_store = refuse_sets;
    assert_int_equal(drop(), TROUPE_OK);
    testcluster_run(&t, 3000);
    assert_letters("incomplete ");
    assert_int_equal(stats_of(0).rows_saved, 6);
    assert_string_equal(t.nodes[0].rt->kinds.opened.open, "$bound_keys:0,pin:0");
    assert_int_equal(drop(), TROUPE_NOT_FOUND);
}

static void another_grouping_replaces_the_index(void **state)
{
    deploy(0, INDEXED);
    await_ready();
    pin("1", "put", "a");
    deploy(0, REGROUPED);
    testcluster_run(&t, 3000);
    assert_string_equal(listed(), "ready ");
    assert_letters("incomplete ");
    assert_string_equal(stored_index(&t, "pin", &pin_indexes[REGROUPED])->text, "a:1 ");
}

static void an_index_is_rebuilt_if_a_failover_loses_its_drop(void **state)
{
    deploy(0, INDEXED);
    await_ready();
    pin("1", "put", "a");
    deploy(0, PLAIN);
    assert_true(store_memory_keep(t.store));
    assert_int_equal(drop(), TROUPE_OK);
    testcluster_run(&t, 3000);
    store_memory_fail_over(t.store);
    pin("1", "put", "b");
    testcluster_run(&t, 15000);
    deploy(0, INDEXED);
    await_ready();
    assert_letters("b:1 ");
}

static void delay_renewals(struct testcluster *tc, uint32_t n, const struct store_request *r,
                           struct testcluster_fate *fate)
{
    if (r->op == STORE_RENEW)
        fate->back_ns = 500 * TESTCLUSTER_MS;
}

static bool serves_again(struct testcluster *tc, uint32_t n)
{
    return serves(tc, n) && stats_of(n).generation > 1;
}

static void an_evicted_node_learns_of_new_indexes_before_it_serves(void **state)
{
    deploy(0, PLAIN);
    deploy(1, INDEXED);
    testcluster_run(&t, 3000);
    t.nodes[0].paused = true;
    assert_true(testcluster_until(&t, is_ready, 0, 60000));
    t.nodes[0].paused = false;
    t.on_store = delay_renewals;
    assert_true(testcluster_until(&t, serves_again, 0, 60000));
    assert_int_equal(t.nodes[0].rt->kinds.registry->n, 1);
}

static void a_kind_gets_no_index_while_its_map_has_in(void **state)
{
    deploy(0, PLAIN);
    store_memory_map(t.store, "pin", true, false);
    deploy(0, INDEXED);
    testcluster_run(&t, 3000);
    assert_string_equal(listed(), "waiting ");
    store_memory_map(t.store, "pin", false, true);
    await_ready();
}

static void damaged_entities_do_not_open_the_circuit_breaker(void **state)
{
    deploy(0, PLAIN);
    fill(40, "put", "broken");
    deploy(0, INDEXED);
    for (int i = 0; i < 50; i++) {
        testcluster_run(&t, 200);
        assert_int_equal(stats_of(0).kinds_held, 0);
    }
    assert_true(stats_of(0).crashes >= 40);
}

static void a_lost_build_saves_loaded_entities_again(void **state)
{
    deploy(0, PLAIN);
    pin("1", "put", "a");
    t.fault.op = STORE_INDEX_STATES;
    t.fault.n = 1;
    t.fault.fate = (struct testcluster_fate){.back_ns = 1000 * TESTCLUSTER_MS};
    deploy(0, INDEXED);
    pin("1", "get", "");
    assert_true(store_memory_keep(t.store));
    testcluster_run(&t, 90000); /* too long ago for the usual rewrite */
    store_memory_fail_over(t.store);
    await_ready();
    assert_letters("a:1 ");
}

static void a_build_waits_until_computed_rows_are_saved(void **state)
{
    t.fault.op = STORE_INDEX_STATES;
    t.fault.n = 1;
    t.fault.fate = (struct testcluster_fate){.back_ns = 1000 * TESTCLUSTER_MS};
    deploy(0, INDEXED);
    testcluster_run(&t, 200);
    t.fault.op = STORE_SAVE;
    t.fault.n = 1;
    t.fault.fate = (struct testcluster_fate){.to_ns = 3000 * TESTCLUSTER_MS};
    pin("1", "soon", "a");
    await_ready();
    assert_letters("a:1 ");
}

static void refuse_reports(struct testcluster *tc, uint32_t n, const struct store_request *r,
                           struct testcluster_fate *fate)
{
    assert_int_not_equal(r->op, STORE_INDEX_BUILT);
}

static void a_build_waits_until_all_nodes_know_the_index(void **state)
{
    deploy(0, INDEXED);
    await_ready();
    deploy(1, REGROUPED);
    testcluster_run(&t, 3000);
    t.nodes[1].paused = true;
    testcluster_crash(&t, 0);
    t.nodes[0].believes = STORE_FATE_BURIED;
    t.nodes[0].believes_own = true;
    t.on_store = refuse_reports;
    deploy(0, REGROUPED);
    testcluster_run(&t, 2000);
    assert_int_equal(t.nodes[0].rt->kinds.registry->n, 2);
    t.on_store = NULL;
    t.nodes[1].paused = false;
    testcluster_run(&t, 10000);
    assert_string_equal(listed(), "ready ");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        SCENARIO(a_build_visits_each_stored_entity_once),
        SCENARIO(a_build_includes_unsaved_entities),
        SCENARIO(a_build_survives_a_crash_and_failed_requests),
        SCENARIO(after_a_rollback_only_changed_entities_are_rebuilt),
        SCENARIO(old_rows_serve_during_a_refresh),
        SCENARIO(failing_entities_are_listed_and_block_no_queries),
        SCENARIO(an_entity_that_cannot_start_keeps_its_partition_pending),
        SCENARIO(a_drop_leaves_no_sets_and_no_entry),
        SCENARIO(another_grouping_replaces_the_index),
        SCENARIO(an_index_is_rebuilt_if_a_failover_loses_its_drop),
        SCENARIO(an_evicted_node_learns_of_new_indexes_before_it_serves),
        SCENARIO(a_kind_gets_no_index_while_its_map_has_in),
        SCENARIO(damaged_entities_do_not_open_the_circuit_breaker),
        SCENARIO(a_lost_build_saves_loaded_entities_again),
        SCENARIO(a_build_waits_until_computed_rows_are_saved),
        SCENARIO(a_build_waits_until_all_nodes_know_the_index),
    };
    return cmocka_run_group_tests(tests, define_pins, NULL);
}
