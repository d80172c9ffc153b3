/* Selects the cases of a cmocka program by name, with the wildcards * and ?:
 *
 *     TEST_CASES='sqlite: *' build/release/tests/test_cluster_crash
 *
 * TEST_CASES_EXCEPT leaves cases out. Every test program links this file. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>

/* last: cmocka needs the headers above */
#include <cmocka.h>

__attribute__((constructor)) static void filter_cases(void)
{
    cmocka_set_test_filter(getenv("TEST_CASES"));
    cmocka_set_skip_filter(getenv("TEST_CASES_EXCEPT"));
}
