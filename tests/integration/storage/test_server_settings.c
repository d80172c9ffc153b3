/* What a node says of its Postgres server: settings that can cost acknowledged commits, too few
 * connections, and why a connection was ended. */
#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include "tests/integration/fixtures/node_proc.h"
#include "tests/integration/fixtures/pg_fixture.h"

/* last: cmocka wants the ones above */
#include <cmocka.h>

static struct pg_fixture pg;
static bool has_pg;
static char dir[64];
static struct proc node;
static char address[NODE_ADDRESS_BYTES];

static int set_up(void **state)
{
    (void)state;
    has_pg = pg_fixture_open(&pg);
    if (has_pg)
        proc_temp_dir(dir);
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
    return 0;
}

static void start(const char *user)
{
    char url[256];
    snprintf(url, sizeof url, "postgresql://%s@/postgres?host=%s", user, pg.dir);
    node_start(
        &node, dir,
        (const char *const[]){"--kinds", NODE_COUNTER, "--name", "n1", "--store", url, NULL});
    node_wait_ready(&node, address);
}

static void a_sound_server_gets_no_warning(void **state)
{
    (void)state;
    if (!has_pg)
        skip();
    start("postgres");
    assert_false(proc_has_line(&node, "is off: a crash"));
    assert_false(proc_has_line(&node, "too few connections"));
    assert_false(proc_has_line(&node, "unlogged"));
}

static void the_server_says_why_it_ends_a_connection(void **state)
{
    (void)state;
    if (!has_pg)
        skip();
    start("postgres");
    pg_fixture_sql(&pg, "postgres",
                   "SELECT pg_terminate_backend(pid) FROM pg_stat_activity"
                   " WHERE application_name = 'troupe' AND query NOT LIKE '%node_lease%'");
    assert_non_null(proc_wait_line(
        &node, "connection closed: terminating connection due to administrator command",
        PROC_TIMEOUT_MS));
}

/* The reason then comes as the result of a statement, not as a notice. */
static void so_it_does_during_a_request(void **state)
{
    (void)state;
    char reply[NODE_REPLY_BYTES];
    if (!has_pg)
        skip();
    start("postgres");
    pg_fixture_sql(&pg, "postgres",
                   "CREATE SEQUENCE saves;"
                   "CREATE FUNCTION end_once() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN"
                   "  IF nextval('public.saves') = 1 THEN"
                   "    PERFORM pg_terminate_backend(pg_backend_pid()), pg_sleep(10);"
                   "  END IF; RETURN NEW; END $$;"
                   "CREATE TRIGGER end_once BEFORE INSERT ON troupe.entity"
                   "  FOR EACH ROW EXECUTE FUNCTION end_once()");
    nng_socket socket = node_dial(address);
    node_call(socket, "counter/1", "incr_durable", "{}", reply);
    nng_close(socket);
    pg_fixture_sql(&pg, "postgres", "DROP FUNCTION end_once CASCADE");
    assert_non_null(proc_wait_line(
        &node, "connection closed: terminating connection due to administrator command",
        PROC_TIMEOUT_MS));
}

static void a_limit_of_connections_is_told(void **state)
{
    (void)state;
    if (!has_pg)
        skip();
    pg_fixture_sql(&pg, "postgres",
                   "CREATE ROLE small LOGIN CONNECTION LIMIT 4;"
                   "GRANT ALL ON SCHEMA troupe TO small;"
                   "GRANT ALL ON ALL TABLES IN SCHEMA troupe TO small");
    start("small");
    assert_true(proc_has_line(&node, "the role allows 4 in total, but this node alone needs 5"));
}

static void settings_that_can_lose_commits_are_told(void **state)
{
    static const char *const names[] = {"fsync", "full_page_writes"};
    (void)state;
    if (!has_pg)
        skip();
    for (int i = 0; i < 2; i++) {
        char sql[96], line[64];
        snprintf(sql, sizeof sql, "ALTER SYSTEM SET %s = off", names[i]);
        snprintf(line, sizeof line, "%s is off: a crash", names[i]);
        pg_fixture_sql(&pg, "postgres", sql);
        pg_fixture_stop(&pg, SIGINT);
        pg_fixture_start(&pg);
        start("postgres");
        assert_true(proc_has_line(&node, line));
        proc_close(&node);
        pg_fixture_sql(&pg, "postgres", "ALTER SYSTEM RESET ALL");
    }
}

static void unlogged_tables_are_told(void **state)
{
    (void)state;
    if (!has_pg)
        skip();
    pg_fixture_sql(&pg, "postgres", "ALTER TABLE troupe.entity SET UNLOGGED");
    start("postgres");
    assert_true(proc_has_line(&node, "tables in schema troupe are unlogged: entity: "));
    pg_fixture_sql(&pg, "postgres", "ALTER TABLE troupe.entity SET LOGGED");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_teardown(a_sound_server_gets_no_warning, end_node),
        cmocka_unit_test_teardown(the_server_says_why_it_ends_a_connection, end_node),
        cmocka_unit_test_teardown(so_it_does_during_a_request, end_node),
        cmocka_unit_test_teardown(a_limit_of_connections_is_told, end_node),
        cmocka_unit_test_teardown(unlogged_tables_are_told, end_node),
        cmocka_unit_test_teardown(settings_that_can_lose_commits_are_told, end_node),
    };
    return cmocka_run_group_tests_name("server settings", tests, set_up, tear_down);
}
