/* Warming: what was saved lately is in memory again soon after its node has died, before anybody
 * asks for it, and nothing else is. */
#include "common/base/name.h"
#include "tests/sim/fixtures/scenarios.h"

enum { NODES = 3, BAGS = 300, IDLE_MS = 60000 /* of a bag */, PARTITION_BITS = 8 };

/* All partitions are served by n nodes, and nobody has any left to look at. */
static bool is_warm(struct testcluster *tc, uint32_t n)
{
    uint32_t up = 0, all = 0;
    for (uint32_t i = 0; i < TESTCLUSTER_NODES_MAX; i++) {
        if (tc->nodes[i].rt == NULL)
            continue;
        if (!serves(tc, i) || stats_of(i).partitions_to_warm > 0 ||
            stats_of(i).entities_loading > 0)
            return false;
        up++;
        all += owned(i);
    }
    return up == n && all == PARTITIONS;
}

static uint64_t sum(size_t offset)
{
    uint64_t all = 0;
    for (uint32_t i = 0; i < TESTCLUSTER_NODES_MAX; i++) {
        if (t.nodes[i].rt == NULL)
            continue;
        struct runtime_stats s = stats_of(i);
        all += *(const uint64_t *)(const void *)((const char *)&s + offset);
    }
    return all;
}

#define SUM(field) sum(offsetof(struct runtime_stats, field))

static void start(uint32_t n)
{
    for (uint32_t i = 0; i < n; i++)
        start_node(i);
    assert_true(testcluster_until(&t, is_warm, n, 20000));
    testcluster_run(&t, 5000); /* moves are over, and all know each other */
}

static void use(uint32_t n, const char *method, uint32_t from, uint32_t to)
{
    for (uint32_t bag = from; bag < to; bag++)
        assert_int_equal(call_bag(n, bag, method, bag, 5000).status, TROUPE_OK);
}

/* Node 0 dies; its partitions are owned by the others. */
static void lose_node_0(void)
{
    testcluster_crash(&t, 0);
    assert_true(testcluster_until(&t, is_warm, NODES - 1, 20000));
    testcluster_run(&t, 1000);
    assert_true(testcluster_until(&t, is_warm, NODES - 1, 20000));
}

static void what_was_in_use_is_loaded(void **state)
{
    (void)state;
    start(NODES);
    use(0, "put", 1000, 1100); /* these will be old */
    testcluster_run(&t, IDLE_MS + 1000);
    use(0, "put", 0, BAGS);
    uint64_t died_with = stats_of(0).entities_resident;
    assert_int_equal(SUM(entities_resident), BAGS);
    assert_int_equal(SUM(rows_loaded), 0);

    lose_node_0();
    assert_int_equal(SUM(entities_warmed), died_with);
    assert_int_equal(SUM(entities_resident), BAGS);
    assert_int_equal(SUM(rows_loaded), died_with);
    use(1, "list", 0, BAGS);
    assert_int_equal(SUM(rows_loaded), died_with); /* nothing had to be loaded for a call */
    use(1, "list", 1000, 1100);
    assert_true(SUM(rows_loaded) > died_with);
}

/* Warmed is not used: without calls it stops when it would have stopped without the failover. */
static void what_is_warmed_ages(void **state)
{
    (void)state;
    start(NODES);
    use(0, "put", 0, BAGS);
    uint64_t used_ns = t.now.mono_ns;
    testcluster_run(&t, IDLE_MS / 2);
    lose_node_0();
    assert_int_equal(SUM(entities_resident), BAGS);
    testcluster_run(&t, IDLE_MS + 1000 - (t.now.mono_ns - used_ns) / TESTCLUSTER_MS);
    assert_int_equal(SUM(entities_resident), 0);
}

static void it_can_be_switched_off(void **state)
{
    (void)state;
    t.warm_off = true;
    start(NODES);
    use(0, "put", 0, BAGS);
    lose_node_0();
    assert_int_equal(SUM(entities_warmed), 0);
    assert_int_equal(SUM(rows_loaded), 0);
}

static void it_has_a_limit(void **state)
{
    (void)state;
    t.warm_entities_max = 10;
    start(NODES);
    use(0, "put", 0, BAGS);
    lose_node_0();
    for (uint32_t i = 1; i < NODES; i++)
        assert_int_equal(stats_of(i).entities_warmed, 10);
}

/* Nothing goes for what nobody has asked for. */
static void nothing_is_evicted_for_it(void **state)
{
    (void)state;
    t.entities_max = 150; /* a node has about 100, and would get 50 */
    start(NODES);
    use(0, "put", 0, BAGS);
    uint64_t had = stats_of(1).entities_resident + stats_of(2).entities_resident;
    lose_node_0();
    print_message("%u warmed\n", (unsigned)SUM(entities_warmed));
    assert_int_equal(SUM(entities_resident), had + SUM(entities_warmed));
    for (uint32_t i = 1; i < NODES; i++)
        assert_true(stats_of(i).entities_resident <= 150 - 150 / 8);
    assert_true(SUM(entities_warmed) > 0);
}

/* ---- calls go first ---- */

static struct {
    uint32_t loads, looks, loads_before_look;
} seen;

static void note(struct testcluster *tc, uint32_t n, const struct store_request *request,
                 struct testcluster_fate *fate)
{
    if (n != 1)
        return;
    seen.loads += request->op == STORE_LOAD;
    if (request->op == STORE_RECENT && seen.looks++ == 0)
        seen.loads_before_look = seen.loads;
}

/* Calls that wait for a partition of the dead node have their loads before the first look is taken,
 * however many batches they need. */
static void loads_of_calls_go_first(void **state)
{
    (void)state;
    enum { COLD = 60, KEYS = 4 };
    t.load_keys_max = KEYS;
    t.loads_in_flight_max = 2;
    start(NODES);
    use(0, "put", 0, BAGS);
    uint32_t bags[COLD], n = 0;
    for (uint32_t bag = 1000; n < COLD; bag++) {
        if (strcmp(list(1, bag).owner, "n0") == 0)
            bags[n++] = bag;
    }
    testcluster_crash(&t, 0);
    t.on_store = note;
    for (uint32_t i = 0; i < COLD; i++) {
        send_list(1, bags[i], 60000);
        send_list(2, bags[i], 60000);
    }
    assert_true(testcluster_until(&t, is_warm, NODES - 1, 20000));
    testcluster_run(&t, 1000);
    print_message("%u loads before the first look\n", seen.loads_before_look);
    assert_true(seen.looks > 0);
    assert_true(seen.loads_before_look >= COLD / 4 / KEYS); /* about half of them are its own now */
    assert_true(stats_of(1).entities_warmed > 0);
}

/* ---- what is lost meanwhile ---- */

/* In small batches: some are there, and more are to come. */
static bool is_warming(struct testcluster *tc, uint32_t n)
{
    return stats_of(n).entities_warmed > 0;
}

static void begin_to_warm(void)
{
    t.load_keys_max = 4;
    start(NODES);
    use(0, "put", 0, BAGS);
}

/* A node that loses what it is about to warm keeps nothing of it: it is suspended, forgets what it
 * was about to do, and in the end each bag is in one memory. */
static void what_is_lost_meanwhile_is_not_kept(void **state)
{
    (void)state;
    begin_to_warm();
    testcluster_crash(&t, 0);
    assert_true(testcluster_until(&t, is_warming, 1, 20000));
    t.nodes[1].cut = t.nodes[1].store_cut = true;
    testcluster_run(&t, 6000);
    assert_int_equal(t.nodes[1].phase, RUNTIME_SUSPENDED);
    assert_true(stats_of(1).entities_warmed < 20);
    testcluster_run(&t, 10000);
    assert_int_equal(owned(2), 256);
    assert_int_equal(stats_of(2).entities_resident, BAGS);
    t.nodes[1].cut = t.nodes[1].store_cut = false;
    testcluster_run(&t, 5000);
    assert_true(testcluster_until(&t, is_warm, NODES - 1, 20000));
    assert_true(owned(1) > 0);
    assert_int_equal(SUM(entities_resident), BAGS);
}

static void a_stop_does_not_wait_for_it(void **state)
{
    (void)state;
    begin_to_warm();
    testcluster_crash(&t, 0);
    assert_true(testcluster_until(&t, is_warming, 1, 20000));
    uint64_t began_ns = t.now.mono_ns;
    testcluster_stop(&t, 1);
    while (t.nodes[1].rt != NULL && t.now.mono_ns - began_ns < 5000 * TESTCLUSTER_MS)
        testcluster_run(&t, 10);
    assert_null(t.nodes[1].rt);
    testcluster_run(&t, 1000);
    assert_int_equal(owned(2), 256);
}

/* The store is away for a moment: the look is taken again. */
static void an_outage_is_sat_out(void **state)
{
    (void)state;
    begin_to_warm();
    uint64_t died_with = stats_of(0).entities_resident;
    testcluster_crash(&t, 0);
    assert_true(testcluster_until(&t, is_warming, 1, 20000));
    t.store_down = true;
    testcluster_run(&t, 500);
    t.store_down = false;
    assert_true(testcluster_until(&t, is_warm, NODES - 1, 20000));
    testcluster_run(&t, 5000);
    assert_int_equal(SUM(entities_warmed), died_with);
}

/* ---- rows that are no good ---- */

static void done(struct store_request *request)
{
    (void)request;
}

static void ask_store(struct store_request *request)
{
    request->done = done;
    store_submit(t.store, request);
    store_memory_poll(t.store, SIZE_MAX);
    assert_int_equal(request->error, 0);
}

/* Writes a state that a bag cannot be made of, as node 0; false when that does not own it. */
static bool spoil(uint32_t bag)
{
    char id[16];
    struct arena arena;
    struct store_request owners = {.op = STORE_OWNERS, .arena = &arena};
    snprintf(id, sizeof id, "%u", bag);
    uint64_t hash = name_hash(troupe_bytes_of("bag"), troupe_bytes_of(id));
    uint32_t partition_id = name_partition(hash, PARTITION_BITS);
    arena_init(&arena, 0, 0);
    ask_store(&owners);
    const struct store_owners *map = &owners.u.owners;
    struct store_row row = {
        .key = {.partition_id = partition_id,
                .kind = troupe_bytes_of("bag"),
                .id = troupe_bytes_of(id)},
        .epoch = map->owners[partition_id].epoch,
        .version = 1,
        .state = troupe_bytes_of("xyz"),
    };
    struct store_request save = {.op = STORE_SAVE, .arena = &arena};
    save.u.save =
        (struct store_save){.name = "n0",
                            .generation = map->nodes[map->owners[partition_id].node].generation,
                            .rows = &row,
                            .rows_n = 1};
    ask_store(&save);
    bool applied = save.u.save.applied == 1;
    arena_close(&arena);
    return applied;
}

/* What does not start is no crash as long as nobody has asked for it. */
static void what_does_not_start_is_left_alone(void **state)
{
    (void)state;
    start(NODES);
    use(0, "put", 0, BAGS);
    uint64_t died_with = stats_of(0).entities_resident;
    uint32_t bad = 1000;
    while (!spoil(bad))
        bad++;
    lose_node_0();
    assert_int_equal(SUM(entities_warmed), died_with);
    assert_int_equal(SUM(crashes), 0);
    assert_int_equal(SUM(entities_resident), BAGS);
    assert_int_not_equal(call_bag(1, bad, "list", 0, 5000).status, TROUPE_OK);
    assert_true(SUM(crashes) > 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        SCENARIO(what_was_in_use_is_loaded),
        SCENARIO(what_is_warmed_ages),
        SCENARIO(it_can_be_switched_off),
        SCENARIO(it_has_a_limit),
        SCENARIO(nothing_is_evicted_for_it),
        SCENARIO(loads_of_calls_go_first),
        SCENARIO(what_is_lost_meanwhile_is_not_kept),
        SCENARIO(a_stop_does_not_wait_for_it),
        SCENARIO(an_outage_is_sat_out),
        SCENARIO(what_does_not_start_is_left_alone),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
