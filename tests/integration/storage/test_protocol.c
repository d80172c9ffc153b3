/* The migration to this protocol, on SQLite and on PostgreSQL: a live node stops it, and a silent
 * one is fenced without losing its trail. */
#include <libpq-fe.h>

#include "common/base/trail.h"
#include "node/trail/redo.h"
#include "storage/migration.h"
#include "tests/integration/fixtures/pg_fixture.h"
#include "tests/unit/storage/sqlite/sqlite_fixture.h"

extern const struct store_migration store_postgres_migrations[], store_sqlite_migrations[];

#define UID "01234567-89ab-4def-8123-456789abcdef"

/* Run 3 of the node "a" owns partition PID at EPOCH. */
enum { GENERATION = 3, PID = 5, EPOCH = 4, TRAIL_BYTES = 1 << 20 };

static const struct store_fixture FIXTURE = {.name = "protocol"};
static struct pg_fixture server;
static char url[CONTRACT_URL_BYTES];
static bool is_postgres;
static PGconn *session;

static void sql(const char *text)
{
    if (is_postgres)
        pg_fixture_sql(&server, "postgres", text);
    else
        sqlite_fixture_exec(url, text);
}

static bool holds(const char *query)
{
    char value[8];
    if (is_postgres)
        return pg_fixture_is(&server, "postgres", query);
    sqlite_fixture_query(url, query, value, sizeof value);
    return strcmp(value, "1") == 0;
}

static void renew(void)
{
    sql(is_postgres ? "UPDATE node_lease SET renewed_at = now()"
                    : "UPDATE node_lease SET renewed_at = max(renewed_at + 1, unixepoch() * 1000)");
}

/* Makes a database of schema 8, in which the node has been silent for long. */
static void make_old_database(void)
{
    const struct store_migration *steps =
        is_postgres ? store_postgres_migrations : store_sqlite_migrations;
    sql(is_postgres ? "CREATE SCHEMA troupe; ALTER DATABASE postgres SET search_path = troupe;"
                      "CREATE TABLE troupe.schema_version (version int PRIMARY KEY, name text);"
                      "INSERT INTO troupe.schema_version VALUES (8, '')"
                    : "PRAGMA application_id = 0x54525550; PRAGMA user_version = 8");
    for (size_t i = 0; i < 8; i++) {
        if (strchr(steps[i].sql, ';') !=
            NULL) /* the fixture refuses a step that is only a comment */
            sql(steps[i].sql);
    }
    sql("INSERT INTO cluster_meta (name, uid, partitions, schema_version)"
        " VALUES ('c', '" UID "', 256, 1);"
        "WITH RECURSIVE p (pid) AS (SELECT 0 UNION ALL SELECT pid + 1 FROM p WHERE pid < 255)"
        " INSERT INTO partition (cluster_id, pid, epoch) SELECT 1, pid, 0 FROM p;"
        "UPDATE partition SET epoch = 4, owner = 'a', owner_generation = 3 WHERE pid = 5");
    sql(is_postgres ? "INSERT INTO node_lease VALUES (1, 'a', 3, 7, '', '', 9, 600000, 0, now() - "
                      "'1 min'::interval)"
                    : "INSERT INTO node_lease VALUES (1, 'a', 3, 7, '', '', 9, 600000, 0,"
                      " (unixepoch() - 60) * 1000, '', NULL, 0, 0, 0, '')");
}

static int set_up(void **state)
{
    (void)state;
    if (is_postgres)
        pg_fixture_url(&server, "postgres", url, sizeof url);
    else
        sqlite_fixture.create(&sqlite_fixture, url);
    make_old_database();
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    if (is_postgres)
        sql("SET client_min_messages = warning; DROP SCHEMA troupe CASCADE");
    else
        sqlite_fixture.destroy(&sqlite_fixture, url);
    return 0;
}

static void assert_refused(bool dry_run, void (*report)(void *data, const char *line))
{
    char errmsg[STORE_ERRMSG_BYTES];
    assert_int_equal(store_migrate(url, dry_run, report, NULL, errmsg), TROUPE_EVERSION);
    assert_non_null(strstr(errmsg, "node 'a' of cluster 'c'"));
    assert_non_null(strstr(errmsg, "stop all nodes, migrate, start"));
    assert_true(holds(is_postgres ? "SELECT max(version) = 8 FROM schema_version"
                                  : "SELECT user_version = 8 FROM pragma_user_version"));
}

static void renew_when_watched(void *data, const char *line)
{
    (void)data;
    assert_non_null(strstr(line, "waiting to see whether node 'a'"));
    renew();
}

static void a_node_that_renews_stops_the_migration(void **state)
{
    (void)state;
    renew();
    assert_refused(true, renew_when_watched);
    assert_refused(false, renew_when_watched);
}

static void commit_when_in_the_way(void *data, const char *line)
{
    (void)data;
    assert_non_null(strstr(line, "waiting for a lock"));
    PQclear(PQexec(session, "COMMIT"));
}

static void a_renewal_after_the_watch_stops_the_migration(void **state)
{
    (void)state;
    session = PQconnectdb(url);
    PQclear(PQexec(session, "BEGIN; UPDATE node_lease SET renewed_at = now() + '5 s'"));
    assert_refused(false, commit_when_in_the_way);
    PQfinish(session);
}

static void ignore_line(void *data, const char *line)
{
    (void)data, (void)line;
}

/* Without the wait, the check in the migration's transaction would refuse. */
static void a_node_that_falls_silent_is_waited_for(void **state)
{
    char errmsg[STORE_ERRMSG_BYTES];
    (void)state;
    sql("UPDATE node_lease SET ttl_ms = 1500");
    renew();
    assert_int_equal(store_migrate(url, false, ignore_line, NULL, errmsg), 0);
}

/* Writes a trail with one record of the old run, as its successor's guardian does. */
static void recover(struct contract_store *s, const char *id, bool torn)
{
    struct trail trail;
    struct redo_report report;
    trail_slot slot = 0;
    void *memory = calloc(1, TRAIL_BYTES);
    assert_int_equal(trail_init(&trail, memory, TRAIL_BYTES), 0);
    assert_true(trail_begin(&trail, UID, GENERATION));
    assert_true(trail_put(&trail, &slot,
                          &(struct record){.partition_id = PID,
                                           .epoch = EPOCH,
                                           .version = 1,
                                           .kind = troupe_bytes_of("k"),
                                           .id = troupe_bytes_of(id),
                                           .state = troupe_bytes_of("unsaved")}));
    struct redo *redo = redo_open(&(struct redo_options){
        .name = "a", .trail = memory, .trail_bytes = TRAIL_BYTES, .torn = torn});
    for (struct store_request *r; (r = redo_next(redo, 1)) != NULL;) {
        struct contract_request q = {.r = *r};
        arena_init(&q.arena, 0, 0);
        contract_do(s, &q);
        *r = q.r;
        redo_answer(redo, r, 1);
        contract_free(&q);
    }
    redo_report(redo, &report);
    assert_int_equal(report.outcome, REDO_SETTLED);
    assert_int_equal(report.written_n, 1);
    redo_close(redo);
    trail_close(&trail);
    free(memory);
}

static void a_silent_run_is_fenced_and_its_trail_is_recovered(void **state)
{
    static const store_partition_id other = PID + 1;
    struct contract_store s;
    struct contract_request q;
    (void)state;
    contract_open(&s, &FIXTURE, url, "c", CONTRACT_PARTITIONS);
    assert_int_equal(contract_renew(&s, &q, "a", GENERATION), TROUPE_EFENCED);
    contract_free(&q);
    assert_int_equal(contract_claim(&s, &q, "a", GENERATION, &other, 1), TROUPE_EFENCED);
    contract_free(&q);
    assert_int_equal(contract_must_save(&s, "a", GENERATION, contract_row(PID, "x", EPOCH, 1, "s")),
                     -1);
    recover(&s, "torn", true);
    assert_true(holds("SELECT state = 0 AND renew_seq = 9 FROM node_lease"));
    recover(&s, "whole", false);
    assert_true(holds("SELECT state = 0 AND renew_seq = 10 FROM node_lease"));
    assert_true(holds("SELECT count(*) = 2 FROM entity"));
    contract_must_register(&s, "b", 1);
    assert_true(holds("SELECT sum(protocol) = 6 FROM node_lease"));
    contract_close(&s);
}

static void another_protocol_cannot_register(void **state)
{
    static const char *const LAST_ARGUMENTS[] = {"", ", 5", ", 7"};
    struct contract_store s;
    char call[256];
    (void)state;
    contract_open(&s, &FIXTURE, url, "c", CONTRACT_PARTITIONS);
    contract_close(&s);
    session = PQconnectdb(url);
    for (size_t i = 0; i < sizeof LAST_ARGUMENTS / sizeof LAST_ARGUMENTS[0]; i++) {
        snprintf(call, sizeof call,
                 "SELECT node_register('c', 256, 'b', 1, '', '', '', 1000, 0, false, false, 0, 0,"
                 " false, true, 0, 0%s)",
                 LAST_ARGUMENTS[i]);
        PGresult *result = PQexec(session, call);
        assert_non_null(strstr(PQresultErrorMessage(result), "stop all nodes, migrate, start"));
        assert_string_equal(PQresultErrorField(result, PG_DIAG_SQLSTATE), "42883");
        PQclear(result);
    }
    PQfinish(session);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
    const struct CMUnitTest both[] = {
        TEST(a_node_that_renews_stops_the_migration),
        TEST(a_node_that_falls_silent_is_waited_for),
        TEST(a_silent_run_is_fenced_and_its_trail_is_recovered),
    };
    const struct CMUnitTest postgres[] = {
        TEST(a_renewal_after_the_watch_stops_the_migration),
        TEST(another_protocol_cannot_register),
    };
    int failed = cmocka_run_group_tests_name("protocol on SQLite", both, NULL, NULL);
    is_postgres = pg_fixture_open(&server);
    if (!is_postgres)
        return failed;
    failed += cmocka_run_group_tests_name("protocol on PostgreSQL", both, NULL, NULL);
    failed += cmocka_run_group_tests_name("protocol, only PostgreSQL", postgres, NULL, NULL);
    pg_fixture_close(&server);
    return failed;
}
