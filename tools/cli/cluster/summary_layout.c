/* See summary_layout.h. The node with the highest value is named, because an overloaded node is
 * what a reader would look for in a full table. */
#include "tools/cli/cluster/summary_layout.h"

#include <stdlib.h>
#include <string.h>

#include "tools/cli/cluster/digest.h"
#include "tools/cli/common/duration.h"
#include "tools/cli/common/output.h"
#include "tools/cli/common/table.h"
#include "tools/cli/common/terminal.h"

enum { VALUES_SHOWN = 4, VALUE_BYTES = 128 };

/* ---- figures ---- */

enum figure { UP, PARTITIONS, ENTITIES, DIRTY, CALLS, LAG, LEASE, MEMORY, FIGURES };

static const struct table_column columns[1 + FIGURES] = {
    {"", false},       {"UP", true},  {"PARTITIONS", true}, {"ENTITIES", true}, {"DIRTY", true},
    {"CALLS/S", true}, {"LAG", true}, {"LEASE", true},      {"MEMORY", true},
};

enum statistic { LOWEST, MEDIAN, HIGHEST, TOTAL, STATISTICS };

struct range {
    uint64_t of[STATISTICS];
    const char *highest_node;
};

static uint64_t figure_of(const Troupe__Rpc__NodeStatus *s, enum figure figure)
{
    const uint64_t all[FIGURES] = {
        [UP] = s->uptime_ms,
        [PARTITIONS] = s->partitions_owned,
        [ENTITIES] = s->entities_resident,
        [DIRTY] = s->entities_dirty,
        [CALLS] = s->calls_per_s,
        [LAG] = s->persist_lag_ms,
        [LEASE] = s->lease_age_ms,
        [MEMORY] = s->memory_bytes,
    };
    return all[figure];
}

static int ascending(const void *a, const void *b)
{
    uint64_t x = *(const uint64_t *)a, y = *(const uint64_t *)b;
    return (x > y) - (x < y);
}

/* Returns the range of a figure. `values` is scratch space with room for all nodes. */
static struct range range_of(const struct cluster_view *v, enum figure figure, uint64_t *values)
{
    struct range range = {.highest_node = "-"};
    size_t n = 0;
    for (size_t i = 0; i < v->nodes_n; i++) {
        if (v->nodes[i].status == NULL)
            continue;
        uint64_t value = values[n++] = figure_of(v->nodes[i].status, figure);
        range.of[TOTAL] += value;
        if (value > range.of[HIGHEST]) {
            range.of[HIGHEST] = value;
            range.highest_node = v->nodes[i].name;
        }
    }
    if (n > 0) {
        qsort(values, n, sizeof *values, ascending);
        range.of[LOWEST] = values[0];
        range.of[MEDIAN] = values[n / 2];
    }
    return range;
}

static void figure_cell(struct table *table, enum figure figure, enum statistic statistic,
                        uint64_t value)
{
    char time[DURATION_TEXT_BYTES], bytes[OUTPUT_NUMBER_BYTES];
    if (figure == UP || figure == LAG || figure == LEASE)
        table_cell(table, "%s", statistic == TOTAL ? "-" : duration_short(value, time));
    else if (figure == MEMORY)
        table_cell(table, "%s", output_bytes(value, bytes));
    else
        table_number(table, value);
}

static void add_statistic(struct table *table, const char *title, enum statistic statistic,
                          const struct range ranges[FIGURES])
{
    table_cell(table, "%s", title);
    for (enum figure f = 0; f < FIGURES; f++)
        figure_cell(table, f, statistic, ranges[f].of[statistic]);
}

static void print_figures(FILE *out, const struct cluster_view *v)
{
    struct range ranges[FIGURES];
    struct table table;
    uint64_t *values = calloc(v->nodes_n + 1, sizeof *values);
    if (values == NULL) {
        fputs("out of memory\n", out);
        return;
    }
    for (enum figure f = 0; f < FIGURES; f++)
        ranges[f] = range_of(v, f, values);
    free(values);
    table_init(&table, columns, 1 + FIGURES);
    add_statistic(&table, "total", TOTAL, ranges);
    add_statistic(&table, "lowest", LOWEST, ranges);
    add_statistic(&table, "median", MEDIAN, ranges);
    add_statistic(&table, "highest", HIGHEST, ranges);
    table_cell(&table, "highest on");
    for (enum figure f = 0; f < FIGURES; f++)
        table_cell(&table, "%s", ranges[f].highest_node);
    table_print(&table, out);
    table_close(&table);
    putc('\n', out);
}

/* ---- what the nodes run and keep ---- */

/* Returns a property of a node, or "" if it is not worth a line. */
typedef const char *(*property_of)(const Troupe__Rpc__NodeStatus *status);

static const char *revision_of(const Troupe__Rpc__NodeStatus *s)
{
    return s->revision;
}

static const char *code_of(const Troupe__Rpc__NodeStatus *s)
{
    return s->code;
}

static const char *trail_of(const Troupe__Rpc__NodeStatus *s)
{
    bool lacks = s->copies != NULL && s->copies->trail_bytes_max == 0;
    return lacks ? "none (unsaved changes are lost if the process is killed)" : "";
}

static const char *value_at(const struct cluster_view *v, size_t i, property_of property)
{
    return v->nodes[i].status == NULL ? "" : property(v->nodes[i].status);
}

static bool is_first_with_value(const struct cluster_view *v, size_t at, property_of property)
{
    const char *value = value_at(v, at, property);
    for (size_t i = 0; i < at; i++)
        if (strcmp(value_at(v, i, property), value) == 0)
            return false;
    return value[0] != '\0';
}

/* Prints "1f0c2d9ab on 2 nodes: n3, n4". Only a short list of nodes is printed. */
static void print_value(FILE *out, const struct cluster_view *v, size_t first, property_of property)
{
    char value[VALUE_BYTES];
    const char *names[DIGEST_NAMES_MAX];
    size_t n = 0;
    for (size_t i = first; i < v->nodes_n; i++)
        if (strcmp(value_at(v, i, property), value_at(v, first, property)) == 0 &&
            n++ < DIGEST_NAMES_MAX)
            names[n - 1] = v->nodes[i].name;
    snprintf(value, sizeof value, "%s", value_at(v, first, property));
    terminal_clean(value);
    fprintf(out, "%s on %zu node%s", value, n, output_s(n));
    if (n <= DIGEST_NAMES_MAX) {
        fputs(": ", out);
        digest_print_names(out, names, n);
    }
    putc('\n', out);
}

static void print_property(FILE *out, const struct cluster_view *v, const char *heading,
                           property_of property)
{
    size_t n = 0;
    for (size_t i = 0; i < v->nodes_n; i++) {
        if (!is_first_with_value(v, i, property) || n++ >= VALUES_SHOWN)
            continue;
        fprintf(out, "%-13s", n == 1 ? heading : "");
        print_value(out, v, i, property);
    }
    if (n > VALUES_SHOWN)
        fprintf(out, "%-13sand %zu more\n", "", n - VALUES_SHOWN);
}

void summary_layout(FILE *out, const struct cluster_view *v)
{
    print_figures(out, v);
    print_property(out, v, "revision", revision_of);
    print_property(out, v, "code", code_of);
    print_property(out, v, "trail", trail_of);
}
