/* The last lines of the log, as those get them who look at a node. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "node/shell/log/tail.h"

static struct arena arena;

static int set_up(void **state)
{
    (void)state;
    arena_init(&arena, 0, 0);
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    arena_close(&arena);
    return 0;
}

static void add(enum log_level level, const char *value)
{
    const struct log_field fields[] = {{"empty", ""}, {"what", value}, {NULL, NULL}};
    log_tail_add(level, "it happened", fields, 3, false);
}

static void who_goes_on_misses_nothing(void **state)
{
    (void)state;
    const struct outside_line *lines;
    uint64_t next;
    char value[] = "first";
    add(LOG_LEVEL_INFO, value);
    value[0] = 'x'; /* values are copied */
    add(LOG_LEVEL_WARN, "bad \xff byte");
    assert_int_equal(log_tail_read(0, LOG_LEVEL_DEBUG, 10, &arena, &lines, &next), 2);
    assert_int_equal(lines[0].fields_n, 1);
    assert_string_equal(lines[0].fields[0].value, "first");
    assert_string_equal(lines[1].fields[0].value, "bad ? byte");
    assert_int_equal(next, lines[1].number);
    assert_int_equal(log_tail_read(next, LOG_LEVEL_DEBUG, 10, &arena, &lines, &next), 0);
    add(LOG_LEVEL_INFO, "a");
    add(LOG_LEVEL_ERROR, "b");
    assert_int_equal(log_tail_read(next, LOG_LEVEL_WARN, 10, &arena, &lines, &next), 1);
    assert_string_equal(lines[0].fields[0].value, "b");
    assert_int_equal(log_tail_read(0, LOG_LEVEL_WARN, 1, &arena, &lines, &next), 1);
    assert_string_equal(lines[0].fields[0].value, "b");
}

/* Of more lines than there is room for, the last ones are there; by and by whoever reads has all.
 */
static void old_lines_make_room(void **state)
{
    (void)state;
    const struct outside_line *lines;
    uint64_t counts[4], next = 0, seen = 0;
    char number[16];
    for (int i = 0; i < LOG_TAIL_LINES + 50; i++) {
        snprintf(number, sizeof number, "%d", i);
        add(LOG_LEVEL_DEBUG, number);
    }
    log_tail_count(counts);
    assert_int_equal(counts[LOG_LEVEL_DEBUG], LOG_TAIL_LINES + 50);
    next = 1; /* long gone */
    for (size_t n; (n = log_tail_read(next, 0, 64, &arena, &lines, &next)) > 0;) {
        if (seen == 0)
            assert_string_equal(lines[0].fields[0].value, "50");
        seen += n;
    }
    assert_int_equal(seen, LOG_TAIL_LINES);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(who_goes_on_misses_nothing, set_up, tear_down),
        cmocka_unit_test_setup_teardown(old_lines_make_room, set_up, tear_down),
    };
    return cmocka_run_group_tests_name("log tail", tests, NULL, NULL);
}
