/* Reserves the id of a deleted entity whose kind gives roles. A stranger who created the entity
 * again would get its roles, and with them its surviving children. */
#include "node/access/entity/guard.h"
#include "node/entities/persist/deletion.h"
#include "node/kinds/policy_record.h"

/* A worker does not declare its `roles` function, so this looks for uses of the roles. */
static bool gives_roles(const struct kinds *kinds, const struct kind *k)
{
    const struct troupe_policy *policy = k->def->policy;
    if (k->worker == NULL)
        return policy->roles != NULL;
    for (size_t i = 0; i < policy->calls_n; i++) {
        if (rule_has_custom_role(policy->calls[i].roles))
            return true;
    }
    return rule_has_custom_role(policy->view) || rule_has_custom_role(policy->output) ||
           policy_may_be_parent(kinds, k);
}

bool guard__is_reserved(const struct entities *es, const struct entity *e)
{
    const struct kind *k = &es->kinds->all[e->kind];
    return deletion__is_deleted(e) &&
           (k->def->policy == NULL ? policy_is_lost(k) : gives_roles(es->kinds, k));
}

enum rule_verdict guard__decide_reserved(const char *rule, struct troupe_bytes caller,
                                         struct troupe_bytes id)
{
    if (rule_lists_any(rule, "@self") && rule_decide("@self", caller, id) == RULE_ALLOWS)
        return RULE_ALLOWS;
    return caller.len > 0 && rule_has_custom_role(rule) ? RULE_NEEDS_ROLES : RULE_DENIES;
}
