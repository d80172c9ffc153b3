/* Nodes become members of each other, build the same ring, and leave it. The store's rows and the
 * network between the nodes are the test's. */
#include "tests/unit/node/node_parts.h"

enum { NODES = 2, STEP_MS = 10 };

static struct node_parts nodes[NODES];

/* What a renewal brings: the row of the other node's run, and that there is one other. */
static void list(struct node_parts *ps, const char *name, uint64_t generation, uint32_t weight)
{
    char addr[32], gossip[32], about[64];
    uint32_t at = nodes_take(&ps->members, troupe_bytes_of(name));
    struct node_info *n = members_node(&ps->members, at);
    assert_non_null(n);
    snprintf(addr, sizeof addr, "%s:client", name);
    snprintf(gossip, sizeof gossip, "%s:gossip", name);
    snprintf(about, sizeof about, " peer=%s:peer weight=%u zone=", name, weight);
    const struct store_node row = {
        .name = name, .generation = generation, .addr = addr, .gossip = gossip, .proof = about};
    bool other = n->row_generation != generation;
    n->row_active = true;
    n->row_generation = generation;
    members_note_row(&ps->members, at, &row, other);
    members_told_others(&ps->members, 1);
    members_contact_listed(&ps->members);
}

/* … and when it has left: the row of the node is not active any more. */
static void strike(struct node_parts *ps, const char *name)
{
    uint32_t at = nodes_find(&ps->members.nodes, troupe_bytes_of(name));
    struct node_info *n = members_node(&ps->members, at);
    n->row_active = false;
    n->gone_generation = n->row_generation;
    members_outdate_ring(&ps->members);
    members_note_gone(&ps->members, at);
    members_build_ring(&ps->members);
}

static void deliver(struct node_parts *from)
{
    for (struct runtime_frame *f = frames_take(&from->fx), *next; f != NULL; f = next) {
        next = f->next;
        for (size_t i = 0; i < NODES && !f->redial; i++) {
            if (nodes[i].self.arena != NULL &&
                strcmp(nodes[i].self.config.gossip_address, f->address) == 0)
                members_frame(&nodes[i].members, troupe_bytes(f->bytes, f->len));
        }
        free(f);
    }
}

/* renews: whether n1's lease is renewed meanwhile; that of n2 always is. */
static void run(uint64_t ms, bool renews)
{
    for (uint64_t at = 0; at < ms; at += STEP_MS) {
        for (size_t i = 0; i < NODES; i++) {
            struct node_parts *ps = &nodes[i];
            if (ps->self.arena == NULL)
                continue;
            node_parts_pass(ps, STEP_MS);
            if (i > 0 || renews)
                node_parts_renew(ps, 1);
            members_tick(&ps->members, 0);
            members_build_ring(&ps->members);
            deliver(ps);
        }
    }
}

static void start(size_t i, const char *name)
{
    struct node_parts *ps = &nodes[i];
    node_parts_open(ps, name, true, NULL);
    ps->self.generation = 1;
    node_parts_renew(ps, 1);
    assert_int_equal(members_begin(&ps->members), 0);
    ps->members.map_known = true;
}

static int close_all(void **state)
{
    (void)state;
    for (size_t i = 0; i < NODES; i++) {
        if (nodes[i].self.arena != NULL)
            node_parts_close(&nodes[i]);
    }
    memset(nodes, 0, sizeof nodes);
    return 0;
}

static void start_both(void)
{
    start(0, "n1");
    start(1, "n2");
    list(&nodes[0], "n2", 1, 1);
    list(&nodes[1], "n1", 1, 1);
    run(1000, true);
}

static const struct node_info *seen(const struct node_parts *by, const char *name)
{
    return members_node(&by->members, nodes_find(&by->members.nodes, troupe_bytes_of(name)));
}

static void a_node_joins_by_the_rows_of_the_store(void **state)
{
    (void)state;
    start_both();
    assert_int_equal(seen(&nodes[0], "n2")->state, GOSSIP_ACTIVE);
    assert_int_equal(seen(&nodes[1], "n1")->state, GOSSIP_ACTIVE);
    assert_string_equal(seen(&nodes[0], "n2")->peer, "n2:peer");
    assert_true(nodes[0].members.joined && nodes[1].members.joined);
    assert_int_equal(members_live(&nodes[0].members), 2);
    assert_true(members_has_heir(&nodes[0].members));
    assert_int_equal(members_hash(&nodes[0].members), members_hash(&nodes[1].members));
}

static void a_node_takes_partitions_only_after_reading_the_owners(void **state)
{
    (void)state;
    start(0, "n1");
    start(1, "n2");
    nodes[1].members.map_known = false;
    list(&nodes[0], "n2", 1, 1);
    list(&nodes[1], "n1", 1, 1);
    run(3000, true);
    assert_int_equal(seen(&nodes[0], "n2")->state, GOSSIP_JOINING);
    nodes[1].members.map_failed = true;
    run(1000, true);
    assert_int_equal(members_share(&nodes[0].members), TEST_PARTITIONS);
    nodes[1].members.map_known = true;
    run(1000, true);
    assert_int_equal(seen(&nodes[0], "n2")->state, GOSSIP_ACTIVE);
}

static void members_build_the_same_ring(void **state)
{
    (void)state;
    const struct members *a = &nodes[0].members, *b = &nodes[1].members;
    uint32_t mine = 0;
    start_both();
    assert_true(members_ring_is_settled(a) && members_ring_is_settled(b));
    assert_int_equal(members_ring_hash(a), members_ring_hash(b));
    for (uint32_t partition_id = 0; partition_id < TEST_PARTITIONS; partition_id++) {
        uint32_t owner = members_owner(a, partition_id);
        assert_true(owner != NODE_NONE);
        assert_int_equal(members_is_mine(a, partition_id), owner == a->me);
        assert_int_not_equal(members_is_mine(a, partition_id), members_is_mine(b, partition_id));
        mine += members_is_mine(a, partition_id);
    }
    assert_true(mine > 0 && mine < TEST_PARTITIONS);
    assert_int_equal(members_share(a), mine);
}

static void a_listed_node_that_is_silent_holds_nobody_up_for_long(void **state)
{
    (void)state;
    start(0, "n1");
    list(&nodes[0], "n9", 1, 1);
    run(1900, true);
    assert_false(nodes[0].members.joined);
    run(200, true);
    assert_true(nodes[0].members.joined);
    assert_int_equal(members_share(&nodes[0].members), TEST_PARTITIONS);
}

static void a_node_without_lease_is_out_of_the_ring_until_it_has_one(void **state)
{
    (void)state;
    const struct members *b = &nodes[1].members;
    start_both();
    run(4000, false); /* the lease stands for 4.5 s */
    assert_true(members_share(b) < TEST_PARTITIONS);
    run(3000, false);
    assert_int_equal(seen(&nodes[1], "n1")->state, GOSSIP_DRAINING);
    assert_true(seen(&nodes[1], "n1")->without_lease);
    assert_true(node_parts_logged(&nodes[1], "a node has no lease"));
    assert_false(node_parts_logged(&nodes[1], "a node is draining"));
    assert_int_equal(members_share(b), TEST_PARTITIONS);
    run(1000, true);
    assert_int_equal(seen(&nodes[1], "n1")->state, GOSSIP_ACTIVE);
    assert_false(seen(&nodes[1], "n1")->without_lease);
    assert_true(members_share(b) < TEST_PARTITIONS);
}

static void a_node_that_lacks_a_kind_is_out_of_the_ring_until_it_has_it(void **state)
{
    (void)state;
    const struct members *b = &nodes[1].members;
    start_both();
    struct store_node holder = {.name = "holder", .generation = 1, .kinds = "1;ghost:0"};
    kinds_renewed(&nodes[0].kinds,
                  &(struct store_renew){.kinds_open = "ghost:0", .others = &holder, .others_n = 1});
    run(1000, true);
    assert_int_equal(seen(&nodes[1], "n1")->state, GOSSIP_DRAINING);
    assert_int_equal(members_share(b), TEST_PARTITIONS);
    kinds_renewed(&nodes[0].kinds, &(struct store_renew){.kinds_open = ""}); /* it is forgotten */
    run(1000, true);
    assert_int_equal(seen(&nodes[1], "n1")->state, GOSSIP_ACTIVE);
    assert_true(members_share(b) < TEST_PARTITIONS);
}

static void a_node_that_is_back_with_another_weight_changes_the_ring(void **state)
{
    (void)state;
    struct node_parts *n2 = &nodes[1];
    start_both();
    uint32_t before = members_share(&nodes[0].members);
    node_parts_close(n2);
    node_parts_open(n2, "n2", true, NULL);
    n2->self.config.weight = members_node(&n2->members, n2->members.me)->weight = 3;
    n2->self.generation = 2;
    node_parts_renew(n2, 1);
    assert_int_equal(members_begin(&n2->members), 0);
    list(n2, "n1", 1, 1);
    list(&nodes[0], "n2", 2, 3);
    run(2000, true);
    assert_true(members_share(&nodes[0].members) < before);
    assert_int_equal(members_ring_hash(&nodes[0].members), members_ring_hash(&n2->members));
}

static void a_node_that_leaves_is_gone_for_the_others(void **state)
{
    (void)state;
    start_both();
    uint32_t before = nodes[1].heard.member_gone;
    members_leave(&nodes[0].members);
    run(600, true);
    assert_int_equal(seen(&nodes[1], "n1")->state, GOSSIP_ACTIVE); /* the store does not say so */
    strike(&nodes[1], "n1");
    assert_true(members_is_quiet(&nodes[0].members));
    assert_int_equal(seen(&nodes[1], "n1")->state, GOSSIP_LEFT);
    assert_int_equal(nodes[1].heard.member_gone, before + 1);
    assert_int_equal(nodes[1].heard.node,
                     nodes_find(&nodes[1].members.nodes, troupe_bytes_of("n1")));
    assert_int_equal(members_share(&nodes[1].members), TEST_PARTITIONS);
    assert_false(members_has_heir(&nodes[1].members));
}

static void gossip_of_another_cluster_is_told_to_people(void **state)
{
    (void)state;
    start(0, "n1");
    node_parts_open(&nodes[1], "n2", true, NULL);
    nodes[1].self.generation = 1;
    snprintf(nodes[1].self.cluster_uid, sizeof nodes[1].self.cluster_uid, "ffff");
    assert_int_equal(members_begin(&nodes[1].members), 0);
    list(&nodes[1], "n1", 1, 1);
    run(61000, true);
    assert_null(seen(&nodes[0], "n2"));
    assert_true(node_parts_logged(&nodes[0], "received gossip from another cluster"));
}

static void without_addresses_a_node_is_a_cluster_by_itself(void **state)
{
    (void)state;
    struct members *m = &nodes[0].members;
    node_parts_open(&nodes[0], "n1", false, NULL);
    assert_int_equal(members_begin(m), 0);
    assert_false(members_is_on(m));
    assert_int_equal(members_share(m), TEST_PARTITIONS);
    assert_int_equal(members_live(m), 1);
    assert_true(members_ring_is_settled(m));
    assert_int_equal(members_next_ns(m), UINT64_MAX);
    members_contact(m, "n2:gossip");
    assert_null(frames_take(&nodes[0].fx));
}

static void a_place_in_the_table_is_used_again_when_nothing_refers_to_it(void **state)
{
    (void)state;
    struct node_parts *ps = &nodes[0];
    char name[16];
    node_parts_open(ps, "n1", true, NULL);
    for (uint32_t i = 1; i < ps->members.nodes.max; i++) {
        snprintf(name, sizeof name, "m%u", i);
        assert_int_equal(nodes_take(&ps->members, troupe_bytes_of(name)), i);
        members_node(&ps->members, i)->row_active = true;
    }
    assert_int_equal(nodes_take(&ps->members, troupe_bytes_of("new")), NODE_NONE);
    ownership_learn(&ps->ownership, 5, 1, 2); /* m2 owns a partition */
    members_node(&ps->members, 2)->row_active = false;
    assert_int_equal(nodes_take(&ps->members, troupe_bytes_of("new")), NODE_NONE);
    members_node(&ps->members, 3)->row_active = false;
    assert_int_equal(nodes_take(&ps->members, troupe_bytes_of("new")), 3);
    assert_int_equal(nodes_find(&ps->members.nodes, troupe_bytes_of("m3")), NODE_NONE);
    assert_int_equal(nodes_find(&ps->members.nodes, troupe_bytes_of("m2")), 2);
}

#define SCENARIO(name) cmocka_unit_test_teardown(name, close_all)

int main(void)
{
    const struct CMUnitTest tests[] = {
        SCENARIO(a_node_joins_by_the_rows_of_the_store),
        SCENARIO(a_node_takes_partitions_only_after_reading_the_owners),
        SCENARIO(members_build_the_same_ring),
        SCENARIO(a_listed_node_that_is_silent_holds_nobody_up_for_long),
        SCENARIO(a_node_without_lease_is_out_of_the_ring_until_it_has_one),
        SCENARIO(a_node_that_lacks_a_kind_is_out_of_the_ring_until_it_has_it),
        SCENARIO(a_node_that_is_back_with_another_weight_changes_the_ring),
        SCENARIO(a_node_that_leaves_is_gone_for_the_others),
        SCENARIO(gossip_of_another_cluster_is_told_to_people),
        SCENARIO(without_addresses_a_node_is_a_cluster_by_itself),
        SCENARIO(a_place_in_the_table_is_used_again_when_nothing_refers_to_it),
    };
    return cmocka_run_group_tests_name("members", tests, NULL, NULL);
}
