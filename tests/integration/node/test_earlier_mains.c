/* Plug-ins, programs and data of earlier versions go on working: with the libtroupe of then and
 * with today's, against a node of today, on what a node of then has saved. tools/dev/old-release
 * builds those versions; without them only today's libraries are tried. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "tests/integration/fixtures/node_proc.h"
#include "tests/integration/fixtures/pg_fixture.h"

/* last: cmocka wants the ones above */
#include <cmocka.h>

enum { PATH_BYTES = 512 };

struct version {
    const char *name, *program; /* old_program, as it was built then */
};

static const struct version versions[] = {
    {"0.1", TEST_OLD_PROGRAM_0}, {"0.2", TEST_OLD_PROGRAM_1}, {"0.3", TEST_OLD_PROGRAM_1},
    {"0.4", TEST_OLD_PROGRAM_1}, {"0.5", TEST_OLD_PROGRAM_1},
};
enum { VERSIONS = sizeof versions / sizeof versions[0] };

static char dir[64], address[NODE_ADDRESS_BYTES];
static struct proc node = {.out = -1}, other = {.out = -1};
static struct pg_fixture pg;

static int set_up(void **state)
{
    (void)state;
    proc_temp_dir(dir);
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    proc_close(&other);
    proc_close(&node);
    pg_fixture_close(&pg);
    proc_remove_dir(dir);
    return 0;
}

static const char *built(const struct version *version, const char *file)
{
    static char paths[4][PATH_BYTES];
    static unsigned next;
    char *path = paths[next++ % 4];
    snprintf(path, PATH_BYTES, TEST_OLD_RELEASES "/%s/build/release/%s", version->name, file);
    return path;
}

/* Runs a program to its end, which has to be a good one, and has to have said the text. */
static void run(const char *const *argv, const char *libraries, const char *text)
{
    char path[PATH_BYTES + 32], call[NODE_ADDRESS_BYTES + 16];
    snprintf(path, sizeof path, "LD_LIBRARY_PATH=%s", libraries);
    snprintf(call, sizeof call, "TROUPE_NODE=%s", address);
    proc_start(&other, &(struct proc_options){.argv = argv,
                                              .env = (const char *const[]){path, call, NULL},
                                              .dir = dir});
    int code = proc_wait_exit(&other, PROC_TIMEOUT_MS);
    if (code != 0 || !proc_has_line(&other, text))
        fail_msg("%s ended with %d, and without '%s': %s", argv[0], code, text, other.log);
    proc_close(&other);
}

/* The counter stands at value then. */
static void count(const struct version *version, const char *libraries, unsigned value)
{
    char text[64];
    snprintf(text, sizeof text, "OK {\"value\":\"%u\"}", value);
    run((const char *const[]){version->program, address, NULL}, libraries, text);
}

/* Without the settings that tests give to today's nodes by the environment: old ones refuse what
 * they do not know. `option` may be NULL. */
static void start(const char *program, const char *kinds, const char *store, const char *option)
{
    proc_start(&node,
               &(struct proc_options){
                   .argv = (const char *const[]){"env", "-u", "TROUPE_SLOW_CALL", "-u",
                                                 "TROUPE_SLOW_COMMIT", program, "--listen",
                                                 "127.0.0.1:0", "--kinds", kinds, "--store", store,
                                                 "--log-format", "json", option, NULL},
                   .dir = dir});
    node_wait_ready(&node, address);
}

static void old_programs_find_todays_client(void **state)
{
    (void)state;
    start(NODE_PROGRAM, NODE_COUNTER, "memory:", NULL);
    for (size_t i = 0; i < VERSIONS; i++)
        count(&versions[i], TEST_LIBRARIES, 5 * ((unsigned)i + 1));
    node_stop(&node);
}

/* A node of then counts to 5, and today's goes on from there with the plug-in of then. */
static void go_on(const struct version *version, const char *store)
{
    const char *libraries = built(version, "lib"), *counter = built(version, "lib/counter.so");
    start(built(version, "bin/troupe-node"), counter, store, NULL);
    count(version, libraries, 5);
    node_stop(&node);
    run((const char *const[]){NODE_PROGRAM, "migrate", "--store", store, NULL}, "", "schema");
    start(NODE_PROGRAM, counter, store, NULL);
    count(version, libraries, 10);
    run((const char *const[]){built(version, "bin/troupe"), "call", "counter/old", "incr", NULL},
        libraries, "\"11\"");
    run((const char *const[]){built(version, "bin/troupe"), "status", NULL}, libraries, "");
    node_stop(&node);
}

/* Kills an old node and its guardian while a change is only in the trail. */
static void recover_trail(const struct version *version, const char *store)
{
    static char reply[NODE_REPLY_BYTES];
    const char *counter = built(version, "lib/counter.so");
    start(built(version, "bin/troupe-node"), counter, store, "--run-folder=run");
    count(version, TEST_LIBRARIES, 5);
    assert_int_equal(node_call_once(address, "counter/old", "incr", "", reply), TROUPE_OK);
    proc_close(&node);
    run((const char *const[]){"flock", "run", "echo", "unlocked", NULL}, "", "unlocked");
    if (strncmp(store, "sqlite:", strlen("sqlite:")) != 0)
        run((const char *const[]){NODE_PROGRAM, "migrate", "--store", store, NULL}, "", "schema");
    start(NODE_PROGRAM, counter, store, "--run-folder=run");
    count(version, TEST_LIBRARIES, 11);
    node_stop(&node);
}

static bool is_built(const struct version *version)
{
    bool is = access(built(version, "../../built"), R_OK) == 0;
    if (!is)
        printf("skipped: version %s is not built (tools/dev/old-release)\n", version->name);
    return is;
}

static void files_go_on(void **state)
{
    const struct version *version = *state;
    if (!is_built(version))
        skip();
    go_on(version, "sqlite:troupe.db");
}

static void databases_go_on(void **state)
{
    const struct version *version = *state;
    char url[256];
    if (!is_built(version) || !pg_fixture_open(&pg))
        skip();
    pg_fixture_url(&pg, "postgres", url, sizeof url);
    go_on(version, url);
}

static void trails_reach_files(void **state)
{
    if (!is_built(*state))
        skip();
    recover_trail(*state, "sqlite:troupe.db");
}

static void trails_reach_databases(void **state)
{
    char url[256];
    if (!is_built(*state) || !pg_fixture_open(&pg))
        skip();
    pg_fixture_url(&pg, "postgres", url, sizeof url);
    recover_trail(*state, url);
}

#define OF_VERSION(test, i)                                                                        \
    {                                                                                              \
#test ", " #i, test, set_up, tear_down, (void *)(uintptr_t)&versions[i]                    \
    }

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(old_programs_find_todays_client, set_up, tear_down),
        OF_VERSION(files_go_on, 0),
        OF_VERSION(files_go_on, 1),
        OF_VERSION(files_go_on, 2),
        OF_VERSION(files_go_on, 3),
        OF_VERSION(files_go_on, 4),
        OF_VERSION(databases_go_on, 0),
        OF_VERSION(databases_go_on, 1),
        OF_VERSION(databases_go_on, 2),
        OF_VERSION(databases_go_on, 3),
        OF_VERSION(databases_go_on, 4),
        OF_VERSION(trails_reach_files, 2),
        OF_VERSION(trails_reach_files, 3),
        OF_VERSION(trails_reach_files, 4),
        OF_VERSION(trails_reach_databases, 2),
        OF_VERSION(trails_reach_databases, 3),
        OF_VERSION(trails_reach_databases, 4),
    };
    return cmocka_run_group_tests_name("earlier mains", tests, NULL, NULL);
}
