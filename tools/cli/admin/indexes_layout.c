/* See indexes_layout.h. */
#include "tools/cli/admin/indexes_layout.h"

#include <string.h>

#include "tools/cli/common/output.h"
#include "tools/cli/common/table.h"

enum { COUNT_MAX = 10000 };

static const char *text_of(const json_t *object, const char *key)
{
    const char *text = json_string_value(json_object_get(object, key));
    return text == NULL ? "" : text;
}

static long long count_of(const json_t *object, const char *key)
{
    return json_integer_value(json_object_get(object, key));
}

static void count_cell(struct table *table, long long n)
{
    char text[OUTPUT_NUMBER_BYTES];
    table_cell(table, "%s%s", output_number((uint64_t)n, text), n >= COUNT_MAX ? "+" : "");
}

static bool is_in_state(const json_t *index, const char *state)
{
    return strcmp(text_of(index, "state"), state) == 0;
}

static bool is_retired(const json_t *index)
{
    return is_in_state(index, "dropping") || is_in_state(index, "unused");
}

/* Returns a label that tells the index from another definition with the same name, or "". */
static const char *label_of(const json_t *all, const json_t *index)
{
    for (size_t i = 0; i < json_array_size(all); i++) {
        const json_t *other = json_array_get(all, i);
        if (strcmp(text_of(other, "kind"), text_of(index, "kind")) == 0 &&
            strcmp(text_of(other, "name"), text_of(index, "name")) == 0 &&
            is_retired(other) != is_retired(index))
            return is_retired(index) ? "the old definition" : "the new definition";
    }
    return "";
}

static void note_cell(struct table *table, const json_t *all, const json_t *index)
{
    const char *label = label_of(all, index), *why = text_of(index, "why");
    if (label[0] == '\0' && is_in_state(index, "unused"))
        why = "remove it with `troupe indexes drop`";
    table_cell(table, "%s%s%s", label, label[0] != '\0' && why[0] != '\0' ? "; " : "", why);
}

static void show_indexes(FILE *out, const json_t *all)
{
    static const struct table_column columns[] = {
        {"KIND", false},   {"INDEX", false}, {"STATE", false}, {"DONE", true},
        {"MISSING", true}, {"STALE", true},  {"NOTE", false}};
    struct table table;
    table_init(&table, columns, sizeof columns / sizeof columns[0]);
    for (size_t i = 0; i < json_array_size(all); i++) {
        const json_t *index = json_array_get(all, i);
        long long partitions = count_of(index, "partitions");
        table_cell(&table, "%s", text_of(index, "kind"));
        table_cell(&table, "%s", text_of(index, "name"));
        table_cell(&table, "%s", text_of(index, "state"));
        table_cell(&table, "%lld%%",
                   partitions == 0 ? 0
                                   : 100 * (partitions - count_of(index, "pending")) / partitions);
        count_cell(&table, count_of(index, "missing"));
        count_cell(&table, count_of(index, "stale"));
        note_cell(&table, all, index);
    }
    if (json_array_size(all) == 0)
        fprintf(out, "no kind has an index\n");
    else
        table_print(&table, out);
    table_close(&table);
}

static void show_failures(FILE *out, const json_t *all)
{
    static const struct table_column columns[] = {
        {"NOT INDEXED", false}, {"NODE", false}, {"WHY", false}};
    struct table table;
    if (json_array_size(all) == 0)
        return;
    table_init(&table, columns, sizeof columns / sizeof columns[0]);
    for (size_t i = 0; i < json_array_size(all); i++) {
        table_cell(&table, "%s", text_of(json_array_get(all, i), "entity"));
        table_cell(&table, "%s", text_of(json_array_get(all, i), "node"));
        table_cell(&table, "%s", text_of(json_array_get(all, i), "why"));
    }
    fprintf(out, "\n");
    table_print(&table, out);
    table_close(&table);
}

void indexes_layout(FILE *out, const json_t *indexes, const json_t *failures)
{
    show_indexes(out, indexes);
    show_failures(out, failures);
}
