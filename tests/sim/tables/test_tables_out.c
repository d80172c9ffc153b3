/* Scenarios of imports, and of rows that follow from states. The memory store has the tables. */
#include "inventory.pb-c.h"
#include "sample.pb-c.h"
#include "troupe/entity.h"

static const struct troupe_kind leaf_kind;
#define SCENARIOS_KINDS &leaf_kind
#include "tests/sim/fixtures/stored.h"

#include "tests/sim/fixtures/scenarios.h"

typedef Sample__Leaf Leaf;
enum { PRICE, RAISE, LOWER, TOUCH, DRIFT, PASS_ON, CREEP, TRADE, LEAVES = 12 };
enum { REPLACE = 1, DRY = 2, JUDGE = 4 };

static bool new_ones_crash;

static int leaf_start(struct troupe_ctx *ctx, struct troupe_bytes saved, bool is_new, void **state)
{
    (void)saved;
    if (((const Leaf *)*state)->price >= 0 && !(is_new && new_ones_crash))
        return 0;
    troupe_crash(ctx, "a price is not negative");
    return TROUPE_EINVAL;
}

static enum troupe_outcome leaf_call(struct troupe_ctx *ctx, void *state, size_t method,
                                     struct troupe_bytes payload)
{
    Leaf *leaf = state;
    leaf->price += (method == RAISE || method == DRIFT || method == CREEP) - (method == LOWER);
    leaf->price += method == TRADE;
    troupe_reply(ctx, troupe_bytes(&leaf->price, sizeof leaf->price));
    if (method == PASS_ON)
        TROUPE_ENSURE(ctx, troupe_cast(ctx, "leaf", payload, "raise", payload) == 0 &&
                               troupe_call(ctx, "leaf", payload, "touch", payload, 1000, 0) == 0);
    if (method == PRICE || method == PASS_ON)
        return TROUPE_UNCHANGED;
    return method == DRIFT ? TROUPE_TRANSIENT : method == CREEP ? TROUPE_DIRTY : TROUPE_DURABLE;
}

static const struct troupe_method leaf_methods[] = {
    {.name = "price", .flags = TROUPE_METHOD_READ},
    {.name = "raise"},
    {.name = "lower"},
    {.name = "touch"},
    {.name = "drift"},
    {.name = "pass_on"},
    {.name = "creep"},
    {.name = "trade", .flags = TROUPE_METHOD_TRANSACTION}};
static const struct troupe_kind leaf_kind = {.name = "leaf",
                                             .methods = leaf_methods,
                                             .methods_n = 8,
                                             .state = &sample__leaf__descriptor,
                                             .state_is_message = true,
                                             .start = leaf_start,
                                             .call = leaf_call};

/* ---- the application ---- */

static void use_map(bool reads, bool writes)
{
    store_memory_map(t.store, "leaf", reads, writes);
    testcluster_run(&t, 1100);
}

static const char *id_of(uint32_t i)
{
    static char id[16];
    snprintf(id, sizeof id, "%u", i);
    return id;
}

static struct testcluster_answer ask(const char *id, const char *method)
{
    return testcluster_call(&t, 0, "leaf", id, method, troupe_bytes(NULL, 0), 0, 30000);
}

/* Returns the price afterwards. */
static int64_t call(const char *id, const char *method)
{
    struct testcluster_answer a = ask(id, method);
    int64_t value;
    if (a.status != TROUPE_OK)
        fail_msg("%s of leaf/%s: %s", method, id, a.message);
    memcpy(&value, a.payload.data, sizeof value);
    return value;
}

static void assert_row(const char *id, int price)
{
    char json[256];
    assert_true(store_memory_get_rows(t.store, "leaf", id, json, sizeof json));
    const char *at = strstr(json, "\"price\":");
    assert_non_null(at);
    assert_int_equal(strtol(at + strcspn(at, "0123456789"), NULL, 10), price);
}

static struct testcluster_answer import(const char *id, int price, unsigned how)
{
    Troupe__Rpc__ImportRequest r = TROUPE__RPC__IMPORT_REQUEST__INIT;
    char json[64];
    uint8_t packed[128];
    snprintf(json, sizeof json, "{\"price\":%d}", price);
    r.state_json = json;
    r.replace = (how & REPLACE) != 0;
    r.dry_run = (how & DRY) != 0;
    r.judge_only = (how & JUDGE) != 0;
    size_t len = troupe__rpc__import_request__pack(&r, packed);
    return testcluster_call(&t, 0, "leaf", id, "$import", troupe_bytes(packed, len), 0, 30000);
}

/* ---- rows ---- */

static void only_a_new_state_goes_to_the_tables(void **state)
{
    (void)state;
    start_calm(1);
    use_map(false, true);
    call("x", "raise");
    call("x", "touch");
    assert_int_equal(stats_of(0).tables_given, 1);
    call("x", "raise");
    call("x", "lower");
    assert_row("x", 1);
    use_map(false, true); /* another revision has been given nothing */
    call("x", "touch");
    assert_int_equal(stats_of(0).tables_given, 4);
}

#define MAP_READING(field) "-- kind: leaf\n-- out\nUPDATE t SET c = state->>'" field "' FROM state"

static void rows_are_held_while_the_map_reads_an_unknown_field(void **state)
{
    (void)state;
    start_calm(1);
    store_memory_map_file(t.store, "leaf", MAP_READING("price"));
    testcluster_run(&t, 1100);
    call("x", "raise");
    store_memory_map_file(t.store, "leaf", MAP_READING("cents"));
    testcluster_run(&t, 1100);
    struct testcluster_answer a = ask("x", "raise");
    assert_int_equal(a.status, TROUPE_OK);
    assert_non_null(strstr(a.message, "'cents'"));
    testcluster_stop(&t, 0);
    testcluster_run(&t, 3000);
    testcluster_start(&t, 0); /* the new run must load the map before it writes rows */
    assert_int_equal(call("x", "raise"), 3);
    testcluster_run(&t, 5000);
    assert_row("x", 1);
    assert_int_equal(stats_of(0).tables_refused, 1);
    store_memory_map_file(t.store, "leaf", MAP_READING("price"));
    testcluster_run(&t, 35000);
    assert_row("x", 3);
}

static void an_entity_reverts_with_its_rows(void **state)
{
    (void)state;
    start_calm(1);
    use_map(false, true);
    call("x", "raise");
    assert_true(store_memory_keep(t.store));
    call("x", "raise");
    store_memory_fail_over(t.store);
    testcluster_run(&t, 3000);
    assert_row("x", 1);
    assert_int_equal(call("x", "raise"), 2); /* the state that the lost commit had written */
    assert_row("x", 2);
}

static void a_failover_that_loses_nothing_writes_no_rows(void **state)
{
    (void)state;
    start_calm(1);
    use_map(false, true);
    call("x", "raise");
    assert_true(store_memory_keep(t.store));
    store_memory_fail_over(t.store);
    testcluster_run(&t, 60000);
    assert_int_equal(stats_of(0).rows_saved, 1);
    assert_int_equal(stats_of(0).tables_given, 1);
}

static void delay_saves(struct testcluster *tc, uint32_t n, const struct store_request *request,
                        struct testcluster_fate *fate)
{
    (void)tc, (void)n;
    if (request->op == STORE_SAVE)
        fate->to_ns = 1500 * TESTCLUSTER_MS;
}

static void a_save_that_a_new_map_overtakes_is_repeated(void **state)
{
    (void)state;
    start_calm(1);
    t.on_store = delay_saves;
    testcluster_send(&t, 0, "leaf", "x", "raise", 0, 10000);
    testcluster_run(&t, 50);
    use_map(false, true);
    testcluster_run(&t, 4000);
    assert_row("x", 1);
}

static void assert_reverted(void)
{
    testcluster_run(&t, 15000);
    assert_int_equal(stats_of(0).changes_lost, 1);
    assert_int_equal(call("x", "price"), 1);
    assert_row("x", 1);
}

/* The save leaves the rows out, as the state is unchanged. */
static void no_state_is_stored_without_the_rows_that_a_failover_lost(void **state)
{
    (void)state;
    start_calm(1);
    use_map(false, true);
    call("x", "raise");
    assert_true(store_memory_keep(t.store));
    call("x", "raise");
    store_memory_fail_over(t.store);
    testcluster_send(&t, 0, "leaf", "x", "touch", 0, 10000);
    assert_reverted();
}

static void fail_over_at_a_commit(struct testcluster *cluster, uint32_t n,
                                  const struct store_request *request,
                                  struct testcluster_fate *fate)
{
    (void)n;
    if (request->op != STORE_TRANSACT)
        return;
    store_memory_fail_over(cluster->store);
    *fate = (struct testcluster_fate){.lost = true, .error = TROUPE_EOUTCOME};
    cluster->on_store = NULL;
}

/* The witness has the state from before the transaction, which the failover has lost too. */
static void a_witness_does_not_bring_back_a_lost_state(void **state)
{
    (void)state;
    start_calm(1);
    use_map(false, true);
    call("x", "raise");
    assert_true(store_memory_keep(t.store));
    call("x", "raise");
    t.on_store = fail_over_at_a_commit;
    testcluster_send(&t, 0, "leaf", "x", "trade", 0, 10000);
    assert_reverted();
}

static void an_entity_that_comes_back_knows_nothing_of_its_rows(void **state)
{
    (void)state;
    start_calm(1);
    use_map(false, true);
    for (uint32_t i = 0; i < LEAVES; i++)
        call(id_of(i), "raise");
    testcluster_start(&t, 1);
    assert_true(testcluster_until(&t, is_balanced, 2, 60000));
    for (uint32_t i = 0; i < LEAVES; i++)
        call(id_of(i), "raise");
    assert_true(stats_of(1).tables_given > 0);
    testcluster_stop(&t, 1);
    assert_true(testcluster_until(&t, has_all, 0, 60000));
    for (uint32_t i = 0; i < LEAVES; i++) {
        call(id_of(i), "lower");
        assert_row(id_of(i), 1);
    }
}

static void refused_rows_follow_without_another_save(void **state)
{
    (void)state;
    start_calm(1);
    use_map(false, true);
    call("x", "raise");
    store_memory_refuse(t.store, "x");
    call("x", "raise");
    call("x", "touch");
    assert_row("x", 1);
    store_memory_refuse(t.store, NULL);
    testcluster_run(&t, 3000);
    assert_row("x", 2);
}

/* ---- imports ---- */

static void an_import_reaches_the_owner_and_outlives_it(void **state)
{
    uint32_t forwarded = 0;
    (void)state;
    start_calm(2);
    use_map(false, true);
    for (uint32_t i = 0; i < LEAVES; i++) {
        struct testcluster_answer a = import(id_of(i), 5, 0);
        assert_true(a.status == TROUPE_OK && a.ack == TROUPE_ACK_DURABLE);
        forwarded += strcmp(a.owner, t.nodes[1].name) == 0;
        assert_int_equal(import(id_of(i), 5, 0).status, TROUPE_OK);
        assert_int_equal(import(id_of(i), 6, 0).status, TROUPE_ALREADY_EXISTS);
        assert_int_equal(import(id_of(i), 7, REPLACE).status, TROUPE_OK);
        assert_int_equal(call(id_of(i), "price"), 7); /* keeps the entity in memory */
        assert_int_equal(import(id_of(i), 8, REPLACE | DRY).status, TROUPE_OK);
        assert_row(id_of(i), 7);
    }
    assert_in_range(forwarded, 1, LEAVES - 1);
    testcluster_crash(&t, 1);
    assert_true(testcluster_until(&t, has_all, 0, 60000));
    for (uint32_t i = 0; i < LEAVES; i++)
        assert_int_equal(call(id_of(i), "price"), 7);
}

static void the_same_state_is_saved_if_only_memory_has_it(void **state)
{
    (void)state;
    start_calm(1);
    call("x", "raise");
    assert_int_equal(call("x", "drift"), 2);
    assert_int_equal(import("x", 2, 0).status, TROUPE_OK);
    assert_int_equal(call("y", "creep"), 1);
    assert_int_equal(import("y", 1, 0).status, TROUPE_OK);
    testcluster_crash(&t, 0);
    testcluster_start(&t, 0);
    assert_true(testcluster_until(&t, has_all, 0, 700000)); /* alone, it had a long lease */
    assert_int_equal(call("x", "price"), 2);
    assert_int_equal(call("y", "price"), 1);
}

static void states_are_judged_while_tables_keep_the_entity(void **state)
{
    (void)state;
    start_calm(1);
    assert_true(store_memory_set_rows(t.store, "leaf", "good", "{\"price\":1}", 0));
    assert_true(store_memory_set_rows(t.store, "leaf", "bad", "{\"price\":-1}", 0));
    assert_true(store_memory_set_rows(t.store, "leaf", "unread", "{\"price\":1}", 0));
    use_map(true, false);
    store_memory_refuse(t.store, "unread");
    for (int in_memory = 0; in_memory < 2; in_memory++) {
        const char *const ids[] = {"good", "bad", "unread", "none"};
        for (size_t i = 0; i < 4; i++) {
            assert_int_equal(import(ids[i], 2, DRY | JUDGE).status, TROUPE_OK);
            assert_int_equal(import(ids[i], -2, DRY | JUDGE).status, TROUPE_INVALID_ARGUMENT);
            assert_int_equal(import(ids[i], 2, DRY).status, TROUPE_FAILED_PRECONDITION);
        }
        assert_int_equal(call("good", "price"), 1);
        assert_int_equal(ask("bad", "price").status, TROUPE_FAILED_PRECONDITION);
        assert_int_equal(ask("unread", "price").status, TROUPE_UNAVAILABLE);
    }
    new_ones_crash = true;
    assert_int_equal(import("bad", 2, DRY | JUDGE).status, TROUPE_FAILED_PRECONDITION);
    new_ones_crash = false;
    assert_int_equal(stats_of(0).rows_saved, 0);
}

static uint32_t keys_read;

static void count_keys(struct testcluster *tc, uint32_t n, const struct store_request *request,
                       struct testcluster_fate *fate)
{
    (void)tc, (void)fate;
    if (n == 0 && request->op == STORE_TABLES_READ)
        keys_read += (uint32_t)request->u.tables_read.keys_n;
}

/* The new owner may have heeded a note for the whole kind that the one before has not seen. */
static void an_entity_of_tables_that_moves_is_read_anew(void **state)
{
    (void)state;
    start_calm(2);
    for (uint32_t i = 0; i < LEAVES; i++)
        assert_true(store_memory_set_rows(t.store, "leaf", id_of(i), "{\"price\":1}", 0));
    use_map(true, false);
    for (uint32_t i = 0; i < LEAVES; i++)
        assert_int_equal(call(id_of(i), "price"), 1);
    uint64_t moving = stats_of(1).entities_resident;
    t.on_store = count_keys;
    testcluster_stop(&t, 1);
    assert_true(testcluster_until(&t, has_all, 0, 60000));
    testcluster_run(&t, 200);
    assert_true(moving > 0 && keys_read == moving);
}

/* ---- purges ---- */

static void pass_on_to_all(void)
{
    for (uint32_t i = 0; i < LEAVES; i++) {
        struct troupe_bytes to = troupe_bytes_of(id_of(i));
        assert_int_equal(testcluster_call(&t, 0, "leaf", "x", "pass_on", to, 0, 5000).status,
                         TROUPE_OK);
    }
    testcluster_run(&t, 200);
}

static void a_purged_name_stays_away_on_every_node(void **state)
{
    (void)state;
    start_calm(2);
    pass_on_to_all();
    for (uint32_t i = 0; i < LEAVES; i++) {
        assert_int_equal(call(id_of(i), "price"), 1);
        assert_int_equal(ask(id_of(i), "$purge").status, TROUPE_OK);
    }
    pass_on_to_all();
    for (uint32_t i = 0; i < LEAVES; i++)
        assert_int_equal(call(id_of(i), "price"), 0);
    pass_on_to_all(); /* now they are in memory */
    for (uint32_t i = 0; i < LEAVES; i++)
        assert_int_equal(call(id_of(i), "price"), 0);
    testcluster_stop(&t, 1); /* hands the entities over */
    assert_true(testcluster_until(&t, has_all, 0, 60000));
    pass_on_to_all();
    for (uint32_t i = 0; i < LEAVES; i++)
        assert_int_equal(ask(id_of(i), "$get").status, TROUPE_NOT_FOUND);
}

/* ---- warnings ---- */

static const char REFUSED[] =
    "rows refused: the state is saved, but the tables are behind: the table rejects the row";

static void assert_warning(const char *id, const char *method, uint64_t sequence, const char *text)
{
    struct testcluster_answer a =
        testcluster_call(&t, 0, "leaf", id, method, troupe_bytes(NULL, 0), sequence, 30000);
    assert_int_equal(a.status, TROUPE_OK);
    assert_string_equal(a.message, text);
}

static uint64_t new_sequence(void)
{
    return t.now.wall_ms << RPC_SEQUENCE_COUNTER_BITS;
}

static void durable_replies_warn_until_the_rows_are_written(void **state)
{
    (void)state;
    start_calm(1);
    use_map(false, true);
    assert_warning("x", "raise", 0, "");
    store_memory_refuse(t.store, "x");
    assert_warning("x", "raise", 0, REFUSED);
    assert_warning("x", "touch", 0, REFUSED);
    assert_warning("x", "price", 0, "");
    assert_warning("y", "raise", 0, "");
    store_memory_refuse(t.store, NULL);
    assert_warning("x", "touch", 0, "");
    assert_row("x", 2);

    uint64_t sequence = new_sequence();
    store_memory_refuse(t.store, "x");
    assert_warning("x", "raise", sequence, REFUSED);
    assert_warning("x", "raise", sequence, REFUSED);
    store_memory_refuse(t.store, NULL);
    testcluster_run(&t, 3000);
    assert_warning("x", "raise", sequence, "");
    assert_row("x", 3);
}

/* Keeps background writes from telling the next owner about the refusal. */
static void delay_backlog(struct testcluster *tc, uint32_t n, const struct store_request *request,
                          struct testcluster_fate *fate)
{
    (void)tc;
    if (n == 0 && request->op == STORE_BEHIND)
        fate->to_ns = 60000 * TESTCLUSTER_MS;
}

static void retry_at_next_owner(void (*end_node)(struct testcluster *, uint32_t))
{
    start_calm(2);
    t.on_store = delay_backlog;
    use_map(false, true);
    uint32_t i = 0;
    while (ask(id_of(i), "price").owner[0] == '\0')
        assert_true(++i < LEAVES);
    uint64_t sequence = new_sequence();
    store_memory_refuse(t.store, id_of(i));
    assert_warning(id_of(i), "raise", sequence, REFUSED);
    end_node(&t, 1);
    assert_true(testcluster_until(&t, has_all, 0, 60000));
    assert_warning(id_of(i), "raise", sequence, REFUSED);
    assert_int_equal(call(id_of(i), "price"), 1);
}

static void a_retry_warns_after_a_handoff(void **state)
{
    (void)state;
    retry_at_next_owner(testcluster_stop);
}

static void a_retry_warns_after_a_crash(void **state)
{
    (void)state;
    retry_at_next_owner(testcluster_crash);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        SCENARIO(only_a_new_state_goes_to_the_tables),
        SCENARIO(rows_are_held_while_the_map_reads_an_unknown_field),
        SCENARIO(an_entity_reverts_with_its_rows),
        SCENARIO(a_failover_that_loses_nothing_writes_no_rows),
        SCENARIO(a_save_that_a_new_map_overtakes_is_repeated),
        SCENARIO(a_witness_does_not_bring_back_a_lost_state),
        SCENARIO(no_state_is_stored_without_the_rows_that_a_failover_lost),
        SCENARIO(an_entity_that_comes_back_knows_nothing_of_its_rows),
        SCENARIO(refused_rows_follow_without_another_save),
        SCENARIO(durable_replies_warn_until_the_rows_are_written),
        SCENARIO(a_retry_warns_after_a_handoff),
        SCENARIO(a_retry_warns_after_a_crash),
        SCENARIO(an_import_reaches_the_owner_and_outlives_it),
        SCENARIO(the_same_state_is_saved_if_only_memory_has_it),
        SCENARIO(states_are_judged_while_tables_keep_the_entity),
        SCENARIO(an_entity_of_tables_that_moves_is_read_anew),
        SCENARIO(a_purged_name_stays_away_on_every_node),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
