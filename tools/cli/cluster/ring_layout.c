/* See ring_layout.h. After riak-admin's ring-status: the ring is right when nothing is pending. */
#include "tools/cli/cluster/ring_layout.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "tools/cli/cluster/members_layout.h"
#include "tools/cli/cluster/view.h"
#include "tools/cli/common/output.h"
#include "tools/cli/common/table.h"

struct node_counts {
    uint32_t node; /* its number in the ring */
    const char *name;
    uint32_t owned, proposed, give, get;
};

static bool is_gone(const Troupe__Rpc__Members *members, const char *name)
{
    const Troupe__Rpc__Member *m = view_find(members, name);
    return m != NULL && view_is_gone(m);
}

struct ring_counts ring_count(const Troupe__Rpc__Ring *r, const Troupe__Rpc__Members *members)
{
    struct ring_counts counts = {0};
    for (size_t partition_id = 0; partition_id < r->n_owner; partition_id++) {
        counts.unowned += r->owner[partition_id] == 0;
        counts.moving +=
            r->owner[partition_id] != 0 && r->owner[partition_id] != r->proposed[partition_id];
    }
    for (size_t i = 0; i < r->n_nodes; i++) {
        bool gone = is_gone(members, r->nodes[i]);
        for (size_t partition_id = 0; gone && partition_id < r->n_owner; partition_id++) {
            counts.unowned += r->owner[partition_id] == i + 1;
            counts.moving -= r->owner[partition_id] == i + 1 &&
                             r->owner[partition_id] != r->proposed[partition_id];
        }
    }
    return counts;
}

static const char *name_of(const Troupe__Rpc__Ring *r, uint32_t node)
{
    return node == 0 ? "-" : r->nodes[node - 1];
}

/* A name that the node remembers from former days, and no more. */
static bool is_shown(const struct node_counts *c, const Troupe__Rpc__Members *members)
{
    if (c->owned + c->proposed != 0)
        return true;
    const Troupe__Rpc__Member *m = view_find(members, c->name);
    return members == NULL || (m != NULL && !view_is_gone(m));
}

static int by_name(const void *a, const void *b)
{
    const struct node_counts *left = a, *right = b;
    return strverscmp(left->name, right->name);
}

static void tally(const Troupe__Rpc__Ring *r, struct node_counts *all)
{
    for (uint32_t i = 0; i <= r->n_nodes; i++)
        all[i] = (struct node_counts){.node = i, .name = name_of(r, i)};
    for (size_t partition_id = 0; partition_id < r->n_owner; partition_id++) {
        bool moves = r->owner[partition_id] != r->proposed[partition_id];
        all[r->owner[partition_id]].owned++;
        all[r->proposed[partition_id]].proposed++;
        all[r->owner[partition_id]].give += moves;
        all[r->proposed[partition_id]].get += moves;
    }
}

/* Returns the nodes to be shown, sorted; the caller frees them. NULL: out of memory. */
static struct node_counts *count_nodes(const Troupe__Rpc__Ring *r,
                                       const Troupe__Rpc__Members *members, size_t *n)
{
    struct node_counts *all = calloc(r->n_nodes + 1, sizeof *all);
    *n = 0;
    if (all == NULL)
        return NULL;
    tally(r, all);
    for (uint32_t i = 1; i <= r->n_nodes; i++)
        if (is_shown(&all[i], members))
            all[(*n)++] = all[i]; /* [0], nobody, is not needed any more */
    qsort(all, *n, sizeof *all, by_name);
    return all;
}

/* ---- for people ---- */

static void print_summary(FILE *out, const Troupe__Rpc__Members *members,
                          const Troupe__Rpc__Ring *r)
{
    char partitions[OUTPUT_NUMBER_BYTES], number[OUTPUT_NUMBER_BYTES];
    struct ring_counts counts = ring_count(r, members);
    fprintf(out, "%s partitions", output_number(r->n_owner, partitions));
    if (counts.unowned == 0 && counts.moving == 0)
        fprintf(out, ": all on their target nodes");
    if (counts.moving != 0)
        fprintf(out, ", %s to move to their target nodes", output_number(counts.moving, number));
    if (counts.unowned != 0)
        fprintf(out, ", %s WITHOUT AN OWNER", output_number(counts.unowned, number));
    fputs("\n\n", out);
}

static void print_nodes(FILE *out, const Troupe__Rpc__NodeStatus *asked,
                        const Troupe__Rpc__Members *members, const Troupe__Rpc__Ring *r)
{
    static const struct table_column columns[] = {
        {"", false},     {"NODE", false}, {"PRESENCE", false}, {"STATE", false},
        {"OWNED", true}, {"RING", true},  {"TO GIVE", true},   {"TO GET", true},
    };
    size_t n;
    struct table table;
    struct node_counts *nodes = count_nodes(r, members, &n);
    table_init(&table, columns, sizeof columns / sizeof columns[0]);
    table.out_of_memory = nodes == NULL;
    for (size_t i = 0; nodes != NULL && i < n; i++) {
        const Troupe__Rpc__Member *m = view_find(members, nodes[i].name);
        table_cell(&table, "%s", strcmp(nodes[i].name, asked->name) == 0 ? "*" : "");
        table_cell(&table, "%s", nodes[i].name);
        table_cell(&table, "%s", m == NULL ? "-" : members_presence(m));
        table_cell(&table, "%s", m == NULL ? "-" : m->state);
        table_number(&table, nodes[i].owned);
        table_number(&table, nodes[i].proposed);
        table_number(&table, nodes[i].give);
        table_number(&table, nodes[i].get);
    }
    table_print(&table, out);
    table_close(&table);
    free(nodes);
}

static void print_partitions(FILE *out, const Troupe__Rpc__Members *members,
                             const Troupe__Rpc__Ring *r)
{
    static const struct table_column columns[] = {
        {"PARTITION", true}, {"OWNER", false}, {"EPOCH", true}, {"RING", false}, {"", false},
    };
    struct table table;
    table_init(&table, columns, sizeof columns / sizeof columns[0]);
    for (size_t partition_id = 0; partition_id < r->n_owner; partition_id++) {
        table_cell(&table, "%zu", partition_id);
        table_cell(&table, "%s", name_of(r, r->owner[partition_id]));
        table_cell(&table, "%" PRIu64, r->epoch[partition_id]);
        table_cell(&table, "%s", name_of(r, r->proposed[partition_id]));
        table_cell(&table, "%s",
                   r->owner[partition_id] == 0                            ? "unowned"
                   : is_gone(members, name_of(r, r->owner[partition_id])) ? "its owner is gone"
                   : r->owner[partition_id] != r->proposed[partition_id]  ? "moving"
                                                                          : "");
    }
    putc('\n', out);
    table_print(&table, out);
    table_close(&table);
}

void ring_layout(FILE *out, const Troupe__Rpc__NodeStatus *asked,
                 const Troupe__Rpc__Members *members, const Troupe__Rpc__Ring *r, bool partitions)
{
    members_headline(out, asked);
    print_summary(out, members, r);
    print_nodes(out, asked, members, r);
    if (partitions)
        print_partitions(out, members, r);
}

/* ---- for programs ---- */

static json_t *name_json(const Troupe__Rpc__Ring *r, uint32_t node)
{
    return node == 0 ? json_null() : json_string(r->nodes[node - 1]);
}

/* 64-bit integers are strings, as everywhere in our JSON. */
static json_t *u64_json(uint64_t number)
{
    return json_sprintf("%" PRIu64, number);
}

static json_t *nodes_json(const Troupe__Rpc__Ring *r, const Troupe__Rpc__Members *members)
{
    size_t n;
    json_t *list = json_array();
    struct node_counts *nodes = count_nodes(r, members, &n);
    for (size_t i = 0; nodes != NULL && i < n; i++)
        json_array_append_new(list, json_pack("{s:s, s:i, s:i, s:i, s:i}", "name", nodes[i].name,
                                              "owned", (int)nodes[i].owned, "proposed",
                                              (int)nodes[i].proposed, "to_give", (int)nodes[i].give,
                                              "to_get", (int)nodes[i].get));
    free(nodes);
    return list;
}

static json_t *partitions_json(const Troupe__Rpc__Ring *r)
{
    json_t *list = json_array();
    for (size_t partition_id = 0; partition_id < r->n_owner; partition_id++)
        json_array_append_new(list,
                              json_pack("{s:i, s:o, s:o, s:o}", "partition", (int)partition_id,
                                        "owner", name_json(r, r->owner[partition_id]), "epoch",
                                        u64_json(r->epoch[partition_id]), "proposed",
                                        name_json(r, r->proposed[partition_id])));
    return list;
}

json_t *ring_json(const Troupe__Rpc__NodeStatus *asked, const Troupe__Rpc__Members *members,
                  const Troupe__Rpc__Ring *r, bool partitions)
{
    struct ring_counts counts = ring_count(r, members);
    json_t *all = json_pack(
        "{s:s, s:s, s:s, s:i, s:i, s:i, s:b, s:o, s:o, s:o}", "cluster", asked->cluster,
        "cluster_uid", asked->cluster_uid, "answered_by", asked->name, "partitions",
        (int)r->n_owner, "unowned", (int)counts.unowned, "moving", (int)counts.moving, "settled",
        counts.unowned == 0 && counts.moving == 0, "ring_hash", u64_json(r->ring_hash),
        "owners_hash", u64_json(r->owners_hash), "nodes", nodes_json(r, members));
    if (all != NULL && partitions)
        json_object_set_new(all, "map", partitions_json(r));
    return all;
}
