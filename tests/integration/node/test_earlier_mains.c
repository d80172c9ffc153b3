/* The current node works with the plugins, libtroupe and command of the previous release, refuses
 * older plugins, and recovers the trails of killed old nodes. tools/dev/old-release builds those
 * releases. tests/integration/versions/old_data.py tests their stored data. */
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

static const char *built(const char *version, const char *file)
{
    static char paths[4][PATH_BYTES];
    static unsigned next;
    char *path = paths[next++ % 4];
    snprintf(path, PATH_BYTES, TEST_OLD_RELEASES "/%s/build/release/%s", version, file);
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
static void count(const char *libraries, unsigned value)
{
    char text[64];
    snprintf(text, sizeof text, "OK {\"value\":\"%u\"}", value);
    run((const char *const[]){TEST_OLD_PROGRAM, address, NULL}, libraries, text);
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

static bool is_built(const char *version)
{
    bool is = access(built(version, "../../built"), R_OK) == 0;
    if (!is)
        printf("skipped: version %s is not built (tools/dev/old-release)\n", version);
    return is;
}

static void previous_programs_work(void **state)
{
    const char *version = *state;
    if (!is_built(version))
        skip();
    start(NODE_PROGRAM, built(version, "lib/counter.so"), "memory:", NULL);
    const char *libraries = built(version, "lib"), *command = built(version, "bin/troupe");
    count(libraries, 5);
    count(TEST_LIBRARIES, 10);
    run((const char *const[]){command, "call", "counter/old", "incr", NULL}, libraries, "\"11\"");
    node_stop(&node);
}

static void old_plugin_is_refused(void **state)
{
    if (!is_built(*state))
        skip();
    const char *const argv[] = {NODE_PROGRAM,
                                "--listen",
                                "127.0.0.1:0",
                                "--store",
                                "memory:",
                                "--kinds",
                                built(*state, "lib/counter.so"),
                                NULL};
    proc_start(&other, &(struct proc_options){.argv = argv, .dir = dir});
    assert_int_equal(proc_wait_exit(&other, PROC_TIMEOUT_MS), 6);
    assert_true(proc_has_line(&other, "rebuild it"));
}

/* Kills an old node and its guardian while a change is only in the trail. */
static void recover_trail(const char *version, const char *store)
{
    static char reply[NODE_REPLY_BYTES];
    start(built(version, "bin/troupe-node"), built(version, "lib/counter.so"), store,
          "--run-folder=run");
    count(TEST_LIBRARIES, 5);
    assert_int_equal(node_call_once(address, "counter/old", "incr", "", reply), TROUPE_OK);
    proc_close(&node);
    run((const char *const[]){"flock", "run", "echo", "unlocked", NULL}, "", "unlocked");
    if (strncmp(store, "sqlite:", strlen("sqlite:")) != 0)
        run((const char *const[]){NODE_PROGRAM, "migrate", "--store", store, NULL}, "", "schema");
    start(NODE_PROGRAM, NODE_COUNTER, store, "--run-folder=run");
    count(TEST_LIBRARIES, 11);
    node_stop(&node);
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

#define OF_VERSION(test, version)                                                                  \
    {                                                                                              \
#test ", " version, test, set_up, tear_down, (char[])                                      \
        {                                                                                          \
            version                                                                                \
        }                                                                                          \
    }

int main(void)
{
    const struct CMUnitTest tests[] = {
        OF_VERSION(previous_programs_work, "0.5"), OF_VERSION(old_plugin_is_refused, "0.1"),
        OF_VERSION(old_plugin_is_refused, "0.2"),  OF_VERSION(old_plugin_is_refused, "0.3"),
        OF_VERSION(old_plugin_is_refused, "0.4"),  OF_VERSION(trails_reach_files, "0.3"),
        OF_VERSION(trails_reach_files, "0.4"),     OF_VERSION(trails_reach_files, "0.5"),
        OF_VERSION(trails_reach_databases, "0.3"), OF_VERSION(trails_reach_databases, "0.4"),
        OF_VERSION(trails_reach_databases, "0.5"),
    };
    return cmocka_run_group_tests_name("earlier mains", tests, NULL, NULL);
}
