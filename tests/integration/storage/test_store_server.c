/* The Postgres store and servers that do not say who they are: a role without rights may ask, one
 * that may not is told what to set, and with that set everything works but noticing failovers. */
#include <string.h>

#include "tests/integration/fixtures/pg_fixture.h"
#include "tests/unit/storage/contract/parts.h"

static const struct store_fixture ASKS = {.name = "asks"};
static const struct store_fixture DOES_NOT = {.name = "does not", .timeline_none = true};

static struct pg_fixture server;
static bool has_server;
static char url[CONTRACT_URL_BYTES]; /* of an ordinary role */

static int set_up(void **state)
{
    (void)state;
    struct contract_store s;
    char owner[CONTRACT_URL_BYTES];
    has_server = pg_fixture_open(&server);
    if (!has_server)
        return 0;
    pg_fixture_url(&server, "postgres", owner, sizeof owner);
    contract_open(&s, &ASKS, owner, "c", CONTRACT_PARTITIONS); /* makes the schema */
    contract_close(&s);
    pg_fixture_sql(&server, "postgres",
                   "CREATE ROLE plain LOGIN; GRANT USAGE ON SCHEMA troupe TO plain;"
                   " GRANT ALL ON ALL TABLES IN SCHEMA troupe TO plain;"
                   " GRANT ALL ON ALL SEQUENCES IN SCHEMA troupe TO plain");
    snprintf(url, sizeof url, "postgresql://plain@/postgres?host=%s", server.dir);
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    if (has_server)
        pg_fixture_close(&server);
    return 0;
}

static void forbid(void)
{
    pg_fixture_sql(&server, "postgres", "REVOKE EXECUTE ON FUNCTION pg_walfile_name FROM PUBLIC");
}

/* As Aurora answers, unless it replicates logically. The function of the catalogue gives its name
 * to one that says the same. */
static void be_aurora(void)
{
    pg_fixture_sql(&server, "postgres",
                   "SET allow_system_table_mods = on;"
                   "ALTER FUNCTION pg_catalog.pg_current_wal_lsn() RENAME TO pg_true_wal_lsn;"
                   "CREATE FUNCTION pg_catalog.pg_current_wal_lsn() RETURNS pg_lsn"
                   " LANGUAGE plpgsql AS $$ BEGIN RAISE EXCEPTION 'wal_level must be set to"
                   " ''logical''' USING ERRCODE = '55000'; END $$");
}

static void an_ordinary_role_may_ask(void **state)
{
    (void)state;
    struct contract_store s;
    struct contract_request q;
    if (!has_server)
        skip();
    contract_open(&s, &ASKS, url, "c", CONTRACT_PARTITIONS);
    assert_int_equal(contract_register(&s, &q, "a", 1), 0);
    assert_int_equal(q.r.server, 1);
    assert_int_equal(q.r.timeline, 1);
    contract_free(&q);
    contract_close(&s);
}

/* As after pg_upgrade: the tables are those of a server that had failed over twice, and this one
 * counts its timelines from 1. What a node claims is beyond all that was before, and of the
 * timeline that it is told, or others would not believe it. It is so for whoever comes next. */
static void timelines_may_begin_anew(void **state)
{
    (void)state;
    struct contract_store s;
    struct contract_request q;
    uint64_t timeline = 0;
    if (!has_server)
        skip();
    contract_open(&s, &ASKS, url, "upgraded", CONTRACT_PARTITIONS);
    contract_must_register(&s, "before", 1);
    contract_close(&s);
    pg_fixture_sql(
        &server, "postgres",
        "UPDATE troupe.partition SET epoch = (3::int8 << 40) + 70 + pid"
        " WHERE cluster_id = (SELECT id FROM troupe.cluster_meta WHERE name = 'upgraded')");
    for (int i = 0; i < 3; i++) {
        const char *name = (const char *const[]){"a", "b", "c"}[i];
        contract_open(&s, &ASKS, url, "upgraded", CONTRACT_PARTITIONS);
        uint64_t generation = contract_must_register(&s, name, 1);
        uint64_t epoch = contract_must_claim(&s, name, generation, (store_partition_id)i);
        assert_int_equal(contract_renew(&s, &q, name, generation), 0);
        assert_true(epoch > (UINT64_C(4) << 40) && epoch >> 40 == q.r.timeline);
        assert_true(timeline == 0 || q.r.timeline == timeline);
        timeline = q.r.timeline;
        contract_free(&q);
        contract_close(&s);
    }
}

static void is_refused(void)
{
    struct contract_store s;
    struct contract_request q;
    contract_open(&s, &ASKS, url, "c", CONTRACT_PARTITIONS);
    contract_init(&q, STORE_OWNERS);
    contract_submit(&s, &q);
    assert_int_equal(contract_wait(&s, &q), TROUPE_EUNAVAILABLE);
    if (strstr(q.r.errmsg, "store-timeline = none") == NULL)
        fail_msg("%s", q.r.errmsg);
    contract_free(&q);
    contract_close(&s);
}

static void works_if_nobody_asks(void)
{
    struct contract_store s;
    struct contract_request q;
    contract_open(&s, &DOES_NOT, url, "c", CONTRACT_PARTITIONS);
    uint64_t generation = contract_must_register(&s, "a", 1);
    assert_int_equal(contract_must_claim(&s, "a", generation, 5), 1);
    assert_int_equal(contract_renew(&s, &q, "a", generation), 0);
    assert_int_equal(q.r.server, 0);
    assert_int_equal(q.r.timeline, 0);
    contract_free(&q);
    contract_close(&s);
}

static void a_server_that_may_not_tell_is_refused(void **state)
{
    (void)state;
    if (!has_server)
        skip();
    forbid();
    is_refused();
}

static void unless_nobody_asks(void **state)
{
    (void)state;
    if (!has_server)
        skip();
    forbid();
    works_if_nobody_asks();
}

static void so_is_one_that_cannot_tell(void **state)
{
    (void)state;
    if (!has_server)
        skip();
    be_aurora();
    is_refused();
    works_if_nobody_asks();
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(an_ordinary_role_may_ask, set_up, tear_down),
        cmocka_unit_test_setup_teardown(timelines_may_begin_anew, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_server_that_may_not_tell_is_refused, set_up, tear_down),
        cmocka_unit_test_setup_teardown(unless_nobody_asks, set_up, tear_down),
        cmocka_unit_test_setup_teardown(so_is_one_that_cannot_tell, set_up, tear_down),
    };
    return cmocka_run_group_tests_name("store_server", tests, NULL, NULL);
}
