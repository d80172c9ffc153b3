/* Tests collections in PostgreSQL beyond the contract suite: locks, plans, privileges,
 * a pooler, and the view troupe.entries. */
#include <signal.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/section.h"
#include "storage/migration.h"
#include "storage/postgres/postgres.h"
#include "tests/integration/fixtures/pg_fixture.h"
#include "tests/integration/fixtures/pooler_fixture.h"
#include "tests/unit/storage/contract/parts.h"

extern const struct store_migration store_postgres_migrations[];

#define LOGS "SELECT string_agg(id || ':' || seq, ' ' ORDER BY id, seq) FROM troupe.entries"

static const struct store_fixture FIXTURE = {.name = "postgres"};
static struct pg_fixture server;

/* Each test has a database of its own, in which run "a" owns partition 5. */
static struct {
    struct contract_store a;
    struct contract_request q; /* the latest request */
    struct arena arena;
    PGconn *other;
    uint64_t epoch;
} w;

/* Returns the first column of the result, with a space between rows. */
static const char *sql(const char *text)
{
    PGresult *result = PQexec(w.other, text);
    const char *all = "";
    if (PQresultStatus(result) != PGRES_TUPLES_OK && PQresultStatus(result) != PGRES_COMMAND_OK)
        fail_msg("%.200s: %s", text, PQerrorMessage(w.other));
    for (int i = 0; i < PQntuples(result) && PQnfields(result) > 0; i++)
        all = arena_printf(&w.arena, "%s%s%s", all, i > 0 ? " " : "", PQgetvalue(result, i, 0));
    PQclear(result);
    return all;
}

static void wait_until(const char *condition)
{
    uint64_t deadline = uv_hrtime() + (uint64_t)CONTRACT_DEADLINE_MS * 1000000;
    while (strcmp(sql(condition), "t") != 0) {
        if (!w.a.closed)
            contract_turn(&w.a);
        assert_true(uv_hrtime() < deadline);
    }
}

/* Returns the row that appends entries to the log of a chat. The id is also its number. */
static struct store_row append_range(const char *id, uint64_t first, uint64_t last, uint64_t low)
{
    uint8_t key[ENTRY_SEQ_BYTES];
    const char *value = first == 2 ? "{\"text\":\"Refunds?\"}" : "{\"text\":\"Hello\"}";
    size_t change_bytes = SECTION_CHANGE_BYTES + sizeof key + strlen(value);
    struct section_collection log = {.name = troupe_bytes_of("messages"),
                                     .number = strtoull(id, NULL, 10),
                                     .floor = first - 1,
                                     .base = first - 1,
                                     .head = last,
                                     .low = low,
                                     .next = last + 1,
                                     .changes.len = (last - first + 1) * change_bytes};
    size_t len = SECTION_HEAD_BYTES + SECTION_COLLECTION_BYTES + log.name.len + log.changes.len;
    uint8_t *bytes = arena_alloc(&w.arena, len);
    assert_non_null(bytes);
    uint8_t *to = section_put_collection(section_put_head(bytes, false), &log);
    for (uint64_t seq = first; seq <= last; seq++) {
        struct section_change change = {
            .number = seq, .key = entry_seq_key(seq, key), .value = troupe_bytes_of(value)};
        to = section_put_change(to, &change);
    }
    struct store_row row = contract_row(5, id, w.epoch, last, "state");
    row.key.kind = troupe_bytes_of("chat");
    row.stored = true;
    row.envelope =
        envelope_write(&(struct envelope){.section = troupe_bytes(bytes, len)}, &w.arena);
    return row;
}

static struct store_row append(const char *id, uint64_t seq, uint64_t low)
{
    return append_range(id, seq, seq, low);
}

static struct store_request *request(enum store_op op)
{
    contract_free(&w.q);
    contract_init(&w.q, op);
    return &w.q.r;
}

static struct store_save save(struct store_row *rows, size_t n, bool around)
{
    request(STORE_SAVE)->u.save = (struct store_save){
        .name = "a", .generation = 1, .around = around, .rows = rows, .rows_n = n};
    assert_int_equal(contract_do(&w.a, &w.q), 0);
    return w.q.r.u.save;
}

static struct store_reap reap(void)
{
    request(STORE_REAP)->u.reap.limit = 10;
    assert_int_equal(contract_do(&w.a, &w.q), 0);
    return w.q.r.u.reap;
}

/* Saves entry 1 of the chats 7 and 8. `pooler` may be NULL. */
static void begin(const char *database, const struct pooler_fixture *pooler)
{
    char url[CONTRACT_URL_BYTES];
    arena_init(&w.arena, 4096, 1 << 20);
    contract_init(&w.q, STORE_SAVE);
    pg_fixture_sql(
        &server, "postgres",
        arena_printf(&w.arena, "CREATE DATABASE %s TEMPLATE template0 ENCODING UTF8", database));
    pg_fixture_url(&server, database, url, sizeof url);
    w.other = PQconnectdb(url);
    if (pooler != NULL)
        pooler_fixture_url(pooler, database, url, sizeof url);
    contract_open(&w.a, &FIXTURE, url, "c", CONTRACT_PARTITIONS);
    struct pg_store *a = (struct pg_store *)(void *)w.a.store;
    a->prepare = pooler == NULL;
    a->timeout_ms = CONTRACT_DEADLINE_MS;
    pg_settings(a, CONTRACT_DEADLINE_MS, a->settings);
    pg_settings(a, CONTRACT_DEADLINE_MS, a->settings_save);
    contract_must_register(&w.a, "a", 1);
    w.epoch = contract_must_claim(&w.a, "a", 1, 5);
    struct store_row rows[] = {append("7", 1, 1), append("8", 1, 1)};
    assert_int_equal(save(rows, 2, false).applied, 2);
    /* Clears the claim's xmax, which would make single saves decline. */
    sql("UPDATE troupe.node_lease SET renewed_at = now()");
}

static int end(void **state)
{
    (void)state;
    PQfinish(w.other);
    if (!w.a.closed)
        contract_close(&w.a);
    contract_free(&w.q);
    arena_close(&w.arena);
    return 0;
}

static void a_single_append_is_checked_without_a_function(void **state)
{
    (void)state;
    begin("single", NULL);
    sql("ALTER FUNCTION troupe.save_entries_later RENAME TO away");
    struct store_row row = append("7", 2, 2);
    row.plans = troupe_bytes_of("plans");
    assert_int_equal(save(&row, 1, false).applied, 1);
    assert_string_equal(sql("SELECT plans = 'plans' FROM troupe.entity WHERE id = '7'"), "t");
    assert_string_equal(sql(LOGS), "7:2 8:1");
    assert_int_equal(reap().removed_n, 1);
    sql("ALTER FUNCTION troupe.away RENAME TO save_entries_later");
    row = append("7", 4, 2);
    assert_int_equal(save(&row, 1, false).gaps_n, 1);

    /* A late save creates a collection after the statement has taken its snapshot. */
    sql("BEGIN; UPDATE troupe.entity SET saved_at = now(); INSERT INTO troupe.collection"
        " SELECT id, 5, 9, 'chat', '7', 'late', false, 1, 0, '', false FROM troupe.cluster_meta");
    row = append("7", 3, 2);
    request(STORE_SAVE)->u.save =
        (struct store_save){.name = "a", .generation = 1, .rows = &row, .rows_n = 1};
    contract_submit(&w.a, &w.q);
    wait_until("SELECT count(*) > 0 FROM pg_locks WHERE NOT granted");
    sql("COMMIT");
    assert_int_equal(contract_wait(&w.a, &w.q), 0);
    assert_string_equal(sql("SELECT number FROM troupe.collection WHERE kind IS NULL"), "9");
    assert_string_equal(sql(LOGS), "7:2 7:3 8:1");
}

static void gaps_and_locks_stop_no_other_row_behind_a_pooler(void **state)
{
    struct pooler_fixture pooler;
    if (!pooler_fixture_open(&pooler, server.dir, 2))
        skip();
    begin("pooled", &pooler);
    sql("SET application_name = 'forgotten';"
        "BEGIN; SELECT FROM troupe.collection WHERE id = '7' FOR UPDATE");
    struct store_row rows[] = {append("7", 2, 1), append("8", 2, 2), append("9", 2, 1)};
    struct store_save saved = save(rows, 3, true);
    assert_true(saved.applied == 1 && saved.locked_n == 1 && saved.gaps_n == 1);
    assert_true(saved.skipped == 0 && rows[2].gap);
    assert_non_null(strstr(rows[0].locked_by, "application forgotten"));
    assert_string_equal(sql("SELECT version FROM troupe.entity ORDER BY id"), "1 2");
    assert_string_equal(sql(LOGS), "7:1 8:2");

    sql("SELECT FROM troupe.collection FOR UPDATE");
    assert_int_equal(reap().removed_n, 1);
    sql("COMMIT");
    assert_false(reap().more);
    end(state);
    pooler_fixture_close(&pooler);
}

static void plans_of_small_tables_read_by_key(void **state)
{
    (void)state;
    begin("plans", NULL);
    sql("VACUUM ANALYZE troupe.entity, troupe.collection, troupe.entry");
    for (uint64_t seq = 2; seq < 10; seq += 2) {
        if (seq == 8)
            sql("INSERT INTO troupe.collection SELECT id, 5, g, 'chat', g::text::bytea, 'n', false,"
                " 1, 0, '', false FROM troupe.cluster_meta, generate_series(100, 2100) g;"
                "INSERT INTO troupe.entry SELECT id, 5, 7, 0, int8send(g), ''"
                " FROM troupe.cluster_meta, generate_series(100, 2100) g");
        struct store_row rows[] = {append("7", seq, seq), append("8", seq / 2 + 1, 1)};
        assert_int_equal(save(rows, 2, true).applied, 2);
        assert_int_equal(contract_must_save(&w.a, "a", 1, append("7", seq + 1, seq)), 1);
        assert_false(reap().more);
        struct store_range ranges[] = {
            {.partition_id = 5, .number = 7, .limit = 2, .bytes_max = 999},
            {.partition_id = 5, .number = 7, .limit = 2, .bytes_max = 999, .reverse = true}};
        request(STORE_ENTRIES)->u.entries = (struct store_entries){ranges, 2};
        assert_int_equal(contract_do(&w.a, &w.q), 0);
        assert_int_equal(ranges[0].entries_n + ranges[1].entries_n, 4);
    }
    contract_close(&w.a); /* sessions report their statistics when they end */
    wait_until("SELECT count(*) = 1 FROM pg_stat_activity WHERE datname = 'plans'"
               " AND backend_type = 'client backend'");
    const char *read = sql("SELECT sum(seq_tup_read + idx_tup_fetch) FROM pg_stat_user_tables"
                           " WHERE relname IN ('collection', 'entry')");
    assert_in_range(strtol(read, NULL, 10), 1, 1000);
}

static long extra_timeout_ms(void)
{
    return strtol(sql("SELECT ms FROM seen"), NULL, 10) - CONTRACT_DEADLINE_MS;
}

static void many_entries_raise_the_statement_timeout(void **state)
{
    (void)state;
    begin("many", NULL);
    sql("CREATE TABLE seen AS SELECT '' AS ms;"
        "CREATE FUNCTION see() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN UPDATE public.seen"
        " SET ms = setting FROM pg_settings WHERE name = 'statement_timeout'; RETURN NULL; END $$;"
        "CREATE TRIGGER see AFTER INSERT ON troupe.entry EXECUTE FUNCTION see()");
    assert_int_equal(contract_must_save(&w.a, "a", 1, append_range("7", 2, 1201, 1)), 1);
    assert_int_equal(extra_timeout_ms(), 600);
    struct store_row rows[] = {append_range("8", 2, 701, 1), append_range("9", 1, 700, 1)};
    assert_int_equal(save(rows, 2, false).applied, 2);
    assert_int_equal(extra_timeout_ms(), 700);
    assert_int_equal(contract_must_save(&w.a, "a", 1, append_range("9", 701, 800, 1)), 1);
    assert_int_equal(extra_timeout_ms(), 0);
}

/* The loop does not run between the submits and the checks, so no answer arrives. */
static void a_connection_waits_longer_for_many_entries(void **state)
{
    (void)state;
    begin("patient", NULL);
    struct pg_store *s = (struct pg_store *)(void *)w.a.store;
    struct pg_conn *c = &s->conns[1];
    while (c->state != PG_READY)
        contract_turn(&w.a);
    for (unsigned i = 2; i < s->conns_n; i++)
        pg_conn_break(&s->conns[i], "the test needs one connection");
    struct store_row row = append_range("7", 2, 1201, 1);
    request(STORE_SAVE)->u.save =
        (struct store_save){.name = "a", .generation = 1, .rows = &row, .rows_n = 1};
    contract_submit(&w.a, &w.q);
    struct contract_request behind;
    contract_init(&behind, STORE_OWNERS);
    contract_submit(&w.a, &behind);
    const struct pg_task *first = w.q.r.impl, *second = behind.r.impl;
    assert_int_equal(second->grace_ms, 600);

    s->hang = (struct pg_hang){.written_ms = first->sent_ms + 1};
    assert_false(pg_hang_is_sure(c, first->sent_ms + 1599));
    assert_true(pg_hang_is_sure(c, first->sent_ms + 1600));
    s->hang = (struct pg_hang){0};
    pg_conn_tick(c, first->sent_ms + s->timeout_ms + PG_SLACK_MS + 600);
    assert_int_equal(contract_wait(&w.a, &w.q), 0);
    assert_int_equal(contract_wait(&w.a, &behind), 0);
    contract_free(&behind);
}

/* Runs the page's example that follows the opening fence. */
static const char *example(const char *path, const char *fence)
{
    char page[32768] = "";
    FILE *file = fopen(path, "r");
    assert_non_null(file);
    assert_true(fread(page, 1, sizeof page - 1, file) > 0);
    fclose(file);
    char *text = strstr(page, fence);
    assert_non_null(text);
    text += strlen(fence);
    text[strcspn(text, "`")] = '\0';
    return sql(text);
}

static void the_view_survives_any_entry(void **state)
{
    (void)state;
    begin("reports", NULL);
    assert_int_equal(contract_must_save(&w.a, "a", 1, append("7", 2, 1)), 1);
    sql("INSERT INTO troupe.collection SELECT id, 5, g, nullif('chat', k), '\\x00', 'messages',"
        " g = 2, 1, 0, '', false FROM troupe.cluster_meta,"
        " (VALUES (1, ''), (2, ''), (3, 'chat')) visible_hidden_dropped (g, k);"
        "INSERT INTO troupe.entry SELECT id, 5, g, 0, substr(v, 1, 20), v FROM troupe.cluster_meta,"
        " generate_series(1, 3) g, unnest(ARRAY['', '\\xff', '\\x00', '{', '1e9999999',"
        " '\"\\\\u0000\"', '\"\\\\ud800\"', repeat('[', 500000)::bytea]) v;"
        "CREATE ROLE reporter; GRANT USAGE ON SCHEMA troupe TO reporter;"
        "GRANT SELECT ON troupe.entries TO reporter; SET ROLE reporter");
    assert_string_equal(sql("SELECT (count(*), count(id), count(key), count(seq), count(value),"
                            " count(value_text)) FROM troupe.entries"),
                        "(11,3,6,3,3,9)");
    assert_string_equal(example(TEST_DOCS "/guides/collections.md", "```sql"), "7");
    assert_string_equal(example(TEST_DOCS "/reference/sql-entries.md", "```sql"), "1 2");
}

static void roles_get_the_privileges_that_they_have_on_states(void **state)
{
    (void)state;
    begin("roles", NULL);
    sql("DROP VIEW troupe.entries; DROP FUNCTION troupe.text_or_null, troupe.jsonb_or_null,"
        " troupe.reap_entries, troupe.reap_record; DROP TABLE troupe.collection, troupe.entry;"
        "CREATE ROLE node; GRANT SELECT, DELETE ON troupe.entity TO node;"
        "CREATE ROLE application; GRANT SELECT ON troupe.keeper TO application");
    sql(store_postgres_migrations[20 - 1].sql);
    assert_string_equal(sql("SELECT DISTINCT grantee || ':' || privilege_type"
                            " FROM information_schema.table_privileges WHERE table_name = 'entry'"
                            " AND grantee <> current_user ORDER BY 1"),
                        "node:DELETE node:SELECT");
}

/* Reads entries as if the request had already waited for PG_UNREACHABLE_MS. */
static int read_after_waiting(void)
{
    static struct store_range range = {
        .partition_id = 5, .number = 7, .limit = 1, .bytes_max = 999};
    request(STORE_ENTRIES)->u.entries = (struct store_entries){&range, 1};
    contract_submit(&w.a, &w.q);
    struct pg_task *t = w.q.r.impl;
    t->submitted_ms -= PG_UNREACHABLE_MS;
    return contract_wait(&w.a, &w.q);
}

/* Stops the server, so it must be the last test. */
static void a_read_fails_early_only_if_the_server_is_unreachable(void **state)
{
    (void)state;
    begin("down", NULL);
    struct pg_store *s = (struct pg_store *)(void *)w.a.store;
    s->timeout_ms = 10 * CONTRACT_DEADLINE_MS;
    for (unsigned i = 0; i < s->conns_n; i++)
        pg_conn_break(&s->conns[i], "the test closes it");
    assert_false(pg_dial_is_unreachable(s));
    pg_dial(&s->conns[1]);
    s->conns[1].dial.hosts.timeout_ms = CONTRACT_DEADLINE_MS;
    assert_int_equal(read_after_waiting(), 0);

    for (unsigned i = 0; i < s->conns_n; i++) {
        pg_conn_break(&s->conns[i], "the test closes it");
        s->conns[i].failures = 2;
    }
    assert_true(pg_dial_is_unreachable(s));
    pg_dial(&s->conns[1]);
    PQconnectPoll(s->conns[1].pg); /* a Unix socket connects at once */
    assert_false(pg_dial_is_unreachable(s));

    pg_fixture_stop(&server, SIGQUIT);
    assert_int_equal(read_after_waiting(), TROUPE_EUNAVAILABLE);
    assert_non_null(strstr(w.q.r.errmsg, "no connection to the database"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_teardown(a_single_append_is_checked_without_a_function, end),
        cmocka_unit_test(gaps_and_locks_stop_no_other_row_behind_a_pooler),
        cmocka_unit_test_teardown(plans_of_small_tables_read_by_key, end),
        cmocka_unit_test_teardown(many_entries_raise_the_statement_timeout, end),
        cmocka_unit_test_teardown(a_connection_waits_longer_for_many_entries, end),
        cmocka_unit_test_teardown(the_view_survives_any_entry, end),
        cmocka_unit_test_teardown(roles_get_the_privileges_that_they_have_on_states, end),
        cmocka_unit_test_teardown(a_read_fails_early_only_if_the_server_is_unreachable, end),
    };
    if (!pg_fixture_open(&server))
        return EXIT_SUCCESS;
    int failed = cmocka_run_group_tests_name("entries", tests, NULL, NULL);
    pg_fixture_close(&server);
    return failed == 0 ? EXIT_SUCCESS : EXIT_FAILURE;
}
