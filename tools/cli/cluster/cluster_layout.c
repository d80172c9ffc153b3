/* See cluster_layout.h. */
#include "tools/cli/cluster/cluster_layout.h"

#include <inttypes.h>
#include <string.h>

#include "common/base/node_name.h"
#include "tools/cli/cluster/members_layout.h"
#include "tools/cli/cluster/status_layout.h"
#include "tools/cli/cluster/summary_layout.h"
#include "tools/cli/cluster/trail_layout.h"
#include "tools/cli/cluster/transactions_layout.h"
#include "tools/cli/cluster/view.h"
#include "tools/cli/common/duration.h"
#include "tools/cli/common/output.h"
#include "tools/cli/common/table.h"

static const struct table_column columns[] = {
    {"MACHINE", false}, {"", false},          {"NODE", false},    {"STATE", false},
    {"UP", true},       {"PARTITIONS", true}, {"ENTITIES", true}, {"DIRTY", true},
    {"CALLS/S", true},  {"LAG", true},        {"STORE", false},   {"LEASE", true},
    {"MEMORY", true},   {"REVISION", false},  {"CODE", false},
};

enum { COLUMNS_N = sizeof columns / sizeof columns[0], COLUMNS_OF_NAME = 4, UNUSUAL_SHOWN = 8 };

static void duration_cell(struct table *table, uint64_t ms)
{
    char text[DURATION_TEXT_BYTES];
    table_cell(table, "%s", duration_short(ms, text));
}

/* Returns the member's state where it says more than the node's own. Gossip calls every node
 * outside the ring draining, even when it has nothing left to give away. */
static const char *state_of(const struct cluster_node *n)
{
    const Troupe__Rpc__NodeStatus *s = n->status;
    if (s == NULL)
        return "no answer";
    if (strcmp(s->state, "serving") != 0)
        return status_state(s);
    if (strcmp(n->state, "draining") == 0 && s->lacks[0] != '\0' && s->partitions_owned == 0)
        return "standby";
    return strcmp(n->state, "active") == 0 ? s->state : n->state;
}

static void add_node(struct table *table, const struct cluster_node *n, size_t columns_n)
{
    char bytes[OUTPUT_NUMBER_BYTES];
    const Troupe__Rpc__NodeStatus *s = n->status;
    table_cell(table, "%s", n->self ? "*" : "");
    table_cell(table, "%s", n->name);
    table_cell(table, "%s%s", state_of(n), n->suspect ? ", suspect" : "");
    if (s == NULL) {
        for (size_t i = COLUMNS_OF_NAME; i < columns_n; i++)
            table_cell(table, "-");
        return;
    }
    duration_cell(table, s->uptime_ms);
    table_number(table, s->partitions_owned);
    table_number(table, s->entities_resident);
    table_number(table, s->entities_dirty);
    table_number(table, s->calls_per_s);
    duration_cell(table, s->persist_lag_ms);
    table_cell(table, "%s", s->store_ok ? "ok" : "LOST");
    duration_cell(table, s->lease_age_ms);
    table_cell(table, "%s", output_bytes(s->memory_bytes, bytes));
    table_cell(table, "%s", s->revision[0] == '\0' ? "-" : s->revision);
    if (columns_n == COLUMNS_N)
        table_cell(table, "%s", s->code[0] == '\0' ? "-" : s->code);
}

static void print_head(FILE *out, const struct cluster_view *v)
{
    char partitions[OUTPUT_NUMBER_BYTES], unowned[OUTPUT_NUMBER_BYTES], moving[OUTPUT_NUMBER_BYTES];
    struct ring_counts counts = judge_partitions(v);
    size_t answered = 0;
    for (size_t i = 0; i < v->nodes_n; i++)
        answered += v->nodes[i].status != NULL;
    members_headline(out, v->asked);
    fprintf(out, "%zu live node%s, %zu of them answered; %s partitions, %s unowned, %s moving\n\n",
            v->nodes_n, output_s(v->nodes_n), answered,
            output_number(v->asked->partitions, partitions), output_number(counts.unowned, unowned),
            output_number(counts.moving, moving));
}

/* Returns the node's machine, or "". A node that does not answer is recognized by its name. */
static const char *machine_of(const struct cluster_view *v, const struct cluster_node *n)
{
    if (n->status != NULL)
        return n->status->machine;
    for (size_t i = 0; i < v->nodes_n; i++) {
        const Troupe__Rpc__NodeStatus *s = v->nodes[i].status;
        if (s != NULL && node_name_index(s->machine, troupe_bytes_of(n->name)) >= 0)
            return s->machine;
    }
    return "";
}

/* Nodes are sorted by name, so those of a machine are adjacent. The first one names it. */
static const char *machine_cell(const struct cluster_view *v, size_t i)
{
    const char *machine = machine_of(v, &v->nodes[i]);
    if (machine[0] == '\0')
        return "-";
    return i > 0 && strcmp(machine, machine_of(v, &v->nodes[i - 1])) == 0 ? "" : machine;
}

static void print_nodes(FILE *out, const struct cluster_view *v)
{
    struct table table;
    size_t columns_n = COLUMNS_N - 1; /* CODE is only for clusters with workers */
    for (size_t i = 0; i < v->nodes_n; i++)
        if (v->nodes[i].status != NULL && v->nodes[i].status->code[0] != '\0')
            columns_n = COLUMNS_N;
    size_t first = 1; /* MACHINE is only for machines with several nodes */
    for (size_t i = 0; i < v->nodes_n; i++)
        if (machine_of(v, &v->nodes[i])[0] != '\0')
            first = 0;
    table_init(&table, columns + first, columns_n - first);
    for (size_t i = 0; i < v->nodes_n; i++) {
        if (first == 0)
            table_cell(&table, "%s", machine_cell(v, i));
        add_node(&table, &v->nodes[i], columns_n);
    }
    table_print(&table, out);
    table_close(&table);
    putc('\n', out);
}

static void print_trails(FILE *out, const struct cluster_view *v)
{
    bool printed = false;
    for (size_t i = 0; i < v->nodes_n; i++)
        if (v->nodes[i].status != NULL && trail_layout_short(out, v->nodes[i].status))
            printed = true;
    if (printed)
        putc('\n', out);
}

static void print_commits(FILE *out, const struct cluster_view *v)
{
    uint64_t commits = 0, rows = 0;
    for (const struct cluster_node *n = v->nodes; n < v->nodes + v->nodes_n; n++) {
        commits += n->status == NULL ? 0 : n->status->recent_commits;
        rows += n->status == NULL ? 0 : n->status->recent_rows_saved;
    }
    status_layout_commits(out, commits, rows);
}

static bool print_transactions(FILE *out, const struct cluster_view *v)
{
    Troupe__Rpc__NodeTransactions sum = TROUPE__RPC__NODE_TRANSACTIONS__INIT;
    for (size_t i = 0; i < v->nodes_n; i++)
        transactions_add(&sum, v->nodes[i].status);
    bool printed = transactions_layout(out, &sum);
    if (printed)
        putc('\n', out);
    return printed;
}

static void print_health(FILE *out, const struct verdict *v)
{
    fprintf(out, "%-13s%s\n", "verdict", v->code == EXIT_OK ? "HEALTHY" : "DEGRADED");
}

static void print_verdict(FILE *out, const struct verdict *v)
{
    print_health(out, v);
    for (size_t i = 0; i < v->reasons_n; i++)
        fprintf(out, "%-13s%s\n", "", v->reasons[i]);
    if (v->reasons_left_out != 0)
        fprintf(out, "%-13sand %zu more reasons\n", "", v->reasons_left_out);
    for (size_t i = 0; i < v->notes_n; i++)
        fprintf(out, "%-13s%s\n", i == 0 ? "note" : "", v->notes[i]);
}

void cluster_layout_all(FILE *out, const struct cluster_view *v, const struct verdict *verdict)
{
    if (v->nodes_n == 1) {
        status_layout(out, v->asked);
    } else {
        print_head(out, v);
        print_nodes(out, v);
        print_trails(out, v);
        print_commits(out, v);
        print_transactions(out, v);
    }
    print_verdict(out, verdict);
}

/* ---- large clusters ---- */

static bool is_unusual(const struct cluster_node *n)
{
    return n->status == NULL || n->suspect || !n->status->store_ok ||
           strcmp(state_of(n), "serving") != 0;
}

static void print_unusual_nodes(FILE *out, const struct cluster_view *v)
{
    struct cluster_node nodes[UNUSUAL_SHOWN];
    struct cluster_view some = {.nodes = nodes};
    size_t n = 0;
    for (size_t i = 0; i < v->nodes_n; i++)
        if (is_unusual(&v->nodes[i]) && n++ < UNUSUAL_SHOWN)
            nodes[some.nodes_n++] = v->nodes[i];
    if (n == 0)
        return;
    fprintf(out, "%zu node%s not serving normally", n, n == 1 ? " is" : "s are");
    if (n > UNUSUAL_SHOWN)
        fprintf(out, "; the first %d", UNUSUAL_SHOWN);
    fputs(":\n", out);
    print_nodes(out, &some);
}

void cluster_layout(FILE *out, const struct cluster_view *v, const struct verdict *verdict)
{
    if (v->nodes_n + verdict->missing_n <= CLUSTER_LAYOUT_NODES_MAX) {
        cluster_layout_all(out, v, verdict);
        return;
    }
    print_head(out, v);
    print_health(out, verdict);
    digest_print(out, &verdict->reasons_digest, "");
    digest_print(out, &verdict->notes_digest, "note");
    putc('\n', out);
    print_unusual_nodes(out, v);
    summary_layout(out, v);
    print_commits(out, v);
    if (!print_transactions(out, v))
        putc('\n', out);
    fputs("This is a summary. `troupe status --all` lists every node.\n", out);
}

/* ---- for programs ---- */

static json_t *lines_json(const char *const *lines, size_t n)
{
    json_t *list = json_array();
    for (size_t i = 0; i < n; i++)
        json_array_append_new(list, view_text_json(lines[i]));
    return list;
}

static json_t *node_json(const struct cluster_node *n)
{
    return json_pack("{s:s, s:s, s:s, s:b, s:b, s:b, s:o, s:o}", "name", n->name, "address",
                     n->address, "state", n->state, "suspect", n->suspect, "self", n->self,
                     "answered", n->status != NULL, "error",
                     n->status == NULL ? view_text_json(n->why) : json_null(), "status",
                     n->status == NULL ? json_null() : view_json(&n->status->base));
}

json_t *cluster_json(const struct cluster_view *v, const struct verdict *verdict)
{
    json_t *nodes = json_array();
    struct ring_counts counts = judge_partitions(v);
    for (size_t i = 0; i < v->nodes_n; i++)
        json_array_append_new(nodes, node_json(&v->nodes[i]));
    return json_pack("{s:s, s:i, s:o, s:o, s:s, s:s, s:s, s:i, s:i, s:i, s:b, s:b, s:o}", "verdict",
                     verdict->code == EXIT_OK ? "HEALTHY" : "DEGRADED", "exit_code",
                     (int)verdict->code, "reasons",
                     lines_json(verdict->reasons, verdict->reasons_n), "notes",
                     lines_json(verdict->notes, verdict->notes_n), "cluster", v->asked->cluster,
                     "cluster_uid", v->asked->cluster_uid, "answered_by", v->asked->name,
                     "partitions", (int)v->asked->partitions, "unowned", (int)counts.unowned,
                     "moving", (int)counts.moving, "members_agree", verdict->members_agree,
                     "ring_agrees", verdict->ring_agrees, "nodes", nodes);
}
