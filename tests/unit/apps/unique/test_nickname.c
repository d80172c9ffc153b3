/* The kind of nickname.so. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "troupe/test.h"
#include "unique.h"
#include "unique.pb-c.h"

static void a_name_has_one_owner(void **state)
{
    static const char by_7[] = "{\"owner\": \"user/7\"}", by_8[] = "{\"owner\": \"user/8\"}";
    struct world *w = world_open(WORLD_KINDS(&nickname_kind));
    (void)state;
    assert_int_equal(world_call_json(w, "nickname/Ann", "claim", "{}"), TROUPE_INVALID_ARGUMENT);
    assert_int_equal(world_call_json(w, "nickname/Ann", "claim", by_7), TROUPE_OK);
    assert_int_equal(w->outcome, TROUPE_DURABLE);
    assert_int_equal(world_call_json(w, "nickname/Ann", "claim", by_7), TROUPE_OK);
    world_crash(w, NULL);
    world_advance(w, 11 * 60 * 1000);
    assert_int_equal(world_call_json(w, "nickname/Ann", "claim", by_8), TROUPE_ALREADY_EXISTS);
    assert_int_equal(world_call_json(w, "nickname/Ann", "release", by_8), TROUPE_OK);
    assert_string_equal(((const Unique__Claim *)world_state(w, "nickname/Ann"))->owner, "user/7");
    assert_int_equal(world_call_json(w, "nickname/Ann", "release", by_7), TROUPE_OK);
    assert_null(world_state(w, "nickname/Ann"));
    assert_int_equal(world_call_json(w, "nickname/Ann", "claim", by_8), TROUPE_OK);
    world_close(w);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(a_name_has_one_owner)};
    return cmocka_run_group_tests_name("nickname", tests, NULL, NULL);
}
