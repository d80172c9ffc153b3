/* Text as editors, Windows and spreadsheets save it. */
#include "common/base/text.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

/* last: cmocka wants the ones above */
#include <cmocka.h>

enum { ROOM_BYTES = 64 };

static void lines_are_the_same_whoever_saved_them(void **state)
{
    static const struct {
        const char *saved, *plain;
    } cases[] = {
        {"a\nb\n", "a\nb\n"},
        {"a\r\nb\r\n", "a\nb\n"},
        {"a\rb\r", "a\nb\n"},
        {"a\r\r\nb", "a\nb"},
        {TEXT_MARK "a\r\n", "a\n"},
        {TEXT_MARK, ""},
        {"", ""},
        {"\r\ra", "\n\na"},
        {"a" TEXT_MARK "\n", "a" TEXT_MARK "\n"},
    };
    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        char text[ROOM_BYTES], why[TEXT_WHY_BYTES] = "";
        size_t len = strlen(cases[i].saved);
        memcpy(text, cases[i].saved, len);
        assert_true(text_clean(text, &len, why));
        assert_string_equal(text, cases[i].plain);
        assert_int_equal(len, strlen(cases[i].plain));
    }
}

static void what_is_no_text_is_told(void **state)
{
    static const struct {
        const char *saved;
        size_t len;
        const char *why;
    } cases[] = {
        {"\xFF\xFE"
         "a\0\n\0",
         6, "the file is UTF-16, which Windows calls Unicode"},
        {"\xFE\xFF\0a\0\n", 6, "the file is UTF-16"},
        {"a\r\nb\0c\n", 7, "line 2: found a zero byte"},
    };
    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        char text[ROOM_BYTES], why[TEXT_WHY_BYTES] = "";
        size_t len = cases[i].len;
        memcpy(text, cases[i].saved, len);
        assert_false(text_clean(text, &len, why));
        assert_non_null(strstr(why, cases[i].why));
        assert_non_null(strstr(why, "save it as UTF-8"));
    }
}

static void blanks_are_what_looks_like_them(void **state)
{
    static const char *const blanks[] = {
        " ", "\t", "\xC2\xA0", "\xE2\x80\xAF", "\xE2\x80\x8B", "\xE3\x80\x80", TEXT_MARK};
    (void)state;
    for (size_t i = 0; i < sizeof blanks / sizeof blanks[0]; i++) {
        char text[ROOM_BYTES];
        assert_int_equal(text_blank(blanks[i]), strlen(blanks[i]));
        snprintf(text, sizeof text, "%s %sa%sb%s", blanks[i], blanks[i], blanks[i], blanks[i]);
        char *trimmed = text_trim(text), *end = text_word_end(trimmed);
        assert_int_equal(end - trimmed, 1);
        assert_string_equal(text_skip(end), "b");
    }
    static const char *const others[] = {"",     "a",        "é",      "–",     "\n",
                                         "\xC2", "\xE2\x80", "\u200C", "\u200D"};
    for (size_t i = 0; i < sizeof others / sizeof others[0]; i++)
        assert_int_equal(text_blank(others[i]), 0);
    char none[] = " \t";
    assert_string_equal(text_trim(none), "");
}

static void quotations_end_where_they_say(void **state)
{
    static const struct {
        char text[ROOM_BYTES];
        const char *rest; /* from the closing mark on; NULL: no quotation */
    } cases[] = {
        {"\"a b\" c", "\" c"},      {"'a\"b'", "'"}, {"“a”", "”"}, {"„a“ b", "“ b"}, {"«a»", "»"},
        {"'s-Hertogenbosch", NULL}, {"a", NULL},     {"\"", NULL},
    };
    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        char text[ROOM_BYTES];
        memcpy(text, cases[i].text, sizeof text);
        const char *end = text_quoted_end(text);
        assert_int_equal(end == NULL, cases[i].rest == NULL);
        if (end != NULL)
            assert_string_equal(end, cases[i].rest);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(lines_are_the_same_whoever_saved_them),
        cmocka_unit_test(what_is_no_text_is_told),
        cmocka_unit_test(blanks_are_what_looks_like_them),
        cmocka_unit_test(quotations_end_where_they_say),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
