/* Finding, caching and reloading time zone files. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <cmocka.h>

#include "common/os/zones.h"

static void only_zone_names_are_found(void **state)
{
    static const char *const others[] = {"",
                                         "Europe",
                                         "Europe/",
                                         "Europe//Berlin",
                                         "Europe/Berlin/",
                                         "/Europe/Berlin",
                                         "Asia/../Europe/Berlin",
                                         "localtime",
                                         "right/UTC",
                                         "leapseconds",
                                         "Berlin"};
    struct zones zones = {0};
    assert_int_not_equal(zones_find(&zones, "america/ARGENTINA/buenos_aires").len, 0);
    for (size_t i = 0; i < sizeof others / sizeof others[0]; i++)
        assert_int_equal(zones_find(&zones, others[i]).len, 0);
    zones_close(&zones);
}

static void write_file(const char *path, const char *text)
{
    FILE *file = fopen(path, "w");
    assert_non_null(file);
    fputs(text, file);
    assert_int_equal(fclose(file), 0);
}

static void a_reload_reads_changed_files(void **state)
{
    char folder[1024], path[1100];
    struct zones zones = {0};
    const char *tmp = getenv("TMPDIR");
    snprintf(folder, sizeof folder, "%s/zones-XXXXXX", tmp == NULL ? "/tmp" : tmp);
    assert_non_null(mkdtemp(folder));
    snprintf(path, sizeof path, "%s/Atlantis", folder);
    setenv("TZDIR", folder, 1);
    assert_int_equal(zones_find(&zones, "Atlantis").len, 0);
    write_file(path, "TZif1");
    assert_int_equal(zones_find(&zones, "Atlantis").len, 5);
    write_file(path, "TZif22");
    assert_int_equal(zones_find(&zones, "Atlantis").len, 5);
    zones_reload(&zones);
    assert_int_equal(zones_find(&zones, "Atlantis").len, 6);
    unlink(path);
    rmdir(folder);
    zones_reload(&zones);
    assert_int_equal(zones_find(&zones, "Atlantis").len, 6);
    zones_close(&zones);
}

/* Browsers report such names, so stored schedules have them. */
static void a_former_name_is_found(void **state)
{
    char path[PATH_MAX];
    assert_true(zones_path("asia/calcutta", path));
    assert_non_null(strstr(path, "/Asia/Calcutta"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(only_zone_names_are_found),
        cmocka_unit_test(a_reload_reads_changed_files),
        cmocka_unit_test(a_former_name_is_found),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
