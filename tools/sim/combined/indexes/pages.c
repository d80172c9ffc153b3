/* Writes queries, and compares pages with the snapshots. */
#include "tools/sim/combined/indexes/model.h"

/* ---- requests ---- */

/* Appends an option to a topic, or to a JSON object. */
static char *add(struct arena *arena, const char *text, const char *name, const char *value)
{
    return arena_printf(arena, text[0] == '{' ? "%s,\"%s\":%s" : "%s&%s=%s", text, name, value);
}

static char *add_options(struct arena *arena, char *text, const struct model_query *q)
{
    if (q->from > 0)
        text = add(arena, text, "from", arena_printf(arena, "%u", q->from));
    if (q->to < RANKS)
        text = add(arena, text, "to", arena_printf(arena, "%u", q->to));
    if (q->reverse)
        text = add(arena, text, "reverse", "true");
    return q->partial ? add(arena, text, "partial", "true") : text;
}

char *pages__topic(const struct model_query *q, struct arena *arena)
{
    char *topic =
        arena_printf(arena, "$query/member/%s?limit=%u", editions__index_name(q->index), q->limit);
    if (q->index == BY_MEMBER)
        topic = add(arena, topic, "eq", editions__group(q->index, q->group));
    return add_options(arena, topic, q);
}

struct rpc_call pages__call(const struct model_query *q, struct arena *arena)
{
    const char *id = editions__index_name(q->index);
    char *json = add_options(arena, arena_printf(arena, "{\"limit\":%u", q->limit), q);
    if (q->index == BY_MEMBER)
        id = arena_printf(arena, "%s/%s", id, editions__group(q->index, q->group));
    if (q->after.member != NULL)
        json = add(arena, json, "after", q->cursor);
    return (struct rpc_call){.kind = troupe_bytes_of(member_kind.name),
                             .id = troupe_bytes_of(id),
                             .method = troupe_bytes_of("$query"),
                             .payload = troupe_bytes_of(arena_printf(arena, "%s}", json))};
}

/* ---- the reference ---- */

int pages__compare_rows(const void *left, const void *right)
{
    const struct model_row *a = left, *b = right;
    if (a->group != b->group)
        return a->group < b->group ? -1 : 1;
    if (a->rows.rank != b->rows.rank)
        return a->rows.rank < b->rows.rank ? -1 : 1;
    return strcmp(a->member->id, b->member->id);
}

static bool is_selected(const struct model_query *q, const struct model_row *row)
{
    if (row->group != q->group || row->rows.rank < q->from || row->rows.rank >= q->to)
        return false;
    return q->after.member == NULL || (q->reverse ? pages__compare_rows(row, &q->after)
                                                  : pages__compare_rows(&q->after, row)) < 0;
}

static bool skip(const char **page, const char *expected)
{
    bool matches = strncmp(*page, expected, strlen(expected)) == 0;
    *page += matches ? strlen(expected) : 0;
    return matches;
}

/* A node also says `stale` if its own code has another revision. */
static bool gives_page(const struct snapshot *s, const struct model_query *q, const char *page,
                       struct model_row *last)
{
    if ((s->incomplete && !q->partial) ||
        s->incomplete != (strstr(page, "\"partial\":true") != NULL) ||
        (s->stale && strstr(page, "\"stale\":true") == NULL) || !skip(&page, "{\"rows\":["))
        return false;
    for (size_t i = 0, n = 0; i < s->n; i++) {
        const struct model_row *row = &s->rows[q->reverse ? s->n - 1 - i : i];
        if (!is_selected(q, row))
            continue;
        if (n == q->limit)
            return skip(&page, "],\"next\":\"");
        if (!skip(&page, n++ == 0 ? "{\"id\":\"" : ",{\"id\":\"") ||
            !skip(&page, row->member->id) || !skip(&page, "\",\"value\":") ||
            !skip(&page, row->rows.value) || !skip(&page, "}"))
            return false;
        *last = *row;
    }
    return skip(&page, "],\"next\":null");
}

const struct snapshot *pages__find(struct world *w, const struct model_query *query,
                                   const char *page, uint64_t since_ns, struct model_row *last)
{
    const struct snapshot *found = NULL;
    for (const struct snapshot *s = w->combined->indexes->current[query->index];
         s != NULL && s->until_ns >= since_ns; s = s->earlier) {
        struct model_row row = {0};
        if (!gives_page(s, query, page, &row))
            continue;
        found = s;
        if (last != NULL)
            *last = row;
    }
    return found;
}
