/* Scenarios of a few nodes: they find each other, share the partitions, hand them over alive. */
#include "tests/sim/fixtures/scenarios.h"

static void three_nodes_share_the_partitions(void **state)
{
    (void)state;
    start_calm(3);
    for (uint32_t i = 0; i < 3; i++)
        print_message("%s owns %u of 256\n", t.nodes[i].name, owned(i));
}

/* Whoever is asked, the one that owns the entity answers, and says so. */
static void a_call_finds_its_entity(void **state)
{
    (void)state;
    start_calm(3);
    uint32_t elsewhere = 0;
    for (uint32_t bag = 0; bag < 60; bag++) {
        assert_int_equal(give(bag % 3, bag, "add", 1).status, TROUPE_OK);
        struct testcluster_answer answer = list((bag + 1) % 3, bag);
        assert_int_equal(answer.payload.len, 8);
        elsewhere += answer.owner[0] != '\0';
        assert_true(answer.took_ns < 20 * TESTCLUSTER_MS);
    }
    assert_true(elsewhere > 20 && elsewhere < 60);
}

/* What is in memory only moves along; nothing is read from the store. */
static void entities_move_alive(void **state)
{
    (void)state;
    start_calm(1);
    give_all(0, 500, "add", 1);
    testcluster_start(&t, 1);
    assert_true(testcluster_until(&t, is_balanced, 2, 20000));
    struct runtime_stats s[] = {stats_of(0), stats_of(1)};
    assert_int_equal(s[0].entities_resident + s[1].entities_resident, 500);
    assert_true(s[1].entities_resident > 150);
    assert_int_equal(s[1].rows_loaded, 0);
    for (uint32_t bag = 0; bag < 500; bag++) {
        assert_int_equal(tokens(0, bag), 1);
        /* the window of request ids has moved, too */
        assert_int_equal(give(1, bag, "add", 1).status, TROUPE_OK);
        assert_int_equal(tokens(1, bag), 1);
    }
    assert_int_equal(stats_of(1).rows_loaded, 0);
}

/* A timer that was set before the move fires after it. */
static void timers_move_along(void **state)
{
    (void)state;
    start_calm(1);
    for (uint32_t bag = 0; bag < 60; bag++) {
        uint64_t words[2] = {bag, 8000}; /* a token, and when it is put in */
        char id[16];
        snprintf(id, sizeof id, "%u", bag);
        struct testcluster_answer a =
            testcluster_call(&t, 0, "bag", id, "tick", troupe_bytes(words, sizeof words), 0, 5000);
        assert_int_equal(a.status, TROUPE_OK);
    }
    testcluster_start(&t, 1);
    assert_true(testcluster_until(&t, is_balanced, 2, 20000));
    assert_true(owned(1) > 80);
    assert_int_equal(tokens(0, 0), 0);
    testcluster_run(&t, 8000);
    assert_tokens(0, 60, 1);
}

static uint64_t ms_to_balance(uint64_t bytes_per_s)
{
    enum { BAGS = 9000 };
    t.handoff_bytes_per_s = bytes_per_s;
    start_calm(1);
    give_all(0, BAGS, "add", 1);
    uint64_t begun_ns = t.now.mono_ns;
    testcluster_start(&t, 1);
    assert_true(testcluster_until(&t, is_balanced, 2, 60000));
    uint64_t took_ms = (t.now.mono_ns - begun_ns) / TESTCLUSTER_MS;
    assert_true(stats_of(1).entities_resident > BAGS / 3);
    assert_int_equal(stats_of(1).rows_loaded, 0);
    assert_tokens(1, 20, 1);
    return took_ms;
}

/* handoff_bytes_per_s: batches wait for their turn, and calls for no batch. */
static void moves_keep_their_rate(void **state)
{
    (void)state;
    uint64_t free_ms = ms_to_balance(0);
    begin_anew();
    uint64_t paced_ms = ms_to_balance(64 << 10);
    print_message("balanced after %u ms, at 64 KiB/s after %u ms\n", (unsigned)free_ms,
                  (unsigned)paced_ms);
    assert_true(paced_ms > free_ms + 2000);
    assert_true(paced_ms < free_ms + 30000);
}

/* A node that comes back under its name takes its place again at once. */
static void a_restart_takes_its_place(void **state)
{
    (void)state;
    start_calm(3);
    testcluster_stop(&t, 2);
    assert_true(testcluster_until(&t, is_down, 2, 20000));
    testcluster_start(&t, 2);
    assert_true(testcluster_until(&t, is_balanced, 3, 20000));
}

static void hashes_of(uint32_t n, uint64_t hashes[3])
{
    struct testcluster_answer a = ask_node(n, "members");
    Troupe__Rpc__Members *m = troupe__rpc__members__unpack(NULL, a.payload.len, a.payload.data);
    assert_non_null(m);
    hashes[0] = m->members_hash;
    hashes[1] = m->ring_hash;
    hashes[2] = m->owners_hash;
    troupe__rpc__members__free_unpacked(m, NULL);
}

static bool all_agree(struct testcluster *tc, uint32_t n)
{
    uint64_t first[3], other[3];
    (void)tc;
    hashes_of(0, first);
    for (uint32_t i = 1; i < n; i++) {
        hashes_of(i, other);
        if (memcmp(first, other, sizeof first) != 0)
            return false;
    }
    return true;
}

/* Members, ring and owners are known to all alike, soon after everything has moved. */
static void all_nodes_know_the_same(void **state)
{
    (void)state;
    start_calm(4);
    assert_true(testcluster_until(&t, all_agree, 4, 3000));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        SCENARIO(three_nodes_share_the_partitions),
        SCENARIO(a_call_finds_its_entity),
        SCENARIO(entities_move_alive),
        SCENARIO(timers_move_along),
        SCENARIO(moves_keep_their_rate),
        SCENARIO(a_restart_takes_its_place),
        SCENARIO(all_nodes_know_the_same),
    };
    return cmocka_run_group_tests_name("testcluster", tests, NULL, NULL);
}
