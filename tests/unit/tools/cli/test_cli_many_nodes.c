/* The output of `troupe status` and `troupe top` for large clusters: short, with the problems
 * first. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <stdlib.h>
#include <string.h>

#include "cli_fixture.h"
#include "tools/cli/cluster/cluster_layout.h"
#include "tools/cli/cluster/transactions_layout.h"

enum { MANY = CLI_NODES_MAX, TROUBLES_MAX = 32, LINES_MAX = 40, LINE_BYTES_MAX = 160 };

static struct cli_cluster cluster;
static struct cluster_node nodes[MANY];
static Troupe__Rpc__Trouble conditions[MANY][TROUBLES_MAX], *condition_at[MANY][TROUBLES_MAX];
static struct cluster_view view;
static struct verdict verdict;
static struct arena arena;
static char *text;

static void make(unsigned n)
{
    cli_cluster_make(&cluster, n);
    for (unsigned i = 0; i < n; i++) {
        nodes[i] = (struct cluster_node){.name = cluster.names[i],
                                         .address = cluster.addresses[i],
                                         .state = "active",
                                         .self = i == 0,
                                         .status = &cluster.status[i],
                                         .why = "connection refused"};
    }
    view = (struct cluster_view){.asked = &cluster.status[0],
                                 .members = &cluster.members,
                                 .ring = &cluster.ring,
                                 .nodes = nodes,
                                 .nodes_n = n};
}

static int set_up(void **state)
{
    (void)state;
    arena_init(&arena, 0, 0);
    make(MANY);
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    arena_close(&arena);
    free(text);
    text = NULL;
    return 0;
}

static void add_condition(unsigned node, const char *level, const char *cause, const char *subject,
                          const char *words)
{
    Troupe__Rpc__NodeStatus *s = &cluster.status[node];
    Troupe__Rpc__Trouble *t = condition_at[node][s->n_troubles] = &conditions[node][s->n_troubles];
    troupe__rpc__trouble__init(t);
    t->level = cli_text(level);
    t->cause = cli_text(cause);
    t->subject = cli_text(subject);
    t->text = cli_text(words);
    s->troubles = condition_at[node];
    s->n_troubles++;
}

static size_t count(const char *part)
{
    size_t n = 0;
    for (const char *at = text; (at = strstr(at, part)) != NULL; at++)
        n++;
    return n;
}

/* Returns the position of a text that must occur exactly once. */
static const char *once(const char *part)
{
    if (count(part) != 1)
        fail_msg("\"%s\" occurs %zu times in:\n%s", part, count(part), text);
    return strstr(text, part);
}

static void show(void)
{
    free(text);
    judge(&view, &arena, &verdict);
    CLI_TEXT(text, cluster_layout(out, &view, &verdict));
    assert_in_range(count("\n"), 1, LINES_MAX);
    for (const char *line = text; *line != '\0'; line = strchr(line, '\n') + 1)
        assert_in_range(strcspn(line, "\n"), 0, LINE_BYTES_MAX);
}

static void small_clusters_are_listed_in_full(void **state)
{
    (void)state;
    char *all = NULL;
    make(CLUSTER_LAYOUT_NODES_MAX);
    show();
    CLI_TEXT(all, cluster_layout_all(out, &view, &verdict));
    assert_string_equal(text, all);
    free(all);
    make(CLUSTER_LAYOUT_NODES_MAX + 1);
    show();
    once("--all");
}

static void healthy_nodes_are_summarized(void **state)
{
    (void)state;
    cluster.status[76].calls_per_s = 99000;
    cluster.status[5].entities_dirty = 0;
    cluster.status[99].revision = cli_text("77aa\033[2J");
    show();
    assert_string_equal(
        strchr(text, '\n') + 1,
        "128 live nodes, 128 of them answered; 48 partitions, 0 unowned, 0 moving\n"
        "\n"
        "verdict      HEALTHY\n"
        "\n"
        "                UP  PARTITIONS   ENTITIES   DIRTY    CALLS/S     LAG   LEASE    MEMORY\n"
        "total            -          48  5,775,360   1,524  5,829,240       -       -   6.0 GiB\n"
        "lowest        3h0m           0     45,120       0     45,120    1.2s   420ms  48.1 MiB\n"
        "median        3h0m           0     45,120      12     45,120    1.2s   420ms  48.1 MiB\n"
        "highest       3h0m           1     45,120      12     99,000    1.2s   420ms  48.1 MiB\n"
        "highest on  node-1      node-1     node-1  node-1    node-77  node-1  node-1    node-1\n"
        "\n"
        "revision     1f0c2d9ab on 127 nodes\n"
        "             77aa?[2J on 1 node: node-100\n"
        "\n"
        "This is a summary. `troupe status --all` lists every node.\n");
}

static void a_shared_problem_is_shown_once(void **state)
{
    (void)state;
    for (unsigned i = 0; i < MANY; i++) {
        add_condition(i, "degraded", "commits_slow", "",
                      arena_printf(&arena, "commits take %u ms", i));
        add_condition(i, "note", "security", "", "there is no TLS");
    }
    show();
    once("commits take");
    once("note         node-1: there is no TLS\n"
         "               similar for 127 other nodes: node-2, node-3, node-4, node-5, node-6, "
         "node-7, node-8, node-9 and 119 more\n");
    assert_int_equal(verdict.reasons_n + verdict.reasons_left_out, MANY); /* for JSON and Nagios */
}

static void a_critical_problem_of_the_last_node_comes_first(void **state)
{
    (void)state;
    for (unsigned i = 0; i < MANY; i++)
        add_condition(i, "degraded", "kind_busy", cluster.names[i], "a kind is busy");
    add_condition(MANY - 1, "critical", "store_full", "", "the disk is full");
    show();
    once("DEGRADED\n             node-128: the disk is full\n");
    once("and 117 more\n");
}

static void different_problems_stay_apart(void **state)
{
    (void)state;
    for (unsigned i = 0; i < 3; i++) {
        add_condition(i, "critical", "store_fails", "", "saving fails");
        add_condition(i, "critical", "store_fails", "", "loading fails");
    }
    add_condition(3, "degraded", "kind_closed", "cart", "cart is not open");
    add_condition(4, "degraded", "kind_closed", "shop", "shop is not open");
    show();
    once("node-1: saving fails\n               similar for 2 other nodes: node-2, node-3\n");
    once("node-1: loading fails\n               similar for 2 other nodes: node-2, node-3\n");
    once("node-4: cart is not open\n             node-5: shop is not open\n");
}

static void cut_links_are_one_problem(void **state)
{
    (void)state;
    for (unsigned i = 1; i <= TROUBLES_MAX; i++) {
        add_condition(0, "degraded", "link_cut", cluster.names[i], "a link is cut");
        add_condition(i, "degraded", "link_cut", cluster.names[0], "a link is cut");
    }
    show();
    once("a link is cut\n               similar for 32 other nodes");
    once("a link is cut");
}

static void unusual_nodes_get_rows(void **state)
{
    (void)state;
    nodes[100].status = NULL;
    nodes[101].suspect = true;
    nodes[102].state = "joining";
    cluster.status[103].store_ok = false;
    show();
    assert_true(once("verdict") < once("4 nodes are not serving normally:\n"));
    once("node-101  no answer");
    once("node-102  serving, suspect");
    once("node-103  joining");
    once("LOST");
    for (unsigned i = 1; i < MANY; i++)
        nodes[i].status = NULL;
    show();
    once("127 nodes are not serving normally; the first 8:\n");
    once("node-2: no answer at 10.0.0.2:7700: connection refused\n");
}

static void missing_nodes_count_towards_the_size(void **state)
{
    (void)state;
    static Troupe__Rpc__OwnerNode rows[MANY], *row_at[MANY];
    Troupe__Rpc__Owners store = TROUPE__RPC__OWNERS__INIT;
    make(4);
    for (store.nodes = row_at; store.n_nodes < 28; store.n_nodes++) {
        Troupe__Rpc__OwnerNode *row = row_at[store.n_nodes] = &rows[store.n_nodes];
        troupe__rpc__owner_node__init(row);
        row->name = arena_printf(&arena, "lost-%zu", store.n_nodes + 1);
        row->state = cli_text("dead");
    }
    view.store = &store;
    show();
    once("it is missing");
    once("similar for 27 other nodes: lost-2, ");
}

static void missing_trails_take_one_line(void **state)
{
    (void)state;
    Troupe__Rpc__NodeCopies usual = TROUPE__RPC__NODE_COPIES__INIT, bare = usual;
    usual.trail_bytes_max = 1;
    for (unsigned i = 0; i < MANY; i++)
        cluster.status[i].copies = i == 6 ? &bare : &usual;
    show();
    once("if the process is killed) on 1 node: node-7\n");
}

static void commits_are_added_up_at_any_size(void **state)
{
    (void)state;
    static const unsigned sizes[] = {3, MANY};
    for (size_t i = 0; i < 2; i++) {
        make(sizes[i]);
        nodes[1].status = NULL;
        cluster.status[0].recent_commits = cluster.status[2].recent_commits = 100;
        cluster.status[0].recent_rows_saved = 100;
        cluster.status[2].recent_rows_saved = 400;
        show();
        once("commits      200 in the last 10 s, 2.5 rows per commit\n");
    }
}

static void all_nodes_can_be_listed(void **state)
{
    (void)state;
    judge(&view, &arena, &verdict);
    CLI_TEXT(text, cluster_layout_all(out, &view, &verdict));
    assert_int_equal(count(" serving "), MANY);
    json_t *json = cluster_json(&view, &verdict);
    assert_int_equal(json_array_size(json_object_get(json, "nodes")), MANY);
    json_decref(json);
}

static void top_shows_the_most_contended_nodes(void **state)
{
    (void)state;
    Troupe__Rpc__Top tops[MANY], *all[MANY];
    Troupe__Rpc__TopTransactions calm = TROUPE__RPC__TOP_TRANSACTIONS__INIT, contended = calm;
    contended.waits_per_s = 5;
    for (unsigned i = 0; i < MANY; i++) {
        troupe__rpc__top__init(all[i] = &tops[i]);
        tops[i].node = cluster.names[i];
        tops[i].transactions = i == MANY - 1 ? &contended : &calm;
    }
    CLI_TEXT(text, transactions_layout_top(out, all, MANY));
    assert_int_equal(count("node-"), 16);
    once("node-128");
    once("and 112 more nodes");
}

int main(void)
{
#define SHOWN(test) cmocka_unit_test_setup_teardown(test, set_up, tear_down)
    const struct CMUnitTest tests[] = {
        SHOWN(small_clusters_are_listed_in_full),
        SHOWN(healthy_nodes_are_summarized),
        SHOWN(a_shared_problem_is_shown_once),
        SHOWN(a_critical_problem_of_the_last_node_comes_first),
        SHOWN(different_problems_stay_apart),
        SHOWN(cut_links_are_one_problem),
        SHOWN(unusual_nodes_get_rows),
        SHOWN(missing_nodes_count_towards_the_size),
        SHOWN(missing_trails_take_one_line),
        SHOWN(commits_are_added_up_at_any_size),
        SHOWN(all_nodes_can_be_listed),
        SHOWN(top_shows_the_most_contended_nodes),
    };
    return cmocka_run_group_tests_name("cli many nodes", tests, NULL, NULL);
}
