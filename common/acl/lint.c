/* Finds lines that can be read, and are probably not what was meant, as they are for nobody or for
 * nothing. No error, for what is missing may come later, or be on another node: a role that the
 * next token gets, a kind of the next version. Rules that allow too little show by themselves, so
 * of these only typos are told. */
#include <stdio.h>
#include <string.h>

#include "common/acl/acl_impl.h"
#include "common/base/built_in.h"
#include "common/base/nearest.h"
#include "common/base/text.h"

enum { NEAR = 2, WORD_SHOWN = 40 };

struct lint {
    const struct acl *acl;
    const struct acl_method *methods;
    size_t methods_n;
    char *text;
};

/* A name that may be meant, as far as it is known. */
struct nearest {
    const char *name;
    size_t distance;
};

static void look_at(struct nearest *n, const char *asked, const char *name)
{
    size_t distance = nearest_distance(asked, name);
    if (distance <= NEAR && (n->name == NULL || distance < n->distance))
        *n = (struct nearest){name, distance};
}

/* Writes the line, what is wrong, and what may be meant. */
static bool tell(const struct lint *d, uint32_t line, const char *what, const char *word,
                 struct nearest meant)
{
    int len = snprintf(d->text, ACL_ERRMSG_BYTES, "line %u: %s '%.*s'", (unsigned)line, what,
                       WORD_SHOWN, word);
    if (meant.name != NULL)
        snprintf(d->text + len, ACL_ERRMSG_BYTES - (size_t)len, "; did you mean '%.*s'?",
                 WORD_SHOWN, meant.name);
    return true;
}

/* ---- roles ---- */

static struct nearest nearest_role(const struct acl *acl, const char *asked, uint64_t among)
{
    struct nearest meant = {NULL, 0};
    for (size_t i = 0; i < acl->roles_n; i++)
        if ((among >> i & 1) != 0)
            look_at(&meant, asked, acl->roles[i]);
    return meant;
}

/* Returns whether the rule is for a role that nobody has. */
static bool is_for_nobody(const struct lint *d, const struct acl_rule *r)
{
    if ((r->roles & d->acl->bound) != 0 || r->roles == UINT64_MAX ||
        (d->acl->expects_claims && (r->roles & d->acl->unclaimable) == 0) ||
        (!r->denies && (r->roles & d->acl->ready_made) != 0))
        return false;
    struct nearest meant = nearest_role(d->acl, r->role, d->acl->bound);
    return (r->denies || meant.name != NULL || (r->roles & d->acl->mistaken) != 0) &&
           tell(d, r->line,
                r->denies ? "this rule denies nothing: no caller has the role"
                          : "no caller has the role",
                r->role, meant);
}

/* Returns whether somebody has the role, and no rule gives it anything. */
static bool is_role_for_nothing(const struct lint *d, size_t role)
{
    uint64_t known = 0, bit = UINT64_C(1) << role;
    size_t bind = 0;
    if ((d->acl->bound & bit) == 0 || bit == d->acl->impersonate)
        return false;
    for (size_t i = 0; i < d->acl->rules_n; i++) {
        const struct acl_rule *r = &d->acl->rules[i];
        if ((r->roles & bit) != 0 && (r->line > 0 || r->roles != UINT64_MAX))
            return false;
        known |= r->roles == UINT64_MAX ? 0 : r->roles;
    }
    while (d->acl->binds[bind].role != bit)
        bind++;
    return tell(d, d->acl->binds[bind].line, "no rule applies to the role", d->acl->roles[role],
                nearest_role(d->acl, d->acl->roles[role], known));
}

/* ---- kinds and methods ---- */

static bool is_own(const char *kind)
{
    return kind[0] == '$';
}

/* Returns whether there is no such kind. Of the others' kinds nothing is known without a node. */
static bool is_for_no_kind(const struct lint *d, const struct acl_rule *r)
{
    struct nearest meant = {NULL, 0};
    bool any = false;
    for (size_t i = 0; i < d->methods_n; i++) {
        const char *kind = d->methods[i].kind;
        if (acl__glob_kind(r->kind, troupe_bytes_of(kind)))
            return false;
        any |= is_own(kind) == is_own(r->kind);
        if (is_own(kind) == is_own(r->kind))
            look_at(&meant, r->kind, kind);
    }
    return any && (r->denies || meant.name != NULL) &&
           tell(d, r->line,
                r->denies ? "this rule denies nothing here: the node has no kind"
                          : "the node has no kind",
                r->kind, meant);
}

static bool is_for_all_kinds(const char *method)
{
    for (int b = BUILT_IN_FIRST; b < BUILT_IN_END; b++) {
        if (!method_has(b, BUILT_IN_CONTINUES | BUILT_IN_NODES_ONLY) &&
            acl__glob(method, NULL, troupe_bytes_of(method_built_in(b)->name)))
            return true;
    }
    return strcmp(method, ACL_BYPASS) == 0 || acl__glob(method, NULL, troupe_bytes_of("@read"));
}

/* Returns whether `@policy` names a kind that the node has, but without a policy. */
static bool is_for_no_policy(const struct lint *d, const struct acl_rule *r)
{
    bool has_kind = false;
    for (size_t i = 0; i < d->methods_n; i++) {
        if (strcmp(d->methods[i].kind, r->kind) != 0)
            continue;
        if (strcmp(d->methods[i].method, ACL_POLICY) == 0)
            return false;
        has_kind = true;
    }
    return has_kind && tell(d, r->line, "this rule allows nothing: there is no policy in the kind",
                            r->kind, (struct nearest){NULL, 0});
}

static bool is_bypass_for_all(const struct lint *d, const struct acl_rule *r)
{
    return !r->denies && strcmp(r->method, ACL_BYPASS) == 0 &&
           (r->roles == UINT64_MAX || (r->roles & (d->acl->anybody | d->acl->all_signed)) != 0) &&
           tell(d, r->line, "every user bypasses the policy of", r->kind,
                (struct nearest){NULL, 0});
}

/* Returns whether the kind has no such method: perhaps it is an id, and the method was left out. */
static bool is_for_no_method(const struct lint *d, const struct acl_rule *r)
{
    struct nearest meant = {NULL, 0};
    bool any = false;
    if (built_in_named(troupe_bytes_of(r->method)) == METHOD_OUTPUT)
        return tell(d, r->line, "this rule has no effect, because the rules for $view apply to",
                    r->method, meant);
    if (built_in_named(troupe_bytes_of(r->method)) == METHOD_CLEAR_HISTORY)
        return tell(d, r->line, "this rule has no effect, because the rules for $purge apply to",
                    r->method, meant);
    if (r->by_policy)
        return is_for_no_policy(d, r);
    if (is_for_all_kinds(r->method))
        return false;
    for (size_t i = 0; i < d->methods_n; i++) {
        if (!acl__glob_kind(r->kind, troupe_bytes_of(d->methods[i].kind)))
            continue;
        if (acl__glob(r->method, NULL, troupe_bytes_of(d->methods[i].method)))
            return false;
        any = true;
        look_at(&meant, r->method, d->methods[i].method);
    }
    if (!any || (!r->denies && meant.name == NULL && r->names_ids))
        return false;
    if (meant.name != NULL || r->names_ids)
        return tell(d, r->line, "there is no method", r->method, meant);
    snprintf(d->text, ACL_ERRMSG_BYTES,
             "line %u: there is no method '%.*s'. If it is an id, the method is missing: %s %.*s "
             "%.*s %.*s *",
             (unsigned)r->line, WORD_SHOWN, r->method, r->denies ? "deny" : "allow", WORD_SHOWN,
             r->role, WORD_SHOWN, r->kind, WORD_SHOWN, r->method);
    return true;
}

/* Returns whether the id is written as in venue/42, where only 42 is the id, or, where that denies
 * nothing, as the topic venue:42. */
static bool is_id_with_kind(const struct lint *d, const struct acl_rule *r)
{
    size_t len = strlen(r->kind);
    return r->names_ids && strncmp(r->id, r->kind, len) == 0 &&
           (r->id[len] == '/' || (r->denies && r->id[len] == ':')) &&
           tell(d, r->line, "an id must not include its kind:", r->id,
                (struct nearest){r->id + len + 1, 0});
}

/* Returns whether a denied id looks like a list, or a pattern of a shell, of SQL or of regular
 * expressions, or has a sign in it that a word processor puts in the place of a hyphen. */
static bool is_id_of_other_language(const struct lint *d, const struct acl_rule *r)
{
    static const char *const signs[] = {"$sub", "-.*", "_.*", ".+", "\u00AD", "\u2011", "\u2013"};
    const char *id = r->id;
    if (!r->denies)
        return false;
    bool odd = strpbrk(id, "?[|,\\") != NULL || strchr("^`", id[0]) != NULL || text_quote(id) > 0 ||
               id[strlen(id) - 1] == '%' || strcmp(id, ".*") == 0 ||
               (strchr(id, '{') != NULL && strstr(id, ACL_SUB) == NULL);
    for (size_t i = 0; i < sizeof signs / sizeof signs[0]; i++)
        odd |= strstr(id, signs[i]) != NULL;
    return odd &&
           tell(d, r->line,
                "only * and ${sub} are patterns, so this rule denies only ids that literally match",
                id, (struct nearest){NULL, 0});
}

/* ---- callers ---- */

static bool is_caller_nobody(const struct lint *d, const struct acl_bind *b)
{
    static const char uid[] = "uid:";
    if (strncmp(b->caller, uid, sizeof uid - 1) != 0)
        return false;
    const char *number = b->caller + sizeof uid - 1;
    return number[strspn(number, "0123456789*")] != '\0' &&
           tell(d, b->line, "expected a numeric user id (see `id -u`):", b->caller,
                (struct nearest){NULL, 0});
}

static bool is_impersonation_doubtful(const struct lint *d, const struct acl_bind *b)
{
    const struct nearest none = {NULL, 0};
    if (b->role == d->acl->impersonate)
        return (strcmp(b->caller, ACL_ANYBODY) == 0 || strcmp(b->caller, "*") == 0) &&
               tell(d, b->line, "impersonation of any user is granted to", b->caller, none);
    return d->acl->impersonate == 0 &&
           strcmp(d->acl->roles[__builtin_ctzll(b->role)], ACL_IMPERSONATE) == 0 &&
           tell(d, b->line,
                "this does not grant impersonation, because rules in this file redefine the role",
                ACL_IMPERSONATE, none);
}

static bool is_bind_doubtful(const struct lint *d, const struct acl_bind *b)
{
    return is_caller_nobody(d, b) || is_impersonation_doubtful(d, b);
}

static bool is_token_for_nothing(const struct lint *d, const struct acl_token *t)
{
    const char *owner = acl_token_owner(d->acl, t->hash);
    if (strcmp(owner, t->caller) != 0)
        return tell(d, t->line, "a later line assigns the same token to", owner,
                    (struct nearest){NULL, 0});
    return acl_roles(d->acl, t->caller) == 0 &&
           tell(d, t->line, "the user of this token has no role:", t->caller,
                (struct nearest){NULL, 0});
}

/* Kind and method are the same for a whole group, and are looked at for its first line. */
static bool is_rule_doubtful(const struct lint *d, const struct acl_rule *r)
{
    bool first = d->acl->groups[r->group].first.line == r->line;
    return r->line > 0 &&
           (is_for_nobody(d, r) || (first && (is_for_no_kind(d, r) || is_for_no_method(d, r))) ||
            is_id_with_kind(d, r) || is_id_of_other_language(d, r) || is_bypass_for_all(d, r));
}

bool acl_lint(const struct acl *acl, const struct acl_method *methods, size_t n, size_t *next,
              char text[ACL_ERRMSG_BYTES])
{
    const struct lint d = {.acl = acl, .methods = methods, .methods_n = n, .text = text};
    size_t rules = acl->rules_n, roles = rules + acl->roles_n, binds = roles + acl->binds_n;
    size_t all = binds + acl->tokens_n;
    bool has_roles = acl->binds_n > 0 || acl->expects_claims;
    if (!has_roles && (*next)++ == 0) {
        snprintf(text, ACL_ERRMSG_BYTES,
                 "no caller has a role, so all access is denied; add: bind ROLE CALLER");
        return true;
    }
    for (bool found; has_roles && *next < all;) {
        size_t i = (*next)++;
        found = i < rules   ? is_rule_doubtful(&d, &acl->rules[i])
                : i < roles ? is_role_for_nothing(&d, i - rules)
                : i < binds ? is_bind_doubtful(&d, &acl->binds[i - roles])
                            : is_token_for_nothing(&d, &acl->tokens[i - binds]);
        if (found)
            return true;
    }
    return false;
}
