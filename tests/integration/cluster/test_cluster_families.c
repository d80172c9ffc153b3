/* Machines whose only addresses are loopback ones, or whose only others are IPv6: nodes form a
 * cluster there, and the command finds them. Each test has a network namespace of its own, for
 * which it needs root and ip; without them it is skipped. */
#include <sched.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include "tests/integration/fixtures/cluster_fixture.h"

/* last: cmocka wants the ones above */
#include <cmocka.h>

enum { NODES = 3, PORT = 7700, PORTS_EACH = 10 };

static struct cluster c;

static int tear_down(void **state)
{
    (void)state;
    cluster_close(&c);
    return 0;
}

static bool move_away(const char *network)
{
    if (geteuid() == 0 && unshare(CLONE_NEWNET) == 0 && system(network) == 0)
        return true;
    printf("skipped: needs root, ip and network namespaces\n");
    return false;
}

static void expect_status(const char *address)
{
    struct proc command = {.out = -1};
    const char *argv[] = {TEST_CLI, "status", "--node", address, NULL};
    proc_start(&command, &(struct proc_options){.argv = argv});
    assert_int_equal(proc_wait_exit(&command, PROC_TIMEOUT_MS), 0);
    assert_true(proc_has_line(&command, "3 live nodes, 3 of them answered"));
    proc_close(&command);
}

static void expect_cluster(const char *const hosts[NODES])
{
    cluster_open(&c, NULL, NODES, false);
    for (size_t i = 0; i < NODES; i++) {
        c.nodes[i].host = hosts[i];
        c.nodes[i].port = PORT + (int)i * PORTS_EACH;
    }
    cluster_start_all(&c);
    cluster_wait_agreed(&c, CLUSTER_AGREE_MS);
    for (size_t i = 0; i < NODES; i++)
        expect_status(c.nodes[i].address);
    expect_status("localhost:7700"); /* over IPv4 */
    expect_status("localhost:7720"); /* over IPv6 */
    for (size_t i = 0; i < NODES; i++)
        assert_int_equal(cluster_stop(&c, i), 0);
}

static void loopback_is_enough(void **state)
{
    (void)state;
    if (move_away("ip link set lo up"))
        expect_cluster((const char *const[]){"127.0.0.1", "127.0.0.1", "[::1]"});
}

static void ipv6_is_enough(void **state)
{
    (void)state;
    if (move_away("ip link set lo up && ip addr add fd00::1/128 dev lo"))
        expect_cluster((const char *const[]){"127.0.0.1", "[fd00::1]", "[::1]"});
}

/* In a process of its own: only a thread that asks for it gets into the namespace, and the client's
 * stay where they were made. */
static int run(const struct CMUnitTest tests[1])
{
    int status = 1;
    fflush(stdout);
    pid_t pid = fork();
    if (pid == 0)
        exit(_cmocka_run_group_tests(tests->name, tests, 1, NULL, NULL));
    return waitpid(pid, &status, 0) == pid && status == 0 ? 0 : 1;
}

int main(void)
{
    return run(&(struct CMUnitTest)cmocka_unit_test_teardown(loopback_is_enough, tear_down)) +
           run(&(struct CMUnitTest)cmocka_unit_test_teardown(ipv6_is_enough, tear_down));
}
