/* The list of features (node/runtime/wire.c) has all that the core relies on. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "node/entities/features.h"
#include "node/runtime/wire.h"

static const struct entities es = {.features = node_features};

/* Returns whether the core runs the method, or passes it on without the table. */
static bool needs_no_feature(int method)
{
    return method == METHOD_GET || method == METHOD_LATER || method == METHOD_VIEW ||
           method == METHOD_PURGE || method == METHOD_KEEPER || method == METHOD_TRANSACTION ||
           method == METHOD_QUERY;
}

/* A call of a method that nothing runs would abort the node. */
static void each_built_in_method_has_one_function(void **state)
{
    for (int method = BUILT_IN_FIRST; method < BUILT_IN_END; method++) {
        int n = needs_no_feature(method);
        EACH_FEATURE (&es, f, methods) {
            for (const struct feature_method *own = f->methods; own->run != NULL; own++)
                n += own->method == method;
        }
        if (n != 1)
            fail_msg("the built-in method %d has %d functions", method, n);
    }
}

static void operations_come_with_their_counterparts(void **state)
{
    EACH_FEATURE (&es, f, load)
        assert_true(f->take != NULL && f->part != NULL && f->roll_back != NULL);
    EACH_FEATURE (&es, f, take)
        assert_non_null(f->load);
    EACH_FEATURE (&es, f, mark)
        assert_true(f->roll_back != NULL && f->unmark != NULL);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(each_built_in_method_has_one_function),
        cmocka_unit_test(operations_come_with_their_counterparts),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
