/* Zone names are removed from timestamps, and from no other strings. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "proto/json/zone_names.h"

#define MOMENT "{\"type\":\"string\",\"format\":\"date-time\"}"
#define TEXT   "{\"type\":\"string\"}"
#define NAMED  "\"2030-10-26T09:00:00Z[UTC]\""
#define BARE   "\"2030-10-26T09:00:00Z\"     "

static void the_schema_decides_which_strings_change(void **state)
{
    (void)state;
    static const struct {
        const char *schema, *json, *expected;
    } cases[] = {
        {MOMENT, NAMED, BARE},
        {MOMENT, BARE, BARE},
        {MOMENT, "\"]\"", "\"]\""},
        {MOMENT, "\"the hall number 4 [north]\"", "\"the hall number 4 [north]\""},
        {MOMENT, "\"2030-10-26T09:00 or so[Ann]\"", "\"2030-10-26T09:00 or so[Ann]\""},
        {TEXT, NAMED, NAMED},
        {"{}", "{\"a\":[" NAMED "]}", "{\"a\":[" NAMED "]}"},
        {"{\"anyOf\":[{\"type\":\"null\"}," MOMENT "," MOMENT "]}", NAMED, BARE},
        {"{\"properties\":{\"a\":" TEXT ",\"b\":" MOMENT "}}",
         "{ \t\"a\":" NAMED ",\"b\":" NAMED "}", "{ \t\"a\":" NAMED ",\"b\":" BARE "}"},
        {"{\"properties\":{\"ä\":" MOMENT "}}", "{\"\\u00e4\":" NAMED "}",
         "{\"\\u00e4\":" BARE "}"},
        {"{\"items\":" MOMENT "}", "[" NAMED ",-0," NAMED "]", "[" BARE ",-0," BARE "]"},
        {"{\"prefixItems\":[" TEXT "," MOMENT "]}", "[" NAMED "," NAMED "," NAMED "]",
         "[" NAMED "," BARE "," NAMED "]"},
        {"{\"additionalProperties\":" MOMENT "}", "{" NAMED ":" NAMED "}", "{" NAMED ":" BARE "}"},
        {"{\"propertyNames\":" MOMENT "}", "{" NAMED ":" NAMED "}", "{" BARE ":" NAMED "}"},
        {"{\"items\":true}", "[" NAMED "]", "[" NAMED "]"},
    };
    struct arena arena;
    arena_init(&arena, 0, 1 << 20);
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        struct troupe_bytes result = json_drop_zone_names(&arena, troupe_bytes_of(cases[i].schema),
                                                          troupe_bytes_of(cases[i].json));
        assert_string_equal((const char *)result.data, cases[i].expected);
    }
    arena_close(&arena);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(the_schema_decides_which_strings_change)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
