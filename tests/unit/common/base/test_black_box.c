/* The black box: what is written before a callback is read by who shares it, whatever state it is
 * in. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>

#include <cmocka.h>

#include "common/base/black_box.h"
#include "tools/sim/random.h"

static struct black_box *box;

static int set_up(void **state)
{
    (void)state;
    box = calloc(1, sizeof *box);
    assert_non_null(box);
    black_box_add_kind(box, "user", "1");
    black_box_add_method(box, "greet");
    black_box_add_kind(box, "venue", "2.0");
    black_box_add_method(box, "create");
    black_box_add_method(box, "book");
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    free(box);
    return 0;
}

static void begin(enum black_box_callback callback, uint32_t method, struct troupe_bytes id)
{
    struct black_box_task task = {.step_ns = 5,
                                  .client = 6,
                                  .sequence = 7,
                                  .method = method,
                                  .callback = (uint8_t)callback,
                                  .kind = 1};
    black_box_begin(box, task, id);
}

static void assert_description(const char *wanted)
{
    struct black_box_report report;
    char text[BLACK_BOX_TEXT_BYTES];
    assert_true(black_box_read(box, &report));
    black_box_describe(&report, text);
    assert_string_equal(text, wanted);
}

static void a_callback_is_told(void **state)
{
    (void)state;
    struct black_box_report report;
    assert_false(black_box_read(box, &report)); /* there was none */
    begin(BLACK_BOX_CALL, 1, troupe_bytes_of("42"));
    assert_true(black_box_read(box, &report));
    assert_true(report.running);
    assert_int_equal(report.step_ns, 5);
    assert_int_equal(report.client, 6);
    assert_int_equal(report.sequence, 7);
    assert_string_equal(report.version, "2.0");
    assert_description("the method book of venue/42");
    black_box_end(box);
    assert_true(black_box_read(box, &report));
    assert_false(report.running);
    assert_description("the method book of venue/42");
    uint64_t turn = report.turn;
    begin(BLACK_BOX_SAVE, 0, troupe_bytes_of("a\n\x7F\xC3\xA9/"));
    assert_description("save of venue/a\\x0a\\x7f\xC3\xA9/");
    assert_true(black_box_read(box, &report));
    assert_true(report.turn != turn);
}

static void the_longest_names_fit(void **state)
{
    (void)state;
    static char name[80], id[NAME_ID_BYTES_MAX];
    struct black_box_report report;
    char text[BLACK_BOX_TEXT_BYTES];
    memset(name, 'k', sizeof name - 1);
    memset(id, 1, sizeof id); /* each takes four characters */
    memcpy(name + 62, "\xC3\xA9", 2);
    for (int i = 0; i < BLACK_BOX_KINDS_MAX + 9; i++) {
        black_box_add_kind(box, name + 17, name);
        for (int k = 0; k < 20; k++)
            black_box_add_method(box, name + 17);
    }
    struct black_box_task task = {.kind = BLACK_BOX_KINDS_MAX - 1, .method = 19};
    black_box_begin(box, task, troupe_bytes(id, sizeof id));
    assert_false(black_box_read(box, &report)); /* é in it: no kind is called that */
    task.kind = 1;
    black_box_begin(box, task, troupe_bytes(id, sizeof id));
    assert_true(black_box_read(box, &report));
    assert_string_equal(report.method, "19"); /* of which it has fewer */
    assert_int_equal(report.id_len, sizeof id);
    black_box_describe(&report, text);
    assert_true(strlen(text) < sizeof text);
    assert_int_equal(strlen(box->kinds[2].version), 62); /* not half a character */
}

/* A wild pointer may have hit it: reading makes sense of it or refuses, and reaches nothing else
 * (the address sanitizer watches). */
static void a_damaged_box_is_read_with_care(void **state)
{
    (void)state;
    struct dice dice = dice_new(11);
    uint64_t read_n = 0;
    for (int i = 0; i < 20000; i++) {
        struct black_box_report report;
        char text[BLACK_BOX_TEXT_BYTES];
        begin(BLACK_BOX_CALL, 1, troupe_bytes_of("42"));
        uint8_t *bytes = (uint8_t *)box;
        for (uint64_t n = dice_below(&dice, 8); n > 0; n--) {
            size_t near = offsetof(struct black_box, kinds) + 4 * sizeof box->kinds[0];
            size_t at = dice_below(&dice, n % 2 == 0 ? near : sizeof *box);
            bytes[at] = (uint8_t)dice_throw(&dice);
        }
        if (!black_box_read(box, &report))
            continue;
        read_n++;
        black_box_describe(&report, text);
        assert_true(strlen(text) < sizeof text);
    }
    assert_true(read_n > 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(a_callback_is_told, set_up, tear_down),
        cmocka_unit_test_setup_teardown(the_longest_names_fit, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_damaged_box_is_read_with_care, set_up, tear_down),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
