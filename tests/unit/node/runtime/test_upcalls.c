/* What a part finds out reaches the parts above it: upcalls.c has a line for each such thing, and a
 * line that is missing would only be felt much later, when something else notices. The node is n1;
 * n2 is handing one partition over to it. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "node/runtime/runtime_impl.h"

enum { PARTITION_ID = 9, GENERATION = 1 /* of both nodes */ };

static struct runtime *rt;
static uint32_t n2, n3;

static const struct ownership_entry *entry(void)
{
    return &rt->ownership.entries[PARTITION_ID];
}

static int open_scenario(void **state)
{
    char errmsg[STORE_ERRMSG_BYTES];
    const struct runtime_config config = {.name = "n1",
                                          .cluster = "test",
                                          .address = "n1:client",
                                          .gossip_address = "n1:gossip",
                                          .peer_address = "n1:peer",
                                          .partitions = 256};
    (void)state;
    if (runtime_open(&rt, &config, errmsg) != 0)
        return -1;
    effects_set_time(&rt->fx, (struct runtime_time){1000 * NS_PER_S, 1000000});
    rt->self.phase = RUNTIME_SERVING;
    rt->self.generation = GENERATION;
    rt->self.timeline_known = true;
    n2 = nodes_take(&rt->members, troupe_bytes_of("n2"));
    n3 = nodes_take(&rt->members, troupe_bytes_of("n3"));
    members_node(&rt->members, n2)->row_active = true;
    members_node(&rt->members, n2)->row_generation = GENERATION;
    return members_begin(&rt->members);
}

static int close_scenario(void **state)
{
    (void)state;
    runtime_close(rt);
    return 0;
}

/* The first part of a batch, or all of it. */
static void take(bool whole)
{
    Troupe__Peer__Transfer transfer = TROUPE__PEER__TRANSFER__INIT;
    Troupe__Peer__Partition partition = TROUPE__PEER__PARTITION__INIT, *partitions = &partition;
    Troupe__Peer__Take take = TROUPE__PEER__TAKE__INIT;
    transfer.from = (ProtobufCBinaryData){.data = (uint8_t *)(uintptr_t) "n2", .len = 2};
    transfer.from_generation = transfer.to_generation = GENERATION;
    transfer.number = 1;
    partition.pid = PARTITION_ID;
    partition.epoch = 3;
    take.transfer = &transfer;
    take.partitions = &partitions;
    take.n_partitions = 1;
    take.parts = whole;
    assert_int_equal(incoming_take(&rt->handoffs, &take).status, TROUPE_OK);
    assert_true(entry()->coming);
}

static void a_batch_ends_with_its_giver(void **state)
{
    (void)state;
    take(false);
    UPCALL(&rt->upcalls, member_gone, n3);
    assert_true(entry()->coming);
    UPCALL(&rt->upcalls, member_gone, n2);
    assert_false(entry()->coming);
}

static void a_batch_ends_with_the_run_that_gives_it(void **state)
{
    (void)state;
    take(false);
    UPCALL(&rt->upcalls, run_gone, n2, GENERATION);
    assert_true(entry()->coming);
    UPCALL(&rt->upcalls, run_gone, n2, GENERATION + 1);
    assert_false(entry()->coming);
}

static void a_batch_ends_when_somebody_else_has_the_partition(void **state)
{
    (void)state;
    take(false);
    UPCALL(&rt->upcalls, owner_heard, PARTITION_ID, n2);
    assert_true(entry()->coming);
    UPCALL(&rt->upcalls, owner_heard, PARTITION_ID, n3);
    assert_false(entry()->coming);
}

static void a_claim_in_doubt_puts_what_has_come_in_doubt(void **state)
{
    (void)state;
    take(true);
    UPCALL(&rt->upcalls, member_gone, n2);
    assert_int_equal(entry()->orphan, ORPHAN_SURE);
    UPCALL(&rt->upcalls, claim_unsure);
    assert_int_equal(entry()->orphan, ORPHAN_UNSURE);
}

static void a_confirmed_partition_runs_again(void **state)
{
    (void)state;
    ownership_take(&rt->ownership, PARTITION_ID, 3);
    ownership_freeze(&rt->ownership, PARTITION_ID);
    UPCALL(&rt->upcalls, confirmed, PARTITION_ID);
    assert_true(ownership_is_owned(&rt->ownership, PARTITION_ID));
}

static void a_node_serves_again_when_its_lease_stands_too(void **state)
{
    struct runtime_time now = rt->fx.now;
    (void)state;
    rt->self.phase = RUNTIME_SUSPENDED;
    UPCALL(&rt->upcalls, rechecked);
    assert_int_equal(rt->self.phase, RUNTIME_SUSPENDED);
    lease_ask(&rt->lease, now.mono_ns, now.wall_ms);
    lease_grant(&rt->lease, now.mono_ns, now.wall_ms);
    UPCALL(&rt->upcalls, rechecked);
    assert_int_equal(rt->self.phase, RUNTIME_SERVING);
}

/* The map of the new server counts after a renewal there. */
static void a_failover_ends_a_look_at_the_map(void **state)
{
    (void)state;
    UPCALL(&rt->upcalls, failed_over);
    assert_int_equal(rt->self.phase, RUNTIME_SUSPENDED);
    ownership_part_recheck(&rt->ownership_part);
    UPCALL(&rt->upcalls, failed_over);
    assert_false(ownership_part_is_rechecking(&rt->ownership_part));
}

#define SCENARIO(name) cmocka_unit_test_setup_teardown(name, open_scenario, close_scenario)

int main(void)
{
    const struct CMUnitTest tests[] = {
        SCENARIO(a_batch_ends_with_its_giver),
        SCENARIO(a_batch_ends_with_the_run_that_gives_it),
        SCENARIO(a_batch_ends_when_somebody_else_has_the_partition),
        SCENARIO(a_claim_in_doubt_puts_what_has_come_in_doubt),
        SCENARIO(a_confirmed_partition_runs_again),
        SCENARIO(a_node_serves_again_when_its_lease_stands_too),
        SCENARIO(a_failover_ends_a_look_at_the_map),
    };
    return cmocka_run_group_tests_name("upcalls", tests, NULL, NULL);
}
