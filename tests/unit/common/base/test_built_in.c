/* The table of built-in methods, read by column: which methods have each property. The ACL, the
 * audit log, retries and durability depend on it. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include <cmocka.h>

#include "common/base/built_in.h"

static void expect_methods(unsigned flag, const char *expected)
{
    char names[128] = "";
    size_t len = 0;
    for (int method = 0; method < BUILT_IN_END; method++) {
        if (method_has(method, flag))
            len += (size_t)snprintf(names + len, sizeof names - len, "%s%s", len == 0 ? "" : " ",
                                    method_built_in(method)->name);
    }
    assert_string_equal(names, expected);
}

static void each_property_has_its_methods(void **state)
{
    (void)state;
    expect_methods(BUILT_IN_READS, "$view $get $output $query");
    expect_methods(BUILT_IN_OPERATES, "$import $purge $keeper $entries $history $clear_history");
    expect_methods(BUILT_IN_CHANGES, "$import $purge");
    expect_methods(BUILT_IN_DURABLE, "$import");
    expect_methods(BUILT_IN_VISITS, "$import $keeper $entries $index $history $clear_history");
    expect_methods(BUILT_IN_IDEMPOTENT,
                   "$later $keeper $task $entries $roles $query $index $history $clear_history");
    expect_methods(BUILT_IN_CONTINUES, "$later");
    expect_methods(BUILT_IN_BEFORE_START, "$import $task $index $history $clear_history");
    expect_methods(BUILT_IN_NO_STATE, "$purge");
    expect_methods(BUILT_IN_FROM_COPY, "$view");
    expect_methods(BUILT_IN_MUST_EXIST, "$get");
    expect_methods(BUILT_IN_MOVES, "$keeper");
    expect_methods(BUILT_IN_NODES_ONLY, "$task $roles $index");
    expect_methods(BUILT_IN_OVERTAKES, "$task $output");
    expect_methods(BUILT_IN_NOT_FOR_END_USERS, "$plans $transaction");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(each_property_has_its_methods),
    };
    return cmocka_run_group_tests_name("built_in", tests, NULL, NULL);
}
