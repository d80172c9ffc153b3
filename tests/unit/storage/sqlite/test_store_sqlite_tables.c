/* The SQLite store: the contract for tables. */
#include <sqlite3.h>
#include <stdlib.h>
#include <string.h>

#include "tests/unit/storage/contract/constraints.h"
#include "tests/unit/storage/contract/tables.h"
#include "tests/unit/storage/sqlite/sqlite_maps.h"

enum { SQL_BYTES = 256 };

#define IN                                                                                         \
    "-- rows: t r: r.id\n-- in\n"                                                                  \
    "SELECT id, CASE n WHEN 66 THEN json_extract(id, '$') ELSE n END AS n FROM t;\n"
#define OUT                                                                                        \
    "-- out\nREPLACE INTO t SELECT id, state->>'n' FROM state;\n"                                  \
    "DELETE FROM t WHERE id IN (SELECT id FROM gone);\n"

static void use_map(const struct store_fixture *fixture, const char *url, bool reads)
{
    (void)fixture;
    sqlite_fixture_exec(url, "CREATE TABLE t (id text PRIMARY KEY, n integer CHECK (n <> 13))");
    assert_string_equal(sqlite_maps_use(url, reads ? "-- kind: k\n" IN OUT : "-- kind: k\n" OUT),
                        "");
}

static bool set(const struct store_fixture *fixture, const char *url, const char *id, int n)
{
    char sql[SQL_BYTES];
    (void)fixture;
    if (n == TABLES_NO_ROW)
        sqlite3_snprintf(sizeof sql, sql, "DELETE FROM t WHERE id = %Q", id);
    else
        sqlite3_snprintf(sizeof sql, sql, "REPLACE INTO t VALUES (%Q, %d)", id, n);
    const char *error = sqlite_maps_write(url, sql);
    assert_true(error[0] == '\0' || strstr(error, "Troupe keeps") != NULL);
    return error[0] == '\0';
}

static int get(const struct store_fixture *fixture, const char *url, const char *id)
{
    char sql[SQL_BYTES], n[32];
    (void)fixture;
    sqlite3_snprintf(sizeof sql, sql, "SELECT coalesce(max(n), -1) FROM t WHERE id = %Q", id);
    sqlite_fixture_query(url, sql, n, sizeof n);
    return (int)strtol(n, NULL, 10);
}

static void use_taking_map(const struct store_fixture *fixture, const char *url)
{
    (void)fixture;
    assert_string_equal(sqlite_maps_use(url, "-- kind: k\n-- changes: take\n" IN), "");
}

static void use_constrained_maps(const char *url)
{
    sqlite_fixture_exec(url, CONSTRAINTS_TABLES
                        "CREATE TABLE line (id INTEGER PRIMARY KEY);"
                        "CREATE TRIGGER bar BEFORE INSERT ON child WHEN NEW.id = 'barred'"
                        " BEGIN SELECT RAISE(ROLLBACK, 'is barred'); END");
    assert_string_equal(
        sqlite_maps_use(
            url, "-- kind: k\n-- out\nINSERT INTO child SELECT id, state->>'email', state->>'n',"
                 " state->>'parent', state->>'friend' FROM state WHERE true"
                 " ON CONFLICT (id) DO UPDATE SET email = excluded.email;\n"
                 "SELECT troupe_assign_keys('k', id, '[\"lines\"]', 'line', state, '[\"id\"]',"
                 " 'number') FROM state;\n"
                 "DELETE FROM child WHERE id IN (SELECT id FROM gone);\n"),
        "");
    assert_string_equal(sqlite_maps_use(url,
                                        "-- kind: p\n-- out\n"
                                        "INSERT OR IGNORE INTO parent SELECT id FROM state;\n"
                                        "DELETE FROM parent WHERE id IN (SELECT id FROM gone);\n"),
                        "");
}

static long count_children(const char *url, const char *condition)
{
    char sql[SQL_BYTES], n[32];
    sqlite3_snprintf(sizeof sql, sql, "SELECT count(*) FROM child WHERE %s", condition);
    sqlite_fixture_query(url, sql, n, sizeof n);
    return strtol(n, NULL, 10);
}

int main(void)
{
    const struct store_tables_fixture tables = {&sqlite_fixture, use_map, set, get,
                                                use_taking_map,  NULL};
    const struct store_constraints_fixture constraints = {&sqlite_fixture, use_constrained_maps,
                                                          count_children,  "child.email",
                                                          "FOREIGN KEY",   "deferred"};
    int failed = store_contract_tables_run(&tables);
    failed += store_contract_constraints_run(&constraints);
    return failed == 0 ? EXIT_SUCCESS : EXIT_FAILURE;
}
