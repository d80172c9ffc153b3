/* Collections in SQLite: the view, reaping, and the query plans. */
#include <sqlite3.h>

#include "storage/sqlite/statements.h"
#include "tests/unit/storage/contract/entries_rig.h"
#include "tests/unit/storage/sqlite/sqlite_fixture.h"

static void assert_value(const char *url, const char *sql, const char *expected)
{
    char value[256];
    sqlite_fixture_query(url, sql, value, sizeof value);
    assert_string_equal(value, expected);
}

static void save_sample(struct contract_store *s, const struct contract_bed *bed)
{
    bed_open(s, bed);
    contract_must_register(s, "a", 7);
    uint64_t epoch = contract_must_claim(s, "a", 1, 5);
    contract_save_sample(s, epoch, "x");
}

static void the_view_shows_live_entries_in_an_applications_file(void **state)
{
    const struct contract_bed *bed = *state;
    struct contract_store s;
    sqlite_fixture_exec(bed->url, "CREATE TABLE entry (a); CREATE TABLE collection (a)");
    save_sample(&s, bed);
    contract_close(&s);
    sqlite_fixture_exec(bed->url, "ALTER TABLE entry RENAME TO entries");
    assert_value(bed->url, "PRAGMA user_version", "0");
    assert_value(bed->url,
                 "SELECT group_concat(printf('%s %Q %Q %Q %Q', name, key, seq, value, value_text))"
                 " FROM (SELECT * FROM troupe_entries WHERE (cluster, kind, id) = ('c', 'k', 'x')"
                 " ORDER BY name, key)",
                 "l NULL '9007199254740991' NULL 'new',t '' NULL NULL '',t 'é' NULL '1' '1'");
    assert_value(bed->url,
                 "SELECT quote(coalesce(kind, id, name)) FROM troupe_collection WHERE number = 4",
                 "NULL");
}

static void large_values_end_a_reap_early(void **state)
{
    const struct contract_bed *bed = *state;
    struct contract_store s;
    struct contract_request q;
    save_sample(&s, bed);
    sqlite_fixture_exec(bed->url, "UPDATE troupe_entry SET value = zeroblob(16 << 20)"
                                  " WHERE number = 2 AND value = CAST('old' AS BLOB)");
    contract_init(&q, STORE_REAP);
    q.r.u.reap.limit = STORE_REAP_MAX;
    assert_int_equal(contract_do(&s, &q), 0);
    assert_true(q.r.u.reap.removed_n == 1 && q.r.u.reap.more);
    contract_free(&q);
    contract_close(&s);
}

static int is_slow_step(void *data, int n, char **values, char **names)
{
    (void)data;
    (void)names;
    return strncmp(values[n - 1], "SEARCH", 6) != 0;
}

static void no_statement_scans_or_sorts(void **state)
{
    const struct contract_bed *bed = *state;
    struct contract_store s;
    sqlite3 *db;
    bed_open(&s, bed);
    contract_close(&s);
    assert_int_equal(sqlite3_open(sqlite_fixture_path(bed->url), &db), SQLITE_OK);
    for (int i = SQL_OWNED_COLLECTIONS; i <= SQL_TAGS_AFTER; i++) {
        char *sql = sqlite3_mprintf("EXPLAIN QUERY PLAN %s", sqlite__statements[i]);
        if (sqlite3_exec(db, sql, is_slow_step, NULL, NULL) != SQLITE_OK)
            fail_msg("%s", sql);
        sqlite3_free(sql);
    }
    sqlite3_close(db);
}

#define TEST(name)                                                                                 \
    cmocka_unit_test_setup_teardown(name, sqlite_fixture_set_up, sqlite_fixture_tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(the_view_shows_live_entries_in_an_applications_file),
        TEST(large_values_end_a_reap_early),
        TEST(no_statement_scans_or_sorts),
    };
    return cmocka_run_group_tests_name("sqlite entries", tests, NULL, NULL);
}
