/* The files of maps: what they mean however they are typed, and the line of each mistake. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "proto/map/sqlmap.h"

#define HEAD "-- kind: a\n-- rows: t r: r.id\n-- in\n"
#define OUT  "-- kind: a\n-- out\n"

static struct arena arena;
static struct sqlmap map;
static struct sqlmap_mistake mistake;

static bool parse(const char *text)
{
    arena_reset(&arena);
    return sqlmap_parse(&map, troupe_bytes_of(text), SQL_POSTGRES, &arena, &mistake);
}

static void a_file_means_the_same_however_it_is_typed(void **state)
{
    static const char *const files[] = {
        "-- kind: venue\n-- rows: app.v r: r.id; \"B;\" b: b.x::text\n-- in\nSELECT 1 AS id\n-- "
        "out\nDELETE FROM t",
        "\xEF\xBB\xBF--KIND : Venue \r\n--Rows: app.v AS r : r.id -- ?\r\n  -- rows:\"B;\" "
        "b:b.x::text;\r\n"
        "--- IN:\r\n-- in cents\r\nSELECT\xC2\xA0"
        "1 AS id;;\r\n\r\n-- Out \r\n/* ; /* ; */ */ DELETE FROM t; -- in\r\n",
    };
    (void)state;
    for (size_t i = 0; i < sizeof files / sizeof files[0]; i++) {
        assert_true(parse(files[i]));
        assert_string_equal(map.kind, "venue");
        assert_int_equal(map.rows_n, 2);
        assert_string_equal(map.rows[0].table, "app.v");
        assert_string_equal(map.rows[0].id, "r.id");
        assert_string_equal(map.rows[1].table, "\"B;\"");
        assert_string_equal(map.rows[1].alias, "b");
        assert_string_equal(map.rows[1].id, "b.x::text");
        assert_string_equal(map.in.sql, "SELECT 1 AS id");
        assert_int_equal(map.out_n, 1);
        assert_string_equal(map.out[0].sql, "DELETE FROM t");
    }
}

static void semicolons_in_strings_end_nothing(void **state)
{
    (void)state;
    assert_true(parse(OUT "SELECT ';''', E'\\';', '\\', $$;\n-- in\n$$, $a$ $$; $a$, \";\";\n"
                          "with recursive x AS (SELECT 1) DELETE FROM t;\n"
                          "WITH x AS (DELETE FROM t RETURNING 1) UPDATE t SET a = 1 RETURNING a"));
    assert_int_equal(map.out_n, 3);
    assert_int_equal(map.out[1].line, 6);
    assert_int_equal(map.out[1].with_len, strlen("with recursive"));
    assert_int_equal(map.out[2].with_len, strlen("WITH"));
    assert_true(map.out[0].has_rows && !map.out[1].has_rows && map.out[2].has_rows);
}

static void settings_are_read_in_any_letter_case(void **state)
{
    (void)state;
    assert_true(
        parse("-- Changes : TAKE; -- at last\r\n--INSTEAD: app.\"B:\":  don't;\tcall: 100% \r\n"
              "-- instead: t: x\n-- Refers: User app.\"b.c\" . \"U\"\n-- refers: a: t.u\n"
              "-- FORGET: forgetUser\n" HEAD "SELECT 1"));
    assert_true(map.takes);
    assert_int_equal(map.instead_n, 2);
    assert_string_equal(map.instead[0].table, "app.\"B:\"");
    assert_string_equal(map.instead[0].text, "don't; call: 100%");
    assert_int_equal(map.refers_n, 2);
    assert_string_equal(map.refers[0].kind, "user");
    assert_string_equal(map.refers[0].table, "app.\"b.c\"");
    assert_string_equal(map.refers[0].column, "\"U\"");
    assert_string_equal(map.refers[1].table, "t");
    assert_string_equal(map.forget, "forgetUser");
}

static void comments_that_begin_as_settings_stay_comments(void **state)
{
    static const char stored[] = "-- changes: none\n-- forget:\n" HEAD "SELECT 1";
    (void)state;
    assert_true(parse("-- changes: take the city, too\n-- instead: we use a view\n"
                      "-- refers: to the old table\n-- forget: all, but this\n" HEAD
                      "-- changes: none\nSELECT 1"));
    assert_false(map.takes || map.instead_n > 0 || map.refers_n > 0 || map.forget != NULL);
    assert_false(parse(stored));
    assert_true(sqlmap_parse_stored(&map, troupe_bytes_of(stored), SQL_POSTGRES, &arena, &mistake));
}

static void mistakes_have_their_line(void **state)
{
    static const struct {
        const char *text, *why;
        unsigned line;
    } cases[] = {
        {"\n-- changes: tkae\n", "`-- changes: take`", 2},
        {"-- changes:", "`-- changes: take`", 1},
        {"-- changes: take\n-- changes: refuse\n", "already set on line 1", 2},
        {"-- changes: take\n" OUT "SELECT 1", "take` requires", 1},
        {"-- instead: app.b book\n", "a table and the call", 1},
        {"-- instead: app.b: \n", "a table and the call", 1},
        {"-- refers: user user_id\n", "a column with its table", 1},
        {"-- refers: app.b.user_id\n", "a column with its table", 1},
        {"-- refers:", "a column with its table", 1},
        {"-- forget: a b\n", "one method", 1},
        {"-- forget: a\n-- forget: b\n", "only one", 2},
        {"", "must begin with its kind", 0},
        {"-- kind: a\nSELECT 1", "SQL must follow", 2},
        {"-- kind: 9a\n", "invalid kind name", 1},
        {"-- kind: a\n-- rows: t: id\n", "expected a table", 2},
        {"-- kind: a\n-- in\nSELECT 1", "list each table", 2},
        {HEAD, "no SELECT follows", 3},
        {HEAD "SELECT 1;\nDELETE FROM t", "second statement", 5},
        {HEAD "SELECT\n'a", "unterminated string", 5},
        {HEAD "SELECT (1;", "unmatched (", 4},
        {HEAD "SELECT 1)\nq, (1", "unmatched )", 4},
        {HEAD "SELECT $1", "cannot have parameters", 4},
        {HEAD "SELECT \xE2\x80\x98x\xE2\x80\x99", "curly", 4},
        {OUT "DELETE FROM t;\nCOMMIT", "not \"COMMIT\"", 4},
        {OUT "DELETE FROM t\n-- out\n", "line 2 already starts", 4},
    };
    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        assert_false(parse(cases[i].text));
        if (strstr(mistake.why, cases[i].why) == NULL || mistake.line != cases[i].line)
            fail_msg("case %zu: line %u: %s", i, mistake.line, mistake.why);
    }
}

static void write_need(void *data, const struct sqlmap_need *need)
{
    char *text = data;
    snprintf(text + strlen(text), 64, "%.*s:%u ", (int)need->table.len,
             (const char *)need->table.data, need->rights);
}

static void statements_tell_the_rights_they_take(void **state)
{
    static const char *const cases[][2] = {
        {OUT "SELECT a, extract(epoch FROM b) FROM s.t x, f(1), u JOIN v ON a IS DISTINCT FROM c "
             "ORDER BY a, b FOR UPDATE OF x",
         "s.t:1 u:1 v:1 "},
        {OUT "INSERT INTO t (a, b) SELECT a, b FROM u ON CONFLICT (a) DO UPDATE SET a = 1, b = 2",
         "t:7 u:1 "},
        {OUT "WITH w AS (UPDATE ONLY t SET a = 1, b = 2 RETURNING a, b) DELETE FROM u USING w, v",
         "t:5 u:9 v:1 "},
        {OUT "MERGE INTO t USING u ON true WHEN MATCHED THEN DELETE", "t:9 u:1 "},
    };
    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        char text[1024] = "";
        assert_true(parse(cases[i][0]));
        sqlmap_needs(&map.out[0], SQL_POSTGRES, write_need, text);
        assert_string_equal(text, cases[i][1]);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_file_means_the_same_however_it_is_typed),
        cmocka_unit_test(semicolons_in_strings_end_nothing),
        cmocka_unit_test(settings_are_read_in_any_letter_case),
        cmocka_unit_test(comments_that_begin_as_settings_stay_comments),
        cmocka_unit_test(mistakes_have_their_line),
        cmocka_unit_test(statements_tell_the_rights_they_take),
    };
    arena_init(&arena, 0, 0);
    int failed = cmocka_run_group_tests(tests, NULL, NULL);
    arena_close(&arena);
    return failed;
}
