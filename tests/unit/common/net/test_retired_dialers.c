/* The delay before an interrupted dialer is freed. */
#include <setjmp.h>
#include <stdarg.h>

#include "common/net/retired_dialers.h"

/* last: cmocka wants the ones above */
#include <cmocka.h>

static void retire_a_dialer(uint64_t now_ms)
{
    nng_stream_dialer *dialer;
    assert_int_equal(nng_stream_dialer_alloc(&dialer, "tcp://127.0.0.1:1"), 0);
    retired_dialers_add(dialer, now_ms);
}

static void each_dialer_is_freed_after_its_own_delay(void **state)
{
    (void)state;
    retire_a_dialer(100);
    retire_a_dialer(100);
    retire_a_dialer(200);
    assert_int_equal(retired_dialers_free_due(0), 0); /* a thread that read the clock earlier */
    assert_int_equal(retired_dialers_free_due(99 + RETIRED_DIALER_DELAY_MS), 0);
    assert_int_equal(retired_dialers_free_due(100 + RETIRED_DIALER_DELAY_MS), 2);
    assert_int_equal(retired_dialers_free_due(200 + RETIRED_DIALER_DELAY_MS), 1);
    assert_int_equal(retired_dialers_free_due(UINT64_MAX), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(each_dialer_is_freed_after_its_own_delay)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
