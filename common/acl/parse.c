/* The language of the ACL file: a statement a line, of words between blanks. What is wrong is said
 * with line and column. */
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/acl/acl_impl.h"
#include "common/base/name.h"
#include "common/base/query_name.h"
#include "common/base/text.h"
#include "common/base/utf8.h"
#include "troupe/error.h"

enum { WORDS_MAX = 64 };

struct parser {
    struct acl *acl;
    uint32_t line; /* 0: what is ready-made */
    const char *begin;
    char *words[WORDS_MAX];
    char behind[WORDS_MAX]; /* the byte in whose place each word's zero is */
    size_t words_n;
    bool has_statement; /* an earlier line of the file has one */
    char *errmsg;
};

/* at: the word that is wrong; NULL: what is missing at the end. */
static int fail(struct parser *p, const char *at, const char *format, ...)
    __attribute__((format(printf, 3, 4)));

static int fail(struct parser *p, const char *at, const char *format, ...)
{
    const char *last = p->words[p->words_n - 1];
    size_t column = (size_t)((at != NULL ? at : last + strlen(last)) - p->begin) + 1;
    int len =
        snprintf(p->errmsg, ACL_ERRMSG_BYTES, "line %u, column %zu: ", (unsigned)p->line, column);
    va_list args;
    va_start(args, format);
    vsnprintf(p->errmsg + len, ACL_ERRMSG_BYTES - (size_t)len, format, args);
    va_end(args);
    return TROUPE_EINVAL;
}

static int no_memory(struct parser *p)
{
    snprintf(p->errmsg, ACL_ERRMSG_BYTES, "out of memory");
    return TROUPE_ENOMEM;
}

/* ---- words ---- */

static bool has_only(const char *word, const char *signs)
{
    return word[strspn(word, signs)] == '\0';
}

#define SMALL "abcdefghijklmnopqrstuvwxyz0123456789_*"

static int take_role(struct parser *p, const char *word, uint64_t *roles)
{
    struct acl *acl = p->acl;
    if (strcmp(word, "*") == 0) {
        *roles = UINT64_MAX;
        return 0;
    }
    if (strpbrk(word, ":@") != NULL)
        return fail(p, word, "'%.60s' is a caller, but a role is expected; use: bind ROLE %.60s",
                    word, word);
    if (strlen(word) >= ACL_ROLE_BYTES ||
        !has_only(word, "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789_-."))
        return fail(p, word, "a role name must be at most 63 letters, digits, '_', '-' and '.'");
    size_t i = 0;
    while (i < acl->roles_n && strcmp(acl->roles[i], word) != 0)
        i++;
    if (i == ACL_ROLES_MAX)
        return fail(p, word, "too many roles: the limit is %d, including five built-in roles",
                    ACL_ROLES_MAX);
    if (i == acl->roles_n)
        acl->roles[acl->roles_n++] = word;
    *roles = UINT64_C(1) << i;
    return 0;
}

/* Returns whether the pattern can be that of a kind's or a method's name. */
static bool can_be_name(const char *word)
{
    const char *why;
    if (strchr(word, '*') == NULL)
        return name_check_kind(troupe_bytes_of(word), &why) == 0;
    return has_only(word + (word[0] == '$'), SMALL) && strchr("0123456789_", word[0]) == NULL;
}

static int check_kind(struct parser *p, const char *word)
{
    if (strchr(word, '/') != NULL)
        return fail(p, word, "separate the kind and the id with a space: venue 42");
    if (!can_be_name(word))
        return fail(p, word, "'%.60s' is not a valid kind", word);
    return 0;
}

static int check_id(struct parser *p, const char *word)
{
    const char *sub = strstr(word, ACL_SUB), *dollar = strstr(word, "${");
    if (strlen(word) >= ACL_WORD_BYTES)
        return fail(p, word, "an id must be at most 255 bytes");
    if (dollar != sub || (sub != NULL && strstr(sub + 1, "${") != NULL))
        return fail(p, word, "an id may contain ${sub} once, and no other ${...}");
    const char *quoted = text_quoted_end((char *)(uintptr_t)word);
    if (quoted != NULL && quoted[text_quote(quoted)] == '\0')
        return fail(p, word, "an id must not be in quotation marks");
    return 0;
}

/* Says what is probably missing: who thinks of an entity forgets the method. */
static int check_method(struct parser *p, const char *word)
{
    if (strcmp(word, "@read") == 0 || strcmp(word, ACL_POLICY) == 0 || can_be_name(word))
        return 0;
    if (p->words_n == 5)
        return fail(p, word, "'%.60s' is not a valid method; use @read for all read-only methods",
                    word);
    return fail(p, word,
                "'%.40s' is not a valid method. If it is an id, the method is missing: %s %.40s "
                "%.40s %.40s *",
                word, p->words[0], p->words[1], p->words[2], word);
}

/* Returns whether the word is a name as login services make them, or has a prefix behind which any
 * name may stand. Other signs are a mistake in a plain name, as in "alice,bob". */
static bool is_vouched_for(const char *word)
{
    const char *colon = strchr(word, ':');
    if (strncmp(word, ACL_CLAIM, strlen(ACL_CLAIM)) == 0)
        return colon[1] != '\0' && strstr(word, "${") == NULL;
    if (strncmp(word, ACL_JWT, strlen(ACL_JWT)) == 0)
        return acl_user_is_valid(troupe_bytes_of(colon + 1)) && strstr(word, "${") == NULL;
    return has_only(word, SMALL "ABCDEFGHIJKLMNOPQRSTUVWXYZ.-|@+=") &&
           acl_user_is_valid(troupe_bytes_of(word));
}

/* A caller's name, in which stars may stand for any text. */
static int check_caller(struct parser *p, const char *word)
{
    char name[ACL_WORD_BYTES + sizeof ACL_JWT];
    size_t len = strlen(word);
    size_t prefix_len = strncmp(word, ACL_JWT, strlen(ACL_JWT)) == 0 ? strlen(ACL_JWT) : 0;
    if (len < ACL_WORD_BYTES + prefix_len) {
        for (size_t i = 0; i <= len; i++)
            name[i] = word[i] == '*' ? 'x' : word[i];
        if (acl_caller_is_valid(troupe_bytes(name, len)) || is_vouched_for(name))
            return 0;
    }
    return fail(p, word,
                "'%.60s' is not a valid caller: expected a user name, uid:1000, node:n1, %s or %s; "
                "for JWTs also jwt:NAME or role:NAME",
                word, ACL_SECRET, ACL_ANYBODY);
}

/* ---- statements ---- */

static bool is_ascii(char c)
{
    return (unsigned char)c < 0x80;
}

/* An id may have blanks of Unicode within it, as in "東京　駅", if plain ones stand around it. */
static void join_id(struct parser *p)
{
    size_t method = p->words_n - 1;
    if (!is_ascii(p->behind[2]) || !is_ascii(p->behind[method - 1]))
        return;
    for (size_t i = 3; i < method - 1; i++)
        p->words[i][strlen(p->words[i])] = p->behind[i];
    if (strpbrk(p->words[3], " \t\v\f") != NULL)
        return;
    p->words[4] = p->words[method];
    p->words_n = 5;
}

static int check_policy_rule(struct parser *p, const struct acl_rule *rule)
{
    if (rule->denies)
        return fail(p, rule->method, "@policy works only with allow; deny a method, or *");
    if (rule->kind[0] == '$')
        return fail(p, rule->kind, "'%.60s' cannot have a policy; name the entity's kind",
                    rule->kind);
    return 0;
}

/* A group can contain slashes, so a pattern before the first one could match a part of it. */
static int check_query_rule(struct parser *p, const struct acl_rule *rule)
{
    size_t len = strspn(rule->id, "abcdefghijklmnopqrstuvwxyz0123456789_");
    if (len > 0 && (rule->id[len] == '\0' || rule->id[len] == '/'))
        return 0;
    return fail(p, rule->id,
                "the id of $query must begin with the full name of an index, as in by_city/* or "
                "mine/${sub}");
}

static int take_rule(struct parser *p)
{
    static const char form[] = "ROLE KIND [ID] METHOD";
    struct acl *acl = p->acl;
    struct acl_rule rule = {.line = p->line, .denies = strcmp(p->words[0], "deny") == 0};
    if (p->words_n < 4)
        return fail(p, NULL, "a word is missing: %s %s", p->words[0], form);
    if (p->words_n > 5)
        join_id(p);
    if (p->words_n > 5)
        return fail(p, p->words[5], "too many words: %s %s. Use * to match a space in an id",
                    p->words[0], form);
    rule.role = p->words[1];
    rule.kind = p->words[2];
    rule.id = p->words_n == 5 ? p->words[3] : "*";
    rule.method = p->words[p->words_n - 1];
    rule.names_ids = strcmp(rule.id, "*") != 0;
    rule.reads = strcmp(rule.method, "@read") == 0;
    rule.by_policy = strcmp(rule.method, ACL_POLICY) == 0;
    rule.is_implied = p->line == 0 && strcmp(rule.method, QUERY_METHOD) == 0;
    int rc = take_role(p, rule.role, &rule.roles);
    if (rc == 0)
        rc = check_kind(p, rule.kind);
    if (rc == 0 && p->words_n == 5)
        rc = check_id(p, rule.id);
    if (rc == 0)
        rc = check_method(p, rule.method);
    if (rc == 0 && rule.by_policy)
        rc = check_policy_rule(p, &rule);
    if (rc == 0 && rule.names_ids && !rule.denies && strcmp(rule.method, QUERY_METHOD) == 0)
        rc = check_query_rule(p, &rule);
    if (rc != 0)
        return rc;
    struct acl_rule *rules = acl__grow(acl->rules, acl->rules_n, sizeof *rules);
    if (rules == NULL)
        return no_memory(p);
    acl->rules = rules;
    rules[acl->rules_n] = rule;
    return acl__group_rule(acl, &rules[acl->rules_n++]) ? 0 : no_memory(p);
}

static int take_bind(struct parser *p)
{
    uint64_t role = 0;
    if (p->words_n < 3)
        return fail(p, NULL, "a word is missing: bind ROLE CALLER...");
    if (strcmp(p->words[1], "*") == 0)
        return fail(p, p->words[1], "bind each role on a separate line");
    int rc = take_role(p, p->words[1], &role);
    for (size_t i = 2; rc == 0 && i < p->words_n; i++) {
        rc = check_caller(p, p->words[i]);
        if (rc == 0 && !acl__add_bind(p->acl, &(struct acl_bind){role, p->line, p->words[i]}))
            rc = no_memory(p);
    }
    return rc;
}

static int digit(char c)
{
    return c >= '0' && c <= '9' ? c - '0' : c >= 'a' && c <= 'f' ? c - 'a' + 10 : -1;
}

static bool read_hash(const char *word, uint8_t hash[ACL_TOKEN_HASH_BYTES])
{
    for (size_t i = 0; i < ACL_TOKEN_HASH_BYTES; i++) {
        int high = digit(word[2 * i]), low = high < 0 ? -1 : digit(word[2 * i + 1]);
        if (low < 0)
            return false;
        hash[i] = (uint8_t)(high << 4 | low);
    }
    return word[(size_t)2 * ACL_TOKEN_HASH_BYTES] == '\0';
}

static int take_token(struct parser *p)
{
    struct acl_token token = {.line = p->line};
    if (p->words_n != 3)
        return fail(p, p->words_n < 3 ? NULL : p->words[3], "expected: token SHA256 USER");
    if (!read_hash(p->words[1], token.hash))
        return fail(p, p->words[1],
                    "invalid SHA-256 hash: expected 64 characters from 0-9 and a-f");
    token.caller = p->words[2];
    if (strpbrk(token.caller, ":@") != NULL || !acl_caller_is_valid(troupe_bytes_of(token.caller)))
        return fail(p, token.caller,
                    "a token belongs to one user, and '%.60s' is not a valid user name",
                    token.caller);
    return acl__add_token(p->acl, &token) ? 0 : no_memory(p);
}

static int take_version(struct parser *p, bool is_first)
{
    if (!is_first)
        return fail(p, p->words[0], "the version must come before all other statements");
    if (p->words_n != 2)
        return fail(p, p->words_n < 2 ? NULL : p->words[2], "expected: version 2");
    if (strcmp(p->words[1], "1") == 0)
        return fail(p, p->words[1],
                    "version 1 is not supported: remove this line, and allow $get, $plans and "
                    "$transaction by name where clients need them");
    if (strcmp(p->words[1], "2") != 0)
        return fail(p, p->words[1], "unknown version '%.20s': expected 2", p->words[1]);
    return 0;
}

static int take_statement(struct parser *p)
{
    const char *what = p->words[0];
    bool is_first = !p->has_statement;
    p->has_statement = p->line > 0;
    if (strcmp(what, "version") == 0)
        return take_version(p, is_first);
    if (strcmp(what, "allow") == 0 || strcmp(what, "deny") == 0)
        return take_rule(p);
    if (strcmp(what, "bind") == 0)
        return take_bind(p);
    if (strcmp(what, "token") == 0)
        return take_token(p);
    return fail(p, what, "'%.60s' is not one of allow, deny, bind, token, version", what);
}

/* ---- lines ---- */

static int take_line(struct parser *p, char *line)
{
    p->begin = line;
    p->words_n = 0;
    /* A '#' within a word is a part of it: ids can have one. */
    for (char *at = text_skip(line); *at != '\0' && *at != '#'; at = text_skip(at)) {
        if (p->words_n == WORDS_MAX)
            return fail(p, at, "more than %d words: split the line", WORDS_MAX);
        p->words[p->words_n++] = at;
        char *end = text_word_end(at);
        size_t blank = text_blank(end);
        p->behind[p->words_n - 1] = *end;
        *end = '\0';
        if (!utf8_is_valid(troupe_bytes_of(at)))
            return fail(p, at, "this word is " TEXT_NOT_UTF8);
        at = end + blank;
    }
    return p->words_n == 0 ? 0 : take_statement(p);
}

static uint64_t roles_named(const struct acl *acl, const char *caller)
{
    uint64_t roles = 0;
    for (size_t i = 0; i < acl->roles_n; i++)
        if ((acl->bound >> i & 1) == 0 && strcmp(acl->roles[i], caller) == 0)
            roles |= UINT64_C(1) << i;
    return roles;
}

static void find_mistaken(struct acl *acl)
{
    for (size_t i = 0; i < acl->binds_n; i++)
        acl->mistaken |= roles_named(acl, acl->binds[i].caller);
    for (size_t i = 0; i < acl->tokens_n; i++)
        acl->mistaken |= roles_named(acl, acl->tokens[i].caller);
}

/* Refuses a `deny` for somebody's name in the place of a role: he would have what it denies. */
static int check_denials(const struct acl *acl, char errmsg[ACL_ERRMSG_BYTES])
{
    size_t i = 0;
    while (i < acl->rules_n && (!acl->rules[i].denies || acl->rules[i].roles == UINT64_MAX ||
                                (acl->rules[i].roles & acl->mistaken) == 0))
        i++;
    if (i == acl->rules_n)
        return 0;
    const struct acl_rule *r = &acl->rules[i];
    snprintf(errmsg, ACL_ERRMSG_BYTES,
             "line %u: '%s' is a caller, not a role, so this would deny nothing. Add the line: "
             "bind %s %s",
             (unsigned)r->line, r->role, r->role, r->role);
    return TROUPE_EINVAL;
}

int acl__parse(struct acl *acl, size_t own, size_t len, char errmsg[ACL_ERRMSG_BYTES])
{
    struct parser p = {.acl = acl, .errmsg = errmsg};
    char *at = acl->text, *end = at + len;
    if (memchr(at, '\0', len) != NULL) {
        snprintf(errmsg, ACL_ERRMSG_BYTES, "not a text file: it contains a zero byte");
        return TROUPE_EINVAL;
    }
    while (at < end) {
        char *stop = memchr(at, '\n', (size_t)(end - at));
        char *next = stop == NULL ? end : stop + 1;
        if (stop != NULL)
            *stop = '\0';
        p.line += at >= acl->text + own;
        int rc = take_line(&p, at);
        if (rc != 0)
            return rc;
        at = next;
    }
    find_mistaken(acl);
    return check_denials(acl, errmsg);
}
