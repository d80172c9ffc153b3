/* Backups of PostgreSQL that are restored while nodes run (docs/operations/backups.md). A node that
 * joined after the backup is unknown to the restored database, and partitions have other owners
 * there. The nodes notice by themselves, return to the backup, report the loss, and agree again;
 * none of them is restarted. And nodes that find their tables on another server, as after an
 * upgrade of it. */
#include <inttypes.h>
#include <setjmp.h>
#include <signal.h>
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
    COUNTERS = 300,
    CALL_MS = 30000,
    ACKS = 1000,
    ACKS_MS = 60000,
    CHECK_MS = 20000,
    NOTICE_MS = 10000,
};

#define DUMP "pg_dump --format=custom --schema=troupe --file=troupe.dump " DOCUMENTED_POSTGRES
#define RESTORE                                                                                    \
    "pg_restore --clean --if-exists --single-transaction --dbname=" DOCUMENTED_POSTGRES            \
    " troupe.dump"

/* All numbers are those of two timelines later. */
#define TWO "+ (2::int8 << 40)"
#define LATER                                                                                      \
    "psql --set=ON_ERROR_STOP=1 --dbname=" DOCUMENTED_POSTGRES " --command='"                      \
    "UPDATE troupe.partition SET epoch = epoch " TWO ", owner_generation = owner_generation " TWO  \
    "; UPDATE troupe.node_lease SET generation = generation " TWO ", joined = joined " TWO         \
    "; UPDATE troupe.cluster_meta SET joins = joins " TWO "'"

static struct cluster c;
static struct pg_fixture pg;
static struct load load, idle;
static struct proc shell;
static bool has_pg;

static int set_up(void **state)
{
    (void)state;
    shell = (struct proc){.out = -1};
    has_pg = pg_fixture_open(&pg);
    if (has_pg)
        cluster_open(&c, &pg, NODES, true);
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    if (!has_pg)
        return 0;
    load_close(&load);
    load_close(&idle);
    cluster_close(&c);
    proc_close(&shell);
    pg_fixture_close(&pg);
    return 0;
}

static void run(const char *command, bool documented)
{
    int code = (documented ? documented_run : documented_run_other)(&shell, command, c.dir, pg.bin,
                                                                    DOCUMENTED_POSTGRES, c.store);
    if (code != 0)
        fail_msg("%s: exit code %d:\n%s", command, code, shell.log);
}

static bool is_checked(struct cluster *cluster, void *data)
{
    char at[96];
    const char *argv[] = {TEST_CLI, "check", NULL};
    (void)data;
    snprintf(at, sizeof at, "TROUPE_NODE=%s", cluster->nodes[0].address);
    proc_close(&shell);
    proc_start(&shell,
               &(struct proc_options){.argv = argv, .env = (const char *const[]){at, NULL}});
    return proc_wait_exit(&shell, CHECK_MS) == 0;
}

static bool have_noticed(struct cluster *cluster, void *data)
{
    (void)data;
    for (size_t i = 0; i < NODES; i++) {
        if (!proc_has_line(&cluster->nodes[i].proc, "the database has gone back") ||
            !proc_has_line(&cluster->nodes[i].proc, "the database has lost commits"))
            return false;
    }
    return true;
}

static uint64_t highest_epoch(void)
{
    return documented_number(&shell, "SELECT max(epoch) FROM troupe.partition", pg.bin, c.store);
}

/* No epoch that was handed out between the backup and the restore is handed out again. */
static void assert_epochs(uint64_t backup, uint64_t lost)
{
    char sql[160];
    assert_true(backup < lost);
    snprintf(sql, sizeof sql,
             "SELECT count(*) FROM troupe.partition WHERE epoch BETWEEN %" PRIu64 " AND %" PRIu64,
             backup + 1, lost);
    assert_int_equal(documented_number(&shell, sql, pg.bin, c.store), 0);
    assert_true(highest_epoch() > lost);
}

/* Each counter has one owner: increments from now on are all there, each once. */
static void assert_counts(const char *prefix)
{
    load_close(&load);
    load_open(&load, &c, prefix, COUNTERS, true, CALL_MS);
    load_start(&load);
    load_wait_acks(&load, &c, ACKS, ACKS_MS);
    load_stop(&load);
    load_assert_no_failure(&load);
    load_verify(&load);
}

static void assert_no_restart(const pid_t pids[NODES])
{
    for (size_t i = 0; i < NODES; i++)
        assert_int_equal(cluster_worker(&c, i), pids[i]);
}

/* The backup has the first increment of each idle counter. */
static void assert_idle_counters_went_back(void)
{
    for (size_t i = 0; i < idle.counters_n; i++)
        idle.counters[i] = (struct load_counter){.acked = 1, .last = 1};
    load_verify(&idle);
}

/* The third node joins after the backup. */
static void restore_under_load(const char *command, bool documented)
{
    pid_t pids[NODES];
    if (!has_pg)
        skip();
    cluster_start(&c, 0);
    cluster_start(&c, 1);
    cluster_wait_agreed(&c, CLUSTER_AGREE_MS);
    load_open(&idle, &c, "idle", COUNTERS, true, CALL_MS);
    load_open(&load, &c, "r", COUNTERS, true, CALL_MS);
    load_start(&load);
    load_wait_acks(&load, &c, ACKS, ACKS_MS);
    run(DUMP, true);
    uint64_t backup = highest_epoch();
    load_start(&idle);
    load_wait_acks(&idle, &c, ACKS, ACKS_MS);
    load_stop(&idle);
    cluster_start(&c, 2);
    cluster_wait_agreed(&c, CLUSTER_AGREE_MS);
    load_wait_acks(&load, &c, ACKS, ACKS_MS);
    for (size_t i = 0; i < NODES; i++)
        pids[i] = cluster_worker(&c, i);
    uint64_t lost = highest_epoch();
    run(command, documented);
    long restored_ms = proc_now_ms();
    assert_true(cluster_wait(&c, have_noticed, NULL, NOTICE_MS));
    cluster_wait_agreed(&c, CLUSTER_AGREE_MS);
    printf("figure: agreed %ld ms after the restore\n", proc_now_ms() - restored_ms);
    load_wait_acks(&load, &c, ACKS, ACKS_MS);
    printf("figure: the longest call took %lu ms, %lu failed\n", load.longest_ms, load.failures);
    load_stop(&load);                /* every counter was called, and has answered */
    load_assert_only_unknown(&load); /* of calls that ran on a lost commit */
    assert_idle_counters_went_back();
    if (!cluster_wait(&c, is_checked, NULL, CHECK_MS))
        fail_msg("check says:\n%s", shell.log);
    assert_counts("after");
    assert_epochs(backup, lost);
    assert_no_restart(pids);
}

static void a_restore_in_one_transaction(void **state)
{
    (void)state;
    restore_under_load(RESTORE, true);
}

/* For a while there are tables without rows, keys or functions. */
static void a_restore_piece_by_piece(void **state)
{
    (void)state;
    restore_under_load(
        "pg_restore --clean --if-exists --dbname=" DOCUMENTED_POSTGRES " troupe.dump", false);
}

/* As after pg_upgrade: the nodes have stopped after two failovers, and the server that they find
 * with their tables counts its timelines from 1. */
static void a_server_that_counts_anew(void **state)
{
    (void)state;
    if (!has_pg)
        skip();
    cluster_start_all(&c);
    cluster_wait_agreed(&c, CLUSTER_AGREE_MS);
    for (size_t i = 0; i < NODES; i++)
        assert_int_equal(cluster_stop(&c, i), 0);
    run(LATER, false);
    cluster_start_all(&c);
    cluster_wait_agreed(&c, CLUSTER_AGREE_MS);
    cluster_kill(&c, 2); /* others claim what it had, and tell each other */
    cluster_wait_agreed(&c, CLUSTER_AGREE_MS);
    assert_counts("upgraded");
    for (size_t i = 0; i < NODES; i++)
        assert_false(proc_has_line(&c.nodes[i].proc, "reports a newer store timeline"));
}

/* As a standby that takes over: its timeline is one later. */
static void fail_over(void)
{
    char path[96];
    pg_fixture_stop(&pg, SIGINT);
    snprintf(path, sizeof path, "%s/data/standby.signal", pg.dir);
    FILE *file = fopen(path, "we");
    assert_non_null(file);
    assert_int_equal(fclose(file), 0);
    pg_fixture_start(&pg);
    pg_fixture_sql(&pg, "postgres", "SELECT pg_promote()");
}

/* pg_upgrade itself, to a server that counts its timelines from 1. What was acknowledged before is
 * there, and nobody takes the server for an old one. */
static void a_newer_server(void **state)
{
    (void)state;
    if (!has_pg || !pg_fixture_can_run(TEST_NEWER_POSTGRES))
        skip();
    fail_over();
    fail_over();
    cluster_start_all(&c);
    cluster_wait_agreed(&c, CLUSTER_AGREE_MS);
    load_open(&load, &c, "u", COUNTERS, true, CALL_MS);
    load_start(&load);
    load_wait_acks(&load, &c, ACKS, ACKS_MS);
    load_stop(&load);
    uint64_t highest = highest_epoch();
    for (size_t i = 0; i < NODES; i++)
        assert_int_equal(cluster_stop(&c, i), 0);
    pg_fixture_upgrade(&pg, TEST_NEWER_POSTGRES);
    cluster_start_all(&c);
    cluster_wait_agreed(&c, CLUSTER_AGREE_MS);
    load_verify(&load);
    assert_true(highest_epoch() > highest);
    assert_counts("upgraded");
    for (size_t i = 0; i < NODES; i++)
        assert_false(proc_has_line(&c.nodes[i].proc, "reports a newer store timeline"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(a_restore_in_one_transaction, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_restore_piece_by_piece, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_server_that_counts_anew, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_newer_server, set_up, tear_down),
    };
    return cmocka_run_group_tests_name("restore", tests, NULL, NULL);
}
