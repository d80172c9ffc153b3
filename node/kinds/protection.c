/* Records which kinds have a policy, so that a rollback of the code cannot open them.
 *
 * A node lists "$access.KIND" in its row if its code has a policy for the kind. When all nodes do,
 * the entry joins the cluster's list, where it stays until `troupe kinds forget`.
 *
 * The list also says whether a call's `key` is bound to its caller by a secure hash. A retry needs
 * the key of its first attempt, and a failed attempt leaves no record, so neither a deploy nor an
 * upgrade may change that. A kind opens with bound keys, but a stored list may begin with kinds
 * that opened without. The single entry "$bound_keys" ends that part. Such a kind has bound keys
 * only if it had its policy when it opened. Any other policy of it is *late*.
 *
 * The entry "$keys.KIND" is added with "$access.KIND", and outlasts the policy. It records whether
 * the keys are bound, and takes precedence over the kind's place in the list. */
#include <stdio.h>

#include "node/kinds/kinds_impl.h"
#include "node/kinds/policy.h"
#include "node/kinds/policy_record.h"

#define KEYS_PREFIX "$keys."
#define BOUND_KEYS  "$bound_keys"

enum { KEYS_UNBOUND, KEYS_BOUND }; /* the version of "$keys.KIND" */

static bool declares_policy(const struct kind *k)
{
    return k->served && k->def->policy != NULL;
}

static bool has_prefix(struct troupe_bytes name, const char *prefix)
{
    return name.len > strlen(prefix) && memcmp(name.data, prefix, strlen(prefix)) == 0;
}

static struct troupe_bytes keys_entry(const struct kind *k, char text[POLICY_RECORD_BYTES])
{
    snprintf(text, POLICY_RECORD_BYTES, KEYS_PREFIX "%s", k->def->name);
    return troupe_bytes_of(text);
}

bool protection_is_entry(struct troupe_bytes name)
{
    return has_prefix(name, POLICY_RECORD_PREFIX) || has_prefix(name, KEYS_PREFIX);
}

/* Returns whether the kind precedes BOUND_KEYS, and has no recorded policy. A kind that is not
 * listed, perhaps because a failover has lost its entry, will follow it. */
static bool opened_unbound(const struct kinds *kinds, const struct kind *k)
{
    const char *list = kinds->opened.open;
    struct troupe_bytes name;
    uint32_t version;
    while (kinds__next_entry(&list, &name, &version) &&
           !troupe_bytes_equal(name, troupe_bytes_of(BOUND_KEYS))) {
        if (troupe_bytes_equal(name, k->name))
            return !policy_is_recorded(kinds, k->name);
    }
    return false;
}

void protection__add_kind(struct kinds_list *list, struct troupe_bytes name, uint32_t version)
{
    struct troupe_bytes divider = troupe_bytes_of(BOUND_KEYS);
    uint32_t unused;
    if (!kinds_find(kinds__text(list), divider, &unused))
        kinds__add(list, divider, 0);
    kinds__add(list, name, version);
}

void protection__add_own(const struct kinds *kinds, struct kinds_list *list)
{
    char text[POLICY_RECORD_BYTES];
    for (const struct kind *k = kinds->all; k < kinds->all + kinds->n; k++) {
        if (declares_policy(k))
            kinds__add(list, policy_record_name(k->name, text), 0);
    }
}

/* Returns whether another node may run the kind without a policy. */
static bool runs_unprotected(const struct kinds_open *o, struct troupe_bytes kind,
                             struct troupe_bytes entry)
{
    uint32_t version;
    for (size_t i = 0; i < o->rows_n; i++) {
        const char *list = o->rows[i].kinds;
        if (list == NULL ||
            (kinds_find(list, kind, &version) && !kinds_find(list, entry, &version)))
            return true;
    }
    return false;
}

/* Adds "$keys.KIND" if the list lacks it. An operator who forgets
 * the entry of a late policy thereby binds the keys. */
static void propose_keys(const struct kinds *kinds, const struct kind *k, struct kinds_list *list)
{
    char text[POLICY_RECORD_BYTES];
    uint32_t version;
    struct troupe_bytes entry = keys_entry(k, text);
    if (!kinds_find(kinds__text(list), entry, &version))
        kinds__add(list, entry, opened_unbound(kinds, k) ? KEYS_UNBOUND : KEYS_BOUND);
}

void protection__propose(const struct kinds *kinds, struct kinds_list *list)
{
    char text[POLICY_RECORD_BYTES];
    uint32_t version;
    for (const struct kind *k = kinds->all; k < kinds->all + kinds->n; k++) {
        if (!declares_policy(k) || !kinds_find(kinds__text(list), k->name, &version))
            continue;
        struct troupe_bytes entry = policy_record_name(k->name, text);
        bool is_recorded = kinds_find(kinds__text(list), entry, &version);
        if (!is_recorded && runs_unprotected(&kinds->opened, k->name, entry))
            continue;
        propose_keys(kinds, k, list);
        if (!is_recorded)
            kinds__add(list, entry, 0);
    }
}

static void review_list(struct kinds *kinds)
{
    const char *list = kinds->opened.open;
    struct troupe_bytes name;
    uint32_t version;
    kinds->has_late_policy = false;
    while (kinds__next_entry(&list, &name, &version)) {
        kinds->has_had_policy |= protection_is_entry(name);
        kinds->has_late_policy |= has_prefix(name, KEYS_PREFIX) && version == KEYS_UNBOUND;
    }
}

void protection__review(struct kinds *kinds)
{
    char text[POLICY_RECORD_BYTES];
    uint32_t keys;
    review_list(kinds);
    for (struct kind *k = kinds->all; k < kinds->all + kinds->n; k++) {
        k->is_policy_recorded = policy_is_recorded(kinds, k->name);
        k->is_protected = k->def->policy != NULL || k->is_policy_recorded;
        k->binds_call_keys = kinds_find(kinds->opened.open, keys_entry(k, text), &keys)
                                 ? keys == KEYS_BOUND
                                 : !opened_unbound(kinds, k);
        kinds->has_had_policy |= k->is_protected;
        bool lacks_policy = policy_is_lost(k);
        if (lacks_policy && !k->lack_of_policy_logged)
            log_add(kinds->fx, RUNTIME_ERROR,
                    "refusing the clients of a kind whose policy was removed. Restore the policy, "
                    "or run: troupe kinds forget '$access.KIND'",
                    "kind", k->def->name, NULL);
        k->lack_of_policy_logged = lacks_policy;
    }
}

/* A kind in C chooses its parent's kind at run time. */
bool policy_may_inherit(const struct kind *child, const struct kind *parent)
{
    if (policy_is_lost(child))
        return true;
    for (size_t i = 0; child->def->policy != NULL && i < child->def->indexes_n; i++) {
        if (troupe_bytes_equal(parent->name, troupe_bytes_of(child->def->indexes[i].roles_of)))
            return true;
    }
    if (child->worker == NULL)
        return child->def->policy != NULL && child->def->policy->roles != NULL;
    return child->worker->parent != NULL && strcmp(child->worker->parent, parent->def->name) == 0;
}

bool policy_may_be_parent(const struct kinds *kinds, const struct kind *k)
{
    if (k->worker == NULL && k->def->policy->roles == NULL)
        return false;
    for (const struct kind *child = kinds->all; child < kinds->all + kinds->n; child++) {
        if (policy_may_inherit(child, k))
            return true;
    }
    return false;
}

static bool lets_strangers_write(const struct troupe_kind *def)
{
    for (size_t i = 0; i < def->methods_n; i++) {
        if ((def->methods[i].flags & TROUPE_METHOD_READ) == 0 &&
            rule_lists_any(policy_rule(def->policy, def->methods[i].name), "@user @anybody"))
            return true;
    }
    return false;
}

bool policy_is_claimable(const struct kinds *kinds, const struct kind *k)
{
    if (k->def->policy == NULL)
        return policy_is_lost(k);
    return policy_may_be_parent(kinds, k) && lets_strangers_write(k->def);
}
