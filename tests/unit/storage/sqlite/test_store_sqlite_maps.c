/* Maps in SQLite beyond the contract: what its tables can do to a save, and what its statements can
 * do to triggers. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "tests/unit/storage/sqlite/sqlite_maps.h"

enum { PARTITION_ID = 5, ROWS_MAX = 40 };

#define N(array) (sizeof(array) / sizeof((array)[0]))
#define HEAD     "-- kind: k\n"
#define IN_OF_T  HEAD "-- rows: t r: r.id\n-- in\nSELECT id, n FROM t;\n"
#define OUT_TO_T "-- out\nINSERT INTO t (id, n) SELECT id, state->>'n' FROM state;\n"

static struct contract_store s;
static struct contract_request q;
static const char *url;

static int set_up(void **state)
{
    sqlite_fixture_set_up(state);
    url = ((struct contract_bed *)*state)->url;
    bed_open(&s, *state);
    contract_must_register(&s, "a", 7);
    contract_must_claim(&s, "a", 1, PARTITION_ID);
    contract_init(&q, STORE_SAVE);
    return 0;
}

static int tear_down(void **state)
{
    contract_free(&q);
    contract_close(&s);
    return sqlite_fixture_tear_down(state);
}

static void assert_has(const char *text, const char *part)
{
    if (strstr(text, part) == NULL || (part[0] == '\0' && text[0] != '\0'))
        fail_msg("'%s' in place of '%s'", text, part);
}

static void use(const char *schema, const char *map)
{
    sqlite_fixture_exec(url, schema);
    assert_string_equal(sqlite_maps_use(url, map), "");
}

static const char *value_of(const char *sql)
{
    static char value[1024];
    sqlite_fixture_query(url, sql, value, sizeof value);
    return value;
}

/* Returns the ids that a query gives, sorted, with commas. */
#define IDS(query) value_of("SELECT coalesce(group_concat(id), '') FROM (" query " ORDER BY 1)")

static struct store_request *begin(enum store_op op)
{
    contract_free(&q);
    contract_init(&q, op);
    return &q.r;
}

/* Saves the entities "1", "2" … with the states {"n": ns[i]} in one request. */
static void save(const int *ns, size_t n)
{
    static uint64_t version;
    struct store_row rows[ROWS_MAX];
    char ids[ROWS_MAX][24], states[ROWS_MAX][24];
    for (size_t i = 0; i < n; i++) {
        snprintf(ids[i], sizeof ids[i], "%zu", i + 1);
        snprintf(states[i], sizeof states[i], "{\"n\":%d}", ns[i]);
        rows[i] = contract_row(PARTITION_ID, ids[i], 1, ++version, "state");
        rows[i].tables = STORE_TABLES_STATE;
        rows[i].json = troupe_bytes_of(states[i]);
    }
    begin(STORE_SAVE)->u.save =
        (struct store_save){.name = "a", .generation = 1, .rows = rows, .rows_n = n};
    assert_int_equal(contract_do(&s, &q), 0);
    assert_int_equal(q.r.u.save.applied, n);
    char sql[96];
    snprintf(sql, sizeof sql, "SELECT count(*) = %zu FROM entity WHERE version > %zu", n,
             (size_t)version - n);
    assert_string_equal(value_of(sql), "1");
    assert_string_equal(value_of("SELECT count(*) FROM troupe_writes"), "0");
}

/* Returns the state that the tables have of an id, or the request's error. */
static const char *read_state(const char *id)
{
    static char json[STORE_ERRMSG_BYTES];
    struct store_key key = {PARTITION_ID, troupe_bytes_of("k"), troupe_bytes_of(id)};
    begin(STORE_TABLES_READ)->u.tables_read =
        (struct store_tables_read){.kind = key.kind, .keys = &key, .keys_n = 1};
    contract_submit(&s, &q);
    if (contract_wait(&s, &q) != 0)
        return q.r.errmsg;
    struct troupe_bytes state = q.r.u.tables_read.states[0].json;
    snprintf(json, sizeof json, "%.*s", (int)state.len, (const char *)state.data);
    return json;
}

/* ---- out ---- */

#define T_WITH(n) "CREATE TABLE t (id integer PRIMARY KEY, n integer " n ");"
#define ON_13(body)                                                                                \
    T_WITH("") "CREATE TRIGGER theirs AFTER INSERT ON t WHEN NEW.n = 13 BEGIN " body "; END;"

static void no_refusal_undoes_the_save_or_other_rows(void **state)
{
    static const struct {
        const char *schema, *why;
    } cases[] = {
        {T_WITH("CHECK (n <> 13)"), "CHECK"},
        {T_WITH("REFERENCES p"), "FOREIGN KEY"},
        {T_WITH("REFERENCES p DEFERRABLE INITIALLY DEFERRED"), "FOREIGN KEY"},
        {T_WITH("UNIQUE ON CONFLICT ROLLBACK") "INSERT INTO t VALUES (9, 13)", "UNIQUE"},
        {ON_13("SELECT RAISE(ROLLBACK, 'unlucky')"), "unlucky"},
        {ON_13("SELECT RAISE(FAIL, 'unlucky')"), "unlucky"},
        {ON_13("INSERT OR ROLLBACK INTO p VALUES (1)"), "UNIQUE"},
        {ON_13("SELECT count(*) FROM (WITH e (i) AS (SELECT 1 UNION ALL SELECT i FROM e)"
               " SELECT * FROM e)"),
         "too long"},
    };
    (void)state;
    sqlite_fixture_exec(url, "CREATE TABLE p (id integer PRIMARY KEY);"
                             "INSERT INTO p VALUES (1), (3)");
    for (size_t i = 0; i < N(cases); i++) {
        use(cases[i].schema, HEAD OUT_TO_T);
        save((const int[]){1, 13, 3}, 3);
        assert_string_equal(IDS("SELECT id FROM t WHERE id < 9"), "1,3");
        assert_string_equal(IDS("SELECT id || table_name AS id FROM troupe_behind"), "2t");
        assert_has(value_of("SELECT why FROM troupe_behind"), cases[i].why);
        sqlite_fixture_exec(url, "DROP TABLE t; DELETE FROM troupe_behind");
    }
}

static void rollbacks_without_end_leave_the_rest_behind(void **state)
{
    int ns[ROWS_MAX] = {1};
    (void)state;
    for (size_t i = 1; i < ROWS_MAX; i++)
        ns[i] = 13;
    use(ON_13("SELECT RAISE(ROLLBACK, 'unlucky')"), HEAD OUT_TO_T);
    save(ns, ROWS_MAX);
    assert_string_equal(IDS("SELECT id FROM t"), "1");
    assert_string_equal(value_of("SELECT count(*) FROM troupe_behind"), "39");
    assert_string_equal(value_of("SELECT sum(tries) BETWEEN 1 AND 16 FROM troupe_behind"), "1");
}

static void rows_may_refer_to_those_of_a_later_entity(void **state)
{
    (void)state;
    use(T_WITH("REFERENCES t"), HEAD OUT_TO_T);
    save((const int[]){2, 2}, 2);
    assert_string_equal(IDS("SELECT id FROM t"), "1,2");
    assert_string_equal(IDS("SELECT id FROM troupe_behind"), "");
}

static void checks_and_triggers_may_use_json_and_full_text(void **state)
{
    (void)state;
    use(T_WITH("CHECK (json_valid(n))") "CREATE VIRTUAL TABLE words USING fts5 (n);"
                                        "CREATE TRIGGER theirs AFTER INSERT ON t BEGIN INSERT INTO "
                                        "words VALUES (NEW.n); END",
        HEAD OUT_TO_T);
    save((const int[]){42}, 1);
    assert_string_equal(value_of("SELECT count(*) FROM words ('42')"), "1");
}

/* An index of external content that was never filled: SQLite calls the file malformed. */
static void a_full_text_index_out_of_step_is_a_refusal(void **state)
{
    (void)state;
    use(ON_13(
            "INSERT INTO words (words, rowid, n) VALUES ('delete', 99, 'never there')") "CREATE "
                                                                                        "VIRTUAL "
                                                                                        "TABLE "
                                                                                        "words "
                                                                                        "USING "
                                                                                        "fts5 (n, "
                                                                                        "content = "
                                                                                        "t)",
        HEAD OUT_TO_T);
    save((const int[]){1, 13, 3}, 3);
    assert_string_equal(IDS("SELECT id FROM t"), "1,3");
    assert_has(value_of("SELECT why FROM troupe_behind"), "rebuild");
}

static void a_map_without_in_leaves_no_keepers(void **state)
{
    (void)state;
    use(T_WITH(""), IN_OF_T OUT_TO_T);
    save((const int[]){1}, 1);
    assert_string_equal(IDS("SELECT id FROM troupe_keeper"), "1");
    use("", HEAD OUT_TO_T);
    assert_string_equal(IDS("SELECT id FROM troupe_keeper"), "");
}

static void a_later_change_of_the_tables_is_a_refusal(void **state)
{
    (void)state;
    use(T_WITH(""), IN_OF_T OUT_TO_T);
    save((const int[]){1}, 1);
    assert_string_equal(read_state("7"), "");
    sqlite_fixture_exec(url, "CREATE TRIGGER theirs BEFORE INSERT ON t"
                             " BEGIN DELETE FROM entity; END");
    save((const int[]){2}, 1);
    assert_has(value_of("SELECT why FROM troupe_behind"), "entity is a table of the store");
    sqlite_fixture_exec(url, "DROP TRIGGER theirs; ALTER TABLE t DROP COLUMN n");
    save((const int[]){3}, 1);
    assert_has(value_of("SELECT why FROM troupe_behind"), "no column named n");
    assert_has(read_state("7"), "no such column: n");
    assert_true(q.r.refused);
}

static void what_a_map_cannot_do_is_refused_by_name(void **state)
{
    static const struct {
        const char *map, *why;
    } cases[] = {
        {HEAD "-- out\nDELETE FROM entity", "line 3: entity is a table of the store"},
        {HEAD "-- out\nDELETE FROM troupe_keeper", "troupe_keeper is a table of the store"},
        {HEAD "-- out\nDELETE FROM t WHERE n = :n", "cannot have parameters"},
        {HEAD "-- out\nDELETE FROM t;\nCOMMIT", "COMMIT"},
        {HEAD "-- rows: t r: r.id\n-- in\nSELECT id FROM entity", "entity is a table of the"},
        {HEAD "-- rows: v r: r.id\n-- in\nSELECT id FROM v", "line 2: v is a view"},
        {HEAD "-- rows: f r: r.id\n-- in\nSELECT id FROM f", "f is a virtual table"},
        {HEAD "-- rows: app.t r: r.id\n-- in\nSELECT id FROM t", "no schemas"},
        {HEAD "-- rows: t r: r.key\n-- in\nSELECT id FROM t", "line 2: no such column: r.key"},
        {HEAD "-- rows: t r: r.n\n-- in\nSELECT n AS id FROM t", "add an index"},
    };
    (void)state;
    sqlite_fixture_exec(
        url, T_WITH("") "CREATE VIEW v AS SELECT * FROM t;"
                        "CREATE VIRTUAL TABLE f USING fts5 (id);"
                        "WITH g (i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM g LIMIT 2000)"
                        " INSERT INTO t SELECT i, i FROM g");
    for (size_t i = 0; i < N(cases); i++) {
        assert_string_equal(IDS("SELECT name AS id FROM sqlite_schema WHERE type = 'trigger'"), "");
        assert_has(sqlite_maps_use(url, cases[i].map), cases[i].why);
    }
}

/* ---- in ---- */

#define ROWS_2000(values)                                                                          \
    "; WITH g (i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM g LIMIT 2000)"                          \
    " INSERT INTO t SELECT " values " FROM g"
#define KEYED_BY(id) HEAD "-- rows: t r: " id "\n-- in\nSELECT " id " AS id, n FROM t r"

/* use() demands that there is no advice, so each of them is found by an index. */
static void odd_keys_are_found_by_their_index_and_only_as_written(void **state)
{
    static const struct {
        const char *schema, *map, *id, *other;
    } cases[] = {
        {T_WITH("") ROWS_2000("i, i"), KEYED_BY("r.id"), "7", "007"},
        {T_WITH("") ROWS_2000("i, i"), KEYED_BY("r.id"), "7", "7.0"},
        {"CREATE TABLE t (id UNIQUE, n)" ROWS_2000("i, i"), KEYED_BY("id"), "7", "+7"},
        {"CREATE TABLE t (n)" ROWS_2000("i"), KEYED_BY("r.rowid"), "7", "seven"},
        {"CREATE TABLE t (id text PRIMARY KEY, n)" ROWS_2000("'00' || i, i"), KEYED_BY("r.id"),
         "007", "7"},
        {"CREATE TABLE t (\"the id\" text COLLATE nocase UNIQUE, n)" ROWS_2000("'Ann' || i, i"),
         KEYED_BY("r.\"the id\""), "Ann7", "ann7"},
        {"CREATE TABLE t (id blob PRIMARY KEY, n); CREATE INDEX h ON t (hex(id))" ROWS_2000(
             "CAST(i AS blob), i"),
         KEYED_BY("hex(r.id)"), "37", "7"},
        {"CREATE TABLE t (a, n, PRIMARY KEY (a, n)) WITHOUT ROWID;"
         "CREATE INDEX h ON t (a || '/' || n)" ROWS_2000("'x', i"),
         KEYED_BY("r.a || '/' || r.n"), "x/7", "x/07"},
    };
    (void)state;
    for (size_t i = 0; i < N(cases); i++) {
        use(cases[i].schema, cases[i].map);
        assert_string_equal(read_state(cases[i].id), "{\"n\":7}");
        assert_string_equal(read_state(cases[i].other), "");
        sqlite_fixture_exec(url, "DELETE FROM troupe_changed; DELETE FROM t WHERE n = 7");
        assert_string_equal(IDS("SELECT id FROM troupe_changed"), cases[i].id);
        sqlite_fixture_exec(url, "DROP TABLE t");
    }
}

static void text_that_looks_like_json_stays_text(void **state)
{
    (void)state;
    use("CREATE TABLE t (id, n); INSERT INTO t VALUES (1, '[1]'), (2, 0), (2, 0)",
        HEAD "-- rows: t r: r.id\n-- in\nSELECT id, n, json(n) AS list, NULL AS no FROM t");
    assert_string_equal(read_state("1"), "{\"n\":\"[1]\",\"list\":[1],\"no\":null}");
    assert_has(read_state("2"), "more than one row");
}

/* ---- triggers ---- */

static void every_way_to_change_a_row_is_refused_or_noted(void **state)
{
    static const struct {
        const char *sql, *noted; /* NULL: refused, as Troupe keeps 1 */
    } cases[] = {
        {"INSERT INTO t (n) VALUES (1)", NULL},
        {"INSERT OR IGNORE INTO t (n) VALUES (1)", NULL},
        {"UPDATE t SET n = 1 WHERE id = 20", NULL},
        {"UPDATE t SET n = 2 WHERE id = 10", NULL},
        {"DELETE FROM t", NULL},
        {"REPLACE INTO t (id, n) VALUES (10, 2)", NULL},
        {"REPLACE INTO t (n, code) VALUES (2, 'A')", NULL},
        {"REPLACE INTO t (n, mail, live) VALUES (2, 'A@x', 1)", NULL},
        {"UPDATE OR REPLACE t SET code = 'a' WHERE id = 20", NULL},
        {"INSERT OR IGNORE INTO t (n, code) VALUES (2, 'a')", ""},
        {"INSERT INTO t (n) VALUES (NULL), ('')", ""},
        {"REPLACE INTO t (n, mail, live) VALUES (3, 'a@x', 0)", "3"},
        {"INSERT INTO t (n, code) VALUES (4, 'b') ON CONFLICT DO UPDATE SET live = 0", "2"},
        {"UPDATE t SET n = 5 WHERE id = 20", "2,5"},
        {"REPLACE INTO t (n, code) VALUES (6, 'b')", "5,6"},
    };
    (void)state;
    save((const int[]){1}, 1);
    use("CREATE TABLE t (id integer PRIMARY KEY, n int, code text COLLATE nocase UNIQUE, mail, "
        "live);"
        "CREATE UNIQUE INDEX \"a (b\" ON t (lower(mail) DESC, live) WHERE live = 1 -- only\n;"
        "INSERT INTO t VALUES (10, 1, 'a', 'a@x', 1), (20, 2, 'b', 'b@x', 1)",
        HEAD "-- rows: t r: r.n\n-- in\nSELECT n AS id FROM t");
    for (size_t i = 0; i < N(cases); i++) {
        assert_has(sqlite_maps_write(url, cases[i].sql), cases[i].noted ? "" : "troupe call k/ID");
        assert_string_equal(IDS("SELECT id FROM troupe_changed"),
                            cases[i].noted ? cases[i].noted : "");
        sqlite_fixture_exec(url, "DELETE FROM troupe_changed");
    }
    assert_string_equal(IDS("SELECT id FROM t WHERE n = 1"), "10");
}

static void rows_of_a_save_are_noted_for_another_kind(void **state)
{
    (void)state;
    use(T_WITH("") "INSERT INTO troupe_keeper VALUES (1, 'other', '8', 'troupe')",
        IN_OF_T OUT_TO_T);
    assert_string_equal(
        sqlite_maps_use(url, "-- kind: other\n-- rows: t r: r.n\n-- in\nSELECT n AS id FROM t"),
        "");
    save((const int[]){7, 8}, 2);
    assert_string_equal(IDS("SELECT id FROM t"), "1,2");
    assert_string_equal(IDS("SELECT kind || id AS id FROM troupe_changed"), "other7");
}

static void the_error_names_the_call_to_make(void **state)
{
    (void)state;
    save((const int[]){1}, 1);
    use(T_WITH("") "CREATE TABLE \"Line Items\" (of)",
        HEAD "-- rows: t r: r.id; \"line items\" r: r.of\n"
             "-- instead: [LINE ITEMS]: add or 'drop' 100%s\n-- in\nSELECT id, n FROM t");
    assert_string_equal(sqlite_maps_write(url, "INSERT INTO \"line items\" VALUES (1)"),
                        "Troupe keeps the k of this row of Line Items: call add or 'drop' 100%s "
                        "instead, troupe call k/ID METHOD");
    assert_has(sqlite_maps_write(url, "INSERT INTO t VALUES (1, 1)"), "t: change it by a call");
    assert_has(sqlite_maps_use(url, HEAD
                               "-- instead: v: pay\n-- rows: t r: r.id\n-- in\nSELECT id FROM t"),
               "Line 2 has no effect");
}

#define WRITERS "SELECT kind || '.' || table_name || (last_at > 5) AS id FROM troupe_writer"

static void only_the_application_is_a_writer(void **state)
{
    (void)state;
    use(T_WITH("") "CREATE TABLE u (id)",
        HEAD "-- rows: u r: r.id; t r: r.id\n-- in\nSELECT id, n FROM t;\n" OUT_TO_T);
    save((const int[]){1}, 1);
    assert_string_equal(IDS(WRITERS), "");
    sqlite_fixture_exec(url, "REPLACE INTO t VALUES (7, 1), (8, 1); INSERT INTO u VALUES (7)");
    assert_string_equal(IDS(WRITERS), "k.t1,k.u1");
    sqlite_fixture_exec(url, "UPDATE troupe_writer SET last_at = 5");
    save((const int[]){1, 2}, 2);
    assert_string_equal(IDS(WRITERS), "k.t0,k.u0");
    sqlite_fixture_exec(url, "DELETE FROM t WHERE id = 7");
    assert_string_equal(IDS(WRITERS), "k.t1,k.u0");
    use("", IN_OF_T);
    assert_string_equal(IDS(WRITERS), "k.t1");
    use("", HEAD OUT_TO_T);
    assert_string_equal(IDS(WRITERS), "");
}

/* ---- KEEPER ---- */

/* Gives back the entity "1", which `save` has written. Returns the end of the move. */
static int give_back(void)
{
    struct store_row row = contract_row(PARTITION_ID, "1", 1, INT64_MAX, "");
    struct store_keeper_move move = {
        .saved_version = strtoull(value_of("SELECT version FROM entity"), NULL, 10)};
    uint32_t revision = (uint32_t)strtoul(value_of("SELECT revision FROM troupe_map"), NULL, 10);
    row.deleted = true;
    begin(STORE_KEEPER)->u.keeper = (struct store_keeper){"a", 1, revision, false, &row, &move, 1};
    assert_int_equal(contract_do(&s, &q), 0);
    return move.end;
}

static void nothing_is_given_back_before_use_has_noted_what_is_behind(void **state)
{
    (void)state;
    use(T_WITH(""), IN_OF_T OUT_TO_T);
    save((const int[]){1}, 1);
    sqlite_fixture_exec(url, "UPDATE troupe_map SET noted = 0");
    assert_int_equal(give_back(), STORE_KEEPER_BEHIND);
    sqlite_fixture_exec(url, "UPDATE troupe_map SET noted = 1");
    assert_int_equal(give_back(), STORE_KEEPER_MOVED);
}

/* Each entity's `in` counts for about 6 ms, so all of them would keep the lock for seconds. A
 * single one stays below its time limit, also with sanitizers on a busy machine. */
static void a_slow_take_lets_go_of_the_lock_and_goes_on_when_repeated(void **state)
{
    enum { SLOW_N = 1000 };
    static struct store_row rows[SLOW_N];
    static struct store_keeper_move moves[SLOW_N];
    static char ids[SLOW_N][12];
    (void)state;
    sqlite_fixture_exec(url, T_WITH("") ROWS_2000("i, 25000"));
    const char *said = sqlite_maps_use(
        url, HEAD "-- rows: t r: r.id\n-- in\nSELECT id, (WITH c (i) AS (SELECT 1 UNION ALL"
                  " SELECT i + 1 FROM c WHERE i < t.n) SELECT min(i) FROM c) AS n FROM t");
    if (said[0] !=
        '\0') /* SQLite 3.46 counts the steps of the recursion as a scan; 3.40 does not */
        assert_has(said, "Reading one entity scans");
    assert_string_equal(read_state("1000"), "{\"n\":1}");
    uint32_t revision = q.r.u.tables_read.revision;
    for (int i = 0; i < SLOW_N; i++) {
        snprintf(ids[i], sizeof ids[i], "%d", 1000 + i);
        rows[i] = contract_row(PARTITION_ID, ids[i], 1, 1, "state");
        moves[i].was = troupe_bytes_of("{\"n\":1}");
    }
    size_t before = 0;
    for (int round = 0; round < 2; round++) {
        begin(STORE_KEEPER)->u.keeper =
            (struct store_keeper){"a", 1, revision, true, rows, moves, SLOW_N};
        assert_int_equal(contract_do(&s, &q), 0);
        size_t moved = 0;
        while (moved < SLOW_N && moves[moved].end == STORE_KEEPER_MOVED)
            moved++;
        assert_true(moved > before);
        assert_int_equal(moves[SLOW_N - 1].end, STORE_KEEPER_BUSY);
        assert_int_equal(strtoul(value_of("SELECT count(*) FROM troupe_keeper"), NULL, 10), moved);
        before = moved;
    }
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(no_refusal_undoes_the_save_or_other_rows),
        TEST(rollbacks_without_end_leave_the_rest_behind),
        TEST(rows_may_refer_to_those_of_a_later_entity),
        TEST(checks_and_triggers_may_use_json_and_full_text),
        TEST(a_full_text_index_out_of_step_is_a_refusal),
        TEST(a_map_without_in_leaves_no_keepers),
        TEST(a_later_change_of_the_tables_is_a_refusal),
        TEST(what_a_map_cannot_do_is_refused_by_name),
        TEST(odd_keys_are_found_by_their_index_and_only_as_written),
        TEST(text_that_looks_like_json_stays_text),
        TEST(every_way_to_change_a_row_is_refused_or_noted),
        TEST(rows_of_a_save_are_noted_for_another_kind),
        TEST(the_error_names_the_call_to_make),
        TEST(only_the_application_is_a_writer),
        TEST(nothing_is_given_back_before_use_has_noted_what_is_behind),
        TEST(a_slow_take_lets_go_of_the_lock_and_goes_on_when_repeated),
    };
    return cmocka_run_group_tests_name("sqlite maps", tests, NULL, NULL);
}
