/* Finds the kinds that browsers cannot use, so that the log names them before a user does. */
#include "node/kinds/policy.h"
#include "node/shell/auth/auth_impl.h"
#include "node/shell/config/development.h"

static bool is_for_anybody(const char *rule)
{
    return rule_lists_any(rule, "@anybody");
}

static bool is_for_somebody(const char *rule)
{
    return !rule_is_empty(rule);
}

static bool has_rule(const struct troupe_kind *kind, bool (*test)(const char *rule))
{
    bool found = test(kind->policy->view) || test(kind->policy->output);
    for (size_t i = 0; i < kind->policy->calls_n; i++)
        found |= test(kind->policy->calls[i].roles);
    for (size_t i = 0; i < kind->indexes_n; i++)
        found |= test(kind->indexes[i].roles);
    return found;
}

const char *auth_why_closed(const struct auth *g, const struct troupe_kind *kind)
{
    const struct acl *acl = g->rules->acl;
    struct troupe_bytes name = troupe_bytes_of(kind->name);
    if (!acl_admits_users(acl, name, true))
        return "no rule of the ACL opens it to users";
    if (kind->policy == NULL)
        return acl_admits_users(acl, name, false) ? NULL : "it has no policy";
    if (!g->accepts_jwts && !development_is_on() && !has_rule(kind, is_for_anybody) &&
        has_rule(kind, is_for_somebody))
        return "its policy needs a login, but jwt-keys is not set";
    return NULL;
}
