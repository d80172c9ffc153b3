/* The extra connection of the PostgreSQL store: when it is opened, refused and given back; and
 * which connection a request takes. A save that waits for an advisory lock in a trigger stands for
 * a slow commit. */
#include <string.h>

#include "storage/postgres/postgres.h"
#include "tests/integration/fixtures/pg_fixture.h"
#include "tests/integration/fixtures/pooler_fixture.h"
#include "tests/integration/fixtures/tcp_switch.h"
#include "tests/unit/storage/contract/parts.h"

enum { SERVER_LIMIT = 97, CROWD_MAX = 100, QUEUED_MAX = 16 };

static struct pg_fixture server, standby;
static struct tcp_switch port;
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
static struct contract_request queued[QUEUED_MAX];
static size_t queued_n;

#define UNTIL(condition)                                                                           \
    for (uint64_t until_ms = pg_now_ms(pg) + CONTRACT_DEADLINE_MS; !(condition);                   \
         contract_turn(&s))                                                                        \
    assert_true(pg_now_ms(pg) < until_ms)

/* Waits until the extra connection is closed, for another reason than that it was idle. */
#define UNTIL_GIVEN_BACK()                                                                         \
    do {                                                                                           \
        pg->extra.wanted_until_ms = UINT64_MAX;                                                    \
        UNTIL(extra->state == PG_DOWN);                                                            \
    } while (0)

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

static void begin_with(struct store_options options)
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
    options.cluster = cluster;
    options.partitions = CONTRACT_PARTITIONS;
    options.loop = &s.loop;
    options.statement_timeout_ms = CONTRACT_DEADLINE_MS;
    options.log = on_log;
    assert_int_equal(store_open(&s.store, &options, errmsg), 0);
    pg = (struct pg_store *)(void *)s.store;
    extra = &pg->conns[pg->steady_n];
    generation = contract_must_register(&s, "a", 1);
    epoch = contract_must_claim(&s, "a", generation, 5);
    for (unsigned i = 0; i < pg->steady_n; i++)
        UNTIL(pg->conns[i].state == PG_READY);
    s.warns_n = 0;
}

/* Opens a store with one connection besides the lease's, as each of a machine's nodes has. */
static void begin(const char *url, bool prepares)
{
    begin_with((struct store_options){
        .url = url, .connections = 1, .extra_connection = true, .prepared_statements = prepares});
}

static void finish_queued(void)
{
    while (queued_n > 0) {
        assert_int_equal(contract_wait(&s, &queued[--queued_n]), 0);
        contract_free(&queued[queued_n]);
    }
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
    sql("ALTER SYSTEM RESET default_transaction_read_only");
    sql("SELECT pg_reload_conf()");
    finish_queued();
    contract_close(&s);
    pooler_fixture_close(&pooler);
    pg = NULL;
    sql("BEGIN READ WRITE; ALTER ROLE plain RESET ALL; COMMIT");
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
    assert_int_equal(pg->extra.wanted_until_ms, 1);
    UNTIL(extra->state == PG_DOWN);
    assert_int_equal(s.warns_n, 0);
}

static void it_is_given_back_when_another_connection_is_lost(void **state)
{
    begin(plain_url, true);
    assert_true(gets_extra());
    pg_conn_break(&pg->conns[1], "the test closes it");
    UNTIL_GIVEN_BACK();
    load();
}

static void a_quarter_of_the_server_stays_free(void **state)
{
    begin(plain_url, true);
    fill(SERVER_LIMIT - SERVER_LIMIT / 4 - 3);
    UNTIL(gets_extra()); /* the sessions of other tests may still be ending */
    fill(crowd_n + 1);
    UNTIL_GIVEN_BACK();
    assert_false(gets_extra());
    fill(SERVER_LIMIT - 2);
    assert_false(gets_extra());
}

static void the_limits_of_the_role_and_the_database_count(void **state)
{
    begin(plain_url, true);
    sql("ALTER ROLE plain CONNECTION LIMIT 12");
    assert_false(gets_extra());
    assert_int_equal(extra->failures, 0); /* closing the connection again would count as one */
    sql("ALTER ROLE plain CONNECTION LIMIT 13; ALTER DATABASE postgres CONNECTION LIMIT 12");
    assert_false(gets_extra());
    sql("ALTER DATABASE postgres CONNECTION LIMIT 13");
    UNTIL(gets_extra());
}

/* Other nodes may have taken the room at the same time. */
static void the_room_is_checked_again_as_soon_as_it_is_open(void **state)
{
    begin(plain_url, true);
    pg_extra_note_need(pg);
    UNTIL(extra->state != PG_DOWN);
    sql("ALTER ROLE plain CONNECTION LIMIT 12");
    if (pg->extra.ask_ms > pg_now_ms(pg))
        pg->extra.ask_ms = UINT64_MAX; /* the periodic check must not decide this test */
    UNTIL(extra->state == PG_READY);
    UNTIL_GIVEN_BACK();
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

/* ---- the choice of a connection ---- */

/* Submits a load or a save, and returns the index of the connection that has taken it. */
static unsigned queue(enum store_op op)
{
    static struct store_row rows[QUEUED_MAX];
    static char ids[QUEUED_MAX][2];
    struct contract_request *q = &queued[queued_n];
    struct store_row *row = &rows[queued_n];
    ids[queued_n][0] = (char)('a' + queued_n);
    *row = contract_row(5, ids[queued_n++], epoch, 1, "state");
    contract_init(q, op);
    if (op == STORE_LOAD)
        q->r.u.load = (struct store_load){.keys = &row->key, .keys_n = 1};
    else
        q->r.u.save =
            (struct store_save){.name = "a", .generation = generation, .rows = row, .rows_n = 1};
    contract_submit(&s, q);
    unsigned i = 0;
    while (i < pg->conns_n && pg->conns[i].tail != &q->r.next)
        i++;
    return i;
}

static void set_age(size_t request, uint64_t ms)
{
    struct pg_task *t = queued[request].r.impl;
    t->sent_ms = pg_now_ms(pg) - ms;
}

static void reads_prefer_a_commit_to_a_silent_connection(void **state)
{
    begin_with((struct store_options){.url = plain_url, .connections = 2});
    assert_int_equal(queue(STORE_LOAD), 1);
    set_age(0, 200);
    assert_int_equal(queue(STORE_SAVE), 2);
    assert_int_equal(queue(STORE_LOAD), 2);
}

static void saves_avoid_one_that_was_overtaken(void **state)
{
    begin_with((struct store_options){.url = plain_url, .connections = 2});
    assert_int_equal(queue(STORE_SAVE), 1);
    set_age(0, 20);
    pg->hang.written_ms = pg_now_ms(pg);
    assert_int_equal(queue(STORE_SAVE), 2);
    assert_int_equal(queue(STORE_SAVE), 2);
}

static void one_of_three_is_kept_for_reads_while_there_are_any(void **state)
{
    begin_with((struct store_options){.url = plain_url, .connections = 3});
    for (unsigned i = 1; i <= 3; i++)
        assert_int_equal(queue(STORE_SAVE), i);
    finish_queued();
    load();
    assert_int_not_equal(pg->reading_until_ms, 0);
    pg->reading_until_ms = UINT64_MAX;
    for (unsigned i = 0; i < 4; i++)
        assert_in_range(queue(STORE_SAVE), 1, 2);
    assert_int_equal(queue(STORE_LOAD), 3);
}

/* ---- read-only servers, with store-timeline = none ---- */

static void none_is_opened_to_a_read_only_server(void **state)
{
    begin_with((struct store_options){
        .url = plain_url, .connections = 1, .extra_connection = true, .timeline_none = true});
    sql("ALTER ROLE plain SET default_transaction_read_only = on");
    assert_false(gets_extra());
    assert_int_equal(extra->failures, 1);
}

static void a_server_that_became_read_only_answers_no_read(void **state)
{
    begin_with((struct store_options){.url = plain_url, .connections = 1, .timeline_none = true});
    sql("ALTER SYSTEM SET default_transaction_read_only = on");
    sql("SELECT pg_reload_conf()");
    UNTIL(pg_fixture_is(&server, "postgres",
                        "SELECT current_setting('transaction_read_only')::bool"));
    queue(STORE_LOAD);
    UNTIL(queued[0].done || pg->conns[1].state == PG_DOWN);
    assert_false(queued[0].done);
    assert_string_equal(pg->last_error, "the server is read-only");
}

static void a_standby_answers_no_read(void **state)
{
    char path[TCP_SWITCH_PATH_BYTES], url[CONTRACT_URL_BYTES];
    struct contract_request q;
    if (!has_server)
        skip();
    pg_fixture_follow(&standby, &server);
    snprintf(path, sizeof path, "%s/.s.PGSQL.5432", server.dir);
    tcp_switch_open(&port, path);
    snprintf(url, sizeof url, "postgresql://plain@127.0.0.1:%d/postgres", port.port);
    pg_fixture_sql(&standby, "postgres", "SELECT pg_wal_replay_pause()");
    begin_with((struct store_options){.url = url, .connections = 2, .timeline_none = true});
    begin_save();
    finish_save();
    snprintf(path, sizeof path, "%s/.s.PGSQL.5432", standby.dir);
    tcp_switch_steer(&port, path);
    pg_conn_break(&pg->conns[1], "the test closes it");
    UNTIL(pg->conns[1].state == PG_READY);
    assert_true(contract_must_load(&s, &q, 5, "x"));
    contract_free(&q);
}

static int end_standby(void **state)
{
    end(state);
    if (has_server) {
        tcp_switch_close(&port);
        pg_fixture_close(&standby);
    }
    return 0;
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_teardown(reads_pass_a_full_pipeline_of_commits, end),
        cmocka_unit_test_teardown(it_is_given_back_when_idle, end),
        cmocka_unit_test_teardown(it_is_given_back_when_another_connection_is_lost, end),
        cmocka_unit_test_teardown(a_quarter_of_the_server_stays_free, end),
        cmocka_unit_test_teardown(the_limits_of_the_role_and_the_database_count, end),
        cmocka_unit_test_teardown(the_room_is_checked_again_as_soon_as_it_is_open, end),
        cmocka_unit_test_teardown(a_refusal_is_quiet, end),
        cmocka_unit_test_teardown(none_is_opened_behind_a_pooler, end),
        cmocka_unit_test_teardown(reads_prefer_a_commit_to_a_silent_connection, end),
        cmocka_unit_test_teardown(saves_avoid_one_that_was_overtaken, end),
        cmocka_unit_test_teardown(one_of_three_is_kept_for_reads_while_there_are_any, end),
        cmocka_unit_test_teardown(none_is_opened_to_a_read_only_server, end),
        cmocka_unit_test_teardown(a_server_that_became_read_only_answers_no_read, end),
        cmocka_unit_test_teardown(a_standby_answers_no_read, end_standby),
    };
    return cmocka_run_group_tests(tests, set_up, tear_down);
}
