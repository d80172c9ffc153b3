/* The types of kinds, as `troupe types --typescript` writes them. That a compiler takes them is
 * tested where there is one: sdk/typescript/tests. */
#include "tools/cli/dev/typescript.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

/* Of a kind `venue` with one method. The caller frees it. */
static char *write_types(const char *method, const char *types)
{
    char all[4096], *text = NULL;
    size_t len = 0;
    int n = snprintf(all, sizeof all,
                     "{\"kinds\":[{\"name\":\"venue\",\"methods\":[%s]}],\"types\":{%s}}", method,
                     types);
    assert_true(n > 0 && (size_t)n < sizeof all);
    json_error_t error;
    json_t *json = json_loads(all, 0, &error);
    if (json == NULL)
        fail_msg("%s at %d of %s", error.text, error.position, all);
    FILE *out = open_memstream(&text, &len);
    typescript_write(out, json);
    fclose(out);
    json_decref(json);
    return text;
}

static void expect_in(const char *text, const char *wanted)
{
    if (strstr(text, wanted) == NULL)
        fail_msg("%s is missing in:\n%s", wanted, text);
}

static void schemas_become_types(void **state)
{
    (void)state;
    static const char *const cases[][2] = {
        {"{}", "unknown"},
        {"true", "unknown"},
        {"{\"type\":\"string\",\"format\":\"int64\"}", "string"},
        {"{\"type\":\"integer\"}", "number"},
        {"{\"type\":[\"boolean\",\"null\"]}", "boolean | null"},
        {"{\"const\":\"a\"}", "\"a\""},
        {"{\"enum\":[\"a\",\"\\\"\",3]}", "\"a\" | \"\\\"\" | 3"},
        {"{\"anyOf\":[{\"type\":\"integer\"},{\"type\":\"number\"},{\"type\":\"null\"}]}",
         "number | null"},
        {"{\"allOf\":[{\"type\":\"string\"},{\"enum\":[\"a\"]}]}", "string & \"a\""},
        {"{\"type\":\"array\"}", "unknown[]"},
        {"{\"type\":\"array\",\"items\":{\"enum\":[1,2]}}", "(1 | 2)[]"},
        {"{\"type\":\"array\",\"prefixItems\":[{\"type\":\"string\"},{\"type\":\"number\"}]}",
         "[string, number]"},
        {"{\"type\":\"object\",\"additionalProperties\":{\"type\":\"string\"}}",
         "{ [name: string]: string }"},
        {"{\"properties\":{\"a\":{\"type\":\"null\"},\"b-c\":{}},\"required\":[\"a\"]}",
         "{ a: null; \"b-c\"?: unknown }"},
    };
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        char method[1024], wanted[256];
        snprintf(method, sizeof method,
                 "{\"name\":\"m\",\"text\":\"\",\"reply\":null,\"request\":{\"type\":\"object\","
                 "\"properties\":{\"x\":%s},\"required\":[\"x\"]}}",
                 cases[i][0]);
        snprintf(wanted, sizeof wanted, "    m(request: { x: %s }): void;\n", cases[i][1]);
        char *text = write_types(method, "");
        expect_in(text, wanted);
        free(text);
    }
}

static void methods_are_named_as_clients_have_them(void **state)
{
    (void)state;
    static const char *const cases[][2] = {
        {"book", "book"},         {"book_seat", "bookSeat"},
        {"is_a_seat", "isASeat"}, {"is_a_b", "is_a_b"},
        {"top_10", "top_10"},     {"new", "\"new\""},
        {"a__b", "a__b"},         {"a_", "a_"},
    };
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        char method[256], wanted[256];
        snprintf(method, sizeof method,
                 "{\"name\":\"%s\",\"text\":\"\",\"reply\":null,\"request\":null}", cases[i][0]);
        snprintf(wanted, sizeof wanted, "    %s(): void;\n", cases[i][1]);
        char *text = write_types(method, "");
        expect_in(text, wanted);
        free(text);
    }
}

/* A node fills in fields that are left out of a request; in its answers they are there. */
static void a_message_that_goes_both_ways_has_two_types(void **state)
{
    (void)state;
    char *text =
        write_types("{\"name\":\"move\",\"text\":\"\",\"request\":{\"$ref\":\"#/types/gig.Slot\"},"
                    "\"reply\":{\"$ref\":\"#/types/gig.Slot\"}}",
                    "\"gig.Slot\":{\"type\":\"object\",\"properties\":{\"at\":{\"type\":\"string\","
                    "\"default\":\"\"},\"next\":{\"$ref\":\"#/types/gig.Slot\"}}}");
    expect_in(text, "    move(request?: GigSlotInput): GigSlot;\n");
    expect_in(text, "\nexport interface GigSlot {\n  at: string;\n  next?: GigSlot;\n}\n");
    expect_in(text,
              "\nexport interface GigSlotInput {\n  at?: string;\n  next?: GigSlotInput;\n}\n");
    free(text);
}

static void comments_stay_comments(void **state)
{
    (void)state;
    char *text = write_types("{\"name\":\"m\",\"text\":\"one */ evil(); /*\",\"request\":null,"
                             "\"reply\":null}",
                             "");
    expect_in(text, "    /** one *\\/ evil(); /* */\n    m(): void;\n");
    free(text);
    text = write_types(
        "{\"name\":\"m\",\"text\":\"first *\\n/ second\\r\\n\\n*/\\n\",\"request\":null,"
        "\"reply\":null}",
        "");
    expect_in(text, "    /**\n     * first *\n     * / second \n     *\n     * *\\/\n     */\n");
    free(text);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(schemas_become_types),
        cmocka_unit_test(methods_are_named_as_clients_have_them),
        cmocka_unit_test(a_message_that_goes_both_ways_has_two_types),
        cmocka_unit_test(comments_stay_comments),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
