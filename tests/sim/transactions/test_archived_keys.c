/* Keys and request ids that have outgrown the row (node/entities/dedup/archive.h), through loads,
 * moves, crashes, rollbacks and failovers. Each keyed call adds 1 to ann's balance. */
#include "node/collections/entity/entries.h"
#include "node/entities/dedup/archive.h"
#include "tests/sim/transactions/wallet_trails.h"

enum { HOUR_MS = 3600000, SMALL_ROW_BYTES = 60 };

static uint32_t row_bytes, keys_n;
static bool has_trail;
static size_t largest_row; /* of the envelopes that were saved */
static bool is_announced;  /* the last one has an archive */

static void tune(struct testcluster *tc, uint32_t n, struct runtime_config *config)
{
    config->backlog.row_bytes = row_bytes;
    if (has_trail)
        give_trail(tc, n, config);
}

static void watch_rows(struct testcluster *tc, uint32_t n, const struct store_request *request,
                       struct testcluster_fate *fate)
{
    for (size_t i = 0; request->op == STORE_SAVE && i < request->u.save.rows_n; i++) {
        struct troupe_bytes dedup = request->u.save.rows[i].envelope;
        struct envelope parts;
        assert_true(envelope_read(dedup, &parts));
        is_announced = archive_is_announced(parts.window);
        largest_row = dedup.len > largest_row ? dedup.len : largest_row;
    }
}

static int open_keys(void **state)
{
    row_bytes = SMALL_ROW_BYTES;
    keys_n = 0;
    largest_row = 0;
    has_trail = is_announced = false;
    return open_wallets(state);
}

static void start(uint32_t nodes_n)
{
    t.tune = tune;
    start_wallets(nodes_n);
    t.on_store = watch_rows;
}

static struct testcluster_peer *begin_keyed(uint32_t n, struct rpc_call call, uint64_t key)
{
    t.client = rpc_key_client(key);
    call.sequence = rpc_key_sequence(t.now.wall_ms);
    struct testcluster_peer *p = begin_call(n, call);
    t.client = 0;
    return p;
}

static struct result keyed(uint32_t n, uint64_t key, const char *method, const char *script)
{
    return finish(begin_keyed(n, wallet_call(ann, method, script), key));
}

static void use_keys(uint32_t count, const char *method, enum troupe_ack ack)
{
    for (uint32_t i = 0; i < count; i++) {
        struct rpc_call call = wallet_call(ann, method, "add 1");
        call.ack = ack;
        keys_n++;
        assert_reply(finish(begin_keyed(0, call, keys_n)), TEXT("%u", 100 + keys_n));
    }
}

static void use_durably(uint32_t count)
{
    use_keys(count, "plain", TROUPE_ACK_DURABLE);
}

/* Retries all keys through node n, and expects their first replies. */
static void assert_remembered(uint32_t n)
{
    const char *before = balance(n, ann);
    for (uint32_t key = 1; key <= keys_n; key++)
        assert_reply(keyed(n, key, "plain", "add 1"), TEXT("%u", 100 + key));
    assert_string_equal(balance(n, ann), before);
}

static void a_row_stays_small_with_many_keys(void **state)
{
    row_bytes = 0;
    start(1);
    use_durably(5000);
    assert_true(is_announced && largest_row < 16 << 10);
    restart_from_store();
    assert_remembered(0);
    assert_int_equal(stats_of(0).keys_evicted, 0);
}

static void a_chunk_is_saved_early_so_that_records_do_not_repeat_it(void **state)
{
    row_bytes = 0;
    has_trail = true;
    start(1);
    uint64_t rows_before = stats_of(0).rows_saved;
    struct testcluster_peer *calls[20];
    for (uint32_t round = 0; round < 200; round++) {
        for (size_t i = 0; i < 20; i++)
            calls[i] = begin_keyed(0, wallet_call(ann, "plain", "add 1"), ++keys_n);
        for (size_t i = 0; i < 20; i++)
            assert_int_equal(finish(calls[i]).ack, TROUPE_ACK_MEMORY);
        testcluster_run(&t, 2);
    }
    assert_in_range(stats_of(0).rows_saved - rows_before, 10, 40);
    assert_true(is_announced && largest_row < 16 << 10);
}

static void many_pages_are_read(void **state)
{
    row_bytes = 1;
    start(1);
    use_durably(2 * ENTRIES_READ_MAX + 10);
    restart_from_store();
    assert_remembered(0);
}

static void a_load_after_expiry_makes_the_row_plain(void **state)
{
    start(1);
    use_durably(20);
    testcluster_run(&t, DEDUP_WINDOW_MS - 10000);
    restart_from_store();
    assert_remembered(0);
    testcluster_run(&t, 20000);
    assert_true(is_announced);
    restart_from_store();
    assert_string_equal(balance(0, ann), "120");
    assert_false(is_announced);
    assert_reply(keyed(0, 1, "plain", "add 1"), "121");
}

static void keys_move_to_a_node_with_another_clock(void **state)
{
    t.nodes[1].wall_offset_ms = HOUR_MS;
    start(2);
    use_durably(20);
    t.nodes[0].wall_offset_ms = -HOUR_MS;
    use_keys(20, "plain", TROUPE_ACK_MEMORY); /* some chunks are not saved yet */
    testcluster_stop(&t, 0);
    assert_true(testcluster_until(&t, has_all, 1, 30000));
    assert_remembered(1);
    assert_reply(keyed(1, 1000, "run", "add 1"), "141");
    testcluster_crash(&t, 1);
    t.nodes[1].believes = STORE_FATE_BURIED;
    start_node(1);
    assert_remembered(1);
}

static void a_trail_has_unsaved_chunks(void **state)
{
    has_trail = true;
    start(1);
    use_durably(20);
    use_keys(20, "plain", TROUPE_ACK_MEMORY);
    kill_process(0);
    restart_from_store();
    assert_remembered(0);
}

static void a_rollback_forgets_only_its_own_key(void **state)
{
    start(NODES);
    use_keys(20, "run", TROUPE_ACK_DURABLE);
    for (uint32_t i = 0; i < 10; i++) {
        const char *script = TEXT("add 1; also %s (refuse)", bob);
        assert_int_not_equal(keyed(0, keys_n + 1, "run", script).status, TROUPE_OK);
        testcluster_run(&t, 100);
        keys_n++;
        assert_reply(keyed(0, keys_n, "run", TEXT("add 1; also %s (add 1)", bob)),
                     TEXT("%u", 100 + keys_n));
    }
    restart_from_store();
    assert_remembered(0);
    assert_string_equal(balances(0), "130 110 100");
}

static void transactions_in_batches_keep_their_keys(void **state)
{
    enum { CALLS = 200 };
    struct testcluster_peer *calls[CALLS];
    const char *replies[CALLS];
    start(1);
    for (uint32_t i = 0; i < CALLS; i++)
        calls[i] = begin_keyed(0, wallet_call(ann, "run", TEXT("add 1; also %s (add 1)", bob)), i);
    for (uint32_t i = 0; i < CALLS; i++)
        replies[i] = reply_of(finish(calls[i]));
    restart_from_store();
    for (uint32_t i = 0; i < CALLS; i++)
        assert_reply(keyed(0, i, "run", "add 1"), replies[i]);
    assert_string_equal(balances(0), "300 300 100");
}

static void keys_revert_with_their_changes(void **state)
{
    /* Later than this, the collection has forgotten its applied changes. */
    for (uint32_t lag_s = 0; lag_s <= 2 * ENTRIES_RETAIN_S; lag_s += 2 * ENTRIES_RETAIN_S) {
        close_wallets(state);
        open_keys(state);
        start(1);
        use_durably(20);
        assert_true(store_memory_keep(t.store));
        use_durably(20);
        for (uint32_t s = 0; s < lag_s; s += 10) {
            testcluster_run(&t, 10000);
            use_durably(1);
        }
        store_memory_fail_over(t.store);
        testcluster_run(&t, 15000);
        assert_string_equal(balance(0, ann), "120");
        keys_n = 20;
        use_durably(20); /* the lost keys run again */
        restart_from_store();
        assert_remembered(0);
    }
}

static void a_tombstone_keeps_keys_and_a_purge_does_not(void **state)
{
    start(1);
    use_durably(20);
    assert_int_equal(keyed(0, 1000, "plain", "delete").status, TROUPE_OK);
    testcluster_run(&t, 2 * DEDUP_WINDOW_MS);
    assert_remembered(0);
    assert_string_equal(balance(0, ann), "0");
    assert_int_equal(call(0, ann, "$purge", "").status, TROUPE_OK);
    assert_reply(keyed(0, 1, "plain", "add 1"), "1");
}

/* The replies never arrive. Each client has its own id, and retries at another node. */
static void ten_thousand_clients_outlive_their_node(void **state)
{
    enum { CLIENTS = 10000, AT_ONCE = 500 };
    static const char *replies[CLIENTS];
    struct testcluster_peer *calls[AT_ONCE];
    row_bytes = 0;
    start(2);
    struct rpc_call call = wallet_call(ann, "plain", "add 1");
    call.ack = TROUPE_ACK_DURABLE;
    t.acked = call.sequence = t.now.wall_ms << RPC_SEQUENCE_COUNTER_BITS;
    for (uint32_t round = 0; round < 2; round++) {
        for (uint32_t first = 0; first < CLIENTS; first += AT_ONCE) {
            for (uint32_t i = 0; i < AT_ONCE; i++) {
                t.client = 1000 + first + i;
                calls[i] = begin_call(round, call);
            }
            for (uint32_t i = 0; i < AT_ONCE; i++) {
                const char *reply = reply_of(finish(calls[i]));
                if (round == 1)
                    assert_string_equal(reply, replies[first + i]);
                replies[first + i] = reply;
            }
        }
        if (round == 0) {
            testcluster_crash(&t, 0);
            assert_true(testcluster_until(&t, has_all, 1, 30000));
        }
    }
    assert_string_equal(balance(1, ann), "10100");
}

#define KEYS(name) cmocka_unit_test_setup_teardown(name, open_keys, close_wallets)

int main(void)
{
    const struct CMUnitTest tests[] = {
        KEYS(a_row_stays_small_with_many_keys),
        KEYS(a_chunk_is_saved_early_so_that_records_do_not_repeat_it),
        KEYS(many_pages_are_read),
        KEYS(a_load_after_expiry_makes_the_row_plain),
        KEYS(keys_move_to_a_node_with_another_clock),
        KEYS(a_trail_has_unsaved_chunks),
        KEYS(a_rollback_forgets_only_its_own_key),
        KEYS(transactions_in_batches_keep_their_keys),
        KEYS(keys_revert_with_their_changes),
        KEYS(a_tombstone_keeps_keys_and_a_purge_does_not),
        KEYS(ten_thousand_clients_outlive_their_node),
    };
    return cmocka_run_group_tests_name("archived keys", tests, NULL, NULL);
}
