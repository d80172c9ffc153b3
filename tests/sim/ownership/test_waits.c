/* Scenarios of nodes that wait for others which may be alive: what proves that they are not, for
 * how long nobody can know, and what an operator can do about it. */
#include "node/entities/entities_impl.h"
#include "node/runtime/runtime_impl.h"
#include "tests/sim/fixtures/scenarios.h"

enum { TTL_MS = 5000 };

/* How long a node takes from its start until all partitions are its own. */
static uint64_t takes_all_ms(uint32_t n, uint64_t most_ms)
{
    uint64_t begun_ns = t.now.mono_ns;
    testcluster_start(&t, n);
    assert_true(testcluster_until(&t, has_all, n, most_ms));
    uint64_t ms = (t.now.mono_ns - begun_ns) / TESTCLUSTER_MS;
    print_message("n%u has all after %u ms\n", (unsigned)n, (unsigned)ms);
    return ms;
}

/* Each takes the other for an earlier boot of its own machine. The first one lives, and keeps its
 * name. */
static void a_wrong_proof_costs_no_name(void **state)
{
    (void)state;
    start_known(2);
    memcpy(t.nodes[3].name, t.nodes[0].name, sizeof t.nodes[3].name);
    t.nodes[3].believes = t.nodes[0].believes = STORE_FATE_GONE;
    for (uint32_t round = 0; round < 3; round++) {
        testcluster_start(&t, 3);
        assert_true(testcluster_until(&t, is_down, 3, 20000));
        assert_true(all_serve(&t, 2));
    }
}

/* A proof that may be wrong costs a restart the time of a renewal that does not come; a guardian
 * that has seen the end costs it nothing. */
static void a_dead_holder_is_succeeded_by_proof(void **state)
{
    static const struct {
        enum store_fate fate;
        uint32_t ms;
    } fates[] = {{STORE_FATE_BURIED, 100}, {STORE_FATE_GONE, 2100}};
    (void)state;
    for (size_t i = 0; i < sizeof fates / sizeof fates[0]; i++) {
        start_known(2);
        t.nodes[0].believes = fates[i].fate;
        testcluster_crash(&t, 0);
        testcluster_start(&t, 0);
        assert_true(testcluster_until(&t, serves, 0,
                                      fates[i].ms + 1100)); /* n0 also looks for other nodes */
        testcluster_crash(&t, 0);
        testcluster_run(&t, 5000); /* silent for a TTL already, by the store's clock */
        t.nodes[0].believes = STORE_FATE_GONE;
        testcluster_start(&t, 0);
        assert_true(testcluster_until(&t, serves, 0, 1200));
        begin_anew();
    }
}

/* All die, and a node of a name that nobody knew begins on the same machine: it waits neither for
 * leases nor for what the others might serve without the store. */
static void proof_counts_for_whoever_asks(void **state)
{
    static const struct {
        enum store_fate fate;
        uint32_t ms;
    } fates[] = {{STORE_FATE_BURIED, 1500}, {STORE_FATE_GONE, 4500}};
    (void)state;
    for (size_t i = 0; i < sizeof fates / sizeof fates[0]; i++) {
        start_known(3);
        for (uint32_t n = 0; n < 3; n++)
            testcluster_crash(&t, n);
        t.nodes[5].believes = fates[i].fate;
        assert_in_range(takes_all_ms(5, 60000), 0, fates[i].ms);
        begin_anew();
    }
}

/* The kernel proves the end of n0 to n1 at once. But how it died, and in whose callback, is first
 * for its guardian or its next run to tell, or n1 would start the entity that has ended it. */
static void who_has_certainly_died_is_evicted_at_the_second_look(void **state)
{
    (void)state;
    start_known(2);
    testcluster_run(&t, 3000); /* by now, leases are renewed once a second */
    t.nodes[1].believes = STORE_FATE_BURIED;
    testcluster_crash(&t, 0);
    assert_false(testcluster_until(&t, has_all, 1, 1000));
    assert_true(testcluster_until(&t, has_all, 1, 1500));
}

static bool is_owned_otherwise(struct testcluster *tc, uint32_t n)
{
    return owned(0) != n;
}

/* n1 takes n0 for an earlier boot of its own machine, and n0 lives: it renews, and once it has done
 * so it may pause for longer than a proof waits. */
static void a_wrong_proof_costs_nobody_its_lease(void **state)
{
    (void)state;
    t.nodes[1].believes = STORE_FATE_GONE;
    t.nodes[1].misjudges = true;
    start_known(2);
    uint32_t own = owned(0);
    assert_true(own > 0 && own < 256);
    for (uint32_t round = 0; round < 3; round++) {
        t.nodes[0].store_cut = true;
        testcluster_run(&t, 3000);
        t.nodes[0].store_cut = false;
        assert_false(testcluster_until(&t, is_owned_otherwise, own, 5000));
        assert_true(all_serve(&t, 2));
    }
}

static bool has_looked(struct testcluster *tc, uint32_t n)
{
    const struct runtime *rt = tc->nodes[n].rt;
    return rt->ownership_part.rows_ns != 0;
}

/* n1 has seen n0's row once when the store goes away for everybody: that nobody renews then makes
 * no proof right. */
static void an_outage_makes_no_proof_right(void **state)
{
    (void)state;
    t.nodes[1].believes = STORE_FATE_GONE;
    t.nodes[1].misjudges = true;
    start_known(1);
    uint64_t generation = t.nodes[0].rt->self.generation;
    t.nodes[0].cut = true; /* it does not hear of n1, and does not renew more often for that */
    testcluster_start(&t, 1);
    assert_true(testcluster_until(&t, has_looked, 1, 5000));
    t.store_down = true;
    testcluster_run(&t, 1900);
    t.nodes[0].store_cut = true; /* n1 is the first to reach it again */
    t.store_down = false;
    testcluster_run(&t, 500);
    t.nodes[0].store_cut = false;
    testcluster_run(&t, 3000);
    assert_int_equal(t.nodes[0].rt->self.generation, generation);
    t.nodes[0].cut = false;
    assert_true(testcluster_until(&t, all_serve, 2, 5000)); /* n1 rejoins after its isolation */
}

/* All die, on machines of their own, and one is back on its own: what the others may serve without
 * the store, they may by its promise only. */
static void one_of_a_dead_cluster_is_enough(void **state)
{
    (void)state;
    start_known(3);
    for (uint32_t i = 0; i < 3; i++)
        testcluster_crash(&t, i);
    t.nodes[1].believes = STORE_FATE_BURIED;
    t.nodes[1].believes_own = true;
    uint64_t first_ms = takes_all_ms(1, 700000);
    assert_in_range(first_ms, TTL_MS, TTL_MS + 5000);
    /* And so for a run after the next. */
    testcluster_start(&t, 0);
    assert_true(testcluster_until(&t, serves, 0, 700000));
    testcluster_run(&t, 3000);
    for (uint32_t round = 0; round < 2; round++) {
        testcluster_crash(&t, 1);
        testcluster_start(&t, 1);
        assert_true(testcluster_until(&t, serves, 1, 10000));
        testcluster_run(&t, 1000);
    }
    testcluster_crash(&t, 0);
    testcluster_crash(&t, 1);
    assert_in_range(takes_all_ms(1, 700000), TTL_MS, TTL_MS + 5000);
}

/* n0 has renewed for the last time before n1 became what it is: it needs no promise of it. The same
 * if an earlier run of n1 may live, and promise. */
static void who_cannot_know_is_waited_for(void **state)
{
    (void)state;
    for (int scenario = 0; scenario < 3; scenario++) {
        for (uint32_t i = 0; i < 3; i++)
            t.nodes[i].outage_grace_ms = 60000;
        start_known(scenario == 0 ? 1 : 2);
        t.nodes[1].believes_own = true;
        if (scenario == 1) { /* n1 leaves, and is back after n0 has died */
            testcluster_stop(&t, 1);
            assert_true(testcluster_until(&t, is_down, 1, 20000));
            testcluster_run(&t, 2000);
        }
        testcluster_crash(&t, 0);
        if (scenario == 2) /* n1's end is not known */
            testcluster_crash(&t, 1);
        else
            t.nodes[1].believes = STORE_FATE_BURIED;
        assert_in_range(takes_all_ms(1, 700000), 55000, 130000);
        begin_anew();
    }
}

/* A container engine kills what does not stop in time, and starts a node with another name. */
static void a_node_killed_while_it_stops_is_waited_for_briefly(void **state)
{
    (void)state;
    for (int lingers = 0; lingers < 2; lingers++) {
        start_known(1);
        testcluster_run(&t, 3000);
        t.fault.op = STORE_LEAVE; /* the node never leaves */
        t.fault.n = 100;
        t.fault.fate = (struct testcluster_fate){.lost = true, .back_ns = TESTCLUSTER_NEVER};
        runtime_step(t.nodes[0].rt, t.now,
                     &(struct runtime_event){.type = lingers ? RUNTIME_STOP_SOON : RUNTIME_STOP});
        testcluster_collect(&t, 0);
        testcluster_run(&t, 100);
        testcluster_crash(&t, 0);
        assert_in_range(takes_all_ms(1, 700000), TTL_MS, 2 * TTL_MS);
        begin_anew();
    }
}

static bool is_ready(struct testcluster *tc, uint32_t n)
{
    return tc->nodes[n].rt != NULL && tc->nodes[n].rt->served;
}

static bool is_ready_or_down(struct testcluster *tc, uint32_t n)
{
    return is_ready(tc, n) || is_down(tc, n);
}

/* Two containers listen on their own loopback. */
static void the_second_node_at_an_address_leaves(void **state)
{
    (void)state;
    start_known(1);
    memcpy(t.nodes[1].gossip, t.nodes[0].gossip, sizeof t.nodes[1].gossip);
    t.nodes[1].cut = true;
    testcluster_start(&t, 1);
    assert_true(testcluster_until(&t, is_ready_or_down, 1, 5000));
    assert_true(is_down(&t, 1));
    assert_true(has_all(&t, 0) && is_ready(&t, 0));
}

static void the_address_of_a_dead_node_can_be_used(void **state)
{
    (void)state;
    start_known(2);
    testcluster_crash(&t, 1);
    memcpy(t.nodes[1].name, "renamed", sizeof "renamed");
    testcluster_start(&t, 1);
    assert_true(testcluster_until(&t, is_ready, 1, 4000));
    assert_true(testcluster_until(&t, has_some, 1, 20000));
}

static bool refuses_evict(uint32_t n, const char *name, char state[16])
{
    Troupe__Rpc__EvictRequest r = TROUPE__RPC__EVICT_REQUEST__INIT;
    uint8_t packed[64];
    r.node = (char *)(uintptr_t)name;
    size_t len = troupe__rpc__evict_request__pack(&r, packed);
    struct testcluster_answer a =
        testcluster_call(&t, n, "$node", "self", "evict", troupe_bytes(packed, len), 0, 1000);
    if (a.status != TROUPE_OK)
        return true;
    Troupe__Rpc__Evict *e = troupe__rpc__evict__unpack(NULL, a.payload.len, a.payload.data);
    snprintf(state, 16, "%s", e->state);
    troupe__rpc__evict__free_unpacked(e, NULL);
    return false;
}

/* n1 begins where nobody knows it, and n0, which has everything, is dead: for whom it waits, and
 * what can be done, is said to whoever asks or calls; until an operator does it. */
static void who_waits_says_for_whom(void **state)
{
    (void)state;
    char what[16] = "";
    start_known(1);
    testcluster_crash(&t, 0);
    start_node(1);
    assert_false(t.fx.serves);
    testcluster_run(&t, 1000);
    struct testcluster_answer a =
        testcluster_call(&t, 1, "bag", "x", "$get", troupe_bytes(NULL, 0), 0, 3000);
    assert_int_equal(a.status, TROUPE_UNAVAILABLE);
    assert_non_null(strstr(a.message, "the entity is owned by node n0, at "));
    assert_non_null(strstr(a.message, " 9 min "));
    assert_non_null(strstr(a.message, "`troupe evict n0`"));
    Troupe__Rpc__NodeStatus *s = status_of(1);
    assert_int_equal(s->n_waits, 1);
    assert_string_equal(s->waits[0]->node, "n0");
    assert_int_equal(s->waits[0]->partitions, 256);
    assert_in_range(s->waits[0]->left_ms, 500000, 600000);
    troupe__rpc__node_status__free_unpacked(s, NULL);
    testcluster_run(&t, 3000);
    assert_false(refuses_evict(1, "n0", what));
    assert_string_equal(what, "evicted");
    testcluster_run(&t, 500);
    assert_int_equal(owned(1), 256);
    s = status_of(1);
    assert_int_equal(s->n_waits, 0);
    troupe__rpc__node_status__free_unpacked(s, NULL);
    assert_true(t.fx.serves);
}

/* n3 bears the name of n0, whose machine is lost. */
static void a_lost_run_of_the_own_name_is_evicted(void **state)
{
    (void)state;
    char what[16] = "";
    start_known(1);
    memcpy(t.nodes[3].name, t.nodes[0].name, sizeof t.nodes[3].name);
    assert_true(refuses_evict(0, "n0", what)); /* it lives */
    testcluster_crash(&t, 0);
    testcluster_start(&t, 3);
    testcluster_run(&t, 2000);
    struct testcluster_answer a =
        testcluster_call(&t, 3, "bag", "x", "$get", troupe_bytes(NULL, 0), 0, 1000);
    assert_int_equal(a.status, TROUPE_UNAVAILABLE);
    assert_non_null(strstr(a.message, "waits for an earlier run of its name"));
    assert_false(refuses_evict(3, "n0", what));
    assert_string_equal(what, "watched");
    testcluster_run(&t, 4000);
    assert_false(refuses_evict(3, "n0", what));
    assert_string_equal(what, "evicted");
    assert_true(testcluster_until(&t, serves, 3, 4000));
    assert_int_equal(owned(3), 256);
}

/* Its row tells that it is gone, its answers that it is not: it takes its name again in a moment.
 */
static void who_was_evicted_and_lives_is_not_called_gone(void **state)
{
    (void)state;
    char what[16] = "";
    start_known(2);
    assert_true(store_memory_evict(t.store, "n0"));
    for (uint64_t end = t.now.mono_ns + 3000 * TESTCLUSTER_MS; t.now.mono_ns < end;) {
        bool refused = refuses_evict(1, "n0", what);
        if (!refused) /* it has a row again, and is watched */
            assert_string_equal(what, "watched");
        testcluster_run(&t, 10);
    }
}

/* It neither renews nor is dead: it serves on. Somebody may have mistaken its name. */
static void who_lives_is_not_evicted(void **state)
{
    (void)state;
    char what[16] = "";
    start_known(3);
    for (uint32_t round = 0; round < 20; round++) {
        assert_false(refuses_evict(0, "n1", what));
        assert_string_equal(what, "watched");
        testcluster_run(&t, 500);
    }
    t.nodes[1].store_cut = true;
    for (uint32_t round = 0; round < 9; round++) {
        assert_false(refuses_evict(0, "n1", what));
        assert_string_equal(what, "watched");
        testcluster_run(&t, 500);
    }
    assert_true(refuses_evict(0, "n9", what));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        SCENARIO(a_wrong_proof_costs_no_name),
        SCENARIO(a_dead_holder_is_succeeded_by_proof),
        SCENARIO(proof_counts_for_whoever_asks),
        SCENARIO(who_has_certainly_died_is_evicted_at_the_second_look),
        SCENARIO(a_wrong_proof_costs_nobody_its_lease),
        SCENARIO(an_outage_makes_no_proof_right),
        SCENARIO(one_of_a_dead_cluster_is_enough),
        SCENARIO(who_cannot_know_is_waited_for),
        SCENARIO(a_node_killed_while_it_stops_is_waited_for_briefly),
        SCENARIO(the_second_node_at_an_address_leaves),
        SCENARIO(the_address_of_a_dead_node_can_be_used),
        SCENARIO(who_waits_says_for_whom),
        SCENARIO(a_lost_run_of_the_own_name_is_evicted),
        SCENARIO(who_was_evicted_and_lives_is_not_called_gone),
        SCENARIO(who_lives_is_not_evicted),
    };
    return cmocka_run_group_tests_name("waits", tests, NULL, NULL);
}
