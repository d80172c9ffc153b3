/* Clusters that nobody wanted, on both stores: a name that is mistyped makes a cluster without any
 * entities. The node says so and names the others; `create = never` keeps it from happening, and
 * `troupe-node drop-cluster` removes what was made. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include "tests/integration/fixtures/cluster_load.h"
#include "tests/integration/fixtures/documented.h"

/* last: cmocka wants the ones above */
#include <cmocka.h>

enum { TOLD_MS = 30000, EXIT_USAGE = 2, EXIT_STORE = 3, EXIT_BUSY = 4 };

#define DROP "troupe-node drop-cluster truope --store " DOCUMENTED_POSTGRES

static struct cluster c;
static struct proc shell;

static int set_up(void **state)
{
    shell = (struct proc){.out = -1};
    cluster_open_on(&c, *state, 2, false);
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    cluster_close(&c);
    proc_close(&shell);
    return 0;
}

static int drop(const char *answer)
{
    char command[256];
    snprintf(command, sizeof command, answer[0] == '-' ? DROP " %s" : DROP " <<< %s", answer);
    return documented_run_other(&shell, command, c.dir, NULL, DOCUMENTED_POSTGRES, c.store);
}

static void assert_says(struct proc *p, const char *text)
{
    if (!proc_has_line(p, text))
        fail_msg("not '%s', but:\n%s", text, p->log);
}

static void a_name_is_mistyped(void **state)
{
    (void)state;
    if (c.n == 0)
        skip();
    struct cluster_node *right = &c.nodes[0], *wrong = &c.nodes[1];
    right->args[0] = "--create";
    right->args[1] = "never";
    cluster_start(&c, 0); /* there is neither a file nor a schema, and will not be */
    assert_int_equal(proc_wait_exit(&right->proc, TOLD_MS), EXIT_STORE);
    proc_close(&right->proc);
    right->args[0] = NULL;
    cluster_start(&c, 0);
    assert_non_null(proc_wait_line(&right->proc, "made a new cluster", TOLD_MS));
    assert_says(&right->proc, "other_clusters=none");
    assert_non_null(proc_wait_line(&right->proc, "msg=ready", TOLD_MS));
    assert_int_equal(cluster_stop(&c, 0), 0);

    wrong->args[0] = "--cluster";
    wrong->args[1] = "truope";
    wrong->args[2] = "--create";
    wrong->args[3] = "never";
    cluster_start(&c, 1);
    assert_int_equal(proc_wait_exit(&wrong->proc, TOLD_MS), EXIT_STORE);
    assert_says(&wrong->proc, "there is no cluster 'truope' in this database (found: 'troupe')");
    wrong->runs = false;
    proc_close(&wrong->proc);

    wrong->args[2] = NULL;
    cluster_start(&c, 1);
    assert_non_null(proc_wait_line(&wrong->proc, "made a new cluster", TOLD_MS));
    assert_says(&wrong->proc, "other_clusters='troupe'");
    assert_non_null(proc_wait_line(&wrong->proc, "msg=ready", TOLD_MS));
    assert_int_equal(drop("--yes"), EXIT_BUSY);
    assert_says(&shell, "Stop them first");
    assert_int_equal(cluster_stop(&c, 1), 0);

    assert_int_equal(drop("another"), EXIT_USAGE);
    assert_int_equal(drop("truope"), 0);
    assert_int_equal(drop("--yes"), EXIT_STORE); /* it is gone … */
    assert_says(&shell, "found: 'troupe'");
    right->args[0] = "--create";
    right->args[1] = "never";
    cluster_start(&c, 0); /* … and the other one is not */
    assert_non_null(proc_wait_line(&right->proc, "msg=ready", TOLD_MS));
    assert_false(proc_has_line(&right->proc, "made a new cluster"));
    assert_int_equal(cluster_stop(&c, 0), 0);
}

int main(void)
{
    static char sqlite[] = "sqlite", postgres[] = "postgres";
    const struct CMUnitTest tests[] = {
        {"on sqlite", a_name_is_mistyped, set_up, tear_down, sqlite},
        {"on postgres", a_name_is_mistyped, set_up, tear_down, postgres},
    };
    return cmocka_run_group_tests_name("new_clusters", tests, cluster_group_open,
                                       cluster_group_close);
}
