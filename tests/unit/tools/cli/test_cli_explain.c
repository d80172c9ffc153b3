/* troupe explain: which entry of the catalogue belongs to a line of the log. That the catalogue has
 * all messages is seen by tools/dev/messages. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <stdio.h>
#include <string.h>

#include "tools/cli/admin/catalogue.h"

static void is_explained_as(const char *line, const char *expected)
{
    char message[CATALOGUE_TEXT_BYTES];
    bool loud = false;
    assert_true(catalogue_message(line, message, &loud));
    assert_true(loud);
    struct catalogue_entry entry = catalogue_find(message);
    assert_non_null(entry.message.at);
    assert_int_equal(entry.message.len, strlen(expected));
    assert_memory_equal(entry.message.at, expected, strlen(expected));
}

static void lines_of_all_forms(void **state)
{
    (void)state;
    is_explained_as("ts=T level=warn msg=\"the store cannot be reached; trying again\" why=x",
                    "the store cannot be reached; trying again");
    is_explained_as("Dec 23 h troupe[1]: {\"ts\":\"T\",\"level\":\"error\",\"msg\":\"the node "
                    "died\",\"how\":\"\\\"x\\\"\"}\n",
                    "the node died");
    is_explained_as("ts=T level=error msg=store text=\"postgres: connection closed: \\\"h\\\" "
                    "is away\"",
                    "postgres: connection closed: …");
}

/* Programs that collect logs write JSON in their own way. */
static void blanks_in_json_make_no_difference(void **state)
{
    (void)state;
    is_explained_as(
        "{ \"ts\" : \"T\", \"level\" : \"error\", \"why\": \"msg\", \"msg\": \"the node died\" }",
        "the node died");
}

static void lines_that_need_no_explanation(void **state)
{
    (void)state;
    char message[CATALOGUE_TEXT_BYTES];
    bool loud = true;
    assert_true(catalogue_message("ts=T level=info msg=ready address=x", message, &loud));
    assert_string_equal(message, "ready");
    assert_false(loud);
    assert_null(catalogue_find(message).message.at);
    assert_false(catalogue_message("no line of a node", message, &loud));
}

/* Looks up the pattern with a value for each "…". */
static struct catalogue_entry find_filled(const char *pattern, const char *end)
{
    char message[CATALOGUE_TEXT_BYTES] = "";
    size_t len = 0;
    for (const char *at = pattern; at < end; at++) {
        bool gap = strncmp(at, "…", strlen("…")) == 0;
        len += (size_t)snprintf(message + len, sizeof message - len, gap ? "a 7" : "%c", *at);
        at += gap ? strlen("…") - 1 : 0;
    }
    return catalogue_find(message);
}

static void each_entry_is_found_by_its_own_message(void **state)
{
    (void)state;
    struct catalogue_entry entry = {0};
    size_t n = 0;
    for (; catalogue_next(&entry); n++) {
        struct catalogue_entry found =
            find_filled(entry.message.at, entry.message.at + entry.message.len);
        assert_ptr_equal(found.message.at, entry.message.at);
        assert_true(entry.means.len > 0 && entry.todo.len > 0);
    }
    assert_true(n > 100);
}

static void words_are_found_in_any_case(void **state)
{
    (void)state;
    struct catalogue_entry entry = catalogue_find("the node died");
    assert_true(catalogue_has(&entry, "NODE died"));
    assert_false(catalogue_has(&entry, "means"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(lines_of_all_forms),
        cmocka_unit_test(blanks_in_json_make_no_difference),
        cmocka_unit_test(lines_that_need_no_explanation),
        cmocka_unit_test(each_entry_is_found_by_its_own_message),
        cmocka_unit_test(words_are_found_in_any_case),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
