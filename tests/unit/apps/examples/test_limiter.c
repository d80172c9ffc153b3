/* The example `limiter`. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "limiter.pb-c.h"
#include "troupe/test.h"

static int setup(void **state)
{
    *state = world_open(troupe_plugin());
    return 0;
}

static int teardown(void **state)
{
    world_close(*state);
    return 0;
}

/* Three tokens fit. */
static bool take_at(struct world *w, const char *entity, double per_second)
{
    Limiter__TakeRequest r = LIMITER__TAKE_REQUEST__INIT;
    r.per_second = per_second;
    r.burst = 3;
    assert_int_equal(world_call(w, entity, "take", &r), TROUPE_OK);
    assert_int_equal(w->outcome, TROUPE_TRANSIENT);
    const Limiter__Answer *answer = world_reply(w);
    assert_true(answer->allowed == (answer->wait_ms == 0));
    assert_true(answer->wait_ms <= 1000 / per_second);
    return answer->allowed;
}

static bool take(struct world *w, const char *entity)
{
    return take_at(w, entity, 2);
}

static void a_burst_is_allowed_and_then_the_rate(void **state)
{
    struct world *w = *state;
    for (int i = 0; i < 3; i++)
        assert_true(take(w, "limiter/a"));
    assert_false(take(w, "limiter/a"));
    assert_true(take(w, "limiter/b"));
    int allowed = 0;
    for (int i = 0; i < 1000; i++) {
        world_advance(w, 10);
        allowed += take(w, "limiter/a");
    }
    assert_in_range(allowed, 19, 21);
    world_advance(w, 60000);
    for (int i = 0; i < 3; i++)
        assert_true(take(w, "limiter/a"));
    assert_false(take(w, "limiter/a"));
}

static void a_bucket_moves_and_is_full_after_a_crash(void **state)
{
    struct world *w = *state;
    for (int i = 0; i < 4; i++)
        assert_int_equal(take_at(w, "limiter/a", 0.001), i < 3);
    world_handoff(w);
    assert_false(take_at(w, "limiter/a", 0.001));
    world_crash(w, "limiter/a");
    assert_true(take_at(w, "limiter/a", 0.001));
}

static void a_request_without_a_rate_is_refused(void **state)
{
    struct world *w = *state;
    assert_int_equal(world_call_json(w, "limiter/a", "take", "{\"burst\": 3}"),
                     TROUPE_INVALID_ARGUMENT);
    assert_int_equal(world_call_json(w, "limiter/a", "take", "{\"perSecond\": 1}"),
                     TROUPE_INVALID_ARGUMENT);
    assert_int_equal(
        world_call_json(w, "limiter/a", "take", "{\"perSecond\": \"NaN\", \"burst\": 3}"),
        TROUPE_INVALID_ARGUMENT);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(a_burst_is_allowed_and_then_the_rate, setup, teardown),
        cmocka_unit_test_setup_teardown(a_bucket_moves_and_is_full_after_a_crash, setup, teardown),
        cmocka_unit_test_setup_teardown(a_request_without_a_rate_is_refused, setup, teardown),
    };
    return cmocka_run_group_tests_name("limiter", tests, NULL, NULL);
}
