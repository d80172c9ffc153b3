/* How `troupe dev` sees that files have changed. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cmocka.h>

#include "tools/cli/dev/dev.h"

static const char *const endings[] = {".ts", NULL};
static const char *const names[] = {"app.ts", "other.ts", "notes.md", "lib/app.ts"};
enum { NAMES_N = sizeof names / sizeof names[0] };
static char work[4096];

static int set_up(void **state)
{
    (void)state;
    const char *base = getenv("TMPDIR");
    snprintf(work, sizeof work, "%s/dev-files.XXXXXX", base != NULL ? base : "/tmp");
    if (mkdtemp(work) == NULL || chdir(work) != 0 || mkdir("lib", 0700) != 0)
        return -1;
    for (size_t i = 0; i < NAMES_N; i++) {
        FILE *file = fopen(names[i], "w");
        if (file == NULL || fclose(file) != 0)
            return -1;
    }
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    for (size_t i = 0; i < NAMES_N; i++)
        unlink(names[i]);
    return rmdir("lib") == 0 && chdir("/") == 0 ? rmdir(work) : -1;
}

/* If a file were read twice, a save between the two reads would cause two reloads. */
static void each_file_counts_once(void **state)
{
    (void)state;
    uint64_t others = dev_file_version("./other.ts") + dev_file_version("./lib/app.ts");
    assert_int_equal(dev_files_version(".", "app.ts", endings),
                     dev_file_version("app.ts") + others);
    assert_int_equal(dev_files_version("lib/", "lib/app.ts", endings),
                     dev_file_version("lib/app.ts"));
}

static void without_a_main_file_only_the_folders_files_count(void **state)
{
    (void)state;
    assert_int_equal(dev_files_version("lib", NULL, NULL), dev_file_version("lib/app.ts"));
}

static void the_folder_may_be_a_link(void **state)
{
    (void)state;
    assert_int_equal(symlink("lib", "page"), 0);
    assert_int_equal(dev_files_version("page", NULL, NULL), dev_file_version("page/app.ts"));
    assert_int_equal(unlink("page"), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(each_file_counts_once),
        cmocka_unit_test(without_a_main_file_only_the_folders_files_count),
        cmocka_unit_test(the_folder_may_be_a_link),
    };
    return cmocka_run_group_tests(tests, set_up, tear_down);
}
