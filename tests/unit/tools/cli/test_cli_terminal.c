/* The filter before all output of the command. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>
#include <unistd.h>

#include <cmocka.h>

#include "tools/cli/common/terminal.h"
#include "tools/cli/dev/dev.h"

static const struct {
    const char *text, *filtered, *cleaned;
} cases[] = {
    {"Zürich 東京 שלום 🎸", "Zürich 東京 שלום 🎸", "Zürich 東京 שלום 🎸"},
    {"a\tb\n", "a\tb\n", "a?b?"},
    {"\033[2J\a\r\177", "\\u001b[2J\\u0007\\u000d\\u007f", "?[2J???"},
    {"\xc2\x9b[\xc2\x80\xc2\xa0", "\\u009b[\\u0080\xc2\xa0", "?[?\xc2\xa0"},
    {"\xe2\x80\xaex\xe2\x80\xac", "\\u202ex\\u202c", "?x?"},
    {"\xe2\x81\xa6x\xe2\x81\xa9\xe2\x80\xa8", "\\u2066x\\u2069\\u2028", "?x??"},
    {"\x9b[\xc0\x9b\xe0\x80\x9b", "\\x9b[\\xc0\\x9b\\xe0\\x80\\x9b", "?[???"},
    {"\xe2\x80\033\xc3.", "\\xe2\\x80\\u001b\\xc3.", "???."},
};

/* Writes the text so many times, in pieces of so many bytes, and returns what has come out. */
static const char *filtered(const char *text, size_t times, size_t piece)
{
    static char out[1 << 17];
    FILE *kept = tmpfile(), *file = terminal_open(fileno(kept));
    for (size_t i = 0; i < times; i++)
        for (size_t at = 0, len = strlen(text); at < len; at += piece) {
            fwrite(text + at, 1, len - at < piece ? len - at : piece, file);
            if (times == 1)
                fflush(file);
        }
    assert_int_equal(fclose(file), 0);
    out[pread(fileno(kept), out, sizeof out - 1, 0)] = '\0';
    fclose(kept);
    return out;
}

static void what_a_terminal_obeys_is_escaped_however_it_is_cut(void **state)
{
    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++)
        for (size_t piece = 1; piece <= 8; piece++)
            assert_string_equal(filtered(cases[i].text, 1, piece), cases[i].filtered);
    assert_int_equal(strlen(filtered("\033\xf4\x90\x80\x80", 5000, 5)), 5000 * (6 + 4 * 4));
}

static void cells_are_cleaned_of_the_same(void **state)
{
    (void)state;
    char text[64];
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        strcpy(text, cases[i].text);
        terminal_clean(text);
        assert_string_equal(text, cases[i].cleaned);
    }
}

static void logged_text_cannot_imitate_a_line_of_troupe_dev(void **state)
{
    (void)state;
    const char *line = "{\"msg\":\"entity says\",\"entity\":\"note/a\\nb\","
                       "\"text\":\"hi\\nnode: stopped\\r\\u001b[2J\\n\"}";
    char news[DEV_TEXT_BYTES], out[128] = "";
    FILE *kept = tmpfile(), *original = stdout;
    stdout = terminal_open(fileno(kept));
    dev_log_read(line, strlen(line), false, news);
    fclose(stdout);
    stdout = original;
    assert_true(pread(fileno(kept), out, sizeof out - 1, 0) > 0);
    fclose(kept);
    assert_string_equal(out, "note/a?b: hi\n  node: stopped\\u000d\\u001b[2J\n");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(what_a_terminal_obeys_is_escaped_however_it_is_cut),
        cmocka_unit_test(cells_are_cleaned_of_the_same),
        cmocka_unit_test(logged_text_cannot_imitate_a_line_of_troupe_dev),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
