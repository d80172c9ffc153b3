/* A topic is watched at all nodes of a real cluster, while these are replaced one by one, and die.
 */
#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include "tests/integration/fixtures/watchers.h"

/* last: cmocka wants the ones above */
#include <cmocka.h>

enum { NODES = 3, MORE = 50, MORE_MS = 60000, PACE_MS = 10 };

static struct cluster c;
static struct watchers watchers;

static int set_up(void **state)
{
    cluster_open_on(&c, *state, NODES, false);
    for (size_t i = 0; i < c.n; i++)
        c.nodes[i].kinds = TEST_BOARD;
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    watchers_close(&watchers);
    cluster_close(&c);
    return 0;
}

static void begin(void)
{
    if (c.n == 0)
        skip();
    cluster_start_all(&c);
    cluster_wait_agreed(&c, CLUSTER_AGREE_MS);
    watchers_open(&watchers, &c, "b1", false, PACE_MS);
    watchers_wait(&watchers, &c, MORE, MORE_MS);
}

static void nothing_is_missed_when_nodes_are_replaced(void **state)
{
    (void)state;
    begin();
    for (size_t i = 0; i < NODES; i++) {
        assert_int_equal(cluster_stop(&c, i), 0);
        watchers_wait(&watchers, &c, MORE, MORE_MS);
        cluster_start(&c, i);
        cluster_wait_agreed(&c, CLUSTER_AGREE_MS);
        watchers_wait(&watchers, &c, MORE, MORE_MS);
    }
    watchers_end(&watchers, &c, 0);
}

/* When the topic's owner dies, nobody knows what it has told last: then who watches gets the state
 * that has it. When another one dies, nothing is missed. */
static void nothing_is_missed_when_nodes_are_killed(void **state)
{
    (void)state;
    begin();
    for (size_t i = 0; i < NODES; i++) {
        cluster_kill(&c, i);
        watchers_wait(&watchers, &c, MORE, MORE_MS);
        cluster_start(&c, i);
        cluster_wait_agreed(&c, CLUSTER_AGREE_MS);
        watchers_wait(&watchers, &c, MORE, MORE_MS);
    }
    watchers_end(&watchers, &c, NODES);
}

int main(void)
{
    static char sqlite[] = "sqlite", postgres[] = "postgres";
#define ON(store, name)                                                                            \
    {                                                                                              \
#name " on " #store, name, set_up, tear_down, store                                        \
    }
    const struct CMUnitTest tests[] = {
        ON(sqlite, nothing_is_missed_when_nodes_are_replaced),
        ON(sqlite, nothing_is_missed_when_nodes_are_killed),
        ON(postgres, nothing_is_missed_when_nodes_are_killed),
    };
    return cmocka_run_group_tests(tests, cluster_group_open, cluster_group_close);
}
