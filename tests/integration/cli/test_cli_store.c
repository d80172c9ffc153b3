/* What is saved, by way of nodes: listed, exported and purged in a cluster, on both stores; and a
 * cluster that moves from one store to another and back. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "tests/integration/fixtures/cluster_fixture.h"

/* last: cmocka wants the ones above */
#include <cmocka.h>

enum { NODES = 3, WORDS_MAX = 16, ENTITIES = 400, LINE_BYTES = 256 };

static struct cluster c;
static struct proc cli;

static int set_up(void **state)
{
    cli = (struct proc){.out = -1};
    cluster_open_on(&c, *state, NODES, false);
    if (c.n > 0) {
        cluster_start_all(&c);
        cluster_wait_agreed(&c, CLUSTER_AGREE_MS);
    }
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    proc_close(&cli);
    cluster_close(&c);
    return 0;
}

/* ---- commands ---- */

static int run_at(const char *program, size_t node, const char *const *words)
{
    char at[96];
    const char *argv[WORDS_MAX] = {program};
    for (int n = 0; words[n] != NULL; n++)
        argv[n + 1] = words[n];
    snprintf(at, sizeof at, "TROUPE_NODE=%s", c.nodes[node].address);
    proc_close(&cli);
    proc_start(&cli, &(struct proc_options){.argv = argv, .env = (const char *const[]){at, NULL}});
    int code = proc_wait_exit(&cli, 4 * PROC_TIMEOUT_MS);
    proc_has_line(&cli, "");
    return code;
}

#define RUN(node, ...) run_at(TEST_CLI, node, (const char *const[]){__VA_ARGS__, NULL})
#define COPY(...)      run_at(TEST_NODE, 0, (const char *const[]){"copy", __VA_ARGS__, NULL})

static void expect(int code, int wanted, const char *text)
{
    if (code != wanted || !proc_has_line(&cli, text))
        fail_msg("exit code %d, wanted %d and \"%s\":\n%.4000s", code, wanted, text, cli.log);
}

static size_t lines(void)
{
    size_t n = 0;
    for (const char *at = cli.log; at != NULL && (at = strchr(at, '\n')) != NULL; at++)
        n++;
    return n;
}

/* The counters 0 to n - 1, each at its own number, plus 1. */
static void fill(size_t n)
{
    char path[128];
    snprintf(path, sizeof path, "%s/calls.jsonl", c.dir);
    FILE *file = fopen(path, "w");
    assert_non_null(file);
    for (size_t i = 0; i < n; i++)
        fprintf(file,
                "{\"entity\":\"counter/%zu\",\"method\":\"incr\",\"payload\":{\"by\":\"%zu\"},"
                "\"ack\":\"durable\"}\n",
                i, i + 1);
    assert_int_equal(fclose(file), 0);
    expect(RUN(0, "load", path), 0, "calls: ");
}

/* ---- list, export, purge ---- */

static void what_is_saved_is_told_by_any_node(void **state)
{
    (void)state;
    char line[LINE_BYTES], *last;
    if (c.n == 0)
        skip();
    expect(RUN(0, "list", "counter"), 0, "no saved entities of kind counter");
    fill(ENTITIES);
    expect(RUN(1, "list", "counter"), 0, "  7");
    assert_int_equal(lines(), ENTITIES + 1);
    char *first = strdup(cli.log);
    RUN(2, "list", "counter");
    assert_string_equal(cli.log, first);
    free(first);
    expect(RUN(1, "export", "counter"), 0, "\"id\":\"41\",\"version\":\"1\"");
    expect(0, 0, "\"state\":{\"value\":\"42\",\"note\":\"\"}");
    assert_int_equal(lines(), ENTITIES);
    expect(RUN(1, "list", "counter", "--limit", "100"), 0, "VERSION");
    cli.log[strlen(cli.log) - 1] = '\0';
    last = strrchr(cli.log, ' ') + 1;
    snprintf(line, sizeof line, "%s", last);
    expect(RUN(0, "export", "counter", "--after", line), 0, "counter");
    assert_int_equal(lines(), ENTITIES - 100);
    expect(RUN(0, "list", "counter", "--after", line, "--limit", "1"), 0, "VERSION");
    expect(RUN(0, "list", "conter"), 1, "there is no kind conter, and no saved entities of it");
    expect(RUN(0, "export", "conter", "--json"), 1, "NOT_FOUND");
    expect(RUN(0, "list", "Counter"), 2, "a kind is");
    expect(RUN(0, "list"), 2, "an argument is missing");
}

static void a_purged_entity_is_gone_everywhere(void **state)
{
    (void)state;
    char name[32];
    if (c.n == 0)
        skip();
    fill(30);
    for (size_t i = 0; i < 30; i++) { /* most of them live on other nodes */
        snprintf(name, sizeof name, "counter/%zu", i);
        expect(RUN(i % NODES, "purge", name, "--yes"), 0, "is purged");
        expect(RUN((i + 1) % NODES, "get", name), 1, "NOT_FOUND");
    }
    expect(RUN(0, "list", "counter"), 0, "no saved entities of kind counter");
    expect(RUN(0, "purge", "counter/1", "--yes"), 1, "nothing to purge for counter/1");
    expect(RUN(0, "call", "counter/1", "incr_durable"), 0, "\"1\"");
    expect(RUN(0, "purge", "counter/1"), 2, "use --yes");
    expect(RUN(0, "purge", "counter", "--yes"), 2, "");
    expect(RUN(0, "purge", "venue/1", "--yes"), 1, "venue");
    expect(RUN(0, "purge", "--tombstones", "--older", "5h", "--yes"), 1, "less than 24 h ago");
    expect(RUN(0, "purge", "--tombstones", "--older", "90d", "--yes"), 0, "0 tombstones removed");
    expect(RUN(0, "purge", "--tombstones", "--older", "soon", "--yes"), 2, "an age such as");
}

/* Those that are old enough, of which there are some only if time is changed in the database. */
static void old_tombstones_go(void **state)
{
    (void)state;
    char database[32];
    if (c.n == 0)
        skip();
    fill(30);
    assert_int_equal(sscanf(strstr(c.store, "/cluster"), "/%31[a-z0-9]", database), 1);
    pg_fixture_sql(
        cluster_group_pg(), database,
        "UPDATE troupe.entity SET deleted = true, state = '', saved_at = now() - interval"
        " '100 days' WHERE id < '2'; UPDATE troupe.entity SET plans = 'x' WHERE id = '1';"
        "UPDATE troupe.entity SET saved_at = now() - interval '10 days' WHERE id = '0'");
    expect(RUN(1, "purge", "--tombstones", "--older", "90d", "--yes"), 0, "10 tombstones removed");
    expect(RUN(1, "purge", "--tombstones", "--older", "1w", "--yes"), 0, "1 tombstone removed");
    expect(RUN(0, "list", "counter"), 0, "  2");
    assert_int_equal(lines(), 1 + 18);
}

/* ---- moving to another store ---- */

static void stop_all(void)
{
    for (size_t i = 0; i < c.n; i++)
        if (c.nodes[i].runs)
            assert_int_equal(cluster_stop(&c, i), 0);
}

/* The nodes run on a copy of `closed`, which has the same uid. */
static void commands_refuse(const char *closed)
{
    static const char why[] = "was copied to another store: name that one with --store";
    char record[sizeof c.store];
    snprintf(record, sizeof record, "%s/purged", c.dir);
    expect(RUN(0, "purge", "counter/7", "--everywhere", "--yes", "--store", closed), 3, why);
    expect(RUN(0, "get", "counter/7"), 0, "8");
    expect(RUN(0, "purge", "counter/7", "--yes", "--record", record), 0, "is purged");
    expect(RUN(0, "call", "counter/7", "incr_durable"), 0, "1");
    expect(RUN(0, "purge", "--again", record, "--yes", "--store", closed), 3, why);
    expect(RUN(0, "call", "counter/7", "incr_durable"), 0, "2");
    expect(RUN(0, "map", "--store", closed), 3, why);
    expect(RUN(0, "map", "draft", "counter", "--new", "counts", "--store", closed), 3, why);
    expect(RUN(0, "data", "counter/7", "--store", closed), 1, why);
    expect(run_at(TEST_NODE, 0, (const char *const[]){"recover", "--store", closed, NULL}), 3, why);
}

static void a_cluster_moves_to_another_store_and_back(void **state)
{
    (void)state;
    char old[sizeof c.store], file[sizeof c.store];
    if (c.n == 0)
        skip();
    fill(ENTITIES);
    snprintf(old, sizeof old, "%s", c.store);
    snprintf(file, sizeof file, "sqlite:%s/moved.db", c.dir);
    expect(COPY("--from", old, "--to", file), 4, "may be running: stop it");
    if (strncmp(old, "sqlite", 6) == 0) { /* where its end is proven, the last one may be killed */
        assert_int_equal(cluster_stop(&c, 0), 0);
        assert_int_equal(cluster_stop(&c, 1), 0);
        cluster_kill(&c, 2);
    }
    stop_all();
    expect(COPY("--from", old, "--to", file, "--cluster", "other"), 2, "no cluster 'other'");
    expect(COPY("--from", old), 2, "expected --from");
    expect(COPY("--from", old, "--to", file), 0, "is complete in the new store");
    expect(0, 0, "entity                      400 rows");
    expect(COPY("--from", old, "--to", file), 2, "already has a cluster 'troupe'");
    cluster_start(&c, 0);
    assert_non_null(proc_wait_line(&c.nodes[0].proc, "copy --reopen", CLUSTER_AGREE_MS));
    assert_int_equal(proc_wait_exit(&c.nodes[0].proc, PROC_TIMEOUT_MS), 3);
    proc_close(&c.nodes[0].proc);
    c.nodes[0].runs = false;
    snprintf(c.store, sizeof c.store, "%s", file);
    cluster_start_all(&c);
    cluster_wait_agreed(&c, CLUSTER_AGREE_MS);
    expect(RUN(0, "export", "counter"), 0, "\"value\":\"400\"");
    assert_int_equal(lines(), ENTITIES);
    expect(RUN(0, "call", "counter/41", "incr_durable"), 0, "43");
    commands_refuse(old);
    stop_all();
    expect(COPY("--reopen", old), 0, "is open to nodes");
    expect(COPY("--from", old, "--to", file, "--keep-source"), 2, "already has a cluster");
    if (strncmp(old, "postgres", 8) != 0)
        return;
    pg_fixture_sql(cluster_group_pg(), "postgres", "CREATE DATABASE back");
    pg_fixture_url(cluster_group_pg(), "back", c.store, sizeof c.store);
    expect(COPY("--from", file, "--to", c.store), 0, "is complete in the new store");
    cluster_start_all(&c);
    cluster_wait_agreed(&c, CLUSTER_AGREE_MS);
    expect(RUN(0, "call", "counter/41", "incr_durable"), 0, "44");
}

/* What is there when a copy is killed: no node takes the half for the whole, and another copy
 * completes it. */
static void half_a_copy_serves_nobody(void **state)
{
    (void)state;
    char from[sizeof c.store];
    if (c.n == 0 || cluster_group_pg() == NULL)
        skip();
    fill(ENTITIES);
    stop_all();
    snprintf(from, sizeof from, "%s", c.store);
    pg_fixture_sql(cluster_group_pg(), "postgres", "CREATE DATABASE half");
    pg_fixture_url(cluster_group_pg(), "half", c.store, sizeof c.store);
    expect(COPY("--from", from, "--to", c.store), 0, "is complete in the new store");
    pg_fixture_sql(cluster_group_pg(), "half",
                   "UPDATE troupe.cluster_meta SET partitions = 257;"
                   "DELETE FROM troupe.entity WHERE pid > 2000");
    cluster_start(&c, 0);
    assert_non_null(
        proc_wait_line(&c.nodes[0].proc, "run troupe-node copy again", CLUSTER_AGREE_MS));
    assert_int_equal(proc_wait_exit(&c.nodes[0].proc, PROC_TIMEOUT_MS), 3);
    proc_close(&c.nodes[0].proc);
    c.nodes[0].runs = false;
    expect(COPY("--from", from, "--to", c.store), 0, "an earlier copy was not finished");
    expect(0, 0, "entity                      400 rows");
    cluster_start_all(&c);
    cluster_wait_agreed(&c, CLUSTER_AGREE_MS);
    expect(RUN(0, "call", "counter/41", "incr_durable"), 0, "43");
}

static char sqlite[] = "sqlite", postgres[] = "postgres";

#define ON(store, test)                                                                            \
    {                                                                                              \
        .name = #test " (" #store ")", .test_func = test, .setup_func = set_up,                    \
        .teardown_func = tear_down, .initial_state = store                                         \
    }

int main(void)
{
    const struct CMUnitTest tests[] = {
        ON(sqlite, what_is_saved_is_told_by_any_node),
        ON(postgres, what_is_saved_is_told_by_any_node),
        ON(sqlite, a_purged_entity_is_gone_everywhere),
        ON(postgres, a_purged_entity_is_gone_everywhere),
        ON(postgres, old_tombstones_go),
        ON(sqlite, a_cluster_moves_to_another_store_and_back),
        ON(postgres, a_cluster_moves_to_another_store_and_back),
        ON(sqlite, half_a_copy_serves_nobody),
    };
    return cmocka_run_group_tests_name("what is saved", tests, cluster_group_open,
                                       cluster_group_close);
}
