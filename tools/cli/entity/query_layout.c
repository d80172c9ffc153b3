/* See query_layout.h. The JSON is scanned, not parsed, so that numbers keep all their digits. */
#include "tools/cli/entity/query_layout.h"

#include "proto/json/scan.h"
#include "tools/cli/common/table.h"

enum { COLUMNS_MAX = 32 };

struct layout {
    struct arena arena;
    struct table_column columns[COLUMNS_MAX]; /* the id, and then the fields */
    size_t n;
    bool is_cut;
};

/* Returns the member's JSON, or an empty text. */
static struct troupe_bytes member(struct troupe_bytes object, const char *wanted)
{
    struct json_scan s = json_scan(object);
    struct troupe_bytes name, value;
    bool is_object = json_scan_enter(&s, '{');
    while (is_object && json_scan_next(&s, '}') && json_scan_name(&s, &name) &&
           json_scan_value(&s, &value)) {
        if (troupe_bytes_equal(name, troupe_bytes_of(wanted)))
            return value;
    }
    return troupe_bytes("", 0);
}

static void add_columns(struct layout *l, struct troupe_bytes object)
{
    struct json_scan s = json_scan(object);
    struct troupe_bytes name, value;
    bool is_object = json_scan_enter(&s, '{');
    while (is_object && json_scan_next(&s, '}') && json_scan_name(&s, &name) &&
           json_scan_value(&s, &value)) {
        size_t i = 1;
        while (i < l->n && !troupe_bytes_equal(name, troupe_bytes_of(l->columns[i].title)))
            i++;
        if (i < l->n)
            continue;
        const char *title =
            i == COLUMNS_MAX ? NULL : (const char *)arena_copy(&l->arena, name).data;
        l->is_cut |= title == NULL;
        if (title != NULL)
            l->columns[l->n++].title = title;
    }
}

static void add_cell(struct layout *l, struct table *table, struct troupe_bytes json)
{
    struct troupe_bytes text, date = member(json, "$date");
    struct json_scan s = json_scan(date.len > 0 ? date : json);
    if (!json_scan_string(&s, &l->arena, &text))
        text = json;
    table_cell(table, "%.*s", (int)text.len, (const char *)text.data);
}

/* Returns the number of rows. */
static size_t print_rows(struct layout *l, struct troupe_bytes rows, FILE *out)
{
    struct json_scan first = json_scan(rows);
    struct troupe_bytes row;
    struct table table;
    size_t n = 0;
    if (!json_scan_enter(&first, '['))
        return 0;
    for (struct json_scan s = first; json_scan_next(&s, ']') && json_scan_value(&s, &row); n++)
        add_columns(l, member(row, "value"));
    table_init(&table, l->columns, l->n);
    for (struct json_scan s = first; json_scan_next(&s, ']') && json_scan_value(&s, &row);) {
        add_cell(l, &table, member(row, "id"));
        for (size_t i = 1; i < l->n; i++)
            add_cell(l, &table, member(member(row, "value"), l->columns[i].title));
    }
    if (n > 0)
        table_print(&table, out);
    table_close(&table);
    return n;
}

void query_layout(struct troupe_bytes page, FILE *out, FILE *notes)
{
    struct layout l = {.columns = {{.title = "ID"}}, .n = 1};
    struct troupe_bytes next = member(page, "next");
    arena_init(&l.arena, 0, 0);
    if (print_rows(&l, member(page, "rows"), out) == 0)
        fputs("no rows\n", notes);
    fflush(out);
    if (l.is_cut)
        fputs("Some fields are not shown: use --json\n", notes);
    if (member(page, "partial").len > 0)
        fputs("The index is incomplete, so rows may be missing: see `troupe indexes`\n", notes);
    else if (member(page, "stale").len > 0)
        fputs("Some rows may be from another version of the index: see `troupe indexes`\n", notes);
    if (next.len > 2 && next.data[0] == '"')
        fprintf(notes, "There are more rows: continue with --after=%.*s\n", (int)next.len - 2,
                (const char *)next.data + 1);
    arena_close(&l.arena);
}
