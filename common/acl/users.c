/* Users whom somebody else vouches for: a login service by a signed token, or a server that calls
 * in their name. They may have chosen their names themselves, so a name that the file has for
 * somebody else must not bring his power:
 *
 * - A plain name or pattern that a certificate or an API token could have gives a JWT user nothing.
 * - A name that the file has for a certificate or a token is *reserved*. Policies and `${sub}`
 * could not tell the two callers apart, so a JWT with it is refused, unless a bind says `jwt:NAME`.
 * - A server that impersonates is trusted to name any user. If a plain bind gives that name a
 * mighty role, the user gets only what every user gets.
 * - A claim gives a role by its name only if the role is the file's own, and is not bound to a
 *   certificate, a token or a process; a mighty one must not be bound at all. Others need `role:`.
 * - A mighty role, which reaches `$node`, `$purge`, `$import`, `$keeper` or `$bypass`, or
 *   impersonates, comes only by `jwt:NAME` or a claim, and never to an impersonated user.
 *
 * Roles that are withheld in this way still deny what they deny.
 *
 * A JWT or impersonated user is an *end user* in each role that comes only through `*`, `jwt:*` or
 * `@anybody`, and in every custom role that is not mighty. So is any caller
 * in a rule with `${sub}`. Wildcards allow end users less: see decide.c. */
#include <string.h>

#include "common/acl/acl_impl.h"
#include "common/base/built_in.h"
#include "common/base/utf8.h"

static bool begins(struct troupe_bytes name, const char *with)
{
    return name.len >= strlen(with) && memcmp(name.data, with, strlen(with)) == 0;
}

/* Returns whether the text is one word of UTF-8, without control characters. */
static bool is_word(struct troupe_bytes text)
{
    for (size_t i = 0; i < text.len; i++) {
        uint8_t c = text.data[i];
        if (c <= ' ' || c == 0x7F || (i > 0 && text.data[i - 1] == 0xC2 && c <= 0xA0))
            return false;
    }
    return text.len > 0 && utf8_is_valid(text);
}

bool acl_user_is_valid(struct troupe_bytes name)
{
    return name.len < ACL_CALLER_BYTES && is_word(name) && name.data[0] != '@' &&
           memchr(name.data, '*', name.len) == NULL && !begins(name, "uid:") &&
           !begins(name, "node:") && !begins(name, ACL_JWT) && !begins(name, ACL_CLAIM);
}

/* ---- when the file has been read ---- */

static uint64_t role_named(const struct acl *acl, struct troupe_bytes name)
{
    for (size_t i = 0; i < acl->roles_n; i++)
        if (troupe_bytes_equal(name, troupe_bytes_of(acl->roles[i])))
            return UINT64_C(1) << i;
    return 0;
}

static bool matches_operators_method(const char *pattern)
{
    for (int b = BUILT_IN_FIRST; b < BUILT_IN_END; b++) {
        if (method_has(b, BUILT_IN_OPERATES) &&
            acl__glob(pattern, NULL, troupe_bytes_of(method_built_in(b)->name)))
            return true;
    }
    return false;
}

static bool is_mighty(const struct acl_rule *r)
{
    static const char *const harmless[] = {"status", "methods", "poll", "publish", "@read"};
    if (r->denies || r->roles == UINT64_MAX)
        return false;
    if (r->kind[0] != '$')
        return r->method[0] == '$' &&
               (strcmp(r->method, ACL_BYPASS) == 0 || matches_operators_method(r->method));
    for (size_t i = 0; i < sizeof harmless / sizeof harmless[0]; i++)
        if (strcmp(r->method, harmless[i]) == 0)
            return false;
    return acl__glob_kind(r->kind, troupe_bytes_of("$node"));
}

/* A file whose rules name `impersonate` has a role of its own by that name, which stays one. */
void acl__weigh_roles(struct acl *acl)
{
    acl->impersonate = role_named(acl, troupe_bytes_of(ACL_IMPERSONATE));
    for (size_t i = 0; i < acl->rules_n; i++) {
        if (acl->rules[i].roles == acl->impersonate)
            acl->impersonate = 0;
        if (acl->rules[i].line == 0 && acl->rules[i].roles != UINT64_MAX)
            acl->ready_made |= acl->rules[i].roles;
        if (is_mighty(&acl->rules[i]))
            acl->mighty |= acl->rules[i].roles;
    }
    acl->mighty |= acl->impersonate;
    acl->unclaimable = acl->ready_made | acl->assigned | (acl->mighty & acl->bound);
}

void acl_expect_claims(struct acl *acl)
{
    acl->expects_claims = true;
}

void acl_expect_logins(struct acl *acl)
{
    acl->expects_logins = true;
}

void acl_let_secret_operate(struct acl *acl)
{
    acl->secret_roles = role_named(acl, troupe_bytes_of("operate"));
}

/* ---- roles ---- */

/* Adds what one role of a signed token gives, and the file's own role of that name if it is
 * withheld.
 */
static void claim(const struct acl *acl, struct troupe_bytes role, struct acl_standing *has)
{
    if (!is_word(role))
        return;
    uint64_t named = role_named(acl, role);
    has->roles |= (named & ~acl->unclaimable) | acl__patterns_roles(&acl->claims, NULL, role);
    has->withheld |= named & ~acl->ready_made & ~acl->impersonate;
}

uint64_t acl_claimed(const struct acl *acl, struct troupe_bytes role)
{
    struct acl_standing has = {};
    claim(acl, role, &has);
    return has.roles | has.withheld;
}

static struct acl_standing all_claimed(const struct acl *acl, struct troupe_bytes names)
{
    struct acl_standing has = {};
    for (size_t from = 0, at = 0; from < names.len; at++) {
        if (at < names.len && names.data[at] != ' ')
            continue;
        claim(acl, troupe_bytes(names.data + from, at - from), &has);
        from = at + 1;
    }
    return has;
}

static struct acl_standing own_standing(const struct acl *acl, const char *caller)
{
    struct acl_standing has = {.roles = acl_roles(acl, caller)};
    if (strcmp(caller, ACL_SECRET) == 0)
        has.roles |= acl->secret_roles;
    /* With logins, an anonymous caller may be a user who has left out the token. */
    if (strcmp(caller, ACL_ANYBODY) == 0)
        has.end_user = has.roles & ~acl->mighty & ~(acl->expects_logins ? 0 : acl->ready_made);
    return has;
}

struct acl_standing acl_standing(const struct acl *acl, const char *caller, enum acl_way way,
                                 struct troupe_bytes claimed)
{
    if (way == ACL_HIMSELF)
        return own_standing(acl, caller);
    struct troupe_bytes name = troupe_bytes_of(caller);
    uint64_t plain = acl__patterns_roles(&acl->users, NULL, name);
    uint64_t login = acl__patterns_roles(&acl->logins, NULL, name);
    uint64_t vouched = acl__patterns_roles(&acl->signed_users, NULL, name);
    if (way == ACL_SIGNED && vouched == 0 && acl_caller_is_valid(name) &&
        (plain != 0 || acl__patterns_roles(&acl->token_owners, NULL, name) != 0))
        return (struct acl_standing){.withheld = plain, .is_reserved = true};
    struct acl_standing claims =
        all_claimed(acl, way == ACL_SIGNED ? claimed : troupe_bytes(NULL, 0));
    uint64_t grantable = way == ACL_SIGNED ? UINT64_MAX : ~acl->mighty;
    uint64_t common =
        acl->anybody | (acl->all_users & ~acl->mighty) | (acl->all_signed & grantable);
    uint64_t named = way == ACL_SIGNED ? login : login | plain;
    bool is_taken = (named & acl->mighty & ~acl->all_users) != 0;
    uint64_t personal =
        (is_taken ? 0 : named & ~acl->mighty) | (vouched & grantable) | claims.roles;
    struct acl_standing has = {.roles = common | personal, .end_user = common & ~personal};
    has.withheld =
        (plain | login | acl->all_users | vouched | acl->all_signed | claims.withheld) & ~has.roles;
    has.end_user |= has.roles & ~acl->ready_made & ~acl->mighty;
    return has;
}

bool acl_may_impersonate(const struct acl *acl, uint64_t roles)
{
    return (roles & acl->impersonate) != 0;
}

bool acl_is_signed_end_user(const struct acl *acl, const struct acl_standing *has)
{
    return (has->roles & (acl->mighty | (acl->ready_made & ~has->end_user))) == 0;
}

bool acl_is_anonymous_end_user(const struct acl *acl, const struct acl_standing *has, bool from_web)
{
    return (has->roles & acl->mighty) == 0 && (from_web || acl->expects_logins);
}

bool acl_admits_users(const struct acl *acl, struct troupe_bytes kind, bool has_policy)
{
    uint64_t roles = acl->anybody | acl->for_logins | (acl->expects_claims ? ~acl->unclaimable : 0);
    for (const struct acl_group *g = acl->groups; g < acl->groups + acl->groups_table.n; g++) {
        if (!g->first.denies && (g->roles & roles) != 0 && (has_policy || !g->first.by_policy) &&
            acl__glob_kind(g->first.kind, kind))
            return true;
    }
    return false;
}
