/* See words.h. */
#include "proto/map/words.h"

#include <ctype.h>
#include <string.h>

#include "proto/map/sqlmap_scan.h"

static const char *text_of(struct arena *arena, const struct sql_scan *s)
{
    char *text = arena_calloc(arena, s->len + 1, 1), *to = text;
    bool has_quotes = s->len >= 2 && (s->type == SQL_NAME || s->type == SQL_STRING);
    for (size_t i = has_quotes; text != NULL && i < s->len - has_quotes; i++) {
        *to++ = s->type == SQL_WORD ? (char)tolower((unsigned char)s->at[i]) : s->at[i];
        i += has_quotes && s->at[i] == s->at[0] && s->at[i + 1] == s->at[0];
    }
    return text;
}

/* Makes a sign a part of the word before it, if they are one operator. */
static bool prolong(struct words *all, const struct sql_scan *s)
{
    static const char *const longer[][3] = {{":", ":", "::"},
                                            {"-", ">", "->"},
                                            {"->", ">", "->>"},
                                            {"#", ">", "#>"},
                                            {"#>", ">", "#>>"}};
    for (size_t i = 0; i < sizeof longer / sizeof *longer; i++) {
        if (words_is(all, all->n - 1, longer[i][0]) && sql_is(s, longer[i][1]) &&
            all->at[all->n - 1].end == s->at) {
            all->at[all->n - 1].text = longer[i][2];
            all->at[all->n - 1].end++;
            return true;
        }
    }
    return false;
}

struct words words_split(struct arena *arena, const char *sql, bool sqlite)
{
    const struct sql_scan first = sql_scan(sql, 1, sqlite ? SQL_SQLITE : SQL_POSTGRES);
    size_t n = 0;
    for (struct sql_scan s = first; sql_next_code(&s);)
        n++;
    struct words all = {arena_calloc(arena, n + 1, sizeof *all.at), 0, sqlite};
    for (struct sql_scan s = first; all.at != NULL && sql_next_code(&s);) {
        if (prolong(&all, &s))
            continue;
        bool is_name = s.type == SQL_WORD || s.type == SQL_NAME;
        all.at[all.n++] = (struct word){
            .sort = is_name                ? WORD_NAME
                    : s.type == SQL_STRING ? WORD_STRING
                                           : WORD_SIGN,
            .quoted = s.type == SQL_NAME || s.type == SQL_STRING,
            .depth = s.depth,
            .text = text_of(arena, &s),
            .at = s.at,
            .end = s.at + s.len,
        };
        if (all.at[all.n - 1].text == NULL)
            return (struct words){.sqlite = sqlite};
    }
    return all;
}

bool words_is(const struct words *all, size_t i, const char *text)
{
    return i < all->n && !all->at[i].quoted && strcmp(all->at[i].text, text) == 0;
}
