/* The verdict on a cluster, and how it is shown, of made-up clusters. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <stdlib.h>
#include <string.h>

#include "cli_fixture.h"
#include "tools/cli/cluster/cluster_layout.h"
#include "tools/cli/cluster/judge.h"
#include "tools/cli/cluster/nagios.h"

/* The words of the exit codes. */
#define HEALTHY   EXIT_OK
#define DEGRADED  EXIT_ANSWERED
#define DISAGREED EXIT_DISAGREED

static struct cli_cluster cluster;
static struct cluster_node nodes[CLI_NODES_MAX];
static struct cluster_view view;
static struct verdict verdict;
static struct arena arena;

static void make(unsigned n)
{
    cli_cluster_make(&cluster, n);
    for (unsigned i = 0; i < n; i++)
        nodes[i] = (struct cluster_node){.name = cluster.names[i],
                                         .address = cluster.addresses[i],
                                         .state = "active",
                                         .self = i == 0,
                                         .status = &cluster.status[i],
                                         .why = ""};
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
    make(3);
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    arena_close(&arena);
    return 0;
}

static bool is_among(const char *const *lines, size_t n, const char *part)
{
    for (size_t i = 0; i < n; i++)
        if (strstr(lines[i], part) != NULL)
            return true;
    return false;
}

static void show_and_fail(const char *part)
{
    char *text = NULL;
    CLI_TEXT(text, cluster_layout(out, &view, &verdict));
    fail_msg("no \"%s\" in:\n%s", part, text);
}

/* Makes node i report one health condition about itself. */
static void report(unsigned i, const char *level, const char *text)
{
    static Troupe__Rpc__Trouble conditions[CLI_NODES_MAX], *lists[CLI_NODES_MAX];
    troupe__rpc__trouble__init(&conditions[i]);
    conditions[i].level = cli_text(level);
    conditions[i].text = cli_text(text);
    lists[i] = &conditions[i];
    cluster.status[i].troubles = &lists[i];
    cluster.status[i].n_troubles = 1;
}

/* The one reason, or NULL for none. */
static void expect(enum exit_code code, const char *reason)
{
    judge(&view, &arena, &verdict);
    if (reason != NULL && !is_among(verdict.reasons, verdict.reasons_n, reason))
        show_and_fail(reason);
    if (verdict.reasons_n != (reason != NULL) || verdict.code != code)
        show_and_fail("just one reason, or another verdict");
}

static void clusters_that_are_well_are_healthy(void **state)
{
    (void)state;
    static const unsigned sizes[] = {1, 3, 12};
    for (size_t i = 0; i < 3; i++) {
        make(sizes[i]);
        expect(HEALTHY, NULL);
        assert_int_equal(verdict.notes_n, 0);
    }
}

static void a_limited_status_names_the_missing_role(void **state)
{
    (void)state;
    make(1);
    cluster.status[0].version = cluster.status[0].store = cli_text("");
    cluster.status[0].store_ok = false;
    expect(DEGRADED, "checking its health needs the role observe");
}

static void a_node_that_is_away_degrades(void **state)
{
    (void)state;
    nodes[1].status = NULL;
    nodes[1].why = "connection refused";
    expect(DEGRADED, "node-2: no answer at 10.0.0.2:7700: connection refused");
    nodes[1].suspect = true;
    expect(DEGRADED, "node-2: no answer at 10.0.0.2:7700, and the others suspect it: connection");
    nodes[1].why = "no node answers at 10.0.0.2:7700";
    expect(DEGRADED, "node-2: the others suspect it, and no node answers at 10.0.0.2:7700");
}

static void a_suspect_that_answers_degrades(void **state)
{
    (void)state;
    nodes[2].suspect = true;
    expect(DEGRADED, "node-3: node-1 suspects it");
}

static void a_node_that_does_not_serve_degrades(void **state)
{
    (void)state;
    report(1, "critical", "it cannot use its store: disk full\033[2J");
    expect(DEGRADED, "node-2: it cannot use its store: disk full?[2J");
    cluster.status[1].n_troubles = 0;
    nodes[1].state = "draining";
    expect(DEGRADED, "node-2: it is draining");

    char *text = NULL;
    cluster.status[1].lacks = cli_text("it has kind a at the newer state version 1");
    cluster.status[1].partitions_owned = 0;
    judge(&view, &arena, &verdict);
    CLI_TEXT(text, cluster_layout(out, &view, &verdict));
    assert_non_null(strstr(text, " standby "));
    free(text);
}

static void a_node_without_a_lease_does_not_drain(void **state)
{
    (void)state;
    nodes[1].state = "suspended";
    cluster.status[1].state = cli_text("suspended");
    report(1, "critical", "not serving; it is suspended");
    expect(DEGRADED, "node-2: not serving; it is suspended");
    cluster.status[1].n_troubles = 0;
    cluster.status[1].state = cli_text("serving");
    expect(DEGRADED, "node-2: it is recovering its partitions after losing its lease");
    cluster.status[1].state = cli_text("starting");
    judge(&view, &arena, &verdict);
    assert_true(is_among(verdict.reasons, verdict.reasons_n, "node-2: it has no lease"));
}

static void partitions_that_are_not_in_place_degrade(void **state)
{
    (void)state;
    cluster.owner[3] = 2;
    cluster.owner[4] = 3;
    expect(DEGRADED, "partitions that are moving: 2 (not yet on");
    make(3);
    cluster.owner[3] = 0;
    expect(DEGRADED, "partitions without an owner: 1 (calls");
    make(3);
    cluster.status[2].owners_hash = 99;
    expect(DEGRADED, "some are not up to date yet");
}

/* Each node knows what it owns; the map can be wrong. */
static void partitions_that_nobody_serves_degrade(void **state)
{
    (void)state;
    assert_true(judge_agreement(&view));
    cluster.status[1].partitions_owned = 10;
    assert_false(judge_agreement(&view)); /* they may be on their way: look again */
    expect(DEGRADED, "the nodes own 42 of 48 partitions in total");
    assert_true(verdict.is_critical);
    Troupe__Rpc__NodeCopies copies = TROUPE__RPC__NODE_COPIES__INIT;
    copies.partitions_awaited = 6;
    cluster.status[1].copies = &copies;
    assert_true(judge_agreement(&view));
    cluster.status[1].partitions_owned = 17;
    expect(DEGRADED, "the nodes own 49 of 48 partitions in total");
    nodes[1].status = NULL; /* then nobody knows */
    nodes[1].why = "not in time";
    expect(DEGRADED, "node-2: no answer");
    assert_false(verdict.is_critical);
}

static void parked_messages_are_noted_once(void **state)
{
    (void)state;
    Troupe__Rpc__Trouble condition = TROUPE__RPC__TROUBLE__INIT, *conditions[] = {&condition};
    condition.cause = cli_text("messages_parked");
    condition.level = cli_text("note");
    condition.text = cli_text("2 are parked");
    cluster.status[1].troubles = cluster.status[2].troubles = conditions;
    cluster.status[1].n_troubles = cluster.status[2].n_troubles = 1;
    expect(HEALTHY, NULL);
    assert_int_equal(verdict.notes_n, 1);
    assert_string_equal(verdict.notes[0], "2 are parked");
    condition.cause = cli_text("connections_low"); /* the same holds for the nodes' database */
    expect(HEALTHY, NULL);
    assert_int_equal(verdict.notes_n, 1);
}

/* For an unknown cause, the level decides. */
static void the_words_of_a_node_are_passed_on(void **state)
{
    (void)state;
    Troupe__Rpc__Trouble condition = TROUPE__RPC__TROUBLE__INIT, *conditions[] = {&condition};
    condition.text = cli_text("the roof leaks");
    condition.title = cli_text("It rains");
    condition.advice = cli_text("Fetch a bucket.");
    condition.avoid = cli_text("Do not climb up.");
    cluster.status[1].store_ok = false;
    cluster.status[1].troubles = conditions;
    cluster.status[1].n_troubles = 1;
    condition.level = cli_text("note");
    expect(HEALTHY, NULL);
    assert_string_equal(verdict.notes[0], "node-2: the roof leaks");
    condition.level = cli_text("of a later version");
    expect(DEGRADED, "node-2: the roof leaks");
    assert_false(verdict.is_critical);
    condition.level = cli_text("critical");
    condition.of_cluster = true;
    expect(HEALTHY, NULL);
    condition.of_cluster = false;
    cluster.status[2].troubles = conditions;
    cluster.status[2].n_troubles = 1;
    judge(&view, &arena, &verdict);
    assert_int_equal(verdict.reasons_n, 2);
    assert_string_equal(verdict.critical, "node-2: the roof leaks");
    assert_int_equal(verdict.notes_n, 1);
    assert_string_equal(verdict.notes[0], "It rains. Fetch a bucket. Do not climb up.");
}

static void fewer_nodes_than_expected_degrade(void **state)
{
    (void)state;
    view.expected = 3;
    expect(HEALTHY, NULL);
    view.expected = 4;
    expect(DEGRADED, "expected 4 nodes, found 3 live");
}

static void nodes_of_another_place_degrade(void **state)
{
    (void)state;
    cluster.status[1].cluster_uid = cli_text("another");
    expect(DEGRADED, "node-2: it belongs to another cluster, troupe (another)");
    make(3);
    cluster.status[1].name = cli_text("node-9");
    expect(DEGRADED, "node-2: its address 10.0.0.2:7700 is used by node-9");
}

static void nodes_that_do_not_agree_are_worst(void **state)
{
    (void)state;
    make(4);
    assert_true(judge_agreement(&view));
    cluster.status[2].ring_hash = 99;
    assert_false(judge_agreement(&view));
    expect(DISAGREED, "do not agree on the ring: node-1, node-2, node-4 / node-3");
    assert_true(verdict.members_agree && !verdict.ring_agrees);
    make(4);
    cluster.status[0].members_hash = 99;
    expect(DISAGREED, "on who is a member: node-1 / node-2, node-3, node-4; compare");
    report(1, "degraded", "it is slow"); /* something else as well: the exit code stays */
    judge(&view, &arena, &verdict);
    assert_int_equal(verdict.code, DISAGREED);
    assert_int_equal(verdict.reasons_n, 2);
}

/* Who has just come, is about to go or cannot be asked may see things otherwise. */
static void only_settled_nodes_have_a_say(void **state)
{
    (void)state;
    cluster.status[2].members_hash = 99;
    nodes[2].state = "joining";
    expect(DEGRADED, "node-3: it is joining");
    nodes[2].state = "active";
    cluster.status[2].state = cli_text("starting");
    report(2, "critical", "not serving; it is starting");
    expect(DEGRADED, "node-3: not serving; it is starting");
}

static void who_is_waited_for_is_named(void **state)
{
    Troupe__Rpc__Waiting waiting = TROUPE__RPC__WAITING__INIT, *at = &waiting;
    (void)state;
    waiting.node = cli_text("node-9");
    waiting.address = cli_text("10.0.0.9:7700");
    waiting.partitions = 1365;
    waiting.left_ms = 125000;
    cluster.status[0].waits = &at;
    cluster.status[0].n_waits = 1;
    expect(
        DEGRADED,
        "1,365 partitions wait for node-9, which is unresponsive but may still serve them without "
        "the store, for at most 2 min 5 s: restart it or, if it is permanently gone, run `troupe "
        "evict node-9`");
}

/* By the store's word: whoever died is missed until it is back, or given up. */
static void the_missing_degrade(void **state)
{
    static const struct {
        const char *state;
        int code;
        const char *reason;
    } rows[] = {
        {"dead", DEGRADED, "node-3: it is missing for 3 min 12 s: restart it or, if it is"},
        {"left", HEALTHY, NULL},
        {"active", HEALTHY, NULL},
    };
    Troupe__Rpc__Owners store = TROUPE__RPC__OWNERS__INIT;
    Troupe__Rpc__OwnerNode row = TROUPE__RPC__OWNER_NODE__INIT, *row_at = &row;
    (void)state;
    row.name = cli_text("node-3");
    store.nodes = &row_at;
    store.n_nodes = 1;
    view.store = &store;
    cluster.member[2].state = cli_text("dead");
    for (unsigned pid = 0; pid < CLI_PARTITIONS; pid++)
        if (cluster.owner[pid] == 3)
            cluster.owner[pid] = cluster.proposed[pid] = 1;
    cli_cluster_count(&cluster);
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        row.state = cli_text(rows[i].state);
        view.nodes_n = 2;
        expect(rows[i].code, rows[i].reason);
        assert_int_equal(verdict.notes_n, rows[i].state[0] == 'a'); /* the store has not heard */
    }
    row.state = cli_text("dead"); /* it is back just now */
    view.nodes_n = 3;
    cluster.member[2].state = cli_text("active");
    expect(HEALTHY, NULL);
    row.death = cli_text("exit(3) in start of venue/42");
    row.death_age_ms = 5000;
    expect(HEALTHY, NULL);
    assert_true(is_among(verdict.notes, verdict.notes_n,
                         "node-3: its process died 5.0 s ago: exit(3) in start of venue/42"));
    row.death_age_ms = 5000000; /* of no interest any more */
    expect(HEALTHY, NULL);
    assert_int_equal(verdict.notes_n, 0);
    row.name = cli_text("auto-6b35a1f2c4e1-3f2a9c"); /* a container that was replaced */
    expect(HEALTHY, NULL);
    row.name = cli_text("auto-parts-1");
    expect(DEGRADED, "auto-parts-1: it is missing");
    row.name = cli_text("node-9"); /* nobody but the store has known it */
    expect(DEGRADED, "node-9: it is missing; it died: exit(3) in start of venue/42: restart it");
    row.death = cli_text("");
    expect(DEGRADED, "node-9: it is missing: restart it or, if it is permanently gone, run `troupe "
                     "evict node-9`");
    Troupe__Rpc__NodeCopies copies = TROUPE__RPC__NODE_COPIES__INIT;
    copies.partitions_awaited = 6;
    cluster.status[1].copies = &copies;
    expect(DEGRADED, "Do not kill its guardian");
}

static void the_dead_are_noted_only(void **state)
{
    (void)state;
    cluster.member[2].state = cli_text("dead");
    expect(DEGRADED, "partitions without an owner: 16 (calls"); /* it owns what nobody serves */
    for (unsigned pid = 0; pid < CLI_PARTITIONS; pid++)
        if (cluster.owner[pid] == 3)
            cluster.owner[pid] = cluster.proposed[pid] = 1;
    cli_cluster_count(&cluster);
    view.nodes_n = 2;
    expect(HEALTHY, NULL);
    assert_true(is_among(verdict.notes, verdict.notes_n, "node-3: dead for 3 min 12 s"));
    cluster.member[2].state = cli_text("left");
    expect(HEALTHY, NULL);
    assert_true(is_among(verdict.notes, verdict.notes_n, "node-3: it was stopped 3 min 12 s ago"));
}

/* More disagreement than anybody wants to read is cut short, not cut off. */
static void many_groups_are_cut_short(void **state)
{
    (void)state;
    make(12);
    for (unsigned i = 0; i < 12; i++)
        cluster.status[i].ring_hash = i < 8 ? 1 : i;
    expect(DISAGREED, "node-1, node-2, node-3, node-4, node-5, node-6 and 2 more / node-9 / "
                      "node-10 / node-11 / and others");
}

/* ---- showing ---- */

static void a_cluster_is_a_table(void **state)
{
    (void)state;
    char *text = NULL;
    nodes[1].status = NULL;
    nodes[1].suspect = true;
    nodes[1].why = "connection refused";
    cluster.status[2].store_ok = false;
    report(2, "critical", "it cannot use its store: no answer");
    cluster.status[2].revision = cli_text("");
    judge(&view, &arena, &verdict);
    CLI_TEXT(text, cluster_layout(out, &view, &verdict));
    assert_string_equal(
        text,
        "cluster troupe (6f0c1d2e-0000-4000-8000-000000000001), as node-1 sees it\n"
        "3 live nodes, 2 of them answered; 48 partitions, 0 unowned, 0 moving\n\n"
        "   NODE    STATE                 UP  PARTITIONS  ENTITIES  DIRTY  CALLS/S   LAG  STORE  "
        "LEASE    MEMORY  REVISION\n"
        "*  node-1  serving             3h0m          16    45,120     12   45,120  1.2s  ok     "
        "420ms  48.1 MiB  1f0c2d9ab\n"
        "   node-2  no answer, suspect     -           -         -      -        -     -  -        "
        "  "
        "-         -  -\n"
        "   node-3  serving             3h0m          16    45,120     12   45,120  1.2s  LOST   "
        "420ms  48.1 MiB  -\n\n"
        "verdict      DEGRADED\n"
        "             node-2: no answer at 10.0.0.2:7700, and the others suspect it: connection "
        "refused\n"
        "             node-3: it cannot use its store: no answer\n");
    free(text);
}

static void a_lone_node_is_shown_in_full(void **state)
{
    (void)state;
    char *text = NULL;
    make(1);
    judge(&view, &arena, &verdict);
    CLI_TEXT(text, cluster_layout(out, &view, &verdict));
    assert_non_null(
        strstr(text, "node         node-1: serving, up 3 h 0 min, version 0.2.0 (1f0c2d9ab)\n"));
    assert_non_null(strstr(text, "partitions   48 of 48 owned\n"));
    assert_non_null(strstr(text, "verdict      HEALTHY\n"));
    free(text);
}

static void assert_plugin(int code, const char *line)
{
    char *text = NULL;
    int rc;
    judge(&view, &arena, &verdict);
    CLI_TEXT(text, rc = nagios_show(out, &view, &verdict));
    assert_int_equal(rc, code);
    if (strncmp(text, line, strlen(line)) != 0)
        fail_msg("%s", text);
    assert_ptr_equal(strchr(text, '\n'), text + strlen(text) - 1);
    assert_ptr_equal(strchr(text, '|'), strrchr(text, '|'));
    free(text);
}

static void plugins_get_one_line(void **state)
{
    (void)state;
    assert_plugin(NAGIOS_OK, "TROUPE OK - 3 nodes, 48 partitions | nodes=3 answered=3 unowned=0 "
                             "moving=0 entities=135360 dirty=36 ");
    nodes[1].status = NULL;
    nodes[1].why = "a|b\nc";
    assert_plugin(NAGIOS_WARNING, "TROUPE WARNING - node-2: no answer at 10.0.0.2:7700: a/b");
    report(2, "critical", "it cannot use its store: no answer"); /* the graver one is shown */
    assert_plugin(NAGIOS_CRITICAL, "TROUPE CRITICAL - node-3: it cannot use its store: no answer "
                                   "(and 1 more: troupe status) | ");
    char *text = NULL;
    int rc;
    CLI_TEXT(text, rc = nagios_show_error(out, false, "nobody there"));
    assert_int_equal(rc, NAGIOS_CRITICAL);
    assert_string_equal(text, "TROUPE CRITICAL - nobody there\n");
    free(text);
}

static void a_verdict_has_a_json_form(void **state)
{
    (void)state;
    nodes[2].status = NULL;
    nodes[2].why = "not in time";
    judge(&view, &arena, &verdict);
    json_t *json = cluster_json(&view, &verdict);
    assert_string_equal(json_string_value(json_object_get(json, "verdict")), "DEGRADED");
    assert_int_equal(json_integer_value(json_object_get(json, "exit_code")), 1);
    assert_int_equal(json_array_size(json_object_get(json, "reasons")), 1);
    assert_int_equal(json_array_size(json_object_get(json, "notes")), 0);
    assert_true(json_is_true(json_object_get(json, "members_agree")));
    json_t *list = json_object_get(json, "nodes");
    assert_int_equal(json_array_size(list), 3);
    json_t *second = json_array_get(list, 1), *third = json_array_get(list, 2);
    assert_true(json_is_null(json_object_get(second, "error")));
    json_t *status = json_object_get(second, "status");
    assert_string_equal(json_string_value(json_object_get(status, "entities_dirty")), "12");
    assert_true(json_is_null(json_object_get(third, "status")));
    assert_string_equal(json_string_value(json_object_get(third, "error")), "not in time");
    json_decref(json);
    nodes[2].why = "half a character: \xc3"; /* no reason to leave the node out */
    judge(&view, &arena, &verdict);
    json = cluster_json(&view, &verdict);
    third = json_array_get(json_object_get(json, "nodes"), 2);
    assert_string_equal(json_string_value(json_object_get(third, "name")), "node-3");
    json_decref(json);
}

int main(void)
{
#define JUDGED(test) cmocka_unit_test_setup_teardown(test, set_up, tear_down)
    const struct CMUnitTest tests[] = {
        JUDGED(clusters_that_are_well_are_healthy),
        JUDGED(a_limited_status_names_the_missing_role),
        JUDGED(a_node_that_is_away_degrades),
        JUDGED(a_suspect_that_answers_degrades),
        JUDGED(a_node_that_does_not_serve_degrades),
        JUDGED(a_node_without_a_lease_does_not_drain),
        JUDGED(partitions_that_are_not_in_place_degrade),
        JUDGED(partitions_that_nobody_serves_degrade),
        JUDGED(the_words_of_a_node_are_passed_on),
        JUDGED(parked_messages_are_noted_once),
        JUDGED(fewer_nodes_than_expected_degrade),
        JUDGED(plugins_get_one_line),
        JUDGED(nodes_of_another_place_degrade),
        JUDGED(nodes_that_do_not_agree_are_worst),
        JUDGED(only_settled_nodes_have_a_say),
        JUDGED(who_is_waited_for_is_named),
        JUDGED(the_missing_degrade),
        JUDGED(the_dead_are_noted_only),
        JUDGED(many_groups_are_cut_short),
        JUDGED(a_cluster_is_a_table),
        JUDGED(a_lone_node_is_shown_in_full),
        JUDGED(a_verdict_has_a_json_form),
    };
    return cmocka_run_group_tests_name("cli judge", tests, NULL, NULL);
}
