/* A backup that is put in the place of the SQLite file while nodes run, in each of the ways in
 * which that can be done. All nodes notice, say what to do, and end with exit code 3; whoever does
 * that has the backup, and nothing else. */
#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "tests/integration/fixtures/cluster_load.h"
#include "tests/integration/fixtures/documented.h"

/* last: cmocka wants the ones above */
#include <cmocka.h>

enum {
    NODES = 2,
    COUNTERS = 40,
    CALL_MS = 5000,
    ACKS = 100,
    ACKS_MS = 60000,
    NOTICE_MS = 15000,
    EXIT_STORE = 3,
};

static struct cluster c;
static struct load load;
static struct proc shell;

static int set_up(void **state)
{
    (void)state;
    shell = (struct proc){.out = -1};
    cluster_open(&c, NULL, NODES, true);
    cluster_start_all(&c);
    cluster_wait_agreed(&c, CLUSTER_AGREE_MS);
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    load_close(&load);
    cluster_close(&c);
    proc_close(&shell);
    return 0;
}

static void run(const char *command)
{
    int code = documented_run_other(&shell, command, c.dir, NULL, "", "");
    if (code != 0)
        fail_msg("%s: exit code %d:\n%s", command, code, shell.log);
}

static void work(void)
{
    load_open(&load, &c, "w", COUNTERS, true, CALL_MS);
    load_start(&load);
    load_wait_acks(&load, &c, ACKS, ACKS_MS);
}

static size_t errors_of(struct proc *p)
{
    size_t n = 0;
    proc_has_line(p, "");
    for (const char *at = p->log; (at = strstr(at, "level=error")) != NULL; at++)
        n++;
    return n;
}

/* With so many errors in its log at the most. */
static void assert_all_end(const char *says, size_t errors_max)
{
    for (size_t i = 0; i < NODES; i++) {
        struct proc *p = &c.nodes[i].proc;
        assert_int_equal(proc_wait_exit(p, NOTICE_MS), EXIT_STORE);
        if (!proc_has_line(p, says) || errors_of(p) > errors_max)
            fail_msg("not '%s' and few errors, but:\n%s", says, p->log);
        c.nodes[i].runs = false;
    }
}

static bool have_renewed(struct cluster *cluster, void *data)
{
    (void)data;
    return documented_run_other(
               &shell,
               "sqlite3 troupe.db \"ATTACH 'troupe-backup.db' AS b; SELECT count(*)"
               " FROM node_lease l JOIN b.node_lease o USING (name)"
               " WHERE l.renew_seq > o.renew_seq + 1\" | grep 2",
               cluster->dir, NULL, "", "") == 0;
}

/* The backup is from before the load, and at least a second old. */
static void put_in_place(const char *command, const char *says)
{
    run("sqlite3 troupe.db \".backup troupe-backup.db\"");
    work();
    assert_true(cluster_wait(&c, have_renewed, NULL, NOTICE_MS));
    run(command);
    assert_all_end(says, 1);
    load_close(&load);
}

static void assert_backup_works(void)
{
    run("troupe-node recover --store sqlite:troupe.db");
    run("test \"$(sqlite3 troupe.db 'PRAGMA integrity_check; SELECT count(*) FROM entity')\""
        " = \"$(printf 'ok\\n0')\"");
    cluster_start_all(&c);
    cluster_wait_agreed(&c, CLUSTER_AGREE_MS);
}

static void a_file_that_is_copied_over(void **state)
{
    (void)state;
    put_in_place("cp troupe-backup.db troupe.db", "the file was replaced while nodes ran");
    assert_int_not_equal(documented_run_other(&shell,
                                              "troupe-node recover --store sqlite:troupe.db", c.dir,
                                              NULL, "", ""),
                         0); /* not before it is put right */
    run("rm -f troupe.db troupe.db-wal troupe.db-shm troupe.db-replaced troupe.db-run-*");
    run("mv troupe-backup.db troupe.db");
    assert_backup_works();
}

static void a_file_that_is_moved_over(void **state)
{
    (void)state;
    put_in_place("cp troupe-backup.db new.db; mv new.db troupe.db",
                 "the file was replaced while nodes ran");
    run("rm -f troupe.db troupe.db-wal troupe.db-shm troupe.db-replaced troupe.db-run-*");
    run("mv troupe-backup.db troupe.db");
    assert_backup_works();
}

static void a_restore_by_sqlite(void **state)
{
    (void)state;
    put_in_place("sqlite3 troupe.db '.timeout 10000' '.restore troupe-backup.db'",
                 "a backup was restored while nodes ran");
    assert_backup_works();
}

static void signal_nodes(int signal)
{
    for (size_t i = 0; i < NODES; i++)
        assert_int_equal(kill(cluster_worker(&c, i), signal), 0);
}

/* Who wakes up later must not spoil what others may be using already. */
static void a_restore_while_nodes_are_halted(void **state)
{
    (void)state;
    run("sqlite3 troupe.db \".backup troupe-backup.db\"");
    work();
    assert_true(cluster_wait(&c, have_renewed, NULL, NOTICE_MS));
    signal_nodes(SIGSTOP);
    run("rm -f troupe.db troupe.db-wal troupe.db-shm; cp troupe-backup.db troupe.db");
    signal_nodes(SIGCONT);
    assert_all_end("a backup was restored while nodes ran", 2); /* one may be of a commit */
    load_close(&load);
    run("test ! -e troupe.db-replaced");
    assert_backup_works();
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(a_file_that_is_copied_over, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_file_that_is_moved_over, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_restore_by_sqlite, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_restore_while_nodes_are_halted, set_up, tear_down),
    };
    return cmocka_run_group_tests_name("replaced", tests, NULL, NULL);
}
