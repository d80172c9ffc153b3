/* troupe new-kind: what it writes, and what it leaves alone. That the kind works is seen by
 * tests/integration/workers/new_kind.py. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <dirent.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <unistd.h>

#include "tools/cli/common/cli.h"
#include "tools/cli/common/options.h"

static char work[] = "/tmp/troupe-new-kind.XXXXXX";

static int set_up(void **state)
{
    (void)state;
    return mkdtemp(work) != NULL && chdir(work) == 0 ? 0 : -1;
}

static int tear_down(void **state)
{
    (void)state;
    char command[64];
    snprintf(command, sizeof command, "rm -rf %s", work);
    return chdir("/") == 0 && system(command) == 0 ? 0 : -1;
}

static int new_kind_in(const char *name, const char *dir, const char *language)
{
    char command[] = "new-kind", option[] = "--dir", flag[16], *argv[6] = {command};
    int argc = 1;
    argv[argc++] = strdup(name);
    if (dir != NULL) {
        argv[argc++] = option;
        argv[argc++] = strdup(dir);
    }
    char *mine[] = {argv[1], dir != NULL ? argv[3] : NULL};
    snprintf(flag, sizeof flag, "--%s", language == NULL ? "" : language);
    if (language != NULL)
        argv[argc++] = flag;
    int rc = command_new_kind(argc, argv);
    free(mine[0]);
    free(mine[1]);
    return rc;
}

static int new_kind(const char *name, const char *dir)
{
    return new_kind_in(name, dir, NULL);
}

/* Valid until the next. */
static const char *content(const char *path)
{
    static char text[16384];
    FILE *file = fopen(path, "r");
    assert_non_null(file);
    size_t len = fread(text, 1, sizeof text - 1, file);
    text[len] = '\0';
    assert_int_equal(fclose(file), 0);
    return text;
}

static int files_in(const char *dir)
{
    DIR *entries = opendir(dir);
    int n = 0;
    assert_non_null(entries);
    for (const struct dirent *e; (e = readdir(entries)) != NULL;)
        n += e->d_name[0] != '.';
    closedir(entries);
    return n;
}

static void the_name_is_everywhere(void **state)
{
    (void)state;
    static const char *const files[] = {
        "chat_room/CMakeLists.txt",  "chat_room/README.md",        "chat_room/chat_room.c",
        "chat_room/chat_room.proto", "chat_room/test_chat_room.c",
    };
    enum { FILES_N = sizeof files / sizeof files[0] };
    assert_int_equal(new_kind("chat_room", NULL), EXIT_OK);
    assert_int_equal(files_in("chat_room"), FILES_N);
    for (size_t i = 0; i < FILES_N; i++) {
        assert_null(strcasestr(content(files[i]), "sample"));
        assert_non_null(strstr(content(files[i]), "chat_room"));
    }
    const char *code = content("chat_room/chat_room.c");
    assert_non_null(strstr(code, "ChatRoom__State"));
    assert_non_null(strstr(code, "&chat_room__state__descriptor"));
}

static void odd_names_are_spelled_as_protoc_does(void **state)
{
    (void)state;
    assert_int_equal(new_kind("a2b__3_", "odd"), EXIT_OK);
    assert_non_null(strstr(content("odd/a2b__3_.c"), "A2b3__State"));
}

/* sdk/python names the kind after the class; here are names that cannot be had that way. */
static void a_class_of_python_says_its_kind_if_need_be(void **state)
{
    (void)state;
    static const struct {
        const char *name, *class;
    } cases[] = {
        {"shop", "class Shop(Entity, access=access):"},
        {"chat_room", "class ChatRoom(Entity, access=access):"},
        {"a_bc2_d", "class ABc2D(Entity, access=access):"},
        {"a_b", "class AB(Entity, kind=\"a_b\", access=access):"},
        {"room_", "class Room(Entity, kind=\"room_\", access=access):"},
        {"room_1", "class Room1(Entity, kind=\"room_1\", access=access):"},
        {"none", "class NoneKind(Entity, kind=\"none\", access=access):"},
        {"entity", "class EntityKind(Entity, kind=\"entity\", access=access):"},
        {"policy", "class PolicyKind(Entity, kind=\"policy\", access=access):"},
    };
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        char dir[32], file[64];
        snprintf(dir, sizeof dir, "python-%zu", i);
        snprintf(file, sizeof file, "%s/app.py", dir);
        assert_int_equal(new_kind_in(cases[i].name, dir, "python"), EXIT_OK);
        assert_non_null(strstr(content(file), cases[i].class));
        assert_null(strcasestr(content(file), "sample"));
    }
    assert_int_equal(files_in("python-0"), 3);
    assert_non_null(strstr(content("python-0/.gitignore"), "*.jwt\n"));
}

static void a_react_project_links_the_local_package(void **state)
{
    (void)state;
    assert_int_equal(new_kind_in("tea_room", "react", "react"), EXIT_OK);
    assert_non_null(strstr(content("react/package.json"), "\"troupe\": \"file:/"));
    assert_non_null(strstr(content("react/app.ts"), "class TeaRoom extends Entity"));
    assert_non_null(strstr(content("react/src/Board.tsx"), "useEntity(troupe, \"tea_room\""));
}

static void a_class_of_typescript_says_its_kind_if_need_be(void **state)
{
    (void)state;
    static const char said[] = "static override kind = \"a_b\";";
    assert_int_equal(new_kind_in("tea_room", "typescript", "typescript"), EXIT_OK);
    assert_null(strstr(content("typescript/app.ts"), "override kind"));
    assert_non_null(strstr(content("typescript/app.ts"), "class TeaRoom extends Entity"));
    assert_non_null(strstr(content("typescript/app.ts"), "{ tea_room: typeof TeaRoom }"));
    assert_non_null(strstr(content("typescript/page/page.ts"), "\"tea_room:1\""));
    assert_non_null(strstr(content("typescript/package.json"), "share/troupe/typescript\""));
    assert_int_equal(new_kind_in("a_b", "typescript-2", "typescript"), EXIT_OK);
    assert_non_null(strstr(content("typescript-2/app.ts"), said));
}

static void bad_names_are_refused_with_the_rule(void **state)
{
    (void)state;
    static const struct {
        const char *name, *said;
    } cases[] = {
        {"Chat-Room", "how about chat_room?"},
        {"chat room", "how about chat_room?"},
        {"9lives", "starting with a letter"},
        {"$node", "starting with a letter"},
        {"", "starting with a letter"},
        {"../x", "starting with a letter"},
        {"a/b", "starting with a letter"},
        {"caf\xc3\xa9", "starting with a letter"},
        {"a123456789012345678901234567890123456789012345678901234567890123", "1 to 63 characters"},
    };
    int before = files_in(".");
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        assert_int_equal(new_kind(cases[i].name, NULL), EXIT_USAGE);
        assert_non_null(strstr(usage_last_error(), cases[i].said));
    }
    assert_int_equal(files_in("."), before);
}

static void nothing_is_overwritten(void **state)
{
    (void)state;
    assert_int_equal(mkdir("mine", 0777), 0);
    assert_int_equal(new_kind("room", "mine"), EXIT_OK); /* an empty folder is as good as none */
    FILE *file = fopen("mine/room.c", "w");
    assert_non_null(file);
    fputs("hours of work", file);
    assert_int_equal(fclose(file), 0);
    assert_int_equal(new_kind("room", "mine"), EXIT_USAGE);
    assert_string_equal(content("mine/room.c"), "hours of work");
    assert_int_equal(new_kind("room", "mine/room.c"), EXIT_USAGE);
    assert_string_equal(content("mine/room.c"), "hours of work");
    assert_int_equal(new_kind("room", "no/such/folder"), EXIT_USAGE);
    /* A hidden file is a file, too. */
    assert_int_equal(mkdir("hidden", 0777), 0);
    assert_int_equal(mkdir("hidden/.git", 0777), 0);
    assert_int_equal(new_kind("room", "hidden"), EXIT_USAGE);
}

/* As with a full disk: files of more than 400 bytes cannot be written. */
static void half_a_kind_is_removed(void **state)
{
    (void)state;
    struct rlimit before, small;
    assert_int_equal(getrlimit(RLIMIT_FSIZE, &before), 0);
    small = (struct rlimit){.rlim_cur = 400, .rlim_max = before.rlim_max};
    void (*handler)(int) = signal(SIGXFSZ, SIG_IGN);
    assert_int_equal(setrlimit(RLIMIT_FSIZE, &small), 0);
    int rc = new_kind("room", "full");
    assert_int_equal(setrlimit(RLIMIT_FSIZE, &before), 0);
    signal(SIGXFSZ, handler);
    assert_int_equal(rc, EXIT_ANSWERED);
    assert_int_equal(access("full", F_OK), -1);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_name_is_everywhere),
        cmocka_unit_test(odd_names_are_spelled_as_protoc_does),
        cmocka_unit_test(a_class_of_python_says_its_kind_if_need_be),
        cmocka_unit_test(a_react_project_links_the_local_package),
        cmocka_unit_test(a_class_of_typescript_says_its_kind_if_need_be),
        cmocka_unit_test(bad_names_are_refused_with_the_rule),
        cmocka_unit_test(nothing_is_overwritten),
        cmocka_unit_test(half_a_kind_is_removed),
    };
    return cmocka_run_group_tests(tests, set_up, tear_down);
}
