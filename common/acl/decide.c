/* Decisions, by the table where that is possible, else by the groups of rules. What is denied is
 * denied, whatever else allows it.
 *
 * For an end user (users.c), a wildcard does not allow the methods that are
 * BUILT_IN_NOT_FOR_END_USERS. The table has only roles, so it leaves these methods out.
 *
 * A page can show any entity of its kind. So a built-in role includes `$query` only if the caller
 * may read them all. The table leaves that method out too. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/acl/acl_impl.h"
#include "common/acl/queries.h"
#include "common/base/built_in.h"
#include "common/base/invariant.h"
#include "common/base/query_name.h"
#include "troupe/error.h"

enum reads { READS_NOT, READS, READS_MAYBE };

static bool is_not_for_end_users(struct troupe_bytes method)
{
    return method_has(built_in_named(method), BUILT_IN_NOT_FOR_END_USERS);
}

/* ---- the table ---- */

/* Some of a name's bytes, without a branch: lengths come in no order, and a wrong guess of the
 * processor's costs more than all of this. Names that are the same in them cost a comparison more.
 */
static inline uint64_t sample(struct troupe_bytes name)
{
    const uint8_t *p = name.data;
    return (uint64_t)p[0] | (uint64_t)p[name.len / 4] << 8 | (uint64_t)p[name.len / 2] << 16 |
           (uint64_t)p[name.len - 1] << 24 | (uint64_t)name.len << 32;
}

/* As troupe_bytes_equal. Most names have 4 to 16 bytes: two words that may overlap, and no call. */
static inline bool is_same(struct troupe_bytes a, struct troupe_bytes b)
{
    uint64_t x[2], y[2];
    uint32_t v[2], w[2];
    if (a.len != b.len)
        return false;
    if (a.len >= sizeof *x && a.len <= sizeof x) {
        memcpy(&x[0], a.data, sizeof *x);
        memcpy(&y[0], b.data, sizeof *x);
        memcpy(&x[1], a.data + a.len - sizeof *x, sizeof *x);
        memcpy(&y[1], b.data + a.len - sizeof *x, sizeof *x);
        return ((x[0] ^ y[0]) | (x[1] ^ y[1])) == 0;
    }
    if (a.len < sizeof *v || a.len > sizeof x)
        return troupe_bytes_equal(a, b);
    memcpy(&v[0], a.data, sizeof *v);
    memcpy(&w[0], b.data, sizeof *v);
    memcpy(&v[1], a.data + a.len - sizeof *v, sizeof *v);
    memcpy(&w[1], b.data + a.len - sizeof *v, sizeof *v);
    return ((v[0] ^ w[0]) | (v[1] ^ w[1])) == 0;
}

static inline struct acl_cell *place_of(const struct acl *acl, struct troupe_bytes kind,
                                        struct troupe_bytes method)
{
    uint64_t h =
        sample(kind) * UINT64_C(0x9E3779B97F4A7C15) ^ sample(method) * UINT64_C(0xC2B2AE3D27D4EB4F);
    for (size_t i = (size_t)(h >> 32);; i++) {
        struct acl_cell *c = &acl->cells[i & acl->cells_mask];
        if (c->kind.len == 0 || (is_same(c->method, method) && is_same(c->kind, kind)))
            return c;
    }
}

/* The groups that name ids are noted, so that only they are asked. */
static bool note(struct acl *acl, struct acl_cell *c, uint32_t group)
{
    uint32_t *index = acl__grow(acl->index, acl->index_n, sizeof *index);
    if (index == NULL)
        return false;
    acl->index = index;
    index[acl->index_n++] = group;
    c->groups_n++;
    return true;
}

static bool fill(struct acl *acl, struct acl_cell *c)
{
    struct acl_search search = acl__search(c->kind, c->method);
    c->groups_at = acl->index_n;
    for (const struct acl_group *g; (g = acl__search_next(acl, &search)) != NULL;) {
        const struct acl_rule *r = &g->first;
        if ((r->reads && !c->reads) || !acl__is_for(r, c->kind, c->method))
            continue;
        if (!r->names_ids)
            *(r->denies ? &c->denied : r->by_policy ? &c->by_policy : &c->allowed) |= g->roles;
        else if (!note(acl, c, r->group))
            return false;
        else if (r->denies)
            c->denied_ids |= g->roles;
    }
    return true;
}

static bool add(struct acl *acl, char **names, const char *kind, const char *method, bool reads)
{
    size_t kind_len = strlen(kind), method_len = strlen(method);
    INVARIANT(kind_len > 0 && method_len > 0);
    struct acl_cell *c = place_of(acl, troupe_bytes(kind, kind_len), troupe_bytes_of(method));
    if (c->kind.len > 0 || is_not_for_end_users(troupe_bytes_of(method)) ||
        strcmp(method, QUERY_METHOD) == 0)
        return true;
    memcpy(*names, kind, kind_len);
    memcpy(*names + kind_len, method, method_len);
    *c = (struct acl_cell){.kind = {(const uint8_t *)*names, kind_len},
                           .method = {(const uint8_t *)*names + kind_len, method_len},
                           .reads = reads};
    *names += kind_len + method_len;
    return fill(acl, c);
}

int acl_compile(struct acl *acl, const struct acl_method *methods, size_t n)
{
    size_t bytes = 1, places = 16, reads_n = 0, reads_bytes = 0;
    for (int b = BUILT_IN_FIRST; b < BUILT_IN_END; b++) {
        if (!method_has(b, BUILT_IN_READS))
            continue;
        reads_n++;
        reads_bytes += strlen(method_built_in(b)->name);
    }
    /* Each method may add its kind's built-in read methods. The table is at most half full. */
    for (size_t i = 0; i < n; i++)
        bytes += (1 + reads_n) * strlen(methods[i].kind) + strlen(methods[i].method) + reads_bytes;
    while (places < 2 * (1 + reads_n) * n)
        places *= 2;
    char *names = malloc(bytes);
    struct acl_cell *cells = calloc(places, sizeof *cells);
    if (names == NULL || cells == NULL) {
        free(names);
        free(cells);
        return TROUPE_ENOMEM;
    }
    free(acl->names);
    free(acl->cells);
    acl->index_n = 0;
    acl->names = names;
    acl->cells = cells;
    acl->cells_mask = places - 1;
    bool all = true;
    for (size_t i = 0; i < n && all; i++) {
        all = add(acl, &names, methods[i].kind, methods[i].method, methods[i].reads);
        for (int b = BUILT_IN_FIRST; b < BUILT_IN_END && all; b++) {
            if (method_has(b, BUILT_IN_READS))
                all = add(acl, &names, methods[i].kind, method_built_in(b)->name, true);
        }
    }
    return all ? 0 : TROUPE_ENOMEM;
}

static const struct acl_cell *find(const struct acl *acl, const struct acl_call *call)
{
    if (acl->cells == NULL || call->kind.len == 0 || call->method.len == 0)
        return NULL;
    const struct acl_cell *c = place_of(acl, call->kind, call->method);
    return c->kind.len == 0 ? NULL : c;
}

/* ---- the rules ---- */

/* Returns whether the call only reads. Who does not have the kind cannot tell. Of the node's own
 * kinds no method counts as reading. */
static enum reads reads_of(const struct acl_cell *cell, const struct acl_call *call)
{
    if (cell != NULL)
        return cell->reads ? READS : READS_NOT;
    if (call->kind.len > 0 && call->kind.data[0] == '$')
        return READS_NOT;
    if (call->method.len > 0 && call->method.data[0] == '$')
        return method_has(built_in_named(call->method), BUILT_IN_READS) ? READS : READS_NOT;
    return READS_MAYBE;
}

/* The first rules of each sort that are for a call. */
struct findings {
    const struct acl_rule *denies, *allows, *maybe, *by_policy, *implied;
    bool may_deny; /* if the method reads */
};

/* Takes note of a rule that is for the caller, the entity and the method. */
static void weigh(struct findings *f, const struct acl_rule *r, enum reads reads)
{
    bool sure = !r->reads || reads == READS;
    if (!sure && reads == READS_NOT)
        return;
    const struct acl_rule **first = r->denies       ? &f->denies
                                    : r->by_policy  ? &f->by_policy
                                    : r->is_implied ? &f->implied
                                    : sure          ? &f->allows
                                                    : &f->maybe;
    if (r->denies && !sure)
        f->may_deny = true;
    else if (*first == NULL)
        *first = r;
}

static enum acl_verdict verdict(const struct findings *f)
{
    if (f->denies != NULL || (f->allows == NULL && f->maybe == NULL && f->by_policy == NULL))
        return ACL_DENIED;
    if (f->may_deny)
        return ACL_DEPENDS;
    return f->allows != NULL ? ACL_ALLOWED : f->maybe != NULL ? ACL_DEPENDS : ACL_BY_POLICY;
}

/* Whom a rule is compared with. */
struct subject {
    const char *name; /* NULL: `${sub}` matches nothing */
    uint64_t roles;
};

/* With `not_end_users`, a wildcard `allow` rule ignores `${sub}` and the caller's end-user roles.
 */
static struct subject subject_for(const struct acl_rule *r, const char *caller,
                                  const struct acl_standing *has, bool not_end_users)
{
    if (r->denies)
        return (struct subject){caller, has->roles | has->withheld};
    if (not_end_users && acl__is_wildcard_grant(r))
        return (struct subject){NULL, has->roles & ~has->end_user};
    return (struct subject){caller, has->roles};
}

static bool covers(const struct acl_group *g, struct subject who, struct troupe_bytes id)
{
    return (g->roles & who.roles) != 0 && (acl__group_roles(g, who.name, id) & who.roles) != 0;
}

/* Returns a group that denies the caller the state or view of some of the kind's entities. */
static const struct acl_group *hiding_group(const struct acl *acl, const struct acl_standing *has,
                                            struct troupe_bytes kind)
{
    static const int methods[] = {METHOD_GET, METHOD_VIEW};
    for (size_t i = 0; i < sizeof methods / sizeof methods[0]; i++) {
        struct troupe_bytes method = troupe_bytes_of(method_built_in(methods[i])->name);
        struct acl_search search = acl__search(kind, method);
        for (const struct acl_group *g; (g = acl__search_next(acl, &search)) != NULL;)
            if (g->first.denies && (g->roles & (has->roles | has->withheld)) != 0 &&
                acl__is_for(&g->first, kind, method))
                return g;
    }
    return NULL;
}

bool acl_hides_entities(const struct acl *acl, const struct acl_standing *has,
                        struct troupe_bytes kind)
{
    return hiding_group(acl, has, kind) != NULL;
}

/* Applies a built-in role's `$query`. Returns the group that prevents this, or NULL. */
static const struct acl_group *apply_implied(const struct acl *acl, const struct acl_standing *has,
                                             struct troupe_bytes kind, struct findings *f)
{
    if (f->implied == NULL || f->allows != NULL)
        return NULL;
    const struct acl_group *hiding = hiding_group(acl, has, kind);
    f->allows = hiding == NULL ? f->implied : NULL;
    return hiding;
}

static struct findings search_groups(const struct acl *acl, const char *caller,
                                     const struct acl_standing *has, const struct acl_call *call,
                                     enum reads reads, bool not_end_users)
{
    struct findings f = {0};
    struct acl_search search = acl__search(call->kind, call->method);
    for (const struct acl_group *g; (g = acl__search_next(acl, &search)) != NULL;)
        if (covers(g, subject_for(&g->first, caller, has, not_end_users), call->id) &&
            acl__is_for(&g->first, call->kind, call->method))
            weigh(&f, &g->first, reads);
    apply_implied(acl, has, call->kind, &f);
    return f;
}

/* Decides about a method that is not in the table. */
static enum acl_verdict by_groups(const struct acl *acl, const char *caller,
                                  const struct acl_standing *has, const struct acl_call *call,
                                  enum reads reads)
{
    struct findings f =
        search_groups(acl, caller, has, call, reads, is_not_for_end_users(call->method));
    return verdict(&f);
}

/* Rules for some ids can matter: they deny, or no other rule allows it. */
static enum acl_verdict by_id(const struct acl *acl, const struct acl_cell *c, const char *caller,
                              const struct acl_standing *has, struct troupe_bytes id)
{
    bool allowed = (c->allowed & has->roles) != 0, by_policy = (c->by_policy & has->roles) != 0;
    for (size_t i = 0; i < c->groups_n; i++) {
        const struct acl_group *g = &acl->groups[acl->index[c->groups_at + i]];
        if ((allowed && !g->first.denies) ||
            !covers(g, subject_for(&g->first, caller, has, false), id))
            continue;
        if (g->first.denies)
            return ACL_DENIED;
        *(g->first.by_policy ? &by_policy : &allowed) = true;
    }
    return allowed ? ACL_ALLOWED : by_policy ? ACL_BY_POLICY : ACL_DENIED;
}

enum acl_verdict acl_decide(const struct acl *acl, const char *caller,
                            const struct acl_standing *has, const struct acl_call *call)
{
    const struct acl_cell *c = find(acl, call);
    if (c == NULL)
        return by_groups(acl, caller, has, call, reads_of(NULL, call));
    uint64_t deniable = has->roles | has->withheld;
    if ((c->denied & deniable) != 0)
        return ACL_DENIED;
    if ((c->denied_ids & deniable) == 0 && (c->allowed & has->roles) != 0)
        return ACL_ALLOWED;
    return by_id(acl, c, caller, has, call->id);
}

enum acl_verdict acl_decide_if(const struct acl *acl, const char *caller,
                               const struct acl_standing *has, const struct acl_call *call,
                               bool reads)
{
    return by_groups(acl, caller, has, call, reads ? READS : READS_NOT);
}

bool acl__denies(const struct acl *acl, const char *caller, const struct acl_standing *has,
                 const struct acl_call *call)
{
    return search_groups(acl, caller, has, call, reads_of(NULL, call), false).denies != NULL;
}

enum acl_verdict acl_decide_transaction(const struct acl *acl, const char *caller,
                                        const struct acl_standing *has, const struct acl_call *call)
{
    const struct acl_call whole = {call->kind, call->id,
                                   troupe_bytes_of(method_built_in(METHOD_TRANSACTION)->name)};
    struct findings f = search_groups(acl, caller, has, &whole, READS_NOT, true);
    if (f.denies != NULL || f.allows != NULL)
        return verdict(&f);
    /* Callers other than end users need no rule for $transaction. */
    f = search_groups(acl, caller, has, call, READS_NOT, true);
    return f.allows != NULL ? ACL_ALLOWED : ACL_DEPENDS;
}

/* Returns the group's first rule for one of the roles. */
static const struct acl_rule *rule_in(const struct acl *acl, const struct acl_group *g,
                                      uint64_t roles)
{
    for (const struct acl_rule *r = acl->rules; r < acl->rules + acl->rules_n; r++)
        if (r->group == g->first.group && (r->roles & roles) != 0)
            return r;
    return NULL;
}

/* Goes through all rules, as groups do not know their lines. */
enum acl_verdict acl_explain(const struct acl *acl, const char *caller,
                             const struct acl_standing *has, const struct acl_call *call,
                             struct acl_reason *reason)
{
    struct findings f = {0};
    enum reads reads = reads_of(find(acl, call), call);
    bool not_end_users = is_not_for_end_users(call->method);
    for (size_t i = 0; i < acl->rules_n; i++) {
        const struct acl_rule *rule = &acl->rules[i];
        struct subject who = subject_for(rule, caller, has, not_end_users);
        if ((rule->roles & who.roles) != 0 && acl__is_for(rule, call->kind, call->method) &&
            (!rule->names_ids ||
             acl__glob(rule->id, acl__sub(&acl->groups[rule->group], who.name), call->id)))
            weigh(&f, rule, reads);
    }
    const struct acl_group *hiding = apply_implied(acl, has, call->kind, &f);
    if (hiding != NULL && f.denies == NULL && f.by_policy == NULL)
        f.denies = rule_in(acl, hiding, has->roles | has->withheld);
    const struct acl_rule *r = f.denies != NULL   ? f.denies
                               : f.allows != NULL ? f.allows
                               : f.maybe != NULL  ? f.maybe
                                                  : f.by_policy;
    *reason = (struct acl_reason){0};
    if (r != NULL) {
        reason->line = r->line;
        snprintf(reason->rule, sizeof reason->rule, "%s %s %s%s%s %s", r->denies ? "deny" : "allow",
                 r->role, r->kind, r->names_ids ? " " : "", r->names_ids ? r->id : "", r->method);
    }
    return verdict(&f);
}
