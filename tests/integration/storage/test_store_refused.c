/* The database cannot write or read the rows of some entities, as with a damaged page, though it
 * does all others. A trigger plays the first, and says what Postgres says then; an impossible
 * version plays the second. */
#include <pthread.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdatomic.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "tests/integration/fixtures/node_proc.h"
#include "tests/integration/fixtures/pg_fixture.h"

/* last: cmocka wants the ones above */
#include <cmocka.h>

enum {
    BAD = 5,     /* more than the node has saves under way at a time */
    CALLERS = 8, /* of good ones, so that they share batches with the bad ones */
    CALLS = 100, /* of each */
};

struct caller {
    pthread_t thread;
    char entity[32];
    int calls;
    int status; /* of the last one */
    long longest_ms;
    char text[NODE_REPLY_BYTES];
};

static struct pg_fixture pg;
static bool has_pg;
static struct proc node;
static char dir[64], address[NODE_ADDRESS_BYTES];
static struct caller good[CALLERS], bad[BAD];

static void start_node(void)
{
    char url[256];
    pg_fixture_url(&pg, "postgres", url, sizeof url);
    node_start(
        &node, dir,
        (const char *const[]){"--kinds", NODE_COUNTER, "--name", "n1", "--store", url, NULL});
    node_wait_ready(&node, address);
}

static int set_up(void **state)
{
    (void)state;
    has_pg = pg_fixture_open(&pg);
    if (!has_pg)
        return 0;
    proc_temp_dir(dir);
    start_node();
    nng_close(node_dial(address)); /* nng's own locks are made before the callers' threads */
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    if (!has_pg)
        return 0;
    proc_close(&node);
    pg_fixture_close(&pg);
    proc_remove_dir(dir);
    return 0;
}

static void *call_on(void *data)
{
    struct caller *c = data;
    nng_socket s = node_dial(address);
    c->status = TROUPE_OK;
    for (int i = 0; i < c->calls && c->status == TROUPE_OK; i++) {
        long from_ms = proc_now_ms();
        c->status = node_call(s, c->entity, "incr_durable", "{\"by\": 1}", c->text);
        long took_ms = proc_now_ms() - from_ms;
        c->longest_ms = took_ms > c->longest_ms ? took_ms : c->longest_ms;
    }
    nng_close(s);
    return NULL;
}

static void start(struct caller *c, const char *name, int number, int calls)
{
    c->calls = calls;
    c->longest_ms = 0;
    snprintf(c->entity, sizeof c->entity, "counter/%s%d", name, number);
    assert_int_equal(pthread_create(&c->thread, NULL, call_on, c), 0);
}

static void start_all(int good_calls)
{
    for (int i = 0; i < BAD; i++)
        start(&bad[i], "bad", i, 1);
    for (int i = 0; i < CALLERS; i++)
        start(&good[i], "good", i, good_calls);
}

static void must_work(struct caller *all, int n)
{
    for (int i = 0; i < n; i++) {
        pthread_join(all[i].thread, NULL);
        if (all[i].status != TROUPE_OK)
            fail_msg("%s: status %d: %s", all[i].entity, all[i].status, all[i].text);
    }
}

/* The only number of a reply. */
static long value(const struct caller *c)
{
    return strtol(c->text + strcspn(c->text, "0123456789"), NULL, 10);
}

static int count_lines(const char *text)
{
    int n = 0;
    proc_has_line(&node, text);
    for (const char *at = node.log; at != NULL && (at = strstr(at, text)) != NULL; at++)
        n++;
    return n;
}

static void break_rows(void)
{
    pg_fixture_sql(
        &pg, "postgres",
        "CREATE FUNCTION damaged() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN"
        " RAISE EXCEPTION 'invalid page in block 7 of relation' USING ERRCODE = 'XX001'; END $$;"
        "CREATE TRIGGER damaged BEFORE INSERT OR UPDATE ON troupe.entity FOR EACH ROW"
        " WHEN (encode(NEW.id, 'escape') LIKE 'bad%') EXECUTE FUNCTION damaged()");
}

static void rows_that_cannot_be_written_stop_nobody_else(void **state)
{
    (void)state;
    if (!has_pg)
        skip();
    start_all(1); /* all are loaded */
    must_work(bad, BAD);
    must_work(good, CALLERS);
    long before = value(&bad[0]);
    break_rows();
    start_all(CALLS);
    must_work(good, CALLERS);
    long longest_ms = 0;
    for (int i = 0; i < CALLERS; i++)
        longest_ms = good[i].longest_ms > longest_ms ? good[i].longest_ms : longest_ms;
    printf("figure: the slowest call of another entity took %ld ms\n", longest_ms);
    for (int i = 0; i < BAD; i++) {
        pthread_join(bad[i].thread, NULL);
        if (bad[i].status != TROUPE_UNAVAILABLE ||
            strstr(bad[i].text, "invalid page in block 7") == NULL)
            fail_msg("%s: status %d: %s", bad[i].entity, bad[i].status, bad[i].text);
    }
    /* The log tells of the trouble when it begins, and not each time. */
    int lines = count_lines("store requests are failing");
    printf("figure: told %d times\n", lines);
    assert_in_range(lines, 1, 3 * BAD);
    pg_fixture_sql(&pg, "postgres", "DROP TRIGGER damaged ON troupe.entity");
    start_all(1);
    must_work(bad, BAD);
    must_work(good, CALLERS);
    assert_int_equal(value(&bad[0]), before + 2); /* with the one that was not committed in time */
}

/* All are asked for at once, by a node that has none of them in memory. */
static void rows_that_cannot_be_read_stop_nobody_else(void **state)
{
    (void)state;
    if (!has_pg)
        skip();
    start_all(1);
    must_work(bad, BAD);
    must_work(good, CALLERS);
    proc_close(&node);
    pg_fixture_sql(&pg, "postgres",
                   "UPDATE troupe.entity SET version = -version"
                   " WHERE encode(id, 'escape') LIKE 'bad%'");
    start_node();
    start_all(1);
    must_work(good, CALLERS);
    for (int i = 0; i < BAD; i++) {
        pthread_join(bad[i].thread, NULL);
        if (bad[i].status != TROUPE_UNAVAILABLE || strstr(bad[i].text, "is invalid") == NULL)
            fail_msg("%s: status %d: %s", bad[i].entity, bad[i].status, bad[i].text);
    }
    pg_fixture_sql(&pg, "postgres",
                   "UPDATE troupe.entity SET version = -version WHERE version < 0");
    long end_ms = proc_now_ms() + 20000;
    for (int i = 0; i < BAD; i += bad[i].status == TROUPE_OK) { /* each has a pause of its own */
        start(&bad[i], "bad", i, 1);
        pthread_join(bad[i].thread, NULL);
        assert_true(proc_now_ms() < end_ms);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(rows_that_cannot_be_read_stop_nobody_else),
        cmocka_unit_test(rows_that_cannot_be_written_stop_nobody_else),
    };
    return cmocka_run_group_tests_name("store_refused", tests, set_up, tear_down);
}
