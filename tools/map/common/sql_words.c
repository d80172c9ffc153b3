/* See sql_words.h. */
#include "tools/map/common/sql_words.h"

#include <string.h>
#include <strings.h>

#include "tools/map/common/db.h"

struct words words_of(struct arena *arena, const char *sql, bool sqlite)
{
    struct words all = words_split(arena, sql, sqlite);
    db__must(all.at);
    return all;
}

static bool is_name(const struct words *all, size_t i, const char *name)
{
    if (i >= all->n || all->at[i].sort != WORD_NAME)
        return false;
    return name == NULL || (all->sqlite ? strcasecmp : strcmp)(all->at[i].text, name) == 0;
}

const struct column *words_column(const struct table *table, const char *name, bool sqlite)
{
    for (size_t i = 0; sqlite && i < table->columns_n; i++)
        if (strcasecmp(table->columns[i].name, name) == 0)
            return &table->columns[i];
    return catalog_column(table, name);
}

static bool stands_for(const struct words *all, const char *alias, const struct table *table)
{
    for (size_t i = 0; i < all->n; i++)
        if (is_name(all, i, table->name) &&
            (is_name(all, i, alias) || is_name(all, i + 1 + words_is(all, i + 1, "as"), alias)))
            return true;
    return false;
}

bool words_use(const struct words *all, const struct table *table, const struct column *column)
{
    for (size_t i = 1; i < all->n; i++) {
        bool is_from = words_is(all, i + 1, "from") &&
                       (is_name(all, i + 2, table->name) || is_name(all, i + 4, table->name));
        bool is_all = words_is(all, i, "*") && (is_from || words_is(all, i - 1, "."));
        if ((!is_all && !is_name(all, i, column->name)) || words_is(all, i - 1, "as"))
            continue;
        if (i < 2 || !words_is(all, i - 1, ".") || stands_for(all, all->at[i - 2].text, table))
            return true;
    }
    return false;
}

/* ---- changes ---- */

/* Returns the word at which the table of a change begins; 0: word i begins no change. */
static size_t target_of(const struct words *all, size_t i)
{
    bool updates =
        words_is(all, i, "update") && !words_is(all, i - 1, "for") && !words_is(all, i - 1, "key");
    if (!updates && !words_is(all, i, "insert") && !words_is(all, i, "delete") &&
        !words_is(all, i, "merge") && !words_is(all, i, "replace"))
        return 0;
    i += words_is(all, i + 1, "or") ? 3 : 1;
    if (!updates && !words_is(all, i, "into") && !words_is(all, i, "from"))
        return 0;
    i += !updates;
    i += words_is(all, i, "only");
    return is_name(all, i, NULL) && !words_is(all, i, "set") ? i : 0;
}

/* Adds the name at word i, or those in the parentheses that begin there. */
static void add_names(const struct words *all, size_t i, const char **list)
{
    while (*list != NULL)
        list++;
    if (is_name(all, i, NULL))
        *list = all->at[i].text;
    for (; (words_is(all, i, "(") || words_is(all, i, ",")) && is_name(all, i + 1, NULL) &&
           !words_is(all, i + 1, "select");
         i += 2)
        *list++ = all->at[i + 1].text;
}

bool words_next_change(struct arena *arena, const struct words *all, size_t *at,
                       struct words_change *change)
{
    size_t verb = *at;
    while (verb < all->n && target_of(all, verb) == 0)
        verb++;
    if (verb >= all->n)
        return false;
    size_t first = target_of(all, verb), i = first;
    while (words_is(all, i + 1, ".") && is_name(all, i + 2, NULL))
        i += 2;
    *change = (struct words_change){
        .table = catalog_printf(arena, "%.*s", (int)(all->at[i].end - all->at[first].at),
                                all->at[first].at),
        .inserts = words_is(all, verb, "insert") || words_is(all, verb, "replace"),
        .inserted = catalog_alloc(arena, all->n, sizeof(char *)),
        .set = catalog_alloc(arena, all->n, sizeof(char *)),
    };
    i += words_is(all, i + 1, "as") ? 3 : 1;
    if (change->inserts && words_is(all, i, "("))
        add_names(all, i, change->inserted);
    int depth = all->at[verb].depth;
    for (bool sets = false; i < all->n && all->at[i].depth >= depth && !words_is(all, i, ";");
         i++) {
        if (all->at[i].depth > depth)
            continue;
        if (words_is(all, i, "set") || (sets && words_is(all, i, ",")))
            add_names(all, i + 1, change->set);
        bool ends = (words_is(all, i, "from") && !words_is(all, i - 1, "distinct")) ||
                    words_is(all, i, "where") || words_is(all, i, "returning");
        sets = words_is(all, i, "set") || (sets && !ends);
    }
    *at = first;
    return true;
}
