/* Saves under their run's lock (functions_saves.sql) against a real server. The scenarios of the
 * fence are played with the functions as they are, and with mutants of them, which they must catch.
 */
#include <libpq-fe.h>
#include <stdlib.h>
#include <string.h>

#include "storage/postgres/postgres.h"
#include "tests/integration/fixtures/pg_fixture.h"
#include "tests/unit/storage/contract/parts.h"

extern const char store_postgres_functions[];

#define LOCK_OF_A "hashtext('troupe.run'), troupe.run_key(current_setting('t.c'), 'a', 1)"
#define EVICT_A   "UPDATE troupe.node_lease SET state = 2 WHERE name = 'a' AND cluster_id = t.id();"
#define A_GIVES_5                                                                                  \
    "SELECT troupe.partition_transfer(current_setting('t.c'), 'a', 1, 'b', 1, 5, '{5}', ARRAY("    \
    "SELECT epoch FROM troupe.partition WHERE cluster_id = t.id() AND pid = 5));"
#define B_CLAIMS_5 "SELECT troupe.partition_claim(current_setting('t.c'), 'b', 1, '{5}', false);"
#define A_HOLDS_5  "UPDATE troupe.partition SET hold = 1 WHERE cluster_id = t.id() AND pid = 5;"
#define RENEW      "UPDATE troupe.node_lease SET renewed_at = now() WHERE cluster_id = t.id();"
#define ROW_X      " FROM troupe.entity WHERE cluster_id = t.id() AND id = 'x'"

static const struct store_fixture FIXTURE = {.name = "postgres"};
static struct pg_fixture server;

/* A cluster of its own for each scenario. Run "a" owns partition 5, and has saved "x" in it. */
static struct {
    struct contract_store a, b;
    PGconn *other; /* a session of another program */
    uint64_t epoch;
    bool has_plans; /* rows have plans, so that a single one goes to save_own, too */
} w;

static long sql(const char *text)
{
    PGresult *result = PQexec(w.other, text);
    if (PQresultStatus(result) != PGRES_TUPLES_OK && PQresultStatus(result) != PGRES_COMMAND_OK)
        fail_msg("%.200s: %s", text, PQerrorMessage(w.other));
    bool has_value = PQntuples(result) > 0 && PQnfields(result) > 0;
    long number = has_value ? strtol(PQgetvalue(result, 0, 0), NULL, 10) : 0;
    PQclear(result);
    return number;
}

static struct pg_store *pg_of(const struct contract_store *s)
{
    return (struct pg_store *)(void *)s->store;
}

static struct store_row stored(store_partition_id pid, const char *id, uint64_t version)
{
    struct store_row row = contract_row(pid, id, w.epoch, version, "state");
    row.stored = true;
    if (w.has_plans)
        row.plans = troupe_bytes_of("plans");
    return row;
}

/* lock_ms: for how long the requests of "a" wait for a lock. */
static void begin(uint32_t lock_ms)
{
    static unsigned clusters;
    char url[CONTRACT_URL_BYTES], cluster[16], set[256];
    snprintf(cluster, sizeof cluster, "c%u", ++clusters);
    pg_fixture_url(&server, "postgres", url, sizeof url);
    contract_open(&w.a, &FIXTURE, url, cluster, CONTRACT_PARTITIONS);
    contract_open(&w.b, &FIXTURE, url, cluster, CONTRACT_PARTITIONS);
    struct pg_store *a = pg_of(&w.a);
    a->timeout_ms = CONTRACT_DEADLINE_MS;
    pg_settings(a, lock_ms, a->settings);
    pg_settings(a, lock_ms, a->settings_save);
    w.other = PQconnectdb(url);
    snprintf(set, sizeof set, "SET application_name = 'forgotten'; SET t.c = '%s'", cluster);
    sql(set);
    sql("SET client_min_messages = warning; CREATE SCHEMA IF NOT EXISTS t;"
        "CREATE OR REPLACE FUNCTION t.id() RETURNS int LANGUAGE sql STABLE AS"
        " $$ SELECT id FROM troupe.cluster_meta WHERE name = current_setting('t.c') $$");
    contract_must_register(&w.a, "a", 1);
    contract_must_register(&w.b, "b", 2);
    w.epoch = contract_must_claim(&w.a, "a", 1, 5);
    assert_int_equal(contract_must_save(&w.a, "a", 1, stored(5, "x", 1)), 1);
    sql(RENEW); /* clears the claim's xmax, which would keep saves from the plain UPDATE */
}

static void end(void)
{
    PQfinish(w.other);
    contract_close(&w.a);
    contract_close(&w.b);
}

static void begin_save(struct contract_request *q, struct store_row *rows, size_t n)
{
    contract_init(q, STORE_SAVE);
    q->r.u.save = (struct store_save){.name = "a", .generation = 1, .rows = rows, .rows_n = n};
    contract_submit(&w.a, q);
}

/* Runs both stores until so many sessions wait for a lock. False: the request is done instead. */
static bool waits(const struct contract_request *q, long n)
{
    uint64_t deadline = uv_hrtime() + (uint64_t)CONTRACT_DEADLINE_MS * 1000000;
    while (!q->done && sql("SELECT count(*) FROM pg_locks WHERE NOT granted") < n) {
        contract_turn(&w.a);
        contract_turn(&w.b);
        assert_true(uv_hrtime() < deadline);
    }
    return !q->done;
}

/* ---- scenarios: each returns whether the fence has held ---- */

static bool save_waits_for(const char *takeover)
{
    struct contract_request q;
    struct store_row row = stored(5, "x", 2);
    sql("BEGIN");
    sql(takeover);
    begin_save(&q, &row, 1);
    waits(&q, 1);
    sql("COMMIT");
    assert_int_equal(contract_wait(&w.a, &q), 0);
    bool fenced = q.r.u.save.fenced_n == 1 && q.r.u.save.applied == 0;
    contract_free(&q);
    return fenced && sql("SELECT version" ROW_X) == 1;
}

static bool save_waits_for_claim(void)
{
    return save_waits_for(EVICT_A B_CLAIMS_5);
}

static bool save_waits_for_transfer(void)
{
    return save_waits_for(A_GIVES_5);
}

/* The save has passed the fence, and stands at a row that is locked. */
static bool waits_for_save(struct contract_request *takeover)
{
    struct contract_request q;
    struct store_row row = stored(5, "x", 2);
    sql("BEGIN; SELECT" ROW_X " FOR UPDATE");
    begin_save(&q, &row, 1);
    assert_true(waits(&q, 1));
    if (takeover->r.op == STORE_CLAIM)
        pg_fixture_sql(&server, "postgres",
                       "UPDATE troupe.node_lease SET state = 2 WHERE name = 'a'");
    contract_submit(&w.b, takeover);
    bool waited = waits(takeover, 2);
    sql("COMMIT");
    assert_int_equal(contract_wait(&w.b, takeover), 0);
    assert_int_equal(contract_wait(&w.a, &q), 0);
    assert_int_equal(q.r.u.save.applied, 1);
    contract_free(&q);
    contract_free(takeover);
    return waited && contract_must_save(&w.a, "a", 1, stored(5, "x", 3)) == -1;
}

static void init_claim(struct contract_request *q, const store_partition_id *pid)
{
    contract_init(q, STORE_CLAIM);
    q->r.u.claim = (struct store_claim){
        .name = "b", .generation = 1, .partition_ids = pid, .partition_ids_n = 1};
}

static void init_transfer(struct contract_request *q, const struct store_move *move)
{
    contract_init(q, STORE_TRANSFER);
    q->r.u.transfer = (struct store_transfer){.name = "a",
                                              .generation = 1,
                                              .to = "b",
                                              .to_generation = 1,
                                              .cause = STORE_CAUSE_JOIN,
                                              .moves = move,
                                              .moves_n = 1};
}

static bool claim_waits_for_save(void)
{
    static const store_partition_id five = 5;
    struct contract_request q;
    init_claim(&q, &five);
    return waits_for_save(&q);
}

static bool transfer_waits_for_save(void)
{
    struct contract_request q;
    struct store_move move = {5, w.epoch};
    init_transfer(&q, &move);
    return waits_for_save(&q);
}

/* The claim has found "a" active, and taken no lock of it. Then "a" ends, with a save under way.
 * The function is called directly, because the store would leave the partition out. */
static bool eviction_overtakes_claim(void)
{
    char url[CONTRACT_URL_BYTES], claim[256];
    struct contract_request save;
    pg_fixture_url(&server, "postgres", url, sizeof url);
    PGconn *claimant = PQconnectdb(url);
    snprintf(claim, sizeof claim, "SELECT FROM troupe.partition_claim('%s', 'b', 1, '{5}', false)",
             pg_of(&w.b)->cluster);
    struct store_row row = stored(5, "x", 2);
    sql("BEGIN; SELECT" ROW_X " FOR UPDATE; SAVEPOINT s;"
        "SELECT FROM troupe.node_lease WHERE cluster_id = t.id() AND name = 'b' FOR UPDATE");
    begin_save(&save, &row, 1);
    assert_true(PQsendQuery(claimant, claim));
    assert_true(waits(&save, 2));
    pg_fixture_sql(&server, "postgres", "UPDATE troupe.node_lease SET state = 2 WHERE name = 'a'");
    sql("ROLLBACK TO s");
    PGresult *result = PQgetResult(claimant);
    assert_int_equal(PQresultStatus(result), PGRES_TUPLES_OK);
    bool held = PQntuples(result) == 1; /* the first row only confirms the lease */
    sql("COMMIT");
    assert_int_equal(contract_wait(&w.a, &save), 0);
    contract_free(&save);
    PQclear(result);
    PQfinish(claimant);
    return held;
}

/* Returns whether save_own declines a row of "a" in a session that waits for no lock. */
static bool declines(const char *tables)
{
    char text[512];
    snprintf(text, sizeof text,
             "SET lock_timeout = 1; SELECT o_applied IS NULL FROM troupe.cluster_meta c,"
             " troupe.save_own(c.name, 'a', 1, troupe.run_takeovers(c.id, 'a', 1), %s, '{f}',"
             " '{5}', '{k}', '{y}', '{1}', '{1}', '{f}', '{s}', '{d}', '{}', '{}', '{}', '{}',"
             " '{}', '{}') WHERE c.id = %ld",
             tables, sql("SELECT t.id()"));
    return pg_fixture_is(&server, "postgres", text);
}

static bool a_transfer_outlasts_the_wait(void)
{
    sql("BEGIN;" A_GIVES_5);
    bool declined = declines("0");
    sql("COMMIT");
    return declined;
}

static bool the_tables_are_restored_ones(void)
{
    assert_false(declines("c.tableoid::int8"));
    return declines("c.tableoid::int8 + 1");
}

/* The node never hears of the transfers, as when their answers are lost. */
static bool lost_and_won_again(void)
{
    sql(A_GIVES_5
        "SELECT troupe.partition_transfer(current_setting('t.c'), 'b', 1, 'a', 1, 5, '{5}',"
        " ARRAY(SELECT epoch FROM troupe.partition WHERE cluster_id = t.id() AND pid = 5))");
    bool fenced = contract_must_save(&w.a, "a", 1, stored(5, "x", 2)) == -1;
    w.epoch += 2;
    assert_int_equal(contract_must_save(&w.a, "a", 1, stored(5, "x", 2)), 1);
    w.epoch -= 2;
    return fenced && contract_must_save(&w.a, "a", 1, stored(5, "y", 1)) == -1;
}

/* A failover that the server does not tell of loses that "a" has claimed partition 6. */
static void lose_a_claim(void)
{
    sql("CREATE TEMP TABLE was AS SELECT name, takeovers FROM troupe.node_lease WHERE cluster_id = "
        "t.id()");
    assert_int_equal(contract_must_claim(&w.a, "a", 1, 6), w.epoch);
    assert_int_equal(contract_must_save(&w.a, "a", 1, stored(5, "x", 2)), 1);
    assert_int_equal(contract_must_save(&w.a, "a", 1, stored(6, "y", 1)), 1);
    sql("UPDATE troupe.node_lease l SET takeovers = was.takeovers FROM was WHERE cluster_id = "
        "t.id() AND l.name = was.name;"
        "UPDATE troupe.partition SET epoch = 0, owner = NULL, owner_generation = NULL WHERE "
        "cluster_id = t.id() AND pid = 6");
}

static bool a_claim_is_lost(void)
{
    lose_a_claim();
    return contract_must_save(&w.a, "a", 1, stored(6, "y", 2)) == -1;
}

static bool a_transfer_follows_a_lost_claim(void)
{
    lose_a_claim();
    sql(A_GIVES_5);
    return contract_must_save(&w.a, "a", 1, stored(5, "x", 3)) == -1;
}

/* The function is called directly, as if the hold had begun after the statement's snapshot. */
static bool a_claim_waits_for_the_hold(void)
{
    sql(A_HOLDS_5 EVICT_A B_CLAIMS_5);
    return sql("SELECT count(*) FROM troupe.partition"
               " WHERE cluster_id = t.id() AND pid = 5 AND owner = 'a'") == 1;
}

/* The row that the rescue makes is not there yet to be locked. */
static bool purge_waits_for_rescue(void)
{
    struct contract_request q;
    sql("BEGIN; SELECT FROM troupe.rescue_rows(current_setting('t.c'), 'a', 1, '{f}', '{5}', "
        "'{k}',"
        " '{y}', ARRAY(SELECT epoch" ROW_X "), '{1}', '{f}', '{s}', '{d}', '{p}', '{0}', '{0}',"
        " '{0}', '{0}', '{}', '{0}', false)");
    contract_init(&q, STORE_PURGE);
    q.r.u.purge = (struct store_purge){
        .name = "a", .generation = 1, .epoch = w.epoch, .key = stored(5, "y", 1).key};
    contract_submit(&w.a, &q);
    waits(&q, 1);
    sql("COMMIT");
    assert_int_equal(contract_wait(&w.a, &q), 0);
    contract_free(&q);
    return sql("SELECT count(*) FROM troupe.entity WHERE cluster_id = t.id() AND id = 'y'") == 0;
}

static const struct {
    bool (*scenario)(void);
    const char *mutant, *text, *instead;
} SCENARIOS[] = {
    {save_waits_for_transfer, "lock and check in one statement",
     "o_holder := troupe.run_share(troupe.run_key(p_cluster, p_name, p_generation), true);",
     "SELECT troupe.run_share(troupe.run_key(p_cluster, p_name, p_generation), true),"
     " troupe.run_takeovers(c.id, p_name, p_generation) INTO o_holder, o_applied"
     " FROM troupe.cluster_meta c WHERE c.name = p_cluster; IF o_applied = p_takeovers THEN"
     " SELECT takeovers INTO p_takeovers FROM troupe.node_lease l JOIN troupe.cluster_meta c"
     " ON c.id = l.cluster_id WHERE c.name = p_cluster AND l.name = p_name; END IF; o_applied := "
     "NULL;"},
    {save_waits_for_claim, "an evicted run keeps its number",
     "generation = p_generation AND state = 0);\nEND",
     "generation = p_generation AND (state = 0 OR current_query() LIKE '%save_own%'));\nEND"},
    {claim_waits_for_save, "a claim takes no lock", "PERFORM troupe.run_lock(v_key);", "NULL;"},
    {transfer_waits_for_save, "a transfer takes no lock",
     "PERFORM troupe.run_lock(troupe.run_key(p_cluster, p_name, p_generation));", ""},
    {eviction_overtakes_claim, "a claim takes from a run that it has not locked",
     "p.owner_generation) = ANY (v_keys))", "p.owner_generation) IS NOT NULL)"},
    {a_transfer_outlasts_the_wait, "a save goes on without the lock", " OR o_holder IS NOT NULL",
     ""},
    {the_tables_are_restored_ones, "a save takes any tables",
     "p_cluster AND p_tables IN (0, c.tableoid::bigint)", "p_cluster"},
    {lost_and_won_again, "a transfer leaves the number", "EXISTS (SELECT FROM moved)", "false"},
    {a_claim_is_lost, "a claim leaves the number", "EXISTS (SELECT FROM won)", "false"},
    {a_transfer_follows_a_lost_claim, "numbers repeat after a failover", "p_takeovers + 1 + (",
     "p_takeovers + 1 + 0 * ("},
    {a_claim_waits_for_the_hold, "every claim is impatient", "p_impatient OR p.hold <= 0", "true"},
    {purge_waits_for_rescue, "a rescue takes no lock",
     "PERFORM troupe.rescue_lock(p_cluster, p_name, p_generation, true);", ""},
};

static void the_fence_holds(void **state)
{
    (void)state;
    for (size_t i = 0; i < sizeof SCENARIOS / sizeof SCENARIOS[0]; i++) {
        begin(CONTRACT_DEADLINE_MS);
        if (!SCENARIOS[i].scenario())
            fail_msg("as if %s", SCENARIOS[i].mutant);
        end();
    }
}

/* Submits a takeover of partition 5, which is locked, and locks all leases while it waits. */
static void wait_without_leases(struct contract_request *q, const char *meanwhile)
{
    sql("BEGIN; SELECT FROM troupe.partition WHERE cluster_id = t.id() AND pid = 5 FOR SHARE");
    contract_submit(&w.a, q);
    assert_true(waits(q, 1));
    sql("SELECT FROM troupe.node_lease WHERE cluster_id = t.id() FOR NO KEY UPDATE NOWAIT");
    sql(meanwhile);
    sql("COMMIT");
    contract_wait(&w.a, q);
}

static void no_renewal_waits_behind_a_takeover(void **state)
{
    static const store_partition_id five = 5;
    static const char EVICT_B[] =
        "UPDATE troupe.node_lease SET state = 2 WHERE name = 'b' AND cluster_id = t.id()";
    static const struct {
        enum store_op op;
        const char *meanwhile;
        int error;
        bool moves;
    } CASES[] = {
        {STORE_CLAIM, RENEW, 0, true},       {STORE_CLAIM, EVICT_B, TROUPE_EFENCED, false},
        {STORE_TRANSFER, RENEW, 0, true},    {STORE_TRANSFER, EVICT_A, TROUPE_EFENCED, false},
        {STORE_TRANSFER, EVICT_B, 0, false},
    };
    for (size_t i = 0; i < sizeof CASES / sizeof CASES[0]; i++) {
        struct contract_request q;
        begin(CONTRACT_DEADLINE_MS);
        struct store_move move = {5, w.epoch};
        if (CASES[i].op == STORE_CLAIM) {
            sql(EVICT_A);
            init_claim(&q, &five);
        } else {
            init_transfer(&q, &move);
        }
        wait_without_leases(&q, CASES[i].meanwhile);
        assert_int_equal(q.r.error, CASES[i].error);
        assert_int_equal(
            sql("SELECT count(*) FROM troupe.partition WHERE cluster_id = t.id() AND owner = 'b'"),
            CASES[i].moves);
        contract_free(&q);
        end();
    }
}

static int with_plans(void **state)
{
    (void)state;
    w.has_plans = true;
    return 0;
}

static int without_plans(void **state)
{
    (void)state;
    w.has_plans = false;
    return 0;
}

/* A trigger stops the UPDATE of a single row after its snapshot, before it has the run's lock. */
static void a_takeover_after_the_snapshot_is_seen(void **state)
{
    static const char *const TAKEOVERS[] = {A_GIVES_5, EVICT_A B_CLAIMS_5};
    (void)state;
    for (size_t i = 0; i < sizeof TAKEOVERS / sizeof TAKEOVERS[0]; i++) {
        struct contract_request q;
        begin(CONTRACT_DEADLINE_MS);
        struct store_row row = stored(5, "x", 2);
        sql("CREATE FUNCTION t.pause() RETURNS trigger LANGUAGE plpgsql AS"
            " $$ BEGIN PERFORM pg_advisory_xact_lock(1); RETURN NULL; END $$;"
            "CREATE TRIGGER pause BEFORE UPDATE ON troupe.entity EXECUTE FUNCTION t.pause();"
            "SELECT pg_advisory_lock(1)");
        begin_save(&q, &row, 1);
        assert_true(waits(&q, 1));
        sql(TAKEOVERS[i]);
        sql("SELECT pg_advisory_unlock(1)");
        assert_int_equal(contract_wait(&w.a, &q), 0);
        sql("DROP FUNCTION t.pause CASCADE");
        assert_int_equal(q.r.u.save.fenced_n, 1);
        assert_int_equal(sql("SELECT version" ROW_X), 1);
        contract_free(&q);
        end();
    }
}

/* Another run is active at the same `takeovers`: the node's next run, or another node's. */
static void the_lease_of_another_run_does_not_count(void **state)
{
    static const char *const TAKEOVERS[] = {
        "UPDATE troupe.node_lease SET generation = 2 WHERE name = 'a' AND cluster_id = t.id()",
        EVICT_A};
    (void)state;
    for (size_t i = 0; i < sizeof TAKEOVERS / sizeof TAKEOVERS[0]; i++) {
        begin(CONTRACT_DEADLINE_MS);
        sql(TAKEOVERS[i]);
        sql(B_CLAIMS_5 "UPDATE troupe.node_lease l SET takeovers = a.takeovers"
                       " FROM troupe.node_lease a WHERE a.name = 'a'"
                       " AND a.cluster_id = t.id() AND l.cluster_id = t.id()");
        sql(RENEW);
        assert_int_equal(contract_must_save(&w.a, "a", 1, stored(5, "x", 2)), -1);
        end();
    }
}

static void mutate(const char *text, const char *instead)
{
    const char *all = store_postgres_functions, *at = strstr(all, text);
    size_t bytes = strlen(all) + strlen(instead) + 1;
    char *mutant = malloc(bytes);
    assert_true(at != NULL && mutant != NULL);
    snprintf(mutant, bytes, "%.*s%s%s", (int)(at - all), all, instead, at + strlen(text));
    sql(mutant);
    free(mutant);
}

static void mutants_are_caught(void **state)
{
    (void)state;
    for (size_t i = 0; i < sizeof SCENARIOS / sizeof SCENARIOS[0]; i++) {
        begin(CONTRACT_DEADLINE_MS);
        mutate(SCENARIOS[i].text, SCENARIOS[i].instead);
        bool held = SCENARIOS[i].scenario();
        sql(store_postgres_functions);
        if (held)
            fail_msg("not caught: %s", SCENARIOS[i].mutant);
        end();
    }
}

/* ---- rows ---- */

/* An upsert leaves its lock in xmax of the new row, and so does a save in its partition's. */
static void a_stored_row_is_updated_without_locks_on_rows(void **state)
{
    static const char LOCKER[] =
        "SELECT xmax FROM troupe.partition WHERE cluster_id = t.id() AND pid = 5";
    (void)state;
    begin(CONTRACT_DEADLINE_MS);
    long locker = sql(LOCKER);
    assert_int_equal(contract_must_save(&w.a, "a", 1, stored(5, "x", 2)), 1);
    assert_int_equal(sql("SELECT xmax" ROW_X), 0);
    assert_int_equal(sql(LOCKER), locker);
    assert_int_equal(contract_must_save(&w.b, "a", 1, stored(5, "x", 3)),
                     1); /* in another's name */
    assert_int_equal(contract_must_save(&w.b, "a", 1, stored(5, "x", 4)), 1);
    assert_int_equal(sql("SELECT xmin" ROW_X), sql(LOCKER));
    end();
}

static void a_single_row_needs_only_an_update(void **state)
{
    (void)state;
    begin(CONTRACT_DEADLINE_MS);
    sql("ALTER FUNCTION troupe.save_own RENAME TO hidden");
    assert_int_equal(contract_must_save(&w.a, "a", 1, stored(5, "x", 3)), 1);
    sql("ALTER FUNCTION troupe.hidden RENAME TO save_own");
    assert_int_equal(contract_must_save(&w.a, "a", 1, stored(5, "x", 2)), 0);
    assert_int_equal(contract_must_save(&w.a, "a", 1, stored(5, "missing", 1)), 1);
    sql("BEGIN;" RENEW);
    assert_int_equal(contract_must_save(&w.a, "a", 1, stored(5, "x", 4)), 1);
    sql("COMMIT");

    struct contract_request q;
    struct store_row row = stored(5, "x", 5);
    pg_of(&w.a)->restored.tables++;                         /* as if the tables had been restored */
    sql("ALTER FUNCTION troupe.save_own RENAME TO hidden"); /* so the next form fails at once */
    assert_int_equal(contract_save(&w.a, &q, "a", 1, &row, 1), TROUPE_EVERSION);
    sql("ALTER FUNCTION troupe.hidden RENAME TO save_own");
    assert_int_equal(sql("SELECT version" ROW_X), 4);
    contract_free(&q);
    end();
}

/* Whatever the caller believes of the rows: one is there, one is newer, one is missing. */
static void wrong_beliefs_change_nothing(void **state)
{
    (void)state;
    for (unsigned beliefs = 0; beliefs < 8; beliefs++) {
        struct contract_request q;
        if (beliefs == 0)
            begin(CONTRACT_DEADLINE_MS);
        sql("DELETE FROM troupe.wake; DELETE FROM troupe.entity WHERE id = 'z'");
        assert_int_equal(contract_must_save(&w.a, "a", 1, stored(5, "y", 100)), 1);
        struct store_row rows[] = {stored(5, "x", 2 + beliefs), stored(5, "y", 2),
                                   stored(5, "z", 2 + beliefs)};
        for (unsigned i = 0; i < 3; i++) {
            rows[i].stored = (beliefs >> i & 1) != 0;
            rows[i].plans = troupe_bytes_of("plans");
            rows[i].wake = (struct store_wake){.changed = true, .due_ms = 1u << i, .sends_n = 1};
        }
        assert_int_equal(contract_save(&w.a, &q, "a", 1, rows, 3), 0);
        assert_int_equal(q.r.u.save.applied, 2);
        assert_int_equal(q.r.u.save.skipped, 1);
        contract_free(&q);
        assert_int_equal(sql("SELECT sum(version) FROM troupe.entity WHERE cluster_id = t.id() AND "
                             "plans = 'plans'"),
                         2 * (2 + beliefs));
        assert_int_equal(sql("SELECT sum(due_ms) FROM troupe.wake"), 1 + 4);
    }
    end();
}

/* The plan is made while the statistics know of one page, and kept while the table grows. */
static void a_plan_of_a_small_table_reads_by_key(void **state)
{
    static const char SAVE[] = "SELECT o_applied FROM troupe.save_own(current_setting('t.c'), 'a', "
                               "1, troupe.run_takeovers(t.id(), 'a', 1), 0,"
                               " '{t}', '{5}', '{k}', '{x}', ARRAY[1::int8 << 50], '{2}', '{f}', "
                               "'{s}', '{d}', '{}', '{}', '{}', '{}', '{}', '{1}')";
    static const char READ[] = "SELECT seq_tup_read + idx_tup_fetch FROM pg_stat_xact_all_tables "
                               "WHERE relid = 'troupe.entity'::regclass";
    (void)state;
    begin(CONTRACT_DEADLINE_MS);
    sql("VACUUM FULL ANALYZE troupe.entity");
    sql("BEGIN");
    assert_int_equal(sql(SAVE), 1);
    sql("INSERT INTO troupe.entity (cluster_id, pid, kind, id, epoch, version, deleted, state, "
        "dedup)"
        " SELECT t.id(), 5, 'k', g::text::bytea, 1, 1, false, '', '' FROM generate_series(1, 2000) "
        "g");
    long before = sql(READ);
    assert_int_equal(sql(SAVE), 1);
    assert_in_range(sql(READ) - before, 1, 3);
    assert_int_equal(sql("SELECT current_setting('enable_seqscan')::bool::int"), 1);
    sql("ROLLBACK");
    end();
}

static void a_load_keeps_one_plan_that_reads_by_key(void **state)
{
    static const char LOAD[] =
        "EXECUTE l(current_setting('t.c'), '{5}', '{k}', '{7}', '{7}', false)";
    static const char READ[] =
        "SELECT sum(seq_tup_read + idx_tup_fetch) FROM pg_stat_xact_all_tables"
        " WHERE relname IN ('entity', 'blame', 'purge_mark')";
    begin(CONTRACT_DEADLINE_MS);
    sql("VACUUM FULL ANALYZE troupe.entity, troupe.blame, troupe.purge_mark");
    PQclear(PQprepare(w.other, "l", pg_op(STORE_LOAD)->sql, 0, NULL));
    sql("BEGIN");
    sql(pg_op(PG_BY_KEY)->sql);
    sql(LOAD);
    sql("INSERT INTO troupe.entity (cluster_id, pid, kind, id, epoch, version, deleted, state, "
        "dedup)"
        " SELECT t.id(), 5, 'k', g::text::bytea, 1, 1, false, '', '' FROM generate_series(1, 2000) "
        "g;"
        "INSERT INTO troupe.blame SELECT t.id(), 5, 'k', g::text::bytea, '', 1, '', '', 1, now()"
        " FROM generate_series(1, 2000) g;"
        "INSERT INTO troupe.purge_mark SELECT t.id(), -g + 8, 1, 1, now() - g * interval '1 s' "
        "FROM generate_series(2, 2000) g");
    long before = sql(READ);
    sql(LOAD);
    long read = sql(READ) - before;
    long plans = sql("SELECT custom_plans FROM pg_prepared_statements WHERE name = 'l'");
    sql("ROLLBACK");
    end();
    assert_in_range(read, 2, 6);
    assert_int_equal(plans, 0);
}

static void a_plan_of_an_empty_table_drops_wakes_by_key(void **state)
{
    static const char DROP[] = "SELECT troupe.wake_drop(t.id(), '{5,5}', '{k,k}', '{7,none}')";
    static const char READ[] = "SELECT seq_tup_read + idx_tup_fetch FROM pg_stat_xact_all_tables"
                               " WHERE relid = 'troupe.wake'::regclass";
    begin(CONTRACT_DEADLINE_MS);
    sql("DELETE FROM troupe.wake");
    sql("VACUUM FULL ANALYZE troupe.wake");
    sql("BEGIN");
    sql(pg_op(PG_BY_KEY)->sql);
    sql(DROP);
    sql("INSERT INTO troupe.wake (cluster_id, pid, kind, id, due_ms, reminders_n, sends_n, "
        "parked_n)"
        " SELECT t.id(), 5, 'k', g::text::bytea, g, 1, 0, 0 FROM generate_series(1, 2000) g");
    long before = sql(READ);
    sql(DROP);
    long read = sql(READ) - before, left = sql("SELECT count(*) FROM troupe.wake");
    sql("ROLLBACK");
    end();
    assert_in_range(read, 1, 2);
    assert_int_equal(left, 1999);
}

static void a_locked_row_is_gone_around(void **state)
{
    struct contract_request q;
    (void)state;
    begin(50);
    struct store_row rows[] = {stored(5, "x", 2), stored(5, "y", 2)};
    sql("BEGIN; SELECT" ROW_X " FOR UPDATE");
    assert_int_equal(contract_save(&w.a, &q, "a", 1, rows, 2), 0);
    assert_int_equal(q.r.u.save.applied, 1);
    assert_non_null(strstr(rows[0].locked_by, "application forgotten"));
    contract_free(&q);
    end();
}

/* ---- holds and rescues ---- */

static void begin_rescue(struct contract_request *q, struct store_row *rows, size_t n)
{
    contract_init(q, STORE_SAVE);
    q->r.u.save = (struct store_save){
        .name = "a", .generation = 1, .rescue = true, .rows = rows, .rows_n = n};
    contract_submit(&w.a, q);
}

static void a_rescue_sees_the_claim_that_it_has_waited_for(void **state)
{
    struct contract_request q;
    (void)state;
    begin(CONTRACT_DEADLINE_MS);
    struct store_row row = stored(5, "x", 2);
    sql("BEGIN;" EVICT_A B_CLAIMS_5);
    begin_rescue(&q, &row, 1);
    assert_true(waits(&q, 1));
    sql("COMMIT");
    assert_int_equal(contract_wait(&w.a, &q), 0);
    assert_int_equal(q.r.u.save.fenced_n, 1);
    assert_int_equal(sql("SELECT version" ROW_X), 1);
    contract_free(&q);
    end();
}

static void a_rescue_goes_around_locked_rows(void **state)
{
    static const char *const LOCKS[] = {
        "BEGIN; SELECT" ROW_X " FOR UPDATE",
        "BEGIN; SELECT FROM troupe.wake WHERE cluster_id = t.id() AND id = 'x' FOR UPDATE",
        "BEGIN; SELECT FROM troupe.partition WHERE cluster_id = t.id() AND pid = 5 FOR UPDATE"};
    (void)state;
    begin(50);
    contract_must_claim(&w.a, "a", 1, 6);
    sql("INSERT INTO troupe.wake (cluster_id, pid, kind, id, due_ms, reminders_n, sends_n, "
        "parked_n)"
        " VALUES (t.id(), 5, 'k', 'x', 1, 1, 0, 0)");
    for (size_t i = 0; i < sizeof LOCKS / sizeof LOCKS[0]; i++) {
        struct contract_request q;
        struct store_row rows[] = {stored(5, "x", 2), stored(6, "y", 2 + i)};
        sql(LOCKS[i]);
        begin_rescue(&q, rows, 2);
        assert_int_equal(contract_wait(&w.a, &q), 0);
        assert_true(q.r.u.save.applied == 1 && q.r.u.save.locked_n == 1);
        assert_non_null(strstr(rows[0].locked_by, "application forgotten"));
        contract_free(&q);
        sql("COMMIT");
    }
    assert_int_equal(sql("SELECT version" ROW_X), 1);
    end();
}

static void rows_with_bases_need_no_lookup(void **state)
{
    (void)state;
    begin(CONTRACT_DEADLINE_MS);
    assert_int_equal(contract_must_save(&w.a, "a", 1, stored(5, "y", 1)), 1);
    sql("ALTER FUNCTION troupe.check_history RENAME TO hidden");
    for (uint64_t version = 2; version <= 4; version++) { /* a batch, a rescue, a single row */
        struct contract_request q;
        struct store_row rows[] = {stored(5, "x", version), stored(5, "y", version)};
        size_t n = version == 4 ? 1 : 2;
        rows[0].base.version = rows[1].base.version = version - 1;
        (version == 3 ? begin_rescue : begin_save)(&q, rows, n);
        assert_int_equal(contract_wait(&w.a, &q), 0);
        assert_int_equal(q.r.u.save.applied, n);
        contract_free(&q);
    }
    sql("ALTER FUNCTION troupe.hidden RENAME TO check_history");
    end();
}

static void say_nothing(void *data, const char *line)
{
    (void)data;
    (void)line;
}

static void recover_leaves_no_hold(void **state)
{
    static const char HELD[] = "SELECT count(*) FROM troupe.partition WHERE cluster_id = t.id()"
                               " AND hold <> 0";
    char errmsg[STORE_ERRMSG_BYTES];
    (void)state;
    begin(CONTRACT_DEADLINE_MS);
    sql(A_HOLDS_5 "UPDATE troupe.node_lease SET state = 2 WHERE cluster_id = t.id()");
    assert_int_equal(sql(HELD), 1);
    assert_int_equal(
        store_recover(pg_of(&w.a)->url.text, pg_of(&w.a)->cluster, say_nothing, NULL, errmsg), 0);
    assert_int_equal(sql(HELD), 0);
    end();
}

/* Otherwise a node would take partitions from other nodes, and could load or save nothing. */
static void no_run_begins_without_what_loads_and_saves_need(void **state)
{
    static const char *const STEPS[][2] = {
        {"ALTER TABLE troupe.node_lease RENAME takeovers TO x",
         "ALTER TABLE troupe.node_lease RENAME x TO takeovers"},
        {"ALTER TABLE troupe.purge_mark RENAME TO x", "ALTER TABLE troupe.x RENAME TO purge_mark"},
        {"ALTER TABLE troupe.entry RENAME TO x", "ALTER TABLE troupe.x RENAME TO entry"},
        {"ALTER TABLE troupe.partition RENAME hold TO x",
         "ALTER TABLE troupe.partition RENAME x TO hold"},
    };
    (void)state;
    for (size_t i = 0; i < sizeof STEPS / sizeof STEPS[0]; i++) {
        struct contract_request q;
        struct contract_store s;
        char url[CONTRACT_URL_BYTES];
        pg_fixture_url(&server, "postgres", url, sizeof url);
        contract_open(&s, &FIXTURE, url, "older", CONTRACT_PARTITIONS);
        pg_fixture_sql(&server, "postgres", STEPS[i][0]);
        int rc = contract_register(&s, &q, "a", 1);
        pg_fixture_sql(&server, "postgres", STEPS[i][1]);
        assert_int_equal(rc, TROUPE_EVERSION);
        contract_free(&q);
        contract_close(&s);
    }
}

/* ---- waiting ---- */

static void a_stranger_with_the_key_is_named_and_stops_no_save(void **state)
{
    struct contract_request q;
    (void)state;
    begin(50);
    sql("SELECT pg_advisory_lock(" LOCK_OF_A ")");
    for (uint64_t version = 2; version < 5; version++) {
        struct store_row row = stored(5, "x", version);
        assert_int_equal(contract_save(&w.a, &q, "a", 1, &row, 1), 0);
        assert_int_equal(q.r.u.save.applied, 1);
        assert_non_null(strstr(q.r.u.save.lock_holder, "application forgotten"));
        contract_free(&q);
    }
    struct store_move move = {5, w.epoch};
    init_transfer(&q, &move);
    contract_submit(&w.a, &q);
    assert_int_equal(contract_wait(&w.a, &q), TROUPE_EUNAVAILABLE);
    assert_non_null(strstr(q.r.errmsg, "application forgotten"));
    contract_free(&q);
    sql("SELECT pg_advisory_unlock(" LOCK_OF_A ")");
    assert_int_equal(contract_must_save(&w.a, "a", 1, stored(5, "x", 5)), 1);
    assert_int_equal(contract_must_save(&w.a, "a", 1, stored(5, "x", 6)), 1);
    assert_int_equal(sql("SELECT xmax" ROW_X), 0); /* the cheap way again */
    end();
}

enum { LANES = 6, LANE_ROWS = 100, PIDS = 10 };

static struct lane {
    struct contract_request q;
    struct store_row rows[LANE_ROWS];
    char ids[LANE_ROWS][16];
} lanes[LANES];

/* Keeps all lanes saving, each in all partitions. */
static void keep_saving(bool first)
{
    static uint64_t version;
    for (size_t l = 0; l < LANES; l++) {
        struct lane *lane = &lanes[l];
        if (!first && !lane->q.done)
            continue;
        if (!first) {
            assert_int_equal(lane->q.r.error, 0);
            contract_free(&lane->q);
        }
        version++;
        for (size_t i = 0; i < LANE_ROWS; i++) {
            snprintf(lane->ids[i], sizeof lane->ids[i], "%zu-%zu", l, i);
            lane->rows[i] = stored((store_partition_id)(i % PIDS), lane->ids[i], version);
        }
        begin_save(&lane->q, lane->rows, LANE_ROWS);
    }
    contract_turn(&w.a);
}

/* The server itself ends a wait of more than a second, and the request fails. */
static void takeovers_pass_saves_at_full_speed(void **state)
{
    (void)state;
    begin(CONTRACT_DEADLINE_MS);
    struct pg_store *b = pg_of(&w.b);
    pg_settings(b, 1000, b->settings); /* only the lease has prepared its settings yet */
    for (store_partition_id pid = 0; pid < PIDS; pid++)
        contract_must_claim(&w.a, "a", 1, pid);
    keep_saving(true);
    for (store_partition_id pid = 0; pid < PIDS; pid++) {
        struct contract_request q;
        struct store_move move = {pid, w.epoch};
        if (pid == PIDS / 2)
            sql(EVICT_A);
        if (pid < PIDS / 2)
            init_transfer(&q, &move);
        else
            init_claim(&q, &pid);
        for (contract_submit(&w.b, &q); !q.done; uv_run(&w.b.loop, UV_RUN_NOWAIT))
            keep_saving(false);
        if (q.r.error != 0)
            fail_msg("partition %u: %s", pid, q.r.errmsg);
        assert_int_equal(pid < PIDS / 2 ? q.r.u.transfer.moved_n : q.r.u.claim.claimed_n, 1);
        contract_free(&q);
    }
    for (size_t l = 0; l < LANES; l++) {
        assert_int_equal(contract_wait(&w.a, &lanes[l].q), 0);
        contract_free(&lanes[l].q);
    }
    end();
}

static void a_bare_load_has_versions_without_states(void **state)
{
    (void)state;
    struct contract_request q;
    begin(1000);
    struct store_row row = stored(5, "x", 2);
    row.plans = troupe_bytes_of("plans");
    assert_int_equal(contract_must_save(&w.a, "a", 1, row), 1);
    const struct store_key keys[] = {row.key, stored(5, "absent", 1).key};
    contract_init(&q, STORE_LOAD);
    q.r.u.load = (struct store_load){.keys = keys, .keys_n = 2, .bare = true};
    assert_int_equal(contract_do(&w.a, &q), 0);
    const struct store_load *load = &q.r.u.load;
    assert_true(load->found[0] && !load->found[1]);
    assert_int_equal(load->rows[0].version, 2);
    assert_int_equal(load->rows[0].epoch, w.epoch);
    assert_int_equal(load->rows[0].state.len + load->rows[0].plans.len, 0);
    contract_free(&q);
    end();
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_fence_holds),
        {"the_fence_holds_with_plans", the_fence_holds, with_plans, without_plans, NULL},
        cmocka_unit_test_setup_teardown(mutants_are_caught, with_plans, without_plans),
        cmocka_unit_test(no_renewal_waits_behind_a_takeover),
        cmocka_unit_test(a_takeover_after_the_snapshot_is_seen),
        cmocka_unit_test(the_lease_of_another_run_does_not_count),
        cmocka_unit_test(a_single_row_needs_only_an_update),
        {"a_row_with_plans_is_updated_without_locks", a_stored_row_is_updated_without_locks_on_rows,
         with_plans, without_plans, NULL},
        cmocka_unit_test(a_stored_row_is_updated_without_locks_on_rows),
        cmocka_unit_test(wrong_beliefs_change_nothing),
        cmocka_unit_test(a_plan_of_a_small_table_reads_by_key),
        cmocka_unit_test(a_load_keeps_one_plan_that_reads_by_key),
        cmocka_unit_test(a_bare_load_has_versions_without_states),
        cmocka_unit_test(a_plan_of_an_empty_table_drops_wakes_by_key),
        cmocka_unit_test(a_locked_row_is_gone_around),
        cmocka_unit_test(a_rescue_sees_the_claim_that_it_has_waited_for),
        cmocka_unit_test(a_rescue_goes_around_locked_rows),
        cmocka_unit_test(rows_with_bases_need_no_lookup),
        cmocka_unit_test(recover_leaves_no_hold),
        cmocka_unit_test(no_run_begins_without_what_loads_and_saves_need),
        cmocka_unit_test(a_stranger_with_the_key_is_named_and_stops_no_save),
        cmocka_unit_test(takeovers_pass_saves_at_full_speed),
    };
    if (!pg_fixture_open(&server))
        return EXIT_SUCCESS;
    int failed = cmocka_run_group_tests_name("saves", tests, NULL, NULL);
    pg_fixture_close(&server);
    return failed == 0 ? EXIT_SUCCESS : EXIT_FAILURE;
}
