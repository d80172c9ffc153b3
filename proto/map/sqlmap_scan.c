/* See sqlmap_scan.h. */
#include "proto/map/sqlmap_scan.h"

#include <string.h>

#include "common/base/text.h"

static bool is_digit(char c)
{
    return c >= '0' && c <= '9';
}

static char lower(char c)
{
    return c >= 'A' && c <= 'Z' ? (char)(c - 'A' + 'a') : c;
}

static bool is_of_word(const char *at)
{
    char c = lower(*at);
    return (c >= 'a' && c <= 'z') || is_digit(c) || c == '_' ||
           ((unsigned char)c >= 0x80 && text_blank(at) == 0);
}

/* Returns the end of what is in quotes from here on; NULL: it has none. */
static const char *quoted_end(const char *at, char closing, bool backslashes)
{
    for (at++; *at != '\0'; at++) {
        if (backslashes && at[0] == '\\' && at[1] != '\0')
            at++;
        else if (*at == closing && (closing == ']' || *++at != closing))
            return closing == ']' ? at + 1 : at;
    }
    return NULL;
}

static const char *comment_end(const char *at, bool nested)
{
    int depth = 1;
    for (at += 2; *at != '\0'; at++) {
        if (nested && at[0] == '/' && at[1] == '*') {
            depth++;
            at++;
        } else if (at[0] == '*' && at[1] == '/') {
            at++;
            if (--depth == 0)
                return at + 1;
        }
    }
    return NULL;
}

/* Returns the length of the $tag$ that begins here; 0: none does. */
static size_t tag_len(const char *at)
{
    size_t len = 1;
    while (is_of_word(at + len))
        len++;
    return at[len] == '$' && !is_digit(at[1]) ? len + 1 : 0;
}

static const char *dollars_end(const char *at)
{
    size_t len = tag_len(at);
    for (const char *p = at + len; *p != '\0'; p++)
        if (strncmp(p, at, len) == 0)
            return p + len;
    return NULL;
}

/* Finds the type of the token that begins here. Returns its end; NULL: it has none. */
static const char *token_end(const char *at, bool postgres, enum sql_token_type *type)
{
    *type = SQL_STRING;
    if (*at == '\'')
        return quoted_end(at, '\'', false);
    if (postgres && lower(at[0]) == 'e' && at[1] == '\'')
        return quoted_end(at + 1, '\'', true);
    if (postgres && *at == '$' && tag_len(at) > 0)
        return dollars_end(at);
    *type = SQL_NAME;
    if (*at == '"' || (!postgres && (*at == '`' || *at == '[')))
        return quoted_end(at, *at == '[' ? ']' : *at, false);
    *type = SQL_REMARK;
    if (at[0] == '-' && at[1] == '-')
        return at + strcspn(at, "\n");
    *type = SQL_COMMENT;
    if (at[0] == '/' && at[1] == '*')
        return comment_end(at, postgres);
    *type = *at == '$' || (!postgres && *at == '?') ? SQL_PARAMETER
            : is_of_word(at)                        ? SQL_WORD
                                                    : SQL_SIGN;
    for (at++; *type != SQL_SIGN && (is_of_word(at) || *at == '$');)
        at++;
    return at;
}

struct sql_scan sql_scan(const char *text, unsigned line, enum sql_dialect dialect)
{
    return (struct sql_scan){.dialect = dialect, .type = SQL_END, .at = text, .line = line};
}

bool sql_next(struct sql_scan *s)
{
    s->depth += sql_is(s, "(");
    const char *at = s->at + s->len;
    while (*at == '\n' || *at == '\r' || *at == '\f' || text_blank(at) > 0)
        at += text_blank(at) > 0 ? text_blank(at) : 1;
    for (; s->at < at; s->at++)
        s->line += *s->at == '\n';
    s->len = 0;
    s->type = SQL_END;
    if (*at == '\0')
        return false;
    const char *end = token_end(at, s->dialect == SQL_POSTGRES, &s->type);
    if (end == NULL)
        s->type = SQL_UNENDED;
    s->len = end == NULL ? strlen(at) : (size_t)(end - at);
    s->depth -= sql_is(s, ")");
    return true;
}

bool sql_next_code(struct sql_scan *s)
{
    while (sql_next(s))
        if (s->type != SQL_REMARK && s->type != SQL_COMMENT)
            return true;
    return false;
}

bool sql_is(const struct sql_scan *s, const char *word)
{
    if ((s->type != SQL_WORD && s->type != SQL_SIGN) || strlen(word) != s->len)
        return false;
    for (size_t i = 0; i < s->len; i++)
        if (lower(s->at[i]) != lower(word[i]))
            return false;
    return true;
}
