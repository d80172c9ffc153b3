/* Lists many reminders and messages through the test kit. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "tests/sim/entities/mill.h"
#include "troupe/test.h"

enum { MANY = 10000, HOUR_MS = 3600000 };

static void order(struct world *w, const char *method, uint32_t count, uint32_t delay_ms)
{
    struct mill_order o = {.to = "b", .count = count, .delay_ms = delay_ms};
    assert_int_equal(world_call_bytes(w, "mill/a", method, troupe_bytes(&o, sizeof o)), TROUPE_OK);
}

static void lists_are_in_order_and_follow_changes(void **state)
{
    struct world *w = world_open(WORLD_KINDS(&mill_kind));
    order(w, "send", MANY, HOUR_MS);
    order(w, "remind", MANY, HOUR_MS);
    for (size_t i = 0; i < MANY; i++) {
        struct mill_order sent;
        memcpy(&sent, world_unsent(w, "mill/a", i)->payload.data, sizeof sent);
        assert_int_equal(sent.token, i + 1);
        assert_int_equal(strtoull(world_reminder(w, "mill/a", i)->name + 1, NULL, 10),
                         MANY + i + 1);
    }
    assert_null(world_unsent(w, "mill/a", MANY));
    assert_null(world_reminder(w, "mill/a", MANY));
    order(w, "remind", 1, HOUR_MS / 2); /* comes before all others */
    assert_string_equal(world_reminder(w, "mill/a", 1)->name, "r10001");
    assert_null(world_reminder(w, "mill/b", 1));
    world_close(w);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(lists_are_in_order_and_follow_changes)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
