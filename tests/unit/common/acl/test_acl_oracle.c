/* Random files against an oracle that goes through all lines with fnmatch, and long files, in which
 * a decision has to look at as few patterns as in short ones. */
#include <fnmatch.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/acl/acl_impl.h"
#include "tools/sim/random.h"

/* last: cmocka wants the ones above */
#include <cmocka.h>

enum { LINES_MAX = 120, WORD_BYTES = 40, ROLES = 4, LINE_BYTES = 128 };

#define PICK(dice, words) (words)[dice_below(dice, sizeof(words) / sizeof *(words))]

static const char *const ROLE_NAMES[ROLES + 1] = {"r0", "r1", "r2", "r3", "*"};
static const struct acl_method METHODS[] = {
    {"venue", "book", false}, {"venue", "seats", true}, {"user", "book", false}};

struct line {
    enum { ALLOW, DENY, BIND } type;
    size_t role;
    const char *kind, *method;
    char pattern[WORD_BYTES]; /* for ids, or for callers */
};

struct file {
    struct line lines[LINES_MAX];
    size_t n;
    char text[LINES_MAX * LINE_BYTES];
};

/* ---- the oracle ---- */

static bool fits(const char *pattern, const char *caller, const char *text)
{
    char whole[2 * WORD_BYTES];
    const char *sub = strstr(pattern, "${sub}");
    if (sub == NULL)
        return fnmatch(pattern, text, 0) == 0;
    snprintf(whole, sizeof whole, "%.*s%s%s", (int)(sub - pattern), pattern, caller, sub + 6);
    return caller[0] != '@' && fnmatch(whole, text, 0) == 0;
}

static bool has_role(const struct file *f, const char *caller, size_t role)
{
    for (const struct line *l = f->lines; l < f->lines + f->n; l++) {
        bool same_class = (strpbrk(l->pattern, ":@") == NULL) == (strpbrk(caller, ":@") == NULL);
        if (l->type == BIND && (role == ROLES || l->role == role) &&
            (strcmp(l->pattern, ACL_ANYBODY) == 0 || (same_class && fits(l->pattern, "", caller))))
            return true;
    }
    return false;
}

static bool allows(const struct file *f, const char *caller, const char *const call[3], bool reads)
{
    bool allowed = false, has[ROLES + 1];
    for (size_t role = 0; role <= ROLES; role++)
        has[role] = has_role(f, caller, role);
    for (const struct line *l = f->lines; l < f->lines + f->n; l++) {
        if (l->type == BIND || !has[l->role] || !fits(l->kind, "", call[0]) ||
            !fits(l->pattern, caller, call[1]) ||
            !(strcmp(l->method, "@read") == 0 ? reads : fits(l->method, "", call[2])))
            continue;
        if (l->type == DENY)
            return false;
        allowed = true;
    }
    return allowed;
}

/* ---- random files ---- */

/* Two letters make many patterns that share their ends. */
static void draw_word(struct dice *dice, char *word, bool stars, bool sub)
{
    static const char *const parts[] = {"a", "b", "a", "b", "ab", "*"};
    size_t n = 1 + dice_below(dice, 5), sub_at = sub ? dice_below(dice, 5 * n) : n;
    word[0] = '\0';
    for (size_t i = 0; i < n; i++)
        strcat(word, i == sub_at ? "${sub}" : parts[dice_below(dice, stars ? 6 : 5)]);
}

static void draw_caller(struct dice *dice, char caller[WORD_BYTES], bool stars)
{
    static const char *const classes[] = {"", "", "", "", "uid:", "node:", ACL_SECRET};
    strcpy(caller, dice_below(dice, 30) == 0 ? ACL_ANYBODY : PICK(dice, classes));
    if (caller[0] != '@')
        draw_word(dice, caller + strlen(caller), stars, false);
}

static void draw_file(struct dice *dice, struct file *f)
{
    static const char *const kinds[] = {"venue", "venue", "venue", "v*", "*", "user", "room"};
    static const char *const methods[] = {"book", "book", "*", "*", "@read", "s*", "seats"};
    static const char *const own_ids[] = {"${sub}", "${sub}", "${sub}/*", "*/${sub}"};
    size_t len = 0;
    f->n = 1 + dice_below(dice, LINES_MAX);
    for (struct line *l = f->lines; l < f->lines + f->n; l++) {
        uint64_t type = dice_below(dice, 8);
        l->type = type < 3 ? BIND : type == 3 ? DENY : ALLOW;
        l->role = dice_below(dice, ROLES + (l->type != BIND));
        l->kind = PICK(dice, kinds);
        l->method = PICK(dice, methods);
        if (l->type == BIND) {
            draw_caller(dice, l->pattern, true);
            len += (size_t)sprintf(f->text + len, "bind %s %s\n", ROLE_NAMES[l->role], l->pattern);
            continue;
        }
        draw_word(dice, l->pattern, true, true);
        if (l->type == ALLOW && strstr(l->pattern, "${sub}") != NULL) /* others may be refused */
            strcpy(l->pattern, PICK(dice, own_ids));
        len +=
            (size_t)sprintf(f->text + len, "%s %s %s %s %s\n", l->type == DENY ? "deny" : "allow",
                            ROLE_NAMES[l->role], l->kind, l->pattern, l->method);
    }
}

static struct acl *open_acl(const char *text)
{
    struct acl *acl = NULL;
    char errmsg[ACL_ERRMSG_BYTES] = "";
    if (acl_open(&acl, troupe_bytes_of(text), errmsg) != 0)
        fail_msg("%s", errmsg);
    assert_int_equal(acl_compile(acl, METHODS, sizeof METHODS / sizeof METHODS[0]), 0);
    return acl;
}

/* Asks for a method of the table, or of a kind that the node does not have. Returns the verdict. */
static enum acl_verdict check_call(struct dice *dice, const struct file *f, const struct acl *acl)
{
    static const char *const kinds[] = {"venue", "venue", "room", "van"};
    static const char *const methods[] = {"book", "seats"};
    char caller[WORD_BYTES], id[WORD_BYTES];
    struct acl_reason why;
    draw_caller(dice, caller, false);
    draw_word(dice, id, false, false);
    if (dice_below(dice, 8) == 0)
        strcat(id, "/a");
    const char *const words[] = {PICK(dice, kinds), dice_below(dice, 8) == 0 ? caller : id,
                                 PICK(dice, methods)};
    struct acl_call call = {troupe_bytes_of(words[0]), troupe_bytes_of(words[1]),
                            troupe_bytes_of(words[2])};
    bool known = strcmp(words[0], "venue") == 0, reads = strcmp(words[2], "seats") == 0;
    bool one = allows(f, caller, words, reads);
    bool other = known ? one : allows(f, caller, words, !reads);
    enum acl_verdict is =
        acl_decide(acl, caller, &(struct acl_standing){.roles = acl_roles(acl, caller)}, &call);
    /* A node may leave to the kind's owner what he will deny either way. */
    bool right = one != other ? is == ACL_DEPENDS
                 : one        ? is == ACL_ALLOWED
                              : is == ACL_DENIED || (!known && is == ACL_DEPENDS);
    if (!right || acl_explain(acl, caller, &(struct acl_standing){.roles = acl_roles(acl, caller)},
                              &call, &why) != is)
        fail_msg("%s %s/%s %s: %d, with\n%s", caller, words[0], words[1], words[2], is, f->text);
    return is;
}

static void decisions_are_the_oracles(void **state)
{
    (void)state;
    static struct file file;
    struct dice dice = dice_new(30);
    size_t verdicts[3] = {0};
    for (int round = 0; round < 400; round++) {
        draw_file(&dice, &file);
        struct acl *acl = open_acl(file.text);
        for (int i = 0; i < 50; i++)
            verdicts[check_call(&dice, &file, acl)]++;
        acl_close(acl);
    }
    assert_true(verdicts[ACL_DENIED] > 2000 && verdicts[ACL_ALLOWED] > 2000);
    assert_true(verdicts[ACL_DEPENDS] > 100);
}

/* ---- long files ---- */

static size_t longest_chain(const struct acl_table *t)
{
    size_t longest = 0;
    for (uint32_t chain = 0; chain < t->room; chain++) {
        size_t n = 0;
        for (uint32_t i = t->chains[chain]; i != ACL_NONE; i = t->links[i].next)
            n++;
        longest = n > longest ? n : longest;
    }
    return longest;
}

static bool may_book(const struct acl *acl, const char *caller, const char *format, unsigned i)
{
    char id[WORD_BYTES];
    snprintf(id, sizeof id, "%s%u%s", format[0] == '<' ? "x-" : "", i, format + 1);
    struct acl_call call = {troupe_bytes_of("venue"), troupe_bytes_of(id), troupe_bytes_of("book")};
    return acl_decide(acl, caller, &(struct acl_standing){.roles = acl_roles(acl, caller)},
                      &call) == ACL_ALLOWED;
}

static void long_files_have_short_chains(void **state)
{
    (void)state;
    enum { USERS = 25000, CHAIN_MAX = 16, ENDS_MAX = 16 };
    char *text = malloc((size_t)USERS * 2 * LINE_BYTES), user[WORD_BYTES];
    size_t len = 0;
    for (unsigned i = 0; i < USERS; i++)
        len += (size_t)sprintf(text + len,
                               "token %064x u%u\nbind guest u%u\nallow guest venue %u book\n"
                               "allow guest venue %u-* book\nallow guest venue *-%u book\n"
                               "allow guest venue ${sub} book\n",
                               i, i, i, i, i, i);
    assert_true(len > 4 << 20);
    struct acl *acl = open_acl(text);
    for (unsigned i = 0; i < USERS + 50; i += 7) {
        uint8_t hash[ACL_TOKEN_HASH_BYTES] = {[30] = (uint8_t)(i >> 8), [31] = (uint8_t)i};
        const char *owner = acl_token_owner(acl, hash);
        snprintf(user, sizeof user, "u%u", i);
        assert_string_equal(owner == NULL ? "" : owner, i < USERS ? user : "");
        assert_int_equal(may_book(acl, user, "=", 1), i < USERS);
        assert_int_equal(may_book(acl, "u1", "=", i), i < USERS);
        assert_int_equal(may_book(acl, "u1", "=-x", i), i < USERS);
        assert_int_equal(may_book(acl, "u1", "<", i), i < USERS);
    }
    const struct acl_patterns *ids = &acl->groups[acl->rules[acl->rules_n - 1].group].ids;
    assert_int_equal(ids->table.n, 3 * USERS + 1);
    assert_true(ids->ends_n <= ENDS_MAX && longest_chain(&ids->table) <= CHAIN_MAX);
    assert_true(longest_chain(&acl->users.table) <= CHAIN_MAX);
    assert_true(longest_chain(&acl->tokens_table) <= CHAIN_MAX);
    acl_close(acl);
    free(text);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(decisions_are_the_oracles),
        cmocka_unit_test(long_files_have_short_chains),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
