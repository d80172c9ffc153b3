/* See history_layout.h. */
#include "tools/cli/entity/history_layout.h"

#include "common/base/utf8.h"

enum { VALUE_BYTES = 60, TEXT_BYTES = 320, TRACE_DIGITS = 8 };

static const struct table_column columns[] = {
    {"CHANGE", true}, {"TIME (UTC)", false}, {"METHOD", false}, {"VIA", false},
    {"USER", false},  {"TRACE", false},      {"WHAT", false}};

enum { COLUMNS_N = sizeof columns / sizeof columns[0] };

struct lines {
    struct table *table;
    struct arena *arena;
    size_t n;
};

void history_layout_init(struct table *table)
{
    table_init(table, columns, COLUMNS_N);
}

static const char *shorten(const struct lines *l, struct troupe_bytes text, size_t max,
                           const char *if_empty)
{
    if (text.len == 0)
        return if_empty;
    size_t len = utf8_cut(text, max);
    const char *copy = arena_printf(l->arena, "%.*s%s", (int)len, (const char *)text.data,
                                    len < text.len ? "…" : "");
    return copy == NULL ? "…" : copy;
}

/* Returns the table, whose next cell is in the last column. */
static struct table *next_line(struct lines *l)
{
    for (size_t i = 1; l->n > 0 && i < COLUMNS_N; i++)
        table_cell(l->table, "%s", "");
    l->n++;
    return l->table;
}

static void add_changes(struct lines *l, const struct history_record *r)
{
    struct history_change c;
    for (struct json_scan s = history_enter_list(r->changes);
         history_next_change(&s, l->arena, &c);) {
        const char *path = shorten(l, c.path, TEXT_BYTES, "the state");
        if (r->is_gap)
            table_cell(next_line(l), "%s changed (too large to record)", path);
        else
            table_cell(next_line(l), "%s %s → %s", path,
                       shorten(l, c.before, VALUE_BYTES, "(none)"),
                       shorten(l, c.after, VALUE_BYTES, "(none)"));
    }
}

/* Adds a line with the values of each object in the list, in the order of `names`. */
static void add_items(struct lines *l, struct troupe_bytes list, uint64_t omitted)
{
    static const char *const names[] = {"action", "type",   "collection", "key",
                                        "to",     "method", "name"};
    struct troupe_bytes item;
    for (struct json_scan s = history_enter_list(list);
         json_scan_next(&s, ']') && json_scan_value(&s, &item);) {
        struct json_text t = {.arena = l->arena};
        for (size_t i = 0; i < sizeof names / sizeof names[0]; i++) {
            struct troupe_bytes word = history_member(item, names[i], l->arena);
            json_text_put_literal(&t, t.len > 0 && word.len > 0 ? " " : "");
            json_text_put(&t, (const char *)word.data, word.len);
        }
        table_cell(next_line(l), "%s", shorten(l, troupe_bytes(t.data, t.len), TEXT_BYTES, ""));
    }
    if (omitted > 0)
        table_cell(next_line(l), "and %llu more", (unsigned long long)omitted);
}

void history_layout_add(struct table *table, const struct history_record *r, struct arena *arena)
{
    struct lines l = {.table = table, .arena = arena};
    const char *at = shorten(&l, r->at, TEXT_BYTES, ""), *time = strchr(at, 'T');
    table_cell(table, "%llu", (unsigned long long)r->change);
    table_cell(table, "%.10s %.8s", at, time == NULL ? "" : time + 1);
    table_cell(table, "%s", shorten(&l, r->method, TEXT_BYTES, "-"));
    table_cell(table, "%s%s%s", shorten(&l, r->via, TEXT_BYTES, "-"),
               r->sender.len > 0 ? " from " : "", shorten(&l, r->sender, TEXT_BYTES, ""));
    table_cell(table, "%s", shorten(&l, r->user, TEXT_BYTES, "-"));
    table_cell(table, "%.*s", TRACE_DIGITS, shorten(&l, r->trace_id, TEXT_BYTES, "-"));
    if (r->error.len > 0)
        table_cell(next_line(&l), "failed: %s", shorten(&l, r->error, TEXT_BYTES, ""));
    if (r->is_deleted)
        table_cell(next_line(&l), "deleted");
    add_changes(&l, r);
    add_items(&l, r->entries, r->entries_omitted);
    add_items(&l, r->effects, r->effects_omitted);
    if (l.n == 0)
        table_cell(table, "no field changed");
}
