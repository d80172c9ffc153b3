/* Scenarios of a store that is away, and of what nodes promise each other meanwhile: with different
 * settings, and to the second. */
#include "node/entities/entities_impl.h"
#include "node/runtime/runtime_impl.h"
#include "peer.pb-c.h"
#include "tests/sim/fixtures/scenarios.h"

enum { TTL_MS = 5000, MARGIN_MS = 500 };

/* The store is away for a minute, for all: nobody could take over, and calls that need no commit
 * are answered all the time. */
static void an_outage_stops_nobody(void **state)
{
    (void)state;
    start_calm(3);
    for (uint32_t bag = 0; bag < 30; bag++)
        assert_int_equal(give(bag % 3, bag, "add", 1).status, TROUPE_OK);
    testcluster_run(&t, 2000);
    t.store_down = true;
    for (uint32_t round = 2; round < 62; round++) {
        for (uint32_t bag = 0; bag < 30; bag++)
            assert_int_equal(give((bag + round) % 3, bag, "add", round).status, TROUPE_OK);
        testcluster_run(&t, 1000);
    }
    t.store_down = false;
    testcluster_run(&t, 10000);
    for (uint32_t i = 0; i < 3; i++)
        assert_true(serves(&t, i));
    assert_tokens(0, 30, 61);
}

/* The store is away for one node only: the others reach it, promise nothing, and take over. */
static void a_node_without_the_store_is_succeeded(void **state)
{
    (void)state;
    start_calm(3);
    testcluster_run(&t, 2000);
    t.nodes[0].store_cut = true;
    assert_true(testcluster_until(&t, is_suspended, 0, 6000));
    testcluster_run(&t, 4000);
    assert_int_equal(owned(1) + owned(2), 256);
    t.nodes[0].store_cut = false;
    assert_true(testcluster_until(&t, is_balanced, 3, 20000));
}

/* … and answers calls by way of them: those that came before they had taken over, and those that
 * come later. Nothing is executed twice, also when the node is back. */
static void calls_go_by_a_node_without_the_store(void **state)
{
    enum { BAGS = 30 };
    (void)state;
    start_calm(3);
    give_all(0, BAGS, "put", 1);
    uint32_t own = bag_of(1, "n0");
    t.nodes[0].store_cut = true;
    assert_true(testcluster_until(&t, is_suspended, 0, 6000));
    assert_int_equal(give(0, own, "put", 2).status, TROUPE_OK);
    testcluster_run(&t, 3000);
    for (uint32_t bag = 0; bag < BAGS; bag++) {
        struct testcluster_answer a = give(0, bag, "put", 2);
        assert_int_equal(a.status, TROUPE_OK);
        assert_true(a.took_ns < 100 * TESTCLUSTER_MS);
        assert_string_not_equal(a.owner, "n0");
    }
    assert_true(is_suspended(&t, 0));
    t.nodes[0].store_cut = false;
    assert_true(testcluster_until(&t, is_balanced, 3, 20000));
    give_all(0, BAGS, "put", 2);
    assert_tokens(0, BAGS, 2);
}

static uint64_t forwarded(uint32_t n)
{
    Troupe__Rpc__NodeStatus *s = status_of(n);
    uint64_t calls = s->forwarded;
    troupe__rpc__node_status__free_unpacked(s, NULL);
    return calls;
}

/* Both wait for the store, and each takes the other one for the owner, wrongly. */
static void a_call_does_not_go_to_and_fro(void **state)
{
    char id[16];
    (void)state;
    t.nodes[0].outage_fence = t.nodes[1].outage_fence = true;
    start_calm(2);
    uint32_t bag = bag_of(0, "n1");
    snprintf(id, sizeof id, "%u", bag);
    uint32_t partition_id =
        name_partition(name_hash(troupe_bytes_of("bag"), troupe_bytes_of(id)), 8);
    t.store_down = true;
    assert_true(testcluster_until(&t, is_suspended, 0, 6000) &&
                testcluster_until(&t, is_suspended, 1, 6000));
    struct runtime *rt = t.nodes[1].rt;
    owner_map_set(&rt->ownership_part.owner_map, partition_id, troupe_bytes_of("n0"),
                  rt->ownership.entries[partition_id].epoch + 1);
    uint64_t before = forwarded(0) + forwarded(1);
    assert_int_equal(give(0, bag, "put", 1).status, TROUPE_UNAVAILABLE);
    assert_int_equal(forwarded(0) + forwarded(1), before + 2);
    t.store_down = false;
    assert_true(testcluster_until(&t, serves, 0, 10000) && testcluster_until(&t, serves, 1, 10000));
    assert_int_equal(give(0, bag, "put", 1).status, TROUPE_OK);
    assert_int_equal(tokens(0, bag), 1);
}

/* All serve on each other's promises, and a second run of a name, on a machine that reaches the
 * store, has promised nothing: it waits until the promises have ended. */
static void a_twin_waits_for_promises_to_end(void **state)
{
    (void)state;
    start_calm(3);
    testcluster_run(&t, 2000);
    for (uint32_t i = 0; i < 3; i++)
        t.nodes[i].store_cut = true;
    memcpy(t.nodes[3].name, t.nodes[0].name, sizeof t.nodes[3].name);
    t.nodes[3].cut = true;
    testcluster_start(&t, 3);
    for (uint32_t s = 0; s < 500; s++) {
        testcluster_run(&t, 1000);
        assert_int_equal(t.nodes[3].phase, RUNTIME_STARTING);
        assert_true(serves(&t, 0) && serves(&t, 1) && serves(&t, 2));
    }
    assert_true(testcluster_until(&t, serves, 3, 120000));
    for (uint32_t i = 0; i < 3; i++)
        assert_true(is_suspended(&t, i));
}

/* Two nodes serve without the store, on each other's promises. A third one begins, which reaches
 * the store and knows nothing of that. Its own setting does not tell for how long they may. */
static void a_new_node_heeds_what_others_may(bool fence)
{
    for (uint32_t i = 0; i < 2; i++)
        t.nodes[i].outage_grace_ms = 60000;
    t.nodes[2].outage_grace_ms = 10000;
    t.nodes[2].outage_fence = fence;
    start_known(2);
    t.nodes[0].store_cut = t.nodes[1].store_cut = t.nodes[2].cut = true;
    uint64_t cut_ns = t.now.mono_ns;
    testcluster_run(&t, 1000);
    testcluster_start(&t, 2);
    while (t.now.mono_ns < cut_ns + 57000 * TESTCLUSTER_MS) {
        testcluster_run(&t, 500);
        assert_true(all_serve(&t, 2));
        assert_int_equal(owned(2), 0);
    }
    assert_true(testcluster_until(&t, is_suspended, 0, 5000) &&
                testcluster_until(&t, is_suspended, 1, 5000));
    assert_true(testcluster_until(&t, has_all, 2, 30000));
}

static void settings_may_differ(void **state)
{
    (void)state;
    a_new_node_heeds_what_others_may(false);
    begin_anew();
    a_new_node_heeds_what_others_may(true);
}

/* Those that fence serve no longer than their lease: nobody waits for them. */
static void who_fences_is_not_waited_for(void **state)
{
    (void)state;
    t.nodes[0].outage_fence = true;
    start_known(1);
    testcluster_crash(&t, 0);
    testcluster_start(&t, 1);
    assert_true(testcluster_until(&t, has_all, 1, 20000));
}

static enum troupe_status ask_promise(uint32_t n, const char *from, uint32_t ttl_ms)
{
    Troupe__Peer__Promise p = TROUPE__PEER__PROMISE__INIT;
    uint8_t packed[128];
    p.from = (ProtobufCBinaryData){.len = strlen(from), .data = (uint8_t *)(uintptr_t)from};
    p.from_generation = 1;
    p.ttl_ms = ttl_ms;
    size_t len = troupe__peer__promise__pack(&p, packed);
    t.as_node = true;
    struct testcluster_answer a =
        testcluster_call(&t, n, "$peer", "self", "promise", troupe_bytes(packed, len), 0, 1000);
    t.as_node = false;
    return a.status;
}

/* A shorter one would be counted as the one that was asked for; and a longer one than for a lease
 * at a time, nobody needs. */
static void no_promise_is_shorter_than_asked_for(void **state)
{
    (void)state;
    t.nodes[1].outage_fence = true;
    start_known(2);
    testcluster_run(&t, 1000);
    t.store_down = true;
    testcluster_run(&t, 7000); /* they ask each other, which tells the cluster's uid */
    assert_int_equal(ask_promise(1, "n0", 5000), TROUPE_OK);
    assert_int_equal(ask_promise(1, "n0", 15000), TROUPE_FAILED_PRECONDITION);
    assert_int_equal(ask_promise(0, "n1", 5000), TROUPE_FAILED_PRECONDITION);
}

/* The other one reaches the store again, and promises no more. What it has promised lasts from when
 * it was asked, not from when its answer came. */
static void a_promise_counts_from_the_question(void **state)
{
    (void)state;
    start_known(2);
    t.answer_ns = 1500 * TESTCLUSTER_MS;
    t.nodes[0].store_cut = t.nodes[1].store_cut = true;
    testcluster_run(&t, 20000);
    assert_true(all_serve(&t, 2));
    t.nodes[1].store_cut = false;
    uint64_t back_ns = t.now.mono_ns;
    assert_true(testcluster_until(&t, is_suspended, 0, 20000));
    /* It may have been asked once more before it noticed: it tries again each second. */
    uint64_t served_ms = (t.now.mono_ns - back_ns) / TESTCLUSTER_MS;
    print_message("served for %u ms more\n", (unsigned)served_ms);
    assert_true(served_ms <= TTL_MS - MARGIN_MS + 1100);
}

/* n1 is without the store for a moment only, in which it promises n0 not to evict it: n0's row is
 * old by then, and nothing else keeps n1 from it. */
static void a_promise_is_kept(void **state)
{
    (void)state;
    start_known(2);
    t.nodes[0].store_cut = true;
    uint64_t cut_ns = t.now.mono_ns;
    testcluster_run(&t, 3300);
    t.nodes[1].store_cut = true;
    testcluster_run(&t, 1200);
    t.nodes[1].store_cut = false;
    uint32_t own = owned(1);
    while (t.now.mono_ns < cut_ns + 7200 * TESTCLUSTER_MS) {
        testcluster_run(&t, 50);
        assert_true(serves(&t, 0));
        assert_int_equal(owned(1), own);
    }
    assert_true(testcluster_until(&t, is_suspended, 0, 5000));
}

/* The last renewal has returned one more node than n0 has places for: it cannot be asked, and so
 * has promised nothing. */
static void who_has_no_place_has_not_promised(void **state)
{
    (void)state;
    start_known(3);
    for (uint32_t i = 0; i < 3; i++)
        t.nodes[i].store_cut = true;
    t.nodes[0].rt->members.others++;
    assert_true(testcluster_until(&t, is_suspended, 0, TTL_MS + MARGIN_MS));
    assert_true(serves(&t, 1) && serves(&t, 2));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        SCENARIO(an_outage_stops_nobody),
        SCENARIO(a_node_without_the_store_is_succeeded),
        SCENARIO(calls_go_by_a_node_without_the_store),
        SCENARIO(a_call_does_not_go_to_and_fro),
        SCENARIO(a_twin_waits_for_promises_to_end),
        SCENARIO(settings_may_differ),
        SCENARIO(who_fences_is_not_waited_for),
        SCENARIO(no_promise_is_shorter_than_asked_for),
        SCENARIO(a_promise_counts_from_the_question),
        SCENARIO(a_promise_is_kept),
        SCENARIO(who_has_no_place_has_not_promised),
    };
    return cmocka_run_group_tests_name("outages", tests, NULL, NULL);
}
