/* Scenarios of the map of owners that nodes tell each other: what is wrong in it is forgotten, and
 * costs nobody what is in memory. */
#include "node/entities/entities_impl.h"
#include "node/runtime/runtime_impl.h"
#include "proto/gossip.h"
#include "tests/sim/fixtures/scenarios.h"

/* n hears from another one that all partitions are a third one's, at epochs that no store has given
 * out. */
static void poison(uint32_t n, const char *from, const char *owner, uint64_t more)
{
    static uint8_t payload[OWNER_MAP_PAYLOAD_BYTES_MAX], bytes[GOSSIP_FRAME_BYTES_MAX];
    struct owner_map wrong;
    assert_int_equal(owner_map_init(&wrong, 256, 4), 0);
    owner_map_set_audience(&wrong, 3, 1);
    for (uint32_t partition_id = 0; partition_id < 256; partition_id++)
        owner_map_set(&wrong, partition_id, troupe_bytes_of(owner), more + partition_id);
    size_t len = owner_map_put_news(&wrong, payload, sizeof payload);
    struct gossip_frame frame = {.type = GOSSIP_OWNERS,
                                 .from = troupe_bytes_of(from),
                                 .from_generation = 1,
                                 .owners = troupe_bytes(payload, len)};
    memcpy(frame.uid, t.nodes[n].rt->members.uid, sizeof frame.uid);
    len = gossip_encode_header(&frame, bytes, sizeof bytes);
    assert_true(len > 0);
    runtime_step(
        t.nodes[n].rt, t.now,
        &(struct runtime_event){.type = RUNTIME_FRAME, .u.frame = troupe_bytes(bytes, len)});
    owner_map_close(&wrong);
}

/* How many entries of the map of n are not as their owner has them. */
static uint32_t wrong_entries(uint32_t n, uint32_t nodes)
{
    uint32_t wrong = 0;
    for (uint32_t partition_id = 0; partition_id < 256; partition_id++) {
        struct runtime *rt = t.nodes[n].rt;
        struct owner owner = owner_map_get(&rt->ownership_part.owner_map, partition_id);
        uint32_t held = TESTCLUSTER_NODES_MAX;
        for (uint32_t i = 0; i < nodes; i++) {
            if (ownership_is_held(&t.nodes[i].rt->ownership, partition_id))
                held = i;
        }
        assert_true(held < nodes);
        const struct node_info *believed =
            members_node(&rt->members, rt->ownership.entries[partition_id].node);
        bool right = owner.epoch == t.nodes[held].rt->ownership.entries[partition_id].epoch &&
                     troupe_bytes_equal(owner.name, troupe_bytes_of(t.nodes[held].name));
        if (held != n)
            right &= believed != NULL && strcmp(believed->name, t.nodes[held].name) == 0 &&
                     rt->ownership.entries[partition_id].epoch == owner.epoch;
        wrong += !right;
    }
    return wrong;
}

/* One has heard it, or several, from before or after others have been healed; it is a living
 * node's, or nobody's. */
static void wrong_epochs_are_forgotten(void **state)
{
    (void)state;
    static const char *const owners[] = {"n1", ""};
    for (size_t k = 0; k < sizeof owners / sizeof owners[0]; k++) {
        start_known(3);
        poison(0, "n2", owners[k], 1000);
        assert_true(wrong_entries(0, 3) > 150);
        testcluster_run(&t, 4000);
        for (uint32_t i = 0; i < 3; i++)
            poison(i, i == 2 ? "n0" : "n2", owners[k], 2000 + i);
        testcluster_run(&t, 30000);
        for (uint32_t i = 0; i < 3; i++)
            assert_int_equal(wrong_entries(i, 3), 0);
        testcluster_run(&t, 10000);
        uint64_t reads[3];
        for (uint32_t i = 0; i < 3; i++)
            reads[i] = t.nodes[i].rt->ownership_part.gossip_doubts_n;
        testcluster_run(&t, 60000); /* no node reads the map again */
        for (uint32_t i = 0; i < 3; i++)
            assert_int_equal(t.nodes[i].rt->ownership_part.gossip_doubts_n, reads[i]);
        testcluster_start(&t, 3); /* partitions move on, at epochs that were called wrong before */
        testcluster_run(&t, 20000);
        for (uint32_t i = 0; i < 4; i++)
            assert_int_equal(wrong_entries(i, 4), 0);
        begin_anew();
    }
}

/* An owner that the store does not know, and an epoch that it cannot have reached. */
static void what_cannot_be_is_not_believed(void **state)
{
    (void)state;
    start_known(3);
    poison(0, "n2", "nobody-there", 1000);
    poison(0, "n2", "n1", UINT64_C(1) << 39);
    poison(0, "n2", "n1", UINT64_C(1) << 41); /* of a timeline that there never was */
    assert_int_equal(wrong_entries(0, 3), 0);
    assert_true(members_refused(&t.nodes[0].rt->members, REFUSED_OWNER) >= 2);
}

/* What a node has heard of is being handed to it when it looks at the store: what comes is not
 * thrown away because of that. The batch is given up then, and what was wrong is not forgotten with
 * it. */
static void a_wrong_epoch_is_forgotten_after_a_batch(void **state)
{
    (void)state;
    start_known(2);
    t.owners_ns = 1000 * TESTCLUSTER_MS;
    poison(1, "n0", "n0", 1000);
    t.answer_ns = 7000 * TESTCLUSTER_MS; /* n0 hears this late that n1 has taken the batch */
    testcluster_send(&t, 0, "$node", "self", "drain", 0, 5000);
    testcluster_run(&t, 6200);
    testcluster_send(&t, 0, "$node", "self", "undrain", 0, 5000);
    testcluster_run(&t, 300);
    t.nodes[0].store_cut = true; /* the commit fails */
    t.answer_ns = t.owners_ns = 0;
    testcluster_run(&t, 1500);
    t.nodes[0].store_cut = false;
    testcluster_run(&t, 12000);
    assert_int_equal(owned(0) + owned(1), 256);
    assert_int_equal(wrong_entries(1, 2), 0);
}

/* A node is evicted, hears nonsense about who owns what, and has its partitions again before
 * anybody else had them. What it has in memory is right, whatever was said meanwhile. */
static void hearsay_costs_no_memory(void **state)
{
    (void)state;
    start_known(2);
    give_all(0, 40, "add", 1);
    t.nodes[1].store_cut = true; /* it does not see the eviction, and claims nothing */
    t.owners_ns = 50 * TESTCLUSTER_MS;
    assert_true(store_memory_evict(t.store, "n0"));
    assert_true(testcluster_until(&t, serves_not, 0, 3000));
    poison(0, "n1", "nobody-there", 1000);
    t.nodes[1].store_cut = false;
    assert_true(testcluster_until(&t, serves, 0, 3000));
    t.owners_ns = 0;
    testcluster_run(&t, 3000);
    assert_tokens(0, 40, 1);
}

static bool asks_for_map(struct testcluster *tc, uint32_t n)
{
    return tc->nodes[n].rt->ownership_part.map.out;
}

/* A node asks for the map, hears that the store has failed over and lacks its registration, and
 * registers anew; then the map comes. It was asked for before the node knew: what the failover has
 * lost is looked for once more, and claims do not wait for ever. */
static void a_map_from_before_the_news_is_not_the_last(void **state)
{
    (void)state;
    start_known(1);
    assert_true(store_memory_keep(t.store));
    start_node(1);
    testcluster_run(&t, 3000);
    t.owners_ns = 2500 * TESTCLUSTER_MS;
    t.nodes[1].rt->ownership_part.want_map = true;
    store_memory_fail_over(t.store);
    assert_true(testcluster_until(&t, asks_for_map, 1, 1000));
    t.owners_ns = 0;
    testcluster_run(&t, 2000);
    assert_true(testcluster_until(&t, serves, 1, 5000));
    testcluster_run(&t, 20);
    assert_false(
        t.nodes[1].rt->ownership_part.failed_over); /* while it is so, nothing is claimed */
    testcluster_crash(&t, 0);
    testcluster_run(&t, 15000);
    assert_true(serves(&t, 1));
    assert_int_equal(owned(1), 256);
}

/* What was hearsay is the store's word later, and no news then: what was kept in memory of the
 * partitions goes all the same. It stayed, and after a failover was to be written again for ever.
 */
static void hearsay_that_is_true_costs_what_was_kept(void **state)
{
    (void)state;
    start_known(2);
    give_all(0, 40, "add", 1);
    assert_true(store_memory_evict(t.store, "n0"));
    assert_true(testcluster_until(&t, serves_not, 0, 3000));
    t.nodes[0].store_cut = true; /* n1 claims them all, and tells it */
    testcluster_run(&t, 5000);
    assert_int_equal(owned(1), 256);
    t.nodes[0].store_cut = false;
    assert_true(testcluster_until(&t, serves, 0, 10000));
    assert_int_equal(owned(0), 0);
    assert_int_equal(stats_of(0).entities_resident, 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        SCENARIO(wrong_epochs_are_forgotten),
        SCENARIO(what_cannot_be_is_not_believed),
        SCENARIO(a_wrong_epoch_is_forgotten_after_a_batch),
        SCENARIO(hearsay_costs_no_memory),
        SCENARIO(a_map_from_before_the_news_is_not_the_last),
        SCENARIO(hearsay_that_is_true_costs_what_was_kept),
    };
    return cmocka_run_group_tests_name("owners", tests, NULL, NULL);
}
