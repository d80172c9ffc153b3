/* Scenarios of nodes that are to go, or to have nothing: drained by an operator, and stopped. */
#include "tests/sim/fixtures/scenarios.h"

/* SIGTERM: everything moves to the others before the node goes. */
static void a_node_drains(void **state)
{
    (void)state;
    start_calm(3);
    give_all(0, 300, "add", 1);
    testcluster_stop(&t, 0);
    assert_true(testcluster_until(&t, is_down, 0, 20000));
    assert_true(testcluster_until(&t, is_balanced, 2, 1000));
    struct runtime_stats s[] = {stats_of(1), stats_of(2)};
    assert_int_equal(s[0].entities_resident + s[1].entities_resident, 300);
    assert_int_equal(s[0].rows_loaded + s[1].rows_loaded, 0);
    for (uint32_t bag = 0; bag < 300; bag++)
        assert_int_equal(tokens(1 + bag % 2, bag), 1);
}

/* A forwarded call may wait for as long as its caller does: a node that stops does not. */
static void a_stop_does_not_wait_for_others(void **state)
{
    (void)state;
    char id[16];
    start_calm(2);
    testcluster_run(&t, 2000);
    snprintf(id, sizeof id, "%u", bag_of(0, "n1"));
    t.nodes[1].paused = true;
    testcluster_send(&t, 0, "bag", id, "list", 1, 120000);
    testcluster_run(&t, 100);
    testcluster_stop(&t, 0);
    uint64_t began_ns = t.now.mono_ns;
    assert_true(testcluster_until(&t, is_down, 0, 60000));
    print_message("stopped after %u ms\n", (unsigned)((t.now.mono_ns - began_ns) / TESTCLUSTER_MS));
    assert_true(t.now.mono_ns - began_ns < 45000 * TESTCLUSTER_MS);
    t.nodes[1].paused = false;
}

static bool all_are_down(struct testcluster *tc, uint32_t n)
{
    bool down = true;
    for (uint32_t i = 0; i < n; i++)
        down &= tc->nodes[i].rt == NULL;
    return down;
}

/* Two nodes give to a third when all are stopped, shortly after one another, at some moment of it.
 * What was answered from memory is in the store afterwards, whoever had it last. */
static void stop_amid_handoffs(uint32_t moment)
{
    enum { BAGS = 600 };
    static const uint32_t order[3][3] = {{2, 0, 1}, {0, 2, 1}, {1, 0, 2}};
    start_calm(2);
    give_all(0, BAGS, "add", 1);
    testcluster_start(&t, 2);
    assert_true(testcluster_until(&t, has_some, 2, 20000));
    testcluster_run(&t, moment % 20);
    for (uint32_t i = 0; i < 3; i++) {
        if (t.nodes[order[moment % 3][i]].rt != NULL)
            testcluster_stop(&t, order[moment % 3][i]);
        testcluster_run(&t, moment / 20);
    }
    assert_true(testcluster_until(&t, all_are_down, 3, 40000));
    testcluster_start(&t, 0);
    assert_true(testcluster_until(&t, serves, 0, 20000));
    assert_tokens(0, BAGS, 1);
}

static void all_stop_amid_handoffs(void **state)
{
    (void)state;
    for (uint32_t moment = 0; moment < 120; moment++) {
        stop_amid_handoffs(moment);
        begin_anew();
    }
}

static Troupe__Rpc__Drain *ask_drain(uint32_t n, const char *method)
{
    struct testcluster_answer a = ask_node(n, method);
    Troupe__Rpc__Drain *d = troupe__rpc__drain__unpack(NULL, a.payload.len, a.payload.data);
    assert_non_null(d);
    return d;
}

static void assert_state(uint32_t asked, uint32_t of, const char *state)
{
    struct testcluster_answer a = ask_node(asked, "members");
    Troupe__Rpc__Members *m = troupe__rpc__members__unpack(NULL, a.payload.len, a.payload.data);
    bool found = false;
    for (size_t i = 0; i < m->n_members; i++) {
        if (strcmp(m->members[i]->name, t.nodes[of].name) != 0)
            continue;
        assert_string_equal(m->members[i]->state, state);
        found = true;
    }
    assert_true(found);
    troupe__rpc__members__free_unpacked(m, NULL);
}

/* The cause of the latest change of the partition's owner, and who that is. */
static void assert_latest(uint32_t partition_id, uint32_t owner, const char *cause)
{
    uint8_t payload[8] = {0x08, (uint8_t)(partition_id & 0x7f)};
    size_t len = 2;
    if (partition_id > 0x7f) {
        payload[1] |= 0x80;
        payload[len++] = (uint8_t)(partition_id >> 7);
    }
    struct testcluster_answer a =
        testcluster_call(&t, 1, "$node", "self", "history", troupe_bytes(payload, len), 0, 1000);
    assert_int_equal(a.status, TROUPE_OK);
    Troupe__Rpc__History *h = troupe__rpc__history__unpack(NULL, a.payload.len, a.payload.data);
    assert_non_null(h);
    assert_int_equal(h->partition, partition_id);
    assert_true(h->n_changes > 0);
    assert_string_equal(h->changes[0]->cause, cause);
    assert_string_equal(h->changes[0]->owner, t.nodes[owner].name);
    troupe__rpc__history__free_unpacked(h, NULL);
}

/* Whose the partition is, as the store says. */
static uint32_t stored_owner(uint32_t asked, uint32_t partition_id)
{
    struct testcluster_answer a = ask_node(asked, "owners");
    Troupe__Rpc__Owners *o = troupe__rpc__owners__unpack(NULL, a.payload.len, a.payload.data);
    uint32_t found = TESTCLUSTER_NODES_MAX;
    assert_non_null(o);
    assert_int_equal(o->n_owner, 256);
    for (uint32_t i = 0; i < TESTCLUSTER_NODES_MAX; i++) {
        if (o->owner[partition_id] != 0 &&
            strcmp(o->nodes[o->owner[partition_id] - 1]->name, t.nodes[i].name) == 0)
            found = i;
    }
    troupe__rpc__owners__free_unpacked(o, NULL);
    return found;
}

/* An operator's drain: the node keeps running, has nothing, and still answers for everybody; taken
 * back, it gets its part again. Nothing is read from the store for any of that. */
static void an_operator_drains_a_node(void **state)
{
    (void)state;
    uint32_t moved = 0;
    start_calm(3);
    for (uint32_t bag = 0; bag < 300; bag++)
        assert_int_equal(give(bag % 3, bag, "add", 1).status, TROUPE_OK);
    while (stored_owner(2, moved) != 0)
        moved++;
    Troupe__Rpc__Drain *d = ask_drain(0, "drain");
    assert_string_equal(d->state, "draining");
    assert_true(d->partitions > 60);
    troupe__rpc__drain__free_unpacked(d, NULL);
    assert_true(testcluster_until(&t, has_none, 0, 20000));
    testcluster_run(&t, 3000);
    d = ask_drain(0, "drain");
    assert_string_equal(d->state, "drained");
    assert_int_equal(d->partitions + d->entities, 0);
    troupe__rpc__drain__free_unpacked(d, NULL);
    assert_true(serves(&t, 0));
    assert_state(0, 0, "draining");
    assert_state(1, 0, "draining");
    assert_int_equal(owned(1) + owned(2), 256);
    assert_latest(moved, stored_owner(1, moved), "drain");
    assert_tokens(0, 300, 1);
    d = ask_drain(0, "undrain");
    assert_string_equal(d->state, "active");
    troupe__rpc__drain__free_unpacked(d, NULL);
    assert_true(testcluster_until(&t, is_balanced, 3, 20000));
    assert_state(1, 0, "active");
    assert_latest(moved, 0, "join");
    for (uint32_t i = 0; i < 3; i++)
        assert_int_equal(stats_of(i).rows_loaded, 0);
}

/* Somebody must be left who can take the partitions. */
static void the_last_node_is_not_drained(void **state)
{
    (void)state;
    start_calm(2);
    Troupe__Rpc__Drain *d = ask_drain(0, "drain");
    troupe__rpc__drain__free_unpacked(d, NULL);
    assert_true(testcluster_until(&t, has_none, 0, 20000));
    testcluster_run(&t, 1000);
    struct testcluster_answer a =
        testcluster_call(&t, 1, "$node", "self", "drain", troupe_bytes(NULL, 0), 0, 1000);
    assert_int_equal(a.status, TROUPE_FAILED_PRECONDITION);
    testcluster_stop(&t, 0); /* a drained node stops like any other */
    assert_true(testcluster_until(&t, is_down, 0, 20000));
    assert_int_equal(owned(1), 256);
}

/* Partitions that have moved to it, and with *received those that have come whole and are to be its
 * own. */
static uint64_t taken(uint32_t n, uint64_t *received)
{
    struct testcluster_answer a = ask_node(n, "transfers");
    Troupe__Rpc__Transfers *x = troupe__rpc__transfers__unpack(NULL, a.payload.len, a.payload.data);
    assert_non_null(x);
    uint64_t partitions = x->partitions_in;
    *received = 0;
    for (size_t i = 0; i < x->n_batches; i++) {
        if (strcmp(x->batches[i]->phase, "received") == 0)
            *received += x->batches[i]->partitions;
    }
    troupe__rpc__transfers__free_unpacked(x, NULL);
    return partitions;
}

/* It is drained while it is being given its share: what is on its way to it is refused, and not
 * taken only to be given back. */
static void a_drained_node_takes_nothing(void **state)
{
    (void)state;
    t.handoff_bytes_per_s = 400000; /* the drain is written into the store first */
    start_calm(1);
    give_all(0, 9000, "add", 1);
    testcluster_start(&t, 1);
    assert_true(testcluster_until(&t, has_some, 1, 20000));
    uint64_t received, none;
    Troupe__Rpc__Drain *d = ask_drain(1, "drain");
    uint64_t before = taken(1, &received);
    assert_true(d->partitions > 0 && d->partitions < 100);
    troupe__rpc__drain__free_unpacked(d, NULL);
    assert_true(testcluster_until(&t, has_none, 1, 20000));
    testcluster_run(&t, 1000);
    assert_int_equal(taken(1, &none), before + received);
    assert_int_equal(owned(0), 256);
    for (uint32_t bag = 0; bag < 9000; bag += 90)
        assert_int_equal(tokens(1, bag), 1);
}

static uint32_t drained(uint32_t n)
{
    uint32_t drained_n = 0;
    for (uint32_t i = 0; i < n; i++) {
        Troupe__Rpc__NodeStatus *s = status_of(i);
        drained_n += s->drain_asked;
        troupe__rpc__node_status__free_unpacked(s, NULL);
    }
    return drained_n;
}

/* All at the same moment: each sees the others active. One of them refuses, and has everything. */
static void all_drain_and_one_stays(void **state)
{
    (void)state;
    start_known(3);
    for (uint32_t i = 0; i < 3; i++)
        testcluster_send(&t, i, "$node", "self", "drain", 0, 5000);
    testcluster_run(&t, 10000);
    assert_int_equal(drained(3), 2);
    uint32_t most = 0;
    for (uint32_t i = 0; i < 3; i++)
        most = owned(i) > most ? owned(i) : most;
    assert_int_equal(most, 256);
    for (uint32_t i = 0; i < 3; i++)
        testcluster_send(&t, i, "$node", "self", "undrain", 0, 5000);
    testcluster_run(&t, 10000);
    assert_int_equal(drained(3), 0);
    for (uint32_t i = 0; i < 3; i++)
        assert_true(owned(i) > 0 && owned(i) < 128);
}

/* The store cannot say whether others drain: then nobody may. */
static void no_drain_without_the_store(void **state)
{
    (void)state;
    start_known(2);
    t.store_down = true;
    struct testcluster_answer a =
        testcluster_call(&t, 0, "$node", "self", "drain", troupe_bytes(NULL, 0), 0, 1000);
    assert_int_equal(a.status, TROUPE_UNAVAILABLE);
    t.store_down = false;
    assert_int_equal(drained(2), 0);
}

/* A drain outlives the loss of the lease: the row says so again. */
static void a_drain_outlives_an_eviction(void **state)
{
    (void)state;
    start_known(2);
    testcluster_send(&t, 0, "$node", "self", "drain", 0, 5000);
    testcluster_run(&t, 3000);
    assert_int_equal(owned(0), 0);
    assert_true(store_memory_evict(t.store, "n0"));
    testcluster_run(&t, 3000);
    assert_true(serves(&t, 0));
    assert_int_equal(owned(0), 0);
    struct testcluster_answer a =
        testcluster_call(&t, 1, "$node", "self", "drain", troupe_bytes(NULL, 0), 0, 1000);
    assert_int_equal(a.status, TROUPE_FAILED_PRECONDITION);
}

/* A question to a store that is away ends with its deadline; what comes late finds nobody. */
static void questions_to_the_store_end(void **state)
{
    (void)state;
    start_calm(2);
    t.store_down = true;
    struct testcluster_answer a =
        testcluster_call(&t, 0, "$node", "self", "owners", troupe_bytes(NULL, 0), 0, 500);
    assert_int_not_equal(a.status, TROUPE_OK);
    assert_true(a.took_ns < 600 * TESTCLUSTER_MS);
    t.store_down = false;
    testcluster_run(&t, 8000);
    assert_true(stored_owner(0, 0) < 2);
    a = testcluster_call(&t, 0, "$node", "self", "history", troupe_bytes("\x08\x80\x02", 3), 0,
                         500);
    assert_int_equal(a.status, TROUPE_INVALID_ARGUMENT); /* 256 */
    a = testcluster_call(&t, 0, "$node", "self", "history", troupe_bytes("\xff", 1), 0, 500);
    assert_int_equal(a.status, TROUPE_INVALID_ARGUMENT);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        SCENARIO(a_node_drains),
        SCENARIO(a_stop_does_not_wait_for_others),
        SCENARIO(all_stop_amid_handoffs),
        SCENARIO(an_operator_drains_a_node),
        SCENARIO(the_last_node_is_not_drained),
        SCENARIO(a_drained_node_takes_nothing),
        SCENARIO(all_drain_and_one_stays),
        SCENARIO(no_drain_without_the_store),
        SCENARIO(a_drain_outlives_an_eviction),
        SCENARIO(questions_to_the_store_end),
    };
    return cmocka_run_group_tests_name("drain", tests, NULL, NULL);
}
