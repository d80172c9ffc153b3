/* Each way of changing an entity in C keeps its index rows right. */
#include "inventory.pb-c.h"
#include "node/trail/redo.h"
#include "tests/sim/indexes/pins.h"

static unsigned index_writes_n;

static void count_writes(struct testcluster *tc, uint32_t n, const struct store_request *r,
                         struct testcluster_fate *fate)
{
    for (size_t i = 0; r->op == STORE_SAVE && i < r->u.save.rows_n; i++)
        index_writes_n += r->u.save.rows[i].index_changed;
}

static void begin(uint32_t nodes_n)
{
    start_calm(nodes_n);
    testcluster_run(&t, 3000);
    pin("1", "put", "aba");
    assert_letters("a:1 b:1 ");
}

static void assert_state(const char *text)
{
    assert_true(troupe_bytes_equal(try_pin("1", "get", "").payload, troupe_bytes_of(text)));
}

static void rows_follow_changes_and_removals(void **state)
{
    begin(1);
    pin("2", "put", "b");
    pin("1", "put", "bc");
    assert_letters("b:1 b:2 c:1 ");
    pin("1", "erase", "x");
    assert_letters("b:2 ");
    pin("2", "$purge", "");
    assert_letters("");
    pin("2", "put", "b");
    assert_letters("b:2 ");
}

static void other_changes_are_saved_early_only_if_rows_change(void **state)
{
    begin(1);
    t.save_ns = 50 * TESTCLUSTER_MS;
    pin("1", "soon", "ba");
    testcluster_run(&t, 200);
    assert_int_equal(stats_of(0).entities_dirty, 1);
    pin("1", "soon", "c");
    assert_int_equal(stats_of(0).entities_dirty, 1);
    pin("1", "lend", "d");
    testcluster_run(&t, 200);
    assert_letters("d:1 ");
}

static void only_an_entity_that_exists_has_rows(void **state)
{
    begin(1);
    pin("2", "lend", "x");
    testcluster_run(&t, 500);
    assert_letters("a:1 b:1 ");
    pin("2", "remind", "y");
    assert_letters("a:1 b:1 x:2 ");
}

static void an_unchanged_set_is_not_written_again(void **state)
{
    begin(1);
    t.on_store = count_writes;
    pin("1", "put", "ab1");
    deploy(0, INDEXED);
    pin("1", "put", "ab2");
    assert_int_equal(index_writes_n, 0);
    pin("1", "put", "a");
    assert_int_equal(index_writes_n, 1);
}

static void a_failing_index_loses_only_its_rows(void **state)
{
    begin(1);
    pin("2", "put", "z");
    pin("1", "put", "x!");
    assert_state("x!");
    assert_letters("z:2 ");
    pin("1", "remind", "y");
    testcluster_run(&t, 1000);
    assert_letters("y:1 z:2 ");
}

static void a_transaction_writes_all_rows_or_none(void **state)
{
    char text[8], expected[32];
    begin(2);
    for (char other[] = "c"; other[0] <= 'h'; other[0]++) { /* on both nodes */
        snprintf(text, sizeof text, "%sz", other);
        snprintf(expected, sizeof expected, "%s:1 z:%s ", other, other);
        pin("1", "pair", text);
        assert_letters(expected);
        assert_int_equal(try_pin("1", "pair", "x?").status, TROUPE_ABORTED);
        pin("1", "remind", other); /* saves the set in memory, without computing it */
        assert_letters(expected);
        testcluster_run(&t, 500);
        pin(other, "erase", "");
    }
}

static enum troupe_status import(const char *text, bool dry_run)
{
    uint8_t packed[64];
    Troupe__Rpc__ImportRequest r = TROUPE__RPC__IMPORT_REQUEST__INIT;
    r.saved = (ProtobufCBinaryData){strlen(text), (uint8_t *)(uintptr_t)text};
    r.replace = true;
    r.dry_run = dry_run;
    size_t len = troupe__rpc__import_request__pack(&r, packed);
    return testcluster_call(&t, 0, "pin", "1", "$import", troupe_bytes(packed, len), 0, 5000)
        .status;
}

static void an_import_replaces_the_rows(void **state)
{
    begin(1);
    assert_int_equal(import("x", true), TROUPE_OK);
    testcluster_run(&t, 500);
    assert_letters("a:1 b:1 ");
    assert_int_equal(import("x!", false), TROUPE_OK);
    assert_letters("");
    assert_int_equal(import("y", false), TROUPE_OK);
    assert_letters("y:1 ");
}

static void rows_revert_with_their_entities(void **state)
{
    begin(1);
    pin("2", "put", "z");
    assert_true(store_memory_keep(t.store));
    pin("1", "put", "c");
    pin("2", "erase", "");
    pin("2", "put", "y");
    store_memory_fail_over(t.store);
    testcluster_run(&t, 15000);
    assert_letters("a:1 b:1 z:2 ");
    assert_state("aba");
    pin("1", "put", "c");
    assert_letters("c:1 z:2 ");
}

static void a_failover_that_loses_nothing_writes_no_rows(void **state)
{
    begin(1);
    uint64_t saved_n = stats_of(0).rows_saved;
    assert_true(store_memory_keep(t.store));
    store_memory_fail_over(t.store);
    testcluster_run(&t, 60000);
    assert_int_equal(stats_of(0).rows_saved, saved_n);
    assert_letters("a:1 b:1 ");
}

static void a_set_moves_with_its_entity(void **state)
{
    start_calm(1);
    await_ready();
    for (char id[] = "1"; id[0] <= '8'; id[0]++) {
        pin(id, "put", "a");
        pin(id, "soon", "aa");
    }
    start_node(1);
    assert_true(testcluster_until(&t, is_balanced, 2, 20000));
    testcluster_run(&t, 31000);
    assert_int_equal(stats_of(1).entities_dirty, 0);
    assert_letters("a:1 a:2 a:3 a:4 a:5 a:6 a:7 a:8 ");
}

static void a_change_by_start_is_saved_with_its_rows(void **state)
{
    begin(1);
    pin("1", "put", "a.b");
    deploy(0, INDEXED);
    pin("1", "remind", "c");
    assert_letters("a:1 ");
}

static struct rpc_call first_pin_call(const char *method, const char *text)
{
    return (struct rpc_call){.kind = troupe_bytes_of("pin"),
                             .id = troupe_bytes_of("1"),
                             .method = troupe_bytes_of(method),
                             .payload = troupe_bytes_of(text)};
}

static bool is_stored_after(struct testcluster *tc, uint32_t version)
{
    return stored_version(tc, 0, "pin", "1") > version;
}

static void no_state_is_stored_without_the_rows_that_a_failover_lost(void **state)
{
    struct rpc_call same_rows = first_pin_call("put", "cc");
    begin(1);
    assert_true(store_memory_keep(t.store));
    pin("1", "put", "c");
    store_memory_fail_over(t.store);
    testcluster_begin(&t, 0, &same_rows, 1, 9000);
    testcluster_run(&t, 9000);
    assert_int_equal(stored_version(&t, 0, "pin", "1"), 1);
    assert_letters("a:1 b:1 ");
}

static void a_lost_transaction_leaves_the_rows_of_the_earlier_state(void **state)
{
    struct rpc_call calls[] = {first_pin_call("soon", "d"), first_pin_call("pair", "cz")};
    begin(1);
    pin("c", "get", "");
    t.fault.op = STORE_TRANSACT;
    t.fault.n = 1;
    t.fault.fate = (struct testcluster_fate){.lost = true, .error = TROUPE_EOUTCOME};
    testcluster_begin(&t, 0, calls, 2, 9000);
    assert_true(testcluster_until(&t, is_stored_after, 1, 9000));
    assert_letters("d:1 ");
}

static void a_refused_commit_restores_the_set(void **state)
{
    begin(1);
    deploy(0, PLAIN); /* cannot compute the set again */
    t.fault.op = STORE_TRANSACT;
    t.fault.n = UINT32_MAX;
    t.fault.fate =
        (struct testcluster_fate){.lost = true, .refused = true, .error = TROUPE_EUNAVAILABLE};
    assert_int_not_equal(try_pin("1", "pair", "cz").status, TROUPE_OK);
    pin("1", "remind", "y"); /* saves the set in memory, without computing it */
    assert_letters("a:1 b:1 ");
}

static void allow_one_save(struct testcluster *tc, uint32_t n, struct runtime_config *config)
{
    config->saves_in_flight_max = 1;
}

static void unsaved_rows_are_written_after_a_handoff(void **state)
{
    t.tune = allow_one_save;
    begin(1);
    for (char id[] = "a"; id[0] <= 'z'; id[0]++)
        pin(id, "put", "a");
    t.fault.op = STORE_SAVE;
    t.fault.n = 1;
    t.fault.fate = (struct testcluster_fate){.back_ns = TESTCLUSTER_NEVER};
    pin("3", "soon", "0"); /* stays on node 0, and its save delays the others */
    for (char id[] = "a"; id[0] <= 'z'; id[0]++)
        pin(id, "soon", "ab");
    start_node(1);
    assert_true(testcluster_until(&t, has_resident, 1, 20000));
    testcluster_release(&t);
    testcluster_run(&t, 1000);
    assert_int_equal(letters()->rows_n, 2 + 2 * 26);
}

static uint64_t trail[1 << 17];

static void give_trail(struct testcluster *tc, uint32_t n, struct runtime_config *config)
{
    config->trail = trail;
    config->trail_bytes = sizeof trail;
}

static void a_rescue_writes_the_rows_from_the_trail(void **state)
{
    t.tune = give_trail;
    begin(1);
    t.nodes[0].saves_cut = true;
    pin("1", "soon", "c");
    testcluster_crash(&t, 0);
    assert_letters("a:1 b:1 ");
    struct redo *redo = redo_open(&(struct redo_options){
        .name = t.nodes[0].name, .trail = trail, .trail_bytes = sizeof trail});
    for (struct store_request *r; (r = redo_next(redo, t.now.mono_ns)) != NULL;) {
        r->done = stored_done;
        store_submit(t.store, r);
        store_memory_poll(t.store, SIZE_MAX);
        redo_answer(redo, r, t.now.mono_ns);
    }
    redo_close(redo);
    assert_letters("c:1 ");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        SCENARIO(rows_follow_changes_and_removals),
        SCENARIO(other_changes_are_saved_early_only_if_rows_change),
        SCENARIO(only_an_entity_that_exists_has_rows),
        SCENARIO(an_unchanged_set_is_not_written_again),
        SCENARIO(a_failing_index_loses_only_its_rows),
        SCENARIO(a_transaction_writes_all_rows_or_none),
        SCENARIO(an_import_replaces_the_rows),
        SCENARIO(rows_revert_with_their_entities),
        SCENARIO(a_failover_that_loses_nothing_writes_no_rows),
        SCENARIO(a_set_moves_with_its_entity),
        SCENARIO(a_change_by_start_is_saved_with_its_rows),
        SCENARIO(no_state_is_stored_without_the_rows_that_a_failover_lost),
        SCENARIO(a_lost_transaction_leaves_the_rows_of_the_earlier_state),
        SCENARIO(a_refused_commit_restores_the_set),
        SCENARIO(unsaved_rows_are_written_after_a_handoff),
        SCENARIO(a_rescue_writes_the_rows_from_the_trail),
    };
    return cmocka_run_group_tests(tests, define_pins, NULL);
}
