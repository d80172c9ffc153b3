/* All SQL for PostgreSQL is plain: ASCII, for a database's encoding may lack any
 * other character, and without a backslash, of which standard_conforming_strings says what it
 * means. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "storage/migration.h"
#include "storage/postgres/postgres.h"

extern const struct store_migration store_postgres_migrations[];
extern const size_t store_postgres_migrations_n;
extern const char store_postgres_schema[], store_postgres_functions[];

static void assert_plain(const char *name, const char *sql)
{
    for (const char *c = sql; *c != '\0'; c++) {
        if ((unsigned char)*c >= 0x80 || *c == '\\')
            fail_msg("%s: %.60s", name, c);
    }
}

static void the_schema_is_plain(void **state)
{
    (void)state;
    for (size_t i = 0; i < store_postgres_migrations_n; i++)
        assert_plain(store_postgres_migrations[i].name, store_postgres_migrations[i].sql);
    assert_plain("schema", store_postgres_schema);
    assert_plain("functions", store_postgres_functions);
}

static void statements_are_plain(void **state)
{
    struct pg_store s = {.timeout_ms = 5000};
    (void)state;
    for (unsigned i = 0; i < PG_OPS; i++) {
        if (pg_op(i)->sql != NULL)
            assert_plain(pg_op(i)->name, pg_op(i)->sql);
    }
    for (int i = 0; i < 4; i++) {
        char sql[PG_SETTINGS_BYTES];
        s.timeline_none = i / 2 == 1;
        s.prepare = i % 2 == 1;
        pg_settings(&s, 400, sql);
        assert_plain("settings", sql);
        assert_true(strlen(sql) < sizeof sql - 1);
        assert_plain("server", pg_server_question(&s));
    }
    assert_plain("advice", PG_ADVICE_QUESTION);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_schema_is_plain),
        cmocka_unit_test(statements_are_plain),
    };
    return cmocka_run_group_tests_name("sql", tests, NULL, NULL);
}
