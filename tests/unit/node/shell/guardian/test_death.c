/* How a death is read, out of signs that real processes cannot be made to give; the watchdog's
 * measure, and that of callbacks that merely take long. tests/integration/node/test_guardian.c has
 * the real ones. */
#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>

#include <cmocka.h>

#include "common/base/utf8.h"
#include "node/shell/core/slow_callbacks.h"
#include "node/shell/guardian/death.h"
#include "node/shell/guardian/watchdog.h"
#include "tools/sim/random.h"

enum { EXITED_3 = 3 << 8 };

static struct black_box *box;

static int set_up(void **state)
{
    (void)state;
    box = calloc(1, sizeof *box);
    assert_non_null(box);
    black_box_add_kind(box, "venue", "2.0");
    black_box_add_method(box, "book");
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    free(box);
    return 0;
}

static void begin(void)
{
    black_box_begin(box, (struct black_box_task){.kind = 0}, troupe_bytes_of("42"));
}

static void signs_are_read(void **state)
{
    static const struct {
        struct death_signs signs;
        int32_t signal, sender;
        const char *why;
        bool blamed;
    } cases[] = {
        {{.status = SIGKILL, .starved = true},
         0,
         0,
         "killed by the kernel for lack of memory in the method book of venue/42",
         true},
        {{.status = SIGKILL}, 0, 0, "killed from outside by signal 9 (Killed)", false},
        {{.status = SIGKILL, .starved = true, .stuck_ms = 3120},
         SIGABRT,
         77,
         "timed out after 3.1 s in the method book of venue/42",
         true},
        {{.status = SIGSEGV, .starved = true},
         SIGSEGV,
         0,
         "segmentation fault in the method book of venue/42",
         true},
        {{.status = SIGSEGV},
         SIGSEGV,
         77,
         "killed from outside by signal 11 (Segmentation fault)",
         false},
        {{.status = SIGABRT, .stuck_ms = 3120},
         SIGABRT,
         77,
         "timed out after 3.1 s in the method book of venue/42",
         true},
        {{.status = SIGABRT, .late = true}, SIGABRT, 77, "it did not stop in time", false},
        {{.status = SIGHUP}, 0, 0, "killed from outside by signal 1 (Hangup)", false},
        {{.status = EXITED_3}, 0, 0, "exit(3) in the method book of venue/42", true},
        {{.ongoing = true}, SIGBUS, 0, "bus error in the method book of venue/42", true},
    };
    (void)state;
    begin();
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        struct death d;
        atomic_store(&box->end.signal, cases[i].signal);
        box->end.sender = cases[i].sender;
        death_read(&d, &cases[i].signs, box);
        assert_false(d.own_exit);
        assert_string_equal(d.why, cases[i].why);
        assert_int_equal(d.blamed, cases[i].blamed);
        assert_int_equal(d.starved, strstr(d.why, "lack of memory") != NULL);
    }
}

static void nobody_is_blamed_outside_of_callbacks(void **state)
{
    (void)state;
    struct death d;
    begin();
    black_box_end(box);
    death_read(&d, &(struct death_signs){.status = SIGSEGV}, box);
    assert_string_equal(d.why, "segmentation fault");
    assert_false(d.blamed);
    assert_string_equal(d.at.kind, "venue"); /* the last one */
    assert_int_equal(death_for_store(&d, 7, 4096).blamed.kind.len, 0);
    begin();
    atomic_store(&box->end.left, 3 + 1); /* the node's own word */
    death_read(&d, &(struct death_signs){.status = EXITED_3}, box);
    assert_true(d.own_exit);
    assert_int_equal(d.code, 3);
}

/* A store that refuses what it is told would refuse the node's registration with it. */
static void what_is_told_can_be_stored(void **state)
{
    struct dice dice = dice_new(5);
    (void)state;
    for (int i = 0; i < 20000; i++) {
        struct death d;
        const char *why;
        begin();
        for (int n = 0; n < 6; n++) {
            size_t near = offsetof(struct black_box, kinds) + 2 * sizeof box->kinds[0];
            ((uint8_t *)box)[dice_below(&dice, near)] = (uint8_t)dice_throw(&dice);
        }
        atomic_store(&box->end.left, 0);
        death_read(&d, &(struct death_signs){.status = SIGSEGV}, box);
        struct store_death death = death_for_store(&d, 1, 4096);
        size_t len = strlen(death.why);
        assert_in_range(len, 1, STORE_WHY_BYTES_MAX);
        assert_true(utf8_is_valid(troupe_bytes_of(death.why)));
        assert_true(utf8_is_valid(troupe_bytes_of(death.version)));
        assert_true(death.blamed.kind.len == 0 || (name_check_kind(death.blamed.kind, &why) == 0 &&
                                                   name_check_id(death.blamed.id, &why) == 0));
        assert_true(death.blamed.partition_id < 4096);
    }
}

static const uint64_t MS = 1000000;

/* ---- the watchdog ---- */

static void a_callback_without_an_end_is_late(void **state)
{
    (void)state;
    struct watchdog w;
    watchdog_init(&w, 3000);
    uint64_t now = 5000 * MS, look = watchdog_look_ms(&w) * MS, from;
    for (int i = 0; i < 100; i++, now += look) { /* many short ones */
        assert_int_equal(watchdog_look(&w, box, now), 0);
        begin();
        assert_int_equal(watchdog_look(&w, box, now), 0);
        black_box_end(box);
    }
    begin();
    from = now;
    uint64_t stuck = 0;
    while ((stuck = watchdog_look(&w, box, now)) == 0)
        now += look;
    assert_in_range(now - from, 3000 * MS, 3000 * MS + look);
    assert_in_range(stuck, 3000, 3000 + look / MS);
    watchdog_forgive(&w);
    assert_int_equal(watchdog_look(&w, box, now + look), 0);
}

/* The machine was suspended. */
static void time_without_a_look_does_not_count(void **state)
{
    (void)state;
    struct watchdog w;
    watchdog_init(&w, 3000);
    begin();
    watchdog_look(&w, box, 1000 * MS);
    assert_int_equal(watchdog_look(&w, box, 1000000 * MS), 0);
    watchdog_init(&w, 0); /* switched off */
    for (uint64_t ms = 0; ms < 100000; ms += 500)
        assert_int_equal(watchdog_look(&w, box, ms * MS), 0);
}

/* ---- slow callbacks ---- */

static void slow_callbacks_are_reported(void **state)
{
    struct slow_callbacks l = {.box = box};
    char text[BLACK_BOX_TEXT_BYTES];
    (void)state;
    slow_callbacks_begin(&l, 1000 * MS);
    begin();
    black_box_end(box);
    slow_callbacks_on_clock(&l, 1049 * MS);
    assert_int_equal(box->slow.n, 0);
    slow_callbacks_on_clock(&l, 1149 * MS); /* long, but nothing has run */
    assert_int_equal(box->slow.n, 0);
    begin();
    black_box_end(box);
    slow_callbacks_blame(&l, 1150 * MS, 1000, text);
    assert_string_equal(text, "");
    slow_callbacks_on_clock(&l, 1269 * MS);
    assert_int_equal(box->slow.n, 1);
    assert_int_equal(box->slow.ms, 120);
    slow_callbacks_blame(&l, 1300 * MS, 1000, text);
    assert_string_equal(text, "the method book of venue/42");
    slow_callbacks_blame(&l, 9000 * MS, 1000, text);
    assert_string_equal(text, "");
    begin(); /* under way, since long ago */
    slow_callbacks_blame(&l, 9000 * MS, 1000, text);
    assert_string_equal(text, "the method book of venue/42");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(signs_are_read, set_up, tear_down),
        cmocka_unit_test_setup_teardown(nobody_is_blamed_outside_of_callbacks, set_up, tear_down),
        cmocka_unit_test_setup_teardown(what_is_told_can_be_stored, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_callback_without_an_end_is_late, set_up, tear_down),
        cmocka_unit_test_setup_teardown(time_without_a_look_does_not_count, set_up, tear_down),
        cmocka_unit_test_setup_teardown(slow_callbacks_are_reported, set_up, tear_down),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
