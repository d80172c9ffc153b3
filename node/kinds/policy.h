/* The rules of a kind's policy. A *rule* is a list of roles, separated by spaces. The roles of a
 * caller are such a list, too. node/access/README.md explains how they are enforced. */
#ifndef TROUPE_NODE_KINDS_POLICY_H
#define TROUPE_NODE_KINDS_POLICY_H

#include "troupe/entity.h"

enum {
    POLICY_ROLES_MAX = 32, /* in a policy, and of a caller in one entity */
    ROLE_BYTES_MAX = 63,
    ROLE_LIST_BYTES = POLICY_ROLES_MAX * (ROLE_BYTES_MAX + 1),
};

enum rule_verdict { RULE_DENIES, RULE_ALLOWS, RULE_NEEDS_ROLES };

/* Returns whether the policy of the kind is valid. If not, writes the reason. */
bool policy_is_valid(const struct troupe_kind *def, char *why, size_t why_bytes);
/* Returns the rule for one of the kind's own methods, or NULL. */
const char *policy_rule(const struct troupe_policy *policy, const char *method);

/* Decides a rule as far as the built-in roles can. `caller` is the caller's name, or empty. `id` is
 * the entity's. The rule may be NULL. */
enum rule_verdict rule_decide(const char *rule, struct troupe_bytes caller, struct troupe_bytes id);
/* Returns whether the rule is NULL or lists no role, which means the same. */
bool rule_is_empty(const char *rule);
/* Returns whether the rule lists one of the roles. */
bool rule_lists_any(const char *rule, const char *roles);
/* Returns whether the rule, which may be NULL, has a role that is not built in. */
bool rule_has_custom_role(const char *rule);

/* Adds a role to a list, unless the name is invalid or listed already. Returns false if the list is
 * full. */
bool role_list_add(char list[ROLE_LIST_BYTES], struct troupe_bytes role);

#endif
