/* Tests indexes in PostgreSQL beyond the contract suite: the change cursor, locks, plans,
 * privileges, a pooler, and copies to and from SQLite. */
#include "storage/copy.h"
#include "storage/migration.h"
#include "storage/postgres/postgres.h"
#include "tests/integration/fixtures/pg_fixture.h"
#include "tests/integration/fixtures/pooler_fixture.h"
#include "tests/unit/storage/contract/indexes_rig.h"
#include "tests/unit/storage/contract/transactions_rig.h"
#include "tests/unit/storage/sqlite/sqlite_fixture.h"

extern const struct store_migration store_postgres_migrations[];

#define TEXT(...) arena_printf(&rig.arena, __VA_ARGS__)
#define CLUSTER   "(SELECT max(id) FROM troupe.cluster_meta)"

static const struct store_fixture FIXTURE = {.name = "postgres"};
static struct pg_fixture server;
static char url[CONTRACT_URL_BYTES];
static struct index_rig rig;
static PGconn *other;

/* Returns the first value of the result. */
static const char *sql_on(PGconn *pg, const char *text)
{
    PGresult *result = PQexec(pg, text);
    if (PQresultStatus(result) != PGRES_TUPLES_OK && PQresultStatus(result) != PGRES_COMMAND_OK)
        fail_msg("%.200s: %s", text, PQerrorMessage(pg));
    const char *value = PQntuples(result) > 0 ? TEXT("%s", PQgetvalue(result, 0, 0)) : "";
    PQclear(result);
    return value;
}

static const char *sql(const char *text)
{
    return sql_on(other, text);
}

/* Each test has a cluster of its own. Only `url` leads to the server without a pooler. */
static void begin(const char *cluster, const char *through)
{
    other = PQconnectdb(url);
    contract_open(&rig.store, &FIXTURE, through, cluster, CONTRACT_PARTITIONS);
    ((struct pg_store *)(void *)rig.store.store)->prepare = through == url;
    index_rig_start(&rig);
    sql("TRUNCATE troupe.index_row, troupe.index_change");
}

static int end(void **state)
{
    (void)state;
    PQfinish(other);
    index_rig_close(&rig);
    return 0;
}

static void log_change(PGconn *pg, const char *xid, char group)
{
    sql_on(pg, TEXT("INSERT INTO troupe.index_change VALUES (" CLUSTER ", %s, '{%u}')", xid,
                    index_tag(RIG_INDEX, index_rig_key(&rig, group))));
}

/* Session 0 stays open throughout. The others write in subtransactions, and commit at random. */
static void the_cursor_reports_each_commit_once(void **state)
{
    enum { SESSIONS = 5, POLLS = 40 };
    PGconn *sessions[SESSIONS];
    unsigned seed = 1;
    (void)state;
    begin("cursor", url);
    for (int i = 0; i < SESSIONS; i++)
        sessions[i] = PQconnectdb(url);
    for (int poll = 0; poll <= POLLS; poll++) {
        const char *expected = "";
        for (int i = 0; i < SESSIONS; i++) {
            if (PQtransactionStatus(sessions[i]) == PQTRANS_IDLE) {
                sql_on(sessions[i], "BEGIN; SAVEPOINT nested");
                log_change(sessions[i], "DEFAULT", (char)('a' + i));
            }
            if (poll == POLLS || (i > 0 && rand_r(&seed) % 3 == 0)) {
                sql_on(sessions[i], "COMMIT");
                expected = TEXT("%s%c", expected, 'a' + i);
            }
        }
        if (poll % 4 == 0)
            index_rig_trim(&rig, rig.cursor);
        assert_string_equal(index_rig_changes(&rig), expected);
    }
    for (int i = 0; i < SESSIONS; i++)
        PQfinish(sessions[i]);

    log_change(other, "'99999999999'", 'h'); /* from another server's dump */
    assert_string_equal(index_rig_changes(&rig), "");
    index_rig_trim(&rig, rig.cursor);
    assert_string_equal(sql("SELECT count(*) FROM troupe.index_change"), "0");
    sql(TEXT("INSERT INTO troupe.index_change (cluster_id, tags)"
             " VALUES (" CLUSTER ", ARRAY(SELECT generate_series(0, %d)))",
             STORE_TAGS_MAX));
    assert_string_equal(index_rig_changes(&rig), "all");

    uint64_t number = rig.q.r.server;
    index_rig_request(&rig, STORE_INDEX_TRIM)->u.index_trim =
        (struct store_index_trim){.seen = rig.cursor, .server_limit = number};
    contract_submit(&rig.store, &rig.q);
    assert_int_equal(contract_wait(&rig.store, &rig.q), TROUPE_EUNAVAILABLE);
    rig.q.r.u.index_trim.server_limit++;
    index_rig_run(&rig);
    assert_string_equal(sql("SELECT count(*) FROM troupe.index_change"), "0");
}

static void locks_stop_no_other_row_behind_a_pooler(void **state)
{
    struct pooler_fixture pooler;
    struct commit c = {0};
    char pooled[CONTRACT_URL_BYTES];
    if (!pooler_fixture_open(&pooler, server.dir, 2))
        skip();
    pooler_fixture_url(&pooler, "postgres", pooled, sizeof pooled);
    begin("pooled", pooled);
    index_rig_put(&rig, "x", 1, "a");
    index_rig_put(&rig, "y", 1, "a");
    sql("SET application_name = 'forgotten'; BEGIN;"
        "SELECT 1 FROM troupe.index_row WHERE id = 'x' FOR UPDATE;"
        "SELECT 1 FROM troupe.entity WHERE id = 'y' FOR UPDATE");
    struct store_row rows[] = {index_rig_row(&rig, "x", 2, "b"), index_rig_row(&rig, "y", 2, "c"),
                               index_rig_row(&rig, "z", 2, "d")};
    assert_int_equal(index_rig_save(&rig, rows, 3)->locked_n, 2);
    assert_non_null(strstr(rows[0].locked_by, "application forgotten"));
    commit_add(&c, 0, RUN_A, index_rig_row(&rig, "x", 3, "e"));
    commit_add(&c, 0, RUN_A, index_rig_row(&rig, "z", 3, "f"));
    commit_add(&c, 1, RUN_A, index_rig_row(&rig, "w", 1, "g"));
    commit_run(&rig.store, &c);
    commit_expect(&c, 0, STORE_GROUP_LOCKED, "x");
    commit_reset(&c);
    assert_string_equal(index_rig_rows(&rig), "x:a y:a z:d w:g");
    assert_string_equal(index_rig_changes(&rig), "adg");
    end(state);
    pooler_fixture_close(&pooler);
}

static void an_unchanged_set_costs_no_statement(void **state)
{
    unsigned statements[PG_REQUEST_STATEMENTS_MAX];
    struct pg_task task = {0};
    (void)state;
    begin("unchanged", url);
    struct store_row row = index_rig_row(&rig, "x", 2, "a");
    index_rig_save(&rig, &row, 1);
    struct store_request save = rig.q.r;
    save.impl = &task;
    row.index_changed = false;
    assert_int_equal(pg_statements((struct pg_store *)(void *)rig.store.store, &save, statements),
                     2);
    assert_int_equal(statements[1], PG_SAVE_ONE);
}

static void the_time_limit_of_maps_does_not_apply(void **state)
{
    struct commit c = {0};
    (void)state;
    begin("limit", url);
    sql("CREATE TABLE seen (timeout text); CREATE FUNCTION see() RETURNS trigger LANGUAGE plpgsql "
        "AS $$ BEGIN"
        " INSERT INTO public.seen VALUES (current_setting('statement_timeout')); RETURN NULL; END "
        "$$;"
        "CREATE TRIGGER see AFTER INSERT ON troupe.index_row EXECUTE FUNCTION see()");
    struct store_row row = index_rig_row(&rig, "x", 1, "a");
    row.tables = STORE_TABLES_STATE;
    row.json = troupe_bytes_of("{}");
    commit_add(&c, 0, RUN_A, row);
    commit_run(&rig.store, &c);
    commit_reset(&c);
    uint32_t usual_ms = ((struct pg_store *)(void *)rig.store.store)->timeout_ms;
    assert_int_not_equal(usual_ms, CONTRACT_DEADLINE_MS); /* the limit of maps in commit_run */
    assert_string_equal(sql("DROP FUNCTION see CASCADE; TABLE seen"), TEXT("%us", usual_ms / 1000));
}

static long count_blocks(const char *call)
{
    static const char blocks[] = "SELECT sum(pg_stat_get_xact_blocks_fetched(oid)) FROM pg_class"
                                 " WHERE relname LIKE 'index_row%'";
    sql("BEGIN; UPDATE troupe.entity SET saved_at = now()");
    long before = strtol(sql(blocks), NULL, 10);
    sql(TEXT("SELECT count(*) FROM troupe.%s", call));
    long after = strtol(sql(blocks), NULL, 10);
    sql("ROLLBACK");
    return after - before;
}

/* The plans are made while the table is small. Then three keys get 100 pages of the index each. */
static void the_cost_does_not_grow_with_equal_keys(void **state)
{
    static const char *const calls[] = {
        "index_query('plans', '{1}', '{k1}', '{\"\"}', '{k9}', '{f}', '{5}')",
        "index_query('plans', '{1}', '{k2}', '{\"\"}', '{k0}', '{t}', '{5}')",
        "index_query('plans', '{1}', '{k1}', '{5}', '{k9}', '{f}', '{5}')",
        "index_query('plans', '{1}', '{k1}', '{5}', '{k1}', '{t}', '{5}')",
        "index_query('plans', '{1}', '{k1}', '{z}', '{k2}', '{f}', '{5}')",
        "index_query('plans', '{1}', '{k1}', '{0}', '{k1}', '{t}', '{5}')",
        "index_scan('plans', 1, 'k1', 'k', '{}', '5', 5)",
        ("save_index('plans', true, '{0}', '{5}', '{k}', '{x}', '{1}', '{0}', '{1}', '{1}', "
         "'{k1}', '{v}')"),
        ("index_rows_drop(" CLUSTER ", 5, 'k', 'x')"),
    };
    (void)state;
    begin("plans", url);
    index_rig_put(&rig, "x", 1, "a");
    sql("VACUUM ANALYZE troupe.index_row");
    for (int round = 0; round < 3; round++) {
        if (round == 1)
            sql("INSERT INTO troupe.index_row SELECT " CLUSTER ", 5, 1, 0, 'k',"
                " rpad(g::text, 250)::bytea, ('k' || g % 3)::bytea, '' FROM generate_series(1, "
                "9000) g");
        if (round == 2)
            sql("ANALYZE troupe.index_row");
        for (size_t i = 0; i < sizeof calls / sizeof calls[0]; i++) {
            long blocks = count_blocks(calls[i]);
            if (blocks < 1 || blocks > 40)
                fail_msg("round %d: %ld blocks for %s", round, blocks, calls[i]);
        }
    }
}

static void ignore_line(void *data, const char *line)
{
    (void)data;
    (void)line;
}

static void move_cluster(const char *from, const char *to)
{
    char errmsg[STORE_ERRMSG_BYTES];
    if (store_copy(from, to, "copied", false, ignore_line, NULL, errmsg) != 0 ||
        store_drop_cluster(from, "copied", ignore_line, NULL, errmsg) != 0)
        fail_msg("%s", errmsg);
    contract_close(&rig.store);
    contract_open(&rig.store, &FIXTURE, to, "copied", CONTRACT_PARTITIONS);
    assert_string_equal(index_rig_rows(&rig), "x:a1 x:b");
    index_rig_request(&rig, STORE_INDEX_STATES);
    index_rig_run(&rig);
    const struct store_index_state *s = rig.q.r.u.index_states.all;
    assert_true(s->build == 7 && s->missing_n == 1 &&
                s->pending[RIG_PARTITION_ID] == RIG_PARTITION_ID + 1);
}

static void a_build_survives_a_copy_to_sqlite_and_back(void **state)
{
    static const store_partition_id pid = RIG_PARTITION_ID;
    char file[CONTRACT_URL_BYTES], value[16];
    (void)state;
    begin("copied", url);
    index_rig_change(&rig, (struct store_index_change){RIG_INDEX, STORE_INDEX_BUILD, 7});
    index_rig_put(&rig, "x", 1, "? a1 b");
    index_rig_request(&rig, STORE_INDEX_BUILT)->u.index_built =
        (struct store_index_built){"a", 1, RIG_INDEX, 7, &pid, &rig.epoch, 1, 0};
    index_rig_run(&rig);
    sql("UPDATE troupe.node_lease SET state = 1");
    sqlite_fixture.create(&sqlite_fixture, file);
    move_cluster(url, file);
    assert_string_equal(
        sql("SELECT EXISTS (TABLE troupe.index_row) OR EXISTS (TABLE troupe.index_state)"
            " OR EXISTS (TABLE troupe.index_change)"),
        "f");
    move_cluster(file, url);
    sqlite_fixture_query(file,
                         "SELECT count(*) + (SELECT count(*) FROM troupe_index_state)"
                         " FROM troupe_index_row",
                         value, sizeof value);
    assert_string_equal(value, "0");
    sqlite_fixture.destroy(&sqlite_fixture, file);
}

static void roles_get_the_privileges_that_they_have_on_states(void **state)
{
    (void)state;
    begin("roles", url);
    sql("CREATE ROLE node; GRANT SELECT, DELETE ON troupe.entity TO node;"
        "DROP TABLE troupe.index_row, troupe.index_state, troupe.index_change");
    sql(store_postgres_migrations[26 - 1].sql);
    assert_string_equal(sql("SELECT count(*) FROM information_schema.table_privileges"
                            " WHERE table_name LIKE 'index%' AND grantee = 'node'"),
                        "6");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_teardown(the_cursor_reports_each_commit_once, end),
        cmocka_unit_test(locks_stop_no_other_row_behind_a_pooler),
        cmocka_unit_test_teardown(an_unchanged_set_costs_no_statement, end),
        cmocka_unit_test_teardown(the_time_limit_of_maps_does_not_apply, end),
        cmocka_unit_test_teardown(the_cost_does_not_grow_with_equal_keys, end),
        cmocka_unit_test_teardown(a_build_survives_a_copy_to_sqlite_and_back, end),
        cmocka_unit_test_teardown(roles_get_the_privileges_that_they_have_on_states, end),
    };
    if (!pg_fixture_open(&server))
        return EXIT_SUCCESS;
    pg_fixture_url(&server, "postgres", url, sizeof url);
    int failed = cmocka_run_group_tests_name("indexes", tests, NULL, NULL);
    pg_fixture_close(&server);
    return failed == 0 ? EXIT_SUCCESS : EXIT_FAILURE;
}
