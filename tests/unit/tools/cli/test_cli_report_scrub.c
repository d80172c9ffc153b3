/* A report keeps the words of workers and entities only on request. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include "tools/cli/admin/report_scrub.h"

/* last: cmocka wants the ones above */
#include <cmocka.h>

static bool keeps(const char *text, bool app_text)
{
    json_t *json = json_loads(text, 0, NULL);
    assert_non_null(json);
    report_scrub(json, app_text);
    char *left = json_dumps(json, 0);
    bool kept = strstr(left, "planted") != NULL;
    free(left);
    json_decref(json);
    return kept;
}

static void words_of_the_application_stay_only_on_request(void **state)
{
    static const char *const lines[] = {
        "[{\"msg\": \"a worker has ended\", \"said_last\": \"planted\"}]",
        "[{\"msg\": \"a worker has ended\", \"where\": \"planted\"}]",
        "[{\"msg\": \"worker\", \"text\": \"planted\"}]",
        "[{\"entity\": \"a/b\", \"why\": \"planted\"}]",
        "[\"no worker has said hello. The last one said: planted\"]",
    };
    (void)state;
    for (size_t i = 0; i < sizeof lines / sizeof lines[0]; i++) {
        assert_false(keeps(lines[i], false));
        assert_true(keeps(lines[i], true));
    }
}

static void commands_never_stay_and_words_of_the_guardian_always(void **state)
{
    (void)state;
    assert_false(keeps("{\"command\": \"app --key planted\"}", true));
    assert_true(keeps("{\"entity\": \"a/b\", \"ended_node\": true, \"why\": \"planted\"}", false));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(words_of_the_application_stay_only_on_request),
        cmocka_unit_test(commands_never_stay_and_words_of_the_guardian_always),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
