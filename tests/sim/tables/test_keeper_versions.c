/* Scenarios of version numbers (test_versions.c) at a change of the keeper: its row is a change,
 * and skips what the partition has lost. */
#define SCENARIOS_KINDS &leaf_kind, &bag_kind
#include "tests/sim/fixtures/keeper_scenarios.h"

static uint64_t moved_as; /* the version of the last row that was to change its keeper */

static void note_version(const struct store_request *request, struct testcluster_fate *fate)
{
    (void)fate;
    if (request->op == STORE_KEEPER)
        moved_as = request->u.keeper.rows[0].version;
}

/* Has a bag in the partition of leaf/x crash with five unsaved changes. */
static void lose_five_numbers(void)
{
    char id[16];
    uint32_t bag = 0;
    do
        snprintf(id, sizeof id, "%u", ++bag);
    while (entity_partition_id("bag", id) != entity_partition_id("leaf", "x"));
    for (uint64_t token = 1; token <= 5; token++)
        assert_int_equal(call_bag(0, bag, "add", token, 5000).status, TROUPE_OK);
    call_bag(0, bag, "crash", 0, 5000);
}

static void a_take_skips_lost_numbers(void **state)
{
    (void)state;
    begin(1, true, false);
    meddle = note_version;
    set("x", "a", 1);
    lose_five_numbers();
    assert_int_equal(moved("x", TO_TROUPE), MOVED);
    assert_int_equal(moved_as, 6);
}

/* Without `out` no save comes before the tombstone. */
static void a_give_back_skips_lost_numbers(void **state)
{
    (void)state;
    begin(1, false, true);
    meddle = note_version;
    set("x", "a", 1);
    assert_int_equal(moved("x", TO_TROUPE), MOVED);
    assert_int_equal(moved_as, 1);
    testcluster_run(&t, 60000);
    lose_five_numbers();
    assert_int_equal(moved("x", TO_TABLES | DISCARD), MOVED);
    assert_int_equal(moved_as, 6);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        SCENARIO(a_take_skips_lost_numbers),
        SCENARIO(a_give_back_skips_lost_numbers),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
