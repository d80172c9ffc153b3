/* A plugin loads only if it was built for the node's interface. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "node/shell/core/kinds.h"
#include "troupe/error.h"

static void another_interface_is_refused(void **state)
{
    static struct kinds kinds;
    char errmsg[KINDS_ERRMSG_BYTES] = "";
    assert_int_equal(kinds_load(&kinds, TEST_STALE_PLUGIN, errmsg), TROUPE_EVERSION);
    assert_non_null(strstr(errmsg, "stale_plugin.so was built for interface"));
    assert_non_null(strstr(errmsg, "rebuild it"));
    assert_int_equal(kinds.n, 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(another_interface_is_refused)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
