/* Collections survive a copy from SQLite to PostgreSQL and back, and go with their cluster. */
#include "storage/copy.h"
#include "tests/integration/fixtures/pg_fixture.h"
#include "tests/unit/storage/contract/entries_rig.h"
#include "tests/unit/storage/sqlite/sqlite_fixture.h"

enum { DUMP_BYTES = 1024 };

static struct pg_fixture server;

static void ignore_line(void *data, const char *line)
{
    (void)data;
    (void)line;
}

static void copy(const char *from, const char *to)
{
    char errmsg[STORE_ERRMSG_BYTES];
    if (store_copy(from, to, "c", false, ignore_line, NULL, errmsg) != 0)
        fail_msg("%s", errmsg);
}

static void drop(const char *url)
{
    char errmsg[STORE_ERRMSG_BYTES];
    if (store_drop_cluster(url, "c", ignore_line, NULL, errmsg) != 0)
        fail_msg("%s", errmsg);
}

static void dump(const char *url, char text[DUMP_BYTES])
{
    sqlite_fixture_query(url,
                         "SELECT group_concat(json_array(user_version, number, kind, id, name,"
                         " hidden, applied, low, garbage, quote(key), quote(value), version))"
                         " FROM pragma_user_version, (SELECT * FROM troupe_collection"
                         " NATURAL JOIN troupe_entry ORDER BY number, key)",
                         text, DUMP_BYTES);
}

static void entries_are_copied_and_dropped(void **state)
{
    const struct contract_bed *bed = *state;
    struct contract_store s;
    struct contract_request q;
    char pg[CONTRACT_URL_BYTES], back[CONTRACT_URL_BYTES], before[DUMP_BYTES], after[DUMP_BYTES];
    bed_open(&s, bed);
    contract_must_register(&s, "a", 7);
    contract_save_sample(&s, contract_must_claim(&s, "a", 1, 5), "x");
    assert_int_equal(contract_leave(&s, &q, "a", 1), 0);
    contract_free(&q);
    contract_close(&s);

    pg_fixture_url(&server, "postgres", pg, sizeof pg);
    sqlite_fixture.create(&sqlite_fixture, back);
    copy(bed->url, pg);
    assert_true(pg_fixture_is(&server, "postgres", "SELECT count(*) = 3 FROM troupe.entries"));
    copy(pg, back);
    dump(bed->url, before);
    dump(back, after);
    assert_string_equal(after, before);

    drop(pg);
    assert_false(
        pg_fixture_is(&server, "postgres",
                      "SELECT EXISTS (TABLE troupe.entry) OR EXISTS (TABLE troupe.collection)"));
    drop(back);
    sqlite_fixture_query(
        back, "SELECT count(*) + (SELECT count(*) FROM troupe_entry) FROM troupe_collection", after,
        sizeof after);
    assert_string_equal(after, "0");
    sqlite_fixture.destroy(&sqlite_fixture, back);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(entries_are_copied_and_dropped, sqlite_fixture_set_up,
                                        sqlite_fixture_tear_down),
    };
    if (!pg_fixture_open(&server))
        return EXIT_SUCCESS;
    int failed = cmocka_run_group_tests_name("copy entries", tests, NULL, NULL);
    pg_fixture_close(&server);
    return failed;
}
