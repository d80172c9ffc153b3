/* Runs the commands of "Set up TLS" in docs/operations/security.md on free ports. Then there are
 * three nodes, and alice may read and nothing else. */
#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "tests/integration/fixtures/proc.h"
#include "tests/support/ports.h"

/* last: cmocka wants the ones above */
#include <cmocka.h>

enum {
    DOC_BYTES = 256 << 10,
    SCRIPT_BYTES = 4096,
    NODES = 3,
    CALL_MS = 30000,
};

static const char HEADING[] = "\n## Set up TLS\n";
static const char FENCE[] = "\n```sh\n";
static const char CLI[] = TEST_BIN "/troupe";
static const char PORT[] = ":77${i}0";

static char dir[64], path[512];
static struct proc shell = {.out = -1}, cli = {.out = -1};

/* Three ports for each node: PREFIX10 to 12, 20 to 22, 30 to 32. */
static bool are_free(int prefix)
{
    for (int i = 0; i < 3 * NODES; i++) {
        if (!ports_try(prefix * 100 + 10 + i / 3 * 10 + i % 3))
            return false;
    }
    return true;
}

static int free_prefix(void)
{
    int prefix;
    do
        prefix = ports_reserve(1) / 100;
    while (!are_free(prefix));
    return prefix;
}

/* The first shell block below the heading. */
static void read_commands(char script[SCRIPT_BYTES], int prefix)
{
    static char doc[DOC_BYTES];
    assert_true(proc_read_file(TEST_DOC, doc, sizeof doc));
    const char *at = strstr(doc, HEADING);
    assert_non_null(at);
    at = strstr(at, FENCE);
    assert_non_null(at);
    at += sizeof FENCE - 1;
    const char *end = strstr(at, "\n```"), *port = strstr(at, PORT);
    assert_non_null(end);
    assert_non_null(port);
    assert_true(port < end);
    const char *rest = port + sizeof PORT - 1;
    int len = snprintf(script, SCRIPT_BYTES, "%.*s:%d${i}0%.*s\nwait\n", (int)(port - at), at,
                       prefix, (int)(end - rest), rest);
    assert_true(len < SCRIPT_BYTES);
}

static int set_up(void **state)
{
    (void)state;
    proc_temp_dir(dir);
    snprintf(path, sizeof path, "PATH=%s:%s", TEST_BIN, getenv("PATH"));
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    if (shell.pid != 0)
        kill(-shell.pid, SIGKILL); /* the nodes are in its session */
    proc_close(&shell);
    proc_close(&cli);
    proc_remove_dir(dir);
    return 0;
}

/* As alice, to node i. */
static int call(int prefix, int i, const char *entity, const char *method)
{
    char node[64];
    snprintf(node, sizeof node, "TROUPE_NODE=127.0.0.1:%d%d0", prefix, i);
    const char *const argv[] = {CLI, "call", entity, method, NULL};
    const char *const env[] = {
        path, node, "TROUPE_TLS_CA=ca.pem", "TROUPE_TLS_CERT=alice.pem", "TROUPE_TLS_KEY=alice.key",
        NULL};
    proc_close(&cli);
    proc_start(&cli, &(struct proc_options){.argv = argv, .env = env, .dir = dir});
    int code = proc_wait_exit(&cli, CALL_MS);
    proc_has_line(&cli, "");
    return code;
}

static bool sees_all(int prefix, int i)
{
    long end_ms = proc_now_ms() + PROC_TIMEOUT_MS;
    while (proc_now_ms() < end_ms) {
        if (call(prefix, i, "$node/self", "status") == 0 &&
            proc_has_line(&cli, "\"members_live\":3"))
            return true;
        proc_has_line(&shell, ""); /* so that the nodes can go on logging */
    }
    return false;
}

static void set_up_tls(void **state)
{
    (void)state;
    char script[SCRIPT_BYTES];
    int prefix = free_prefix();
    read_commands(script, prefix);
    const char *const argv[] = {"setsid", "sh", "-c", script, NULL}, *const env[] = {path, NULL};
    proc_start(&shell, &(struct proc_options){.argv = argv, .env = env, .dir = dir});
    for (int i = 1; i <= NODES; i++) {
        if (!sees_all(prefix, i))
            fail_msg("node %d does not see three:\n%s\n%s", i, cli.log, shell.log);
        assert_int_equal(call(prefix, i, "counter/a", "read"), 0);
        assert_int_equal(call(prefix, i, "counter/a", "incr"), 1);
        assert_true(proc_has_line(&cli, "PERMISSION_DENIED: not executed: alice may not call"));
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(set_up_tls, set_up, tear_down),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
