/* Scenarios of version numbers: none is given to two states of an entity, and a reply that says
 * `durable` tells the number of the store's row. */
#include "common/base/name.h"
#include "tests/sim/fixtures/scenarios.h"

struct told {
    uint64_t version;
    enum troupe_ack ack;
    size_t tokens_n;
};

static struct told ask(uint32_t bag, const char *method)
{
    static uint64_t token;
    char id[16];
    token++;
    snprintf(id, sizeof id, "%u", bag);
    struct rpc_call call = {.kind = troupe_bytes_of("bag"),
                            .id = troupe_bytes_of(id),
                            .method = troupe_bytes_of(method),
                            .payload = troupe_bytes(&token, sizeof token)};
    struct testcluster_peer *p = testcluster_begin(&t, 0, &call, 1, 5000);
    while (testcluster_answered(p) == NULL)
        testcluster_run(&t, 1);
    const struct rpc_result *result = &testcluster_answered(p)->results[0];
    assert_int_equal(result->status, TROUPE_OK);
    struct told told = {result->version, result->ack, result->payload.len / 8};
    testcluster_end(p);
    return told;
}

static uint32_t partition_id_of(uint32_t bag)
{
    char id[16];
    snprintf(id, sizeof id, "%u", bag);
    return entity_partition_id("bag", id);
}

/* Returns the next bag of the same partition. */
static uint32_t neighbour_of(uint32_t bag)
{
    uint32_t next = bag + 1;
    while (partition_id_of(next) != partition_id_of(bag))
        next++;
    return next;
}

/* Leaves bag 0 with version 1 in the store, after replies have told of versions up to 5. */
static void lose_four_changes(const char *method)
{
    assert_int_equal(ask(0, "put").version, 1);
    for (uint64_t version = 2; version <= 5; version++)
        assert_int_equal(ask(0, "add").version, version);
    call_bag(0, 0, method, 0, 5000);
}

static void let_all_idle(void)
{
    for (int i = 0; i < 1000 && has_resident(&t, 0); i++)
        testcluster_run(&t, 5000);
    assert_false(has_resident(&t, 0));
}

static void an_entity_that_has_crashed_counts_on_above_what_is_lost(void **state)
{
    (void)state;
    start_calm(1);
    lose_four_changes("crash");
    struct told read = ask(0, "list");
    assert_true(read.version == 1 && read.tokens_n == 1 && read.ack == TROUPE_ACK_DURABLE);
    assert_int_equal(ask(0, "add").version, 6);
    assert_int_equal(ask(0, "put").version, 7);
}

static void what_is_lost_is_remembered_when_the_entity_has_left_the_memory(void **state)
{
    (void)state;
    start_calm(1);
    lose_four_changes("crash");
    let_all_idle();
    assert_int_equal(ask(0, "put").version, 6);
}

static void a_purged_name_counts_on_above_its_unsaved_changes(void **state)
{
    (void)state;
    start_calm(1);
    lose_four_changes("$purge");
    assert_int_equal(ask(0, "list").version, 0);
    assert_int_equal(ask(0, "put").version, 6);
}

static void a_purged_name_counts_on_above_its_row(void **state)
{
    (void)state;
    start_calm(1);
    assert_int_equal(ask(0, "put").version, 1);
    call_bag(0, 0, "$purge", 0, 5000);
    assert_int_equal(ask(0, "list").version, 0);
    assert_int_equal(ask(0, "put").version, 2);
    assert_int_equal(ask(neighbour_of(0), "put").version, 1);
}

/* If they started at the partition's number, a restart would take a durable version back. */
static void neighbours_that_do_not_change_keep_their_versions(void **state)
{
    uint32_t saved = neighbour_of(0), unknown = neighbour_of(saved);
    (void)state;
    start_calm(1);
    assert_int_equal(ask(saved, "put").version, 1);
    let_all_idle();
    lose_four_changes("crash");
    assert_int_equal(ask(saved, "list").version, 1);
    assert_int_equal(ask(unknown, "list").version, 0);
}

static void a_lower_loss_leaves_the_higher_number(void **state)
{
    (void)state;
    start_calm(1);
    assert_int_equal(ask(neighbour_of(0), "add").version, 1);
    lose_four_changes("crash");
    call_bag(0, neighbour_of(0), "crash", 0, 5000);
    assert_int_equal(ask(0, "put").version, 6);
}

static void under_a_new_epoch_an_entity_counts_on_from_its_row(void **state)
{
    (void)state;
    start_calm(1);
    lose_four_changes("crash");
    assert_int_equal(ask(0, "list").version, 1);
    assert_true(store_memory_evict(t.store, t.nodes[0].name));
    testcluster_run(&t, 5000);
    assert_true(has_resident(&t, 0));
    assert_int_equal(ask(0, "put").version, 2);
}

static uint64_t purged_up_to;

static void note_purge(struct testcluster *tc, uint32_t n, const struct store_request *request,
                       struct testcluster_fate *fate)
{
    (void)tc, (void)n, (void)fate;
    if (request->op == STORE_PURGE)
        purged_up_to = request->u.purge.version;
}

/* A rescue of a version above the mark would bring the entity back. */
static void the_mark_of_a_purge_covers_unsaved_changes(void **state)
{
    (void)state;
    start_calm(1);
    t.on_store = note_purge;
    lose_four_changes("$purge");
    assert_int_equal(purged_up_to, 5);
}

static void a_second_purge_keeps_the_number_of_the_first(void **state)
{
    (void)state;
    start_calm(1);
    assert_int_equal(ask(0, "put").version, 1);
    call_bag(0, 0, "$purge", 0, 5000);
    call_bag(0, 0, "$purge", 0, 5000);
    assert_int_equal(ask(0, "put").version, 2);
}

static void refuse_checks(struct testcluster *tc, uint32_t n, const struct store_request *request,
                          struct testcluster_fate *fate)
{
    (void)tc, (void)n;
    if (request->op == STORE_LOAD && request->u.load.bare)
        *fate =
            (struct testcluster_fate){.lost = true, .refused = true, .error = TROUPE_EUNAVAILABLE};
}

/* Leaves bag 0 in memory, unchanged since its crash, and waiting for the save that checks it. */
static void check_after_a_crash(void)
{
    start_calm(1);
    lose_four_changes("crash");
    assert_int_equal(ask(0, "list").version, 1);
    assert_true(store_memory_keep(t.store));
    store_memory_fail_over(t.store);
    t.on_store = refuse_checks;
    testcluster_lock(&t, "");
    testcluster_run(&t, 3000);
    assert_int_equal(stats_of(0).entities_dirty, 1);
}

/* A new version would clear the mark of a provisional entity, which would then never be given
 * back. */
static void a_save_that_checks_is_no_change(void **state)
{
    (void)state;
    check_after_a_crash();
    testcluster_lock(&t, NULL);
    assert_int_equal(ask(0, "list").version, 1);
    assert_int_equal(ask(0, "put").version, 6);
}

static void an_entity_skips_while_it_waits_to_be_checked(void **state)
{
    (void)state;
    check_after_a_crash();
    call_bag(0, 0, "add", 1, 100);
    testcluster_lock(&t, NULL);
    assert_true(ask(0, "list").version >= 6);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        SCENARIO(an_entity_that_has_crashed_counts_on_above_what_is_lost),
        SCENARIO(what_is_lost_is_remembered_when_the_entity_has_left_the_memory),
        SCENARIO(a_purged_name_counts_on_above_its_unsaved_changes),
        SCENARIO(a_purged_name_counts_on_above_its_row),
        SCENARIO(neighbours_that_do_not_change_keep_their_versions),
        SCENARIO(a_lower_loss_leaves_the_higher_number),
        SCENARIO(under_a_new_epoch_an_entity_counts_on_from_its_row),
        SCENARIO(the_mark_of_a_purge_covers_unsaved_changes),
        SCENARIO(a_second_purge_keeps_the_number_of_the_first),
        SCENARIO(a_save_that_checks_is_no_change),
        SCENARIO(an_entity_skips_while_it_waits_to_be_checked),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
