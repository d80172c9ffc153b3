/* The extra connection of the PostgreSQL store: when it is opened, refused and given back. A save
 * that waits for an advisory lock in a trigger stands for a slow commit. */
#include <string.h>

#include "storage/postgres/postgres.h"
#include "tests/integration/fixtures/pg_fixture.h"
#include "tests/integration/fixtures/pooler_fixture.h"
#include "tests/unit/storage/contract/parts.h"

enum { SERVER_LIMIT = 97, CROWD_MAX = 100 };

static struct pg_fixture server;
static struct pooler_fixture pooler;
static bool has_server;
static char owner_url[CONTRACT_URL_BYTES], plain_url[CONTRACT_URL_BYTES];
static struct contract_store s;
static struct pg_store *pg;
static struct pg_conn *extra;
static PGconn *crowd[CROWD_MAX];
static size_t crowd_n;
static struct contract_request save;
static uint64_t generation, epoch;

#define UNTIL(condition)                                                                           \
    for (uint64_t until_ms = pg_now_ms(pg) + CONTRACT_DEADLINE_MS; !(condition);                   \
         contract_turn(&s))                                                                        \
    assert_true(pg_now_ms(pg) < until_ms)

static void sql(const char *text)
{
    pg_fixture_sql(&server, "postgres", text);
}

static int set_up(void **state)
{
    static const struct store_fixture FIXTURE = {.name = "extra"};
    has_server = pg_fixture_open(&server);
    if (!has_server)
        return 0;
    pg_fixture_url(&server, "postgres", owner_url, sizeof owner_url);
    snprintf(plain_url, sizeof plain_url, "postgresql://plain@/postgres?host=%s", server.dir);
    contract_open(&s, &FIXTURE, owner_url, "c", CONTRACT_PARTITIONS); /* makes the schema */
    contract_close(&s);
    sql("CREATE ROLE plain LOGIN; GRANT USAGE ON SCHEMA troupe TO plain;"
        "GRANT ALL ON ALL TABLES IN SCHEMA troupe TO plain;"
        "GRANT ALL ON ALL SEQUENCES IN SCHEMA troupe TO plain;"
        "CREATE FUNCTION hold() RETURNS trigger LANGUAGE plpgsql SET lock_timeout = 0 AS"
        " $$ BEGIN PERFORM pg_advisory_xact_lock(1); RETURN NULL; END $$;"
        "CREATE TRIGGER hold AFTER INSERT ON troupe.entity EXECUTE FUNCTION hold()");
    return 0;
}

static int tear_down(void **state)
{
    if (has_server)
        pg_fixture_close(&server);
    return 0;
}

static void on_log(void *data, enum store_log_level level, const char *message)
{
    s.warns_n += level >= STORE_LOG_WARN;
}

static void on_tick(uv_timer_t *timer)
{
}

/* Opens a store with one connection besides the lease's, as each of a machine's nodes has. */
static void begin(const char *url, bool prepares)
{
    static int clusters_n;
    char errmsg[STORE_ERRMSG_BYTES], cluster[16];
    if (!has_server)
        skip();
    snprintf(cluster, sizeof cluster, "c%d", ++clusters_n);
    s = (struct contract_store){0};
    uv_loop_init(&s.loop);
    uv_timer_init(&s.loop, &s.tick);
    uv_timer_start(&s.tick, on_tick, 10, 10);
    const struct store_options options = {.url = url,
                                          .cluster = cluster,
                                          .partitions = CONTRACT_PARTITIONS,
                                          .loop = &s.loop,
                                          .connections = 1,
                                          .extra_connection = true,
                                          .statement_timeout_ms = CONTRACT_DEADLINE_MS,
                                          .prepared_statements = prepares,
                                          .log = on_log};
    assert_int_equal(store_open(&s.store, &options, errmsg), 0);
    pg = (struct pg_store *)(void *)s.store;
    extra = &pg->conns[2];
    generation = contract_must_register(&s, "a", 1);
    epoch = contract_must_claim(&s, "a", generation, 5);
    s.warns_n = 0;
}

static void fill(size_t n)
{
    for (; crowd_n < n; crowd_n++) {
        crowd[crowd_n] = PQconnectdb(owner_url);
        assert_int_equal(PQstatus(crowd[crowd_n]), CONNECTION_OK);
    }
    while (crowd_n > n)
        PQfinish(crowd[--crowd_n]);
}

static int end(void **state)
{
    if (pg == NULL)
        return 0;
    fill(0);
    contract_close(&s);
    pooler_fixture_close(&pooler);
    pg = NULL;
    sql("ALTER ROLE plain LOGIN CONNECTION LIMIT -1; ALTER DATABASE postgres CONNECTION LIMIT -1");
    return 0;
}

static void begin_save(void)
{
    static struct store_row row;
    static uint64_t version;
    row = contract_row(5, "x", epoch, ++version, "state");
    contract_init(&save, STORE_SAVE);
    save.r.u.save =
        (struct store_save){.name = "a", .generation = generation, .rows = &row, .rows_n = 1};
    contract_submit(&s, &save);
}

static void finish_save(void)
{
    assert_int_equal(contract_wait(&s, &save), 0);
    contract_free(&save);
}

static void load(void)
{
    struct contract_request q;
    assert_false(contract_must_load(&s, &q, 5, "y"));
    contract_free(&q);
}

/* Makes a read follow a write, and skips the pause. Returns whether the connection is kept. */
static bool gets_extra(void)
{
    begin_save();
    load();
    finish_save();
    UNTIL(!pg->extra.asking);
    pg->extra.ask_ms = 0;
    UNTIL(pg->extra.ask_ms != 0 && !pg->extra.asking &&
          (extra->state == PG_DOWN || (extra->state == PG_READY && pg->extra.has_room)));
    assert_int_equal(s.warns_n, 0);
    return extra->state == PG_READY;
}

static void reads_pass_a_full_pipeline_of_commits(void **state)
{
    struct contract_request more[PG_PIPELINE_MAX];
    struct store_row rows[PG_PIPELINE_MAX];
    begin(plain_url, true);
    load();
    assert_int_equal(pg->extra.wanted_until_ms, 0);
    assert_true(gets_extra());
    fill(1);
    PQclear(PQexec(crowd[0], "SELECT pg_advisory_lock(1)"));
    begin_save();
    for (int i = 0; i < PG_PIPELINE_MAX; i++) {
        rows[i] = contract_row(5, "z", epoch, 1, "state");
        contract_init(&more[i], STORE_SAVE);
        more[i].r.u.save = (struct store_save){
            .name = "a", .generation = generation, .rows = &rows[i], .rows_n = 1};
        contract_submit(&s, &more[i]);
    }
    load();
    assert_false(save.done);
    assert_false(more[PG_PIPELINE_MAX - 1].done);
    fill(0);
    finish_save();
    for (int i = 0; i < PG_PIPELINE_MAX; i++) {
        assert_int_equal(contract_wait(&s, &more[i]), 0);
        contract_free(&more[i]);
    }
}

static void it_is_given_back_when_idle(void **state)
{
    begin(plain_url, true);
    assert_true(gets_extra());
    pg->extra.wanted_until_ms = 1;
    load(); /* the steady connection is free */
    UNTIL(extra->state == PG_DOWN);
    assert_int_equal(s.warns_n, 0);
}

static void it_is_given_back_when_another_connection_is_lost(void **state)
{
    begin(plain_url, true);
    assert_true(gets_extra());
    pg_conn_break(&pg->conns[1], "the test closes it");
    UNTIL(extra->state == PG_DOWN);
    load();
}

static void a_quarter_of_the_server_stays_free(void **state)
{
    begin(plain_url, true);
    fill(SERVER_LIMIT - SERVER_LIMIT / 4 - 3);
    UNTIL(gets_extra()); /* the sessions of other tests may still be ending */
    fill(crowd_n + 1);
    UNTIL(extra->state == PG_DOWN);
    assert_false(gets_extra());
    fill(SERVER_LIMIT - 2);
    assert_false(gets_extra());
}

static void the_limits_of_the_role_and_the_database_count(void **state)
{
    begin(plain_url, true);
    sql("ALTER ROLE plain CONNECTION LIMIT 12");
    assert_false(gets_extra());
    sql("ALTER ROLE plain CONNECTION LIMIT 13; ALTER DATABASE postgres CONNECTION LIMIT 12");
    assert_false(gets_extra());
    sql("ALTER DATABASE postgres CONNECTION LIMIT 13");
    UNTIL(gets_extra());
}

static void a_refusal_is_quiet(void **state)
{
    begin(plain_url, true);
    sql("ALTER ROLE plain NOLOGIN");
    assert_false(gets_extra());
    assert_int_equal(extra->failures, 1);
    assert_string_equal(pg->last_error, "");
    assert_true(pg->extra.ask_ms > pg_now_ms(pg));
}

static void none_is_opened_behind_a_pooler(void **state)
{
    char url[CONTRACT_URL_BYTES];
    if (!has_server || !pooler_fixture_open(&pooler, server.dir, 4))
        skip();
    pooler_fixture_url(&pooler, "postgres", url, sizeof url);
    begin(url, false);
    assert_false(gets_extra());
    assert_int_equal(extra->failures, 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_teardown(reads_pass_a_full_pipeline_of_commits, end),
        cmocka_unit_test_teardown(it_is_given_back_when_idle, end),
        cmocka_unit_test_teardown(it_is_given_back_when_another_connection_is_lost, end),
        cmocka_unit_test_teardown(a_quarter_of_the_server_stays_free, end),
        cmocka_unit_test_teardown(the_limits_of_the_role_and_the_database_count, end),
        cmocka_unit_test_teardown(a_refusal_is_quiet, end),
        cmocka_unit_test_teardown(none_is_opened_behind_a_pooler, end),
    };
    return cmocka_run_group_tests(tests, set_up, tear_down);
}
