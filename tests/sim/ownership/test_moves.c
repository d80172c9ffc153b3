/* Scenarios of moves that go wrong: a node that cannot take what it is given, words that get lost,
 * answers that come late. Nobody dies in them, so nothing may be lost, and all is served again. */
#include "tests/sim/fixtures/scenarios.h"

/* What it has no room for stays where it is until it is persisted: then it may be read over there.
 */
static void a_full_node_takes_nothing_that_is_not_saved(void **state)
{
    (void)state;
    start_calm(1);
    give_all(0, 4000, "add", 1);
    t.entities_max = 1;
    testcluster_start(&t, 1);
    assert_true(testcluster_until(&t, has_some, 1, 60000));
    assert_true(testcluster_until(&t, is_balanced, 2, 60000));
    for (uint32_t bag = 0; bag < 4000; bag++) {
        struct testcluster_answer a = call_bag(bag % 2, bag, "list", 0, 5000);
        if (a.status == TROUPE_OK) /* or the node is too full to start it */
            assert_int_equal(a.payload.len, 8);
        else
            assert_int_equal(a.status, TROUPE_RESOURCE_EXHAUSTED);
    }
}

/* A batch is given up, and the word of it does not arrive; by the time it could, the ring has
 * changed, and it will not be sent again. */
static void a_lost_keep_is_said_again(void **state)
{
    (void)state;
    start_calm(1);
    give_all(0, 500, "add", 1);
    testcluster_start(&t, 1);
    assert_true(testcluster_until(&t, has_resident, 1, 20000)); /* a batch is coming */
    t.nodes[0].store_cut = true;                                /* the commit fails */
    t.nodes[1].refuses = TROUPE_RESOURCE_EXHAUSTED;             /* Keep fails, too */
    testcluster_run(&t, 20);
    t.nodes[0].store_cut = false;
    ask_node(1, "drain");
    testcluster_run(&t, 200);
    t.nodes[1].refuses = TROUPE_OK;
    testcluster_run(&t, 10000);
    assert_int_equal(owned(0), 256);
    assert_tokens(0, 500, 1);
    assert_tokens(1, 500, 1);
}

/* The giver dies with it: its partitions are somebody's. */
static void a_lost_keep_leaves_nothing_unserved(void **state)
{
    (void)state;
    start_calm(1);
    give_all(0, 500, "add", 1);
    testcluster_start(&t, 1);
    assert_true(testcluster_until(&t, has_resident, 1, 20000));
    t.nodes[0].store_cut = true;
    t.nodes[1].refuses = TROUPE_RESOURCE_EXHAUSTED;
    testcluster_run(&t, 20);
    t.nodes[0].store_cut = false;
    testcluster_run(&t, 1000);
    testcluster_crash(&t, 0);
    t.nodes[1].refuses = TROUPE_OK;
    assert_true(testcluster_until(&t, serves, 1, 20000));
    testcluster_run(&t, 12000);
    assert_int_equal(owned(1), 256);
}

/* Renewals go on meanwhile, and do not make it worthless. */
static void a_slow_map_is_good_enough(void **state)
{
    (void)state;
    start_calm(2);
    t.owners_ns = 1700 * TESTCLUSTER_MS;
    assert_true(store_memory_keep(t.store));
    store_memory_fail_over(t.store);
    testcluster_run(&t, 1500);
    assert_false(serves(&t, 0));
    assert_true(testcluster_until(&t, serves, 0, 6000));
    assert_true(testcluster_until(&t, serves, 1, 6000));
}

/* Of what waits to be loaded nothing has to come to rest. */
static void what_loads_does_not_hold_a_move_up(void **state)
{
    (void)state;
    start_calm(1);
    t.load_ns = 4000 * TESTCLUSTER_MS;
    testcluster_start(&t, 1);
    for (uint32_t bag = 0; bag < 4000; bag++)
        send_list(0, bag, 30000);
    assert_true(testcluster_until(&t, is_balanced, 2, 60000));
    struct testcluster_answer a = ask_node(0, "transfers");
    Troupe__Rpc__Transfers *x = troupe__rpc__transfers__unpack(NULL, a.payload.len, a.payload.data);
    assert_non_null(x);
    assert_true(x->freeze_max_us < 50000);
    assert_int_equal(x->aborted, 0);
    troupe__rpc__transfers__free_unpacked(x, NULL);
}

/* Partitions with many entities, of which half are being loaded when they are to move: those that
 * have no state yet are let go, all of them, however they lie in their table. */
static void what_loads_is_not_captured(void **state)
{
    (void)state;
    start_calm(1);
    for (uint32_t bag = 0; bag < 4000; bag++)
        send_list(0, bag, 5000);
    testcluster_run(&t, 2000);
    for (uint32_t round = 0; round < 3; round++) {
        t.load_ns = 4000 * TESTCLUSTER_MS;
        for (uint32_t bag = 0; bag < 4000; bag++)
            send_list(round % 2, (round + 1) * 4000 + bag, 30000);
        if (round == 0)
            testcluster_start(&t, 1);
        else
            ask_node(round % 2, round == 1 ? "drain" : "undrain");
        testcluster_run(&t, 8000);
        t.load_ns = 0;
    }
    testcluster_run(&t, 20000);
    assert_true(owned(0) + owned(1) == 256);
}

enum { MOVES_MAX = 4096 };

static uint64_t moved_at_ns[MOVES_MAX];
static uint32_t moved_n;

static void note_move(struct testcluster *tc, uint32_t n, const struct store_request *r,
                      struct testcluster_fate *fate)
{
    if (n == 0 && r->op == STORE_TRANSFER && moved_n < MOVES_MAX)
        moved_at_ns[moved_n++] = t.now.mono_ns;
}

/* Batches do not follow each other at once: calls have most of the time to themselves. */
static void moves_rest(void **state)
{
    (void)state;
    const uint64_t takes_ns = 20 * TESTCLUSTER_MS;
    start_calm(1);
    give_all(0, 20000, "add", 1);
    moved_n = 0;
    t.on_store = note_move;
    t.transfer_ns = takes_ns;
    testcluster_start(&t, 1);
    assert_true(testcluster_until(&t, is_balanced, 2, 60000));
    assert_true(moved_n > 4 && moved_n < MOVES_MAX);
    uint64_t busy_ns = 0, until_ns = 0;
    for (uint32_t i = 0; i < moved_n; i++) { /* in their order */
        uint64_t from_ns = moved_at_ns[i] > until_ns ? moved_at_ns[i] : until_ns;
        until_ns = moved_at_ns[i] + takes_ns;
        busy_ns += until_ns - from_ns;
    }
    assert_true(busy_ns * 10 < (until_ns - moved_at_ns[0]) * 8);
}

static bool evict_at_transfer;

static void on_store(struct testcluster *tc, uint32_t n, const struct store_request *r,
                     struct testcluster_fate *fate)
{
    if (r->op != STORE_TRANSFER || !evict_at_transfer || n != 0)
        return;
    evict_at_transfer = false;
    store_memory_evict(t.store, t.nodes[0].name);
}

/* It is evicted, and registers anew; what its transfer of before is told then is about the run that
 * it was. */
static void a_late_fence_is_about_an_earlier_run(void **state)
{
    (void)state;
    start_calm(1);
    evict_at_transfer = true;
    t.on_store = on_store;
    t.transfer_ns = 4000 * TESTCLUSTER_MS;
    testcluster_start(&t, 1);
    testcluster_run(&t, 3000);
    assert_false(evict_at_transfer);
    assert_true(serves(&t, 0));
    for (uint32_t ms = 0; ms < 6000; ms += 5) {
        testcluster_run(&t, 5);
        assert_true(serves(&t, 0));
    }
    assert_true(testcluster_until(&t, is_balanced, 2, 20000));
}

/* The receiver is gone when the store gets the transfer, and from then on the store is. */
static void refuse_transfer(struct testcluster *tc, uint32_t n, const struct store_request *r,
                            struct testcluster_fate *fate)
{
    if (r->op == STORE_TRANSFER) {
        store_memory_evict(t.store, t.nodes[1].name);
        t.nodes[1].store_cut = t.nodes[1].cut = true;
    } else if (n == 0 && t.nodes[1].store_cut) {
        fate->lost = true;
        fate->error = TROUPE_EUNAVAILABLE;
    }
}

static bool is_suspended_now(struct testcluster *tc, uint32_t n)
{
    return tc->nodes[n].phase == RUNTIME_SUSPENDED;
}

static uint32_t saves_n;

static void delay_first_save(struct testcluster *tc, uint32_t n, const struct store_request *r,
                             struct testcluster_fate *fate)
{
    (void)tc, (void)n;
    if (r->op == STORE_SAVE && saves_n++ == 0)
        fate->back_ns = 4 * NS_PER_S;
}

/* The partitions stay frozen until the map is read, which a suspended node puts off until its next
 * renewal. Their saves do not wait for those of the others. */
static void a_stop_saves_what_a_refused_transfer_has_left_frozen(void **state)
{
    (void)state;
    start_calm(1);
    give_all(0, 500, "add", 1);
    t.on_store = refuse_transfer;
    testcluster_start(&t, 1);
    assert_true(testcluster_until(&t, is_suspended_now, 0, 20000));
    testcluster_crash(&t, 1);
    testcluster_stop(&t, 0);
    t.on_store = delay_first_save;
    testcluster_run(&t, 3500);
    assert_true(saves_n >= 2);
    assert_true(testcluster_until(&t, is_down, 0, 20000));
    testcluster_start(&t, 0);
    assert_true(testcluster_until(&t, has_all, 0, 20000));
    assert_tokens(0, 500, 1);
}

static uint64_t transfer_ns;

/* After a failover the transfer is refused at 3 s, the save that is made again is answered at 4 s,
 * and the map that the refusal has asked for at 5 s. */
static void fail_over_in_transfer(struct testcluster *tc, uint32_t n, const struct store_request *r,
                                  struct testcluster_fate *fate)
{
    (void)tc, (void)n;
    uint64_t since_ns = t.now.mono_ns - transfer_ns;
    if (transfer_ns == 0 && r->op == STORE_TRANSFER) {
        transfer_ns = t.now.mono_ns;
        store_memory_evict(t.store, t.nodes[1].name);
        assert_true(store_memory_keep(t.store));
        store_memory_fail_over(t.store);
        fate->to_ns = 3 * NS_PER_S;
    } else if (r->op == STORE_SAVE && since_ns < 4 * NS_PER_S) {
        fate->back_ns = 4 * NS_PER_S - since_ns;
    } else if (r->op == STORE_OWNERS && since_ns >= 3 * NS_PER_S && since_ns < 5 * NS_PER_S) {
        fate->back_ns = 5 * NS_PER_S - since_ns;
    }
}

/* With one bag at a time: of some the partition is not among the frozen ones, and is saved. */
static void a_failover_leaves_nothing_frozen_by_a_refused_transfer(void **state)
{
    (void)state;
    for (uint32_t saved = 0; saved < 6; saved++) {
        begin_anew();
        transfer_ns = 0;
        start_calm(1);
        assert_int_equal(give(0, saved, "put", 1).status, TROUPE_OK);
        t.on_store = fail_over_in_transfer;
        testcluster_start(&t, 1);
        assert_true(testcluster_until(&t, is_suspended_now, 0, 20000));
        testcluster_run(&t, 15000);
        for (uint32_t bag = 0; bag < 1000; bag++)
            assert_int_equal(tokens(0, bag), bag == saved);
    }
}

#define TEST(name) SCENARIO(name)

/* A counter that nobody needs to keep. */
static int glance_start(struct troupe_ctx *ctx, struct troupe_bytes saved, bool is_new,
                        void **state)
{
    uint8_t *n = calloc(1, 1);
    if (saved.len == 1)
        *n = saved.data[0];
    *state = n;
    return 0;
}

static enum troupe_outcome glance_call(struct troupe_ctx *ctx, void *state, size_t method,
                                       struct troupe_bytes payload)
{
    uint8_t *n = state;
    ++*n;
    troupe_reply(ctx, troupe_bytes(n, 1));
    return TROUPE_TRANSIENT;
}

static int glance_save(struct troupe_ctx *ctx, const void *state, struct troupe_buffer *out)
{
    memcpy(troupe_buffer_add(out, 1), state, 1);
    return 0;
}

static void glance_stop(struct troupe_ctx *ctx, void *state, enum troupe_stop_reason reason)
{
    free(state);
}

static const struct troupe_kind glance_kind = {
    .name = "glance",
    .methods = (const struct troupe_method[]){{.name = "look"}},
    .methods_n = 1,
    .start = glance_start,
    .call = glance_call,
    .save = glance_save,
    .stop = glance_stop,
};

static uint8_t glance(uint32_t n, uint32_t id)
{
    char text[16];
    snprintf(text, sizeof text, "%u", id);
    struct testcluster_answer a =
        testcluster_call(&t, n, "glance", text, "look", troupe_bytes(NULL, 0), 0, 5000);
    assert_int_equal(a.status, TROUPE_OK);
    assert_int_equal(a.payload.len, 1);
    return a.payload.data[0];
}

/* It was never saved, and is not: it moves, there and back. */
static void what_may_be_lost_moves_all_the_same(void **state)
{
    (void)state;
    static const struct troupe_kind *const kinds[] = {&glance_kind};
    t.nodes[0].kinds = t.nodes[1].kinds = kinds;
    t.nodes[0].kinds_n = t.nodes[1].kinds_n = 1;
    start_calm(1);
    for (uint32_t id = 0; id < 200; id++)
        assert_int_equal(glance(0, id), 1);
    testcluster_start(&t, 1);
    assert_true(testcluster_until(&t, is_balanced, 2, 60000));
    assert_true(stats_of(1).entities_resident > 0);
    for (uint32_t id = 0; id < 200; id++)
        assert_int_equal(glance(0, id), 2);
    ask_node(1, "drain");
    assert_true(testcluster_until(&t, has_all, 0, 60000));
    for (uint32_t id = 0; id < 200; id++)
        assert_int_equal(glance(0, id), 3);
    assert_int_equal(stats_of(0).rows_saved + stats_of(1).rows_saved, 0);
}

/* The store cannot write the row of bag/7. */
static void refuse_one(struct testcluster *tc, uint32_t n, const struct store_request *r,
                       struct testcluster_fate *fate)
{
    (void)tc, (void)n;
    for (size_t i = 0; r->op == STORE_SAVE && i < r->u.save.rows_n; i++)
        fate->lost |= troupe_bytes_equal(r->u.save.rows[i].key.id, troupe_bytes_of("7"));
    fate->refused = fate->lost;
    fate->error = fate->lost ? TROUPE_EUNAVAILABLE : 0;
}

/* The row's partition stays, as somebody waits for the commit. The others go. */
static void a_row_that_cannot_be_written_holds_up_no_other_move(void **state)
{
    (void)state;
    start_calm(1);
    give_all(0, 20, "put", 1);
    t.on_store = refuse_one;
    testcluster_send(&t, 0, "bag", "7", "put", 1, 1000);
    testcluster_run(&t, 5000);
    testcluster_start(&t, 1);
    assert_true(testcluster_until(&t, is_balanced, 2, 60000));
    t.on_store = NULL;
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        SCENARIO(what_may_be_lost_moves_all_the_same),
        SCENARIO(a_full_node_takes_nothing_that_is_not_saved),
        SCENARIO(what_loads_is_not_captured),
        SCENARIO(moves_rest),
        SCENARIO(a_row_that_cannot_be_written_holds_up_no_other_move),
        SCENARIO(a_lost_keep_is_said_again),
        SCENARIO(a_lost_keep_leaves_nothing_unserved),
        SCENARIO(a_slow_map_is_good_enough),
        SCENARIO(what_loads_does_not_hold_a_move_up),
        SCENARIO(a_late_fence_is_about_an_earlier_run),
        SCENARIO(a_stop_saves_what_a_refused_transfer_has_left_frozen),
        SCENARIO(a_failover_leaves_nothing_frozen_by_a_refused_transfer),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
