/* The SQLite store in an application's own file. */
#include <fcntl.h>
#include <string.h>
#include <unistd.h>

#include "tests/unit/storage/sqlite/sqlite_fixture.h"

static void assert_value(const char *url, const char *sql, const char *expected)
{
    char value[64];
    sqlite_fixture_query(url, sql, value, sizeof value);
    assert_string_equal(value, expected);
}

static void ignore_line(void *data, const char *line)
{
    (void)data;
    (void)line;
}

static void assert_untouched(const char *url)
{
    assert_value(url, "PRAGMA journal_mode", "delete");
    assert_value(url, "SELECT count(*) FROM sqlite_schema WHERE name = 'node_lease'", "0");
}

static void assert_refused(const char *url, const char *why)
{
    char errmsg[STORE_ERRMSG_BYTES];
    assert_int_equal(store_migrate(url, false, ignore_line, NULL, errmsg), TROUPE_EVERSION);
    assert_non_null(strstr(errmsg, why));
    assert_untouched(url);
}

static void only_migrate_moves_in_and_the_header_stays_the_applications(void **state)
{
    struct contract_bed *bed = *state;
    struct contract_store s;
    char errmsg[STORE_ERRMSG_BYTES];
    sqlite_fixture_exec(bed->url, "PRAGMA user_version = 77; PRAGMA application_id = 5;"
                                  "CREATE TABLE map (a CHECK (json_valid(a)));"
                                  "CREATE VIEW v AS SELECT own_function(a) FROM map");
    assert_int_equal(store_recover(bed->url, "c", ignore_line, NULL, errmsg), TROUPE_EVERSION);
    assert_non_null(strstr(errmsg, "troupe-node migrate"));
    assert_int_equal(store_migrate(bed->url, true, ignore_line, NULL, errmsg), 0);
    assert_untouched(bed->url);

    assert_int_equal(store_migrate(bed->url, false, ignore_line, NULL, errmsg), 0);
    bed_open(&s, bed);
    contract_must_register(&s, "a", 7);
    contract_must_claim(&s, "a", 1, 5);
    assert_int_equal(contract_must_save(&s, "a", 1, contract_row(5, "x", 1, 1, "s")), 1);
    contract_close(&s);
    assert_value(bed->url, "PRAGMA user_version", "77");
    assert_value(bed->url, "PRAGMA application_id", "5");
    assert_value(bed->url, "SELECT count(*) FROM sqlite_schema WHERE sql GLOB '*STRICT*'", "0");

    sqlite_fixture_exec(bed->url, "PRAGMA user_version = 1");
    assert_int_equal(store_migrate(bed->url, false, ignore_line, NULL, errmsg), 0);
    sqlite_fixture_exec(bed->url, "UPDATE troupe_schema SET version = 99");
    assert_int_equal(store_migrate(bed->url, false, ignore_line, NULL, errmsg), TROUPE_EVERSION);
    assert_non_null(strstr(errmsg, "version 99"));
}

static void a_name_that_the_store_needs_is_refused(void **state)
{
    struct contract_bed *bed = *state;
    sqlite_fixture_exec(bed->url, "CREATE TABLE Wake (a)");
    assert_refused(bed->url, "table 'Wake'");
}

static void utf16_is_refused(void **state)
{
    struct contract_bed *bed = *state;
    sqlite_fixture_exec(bed->url, "PRAGMA encoding = 'UTF-16le'; CREATE TABLE t (a)");
    assert_refused(bed->url, "UTF-16");
}

static void a_file_of_a_library_that_is_too_old_is_refused(void **state)
{
    struct contract_bed *bed = *state;
    static const uint8_t version_3_22[] = {0x00, 0x2E, 0x1C, 0xB0};
    sqlite_fixture_exec(bed->url, "CREATE TABLE t (a)");
    int fd = open(sqlite_fixture_path(bed->url), O_WRONLY);
    assert_int_equal(pwrite(fd, version_3_22, 4, 96), 4);
    close(fd);
    assert_refused(bed->url, "SQLite 3.22");
}

#define TEST(name)                                                                                 \
    cmocka_unit_test_setup_teardown(name, sqlite_fixture_set_up, sqlite_fixture_tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(only_migrate_moves_in_and_the_header_stays_the_applications),
        TEST(a_name_that_the_store_needs_is_refused),
        TEST(utf16_is_refused),
        TEST(a_file_of_a_library_that_is_too_old_is_refused),
    };
    return cmocka_run_group_tests_name("sqlite guest", tests, NULL, NULL);
}
