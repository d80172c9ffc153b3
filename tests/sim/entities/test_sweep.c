/* Tombstones hold request ids, so a sweep must leave them for the longest request window. */
#include "inventory.pb-c.h"
#include "tests/sim/fixtures/clerk.h"
#include "tests/sim/fixtures/scenarios.h"

enum { WINDOW_MS = 72 * 3600000 };

static struct testcluster_answer sweep(uint64_t older_ms)
{
    uint8_t packed[32];
    Troupe__Rpc__SweepRequest request = TROUPE__RPC__SWEEP_REQUEST__INIT;
    request.older_ms = older_ms;
    size_t len = troupe__rpc__sweep_request__pack(&request, packed);
    return testcluster_call(&t, 0, "$node", "self", "sweep", troupe_bytes(packed, len), 0, 5000);
}

static void a_sweep_respects_a_request_window_of_several_days(void **state)
{
    static struct troupe_kind patient;
    static const struct troupe_kind *const kinds[] = {&patient, &clerk_kind};
    (void)state;
    patient = clerk_kind;
    patient.name = "patient";
    patient.options.request_window_ms = WINDOW_MS;
    t.kinds = kinds;
    t.kinds_n = 2;
    start_calm(1);
    struct testcluster_answer early = sweep(WINDOW_MS - 1);
    assert_int_equal(early.status, TROUPE_INVALID_ARGUMENT);
    assert_non_null(strstr(early.message, "less than 72 h ago"));
    assert_int_equal(sweep(WINDOW_MS).status, TROUPE_OK);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(a_sweep_respects_a_request_window_of_several_days,
                                        open_scenario, close_scenario),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
