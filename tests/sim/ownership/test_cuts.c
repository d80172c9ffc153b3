/* Network cuts between nodes, and between a node and the store. */
#define SCENARIOS_KINDS &bag_kind, &board_kind, &diary_kind
#include "node/runtime/runtime_impl.h"
#include "peer.pb-c.h"
#include "tests/sim/fixtures/diary.h"
#include "tests/sim/fixtures/topic_scenarios.h"

enum { BAGS = 24, RECOVER_MS = 4500 };

static void start(uint32_t nodes)
{
    begin_anew();
    start_calm(nodes);
    testcluster_run(&t, 3000);
    give_all(0, BAGS, "add", 0);
}

static void heal(uint32_t nodes)
{
    for (uint32_t n = 0; n < nodes; n++)
        t.nodes[n].drops_to = t.nodes[n].blocked_to = 0;
    testcluster_run(&t, 8000);
    assert_true(testcluster_until(&t, is_balanced, nodes, 10000));
}

static bool reports(uint32_t n, const char *text)
{
    Troupe__Rpc__NodeStatus *s = status_of(n);
    bool found = false;
    for (size_t i = 0; i < s->n_troubles; i++)
        found |= strstr(s->troubles[i]->text, text) != NULL;
    troupe__rpc__node_status__free_unpacked(s, NULL);
    return found;
}

static void assert_serves(uint32_t n, size_t tokens_n)
{
    for (uint32_t bag = 0; bag < BAGS; bag++) {
        struct testcluster_answer a = call_bag(n, bag, "list", 0, 500);
        if (a.status != TROUPE_OK)
            fail_msg("n%u: %s", n, a.message);
        assert_int_equal(a.payload.len / 8, tokens_n);
    }
}

static void assert_isolated(uint32_t n)
{
    struct testcluster_answer a = call_bag(n, 0, "list", 0, 5000);
    assert_int_equal(a.status, TROUPE_UNAVAILABLE);
    assert_non_null(strstr(a.message, "not executed"));
    assert_true(a.took_ns < 10 * TESTCLUSTER_MS);
    assert_true(reports(n, "cut off"));
    assert_int_equal(owned(n), 0);
    testcluster_wake(&t, n);
    assert_false(t.fx.serves);
}

static void calls_are_relayed(void **state)
{
    for (uint32_t directions = 1; directions <= 3; directions++) {
        start(3);
        t.nodes[0].drops_to = directions & 2;
        t.nodes[1].drops_to = directions & 1;
        for (uint32_t k = 1; k < 10; k++) {
            testcluster_run(&t, RECOVER_MS);
            for (uint32_t n = 0; n < 3; n++)
                assert_serves(n, k);
            give_all(k % 3, BAGS, "put", k);
            assert_true(reports(0, "the link from n0 to n1"));
            assert_true(reports(1, "relayed through n2"));
        }
        heal(3);
        assert_false(reports(0, "link"));
    }
}

static void watches_and_messages_are_relayed(void **state)
{
    char id[16], topic[32];
    start(3);
    board_on(0, "n1", id);
    snprintf(topic, sizeof topic, "board:%s", id);
    struct watcher w = watcher_of(topic);
    put(1, id, "a");
    assert_sees(&w, 0, "![a]");
    t.nodes[0].drops_to = 1 << 1;
    t.nodes[1].drops_to = 1 << 0;
    put(1, id, "b");
    assert_true(watch_until(&w, 0, "![a]b", RECOVER_MS));
    watch_end(&w);

    for (uint32_t i = 0; i < BAGS; i++) {
        struct diary_plan plan = {.token = 1, .count = 3};
        uint64_t pass[] = {1000 + i, (i + 1) % BAGS};
        snprintf(id, sizeof id, "%u", i);
        snprintf(plan.name, sizeof plan.name, "%u", (i + 1) % BAGS);
        testcluster_call(&t, 2, "diary", id, "send", troupe_bytes(&plan, sizeof plan), 0, 500);
        testcluster_call(&t, 2, "bag", id, "pass", troupe_bytes(pass, sizeof pass), 0, 500);
    }
    testcluster_run(&t, 500);
    assert_serves(2, 3);
    for (uint32_t i = 0; i < BAGS; i++) {
        snprintf(id, sizeof id, "%u", i);
        struct testcluster_answer a =
            testcluster_call(&t, 2, "diary", id, "read", troupe_bytes(NULL, 0), 0, 500);
        assert_int_equal(a.payload.len, 3 * sizeof(struct diary_entry));
    }
}

static void a_cut_interrupts_a_handoff(void **state)
{
    for (uint32_t i = 0; i < 60; i++) {
        bool isolates = i % 2 == 1;
        start(2);
        testcluster_start(&t, 2);
        testcluster_run(&t, i / 2);
        t.nodes[0].drops_to = 1 << 2;
        t.nodes[2].drops_to = isolates ? 0x3 : 0x1;
        testcluster_run(&t, RECOVER_MS);
        for (uint32_t n = 0; n < (isolates ? 2U : 3U); n++)
            assert_serves(n, 1);
    }
}

static void a_dead_relay_is_replaced(void **state)
{
    start(4);
    uint32_t bag = bag_of(0, "n1");
    t.nodes[0].drops_to = 1 << 1;
    testcluster_run(&t, RECOVER_MS);
    testcluster_crash(&t, reports(0, "through n2") ? 2 : 3);
    assert_int_equal(tokens(0, bag), 1);
}

static void one_side_of_a_split_takes_over(void **state)
{
    static const struct {
        uint32_t nodes, isolated, drops_to[5], blocked_to[5];
    } cases[] = {
        {2, 0x2, {0x2, 0x1}, {0}},
        {2, 0x2, {0}, {0x2}},
        {3, 0x1, {0x6, 0x1, 0x1}, {0}},
        {3, 0x1, {0, 0x1, 0x1}, {0}},
        {3, 0x1, {0}, {0x6}},
        {3, 0x1, {0}, {0, 0x1, 0x1}},
        {4, 0x6, {0x6, 0x9, 0x9, 0x6}, {0}},
        {5, 0x3, {0x1c, 0x1c}, {0}},
    };
    for (size_t c = 0; c < sizeof cases / sizeof cases[0]; c++) {
        start(cases[c].nodes);
        for (uint32_t n = 0; n < cases[c].nodes; n++) {
            t.nodes[n].drops_to = cases[c].drops_to[n];
            t.nodes[n].blocked_to = cases[c].blocked_to[n];
        }
        for (int round = 0; round < 6; round++) {
            testcluster_run(&t, RECOVER_MS);
            for (uint32_t n = 0; n < cases[c].nodes; n++) {
                if (cases[c].isolated >> n & 1)
                    assert_isolated(n);
                else
                    assert_serves(n, 1);
            }
        }
        heal(cases[c].nodes);
        for (uint32_t n = 0; n < cases[c].nodes; n++) {
            assert_serves(n, 1);
            assert_false(reports(n, "cut"));
        }
    }
}

static void one_node_serves_when_all_links_are_cut(void **state)
{
    start(3);
    for (uint32_t n = 0; n < 3; n++)
        t.nodes[n].cut = true;
    testcluster_run(&t, RECOVER_MS);
    uint32_t winner = serves(&t, 0) ? 0 : serves(&t, 1) ? 1 : 2;
    assert_serves(winner, 1);
    testcluster_run(&t, 20000);
    assert_int_equal(owned(winner), PARTITIONS);
    testcluster_crash(&t, winner);
    assert_true(testcluster_until(&t, has_all, winner == 0 ? 1 : 0, 15000));
}

/* Makes the nodes in the mask lose the kind, as when their workers stay away. */
static void lose_kind(uint32_t mask)
{
    for (uint32_t n = 0; mask >> n != 0; n++) {
        struct kinds *kinds = &t.nodes[n].rt->kinds;
        if (mask >> n & 1)
            kinds_serve(kinds, kinds_named(kinds, troupe_bytes_of("bag")), false);
    }
}

static void nodes_without_a_kind_survive_a_cut(void **state)
{
    static const struct {
        uint32_t nodes, lacking, isolated, drops_to[5];
    } cases[] = {
        {3, 0x1, 0x0, {0x2}},           /* n2 passes the partitions on */
        {4, 0x5, 0x0, {0x2}},           /* n3 does, as n2 takes none */
        {3, 0x5, 0x0, {0x2}},           /* the store does */
        {3, 0x2, 0x1, {0x6}},           /* n1 counts toward the majority */
        {2, 0x1, 0x1, {0x2}},           /* the lowest name loses */
        {3, 0x3, 0x3, {0x4, 0x4, 0x3}}, /* the majority loses */
    };
    static const uint32_t delays_ms[] = {0, 1000, 10000};
    for (size_t i = 0; i < sizeof cases / sizeof cases[0] * 3; i++) {
        size_t c = i / 3;
        start(cases[c].nodes);
        for (uint32_t n = 0; n < cases[c].nodes; n++)
            t.nodes[n].drops_to = cases[c].drops_to[n];
        testcluster_run(&t, delays_ms[i % 3]);
        lose_kind(cases[c].lacking);
        testcluster_run(&t, RECOVER_MS - (i % 3 == 1 ? 1000 : 0));
        for (int round = 0; round < 2; round++) {
            for (uint32_t n = 0; n < cases[c].nodes; n++) {
                if (cases[c].isolated >> n & 1)
                    assert_isolated(n);
                else
                    assert_serves(n, 1);
            }
            testcluster_run(&t, RECOVER_MS);
        }
    }
}

static void a_stopping_node_hands_off_around_a_cut(void **state)
{
    start(3);
    t.nodes[0].drops_to = 1 << 1;
    testcluster_run(&t, RECOVER_MS);
    testcluster_stop(&t, 0);
    testcluster_run(&t, 1000);
    assert_int_equal(owned(1) + owned(2), PARTITIONS);
    assert_serves(1, 1);
}

static void a_stopping_node_that_is_cut_off_ends_its_lease(void **state)
{
    for (uint32_t nodes = 2; nodes <= 3; nodes++) {
        start(nodes);
        t.nodes[0].cut = true;
        testcluster_stop(&t, 0);
        testcluster_run(&t, RECOVER_MS);
        assert_true(is_balanced(&t, nodes - 1));
        assert_serves(1, 1);
    }
}

static void a_flapping_node_stays_isolated_and_can_stop(void **state)
{
    start(3);
    for (int i = 0; i < 10; i++) {
        t.nodes[2].cut = i % 2 == 0;
        testcluster_run(&t, t.nodes[2].cut ? RECOVER_MS : 1500);
        assert_isolated(2);
        assert_serves(0, 1);
    }
    testcluster_stop(&t, 2);
    assert_true(testcluster_until(&t, is_down, 2, 5000));
}

static void unsaved_changes_keep_the_partitions(void **state)
{
    start(2);
    uint32_t bag = bag_of(0, "n1");
    testcluster_lock(&t, "");
    assert_int_equal(give(1, bag, "add", 1).status, TROUPE_OK);
    t.nodes[1].cut = true;
    testcluster_run(&t, 12000);
    assert_int_equal(tokens(1, bag), 2);
    testcluster_lock(&t, NULL);
    assert_true(testcluster_until(&t, has_all, 0, 15000));
    assert_int_equal(tokens(0, bag), 2);
}

static void a_failed_isolation_does_not_delay_the_next_one(void **state)
{
    start(2);
    uint32_t bag = bag_of(0, "n1");
    testcluster_lock(&t, "");
    assert_int_equal(give(1, bag, "add", 1).status, TROUPE_OK);
    t.nodes[1].cut = true;
    testcluster_run(&t, 8500);
    t.nodes[1].cut = false;
    testcluster_lock(&t, NULL);
    testcluster_run(&t, 2000);
    t.nodes[1].cut = true;
    testcluster_run(&t, RECOVER_MS);
    assert_isolated(1);
    assert_int_equal(tokens(0, bag), 2);
}

static void a_paused_or_dead_peer_is_not_a_cut(void **state)
{
    start(2);
    uint64_t generation = stats_of(1).generation;
    for (int i = 0; i < 10; i++) {
        t.nodes[0].paused = i % 2 == 0;
        testcluster_run(&t, t.nodes[0].paused ? 3000 : 300);
    }
    testcluster_crash(&t, 0);
    assert_true(testcluster_until(&t, has_all, 1, 15000));
    assert_int_equal(stats_of(1).generation, generation);
}

static void a_slow_link_is_not_a_cut(void **state)
{
    start(2);
    uint64_t generation = stats_of(1).generation;
    for (uint64_t ms = 90; ms < 1900; ms += 100) {
        t.nodes[0].paused = true; /* shifts its probes against those of n1 */
        testcluster_run(&t, 270);
        t.nodes[0].paused = false;
        t.answer_ns = ms * TESTCLUSTER_MS;
        testcluster_run(&t, 5000);
        assert_int_equal(stats_of(1).generation, generation);
        assert_false(reports(0, "cut") || reports(1, "cut"));
    }
}

static uint32_t relayed_age_ms;

static void note_relayed_age(struct testcluster *tc, uint32_t n)
{
    for (struct runtime_peer_request *r = tc->fx.peers; n == 2 && r != NULL; r = r->next) {
        if (r->rpc.calls_n == 1 && troupe_bytes_equal(r->rpc.calls[0].kind, troupe_bytes_of("bag")))
            relayed_age_ms = r->rpc.age_ms;
    }
}

static void a_request_ages_in_a_paused_relay(void **state)
{
    start(3);
    uint32_t bag = bag_of(0, "n1");
    t.nodes[0].drops_to = 1 << 1;
    testcluster_run(&t, RECOVER_MS);
    t.collected = note_relayed_age;
    t.nodes[2].paused = true;
    send_list(0, bag, 5000);
    testcluster_run(&t, 2000);
    t.nodes[2].paused = false;
    testcluster_run(&t, 20);
    assert_in_range(relayed_age_ms, 1500, 2500);
}

static void messages_keep_their_order_when_the_route_changes(void **state)
{
    char id[16];
    start(3);
    snprintf(id, sizeof id, "%u", bag_of(1, "n0"));
    uint32_t to = bag_of(0, "n1");
    t.nodes[0].drops_to = 1 << 1;
    testcluster_run(&t, RECOVER_MS);
    t.nodes[2].paused = true;
    const uint64_t sent[] = {1001, 1002};
    for (size_t i = 0; i < 2; i++) {
        uint64_t pass[] = {sent[i], to};
        testcluster_call(&t, 0, "bag", id, "pass", troupe_bytes(pass, sizeof pass), 0, 500);
        t.nodes[0].drops_to = 0;
        testcluster_run(&t, 600);
    }
    t.nodes[2].paused = false;
    testcluster_run(&t, 100);
    assert_int_equal(tokens(1, to), 3);
    uint64_t got[3];
    memcpy(got, list(1, to).payload.data, sizeof got);
    for (size_t i = 0; i < 2; i++) /* the high bit marks a passed token */
        assert_int_equal(got[i + 1] & INT64_MAX, sent[i]);
}

static void a_relayed_call_with_a_lost_reply_is_not_repeated(void **state)
{
    char id[16];
    uint64_t token = 1001;
    start(3);
    snprintf(id, sizeof id, "%u", bag_of(0, "n1"));
    t.nodes[0].drops_to = 1 << 1;
    testcluster_run(&t, RECOVER_MS);
    struct rpc_call call = {.kind = troupe_bytes_of("bag"),
                            .id = troupe_bytes_of(id),
                            .method = troupe_bytes_of("put"),
                            .payload = troupe_bytes(&token, sizeof token)};
    t.save_ns = 200 * TESTCLUSTER_MS;
    struct testcluster_peer *p = testcluster_begin(&t, 0, &call, 1, 15000);
    testcluster_run(&t, 100);
    testcluster_crash(&t, 1);
    testcluster_run(&t, 16000);
    assert_int_equal(testcluster_answered(p)->results[0].status, TROUPE_UNKNOWN);
    testcluster_end(p);
}

/* Asks n2, as n0, to relay a call of $peer without a payload. */
static enum troupe_status relay(const char *to, const char *method)
{
    uint8_t inner[128], outer[256];
    struct rpc_call call = {.kind = troupe_bytes_of("$peer"), .method = troupe_bytes_of(method)};
    struct rpc_request rpc = {.timeout_ms = 500, .calls = &call, .calls_n = 1};
    Troupe__Peer__Relay message = TROUPE__PEER__RELAY__INIT;
    message.to = pack_binary(troupe_bytes_of(to));
    message.request = pack_binary(troupe_bytes(inner, rpc_request_encode(&rpc, inner)));
    size_t len = troupe__peer__relay__pack(&message, outer);
    t.as_node = true;
    t.speaker = "n0";
    return testcluster_call(&t, 2, "$peer", "self", "relay", troupe_bytes(outer, len), 0, 500)
        .status;
}

static void a_relay_does_not_lend_its_name(void **state)
{
    static const char *const refused[] = {"take",    "given", "keep",   "vouch",
                                          "promise", "relay", "listen", "newer"};
    start(3);
    assert_int_equal(relay("n1", "probe"), TROUPE_OK);
    assert_int_equal(relay("unknown", "probe"), TROUPE_FAILED_PRECONDITION);
    for (size_t i = 0; i < sizeof refused / sizeof refused[0]; i++)
        assert_int_equal(relay("n1", refused[i]), TROUPE_FAILED_PRECONDITION);
}

static bool is_ready(uint32_t n)
{
    testcluster_wake(&t, n);
    return t.fx.serves;
}

static void start_with_fence(bool fence)
{
    begin_anew();
    for (uint32_t n = 0; n < 3; n++)
        t.nodes[n].outage_fence = fence;
    start_calm(3);
    testcluster_run(&t, 3000);
}

static void a_node_without_the_store_sends_its_watchers_away(void **state)
{
    for (uint32_t i = 0; i < 8; i++) {
        char id[16], topic[32];
        bool is_unreachable = i & 1;
        start_with_fence(i & 2);
        board_on(2, i & 4 ? "n0" : "n1", id);
        snprintf(topic, sizeof topic, "board:%s", id);
        struct watcher w = watcher_of(topic);
        assert_int_equal(tell_board(1, id, "put_safe", "a").status, TROUPE_OK);
        assert_sees(&w, 0, "![a]");
        testcluster_run(&t, 3000);
        watch_begin(&w, 0, 25000);
        t.nodes[0].store_cut = true;
        t.nodes[1].blocked_to = t.nodes[2].blocked_to = is_unreachable ? 0x1 : 0;
        testcluster_run(&t, 12000);
        assert_true(watch_read(&w));
        assert_int_equal(w.status, TROUPE_UNAVAILABLE);
        assert_non_null(strstr(w.message, "cut off from the store"));
        assert_true(!is_ready(0) && is_ready(1) && is_ready(2));

        t.nodes[0].cut = true; /* losing gossip as well does not make it ready */
        testcluster_run(&t, 10000);
        watch_begin(&w, 0, 25000);
        testcluster_run(&t, 10);
        assert_true(watch_read(&w));
        assert_int_equal(w.status, TROUPE_UNAVAILABLE);
        assert_false(is_ready(0));

        t.nodes[0].cut = t.nodes[0].store_cut = false;
        heal(3);
        assert_true(is_ready(0));
        put(1, id, "b");
        w = watcher_of(topic);
        assert_sees(&w, 0, "![ab]");
    }
}

static void an_outage_of_all_nodes_keeps_them_ready(void **state)
{
    for (uint32_t i = 0; i < 8; i++) {
        char id[16], topic[32];
        bool crashes = i & 1;
        start_with_fence(i & 2);
        board_on(0, "n1", id);
        snprintf(topic, sizeof topic, "board:%s", id);
        struct watcher w = watcher_of(topic);
        put(1, id, "a");
        assert_sees(&w, 0, "![a]");
        t.nodes[0].store_cut = true; /* the others' leases may end later than its own */
        testcluster_run(&t, i & 4 ? 3000 : 0);
        t.nodes[0].store_cut = false;
        t.store_down = true;
        if (crashes)
            testcluster_crash(&t, 2);
        for (uint32_t second = 0; second < 50; second++) {
            t.store_down = second < 30;
            assert_false(watch_until(&w, 0, "", 1000));
            assert_int_equal(w.status, TROUPE_OK);
            assert_true(is_ready(0) && is_ready(1));
        }
        w.seen[0] = '\0'; /* the outage may have caused a gap */
        put(1, id, "b");
        assert_sees(&w, 0, "b");
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        SCENARIO(calls_are_relayed),
        SCENARIO(watches_and_messages_are_relayed),
        SCENARIO(a_cut_interrupts_a_handoff),
        SCENARIO(a_dead_relay_is_replaced),
        SCENARIO(one_side_of_a_split_takes_over),
        SCENARIO(one_node_serves_when_all_links_are_cut),
        SCENARIO(nodes_without_a_kind_survive_a_cut),
        SCENARIO(a_stopping_node_hands_off_around_a_cut),
        SCENARIO(a_stopping_node_that_is_cut_off_ends_its_lease),
        SCENARIO(a_flapping_node_stays_isolated_and_can_stop),
        SCENARIO(unsaved_changes_keep_the_partitions),
        SCENARIO(a_failed_isolation_does_not_delay_the_next_one),
        SCENARIO(a_paused_or_dead_peer_is_not_a_cut),
        SCENARIO(a_slow_link_is_not_a_cut),
        SCENARIO(a_request_ages_in_a_paused_relay),
        SCENARIO(messages_keep_their_order_when_the_route_changes),
        SCENARIO(a_relayed_call_with_a_lost_reply_is_not_repeated),
        SCENARIO(a_relay_does_not_lend_its_name),
        SCENARIO(a_node_without_the_store_sends_its_watchers_away),
        SCENARIO(an_outage_of_all_nodes_keeps_them_ready),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
