/* Rolling upgrades: nodes of an earlier release become nodes of this version one after the other,
 * and go back again, under durable load. No call fails, and each counts once. The old programs are
 * those of tools/dev/old-release; without them there is nothing to do. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <unistd.h>

#include "tests/integration/fixtures/cluster_load.h"

/* last: cmocka wants the ones above */
#include <cmocka.h>

enum { NODES = 3, COUNTERS = 300, CALL_MS = 30000, ACKS = 500, ACKS_MS = 60000 };

struct release {
    const char *node, *counter;
};

#define BUILT(version, file) TEST_OLD_RELEASES "/" version "/build/release/" file

static struct release releases[] = {
    {BUILT("0.2", "bin/troupe-node"), BUILT("0.2", "lib/counter.so")},
    {BUILT("0.3", "bin/troupe-node"), BUILT("0.3", "lib/counter.so")},
    {BUILT("0.4", "bin/troupe-node"), BUILT("0.4", "lib/counter.so")},
    {BUILT("0.5", "bin/troupe-node"), BUILT("0.5", "lib/counter.so")},
};

static const struct release *release;
static struct cluster c;
static struct load load;
static struct pg_fixture pg;

static bool has_old(void)
{
    bool has = access(release->node, X_OK) == 0;
    if (!has)
        printf("skipped: there is no %s (tools/dev/old-release)\n", release->node);
    return has;
}

/* Before the first node of a version, as docs/operations/postgresql.md has it. */
static void migrate(const char *program)
{
    struct proc p;
    proc_start(&p, &(struct proc_options){.argv = (const char *const[]){program, "migrate",
                                                                        "--store", c.store, NULL}});
    assert_int_equal(proc_wait_exit(&p, PROC_TIMEOUT_MS), 0);
    proc_close(&p);
}

static void start(size_t i, bool old)
{
    c.nodes[i].program = old ? release->node : NULL;
    c.nodes[i].kinds = old ? release->counter : NULL;
    cluster_start(&c, i);
}

static void replace_all(bool old)
{
    for (size_t i = 0; i < NODES; i++) {
        assert_int_equal(cluster_stop(&c, i), 0);
        start(i, old);
        cluster_wait_agreed(&c, CLUSTER_AGREE_MS);
        load_wait_acks(&load, &c, ACKS, ACKS_MS);
    }
}

static void there_and_back(void **state)
{
    release = *state;
    if (!has_old() || !pg_fixture_open(&pg))
        skip();
    cluster_open(&c, &pg, NODES, true);
    migrate(release->node);
    for (size_t i = 0; i < NODES; i++)
        start(i, true);
    cluster_wait_agreed(&c, CLUSTER_AGREE_MS);
    load_open(&load, &c, "v", COUNTERS, true, CALL_MS);
    load_start(&load);
    load_wait_acks(&load, &c, ACKS, ACKS_MS);
    migrate(TEST_NODE);
    replace_all(false);
    replace_all(true);
    load_stop(&load);
    load_assert_no_failure(&load);
    load_verify(&load);
    printf("figure: %lu durable calls over %d restarts, none failed, the longest took %lu ms\n",
           load.acks, 2 * NODES, load.longest_ms);
}

static int tear_down(void **state)
{
    (void)state;
    load_close(&load);
    cluster_close(&c);
    pg_fixture_close(&pg);
    return 0;
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        {"there_and_back, 0.2", there_and_back, NULL, tear_down, &releases[0]},
        {"there_and_back, 0.3", there_and_back, NULL, tear_down, &releases[1]},
        {"there_and_back, 0.4", there_and_back, NULL, tear_down, &releases[2]},
        {"there_and_back, 0.5", there_and_back, NULL, tear_down, &releases[3]},
    };
    return cmocka_run_group_tests_name("versions", tests, NULL, NULL);
}
