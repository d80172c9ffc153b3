/* Topics and views in the test kit, with the kind `board` (tests/sim/fixtures/board.h). */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "tests/sim/fixtures/board.h"
#include "troupe/test.h"

static int setup(void **state)
{
    *state = world_open(WORLD_KINDS(&board_kind));
    return 0;
}

static int teardown(void **state)
{
    world_close(*state);
    return 0;
}

static void tell(struct world *w, const char *board, const char *method, const char *text)
{
    assert_int_equal(world_call_bytes(w, board, method, troupe_bytes_of(text)), TROUPE_OK);
}

static void assert_bytes(struct troupe_bytes bytes, const char *expected)
{
    if (!troupe_bytes_equal(bytes, troupe_bytes_of(expected)))
        fail_msg("%.*s; expected: %s", (int)bytes.len, (const char *)bytes.data, expected);
}

static void events_are_written_down(void **state)
{
    struct world *w = *state;
    tell(w, "board/a", "put", "one");
    tell(w, "board/b", "call_out", "two");
    assert_string_equal(world_published(w, 0)->from, "board/a");
    assert_string_equal(world_published(w, 0)->topic, "board:a");
    assert_bytes(world_published(w, 0)->payload, "one");
    assert_null(world_published(w, 0)->message); /* events of boards are no messages */
    assert_string_equal(world_published(w, 1)->topic, "news");
    assert_null(world_published(w, 2));
    world_forget(w);
    assert_null(world_published(w, 0));
}

/* What tells of a change leaves when it is committed, and not if it is lost. */
static void events_and_views_wait_for_the_commit(void **state)
{
    struct world *w = *state;
    tell(w, "board/a", "put", "x");
    world_forget(w);
    world_delay_commits(w, 500);
    uint64_t call = world_begin(w, "board/a", "put_safe", NULL);
    world_advance(w, 100);
    assert_null(world_published(w, 0));
    assert_int_equal(world_wait(w, call), TROUPE_OK);
    assert_non_null(world_published(w, 0));
    world_delay_commits(w, 0);
    world_forget(w);
    assert_int_equal(world_call_bytes(w, "board/a", "fall", troupe_bytes_of("y")), TROUPE_INTERNAL);
    assert_null(world_published(w, 0));
    assert_bytes(world_view_bytes(w, "board/a"), "x");
    assert_null(world_view_bytes(w, "board/none").data);
}

static void entities_hear_what_the_test_publishes(void **state)
{
    struct world *w = *state;
    tell(w, "board/a", "follow", "news");
    world_advance(w, 10);
    world_publish(w, "news", troupe_bytes_of("hello"));
    world_advance(w, 10);
    tell(w, "board/a", "heard", "");
    assert_bytes(w->payload, "news=hello;");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(events_are_written_down, setup, teardown),
        cmocka_unit_test_setup_teardown(events_and_views_wait_for_the_commit, setup, teardown),
        cmocka_unit_test_setup_teardown(entities_hear_what_the_test_publishes, setup, teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
