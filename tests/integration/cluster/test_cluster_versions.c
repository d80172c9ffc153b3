/* A rolling upgrade and a rollback between two builds with the same protocol number, under durable
 * load. No call fails, and each counts once. The second build differs in its revision. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include "tests/integration/fixtures/cluster_load.h"

/* last: cmocka wants the ones above */
#include <cmocka.h>

enum { NODES = 3, COUNTERS = 300, CALL_MS = 30000, ACKS = 500, ACKS_MS = 60000 };

static struct cluster c;
static struct load load;
static struct pg_fixture pg;

/* NULL stands for the normal build. */
static void replace_all(const char *program)
{
    for (size_t i = 0; i < NODES; i++) {
        assert_int_equal(cluster_stop(&c, i), 0);
        c.nodes[i].program = program;
        cluster_start(&c, i);
        cluster_wait_agreed(&c, CLUSTER_AGREE_MS);
        load_wait_acks(&load, &c, ACKS, ACKS_MS);
    }
}

/* The documented upgrade runs the migration while the nodes serve. */
static void migrate(const char *program)
{
    struct proc p;
    proc_start(&p, &(struct proc_options){.argv = (const char *const[]){program, "migrate",
                                                                        "--store", c.store, NULL}});
    assert_int_equal(proc_wait_exit(&p, PROC_TIMEOUT_MS), 0);
    proc_close(&p);
}

static void there_and_back(void **state)
{
    (void)state;
    if (!pg_fixture_open(&pg))
        skip();
    cluster_open(&c, &pg, NODES, true);
    cluster_start_all(&c);
    cluster_wait_agreed(&c, CLUSTER_AGREE_MS);
    load_open(&load, &c, "v", COUNTERS, true, CALL_MS);
    load_start(&load);
    load_wait_acks(&load, &c, ACKS, ACKS_MS);
    migrate(TEST_NEXT_NODE);
    replace_all(TEST_NEXT_NODE);
    replace_all(NULL);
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
        cmocka_unit_test_teardown(there_and_back, tear_down),
    };
    return cmocka_run_group_tests_name("versions", tests, NULL, NULL);
}
