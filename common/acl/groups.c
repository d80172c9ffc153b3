/* Rules that differ in nothing but roles and ids are a group, which is asked as one. However many
 * ids a file names, it has few groups.
 *
 * A group is filed under its kind and its method, where a pattern counts as no name. So those that
 * can be for a call lie under four hashes: of both names, of either, and of none. */
#include <stdlib.h>
#include <string.h>

#include "common/acl/acl_impl.h"
#include "common/base/built_in.h"
#include "common/base/name.h"
#include "common/base/query_name.h"

static uint64_t hash_name(struct troupe_bytes name)
{
    return name.len >= ACL_WORD_BYTES ? 1 : name_text_hash(name); /* no rule has so long a name */
}

static uint64_t hash_pattern(const char *pattern)
{
    return strpbrk(pattern, "*@") != NULL ? 0 : hash_name(troupe_bytes_of(pattern));
}

static uint32_t hash_both(uint64_t kind, uint64_t method)
{
    return (uint32_t)(kind ^ method >> 32);
}

static uint32_t find_own(const struct acl *acl, const struct acl_rule *r, uint32_t hash)
{
    uint32_t i = acl__table_first(&acl->groups_table, hash);
    for (; i != ACL_NONE; i = acl__table_next(&acl->groups_table, i)) {
        const struct acl_rule *like = &acl->groups[i].first;
        if (like->denies == r->denies && like->names_ids == r->names_ids &&
            (like->line == 0) == (r->line == 0) && strcmp(like->kind, r->kind) == 0 &&
            strcmp(like->method, r->method) == 0)
            break;
    }
    return i;
}

bool acl__group_rule(struct acl *acl, struct acl_rule *r)
{
    uint32_t hash = hash_both(hash_pattern(r->kind), hash_pattern(r->method));
    r->group = find_own(acl, r, hash);
    if (r->group == ACL_NONE) {
        r->group = acl->groups_table.n;
        struct acl_group *groups = acl__grow(acl->groups, r->group, sizeof *groups);
        if (groups == NULL)
            return false;
        acl->groups = groups;
        groups[r->group] = (struct acl_group){.first = *r};
        if (!acl__table_add(&acl->groups_table, hash))
            return false;
    }
    struct acl_group *g = &acl->groups[r->group];
    g->roles |= r->roles;
    return !r->names_ids || acl__patterns_add(&g->ids, r->id, r->roles);
}

void acl__groups_close(struct acl *acl)
{
    for (uint32_t i = 0; i < acl->groups_table.n; i++)
        acl__patterns_close(&acl->groups[i].ids);
    free(acl->groups);
    acl__table_close(&acl->groups_table);
}

uint64_t acl__group_roles(const struct acl_group *g, const char *caller, struct troupe_bytes id)
{
    return g->first.names_ids ? acl__patterns_roles(&g->ids, acl__sub(g, caller), id) : g->roles;
}

bool acl__is_wildcard_grant(const struct acl_rule *r)
{
    return !r->denies && !r->by_policy && r->method[0] != '$';
}

/* Returns whether a rule has to name the method in order to allow it. In the file, a wildcard
 * allows no built-in method but $view. */
static bool must_be_named(const struct acl_rule *r, struct troupe_bytes method)
{
    if (method.len == 0 || method.data[0] != '$')
        return false;
    int built_in = built_in_named(method);
    return r->line > 0 ? built_in != METHOD_VIEW : method_has(built_in, BUILT_IN_OPERATES);
}

/* Returns the method whose rules apply. $output shows what watchers receive anyway. */
static struct troupe_bytes ruling_method(struct troupe_bytes method)
{
    int built_in = built_in_named(method);
    if (built_in == METHOD_CLEAR_HISTORY)
        return troupe_bytes_of(method_built_in(METHOD_PURGE)->name);
    return built_in == METHOD_OUTPUT ? troupe_bytes_of(method_built_in(METHOD_VIEW)->name) : method;
}

static bool is_decided_by_policy(struct troupe_bytes method)
{
    return method.len > 0 && (method.data[0] != '$' || built_in_named(method) == METHOD_VIEW);
}

/* No pattern allows these methods, because a file with `$node *` may deny `log` or `list` to hide
 * the same data. */
static bool is_private_node_method(struct troupe_bytes kind, struct troupe_bytes method)
{
    return troupe_bytes_equal(kind, troupe_bytes_of("$node")) &&
           (troupe_bytes_equal(method, troupe_bytes_of("failures")) ||
            troupe_bytes_equal(method, troupe_bytes_of("saved_entities")));
}

bool acl__is_for(const struct acl_rule *r, struct troupe_bytes kind, struct troupe_bytes method)
{
    method = ruling_method(method);
    /* A query's id names no entity, so a rule that was written for entities must not allow it. */
    if (!r->denies && name_is_query_method(method))
        return (r->by_policy ? !r->names_ids : strcmp(r->method, QUERY_METHOD) == 0) &&
               acl__glob_kind(r->kind, kind);
    if (r->by_policy)
        return is_decided_by_policy(method) && acl__glob_kind(r->kind, kind);
    if (troupe_bytes_equal(method, troupe_bytes_of(ACL_BYPASS)) &&
        strcmp(r->method, ACL_BYPASS) != 0)
        return false;
    if (acl__is_wildcard_grant(r) && must_be_named(r, method))
        return false;
    if (!r->denies && is_private_node_method(kind, method) &&
        !troupe_bytes_equal(method, troupe_bytes_of(r->method)))
        return false;
    return acl__glob_kind(r->kind, kind) && (r->reads || acl__glob(r->method, NULL, method));
}

struct acl_search acl__search(struct troupe_bytes kind, struct troupe_bytes method)
{
    uint64_t k = hash_name(kind), m = hash_name(ruling_method(method));
    return (struct acl_search){
        .hashes = {hash_both(k, m), hash_both(k, 0), hash_both(0, m), hash_both(0, 0)},
        .at = ACL_NONE};
}

const struct acl_group *acl__search_next(const struct acl *acl, struct acl_search *s)
{
    if (s->at != ACL_NONE)
        s->at = acl__table_next(&acl->groups_table, s->at);
    while (s->at == ACL_NONE && s->tried < sizeof s->hashes / sizeof s->hashes[0])
        s->at = acl__table_first(&acl->groups_table, s->hashes[s->tried++]);
    return s->at == ACL_NONE ? NULL : &acl->groups[s->at];
}
