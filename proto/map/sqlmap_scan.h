/* SQL as tokens, as far as it takes to tell what is a string, a comment or a name: only then is a
 * semicolon the end of a statement. Pure. */
#ifndef TROUPE_PROTO_MAP_SQLMAP_SCAN_H
#define TROUPE_PROTO_MAP_SQLMAP_SCAN_H

#include <stdbool.h>
#include <stddef.h>

enum sql_dialect { SQL_POSTGRES, SQL_SQLITE };

enum sql_token_type {
    SQL_END,
    SQL_WORD,      /* a keyword, a name or a number */
    SQL_NAME,      /* a name in quotes */
    SQL_STRING,    /* also between dollar quotes */
    SQL_PARAMETER, /* $1 */
    SQL_REMARK,    /* from two dashes to the end of the line */
    SQL_COMMENT,   /* between slashes and stars */
    SQL_SIGN,      /* one byte */
    SQL_UNENDED,   /* a string, name or comment that goes on to the end of the text */
};

struct sql_scan {
    enum sql_dialect dialect;
    /* Of the token that was read last. */
    enum sql_token_type type;
    const char *at;
    size_t len;
    unsigned line;
    int depth; /* of parentheses around it; a parenthesis itself is outside */
};

/* Returns a scan that stands before the first token of the text, which begins in that line. */
struct sql_scan sql_scan(const char *text, unsigned line, enum sql_dialect dialect);
/* Reads the next token. False: there is none. */
bool sql_next(struct sql_scan *s);
/* Reads the next token that is no comment. */
bool sql_next_code(struct sql_scan *s);
/* Returns whether the token is this word, in any letter case, or this sign. */
bool sql_is(const struct sql_scan *s, const char *word);

#endif
