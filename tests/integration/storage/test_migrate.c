/* The schema of a database that is in use: who is in the way of a migration is named, nobody queues
 * up behind it for long, and a node on a schema that is too old says so. */
#include <libpq-fe.h>
#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "tests/integration/fixtures/node_proc.h"
#include "tests/integration/fixtures/pg_fixture.h"

/* last: cmocka wants the ones above */
#include <cmocka.h>

enum { QUICK_MS = 4000 }; /* more than one attempt to get a lock takes, less than two */

static struct pg_fixture pg;
static bool has_pg;
static char dir[64], url[256];
static struct proc node;

static int set_up(void **state)
{
    (void)state;
    has_pg = pg_fixture_open(&pg);
    if (!has_pg)
        return 0;
    proc_temp_dir(dir);
    pg_fixture_url(&pg, "postgres", url, sizeof url);
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    if (!has_pg)
        return 0;
    pg_fixture_close(&pg);
    proc_remove_dir(dir);
    return 0;
}

static int end_node(void **state)
{
    (void)state;
    proc_close(&node);
    if (has_pg)
        pg_fixture_sql(&pg, "postgres",
                       "SET client_min_messages = warning; DROP SCHEMA IF EXISTS troupe CASCADE");
    return 0;
}

static void migrate(const char *lock_wait)
{
    const char *const argv[] = {NODE_PROGRAM,  "migrate", "--store", url,
                                "--lock-wait", lock_wait, NULL};
    proc_close(&node);
    proc_start(&node, &(struct proc_options){.argv = argv, .dir = dir});
}

static void migrate_and_wait(void)
{
    migrate("30s");
    assert_int_equal(proc_wait_exit(&node, PROC_TIMEOUT_MS), 0);
}

/* As it was before the last step, as far as the table tells. */
static void take_a_step_back(void)
{
    pg_fixture_sql(&pg, "postgres", "UPDATE troupe.schema_version SET version = version - 1");
}

static PGconn *hold(const char *sql)
{
    PGconn *session = PQconnectdb(url);
    PQclear(PQexec(session, "SET application_name = 'report'; BEGIN"));
    PGresult *result = PQexec(session, sql);
    assert_int_equal(PQresultStatus(result), PGRES_TUPLES_OK);
    PQclear(result);
    return session;
}

static void a_node_refuses_an_older_schema(void **state)
{
    (void)state;
    if (!has_pg)
        skip();
    migrate_and_wait();
    take_a_step_back();
    proc_close(&node);
    node_start(
        &node, dir,
        (const char *const[]){"--kinds", NODE_COUNTER, "--name", "n1", "--store", url, NULL});
    assert_int_equal(proc_wait_exit(&node, PROC_TIMEOUT_MS), 3);
    assert_true(proc_has_line(&node, "troupe-node migrate --store URL"));
}

/* Another program's lock on a table that the schema's steps change. */
static PGconn *stand_in_the_way(void)
{
    pg_fixture_sql(&pg, "postgres",
                   "SET client_min_messages = warning; DROP SCHEMA IF EXISTS troupe CASCADE; "
                   "CREATE SCHEMA troupe;"
                   "CREATE TABLE troupe.schema_version (version int PRIMARY KEY,"
                   " name text, applied_at timestamptz DEFAULT now())");
    return hold("SELECT count(*) FROM troupe.schema_version, pg_advisory_xact_lock(hashtext("
                "'troupe.migrate'))");
}

static void who_is_in_the_way_is_named(void **state)
{
    char pid[32];
    (void)state;
    if (!has_pg)
        skip();
    PGconn *other = stand_in_the_way();
    snprintf(pid, sizeof pid, "pid %d, ", PQbackendPID(other));
    migrate("3s");
    const char *line = proc_wait_line(&node, "waiting for a lock held by", PROC_TIMEOUT_MS);
    assert_non_null(line);
    assert_non_null(strstr(line, pid));
    assert_non_null(strstr(line, "application report"));
    assert_non_null(strstr(line, "SELECT count(*)"));
    assert_int_equal(proc_wait_exit(&node, PROC_TIMEOUT_MS), 3);
    assert_true(proc_has_line(&node, "ms for locks (--lock-wait)"));
    PQfinish(other);
}

static void it_goes_on_when_the_lock_goes(void **state)
{
    (void)state;
    if (!has_pg)
        skip();
    PGconn *other = stand_in_the_way();
    migrate("60s");
    assert_non_null(proc_wait_line(&node, "waiting for a lock held by", PROC_TIMEOUT_MS));
    PQfinish(other);
    assert_int_equal(proc_wait_exit(&node, PROC_TIMEOUT_MS), 0);
    assert_true(proc_has_line(&node, "applied"));
}

/* Not even the version can be read: that waits no longer than a step does. */
static void a_locked_version_is_no_trap(void **state)
{
    (void)state;
    if (!has_pg)
        skip();
    migrate_and_wait();
    PGconn *other = hold("LOCK TABLE troupe.schema_version; SELECT 1");
    migrate("3s");
    assert_non_null(proc_wait_line(&node, "waiting for a lock held by", PROC_TIMEOUT_MS));
    assert_int_equal(proc_wait_exit(&node, PROC_TIMEOUT_MS), 3);
    assert_true(proc_has_line(&node, "application report"));
    proc_close(&node);
    node_start(&node, dir,
               (const char *const[]){"--kinds", NODE_COUNTER, "--name", "n1", "--store-wait", "1s",
                                     "--store", url, NULL});
    assert_int_equal(proc_wait_exit(&node, PROC_TIMEOUT_MS), 3);
    migrate("60s");
    assert_non_null(proc_wait_line(&node, "waiting for a lock held by", PROC_TIMEOUT_MS));
    PQfinish(other);
    assert_int_equal(proc_wait_exit(&node, PROC_TIMEOUT_MS), 0);
    assert_true(proc_has_line(&node, "up to date"));
}

/* What changes a table waits for its readers, and new readers for that. */
static void nobody_queues_up_for_long(void **state)
{
    (void)state;
    if (!has_pg)
        skip();
    migrate_and_wait();
    pg_fixture_sql(&pg, "postgres", "UPDATE troupe.schema_version SET version = 2");
    PGconn *other = hold("SELECT count(*) FROM troupe.entity");
    migrate("60s");
    assert_non_null(proc_wait_line(&node, "waiting for a lock held by", PROC_TIMEOUT_MS));
    for (int i = 0; i < 5; i++) {
        long from_ms = proc_now_ms();
        pg_fixture_sql(&pg, "postgres", "SELECT count(*) FROM troupe.entity");
        assert_true(proc_now_ms() - from_ms < QUICK_MS);
    }
    PQfinish(other);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_teardown(a_node_refuses_an_older_schema, end_node),
        cmocka_unit_test_teardown(who_is_in_the_way_is_named, end_node),
        cmocka_unit_test_teardown(it_goes_on_when_the_lock_goes, end_node),
        cmocka_unit_test_teardown(nobody_queues_up_for_long, end_node),
        cmocka_unit_test_teardown(a_locked_version_is_no_trap, end_node),
    };
    return cmocka_run_group_tests_name("migrate", tests, set_up, tear_down);
}
