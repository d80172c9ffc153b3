/* Clusters that are large enough for renewals to omit rows, and for links to take turns. */
#include "node/ownership/ownership_impl.h"
#include "node/runtime/runtime_impl.h"
#include "tests/sim/fixtures/scenarios.h"

enum { NODES = TESTCLUSTER_NODES_MAX, BAGS = 64 };

static struct {
    uint32_t claims, maps, whole_rosters, renewals, watched;
    uint32_t maps_fail; /* bits of nodes */
} seen;

static void count(struct testcluster *tc, uint32_t n, const struct store_request *r,
                  struct testcluster_fate *fate)
{
    seen.claims += r->op == STORE_CLAIM;
    seen.maps += r->op == STORE_OWNERS;
    if (r->op == STORE_OWNERS && (seen.maps_fail >> n & 1) != 0)
        *fate = (struct testcluster_fate){.lost = true, .error = TROUPE_EUNAVAILABLE};
    if (r->op != STORE_RENEW)
        return;
    seen.renewals++;
    seen.whole_rosters += r->u.renew.known == 0;
    seen.watched += (uint32_t)r->u.renew.watched_n;
}

static void one_neighbor(struct testcluster *tc, uint32_t n, struct runtime_config *config)
{
    config->neighbors = 1;
}

static void start(uint32_t nodes)
{
    begin_anew();
    start_calm(nodes);
    testcluster_run(&t, 6000);
    memset(&seen, 0, sizeof seen);
    t.on_store = count;
}

static const struct node_info *view_of(uint32_t n, uint32_t other)
{
    const struct members *m = &t.nodes[n].rt->members;
    return members_node(m, nodes_find(&m->nodes, troupe_bytes_of(t.nodes[other].name)));
}

static bool all_are_owned(struct testcluster *tc, uint32_t n)
{
    uint32_t all = 0;
    for (uint32_t i = 0; i < NODES; i++)
        all += is_down(tc, i) ? 0 : owned(i);
    return all == PARTITIONS;
}

static void an_idle_node_watches_three_rows_and_probes_four_links(void **state)
{
    start(NODES);
    uint64_t requests = t.forwarded;
    testcluster_run(&t, 20000);
    assert_in_range(seen.renewals, 19 * NODES, 21 * NODES);
    assert_int_equal(seen.watched, 3 * seen.renewals);
    assert_int_equal(seen.whole_rosters + seen.claims + seen.maps, 0);
    assert_in_range(t.forwarded - requests, 79 * NODES, 81 * NODES);
    for (uint32_t other = 1; other < NODES; other++) {
        const struct node_info *n = view_of(0, other);
        assert_true(n->row_active);
        assert_int_equal(failover_seen_for_ns(&t.nodes[0].rt->ownership_part, n->row_since_ns), 0);
        assert_true(t.now.mono_ns - n->link.asked_ns <= 2000 * TESTCLUSTER_MS);
    }
}

static void a_takeover_follows_the_end_of_the_lease(void **state)
{
    for (uint32_t victim = 0; victim < NODES; victim++) {
        start(NODES);
        testcluster_run(&t, 125 * victim);
        testcluster_crash(&t, victim);
        assert_false(testcluster_until(&t, all_are_owned, 0, 3900));
        assert_true(testcluster_until(&t, all_are_owned, 0, 2500));
        assert_int_equal(seen.whole_rosters, 0);
    }
}

/* The victims still answer gossip and probes, so only their overdue rows give them away. */
static void a_node_without_neighbors_is_evicted(void **state)
{
    begin_anew();
    t.tune = one_neighbor;
    start_calm(NODES);
    testcluster_run(&t, 6000);
    for (uint32_t n = 1; n < NODES; n++)
        t.nodes[n].store_cut = true;
    assert_true(testcluster_until(&t, has_all, 0, 9000));
}

static void a_failover_that_loses_a_join_is_noticed(void **state)
{
    start(NODES - 1);
    assert_true(store_memory_keep(t.store));
    start_node(NODES - 1);
    assert_true(testcluster_until(&t, is_balanced, NODES, 10000));
    testcluster_crash(&t, NODES - 1);
    store_memory_fail_over(t.store);
    testcluster_run(&t, 1100);
    for (uint32_t n = 0; n < NODES - 1; n++)
        assert_false(view_of(n, NODES - 1)->row_active);
    assert_true(testcluster_until(&t, is_balanced, NODES - 1, 10000));
}

static void a_dead_member_with_a_lease_causes_few_claims(void **state)
{
    for (uint32_t n = 0; n < NODES; n++)
        t.nodes[n].lease_ttl_ms = 200000;
    start_calm(NODES);
    testcluster_run(&t, 6000);
    memset(&seen, 0, sizeof seen);
    t.on_store = count;
    testcluster_crash(&t, 1);
    testcluster_run(&t, 50000);
    assert_int_equal(view_of(0, 1)->state, GOSSIP_DEAD);
    assert_int_equal(seen.claims, 0);
    testcluster_run(&t, 50000);
    assert_in_range(seen.claims, 1, NODES - 1);
    assert_int_equal(seen.maps, 0);
}

/* The survivors believe that n1 owns partitions which it has handed to a run that is now gone. */
static void the_end_of_a_run_makes_the_sweep_ask_again(void **state)
{
    start(3);
    struct runtime *rt = t.nodes[0].rt;
    uint32_t wrong = nodes_find(&rt->members.nodes, troupe_bytes_of("n1"));
    uint32_t victim = nodes_find(&rt->members.nodes, troupe_bytes_of("n2"));
    for (uint32_t partition_id = 0; partition_id < PARTITIONS; partition_id++) {
        if (!ownership_is_held(&rt->ownership, partition_id) &&
            rt->ownership.entries[partition_id].node == victim)
            rt->ownership.entries[partition_id].node = wrong;
    }
    testcluster_crash(&t, 2);
    assert_true(testcluster_until(&t, all_are_owned, 0, 12000));
}

static void a_node_that_cannot_read_the_owners_blocks_no_takeover(void **state)
{
    start(2);
    give_all(0, BAGS, "put", 0);
    seen.maps_fail = 1 << 2;
    testcluster_start(&t, 2);
    testcluster_run(&t, 3000);
    testcluster_crash(&t, 1);
    assert_true(testcluster_until(&t, has_all, 0, 7000));
    seen.maps_fail = 0;
    assert_true(testcluster_until(&t, is_balanced, 2, 10000));
    assert_tokens(2, BAGS, 1);
}

/* `troupe evict` recognizes a live node by its renewals. */
static void an_operator_sees_the_renewals_of_any_node(void **state)
{
    start(NODES);
    for (uint32_t n = 1; n < NODES; n++) {
        const uint8_t request[] = {0x0A, 2, 'n', (uint8_t)('0' + n)};
        testcluster_call(&t, 0, "$node", "self", "evict", troupe_bytes(request, sizeof request), 0,
                         1000);
        uint64_t seq = view_of(0, n)->row_seq;
        testcluster_run(&t, 2100);
        assert_true(view_of(0, n)->row_seq > seq);
    }
}

static bool was_just_probed(struct testcluster *tc, uint32_t n)
{
    return tc->now.mono_ns - view_of(0, n)->link.asked_ns < 10 * TESTCLUSTER_MS;
}

static void a_request_brings_forward_the_probe_of_its_link(void **state)
{
    start(NODES);
    uint32_t bag = bag_of(0, "n1");
    testcluster_run(&t, 100);
    assert_true(testcluster_until(&t, was_just_probed, 1, 2000));
    t.nodes[0].drops_to = 1 << 1;
    send_list(0, bag, 5000);
    testcluster_run(&t, 1600);
    assert_int_not_equal(view_of(0, 1)->link.via, NODE_NONE);
}

static void a_minority_finds_all_its_cut_links(void **state)
{
    start(NODES);
    give_all(0, BAGS, "put", 0);
    for (uint32_t n = 0; n < NODES; n++)
        t.nodes[n].blocked_to = n < 3 ? 0xF8 : 0x07;
    testcluster_run(&t, 4500);
    assert_int_equal(owned(0) + owned(1) + owned(2), 0);
    assert_true(all_are_owned(&t, 0));
    assert_tokens(3, BAGS, 1);
}

/* Without a notice from the store, only the digest reveals the failover. */
static void a_wrong_digest_does_not_end_other_runs(void **state)
{
    start(3);
    assert_true(store_memory_keep(t.store));
    start_node(3);
    testcluster_run(&t, 1100);
    testcluster_crash(&t, 3);
    for (uint32_t n = 0; n < 3; n++)
        t.nodes[n].unaware = true;
    store_memory_fail_over(t.store);
    for (uint32_t ms = 0; ms < 2000; ms++) {
        testcluster_run(&t, 1);
        assert_true(view_of(0, 1)->row_active);
    }
    assert_false(view_of(0, 3)->row_active);
}

static bool is_renewing(struct testcluster *tc, uint32_t n)
{
    return tc->nodes[n].rt->ownership_part.renew.out;
}

static void a_void_renewal_is_followed_by_a_whole_roster(void **state)
{
    start(3);
    assert_true(testcluster_until(&t, is_renewing, 0, 1100));
    t.nodes[0].wall_offset_ms += 60000;
    testcluster_run(&t, 2000);
    assert_int_equal(seen.whole_rosters, 1);
}

static void an_overdue_row_is_watched_until_it_renews(void **state)
{
    uint64_t seqs[NODES];
    start(NODES);
    t.nodes[0].store_cut = true;
    testcluster_run(&t, 2400);
    for (uint32_t n = 1; n < NODES; n++) {
        assert_true(view_of(n, 0)->row_overdue);
        seqs[n] = view_of(n, 0)->row_seq;
    }
    t.nodes[0].store_cut = false;
    testcluster_run(&t, 2100);
    for (uint32_t n = 1; n < NODES; n++)
        assert_true(view_of(n, 0)->row_seq > seqs[n]);
}

static void assert_next_renewal_voids_confirmations(uint32_t n)
{
    const struct ownership_part *st = &t.nodes[n].rt->ownership_part;
    uint64_t doubted_ns = st->doubted_ns;
    t.nodes[n].store_cut = false;
    testcluster_run(&t, 1100);
    assert_true(st->doubted_ns > doubted_ns);
}

/* The row stays active, so the store counts no join. */
static void a_restart_voids_confirmations(void **state)
{
    start(3);
    t.nodes[0].store_cut = true;
    testcluster_crash(&t, 2);
    t.nodes[2].believes = STORE_FATE_BURIED;
    t.nodes[2].believes_own = true;
    testcluster_start(&t, 2);
    assert_true(testcluster_until(&t, is_registered, 2, 2000));
    assert_next_renewal_voids_confirmations(0);
}

static void a_run_between_two_renewals_voids_confirmations(void **state)
{
    start(3);
    t.nodes[0].store_cut = true;
    testcluster_start(&t, 3);
    assert_true(testcluster_until(&t, is_registered, 3, 500));
    testcluster_stop(&t, 3);
    assert_true(testcluster_until(&t, is_down, 3, 2000));
    assert_next_renewal_voids_confirmations(0);
}

static void an_answer_from_before_the_end_of_a_run_confirms_nothing(void **state)
{
    start(2);
    struct ownership_part *st = &t.nodes[0].rt->ownership_part;
    review__doubt_owners(st);
    review__confirm(st, 0, st->doubted_ns - 1);
    review__confirm(st, 1, st->doubted_ns + 1);
    assert_int_equal(st->confirmed[0], 1 << 1);
}

static bool is_claiming(struct testcluster *tc, uint32_t n)
{
    return tc->nodes[n].rt->ownership_part.claim.out;
}

static void a_missed_claim_learns_the_owner_without_the_map(void **state)
{
    start(3);
    struct runtime *rt = t.nodes[0].rt;
    uint32_t owner = nodes_find(&rt->members.nodes, troupe_bytes_of("n1")), partition_id = 0;
    while (ownership_is_held(&rt->ownership, partition_id) ||
           rt->ownership.entries[partition_id].node != owner)
        partition_id++;
    t.nodes[0].cut = true;
    rt->ownership.entries[partition_id].node = NODE_NONE;
    ownership_want(&rt->ownership, partition_id);
    assert_true(testcluster_until(&t, is_claiming, 0, 1000));
    testcluster_run(&t, 10);
    assert_int_equal(rt->ownership.entries[partition_id].node, owner);
    assert_int_equal(seen.maps, 0);
}

static void a_failing_link_brings_forward_the_other_probes(void **state)
{
    start(NODES);
    t.nodes[0].blocked_to = 0xFE;
    testcluster_run(&t, 1000);
    for (uint32_t n = 1; n < NODES; n++)
        assert_int_not_equal(view_of(0, n)->link.direct_silent_ns, 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        SCENARIO(an_idle_node_watches_three_rows_and_probes_four_links),
        SCENARIO(a_takeover_follows_the_end_of_the_lease),
        SCENARIO(a_node_without_neighbors_is_evicted),
        SCENARIO(a_failover_that_loses_a_join_is_noticed),
        SCENARIO(a_dead_member_with_a_lease_causes_few_claims),
        SCENARIO(the_end_of_a_run_makes_the_sweep_ask_again),
        SCENARIO(a_node_that_cannot_read_the_owners_blocks_no_takeover),
        SCENARIO(an_operator_sees_the_renewals_of_any_node),
        SCENARIO(a_request_brings_forward_the_probe_of_its_link),
        SCENARIO(a_minority_finds_all_its_cut_links),
        SCENARIO(a_wrong_digest_does_not_end_other_runs),
        SCENARIO(a_void_renewal_is_followed_by_a_whole_roster),
        SCENARIO(an_overdue_row_is_watched_until_it_renews),
        SCENARIO(a_restart_voids_confirmations),
        SCENARIO(a_run_between_two_renewals_voids_confirmations),
        SCENARIO(an_answer_from_before_the_end_of_a_run_confirms_nothing),
        SCENARIO(a_missed_claim_learns_the_owner_without_the_map),
        SCENARIO(a_failing_link_brings_forward_the_other_probes),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
