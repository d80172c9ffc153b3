/* Idempotency keys: how long they last, and what happens to a delayed attempt after a rejection. */
#include "node/entities/dedup/dedup.h"
#include "tests/sim/fixtures/scenarios.h"

enum { ORDER = 1, UNLOAD_MS = 90000, HOUR_MS = 3600000 };

static uint32_t bag;
static uint64_t uuid_sequence; /* not 0: keys are UUIDv7 keys with this sequence */
static uint64_t other_key = 100;

/* Adds a token through node n. `swap` is rejected unless the bag has exactly one token. */
static enum troupe_status keyed(uint32_t n, const char *method, uint64_t key)
{
    char id[16];
    const uint64_t payload[] = {key, 1};
    snprintf(id, sizeof id, "%u", bag);
    t.client = rpc_key_client(key);
    t.acked = uuid_sequence;
    uint64_t sequence = uuid_sequence != 0 ? uuid_sequence : rpc_key_sequence(t.now.wall_ms);
    struct testcluster_answer a = testcluster_call(
        &t, n, "bag", id, method, troupe_bytes(payload, sizeof payload), sequence, 20000);
    t.client = t.acked = 0;
    return a.status;
}

static void use_other_keys(uint32_t n, uint32_t count)
{
    for (uint32_t i = 0; i < count; i++)
        assert_int_equal(keyed(n, "add", ++other_key), TROUPE_OK);
}

/* Starts a new cluster and chooses a bag that node 1 owns. */
static void start(uint32_t nodes, bool uuid)
{
    begin_anew();
    start_calm(nodes);
    bag = bag_of(0, "n1");
    uuid_sequence = uuid ? t.now.wall_ms << RPC_SEQUENCE_COUNTER_BITS : 0;
}

static bool order_runs(uint32_t n)
{
    use_other_keys(n, 1); /* entries expire when another one is added */
    size_t before = tokens(n, bag);
    assert_int_equal(keyed(n, "put", ORDER), TROUPE_OK);
    return tokens(n, bag) > before;
}

static void a_busy_entity_keeps_keys_for_the_whole_window(void **state)
{
    for (int uuid = 1; uuid >= 0; uuid--) {
        start(2, uuid);
        assert_true(order_runs(0));
        use_other_keys(0, 160);
        testcluster_run(&t, DEDUP_WINDOW_MS - 10000);
        assert_false(order_runs(0));
    }
    testcluster_run(&t, 20000);
    assert_true(order_runs(0));
    assert_int_equal(stats_of(1).keys_evicted, 0);
}

static void clock_steps_do_not_age_keys(void **state)
{
    enum { RESIDENT, RELOADED, MOVED, CASES };
    for (int i = 0; i < 2 * CASES; i++) {
        start(2, false);
        assert_true(order_runs(0));
        t.nodes[1].wall_offset_ms = i < CASES ? HOUR_MS : -HOUR_MS;
        testcluster_run(&t, i % CASES == RELOADED ? UNLOAD_MS : 3000);
        if (i % CASES == RELOADED)
            assert_int_equal(stats_of(1).entities_resident, 0);
        assert_false(order_runs(0));
        if (i % CASES == MOVED) {
            testcluster_stop(&t, 1);
            assert_true(testcluster_until(&t, has_all, 0, 30000));
            assert_false(order_runs(0));
        }
        testcluster_run(&t, DEDUP_WINDOW_MS);
        assert_true(order_runs(0));
    }
}

static void allow_ten_ids(struct testcluster *tc, uint32_t n, struct runtime_config *config)
{
    static struct troupe_kind small;
    static const struct troupe_kind *const kinds[] = {&small};
    small = bag_kind;
    small.options.request_ids_max = 10;
    config->kinds = kinds;
    config->kinds_n = 1;
}

static bool status_says(const char *text)
{
    testcluster_run(&t, 1000); /* the status is cached */
    struct troupe_bytes status = ask_node(0, "status").payload;
    return memmem(status.data, status.len, text, strlen(text)) != NULL;
}

static void early_evictions_are_reported(void **state)
{
    static const char text[] = "bag/7 dropped idempotency keys";
    t.tune = allow_ten_ids;
    start_calm(1);
    bag = 7;
    uuid_sequence = 0;
    use_other_keys(0, 5);
    for (int i = 0; i < 20; i++) /* rejections evict no executed key */
        assert_int_equal(keyed(0, "swap", ++other_key), TROUPE_FAILED_PRECONDITION);
    use_other_keys(0, 5);
    assert_false(status_says(text));
    use_other_keys(0, 3);
    assert_int_equal(stats_of(0).keys_evicted, 3);
    assert_true(status_says(text));
    testcluster_run(&t, DEDUP_WINDOW_MS);
    assert_false(status_says(text));
}

/* The first attempt stays unread in the owner (node 1) or in a forwarder (node 2). */
static void an_attempt_in_a_paused_node_gets_the_rejection(void **state)
{
    for (uint32_t i = 0; i < 4; i++) {
        uint32_t paused = 1 + i % 2;
        start(3, i >= 2);
        t.nodes[paused].paused = true;
        testcluster_run(&t, paused == 1 ? 15000 : 2000); /* an owner is replaced */
        assert_int_equal(keyed(0, "swap", ORDER), TROUPE_FAILED_PRECONDITION);
        assert_int_equal(keyed(0, "put", ++other_key), TROUPE_OK);
        if (i >= 2)
            testcluster_run(&t, UNLOAD_MS);
        t.nodes[paused].paused = false;
        assert_int_equal(keyed(paused, "swap", ORDER), TROUPE_FAILED_PRECONDITION);
        testcluster_run(&t, 1000);
        assert_int_equal(tokens(0, bag), 1);
        assert_int_equal(keyed(paused, "swap", ORDER), TROUPE_OK);
        assert_int_equal(keyed(0, "swap", ORDER), TROUPE_OK);
        assert_int_equal(tokens(0, bag), 2);
    }
}

/* Node 0 repeats the call without its client. The first attempt waits on the direct link to the
 * owner, on the link to a relay (node 2), or on the relay's link to the owner. */
static void an_attempt_on_a_cut_link_gets_the_rejection(void **state)
{
    for (uint32_t i = 0; i < 3; i++) {
        struct testcluster_node *sender = &t.nodes[i == 2 ? 2 : 0];
        start(3, false);
        t.nodes[0].drops_to = i == 0 ? 0 : 1 << 1;
        testcluster_run(&t, 5000);
        sender->loses_key = true;
        assert_int_equal(keyed(0, "swap", ORDER), TROUPE_FAILED_PRECONDITION);
        assert_false(sender->loses_key);
        assert_int_equal(keyed(0, "put", ++other_key), TROUPE_OK);
        testcluster_run(&t, 3000);
        testcluster_release(&t);
        testcluster_run(&t, 1000);
        assert_int_equal(tokens(0, bag), 1);
        assert_int_equal(keyed(0, "swap", ORDER), TROUPE_OK);
        assert_int_equal(tokens(0, bag), 2);
    }
}

static void a_rejected_key_can_be_used_again_at_once(void **state)
{
    start(2, false);
    t.nodes[0].wall_offset_ms = -HOUR_MS;
    testcluster_run(&t, 3000);
    assert_int_equal(keyed(1, "swap", ORDER), TROUPE_FAILED_PRECONDITION);
    assert_int_equal(stats_of(1).entities_dirty + stats_of(1).rows_saved, 0);
    use_other_keys(1, 1);
    assert_int_equal(keyed(0, "swap", ORDER), TROUPE_OK);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        SCENARIO(a_busy_entity_keeps_keys_for_the_whole_window),
        SCENARIO(clock_steps_do_not_age_keys),
        SCENARIO(early_evictions_are_reported),
        SCENARIO(an_attempt_in_a_paused_node_gets_the_rejection),
        SCENARIO(an_attempt_on_a_cut_link_gets_the_rejection),
        SCENARIO(a_rejected_key_can_be_used_again_at_once),
    };
    return cmocka_run_group_tests_name("keys", tests, NULL, NULL);
}
