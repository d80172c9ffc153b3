/* Tests indexes in SQLite beyond the contract suite: the file's version, and the cost of pages. */
#include <sqlite3.h>

#include "storage/sqlite/statements.h"
#include "tests/unit/storage/contract/indexes_rig.h"
#include "tests/unit/storage/sqlite/sqlite_fixture.h"

static struct index_rig rig;

static const char *version(const struct contract_bed *bed)
{
    static char value[8];
    sqlite_fixture_query(bed->url, "PRAGMA user_version", value, sizeof value);
    return value;
}

/* Files that say 13 or 14 may have the tables of later steps. */
static void the_version_is_found_by_the_tables(void **state)
{
    static const char *const FILES[] = {
        "PRAGMA user_version = 13", "PRAGMA user_version = 14", "PRAGMA user_version = 15",
        ("PRAGMA user_version = 13; DROP TABLE troupe_index_row; DROP TABLE troupe_index_state;"
         "DROP TABLE troupe_index_change")};
    const struct contract_bed *bed = *state;
    bed_open(&rig.store, bed);
    for (size_t i = 0; i < sizeof FILES / sizeof FILES[0]; i++) {
        contract_close(&rig.store);
        sqlite_fixture_exec(bed->url,
                            "ALTER TABLE node_lease DROP COLUMN protocol; DROP TABLE "
                            "troupe_kind_entry; DROP TABLE troupe_kind_layout;"
                            "ALTER TABLE cluster_meta ADD COLUMN kinds TEXT NOT NULL DEFAULT '';"
                            "ALTER TABLE partition RENAME COLUMN hold TO backup_number;"
                            "ALTER TABLE partition ADD COLUMN backup TEXT;"
                            "ALTER TABLE partition ADD COLUMN backup_generation INTEGER;"
                            "ALTER TABLE partition_history ADD COLUMN lost_backup TEXT");
        sqlite_fixture_exec(bed->url, FILES[i]);
        bed_open(&rig.store, bed);
        assert_string_equal(version(bed), "18");
    }
    index_rig_start(&rig);
    index_rig_change(&rig, (struct store_index_change){RIG_INDEX, STORE_INDEX_BUILD, 1});
    index_rig_close(&rig);
}

static void too_many_tags_count_as_all(void **state)
{
    const struct contract_bed *bed = *state;
    struct troupe_bytes first;
    bed_open(&rig.store, bed);
    index_rig_start(&rig);
    first = rig.cursor;
    sqlite_fixture_exec(
        bed->url, "WITH RECURSIVE n (i) AS (SELECT 0 UNION ALL SELECT i + 1 FROM n LIMIT 65537)"
                  " INSERT INTO troupe_index_change SELECT NULL, id, i FROM cluster_meta, n");
    assert_string_equal(index_rig_changes(&rig), "all");
    index_rig_trim(&rig, rig.cursor);
    rig.cursor = first;
    assert_string_equal(index_rig_changes(&rig), "");
    index_rig_close(&rig);
}

static void a_cursor_skips_equal_keys(void **state)
{
    const struct contract_bed *bed = *state;
    sqlite3 *db;
    sqlite3_stmt *s;
    bed_open(&rig.store, bed);
    contract_close(&rig.store);
    sqlite_fixture_exec(
        bed->url, "WITH RECURSIVE n (i) AS (SELECT 0 UNION ALL SELECT i + 1 FROM n LIMIT 1000)"
                  " INSERT INTO troupe_index_row SELECT 1, 5, 'k', i, 1, x'6b', 0, x'' FROM n");
    assert_int_equal(sqlite3_open(sqlite_fixture_path(bed->url), &db), SQLITE_OK);
    for (int i = SQL_FIRST_INDEX_ROWS; i <= SQL_LAST_INDEX_ROWS; i++) {
        assert_int_equal(sqlite3_prepare_v2(db, sqlite__statements[i], -1, &s, NULL), SQLITE_OK);
        sqlite3_bind_int(s, 1, 1);
        sqlite3_bind_int(s, 2, 1);
        sqlite3_bind_text(s, 3, "5", 1, SQLITE_STATIC);
        sqlite3_bind_blob(s, 4, "k", 1, SQLITE_STATIC);
        sqlite3_bind_blob(s, 5, i == SQL_FIRST_INDEX_ROWS ? "z" : "a", 1, SQLITE_STATIC);
        assert_int_equal(sqlite3_step(s), SQLITE_ROW);
        sqlite3_reset(s);
        assert_in_range(sqlite3_stmt_status(s, SQLITE_STMTSTATUS_VM_STEP, 0), 1, 200);
        sqlite3_finalize(s);
    }
    sqlite3_close(db);
}

#define TEST(name)                                                                                 \
    cmocka_unit_test_setup_teardown(name, sqlite_fixture_set_up, sqlite_fixture_tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(the_version_is_found_by_the_tables),
        TEST(too_many_tags_count_as_all),
        TEST(a_cursor_skips_equal_keys),
    };
    return cmocka_run_group_tests_name("sqlite indexes", tests, NULL, NULL);
}
