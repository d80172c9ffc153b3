/* Places in a real plug-in, by the real addr2line. */
#include <dlfcn.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>

#include <cmocka.h>

#include "node/shell/guardian/source_line.h"

enum { WAIT_S = 60 };

static struct black_box_place place;
static char text[SOURCE_LINE_BYTES];

/* The place is the function troupe_plugin. */
static int find_place(void **state)
{
    Dl_info info;
    struct stat file;
    void *plugin = dlopen(PLUGIN, RTLD_LAZY);
    assert_non_null(plugin);
    assert_true(dladdr(dlsym(plugin, "troupe_plugin"), &info));
    assert_int_equal(stat(PLUGIN, &file), 0);
    place =
        (struct black_box_place){.offset = (uintptr_t)info.dli_saddr - (uintptr_t)info.dli_fbase,
                                 .inode = file.st_ino,
                                 .modified_s = file.st_mtime};
    snprintf(place.file, sizeof place.file, "%s", PLUGIN);
    return 0;
}

static void assert_is_offset(void)
{
    char expected[64];
    snprintf(expected, sizeof expected, "mistake.so+0x%llx", (unsigned long long)place.offset);
    source_line_name(&place, WAIT_S, text);
    assert_string_equal(text, expected);
}

static void file_line_and_function_are_named(void **state)
{
    int line = 0, end = 0;
    source_line_name(&place, WAIT_S, text);
    if (sscanf(text, "mistake.c:%d in troupe_plugin%n", &line, &end) != 1 || text[end] != '\0')
        fail_msg("%s", text);
    assert_true(line > 0);
}

static void a_replaced_file_is_not_asked(void **state)
{
    place.modified_s--;
    assert_is_offset();
}

static void an_unknown_address_is_told_as_it_is(void **state)
{
    place.offset = 0xFFFFFFF0;
    assert_is_offset();
}

static void a_damaged_place_is_printable(void **state)
{
    memset(place.file, 0xFF, sizeof place.file);
    source_line_name(&place, WAIT_S, text);
    assert_int_equal(strspn(text, "?"), 50);
    place.file[0] = '\0';
    source_line_name(&place, WAIT_S, text);
    assert_string_equal(text, "");
}

static void without_addr2line_the_offset_is_told(void **state)
{
    setenv("PATH", "/nonexistent", 1);
    assert_is_offset();
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup(file_line_and_function_are_named, find_place),
        cmocka_unit_test_setup(a_replaced_file_is_not_asked, find_place),
        cmocka_unit_test_setup(an_unknown_address_is_told_as_it_is, find_place),
        cmocka_unit_test_setup(a_damaged_place_is_printable, find_place),
        cmocka_unit_test_setup(without_addr2line_the_offset_is_told, find_place), /* the last */
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
