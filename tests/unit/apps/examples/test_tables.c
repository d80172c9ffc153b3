/* The example `tables`. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "tables.pb-c.h"
#include "troupe/test.h"

enum { MINUTE_MS = 60000 };

static int setup(void **state)
{
    *state = world_open(troupe_plugin());
    world_as_trusted(*state, "backend");
    return 0;
}

static int teardown(void **state)
{
    world_close(*state);
    return 0;
}

static void reserve(struct world *w)
{
    assert_int_equal(world_call_json(w, "table/7", "reserve", "{\"guest\": \"ann\"}"), TROUPE_OK);
    assert_int_equal(w->ack, TROUPE_ACK_DURABLE);
}

static void expect_notices(struct world *w, size_t n)
{
    const Tables__Guest *guest = world_state(w, "guest/ann");
    assert_non_null(guest);
    assert_int_equal(guest->n_notices, n);
}

static void a_table_is_held_for_15_minutes(void **state)
{
    struct world *w = *state;
    uint64_t begun_ms = world_now_ms(w);
    reserve(w);
    const struct world_reminder *r = world_reminder(w, "table/7", 0);
    assert_string_equal(r->name, "lapse");
    assert_in_range(r->due_ms - begun_ms, 15 * MINUTE_MS, 15 * MINUTE_MS + 100);
    world_advance(w, 14 * MINUTE_MS);
    assert_int_equal(world_call_json(w, "table/7", "reserve", "{\"guest\": \"bob\"}"),
                     TROUPE_FAILED_PRECONDITION);
    expect_notices(w, 1);
    world_advance(w, 2 * MINUTE_MS);
    expect_notices(w, 2);
    assert_null(world_reminder(w, "table/7", 0));
    assert_int_equal(world_call_json(w, "table/7", "reserve", "{\"guest\": \"bob\"}"), TROUPE_OK);
}

static void who_is_seated_stays(void **state)
{
    struct world *w = *state;
    reserve(w);
    assert_int_equal(world_call_json(w, "table/7", "seat", "{\"guest\": \"bob\"}"),
                     TROUPE_FAILED_PRECONDITION);
    assert_int_equal(world_call_json(w, "table/7", "seat", "{\"guest\": \"ann\"}"), TROUPE_OK);
    assert_null(world_reminder(w, "table/7", 0));
    world_advance(w, 60 * MINUTE_MS);
    expect_notices(w, 1);
    assert_int_equal(world_call(w, "table/7", "clear", NULL), TROUPE_OK);
    assert_null(world_state(w, "table/7"));
}

static void a_guest_is_told_once_whatever_fails(void **state)
{
    struct world *w = *state;
    world_lose(w, "guest", 2); /* messages … */
    world_lose(w, "table", 2); /* … and answers */
    reserve(w);
    world_crash(w, NULL);
    world_advance(w, 20 * MINUTE_MS);
    world_crash(w, NULL);
    world_fail_commits(w, 3);
    world_advance(w, 10 * MINUTE_MS);
    world_handoff(w);
    expect_notices(w, 2);
    assert_null(world_unsent(w, "table/7", 0));
}

static void a_test_sees_what_is_to_be_sent(void **state)
{
    struct world *w = *state;
    world_refuse(w, "guest", 1, TROUPE_UNAVAILABLE, "on holiday");
    reserve(w);
    world_advance(w, 50);
    const struct world_unsent *m = world_unsent(w, "table/7", 0);
    assert_string_equal(m->to, "guest/ann");
    assert_string_equal(m->method, "notify");
    assert_int_equal(m->attempts, 1);
    assert_int_equal(m->status, TROUPE_UNAVAILABLE);
    assert_false(m->is_parked);
    assert_string_equal(((const Tables__Notice *)m->message)->text,
                        "your table is held for 15 minutes");
    world_advance(w, 1000);
    assert_null(world_unsent(w, "table/7", 0));
    expect_notices(w, 1);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(a_table_is_held_for_15_minutes, setup, teardown),
        cmocka_unit_test_setup_teardown(who_is_seated_stays, setup, teardown),
        cmocka_unit_test_setup_teardown(a_guest_is_told_once_whatever_fails, setup, teardown),
        cmocka_unit_test_setup_teardown(a_test_sees_what_is_to_be_sent, setup, teardown),
    };
    return cmocka_run_group_tests_name("tables", tests, NULL, NULL);
}
