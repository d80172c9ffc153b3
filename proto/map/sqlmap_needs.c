/* Which tables a statement reads and writes, by its tokens. A database tells only the first right
 * that is missing, and only to the role that lacks it. */
#include <stdint.h>
#include <string.h>

#include "proto/map/sqlmap.h"

static bool is_name(const struct sql_scan *s)
{
    return s->type == SQL_WORD || s->type == SQL_NAME;
}

static struct sql_scan after(struct sql_scan s)
{
    sql_next_code(&s);
    return s;
}

static struct troupe_bytes between(const char *begin, const char *end)
{
    return troupe_bytes(begin, (size_t)(end - begin));
}

/* Returns whether the statement has "NAME AS (" or "NAME AS MATERIALIZED". */
static bool is_defined(struct sql_scan s, struct troupe_bytes name)
{
    while (sql_next_code(&s)) {
        if (!troupe_bytes_equal(between(s.at, s.at + s.len), name))
            continue;
        struct sql_scan as = after(s), next = after(as);
        if (sql_is(&as, "as") &&
            (sql_is(&next, "(") || sql_is(&next, "materialized") || sql_is(&next, "not")))
            return true;
    }
    return false;
}

/* Returns what an INSERT or MERGE does besides, from its table to its end. */
static unsigned further_rights(struct sql_scan s)
{
    unsigned rights = 0;
    int depth = s.depth;
    for (struct sql_scan before = s; sql_next_code(&s) && s.depth >= depth; before = s) {
        bool acts = sql_is(&before, "do") || sql_is(&before, "then");
        if (s.depth > depth)
            continue;
        rights |= acts && sql_is(&s, "insert") ? SQLMAP_INSERT : 0;
        rights |= acts && sql_is(&s, "update") ? SQLMAP_UPDATE : 0;
        rights |= acts && sql_is(&s, "delete") ? SQLMAP_DELETE : 0;
        rights |= sql_is(&s, "conflict") || sql_is(&s, "returning") ? SQLMAP_SELECT : 0;
    }
    return rights;
}

/* Returns the list of columns that follows an INSERT's table. */
static struct troupe_bytes columns_of(struct sql_scan s)
{
    if (sql_is(&s, "as"))
        s = after(after(s));
    const char *begin = s.at + s.len;
    int depth = s.depth;
    if (!sql_is(&s, "("))
        return between(begin, begin);
    while (sql_next_code(&s) && s.depth > depth)
        continue;
    return between(begin, s.at);
}

/* Returns the rights on the table that follows this token; 0: none follows. */
static unsigned rights_after(const struct sql_scan *before, const struct sql_scan *s, bool in_from)
{
    if (sql_is(s, "into"))
        return (sql_is(before, "merge") ? SQLMAP_SELECT : SQLMAP_INSERT) | further_rights(*s);
    if (sql_is(s, "update"))
        return before->type == SQL_WORD ? 0 : SQLMAP_SELECT | SQLMAP_UPDATE;
    if (sql_is(s, "from") && sql_is(before, "delete"))
        return SQLMAP_SELECT | SQLMAP_DELETE;
    bool reads = sql_is(s, "from") || sql_is(s, "join") || sql_is(s, "using") || sql_is(s, ",");
    return reads && in_from ? SQLMAP_SELECT : 0;
}

/* Each depth of parentheses has a bit in these. */
struct clauses {
    uint64_t in_query, in_from;
};

/* Follows the clauses. Returns whether the token is among the tables of a query: the FROM of
 * extract(), or of IS DISTINCT FROM, is not. */
static bool follow(struct clauses *c, const struct sql_scan *before, const struct sql_scan *s)
{
    static const char *const queries[] = {"select", "update", "delete", "merge"};
    static const char *const ends[] = {"select", "where", "group",    "order",    "window",
                                       "set",    "when",  "conflict", "returning"};
    uint64_t bit = s->depth < 63 ? UINT64_C(1) << s->depth : 0;
    if (sql_is(s, "(")) {
        c->in_query &= ~(bit << 1);
        c->in_from &= ~(bit << 1);
    }
    for (size_t i = 0; i < sizeof queries / sizeof queries[0]; i++)
        c->in_query |= sql_is(s, queries[i]) ? bit : 0;
    for (size_t i = 0; i < sizeof ends / sizeof ends[0]; i++)
        c->in_from &= sql_is(s, ends[i]) ? ~bit : UINT64_MAX;
    if (sql_is(s, "from") && sql_is(before, "distinct"))
        return false;
    if (sql_is(s, "from") || sql_is(s, "using") || sql_is(s, "join"))
        c->in_from |= sql_is(s, "join") ? bit : c->in_query & bit;
    return (c->in_from & bit) != 0;
}

void sqlmap_needs(const struct sqlmap_statement *statement, enum sql_dialect dialect,
                  void (*tell)(void *data, const struct sqlmap_need *need), void *data)
{
    const struct sql_scan start = sql_scan(statement->sql, statement->line, dialect);
    struct clauses clauses = {0};
    for (struct sql_scan s = start, before = s; sql_next_code(&s); before = s) {
        struct sqlmap_need need = {.rights =
                                       rights_after(&before, &s, follow(&clauses, &before, &s))};
        if (need.rights == 0)
            continue;
        struct sql_scan name = after(s);
        if (sql_is(&name, "only") || sql_is(&name, "lateral"))
            name = after(name);
        const char *begin = name.at;
        struct sql_scan next = after(name);
        for (; is_name(&name) && sql_is(&next, "."); next = after(name))
            name = after(next);
        need.table = between(begin, name.at + name.len);
        if ((need.rights & SQLMAP_INSERT) != 0)
            need.columns = columns_of(next);
        bool only_read = need.rights == SQLMAP_SELECT;
        if (is_name(&name) && !(only_read && (sql_is(&next, "(") || is_defined(start, need.table))))
            tell(data, &need);
    }
}
