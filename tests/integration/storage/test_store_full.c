/* The PostgreSQL store on a server that has few connections left, or none (room.c, share.c). The
 * role's connection limit stands for the server's. A trigger runs the SQL that a test chooses
 * inside each insertion. */
#include <stdlib.h>
#include <string.h>

#include "storage/postgres/postgres.h"
#include "tests/integration/fixtures/pg_fixture.h"
#include "tests/integration/fixtures/pooler_fixture.h"
#include "tests/unit/storage/contract/entries_rig.h"

enum { SAVES = 3 };

static struct pg_fixture server;
static struct pooler_fixture pooler;
static char owner_url[CONTRACT_URL_BYTES], plain_url[CONTRACT_URL_BYTES];
static struct contract_store s;
static struct pg_store *pg;
static PGconn *other;
static uint64_t generation, epoch;

#define UNTIL(condition)                                                                           \
    for (uint64_t until_ms = pg_now_ms(pg) + CONTRACT_DEADLINE_MS; !(condition);                   \
         contract_turn(&s))                                                                        \
    assert_true(pg_now_ms(pg) < until_ms)

#define SESSIONS "(SELECT count(*) FROM pg_stat_activity WHERE usename = 'plain')"

static void sql(const char *text)
{
    pg_fixture_sql(&server, "postgres", text);
}

static bool is(const char *query)
{
    return pg_fixture_is(&server, "postgres", query);
}

static void set_limit(int n)
{
    char text[64];
    snprintf(text, sizeof text, "ALTER ROLE plain CONNECTION LIMIT %d", n);
    sql(text);
}

static void on_insert(const char *statement)
{
    char text[256];
    snprintf(text, sizeof text,
             "CREATE OR REPLACE FUNCTION hook() RETURNS trigger LANGUAGE plpgsql AS"
             " $$ BEGIN %s; RETURN NULL; END $$",
             statement);
    sql(text);
}

static void prepare_server(void)
{
    static const struct store_fixture FIXTURE = {.name = "full"};
    pg_fixture_url(&server, "postgres", owner_url, sizeof owner_url);
    snprintf(plain_url, sizeof plain_url, "postgresql://plain@/postgres?host=%s", server.dir);
    contract_open(&s, &FIXTURE, owner_url, "c", CONTRACT_PARTITIONS); /* makes the schema */
    contract_close(&s);
    on_insert("NULL");
    sql("CREATE ROLE plain LOGIN; GRANT USAGE ON SCHEMA troupe TO plain;"
        "GRANT ALL ON ALL TABLES IN SCHEMA troupe TO plain;"
        "GRANT ALL ON ALL SEQUENCES IN SCHEMA troupe TO plain;"
        "CREATE TRIGGER hook AFTER INSERT ON troupe.entity EXECUTE FUNCTION hook()");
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
    generation = contract_must_register(&s, "a", 1);
    epoch = contract_must_claim(&s, "a", generation, 5);
}

static void begin(int limit)
{
    set_limit(limit);
    begin_with((struct store_options){.url = plain_url, .prepared_statements = true});
}

static int end(void **state)
{
    PQfinish(other);
    other = NULL;
    on_insert("NULL");
    pooler_fixture_close(&pooler);
    contract_close(&s);
    sql("ALTER ROLE plain LOGIN; SELECT pg_terminate_backend(pid, 60000) FROM pg_stat_activity"
        " WHERE usename = 'plain'");
    return 0;
}

static unsigned count_ready(void)
{
    unsigned n = 0;
    for (unsigned i = 0; i < pg->conns_n; i++)
        n += pg->conns[i].state == PG_READY;
    return n;
}

/* Checks the room without the usual pause. */
static struct store_room look(void)
{
    UNTIL(!pg->room.asking);
    pg->room.ask_ms = 1;
    UNTIL(pg->room.ask_ms != 1 && !pg->room.asking);
    return store_room(s.store);
}

static void begin_save(struct contract_request *q, struct store_row *row)
{
    contract_init(q, STORE_SAVE);
    q->r.u.save =
        (struct store_save){.name = "a", .generation = generation, .rows = row, .rows_n = 1};
    contract_submit(&s, q);
}

static void save_and_load(const char *id)
{
    struct contract_request q;
    assert_int_equal(contract_must_save(&s, "a", generation, contract_row(5, id, epoch, 1, "s")),
                     1);
    assert_true(contract_must_load(&s, &q, 5, id));
    contract_free(&q);
}

/* ---- sharing the lease connection ---- */

static void one_connection_is_enough_until_there_is_room(void **state)
{
    begin(1);
    save_and_load("x");
    struct store_room room = look();
    assert_true(room.shares_lease && room.is_low);
    assert_int_equal(room.allowed, 1);
    assert_non_null(strstr(pg->last_error, "FATAL:  too many connections"));
    set_limit(-1);
    UNTIL(!store_room(s.store).shares_lease);
    assert_false(look().is_low);
    UNTIL(count_ready() == pg->steady_n);
    save_and_load("y");
}

static void a_renewal_passes_the_requests_that_wait(void **state)
{
    static const char *const IDS[SAVES] = {"x", "y", "z"};
    struct contract_request saves[SAVES], renewal;
    struct store_row rows[SAVES];
    begin(1);
    look();
    pg->room.ask_ms = UINT64_MAX;
    for (int i = 0; i < SAVES; i++) {
        rows[i] = contract_row(5, IDS[i], epoch, 1, "s");
        begin_save(&saves[i], &rows[i]);
    }
    assert_int_equal(pg->conns[0].in_flight, 1);
    contract_init(&renewal, STORE_RENEW);
    renewal.r.u.renew =
        (struct store_renew){.name = "a", .generation = generation, .ttl_ms = CONTRACT_TTL_MS};
    contract_submit(&s, &renewal);
    assert_ptr_equal(pg->conns[0].head->next, &renewal.r);
    assert_int_equal(contract_wait(&s, &renewal), 0);
    contract_free(&renewal);
    for (int i = 0; i < SAVES; i++) {
        assert_int_equal(contract_wait(&s, &saves[i]), 0);
        contract_free(&saves[i]);
    }
}

/* Without the short limits, each wait would outlast the test's deadline. */
static void no_request_keeps_the_connection_for_long(void **state)
{
    static const struct {
        const char *hook, *sqlstate;
        size_t bytes;
    } CASES[] = {
        {"PERFORM pg_sleep(600)", "57014", 1},
        {"PERFORM pg_advisory_xact_lock(1)", "55P03", 1},
        {"NULL", "too large for the lease connection", STORE_STATE_BYTES_MAX},
    };
    begin(1);
    other = PQconnectdb(owner_url);
    PQclear(PQexec(other, "SELECT pg_advisory_lock(1)"));
    int backend = PQbackendPID(pg->conns[0].pg);
    for (size_t i = 0; i < sizeof CASES / sizeof CASES[0]; i++) {
        struct contract_request q;
        struct store_row row = contract_row(5, "x", epoch, 1, "");
        uint8_t *bytes = calloc(1, CASES[i].bytes);
        row.state = troupe_bytes(bytes, CASES[i].bytes);
        pg->lease_ttl_ms = i == 1 ? CONTRACT_TTL_MS : 1200;
        on_insert(CASES[i].hook);
        begin_save(&q, &row);
        assert_int_equal(contract_wait(&s, &q), TROUPE_EUNAVAILABLE);
        assert_non_null(strstr(q.r.errmsg, CASES[i].sqlstate));
        contract_free(&q);
        free(bytes);
    }
    assert_int_equal(PQbackendPID(pg->conns[0].pg), backend);
}

/* The row and its entries take two statements. Each stays below the limit of 500 ms. */
static void several_slow_statements_share_one_limit(void **state)
{
    struct arena arena;
    struct contract_request q;
    struct section_collection table = {.name = troupe_bytes_of("t"), .number = 1};
    begin(1);
    struct store_row row = contract_row(5, "x", epoch, 1, "s");
    arena_init(&arena, 0, 0);
    contract_change(&arena, &table, troupe_bytes_of("k"), troupe_bytes_of("1"));
    row.envelope = contract_section(&arena, &table, 1);
    sql("CREATE TRIGGER hook AFTER INSERT ON troupe.entry FOR EACH ROW EXECUTE FUNCTION hook()");
    on_insert("PERFORM pg_sleep(0.4)");
    pg->lease_ttl_ms = 3000;
    begin_save(&q, &row);
    assert_int_equal(contract_wait(&s, &q), TROUPE_EUNAVAILABLE);
    assert_non_null(strstr(q.r.errmsg, "57014"));
    contract_free(&q);
    on_insert("NULL");
    pg->lease_ttl_ms = CONTRACT_TTL_MS;
    assert_int_equal(contract_must_save(&s, "a", generation, row), 1);
    arena_close(&arena);
}

static void a_renewal_keeps_its_deadline_behind_a_silent_request(void **state)
{
    struct contract_request save, renewal;
    begin(1);
    look();
    pg->room.ask_ms = UINT64_MAX;
    pg->lease_ttl_ms = UINT32_MAX;
    on_insert("PERFORM pg_sleep(600)");
    struct store_row row = contract_row(5, "x", epoch, 1, "s");
    begin_save(&save, &row);
    contract_init(&renewal, STORE_RENEW);
    renewal.r.u.renew = (struct store_renew){.name = "a", .generation = generation, .ttl_ms = 400};
    contract_submit(&s, &renewal);
    assert_int_equal(contract_wait(&s, &renewal), TROUPE_EOUTCOME);
    assert_int_equal(contract_wait(&s, &save), TROUPE_EOUTCOME);
    contract_free(&renewal);
    contract_free(&save);
}

static void a_pooler_that_refuses_is_survived(void **state)
{
    char url[CONTRACT_URL_BYTES];
    set_limit(-1);
    if (!pooler_fixture_open(&pooler, server.dir, 4)) {
        begin(-1);
        skip();
    }
    pooler_fixture_url(&pooler, "postgres", url, sizeof url);
    begin_with((struct store_options){.url = url});
    assert_int_equal(look().allowed, 0);
    for (unsigned i = 1; i < pg->steady_n; i++) {
        pg_conn_break(&pg->conns[i], "the test closes it");
        pg->conns[i].retry_ms = UINT64_MAX;
    }
    pg_share_refused(pg, "no more connections allowed");
    save_and_load("x");
}

/* ---- the lease on another connection ---- */

static void the_lease_takes_over_a_connection_of_a_full_server(void **state)
{
    begin(-1);
    UNTIL(count_ready() == pg->steady_n);
    save_and_load("x");
    set_limit(0);
    for (unsigned left = pg->steady_n - 1; left > 0; left--) {
        pg_conn_break(&pg->conns[0], "the test closes it");
        contract_must_renew(&s, "a", generation, CONTRACT_TTL_MS);
        assert_int_equal(count_ready(), left);
    }
    save_and_load("y");
}

static void the_lease_takes_over_a_connection_of_a_full_pooler(void **state)
{
    enum { CLIENTS_MAX = 500 };
    char url[CONTRACT_URL_BYTES];
    PGconn *clients[CLIENTS_MAX];
    size_t n = 0;
    if (!pooler_fixture_open(&pooler, server.dir, 4)) {
        begin(-1);
        skip();
    }
    pooler_fixture_url(&pooler, "postgres", url, sizeof url);
    begin_with((struct store_options){.url = url});
    UNTIL(count_ready() == pg->steady_n);
    pg_conn_break(&pg->conns[0], "the test closes it");
    do {
        assert_true(n < CLIENTS_MAX);
        clients[n] = PQconnectdb(pg->url.text);
    } while (PQstatus(clients[n++]) == CONNECTION_OK);
    contract_must_renew(&s, "a", generation, CONTRACT_TTL_MS);
    assert_int_equal(count_ready(), pg->steady_n - 1);
    save_and_load("x");
    while (n > 0)
        PQfinish(clients[--n]);
}

/* A save of one row takes its fast path only if nobody has locked the lease row since it changed.
 */
static void a_renewal_leaves_no_lock_on_its_row(void **state)
{
    char query[200];
    begin(-1);
    contract_must_renew(&s, "a", generation, CONTRACT_TTL_MS);
    snprintf(query, sizeof query,
             "SELECT l.xmax = '0' FROM troupe.node_lease l JOIN troupe.cluster_meta c"
             " ON c.id = l.cluster_id WHERE c.name = '%s'",
             pg->cluster);
    assert_true(is(query));
}

static void the_lease_takes_over_none_after_another_refusal(void **state)
{
    begin(-1);
    UNTIL(count_ready() == pg->steady_n);
    sql("ALTER ROLE plain NOLOGIN");
    pg_conn_break(&pg->conns[0], "the test closes it");
    UNTIL(pg->conns[0].failures > 3 || pg->conns[0].state == PG_READY);
    assert_int_not_equal(pg->conns[0].state, PG_READY);
}

/* ---- leaving room ---- */

static void connections_are_given_back_and_taken_again(void **state)
{
    begin(-1);
    UNTIL(count_ready() == 4 && is("SELECT " SESSIONS " = 4"));
    assert_false(look().is_low);
    set_limit(5);
    assert_true(look().is_low);
    assert_int_equal(pg->room.kept_n, 3);
    s.warns_n = 0;
    set_limit(3);
    look();
    UNTIL(count_ready() == 2 && is("SELECT " SESSIONS " = 2"));
    assert_int_equal(s.warns_n, 1);
    struct store_room room = look();
    assert_true(room.is_low && !room.shares_lease);
    assert_int_equal(room.used, 2);
    assert_true(pg_room_withholds(&pg->conns[2]) && pg_room_withholds(&pg->conns[3]));
    set_limit(2); /* the first of store-connections always stays */
    look();
    assert_int_equal(pg->room.kept_n, 1);
    save_and_load("x");
    set_limit(4);
    look();
    UNTIL(count_ready() == 3);
    assert_true(pg_room_withholds(&pg->conns[3]));
    set_limit(-1);
    look();
    UNTIL(count_ready() == 4);
}

static void the_room_is_checked_again_and_again(void **state)
{
    begin(50);
    UNTIL(store_room(s.store).allowed == 50);
    assert_true(pg->room.ask_ms <= pg_now_ms(pg) + 12000);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_teardown(one_connection_is_enough_until_there_is_room, end),
        cmocka_unit_test_teardown(a_renewal_passes_the_requests_that_wait, end),
        cmocka_unit_test_teardown(no_request_keeps_the_connection_for_long, end),
        cmocka_unit_test_teardown(several_slow_statements_share_one_limit, end),
        cmocka_unit_test_teardown(a_renewal_keeps_its_deadline_behind_a_silent_request, end),
        cmocka_unit_test_teardown(a_pooler_that_refuses_is_survived, end),
        cmocka_unit_test_teardown(the_lease_takes_over_a_connection_of_a_full_server, end),
        cmocka_unit_test_teardown(the_lease_takes_over_a_connection_of_a_full_pooler, end),
        cmocka_unit_test_teardown(a_renewal_leaves_no_lock_on_its_row, end),
        cmocka_unit_test_teardown(the_lease_takes_over_none_after_another_refusal, end),
        cmocka_unit_test_teardown(connections_are_given_back_and_taken_again, end),
        cmocka_unit_test_teardown(the_room_is_checked_again_and_again, end),
    };
    if (!pg_fixture_open(&server))
        return EXIT_SUCCESS;
    prepare_server();
    int failed = cmocka_run_group_tests(tests, NULL, NULL);
    pg_fixture_close(&server);
    return failed == 0 ? EXIT_SUCCESS : EXIT_FAILURE;
}
