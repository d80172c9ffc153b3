/* A backup that was made while nodes ran is restored on another machine
 * (docs/operations/backups.md): by its leases the nodes live. `troupe-node recover` says that they
 * do not, refuses where they do, and sees to it that no epoch is handed out again that somebody has
 * had since the backup. */
#include <inttypes.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include "tests/integration/fixtures/cluster_load.h"
#include "tests/integration/fixtures/documented.h"

/* last: cmocka wants the ones above */
#include <cmocka.h>

enum {
    NODES = 3,
    COUNTERS = 60,
    CALL_MS = 30000,
    ACKS = 200,
    ACKS_MS = 60000,
    TOLD_MS = 30000,
    SERVE_MS = 12000, /* of a busy machine; a silent node may have 10 min */
    EXIT_BUSY = 4,
};

#define DUMP    "pg_dump --format=custom --schema=troupe --file=troupe.dump " DOCUMENTED_POSTGRES
#define RESTORE "pg_restore --single-transaction --dbname=" DOCUMENTED_POSTGRES " troupe.dump"
#define RECOVER "troupe-node recover --store " DOCUMENTED_POSTGRES

static struct cluster c;
static struct pg_fixture here, there;
static struct load load;
static struct proc shell;
static bool has_pg;

static int set_up(void **state)
{
    (void)state;
    shell = (struct proc){.out = -1};
    has_pg = pg_fixture_open(&here) && pg_fixture_open(&there);
    if (has_pg)
        cluster_open(&c, &here, NODES, false);
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    if (!has_pg)
        return 0;
    load_close(&load);
    cluster_close(&c);
    proc_close(&shell);
    pg_fixture_close(&here);
    pg_fixture_close(&there);
    return 0;
}

static int run(const char *command)
{
    return documented_run(&shell, command, c.dir, here.bin, DOCUMENTED_POSTGRES, c.store);
}

static void run_well(const char *command)
{
    int code = run(command);
    if (code != 0)
        fail_msg("%s: exit code %d:\n%s", command, code, shell.log);
}

static uint64_t number(const char *sql)
{
    return documented_number(&shell, sql, here.bin, c.store);
}

/* An empty database on the other server; the first run of this, and the next ones. */
static void move_there(unsigned nth)
{
    char sql[64], database[32];
    snprintf(database, sizeof database, "elsewhere%u", nth);
    snprintf(sql, sizeof sql, "CREATE DATABASE %s", database);
    pg_fixture_sql(&there, "postgres", sql);
    pg_fixture_url(&there, database, c.store, sizeof c.store);
    run_well(RESTORE);
    /* The nodes of before have run on another machine: nothing here proves that they have ended. */
    pg_fixture_sql(&there, database, "UPDATE troupe.node_lease SET proof = ''");
}

static bool names_recover(struct cluster *cluster, void *data)
{
    (void)data;
    return proc_has_line(&cluster->nodes[2].proc, "troupe-node recover");
}

static void work(const char *prefix)
{
    load_close(&load);
    load_open(&load, &c, prefix, COUNTERS, true, CALL_MS);
    load_start(&load);
    load_wait_acks(&load, &c, ACKS, ACKS_MS);
    load_stop(&load);
    load_verify(&load);
}

static void kill_all(void)
{
    for (size_t i = 0; i < NODES; i++) {
        if (c.nodes[i].runs)
            cluster_kill(&c, i);
    }
}

/* Nodes come and go after the backup, so partitions change their owners, and then all is lost. */
static uint64_t live_on(void)
{
    cluster_start(&c, 2);
    cluster_wait_agreed(&c, CLUSTER_AGREE_MS);
    cluster_kill(&c, 0);
    cluster_wait_agreed(&c, CLUSTER_AGREE_MS);
    work("lost");
    uint64_t epoch = number("SELECT max(epoch) FROM troupe.partition");
    kill_all();
    return epoch;
}

static void recover_and_serve(uint64_t lost, const char *prefix)
{
    run_well(RECOVER);
    assert_true(proc_has_line(&shell, "n1, n2"));
    cluster_start(&c, 2);
    long begun_ms = proc_now_ms();
    cluster_wait_agreed(&c, SERVE_MS);
    work(prefix);
    printf("figure: all served %ld ms after the start\n", proc_now_ms() - begun_ms);
    uint64_t first = number("SELECT min(epoch) FROM troupe.partition");
    if (first <= lost)
        fail_msg("epoch %" PRIu64 " was handed out, and %" PRIu64 " before", first, lost);
}

static void a_backup_elsewhere(void **state)
{
    (void)state;
    if (!has_pg)
        skip();
    cluster_start(&c, 0);
    cluster_start(&c, 1);
    cluster_wait_agreed(&c, CLUSTER_AGREE_MS);
    work("kept");
    run_well(DUMP);
    assert_int_equal(run(RECOVER), EXIT_BUSY);
    assert_true(proc_has_line(&shell, "n1, n2"));
    uint64_t lost = live_on();

    move_there(1);
    cluster_start(&c, 2);
    assert_true(cluster_wait(&c, names_recover, NULL, TOLD_MS));
    kill_all();
    recover_and_serve(lost, "first");

    /* Once more from the same backup: what came after the first recovery is lost now. */
    lost = number("SELECT max(epoch) FROM troupe.partition");
    kill_all();
    move_there(2);
    recover_and_serve(lost, "second");
}

/* ---- SQLite ---- */

static int set_up_file(void **state)
{
    (void)state;
    shell = (struct proc){.out = -1};
    cluster_open(&c, NULL, NODES, false);
    return 0;
}

static int tear_down_file(void **state)
{
    (void)state;
    load_close(&load);
    cluster_close(&c);
    proc_close(&shell);
    return 0;
}

static void run_here(const char *command, bool documented)
{
    int code =
        (documented ? documented_run : documented_run_other)(&shell, command, c.dir, NULL, "", "");
    if (code != 0)
        fail_msg("%s: exit code %d:\n%s", command, code, shell.log);
}

/* As on another machine: no lock tells that the nodes of before have ended, nor do their rows. */
static void a_file_elsewhere(const char *backup)
{
    cluster_start(&c, 0);
    cluster_start(&c, 1);
    cluster_wait_agreed(&c, CLUSTER_AGREE_MS);
    work("kept");
    run_here(backup, true);
    assert_int_equal(
        documented_run(&shell, "troupe-node recover --store sqlite:troupe.db", c.dir, NULL, "", ""),
        EXIT_BUSY);
    kill_all();
    run_here("rm -f troupe.db troupe.db-wal troupe.db-shm troupe.db-replaced troupe.db-run-*",
             true);
    run_here("mv troupe-backup.db troupe.db", true);
    run_here("sqlite3 troupe.db \"UPDATE node_lease SET proof = ''\"", false);
    cluster_start(&c, 2);
    assert_true(cluster_wait(&c, names_recover, NULL, TOLD_MS));
    assert_true(proc_has_line(&c.nodes[2].proc, "a cp copy lacks the last commits, which are"));
    kill_all();
    run_here("troupe-node recover --store sqlite:troupe.db", true);
    assert_true(proc_has_line(&shell, "n1,"));
    cluster_start(&c, 2);
    cluster_wait_agreed(&c, SERVE_MS);
    work("after");
}

static void a_file_by_backup(void **state)
{
    (void)state;
    a_file_elsewhere("sqlite3 troupe.db \".backup troupe-backup.db\"");
}

static void a_file_by_vacuum(void **state)
{
    (void)state;
    a_file_elsewhere("sqlite3 troupe.db \"VACUUM INTO 'troupe-backup.db'\"");
}

static void a_file_by_dump(void **state)
{
    (void)state;
    a_file_elsewhere(
        "(sqlite3 troupe.db .dump; sqlite3 troupe.db \"SELECT 'PRAGMA application_id=' || "
        "application_id || '; PRAGMA user_version=' || user_version || ';' FROM "
        "pragma_application_id, pragma_user_version\") | sqlite3 troupe-backup.db");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(a_file_by_backup, set_up_file, tear_down_file),
        cmocka_unit_test_setup_teardown(a_file_by_vacuum, set_up_file, tear_down_file),
        cmocka_unit_test_setup_teardown(a_file_by_dump, set_up_file, tear_down_file),
        cmocka_unit_test_setup_teardown(a_backup_elsewhere, set_up, tear_down),
    };
    return cmocka_run_group_tests_name("recover", tests, NULL, NULL);
}
