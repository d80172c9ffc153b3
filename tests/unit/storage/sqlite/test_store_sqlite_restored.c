/* A backup that comes into the place of the database while a node has it open: noticed at the next
 * request, in whichever way it came, and told with what to do. What merely looks like that is not.
 * tests/integration/storage/test_replaced.c does the same with nodes and the sqlite3 command. */
#include <fcntl.h>
#include <sqlite3.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "tests/unit/storage/sqlite/sqlite_fixture.h"

enum { PATH_BYTES = CONTRACT_URL_BYTES + 16 };

#define RESTORED "a backup was restored while nodes ran"
#define REPLACED "the file was replaced while nodes ran"

static struct contract_store node;
static char file[CONTRACT_URL_BYTES], backup[PATH_BYTES], mark[PATH_BYTES];

static int set_up(void **state)
{
    sqlite_fixture_set_up(state);
    struct contract_bed *bed = *state;
    snprintf(file, sizeof file, "%s", sqlite_fixture_path(bed->url));
    snprintf(backup, sizeof backup, "%s.backup", file);
    snprintf(mark, sizeof mark, "%s-replaced", file);
    bed_open(&node, bed);
    return 0;
}

static void copy_database(const char *from, const char *to)
{
    sqlite3 *source, *target;
    assert_int_equal(sqlite3_open(from, &source), SQLITE_OK);
    assert_int_equal(sqlite3_open(to, &target), SQLITE_OK);
    sqlite3_busy_timeout(target, CONTRACT_DEADLINE_MS);
    sqlite3_backup *b = sqlite3_backup_init(target, "main", source, "main");
    assert_non_null(b);
    assert_int_equal(sqlite3_backup_step(b, -1), SQLITE_DONE);
    assert_int_equal(sqlite3_backup_finish(b), SQLITE_OK);
    sqlite3_close(target);
    sqlite3_close(source);
}

/* Does what `cp backup file` does. */
static void copy_bytes(void)
{
    static uint8_t bytes[4 << 20];
    int from = open(backup, O_RDONLY | O_CLOEXEC), to = open(file, O_WRONLY | O_TRUNC | O_CLOEXEC);
    ssize_t n = read(from, bytes, sizeof bytes);
    assert_in_range(n, 1, sizeof bytes - 1);
    assert_int_equal(write(to, bytes, (size_t)n), n);
    close(from);
    close(to);
}

static void renew(uint64_t generation, unsigned times)
{
    for (unsigned i = 0; i < times; i++)
        contract_must_renew(&node, "a", generation, CONTRACT_TTL_MS);
}

static void assert_says(struct contract_request *q, int rc, const char *says)
{
    if (rc != TROUPE_EVERSION || strstr(q->r.errmsg, says) == NULL)
        fail_msg("%d: \"%s\" instead of \"%s\"", rc, q->r.errmsg, says);
    contract_free(q);
}

/* The lease notices it, and then nothing is read or written any more. */
static void assert_noticed(uint64_t generation, const char *says)
{
    struct contract_request q;
    struct store_row row = contract_row(5, "x", 1, 9, "late");
    const struct store_key key = row.key;
    int rc = contract_renew(&node, &q, "a", generation);
    assert_true(q.r.u.renew.replaced);
    assert_says(&q, rc, says);
    assert_says(&q, contract_save(&node, &q, "a", generation, &row, 1), says);
    assert_says(&q, contract_load(&node, &q, &key, 1), says);
}

/* ---- .restore ---- */

static void fewer_renewals_of_the_same_run(void **state)
{
    struct contract_bed *bed = *state;
    uint64_t generation = contract_must_register(&node, "a", 1);
    renew(generation, 2);
    copy_database(file, backup);
    renew(generation, 1);
    copy_database(backup, file);
    assert_noticed(generation, RESTORED);
    assert_int_equal(access(mark, F_OK), -1); /* the file in place is whole */
    /* The node's changes stay lost, whatever others write into the file. */
    sqlite_fixture_exec(bed->url, "UPDATE node_lease SET renew_seq = 1000");
    assert_noticed(generation, RESTORED);
    contract_close(&node);
}

/* The node renewed its lease more often in that run than in this one. */
static void an_earlier_run_of_the_node(void **state)
{
    (void)state;
    struct contract_request q;
    uint64_t former = contract_must_register(&node, "a", 1);
    renew(former, 5);
    copy_database(file, backup);
    assert_int_equal(contract_leave(&node, &q, "a", former), 0);
    contract_free(&q);
    uint64_t generation = contract_must_register(&node, "a", 2);
    assert_true(generation > former);
    renew(generation, 1);
    copy_database(backup, file);
    assert_noticed(generation, RESTORED);
    contract_close(&node);
}

static void a_time_before_the_node_joined(void **state)
{
    (void)state;
    contract_must_register(&node, "b", 1);
    copy_database(file, backup);
    uint64_t generation = contract_must_register(&node, "a", 1);
    renew(generation, 1);
    copy_database(backup, file);
    assert_noticed(generation, RESTORED);
    contract_close(&node);
}

/* Whoever comes first notices it: nothing is written over what was restored. */
static void a_save_comes_before_the_next_renewal(void **state)
{
    struct contract_bed *bed = *state;
    struct contract_request q;
    char rows[8];
    uint64_t generation = contract_must_register(&node, "a", 1);
    uint64_t epoch = contract_must_claim(&node, "a", generation, 5);
    renew(generation, 1);
    copy_database(file, backup);
    renew(generation, 1);
    copy_database(backup, file);
    struct store_row row = contract_row(5, "x", epoch, 1, "lost");
    assert_says(&q, contract_save(&node, &q, "a", generation, &row, 1), RESTORED);
    contract_close(&node);
    sqlite_fixture_query(bed->url, "SELECT count(*) FROM entity", rows, sizeof rows);
    assert_string_equal(rows, "0");
}

static void nothing_is_lost_by_the_latest_backup(void **state)
{
    (void)state;
    uint64_t generation = contract_must_register(&node, "a", 1);
    renew(generation, 2);
    copy_database(file, backup);
    copy_database(backup, file);
    renew(generation, 2);
    contract_close(&node);
}

/* A program that has left, or was never a node, has nothing that would not belong to it. */
static void who_has_no_lease_goes_on(void **state)
{
    (void)state;
    struct contract_request q;
    uint64_t generation = contract_must_register(&node, "a", 1);
    renew(generation, 3);
    copy_database(file, backup);
    renew(generation, 3);
    assert_int_equal(contract_leave(&node, &q, "a", generation), 0);
    contract_free(&q);
    copy_database(backup, file);
    assert_false(contract_must_load(&node, &q, 5, "x"));
    contract_free(&q);
    contract_close(&node);
}

/* ---- cp and mv ---- */

/* Nobody opens the file with a log that is not its own. */
static void assert_marked(const char *url)
{
    char errmsg[STORE_ERRMSG_BYTES];
    assert_int_equal(access(mark, F_OK), 0);
    assert_int_equal(store_migrate(url, false, NULL, NULL, errmsg), TROUPE_EVERSION);
    assert_non_null(strstr(errmsg, REPLACED));
}

static void a_file_that_is_written_over(void **state)
{
    struct contract_bed *bed = *state;
    uint64_t generation = contract_must_register(&node, "a", 1);
    copy_database(file, backup);
    renew(generation, 2);
    copy_bytes();
    assert_noticed(generation, REPLACED);
    assert_marked(bed->url);
    contract_close(&node);
}

/* The log must stay: it tells the others, and SQLite deletes that of an empty file. */
static void a_file_that_is_about_to_be_written_over(void **state)
{
    struct contract_bed *bed = *state;
    struct contract_request q;
    const struct store_key key = contract_row(5, "x", 1, 1, "").key;
    char log[PATH_BYTES];
    snprintf(log, sizeof log, "%s-wal", file);
    uint64_t generation = contract_must_register(&node, "a", 1);
    copy_database(file, backup);
    renew(generation, 2);
    assert_int_equal(truncate(file, 0), 0);
    assert_says(&q, contract_load(&node, &q, &key, 1), REPLACED); /* by a connection of its own */
    assert_int_equal(access(log, F_OK), 0);
    copy_bytes();
    assert_noticed(generation, REPLACED);
    assert_marked(bed->url);
    contract_close(&node);
}

/* The file is put away, and a node begins with a new one: nothing keeps it from being used. */
static void a_file_that_is_being_made(void **state)
{
    struct contract_bed *bed = *state;
    struct contract_request q;
    char errmsg[STORE_ERRMSG_BYTES], away[PATH_BYTES + 8], log[PATH_BYTES], memory[PATH_BYTES];
    const struct store_key key = contract_row(5, "x", 1, 1, "").key;
    renew(contract_must_register(&node, "a", 1), 1);
    snprintf(away, sizeof away, "%s.away", file);
    snprintf(log, sizeof log, "%s-wal", file);
    snprintf(memory, sizeof memory, "%s-shm", file);
    assert_int_equal(rename(file, away), 0);
    assert_int_equal(unlink(log), 0);
    assert_int_equal(unlink(memory), 0);
    int empty = open(file, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0644);
    assert_true(empty >= 0);
    close(empty);
    assert_says(&q, contract_load(&node, &q, &key, 1), "the database has been replaced");
    assert_int_equal(access(mark, F_OK), -1);
    assert_int_equal(store_migrate(bed->url, false, NULL, NULL, errmsg), 0);
    contract_close(&node);
}

static void another_file_under_the_name(void **state)
{
    struct contract_bed *bed = *state;
    uint64_t generation = contract_must_register(&node, "a", 1);
    copy_database(file, backup);
    renew(generation, 2);
    assert_int_equal(rename(backup, file), 0);
    assert_noticed(generation, REPLACED);
    assert_marked(bed->url);
    contract_close(&node);
}

/* Others may be using the new file already. */
static void another_file_and_no_log(void **state)
{
    struct contract_bed *bed = *state;
    char path[PATH_BYTES];
    uint64_t generation = contract_must_register(&node, "a", 1);
    copy_database(file, backup);
    renew(generation, 2);
    for (size_t i = 0; i < 2; i++) {
        snprintf(path, sizeof path, "%s%s", file, i == 0 ? "-wal" : "-shm");
        assert_int_equal(unlink(path), 0);
    }
    assert_int_equal(rename(backup, file), 0);
    assert_noticed(generation, RESTORED);
    assert_int_equal(access(mark, F_OK), -1);
    contract_close(&node);
    bed_open(&node, bed);
    contract_must_register(&node, "b", 1);
    contract_close(&node);
}

/* Any program that has the file open may copy the log back. */
static void a_log_that_is_copied_back(void **state)
{
    struct contract_bed *bed = *state;
    uint64_t generation = contract_must_register(&node, "a", 1);
    for (int i = 0; i < 3; i++) {
        renew(generation, 2);
        sqlite_fixture_exec(bed->url, "PRAGMA wal_checkpoint(PASSIVE)");
    }
    renew(generation, 1);
    contract_close(&node);
}

static void a_file_that_is_merely_touched(void **state)
{
    (void)state;
    uint64_t generation = contract_must_register(&node, "a", 1);
    renew(generation, 2);
    for (int i = 0; i < 3; i++) {
        const struct timespec times[2] = {{.tv_sec = 1000 + i}, {.tv_sec = 1000 + i}};
        assert_int_equal(utimensat(AT_FDCWD, file, times, 0), 0);
        renew(generation, 1);
    }
    contract_close(&node);
}

int main(void)
{
#define CASE(test) cmocka_unit_test_setup_teardown(test, set_up, sqlite_fixture_tear_down)
    const struct CMUnitTest tests[] = {
        CASE(fewer_renewals_of_the_same_run),
        CASE(an_earlier_run_of_the_node),
        CASE(a_time_before_the_node_joined),
        CASE(a_save_comes_before_the_next_renewal),
        CASE(nothing_is_lost_by_the_latest_backup),
        CASE(who_has_no_lease_goes_on),
        CASE(a_file_that_is_written_over),
        CASE(a_file_that_is_about_to_be_written_over),
        CASE(a_file_that_is_being_made),
        CASE(another_file_under_the_name),
        CASE(another_file_and_no_log),
        CASE(a_log_that_is_copied_back),
        CASE(a_file_that_is_merely_touched),
    };
#undef CASE
    return cmocka_run_group_tests_name("sqlite: restored backups", tests, NULL, NULL);
}
