/* A file of settings, as people write it: the same meaning for all who read it. */
#include "common/os/settings_file.h"

#include <fcntl.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "common/base/text.h"
#include "troupe/error.h"

/* last: cmocka wants the ones above */
#include <cmocka.h>

static char dir[] = "/tmp/troupe-settings-XXXXXX", errmsg[SETTINGS_ERRMSG_BYTES];

/* Notes lines as "[section]name=value;". */
static int note(void *data, const struct settings_line *line, char why[SETTINGS_ERRMSG_BYTES])
{
    char *all = data;
    if (strcmp(line->name, "bad") == 0) {
        snprintf(why, SETTINGS_ERRMSG_BYTES, "no such setting");
        return TROUPE_EINVAL;
    }
    snprintf(all + strlen(all), SETTINGS_ERRMSG_BYTES - strlen(all), "[%s]%s=%s;", line->section,
             line->name, line->value);
    return 0;
}

static void write_file(const char *name, const char *text)
{
    FILE *f = fopen(name, "w");
    assert_non_null(f);
    assert_true(fputs(text, f) >= 0);
    assert_int_equal(fclose(f), 0);
}

static int read_text(const char *text, char all[SETTINGS_ERRMSG_BYTES])
{
    write_file("conf", text);
    all[0] = errmsg[0] = '\0';
    return settings_file_read("conf", note, all, errmsg);
}

static void a_file_means_what_it_shows(void **state)
{
    static const struct {
        const char *text, *meaning;
    } cases[] = {
        {"a = 1\nb: 2\n", "[]a=1;[]b=2;"},
        {TEXT_MARK "a = 1\r\n\r\n# b = 2\r\n; c = 3\r\nd=4", "[]a=1;[]d=4;"},
        {"a = 1\rb = 2\r", "[]a=1;[]b=2;"},
        {"a = 1\n  b = 2\n\t[node]\n\tc = 3\n", "[]a=1;[]b=2;[node]c=3;"},
        {"a =\xC2\xA0"
         "1\xC2\xA0\n",
         "[]a=1;"},
        {"a = x.db   # ours\nb = x ; ours\nc = 5 #\n", "[]a=x.db;[]b=x;[]c=5;"},
        {"a = rack #1\nb = x#y\nc = #1\nd = # none\n", "[]a=rack #1;[]b=x#y;[]c=#1;[]d=;"},
        {"a = \"x y\"\nb = 'x' # y\nc = “x”\nd = \"x # y ; z\" ; w\n",
         "[]a=x y;[]b=x;[]c=x;[]d=x # y ; z;"},
        {"a = 's-Hertogenbosch\nb = \"x\" y\n", "[]a='s-Hertogenbosch;[]b=\"x\" y;"},
        {"# gr\xFC\xDF"
         "e\na = 1\n",
         "[]a=1;"},
        {"[node] # a = 1\nb = 2\n[node] ours\n", "[node]b=2;"},
        {"", ""},
    };
    char all[SETTINGS_ERRMSG_BYTES];
    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        if (read_text(cases[i].text, all) != 0)
            fail_msg("%s: %s", cases[i].text, errmsg);
        assert_string_equal(all, cases[i].meaning);
    }
}

static void what_is_wrong_has_its_line(void **state)
{
    static const char *const cases[][2] = {
        {"a = 1\nb\n", "conf, line 2: not of the form 'setting = value'"},
        {"[node\n", "conf, line 1: invalid section header: expected [node]"},
        {"a = 1\n\nbad = 2\nworse\n", "conf, line 3: no such setting"},
        {"zone = S\xFC"
         "d\n",
         "conf, line 1: the value is not UTF-8, but perhaps Windows-1252"},
        {"[node] a = 1\n", "conf, line 1: a section header must be on its own line"},
        {"a\xA0= 1\n", "conf, line 1: the name is not UTF-8"},
        {"\xFF\xFE", "conf: the file is UTF-16"},
    };
    char all[SETTINGS_ERRMSG_BYTES];
    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        assert_int_equal(read_text(cases[i][0], all), TROUPE_EINVAL);
        assert_memory_equal(errmsg, cases[i][1], strlen(cases[i][1]));
    }
    assert_int_equal(settings_file_read("none", note, all, errmsg), TROUPE_EINVAL);
    assert_string_equal(errmsg, "none: No such file or directory");
    assert_int_equal(settings_file_read(".", note, all, errmsg), TROUPE_EINVAL);
    assert_string_equal(errmsg, ".: Is a directory");
}

static void a_store_named_with_its_comment_needs_quotes(void **state)
{
    char all[SETTINGS_ERRMSG_BYTES];
    (void)state;
    write_file("x.db # ours", "");
    assert_int_equal(read_text("store = sqlite:x.db # ours\n", all), TROUPE_EINVAL);
    assert_non_null(strstr(errmsg, "put the value in quotes"));
    assert_int_equal(read_text("a = \"sqlite:x.db # ours\"\nb = \"sqlite:x.db\" # ours\n"
                               "c = x.db # ours\n",
                               all),
                     0);
    assert_string_equal(all, "[]a=sqlite:x.db # ours;[]b=sqlite:x.db;[]c=x.db;");
    assert_int_equal(unlink("x.db # ours"), 0);
}

static void a_file_name_need_not_be_utf8(void **state)
{
    char all[SETTINGS_ERRMSG_BYTES];
    (void)state;
    write_file("s\374d", "");
    assert_int_equal(read_text("web = s\374d\n", all), 0);
    assert_string_equal(all, "[]web=s\374d;");
    assert_int_equal(unlink("s\374d"), 0);
}

static int set_up(void **state)
{
    (void)state;
    return mkdtemp(dir) == NULL || chdir(dir) != 0;
}

static int tear_down(void **state)
{
    (void)state;
    unlink("conf");
    return rmdir(dir);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_file_means_what_it_shows),
        cmocka_unit_test(what_is_wrong_has_its_line),
        cmocka_unit_test(a_store_named_with_its_comment_needs_quotes),
        cmocka_unit_test(a_file_name_need_not_be_utf8),
    };
    return cmocka_run_group_tests(tests, set_up, tear_down);
}
