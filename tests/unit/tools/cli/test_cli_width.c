/* How many terminal columns a text takes, whatever the user's locale is. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "tools/cli/common/output.h"

static void characters_have_their_widths(void **state)
{
    static const struct {
        const char *text;
        size_t width;
    } cases[] = {{"", 0},  {"köln", 4}, {"ko\u0308ln", 4}, {"東京", 4},
                 {"🎭", 2}, {"a\tb", 3}, {"a\377東", 4},    {"a\346", 2}};
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++)
        assert_int_equal(output_width(cases[i].text, strlen(cases[i].text)), cases[i].width);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(characters_have_their_widths)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
