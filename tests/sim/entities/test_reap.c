/* Dropped entries leave the store: in the background, or before a purge returns. */
#include "troupe/entity.h"

static const struct troupe_kind pile_kind;
#define SCENARIOS_KINDS &pile_kind
#include "tests/sim/fixtures/scenarios.h"

enum { ENTRIES_N = 2 * STORE_REAP_MAX + 1 };
enum { FILL, CLEAR, DELETE };

static enum troupe_outcome handle(struct troupe_ctx *ctx, void *state, size_t method,
                                  struct troupe_bytes payload)
{
    for (int i = 0; method == FILL && i < ENTRIES_N; i++)
        assert_int_equal(troupe_entry_append(ctx, "log", payload, NULL), 0);
    if (method == CLEAR)
        assert_int_equal(troupe_entries_clear(ctx, "log"), 0);
    return method == DELETE ? TROUPE_DELETE : TROUPE_DURABLE;
}

static const struct troupe_method methods[] = {
    {.name = "fill"}, {.name = "clear"}, {.name = "delete"}};
static const struct troupe_collection pile_log = {.name = "log", .is_log = true};
static const struct troupe_kind pile_kind = {
    .name = "pile",
    .methods = methods,
    .methods_n = 3,
    .state = &troupe__rpc__forget_kind__descriptor, /* any message */
    .state_is_message = true,
    .call = handle,
    .collections = &pile_log,
    .collections_n = 1};

static struct testcluster_answer call_pile(const char *method)
{
    return testcluster_call(&t, 0, "pile", "a", method, troupe_bytes(NULL, 0), 0, 3000);
}

static void start_alone(void)
{
    testcluster_start(&t, 0);
    assert_true(testcluster_until(&t, has_all, 0, 30000));
}

static void fill_pile(void)
{
    start_alone();
    assert_int_equal(call_pile("fill").status, TROUPE_OK);
}

static void fail_reaps(uint32_t n)
{
    t.fault.op = STORE_REAP;
    t.fault.n = n;
    t.fault.fate = (struct testcluster_fate){.lost = true, .error = TROUPE_EUNAVAILABLE};
}

static void nothing_is_asked_before_collections_are_used(void **state)
{
    fail_reaps(1);
    start_alone();
    assert_int_equal(call_pile("$purge").status, TROUPE_OK);
    testcluster_run(&t, 20000);
    assert_int_equal(t.fault.n, 1);
}

static void a_later_run_reaps_all_garbage_in_one_go(void **state)
{
    fill_pile();
    assert_int_equal(call_pile("clear").status, TROUPE_OK);
    testcluster_crash(&t, 0);
    t.nodes[0].believes = STORE_FATE_BURIED;
    start_alone();
    testcluster_run(&t, 2000);
    assert_int_equal(stats_of(0).entries.reaped, ENTRIES_N);
}

static void a_purge_waits_for_entries_even_of_a_deleted_entity(void **state)
{
    fill_pile();
    assert_int_equal(call_pile("delete").status, TROUPE_OK);
    assert_int_equal(call_pile("fill").status, TROUPE_OK);
    fail_reaps(3);
    assert_int_equal(call_pile("$purge").status, TROUPE_OK);
    assert_int_equal(stats_of(0).entries.reaped, 2 * ENTRIES_N);
}

static void a_purge_says_that_entries_are_left(void **state)
{
    fill_pile();
    fail_reaps(UINT32_MAX);
    struct testcluster_answer answer = call_pile("$purge");
    assert_int_equal(answer.status, TROUPE_UNKNOWN);
    assert_non_null(strstr(answer.message, "the entity is purged, but"));
    fail_reaps(0);
    assert_int_equal(call_pile("$purge").status, TROUPE_OK);
    assert_int_equal(stats_of(0).entries.reaped, ENTRIES_N);
}

static void a_waiting_purge_delays_neither_calls_nor_a_stop(void **state)
{
    fill_pile();
    fail_reaps(UINT32_MAX);
    testcluster_send(&t, 0, "pile", "a", "$purge", 0, 60000);
    testcluster_run(&t, 100);
    assert_int_equal(call_pile("clear").status, TROUPE_OK);
    testcluster_stop(&t, 0);
    assert_true(testcluster_until(&t, is_down, 0, 5000));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        SCENARIO(nothing_is_asked_before_collections_are_used),
        SCENARIO(a_later_run_reaps_all_garbage_in_one_go),
        SCENARIO(a_purge_waits_for_entries_even_of_a_deleted_entity),
        SCENARIO(a_purge_says_that_entries_are_left),
        SCENARIO(a_waiting_purge_delays_neither_calls_nor_a_stop),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
