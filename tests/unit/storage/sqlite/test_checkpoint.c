/* Copying SQLite's log into the file while others work. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include <cmocka.h>

#include "storage/sqlite/connection.h"

static char dir[] = "/tmp/troupe-test-checkpoint-XXXXXX";
static struct sqlite_connection ours;
static sqlite3 *other;

static void run(sqlite3 *db, const char *sql)
{
    if (sqlite3_exec(db, sql, NULL, NULL, NULL) != SQLITE_OK)
        fail_msg("%s: %s", sql, sqlite3_errmsg(db));
}

static int set_up(void **state)
{
    char path[64];
    (void)state;
    assert_non_null(mkdtemp(dir));
    snprintf(path, sizeof path, "%s/db", dir);
    assert_int_equal(sqlite3_open(path, &ours.db), SQLITE_OK);
    assert_int_equal(sqlite3_open(path, &other), SQLITE_OK);
    run(ours.db, "PRAGMA journal_mode = WAL; CREATE TABLE t (x); INSERT INTO t VALUES (1)");
    return 0;
}

static int tear_down(void **state)
{
    char path[64];
    (void)state;
    sqlite3_close(ours.db);
    sqlite3_close(other);
    snprintf(path, sizeof path, "%s/db", dir);
    unlink(path);
    return rmdir(dir);
}

/* Returns a number that grows when another connection has committed something. */
static int commits_seen(void)
{
    sqlite3_stmt *s;
    assert_int_equal(sqlite3_prepare_v2(other, "PRAGMA data_version", -1, &s, NULL), SQLITE_OK);
    assert_int_equal(sqlite3_step(s), SQLITE_ROW);
    int version = sqlite3_column_int(s, 0);
    sqlite3_finalize(s);
    return version;
}

/* Of a log that was copied already, as by another process: whoever writes next may begin it anew.
 */
static void it_has_something_to_copy(void **state)
{
    int pages = 0, copied = 0;
    (void)state;
    run(other, "PRAGMA wal_checkpoint(FULL)");
    int before = commits_seen();
    assert_int_equal(sqlite__checkpoint(&ours, &pages, &copied), SQLITE_OK);
    assert_int_not_equal(commits_seen(), before);
    assert_true(pages > 0);
    assert_int_equal(copied, pages);
}

static void it_leaves_writers_alone(void **state)
{
    (void)state;
    run(other, "BEGIN IMMEDIATE; INSERT INTO t VALUES (2)");
    assert_int_equal(sqlite__checkpoint(&ours, NULL, NULL), SQLITE_BUSY);
    run(other, "COMMIT");
    assert_int_equal(sqlite__checkpoint(&ours, NULL, NULL), SQLITE_OK);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(it_has_something_to_copy),
        cmocka_unit_test(it_leaves_writers_alone),
    };
    return cmocka_run_group_tests_name("checkpoint", tests, set_up, tear_down);
}
