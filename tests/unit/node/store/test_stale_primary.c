/* Other nodes know a later server of the store than this one: where do new connections lead? */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "node/store/store.h"
#include "tests/unit/node/node_parts.h"

struct alone {
    struct node_parts p;
};

/* The first server of the store, on timeline 3, has answered. */
static void open_alone(struct alone *a)
{
    node_parts_open_lower(&a->p);
    a->p.self.server = 1;
    a->p.self.timeline = 3;
    a->p.self.timeline_known = true;
}

static void only_a_later_timeline_is_news(void **state)
{
    (void)state;
    struct alone a;
    open_alone(&a);
    stale_primary_hear(&a.p.view, 2);
    stale_primary_hear_epoch(&a.p.view, (UINT64_C(3) << OWNERSHIP_EPOCH_BITS) + 77);
    assert_false(stale_primary_is_due(&a.p.view));
    assert_int_equal(stale_primary_next_ns(&a.p.view), UINT64_MAX);
    stale_primary_hear_epoch(&a.p.view, (UINT64_C(4) << OWNERSHIP_EPOCH_BITS) + 1);
    assert_true(stale_primary_is_due(&a.p.view));
    node_parts_close(&a.p);
}

static void a_store_of_one_server_is_never_in_doubt(void **state)
{
    (void)state;
    struct alone a;
    open_alone(&a);
    a.p.self.server = 0;
    stale_primary_hear(&a.p.view, 9);
    assert_false(stale_primary_is_due(&a.p.view));
    a.p.self.server = a.p.self.restores = 1; /* a restore counts as another server */
    stale_primary_hear(&a.p.view, 9);
    assert_false(stale_primary_is_due(&a.p.view));
    a.p.self.restores = 0;
    a.p.self.timeline_known = false; /* nothing to compare with */
    stale_primary_hear(&a.p.view, 9);
    assert_false(stale_primary_is_due(&a.p.view));
    node_parts_close(&a.p);
}

static void the_driver_looks_once_and_later_each_time(void **state)
{
    (void)state;
    struct alone a;
    open_alone(&a);
    stale_primary_hear(&a.p.view, 4);
    assert_false(stale_primary_take_redial(&a.p.view));
    for (uint64_t wait_ms = 1000; wait_ms <= 4000; wait_ms *= 2) {
        assert_true(stale_primary_is_due(&a.p.view));
        stale_primary_look(&a.p.view, true);
        assert_true(stale_primary_take_redial(&a.p.view));
        assert_false(stale_primary_take_redial(&a.p.view));
        assert_int_equal(stale_primary_next_ns(&a.p.view),
                         a.p.fx.now.mono_ns + wait_ms * NS_PER_MS);
        node_parts_pass(&a.p, wait_ms - 1);
        assert_false(stale_primary_is_due(&a.p.view));
        node_parts_pass(&a.p, 1);
    }
    assert_int_equal(stale_primary_redials(&a.p.view), 3);
    assert_int_equal(node_parts_take_logged(&a.p, "another node reports a newer store timeline"),
                     1);
    stale_primary_settled(&a.p.view);
    assert_false(stale_primary_is_due(&a.p.view));
    assert_int_equal(stale_primary_redials(&a.p.view), 3);
    node_parts_close(&a.p);
}

static void what_nobody_repeats_is_forgotten(void **state)
{
    (void)state;
    struct alone a;
    open_alone(&a);
    stale_primary_hear(&a.p.view, 4);
    node_parts_pass(&a.p, 61000);
    assert_false(stale_primary_is_due(&a.p.view));
    stale_primary_hear(&a.p.view, 4);
    assert_true(stale_primary_is_due(&a.p.view));
    node_parts_close(&a.p);
}

static void a_node_in_doubt_waits_a_minute_to_serve(void **state)
{
    (void)state;
    struct alone a;
    open_alone(&a);
    assert_true(stale_primary_allows(&a.p.view, true)); /* nothing is known against it */
    stale_primary_hear(&a.p.view, 4);
    assert_true(
        stale_primary_allows(&a.p.view, false)); /* whoever said it does not live any more */
    assert_false(stale_primary_allows(&a.p.view, true));
    assert_true(stale_primary_holds(&a.p.view));
    node_parts_pass(&a.p, 59000);
    stale_primary_hear(&a.p.view, 4);
    assert_false(stale_primary_allows(&a.p.view, true));
    node_parts_pass(&a.p, 2000);
    assert_true(stale_primary_allows(&a.p.view, true));
    assert_false(stale_primary_holds(&a.p.view));
    node_parts_close(&a.p);
}

static void a_node_is_behind_for_a_minute_at_most(void **state)
{
    (void)state;
    struct alone a;
    open_alone(&a);
    for (int s = 0; s <= 90; s += 30) {
        stale_primary_hear(&a.p.view, 4);
        assert_int_equal(stale_primary_is_behind(&a.p.view, 4), s <= 60);
        assert_false(stale_primary_is_behind(&a.p.view, 3));
        node_parts_pass(&a.p, 30000);
    }
    node_parts_close(&a.p);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(only_a_later_timeline_is_news),
        cmocka_unit_test(a_store_of_one_server_is_never_in_doubt),
        cmocka_unit_test(the_driver_looks_once_and_later_each_time),
        cmocka_unit_test(what_nobody_repeats_is_forgotten),
        cmocka_unit_test(a_node_in_doubt_waits_a_minute_to_serve),
        cmocka_unit_test(a_node_is_behind_for_a_minute_at_most),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
