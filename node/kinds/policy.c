/* See policy.h. */
#include "node/kinds/policy.h"

#include <stdio.h>

#include "common/base/name.h"
#include "common/base/utf8.h"

/* Takes the next role from a list, which may be NULL. Returns false at the end. */
static bool next_role(const char **list, struct troupe_bytes *role)
{
    const char *at = *list;
    if (at == NULL)
        return false;
    while (*at == ' ')
        at++;
    const char *end = at;
    while (*end != ' ' && *end != '\0')
        end++;
    *role = troupe_bytes(at, (size_t)(end - at));
    *list = end;
    return end > at;
}

static bool has_role(const char *list, struct troupe_bytes wanted)
{
    for (struct troupe_bytes role; next_role(&list, &role);) {
        if (troupe_bytes_equal(role, wanted))
            return true;
    }
    return false;
}

static bool is_role_name(struct troupe_bytes name)
{
    for (size_t i = 0; i < name.len; i++) {
        if (name.data[i] <= ' ' || name.data[i] == ',' || name.data[i] == '*' ||
            name.data[i] == 0x7F)
            return false;
    }
    return name.len > 0 && name.len <= ROLE_BYTES_MAX && name.data[0] != '@' && utf8_is_valid(name);
}

bool role_list_add(char list[ROLE_LIST_BYTES], struct troupe_bytes role)
{
    if (!is_role_name(role) || has_role(list, role))
        return true;
    size_t len = 0, roles_n = list[0] != '\0';
    for (; list[len] != '\0'; len++)
        roles_n += list[len] == ' ';
    if (roles_n == POLICY_ROLES_MAX)
        return false;
    if (len > 0)
        list[len++] = ' ';
    memcpy(list + len, role.data, role.len);
    list[len + role.len] = '\0';
    return true;
}

/* ---- deciding ---- */

const char *policy_rule(const struct troupe_policy *policy, const char *method)
{
    for (size_t i = 0; i < policy->calls_n; i++) {
        if (strcmp(policy->calls[i].method, method) == 0)
            return policy->calls[i].roles;
    }
    return NULL;
}

static bool has_built_in(struct troupe_bytes role, struct troupe_bytes caller,
                         struct troupe_bytes id)
{
    if (troupe_bytes_equal(role, troupe_bytes_of("@anybody")))
        return true;
    if (troupe_bytes_equal(role, troupe_bytes_of("@user")))
        return caller.len > 0;
    return troupe_bytes_equal(role, troupe_bytes_of("@self")) && caller.len > 0 &&
           troupe_bytes_equal(caller, id);
}

enum rule_verdict rule_decide(const char *rule, struct troupe_bytes caller, struct troupe_bytes id)
{
    bool has_other_roles = false;
    for (struct troupe_bytes role; next_role(&rule, &role);) {
        if (role.data[0] != '@')
            has_other_roles = true;
        else if (has_built_in(role, caller, id))
            return RULE_ALLOWS;
    }
    return has_other_roles && caller.len > 0 ? RULE_NEEDS_ROLES : RULE_DENIES;
}

bool rule_is_empty(const char *rule)
{
    struct troupe_bytes role;
    return !next_role(&rule, &role);
}

bool rule_lists_any(const char *rule, const char *roles)
{
    for (struct troupe_bytes role; next_role(&roles, &role);) {
        if (has_role(rule, role))
            return true;
    }
    return false;
}

bool rule_has_custom_role(const char *rule)
{
    for (struct troupe_bytes role; next_role(&rule, &role);) {
        if (role.data[0] != '@')
            return true;
    }
    return false;
}

/* ---- validating ---- */

/* Adds the rule's roles to `all`. Returns NULL, or what is wrong with the rule. */
static const char *check_rule(const char *rule, char all[ROLE_LIST_BYTES])
{
    for (struct troupe_bytes role; next_role(&rule, &role);) {
        if (has_role("@anybody @user @self", role))
            continue;
        if (role.data[0] == '@')
            return "the built-in roles are @anybody, @user and @self";
        if (!is_role_name(role))
            return "a role must have 1 to 63 bytes, without spaces, commas or `*`";
        if (!role_list_add(all, role))
            return "a policy can have 32 roles at most";
    }
    return NULL;
}

static const char *check_call(const struct troupe_kind *def, size_t i, char all[ROLE_LIST_BYTES])
{
    const struct troupe_rule *calls = def->policy->calls;
    if (calls[i].method == NULL)
        return "a rule has no method; also check calls_n";
    for (size_t k = 0; k < i; k++) {
        if (strcmp(calls[k].method, calls[i].method) == 0)
            return "the method has two rules";
    }
    for (size_t k = 0; k < def->methods_n; k++) {
        if (strcmp(def->methods[k].name, calls[i].method) != 0)
            continue;
        if ((def->methods[k].flags & TROUPE_METHOD_INTERNAL) != 0)
            return "the method is internal, so no client can call it";
        return check_rule(calls[i].roles, all);
    }
    return "the kind has no such method";
}

static const char *check_query(const struct troupe_index *index, char all[ROLE_LIST_BYTES])
{
    const char *wrong = check_rule(index->roles, all);
    if (wrong != NULL)
        return wrong;
    if (index->by == NULL && (index->roles_of != NULL || rule_lists_any(index->roles, "@self")))
        return "an index without `by` has no group, so only @anybody and @user can query it";
    if (index->roles_of == NULL)
        return rule_has_custom_role(index->roles)
                   ? "name the kind that gives these roles (roles_of)"
                   : NULL;
    if (name_check_kind(troupe_bytes_of(index->roles_of), &wrong) != 0 || index->roles_of[0] == '$')
        return "roles_of must be the name of a kind";
    return NULL;
}

bool policy_is_valid(const struct troupe_kind *def, char *why, size_t why_bytes)
{
    const struct troupe_policy *p = def->policy;
    char all[ROLE_LIST_BYTES] = "";
    const char *part = "view", *wrong = check_rule(p->view, all);
    if (wrong == NULL && (wrong = check_rule(p->output, all)) != NULL)
        part = "output";
    if (wrong == NULL && (p->calls == NULL) != (p->calls_n == 0)) {
        part = "calls";
        wrong = "set both calls and calls_n, or neither";
    }
    for (size_t i = 0; wrong == NULL && i < p->calls_n; i++) {
        part = p->calls[i].method == NULL ? "calls" : p->calls[i].method;
        wrong = check_call(def, i, all);
    }
    for (size_t i = 0; wrong == NULL && i < def->indexes_n; i++) {
        part = def->indexes[i].name;
        wrong = check_query(&def->indexes[i], all);
    }
    if (wrong != NULL)
        snprintf(why, why_bytes, "kind '%.63s': policy for '%.63s': %s", def->name, part, wrong);
    return wrong == NULL;
}
