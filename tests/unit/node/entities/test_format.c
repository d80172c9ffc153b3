/* The states and entries of a worker's kind are compared by their JSON values. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "node/entities/format/format.h"

static void the_comparison_and_the_hash_ignore_only_the_spelling(void **state)
{
    (void)state;
    static const struct {
        const char *a, *b;
        bool is_same;
    } cases[] = {
        {"{\"a\":1,\"b\":2}", "{\"b\":2,\"a\":1}", true},
        {"[{\"a\":1,\"b\":[]}]", "[ { \"b\": [ ], \"a\": 1 } ]", true},
        {"{\"a\":\"b\"}", "{\"\\u0061\":\"\\u0062\"}", true},
        {"{\"a\":1,\"b\":2}", "{\"a\":2,\"b\":1}", false},
        {"[1,2]", "[2,1]", false},
        {"[1]", "[\"1\"]", false},
        {"[]", "{}", false},
    };
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        struct troupe_bytes a = troupe_bytes_of(cases[i].a), b = troupe_bytes_of(cases[i].b);
        assert_int_equal(format_worker.is_same(a, b), cases[i].is_same);
        assert_int_equal(format_worker.hash(a) == format_worker.hash(b), cases[i].is_same);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_comparison_and_the_hash_ignore_only_the_spelling),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
